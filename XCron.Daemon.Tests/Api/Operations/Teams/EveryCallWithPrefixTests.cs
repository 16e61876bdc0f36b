using System.IO.Pipelines;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Contract;
using static XCron.Daemon.Tests.Api.Operations.Teams.TeamHost;

namespace XCron.Daemon.Tests.Api.Operations.Teams;

/// <summary>
/// To a key with a prefix, other tasks do not exist. So each request gets the same response from a cluster with other
/// tasks as from one without them, and leaves them as they were. A new call fails here until it is listed.
/// </summary>
internal sealed class EveryCallWithPrefixTests
{
    private const string Replace = ",\"if_exists\":\"replace\"";

    private static readonly string[] Others =
    [
        $"\"task_id\":\"{Foreign}\"", $"\"task_id\":\"{Unnamed}\"", "\"task_id\":\"1005\"", "\"name\":\"shop/sync\"",
        "\"name\":\"shop/paused\"", "\"name\":\"pay\"", "\"name\":\"Pay/x\"",
    ];

    private static readonly string[] ByKey = [.. Others.Select(static key => $"{{{key}}}")];

    private static readonly string[] ByQuery =
        [.. Others.Select(static key => key.Replace("\"", "", StringComparison.Ordinal).Replace(':', '='))];

    private static readonly string[] Creates =
    [
        Named("pay/new"), Named("shop/sync"), Named("shop/new"), Named("pay/new", ",\"queue\":\"shop/q\""),
        Named("pay/new", ",\"set\":\"shop\""), $"{{{Hourly},{Callback}}}",
        $$"""{"name":"pay/new","type":1,"format":"@after shop/sync",{{Callback}}}""",
        $$$"""{"name":"shop/sync","type":2,"format":"1700000000","callback":{"url":"http://shop:9001/x"}}""",
        Named("pay/settle", Replace + ",\"title\":\"New\""), Named("shop/sync", Replace),
        Named("pay/settle", Replace + ",\"queue\":\"shop/q\""),
        $$$"""{"name":"payroll/x",{{{Hourly}}},"callback":{"url":"http://shop:9001/x"}}""",
    ];

    private static readonly string[] Applies =
    [
        $$"""{"set":"pay/all","prune":true,"tasks":[{{Named("pay/new")}}],"queues":[{"name":"pay/new"}]}""",
        """{"set":"pay/all","prune":true,"tasks":[]}""", """{"set":"shop/all","prune":true,"tasks":[]}""",
        """{"set":"pay/all","tasks":[],"queues":[{"name":"shop/q"}]}""",
        """{"set":"pay/all","tasks":[],"queues":[{"name":"shop/q","max_concurrent":1}]}""",
        """{"set":"pay/all","tasks":[],"calendars":[{"name":"cn","weekdays":["mon"]}]}""",
        .. ((string[])
        [
            Named("shop/sync"), Named("payroll/x"), Named("pay/new", ",\"queue\":\"shop/q\""),
            Named("pay/settle", ",\"queue\":\"shop/q\""),
            $$"""{"name":"pay/settle","format":"@after shop/sync",{{Callback}}}""",
        ]).Select(static task => $$"""{"set":"pay/all","adopt":true,"tasks":[{{task}}]}"""),
    ];

