using System.Net;
using XCron.Daemon.Tests.Jobs;
using XCron.Daemon.Tests.Node.Firing;
using static XCron.Daemon.Tests.Api.Operations.Apply.ApplyCalls;

namespace XCron.Daemon.Tests.Api.Operations.Apply;

/// <summary>Something happens between the plan of an apply and its entry in the log.</summary>
[WithAndWithoutType]
internal sealed class ApplyRaceTests
{
    private const string EverySecond = "* * * * * *";

    private JobWorld _world = null!;

    private IEnumerable<long> Seconds => _world.CallsOf("a").Select(static call => call.AtMs / 1000);

    [SetUp]
    public async Task SetUpAsync()
    {
        _world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };
        await _world.DoAsync("setQueue", """{"name": "bank"}""");
        await _world.ApplyAsync("", Item("a", EverySecond), Item("b", "@daily"), Item("old", "@daily"));
    }

    [TearDown]
    public void TearDown() => _world.Dispose();

    [TestCase(EverySecond, "\"title\": \"new\"", new long[] { 1, 2, 3, 4, 5, 6 })]
    [TestCase(EverySecond, "\"max_runs\": 4", new long[] { 1, 2, 3, 4 })]
    [TestCase("*/3 * * * * *", "", new long[] { 1, 2, 3, 6 })]
    public async Task Runs_do_not_keep_it_from_being_applied_and_none_is_doubled(
        string format, string options, long[] seconds)
    {
        await PlanAsync("", Item("a", format, options), Item("new", "@daily"));
        await _world.PassAsync(2);

        _world.Proposer.ApplyLate();
        await _world.PassAsync(4);

        Assert.That(_world.Tasks.FindByName("new"), Is.Not.Null);
        Assert.That(Seconds, Is.EqualTo(seconds));
    }

    [TestCase("*/2 * * * * *", "")]
    [TestCase(EverySecond, "\"max_runs\": 2")]
    public async Task It_is_refused_if_its_first_run_has_already_happened(string format, string options)
    {
        await PlanAsync("", Item("a", format, options), Item("new", "@daily"));
        await _world.PassAsync(2);

        _world.Proposer.ApplyLate();

        Assert.That(_world.Tasks.FindByName("new"), Is.Null);
    }

    [TestCase("updateTask", """{"name": "b", "title": "an item that the plan leaves as it is"}""")]
    [TestCase("deleteTask", """{"name": "a"}""")]
    [TestCase("deleteQueue", """{"name": "bank"}""")]
    [TestCase("updateTask", """{"name": "old", "set": "shop"}""")]
    [TestCase("createTask", """{"type":1,"name":"x","format":"@after old","callback":{"url":"http://a.test"}}""")]
    [TestCase("apply", """{"set":"pay","tasks":[{"name":"x","format":"@daily","callback":{"url":"http://a.test"}}]}""")]
    public async Task After_a_conflicting_write_nothing_of_it_is_applied(string call, string body)
    {
        await PlanAsync(
            """ "prune": true, "calendars": [{"name": "cn"}] """,
            Item("new", "@daily"), Item("a", EverySecond, "\"queue\": \"bank\""), Item("b", "@daily"));
        await _world.DoAsync(call, body);
        var before = await _world.BackupAsync();

        _world.Proposer.ApplyLate();
        await _world.StepAsync();

        Assert.That(await _world.BackupAsync(), Is.EqualTo(before));
    }

    [Test]
    public async Task The_call_plans_again_after_a_conflict()
    {
        var host = new ApiHost(state: ApiHost.NewState());
        var gate = host.Replica.Gate = new TaskCompletionSource();
        var slow = host.PostAsync("/xcron/apply", Request("\"prune\": true", Item("a", "@daily")));
        host.Replica.Gate = null;
        await host.PostAsync("/xcron/apply", Request("", Item("b", "@daily")));

        gate.SetResult();

        Assert.That(ChangesOf((await slow).Data), Is.EqualTo("create a; delete b"));
    }

    [TestCase("updateTask", """{"name": "a", "title": "another value of the same field"}""")]
    [TestCase("updateTask", """{"name": "old", "title": "still needed"}""")]
    [TestCase("pauseTask", """{"name": "a"}""")]
    [TestCase("setQueue", """{"name": "bank", "max_concurrent": 7}""")]
    [TestCase("setCalendar", """{"name": "cn", "off": ["2030-01-01"]}""")]
    [TestCase("apply", """{"set":"pay","tasks":[{"name":"x","format":"@daily","callback":{"url":"http://a.test"}}]}""")]
    public async Task A_plan_does_not_count_after_an_edit(string call, string body)
    {
        var request = await ConfirmedRequestAsync();
        await _world.DoAsync(call, body);
        var before = await _world.BackupAsync();

        var answer = await _world.PostAsync("apply", request);

        Assert.That(answer.Code, Is.EqualTo(1040));
        Assert.That(await _world.BackupAsync(), Is.EqualTo(before));
    }

    [Test]
    public async Task A_plan_outlasts_runs_is_for_one_request_and_can_be_repeated()
    {
        var request = await ConfirmedRequestAsync();
        await _world.PassAsync(3);

        var other = await _world.PostAsync("apply", request.Replace("mine", "other", StringComparison.Ordinal));
        var first = await _world.DoAsync("apply", request);
        var second = await _world.DoAsync("apply", request);

        Assert.That(Seconds, Is.Not.Empty);
        Assert.That(other.Code, Is.EqualTo(1040));
        Assert.That(ChangesOf(first), Does.EndWith("update a title; delete b; delete old"));
        Assert.That(ChangesOf(second), Is.Empty);
    }

    /// <summary>A request with the plan of its dry run.</summary>
    private async Task<string> ConfirmedRequestAsync()
    {
        const string Options =
            """ "prune": true, "queues": [{"name": "bank", "max_concurrent": 2}], "calendars": [{"name": "cn"}] """;
        var task = Item("a", EverySecond, "\"title\": \"mine\"");
        var dryRun = await _world.DoAsync("apply", Request($"{Options}, \"dry_run\": true", task));
        return Request($"{Options}, \"plan\": \"{dryRun.GetProperty("plan")}\"", task);
    }

    private async Task PlanAsync(string options, params string[] tasks)
    {
        _world.Proposer.NextFault = static () => MemoryProposer.Fault.UnknownAndAppliedLate;
        var answer = await _world.PostAsync("apply", Request(options, tasks));
        _world.Proposer.NextFault = static () => MemoryProposer.Fault.None;
        Assert.That(answer.Code, Is.EqualTo(1050), answer.Text);
    }
}
