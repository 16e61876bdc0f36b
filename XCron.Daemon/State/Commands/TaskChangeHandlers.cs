using XCron.Daemon.Contract;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Deletes a task unless it has followers, is needed, or a worker may have one of its runs. Runs that were not claimed
/// before this point in the log never will be. A later result finds no task and is ignored.
/// </summary>
internal static class DeleteTaskHandler
{
    public static ApplyResult Apply(StateTables tables, DeleteTask command, LogIndex index, bool isChecked = false)
    {
        if (tables.Find(command.TaskId, command.Name) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);

        if (Refuse(tables, record, isChecked ? null : tables.Order) is not ResultCode.Ok and var code)
            return new ApplyResult(code);

        tables.Delete(record);
        var isRunning = record.Runs.CountUnderWay() > 0;
        if (isRunning)
            tables.Owners.Recalled(record.Runs.HasClaimOf, index);
        var answer = record.ToChangeResult() with { Running = isRunning };
        return new ApplyResult(ResultCode.Ok, answer.Encode());
    }

    /// <summary>Returns a <see cref="ResultCode"/>. Without an order, needs are not judged.</summary>
    public static int Refuse(ITaskLookup state, TaskRecord record, Order? order) =>
        !record.Followers.IsEmpty ? ResultCode.HasFollowers
        : order?.Refuses(record, default) == true ? ResultCode.BreaksOrder
        : record.FindJobAtWork(state.Version) is not null ? ResultCode.JobAtWork
        : Backfills.FirstOf(record, state) is not null ? ResultCode.InBackfill
        : ResultCode.Ok;
}

/// <summary>
/// Pauses and resumes tasks. The next due time stays unchanged. After the resume, it counts as missed if it has passed.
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

        // This can be a repeated call of a client that got no response.
        var changesTask = !record.IsPausedWithoutEnd && record.CanPause;
        if (!changesTask && !stopsBackfill && !record.IsPausedOnPurpose)
            return new ApplyResult(ResultCode.NothingToPause);

        var pause = tables.Changes.Pause;
        var untilMs = TakesEnd(record) ? command.UntilMs : 0;
        if (untilMs != 0 || record.RetriesForTime)
            (pause ??= new()).UntilMs = untilMs;
        if (changesTask)
            tables.Change(
                record, record with { Revision = record.Revision + 1, Phase = TaskPhase.Paused, Pause = pause });
        if (changesTask || stopsBackfill)
            tables.Changes.Note(ChangeAction.Pause, record, new() { UntilMs = untilMs });
        return new ApplyResult(ResultCode.Ok, record.ToChangeResult().Encode());
    }

    public static ApplyResult Apply(StateTables tables, ResumeTask command)
    {
        if (tables.Tasks.Find(new TaskId(command.TaskId)) is not { } record)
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

    /// <summary>
    /// Nobody puts an end to a pause that another person, a restore or a service has begun without one.
    /// </summary>
    public static bool TakesEnd(TaskRecord record) =>
        record is { Phase: not TaskPhase.Paused, CanPause: true } or { Pause.UntilMs: not 0 };

    /// <summary>A backfill can begin on a paused task, so a pause of such a task stops it too.</summary>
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
            Runs = record.Runs.Map(static run => run with { IsHeld = false }),
        };
        if (!command.ReplacesDue)
            return after;

        if (command.Missed > 0)
        {
            var skipped = RunEnding.Skipped(record.NextDueMs, SkipReason.Misfire, command.Missed, command.NowMs, 0);
            after = RunEnding.Overtake(after, record.NextDueMs, version).WithEnded(skipped);
        }

        if (command.Skipped is { } times)
        {
            after = RunEnding.Overtake(DebtRules.Name(after, command.Owed), record.NextDueMs, version);
            after = RunEnding.Miss(after, times, SkipReason.Pause, command.NowMs, 0);
        }

        after = after with
        {
            NextDueMs = command.NextDueMs,
            NextDelayMs = (int)command.NextDelayMs,
            MissedCount = after.MissedCount + command.Missed,
            Plan = record.Plan is null ? null : command.Plan ?? record.Plan,
        };
        return RunEnding.Settle(after, RunEnding.PhaseAfterSkip(record), command.ExpireAtMs);
    }
}