    /// <summary>The first request of each call is one that succeeds.</summary>
    private static readonly Dictionary<ApiCall, string[]> Requests = new()
    {
        [ApiCalls.CreateTask] = Creates,
        [ApiCalls.CreateTasks] = [$$"""{"tasks":[{{string.Join(',', Creates)}}]}"""],
        [ApiCalls.Apply] = [.. Applies, .. Applies.Select(static body => $"{body[..^1]},\"dry_run\":true}}")],
        [ApiCalls.ChangeTasks] =
        [
            """{"action":"pause","type":1}""", """{"action":"resume","state":"paused"}""",
            """{"action":"delete","name_prefix":"shop/"}""", """{"action":"delete","last_run":"failed"}""",
            """{"action":"delete","set":"pay/all"}""", """{"action":"pause","queue":"pay/q","dry_run":true}""",
            $$"""{"action":"delete","task_ids":["{{Foreign}}","{{Unnamed}}","{{Own}}"]}""",
            $$"""{"action":"pause","task_ids":["{{Foreign}}","{{Own}}"],"dry_run":true,"list_ids":true}""",
        ],
        [ApiCalls.UpdateTask] =
        [
            $$"""{"task_id":"{{Own}}","name":"pay/renamed"}""",
            .. Others.Select(static key => $$"""{{{key}},"format":"@daily"}"""),
            .. ((string[])
            [
                "\"name\":\"shop/sync\"", "\"name\":\"shop/new\"", "\"name\":null", "\"queue\":\"shop/q\"",
                "\"set\":\"shop\"", "\"format\":\"@after shop/sync\"",
            ]).Select(static change => $$"""{"task_id":"{{Own}}",{{change}}}"""),
            $$"""{"task_id":"{{Foreign}}","name":"pay/taken"}""",
        ],
        [ApiCalls.DeleteTask] = [$$"""{"task_id":"{{Own}}"}""", .. ByKey],
        [ApiCalls.PauseTask] = [$$"""{"task_id":"{{Own}}"}""", .. ByKey],
        [ApiCalls.ResumeTask] = ["""{"name":"pay/paused"}""", .. ByKey],
        [ApiCalls.RunTask] =
        [
            """{"name":"pay/settle"}""", .. ByKey, $$"""{"name":"pay/settle","again":"{{Unnamed}}-1800003600000"}""",
        ],
        [ApiCalls.RunFailed] =
        [
            """{"error":"HTTP 500"}""", """{"url_prefix":"http://shop"}""", """{"queue":"shop/q"}""",
            $$"""{"run_ids":["{{Unnamed}}-1800003600000"]}""",
        ],
        [ApiCalls.RetryRun] =
        [
            """{"run_id":"1022-1800003600000"}""", $$"""{"run_id":"{{Foreign}}-1800007200000"}""",
            $$"""{"run_id":"{{Foreign}}-1800003600000"}""", $$"""{"run_id":"{{Unnamed}}-1800003600000"}""",
        ],
        [ApiCalls.DismissRun] =
        [
            """{"name":"pay/paused","until":"+1h"}""", .. Others.Select(static key => $$"""{{{key}},"until":"+1h"}"""),
        ],
        [ApiCalls.Backfill] =
        [
            """{"name":"pay/paused","since":1799000000,"until":1799100000}""",
            .. Others.Select(static key => $$"""{{{key}},"since":1799000000,"until":1799100000}"""),
            .. Others.Select(static key => $$"""{{{key}},"cancel":true}"""),
        ],
        [ApiCalls.CancelRun] =
        [
            """{"run_id":"1022-1800003600000"}""", $$"""{"run_id":"{{Foreign}}-1800007200000"}""",
            $$"""{"run_id":"{{Foreign}}-1800003600000"}""", $$"""{"run_id":"{{Foreign}}-1"}""",
        ],
        [ApiCalls.SetQueue] =
            ["""{"name":"pay/q","paused":true}""", """{"name":"shop/q","paused":true}""", """{"name":"shop/new"}"""],
        [ApiCalls.DeleteQueue] = ["""{"name":"pay/empty"}""", """{"name":"shop/q"}""", """{"name":"pay/q"}"""],
        [ApiCalls.ListQueues] = [""],
        [ApiCalls.ListFamilies] = ["", "last_run=failed", "name_prefix=shop/"],
        [ApiCalls.ListUpcoming] = ["from=%2B0s&to=%2B400d&step=604800"],
        [ApiCalls.ListCalendars] = [""],
        [ApiCalls.QueryTask] = ["name=pay/report", .. ByQuery],
        [ApiCalls.ListTasks] =
        [
            "", "name_prefix=shop/", "name_prefix=pay", "q=shop", "q=Sync", "last_run=failed", "queue=shop/q",
            "queue=pay/q", "queue=default", "calendar=cn", "tag=a:b", "state=paused", "set=pay/all", "limit=2",
            "limit=4", "order=name&limit=1", "order=next_run&limit=3", "order=last_failure&limit=1", "partial=true",
        ],
        [ApiCalls.ListRuns] =
        [
            "", .. ByQuery, "status=failed", "status=failed&limit=1", "status=running", "status=waiting",
            "status=due&limit=5", "queue=shop/q", "url_prefix=http://shop",
        ],
        [ApiCalls.ListHistory] = ["", .. ByQuery],
        [ApiCalls.ListChanges] = ["", .. ByQuery, "name_prefix=shop/", "name_prefix=pay"],
        [ApiCalls.PreviewSchedule] = ["format=@daily&calendar=cn", "format=@after%20shop/sync"],
        [ApiCalls.Export] = [""],
        [ApiCalls.TestCallback] = [$"{{{Callback}}}"],
        [ApiCalls.TestAlert] = ["{}", """{"address":1}""", """{"address":2}""", """{"address":4}"""],
        [ApiCalls.Status] = ["", "consistency=stale"],
        [ApiCalls.QueryProgress] = ["id=1"],
        [ApiCalls.WhoAmI] = [""],
    };

    private static readonly ApiCall[] AboutWholeCluster =
    [
        ApiCalls.Stats, ApiCalls.Timeline, ApiCalls.Targets, ApiCalls.Cluster, ApiCalls.ListAlerts,
        ApiCalls.Backup, ApiCalls.Import, ApiCalls.SetCalendar, ApiCalls.DeleteCalendar, ApiCalls.AddPeer,
        ApiCalls.RemovePeer, ApiCalls.DrainPeer, ApiCalls.TransferLeader, ApiCalls.AcceptLoss, ApiCalls.ReadHolidays,
    ];

