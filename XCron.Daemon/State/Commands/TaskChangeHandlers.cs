using XCron.Daemon.Contract;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Deletes a task, unless it has followers, another task names it in needs, a worker may have one of its runs, or it is
/// in a backfill. Runs that were not claimed before this point in the log never will be. A later result finds no task
/// and is ignored.
/// </summary>
internal static class DeleteTaskHandler
{
    /// <summary>
    /// <paramref name="isChecked"/> says that the delete is an item of a batch that was checked as a whole.
    /// </summary>
    public static ApplyResult Apply(StateTables tables, DeleteTask command, LogIndex index, bool isChecked = false)
    {
        if (tables.Find(command.TaskId, command.Name) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);

        var code = Refuse(tables, record, isChecked ? null : tables.Order);
        if (code != ResultCode.Ok)
            return new ApplyResult(code);

        tables.Delete(record);

        // A session may have claimed an attempt and not sent it yet. It must learn that the task is gone.
        var isRunning = record.Runs.CountUnderWay() > 0;
        if (isRunning)
            tables.Owners.RaiseSendBarrier(record.Runs.HasClaimOf, index);
        var answer = record.ToChangeResult() with { Running = isRunning };
        return new ApplyResult(ResultCode.Ok, answer.Encode());
    }

    /// <summary>
    /// Returns a <see cref="ResultCode"/>. If <paramref name="order"/> is null, the needs of other tasks are not
    /// checked.
    /// </summary>
    public static int Refuse(ITaskLookup state, TaskRecord record, Order? order)
    {
        var hasFollowers = !record.Followers.IsEmpty;
        return Refuse(state, record, hasFollowers, !hasFollowers && order?.Refuses(record, after: default) == true);
    }

    /// <summary>For a caller that deletes other tasks first, and so knows which dependents will be left.</summary>
    public static int Refuse(ITaskLookup state, TaskRecord record, bool hasFollowers, bool isNeeded)
    {
        if (hasFollowers)
            return ResultCode.HasFollowers;
        if (isNeeded)
            return ResultCode.BreaksOrder;
        if (record.FindJobAtWork(state.Version) is not null)
            return ResultCode.JobAtWork;
        return Backfills.FirstOf(record, state) is not null ? ResultCode.InBackfill : ResultCode.Ok;
    }
}

/// <summary>
/// Pauses and resumes tasks. A pause leaves the next due time as it is. If that time has passed by the resume, it
/// counts as missed. A pause can have an end (<c>UntilMs</c>); 0 means that it lasts until a person resumes the task.
/// </summary>
internal static class PauseHandler
{
    public static ApplyResult Apply(StateTables tables, PauseTask command)
    {
        if (tables.Find(command.TaskId, command.Name) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);

        var stopsBackfill = StopsBackfill(record, tables);
        if (stopsBackfill)
            tables.Backfills.Paused(record.Id, BackfillWords.Pause);

        // Pausing a paused task is no error, because a client that got no response repeats its call.
        var changesTask = Changes(record, command.UntilMs, tables.Version);
        if (!changesTask && !stopsBackfill && !record.IsPausedOnPurpose)
            return new ApplyResult(ResultCode.NothingToPause);

        // The details of the pause say who has paused the task and when. They are null if the command has no author. A
        // pause with an end always gets details. So does one that holds the run of a one-time task, which can finish.
        var keepsDetails = record.IsPausedOnPurpose && tables.Version.Has(Rule.PausesAreKept);
        var pause = keepsDetails ? record.Pause?.Clone() : tables.Changes.Pause;
        var untilMs = EndAfter(record, command.UntilMs, tables.Version);
        if (untilMs != 0 || record.RetriesForTime || (!record.HasFuture && tables.Version.Has(Rule.RetriesObeyPeople)))
            pause ??= new PauseMessage();
        pause?.UntilMs = untilMs;

        if (changesTask)
        {
            var paused = record with { Revision = record.Revision + 1, Phase = TaskPhase.Paused, Pause = pause };
            tables.Change(record, paused);
        }

        if (changesTask || stopsBackfill)
            tables.Changes.Note(ChangeAction.Pause, record, new() { UntilMs = untilMs });
        return new ApplyResult(ResultCode.Ok, record.ToChangeResult().Encode());
    }

