using Google.Protobuf;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Makes the command of an update. The given fields replace those of the task, and the result is validated like a new
/// task. If the schedule changes, the next due time is computed from now.
/// </summary>
internal sealed class TaskUpdate(TaskValidator validator, ITaskReader tasks)
{
    /// <summary>Reads which task is meant, and whether each field by itself is right; what is wrong, or null.</summary>
    public static ApiError? ReadKey(ReadOnlyMemory<byte> body, out TaskKey key, out bool rewinds, out bool isDryRun)
    {
        key = default;
        rewinds = false;
        isDryRun = false;
        var task = new TaskDraft { IsUpdate = true };
        if (TaskJson.Read(body, ref task) is { } error)
            return error;

        // With an id, a name is the new one.
        var id = task.Has(TaskFields.TaskId) ? task.Text(TaskFields.TaskId) : null;
        var name = id is null && task.Has(TaskFields.Name) ? task.Text(TaskFields.Name) : null;
        if (TaskKey.Read(id, name, out key) is { } wrong)
            return wrong;
        rewinds = task.IsSet(TaskFields.Rewind);
        isDryRun = task.IsSet(TaskFields.DryRun);
        var fields = task.NamedFields - (task.Has(TaskFields.DryRun) ? 1 : 0);
        if (rewinds && fields > 2)
            return ApiError.BadRequest("rewind is true; must be the only field besides task_id or name");
        return fields > 1 ? null : ApiError.BadRequest(TaskRefusals.NothingToChange);
    }

    /// <summary>The command, or null: nothing is to be written, as the error says or since nothing changes.</summary>
    /// <param name="body">As <see cref="ReadKey"/> found it right.</param>
    /// <param name="record">The task as it is.</param>
    /// <param name="nowMs">The time from which a new schedule counts.</param>
    /// <param name="error">What is wrong, or null.</param>
    public UpdateTask? Make(ReadOnlyMemory<byte> body, TaskRecord record, long nowMs, out ApiError? error)
    {
        var before = TaskDraft.Decode(record.DefinitionBytes);
        var task = before with { IsUpdate = true };
        error = TaskJson.Read(body, ref task) ?? Merge(ref task, in before)
            ?? TaskValidator.CompleteTimes(ref task, nowMs);
        return error is null ? Make(ref task, in before, record, nowMs, out error) : null;
    }

    /// <summary>Like the other overload, for a task that has all its fields, and its times.</summary>
    public UpdateTask? Make(ref TaskDraft task, in TaskDraft before, TaskRecord record, long nowMs, out ApiError? error)
    {
        error = null;
        var isSameInterval = IsSameInterval(in task, in before);
        var isSameGrid = IsSameGrid(in task, in before)
            || (isSameInterval && !task.IsSet(TaskFields.Calendar) && TaskCalendar.IsSameRule(in task, in before));
        var isChanged = !isSameGrid || IsMoved(in task, in before, record);
        if ((isSameGrid || isSameInterval) && task.IsSame(TaskFields.StartAt, in before))
            task.KeptDueMs = record.NextDueMs;
        var backlog = isChanged && task.IsSet(TaskFields.InOrder) ? KeptBacklog.Of(record, tasks, nowMs) : null;
        var keepsDue = backlog is not null && record.NextDueMs != 0;
        if (backlog is not null)
            error = CheckBegun(ref task, record) ?? backlog.Refuse(in task, in before);
        if (isChanged)
        {
            error ??= keepsDue
                ? CheckRuns(in task, record, isSameGrid: true)
                : FindDue(ref task, record, isSameGrid, nowMs);
        }

        // The same interval in other words or in another zone moves no run, but its zone must be checked.
        var hasNewFormat = !task.IsSame(TaskFields.Format, in before);
        if (!isChanged && !task.IsOneShot && (hasNewFormat || !task.IsSame(TaskFields.Timezone, in before)))
            error ??= CheckBegun(ref task, record);
        if (hasNewFormat)
            error ??= TaskValidator.CheckNewFormat(in task);

        error ??= validator.CompleteRest(ref task);
        if (error is not null)
            return null;

        var update = new UpdateTask
        {
            TaskId = record.Id.Value,
            Revision = record.Revision,
            Definition = UnsafeByteOperations.UnsafeWrap(task.Encode()),
        };

        // A task that was created with a higher max_request_bytes can be updated if it does not grow.
        if (update.Definition.Length > record.DefinitionBytes.Length)
            error = validator.CheckSize(update.Definition.Length);
        error ??= TaskSize.CheckUpdate(record, update.Definition.Span);
        if (error is not null)
            return null;
        if (keepsDue)
            backlog!.Keep(update, in task, in before);
        else if (isChanged)
            SetDue(update, in task, record, isSameGrid);
        if (!task.IsOneShot && (tasks.Version.Has(Rule.RowsOfMissedTimes) || task.IsSet(TaskFields.DoneWithin)))
        {
            update.NowMs = nowMs;
            if (isChanged && !keepsDue && !(isSameGrid && update.NextDueMs == record.NextDueMs))
                PassedTimes.Settle(update, in task, record, tasks.Calendars, validator.Calendars);
        }

        if (isChanged && task.Plan is not null)
            TaskCalendar.SetPlan(update, in task, record, isSameGrid, validator.Calendars, nowMs);
        if (isChanged && backlog is null
            && (error = new NewHour(tasks, validator.Calendars, record, nowMs).KeepDay(update)) is not null)
            return null;
        if (update.ReplacesDue && tasks.Version.Has(Rule.OwedComingTimes))
            update.Coming = ComingAfter(update, record, nowMs);
        return isChanged || !update.Definition.Span.SequenceEqual(record.DefinitionBytes) ? update : null;
    }

