using Google.Protobuf;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Makes the command of an update, for updateTask and <see cref="TaskPlanner"/>. The given fields replace those of the
/// task, and the result is validated like a new task. If the schedule changes, the next due time is computed from now.
/// </summary>
/// <remarks>
/// Throughout, <c>task</c> is the new definition, <c>before</c> the old definition, and <c>record</c> the stored task.
/// </remarks>
internal sealed class TaskUpdate(TaskValidator validator, ITaskReader tasks)
{
    /// <summary>Reads which task is meant, and checks each field by itself. Returns the error, or null.</summary>
    public static ApiError? Read(ReadOnlyMemory<byte> body, out UpdateTaskRequest request)
    {
        request = default;
        var task = new TaskDraft { IsUpdate = true };
        if (TaskJson.Read(body, ref task) is { } error)
            return error;

        // With an id, a name is the new one.
        var id = task.Has(TaskFields.TaskId) ? task.Text(TaskFields.TaskId) : null;
        var name = id is null && task.Has(TaskFields.Name) ? task.Text(TaskFields.Name) : null;
        if (TaskKey.Read(id, name, out var key) is { } wrong)
            return wrong;
        var revision = task.Has(TaskFields.IfRevision) ? task.Text(TaskFields.IfRevision) : null;
        request = new(key, body, task.IsSet(TaskFields.Rewind), task.IsSet(TaskFields.DryRun), revision);

        // One of the fields names the task, and dry_run and if_revision change nothing.
        var changingFields =
            task.NamedFields - 1 - (task.Has(TaskFields.DryRun) ? 1 : 0) - (revision is null ? 0 : 1);
        if (request.Rewinds && changingFields > 1)
            return ApiError.BadRequest(TaskRefusals.RewindNotAlone);
        return changingFields > 0 ? null : ApiError.BadRequest(TaskRefusals.NothingToChange);
    }

    /// <summary>
    /// Returns the command for a body that has passed <see cref="Read"/>. Returns null if there is an error, or if
    /// nothing changes.
    /// </summary>
    public UpdateTask? Make(ReadOnlyMemory<byte> body, TaskRecord record, long nowMs, out ApiError? error)
    {
        var before = TaskDraft.Decode(record.DefinitionBytes);
        var task = before with { IsUpdate = true };
        error = TaskJson.Read(body, ref task) ?? Merge(ref task, in before)
            ?? TaskValidator.CompleteTimes(ref task, nowMs);
        return error is null ? Make(ref task, in before, record, nowMs, out error) : null;
    }

    /// <summary>Like the other overload, for a definition that already has all its fields and times.</summary>
    public UpdateTask? Make(ref TaskDraft task, in TaskDraft before, TaskRecord record, long nowMs, out ApiError? error)
    {
        var change = FindScheduleChange(ref task, in before, record, nowMs);
        error = CheckSchedule(ref task, in before, record, change, nowMs) ?? validator.CompleteRest(ref task);
        if (error is not null)
            return null;

        var update = new UpdateTask
        {
            TaskId = record.Id.Value,
            Revision = record.Revision,
            Definition = UnsafeByteOperations.UnsafeWrap(task.Encode()),
        };
        error = CheckSize(update, record) ?? PlanDueTimes(update, in task, in before, record, change, nowMs);
        if (error is not null)
            return null;

        return change.MovesRuns || !update.Definition.Span.SequenceEqual(record.DefinitionBytes) ? update : null;
    }

    /// <summary>
    /// Compares the two schedules. If the old next due time still fits the new one, this also sets the draft's
    /// KeptDueMs, so that an interval goes on counting from that time and not from now.
    /// </summary>
    private ScheduleChange FindScheduleChange(ref TaskDraft task, in TaskDraft before, TaskRecord record, long nowMs)
    {
        var isSameInterval = IsSameInterval(in task, in before);
        var hasSameTimes = IsSameExpression(in task, in before)
            || (isSameInterval && !task.IsSet(TaskFields.Calendar) && TaskCalendar.IsSameRule(in task, in before));

        // The log has no update that takes away a due time. So only a task that has finished can get a past end_at.
        // Such an update also cannot replace the plan of a calendar. By the old plan, the new schedule would look as if
        // it had missed runs, and the next change of the calendar would send them.
        var endAtMs = task.Number(TaskFields.EndAt);
        var hasPastEnd = endAtMs != 0 && endAtMs <= nowMs;
        var keepsPlan = record.Plan is not null && task.IsSet(TaskFields.Calendar);
        task.MayHaveEnded &= record.IsFinished && hasPastEnd && !keepsPlan;
        var movesRuns = !task.MayHaveEnded && (!hasSameTimes || IsMoved(in task, in before, record));
        if ((hasSameTimes || isSameInterval) && task.IsSame(TaskFields.StartAt, in before))
            task.KeptDueMs = record.NextDueMs;

        var backlog = movesRuns && task.IsSet(TaskFields.InOrder) ? KeptBacklog.Of(record, tasks, nowMs) : null;
        return new(hasSameTimes, movesRuns, backlog, KeepsDue: backlog is not null && record.NextDueMs != 0);
    }

