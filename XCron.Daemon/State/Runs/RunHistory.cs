using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The latest finished runs of a task, as part of its record. The last run is an object. Earlier runs stay encoded
/// (about 40 bytes each), because a cluster has millions of them and few are ever read. Immutable.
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

    /// <summary>Whether the invariant of the earlier runs holds.</summary>
    public bool IsSound
    {
        get
        {
            if (Earlier.IsEmpty)
                return true;
            if (Last is null)
                return false;

            // Each run takes at least a byte. So fewer than MaxKept bytes cannot be too many runs, and need not be
            // decoded.
            return Earlier.Length < MaxKept || ToList(int.MaxValue).Count <= MaxKept;
        }
    }

    public static RunHistory Of(FinishedRun last) => new(last, [], 0);

    /// <summary>
    /// Returns the history with a new last run, and with at most <paramref name="keptRuns"/> runs. The former last run
    /// loses its log, and its message is cut to <paramref name="messageBytes"/>.
    /// </summary>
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
            // Only the latest success and the latest failure keep their Answer, the beginning of the response body. So
            // a new success clears that of the previous success, and a new failure that of the previous failure. The
            // earlier runs are decoded for this, unless the former last run is that previous one.
            var isOk = run.Status == RunStatus.Ok;
            var isLastThePrevious = last.Status == (isOk ? RunStatus.Ok : RunStatus.Failed);
            if (!isLastThePrevious)
                earlierBefore = WithoutAnswers(earlierBefore, ofSuccesses: isOk);
            var wasLastOk = last.Status == RunStatus.Ok;
            if (last.Answer.Length > 0 && wasLastOk == isOk)
                last = last with { Answer = "" };
        }

        var kept = earlierBefore.AsSpan(0, LengthOfStaying(earlierBefore, keptRuns));
        return new RunHistory(run, FinishedRunCodec.Prepend(last, kept), before.ByHand);
    }

    /// <summary>
    /// Changes the count of manual runs: by 1 for a new run, or by -1 for a run that was skipped or withdrawn.
    /// </summary>
    public static RunHistory AddByHand(RunHistory? before, int runs) =>
        new(before?.Last, before?._earlier ?? [], (before?.ByHand ?? 0) + runs);

    /// <summary>Returns the history without one of its runs.</summary>
    public RunHistory Without(FinishedRun run)
    {
        var index = ToList().IndexOf(run);
        if (index < 0)
            return this;
        if (index == 0)
        {
            var newLast = ToList(most: 2).ElementAtOrDefault(1);
            return new(newLast, _earlier[LengthOf(_earlier, runs: 1)..], ByHand);
        }

        // The index also counts the last run, which is not among the encoded runs.
        var start = LengthOf(_earlier, index - 1);
        var end = LengthOf(_earlier, index);
        return new(Last, [.. _earlier[..start], .. _earlier[end..]], ByHand);
    }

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
    public void RequireValid()
    {
        if (ByHand < 0)
            throw new InvalidDataException($"A history has {ByHand} manual runs.");
        if (_earlier.Length == 0)
            return;
        var message = Parser.Parse(_earlier);
        if (Last is null || message.Runs.Count >= MaxKept)
            throw new InvalidDataException($"A history has {message.Runs.Count} runs before its last.");

        // Decoding throws if a run has an unknown value.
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

    /// <summary>
    /// Adding a run drops the oldest runs of a full history. This is the latest scheduled time or end among the runs
    /// that would be dropped, or 0 for none.
    /// </summary>
    public long PushedOutUntilMs(int keptRuns)
    {
        var untilMs = keptRuns == 1 && Last is { } last ? Math.Max(last.EndMs, last.LastScheduledMs) : 0;
        var fields = new FieldReader(_earlier.AsSpan(LengthOfStaying(_earlier, keptRuns)));
        while (FinishedRunCodec.Read(ref fields, RunsField) is { } run)
            untilMs = Math.Max(untilMs, Math.Max(run.EndMs, run.LastScheduledMs));
        return untilMs;
    }

    public bool Equals(RunHistory? other) =>
        other is not null && Equals(Last, other.Last) && ByHand == other.ByHand
        && _earlier.AsSpan().SequenceEqual(other._earlier);

    public override bool Equals(object? obj) => Equals(obj as RunHistory);

    public override int GetHashCode() => HashCode.Combine(Last, _earlier.Length, ByHand);

    /// <summary>Clears the answers of all successes, or else those of all other runs.</summary>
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

    /// <summary>
    /// The size in bytes of the earlier runs that stay when a run is added. The new run and the former last run take
    /// two of the kept runs.
    /// </summary>
    private static int LengthOfStaying(ReadOnlySpan<byte> earlier, int keptRuns) => LengthOf(earlier, keptRuns - 2);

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
