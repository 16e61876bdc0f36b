using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Teams;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;
using static XCron.Daemon.Tests.Api.Operations.Teams.TeamHost;

namespace XCron.Daemon.Tests.Api.Operations.Teams;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[WithAndWithoutType]
internal sealed class PrefixGuardTests
{
    private const string Hex = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";

    private TeamHost _host = null!;

    [SetUp]
    public async Task SetUpAsync() => _host = await CreateAsync();

    [TestCase("write:pay:sha256:" + Hex + ":pay/", "pay", "pay/")]
    [TestCase("read:sha256:" + Hex + ":pay.", "01234567", "pay.")]
    [TestCase("read:sha256:" + Hex + ":sha256:a:", "01234567", "sha256:a:")]
    [TestCase("admin:sha256:sha256:" + Hex, "sha256", null)]
    [TestCase("write:" + Hex + ":sha256:" + Hex, Hex, null)]
    public void A_key_can_end_with_a_prefix(string text, string label, string? prefix)
    {
        Assert.That(ApiKeyHash.TryParse(text, out var key));
        Assert.That((key!.Label, key.Prefix?.Text, key.ToString()), Is.EqualTo((label, prefix, text)));
    }

    [Test]
    public async Task A_team_cannot_test_a_callback_with_the_credentials_of_another_name()
    {
        var answer = await _host.PostAsync("testCallback", $$"""{"name":"shop/sync",{{Callback}}}""");

        Assert.That(answer.Code, Is.EqualTo(1061), answer.Text);
    }

    [TestCase(":")]
    [TestCase(":pay/*")]
    [TestCase(": pay/")]
    [TestCase(":pay/\n")]
    [TestCase(":支付")]
    [TestCase("pay/")]
    [TestCase(":" + Hex + Hex + "x")]
    public void A_wrong_prefix_never_becomes_a_key_without_one(string ending) =>
        Assert.That(ApiKeyHash.TryParse($"write:sha256:{Hex}{ending}", out _), Is.False);

    [Test]
    public async Task A_key_is_told_its_prefix_and_keeps_its_role()
    {
        var (me, write) = (await _host.GetAsync("whoami", "read"), await _host.PostAsync("pauseTask", "{}", "read"));

        Assert.That(
            (me.Data.GetRawText(), write.Code),
            Is.EqualTo((
                $$"""{"role":"read","keys":true,"prefix":"pay/","label":"pay","cluster_id":"{{FixedCluster.Id}}"}""",
                1061)));
    }

    [TestCase("createTask", "{" + Hourly + "," + Callback + "}", "name is missing")]
    [TestCase("createTask", "{\"name\":\"pay\"," + Hourly + "," + Callback + "}", "name is \"pay\"")]
    [TestCase("updateTask", """{"task_id":"1001","name":"shop/x"}""", "name is \"shop/x\"")]
    [TestCase("updateTask", """{"task_id":"1001","set":"shop"}""", "set is \"shop\"")]
    [TestCase("setQueue", """{"name":"shop/q"}""", "name is \"shop/q\"")]
    public async Task A_name_outside_the_prefix_is_refused_with_the_prefix(string call, string body, string wrong)
    {
        var answer = await _host.PostAsync(call, body);

        Assert.That(
            (answer.Code, answer.Message),
            Is.EqualTo((1061, $"{wrong}; must begin with \"pay/\", the prefix of the key")));
    }

    [Test]
    public async Task A_task_keeps_what_a_key_with_more_rights_gave_it()
    {
        await _host.Running.CreateAsync(
            "pay/guest",
            when: "\"type\":1,\"format\":\"@after shop/sync\"",
            more: ""","queue":"shop/q","set":"all" """);

        var update = await _host.PostAsync("updateTask", """{"name":"pay/guest","title":"Guest"}""");
        var task = await _host.GetAsync("queryTask?name=pay/guest");

        Assert.That(update.Code, Is.Zero, update.Text);
        Assert.That(task.Text, Does.Contain("Guest").And.Not.Contain($"\"{Foreign}\""));
    }

    [Test]
    public async Task A_dismissal_of_the_chain_says_that_a_step_of_another_team_stays_open()
    {
        const string InOrder = ""","in_order":true""";
        await _host.Running.CreateAsync("pay/night", more: InOrder + ""","done_within":60""");
        await _host.Running.CreateAsync(
            "shop/check", when: "\"type\":1,\"format\":\"@after pay/night\"", more: InOrder);

        var answer = await _host.PostAsync(
            "dismissRun", """{"name":"pay/night","until":"+2d","skip":true,"followers":"dismiss"}""");

        Assert.That(answer.Text, Does.Contain("belongs to another team").And.Not.Contain("shop/check"));
    }