    /// <summary>The times of the new schedule that are dismissed ahead. Null if none was.</summary>
    private OwedTimes? ComingAfter(UpdateTask update, TaskRecord record, long nowMs)
    {
        var untilMs = new RecordAccount(record).DismissedUntilMs;
        if (untilMs <= nowMs || update.NowMs == 0)
            return null;

        var after = UpdateTaskHandler.Preview(record, update, tasks.Version) with { Links = record.Links };
        var due = after.NextDueMs == 0 ? null : new ScheduleCache().FindDueTimes(after, validator.Calendars);
        return due is null ? new() : DebtPlanner.NameComing(after, due, Math.Max(nowMs, after.NextDueMs - 1), untilMs);
    }

    /// <summary>The zone and the URL that the task had count as given, unless they were given anew.</summary>
    private static ApiError? Merge(ref TaskDraft task, in TaskDraft before)
    {
        TaskValidator.CompleteType(ref task);
        if (task.Type != before.Type)
        {
            return ApiError.BadRequest(TaskRefusals.OtherType((int)task.Type, (int)before.Type));
        }

        if (before.IsSet(TaskFields.Timezone) && !BringsZone(in task, in before))
            task.MarkGiven(TaskFields.Timezone);
        if (!task.Has(TaskFields.Timezone))
            task.Reset(TaskFields.Timezone);
        if (!task.IsSet(TaskFields.DoneWithin) && !task.Has(TaskFields.OnlyLatest))
            task.Reset(TaskFields.OnlyLatest);
        task.MarkGiven(TaskFields.Url);
        return task.IsOneShot ? TaskValidator.CheckOneShot(ref task) : null;
    }

    /// <summary>Whether a new format has its own zone or offset, which replaces the zone of the task.</summary>
    private static bool BringsZone(in TaskDraft task, in TaskDraft before) => task.IsOneShot
        ? !OneShotTime.IsLocal(task.Bytes(TaskFields.Format))
        : !task.IsSame(TaskFields.Format, in before) && ScheduleParser.NamesTimezone(task.Text(TaskFields.Format));

    /// <summary>Whether the expression is due at the same times as before. A delay counts from now each time.</summary>
    private static bool IsSameGrid(in TaskDraft task, in TaskDraft before) =>
        task.IsSame(TaskFields.Format, in before) && task.IsSame(TaskFields.Timezone, in before)
        && !(task.Has(TaskFields.Format) && task.IsOneShot && OneShotTime.IsDelay(task.Bytes(TaskFields.Format)))
        && task.Has(TaskFields.Timezone) == before.IsSet(TaskFields.Timezone)
        && TaskCalendar.IsSameRule(in task, in before);

