using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using XCron.Daemon.Cli.Apply;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Schedules;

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
        WarnOfGaps(cli, result.Data);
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

    /// <summary>
    /// Returns the files in the order in which they are merged, where a later file wins. The years of holiday-cn are
    /// sorted, because the file of 2027 can change days of December 2026. Lists and tables come last.
    /// </summary>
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
            if (bytes.Length > DaysFile.MaxBytes)
                throw CommandException.Usage($"{path}: is too large; must have at most {DaysFile.MaxBytes >> 20} MiB");
            byte[] mended = [.. bytes];
            IcsComponent.MendFolds(mended);
            var text = TextFile.Decode(path, Utf8.IsValid(mended) ? mended : bytes, legacy);
            read.Add((path, new DaysFile(text, from, through)));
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

        // Listed spans the dates of a file before --from and --through have cut them, and Days has those that are left.
        if (files.TrueForAll(static file => file is { Days.Count: 0, Listed: not null }))
            throw CommandException.Usage("--from and --through leave no dates; nothing was changed");
        return
        [
            .. files.OrderBy(static file => (file.Format, file.Format == DaysFormat.HolidayCn ? file.Through : null)),
        ];
    }

    private static void ReportProblems(Invocation cli, List<(string Path, DaysFile File)> read)
    {
        List<string> errors = [];
        foreach (var (path, file) in read)
        {
            errors.AddRange(file.Errors.OrderBy(static error => error.Line).Select(error => error.In(path)));
            foreach (var warning in file.Warnings)
                cli.Terminal.Warn(warning.Line == 0 ? $"{path} {warning.Message}" : warning.In(path));
        }

        if (errors.Count > 0)
            throw FileProblem.Report(cli.Terminal, errors);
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
        var kept = cli.Get(Replace) ? null : stored;

        // For each listed date: true for a day off, and false for an extra working day.
        var isOff = (kept?.Off ?? []).Select(static date => (date, true))
            .Concat((kept?.On ?? []).Select(static date => (date, false))).ToDictionary();
        DateOnly[] keptDates = [.. isOff.Keys.Select(DateRanges.Parse)];
        var weekdays = cli.Get(Weekdays)?.Split(',', StringSplitOptions.TrimEntries) ?? stored?.Weekdays;
        var usual = (weekdays ?? CalendarJson.DefaultWeekdays)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var file in files)
        {
            foreach (var (date, off) in file.Days)
            {
                // A calendar lists only exceptions, so a working Monday or a free Sunday of a table needs no entry.
                var isUsuallyOff = !usual.Contains(date.ToString("ddd", CultureInfo.InvariantCulture));
                if (file.HasUsualDays && off == isUsuallyOff)
                    isOff.Remove(CalendarJson.TextOf(date));
                else
                    isOff[CalendarJson.TextOf(date)] = off;
            }
        }

        CheckYears([.. isOff.Keys.Select(DateRanges.Parse).Order()], keptDates);
        DateOnly? keptEnd = kept?.Through is { } text ? DateRanges.Parse(text) : null;
        var through = new CalendarEnd(files, keptDates, keptEnd, cli.Terminal).Decide(DateOf(cli, Through));
        return new JsonObject
        {
            ["name"] = cli.Get(Name),
            ["weekdays"] = weekdays is null ? null : ArrayOf(weekdays),
            ["off"] = ArrayOf(isOff.Keys.Where(date => isOff[date])),
            ["on"] = ArrayOf(isOff.Keys.Where(date => !isOff[date])),
            ["through"] = through is { } end ? CalendarJson.TextOf(end) : null,
        };
    }

    /// <summary>A node refuses this too, but it does not know the options that help.</summary>
    private static void CheckYears(DateOnly[] dates, DateOnly[] keptDates)
    {
        if (dates is not [var first, .., var last] || last.Year - first.Year < WorkCalendar.MaxYears)
            return;
        throw CommandException.Usage(
            $"the dates go from {first:O} to {last:O}; must be within {WorkCalendar.MaxYears} calendar years, so cut "
            + "the files with --from and --through"
            + (keptDates.Contains(first) || keptDates.Contains(last) ? ", or drop the old dates with --replace" : ""));
    }

    private static Task<ApiReply<CalendarResponse>> SetAsync(Invocation cli, JsonObject request, bool isDryRun)
    {
        request["dry_run"] = isDryRun;
        return cli.Api.SendAsync<CalendarResponse>(ApiRequest.Post("setCalendar", request, isRepeatable: true));
    }

    /// <summary>A forgotten file would make every holiday of its year a working day.</summary>
    private static void WarnOfGaps(Invocation cli, CalendarResponse calendar)
    {
        int[] years = [.. calendar.Off.Select(static date => DateRanges.Parse(date).Year).Distinct().Order()];
        foreach (var (year, next) in years.Zip(years.Skip(1)).Where(static pair => pair.Second > pair.First + 1))
            cli.Terminal.Warn($"the calendar has no days off between {year} and {next}; is a file missing?");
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
