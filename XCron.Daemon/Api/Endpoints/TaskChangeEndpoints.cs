using XCron.Daemon.Schedules;
using XCron.Daemon.Tasks;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Endpoints;

/// <summary>POST /xcron/deleteTask.</summary>
internal sealed class DeleteTaskEndpoint(ApiServices services) : IApiEndpoint
{
    public string Method => HttpMethods.Post;

    public async ValueTask HandleAsync(HttpContext context, Guid requestId)
    {
        var (key, error) = await TaskKeyBody.ReadAsync(context.Request, services.MaxRequestBytes);
        if (error is not null)
        {
            await Answer.ErrorAsync(context, requestId, error);
            return;
        }

        AuditNotes.Of(context)?.AddTask(key, services.Tasks);
        var command = key.Name is null ? TaskCommands.EncodeDelete(key.Id) : TaskCommands.EncodeDelete(key.Name);
        var outcome = await services.Replica.ProposeAsync(command);

        // Wait even if the task does not exist: an earlier request may have just deleted it, and its response was lost.
        if (outcome is ProposeOutcome.Applied)
            await services.AwaitRecalls(context.RequestAborted);
        await (outcome is ProposeOutcome.Applied { Result.Code: var code }
            && ChainRefusal.OfTask(code, key, services.Tasks) is { } refusal
                ? Answer.ErrorAsync(context, requestId, refusal)
                : ChangeAnswerWriter.AnswerAsync(context, requestId, key, outcome));
    }
}

/// <summary>POST /xcron/pauseTask.</summary>
internal sealed class PauseTaskEndpoint(ApiServices services) : IApiEndpoint
{
    public string Method => HttpMethods.Post;

    public async ValueTask HandleAsync(HttpContext context, Guid requestId)
    {
        var (key, error) = await TaskKeyBody.ReadAsync(context.Request, services.MaxRequestBytes);
        if (error is not null)
        {
            await Answer.ErrorAsync(context, requestId, error);
            return;
        }

        AuditNotes.Of(context)?.AddTask(key, services.Tasks);
        var command = TaskCommands.EncodePause(key.Id, key.Name);
        var outcome = await services.Replica.ProposeAsync(command);
        await ChangeAnswerWriter.AnswerAsync(context, requestId, key, outcome);
    }
}

/// <summary>POST /xcron/resumeTask.</summary>
internal sealed class ResumeTaskEndpoint(ApiServices services) : IApiEndpoint
{
    /// <summary>How often the command is computed again because the task has changed in the meantime.</summary>
    private const int MaxLooks = 8;

    public string Method => HttpMethods.Post;

    public async ValueTask HandleAsync(HttpContext context, Guid requestId)
    {
        var (key, error) = await TaskKeyBody.ReadAsync(context.Request, services.MaxRequestBytes);
        if (error is null)
            AuditNotes.Of(context)?.AddTask(key, services.Tasks);
        for (var looks = 0; error is null && looks < MaxLooks; looks++)
        {
            if (!await services.Replica.ReadBarrierAsync(context.RequestAborted))
            {
                error = WriteOutcome.OfBarrier;
                break;
            }

            var record = key.FindIn(services.Tasks);
            error = record is null ? key.NotFound()
                : record.Phase != TaskPhase.Paused ? ChangeRefusal.Of(ResultCode.NotPaused, key) : null;
            if (error is not null)
                break;

            var command = TaskCommands.EncodeResume(TaskResume.Make(record!, services));
            var outcome = await services.Replica.ProposeAsync(command);
            if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.Changed })
                continue;
            await ChangeAnswerWriter.AnswerAsync(context, requestId, key, outcome);
            return;
        }

        await Answer.ErrorAsync(context, requestId, error ?? ChangeRefusal.Restless);
    }
}

