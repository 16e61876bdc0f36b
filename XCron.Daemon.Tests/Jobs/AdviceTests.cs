using System.Net;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>What status says about tasks, and whether its advice helps. A night has ten seconds.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class AdviceTests : IDisposable
{
    private const string Watched =
        """ "done_within": 5, "retry": {"max_attempts": 2, "min_backoff": 1, "max_backoff": 1} """;
    private const string InOrder = $"{Watched}, \"in_order\": true";

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.ServiceUnavailable) };

    [TestCase(false, "xcron resume next")]
    [TestCase(true, "xcron get next")]
    public async Task If_a_pause_leaves_no_room_for_a_retry_a_resume_is_advised_unless_a_person_has_paused(
        bool byPerson, string command)
    {
        var failure = byPerson ? HttpStatusCode.NotFound : HttpStatusCode.Gone;
        _world.Respond = call => Task.FromResult<HttpStatusCode?>(call.Task == "job" ? HttpStatusCode.OK : failure);
        await _world.CreateAsync("job", Every10);
        await _world.CreateAsync("next", "@after job", """ "retry": {"max_attempts": 1} """);
        await _world.PassAsync(12);
        if (byPerson)
            await _world.DoAsync("pauseTask", """{"name": "next"}""");

        await _world.PassAsync(200);

        var problem = (await ProblemsAsync()).Single(static one => one.Kind == "tasks_failing");
        Assert.That(problem.Next?.Command, Is.EqualTo(command));
    }

    [TestCase(Watched, "tasks_failing", "job failed")]
    [TestCase(InOrder, "times_waiting", "job is retrying")]
    public async Task One_failure_is_one_problem_and_one_line_of_an_alert(string options, string kind, string title)
    {
        await _world.CreateAsync("job", Every10, options);
        await _world.PassAsync(options == InOrder ? 37 : 17);

        var problems = await ProblemsAsync();
        var alert = AlertMessage.Compose(_world.Tasks.Alerts, null, new(), _world.Tasks, _world.Clock.NowMs)!;

        using var _ = Assert.EnterMultipleScope();
        Assert.That(problems[0].Kind, Is.EqualTo(kind));
        Assert.That(problems.Select(static found => found.CausedBy).Skip(1), Is.Not.Empty.And.All.EqualTo(kind));
        Assert.That(problems[0].Message, Does.Contain($"{title}: HTTP 503 from "));
        Assert.That(alert.Summary, Does.EndWith(title));
        Assert.That(alert.Lines.Single().Advice, Is.EqualTo($" Next: {problems[0].Next!.Command}"));
    }

    [Test]
    public async Task A_silent_worker_is_not_said_to_catch_up_by_itself()
    {
        _world.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _world.CreateAsync("job", Every10, $$"""{{InOrder}}, "async": {"timeout": 3600}""");
        await _world.PassAsync(27);

        var problem = (await ProblemsAsync())[0];

        Assert.That(problem.Next!.Action, Is.EqualTo(NextActions.CheckWorker));
        Assert.That(
            problem.Message, Does.Contain("last heard on").And.Contain("blocks 1 later run").And.Not.Contain("itself"));
    }

    [Test]
    public async Task After_a_paused_restore_the_advice_resumes_all_periodic_tasks_and_no_order()
    {
        using var old = new JobWorld();
        await old.CreateAsync("month", "0 3 1 * *", Watched);
        await old.CreateAsync("night", "0 1 * * *", Watched);
        await old.CreateAsync("order", "+1h");
        await _world.DoAsync("import?paused=true", await old.BackupAsync());

        await _world.DoAsync("resumeTask", """{"name": "night"}""");
        var problem = (await ProblemsAsync()).Single();
        Assert.That(problem.Kind, Is.EqualTo("restore_unfinished"));
        Assert.That(problem.Tasks!.Select(static task => task.Name), Is.EqualTo(["month", "order"]));
        Assert.That(problem.Next!.Command, Is.EqualTo("xcron resume --paused-by restore --type periodic"));

        await _world.DoAsync("changeTasks", """{"action": "resume", "paused_by": "restore", "type": 1}""");
        Assert.That((await ProblemsAsync()).Single().Next!.Command, Is.EqualTo("xcron list --paused-by restore"));
        Assert.That(await _world.StateAsync("order"), Is.EqualTo("paused"));
    }

    [Test]
    public async Task A_failed_run_from_before_the_task_existed_stays_a_problem_after_the_next_success()
    {
        await _world.CreateAsync("job", Every10, Watched);
        await _world.OnJobAsync("runTask", $$""" "scheduled_time": "{{At(-20)}}" """);
        await _world.PassAsync(5);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _world.PassAsync(10);

        var run = (await ProblemsAsync()).Single().Run!;
        Assert.That(run.ScheduledTime.UnixMs, Is.EqualTo(JobWorld.StartMs - 20_000));

        await _world.DoAsync("retryRun", $$"""{"run_id": "{{run.Next!.Command!.Split(' ')[^1]}}"}""");
        await _world.PassAsync(1);
        Assert.That(await ProblemsAsync(), Is.Empty);
    }

    [Test]
    public async Task A_task_that_was_restored_to_before_its_failure_has_that_as_its_next_repair()
    {
        await _world.CreateAsync(
            "job", "@manual", """ "retry": {"max_attempts": 2, "min_backoff": 1, "max_backoff": 1} """);
        var backup = await _world.BackupAsync();
        var failed = (await _world.OnJobAsync("runTask")).GetProperty("run_id").GetString();
        await _world.PassAsync(5);
        await _world.OnJobAsync("deleteTask");
        await _world.DoAsync("import?paused=false", backup);

        var listed = (await _world.GetAsync("listRuns?status=failed&name=job")).GetProperty("runs")[0];
        var next = (await _world.GetAsync("queryTask?name=job")).GetProperty("next_repair");

        Assert.That($"{listed.GetProperty("repair")}, {next.GetProperty("run_id")}", Is.EqualTo($"retry, {failed}"));
    }

    [Test]
    public async Task A_name_that_looks_like_an_option_is_not_used_in_a_command()
    {
        var id = (await _world.CreateAsync("-job", Every10, InOrder)).GetProperty("task_id").GetString();
        await _world.DoAsync("pauseTask", """{"name": "-job"}""");
        await _world.PassAsync(17);

        Assert.That((await ProblemsAsync())[0].Next!.Command, Is.EqualTo($"xcron resume {id}"));
    }

    [Test]
    public async Task A_resume_does_not_announce_a_dismissed_run()
    {
        await _world.CreateAsync("job", Every10, InOrder);
        await _world.OnJobAsync("pauseTask");
        await _world.PassAsync(23);
        await _world.OnJobAsync("dismissRun", $$""" "scheduled_time": "{{At(10)}}", "skip": true""");

        Assert.That(SecondsOf(await _world.OnJobAsync("resumeTask"), "runs_now"), Is.EqualTo(20));
    }

    [Test]
    public async Task A_resume_names_the_run_that_xcron_has_given_up()
    {
        await _world.CreateAsync(
            "job", Every10, """ "in_order": true, "done_within": 5, "retry": {"max_attempts": 1} """);
        await _world.PassAsync(12);
        await _world.OnJobAsync("pauseTask");

        var warnings = (await _world.OnJobAsync("resumeTask")).GetProperty("warnings");

        Assert.That(
            warnings[0].GetString(),
            Does.StartWith("The resume does not retry 1 run").And.Contain("later runs keep waiting"));
    }

    [Test]
    public async Task A_dismissal_does_not_advise_until_for_a_task_that_cannot_use_it()
    {
        await _world.CreateAsync("job", Every10);

        var answer = await _world.PostAsync("dismissRun", $$"""{"name": "job", "scheduled_time": "{{At(10)}}"}""");

        Assert.That(answer.Message, Does.Contain("pause it").And.Not.Contain("until"));
    }

    public void Dispose() => _world.Dispose();

    /// <summary>Without those of the made-up nodes.</summary>
    private async Task<Finding[]> ProblemsAsync() =>
    [
        .. (await _world.GetAsync("status")).Deserialize(ResponseJson.TypeOf<StatusResponse>())!.Problems
            .Where(static found => found.Kind is not ("clock_wrong" or "node_down")),
    ];
}
