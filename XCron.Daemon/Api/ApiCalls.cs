using XCron.Daemon.Api.Backups;
using XCron.Daemon.Api.Calendars;
using XCron.Daemon.Api.Definitions;
using XCron.Daemon.Api.Endpoints;
using XCron.Daemon.Api.Responses;
using XCron.Daemon.Api.Sets;

namespace XCron.Daemon.Api;

/// <summary>
/// All calls of the API with their path, role, fields and codes. This table is used for routing and for the OpenAPI
/// document.
/// </summary>
internal static class ApiCalls
{
    /// <summary>The codes that every call can return.</summary>
    public static readonly int[] CommonCodes =
    [
        ApiCode.Ok, ApiCode.BadRequest, ApiCode.NoSuchPath, ApiCode.NoKey, ApiCode.NotAllowed, ApiCode.Defect,
    ];

    private static readonly int[] WriteCodes =
        [ApiCode.TooLarge, ApiCode.NoLeader, ApiCode.Overloaded, ApiCode.DiskFull];

    private static readonly int[] TaskCodes =
    [
        ApiCode.BadTimestamp, ApiCode.PastTimestamp, ApiCode.BadUrl, ApiCode.TargetNotAllowed, ApiCode.BadExpression,
        ApiCode.UnknownTimezone, ApiCode.BadType, ApiCode.Conflict,
    ];

    private static readonly int[] ChangeCodes = [ApiCode.NoSuchTask, ApiCode.Conflict, .. WriteCodes];

    private static readonly int[] MemberCodes = [ApiCode.Conflict, ApiCode.TooLarge, ApiCode.NoLeader];

    public static readonly ApiCall CreateTask = new("/xcron/createTask", ApiRole.Write, "Creates a task.")
    {
        ServesPrefix = true,
        NeedsTime = true,
        Data = typeof(CreateResponse),
        Body = TaskFields.Task.Create,
        Codes = [.. TaskCodes, .. WriteCodes],
    };

    public static readonly ApiCall CreateTasks =
        new("/xcron/createTasks", ApiRole.Write, "Creates many tasks. Each has its own result in data.results.")
        {
            ServesPrefix = true,
            NeedsTime = true,
            Data = typeof(CreateManyResponse),
            Body = CreateTasksEndpoint.Fields,
            Codes = [.. TaskCodes, .. WriteCodes],
        };

    public static readonly ApiCall DeleteTask =
        new("/xcron/deleteTask", ApiRole.Write, "Deletes a task. No callback of the task starts after the response.")
        {
            ServesPrefix = true,
            Data = typeof(ChangeResponse),
            Body = TaskKeyBody.Fields,
            Codes = ChangeCodes,
        };

    public static readonly ApiCall UpdateTask =
        new("/xcron/updateTask", ApiRole.Write, "Changes the given fields of a task and keeps the others.")
        {
            ServesPrefix = true,
            NeedsTime = true,
            Data = typeof(ChangeResponse),
            Body = TaskFields.Task.Update,
            Codes = [ApiCode.NoSuchTask, .. TaskCodes, .. WriteCodes],
        };

    public static readonly ApiCall PauseTask =
        new("/xcron/pauseTask", ApiRole.Write, "Pauses a task: no new runs start until it is resumed.")
        {
            ServesPrefix = true,
            Data = typeof(ChangeResponse),
            Body = TaskKeyBody.Fields,
            Codes = ChangeCodes,
        };

    public static readonly ApiCall ResumeTask =
        new("/xcron/resumeTask", ApiRole.Write, "Ends a pause. Missed runs follow the misfire setting.")
        {
            ServesPrefix = true,
            NeedsTime = true,
            Data = typeof(ChangeResponse),
            Body = TaskKeyBody.Fields,
            Codes = ChangeCodes,
        };

    public static readonly ApiCall ChangeTasks =
        new("/xcron/changeTasks", ApiRole.Write, "Pauses, resumes or deletes all tasks that match the filters.")
        {
            ServesPrefix = true,
            NeedsTime = true,
            Data = typeof(ChangeTasksResponse),
            Body = ChangeTasksEndpoint.Fields,
            Codes = [ApiCode.BadType, ApiCode.Conflict, .. WriteCodes],
        };

