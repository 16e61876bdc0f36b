using System.CommandLine;
using System.Globalization;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class PreviewCommand
{
    private const string WithWeekday = "ddd yyyy-MM-dd HH:mm:ss zzz";

    private static readonly Argument<string> Schedule =
        new("SCHEDULE") { Description = "A cron expression, in quotes" };

    private static readonly Option<string> Timezone =
        Options.Text("--timezone", "ZONE", "Such as Asia/Shanghai. Default: that of the node");

    private static readonly Option<int?> Count = Options.Count("--count", "How many times, up to 100. Default: 10");
    private static readonly Option<string> After = Options.Text("--after", "TIME", "Start here instead of now");
    private static readonly Option<string> Calendar = Options.Text("--calendar", "NAME", "A calendar of working days");

    private static readonly Option<string> DayOff =
        Options.OneOf("--day-off", "RULE", "For runs on a day off:", "skip", "next", "previous");

    private static readonly Option<string> WorkingDays =
        Options.Text("--working-days", "LIST", "Such as 1,-1: the first and the last of each month");

    public static readonly CliCommand Command = new("preview", "Show what a schedule means and when it runs", RunAsync)
    {
        Takes = [Schedule, Timezone, Count, After, Calendar, DayOff, WorkingDays],
        Examples =
        [
            "xcron preview '30 8 * * mon-fri' --timezone Asia/Shanghai",
            "xcron preview 'quartz(0 0 9 ? * 2-6)' -n 3",
            "xcron preview '0 18 * * *' --calendar cn --working-days -1",
        ],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var reply = await cli.Api.SendAsync<PreviewResponse>(ApiRequest.Get(
            "previewSchedule",
            ("format", cli.Get(Schedule)),
            ("timezone", cli.Get(Timezone)),
            ("count", cli.Get(Count)?.ToString(CultureInfo.InvariantCulture)),
            ("after", cli.GetTime(After).ToApi()),
            ("calendar", cli.Get(Calendar)),
            ("day_off", cli.Get(DayOff)),
            ("working_days", cli.Get(WorkingDays))));
        if (cli.IsJson)
            cli.Terminal.Json(reply.Json);
        else
            Show(cli, reply.Data);
        return ExitCode.Ok;
    }

    public static void Show(Invocation cli, PreviewResponse preview)
    {
        cli.Terminal.Paragraph(Styled.Bold(preview.Description));
        var table = new Table(preview.Timezone, new($"YOUR TIME ({cli.Times.ZoneName})", IsOptional: true), "FROM NOW");
        var times = preview.Times.Zip(
            preview.LocalTimes,
            (time, text) => (Time: time, InScheduleZone: DateTimeOffset.Parse(text, CultureInfo.InvariantCulture)
                .ToString(WithWeekday, CultureInfo.InvariantCulture))).ToList();

        // The local time is shown only if this machine's zone differs from that of the schedule.
        var showsLocal = times.Exists(each => each.InScheduleZone != cli.Times.Format(each.Time, WithWeekday));
        foreach (var (time, inScheduleZone) in times)
            table.Add(inScheduleZone, showsLocal ? cli.Times.WithoutZone(time) : null, cli.Times.Relative(time));
        table.WriteTo(cli.Terminal);

        var daysOff = (preview.DaysOff ?? []).Select(day => Words.Join(" to ", day.Date, day.MovedTo));
        if (Words.Join(", ", daysOff) is { Length: > 0 } list)
            cli.Terminal.Paragraph($"Runs on days off are skipped or moved: {list}.");
    }
}