/// <summary>
/// Creates the command that ends a pause. The owner of the task handles missed due times, as after an outage. Only
/// misfire = skip is handled here, because the owner would still start runs that are only a little late.
/// </summary>
internal static class TaskResume
{
    /// <exception cref="InvalidDataException">This machine does not have the time zone of the task.</exception>
    public static ResumeTask Make(TaskRecord record, ApiServices services)
    {
        var nowMs = services.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var resume = new ResumeTask { TaskId = record.Id.Value, Revision = record.Revision, NowMs = nowMs };
        var definition = EncodedDefinition.Decode(record.Definition);
        if (definition.Type != TaskType.Periodic)
            return resume;

        // The state finds the next due time of @delay itself, or finishes the task.
        if (record is { NextDueMs: 0, QueuedDueMs: 0, HasFuture: true })
        {
            resume.ReplacesDue = true;
            resume.ExpireAtMs = nowMs + (long)services.CompletedRetention.TotalMilliseconds;
            return resume;
        }

        // A task may have been imported paused, with nothing left to do but an open run.
        var isLost = record is { NextDueMs: 0, QueuedDueMs: 0 };
        var isSkipped = definition.Misfire == Misfire.Skip && record.NextDueMs != 0 && record.NextRunMs <= nowMs;
        if (!isLost && !isSkipped)
            return resume;

        // If the calendar has changed, the owner first plans the task again, and then handles what was missed.
        var calendar = CalendarPlanner.Of(record, services.Tasks.Calendars);
        if (calendar?.HasPlanned(record) == false)
            return resume;

        var due = DueTimesOf(definition, record, calendar?.Schedule);
        var lastMs = isLost ? nowMs : due.LatestBegun(record.NextDueMs, nowMs);
        resume.Plan = isLost ? CalendarPlanner.Outdate(record.Plan) : calendar?.Use(record.Plan!, lastMs);
        resume.ReplacesDue = true;
        resume.NextDueMs = due.NextAfter(lastMs);
        resume.NextDelayMs = due.DelayMs(resume.NextDueMs);
        resume.Missed = isLost ? 0 : 1 + due.Count(record.NextDueMs, lastMs);
        if (resume.NextDueMs == 0)
            resume.ExpireAtMs = nowMs + (long)services.CompletedRetention.TotalMilliseconds;
        return resume;
    }

    private static DueTimes DueTimesOf(TaskDefinition definition, TaskRecord record, ISchedule? byCalendar)
    {
        // An interval keeps the phase of its next due time.
        var anchorMs = record.NextDueMs != 0 ? record.NextDueMs : record.CreateTimeMs;
        var parse = ScheduleParser.Parse(definition.Format, definition.Timezone, anchorMs);
        return parse is ScheduleParse.Parsed parsed
            ? new DueTimes(
                byCalendar ?? parsed.Schedule,
                record.Id.Value, definition.StartAtMs, definition.EndAtMs, definition.JitterMs)
            : throw new InvalidDataException(
                $"No schedule can be made of '{definition.Format}' in '{definition.Timezone}'.");
    }
}

/// <summary>POST /xcron/runTask: starts one extra run.</summary>
internal sealed class RunTaskEndpoint(ApiServices services) : IApiEndpoint
{
    public string Method => HttpMethods.Post;

    public async ValueTask HandleAsync(HttpContext context, Guid requestId)
    {
        TaskKey key;
        (long ScheduledMs, string Again) which;
        ApiError? error;
        long nowMs;
        using (var body = await RequestBody.ReadAsync(context.Request, services.MaxRequestBytes))
        {
            nowMs = services.Time.GetUtcNow().ToUnixTimeMilliseconds();
            error = TaskKeyBody.ReadRun(body, context.Request.QueryString, nowMs, out key, out which);
        }

        if (error is null && which.ScheduledMs > nowMs)
        {
            error = ApiError.BadRequest(
                $"scheduled_time is {UnixTime.Format(which.ScheduledMs)}; must not be later than now, " +
                UnixTime.Format(nowMs));
        }

        // The memory that is counted for a task includes only its first open run.
        var task = error is null ? key.FindIn(services.Tasks) : null;
        if (task?.Runs is not null
            && !task.KnownRuns().Exists(run => run.IsOpen && run.ScheduledMs == which.ScheduledMs))
            error = services.RefuseGrowth(0);
        if (error is not null)
        {
            await Answer.ErrorAsync(context, requestId, error);
            return;
        }

        AuditNotes.Of(context)?.AddTask(key, services.Tasks);
        var isOffSchedule = task is not null && IsOffSchedule(task, which.ScheduledMs);
        var command = TaskCommands.EncodeRun(key.Id, key.Name, nowMs, which.ScheduledMs, which.Again, isOffSchedule);
        var outcome = await services.Replica.ProposeAsync(command);
        await ChangeAnswerWriter.AnswerAsync(context, requestId, key, outcome);
    }

    /// <summary>
    /// Whether the time is after the next due time of a task that is behind, for example a paused one, and is not one
    /// of its due times. Clients send the current time, so that they can safely repeat the call.
    /// </summary>
    private bool IsOffSchedule(TaskRecord task, long scheduledMs)
    {
        if (task.NextDueMs == 0 || scheduledMs <= task.NextDueMs)
            return false;
        if (CalendarPlanner.Of(task, services.Tasks.Calendars) is { } calendar)
            return !calendar.IsDue(scheduledMs);
        var terms = EncodedDefinition.TermsOf(task.Definition);
        return terms.Type == TaskType.OneShot
            || (ScheduleParser.Parse(terms.Format, terms.Timezone, task.NextDueMs) is ScheduleParse.Parsed parsed
                && parsed.Schedule.NextAfter(scheduledMs - 1) != scheduledMs);
    }
}