    public static readonly ApiCall Apply =
        new("/xcron/apply", ApiRole.Write, "Makes a set of tasks what the request says. All or nothing.")
        {
            ServesPrefix = true,
            NeedsTime = true,
            Data = typeof(ApplyResponse),
            Body = ApplyRequest.Fields,
            Codes = [.. TaskCodes, .. WriteCodes],
        };

    public static readonly ApiCall RunTask =
        new("/xcron/runTask", ApiRole.Write, "Starts one extra run of a task. Its schedule does not change.")
        {
            ServesPrefix = true,
            NeedsTime = true,
            Data = typeof(ChangeResponse),
            Body = TaskKeyBody.RunFields,
            Codes = ChangeCodes,
        };

    public static readonly ApiCall RunFailed =
        new("/xcron/runFailed", ApiRole.Write, "Repeats failed runs, each with its own scheduled time.")
        {
            ServesPrefix = true,
            NeedsTime = true,
            Data = typeof(RunFailedResponse),
            Body = RunFailedEndpoint.Fields,
            Codes = WriteCodes,
        };

    public static readonly ApiCall ReportRun =
        new("/xcron/reportRun", ApiRole.None, "Reports on a long job. Its token is the only credential.")
        {
            NeedsTime = true,
            Data = typeof(ReportResponse),
            Body = ReportReader.Fields,
            Codes = ChangeCodes,
        };

    public static readonly ApiCall CancelRun =
        new("/xcron/cancelRun", ApiRole.Write, "Ends a run, with no further attempt and no alert.")
        {
            ServesPrefix = true,
            NeedsTime = true,
            Data = typeof(ChangeResponse),
            Body = CancelRunEndpoint.Fields,
            Codes = ChangeCodes,
        };

    public static readonly ApiCall SetQueue =
        new("/xcron/setQueue", ApiRole.Write, "Creates a queue, changes its limits, or pauses it.")
        {
            ServesPrefix = true,
            Data = typeof(QueueResponse),
            Body = SetQueueEndpoint.Fields,
            Codes = [ApiCode.Conflict, .. WriteCodes],
        };

    public static readonly ApiCall DeleteQueue =
        new("/xcron/deleteQueue", ApiRole.Write, "Deletes a queue that has no tasks.")
        {
            ServesPrefix = true,
            Data = typeof(DeleteQueueResponse),
            Body = NameBody.Fields,
            Codes = ChangeCodes,
        };

    public static readonly ApiCall ListQueues =
        new("/xcron/listQueues", ApiRole.Read, "Lists the queues with their limits and their runs.")
        {
            ServesPrefix = true,
            Data = typeof(QueueListResponse),
            Query = ListQueuesEndpoint.Parameters,
            Codes = [ApiCode.NoLeader],
        };

    public static readonly ApiCall SetCalendar =
        new("/xcron/setCalendar", ApiRole.Write, "Creates or replaces a calendar of working days.")
        {
            Data = typeof(CalendarResponse),
            Body = CalendarJson.Request,
            Codes = [ApiCode.Conflict, .. WriteCodes],
        };

    public static readonly ApiCall DeleteCalendar =
        new("/xcron/deleteCalendar", ApiRole.Write, "Deletes a calendar that has no tasks.")
        {
            Data = typeof(DeleteCalendarResponse),
            Body = NameBody.Fields,
            Codes = ChangeCodes,
        };

    public static readonly ApiCall ListCalendars =
        new("/xcron/listCalendars", ApiRole.Read, "Lists the calendars with their dates and their tasks.")
        {
            ServesPrefix = true,
            Data = typeof(CalendarListResponse),
            Query = ListCalendarsEndpoint.Parameters,
            Codes = [ApiCode.NoLeader],
        };

    public static readonly ApiCall QueryTask =
        new("/xcron/queryTask", ApiRole.Read, "Shows a task with every option, its state and its last run.")
        {
            ServesPrefix = true,
            Data = typeof(TaskResponse),
            Query = TaskQuery.Parameters,
            Codes = [ApiCode.NoSuchTask, ApiCode.NoLeader],
        };

