using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Store;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api.Operations.Teams;

/// <summary>The role operate may pause and resume a queue, and change nothing else of it.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class OnCallQueueTests
{
    private const string Pause = """{"name":"pay/limited","paused":true}""";

    private static readonly QueueLimits Limits = new() { MaxConcurrent = 3, MaxPerSecond = 2.5 };

    private TeamHost _host = null!;

    private InMemoryReplica Replica => _host.Running.Host.Replica;

    [SetUp]
    public async Task SetUp()
    {
        _host = await TeamHost.CreateAsync();
        await _host.AsOperatorAsync("setQueue", """{"name":"pay/limited","max_concurrent":3,"max_per_second":2.5}""");
    }

    [Test]
    public async Task It_pauses_and_resumes_and_the_limits_stay([Values("pay/limited", "pay/q")] string name)
    {
        var before = LimitsOf(name)!;

        foreach (var isPaused in (bool[])[true, true, false, false])
        {
            var answer = await SetAsync($$"""{"name":"{{name}}","paused":{{(isPaused ? "true" : "false")}}}""");

            Assert.That(answer.Code, Is.Zero, answer.Text);
            Assert.That(answer.Data.GetProperty("paused").GetBoolean(), Is.EqualTo(isPaused));
            Assert.That(LimitsOf(name), Is.EqualTo(before with { IsPaused = isPaused }));
        }
    }

    [Test]
    public async Task Its_pause_is_journaled_waits_for_callbacks_and_is_taken_on_a_nearly_full_disk()
    {
        var sendBarriers = _host.Running.Host.SendBarriers;

        await SetAsync("""{"name":"pay/limited","paused":true,"note":"the bank is down"}""");

        var change = (await _host.GetAsync("listChanges", "operate")).Data.GetProperty("changes")[0].GetRawText();
        using var _ = Assert.EnterMultipleScope();
        Assert.That(change, Does.Contain("\"action\":\"pause\"").And.Contain("the bank is down"));
        Assert.That(_host.Running.Host.SendBarriers, Is.EqualTo(sendBarriers + 1));
        Assert.That(CommandUrgency.Of(Replica.Proposed[^1]), Is.EqualTo(ProposalUrgency.Elevated));
    }

    [TestCase("setQueue", """{"name":"pay/limited","max_concurrent":9}""", "changing the limits")]
    [TestCase("setQueue", """{"name":"pay/limited","paused":true,"max_concurrent":3}""", "changing the limits")]
    [TestCase("setQueue", """{"name":"pay/limited","paused":true,"max_concurrent":null}""", "changing the limits")]
    [TestCase("setQueue", """{"name":"pay/limited","paused":false,"max_per_second":null}""", "changing the limits")]
    [TestCase("setQueue", """{"name":"pay/limited"}""", "setQueue without paused")]
    [TestCase("setQueue", """{"name":"pay/new"}""", "setQueue without paused")]
    [TestCase("setQueue", """{"name":"pay/new","paused":true}""", "the queue \"pay/new\", which does not exist")]
    [TestCase("setQueue", """{"name":"pay/new","paused":false}""", "the queue \"pay/new\", which does not exist")]
    [TestCase("deleteQueue", """{"name":"pay/limited"}""", "this call")]
    [TestCase("apply", """{"set":"pay/all","queues":[{"name":"pay/limited","paused":true}]}""", "this call")]
    public async Task Anything_else_is_refused_with_the_role_that_it_needs(string call, string body, string what)
    {
        var proposed = Replica.Proposed.Count;

        var answer = await _host.PostAsync(call, body, "operate");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(answer.Code, Is.EqualTo(ApiCode.NotAllowed));
        Assert.That(answer.Message, Does.Contain(what).And.EndWith("needs the role write"));
        Assert.That(Replica.Proposed, Has.Count.EqualTo(proposed));
    }

    [Test]
    public async Task A_reader_is_told_of_the_role_operate() =>
        Assert.That((await _host.PostAsync("setQueue", Pause, "read")).Message, Does.EndWith("needs the role operate"));

    [Test]
    public async Task A_team_neither_pauses_the_queue_of_another_nor_learns_that_it_exists()
    {
        var existing = await SetAsync("""{"name":"shop/q","paused":true}""");
        var missing = await SetAsync("""{"name":"shop/x","paused":true}""");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(existing.Code, Is.EqualTo(ApiCode.NotAllowed));
        Assert.That(existing.Message, Is.EqualTo(missing.Message.Replace("shop/x", "shop/q")).And.Contain("pay/"));
        Assert.That(LimitsOf("shop/q")!.IsPaused, Is.False);
    }

    [Test]
    public async Task A_queue_that_is_deleted_meanwhile_is_not_created_again()
    {
        var answer = await PauseBehindAsync("deleteQueue", """{"name":"pay/limited"}""");

        Assert.That((answer.Code, LimitsOf("pay/limited")), Is.EqualTo((ApiCode.NotAllowed, (QueueLimits?)null)));
    }

    [Test]
    public async Task Limits_that_are_changed_meanwhile_stay_changed()
    {
        var answer = await PauseBehindAsync("setQueue", """{"name":"pay/limited","max_concurrent":9}""");

        Assert.That(answer.Code, Is.Zero, answer.Text);
        Assert.That(LimitsOf("pay/limited"), Is.EqualTo(Limits with { MaxConcurrent = 9, IsPaused = true }));
    }

    /// <summary>Lets another change enter the log after the pause was checked, and before it is applied.</summary>
    private async Task<ApiAnswer> PauseBehindAsync(string call, string body)
    {
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var proposed = Replica.Proposed.Count;
        Replica.Gate = gate;
        var pause = SetAsync(Pause);
        Assert.That(Replica.Proposed, Has.Count.EqualTo(proposed + 1), "the pause is on its way");
        Replica.Gate = null;
        await _host.AsOperatorAsync(call, body);
        gate.SetResult();
        return await pause;
    }

    private Task<ApiAnswer> SetAsync(string body) => _host.PostAsync("setQueue", body, "operate");

    private QueueLimits? LimitsOf(string name) => _host.Running.Host.Parts.State.Tasks.Queues.Find(name)?.Limits;
}
