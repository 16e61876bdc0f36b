using System.Globalization;
using System.Net;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Every time that a resume would send can be dismissed before it.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DismissedPauseTests : IDisposable
{
    private const string All = """ "misfire": "fire_all" """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [TestCase("", "scheduled_time", 30, 1, "40")]
    [TestCase("", "scheduled_time", 10, 1, "30 40")]
    [TestCase("", "until", 33, 3, "40")]
    [TestCase(All, "scheduled_time", 10, 1, "20 30 40")]
    [TestCase(All, "scheduled_time", 20, 1, "10 30 40")]
    [TestCase(All, "until", 20, 2, "30 40")]
    [TestCase(All, "until", 100, 3, "40")]
    [TestCase(""" "done_within": 100 """, "scheduled_time", 30, 1, "40")]
    public async Task The_resume_sends_neither_a_dismissed_time_nor_its_follower(
        string options, string field, int second, int count, string sent)
    {
        await _world.CreateAsync("job", Every10, options);
        await _world.CreateAsync("next", "@after job");
        await _world.OnJobAsync("pauseTask");
        await _world.PassAsync(35);
        var request = $"\"{field}\": {At(second)}";

        var plan = await _world.OnJobAsync("dismissRun", $"{request}, \"dry_run\": true");
        var done = await _world.OnJobAsync("dismissRun", $"{request}, \"plan\": \"{plan.GetProperty("plan")}\"");
        var again = await _world.OnJobAsync("dismissRun", request);
        await _world.RestartAsync(downSeconds: 0);
        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(7);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(
            new[] { plan, done, again }.Select(static answer => answer.GetProperty("dismissed").GetInt32()),
            Is.EqualTo([count, count, 0]));
        Assert.That((SecondsOf("job"), SecondsOf("next")), Is.EqualTo((sent, sent)));
    }

    [Test]
    public async Task A_dismissed_order_is_finished_and_no_problem([Values] bool isOfQueue)
    {
        await _world.DoAsync("setQueue", $$"""{"name": "bank", "paused": {{(isOfQueue ? "true" : "false")}} }""");
        await _world.CreateAsync("job", "+10s", $"\"queue\": \"bank\", \"paused\": {(isOfQueue ? "false" : "true")}");
        await _world.PassAsync(15);

        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {At(10)}");
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": false}""");
        await _world.DoAsync("changeTasks", """{"action": "resume", "all_tasks": true}""");
        await _world.PassAsync(300);

        Assert.That((_world.Calls.Count, await _world.StateAsync("job")), Is.EqualTo((0, "expired")));
        Assert.That(await _world.FindingsAsync(), Is.Empty);
    }

    [TestCase("@delay 10s", "", "25")]
    [TestCase("@every 10s", "", "20")]
    [TestCase(Every10, """ "calendar": "all" """, "20")]
    [TestCase(Every10, """ "max_runs": 1 """, "20")]
    [TestCase(Every10, """ "end_at": 1800000012 """, "")]
    public async Task Every_schedule_goes_on_after_the_dismissed_time(string format, string options, string sent)
    {
        await _world.DoAsync("setCalendar", """{"name": "all"}""");
        await _world.CreateAsync("job", format, options);
        await _world.OnJobAsync("pauseTask");
        await _world.PassAsync(15);

        await _world.OnJobAsync("dismissRun", $"\"until\": {At(15)}");
        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(12);

        Assert.That(SecondsOf("job"), Is.EqualTo(sent));
        Assert.That(_world.Tasks.FindByName("job"), Has.Property("IsFinished").True.Or.Property("HasFuture").True);
    }

    [Test]
    public async Task A_time_that_has_waited_for_the_previous_run_is_dismissed_too()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", Every10, """ "overlap": "queue", "async": {"timeout": 300} """);
        await _world.PassAsync(22);
        await _world.OnJobAsync("pauseTask");
        await _world.StopsAsync(_world.Calls[0], "ok");

        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {At(20)}");
        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(10);

        Assert.That(SecondsOf("job"), Is.EqualTo("10 30"));
    }

    [Test]
    public async Task Work_that_was_done_by_hand_starts_the_follower_once([Values(10, 20)] int second)
    {
        await _world.CreateAsync("job", Every10);
        await _world.CreateAsync("next", "@after job");
        await _world.OnJobAsync("pauseTask");
        await _world.PassAsync(second + 5);

        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {At(second)}, \"followers\": \"run\"");
        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(3);

        Assert.That((SecondsOf("job"), SecondsOf("next")), Is.EqualTo(("", $"{second}")));
    }

    [Test]
    public async Task A_dismissal_is_refused_if_it_would_undo_an_earlier_one()
    {
        await _world.CreateAsync("job", Every10, All);
        await _world.OnJobAsync("pauseTask");
        await _world.RestartAsync(downSeconds: 345);
        for (var second = 20; second <= 330; second += 10)
            await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {At(second)}");

        var refused = await _world.PostAsync("dismissRun", $$"""{"name": "job", "scheduled_time": {{At(340)}} }""");
        await _world.OnJobAsync("resumeTask");
        await _world.PassAsync(4);

        Assert.That((refused.Reason, SecondsOf("job")), Is.EqualTo(("limit_reached", "10 340")));
    }

    private string SecondsOf(string name) => string.Join(
        ' ',
        from call in _world.CallsOf(name)
        select long.Parse(call.Time, CultureInfo.InvariantCulture) - (JobWorld.StartMs / 1000));
}