    public static readonly ApiCall ListTasks =
        new("/xcron/listTasks", ApiRole.Read, "Searches and lists tasks, page by page.")
        {
            ServesPrefix = true,
            Data = typeof(TaskListResponse),
            Query = ListTasksEndpoint.Parameters,
            Codes = [ApiCode.BadType, ApiCode.NoLeader],
        };

    public static readonly ApiCall ListRuns =
        new("/xcron/listRuns", ApiRole.Read, "Lists the runs of one task, or the latest runs of all tasks.")
        {
            ServesPrefix = true,
            Data = typeof(RunListResponse),
            Query = ListRunsEndpoint.Parameters,
            Codes = [ApiCode.NoSuchTask, ApiCode.NoLeader],
        };

    public static readonly ApiCall PreviewSchedule =
        new("/xcron/previewSchedule", ApiRole.Read, "Shows when a cron expression runs next, and what it means.")
        {
            ServesPrefix = true,
            Data = typeof(PreviewResponse),
            Query = PreviewScheduleEndpoint.Parameters,
            Codes = [ApiCode.BadExpression, ApiCode.UnknownTimezone, ApiCode.NoLeader],
        };

    public static readonly ApiCall Export =
        new("/xcron/export", ApiRole.Write, "Exports all tasks as of one moment, one JSON object per line.")
        {
            ServesPrefix = true,
            Query = ExportEndpoint.Parameters,
            Lines = TaskLineKind.Instance.Fields,
            Codes = [ApiCode.NoLeader, ApiCode.Overloaded],
        };

    public static readonly ApiCall Backup =
        new("/xcron/backup", ApiRole.Write, "Writes everything that users stored, as of one moment, as JSON Lines.")
        {
            Query = ExportEndpoint.Parameters,
            Lines = BackupFormat.Fields,
            Codes = [ApiCode.NoLeader, ApiCode.Overloaded],
        };

    public static readonly ApiCall Import =
        new("/xcron/import", ApiRole.Admin, "Restores a backup or an export. It can safely be repeated.")
        {
            NeedsTime = true,
            Data = typeof(ImportResponse),
            Query = ImportEndpoint.Parameters,
            Body = BackupFormat.Fields,
            TakesLines = true,
            Codes = [.. TaskCodes, .. WriteCodes],
        };

    public static readonly ApiCall OpenApi =
        new("/openapi/v1.json", ApiRole.None, "This document.") { AnswersBare = true };

    public static readonly ApiCall Cluster =
        new("/xcron/cluster", ApiRole.Read, "Shows the cluster as this node sees it.")
        {
            Data = typeof(ClusterResponse),
        };

    public static readonly ApiCall AddPeer =
        new("/xcron/addPeer", ApiRole.Admin, "Adds a node. It becomes a voting member when it has caught up.")
        {
            Data = typeof(MemberChangeResponse),
            Body = MemberEndpoint.Fields,
            Codes = MemberCodes,
        };

    public static readonly ApiCall RemovePeer =
        new("/xcron/removePeer", ApiRole.Admin, "Removes a member. The others take over its tasks.")
        {
            Data = typeof(MemberChangeResponse),
            Body = MemberEndpoint.Fields,
            Codes = MemberCodes,
        };

    public static readonly ApiCall TransferLeader =
        new("/xcron/transferLeader", ApiRole.Admin, "Makes a member the leader.")
        {
            Data = typeof(MemberChangeResponse),
            Body = MemberEndpoint.Fields,
            Codes = MemberCodes,
        };

    public static readonly ApiCall Stats =
        new("/xcron/stats", ApiRole.Read, "Shows how many tasks and runs there are, and their rates.")
        {
            Data = typeof(StatsResponse),
            Query = StatsEndpoint.Parameters,
            Codes = [ApiCode.NoLeader],
        };

    public static readonly ApiCall Timeline =
        new("/xcron/timeline", ApiRole.Read, "Counts past runs by outcome, and future runs, in steps of time.")
        {
            Data = typeof(TimelineResponse),
            Query = TimelineEndpoint.Parameters,
        };