    private static IEnumerable<TestCaseData> AllRequests => Requests.SelectMany(static call => call.Value.Select(
        (input, index) => new TestCaseData(call.Key, input, index == 0).SetArgDisplayNames(call.Key.Path, $"{index}")));

    [Test]
    public void Every_call_is_listed_here()
    {
        ApiCall[] withoutKey = [ApiCalls.ReportRun, ApiCalls.OpenApi];
        ApiCall[] listed = [.. Requests.Keys, ApiCalls.Events, .. AboutWholeCluster, .. withoutKey];

        using (Assert.EnterMultipleScope())
        {
            Assert.That(
                ApiCalls.All.Select(static call => call.Path),
                Is.EquivalentTo(listed.Select(static call => call.Path)));
            Assert.That(withoutKey.Select(static call => call.Role), Has.All.EqualTo(ApiRole.None));
        }
    }

    [TestCaseSource(nameof(AllRequests))]
    [Category("Slow")]
    public async Task Other_tasks_change_no_response_and_are_not_changed(ApiCall call, string input, bool succeeds)
    {
        var (alone, shared) = (await HostAsync(hasOthers: false), await HostAsync(hasOthers: true));
        var others = shared.DescribeOthers();

        // Some of these requests need more than the role operate.
        var key = (call.Role == ApiRole.Operate ? ApiRole.Write : call.Role).Name();

        var (expected, response) = (await alone.AskAsync(call, input, key), await shared.AskAsync(call, input, key));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(response, Is.EqualTo(expected), input);
            Assert.That(response, succeeds ? Does.StartWith("200 ") : Does.Not.StartWith("500 "), input);
            Assert.That(shared.DescribeOthers(), Is.EqualTo(others), input);
        }
    }

    [Test]
    public async Task Calls_about_the_whole_cluster_are_refused_even_with_the_role_admin()
    {
        var host = await CreateAsync();

        foreach (var call in AboutWholeCluster)
        {
            Assert.That(
                await host.AskAsync(call, "", "admin"),
                Does.StartWith("403 {\"code\":1061,").And.Contain("whole cluster").And.Contain("pay/"),
                call.Path);
        }
    }

    [Test]
    [CancelAfter(20_000)]
    public async Task Events_tell_only_of_the_team_and_a_task_that_leaves_it_is_deleted(CancellationToken token)
    {
        var host = await CreateAsync();
        var (pipe, context) = (new Pipe(), ApiHost.Request("GET", "/xcron/events"));
        context.Features.Set<IHttpResponseBodyFeature>(new StreamResponseBodyFeature(pipe.Writer.AsStream()));
        var streaming = host.HandleAsync(context, "read");
        using var stream = new StreamReader(pipe.Reader.AsStream());
        var lines = new List<string>();
        await ReadUntilAsync("event: alive");

        host.Running.End(Foreign, httpStatus: 500);
        await host.AsOperatorAsync("deleteTask", $$"""{"task_id":"{{Unnamed}}"}""");
        await host.AsOperatorAsync("deleteTask", """{"name":"shop/paused"}""");
        host.Running.Run(Own);
        await host.AsOperatorAsync("updateTask", $$"""{"task_id":"{{Own}}","name":"shop/settle"}""");
        var last = await host.Running.CreateAsync("pay/last");
        await host.AsOperatorAsync("deleteTask", """{"name":"pay/last"}""");
        await ReadUntilAsync(Deleted(last));
        await host.Endpoints.Events.StopAsync();
        await streaming;

        using (Assert.EnterMultipleScope())
        {
            Assert.That(
                lines.Where(static line => line.StartsWith("event", StringComparison.Ordinal)).Distinct(),
                Is.EquivalentTo((string[])["event: alive", "event: run", "event: task"]));
            Assert.That(
                lines.Where(static line => line.Contains("task_id", StringComparison.Ordinal)),
                Has.All.Match($"\"task_id\":\"({Own}|{last})\"").And.None.Contain("shop/")
                    .And.Some.EqualTo(Deleted(Own)));
        }

        static string Deleted(long id) => $$"""data: {"task_id":"{{id}}","state":null,"next_run_time":null}""";

        async Task ReadUntilAsync(string line)
        {
            do
                lines.Add((await stream.ReadLineAsync(token))!);
            while (lines[^1] != line);
        }
    }

    private static string Named(string name, string more = "") =>
        $$"""{"name":"{{name}}",{{Hourly}},{{Callback}}{{more}}}""";

    private static async Task<TeamHost> HostAsync(bool hasOthers)
    {
        var host = await CreateAsync(hasOthers);
        await host.Running.CreateAsync("pay/paused", "http://pay/x", more: ",\"paused\":true,\"done_within\":60");
        host.Running.Start(await host.Running.CreateAsync("pay/running", "http://pay/x"));
        await host.AsOperatorAsync("setQueue", """{"name":"pay/empty"}""");
        return host;
    }
}
