using System.Text.Json;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.State;

namespace XCron.Daemon.Tests.Api.Operations.Backup;

/// <summary>Imports that write only a part of a chain, and the calls that complete it.</summary>
[WithAndWithoutType]
internal sealed class BrokenChainTests
{
    private const string Import = "/xcron/import?paused=false";
    private const string Missing = """, "queue": "missing" """;

    private static readonly string Settle = TaskOf("pay/settle", "@daily");

    private static IEnumerable<TestCaseData> Completions =>
    [
        new("createTask", Settle),
        new("createTasks", $$"""{"tasks": [{{Settle}}]}"""),
        new("apply", $$"""{"set": "pay", "tasks": [{{Settle}}]}"""),
        new("import?paused=false", Line(1, "pay/settle", "@daily")),
        new("import?paused=false", Line(77, "pay/settle", "@daily")),
        new("import?paused=false", Chain()),
        new("updateTask", """{"task_id": "9", "name": "pay/settle"}"""),
    ];

    [TestCaseSource(nameof(Completions))]
    public async Task Whichever_call_creates_a_name_links_its_followers(string call, string body)
    {
        var (state, host) = await BreakAsync(ClusterVersions.Newest);
        await host.PostAsync(Import, Line(9, "other", "@daily"));
        var (before, loaded) = (await UnlinkedAsync(host), await ReloadAsync(state));

        var answer = await host.PostAsync($"/xcron/{call}", body);

        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(before, Is.EqualTo(["pay/check"]));
        Assert.That(loaded.Unlinked.All(), Is.EqualTo([new TaskId(2)]));
        await AssertWholeAsync(state, host);
    }

    [TestCaseSource(nameof(Completions))]
    public async Task The_switch_mends_what_0_3_has_left_broken_also_after_a_snapshot(string call, string body)
    {
        var (state, host) = await BreakAsync(ClusterVersion.V03);
        await host.PostAsync(Import, Line(9, "other", "@daily"));
        await host.PostAsync($"/xcron/{call}", body);
        var loaded = await ReloadAsync(state);

        StateFixture.Apply(state, 100, TaskCommands.EncodeRaise(ClusterVersions.Newest));
        StateFixture.Apply(loaded, 100, TaskCommands.EncodeRaise(ClusterVersions.Newest));

        await AssertWholeAsync(state, host);
        Assert.That(loaded.StateHash(), Is.EqualTo(state.StateHash()));
    }

    [TestCase("createTask", "{0}")]
    [TestCase("apply", """{{"set": "pay", "tasks": [{0}]}}""")]
    [TestCase("import?paused=false", """{{"task_id": "77", "task": {0}}}""")]
    public async Task A_predecessor_that_would_run_after_its_follower_is_refused(string call, string body)
    {
        var (state, host) = await BreakAsync(ClusterVersions.Newest);

        var answer = await host.PostAsync(
            $"/xcron/{call}", string.Format(null, body, TaskOf("pay/settle", "@after pay/send")));

        Assert.That(answer.Text, Does.Contain("no cycle"));
        Assert.That(state.FindByName("pay/settle"), Is.Null);
    }

    [Test]
    public async Task A_cycle_of_names_from_0_3_stays_reported_and_stops_no_apply()
    {
        var (state, host) = await BreakAsync(ClusterVersion.V03);
        await host.PostAsync("/xcron/createTask", TaskOf("pay/settle", "@after pay/send"));
        StateFixture.Apply(state, 100, TaskCommands.EncodeRaise(ClusterVersions.Newest));
        string SetOf(string format) =>
            $$"""{"set": "x", "tasks": [{{TaskOf("a", format)}}, {{TaskOf("b", "@after a")}}]}""";
        await host.PostAsync("/xcron/apply", SetOf("@daily"));

        var answer = await host.PostAsync("/xcron/apply", SetOf("@after pay/send"));

        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(await UnlinkedAsync(host), Is.EqualTo(["pay/check"]));
    }

    [Test]
    public async Task A_deleted_follower_is_no_problem_any_more()
    {
        var (_, host) = await BreakAsync(ClusterVersions.Newest);

        await host.PostAsync("/xcron/changeTasks", """{"action": "delete", "name_prefix": "pay/"}""");

        Assert.That(await UnlinkedAsync(host), Is.Empty);
        Assert.That((await host.PostAsync("/xcron/createTask", Settle)).Code, Is.Zero);
    }

    [TestCase(Missing)]
    [TestCase(""", "misspelt": 1""")]
    [TestCase(""", "timezone": "Nowhere/Land" """)]
    [TestCase(""", damaged """)]
    public async Task No_task_starts_without_a_follower_whose_line_is_refused_and_a_dry_run_says_so(string fault)
    {
        var state = ApiHost.NewState();
        var host = new ApiHost(state: state);

        var dry = await host.PostAsync($"{Import}&dry_run=true", Chain(send: fault));
        var real = await host.PostAsync(Import, Chain(send: fault));

        Assert.That($"{dry.Data.GetProperty("errors")}", Is.EqualTo($"{real.Data.GetProperty("errors")}"));
        Assert.That(real.Data.GetProperty("failed").GetInt32(), Is.EqualTo(3));
        Assert.That(real.Message, Does.Contain("a task that runs after it was refused"));
        Assert.That(state.IsEmpty);

        Assert.That((await host.PostAsync(Import, Chain())).Code, Is.Zero);
        await AssertWholeAsync(state, host);
    }

