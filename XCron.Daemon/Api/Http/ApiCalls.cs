using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Apply;
using XCron.Daemon.Api.Operations.Backup;
using XCron.Daemon.Api.Operations.Calendars;
using XCron.Daemon.Api.Operations.Changes;
using XCron.Daemon.Api.Operations.Cluster;
using XCron.Daemon.Api.Operations.Overview;
using XCron.Daemon.Api.Operations.Queues;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Api.Operations.Teams;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning.Proposals;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Declares each call of the API once: its path, role, request, operation and codes. Routing and the OpenAPI document
/// follow from these declarations.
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

    // Static fields are initialized in the order of the file, so this must precede the calls.
    private static readonly List<ApiCall> Declared = [];

    public static readonly ApiCall CreateTask = Declare(
        new("/xcron/createTask", ApiRole.Write, "Creates a task.")
        {
            Binding = new CallBinding(
                HttpMethods.Post,
                static (scope, _) => new CreateTaskEndpoint(
                    scope.State, scope.Settings, scope.Budget, scope.Warnings, scope.Validator, scope.Authors,
                    isAudited: scope.Parts.Observers.Audit is not null))
            {
                Body = TaskFields.Task.Create,
                Data = typeof(CreateResponse),
            },
            ServesPrefix = true,
            NeedsTime = true,
            Codes = [.. TaskCodes, .. WriteCodes],
        });

    public static readonly ApiCall CreateTasks = Declare(
        new("/xcron/createTasks", ApiRole.Write, "Creates many tasks. Each has its own result in data.results.")
        {
            Binding = Pipeline.Post(
                CreateTasksOperation.Fields,
                static scope => new CreateTasksOperation(
                    scope.State, scope.Settings, scope.Budget, scope.Warnings, scope.Validator)),
            ServesPrefix = true,
            NeedsTime = true,
            Codes = [.. TaskCodes, .. WriteCodes],
        });

    public static readonly ApiCall UpdateTask = Declare(
        new("/xcron/updateTask", ApiRole.Write, "Changes the given fields of a task and keeps the others.")
        {
            Binding = Pipeline.Post(
                TaskFields.Task.Update,
                static scope => new UpdateTaskOperation(scope.State, scope.Budget, scope.Warnings, scope.Validator)),
            ServesPrefix = true,
            NeedsTime = true,
            Codes = [ApiCode.NoSuchTask, .. TaskCodes, .. WriteCodes],
        });

    public static readonly ApiCall DeleteTask = Declare(
        new("/xcron/deleteTask", ApiRole.Write, "Deletes a task. No callback of the task starts after the response.")
        {
            Binding = Pipeline.Post(DeleteTaskOperation.Fields, static scope => new DeleteTaskOperation(scope.State)),
            ServesPrefix = true,
            Codes = ChangeCodes,
        });

    public static readonly ApiCall PauseTask = Declare(
        new("/xcron/pauseTask", ApiRole.Operate, "Pauses a task: no new runs start until it is resumed.")
        {
            Binding = Pipeline.Post(
                PauseTaskOperation.Fields, static scope => new PauseTaskOperation(scope.State, scope.Budget)),
            ServesPrefix = true,
            Codes = ChangeCodes,
            UsesTime = true,
        });

    public static readonly ApiCall ResumeTask = Declare(
        new("/xcron/resumeTask", ApiRole.Operate, "Ends a pause. Missed runs follow the misfire setting.")
        {
            Binding = Pipeline.Post(
                ResumeTaskOperation.Fields, static scope => new ResumeTaskOperation(scope.State, scope.Settings)),
            ServesPrefix = true,
            NeedsTime = true,
            Codes = ChangeCodes,
        });

    public static readonly ApiCall ChangeTasks = Declare(
        new("/xcron/changeTasks", ApiRole.Operate, "Pauses, resumes or deletes tasks, or repairs their runs.")
        {
            Binding = Pipeline.Post(
                ChangeTasksOperation.Fields,
                static scope => new ChangeTasksOperation(scope.State, scope.Settings, scope.Budget, scope.LongCalls)),
            IsBulk = true,
            ServesPrefix = true,
            NeedsTime = true,
            Codes = [ApiCode.BadType, ApiCode.Conflict, .. WriteCodes],
        });

    public static readonly ApiCall QueryProgress = Declare(
        new("/xcron/queryProgress", ApiRole.Read, "Shows how far a call of changeTasks or runFailed has come.")
        {
            Binding = Pipeline.Get(
                QueryProgressOperation.Parameters, static scope => new QueryProgressOperation(scope.LongCalls)),
            ServesPrefix = true,
        });

    public static readonly ApiCall Apply = Declare(
        new("/xcron/apply", ApiRole.Write, "Makes a set of tasks what the request says. All or nothing.")
        {
            Binding = Pipeline.Post(
                ApplyRequest.Fields,
                static scope => new ApplyOperation(scope.State, scope.Settings, scope.Budget, scope.Warnings)),
            LetsReadersPlan = true,
            ServesPrefix = true,
            NeedsTime = true,
            Codes = [.. TaskCodes, .. WriteCodes],
        });

    public static readonly ApiCall RunTask = Declare(
        new("/xcron/runTask", ApiRole.Write, "Starts one extra run of a task. Its schedule does not change.")
        {
            Binding = Pipeline.Post(
                RunTaskOperation.Fields, static scope => new RunTaskOperation(scope.State, scope.Budget)),
            ServesPrefix = true,
            NeedsTime = true,
            Codes = ChangeCodes,
        });

    public static readonly ApiCall RetryRun = Declare(
        new("/xcron/retryRun", ApiRole.Operate, "Retries a run or sends a missed one, with its own run id.")
        {
            Binding = Pipeline.Post(
                RetryRunOperation.Fields,
                static scope => new RetryRunOperation(scope.State, scope.Settings, scope.Budget)),
            ServesPrefix = true,
            NeedsTime = true,
            Codes = ChangeCodes,
        });

    public static readonly ApiCall DismissRun = Declare(
        new("/xcron/dismissRun", ApiRole.Operate, "Says that scheduled times need no success any more.")
        {
            Binding = Pipeline.Post(
                DismissRunOperation.Fields, static scope => new DismissRunOperation(scope.State, scope.Settings)),
            ServesPrefix = true,
            NeedsTime = true,
            Codes = ChangeCodes,
        });

    public static readonly ApiCall Backfill = Declare(
        new("/xcron/backfill", ApiRole.Write, "Sends a range of past times through a task and its followers.")
        {
            Binding = Pipeline.Post(
                BackfillOperation.Fields,
                static scope => new BackfillOperation(scope.State, scope.Settings, scope.Budget)),
            ServesPrefix = true,
            NeedsTime = true,
            Codes = ChangeCodes,
        });

    public static readonly ApiCall RunFailed = Declare(
        new("/xcron/runFailed", ApiRole.Operate, "Repeats failed runs, each with its own scheduled time.")
        {
            Binding = Pipeline.Post(
                RunFilter.Fields,
                static scope => new RunFailedOperation(
                    scope.State, scope.Settings, scope.Budget, scope.Parts.Runs, scope.LongCalls)),
            IsBulk = true,
            ServesPrefix = true,
            NeedsTime = true,
            Codes = [ApiCode.Conflict, .. WriteCodes],
        });

    public static readonly ApiCall ReportRun = Declare(
        new("/xcron/reportRun", ApiRole.None, "Reports on a long job. Its token is the only credential.")
        {
            Binding = Pipeline.Post(
                ReportReader.Fields,
                static scope => new ReportRunOperation(
                    scope.State, scope.Settings, scope.Budget, scope.Reports, scope.Parts.Observers.NoteOutage)),
            NeedsTime = true,
            KeepsOldTime = true,
            Codes = ChangeCodes,
        });

    public static readonly ApiCall CancelRun = Declare(
        new("/xcron/cancelRun", ApiRole.Operate, "Ends a run, with no further attempt and no alert.")
        {
            Binding = Pipeline.Post(
                CancelRunOperation.Fields, static scope => new CancelRunOperation(scope.State, scope.Settings)),
            ServesPrefix = true,
            NeedsTime = true,
            Codes = ChangeCodes,
        });

    public static readonly ApiCall SetQueue = Declare(
        new("/xcron/setQueue", ApiRole.Operate, "Creates a queue, changes its limits, or pauses it.")
        {
            Binding = Pipeline.Post(
                QueueJson.Fields, static scope => new SetQueueOperation(scope.State, scope.Settings)),
            ServesPrefix = true,
            Codes = [ApiCode.Conflict, .. WriteCodes],
        });

    public static readonly ApiCall DeleteQueue = Declare(
        new("/xcron/deleteQueue", ApiRole.Write, "Deletes a queue that has no tasks.")
        {
            Binding = Pipeline.Post(NameBody.Fields, static scope => new DeleteQueueOperation(scope.State)),
            ServesPrefix = true,
            Codes = ChangeCodes,
        });

    public static readonly ApiCall ListQueues = Declare(
        new("/xcron/listQueues", ApiRole.Read, "Lists the queues with their limits and their runs.")
        {
            Binding = Pipeline.Get(
                ListQueuesOperation.Parameters,
                static scope => new ListQueuesOperation(scope.State, scope.Parts.Runs, scope.Settings)),
            ServesPrefix = true,
            Codes = [ApiCode.NoLeader],
        });

    public static readonly ApiCall SetCalendar = Declare(
        new("/xcron/setCalendar", ApiRole.Write, "Creates or replaces a calendar of working days.")
        {
            Binding = Pipeline.Post(
                CalendarJson.Request,
                static scope => new SetCalendarOperation(scope.State, scope.Settings, scope.Budget)),
            Codes = [ApiCode.Conflict, .. WriteCodes],
            UsesTime = true,
        });

    public static readonly ApiCall ReadHolidays = Declare(
        new("/xcron/readHolidays", ApiRole.Write, "Reads files of holidays for a calendar, and stores nothing.")
        {
            Binding = Pipeline.Post(
                HolidayRequest.Fields, static scope => new ReadHolidaysOperation(scope.LongCalls)),
            ChangesNoTask = true,
            Codes = [ApiCode.TooLarge],
        });

    public static readonly ApiCall DeleteCalendar = Declare(
        new("/xcron/deleteCalendar", ApiRole.Write, "Deletes a calendar that has no tasks.")
        {
            Binding = Pipeline.Post(NameBody.Fields, static scope => new DeleteCalendarOperation(scope.State)),
            Codes = ChangeCodes,
        });

    public static readonly ApiCall ListCalendars = Declare(
        new("/xcron/listCalendars", ApiRole.Read, "Lists the calendars with their dates and their tasks.")
        {
            Binding = Pipeline.Get(
                ListCalendarsOperation.Parameters, static scope => new ListCalendarsOperation(scope.State)),
            ServesPrefix = true,
            Codes = [ApiCode.NoLeader],
        });

    public static readonly ApiCall QueryTask = Declare(
        new("/xcron/queryTask", ApiRole.Read, "Shows a task with every option, its state and its last run.")
        {
            Binding = Pipeline.Get(
                QueryTaskOperation.Parameters,
                static scope => new QueryTaskOperation(scope.State, scope.Parts.Cluster, scope.Settings)),
            ServesPrefix = true,
            Codes = [ApiCode.NoSuchTask, ApiCode.NoLeader],
        });

    public static readonly ApiCall ListTasks = Declare(
        new("/xcron/listTasks", ApiRole.Read, "Searches and lists tasks, page by page.")
        {
            Binding = Pipeline.Get(
                ListTasksOperation.Parameters,
                static scope => new ListTasksOperation(
                    scope.State, scope.Parts.Runs, scope.Parts.Cluster, scope.Settings, scope.Listings)),
            ServesPrefix = true,
            Codes = [ApiCode.BadType, ApiCode.NoLeader],
        });

    public static readonly ApiCall ListFamilies = Declare(
        new("/xcron/listFamilies", ApiRole.Read, "Counts one-time tasks whose names differ only in their ids.")
        {
            Binding = Pipeline.Get(
                ListFamiliesOperation.Parameters,
                static scope => new ListFamiliesOperation(scope.State)),
            ServesPrefix = true,
            Codes = [ApiCode.BadType, ApiCode.NoLeader],
        });

    public static readonly ApiCall ListUpcoming = Declare(
        new("/xcron/listUpcoming", ApiRole.Read, "Counts the coming runs of each periodic task and each family.")
        {
            Binding = Pipeline.Get(
                ListUpcomingOperation.Parameters,
                static scope => new ListUpcomingOperation(scope.State, scope.Parts.Settings)),
            ServesPrefix = true,
            Codes = [ApiCode.BadType, ApiCode.NoLeader],
            UsesTime = true,
        });

    public static readonly ApiCall ListRuns = Declare(
        new("/xcron/listRuns", ApiRole.Read, "Lists the runs of one task, or the latest runs of all tasks.")
        {
            Binding = Pipeline.Get(
                ListRunsOperation.Parameters,
                static scope => new ListRunsOperation(
                    scope.State, scope.Parts.Runs, scope.Coming, scope.Parts.Cluster, scope.Settings)),
            ServesPrefix = true,
            Codes = [ApiCode.BadType, ApiCode.NoSuchTask, ApiCode.NoLeader],
        });

    public static readonly ApiCall ListHistory = Declare(
        new("/xcron/listHistory", ApiRole.Read, "Lists past runs, deletes and dismissals, also of tasks that are gone.")
        {
            Binding = Pipeline.Get(
                ListHistoryOperation.Parameters,
                static scope => new ListHistoryOperation(scope.State, scope.Parts.PastRuns, scope.Parts.Cluster)),
            ServesPrefix = true,
            Codes = [ApiCode.BadType, ApiCode.NoLeader, ApiCode.Overloaded],
        });

    public static readonly ApiCall ListChanges = Declare(
        new("/xcron/listChanges", ApiRole.Read, "Lists what people did to periodic tasks, queues and calendars.")
        {
            Binding = Pipeline.Get(
                ListChangesOperation.Parameters, static scope => new ListChangesOperation(scope.State)),
            ServesPrefix = true,
            Codes = [ApiCode.NoLeader],
        });

    public static readonly ApiCall PreviewSchedule = Declare(
        new("/xcron/previewSchedule", ApiRole.Read, "Shows when a cron expression runs next, and what it means.")
        {
            Binding = Pipeline.Get(
                PreviewScheduleOperation.Parameters,
                static scope => new PreviewScheduleOperation(scope.State, scope.Settings)),
            ServesPrefix = true,
            Codes = [ApiCode.BadExpression, ApiCode.UnknownTimezone, ApiCode.NoLeader],
            UsesTime = true,
        });

    public static readonly ApiCall Export = Declare(
        new("/xcron/export", ApiRole.Write, "Exports all tasks as of one moment, one JSON object per line.")
        {
            Binding = Pipeline.Stream(
                HttpMethods.Get,
                ExportEndpoint.Parameters,
                static scope => new ExportEndpoint(
                    scope.State, scope.Settings, scope.Parts.Cluster, scope.Audit, isBackup: false)),
            ServesPrefix = true,
            Lines = TaskLineKind.Instance.Fields,
            Codes = [ApiCode.NoLeader, ApiCode.Overloaded],
        });

    public static readonly ApiCall Backup = Declare(
        new("/xcron/backup", ApiRole.Write, "Writes everything that users stored, as of one moment, as JSON Lines.")
        {
            Binding = Pipeline.Stream(
                HttpMethods.Get,
                ExportEndpoint.Parameters,
                static scope => new ExportEndpoint(
                    scope.State, scope.Settings, scope.Parts.Cluster, scope.Audit, isBackup: true)),
            Lines = BackupFormat.Fields,
            Codes = [ApiCode.NoLeader, ApiCode.Overloaded],
        });

    public static readonly ApiCall Import = Declare(
        new("/xcron/import", ApiRole.Admin, "Restores a backup or an export. It can safely be repeated.")
        {
            Binding = Pipeline.Stream(
                HttpMethods.Post,
                ImportEndpoint.Parameters,
                static scope => new ImportEndpoint(
                    scope.State, scope.Settings, scope.Budget, scope.Warnings, scope.Validator, scope.Authors)) with
            {
                Body = BackupFormat.Fields,
                Data = typeof(ImportResponse),
            },
            NeedsTime = true,
            TakesLines = true,
            Codes = [.. TaskCodes, .. WriteCodes],
        });

    public static readonly ApiCall Cluster = Declare(
        new("/xcron/cluster", ApiRole.Read, "Shows the cluster as this node sees it.")
        {
            Binding = Pipeline.Get(FieldTable.Empty, static scope => new ClusterOperation(scope.Parts.Cluster)),
        });

    public static readonly ApiCall AddPeer = Declare(
        new("/xcron/addPeer", ApiRole.Admin, "Adds a node. It becomes a voting member when it has caught up.")
        {
            Binding = Pipeline.Post(MemberOperation.Fields, static scope => scope.Members(MemberAction.Add)),
            Codes = MemberCodes,
        });

    public static readonly ApiCall RemovePeer = Declare(
        new("/xcron/removePeer", ApiRole.Admin, "Removes a member. The others take over its tasks.")
        {
            Binding = Pipeline.Post(MemberOperation.Fields, static scope => scope.Members(MemberAction.Remove)),
            Codes = MemberCodes,
        });

    public static readonly ApiCall DrainPeer = Declare(
        new("/xcron/drainPeer", ApiRole.Admin, "Moves the work of a member to the others, or gives it back.")
        {
            Binding = Pipeline.Post(
                DrainOperation.Fields, static scope => new DrainOperation(scope.State, scope.Parts.Cluster)),
            Codes = [.. MemberCodes, ApiCode.Overloaded, ApiCode.DiskFull],
        });

    public static readonly ApiCall AcceptLoss = Declare(
        new(
            "/xcron/acceptLoss",
            ApiRole.Admin,
            "Says that the tasks of a lost cluster are not needed. It deletes nothing.")
        {
            Binding = Pipeline.Post(
                AcceptLossOperation.Fields, static scope => new AcceptLossOperation(scope.State, scope.Parts.Cluster)),
            Codes = [.. MemberCodes, ApiCode.Overloaded, ApiCode.DiskFull],
        });

    public static readonly ApiCall TransferLeader = Declare(
        new("/xcron/transferLeader", ApiRole.Admin, "Makes a member the leader.")
        {
            Binding = Pipeline.Post(MemberOperation.Fields, static scope => scope.Members(MemberAction.TransferLeader)),
            Codes = MemberCodes,
        });

    public static readonly ApiCall Stats = Declare(
        new("/xcron/stats", ApiRole.Read, "Shows how many tasks and runs there are, and their rates.")
        {
            Binding = Pipeline.Get(StatsOperation.Parameters, static scope => scope.Stats),
            Codes = [ApiCode.NoLeader],
        });

    public static readonly ApiCall Status = Declare(
        new("/xcron/status", ApiRole.Read, "Lists all problems and notices. It also answers without a leader.")
        {
            Binding = Pipeline.Get(
                StatusOperation.Parameters,
                static scope => new StatusOperation(scope.State, scope.Parts.Problems, scope.Parts.Cluster)),
            ServesPrefix = true,
        });

    public static readonly ApiCall Events = Declare(
        new("/xcron/events", ApiRole.Read, "Streams changes as server-sent events.")
        {
            Binding = Pipeline.Stream(
                HttpMethods.Get,
                EventsEndpoint.Parameters,
                static scope => new EventsEndpoint(scope.Events, scope.State.Guard?.Prefix)),
            ServesPrefix = true,
            AnswersEvents = true,
            Codes = [ApiCode.BadType, ApiCode.Overloaded],
        });

    public static readonly ApiCall Timeline = Declare(
        new("/xcron/timeline", ApiRole.Read, "Counts past runs by outcome, and future runs, in steps of time.")
        {
            Binding = Pipeline.Get(
                TimelineOperation.Parameters,
                static scope => new TimelineOperation(scope.State, scope.Parts.Runs, scope.Coming)),
        });

    public static readonly ApiCall Targets = Declare(
        new("/xcron/targets", ApiRole.Read, "Shows how the recently called services respond, slowest first.")
        {
            Binding = Pipeline.Get(
                FieldTable.Empty, static scope => new TargetsOperation(scope.State, scope.Parts.Runs)),
        });

    public static readonly ApiCall TestCallback = Declare(
        new("/xcron/testCallback", ApiRole.Write, "Sends a callback once, immediately, and returns the response.")
        {
            Binding = Pipeline.Post(
                TestCallbackOperation.Fields,
                static scope => new TestCallbackOperation(scope.Parts.Sender, scope.Validator, scope.State.Guard)),
            ServesPrefix = true,
            ChangesNoTask = true,
            Codes = [ApiCode.BadUrl, ApiCode.TargetNotAllowed, ApiCode.TooLarge, ApiCode.Overloaded],
        });

    public static readonly ApiCall ListAlerts = Declare(
        new("/xcron/listAlerts", ApiRole.Read, "Shows the alert addresses, current incidents and last messages.")
        {
            Binding = Pipeline.Get(
                ListAlertsOperation.Parameters,
                static scope => new ListAlertsOperation(
                    scope.State, scope.Parts.Problems, scope.Parts.Sender, scope.Parts.Cluster)),
            Codes = [ApiCode.NoLeader],
        });

    public static readonly ApiCall TestAlert = Declare(
        new("/xcron/testAlert", ApiRole.Write, "Sends a test message to the addresses in [alerts] to.")
        {
            Binding = Pipeline.Post(
                TestAlertOperation.Fields,
                static scope => new TestAlertOperation(scope.Parts.Sender, scope.State.Guard?.Prefix)),
            ServesPrefix = true,
            Codes = [ApiCode.Conflict, ApiCode.TooLarge, ApiCode.Overloaded],
            ChangesNoTask = true,
        });

    public static readonly ApiCall WhoAmI = Declare(
        new("/xcron/whoami", ApiRole.Read, "Shows the name, the role and the prefix of your key or token.")
        {
            Binding = Pipeline.Get(
                FieldTable.Empty, static scope => new WhoAmIOperation(scope.State.Guard?.Prefix, scope.Parts.Cluster)),
            ServesPrefix = true,
        });

    public static readonly ApiCall OpenApi = Declare(
        new(
            "/openapi/v2.json", ApiRole.None,
            "This reference as OpenAPI, with the choices, ranges and forms of fields.")
        {
            Binding = Pipeline.Stream(
                HttpMethods.Get, FieldTable.Empty, static scope => new OpenApiEndpoint(scope.Settings.Version)),
            HasNoEnvelope = true,
        });

    /// <summary>In the order of their declarations, which is also their order in the OpenAPI document.</summary>
    public static IReadOnlyList<ApiCall> All => Declared;

    private static ApiCall Declare(ApiCall call)
    {
        Declared.Add(call);
        return call;
    }
}

