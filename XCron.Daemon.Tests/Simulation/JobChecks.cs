using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Whether the promises about long jobs held, according to the log and to what the workers did.</summary>
internal sealed class JobChecks(History history, FreeTimes quiet, SimulatedTimeouts timeouts, Action<string> wrong)
{
    /// <summary>For each queue, the quiet times in which it had a free slot.</summary>
    private readonly Dictionary<string, FreeTimes> _withFreeSlot = [];

    /// <summary>An import counts as an outage, after which every worker has one more heartbeat.</summary>
    private readonly FreeTimes _withoutImports = new(quiet);

    /// <summary>How often what the checks are about has happened.</summary>
    public Dictionary<string, int> Counts { get; } = [];

    public void Check(IEnumerable<TaskChronicle> tasks)
    {
        var jobs = tasks.Where(static task => task.FirstDefinition.AsyncTimeoutMs != 0).ToArray();
        foreach (var import in history.Censuses.Where(static census => census.Cause == Cause.Import))
            _withoutImports.Take(import.AtMs - 1, import.AtMs);
        foreach (var queued in jobs.Where(static task => task.FirstDefinition.Queue.Length > 0)
            .GroupBy(static task => task.FirstDefinition.Queue))
        {
            _withFreeSlot[queued.Key] = CheckSlots([.. queued]);
            CheckWorkersAtOnce([.. queued], JobWorkload.Slots, "max_concurrent");
        }

        foreach (var task in jobs)
        {
            if (task.FirstDefinition.Overlap != Overlap.Allow)
                CheckWorkersAtOnce([task], 1, "overlap");
            CheckSuccesses(task);
            var changes = task.Changes;
            for (var i = 0; i < changes.Count; i++)
            {
                CheckGrants(task, changes[i]);
                CheckDelete(changes[i]);
                CheckWork(task, changes[i]);
                CheckAcceptances(task, changes, i);
                CheckExpiries(task, changes[i]);
                CheckProgress(changes[i], i + 1 < changes.Count ? changes[i + 1].AtMs : history.EndMs);
            }
        }
    }

    private static OpenRun[] RunsOf(TaskRecord? task) => [.. task?.Runs ?? default];

    /// <summary>Not a run that is only presumed to be with a worker until its next attempt.</summary>
    private static bool IsAccepted(OpenRun? run) => run is { IsWithWorker: true, RetryAtMs: 0 };

    private static int SlotsOf(TaskRecord? task) =>
        RunsOf(task).Count(static run => run.State is RunState.Claimed or RunState.Accepted or RunState.Stopping);

    private void CheckGrants(TaskChronicle task, LogEvent happened)
    {
        foreach (var run in happened.Granted())
        {
            var before = happened.Before?.Runs.Find(run.Sequence);
            if (IsAccepted(before))
                wrong($"claimed again after its acceptance: {happened}");
            if (task.FirstDefinition.Overlap != Overlap.Allow && before?.IsUnderWay != true
                && happened.After!.Runs.CountUnderWay() > 1)
                wrong($"started beside another run, against overlap: {happened}");
        }
    }

    /// <summary>A request that a frozen node sends after the end of its run counts too.</summary>
    private void CheckWork(TaskChronicle task, LogEvent happened)
    {
        if (happened.After?.LastRun is not { Work: not Work.None } ended || ended == happened.Before?.LastRun)
            return;
        Count($"ended with the work {ended.Work}");
        if (ended.Work == Work.NotStarted && task.Calls.FirstOrDefault(call => call.Run == ended.Sequence) is { } seen)
            wrong($"its work counts as not started, but the service saw {seen}: {happened}");
    }

    /// <summary>A claimed run counts too, because its request may have arrived.</summary>
    private void CheckDelete(LogEvent happened)
    {
        if (happened.Kind == LogKind.Delete && Array.Exists(RunsOf(happened.Before), run => IsAccepted(run)
            || run is { IsWithWorker: true } or { State: RunState.Claimed, IsUnsent: false }))
            wrong($"deleted while a worker may have its job: {happened}");
    }

    /// <summary>
    /// An attempt that was claimed before a report accepted its run can still begin, but only while its sender may send
    /// without having applied that report.
    /// </summary>
    private void CheckAcceptances(TaskChronicle task, List<LogEvent> changes, int index)
    {
        var happened = changes[index];
        foreach (var run in RunsOf(happened.After))
        {
            if (!IsAccepted(run) || IsAccepted(happened.Before?.Runs.Find(run.Sequence)))
                continue;

            Count($"accepted by {happened.Kind}");
            var failed = changes.FindIndex(
                index, later => later.After?.Runs.Find(run.Sequence) is { Job.IsRevoked: true });
            var untilMs = failed < 0 ? long.MaxValue : changes[failed].AtMs;
            foreach (var call in task.Calls.Where(call => call.Run == run.Sequence && call.StartMs < untilMs))
            {
                var slackMs = quiet.IsFree(happened.AtMs, call.StartMs)
                    ? (long)timeouts.Owner.TotalMilliseconds
                    : timeouts.RecoveryMs;
                if (call.StartMs > happened.AtMs + slackMs)
                    wrong($"sent {call.StartMs - happened.AtMs} ms after its acceptance was recorded: {call}");
            }
        }
    }