    [Test]
    public async Task A_line_that_is_damaged_before_its_format_holds_back_every_predecessor()
    {
        var state = ApiHost.NewState();
        var file = Chain();

        await new ApiHost(state: state).PostAsync(Import, $"{file[..file.LastIndexOf("\"format")]}\n");

        Assert.That(state.IsEmpty);
    }

    [Test]
    public async Task A_predecessor_without_its_followers_is_imported_with_a_warning()
    {
        var answer = await new ApiHost(state: ApiHost.NewState()).PostAsync(Import, Line(1, "pay/settle", "@daily"));

        Assert.That((answer.Code, answer.Text.Contains("the file has none of them")), Is.EqualTo((0, true)));
    }

    [Test]
    public async Task A_follower_that_has_left_its_chain_does_not_hold_back_its_former_predecessor()
    {
        var (state, host) = await BreakAsync(ClusterVersions.Newest);
        await host.PostAsync("/xcron/updateTask", """{"name": "pay/check", "format": "@hourly"}""");

        var answer = await host.PostAsync(Import, Chain());

        Assert.That(answer.Data.GetProperty("failed").GetInt32(), Is.EqualTo(1), answer.Text);
        Assert.That(state.FindByName("pay/settle")!.Followers, Is.Empty);
    }

    [TestCase("backup", "", true)]
    [TestCase("backup", "&part=true", false)]
    [TestCase("export", "", false)]
    public async Task A_whole_backup_brings_back_a_follower_that_waits_for_its_predecessor(
        string file, string query, bool isRestored)
    {
        var (_, broken) = await BreakAsync(ClusterVersions.Newest);
        var state = ApiHost.NewState();
        var host = new ApiHost(state: state);

        var answer = await host.PostAsync(Import + query, await broken.SaveAsync(file));

        Assert.That(answer.Code == 0, Is.EqualTo(isRestored), answer.Text);
        if (!isRestored)
            return;
        Assert.That(await UnlinkedAsync(host), Is.EqualTo(["pay/check"]));
        await host.PostAsync("/xcron/createTask", TaskOf("pay/settle", "@daily"));
        await AssertWholeAsync(state, host);
    }

    [Test]
    public async Task A_follower_can_be_edited_while_its_predecessor_is_missing()
    {
        var (state, host) = await BreakAsync(ClusterVersions.Newest);

        var edit = await host.PostAsync("/xcron/updateTask", """{"name": "pay/check", "title": "new"}""");
        await host.PostAsync("/xcron/createTask", Settle);

        Assert.That(edit.Code, Is.Zero, edit.Text);
        await AssertWholeAsync(state, host);
    }

    [Test]
    public async Task Another_task_with_the_id_of_the_missing_predecessor_makes_no_endless_chain(
        [Values(ClusterVersion.V03, ClusterVersion.V04)] ClusterVersion version)
    {
        var (state, host) = await BreakAsync(version);
        await host.PostAsync(Import, $"{Line(1, "other", "@daily")}\n{Line(9, "last", "@daily")}");
        await host.PostAsync(
            "/xcron/apply", $$"""{"set": "x", "adopt": true, "tasks": [{{TaskOf("other", "@after pay/check")}}]}""");

        var answer = await host.PostAsync("/xcron/updateTask", """{"name": "last", "format": "@after pay/check"}""");

        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(state.FindByName("pay/check")!.Followers, Has.Length.EqualTo(3));
    }

    [Test]
    public async Task A_dry_run_knows_the_followers_that_are_waiting()
    {
        var (_, host) = await BreakAsync(ClusterVersions.Newest);

        var dry = await host.PostAsync($"{Import}&dry_run=true", Chain());

        Assert.That((dry.Code, dry.Data.GetProperty("created").GetInt32()), Is.EqualTo((0, 1)), dry.Text);
    }

    /// <summary>The predecessor needs a missing queue, so only its followers are written.</summary>
    private static async Task<(SchedulerState, ApiHost)> BreakAsync(ClusterVersion version)
    {
        var state = ApiHost.NewState(version);
        var host = new ApiHost(state: state);
        var answer = await host.PostAsync(Import, Chain(settle: Missing));
        Assert.That(answer.Data.GetProperty("created").GetInt32(), Is.EqualTo(2), answer.Text);
        return (state, host);
    }

    private static async Task AssertWholeAsync(SchedulerState state, ApiHost host)
    {
        var (settle, check) = (state.FindByName("pay/settle")!, state.FindByName("pay/check")!);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(settle.Followers, Is.EqualTo([check.Id]));
            Assert.That(check.Predecessor, Is.EqualTo(settle.Id));
            Assert.That(check.Followers, Is.EqualTo([state.FindByName("pay/send")!.Id]));
            Assert.That(await UnlinkedAsync(host), Is.Empty);
        }
    }

    private static async Task<string?[]> UnlinkedAsync(ApiHost host)
    {
        var answer = await host.GetAsync("/xcron/listTasks?predecessor=missing");
        JsonElement[] tasks = [.. answer.Data.GetProperty("tasks").EnumerateArray()];
        Assert.That(tasks.Select(static task => task.GetProperty("predecessor_missing").GetBoolean()), Is.All.True);
        return Array.ConvertAll(tasks, static task => task.GetProperty("name").GetString());
    }

    private static async Task<SchedulerState> ReloadAsync(SchedulerState state) =>
        await StateFixture.Restored(await StateFixture.SnapshotOf(state));

    private static string Chain(string settle = "", string send = "") => string.Join(
        '\n',
        Line(1, "pay/settle", "@daily", settle),
        Line(2, "pay/check", "@after pay/settle"),
        Line(3, "pay/send", "@after pay/check", send));

    private static string Line(int id, string name, string format, string more = "") =>
        $$"""{"task_id": "{{id}}", "has_followers": true, "task": {{TaskOf(name, format, more)}} }""";

    private static string TaskOf(string name, string format, string more = "") =>
        $$"""{"type": 1, "name": "{{name}}", "format": "{{format}}", "callback": {"url": "http://a.test"} {{more}} }""";
}