/// <summary>A call of the API. Used for routing, the check of keys, and the OpenAPI document.</summary>
/// <param name="Path">The whole path.</param>
/// <param name="Role">The role that a key or token needs. An operation can ask more for some of its requests.</param>
/// <param name="Summary">What the call does, in one sentence.</param>
internal sealed record ApiCall(string Path, ApiRole Role, string Summary)
{
    /// <summary>
    /// Whether a key with a prefix can make the call, on a state with a <see cref="PrefixGuard"/>. If not, the
    /// call counts as one about the whole cluster, and such a key is refused as not allowed.
    /// </summary>
    public bool ServesPrefix { get; init; }

    /// <summary>
    /// Whether the role read may make a dry run. The operation must then refuse the real call itself.
    /// </summary>
    public bool LetsReadersPlan { get; init; }

    /// <summary>Made by <see cref="Pipeline"/> from the fields of the request and the operation.</summary>
    public required CallBinding Binding { get; init; }

    public string Method => Binding.Method;

    public FieldTable Query => Binding.Query;

    /// <summary>
    /// The fields of the body, or null. A call that is journaled also has the field note there, unless its body
    /// consists of lines.
    /// </summary>
    public FieldTable? Body => field ??= IsJournaled && !TakesLines ? ChangeNote.AddTo(Binding.Body!) : Binding.Body;