    private void CheckExpiries(TaskChronicle task, LogEvent happened)
    {
        foreach (var run in happened.Kind == LogKind.Claim ? RunsOf(happened.Before) : [])
        {
            var after = happened.After?.Runs.Find(run.Sequence);
            if (!IsAccepted(run) || IsAccepted(after))
                continue;

            var error = (after?.LastAttempt ?? happened.After?.LastRun)?.Error ?? "";
            var isSilent = error.StartsWith("silent since", StringComparison.Ordinal);
            Count(isSilent ? "silent" : "timed out or stopped");
            var token = ReportToken.Of(task.Id, run);
            if (isSilent && history.Workers.Find(worker => worker.Call.Token == token
                && worker.Kind is WorkerKind.Steady or WorkerKind.Slow
                && worker.Call.StartMs <= happened.AtMs && happened.AtMs < worker.AnsweredMs) is { } reporting)
                wrong($"failed for silence while its worker kept reporting: {happened}, {error}, {reporting}");
        }
    }

    /// <summary>No run stays open, and no due run unsent, while the cluster could do something about it.</summary>
    private void CheckProgress(LogEvent happened, long untilMs)
    {
        if (happened.After is not { } record)
            return;

        var free = record.Queue is null ? quiet : _withFreeSlot[record.Queue.Name];
        var isPaused = record.Phase == TaskPhase.Paused;
        if (record is { Runs.IsEmpty: true, NextDueMs: not 0 } && !isPaused && IsStuck(free, record.NextRunMs, 0))
            wrong($"a due job was not started: {happened}");
        foreach (var run in RunsOf(record))
        {
            var isStuck = run switch
            {
                { IsWithWorker: true, RetryAtMs: 0, Job: { } job } => IsStuck(
                    _withoutImports,
                    Math.Min(
                        job.AcceptedMs + job.TimeoutMs,
                        job.HeartbeatMs == 0
                            ? long.MaxValue
                            : Math.Max(job.AcceptedMs, job.LastReportMs) + job.HeartbeatMs),
                    job.HeartbeatMs == 0 ? LongJob.GraceMs : job.HeartbeatMs),
                { State: RunState.Accepted } => IsStuck(quiet, run.RetryAtMs, 0),
                { State: RunState.Claimed } => IsStuck(quiet, run.NotBeforeMs, 0),
                _ => !run.IsHeldBy(isPaused) && (run.IsUnderWay || record.Runs.CountUnderWay() == 0)
                    && IsStuck(free, Math.Max(run.RetryAtMs, run.NotBeforeMs), 0),
            };
            if (isStuck)
                wrong($"run {run.Sequence} stayed {run.State} for {untilMs - happened.AtMs} ms: {happened}");
        }

        bool IsStuck(FreeTimes times, long dueMs, long graceMs)
        {
            var (fromMs, roomMs) = (Math.Max(dueMs, happened.AtMs), graceMs + timeouts.RecoveryMs);
            return untilMs - fromMs >= roomMs && times.HasRoom(fromMs, untilMs, roomMs);
        }
    }

    private void CheckSuccesses(TaskChronicle task)
    {
        foreach (var worker in history.Workers.Where(worker => worker.HasSucceeded && worker.Call.Task == task.Id))
        {
            Count("reported ok");
            var record = task.Log.FindLast(happened => happened.AtMs <= worker.AnsweredMs)?.After;
            var ended = record?.History?.ToList().Find(run => run.Sequence == worker.Call.Run);
            if (ended?.Status != RunStatus.Ok)
                wrong($"its ok was acknowledged, and its run is not ok: {worker}");
        }
    }

    /// <summary>By the log: nothing is claimed or imported as accepted while all slots are taken.</summary>
    /// <returns>The quiet times with a free slot.</returns>
    private FreeTimes CheckSlots(TaskChronicle[] queued)
    {
        var withFreeSlot = new FreeTimes(quiet);
        var ids = queued.Select(static task => task.Id).ToHashSet();
        var slots = new Dictionary<TaskId, int>();
        var (taken, sinceMs) = (0, 0L);
        foreach (var happened in history.Log.Where(happened => ids.Contains(happened.Task)))
        {
            var before = taken;
            if (before >= JobWorkload.Slots)
                withFreeSlot.Take(sinceMs, happened.AtMs);
            slots[happened.Task] = SlotsOf(happened.After);
            (taken, sinceMs) = (slots.Values.Sum(), happened.AtMs);
            if (taken > before && taken > JobWorkload.Slots && happened.Granted().Any())
                wrong($"{taken} jobs of one queue; max_concurrent is {JobWorkload.Slots}: {happened}");
        }

        if (taken >= JobWorkload.Slots)
            withFreeSlot.Take(sinceMs, long.MaxValue);
        return withFreeSlot;
    }

    /// <summary>
    /// By the workers: in quiet times, a request does not find the limit used up by steady workers. Those do not count
    /// whose run an operator has cancelled, or an earlier worker can end.
    /// </summary>
    private void CheckWorkersAtOnce(TaskChronicle[] tasks, int limit, string setting)
    {
        var byId = tasks.ToDictionary(static task => task.Id);
        var counted = history.Workers
            .Where(worker => byId.ContainsKey(worker.Call.Task))
            .GroupBy(static worker => (worker.Call.Task, worker.Call.Run))
            .Select(static workers => workers.First())
            .Where(worker => worker.Kind == WorkerKind.Steady
                && !byId[worker.Call.Task].WasCancelled(worker.Call.Run))
            .ToArray();
        foreach (var call in tasks.SelectMany(static task => task.Calls))
        {
            var others = Array.FindAll(counted, worker => worker.IsAtWork(call.StartMs)
                && (worker.Call.Task, worker.Call.Run) != (call.Task, call.Run)
                && quiet.IsFree(worker.Call.StartMs, call.StartMs));
            if (others.Length >= limit)
                wrong($"sent beside {others.Length} workers, against {setting}: {call}, {others[^1]}");
        }
    }

    private void Count(string what) => Counts[what] = Counts.GetValueOrDefault(what) + 1;
}
