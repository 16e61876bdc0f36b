using Google.Protobuf;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The latest failed runs of all tasks. They are in the state so that a node can still list and repeat them after a
/// restart, even if their tasks have forgotten them. Only the applier changes the log. Any thread can read it.
/// </summary>
/// <remarks>
/// The log also knows which failures still need a repair. When Monday's run fails, it is listed as "unrepeated". When
/// another run for Monday succeeds, the failure stays listed, but is no longer unrepeated, and Monday is "repaired". If
/// several runs for Monday have failed, only one of them is the unrepeated run, and stands for Monday.
/// </remarks>
internal sealed class FailureLog : IFailedRuns
{
    public const int Kept = 10_000;

    public const int MaxUrlCharacters = 256;

    /// <summary>In UTF-16. Only a title with many accents or joined emoji is longer.</summary>
    public const int MaxTitleCharacters = 400;

    private readonly Lock _lock = new();
    private readonly EndedRunList<FailedRun> _runs =
        new(static failed => (new TaskId(failed.TaskId), failed.Run.Sequence));
    private readonly SortedSet<(long Task, long ScheduledMs, long Sequence)> _byTime = [];

    // For each time without a success since it failed, the number of the run that stands for it.
    private readonly Dictionary<(long Task, long ScheduledMs), long> _unrepeated = [];

    private readonly RepairedTimes _repaired = new();

    // The latest end of a run for which there was no room. Always 0 before the cluster version 0.4.
    private long _forgottenUntilMs;

    /// <summary>The latest end that a forgotten run can have, or 0 if none is forgotten.</summary>
    public long ForgottenUntilMs
    {
        get
        {
            lock (_lock)
            {
                // Older versions do not store what they forget. A full log may have dropped runs before its oldest.
                var isFullWithoutNote = _forgottenUntilMs == 0 && _runs.Count == Kept;
                return isFullWithoutNote ? _runs.Oldest.Run.EndMs : _forgottenUntilMs;
            }
        }
    }

    public static bool IsValid(FailedRun? failed) => failed?.Run is { } run
        && (run.Status == (int)RunStatus.Failed || ((RunFlags)run.Marks).HasFlag(RunFlags.HadFailed));

    public FailedRun[] Read()
    {
        lock (_lock)
            return [.. _runs];
    }

    public FinishedRun? Find(TaskId task, long sequence)
    {
        lock (_lock)
            return FinishedRunCodec.RunOf(_runs.Find(task, sequence).LastOrDefault()?.Value.Run);
    }

    public List<(long ScheduledMs, long Sequence)> Between(TaskId task, long firstMs, long lastMs)
    {
        lock (_lock)
        {
            var runs = _byTime.GetViewBetween((task.Value, firstMs, 0), (task.Value, lastMs, long.MaxValue));
            return [.. runs.Select(static run => (run.ScheduledMs, run.Sequence))];
        }
    }

    public bool IsUnrepeated(long task, long scheduledMs, long sequence)
    {
        lock (_lock)
            return _unrepeated.GetValueOrDefault((task, scheduledMs)) == sequence;
    }

    public long RepairedMs(TaskId task, long scheduledMs)
    {
        lock (_lock)
            return _repaired.EndOf(task, scheduledMs);
    }

    /// <summary>
    /// Whether a time has succeeded since it failed at failedMs. The order matters, because a run can also fail after a
    /// success, if somebody has asked for the work again.
    /// </summary>
    public bool IsRepaired(TaskId task, long scheduledMs, long failedMs) =>
        // RepairedMs is 0 without a repair. That must not count, even if failedMs is 0 too.
        RepairedMs(task, scheduledMs) >= Math.Max(1, failedMs);

    public void WriteTo(SnapshotHeader header)
    {
        foreach (var failed in _runs)
        {
            if (IsUnrepeated(failed))
                header.Unrepeated.Add(header.Failures.Count);
            header.Failures.Add(failed);
        }

        header.RepairedTimes.Add(_repaired.All);
        header.FailuresForgottenUntilMs = _forgottenUntilMs;
    }

