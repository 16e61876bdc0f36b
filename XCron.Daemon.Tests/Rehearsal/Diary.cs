using System.Collections.Concurrent;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Rehearsal;

/// <summary>The clock of the day, and what has happened in it. Thread-safe.</summary>
internal sealed class Diary
{
    private readonly long _startMs = SoakTime.NowMs;
    private readonly ConcurrentQueue<(long AtMs, string Text)> _notes = new();

    public static Task UntilAsync(long atMs) => SoakTime.Delay(Math.Max(0, atMs - SoakTime.NowMs) / 1000.0, default);

    /// <summary>The Unix time of a whole second of the day, in milliseconds.</summary>
    public long At(int second) => ((_startMs / 1000) + second) * 1000;

    public long Note(string text, long? atMs = null)
    {
        atMs ??= SoakTime.NowMs;
        _notes.Enqueue((atMs.Value, text));
        return atMs.Value;
    }

    public override string ToString() => string.Join(
        '\n',
        _notes.OrderBy(static note => note.AtMs).Select(note => $"{(note.AtMs - _startMs) / 1000,4} {note.Text}"));
}
