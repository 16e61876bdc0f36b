using Google.Protobuf;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tasks;

/// <summary>
/// The history of a task's finished runs. The last run is an object. Earlier ones are encoded (about 40 bytes each),
/// because there are millions of them and few are ever read. Immutable.
/// </summary>
internal sealed class RunHistory : IEquatable<RunHistory>
{
    /// <summary>How many runs are remembered.</summary>
    public const int Kept = 20;

    private const int RunsField = RunHistoryMessage.RunsFieldNumber;

    private static readonly StrictParser<RunHistoryMessage> Parser = new(RunHistoryMessage.Parser);

    // An encoded RunHistoryMessage. Invariant: at most Kept - 1 runs, newest first. Empty if there is no last run.
    private readonly byte[] _earlier;

    private RunHistory(FinishedRun? last, byte[] earlier, long byHand) =>
        (Last, _earlier, ByHand) = (last, earlier, byHand);

    /// <summary>The newest run. Null if the history only has to count an open manual run.</summary>
    public FinishedRun? Last { get; }

    /// <summary>How many runs were manual. They do not count towards max_runs.</summary>
    public long ByHand { get; }

    public ReadOnlyMemory<byte> Earlier => _earlier;

    public static RunHistory Of(FinishedRun last) => new(last, [], 0);

    public static RunHistory Add(RunHistory? before, FinishedRun run)
    {
        if (before?.Last is not { } last)
            return new RunHistory(run, [], before?.ByHand ?? 0);

        var message = SnapshotFormat.MessageOf(last);
        var earlierBefore = before._earlier;
        if (run.Status == RunStatus.Failed)
        {
            // Only the latest failed run keeps its response. This is the last run or an earlier one.
            if (last.Status != RunStatus.Failed)
                earlierBefore = WithoutAnswers(earlierBefore);
            message.Answer = "";
        }

        var messageBytes = message.CalculateSize();
        var kept = earlierBefore.AsSpan(0, LengthOf(earlierBefore, Kept - 2));
        var earlier = new byte[WireWriter.SizeOfBytes(messageBytes) + kept.Length];
        var writer = new WireWriter(earlier);
        writer.WriteLength(RunsField, messageBytes);
        message.WriteTo(earlier.AsSpan(writer.Written, messageBytes));
        kept.CopyTo(earlier.AsSpan(writer.Written + messageBytes));
        return new RunHistory(run, earlier, before.ByHand);
    }

