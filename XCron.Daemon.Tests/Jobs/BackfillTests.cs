using System.Globalization;
using System.Net;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Api;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>The chain job, second, third runs each minute. Times are seconds after the start of the world.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class BackfillTests : IDisposable
{
    private const string InOrder = """ "done_within": 600, "in_order": true """;
    private const string Twice = """ "retry": {"max_attempts": 2, "min_backoff": 1, "max_backoff": 1} """;
    private const string Slowly = """ "retry": {"max_attempts": 2, "min_backoff": 20, "max_backoff": 20} """;

    private static readonly string[] OfMadeUpNodes = ["clock_wrong", "node_down"];

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    private static string Past => Range(-180, 0);

    /// <summary>Such as "job -60, second -60".</summary>
    private string Sent => SentBy(_world);

    public void Dispose() => _world.Dispose();

    [TestCase("")]
    [TestCase(InOrder)]
    public async Task It_sends_each_time_through_all_steps_with_the_id_of_its_time(string options)
    {
        await CreateChainAsync(options);

        var plan = await _world.OnJobAsync("backfill", $"{Range(-120, 0)}, \"dry_run\": true");
        Assert.That((plan.GetProperty("times").GetArrayLength(), Sent), Is.EqualTo((2, "")));
        await _world.OnJobAsync("backfill", Range(-120, 0));
        await _world.PassAsync(3);
        var repeated = await _world.OnJobAsync("backfill", Range(-120, 0));
        await _world.PassAsync(3);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(Sent, Is.EqualTo("job -120, second -120, third -120, job -60, second -60, third -60"));
        Assert.That(
            _world.Calls.Select(static call => call.RunId.Split('-')[1]),
            Is.EqualTo(_world.Calls.Select(static call => $"{call.Time}000")));
        Assert.That(repeated.GetProperty("existing").GetBoolean());
        Assert.That(await ProgressAsync(), Is.EqualTo("done 2"));
    }

    [Test]
    public async Task Again_needs_a_plan_gives_new_ids_and_uses_a_plan_once()
    {
        await CreateChainAsync(InOrder);
        await _world.PassAsync(62);
        var again = $"{Range(60, 61)}, \"again\": true";

        var plain = await _world.PostAsync("backfill", $$"""{"name": "job", {{Range(60, 61)}} }""");
        var unplanned = await _world.PostAsync("backfill", $$"""{"name": "job", {{again}} }""");
        var plan = (await _world.OnJobAsync("backfill", $"{again}, \"dry_run\": true")).GetProperty("plan");
        for (var round = 0; round < 2; round++)
        {
            await _world.OnJobAsync("backfill", $"{again}, \"plan\": \"{plan}\"");
            await _world.PassAsync(3);
        }

        using var _ = Assert.EnterMultipleScope();
        Assert.That(plain.Message, Does.Contain("from after the task began"));
        Assert.That((unplanned.Code, unplanned.Field), Is.EqualTo((1000, "plan")));
        Assert.That(Sent, Is.EqualTo("job 60, second 60, third 60, job 60, second 60, third 60"));
        Assert.That(_world.Calls.Select(static call => call.RunId), Is.Unique);
    }

    [TestCase("retryRun", "", "second -180, third -180, job -120")]
    [TestCase("dismissRun", "", "job -120")]
    [TestCase("dismissRun", ", \"followers\": \"run\"", "third -180, job -120")]
    public async Task It_stops_at_a_failure_until_a_person_acts(string call, string more, string next)
    {
        const string Failed = "job -180, second -180, second -180";
        await CreateChainAsync(InOrder);
        _world.Respond = static sent =>
            Task.FromResult<HttpStatusCode?>(sent.Task == "second" ? HttpStatusCode.BadGateway : HttpStatusCode.OK);
        await _world.OnJobAsync("backfill", Past);
        await _world.PassAsync(70);
        Assert.That((Sent, await ProgressAsync()), Is.EqualTo((Failed, "stopped 0")), "and the time 60 waits");
        Assert.That(await ProblemsAsync(_world), Does.Contain("backfill_stopped"));

        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.DoAsync(call, $$"""{"name": "second", "scheduled_time": {{At(-180)}} {{more}} }""");
        await _world.PassAsync(8);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(Sent, Does.StartWith($"{Failed}, {next}").And.EndWith("third -60, job 60, second 60, third 60"));
        Assert.That((await ProgressAsync(), await ProblemsAsync(_world)), Is.EqualTo(("done 3", "")));
    }

    [Test]
    public async Task A_step_that_was_done_by_hand_gets_no_further_attempt_and_the_later_steps_go_on(
        [Values("", "\"done_within\": 600", InOrder)] string options, [Values] bool wasSent)
    {
        await CreateChainAsync(options);
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": true}""");
        await _world.OnJobAsync("updateTask", wasSent ? Slowly : "\"queue\": \"bank\"");
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        await _world.OnJobAsync("backfill", Range(-120, 0));
        await _world.PassAsync(2);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);

        var done = await DoByHandAsync(-120, options == InOrder ? ", \"skip\": true" : "");
        var repeated = await DoByHandAsync(-120);
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": false}""");
        await _world.PassAsync(40);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((done.Code, repeated.Code), Is.EqualTo((0, 0)), done.Text + repeated.Text);
        Assert.That(done.Text, Does.Not.Contain("still"));
        Assert.That(
            Sent,
            Is.EqualTo($"{(wasSent ? "job -120, " : "")}second -120, third -120, job -60, second -60, third -60"));
        Assert.That((await ProgressAsync(), await ProblemsAsync(_world)), Is.EqualTo(("done 2", "")));
    }

    [TestCase(-180, "run_in_progress")]
    [TestCase(-120, "backfill_in_progress")]
    public async Task Work_by_hand_is_refused_while_the_later_steps_cannot_start(int time, string reason)
    {
        await CreateChainAsync("");
        await _world.PostAsync("backfill", $$"""{"name": "job", {{Past}} }""");
        await _world.SendAndHangAsync();

        Assert.That((await DoByHandAsync(time)).Text, Does.Contain(reason));
    }

    [Test]
    public async Task A_backup_of_0_6_with_two_open_runs_of_a_backfill_is_restored([Values] bool isCancelled)
    {
        using var old = new JobWorld(ClusterVersion.V06) { Respond = JobWorld.Always(HttpStatusCode.BadGateway) };
        await old.CreateAsync("job", "* * * * *", Slowly);
        await old.OnJobAsync("backfill", Past);
        await old.PassAsync(2);
        var task = old.Tasks.FindByName("job")!;
        await old.Proposer.ProposeAsync(TaskCommands.EncodeDismiss(new DismissRun
        {
            TaskId = task.Id.Value,
            Revision = task.Revision,
            ScheduledMs = task.Run!.ScheduledMs,
            NowMs = JobWorld.StartMs + 2000,
            RunsFollowers = true,
        }));
        await old.PassAsync(2);

        await _world.PostAsync("import?paused=false", await old.BackupAsync());
        Assert.That(_world.Tasks.FindByName("job")!.Runs.Count(static run => run.IsOfBackfill), Is.EqualTo(2));
        await _world.OnJobAsync("backfill", isCancelled ? "\"cancel\": true" : Past);
        await _world.PassAsync(40);

        if (isCancelled)
            Assert.That((Sent, _world.Tasks.FindByName("job")!.Runs.Count), Is.EqualTo(("", 0)));
        else
            Assert.That((await ProgressAsync(), await ProblemsAsync(_world)), Is.EqualTo(("done 3", "")));
    }

    [Test]
    public async Task Again_repeats_no_step_after_one_that_it_leaves_out()
    {
        await CreateChainAsync(InOrder);
        await _world.PassAsync(62);
        var again = $"{Range(60, 61)}, \"again\": true";
        var plan = (await _world.OnJobAsync("backfill", $"{again}, \"dry_run\": true")).GetProperty("plan");
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        await _world.OnJobAsync("backfill", $"{again}, \"plan\": \"{plan}\"");
        await _world.PassAsync(5);
        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {At(60)}");

        var next = await _world.OnJobAsync("backfill", $"{again}, \"dry_run\": true");

        Assert.That(next.GetProperty("times").GetArrayLength(), Is.Zero, $"{next}");
    }

    [Test]
    public async Task While_it_lasts_the_chain_cannot_change_and_a_cancel_frees_it()
    {
        await CreateChainAsync(InOrder);
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        await _world.OnJobAsync("backfill", Past);
        await _world.PassAsync(5);

        (string Call, string Body)[] changes =
        [
            ("deleteTask", """{"name": "third"}"""), ("deleteTask", """{"name": "third", "dry_run": true}"""),
            ("updateTask", """{"name": "third", "format": "@after job"}"""),
            ("backfill", $$"""{"name": "second", {{Range(-600, -300)}} }"""),
        ];
        foreach (var (call, body) in changes)
            Assert.That((await _world.PostAsync(call, body)).Text, Does.Contain("backfill_in_progress"), body);
        await _world.PassAsync(60);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        var cancelled = await _world.DoAsync("backfill", """{"name": "third", "cancel": true}""");
        await _world.PassAsync(5);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(cancelled.GetProperty("warnings")[0].GetString(), Does.StartWith("The backfill leaves 3 runs"));
        Assert.That(Sent, Is.EqualTo("job -180, job -180, job 60, second 60, third 60"));
        Assert.That(await ProgressAsync(), Is.EqualTo("cancelled 0"));
    }

    [Test]
    public async Task A_pause_and_a_restore_stop_it_and_the_same_request_goes_on_with_the_same_ids()
    {
        var again = $"{Past}, \"again\": true";
        await CreateChainAsync(InOrder);
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": true}""");
        await _world.DoAsync("updateTask", """{"name": "third", "queue": "bank"}""");
        var plan = (await _world.OnJobAsync("backfill", $"{again}, \"dry_run\": true")).GetProperty("plan");
        again += $", \"plan\": \"{plan}\"";
        await _world.OnJobAsync("backfill", again);
        await _world.PassAsync(2);
        using var restored = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };
        await restored.DoAsync("import?paused=false", await _world.BackupAsync());
        await _world.OnJobAsync("pauseTask");

        foreach (var world in (JobWorld[])[_world, restored])
        {
            await world.DoAsync("setQueue", """{"name": "bank", "paused": false}""");
            await world.PassAsync(3);
            Assert.That(SentBy(world), Does.Not.Contain("-120"));
            Assert.That(await ProblemsAsync(world), Does.Contain("backfill_stopped"));
            await world.OnJobAsync("backfill", again);
            await world.PassAsync(5);
        }

        Assert.That(_world.Calls, Has.Count.EqualTo(9));
        Assert.That(
            restored.Calls.Select(static call => call.RunId),
            Is.EqualTo(_world.Calls.Skip(2).Select(static call => call.RunId)));
    }

    [Test]
    public async Task A_restored_backfill_does_not_wait_for_a_run_that_was_repaired_after_the_backup()
    {
        await CreateChainAsync("");
        _world.Respond = static call =>
            JobWorld.Always(call.Task == "second" ? HttpStatusCode.BadGateway : HttpStatusCode.OK)(call);
        await _world.OnJobAsync("backfill", Past);
        await _world.PassAsync(10);
        var backup = await _world.BackupAsync();
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.DoAsync("retryRun", $$"""{"run_id": "{{_world.CallsOf("second")[0].RunId}}"}""");
        await _world.PassAsync(5);
        await _world.DoAsync("changeTasks", """{"action": "delete", "type": 1}""");

        await _world.DoAsync("import?paused=false", backup);

        var backfill = (await _world.GetAsync("queryTask?name=job")).GetProperty("backfill");
        Assert.That(backfill.GetProperty("stopped_by").GetString(), Is.EqualTo("restore"));
        await _world.OnJobAsync("backfill", Past);
        await _world.PassAsync(5);
        Assert.That(await ProgressAsync(), Is.EqualTo("done 3"));
    }

    [TestCase("@every 1m", "", -180, "has no cron expression")]
    [TestCase("@manual", "", -180, "has no cron expression")]
    [TestCase("+1h", "", -180, "is a one-time task")]
    [TestCase("* * * * *", "\"overlap\": \"skip\"", -180, "has overlap")]
    [TestCase("* * * * *", "\"done_within\": 60, \"only_latest\": true", -180, "has only_latest")]
    [TestCase("* * * * *", "", -60_060, "the range has 1001 times")]
    public async Task It_is_refused_with_the_cause(string format, string options, int since, string cause)
    {
        await _world.CreateAsync("job", format, options);

        Assert.That(
            (await _world.PostAsync("backfill", $$"""{"name": "job", {{Range(since, 0)}} }""")).Message,
            Does.Contain(cause));
    }

    [Test]
    public async Task In_order_it_does_not_overtake_an_earlier_time()
    {
        await CreateChainAsync(InOrder);
        _world.Respond = JobWorld.Always(HttpStatusCode.BadGateway);
        await _world.PassAsync(65);

        var answer = await _world.PostAsync(
            "backfill", $$"""{"name": "job", {{Range(0, 61)}}, "again": true, "dry_run": true}""");

        Assert.That(answer.Text, Does.Contain("earlier_time_open"));
    }

    [Test]
    public async Task A_late_success_of_the_run_that_has_stopped_it_counts_after_later_runs()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync(
            "job", "* * * * *", """ "keep_runs": 1, "async": {"timeout": 5}, "retry": {"max_attempts": 1} """);
        await _world.OnJobAsync("backfill", Range(-60, 0));
        await _world.PassAsync(1);

        // The job times out. Then the next scheduled run takes the only row of the history.
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.PassAsync(61);
        Assert.That((Sent, await ProgressAsync()), Is.EqualTo(("job -60, job 60", "stopped 0")));

        await _world.StopsAsync(_world.Calls[0], "ok");

        Assert.That(await ProgressAsync(), Is.EqualTo("done 1"));
    }

    private static string Range(int since, int until) => $"\"since\": {At(since)}, \"until\": {At(until)}";

    private static string SentBy(JobWorld world) => string.Join(
        ", ",
        world.Calls.Select(
            static call =>
                $"{call.Task} {long.Parse(call.Time, CultureInfo.InvariantCulture) - (JobWorld.StartMs / 1000)}"));

    private static async Task<string> ProblemsAsync(JobWorld world) => string.Join(
        ' ',
        (await world.GetAsync("status")).GetProperty("problems").EnumerateArray()
            .Select(static one => $"{one.GetProperty("kind")}").Except(OfMadeUpNodes));

    private Task<ApiAnswer> DoByHandAsync(int time, string more = "") => _world.PostAsync(
        "dismissRun", $$"""{"name": "job", "scheduled_time": {{At(time)}}, "followers": "run" {{more}} }""");

    private async Task<string> ProgressAsync()
    {
        var progress = (await _world.GetAsync("queryTask?name=job")).GetProperty("backfill");
        return $"{progress.GetProperty("state")} {progress.GetProperty("done")}";
    }

    private async Task CreateChainAsync(string options)
    {
        await _world.CreateAsync("job", "* * * * *", options == "" ? Twice : $"{options}, {Twice}");
        var ofFollowers = options != InOrder ? Twice : $"\"in_order\": true, {Twice}";
        await _world.CreateAsync("second", "@after job", ofFollowers);
        await _world.CreateAsync("third", "@after second", ofFollowers);
    }
}