    [Test]
    public async Task A_rename_neither_takes_nor_reveals_the_task_of_another_team()
    {
        var (taken, free) = (await RenameAsync("shop/sync"), await RenameAsync("shop/none"));

        Assert.That((taken.Code, free.Code), Is.EqualTo((0, 0)), taken.Text);
        Assert.That($"{taken.Data.GetProperty("changes")}", Is.EqualTo($"{free.Data.GetProperty("changes")}"));

        Task<ApiAnswer> RenameAsync(string from) => _host.PostAsync("apply", $$"""
            {"set":"pay/all","adopt":true,"dry_run":true,
             "tasks":[{"name":"pay/new","renamed_from":"{{from}}",{{TeamHost.Hourly}},{{TeamHost.Callback}} }]}
            """);
    }

    [Test]
    public async Task What_other_tasks_depend_on_stays_and_the_error_does_not_name_them()
    {
        await _host.AsOperatorAsync("updateTask", """{"name":"pay/report","queue":null,"set":"pay/all"}""");

        ApiAnswer[] answers =
        [
            await _host.PostAsync("apply", $$"""
                {"set":"pay/all","prune":true,"tasks":[{"name":"pay/new","format":"@manual",{{TeamHost.Callback}} }]}
                """),
            await _host.PostAsync("deleteTask", """{"name":"pay/report"}"""),
            await _host.PostAsync("deleteQueue", """{"name":"pay/q"}"""),
        ];

        Assert.That(answers.Select(static answer => answer.Code), Has.All.EqualTo(1040));
        Assert.That(
            answers.Select(static answer => answer.Message),
            Has.All.Contain("tasks that this key does not see").And.None.Match("shop|[0-9]"));
    }

    [Test]
    public async Task A_node_that_may_be_behind_changes_no_task_by_its_id()
    {
        var replica = _host.Running.Host.Replica;
        (replica.HasBarrier, var proposed) = (false, replica.Proposed.Count);

        var answer = await _host.PostAsync("deleteTask", $$"""{"task_id":"{{Own}}"}""");

        Assert.That((answer.Code, replica.Proposed.Count), Is.EqualTo((1050, proposed)));
    }

