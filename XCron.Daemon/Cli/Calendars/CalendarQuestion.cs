using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>Asks before a calendar is replaced or deleted. The yes is for the calendar as it was read.</summary>
internal static class CalendarQuestion
{
    /// <summary>apply needs the name of a set. It has no effect on calendars.</summary>
    private const string AnySet = "calendar-load";

    public static Task ConfirmAsync(Invocation cli, CalendarResponse stored, string question) =>
        cli.ConfirmAsync(question, $"the calendar {stored.Name}", async () =>
            await FindAsync(cli, stored.Name) is { } now && TextOf(now) == TextOf(stored) && now.Tasks <= stored.Tasks);

    /// <summary>Saves a calendar, unless somebody else has saved it since it was read.</summary>
    /// <param name="stored">The calendar as it was read, or null for a new one, which needs no yes.</param>
    /// <param name="request">The body of setCalendar.</param>
    /// <param name="dryRun">What setCalendar has said about this body.</param>
    public static async Task<ApiReply<CalendarResponse>> SaveAsync(
        Invocation cli, CalendarResponse? stored, JsonObject request, ApiReply<CalendarResponse> dryRun)
    {
        // setCalendar replaces whatever is there, even a change made while the question was open. So a change that
        // needs a yes is sent as an apply, with the plan of a dry run. The node then refuses it if the calendar has
        // changed.
        request.Remove("dry_run");
        var apply = new JsonObject { ["set"] = AnySet, ["calendars"] = new JsonArray(request.DeepClone()) };
        var plan = stored is not null && cli.Asks ? await ApplyAsync(cli, apply, isDryRun: true) : null;
        if (stored is not null)
        {
            await ConfirmAsync(
                cli, stored, $"Change {stored.Name}, the calendar of {Words.Count(stored.Tasks, "task")}?");
        }

        if (plan is not null)
        {
            apply["plan"] = plan;
            await ApplyAsync(cli, apply, isDryRun: false);
            return dryRun;
        }

        // There is no plan for a new calendar, with --yes, or without a change. So compare just before the write.
        if (TextOf(await FindAsync(cli, dryRun.Data.Name)) != TextOf(stored))
            throw new CommandException(ExitCode.Failed, "the calendar has changed meanwhile; try again");
        return await cli.Api.SendAsync<CalendarResponse>(ApiRequest.Post("setCalendar", request, isRepeatable: true));
    }

    /// <returns>The plan of a dry run. Null if nothing would change.</returns>
    private static async Task<string?> ApplyAsync(Invocation cli, JsonObject body, bool isDryRun)
    {
        body["dry_run"] = isDryRun;

        // The dry run of setCalendar has shown the warnings.
        var request = ApiRequest.Post("apply", body, isRepeatable: true) with { IsQuiet = true };
        return (await cli.Api.SendAsync<ApplyResponse>(request)).Data.Plan;
    }

    private static async Task<CalendarResponse?> FindAsync(Invocation cli, string name) =>
        (await CalendarCommands.FetchAsync(cli)).Data.Calendars.FirstOrDefault(one => one.Name == name);

    private static string? TextOf(CalendarResponse? calendar) => calendar is null ? null
        : string.Join(' ', [.. calendar.Weekdays, "off", .. calendar.Off, "on", .. calendar.On])
            + $" to {calendar.Through}";
}
