using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Writes;

/// <summary>
/// Checks the fields of a task before it is proposed, for every call that creates, changes or imports tasks. To
/// complete a task means to check it and to compute what its command needs: the time zone and the first due time.
/// The methods return the first error, or null. For a time in milliseconds, 0 means none.
/// </summary>
/// <param name="calendars">
/// The calendars that will exist when the task is stored. Null for the calendars of the state.
/// </param>
internal sealed class TaskValidator(
    StateAccess state, ApiSettings settings, CalendarTable? calendars = null)
{
    private static readonly TaskDraft NoTask = TaskDraft.Decode(default);

    private static readonly TimeField[] Times = [.. TaskFields.All.OfType<TimeField>()];

    private static readonly TaskField[] NotForOneShot =
        Array.FindAll(TaskFields.All, static field => field.NotForOneShot is not null);

    /// <summary>The required fields of optional objects.</summary>
    private static readonly (ObjectField Parent, TaskField Field)[] RequiredInOptional =
    [
        .. from parent in TaskFields.All.OfType<ObjectField>()
           from field in parent.Group.Flatten()
           where field.IsRequired && !parent.IsRequired
           select (parent, field),
    ];

    private static readonly ApiError NeedsNoZone = ApiError.BadRequest(TaskRefusals.NeedsNoZone);

    private static readonly ApiError PeriodicIfPast = ApiError.BadRequest(TaskRefusals.PeriodicIfPast);

    private static readonly ApiError RenameOutsideApply =
        ApiError.BadRequest(TaskRefusals.RenameOutsideApply);

    private static readonly ApiError UrlWithFragment =
        new(ApiCode.BadUrl, FieldRefusals.UrlWithFragment) { MayBeRepeatedCreate = true };

    private readonly CallbackUrls _urls = new(settings.RefuseTarget);

    private readonly TaskDefaults _defaults = new((long)settings.DefaultRetryFor.TotalMilliseconds);

    // These reuse the last decoded string, because the tasks of a batch mostly have the same schedule.
    private readonly LastText _formats = new();
    private readonly LastText _timezones = new();

    public CalendarTable Calendars => calendars ?? state.Tasks.Calendars;

    /// <summary>Completes the fields of a task that a user has just written. Returns the error, or null.</summary>
    public ApiError? CompleteNew(ref TaskDraft task, long nowMs) => CompleteNew(ref task, in NoTask, nowMs);

    /// <summary>The same for a task that takes the place of one with its name.</summary>
    public ApiError? CompleteInPlaceOf(ref TaskDraft task, TaskRecord former, long nowMs)
    {
        var before = TaskDraft.Decode(former.DefinitionBytes);
        TaskDefaults.Keep(ref task, TaskDefaults.ChosenIn(in task), in before);
        return CompleteNew(ref task, in before, nowMs);
    }

    /// <summary>
    /// Completes the request for a task that exists, so that the two can be compared. A time that has passed is no
    /// error here.
    /// </summary>
    /// <param name="task">As it was read.</param>
    /// <param name="stored">That task, or null if it is yet to be found.</param>
    /// <param name="delaysFromMs">The time from which a start_at or end_at such as "+1h" counts.</param>
    public ApiError? CompleteLike(ref TaskDraft task, TaskRecord? stored, long delaysFromMs)
    {
        if (stored is not null)
            TaskDefaults.Keep(ref task, TaskDefaults.ChosenIn(in task), TaskDraft.Decode(stored.DefinitionBytes));

        // With a given due time and a clock at 0, nothing looks for a first run or finds that a time has passed.
        task.DueMs = delaysFromMs;
        var error = Complete(ref task, nowMs: 0, delaysFromMs);
        task.DueMs = 0;

        // The zone may have been filled in. It counts as given, as it does when an update keeps it.
        if (task.IsSet(TaskFields.Timezone))
            task.MarkGiven(TaskFields.Timezone);
        return error;
    }

    /// <summary>Whether a request, as it was read, can be the one that has created this task.</summary>
    public bool Repeats(TaskDraft task, TaskRecord stored)
    {
        var chosen = TaskDefaults.ChosenIn(in task);
        return CompleteLike(ref task, stored, stored.CreateTimeMs) is null
            && SameDefinition.Is(task.Encode(), stored.Definition, chosen);
    }

    /// <summary>Refuses what a stored task may keep, but no task may newly get. Its schedule must be valid.</summary>
    public ApiError? RefuseIfNew(in TaskDraft task, in TaskDraft before, long nowMs)
    {
        if (task.Bytes(TaskFields.Url).Contains((byte)'#') && !task.IsSame(TaskFields.Url, in before))
            return UrlWithFragment;

        var hasNewZone = task.IsSet(TaskFields.Timezone) && !task.IsSame(TaskFields.Timezone, in before);
        var ofZone = hasNewZone
            ? RefusalOfNew(ScheduleParser.RefuseZoneIfNew(_timezones.Of(task.Bytes(TaskFields.Timezone))))
            : null;
        if (task.IsOneShot)
            return ofZone;

        var hasNewFormat = !task.IsSame(TaskFields.Format, in before);
        var format = _formats.Of(task.Bytes(TaskFields.Format));
        var ofFormat = hasNewFormat
            ? RefusalOfNew(ScheduleParser.RefuseIfNew(format)) ?? RefusalOfNew(ScheduleParser.RefusePrefixIfNew(format))
            : null;
        var hasNewDays = hasNewFormat || !task.IsSame(TaskFields.Calendar, in before)
            || !TaskCalendar.IsSameRule(in task, in before);
        return ofFormat ?? ofZone ?? (hasNewDays ? DroppedMonths.Refuse(in task, Calendars, nowMs) : null);
    }

    /// <summary>Completes the fields of a task that may have existed before. Returns the error, or null.</summary>
    /// <param name="nowMs">Times before this have passed.</param>
    /// <param name="delaysFromMs">From when a delay in start_at or end_at counts, if not from now.</param>
    public ApiError? Complete(ref TaskDraft task, long nowMs, long? delaysFromMs = null) =>
        TaskTypes.Check(in task)
        ?? CompleteTimes(ref task, delaysFromMs ?? nowMs)
        ?? CompleteSchedule(ref task, nowMs)
        ?? CompleteRest(ref task);

    /// <summary>Reads the times that the request has. They are local times of the zone that the task names.</summary>
    public static ApiError? CompleteTimes(ref TaskDraft task, long nowMs)
    {
        foreach (var field in Times)
        {
            if (task.Has(field) && field.Complete(ref task, nowMs, NamedZone(in task, nowMs)) is { } error)
                return error;
        }

        return null;
    }

    /// <summary>The error for an invalid expression.</summary>
    public static ApiError Refusal(ScheduleParse parse) => parse switch
    {
        ScheduleParse.UnknownTimezone unknown => new ApiError(ApiCode.UnknownTimezone, unknown.Text),
        ScheduleParse.Refusal refusal => new ApiError(ApiCode.BadExpression, ScheduleRefusals.OfFormat(refusal.Text)),
        _ => throw new System.Diagnostics.UnreachableException($"No refusal: {parse}."),
    };

    /// <summary>
    /// The error if the field timezone and the expression name different zones. Neither is silently ignored.
    /// </summary>
    public static ApiError TwoZones(string given, string named) => ApiError.BadRequest(
        TaskRefusals.TwoZones(Shown.Text(given), named));

    /// <summary>Finds the first due time of a new task or a new schedule.</summary>
    public ApiError? CompleteSchedule(ref TaskDraft task, long nowMs) =>
        task.IsOneShot ? CompleteOneShot(ref task, nowMs) : CompletePeriodic(ref task, nowMs);

    /// <summary>Checks everything that does not depend on the current time.</summary>
    public ApiError? CompleteRest(ref TaskDraft task) =>
        CheckCallback(in task)
        ?? CheckObjects(in task)
        ?? CheckName(in task)
        ?? CheckUpdatedFollower(in task)
        ?? ManualOptions.Check(in task)
        ?? CheckWatch(in task)
        ?? OrderOptions.Check(in task)
        ?? (task.Has(TaskFields.RenamedFrom) ? RenameOutsideApply : null)
        ?? CheckMustReport(in task)
        ?? _defaults.Fill(ref task);

    /// <summary>Checks the size of tasks that were not created by a single request.</summary>
    public ApiError? CheckSize(int definitionBytes) => TaskSize.Check(definitionBytes, settings.MaxRequestBytes);

    /// <summary>Refuses what a one-time task cannot have, and drops a zone that only repeats the offset.</summary>
    public static ApiError? CheckOneShot(ref TaskDraft task)
    {
        // Only a local time needs a zone. With "08:00+08:00", the zone Asia/Shanghai adds nothing and is dropped.
        if (task.Has(TaskFields.Timezone) && !OneShotTime.IsLocal(task.Bytes(TaskFields.Format)))
        {
            if (!OneShotTime.HasOffsetOf(task.Bytes(TaskFields.Format), task.Text(TaskFields.Timezone)))
                return NeedsNoZone;
            task.Reset(TaskFields.Timezone);
        }

        foreach (var field in NotForOneShot)
        {
            if (task.Has(field))
            {
                return ApiError.BadRequest(TaskRefusals.NotForOneTime(field.Path, field.NotForOneShot));
            }
        }

        return null;
    }

    private ApiError? CompleteNew(ref TaskDraft task, in TaskDraft before, long nowMs) =>
        Complete(ref task, nowMs) ?? RefuseIfNew(in task, in before, nowMs) ?? state.Guard?.RefuseTask(task.Encode());

    private static ApiError? RefusalOfNew(ScheduleParse.Refusal? refusal) =>
        refusal is null ? null : Refusal(refusal) with { MayBeRepeatedCreate = true };

    /// <summary>The zone in the field timezone or in the expression, or null if the task names none.</summary>
    private static string? NamedZone(in TaskDraft task, long nowMs)
    {
        if (task.Has(TaskFields.Timezone))
            return task.Text(TaskFields.Timezone);
        var format = task.Text(TaskFields.Format);
        return ScheduleParser.NamesTimezone(format)
            ? (ScheduleParser.Parse(format, "UTC", nowMs) as ScheduleParse.Parsed)?.Timezone
            : null;
    }

    private ApiError? CompleteOneShot(ref TaskDraft task, long nowMs)
    {
        var runsIfPast = task.IsSet(TaskFields.IfPast);
        var error = OneShotTime.Read(
            task.Bytes(TaskFields.Format), task.Bytes(TaskFields.Timezone), nowMs, out var dueMs,
            runsIfPast ? settings.CompletedRetention : null);

        // Only an imported task has a DueMs, which it keeps.
        task.FirstDueMs = task.DueMs != 0 ? task.DueMs : dueMs;
        task.MostDelayMs = task.Number(TaskFields.Jitter);
        return error ?? CheckOneShot(ref task);
    }

    private ApiError? CompletePeriodic(ref TaskDraft task, long nowMs)
    {
        if (task.IsSet(TaskFields.IfPast))
            return PeriodicIfPast;
        var startAtMs = task.Number(TaskFields.StartAt);
        var endAtMs = task.Number(TaskFields.EndAt);
        if (CheckWindow(startAtMs, endAtMs, task.MayHaveEnded ? 0 : nowMs) is { } error)
            return error;
        var timezone = task.Has(TaskFields.Timezone)
            ? _timezones.Of(task.Bytes(TaskFields.Timezone))
            : settings.DefaultTimezone;

        var startMs = IntervalStartMs(in task, startAtMs, nowMs);
        var parse = ScheduleParser.Parse(_formats.Of(task.Bytes(TaskFields.Format)), timezone, startMs);
        if (parse is not ScheduleParse.Parsed parsed)
            return TaskTypes.ExplainSchedule(Refusal(parse), task.Text(TaskFields.Format));
        if (CheckDefaultZone(in task, parsed) is { } ambiguous)
            return ambiguous;
        if (!task.Has(TaskFields.Timezone))
            task.Set(TaskFields.Timezone, Encoding.UTF8.GetBytes(parsed.Timezone));
        else if (!parsed.Timezone.Equals(timezone, StringComparison.OrdinalIgnoreCase))
            return TwoZones(timezone, parsed.Timezone);
        if (TaskCalendar.Check(in task, parsed.Schedule, out var spec) is { } wrong)
            return wrong;

        // A follower and a manual task have no due time of their own.
        if (parsed.Schedule is AfterSchedule)
            return FollowerOptions.Check(in task);
        if (parsed.Schedule is ManualSchedule)
            return null;

        // If this node does not have the calendar yet, there is no planner. The log then decides whether the calendar
        // exists, and the owner of the task moves the due times to working days.
        var planner = spec is { } given && Calendars.Find(given.Name) is { } calendar
            ? new CalendarPlanner(parsed, given, calendar)
            : null;
        var hasCalendar = spec is not null;
        var fromMs = parsed.Schedule is IntervalSchedule ? Math.Max(nowMs, startMs) : nowMs;

        // The exact jitter depends on the id of the task and is computed later.
        var due = new DueTimes(
            planner?.Schedule ?? parsed.Schedule, taskId: 0, startAtMs, endAtMs, task.Number(TaskFields.Jitter));
        task.FirstDueMs = FirstDueMs(in task, due, fromMs, endAtMs, nowMs);
        if (task.FirstDueMs == 0)
        {
            if (!task.MayHaveEnded || endAtMs == 0)
                return NeverFires(endAtMs, hasCalendar);
            task.Plan = hasCalendar ? new CalendarPlan { StartMs = fromMs } : null;
            return null;
        }

        // An imported task with a due time brings its own plan.
        if (hasCalendar && task.DueMs == 0)
            task.Plan = planner?.Begin(fromMs, task.FirstDueMs) ?? new CalendarPlan { StartMs = fromMs };
        task.MostDelayMs = due.MostDelayMs(task.FirstDueMs);
        return null;
    }

    /// <summary>Refuses a task whose times would depend on the node that a load balancer has chosen.</summary>
    private ApiError? CheckDefaultZone(in TaskDraft task, ScheduleParse.Parsed parsed)
    {
        if (TaskDefaults.ChosenIn(in task).HasFlag(Chosen.Timezone))
            return null;
        var needsZone = task.IsSet(TaskFields.Calendar) || parsed.Schedule is CrontabSchedule { DependsOnZone: true };
        return needsZone && settings.FindMemberWithOtherZone() is { } member
            ? ApiError.BadRequest(TaskRefusals.ZonesDiffer(parsed.Timezone, member)) with { MayBeRepeatedCreate = true }
            : null;
    }

    /// <summary>
    /// The time from which an interval counts. A task that already has a due time keeps its rhythm: DueMs is that of an
    /// imported task, and KeptDueMs that of an updated one.
    /// </summary>
    private static long IntervalStartMs(in TaskDraft task, long startAtMs, long nowMs)
    {
        if (task.DueMs != 0)
            return task.DueMs;
        if (task.KeptDueMs != 0)
            return task.KeptDueMs;
        return startAtMs != 0 ? startAtMs : nowMs;
    }

    /// <summary>
    /// An import gives the due time. An update can keep it: a task that is due on Tuesday and is updated on Monday
    /// stays due on Tuesday, unless it now ends earlier. Otherwise the schedule decides.
    /// </summary>
    private static long FirstDueMs(in TaskDraft task, DueTimes due, long fromMs, long endAtMs, long nowMs)
    {
        if (task.DueMs != 0)
            return task.DueMs;
        var isKeptTimeAhead = task.KeptDueMs > nowMs;
        var isKeptTimeBeforeEnd = endAtMs == 0 || task.KeptDueMs <= endAtMs;
        return isKeptTimeAhead && isKeptTimeBeforeEnd ? task.KeptDueMs : due.NextAfter(fromMs);
    }

    /// <summary>
    /// An update of misfire or overlap moves no runs, so it skips <see cref="CompleteSchedule"/>. But a follower is
    /// limited in these options, so they are checked here.
    /// </summary>
    private static ApiError? CheckUpdatedFollower(in TaskDraft task) =>
        task.IsUpdate && (task.Has(TaskFields.Misfire) || task.Has(TaskFields.Overlap))
            ? FollowerOptions.Check(in task)
            : null;

    private static ApiError? CheckWatch(in TaskDraft task)
    {
        if (task.IsOneShot && task.IsSet(TaskFields.OnlyLatest))
            return ApiError.BadRequest(TaskRefusals.NotForOneTime(TaskFields.OnlyLatest.Path, TaskRefusals.HasOneRun));
        if (!task.IsSet(TaskFields.DoneWithin))
            return null;

        var format = task.Text(TaskFields.Format);
        if (ScheduleParser.ReadAfter(format) is not null)
            return ApiError.BadRequest(TaskRefusals.NoDoneWithin(TaskRefusals.FollowerHasDoneWithin));
        if (ScheduleParser.ReadDelayMs(format) != 0)
            return ApiError.BadRequest(TaskRefusals.NoDoneWithin(TaskRefusals.DelayHasNoTimes));
        return null;
    }

    /// <summary>
    /// ok_status and expect judge the response. With must_report only reports count, so they would do nothing.
    /// </summary>
    private static ApiError? CheckMustReport(in TaskDraft task)
    {
        if (!task.IsSet(TaskFields.MustReport))
            return null;
        if (task.IsSet(TaskFields.OkStatus))
            return ApiError.BadRequest(TaskRefusals.OnlyReportsCount(TaskFields.OkStatus.Path));
        if (task.IsSet(TaskFields.Expect))
            return ApiError.BadRequest(TaskRefusals.OnlyReportsCount(TaskFields.Expect.Path));
        return null;
    }

    private static ApiError? CheckWindow(long startAtMs, long endAtMs, long nowMs)
    {
        if (endAtMs == 0)
            return null;
        if (endAtMs <= nowMs)
        {
            return ApiError.BadRequest(TaskRefusals.EndHasPassed(UnixTime.Format(endAtMs), UnixTime.Format(nowMs))) with
            {
                MayBeRepeatedCreate = true,
            };
        }

        return startAtMs < endAtMs
            ? null
            : ApiError.BadRequest(TaskRefusals.StartAfterEnd(UnixTime.Format(startAtMs), UnixTime.Format(endAtMs)));
    }

    private static ApiError NeverFires(long endAtMs, bool hasCalendar) => new(
        ApiCode.BadExpression,
        Wording.Concat(
            endAtMs == 0 ? ScheduleRefusals.NeverAgain : TaskRefusals.NotBeforeEnd(UnixTime.Format(endAtMs)),
            hasCalendar ? TaskRefusals.OnWorkingDays : Wording.None,
            endAtMs == 0 ? Wording.None : TaskRefusals.UseLaterEnd))
    {
        MayBeRepeatedCreate = true,
    };

    private ApiError? CheckCallback(in TaskDraft task)
    {
        if (!task.Has(TaskFields.Url))
            return TaskFields.Url.Missing() with { Code = ApiCode.BadUrl };
        if (_urls.Check(task.Bytes(TaskFields.Url)) is { } error)
            return error;
        if (task.Has(TaskFields.Body) && task.Has(TaskFields.Text))
            return ApiError.BadRequest(RequestRefusals.LeaveOneOut("callback.body", "callback.text"));
        if (!task.IsGet)
            return null;
        if (task.IsSet(TaskFields.Body))
        {
            TaskField given = StoredBody.IsText(task.Bytes(TaskFields.Body)) ? TaskFields.Text : TaskFields.Body;
            return ApiError.BadRequest(TaskRefusals.GetWithBody(given.Path));
        }

        return TaskFields.Headers.DescribesBody(in task)
            ? ApiError.BadRequest(TaskRefusals.GetWithContentHeader)
            : null;
    }

    /// <summary>An optional object that is given must have its required fields.</summary>
    private static ApiError? CheckObjects(in TaskDraft task)
    {
        foreach (var (parent, field) in RequiredInOptional)
        {
            if (task.Has(parent) && !task.Has(field) && !task.IsSet(field))
                return field.Missing();
        }

        return null;
    }

    /// <summary>The fields set and if_exists need a name.</summary>
    private static ApiError? CheckName(in TaskDraft task)
    {
        if (task.IsSet(TaskFields.Name))
            return null;
        if (task.IsSet(TaskFields.Set))
            return ApiError.BadRequest(TaskRefusals.SetWithoutName);
        if (task.IsSet(TaskFields.IfExists))
            return ApiError.BadRequest(TaskRefusals.ReplaceWithoutName);
        return null;
    }
}