    /// <summary>Whether the call changes nothing, although it is a POST that needs a key.</summary>
    public bool ChangesNoTask { get; init; }

    /// <summary>Whether its commands have an author, and its request can have a note.</summary>
    public bool IsJournaled => Method == HttpMethods.Post && Role >= ApiRole.Operate && !ChangesNoTask;

    /// <summary>
    /// Whether it selects many tasks at once. The journal usually ignores one-time tasks, but it counts those of such a
    /// call.
    /// </summary>
    public bool IsBulk { get; init; }

    /// <summary>The record of the data in a successful response. Null if the response has another format.</summary>
    public Type? Data => Binding.Data;

    /// <summary>Whether the body has an object with these fields on each line, and no limit for its size.</summary>
    public bool TakesLines { get; init; }

    /// <summary>The fields of a line, if the response has one object per line.</summary>
    public FieldTable? Lines { get; init; }

    /// <summary>Whether the response is a stream of server-sent events.</summary>
    public bool AnswersEvents { get; init; }

    /// <summary>Whether the body or the response has no limit, so that the call can last long.</summary>
    public bool IsStream => TakesLines || Lines is not null || AnswersEvents;

    /// <summary>Whether the response is a JSON object without the envelope.</summary>
    public bool HasNoEnvelope { get; init; }

    /// <summary>
    /// Whether the call waits until the cluster version has reached the floor. All calls that need the cluster do,
    /// except a backup, which is the way out if the cluster cannot get there.
    /// </summary>
    public bool NeedsFloor => Codes.Contains(ApiCode.NoLeader) && Path != ApiCalls.Backup.Path;

    /// <summary>Whether the call computes times of runs from the current time.</summary>
    public bool NeedsTime { get; init; }

    /// <summary>
    /// Whether its result depends on the current time too, although it must work before the clocks are compared.
    /// </summary>
    public bool UsesTime { get; init; }

    /// <summary>
    /// Whether it goes on with the old time while the node doubts a jump of its clock. A worker's report must, because
    /// its heartbeat runs out by that time too.
    /// </summary>
    public bool KeepsOldTime { get; init; }

    /// <summary>The codes that the call can return in addition to the common ones.</summary>
    public IReadOnlyList<int> Codes { get; init; } = [];
}