    /// <summary>Checks the new schedule. If it needs a new first due time, this writes it into the draft.</summary>
    private ApiError? CheckSchedule(
        ref TaskDraft task, in TaskDraft before, TaskRecord record, ScheduleChange change, long nowMs)
    {
        ApiError? error = null;
        if (change.Backlog is { } backlog)
            error = CheckKeptSchedule(ref task, record) ?? backlog.Refuse(in task, in before);
        if (change.KeepsDue)
            error ??= CheckRuns(in task, record, keepsQueued: true);
        else if (change.MovesRuns)
            error ??= FindDue(ref task, record, change.HasSameTimes, nowMs);

        // The same interval in other words or in another zone moves no run, and neither does a written "skip". They
        // must still be checked.
        var hasNewWords = !task.IsSame(TaskFields.Format, in before) || !task.IsSame(TaskFields.Timezone, in before)
            || !task.IsSame(TaskFields.DayOff, in before);
        if (!change.MovesRuns && !task.IsOneShot && hasNewWords)
            error ??= CheckKeptSchedule(ref task, record);
        return error ?? validator.RefuseIfNew(in task, in before, nowMs);
    }

    /// <summary>A task that was created with a higher max_request_bytes can be updated if it does not grow.</summary>
    private ApiError? CheckSize(UpdateTask update, TaskRecord record)
    {
        var grows = update.Definition.Length > record.DefinitionBytes.Length;
        var error = grows ? validator.CheckSize(update.Definition.Length) : null;
        return error ?? TaskSize.CheckUpdate(record, update.Definition.Span);
    }

    /// <summary>Writes into the command what becomes of the task's due times. Returns the error, or null.</summary>
    private ApiError? PlanDueTimes(
        UpdateTask update, in TaskDraft task, in TaskDraft before, TaskRecord record, ScheduleChange change, long nowMs)
    {
        // 1. The next due time.
        if (change.KeepsDue)
            change.Backlog!.Keep(update, in task, in before);
        else if (change.MovesRuns)
            SetDue(update, in task, record, change.HasSameTimes);

        // 2. The times of the old schedule that are due and have not started.
        if (!task.IsOneShot)
        {
            update.NowMs = nowMs;
            var staysAtSameTime = change.KeepsDue || (change.HasSameTimes && update.NextDueMs == record.NextDueMs);
            if (change.MovesRuns && !staysAtSameTime)
                PassedTimes.Settle(update, in task, record, tasks.Calendars, validator.Calendars);
        }

        // 3. The plan of the calendar. And if a task with done_within moves to another hour, such as from 06:00 to
        // 18:00, NewHour makes sure that the day keeps its number of runs.
        if (change.MovesRuns && task.Plan is not null)
            TaskCalendar.SetPlan(update, in task, record, change.HasSameTimes, validator.Calendars, nowMs);
        if (change is { MovesRuns: true, Backlog: null }
            && NewHour.KeepDay(update, record, tasks, validator.Calendars, nowMs) is { } error)
            return error;

        // 4. The future times that a person has already dismissed.
        if (update.ReplacesDue)
            update.Coming = ComingAfter(update, record, nowMs);
        return null;
    }

    /// <summary>The future times of the new schedule that a dismissal covers. Null if none reaches so far.</summary>
    private OwedTimes? ComingAfter(UpdateTask update, TaskRecord record, long nowMs)
    {
        var untilMs = new RecordRunsView(record).DismissedUntilMs;
        if (untilMs <= nowMs || update.NowMs == 0)
            return null;

        // Preview drops the real links of the task. They are put back, because the times are named for its followers.
        var after = UpdateTaskHandler.Preview(record, update, tasks.Version) with { Links = record.Links };
        var due = after.NextDueMs == 0 ? null : new ScheduleCache().FindDueTimes(after, validator.Calendars);
        return due is null
            ? new()
            : DebtPlanner.RegisterComing(after, due, Math.Max(nowMs, after.NextDueMs - 1), untilMs);
    }

