using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Apply;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Definitions.Holidays;

namespace XCron.Daemon.Cli.Calendars;

/// <summary>xcron calendar load NAME FILE...: adds the days of files to a calendar, as the console does.</summary>
internal static class LoadCalendarCommand
{
    private static readonly Argument<string> Name = new("NAME") { Description = "The calendar, which may be new" };

    private static readonly Argument<string[]> FileNames = new("FILE")
    {
        Description = "A list of dates, CSV, ICS, or a yearly file of holiday-cn. - is the standard input",
        Arity = ArgumentArity.OneOrMore,
    };

    private static readonly Option<string> Weekdays =
        Options.Text("--weekdays", "DAYS", "The usual working days, such as sun,mon,tue,wed,thu");

    private static readonly Option<string> From =
        Options.Text("--from", "DATE", "Leave out the earlier dates of the files");

    private static readonly Option<string> Through =
        Options.Text("--through", "DATE", "End the calendar here, and leave out the later dates of the files");

    private static readonly Option<string> EncodingName =
        Options.Text("--encoding", "NAME", "For files that are not in UTF-8 or UTF-16, such as gbk or big5");

    private static readonly Option<bool> Replace =
        Options.Switch("--replace", "Drop the dates that the calendar has so far");

    public static readonly CliCommand Command = new("load", "Add the days of files to a calendar", RunAsync)
    {
        Takes = [Name, FileNames, Weekdays, From, Through, EncodingName, Replace, .. DayPatterns.All],
        Remarks = "A list has days off, such as 2026-10-01. \"2026-10-10 on\" is an extra working day, and # begins a "
            + "remark. A table has a header such as date,is_open. Lists and tables win over ICS and holiday-cn. It "
            + "shows what the days of a table or a feed become, and asks. If a file sorts its days into kinds, you "
            + "must decide each kind. A PATTERN is a kind or a part of a text, and * stands for any characters.",
        Examples =
        [
            "xcron calendar load cn 2026.json 2027.json",
            "xcron calendar load office holidays.txt --through 2027-12-31",
            "xcron calendar load uk england-and-wales.ics --from 2026-01-01",
            "xcron calendar load us us.ics --off \"Public holiday\" --skip Observance --yes",
            "echo 2026-12-31 | xcron calendar load cn - --yes",
        ],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var files = await ReadFilesAsync(cli);
        var stored = await FindAsync(cli);
        var request = Merge(cli, stored, files);
        var result = await SetAsync(cli, request, isDryRun: true);
        var change = ChangeOf(stored, result.Data);
        var differs = change.Fields.Count > 0;
        if (differs)
            await new PlanView(cli).ShowAsync(change);
        if (differs && !cli.IsDryRun)
        {
            // A change of an existing calendar has its own question.
            if (stored is null && files.Any(static file => file.NeedsConfirmation))
                await cli.ConfirmAsync($"Create {result.Data.Name} with these days?");
            result = await CalendarQuestion.SaveAsync(cli, stored, request, result);
        }

        if (cli.IsJson)
            cli.Terminal.Json(result.Json);
        else
            cli.Terminal.Line(!differs ? "No changes." : cli.IsDryRun ? "Nothing was saved." : Styled.Green("Saved."));
        return ExitCode.Ok;
    }

    private static async Task<DaysFile[]> ReadFilesAsync(Invocation cli)
    {
        List<(string Path, DaysFile File)> read = [];
        var from = DateOf(cli, From);
        var through = DateOf(cli, Through);
        if (from > through)
            throw CommandException.Usage($"--from is {from:O}; must not be after --through ({through:O})");
        var legacy = new LegacyEncoding(cli.Get(EncodingName));
        foreach (var path in cli.Get(FileNames)!)
        {
            var bytes = await TextFile.ReadBytesAsync(path, cli);
            read.Add((path, DaysFile.Of(path, bytes, legacy, from, through)));
        }

        ReportProblems(cli, read);
        var files = read.ConvertAll(static one => one.File);
        DayPatterns.Apply(cli, [.. files.SelectMany(static file => file.Groups)]);
        foreach (var (path, file) in read)
        {
            await new DayReview(cli, path, file).ShowAndAskAsync();
            file.Settle();
        }

        ReportProblems(cli, read);
        return [.. files];
    }

