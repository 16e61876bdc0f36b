using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Json;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Commands;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Store;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Operations.Calendars;

/// <summary>POST /xcron/setCalendar: creates a calendar, or replaces all of it.</summary>
internal sealed class SetCalendarOperation(ApiServices services) : IBodyOperation<CalendarJson, CalendarResponse>
{
    public ApiError? Read(ReadOnlyMemory<byte> body, out CalendarJson request)
    {
        request = new CalendarJson();
        return request.Read(body);
    }

    public async ValueTask<ApiResult<CalendarResponse>> RunAsync(CalendarJson request, ICaller caller)
    {
        // A calendar that exists can be corrected even if memory is short.
        var before = services.Tasks.Calendars.Find(request.Calendar.Name);
        if (before is null && services.RefuseGrowth(0) is { } noMemory)
            return noMemory;
        if (!request.IsDryRun)
        {
            var outcome = await services.Replica.ProposeAsync(TaskCommands.EncodeCalendar(request.Calendar));
            if (outcome is ProposeOutcome.Applied { Result.Code: ResultCode.TooManyCalendars })
                return CalendarPresenter.TooMany;
            if (WriteOutcome.Of(outcome) is { } error)
                return error;
        }

        return CalendarPresenter.Of(request.Calendar, services) with
        {
            Warnings = [.. request.Warnings, .. CalendarPresenter.WarningsOf(new(request.Calendar), before, services)],
        };
    }
}

/// <summary>POST /xcron/deleteCalendar.</summary>
internal sealed class DeleteCalendarOperation(ApiServices services) : IBodyOperation<string, DeleteCalendarResponse>
{
    public ApiError? Read(ReadOnlyMemory<byte> body, out string request) => NameBody.Read(body, out request);

    public async ValueTask<ApiResult<DeleteCalendarResponse>> RunAsync(string request, ICaller caller)
    {
        var outcome = await services.Replica.ProposeAsync(TaskCommands.EncodeDeleteCalendar(request));
        var error = outcome is ProposeOutcome.Applied applied
            ? Refusal(applied.Result.Code, request)
            : WriteOutcome.Of(outcome);
        return error is null ? new DeleteCalendarResponse { Name = request } : error;
    }

    private ApiError? Refusal(long code, string name) => code switch
    {
        ResultCode.Ok => null,
        ResultCode.NoSuchCalendar => new ApiError(
            ApiCode.NoSuchTask, $"there is no calendar named {Shown.Text(name)}", ApiReason.CalendarNotFound),
        ResultCode.CalendarInUse => new ApiError(
            ApiCode.Conflict,
            $"the calendar \"{name}\" still has {services.Tasks.Calendars.CountTasks(name)} tasks, including finished "
            + $"ones; change or delete them first, see listTasks?calendar={name}",
            ApiReason.InUse),
        _ => throw new InvalidDataException($"The state machine answered the delete of a calendar with code {code}."),
    };
}

/// <summary>GET /xcron/listCalendars: returns all calendars with their dates and their tasks.</summary>
internal sealed class ListCalendarsOperation(ApiServices services)
    : IQueryOperation<ReadConsistency, CalendarListResponse>
{
    public static readonly FieldTable Parameters = new("", [ReadConsistency.Parameter]);

    public ApiError? Read(QueryValues query, out ReadConsistency request) => ReadConsistency.Read(query, out request);

    public async ValueTask<ApiResult<CalendarListResponse>> RunAsync(ReadConsistency request, ICaller caller)
    {
        if (await request.AwaitAsync(services, caller.Aborted) is { } error)
            return error;
        return new CalendarListResponse
        {
            Calendars = services.Tasks.Calendars.All.Select(one => CalendarPresenter.Of(one.Message, services)),
        };
    }
}

/// <summary>Shows a calendar.</summary>
internal static class CalendarPresenter
{
    private const int MaxShownTasks = 20;

    /// <summary>A task that runs at least once a month has usually run since an earlier day.</summary>
    private const int RecentDays = 31;

    public static ApiError TooMany { get; } = new(
        ApiCode.Conflict,
        $"there are already {CalendarTable.MaxCalendars} calendars, which is the limit; delete one first",
        ApiReason.LimitReached);

    public static CalendarResponse Of(CalendarMessage calendar, ApiServices services)
    {
        var tasks = services.Tasks;
        var ids = Array.FindAll(tasks.Calendars.TasksOf(calendar.Name), services.Shows);
        return new CalendarResponse
        {
            Name = calendar.Name,
            Weekdays = CalendarJson.WeekdaysOf(calendar),
            Off = CalendarJson.TextsOf(calendar.Off),
            On = CalendarJson.TextsOf(calendar.On),
            Through = StoredCalendar.ThroughOf(calendar) is { } through ? CalendarJson.TextOf(through) : null,
            Tasks = ids.Length,
            UsedBy = ids.OrderBy(static id => id.Value).Take(MaxShownTasks).Select(tasks.Find).OfType<TaskRecord>()
                .Select(static task => new CalendarUser
                {
                    TaskId = task.Id.ToString(),
                    Name = ResponseValue.OrNull(EncodedDefinition.NameOf(task.Definition)),
                }),
        };
    }

    /// <summary>About a calendar that replaces another, or is new.</summary>
    public static IEnumerable<string> WarningsOf(StoredCalendar calendar, StoredCalendar? before, ApiServices services)
    {
        // This day has ended in every time zone.
        var past = DateOnly.FromDateTime(services.Time.GetUtcNow().UtcDateTime.AddHours(-36));
        if (calendar.Through <= past)
            yield return $"through is {calendar.Through:O}, which has passed, so only weekdays count.";
        if (before is null || services.Tasks.Calendars.CountTasks(calendar.Name) == 0)
            yield break;

        var changed = Enumerable.Range(0, RecentDays).Select(days => past.AddDays(-days))
            .Where(date => calendar.Days.IsWorkingDay(date) != before.Days.IsWorkingDay(date));
        foreach (var date in changed.Take(1))
        {
            yield return $"This changes {date:O}, which has passed. A run that now falls on a past day counts as "
                + "missed, and the misfire of its task decides.";
        }
    }

    /// <summary>The error for a task whose calendar does not exist.</summary>
    public static ApiError Missing(ReadOnlySpan<byte> definition) =>
        Missing(EncodedDefinition.CalendarOf(definition)!.Value.Name);

    public static ApiError Missing(string name) => ApiError.BadRequest(
        $"calendar is {Shown.Text(name)}, which does not exist; create it with setCalendar first");
}