    /// <summary>
    /// Completes the draft, which is the old definition with the fields of the request written over it. Has says that
    /// the request gives a field, and IsSet that the field has a value, which may be the old one.
    /// </summary>
    private static ApiError? Merge(ref TaskDraft task, in TaskDraft before)
    {
        if (task.Type != before.Type)
        {
            return ApiError.BadRequest(TaskRefusals.OtherType((int)task.Type, (int)before.Type));
        }

        // The old zone counts as given, unless the new format has its own. A zone that is not given is dropped.
        if (before.IsSet(TaskFields.Timezone) && !BringsZone(in task, in before))
            task.MarkGiven(TaskFields.Timezone);
        if (!task.Has(TaskFields.Timezone))
            task.Reset(TaskFields.Timezone);

        // An update that removes done_within also removes only_latest, and one that removes the calendar its "skip".
        if (task.IsReset(TaskFields.DoneWithin) && !task.Has(TaskFields.OnlyLatest))
            task.Reset(TaskFields.OnlyLatest);
        if (task.IsReset(TaskFields.Calendar) && !task.Has(TaskFields.DayOff) && TaskCalendar.HasChosenSkip(in task))
            task.Reset(TaskFields.DayOff);

        // A task that becomes a long job gets the default of must_report.
        if (!before.IsSet(TaskFields.JobTimeout) && !task.Has(TaskFields.MustReport))
            task.Reset(TaskFields.MustReport);

        // A timeout that was enough to accept a long job is too short for doing its work within the call.
        var stopsBeingLongJob = before.IsSet(TaskFields.JobTimeout) && !task.IsSet(TaskFields.JobTimeout);
        var isShort = task.Number(TaskFields.Timeout) < DefaultTimeout.Of(isLongJob: false, !task.IsOneShot);
        if (stopsBeingLongJob && isShort && !task.Has(TaskFields.Timeout))
            task.Reset(TaskFields.Timeout);

        // A URL is required, and the old one will do.
        task.MarkGiven(TaskFields.Url);
        return task.IsOneShot ? TaskValidator.CheckOneShot(ref task) : null;
    }

    /// <summary>Whether a new format has its own zone or offset, which replaces the zone of the task.</summary>
    private static bool BringsZone(in TaskDraft task, in TaskDraft before) => task.IsOneShot
        ? !OneShotTime.IsLocal(task.Bytes(TaskFields.Format))
        : !task.IsSame(TaskFields.Format, in before) && ScheduleParser.NamesTimezone(task.Text(TaskFields.Format));

    /// <summary>Whether the format, the zone and the calendar are as before.</summary>
    private static bool IsSameExpression(in TaskDraft task, in TaskDraft before)
    {
        if (!task.IsSame(TaskFields.Format, in before) || !task.IsSame(TaskFields.Timezone, in before))
            return false;

        // A format such as "+1h" counts from now whenever a request gives it.
        var givesDelay =
            task.Has(TaskFields.Format) && task.IsOneShot && OneShotTime.IsDelay(task.Bytes(TaskFields.Format));
        var addsOrDropsZone = task.Has(TaskFields.Timezone) != before.IsSet(TaskFields.Timezone);
        return !givesDelay && !addsOrDropsZone && TaskCalendar.IsSameRule(in task, in before);
    }

    /// <summary>An interval keeps its rhythm, however it is written and whatever its zone is.</summary>
    private static bool IsSameInterval(in TaskDraft task, in TaskDraft before)
    {
        if (task.IsOneShot)
            return false;
        var oldMs = IntervalMsOf(in before);
        return oldMs != 0 && IntervalMsOf(in task) == oldMs;
    }

    /// <summary>0 if the format is no interval.</summary>
    private static long IntervalMsOf(in TaskDraft task) => ScheduleParser.Parse(task.Text(TaskFields.Format), "UTC", 0)
        is ScheduleParse.Parsed { Schedule: IntervalSchedule every } ? every.IntervalMs : 0;