    /// <summary>An interval keeps its rhythm, however it is written and whatever its zone is.</summary>
    private static bool IsSameInterval(in TaskDraft task, in TaskDraft before)
    {
        return !task.IsOneShot && LengthOf(in before) is not 0 and var lengthMs && LengthOf(in task) == lengthMs;

        static long LengthOf(in TaskDraft one) => ScheduleParser.Parse(one.Text(TaskFields.Format), "UTC", 0)
            is ScheduleParse.Parsed { Schedule: IntervalSchedule every } ? every.IntervalMs : 0;
    }

    /// <summary>Whether the same expression means other runs; of a one-shot, only one that is still to come.</summary>
    private static bool IsMoved(in TaskDraft task, in TaskDraft before, TaskRecord record)
    {
        foreach (var field in TaskFields.All)
        {
            if (field.MovesRuns && !task.IsSame(field, in before))
                return !task.IsOneShot || record.NextDueMs != 0;
        }

        return false;
    }

    /// <summary>Checks a schedule without the clock, because times can still wait after its end.</summary>
    private ApiError? CheckBegun(ref TaskDraft task, TaskRecord record)
    {
        task.DueMs = record.NextDueMs != 0 ? record.NextDueMs : record.CreateTimeMs;
        var error = validator.CompleteSchedule(ref task, nowMs: 0);
        task.DueMs = 0;
        return error;
    }

    private ApiError? FindDue(ref TaskDraft task, TaskRecord record, bool isSameGrid, long nowMs)
    {
        if (!task.IsOneShot)
            return FindUnusedDue(ref task, record, nowMs) ?? CheckRuns(in task, record, isSameGrid);
        if (!isSameGrid)
            return validator.CompleteSchedule(ref task, nowMs) ?? CheckRuns(in task, record, isSameGrid);

        // A one-shot's time was judged when it was given; only jitter moves it now.
        task.FirstDueMs = record.NextDueMs;
        task.MostDelayMs = task.Number(TaskFields.Jitter);
        return null;
    }

    /// <summary>
    /// No due time must come again. This node's clock can be behind the one that claimed the last run, and a clock that
    /// was ahead can have sent a later run early.
    /// </summary>
    private ApiError? FindUnusedDue(ref TaskDraft task, TaskRecord record, long nowMs)
    {
        var account = new RecordAccount(record);
        var afterMs = Math.Max(nowMs, account.PassedDueMs);
        ApiError? error;
        while ((error = validator.CompleteSchedule(ref task, afterMs)) is null
            && task.FirstDueMs > afterMs && account.Remembers(task.FirstDueMs))
            afterMs = task.FirstDueMs;
        return error;
    }

    private static ApiError? CheckRuns(in TaskDraft task, TaskRecord record, bool isSameGrid)
    {
        // The due time that waits for the open run is a run to come that is promised already.
        var runs = record.CountedRuns + (record.QueuedDueMs != 0 && isSameGrid ? 1 : 0);
        var maxRuns = task.Number(TaskFields.MaxRuns);
        return maxRuns == 0 || maxRuns > runs ? null : ApiError.BadRequest(TaskRefusals.MaxRunsReached(maxRuns, runs));
    }

    /// <summary>The same expression keeps its next due time, even if that has passed.</summary>
    private static void SetDue(UpdateTask update, in TaskDraft task, TaskRecord record, bool isSameGrid)
    {
        var isKept = isSameGrid && record.NextDueMs != 0 && record.NextDueMs <= task.FirstDueMs
            && record.NextDueMs >= task.Number(TaskFields.StartAt);
        update.ReplacesDue = true;
        update.DropsQueued = !isSameGrid;
        update.NextDueMs = isKept ? record.NextDueMs : task.FirstDueMs;

        // A time that is kept is not moved past the first one after now either.
        var mostDelayMs = update.NextDueMs < task.FirstDueMs
            ? Math.Min(task.MostDelayMs, task.FirstDueMs - update.NextDueMs - 1)
            : task.MostDelayMs;
        update.NextDelayMs = Jitter.DelayMs(record.Id.Value, update.NextDueMs, mostDelayMs);
    }
}