    /// <exception cref="InvalidDataException">The runs are invalid.</exception>
    public void Load(SnapshotHeader header)
    {
        var runs = header.Failures;
        if (runs.Count > Kept || !runs.All(IsValid)
            || header.Unrepeated.Any(index => index < 0 || index >= runs.Count))
            throw new InvalidDataException("The failed runs of the snapshot are invalid.");

        foreach (var failed in runs)
            Append(failed);
        foreach (var index in header.Unrepeated)
            _unrepeated[KeyOf(runs[index])] = runs[index].Run.Sequence;
        _forgottenUntilMs = header.FailuresForgottenUntilMs;
        _repaired.Load(header.RepairedTimes);
    }

    /// <summary>
    /// For the upgrade from 0.3, which did not store what it forgot. If more runs have failed than the log holds, it
    /// has dropped some, and they ended before its oldest run.
    /// </summary>
    /// <param name="failedRuns">How many runs have failed since the cluster was formed.</param>
    public void AssumeForgotten(long failedRuns)
    {
        // NoteForgotten needs a version that has the rule, so it gets the first such version.
        if (failedRuns > Kept && _runs.Count > 0)
            NoteForgotten(_runs.Oldest.Run.EndMs, Rule.NotedForgetting.Since);
    }

    /// <summary>
    /// Adds a run of a backup, and returns a <see cref="ResultCode"/>. The log refuses a run that it may have had and
    /// forgotten. For example, Monday fails, a backup is made, Monday is repeated with success, and later the log drops
    /// all this. If the backup brought the failure back as unrepeated, runFailed would send Monday again.
    /// </summary>
    public int Restore(RestoreFailure restored, ClusterVersion version)
    {
        if (!IsValid(restored.Failed))
            return ResultCode.Invalid;
        var failed = restored.Failed;
        var isNew = !Has(failed);
        var mayBeForgotten = _forgottenUntilMs != 0 && failed.Run.EndMs <= _forgottenUntilMs;
        var isTaken = isNew && _runs.Count < Kept && !mayBeForgotten;

        // A new run that is not taken counts as forgotten.
        var droppedEndMs = isNew && !isTaken ? failed.Run.EndMs : 0;
        NoteForgotten(Math.Max(restored.ForgottenUntilMs, droppedEndMs), version);
        if (!isTaken)
            return ResultCode.Unchanged;
        lock (_lock)
        {
            Append(failed);
            if (restored.Unrepeated)
                _unrepeated.TryAdd(KeyOf(failed), failed.Run.Sequence);
        }

        return ResultCode.Ok;
    }

    public void RunEnded(TaskRecord task, FinishedRun run, ClusterVersion version)
    {
        if (run.IsFailure)
        {
            if (_runs.Count == Kept)
                NoteForgotten(_runs.Oldest.Run.EndMs, version);
            Add(task, run, version);
            return;
        }

        if (run.Status != RunStatus.Ok)
            return;

        // Most successes repair nothing. One can if the task knows of a failure, which this log may have dropped, or if
        // the time is unrepeated here. The applier is the only writer, so it can check this without the lock.
        var time = (task.Id.Value, run.ScheduledMs);
        var mayRepair = task.HasAnyFailure || _unrepeated.ContainsKey(time);
        if (!mayRepair)
            return;
        lock (_lock)
        {
            var isRepeat = _unrepeated.Remove(time);
            if (version.Has(Rule.RepairsOutlastRestores))
                _repaired.Note(task, run, isRepeat);
        }
    }

    /// <summary>For the switch to 0.6. Earlier versions could mark a time as repaired while it was owed.</summary>
    public void MarkOwedAsUnrepeated(Func<TaskId, long, bool> isOwed)
    {
        lock (_lock)
        {
            // The runs of a time are sorted by number, so the highest is written last, and stands for the time.
            foreach (var (task, timeMs, sequence) in _byTime.Where(run => isOwed(new(run.Task), run.ScheduledMs)))
                _unrepeated[(task, timeMs)] = sequence;
        }
    }

    /// <summary>A failed run has turned out to be a success, or is open again.</summary>
    public void Forget(TaskId task, long sequence)
    {
        lock (_lock)
            Array.ForEach(_runs.Remove(task, sequence), RemoveFromIndexes);
    }

