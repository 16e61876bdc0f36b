namespace XCron.Daemon.Tests.Manual;

/// <summary>
/// Several calls share the record of their response, and each fills only a part of it. The reference leaves out the
/// other fields, and <c>AnswerSchemas</c> fails a test whose response has one.
/// </summary>
internal static class UnusedFields
{
    private static readonly string[] OnlyOfRetry =
        ["repair", "owed", "settled", "forgotten", "dismissed", "started", "remaining", "left_out"];

    private static readonly string[] OfRetry = [.. OnlyOfRetry, "scheduled_time", "plan", "preview"];
    private static readonly string[] OfResume = ["missed", "runs_now"];
    private static readonly string[] OfDryRun = ["dry_run", "changes", "next_runs"];
    private static readonly string[] OfListedRuns = ["repair", "caution", "outstanding_since", "cause"];

    private static readonly string[] OfTask =
    [
        .. from run in (string[])["last_run", "open_failure", "current_run"]
           from name in OfListedRuns
           select $"{run}.{name}",
    ];

    /// <summary>The paths within data, such as "changes.effect", that this call never returns.</summary>
    public static string[] Of(string call) => call switch
    {
        "createTask" => ["changes.effect"],
        "updateTask" => [.. OfRetry, .. OfResume, "existing", "changes.effect"],
        "deleteTask" => [.. OfRetry, .. OfResume, "existing", "changes.effect", "next_runs"],
        "pauseTask" => [.. OfRetry, .. OfResume, .. OfDryRun, "existing"],
        "resumeTask" => [.. OfRetry, .. OfDryRun, "existing"],
        "runTask" => [.. OnlyOfRetry, .. OfResume, .. OfDryRun],
        "retryRun" => [.. OfResume, .. OfDryRun],
        "cancelRun" => [.. OfRetry, .. OfResume, .. OfDryRun, "warnings"],
        "queryTask" => OfTask,
        "listTasks" => [.. OfTask.Select(static path => $"tasks.{path}")],
        "listRuns" => [.. OfListedRuns.Select(static name => $"runs.earlier_attempts.{name}")],
        "setQueue" => ["expected_end", "retrying"],
        "listQueues" => ["queues.warnings"],
        "listCalendars" => ["calendars.effect", "calendars.warnings"],
        _ => [],
    };
}
