using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The history of a task's finished runs. The last run is an object. Earlier ones are encoded (about 40 bytes each),
/// because there are millions of them and few are ever read. Immutable.
/// </summary>
internal sealed class RunHistory : IEquatable<RunHistory>
{
    public const int MaxKept = 2000;

    private const int RunsField = RunHistoryMessage.RunsFieldNumber;

    private static readonly StrictParser<RunHistoryMessage> Parser = new(RunHistoryMessage.Parser);

    // An encoded RunHistoryMessage. Invariant: fewer than MaxKept runs, newest first. Empty if there is no last run.
    private readonly byte[] _earlier;

    private RunHistory(FinishedRun? last, byte[] earlier, long byHand)
    {
        Last = last;
        _earlier = earlier;
        ByHand = byHand;
    }

    /// <summary>The newest run. Null if the history only has to count an open manual run.</summary>
    public FinishedRun? Last { get; }

    /// <summary>How many runs were manual. They do not count towards max_runs.</summary>
    public long ByHand { get; }

    public ReadOnlyMemory<byte> Earlier => _earlier;

    /// <summary>Whether the invariant holds.</summary>
    public bool IsSound => Earlier.IsEmpty
        || (Last is not null && (Earlier.Length < MaxKept || ToList(int.MaxValue).Count <= MaxKept));

    public static RunHistory Of(FinishedRun last) => new(last, [], 0);

    public static RunHistory Add(
        RunHistory? before, FinishedRun run, int keptRuns = EncodedDefinition.DefaultKeptRuns, int messageBytes = 0)
    {
        if (before?.Last is not { } last || keptRuns == 1)
            return new RunHistory(run, [], before?.ByHand ?? 0);

        if (last.Message.Length > 0)
            last = last with { Message = Utf8Text.Cut(last.Message, messageBytes) };
        if (last.Log.Length > 0)
            last = last with { Log = "" };
        var earlierBefore = before._earlier;
        if (run.IsFailure || run.Status == RunStatus.Ok)
        {
            // Only the latest success and the latest failed run keep their responses. The run whose place this one
            // takes is the last run or an earlier one.
            var isOk = run.Status == RunStatus.Ok;
            if (last.Status != (isOk ? RunStatus.Ok : RunStatus.Failed))
                earlierBefore = WithoutAnswers(earlierBefore, isOk);
            if (last.Answer.Length > 0 && (last.Status == RunStatus.Ok) == isOk)
                last = last with { Answer = "" };
        }

        var kept = earlierBefore.AsSpan(0, LengthOf(earlierBefore, keptRuns - 2));
        return new RunHistory(run, FinishedRunCodec.Prepend(last, kept), before.ByHand);
    }

    /// <param name="before">The history, or null.</param>
    /// <param name="runs">1 for a new manual run, or -1 if it was skipped because of its deadline.</param>
    public static RunHistory AddByHand(RunHistory? before, int runs) =>
        new(before?.Last, before?._earlier ?? [], (before?.ByHand ?? 0) + runs);

    /// <summary>Returns the history without one of its runs.</summary>
    public RunHistory Without(FinishedRun run) => ToList().IndexOf(run) switch
    {
        < 0 => this,
        0 => new(ToList(2).ElementAtOrDefault(1), _earlier[LengthOf(_earlier, 1)..], ByHand),
        var index => new(
            Last, [.. _earlier[..LengthOf(_earlier, index - 1)], .. _earlier[LengthOf(_earlier, index)..]], ByHand),
    };

    /// <summary>Returns the history with a change of each run.</summary>
    public RunHistory Map(Converter<FinishedRun, FinishedRun> change)
    {
        var runs = ToList().ConvertAll(change);
        return new(runs.FirstOrDefault(), [.. runs.Skip(1).SelectMany(Encode)], ByHand);

        static byte[] Encode(FinishedRun run) => FinishedRunCodec.Prepend(run, []);
    }

    /// <summary>The history in a record, or null if it is empty.</summary>
    public static RunHistory? Of(FinishedRun? last, byte[] earlier, long byHand) =>
        last is null && earlier.Length == 0 && byHand == 0 ? null : new RunHistory(last, earlier, byHand);

    /// <exception cref="InvalidDataException">The content is invalid.</exception>
    public void Require()
    {
        if (ByHand < 0)
            throw new InvalidDataException($"A history has {ByHand} manual runs.");
        if (_earlier.Length == 0)
            return;
        var message = Parser.Parse(_earlier);
        if (Last is null || message.Runs.Count >= MaxKept)
            throw new InvalidDataException($"A history has {message.Runs.Count} runs before its last.");
        ToList();
    }

    /// <summary>The runs in the history, newest first.</summary>
    public List<FinishedRun> ToList(int most = MaxKept)
    {
        var runs = new List<FinishedRun>();
        if (Last is null)
            return runs;
        runs.Add(Last);
        var fields = new FieldReader(_earlier);
        while (runs.Count < most && FinishedRunCodec.Read(ref fields, RunsField) is { } run)
            runs.Add(run);
        return runs;
    }

    /// <summary>The newest result, if it is a failure. Skips dismissed runs and those with their own body.</summary>
    public FinishedRun? FailureAtEnd()
    {
        var run = Last;
        var fields = new FieldReader(_earlier);
        while (run is { Status: RunStatus.Skipped or RunStatus.Cancelled } or { IsDismissed: true }
            or { HasOwnBody: true })
            run = FinishedRunCodec.Read(ref fields, RunsField);
        return run is { Status: RunStatus.Failed } ? run : null;
    }

    /// <summary>The latest scheduled time or end of the runs that one more run pushes out; 0 for none.</summary>
    public long PushedOutUntilMs(int keptRuns)
    {
        var untilMs = keptRuns == 1 && Last is { } last ? Math.Max(last.EndMs, last.LastScheduledMs) : 0;
        var fields = new FieldReader(_earlier.AsSpan(LengthOf(_earlier, keptRuns - 2)));
        while (FinishedRunCodec.Read(ref fields, RunsField) is { } run)
            untilMs = Math.Max(untilMs, Math.Max(run.EndMs, run.LastScheduledMs));
        return untilMs;
    }

    public bool Equals(RunHistory? other) =>
        other is not null && Equals(Last, other.Last) && ByHand == other.ByHand
        && _earlier.AsSpan().SequenceEqual(other._earlier);

    public override bool Equals(object? obj) => Equals(obj as RunHistory);

    public override int GetHashCode() => HashCode.Combine(Last, _earlier.Length, ByHand);

    private static byte[] WithoutAnswers(byte[] earlier, bool ofSuccesses)
    {
        var message = RunHistoryMessage.Parser.ParseFrom(earlier);
        var answered = message.Runs
            .Where(run => run.Answer.Length > 0 && (run.Status == (int)RunStatus.Ok) == ofSuccesses).ToList();
        if (answered.Count == 0)
            return earlier;
        foreach (var run in answered)
            run.Answer = "";
        return message.ToByteArray();
    }

    /// <summary>The size of the first runs in bytes.</summary>
    private static int LengthOf(ReadOnlySpan<byte> packed, int runs)
    {
        var reader = new WireReader(packed);
        var length = 0;
        for (; runs > 0 && !reader.AtEnd; runs--)
        {
            reader.ReadTag();
            length += WireWriter.SizeOfBytes(reader.ReadBytes().Length);
        }

        return length;
    }
}
