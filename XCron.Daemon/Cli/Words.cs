using System.Globalization;
using System.Text.Json;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli;

/// <summary>How the commands show tasks and runs.</summary>
internal static class Words
{
    /// <summary>Users type names, so a table cuts only very long ones.</summary>
    public const int NameCells = 34;

    public const string ForgottenBodyAdvice =
        "\"xcron changes TASK\" may still show the body. \"xcron run TASK\" takes it with --body or --text.";

    /// <summary>Stands in an empty cell, so that the columns of a table can be counted.</summary>
    public static Styled Nothing => Styled.Dim("-");

    extension(TaskResponse task)
    {
        /// <summary>Its name, or else its id.</summary>
        public string Label => task.Text("name") ?? task.TaskId;

        public bool IsPeriodic => task.Type == 1;

        public bool IsInOrder => task.Options.GetValueOrDefault("in_order")?.Parse().ValueKind == JsonValueKind.True;

        /// <summary>Whether it has retry.for, which limits its retries by time and not by number.</summary>
        public bool RetriesForTime => task.Options["retry"].Parse().TryGetProperty("for", out _);

        /// <summary>Its state for people.</summary>
        public string StateWord =>
            task is { NextAttemptTime: not null, State: not "paused" } ? TaskWords.Retrying : task.State;

        public bool IsManual => task.Format.Trim().Equals("@manual", StringComparison.OrdinalIgnoreCase);

        public IEnumerable<string> Needs => task.Options.TryGetValue("needs", out var needs)
            ? needs.Parse().EnumerateArray().Select(static name => name.GetString()!)
            : [];

        /// <summary>The value of an option that is a string, or null.</summary>
        public string? Text(string option) =>
            task.Options.GetValueOrDefault(option)?.Parse() is { ValueKind: JsonValueKind.String } value
                ? value.GetString()
                : null;
    }

    extension(RunResponse run)
    {
        public bool IsOpen => run.Status is "running" or "waiting" or "due";

        public bool NeedsRepair => run.Repair is RepairWords.Retry or RepairWords.MakeUp;

        /// <summary>Its status for people.</summary>
        public string StatusWord => run.NextAttemptTime is null ? OfStatus(run.Status) : TaskWords.Retrying;

        /// <summary>A dismissed run is no longer a problem, so it has no colour.</summary>
        public Styled Outcome => run.Dismissed ? Styled.Dim($"{run.StatusWord}, dismissed") : Status(run.StatusWord);

        /// <summary>How long its last attempt took, or null if it has not ended.</summary>
        public string? Took => run is { StartTime: { } start, EndTime: { } end }
            ? LocalTimes.Duration(TimeSpan.FromMilliseconds(end.UnixMs - start.UnixMs))
            : null;

        /// <summary>
        /// For an outstanding time: its cause, and what the service may have done, such as "work in_doubt". A cause
        /// that only repeats the status is left out.
        /// </summary>
        public string Why => run.Cause is null ? "" : Join(
            "; ", run.Cause == run.Status || run.Cause == run.StatusWord ? null : run.Cause,
            run.Work is null ? null : $"work {run.Work}");

        /// <summary>
        /// What the worker reported, and why the run or its previous attempt failed. The worker's message is left out
        /// if the error already contains it.
        /// </summary>
        public string Detail => Join(
            " ",
            run.IsOpen && run.Progress is { } progress ? Percent(progress) : null,
            run.Error is not null && run.Message is { } said && run.Error.Contains(said, StringComparison.Ordinal)
                ? run.Error
                : Join("; ", run.Error, run.Message),
            run.Warning?.English,
            run.Attempt > 1 ? $"(attempt {run.Attempt})" : null,
            run.At);

        /// <summary>Where the attempt with the error went.</summary>
        public string? At => run is { Error: not null, Address: { } address } ? $"(at {address})" : null;
    }

    /// <summary>The word that people read for a status of the API. The console has the same words.</summary>
    public static string OfStatus(string status) => status switch
    {
        "ok" => TaskWords.Succeeded,
        "unsettled" => "unresolved",
        _ => status,
    };

    /// <summary>The word for the state of a task or the status of a run, in its colour.</summary>
    public static Styled Status(string? status) => status switch
    {
        null => Nothing,
        TaskWords.Succeeded or "completed" => Styled.Green(status),
        "failed" => Styled.Red(status),
        "paused" or "waiting" or TaskWords.Retrying or "skipped" or "cancelled" or "expired" => Styled.Yellow(status),
        _ => status,
    };

    /// <summary>A time in a table that names its zone. It is short, except in a pipe or a task's zone.</summary>
    public static Styled Cell(this Invocation cli, Moment? moment)
    {
        if (moment is not { } time)
            return Nothing;
        if (cli.Times.IsOfTask)
            return cli.Times.WithOffset(time);
        return cli.Terminal.Width is null ? cli.Times.WithoutZone(time) : cli.Times.Short(time);
    }

    /// <summary>Null unless the field of a task is a time in Unix seconds.</summary>
    public static string? TimeOfField(this Invocation cli, string path, JsonElement value) =>
        path is "start_at" or "end_at" && value.ValueKind == JsonValueKind.Number
            ? cli.Times.WithOffset(value.Deserialize(ResponseJson.TypeOf<Moment>()))
            : null;

    /// <summary>When the next attempt comes. One whose time has passed waits for its service or its queue.</summary>
    public static string? NextAttempt(this Invocation cli, Moment? moment, Func<Moment, string> format)
    {
        if (moment is not { } time)
            return null;
        return time.UnixMs > cli.Times.Now.UnixMs ? format(time) : "when its turn comes";
    }

    public static string NameOf(this Invocation cli, TaskTime time) =>
        $"{time.Name ?? time.TaskId ?? "another task"} for {cli.Times.WithOffset(time.ScheduledTime)}";

    /// <summary>What follows the name of a run that is sent again.</summary>
    /// <summary>The key or the address, which the node knows, and the user, which the client claims.</summary>
    public static string Who(string? by, string? user) => user is null ? by ?? "" : $"{by} (claims {user})";

    /// <summary>Such as "1 task" or "2,000 tasks".</summary>
    public static string Count(long count, string noun) => $"{Number(count)} {noun}{(count == 1 ? "" : "s")}";

    public static string Number(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Leaves out the parts that are null or empty.</summary>
    public static string Join(string separator, params IEnumerable<string?> parts) =>
        string.Join(separator, parts.Where(part => !string.IsNullOrEmpty(part)));

    private static string Percent(double fraction) => $"{(int)Math.Round(fraction * 100)}%";
}