    public static ApplyResult Apply(StateTables tables, ResumeTask command) =>
        Apply(tables, command, tables.Find(new TaskId(command.TaskId)));

    /// <param name="record">The task of the command, or null if there is none.</param>
    public static ApplyResult Apply(StateTables tables, ResumeTask command, TaskRecord? record)
    {
        if (record is null)
            return new ApplyResult(ResultCode.UnknownTask);
        if (record.Phase != TaskPhase.Paused)
            return new ApplyResult(ResultCode.NotPaused);
        if (record.Revision != command.Revision)
            return new ApplyResult(ResultCode.Changed);
        if (!IsValid(command, record))
            return new ApplyResult(ResultCode.Invalid);

        tables.Change(record, Resume(record, command, tables.Version));
        if (command is { ReplacesDue: true, Skipped: { } skipped })
            tables.Chains.TimesPassed(record, command.Owed, skipped.LastMs, command.NowMs);
        tables.Changes.Note(ChangeAction.Resume, record);
        return new ApplyResult(ResultCode.Ok, record.ToChangeResult().Encode());
    }

    /// <summary>Whether a pause command with this end changes the task.</summary>
    public static bool Changes(TaskRecord record, long untilMs, ClusterVersion version)
    {
        if (record.IsPausedWithoutEnd || !record.CanPause(version))
            return false;
        var keepsDetails = record.IsPausedOnPurpose && version.Has(Rule.PausesAreKept);
        return !keepsDetails || EndAfter(record, untilMs, version) != record.Pause!.UntilMs;
    }

    /// <summary>
    /// The end that the pause of a task has after a command with this end. Of two ends the later one holds, and no end
    /// is the latest. So a second pause never starts a task earlier than the first has allowed.
    /// </summary>
    public static long EndAfter(TaskRecord record, long untilMs, ClusterVersion version)
    {
        if (record.Phase != TaskPhase.Paused)
            return record.CanPause(version) ? untilMs : 0;
        var formerMs = record.Pause?.UntilMs ?? 0;
        if (formerMs == 0 || untilMs == 0)
            return 0;
        return version.Has(Rule.PausesAreKept) ? Math.Max(formerMs, untilMs) : untilMs;
    }

    /// <summary>
    /// Whether the task is in a running backfill, which a pause stops. A backfill runs while its <c>StoppedBy</c> is
    /// empty. It can begin on a paused task, so this can be true even if the task is paused already.
    /// </summary>
    public static bool StopsBackfill(TaskRecord record, ITaskLookup state) =>
        Backfills.FirstOf(record, state) is { Backfill.Active.StoppedBy: "" };

    public static bool IsValid(ResumeTask command, TaskRecord record) =>
        DueChange.IsValid(command.NextDueMs, command.NextDelayMs, record.NextDueMs) && command.Missed >= 0;

    private static TaskRecord Resume(TaskRecord record, ResumeTask command, ClusterVersion version)
    {
        var after = record with
        {
            Revision = record.Revision + 1,
            Phase = TaskPhase.Scheduled,
            Runs = record.Runs.Map(run => RetryWindow.Resume(record, run, command.NowMs, version)),
        };
        if (!command.ReplacesDue)
            return after;

        // The command has the times that the pause has cost in one of two forms: only their number (Missed, before
        // 0.4), or their range (Skipped).
        if (command.Missed > 0)
        {
            var skipped = RunEnding.RowOfSkip(
                record.NextDueMs, SkipReason.Misfire, command.Missed, command.NowMs, node: 0);
            after = RunEnding.Overtake(after, record.NextDueMs, version).WithEnded(skipped);
        }

        if (command.Skipped is { } times)
        {
            after = RunEnding.Overtake(DebtRules.AddDebts(after, command.Owed), record.NextDueMs, version);
            after = RunEnding.Miss(after, times, SkipReason.Pause, command.NowMs, node: 0);
            after = UnresolvedRules.AddMissed(after, command.UnresolvedMs, command.NowMs);
        }

        after = after with
        {
            NextDueMs = command.NextDueMs,
            NextDelayMs = (int)command.NextDelayMs,
            MissedCount = after.MissedCount + command.Missed,
            Plan = record.Plan is null ? null : command.Plan ?? record.Plan,
        };
        return RunEnding.FinishTaskIfIdle(after, RunEnding.PhaseAfterSkip(record), command.ExpireAtMs);
    }
}