    [Test]
    public void An_endpoint_that_forgets_the_prefix_is_refused()
    {
        var services = Limited();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(() => services.Tasks.Counters, Throws.TypeOf<OutsidePrefixException>());
            Assert.That(
                async () => await services.Replica.ProposeAsync(TaskCommands.EncodeDeleteCalendar("cn")),
                Throws.TypeOf<OutsidePrefixException>());
        }
    }

    [Test]
    [Category("Slow")]
    [Category("Release")]
    public async Task A_scan_finds_each_task_of_the_team_once_among_many_and_large_ones()
    {
        List<long> own = [Own, Own + 1];
        for (var task = 0; task < 3000; task++)
        {
            var (isOwn, body) = (task % 7 == 0, new string('b', task % 100 == 0 ? 70_000 : 900));
            var callback = $$"""{"url":"http://x/","body":["{{body}}"]}""";
            var answer = await _host.Running.Host.PostAsync(
                "/xcron/createTask",
                $$"""{"name":"{{(isOwn ? "pay" : "shop")}}/{{task}}",{{Hourly}},"callback":{{callback}}}""");
            if (isOwn)
                own.Add(long.Parse(answer.Data.GetProperty("task_id").GetString()!));
        }

        var found = new List<long>();
        using var scan = new TaskScan(Limited().Tasks);
        while (scan.MoveNext())
            found.Add(TaskFrame.IdOf(scan.Frame).Value);

        Assert.That(found.Order(), Is.EqualTo(own));
    }

    [TestCase("createTask", "{\"name\":\"pay/new\"," + Hourly + "," + Callback + "}", "} for task pay/new")]
    [TestCase("deleteTask", """{"task_id":"1001"}""", "} for task pay/settle")]
    [TestCase("pauseTask", """{"task_id":"1003"}""", "1030,\"reason\":\"task_not_found\"} for task 1003")]
    [TestCase("resumeTask", """{"name":"pay/settle"}""", "1040,\"reason\":\"not_paused\"} for task pay/settle")]
    [TestCase("runTask", """{"task_id":"1001"}""", "} for task pay/settle")]
    [TestCase("cancelRun", """{"run_id":"1001-1"}""", "1030,\"reason\":\"run_not_found\"} for task pay/settle")]
    [TestCase("updateTask", """{"task_id":"1001","name":"shop/x"}""",
        "1061,\"reason\":\"not_allowed\"} for task pay/settle")]
    [TestCase("updateTask", """{"task_id":"1001","name":"pay/x"}""", "} for task pay/settle (changed name to pay/x)")]
    [TestCase("updateTask", """{"name":"pay/settle","format":"0 * * * *"}""", "} for task pay/settle")]
    [TestCase(
        "updateTask",
        """{"name":"pay/settle","format":"@daily","callback":{"url":"http://a/s3cret","headers":{"A":"s3cret"}}}""",
        "} for task pay/settle (changed format, callback.url, callback.headers)")]
    [TestCase(
        "createTask",
        "{\"name\":\"pay/settle\",\"if_exists\":\"replace\",\"title\":\"s3cret\"," + Hourly + "," + Callback + "}",
        "} for task pay/settle (changed title)")]
    [TestCase(
        "changeTasks", """{"action":"delete","last_run":"failed"}""", "} with action delete for task pay/settle")]
    [TestCase("runFailed", """{"since":1,"same_id":true}""", "} for task pay/settle")]
    public async Task The_audit_line_names_the_task_and_the_fields_that_changed(string call, string body, string end)
    {
        await _host.PostAsync(call, body);

        Assert.That(
            _host.Audit.Single(), Does.StartWith($"/xcron/{call} by pay ").And.EndWith(end).And.Not.Contain("s3cret"));
    }

    [Test]
    public async Task An_apply_changes_no_calendar_and_does_not_fail_if_somebody_else_has()
    {
        const string Request = $$"""
            "set":"pay/all","calendars":[{"name":"cn"}],
            "tasks":[{"name":"pay/new","format":"0 0 9 2,3 1 * 2090","timezone":"UTC","calendar":"cn",{{Callback}}}]
            """;
        var plan = (await _host.PostAsync("apply", $"{{{Request},\"dry_run\":true}}")).Data.GetProperty("plan");
        await _host.AsOperatorAsync("setCalendar", """{"name":"cn","off":["2090-01-02"]}""");

        var applied = await _host.PostAsync("apply", $"{{{Request},\"plan\":\"{plan}\"}}");
        var missing = await _host.PostAsync("apply", """{"set":"pay/all","calendars":[{"name":"own"}]}""");

        var calendars = await _host.GetAsync("listCalendars");
        var change = applied.Data.GetProperty("changes").EnumerateArray().Single();
        using (Assert.EnterMultipleScope())
        {
            Assert.That(change.GetProperty("next_run_after").GetString(), Is.EqualTo("3787117200"), "2090-01-03");
            Assert.That(applied.Text, Does.Contain("calendar cn: This differs from the stored calendar"));
            Assert.That(calendars.Text, Does.Contain("2090-01-02").And.Not.Contain("own"));
            Assert.That(missing.Text, Does.Contain("\"code\":1061").And.Contain("the calendar does not exist"));
        }
    }

    [Test]
    public async Task The_audit_line_of_an_apply_has_its_changes_without_their_values()
    {
        var answer = await _host.PostAsync("apply", """
            {"set":"pay/all","adopt":true,"calendars":[{"name":"cn","weekdays":["mon","tue","wed","thu","fri"]}],
            "tasks":[{"name":"pay/settle","format":"0 * * * *","callback":{"url":"http://a/s3cret"}}]}
            """);

        Assert.That(answer.Text, Does.Contain("s3cret"));
        Assert.That(
            _host.Audit.Single(),
            Does.Contain("""{"kind":"task","name":"pay/settle","action":"update","fields":[""")
                .And.Contain("\"callback.url\"").And.EndWith("} with set pay/all").And.Not.Contain("s3cret"));
    }

    [TestCase(true, ResultCode.Changed)]
    [TestCase(false, ResultCode.Ok)]
    public async Task A_step_about_another_task_finds_none(bool isAtomic, int code)
    {
        var others = _host.DescribeOthers();
        var step = new TaskCommand { Pause = new PauseTask { TaskId = Foreign } };

        var outcome = await Limited().Replica.ProposeAsync(
            TaskCommands.EncodeBatch(new Batch { Atomic = isAtomic, Steps = { step } }));

        Assert.That(((ProposeOutcome.Applied)outcome).Result.Code, Is.EqualTo(code));
        Assert.That(_host.DescribeOthers(), Is.EqualTo(others));
    }

    [Test]
    public async Task A_node_that_may_be_behind_answers_no_query_of_a_team()
    {
        _host.Running.Host.Replica.HasBarrier = false;

        Assert.That((await _host.GetAsync("queryTask?name=pay/settle")).Code, Is.EqualTo(1050));
    }

    [Test]
    public async Task A_team_is_told_that_its_list_of_runs_is_not_complete()
    {
        var before = await _host.GetAsync("listRuns");

        for (var run = 0; run <= RecentRuns.MaxKeptRuns; run++)
            _host.Running.Run(Own);

        var after = await _host.GetAsync("listRuns");
        Assert.That(
            (before.Data.GetProperty("complete").GetBoolean(), after.Data.GetProperty("complete").GetBoolean()),
            Is.EqualTo((true, false)));
    }

    private StateAccess Limited() => NamePrefix.TryParse("pay/", out var prefix)
        ? TeamAccess.Limit(_host.Running.Host.Parts.State, _host.Running.Host.Parts.Runs, prefix).State
        : throw new FormatException();
}
