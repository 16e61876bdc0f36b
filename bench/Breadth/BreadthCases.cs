namespace bench.Breadth;

/// <summary>
/// The cases of each call, command and page; BreadthCasesTests fails if one has none. They run in this order, so what
/// only reads sees the shop as it was filled. A change works on $own, which is a new name in each turn.
/// </summary>
internal static class BreadthCases
{
    private const int PageRows = 50;
    private const string Cluster = "needs a second node";
    private const string Lost = "needs the backups of a lost cluster";
    private const string Week = "from=$now&to=$nextWeek&step=3600";
    private const string Order = "'name':'$own','callback':{'url':'$url/ok'},'format':'+1h'";
    private const string Daily = "'name':'$own','callback':{'url':'$url/ok'},'format':'@daily','done_within':'1h'";
    private const string PauseTenant = "changeTasks {'action':'pause','name_prefix':'$tenant'}";
    private const string ResumeTenant = "changeTasks {'action':'resume','name_prefix':'$tenant'}";
    private const string PauseAll = "xcron pause --prefix order/ --yes";
    private const string ResumeAll = "xcron resume --prefix order/ --yes";
    private const string Backup = "xcron backup $folder/backup.jsonl";

    private static readonly string[] NewOrder = [$"createTask {{{Order}}}"];
    private static readonly string[] NewDaily = [$"createTask {{{Daily}}}"];
    private static readonly string[] NewQueue = ["setQueue {'name':'$own','max_concurrent':5}"];
    private static readonly string[] NewCalendar = ["setCalendar {'name':'$own'}"];
    private static readonly string[] PausedOrder = [$"createTask {{{Order},'paused':true}}"];

    private static readonly string[] FailedOrder =
    [
        "createTask {'name':'$own','callback':{'url':'$url/fail'},'format':'$now','retry':{'max_attempts':1}}",
        "listRuns?name=$own&status=failed",
    ];

    private static readonly string[] RunningJob =
    [
        "createTask {'name':'$own','callback':{'url':'$url/job'},'format':'$now','async':{'timeout':'1d'}}",
        "listRuns?name=$own&status=running",
    ];

    public static IEnumerable<BreadthCase> All =>
        [.. Lists(), .. OtherReads(), .. Pages(), .. Changes(), .. LongJobs(), .. NotTimed()];

    private static BreadthCase[] Lists() =>
    [
        List("listTasks", "tasks ORDER BY id"),
        List("listTasks?order=name", "tasks ORDER BY name"),
        List("listTasks?order=next_run", "tasks ORDER BY next_run"),
        List("listTasks?order=last_failure", "tasks ORDER BY last_failure DESC NULLS LAST"),
        new("listTasks?order=slowdown"),
        List("listTasks?name_prefix=$tenant", "tasks WHERE name LIKE '$tenant%' ORDER BY id"),
        List("listTasks?name_prefix=order/", "tasks WHERE name LIKE 'order/%' ORDER BY id"),
        List("listTasks?name_prefix=order/&order=name", "tasks WHERE name LIKE 'order/%' ORDER BY name"),
        List("listTasks?match=invoice/*/remind", "tasks WHERE name LIKE 'invoice/%/remind' ORDER BY id"),
        List("listTasks?match=$orders&order=name", "tasks WHERE name LIKE 'order/%/cancel' ORDER BY name"),
        List("listTasks?family=invoice/*/remind", "tasks WHERE family = 'invoice/*/remind' ORDER BY id"),
        List("listTasks?queue=mail", "tasks WHERE queue = 'mail' ORDER BY id"),
        List("listTasks?queue=mail&order=next_run", "tasks WHERE queue = 'mail' ORDER BY next_run"),
        List("listTasks?calendar=office", "tasks WHERE calendar = 'office' ORDER BY id"),
        List("listTasks?state=paused", "tasks WHERE state = 'paused' ORDER BY id"),
        List("listTasks?state=failed", "tasks WHERE state = 'failed' ORDER BY id"),
        List("listTasks?state=completed&order=name", "tasks WHERE state = 'completed' ORDER BY name"),
        List("listTasks?last_run=failed&order=name", "tasks WHERE last_failure IS NOT NULL ORDER BY name"),
        List("listTasks?type=1&order=name", "tasks WHERE type = 1 ORDER BY name"),
        List("listTasks?q=remind", "tasks WHERE name ILIKE '%remind%' ORDER BY id"),
        List("listRuns", "history ORDER BY time DESC"),
        List("listRuns?status=failed", "history WHERE state = 'failed' ORDER BY time DESC"),
        List("listRuns?status=due", "tasks WHERE next_run IS NOT NULL ORDER BY next_run"),
        List("listRuns?status=due&name_prefix=$tenant", "tasks WHERE name LIKE '$tenant%' ORDER BY next_run"),
        List("listRuns?name_prefix=order/", "history WHERE name LIKE 'order/%' ORDER BY time DESC"),
        List("listHistory", "history ORDER BY time DESC"),
        List("listHistory?status=failed", "history WHERE state = 'failed' ORDER BY time DESC"),
        List("listHistory?name_prefix=invoice/", "history WHERE name LIKE 'invoice/%' ORDER BY time DESC"),
        List("listHistory?name_prefix=order/", "history WHERE name LIKE 'order/%' ORDER BY time DESC"),
        List("listHistory?type=1", "history WHERE type = 1 ORDER BY time DESC"),
        List("listHistory?queue=mail", "history WHERE queue = 'mail' ORDER BY time DESC"),
        List("listHistory?q=remind", "history WHERE name ILIKE '%remind%' ORDER BY time DESC"),
        new("listFamilies") { Rows = 1, Sql = "SELECT family, count(*) FROM tasks WHERE type = 2 GROUP BY 1" },
        new("listFamilies?merge=true") { Rows = 1 },
        new($"listUpcoming?{Week}")
        {
            Rows = 1,
            Sql = "SELECT family, next_run / 3600, count(*) FROM tasks WHERE next_run < $nextWeek GROUP BY 1, 2",
        },
        new("listQueues") { Rows = 1, Sql = "SELECT queue, count(*) FROM tasks GROUP BY 1" },
        new("listCalendars") { Rows = 1 },
        new("listChanges") { Rows = 1 },
    ];

