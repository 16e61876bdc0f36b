using System.Runtime.InteropServices;
using Google.Protobuf;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Claims due tasks. While one command is in progress, newly due tasks are collected for the next one. After its claim,
/// each task goes back to the timing loop, no matter what the result was.
/// </summary>
internal sealed class ClaimBatcher(
    ITaskReader tasks,
    IReplica replica,
    Func<bool> maySend,
    OwnerSession self,
    FiringOptions options,
    DueQueue due,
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
    private readonly List<ClaimRelease> _releases = [];
    private readonly CommandWindow _underWay = new(time, random);
    private readonly LogThrottle _warnings = new(time);
    private List<ClaimRelease> _claimed = [];

    // The claims in commands that are in progress. Interlocked: the commands end on other threads.
    private int _proposed;

    public CommandWindow UnderWay => _underWay;

    public ReportOutage Outage { get; init; } = new(time);

    /// <summary>
    /// The host sets this before the loop starts. By default, no request of an ended session is open.
    /// </summary>
    public LostSenderCheck MayStillCall { get; set; } = static (_, _) => false;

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
        var command = Plan();
        Release(_releases);
        due.TakeWaits(command);
        if (command.Claims.Count + command.Waits.Count + command.TargetWaits.Count == 0)
            return isMoreLeft;

        var claimed = _claimed;
        _claimed = [];
        await _underWay.AddAsync(ProposeAsync(command, claimed));
        return isMoreLeft;
    }

    private ClaimRuns Plan()
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var owners = tasks.Ownership;
        var command = new ClaimRuns
        {
            Session = SessionMessage.Of(self),
            NowMs = nowMs,
        };
        foreach (var turn in CollectionsMarshal.AsSpan(_taken))
        {
            var id = turn.Id;
            if (tasks.Find(new TaskId(id)) is not { } record)
                _releases.Add(new ClaimRelease(id, 0, nowMs + AgainMs, IsWaiting: true));
            else if (!owners.MayClaim(self, record))
                _releases.Add(new ClaimRelease(id, record.Revision, nowMs + AgainMs, IsWaiting: true));
            else
                PlanOne(record, owners, nowMs, turn, command);
        }

        return command;
    }

    private void PlanOne(TaskRecord record, Ownership owners, long nowMs, DueTask turn, ClaimRuns command)
    {
        var id = record.Id.Value;
        try
        {
            var terms = record.Definition.Terms;

            // Each overlapping run needs memory. If it is scarce, a third one waits until another has ended.
            var mustWait = record.Runs.CountUnderWay() > 1 && !record.Runs.HasForeign(self) && options.IsSpaceScarce()
                && Outage.ExpiryOf(record) > nowMs;
            if (mustWait
                || FindClaim(record, terms, owners, nowMs, turn) is not { } claim
                || IsSlotInUse(record, claim))
            {
                var waitMs = record.Runs.HasForeign(self) || record.Ordering.WaitsForEarlierTimes ? AgainMs : IdleMs;
                _releases.Add(new ClaimRelease(id, record.Revision, nowMs + waitMs, IsWaiting: true));
            }
            else
            {
                // An attempt that starts at once needs no second write to announce it.
                claim.Sending = claim.Action == ClaimAction.Start
                    && record.Definition.IsSentAtMostOnce && record.Queue is null
                    && Volatile.Read(ref _proposed) + command.Claims.Count < FreeSlots;
                if (terms.IsAsync && ClaimRules.OpensAttempt(claim.Action))
                    claim.Secret = ByteString.CopyFrom(options.NewSecret().ToByteArray());
                command.Claims.Add(claim);
                _claimed.Add(new ClaimRelease(id, record.Revision, nowMs + AgainMs, IsWaiting: false));
            }
        }
        catch (Exception exception) when (exception is not InvariantException)
        {
            // A single bad task must not stop the others. The log and its growing lateness alert the operator.
            logger.Unplannable(record.Id, exception.Message);
            _releases.Add(new ClaimRelease(id, record.Revision, nowMs + UnplannableMs, IsWaiting: false));
        }
    }

    private ClaimRun? FindClaim(TaskRecord record, in ScheduleTerms terms, Ownership owners, long nowMs, DueTask turn)
    {
        var heldSinceMs = turn.HeldSinceMs;
        var calendar = record.Plan is null ? null : _schedules.FindPlanner(record, terms, tasks.Calendars)
            ?? throw new InvalidDataException($"No schedule can be made of '{terms.Format}' in '{terms.Timezone}'.");
        var anchorMs = record.QueuedDueMs != 0 ? record.QueuedDueMs : record.NextDueMs;
        var schedule = calendar?.Schedule
            ?? (terms.Type == TaskType.Periodic ? _schedules.Find(terms, anchorMs) : null);
        ClaimRun? claim = null;
        if (calendar?.HasPlanned(record) == false)
            claim = new ClaimRun(calendar.Replan(record, nowMs)) { ExpireAtMs = options.ExpireAtMs(nowMs) };

        // A run is not missed because its target was busy with others. It is planned as it would have been then.
        if (heldSinceMs != 0 && heldSinceMs < nowMs)
            claim ??= _planner.Plan(record, terms, schedule, heldSinceMs, owners, Outage.EndMs, tasks.Version);
        claim ??= _planner.Plan(record, terms, schedule, nowMs, owners, Outage.EndMs, tasks.Version);
        if (claim is { Reason: SkipReason.Misfire or SkipReason.End, Action: not ClaimAction.SkipWaiting }
            && _busy.HeldSinceMs(record, heldSinceMs != 0 ? heldSinceMs : nowMs) is not 0 and var earlierMs
            && _planner.Plan(record, terms, schedule, earlierMs, owners, Outage.EndMs, tasks.Version)
                is { Reason: SkipReason.Unspecified } inTime)
            claim = inTime;
        if (claim is { Reason: SkipReason.Deadline } && record is { Runs.IsEmpty: true, RetriesForTime: true }
            && (turn.IsTooLate || _busy.HeldSinceMs(record, nowMs) != 0))
            claim = _planner.PlanTooLate(record, nowMs);
        if (claim is { Action: ClaimAction.Sweep } && calendar?.MayBringBack(record, nowMs) == true)
            return null;
        claim?.Plan ??= calendar?.After(record.Plan!, claim, nowMs);
        return DebtPlanner.Complete(claim, record, terms, schedule, nowMs);
    }

    /// <summary>Whether taking over this attempt now could exceed max_concurrent of its queue at the target.</summary>
    private bool IsSlotInUse(TaskRecord record, ClaimRun claim) =>
        claim.Action is ClaimAction.Reclaim or ClaimAction.GiveUp or ClaimAction.EndRetries
        && record.Queue is { Limits.MaxConcurrent: > 0 }
        && record.Runs.Find(claim.RunSequence) is { State: RunState.Claimed, IsUnsent: false } run
        && MayStillCall(
            run.ClaimedBy, TimeSpan.FromMilliseconds(EncodedDefinition.Decode(record.DefinitionBytes).TimeoutMs));

    private async Task ProposeAsync(ClaimRuns command, List<ClaimRelease> claimed)
    {
        Interlocked.Add(ref _proposed, claimed.Count);
        if (command.Claims.Any(IsExpiry) && !await HasMajorityAsync())
        {
            Outage.EndsNow();
            var others = command.Claims.Where(static claim => !IsExpiry(claim)).ToList();
            command.Claims.Clear();
            command.Claims.AddRange(others);
        }

        var outcome = await replica.ProposeAsync(TaskCommands.EncodeClaims(command));
        Interlocked.Add(ref _proposed, -claimed.Count);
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
    /// The right to send outlasts the majority by a moment. An expiry that was proposed in that moment would be applied
    /// after the outage, before the reports that the outage held up.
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
}

/// <summary>Returns whether a request of an ended session can still be open at its service.</summary>
internal delegate bool LostSenderCheck(OwnerSession lost, TimeSpan requestTimeout);

/// <summary>A task that returns from claiming, whatever the result was.</summary>
/// <param name="Task">The task's id.</param>
/// <param name="Revision">The revision of the record that was read, or 0 if there was no record.</param>
/// <param name="NotBeforeMs">When to check the task again if the revision has not changed.</param>
/// <param name="IsWaiting">Whether there was nothing to claim. The task then waits for a change and is not
/// overdue.</param>
internal readonly record struct ClaimRelease(long Task, long Revision, long NotBeforeMs, bool IsWaiting);