    public static readonly ApiCall Targets =
        new("/xcron/targets", ApiRole.Read, "Shows how the recently called services respond, slowest first.")
        {
            Data = typeof(TargetListResponse),
        };

    public static readonly ApiCall Events =
        new("/xcron/events", ApiRole.Read, "Streams changes as server-sent events.")
        {
            ServesPrefix = true,
            Query = EventsEndpoint.Parameters,
            AnswersEvents = true,
            Codes = [ApiCode.BadType, ApiCode.Overloaded],
        };

    public static readonly ApiCall TestCallback =
        new("/xcron/testCallback", ApiRole.Write, "Sends a callback once, immediately, and returns the response.")
        {
            ServesPrefix = true,
            Data = typeof(CallbackTestResponse),
            Body = TestCallbackEndpoint.Fields,
            Codes = [ApiCode.BadUrl, ApiCode.TargetNotAllowed, ApiCode.TooLarge, ApiCode.Overloaded],
        };

    public static readonly ApiCall ListAlerts =
        new("/xcron/listAlerts", ApiRole.Read, "Shows the alert addresses, current incidents and last messages.")
        {
            Data = typeof(AlertListResponse),
            Query = ListAlertsEndpoint.Parameters,
            Codes = [ApiCode.NoLeader],
        };

    public static readonly ApiCall TestAlert =
        new("/xcron/testAlert", ApiRole.Write, "Sends a test message to the addresses in [alerts] to.")
        {
            Data = typeof(AlertTestResponse),
            Body = TestAlertEndpoint.Fields,
            Codes = [ApiCode.Conflict, ApiCode.TooLarge, ApiCode.Overloaded],
        };

    public static readonly ApiCall WhoAmI =
        new("/xcron/whoami", ApiRole.Read, "Shows the role and the prefix of your API key.")
        {
            ServesPrefix = true,
            Data = typeof(WhoAmIResponse),
        };
}

/// <summary>A call of the API. Used for routing, the check of keys, and the OpenAPI document.</summary>
/// <param name="Path">The whole path.</param>
/// <param name="Role">The role that an API key needs, if keys are configured.</param>
/// <param name="Summary">What the call does, in one sentence.</param>
internal sealed record ApiCall(string Path, ApiRole Role, string Summary)
{
    /// <summary>
    /// Whether a key with a prefix can make the call, on the services of <see cref="Teams.PrefixGuard"/>. If not, the
    /// call counts as one about the whole cluster, and such a key gets 1061.
    /// </summary>
    public bool ServesPrefix { get; init; }

    public FieldTable Query { get; init; } = FieldTable.Empty;

    /// <summary>The fields of the JSON body, or null.</summary>
    public FieldTable? Body { get; init; }

    /// <summary>The record of the data in a successful response. Null if the response has another format.</summary>
    public Type? Data { get; init; }

    /// <summary>Whether the body has one such object per line, without a limit for the whole body.</summary>
    public bool TakesLines { get; init; }

    /// <summary>The fields of a line, if the response has one object per line.</summary>
    public FieldTable? Lines { get; init; }

    /// <summary>Whether the response is a stream of server-sent events.</summary>
    public bool AnswersEvents { get; init; }

    /// <summary>Whether the response is another JSON object.</summary>
    public bool AnswersBare { get; init; }

    /// <summary>Whether the call computes times of runs from the current time.</summary>
    public bool NeedsTime { get; init; }

    /// <summary>The codes that the call can return in addition to the common ones.</summary>
    public IReadOnlyList<int> Codes { get; init; } = [];
}

/// <summary>The role of an API key. Each role includes the rights of the previous one.</summary>
internal enum ApiRole
{
    /// <summary>Needs no key.</summary>
    None = 0,

    Read = 1,

    Write = 2,

    Admin = 3,
}

/// <summary>One call of the API.</summary>
internal interface IApiEndpoint
{
    /// <summary>The HTTP method of the call.</summary>
    string Method { get; }

    ValueTask HandleAsync(HttpContext context, Guid requestId);
}
