using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Apply;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>xcron calendar, with list, show and delete.</summary>
internal static class CalendarCommands
{
    private static readonly Argument<string> ShownName = new("NAME");
    private static readonly Argument<string> DeletedName = new("NAME");

    public static readonly CliCommand Command = new("calendar", "Show and load calendars of working days", ListAsync)
    {
        Takes =
        [
            new CliCommand("list", "List the calendars", ListAsync),
            new CliCommand("show", "Show the dates of a calendar, and its tasks", ShowAsync) { Takes = [ShownName] },
            LoadCalendarCommand.Command,
            new CliCommand("delete", "Delete a calendar that no task uses", DeleteAsync) { Takes = [DeletedName] },
        ],
        Examples = ["xcron calendar load cn 2026.json 2027.json", "xcron calendar show cn"],
    };

    public static Task<ApiReply<CalendarListResponse>> FetchAsync(Invocation cli) =>
        cli.Api.SendAsync<CalendarListResponse>(ApiRequest.Get("listCalendars"));

    private static async Task<int> ListAsync(Invocation cli)
    {
        var (list, json) = await FetchAsync(cli);
        var table = new Table(new Column("NAME", MinCells: 16), "WEEKDAYS", "OFF", "ON", "THROUGH", "TASKS");
        foreach (var one in list.Calendars)
        {
            var weekdays = string.Join(',', one.Weekdays);
            var through = one.Through ?? "-";
            table.Add(one.Name, weekdays, $"{one.Off.Count()}", $"{one.On.Count()}", through, $"{one.Tasks}");
        }

        if (cli.IsJson)
            cli.Terminal.Json(json);
        else if (list.Calendars.Any())
            table.WriteTo(cli.Terminal);
        else
            cli.Terminal.Note("There are no calendars. \"xcron calendar load\" creates one.");
        return ExitCode.Ok;
    }

    private static async Task<int> ShowAsync(Invocation cli)
    {
        var (calendar, json) = await FindAsync(cli, cli.Get(ShownName)!);
        if (cli.IsJson)
        {
            cli.Terminal.Json(json);
            return ExitCode.Ok;
        }

        cli.Terminal.Pairs(
        [
            .. Rows("Name", [calendar.Name]),
            .. Rows("Weekdays", [string.Join(", ", calendar.Weekdays)]),
            .. Rows("Through", [calendar.Through ?? "no end"]),
            .. Rows("Days off", DateRanges.Of(calendar.Off)),
            .. Rows("Extra days", DateRanges.Of(calendar.On)),
            .. Rows("Tasks", calendar.Tasks == 0 ? [] : [UsersOf(calendar)]),
        ]);
        return ExitCode.Ok;

        static IEnumerable<(Styled, Styled)> Rows(string label, IEnumerable<string> values) =>
            from row in values.DefaultIfEmpty("none").Index()
            select (Styled.Dim(row.Index == 0 ? label : ""), (Styled)row.Item);
    }

    private static async Task<int> DeleteAsync(Invocation cli)
    {
        var (calendar, _) = await FindAsync(cli, cli.Get(DeletedName)!);
        if (calendar.Tasks > 0)
        {
            throw new CommandException(ExitCode.Failed, $"the calendar {calendar.Name} is in use")
            {
                Details = [$"Change or delete its tasks first: {UsersOf(calendar)}"],
            };
        }

        var body = new JsonObject { ["name"] = calendar.Name };
        if (!cli.IsDryRun)
        {
            await CalendarQuestion.ConfirmAsync(cli, calendar, $"Delete the calendar {calendar.Name}?");
            var request = ApiRequest.Post("deleteCalendar", body, isRepeatable: false);
            await cli.Api.SendAsync<DeleteCalendarResponse>(request);
        }

        if (cli.IsJson)
            cli.Terminal.Json(body.ToJsonString());
        else
            cli.Terminal.Line($"{(cli.IsDryRun ? "Would delete" : "Deleted")} the calendar {calendar.Name}.");
        return ExitCode.Ok;
    }

    private static async Task<(CalendarResponse Calendar, JsonElement Json)> FindAsync(Invocation cli, string name)
    {
        var (list, json) = await FetchAsync(cli);
        string[] names = [.. list.Calendars.Select(static calendar => calendar.Name)];
        return Array.IndexOf(names, name) is >= 0 and var index
            ? (list.Calendars.ElementAt(index), json.GetProperty("calendars")[index])
            : throw new CommandException(
                ExitCode.Failed, Mistakes.Suggest($"there is no calendar named \"{name}\"", name, names));
    }

    private static string UsersOf(CalendarResponse calendar) =>
        string.Join(", ", calendar.UsedBy.Select(static task => task.Name ?? task.TaskId))
        + (calendar.Tasks - calendar.UsedBy.Count() is > 0 and var more ? $" and {more} more" : "");
}
