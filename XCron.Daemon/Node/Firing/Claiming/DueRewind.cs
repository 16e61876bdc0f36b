using Google.Protobuf;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Platform.Timing;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// After a clock that was ahead is corrected, moves the next due times of this node's periodic tasks back. On Monday
/// the clock wrongly shows Friday, so a daily task moves on to Saturday. After the correction, it is moved back to
/// Tuesday. The same update corrects the ledgers of its chain.
/// </summary>
/// <remarks>
/// Each task is moved by an update that applies only to the revision that was read, and a second pass finds nothing to
/// do. So after a crash, the next owner simply checks again. When a task reaches a due time that ran early,
/// <see cref="DuePlanner.NextRunAfter"/> leaves it out. If that run is no longer in the task's history, it is sent
/// again, with the same id.
/// </remarks>
internal sealed class DueRewind(
    ITaskReader tasks, IReplica replica, Func<bool> maySend, OwnerSession self, TimeProvider time, ILogger logger)
{
    private const int UpdatesAtOnce = 64;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly ChangeSignal _signal = new();
    private readonly ScheduleCache _schedules = new();

    public ClaimGaps Gaps { get; } = new(time);

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <param name="beforeMs">What the clock showed before.</param>
    public void ClockSetBack(long beforeMs)
    {
        Gaps.Note(beforeMs);
        _signal.Set();
    }

    /// <summary>
    /// A node has judged the deadlines of watched tasks. If its clock is ahead, it has put their ledgers ahead without
    /// claiming a run. Seen from here, that is like a clock that showed its time and was then set back.
    /// </summary>
    public void DeadlinesJudged(long judgedMs)
    {
        if (judgedMs - NowMs >= ClaimGaps.MinMs)
            ClockSetBack(judgedMs);
    }

    public void OwnersChanged() => _signal.Set();

    public void StateReplaced() => Gaps.SkipTo(NowMs);

    public async Task RunAsync(CancellationToken stopping)
    {
        while (true)
        {
            await _signal.WaitAsync(stopping);
            while (!await RunOnceAsync(stopping))
                await Task.Delay(RetryDelay, time, stopping);
        }
    }

    /// <returns>Whether nothing is left to do.</returns>
    public async Task<bool> RunOnceAsync(CancellationToken stopping)
    {
        // Only a clock that was ahead and is corrected shows a time in a gap.
        if (!Gaps.Contain(NowMs))
            return true;
        if (!maySend())
            return false;

        var moved = 0;
        var isDone = true;
        foreach (var updates in FindUpdates().Chunk(UpdatesAtOnce))
        {
            stopping.ThrowIfCancellationRequested();
            var applied = (await Task.WhenAll(updates.Select(TryApplyAsync))).Count(static isApplied => isApplied);
            moved += applied;
            isDone &= applied == updates.Length;
        }

        if (moved > 0)
            logger.TasksRewound(moved);
        return isDone;
    }

    private async Task<bool> TryApplyAsync(UpdateTask update) =>
        await replica.ProposeAsync(TaskCommands.EncodeUpdate(update))
            is ProposeOutcome.Applied { Result.Code: ResultCode.Ok };

    private IEnumerable<UpdateTask> FindUpdates()
    {
        using var scan = new TaskScan(tasks) { OnlyPeriodic = true };
        while (scan.MoveNext())
        {
            var frame = new TaskFrame(scan.Frame);
            if (frame.NextDueMs == 0)
                continue;
            if (tasks.Find(frame.Id) is not { } record || !tasks.Ownership.MayClaim(self, record))
                continue;
            if (UpdateOf(record, NowMs) is { } update)
                yield return update;
        }
    }

    private UpdateTask? UpdateOf(TaskRecord record, long nowMs)
    {
        // A task with in_order that has really sent each time up to Saturday stays there. It would send them again.
        var update = ClockRules.HasUsedEachTime(record, nowMs) ? null : MoveBack(record, nowMs);
        if (!record.IsWatched)
            return update;

        // A ledger can be ahead of the clock even if the next due time is right. CorrectedMs makes the state correct
        // it, so an update that changes nothing else is enough.
        var formerTimes = FindFormerTimes(record, nowMs);
        if (update is null && ClockRules.Rewind(record, tasks.Find, nowMs + ClaimGaps.MinMs, formerTimes).Any())
            update = UnchangedUpdate(record);
        update?.CorrectedMs = nowMs;
        update?.FormerMs.Add(formerTimes);
        return update;
    }

    /// <summary>The debts that now lie in the future, and that the present schedule does not have.</summary>
    private long[] FindFormerTimes(TaskRecord record, long nowMs)
    {
        var due = _schedules.FindDueTimes(record, tasks.Calendars);
        return
        [
            .. new RecordRunsView(record).Debts.Select(static debt => debt.ScheduledMs).Where(timeMs =>
                timeMs > nowMs && timeMs != record.NextDueMs && due?.NextAfter(timeMs - 1) != timeMs),
        ];
    }

    private static UpdateTask UnchangedUpdate(TaskRecord record) => new()
    {
        TaskId = record.Id.Value,
        Revision = record.Revision,
        Definition = UnsafeByteOperations.UnsafeWrap(record.DefinitionBytes),
    };

    /// <summary>Returns the update that gives a task its next due time after now, or null if it needs none.</summary>
    private UpdateTask? MoveBack(TaskRecord record, long nowMs)
    {
        // The due times of @delay and @after do not follow from the clock alone.
        var spec = record.Definition.Spec;
        var schedule = _schedules.Find(spec, record.NextDueMs);
        if (record.NextDueMs <= nowMs || schedule is not (CrontabSchedule or IntervalSchedule))
            return null;

        // A run that a calendar moves can come again with another id, so a task with such runs does not go back. Nor
        // does a task whose calendar or time zone this node lacks.
        var calendar = CalendarPlanner.Of(record, tasks.Calendars);
        if (record.Definition.Calendar is { } calendarSpec && (calendarSpec.MovesRuns || calendar is null))
            return null;

        // An interval has no due times before its start, so start it a whole number of intervals earlier.
        var intervalMs = Math.Max(1, schedule.NextAfter(record.NextDueMs) - record.NextDueMs);
        var intervalsBack = ((record.NextDueMs - nowMs) / intervalMs) + 1;
        var startMs = record.NextDueMs - (intervalsBack * intervalMs);
        var due = DuePlanner.DueTimesOf(record, spec, calendar?.Schedule ?? _schedules.Find(spec, startMs));
        var days = record.IsWatched ? BusinessDays.Of(record, [record], tasks.Failures, tasks.ZoneOf(record)) : null;

        // Compare with the next due time by the current calendar. If only a change of the calendar brings an earlier
        // time, ClaimBatcher plans the task again, and keeps its missed times.
        var plannedMs = (calendar?.AsReplanned(record, nowMs) ?? record).NextDueMs;

        // Move only if the task would leave out a due time that is more than MinMs from now. For example, an hourly
        // interval is created at 9:00:00 and first due at 10:00:00, but this clock still shows 8:59:57. Without the
        // margin, the task would be moved back to a run at 9:00:00.
        var dueAfterMarginMs = NextRunAfter(record, due, days, nowMs + ClaimGaps.MinMs).DueMs;
        if (dueAfterMarginMs == 0 || dueAfterMarginMs >= plannedMs)
            return null;

        var (dueMs, delayMs) = NextRunAfter(record, due, days, nowMs);
        return new UpdateTask(UnchangedUpdate(record))
        {
            ReplacesDue = true,
            DropsQueued = record.QueuedDueMs > nowMs,
            NextDueMs = dueMs,
            NextDelayMs = delayMs,
            Plan = calendar?.Begin(nowMs, dueMs),
        };
    }

    /// <summary>Skips the due times whose run a watched task has already had at another hour of that day.</summary>
    /// <param name="days">Null if the task is not watched.</param>
    private static (long DueMs, long DelayMs) NextRunAfter(
        TaskRecord record, DueTimes due, BusinessDays? days, long afterMs)
    {
        var next = DuePlanner.NextRunAfter(record, due, afterMs);
        while (next.DueMs != 0 && next.DueMs < record.NextDueMs && days?.HasRunAtFormerHour(next.DueMs, due) == true)
            next = DuePlanner.NextRunAfter(record, due, next.DueMs);
        return next;
    }
}
