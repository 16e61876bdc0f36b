using System.CommandLine;
using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Cli.Commands;

/// <summary>
/// Reads the times of a command that names one task. A date without a time means that day in the task's zone. A
/// one-time task has no zone, so there it is the day of this machine.
/// </summary>
/// <param name="first">The first task of the chain. Null if it has no zone.</param>
/// <param name="zone">Its zone. Null for the zone of this machine.</param>
/// <param name="hasDate">Whether an option has a date without a time.</param>
internal sealed class TaskDates(Invocation cli, TaskResponse? first, Zone? zone, bool hasDate = false)
{
    private const int MaxDepth = 200;
    private const int MaxRuns = 100;

    /// <param name="task">Null if the command names none, or if it is gone.</param>
    /// <param name="options">The options that can have a date.</param>
    public static async Task<TaskDates> OfAsync(Invocation cli, TaskResponse? task, params Option<string>[] options)
    {
        var first = task is null ? null : await FindFirstAsync(cli.Api, task);
        if (first is not { IsPeriodic: true } || first.Text("timezone") is not { } name)
            return OfThisMachine(cli, options);

        var hasDate = Array.Exists(options, option => IsDate(cli, option));
        if (ZoneCatalog.TryFind(name, out var zone))
            return new(cli, first, zone, hasDate);
        if (hasDate)
            throw CommandException.Usage($"this machine does not know the zone {name}; give a time with its offset");
        return new(cli, null, null);
    }

    /// <summary>For a command without one task's zone. If an option has a date, a note names the zone.</summary>
    public static TaskDates OfThisMachine(Invocation cli, params Option<string>[] options)
    {
        if (Array.Exists(options, option => IsDate(cli, option)) && cli.Times.Problem is null)
        {
            cli.Terminal.Note(
                $"Dates are days in the zone of this machine, {cli.Times.ZoneName}. The variable TZ chooses another.");
        }

        return new(cli, null, null);
    }

    /// <summary>For lists, which also show tasks that are gone.</summary>
    public static async Task<TaskDates> OfNameAsync(Invocation cli, string? text, params Option<string>[] options) =>
        await OfAsync(cli, text is null ? null : (await cli.Api.FindIfAnyAsync(text))?.Data, options);

    public static async Task<TaskResponse> FindFirstAsync(ApiClient api, TaskResponse task)
    {
        for (var depth = 0; depth < MaxDepth && await api.FindByIdAsync(task.Predecessor ?? "") is { } up; depth++)
            task = up.Data;
        return task;
    }

    /// <inheritdoc cref="TimeArgument.GetTime"/>
    public Moment? GetTime(Option<string> option) =>
        DayOf(option) is { } day ? new Moment(zone!.StartOf(day)) : cli.GetTime(option);

    /// <inheritdoc cref="TimeArgument.GetEnd"/>
    public Moment? GetEnd(Option<string> option, bool isIncluded = false) =>
        DayOf(option) is { } day ? new Moment(zone!.EndOf(day) + (isIncluded ? 0 : 1)) : cli.GetEnd(option, isIncluded);

    /// <summary>
    /// For --at. A date means the run of that day. If the schedule has several runs on that day, it means 00:00.
    /// </summary>
    public async Task<Moment?> GetRunAsync(Option<string> option, TaskResponse task)
    {
        if (DayOf(option) is not { } day)
            return cli.GetTime(option);

        var start = new Moment(zone!.StartOf(day));
        var endMs = zone.EndOf(day);
        var due = await NextDueAsync(first!, start.UnixMs - 1);
        var hasDueTime = due?.UnixMs <= endMs;
        var hasSecondDueTime = hasDueTime && (await NextDueAsync(first!, due!.Value.UnixMs))?.UnixMs <= endMs;
        if (hasSecondDueTime)
            return start;

        // The schedule may have had another hour on that day, so a listed run wins over the computed time. Runs that
        // were started for "now" are not meant, and are recognized by the milliseconds in their time. Nor is a row that
        // stands for several skipped times (Missed).
        (string, string?)[] query =
            [("task_id", task.TaskId), ("since", UnixTime.Format(start.UnixMs)), ("until", UnixTime.Format(endMs))];
        var rows = await cli.Api.ListRuns(query, MaxRuns).ReadAsync().Select(static row => row.Data)
            .Where(row => row is { OwnBody: false, Missed: <= 1 } && row.ScheduledTime.UnixMs % 1000 == 0)
            .ToListAsync(cli.Interrupt);

        // Prefer a run that needs a repair, and then one with a caution against its retry.
        var meant = rows.Find(static row => row.NeedsRepair)
            ?? rows.Find(static row => row.Caution is not null)
            ?? rows.FirstOrDefault();
        return meant?.ScheduledTime ?? (hasDueTime ? due : start);
    }

    /// <summary>Call this after all times are read. From then on, times are shown in the task's zone.</summary>
    public void ShowInZone()
    {
        if (zone is not null)
            cli.ShowTimesIn(zone, hasDate);
    }

    private static bool IsDate(Invocation cli, Option<string> option) =>
        TimeArgument.DateOf(cli.Get(option), cli.Times) is { Year: > 1970 and < 9999 };

    private DateOnly? DayOf(Option<string> option) =>
        zone is not null && IsDate(cli, option) ? TimeArgument.DateOf(cli.Get(option), new(cli.Time, zone)) : null;

    /// <summary>Null if the due times do not follow from the clock alone, as for intervals.</summary>
    private async Task<Moment?> NextDueAsync(TaskResponse task, long afterMs)
    {
        string[] relative = ["@every", "@delay", "@after", "@manual", "rate("];
        if (!task.IsPeriodic || relative.Any(word => task.Format.Contains(word, StringComparison.OrdinalIgnoreCase)))
            return null;

        var days = task.Options.GetValueOrDefault("working_days")?.Parse();
        try
        {
            var preview = await cli.Api.SendAsync<PreviewResponse>(ApiRequest.Get(
                "previewSchedule",
                ("format", task.Format),
                ("timezone", task.Text("timezone")),
                ("calendar", task.Text("calendar")),
                ("day_off", days is null ? task.Text("day_off") : null),
                ("working_days", days is { } list ? string.Join(',', list.EnumerateArray()) : null),
                ("after", UnixTime.Format(afterMs)),
                ("count", "1")));
            return preview.Data.Times.First();
        }
        catch (ApiException error) when (error.Code == ApiCode.BadExpression)
        {
            // The schedule has ended, or only old tasks may have it.
            return null;
        }
    }
}
