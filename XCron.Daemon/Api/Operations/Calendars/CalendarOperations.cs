using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Operations.Calendars;

/// <summary>POST /xcron/setCalendar: creates a calendar, or replaces all of it.</summary>
internal sealed class SetCalendarOperation(StateAccess state, ApiSettings settings, MemoryBudget budget)
    : IBodyOperation<CalendarJson, CalendarResponse>
{
    public ApiError? Read(ReadOnlyMemory<byte> body, out CalendarJson request)
    {
        request = new CalendarJson();
        return request.Read(body);
    }

    public async ValueTask<ApiResult<CalendarResponse>> RunAsync(CalendarJson request, ICaller caller)
    {
        // A calendar that exists can be corrected even if memory is short.
        var before = state.Tasks.Calendars.Find(request.Calendar.Name);
        if (before is null && budget.RefuseGrowth(0) is { } noMemory)
            return noMemory;

        // The forecast comes before the proposal. After the proposal, the owners would already be replanning the tasks.
        var after = request.ToStored(before);
        Wording[] warnings = [];
        var effect = before is null ? null : new CalendarForecast(state, settings).Of(before, after, [], out warnings);
        warnings = [.. new DeclaringSets(state).OfCalendar(before?.Message, after.Message), .. warnings];
        if (!request.IsDryRun)
        {
            var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeCalendar(after.Message));
            if (state.ErrorOf(outcome, default) is { } error)
                return error;
        }

        return CalendarPresenter.Of(after.Message, state) with
        {
            Effect = effect,
            Warnings = [.. request.Warnings, .. CalendarPresenter.WarningsOf(after, before, state), .. warnings],
        };
    }
}

/// <summary>POST /xcron/deleteCalendar.</summary>
internal sealed class DeleteCalendarOperation(StateAccess state) : IBodyOperation<string, DeleteCalendarResponse>
{
    public ApiError? Read(ReadOnlyMemory<byte> body, out string request) => NameBody.Read(body, out request);

    public async ValueTask<ApiResult<DeleteCalendarResponse>> RunAsync(string request, ICaller caller)
    {
        var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeDeleteCalendar(request));
        var error = state.ErrorOf(outcome, new Subject { Name = request });
        return error is null ? new DeleteCalendarResponse { Name = request } : error;
    }
}

/// <summary>GET /xcron/listCalendars: returns all calendars with their dates and their tasks.</summary>
internal sealed class ListCalendarsOperation(StateAccess state) : IQueryOperation<ReadConsistency, CalendarListResponse>
{
    public static readonly FieldTable Parameters = new("", [ReadConsistency.Parameter]);

    public ApiError? Read(QueryValues query, out ReadConsistency request) => ReadConsistency.Read(query, out request);

    public async ValueTask<ApiResult<CalendarListResponse>> RunAsync(ReadConsistency request, ICaller caller)
    {
        if (await request.AwaitAsync(state, caller.Aborted) is { } error)
            return error;
        return new CalendarListResponse
        {
            Calendars = state.Tasks.Calendars.All.Select(one => CalendarPresenter.Of(one.Message, state)),
        };
    }
}