    private static void ReportProblems(Invocation cli, List<(string Path, DaysFile File)> read)
    {
        List<string> errors = [];
        foreach (var (path, file) in read)
        {
            errors.AddRange(file.ErrorsIn(path));
            foreach (var warning in file.WarningsIn(path))
                cli.Terminal.Warn(warning);
        }

        if (errors.Count > 0)
            throw FileErrors.Report(cli.Terminal, errors);
    }

    private static DateOnly? DateOf(Invocation cli, Option<string> option) => cli.Get(option) switch
    {
        null => null,
        var text when DateOnly.TryParseExact(text, "O", CultureInfo.InvariantCulture, DateTimeStyles.None, out var date)
            => date,
        var text => throw CommandException.Usage($"{option.Name} is \"{text}\"; must be a date such as 2026-12-31"),
    };

    private static async Task<CalendarResponse?> FindAsync(Invocation cli) =>
        (await CalendarCommands.FetchAsync(cli)).Data.Calendars.FirstOrDefault(one => one.Name == cli.Get(Name));

    private static JsonObject Merge(Invocation cli, CalendarResponse? stored, DaysFile[] files)
    {
        var kept = stored is null || cli.Get(Replace) ? LoadedDays.None : new(
            stored.Off.Select(static date => (DateRanges.Parse(date), true))
                .Concat(stored.On.Select(static date => (DateRanges.Parse(date), false))).ToDictionary(),
            stored.Through is { } text ? DateRanges.Parse(text) : null);
        var weekdays = cli.Get(Weekdays)?.Split(',', StringSplitOptions.TrimEntries) ?? stored?.Weekdays;
        var days = kept.With(files, weekdays ?? CalendarJson.DefaultWeekdays, DateOf(cli, Through), cli.Terminal.Warn);
        if (days.IsEndInferred)
            cli.Terminal.Note($"By its dates, the calendar ends on {days.Through:O}. For another end, give --through.");
        return new JsonObject
        {
            ["name"] = cli.Get(Name),
            ["weekdays"] = weekdays is null ? null : ArrayOf(weekdays),
            ["off"] = ArrayOf(days.Off),
            ["on"] = ArrayOf(days.On),
            ["through"] = days.Through is { } end ? CalendarJson.TextOf(end) : null,
        };
    }

    private static Task<ApiReply<CalendarResponse>> SetAsync(Invocation cli, JsonObject request, bool isDryRun)
    {
        request["dry_run"] = isDryRun;
        return cli.Api.SendAsync<CalendarResponse>(ApiRequest.Post("setCalendar", request, isRepeatable: true));
    }

    private static ApplyChange ChangeOf(CalendarResponse? stored, CalendarResponse next)
    {
        var before = FieldsOf(stored).Except(FieldsOf(next)).ToDictionary(static field => field.Name, JsonOf);
        var after = FieldsOf(next).Except(FieldsOf(stored)).ToDictionary(static field => field.Name, JsonOf);
        return new ApplyChange
        {
            Kind = "calendar",
            Name = next.Name,
            Action = stored is null ? "create" : "update",
            Fields = [.. after.Keys.Union(before.Keys)],
            Before = before,
            After = after,
            Effect = next.Effect,
        };

        static RawJson JsonOf((string Name, string Json) field) => new(Encoding.UTF8.GetBytes(field.Json));
    }

    private static IEnumerable<(string Name, string Json)> FieldsOf(CalendarResponse? calendar)
    {
        if (calendar is null)
            yield break;
        yield return ("weekdays", ArrayOf(calendar.Weekdays).ToJsonString());
        yield return ("off", ArrayOf(calendar.Off).ToJsonString());
        yield return ("on", ArrayOf(calendar.On).ToJsonString());
        if (calendar.Through is { } through)
            yield return ("through", FileValue.Quote(through));
    }

    private static JsonArray ArrayOf(IEnumerable<string> texts) =>
        new([.. texts.Select(static text => (JsonNode)text)]);
}
