namespace XCron.Daemon.Tests.Manual;

/// <summary>The calls that share a page of the reference.</summary>
internal sealed record Subject(string Page, string Title, params string[] Calls)
{
    public static IReadOnlyList<Subject> All { get; } =
    [
        new(
            "tasks.md", "Creating and changing tasks",
            "createTask", "createTasks", "updateTask", "deleteTask", "pauseTask", "resumeTask", "runTask"),
        new("queries.md", "Looking up tasks and runs", "queryTask", "listTasks", "listRuns"),
        new("bulk.md", "Changing many tasks", "changeTasks", "queryProgress", "apply"),
        new(
            "runs.md", "Reports and repairs",
            "reportRun", "cancelRun", "retryRun", "dismissRun", "runFailed", "backfill"),
        new(
            "queues.md", "Queues and calendars",
            "setQueue", "deleteQueue", "listQueues", "setCalendar", "readHolidays", "deleteCalendar", "listCalendars"),
        new(
            "overviews.md", "Past and coming runs",
            "listHistory", "listChanges", "listFamilies", "listUpcoming", "previewSchedule", "timeline"),
        new(
            "status.md", "Status and alerts",
            "status", "stats", "targets", "events", "testCallback", "listAlerts", "testAlert"),
        new(
            "cluster.md", "Cluster and backups",
            "cluster", "addPeer", "removePeer", "drainPeer", "transferLeader", "backup", "export", "import",
            "acceptLoss", "whoami", "v2.json"),
    ];
}
