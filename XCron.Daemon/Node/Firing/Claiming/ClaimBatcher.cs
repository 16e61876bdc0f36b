using System.Runtime.InteropServices;
using Google.Protobuf;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Takes the due tasks that have their turn, plans a claim for each, and proposes many claims in one command. While one
/// command is in progress, newly due tasks are collected for the next one. After its claim, each task goes back to the
/// timing loop, no matter what the result was.
/// </summary>
/// <remarks>
/// A command is limited by its claims and by their <see cref="DebtWork"/>. When it has enough debts, the tasks with
/// many more are put off: they stay first in the <see cref="DueTaskBuffer"/>, and the other tasks pass them.
/// </remarks>
internal sealed class ClaimBatcher(
    ITaskReader tasks,
    IReplica replica,
    Func<bool> maySend,
    OwnerSession self,
    FiringOptions options,
    DueTaskBuffer due,
    TimingInbox timing,
    FiringLoad load,
    TimeProvider time,
    Random random,
    IFiringMetrics metrics,
    ILogger logger)
{
    /// <summary>
    /// How soon to check tasks again that depend on another session, because their records may not change.
    /// </summary>
    private const long AgainMs = 500;

    /// <summary>
    /// How soon to check tasks again that need no claim. Normally, a change of the record wakes them earlier.
    /// </summary>
    private const long IdleMs = 10_000;

    /// <summary>
    /// How soon to check tasks again that this node cannot run, for example because it does not know their time zone.
    /// </summary>
    private const long UnplannableMs = 60_000;

    private readonly ClaimPlanner _planner = new(self, options) { Tasks = tasks };
    private readonly BusyTargets _busy = new(tasks, options);
    private readonly ScheduleCache _schedules = new();
    private readonly List<DueTask> _taken = [];
    private readonly List<DueTask> _putOff = [];

    // The named queues of the tasks in _putOff. No task passes another of its queue.
    private readonly HashSet<string> _putOffQueues = [];

    // The tasks that go back to the timing loop: _releases at once, and _claimed when their command has ended.
    private readonly List<ClaimRelease> _releases = [];
    private readonly CommandWindow _underWay = new(time, random);
    private readonly LogThrottle _warnings = new(time);
    private List<ClaimRelease> _claimed = [];

    // The claims in commands that are in progress, and their debts. Interlocked: the commands end on other threads.
    private int _proposed;
    private int _proposedDebts;

    public CommandWindow UnderWay => _underWay;

    public ReportOutage Outage { get; init; } = new(time);

    /// <summary>
    /// The host sets this before the loop starts. By default, no request of an ended session is open.
    /// </summary>
    public LostClaims Lost { get; set; } = new();

    /// <summary>How many attempts would start at once if they were granted now, even if all go to one host.</summary>
    private int FreeSlots => Math.Min(options.MaxPerHost, options.Slots.Kept) - load.UnfinishedAttempts;

    /// <summary>
    /// Runs until it is stopped. Then waits for the commands in progress, which end within the request timeout.
    /// </summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        try
        {
            while (!stopping.IsCancellationRequested)
            {
                await due.WaitAsync(stopping);

                // This session could not send the runs now, so leave them to others. It continues when it may send
                // again.
                while (!stopping.IsCancellationRequested && maySend() && await RunOnceAsync())
                {
                }
            }
        }
        finally
        {
            await _underWay.EndAsync();
        }
    }

    /// <summary>
    /// Claims due tasks with one command and waits for it, unless this takes too long. Returns whether there are more.
    /// </summary>
    public async Task<bool> RunOnceAsync()
    {
        _taken.Clear();
        var isMoreLeft = due.Take(_taken, options.MaxClaimsPerCommand);
        var command = Plan(out var debts);
        due.PutOff(_putOff);

        // If all tasks were put off, the end of a command in progress wakes the loop.
        if (_putOff.Count > 0)
            isMoreLeft = _putOff.Count < _taken.Count;
        Release(_releases);
        due.TakeWaits(command);
        if (command.Claims.Count + command.Waits.Count + command.TargetWaits.Count == 0)
            return isMoreLeft;

        var claimed = _claimed;
        _claimed = [];
        await _underWay.AddAsync(ProposeAsync(command, claimed, debts));
        return isMoreLeft;
    }

    private ClaimRuns Plan(out int debts)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var owners = tasks.Ownership;
        var command = new ClaimRuns
        {
            Session = SessionMessage.Of(self),
            NowMs = nowMs,
        };
        var maxDebts = Math.Min(DebtWork.MaxPerCommand, DebtWork.MaxUnderWay - Volatile.Read(ref _proposedDebts));
        debts = 0;
        _putOff.Clear();
        _putOffQueues.Clear();
        foreach (var turn in CollectionsMarshal.AsSpan(_taken))
        {
            var record = tasks.Find(new TaskId(turn.Id));
            if (record is null || !owners.MayClaim(self, record))
                _releases.Add(new ClaimRelease(turn.Id, record?.Revision ?? 0, nowMs + AgainMs, IsWaiting: true));
            else if (debts < maxDebts || !TryPutOff(record, turn, nowMs))
                debts += PlanOne(load.Outages.WithTurns(record, nowMs), owners, nowMs, turn, command);
        }

        return command;
    }

    /// <summary>Leaves a task for the next command, unless it may pass those that are left.</summary>
    private bool TryPutOff(TaskRecord record, DueTask turn, long nowMs)
    {
        var isBehindOthers = record.Queue is not null && _putOffQueues.Contains(record.Queue.Name);
        if (!isBehindOthers && DebtWork.IsSmall(record, nowMs))
            return false;
        if (record.Queue is not null)
            _putOffQueues.Add(record.Queue.Name);
        _putOff.Add(turn);
        return true;
    }

    /// <summary>Adds the claim of a task to the command, or releases the task if there is nothing to claim.</summary>
    /// <returns>The <see cref="DebtWork"/> that the command has gained.</returns>
    private int PlanOne(TaskRecord record, Ownership owners, long nowMs, DueTask turn, ClaimRuns command)
    {
        var id = record.Id.Value;
        try
        {
            var spec = record.Definition.Spec;
            var claim = WaitsForMemory(record, nowMs) ? null : FindClaim(record, spec, owners, nowMs, turn);
            if (claim is null || Lost.IsSlotInUse(record, claim))
            {
                var dependsOnOthers = record.Runs.HasAttemptToTakeOver(self) || record.Runs.MayBeWoken
                    || record.Ordering.WaitsForEarlierTimes;
                var waitMs = dependsOnOthers ? AgainMs : IdleMs;
                if (LostContact.IsBusy(record, nowMs))
                    waitMs = Math.Min(waitMs, record.BusyUntilMs - nowMs);
                _releases.Add(new ClaimRelease(id, record.Revision, nowMs + waitMs, IsWaiting: true));
                return 0;
            }

            Lost.WaitOutIfAtWork(record, claim, nowMs, tasks.Version);
            claim.Sending = AnnouncesSending(record, claim, command);
            if (spec.IsAsync && ClaimRules.OpensAttempt(claim.Action))
                claim.Secret = ByteString.CopyFrom(options.NewSecret().ToByteArray());
            command.Claims.Add(claim);
            _claimed.Add(new ClaimRelease(id, record.Revision, nowMs + AgainMs, IsWaiting: false));
            return DebtWork.Of(record, claim.Owed);
        }
        catch (Exception exception) when (exception is not InvariantException)
        {
            // A single bad task must not stop the others. The log and its growing lateness alert the operator.
            logger.Unplannable(record.Id, exception.Message);
            _releases.Add(new ClaimRelease(id, record.Revision, nowMs + UnplannableMs, IsWaiting: false));
            return 0;
        }
    }

    /// <summary>
    /// Each overlapping run needs memory. If memory is scarce, a third run waits until another has ended. But nothing
    /// waits if another session has a run of the task, or if a long job has expired.
    /// </summary>
    private bool WaitsForMemory(TaskRecord record, long nowMs)
    {
        var hasSeveralOwnRuns = record.Runs.CountUnderWay() > 1 && !record.Runs.HasAttemptToTakeOver(self);
        return hasSeveralOwnRuns && options.IsSpaceScarce() && !HasExpiredJob(record, nowMs);
    }

    private bool HasExpiredJob(TaskRecord record, long nowMs) => Outage.ExpiryOf(record) <= nowMs;

    /// <summary>
    /// A task that is sent at most once must write "sending" to the log before its request. If the attempt will get a
    /// slot at once, the claim can say so, and saves that second write.
    /// </summary>
    private bool AnnouncesSending(TaskRecord record, ClaimRun claim, ClaimRuns command)
    {
        if (claim.Action != ClaimAction.Start || !record.Definition.IsSentAtMostOnce || record.Queue is not null)
            return false;
        var claimsAhead = Volatile.Read(ref _proposed) + command.Claims.Count;
        return claimsAhead < FreeSlots;
    }

    /// <summary>Returns the claim for a task that has its turn, or null if there is nothing to do now.</summary>
    private ClaimRun? FindClaim(TaskRecord record, in ScheduleSpec spec, Ownership owners, long nowMs, DueTask turn)
    {
        var calendar = FindCalendar(record, spec);
        var task = new PlannedTask(record, spec, calendar?.Schedule ?? FindSchedule(record, spec), owners)
        {
            NotBeforeMs = LostContact.IsBusy(record, nowMs) ? nowMs : 0,
        };

        // If the calendar has changed, the task needs a new plan before anything else.
        var claim = calendar is not null && !calendar.HasPlanned(record)
            ? new ClaimRun(calendar.Replan(record, nowMs)) { ExpireAtMs = options.ExpireAtMs(nowMs) }
            : PlanAsIfNotHeld(task, turn, nowMs);

        // A claim that skips a late time is checked again, because the run may only have waited for its target.
        if (claim is not null && SkipsLateTime(claim))
            claim = PlanAsEarlierOwner(task, turn, nowMs) ?? claim;
        if (claim is not null && HasWaitedUntilDeadline(record, claim, turn, nowMs))
            claim = _planner.PlanTooLate(record, nowMs);

        if (claim is not null && calendar is not null)
        {
            // A finished task stays while a change of its calendar could give it another run.
            if (claim.Action == ClaimAction.Sweep && calendar.MayBringBack(record, nowMs))
                return null;
            claim.Plan ??= calendar.After(record.Plan!, claim, nowMs);
        }

        if (claim is not null && record.Unresolved is { } unresolved)
        {
            // These times are a problem for failed_retention, so a finished task stays that long too.
            claim.ExpiredUntilMs = nowMs - (long)options.FailedRetention.TotalMilliseconds;
            if (claim.Action == ClaimAction.Sweep && unresolved.LastNoticedMs > claim.ExpiredUntilMs)
                return null;
        }

        if (claim is not null && spec.Type == TaskType.Periodic)
            claim.UnresolvedMs.Add(MissedPlanner.OfClaim(claim, record, task.Schedule, tasks, nowMs));
        return DebtPlanner.Complete(claim, record, spec, task.Schedule, nowMs);
    }

    /// <summary>Returns null if the task has no calendar.</summary>
    private CalendarPlanner? FindCalendar(TaskRecord record, in ScheduleSpec spec)
    {
        if (record.Plan is null)
            return null;
        return _schedules.FindPlanner(record, spec, tasks.Calendars)
            ?? throw new InvalidDataException($"No schedule can be made of '{spec.Format}' in '{spec.Timezone}'.");
    }

    private ISchedule? FindSchedule(TaskRecord record, in ScheduleSpec spec)
    {
        // Only an interval uses this time: it counts from the task's first due time that has not started.
        var anchorMs = record.QueuedDueMs != 0 ? record.QueuedDueMs : record.NextDueMs;
        return spec.Type == TaskType.Periodic ? _schedules.Find(spec, anchorMs) : null;
    }

    /// <summary>
    /// A run is not missed because its target was busy with other runs. A run is due at 9:00, and gets its turn at
    /// 9:05. It is planned as it would have been at 9:00. Only if there was nothing to do then is it planned as of
    /// 9:05.
    /// </summary>
    private ClaimRun? PlanAsIfNotHeld(in PlannedTask task, DueTask turn, long nowMs)
    {
        // HeldSinceMs is when the task would have had its turn if its target had been free. It is not about a pause.
        var hasWaitedForTarget = turn.HeldSinceMs != 0 && turn.HeldSinceMs < nowMs;
        var asOfThen = hasWaitedForTarget ? PlanAsOf(task, turn.HeldSinceMs) : null;
        return asOfThen ?? PlanAsOf(task, nowMs);
    }

    private static bool SkipsLateTime(ClaimRun claim) =>
        claim.Reason is SkipReason.Misfire or SkipReason.End && claim.Action != ClaimAction.SkipWaiting;

    /// <summary>
    /// The wait for a busy target may have begun under an earlier owner. Returns the claim as of that time, or null if
    /// there was no such wait, or the run would have been skipped then too.
    /// </summary>
    private ClaimRun? PlanAsEarlierOwner(in PlannedTask task, DueTask turn, long nowMs)
    {
        var seenMs = turn.HeldSinceMs != 0 ? turn.HeldSinceMs : nowMs;
        var earlierMs = _busy.WaitedSinceMs(task.Record, seenMs);
        if (earlierMs == 0)
            return null;
        var claim = PlanAsOf(task, earlierMs);
        return claim is { Reason: SkipReason.Unspecified } ? claim : null;
    }

    /// <summary>Whether a run with retry.for has missed its deadline while it waited for its first slot.</summary>
    private bool HasWaitedUntilDeadline(TaskRecord record, ClaimRun claim, DueTask turn, long nowMs)
    {
        if (claim.Reason != SkipReason.Deadline || !record.Runs.IsEmpty || !record.RetriesForTime)
            return false;
        return turn.IsTooLate || _busy.WaitedSinceMs(record, nowMs) != 0;
    }

    private ClaimRun? PlanAsOf(in PlannedTask task, long atMs) => _planner.Plan(
        task.Record, task.Spec, task.Schedule, Math.Max(atMs, task.NotBeforeMs), task.Owners, Outage.EndMs,
        tasks.Version);

    private async Task ProposeAsync(ClaimRuns command, List<ClaimRelease> claimed, int debts)
    {
        Interlocked.Add(ref _proposed, claimed.Count);
        Interlocked.Add(ref _proposedDebts, debts);

        // Without a majority, workers cannot report either. So leave out the expiries, and give the long jobs more
        // time.
        if (command.Claims.Any(IsExpiry) && !await HasMajorityAsync())
        {
            Outage.EndsNow();
            var others = command.Claims.Where(static claim => !IsExpiry(claim)).ToList();
            command.Claims.Clear();
            command.Claims.AddRange(others);
        }

        var outcome = await replica.ProposeAsync(TaskCommands.EncodeClaims(command));
        Interlocked.Add(ref _proposed, -claimed.Count);
        Interlocked.Add(ref _proposedDebts, -debts);
        if (debts > 0)
            due.Nudge();
        metrics.ClaimsProposed(command.Claims.Count, outcome is ProposeOutcome.Applied);
        if (outcome is ProposeOutcome.Applied)
        {
            _underWay.Backoff.Reset();
        }
        else
        {
            Outage.EndsNow();
            var wait = _underWay.Backoff.Next();
            if (_warnings.MaySay(OutcomeText.Of(outcome)))
                logger.ClaimsNotApplied(command.Claims.Count, OutcomeText.Of(outcome), wait.TotalMilliseconds);
            var notBeforeMs = time.GetUtcNow().ToUnixTimeMilliseconds() + (long)wait.TotalMilliseconds;
            foreach (ref var claim in CollectionsMarshal.AsSpan(claimed))
                claim = claim with { NotBeforeMs = notBeforeMs };
        }

        Release(claimed);
    }

    private static bool IsExpiry(ClaimRun claim) => claim.Action == ClaimAction.Expire;

    /// <summary>
    /// Checks for a majority before a long job is expired. A session may still send for a moment after the majority is
    /// lost. An expiry from that moment would be applied after the outage, before the reports that the outage held up.
    /// A slow answer counts as none, because it may have waited for the end of an outage.
    /// </summary>
    private async Task<bool> HasMajorityAsync()
    {
        var start = time.GetTimestamp();
        return await replica.ReadBarrierAsync(CancellationToken.None)
            && time.GetElapsedTime(start).TotalMilliseconds < AgainMs;
    }

    private void Release(List<ClaimRelease> releases)
    {
        if (releases.Count > 0)
            timing.Release(releases);
        releases.Clear();
    }

    /// <summary>What all plans for one task in one turn have in common.</summary>
    private readonly record struct PlannedTask(
        TaskRecord Record, ScheduleSpec Spec, ISchedule? Schedule, Ownership Owners)
    {
        /// <summary>A busy task is never planned as of an earlier time, at which it may have been free.</summary>
        public long NotBeforeMs { get; init; }
    }
}

/// <summary>A task that returns from claiming, whatever the result was.</summary>
/// <param name="Revision">The revision of the record that was read, or 0 if there was no record.</param>
/// <param name="NotBeforeMs">When to check the task again if the revision has not changed.</param>
/// <param name="IsWaiting">Whether there was nothing to claim. The task then waits for a change and is not
/// overdue.</param>
internal readonly record struct ClaimRelease(long Task, long Revision, long NotBeforeMs, bool IsWaiting);