    /// <param name="before">The history, or null.</param>
    /// <param name="runs">1 for a new manual run, or -1 if it was skipped because of its deadline.</param>
    public static RunHistory AddByHand(RunHistory? before, int runs) =>
        new(before?.Last, before?._earlier ?? [], (before?.ByHand ?? 0) + runs);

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
        if (Last is null || message.Runs.Count >= Kept)
            throw new InvalidDataException($"A history has {message.Runs.Count} runs before its last.");
        foreach (var run in message.Runs)
            SnapshotFormat.FinishedOf(run);
    }

    /// <summary>All runs in the history, newest first.</summary>
    public List<FinishedRun> ToList()
    {
        var runs = new List<FinishedRun>();
        if (Last is null)
            return runs;
        runs.Add(Last);
        foreach (var run in RunHistoryMessage.Parser.ParseFrom(_earlier).Runs)
            runs.Add(SnapshotFormat.FinishedOf(run)!);
        return runs;
    }

    /// <summary>When the newest failed run ended; 0 if there is none.</summary>
    public long LastFailureMs() => Last is { Status: RunStatus.Failed }
        ? Last.EndMs
        : ToList().Find(static run => run.Status == RunStatus.Failed)?.EndMs ?? 0;

    public bool Equals(RunHistory? other) =>
        other is not null && Equals(Last, other.Last) && ByHand == other.ByHand
        && _earlier.AsSpan().SequenceEqual(other._earlier);

    public override bool Equals(object? obj) => Equals(obj as RunHistory);

    public override int GetHashCode() => HashCode.Combine(Last, _earlier.Length, ByHand);

    private static byte[] WithoutAnswers(byte[] earlier)
    {
        var message = RunHistoryMessage.Parser.ParseFrom(earlier);
        if (message.Runs.All(static run => run.Answer.Length == 0))
            return earlier;
        foreach (var run in message.Runs)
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

/// <summary>
/// The latest failed runs of all tasks. They are in the state so that a node can still list and repeat them after a
/// restart, even if their tasks have forgotten them. Only the applier changes the log. Any thread can read it.
/// </summary>
internal sealed class FailureLog
{
    public const int Kept = 10_000;

    private const int MostUrlCharacters = 256;

    private readonly Lock _lock = new();
    private readonly Queue<FailedRun> _runs = new();

    // The numbers of the kept runs after which no run for the same time has ended.
    private readonly Dictionary<(long Task, long ScheduledMs), long> _unrepeated = [];

    /// <summary>When the oldest kept run ended, if older ones may have been forgotten. Otherwise 0.</summary>
    public long ForgottenUntilMs
    {
        get
        {
            lock (_lock)
                return _runs.Count == Kept ? _runs.Peek().Run.EndMs : 0;
        }
    }

    public FailedRun[] Read()
    {
        lock (_lock)
            return [.. _runs];
    }

    /// <summary>Whether it is certain that no run for the same time has ended since this failed one.</summary>
    public bool IsUnrepeated(long task, long scheduledMs, long sequence)
    {
        lock (_lock)
            return _unrepeated.GetValueOrDefault((task, scheduledMs)) == sequence;
    }

    public void WriteTo(SnapshotHeader header)
    {
        foreach (var failed in _runs)
        {
            if (IsUnrepeated(failed))
                header.Unrepeated.Add(header.Failures.Count);
            header.Failures.Add(failed);
        }
    }

    /// <exception cref="InvalidDataException">The runs are invalid.</exception>
    public void Load(SnapshotHeader header)
    {
        var runs = header.Failures;
        if (runs.Count > Kept || runs.Any(static failed => failed.Run?.Status != (int)RunStatus.Failed)
            || header.Unrepeated.Any(index => index < 0 || index >= runs.Count))
            throw new InvalidDataException("The failed runs of the snapshot are invalid.");

        foreach (var failed in runs)
            _runs.Enqueue(failed);
        foreach (var index in header.Unrepeated)
            _unrepeated[KeyOf(runs[index])] = runs[index].Run.Sequence;
    }

    public void RunEnded(TaskRecord task, FinishedRun run)
    {
        // Most runs repeat nothing. The applier is the only writer, so it can check this without the lock.
        if (run.Status == RunStatus.Failed)
        {
            Add(task, run);
        }
        else if (run.Status == RunStatus.Ok && _unrepeated.ContainsKey((task.Id.Value, run.ScheduledMs)))
        {
            lock (_lock)
                _unrepeated.Remove((task.Id.Value, run.ScheduledMs));
        }
    }

    private static (long, long) KeyOf(FailedRun failed) => (failed.TaskId, failed.Run.ScheduledMs);

    private bool IsUnrepeated(FailedRun failed) => _unrepeated.GetValueOrDefault(KeyOf(failed)) == failed.Run.Sequence;

    private void Add(TaskRecord task, FinishedRun run)
    {
        var shown = new TaskDefinition
        {
            Type = EncodedDefinition.TypeOf(task.Definition),
            Name = EncodedDefinition.NameOf(task.Definition),
            Url = RunEnding.Cut(EncodedDefinition.UrlOf(task.Definition), MostUrlCharacters),
            Queue = task.Queue?.Name ?? "",
        };
        var failed = new FailedRun
        {
            TaskId = task.Id.Value,
            Definition = shown.ToByteString(),
            Run = SnapshotFormat.MessageOf(run with { Answer = "" }),
        };
        lock (_lock)
        {
            if (_runs.Count == Kept && _runs.Dequeue() is var oldest && IsUnrepeated(oldest))
                _unrepeated.Remove(KeyOf(oldest));
            _runs.Enqueue(failed);
            _unrepeated[KeyOf(failed)] = run.Sequence;
        }
    }
}