    private static BreadthCase[] OtherReads() =>
    [
        new("queryTask?name=$order") { Sql = "SELECT * FROM tasks WHERE name = '$order'" },
        new("changeTasks {'action':'retry','match':'$orders','state':'failed','dry_run':true}")
        {
            Has = "'changed':200,",
            Sql = "SELECT count(*) FROM tasks WHERE name LIKE 'order/%/cancel' AND state = 'failed'",
        },
        new("changeTasks {'action':'retry','match':'$orders','dry_run':true}") { Has = "'changed':200," },
        new("runFailed {'match':'$orders','dry_run':true}"),
        .. Each(
            "previewSchedule?format=@daily", $"timeline?{Week}", "status", "stats", "targets", "events", "listAlerts",
            "cluster", "whoami", "/openapi/v2.json", "testCallback {'callback':{'url':'$url/ok'}}", "testAlert {}",
            "readHolidays {'files':[{'name':'days.txt','content':'MjAzMC0xMC0wMQ=='}]}",
            "queryProgress?id=1"),
        new("xcron status") { ExitCode = 1, Has = "failed" },
        new("xcron list -n 20") { Has = "invoice/" },
        new("xcron list --prefix $tenant") { Has = "$order" },
        new("xcron list --failing -n 20") { Has = "order/" },
        new("xcron __complete -- get $tenant") { Has = "$tenant" },
        new("xcron retry --match $orders --dry-run") { Has = "200" },
        .. Each(
            "xcron get $order", "xcron runs -n 20", "xcron history -n 20", "xcron history --prefix invoice/ -n 20",
            "xcron changes -n 20", "xcron queue list", "xcron node list", "xcron calendar", "xcron calendar list",
            "xcron calendar show office", "xcron preview @daily", "xcron whoami", "xcron backups $folder",
            "xcron init --output $folder/$turn.toml", "xcron version", "xcron help list", "xcron completion bash",
            "xcron completion zsh", "xcron completion fish"),
    ];

    private static BreadthCase[] Pages() => Each(
        "page /", "page /tasks", "page /tasks?state=paused", "page /tasks?family=invoice/*/remind", "page /tasks/$id",
        "page /tasks/$id/edit", "page /tasks/$order", "page /new", "page /runs", "page /runs/$run", "page /failures",
        "page /calendar", "page /services", "page /changes", "page /queues", "page /calendars", "page /alerts",
        "page /cluster", "page /manual");

