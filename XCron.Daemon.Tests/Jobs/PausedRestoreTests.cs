using System.Net;
using System.Text.Json;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>What an import says that it will send, and that it sends nothing with paused.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class PausedRestoreTests : IDisposable
{
    private const string Retried = """ "retry": {"min_backoff": 20, "max_backoff": 20} """;
    private const string Job = """ "async": {"timeout": 300}, "retry": {"min_backoff": 1, "max_backoff": 1} """;

    private readonly JobWorld _old = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
    private readonly JobWorld _new = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [Test]
    public async Task Overdue_has_exactly_the_tasks_that_are_then_sent([Values] bool isDryRun)
    {
        await CreateAllAsync();
        await _old.DoAsync("setQueue", """{"name": "stopped", "paused": true}""");
        await _old.CreateAsync("queued", "+30s", """ "queue": "stopped" """);
        await _old.CreateAsync("too-late", "+30s", """ "deadline": 5 """);
        await _old.CreateAsync("skips", "@every 100s", """ "misfire": "skip" """);
        await _old.CreateAsync("future", "+1h");
        var backup = await _old.BackupAsync();
        await _new.PassAsync(190);

        var paused = await _new.DoAsync("import?dry_run=true", backup);
        var result = await _new.DoAsync(isDryRun ? "import?paused=false&dry_run=true" : "import?paused=false", backup);
        await _new.DoAsync("import?paused=false", backup);
        await _new.PassAsync(1);

        string[] sent = ["order", "retried", "nightly"];
        Assert.That(_new.Calls.Select(static call => call.Task).Except(["next"]), Is.EquivalentTo(sent));
        Assert.That(NamesOf(result.GetProperty("overdue_tasks")), Is.EquivalentTo(sent));
        Assert.That(result.GetProperty("overdue").GetInt32(), Is.EqualTo(3));
        Assert.That(result.GetProperty("one_time").GetInt32(), Is.EqualTo(5));
        Assert.That(NamesOf(paused.GetProperty("overdue_tasks_at_resume")), Is.EquivalentTo(sent));
        Assert.That(paused.GetProperty("overdue_at_resume").GetInt32(), Is.EqualTo(3));
    }

    [Test]
    public async Task Nothing_is_sent_until_the_resume_also_after_a_restart_and_another_backup()
    {
        await CreateAllAsync();
        await _old.CreateAsync("in-flight", "+1s");
        _old.Clock.Advance(1000);
        await _old.SendAndHangAsync();
        using var between = new JobWorld();
        var result = await between.DoAsync("import?paused=true", await _old.BackupAsync());
        await _new.DoAsync("import?paused=false", await between.BackupAsync());

        await _new.RestartAsync(downSeconds: 100);
        await _new.PassAsync(60);
        Assert.That((_new.Calls.Count, result.GetProperty("overdue").GetInt32()), Is.EqualTo((0, 0)));
        Assert.That(
            (await _new.GetAsync("listTasks?state=paused")).GetProperty("tasks").GetArrayLength(), Is.EqualTo(6));
        var resumed = await _new.DoAsync("changeTasks", """{"action": "resume", "paused_by": "restore"}""");
        await _new.PassAsync(1);

        string[] sent = ["order", "retried", "nightly", "next", "in-flight"];
        Assert.That(_new.Calls.Select(static call => call.Task), Is.EquivalentTo(sent));
        Assert.That(_new.CallsOf("retried")[0].RunId, Is.EqualTo(_old.CallsOf("retried")[0].RunId));
        Assert.That(resumed.GetProperty("runs_now").GetInt32(), Is.EqualTo(4));
        Assert.That(await _new.StateAsync("retried"), Is.EqualTo("completed"));
    }

    [Test]
    public async Task A_resume_does_not_announce_a_run_that_must_not_be_sent_twice()
    {
        await _old.CreateAsync("job", "+1s", """ "retry": {"max_attempts": 1} """);
        _old.Clock.Advance(1000);
        await _old.SendAndHangAsync();
        await _new.DoAsync("import?paused=true", await _old.BackupAsync());

        var resumed = await _new.OnJobAsync("resumeTask");
        await _new.PassAsync(5);

        Assert.That((resumed.TryGetProperty("runs_now", out _), _new.Calls.Count), Is.EqualTo((false, 0)));
    }

    [Test]
    public async Task A_pause_takes_the_task_over_and_its_retry_stays_held()
    {
        await _old.CreateAsync("job", "+1s", Retried);
        await RestoreAsync(afterSeconds: 2);

        await _new.OnJobAsync("pauseTask", """ "note": "was paid" """);
        await _new.DoAsync("changeTasks", """{"action": "resume", "paused_by": "restore"}""");
        await _new.PassAsync(60);

        var task = await _new.GetAsync("queryTask?name=job");
        Assert.That((_new.Calls.Count, task.GetProperty("pause_note").GetString()), Is.EqualTo((0, "was paid")));
    }

    [TestCase("ok", "completed")]
    [TestCase("failed", "paused")]
    public async Task The_report_of_an_accepted_job_counts_and_causes_no_attempt(string status, string state)
    {
        _old.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _old.CreateAsync("job", "+1s", Job);
        await RestoreAsync(afterSeconds: 2);

        await _new.StopsAsync(_old.Calls[0], status);
        await _new.PassAsync(30);

        Assert.That((await _new.StateAsync("job"), _new.Calls.Count), Is.EqualTo((state, 0)));
    }

    [Test]
    public async Task A_manual_run_and_a_retry_work_and_the_pause_is_no_part_of_the_definition()
    {
        const string Options = """ "retry": {"max_attempts": 1}, "done_within": 2 """;
        await _old.CreateAsync("job", Every10, Options);
        await RestoreAsync(afterSeconds: 11);
        await _new.PassAsync(12);

        await _new.DoAsync("retryRun", $$"""{"run_id": "{{_old.Calls[0].RunId}}"}""");
        await _new.OnJobAsync("runTask");
        var repeated = await _new.CreateAsync("job", Every10, Options);

        Assert.That((_new.Calls.Count, await _new.OutstandingAsync()), Is.EqualTo((2, "job 20 paused")));
        Assert.That(repeated.GetProperty("existing").GetBoolean());
    }

    [Test]
    public async Task A_resume_gives_a_task_no_run_beyond_max_runs()
    {
        await _old.CreateAsync("job", Every10, $"{Retried}, \"max_runs\": 1");
        await RestoreAsync(afterSeconds: 11);

        await _new.OnJobAsync("resumeTask");
        await _new.PassAsync(60);

        Assert.That((await _new.StateAsync("job"), _new.Calls.Count), Is.EqualTo(("completed", 1)));
    }

    [Test]
    public async Task By_default_nothing_is_sent_and_status_has_a_problem_until_every_task_is_decided()
    {
        await CreateAllAsync();
        await _old.CreateAsync("future", "+1h");
        await _new.PassAsync(190);

        await _new.DoAsync("import", await _old.BackupAsync());
        await _new.PassAsync(5);
        var all = await ProblemAsync();
        var sent = _new.Calls.Count;
        await _new.DoAsync("changeTasks", """{"action": "resume", "paused_by": "restore", "type": 1}""");
        var oneTime = await ProblemAsync();
        await _new.DoAsync("deleteTask", """{"name": "order"}""");
        await _new.DoAsync("pauseTask", """{"name": "retried"}""");
        var last = await ProblemAsync();
        await _new.DoAsync("changeTasks", """{"action": "resume", "paused_by": "restore"}""");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(sent, Is.Zero);
        Assert.That(all, Is.EqualTo("5 nightly next order retried future: resume"));
        Assert.That(oneTime, Is.EqualTo("3 order retried future: inspect"));
        Assert.That(last, Is.EqualTo("1 future: inspect"));
        Assert.That(await ProblemAsync(), Is.Null);
        Assert.That(await _new.StateAsync("paused"), Is.EqualTo("paused"));
    }

    [Test]
    public async Task Status_counts_more_restored_tasks_than_it_reads()
    {
        var lines = Enumerable.Range(1, 2500).Select(static id => $$"""
            {"task_id": "{{id}}", "task": {"format": "+1h", "callback": {"url": "http://shop.test/a"} } }
            """);

        await _new.DoAsync("import", string.Join('\n', lines));

        Assert.That(await ProblemAsync(), Does.StartWith("2500 "));
    }

    [TestCase(100, "paused")]
    [TestCase(300, "scheduled")]
    public async Task The_pause_of_a_person_outlasts_the_resume_and_ends_at_its_end(int seconds, string state)
    {
        await _old.CreateAsync("job", "@every 1h");
        await _old.OnJobAsync("pauseTask", $"\"until\": {At(200)}");
        await _new.RestartAsync(downSeconds: seconds);

        var result = await _new.DoAsync("import", await _old.BackupAsync());
        await _new.DoAsync("changeTasks", """{"action": "resume", "paused_by": "restore"}""");

        Assert.That(await _new.StateAsync("job"), Is.EqualTo(state));
        Assert.That($"{result}".Contains("it resumes by itself then"), Is.EqualTo(state == "paused"));
        await _new.RestartAsync(downSeconds: 3600);
        Assert.That((await _new.StateAsync("job"), _new.Calls.Count), Is.EqualTo(("scheduled", 1)));
    }

    public void Dispose()
    {
        _old.Dispose();
        _new.Dispose();
    }

    private static string?[] NamesOf(JsonElement tasks) =>
        [.. tasks.EnumerateArray().Select(static task => task.GetProperty("name").GetString())];

    /// <summary>The count, the names and the advice of the problem restore_unfinished, or null.</summary>
    private async Task<string?> ProblemAsync() =>
        (from found in (await _new.GetAsync("status")).GetProperty("problems").EnumerateArray()
         where found.GetProperty("kind").GetString() == "restore_unfinished"
         let names = found.GetProperty("tasks").EnumerateArray()
             .Select(static task => task.TryGetProperty("name", out var name) ? name.GetString() : "")
         let action = found.GetProperty("next").GetProperty("action")
         select $"{found.GetProperty("count")} {string.Join(' ', names)}: {action}").SingleOrDefault();

    private async Task CreateAllAsync()
    {
        await _old.CreateAsync("order", "+30s");
        await _old.CreateAsync("retried", "+1s", Retried);
        await _old.CreateAsync("nightly", "@every 100s");
        await _old.CreateAsync("next", "@after nightly");
        await _old.CreateAsync("paused", "@every 100s", """ "paused": true """);
        await _old.PassAsync(2);
    }

    private async Task RestoreAsync(int afterSeconds)
    {
        await _old.PassAsync(afterSeconds);
        await _new.PassAsync(afterSeconds);
        await _new.DoAsync("import?paused=true", await _old.BackupAsync());
    }
}