    /// <summary>Marks the runs of a task from one scheduled time up to and including another.</summary>
    public void Mark(TaskId task, long firstMs, long lastMs, RunFlags flags)
    {
        lock (_lock)
        {
            foreach (var entry in Between(task, firstMs, lastMs).SelectMany(run => _runs.Find(task, run.Sequence)))
            {
                // Readers and snapshots may still have the old message, so a copy is changed.
                var marked = entry.Value.Clone();
                marked.Run.Marks |= (int)flags;
                entry.Value = marked;
            }
        }
    }

    private static (long, long) KeyOf(FailedRun failed) => (failed.TaskId, failed.Run.ScheduledMs);

    private void NoteForgotten(long endMs, ClusterVersion version)
    {
        lock (_lock)
            _forgottenUntilMs = version.Has(Rule.NotedForgetting) ? Math.Max(_forgottenUntilMs, endMs) : 0;
    }

    /// <summary>
    /// Whether the log has this run. Flags are not compared, because the run may have got flags since.
    /// </summary>
    private bool Has(FailedRun failed) => _runs.Find(new TaskId(failed.TaskId), failed.Run.Sequence)
        .Any(known => failed.Run.Equals(new FinishedRunMessage(known.Value.Run) { Marks = failed.Run.Marks }));

    private void Append(FailedRun failed)
    {
        _runs.Enqueue(failed);
        _byTime.Add((failed.TaskId, failed.Run.ScheduledMs, failed.Run.Sequence));
    }

    private void RemoveFromIndexes(FailedRun failed)
    {
        if (IsUnrepeated(failed))
            _unrepeated.Remove(KeyOf(failed));

        // The same id can be listed twice, for example after a restore. Both then share one entry of the index.
        var sameId = _runs.Find(new TaskId(failed.TaskId), failed.Run.Sequence);
        if (sameId.All(other => KeyOf(other.Value) != KeyOf(failed)))
            _byTime.Remove((failed.TaskId, failed.Run.ScheduledMs, failed.Run.Sequence));
    }

    /// <summary>If the oldest run stands for its time, the highest other run of that time takes its place.</summary>
    private void DropOldest(ClusterVersion version)
    {
        var oldest = _runs.Dequeue();
        var task = new TaskId(oldest.TaskId);
        var timeMs = oldest.Run.ScheduledMs;
        var stoodForTime = IsUnrepeated(oldest);
        RemoveFromIndexes(oldest);
        if (!stoodForTime || !version.Has(Rule.OnlySuccessesRepair))
            return;
        if (Between(task, timeMs, timeMs) is [.., var highest])
            _unrepeated[KeyOf(oldest)] = highest.Sequence;
    }

    private bool IsUnrepeated(FailedRun failed) => _unrepeated.GetValueOrDefault(KeyOf(failed)) == failed.Run.Sequence;

    private void Add(TaskRecord task, FinishedRun run, ClusterVersion version)
    {
        var shown = new TaskDefinition
        {
            Type = task.Definition.Type,
            Name = task.Definition.Name,
            Title = RunEnding.Cut(task.Definition.Title, MaxTitleCharacters),
            Url = run.IsUrlChanged ? "" : RunEnding.Cut(task.Definition.Url, MaxUrlCharacters),
            Queue = task.Queue?.Name ?? "",
        };
        var failed = new FailedRun
        {
            TaskId = task.Id.Value,
            Definition = shown.ToByteString(),
            Run = FinishedRunCodec.MessageOf(
                run with { Answer = "", Message = "", Log = "", Secrets = ByteString.Empty }),
        };
        lock (_lock)
        {
            if (_runs.Count == Kept)
                DropOldest(version);
            Append(failed);

            // Of the failed runs of a time, the one with the highest number stands for it. A view asks whether that
            // run is unrepeated. If a later failure with a lower number took its place, the answer would be no, and the
            // time would look repaired.
            var earlier = version.Has(Rule.FailuresRepairNothing) ? _unrepeated.GetValueOrDefault(KeyOf(failed)) : 0;
            _unrepeated[KeyOf(failed)] = Math.Max(earlier, run.Sequence);
        }
    }
}