    private static BreadthCase[] Changes() =>
    [
        new(PauseTenant) { After = ResumeTenant, Has = "'changed':100," },
        new(ResumeTenant) { Before = [PauseTenant], Has = "'changed':100," },
        new("xcron pause --prefix $tenant --yes") { After = ResumeTenant, Has = "100" },
        new("xcron resume --prefix $tenant --yes") { Before = [PauseTenant], Has = "100" },
        new($"createTasks {{'tasks':[{{{Order}}}]}}") { Has = "task_id" },
        .. Each(
            NewOrder[0], NewQueue[0], NewCalendar[0], $"apply {{'set':'$own','tasks':[{{{Daily}}}]}}",
            "xcron create $own +1h $url/ok", "xcron apply $folder/tasks.toml --yes",
            "xcron calendar load $own $folder/days.txt --yes"),
        .. EachAfter(
            NewOrder, "updateTask {'name':'$own','format':'+2h'}", "pauseTask {'name':'$own'}",
            "deleteTask {'name':'$own'}", "xcron update $own --schedule +2h --yes", "xcron delete $own --yes"),
        .. EachAfter(PausedOrder, "resumeTask {'name':'$own'}"),
        .. EachAfter(
            NewDaily, "runTask {'name':'$own'}", "xcron run $own",
            "backfill {'name':'$own','since':'$lastWeek 00:00Z','until':'$yesterday 00:00Z'}",
            "xcron backfill $own --from $lastWeek --to $yesterday --yes"),
        .. EachAfter(
            FailedOrder, "retryRun {'run_id':'$run'}", "runFailed {'run_ids':['$run']}",
            "dismissRun {'name':'$own','until':'$now'}", "xcron retry $own --yes", "xcron dismiss $own --yes"),
        .. EachAfter(
            RunningJob, "reportRun {'token':'$token','status':'ok'}", "cancelRun {'run_id':'$run'}",
            "xcron cancel $own --yes"),
        .. EachAfter(NewQueue, "deleteQueue {'name':'$own'}", "xcron queue pause $own --yes"),
        .. EachAfter(["setQueue {'name':'$own','paused':true}"], "xcron queue resume $own --yes"),
        .. EachAfter(NewCalendar, "deleteCalendar {'name':'$own'}", "xcron calendar delete $own --yes"),
    ];

    private static BreadthCase[] LongJobs() =>
    [
        new("xcron list --prefix order/ --json") { Tasks = static shop => shop.Waiting + shop.Finished },
        new("xcron list --order next_run --json") { Tasks = static shop => shop.All },
        new("xcron runs --status due --match $orders --json") { Tasks = static shop => shop.Waiting },
        new("xcron list --prefix report/ --toml") { Tasks = static shop => shop.Periodic },
        new("xcron history --csv") { Tasks = static shop => shop.Finished },
        new("export") { Tasks = static shop => shop.All },
        new("backup") { Tasks = static shop => shop.All },
        new(Backup) { Tasks = static shop => shop.All },
        new("import?paused=true @$folder/backup.jsonl")
        {
            Before = [Backup], NeedsEmptyNode = true, Has = "'failed':0,", Tasks = static shop => shop.All,
        },
        new("xcron restore $folder/backup.jsonl --yes")
        {
            Before = [Backup], NeedsEmptyNode = true, Tasks = static shop => shop.All,
        },
        new(PauseAll) { After = ResumeAll, Tasks = static shop => shop.Waiting },
        new(ResumeAll) { Before = [PauseAll], Tasks = static shop => shop.Waiting },
    ];

    private static BreadthCase[] NotTimed() =>
    [
        .. Because(Cluster, "addPeer", "removePeer", "drainPeer", "transferLeader"),
        .. Because(Cluster, "xcron node add", "xcron node remove", "xcron node drain", "xcron node resume"),
        .. Because(Cluster, "xcron node lead"),
        .. Because(Lost, "acceptLoss", "xcron accept-loss"),
        .. Because("never ends; the call events is timed until its first event", "xcron watch"),
        .. Because("asks for a key, and reads no tasks", "page door.js"),
    ];

    private static BreadthCase List(string request, string from) =>
        new(request) { Rows = PageRows, Sql = $"SELECT * FROM {from} LIMIT {PageRows}" };

    private static BreadthCase[] Each(params string[] requests) => EachAfter([], requests);

    private static BreadthCase[] EachAfter(string[] before, params string[] requests) =>
        [.. requests.Select(request => new BreadthCase(request) { Before = before })];

    private static BreadthCase[] Because(string reason, params string[] requests) =>
        [.. requests.Select(request => new BreadthCase(request) { WhyNotTimed = reason })];
}