    /// <summary>Whether a field such as jitter moves the runs. A one-time task that has fired has none.</summary>
    private static bool IsMoved(in TaskDraft task, in TaskDraft before, TaskRecord record)
    {
        foreach (var field in TaskFields.All)
        {
            if (field.MovesRuns && !task.IsSame(field, in before))
                return !task.IsOneShot || record.NextDueMs != 0;
        }

        return false;
    }

    /// <summary>
    /// Checks the schedule of a task that keeps its due times. With a given due time and a clock at 0, the validator
    /// does not refuse an end_at that has passed. That matters because times can still wait after the end.
    /// </summary>
    private ApiError? CheckKeptSchedule(ref TaskDraft task, TaskRecord record)
    {
        task.DueMs = record.NextDueMs != 0 ? record.NextDueMs : record.CreateTimeMs;
        var error = validator.CompleteSchedule(ref task, nowMs: 0);
        task.DueMs = 0;
        return error;
    }

    private ApiError? FindDue(ref TaskDraft task, TaskRecord record, bool hasSameTimes, long nowMs)
    {
        if (!task.IsOneShot)
            return FindUnusedDue(ref task, record, nowMs) ?? CheckRuns(in task, record, hasSameTimes);
        if (!hasSameTimes)
            return validator.CompleteSchedule(ref task, nowMs) ?? CheckRuns(in task, record, hasSameTimes);

        // A one-time task keeps its time, which was checked when it was given and may have passed. Only its jitter
        // is new.
        task.FirstDueMs = record.NextDueMs;
        task.MostDelayMs = task.Number(TaskFields.Jitter);
        return null;
    }

    /// <summary>
    /// Finds a first due time that has had no run. This node's clock can be behind the clock that claimed the last run,
    /// and a clock that was ahead can have sent a later run early.
    /// </summary>
    private ApiError? FindUnusedDue(ref TaskDraft task, TaskRecord record, long nowMs)
    {
        var view = new RecordRunsView(record);
        var afterMs = Math.Max(nowMs, view.PassedDueMs);
        while (true)
        {
            if (validator.CompleteSchedule(ref task, afterMs) is { } error)
                return error;
            var isUsed = task.FirstDueMs > afterMs && view.Remembers(task.FirstDueMs);
            if (!isUsed)
                return null;
            afterMs = task.FirstDueMs;
        }
    }

    /// <summary>Refuses a max_runs that the task has already reached.</summary>
    private static ApiError? CheckRuns(in TaskDraft task, TaskRecord record, bool keepsQueued)
    {
        // A queued due time that the update keeps will get a run, so it counts already.
        var runs = record.CountedRuns + (record.QueuedDueMs != 0 && keepsQueued ? 1 : 0);
        var maxRuns = task.Number(TaskFields.MaxRuns);
        return maxRuns == 0 || maxRuns > runs ? null : ApiError.BadRequest(TaskRefusals.MaxRunsReached(maxRuns, runs));
    }

    /// <summary>The same expression keeps its next due time, even if that has passed.</summary>
    private static void SetDue(UpdateTask update, in TaskDraft task, TaskRecord record, bool hasSameTimes)
    {
        var isKept = hasSameTimes && record.NextDueMs != 0 && record.NextDueMs <= task.FirstDueMs
            && record.NextDueMs >= task.Number(TaskFields.StartAt);
        update.ReplacesDue = true;
        update.DropsQueued = !hasSameTimes;
        update.NextDueMs = isKept ? record.NextDueMs : task.FirstDueMs;

        // If Monday is kept although it has passed, and Tuesday is the first due time after now, jitter must not move
        // Monday's run to Tuesday's time or later.
        var maxDelayMs = update.NextDueMs < task.FirstDueMs
            ? Math.Min(task.MostDelayMs, task.FirstDueMs - update.NextDueMs - 1)
            : task.MostDelayMs;
        update.NextDelayMs = Jitter.DelayMs(record.Id.Value, update.NextDueMs, maxDelayMs);
    }

    /// <summary>What an update does to the schedule of its task.</summary>
    /// <param name="HasSameTimes">Whether the new expression is due at the same times as the old one.</param>
    /// <param name="MovesRuns">Whether the runs are planned anew, for other times or a field such as jitter.</param>
    /// <param name="Backlog">The times that wait in a task in order. Null if none waits, or no run moves.</param>
    /// <param name="KeepsDue">Whether the next due time stays where it is, because the backlog begins there.</param>
    private readonly record struct ScheduleChange(
        bool HasSameTimes, bool MovesRuns, KeptBacklog? Backlog, bool KeepsDue);
}
