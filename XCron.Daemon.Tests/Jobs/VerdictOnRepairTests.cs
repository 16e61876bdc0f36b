using System.Net;
using System.Text.Json;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Calls and advice agree on what may be sent, and the advice is safe to type.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class VerdictOnRepairTests : IDisposable
{
    private const string Daily = """ "timezone": "UTC", "done_within": 3600, "retry": {"max_attempts": 2} """;
    private const string Twice = """ "retry": {"max_attempts": 2, "min_backoff": 1, "max_backoff": 1} """;
    private const int Day = 86_400;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task A_day_that_was_repaired_under_a_new_id_is_not_sent_again_when_its_runs_are_forgotten()
    {
        await FailAtNineAsync(""", "keep_runs": 1 """);
        var repeated = await _world.DoAsync("runFailed", $$"""{"since": {{On(0)}} }""");
        await _world.PassHoursAsync(49);
        var sent = _world.Calls.Count;

        var answer = await _world.OnJobAsync("runTask", $"\"scheduled_time\": {On(0, 9)}");

        Assert.That(WarningsOf(repeated), Does.Contain("new ids"));
        Assert.That((answer.TryGetProperty("existing", out _), _world.Calls.Count), Is.EqualTo((true, sent)));
    }

    [TestCase(0, "day_has_other_run")]
    [TestCase(4, "day_is_done")]
    public async Task A_failed_run_whose_day_has_a_later_hour_is_not_advised_and_not_sent_in_bulk(
        int hours, string caution)
    {
        await FailAtNineAsync();
        await GiveTheDayASecondTimeAsync();
        await _world.PassHoursAsync(hours);
        var (sent, problem) = (_world.Calls.Count, await ProblemAsync());

        var all = await _world.OnJobAsync("retryRun", "\"all\": true");
        var failed = await _world.DoAsync("runFailed", $$"""{"since": {{On(0)}}, "same_id": true}""");
        var bulk = await _world.DoAsync("changeTasks", """{"action": "retry", "name_prefix": "job"}""");
        await _world.PassAsync(1);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(problem.GetProperty("run").GetProperty("caution").GetString(), Is.EqualTo(caution));
        Assert.That(CommandOf(problem), Is.EqualTo("xcron get job"));
        Assert.That($"{all.GetProperty("left_out")} {failed.GetProperty("started")}", Is.EqualTo("1 0"));
        Assert.That($"{bulk.GetProperty("left_out")[0].GetProperty("reason")}", Is.EqualTo(caution));
        Assert.That(_world.Calls, Has.Count.EqualTo(sent));
    }

    [Test]
    public async Task A_day_that_has_succeeded_at_another_hour_is_sent_only_with_again()
    {
        await FailAtNineAsync();
        await GiveTheDayASecondTimeAsync();
        await _world.PassHoursAsync(4);
        var (id, sent) = (_world.Calls[0].RunId, _world.Calls.Count);

        var retry = await _world.PostAsync("retryRun", $$"""{"run_id": "{{id}}"}""");
        await _world.OnJobAsync("runTask", $"\"again\": \"{id}\"");

        Assert.That(retry.Text, Does.Contain("time_settled").And.Contains("has succeeded at another hour"));
        Assert.That(_world.Calls, Has.Count.EqualTo(sent + 1));
    }

    [Test]
    public async Task After_a_new_zone_the_day_does_not_decide_and_a_person_is_asked()
    {
        await _world.CreateAsync("job", "0 20 * * *", Daily);
        await _world.PassHoursAsync(13);
        await _world.PassAsync(30);
        Mend();
        await _world.OnJobAsync("updateTask", """ "timezone": "Asia/Shanghai" """);
        await _world.PassHoursAsync(16);

        var problem = await ProblemAsync();
        var retry = await _world.DoAsync("retryRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");

        Assert.That(problem.GetProperty("next").GetProperty("action").GetString(), Is.EqualTo("verify"));
        Assert.That(WarningsOf(retry), Does.Contain("may be for the same period"));
    }

    [TestCase("0 9 1 * *", """ "format": "0 9 2 * *" """, -80, "2027-01-01 09:00")]
    [TestCase("0 20 * * *", """ "timezone": "Asia/Shanghai" """, -5, "2027-01-14 04:00")]
    [TestCase("0 9 * * *", """ "format": "0 5 * * *" """, -5, null)]
    public async Task A_backfill_names_the_stored_runs_that_it_cannot_match(
        string format, string change, int firstDay, string? named)
    {
        Mend();
        await _world.CreateAsync("job", format, Daily);
        await _world.BackfillAsync(firstDay == -5 ? -2 : -20, -1);
        await _world.OnJobAsync("updateTask", change);

        var plan = await _world.OnJobAsync("backfill", $"{Days(firstDay, -1)}, \"dry_run\": true");

        Assert.That(
            WarningsOf(plan),
            named is null ? Does.Not.Contain("nearby") : Does.Contain($"for the same period: {named}"));
    }

    [Test]
    public async Task A_dismissed_month_and_its_backfill_on_an_earlier_day_name_each_other()
    {
        await _world.CreateAsync("job", "0 9 5 * *", Daily);
        await _world.BackfillAsync(-14, -1);
        await _world.PassAsync(30);
        await _world.OnJobAsync("dismissRun", $"\"scheduled_time\": {_world.Calls[0].Time}");
        Mend();
        await _world.OnJobAsync("updateTask", """ "format": "0 9 2 * *" """);

        var backfill = await _world.OnJobAsync("backfill", Days(-14, -1));
        await _world.PassAsync(5);
        var retry = await _world.DoAsync("retryRun", $$"""{"run_id": "{{_world.Calls[0].RunId}}"}""");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(WarningsOf(backfill), Does.Contain("for the same period: 2027-01-05 09:00"));
            Assert.That(WarningsOf(retry), Does.Contain("for the same period: 2027-01-02 09:00"));
        }
    }

    [Test]
    public async Task A_payout_that_was_done_by_hand_starts_its_receipt_and_no_refund()
    {
        await _world.CreateAsync("job", "+1s", """ "retry": {"for": "1h"} """);
        await _world.CreateAsync("receipt", "@after job");
        await _world.CreateAsync("refund", "@after job fails");
        await _world.PassAsync(3);

        await _world.OnJobAsync("dismissRun", $"{TimeOfFirstCall()}, \"followers\": \"run\"");
        await _world.PassAsync(1);

        Assert.That(_world.Calls.Select(static call => call.Task).Distinct(), Is.EqualTo(["job", "receipt"]));
    }

    [TestCase(Twice, 1)]
    [TestCase(""" "retry": {"for": 2} """, 0)]
    public async Task After_the_deadline_status_advises_a_look_and_each_plan_warns(string retry, int inBulk)
    {
        await _world.CreateAsync("job", "+1s", $"{retry}, \"deadline\": 10");
        await _world.PassAsync(6);
        var inTime = CommandOf(await ProblemAsync());
        await _world.PassAsync(6);

        var named = await _world.OnJobAsync("retryRun", $"{TimeOfFirstCall()}, \"dry_run\": true");
        var bulk = await _world.DoAsync("changeTasks", """{"action": "retry", "type": 2, "dry_run": true}""");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(inTime, Does.StartWith("xcron retry "));
        Assert.That(CommandOf(await ProblemAsync()), Is.EqualTo("xcron get job"));
        Assert.That(new[] { WarningsOf(named), WarningsOf(bulk) }, Has.All.Contains("deadline"));
        Assert.That(bulk.GetProperty("runs").GetInt32(), Is.EqualTo(inBulk));
    }

    [TestCase(0, 0)]
    [TestCase(10, 1)]
    public async Task Only_a_retry_that_is_asked_for_after_the_deadline_is_sent_after_it(int waitSeconds, int sent)
    {
        await _world.DoAsync("setQueue", """{"name": "q"}""");
        await _world.CreateAsync("job", "+1s", """ "retry": {"for": 2}, "deadline": 10, "queue": "q" """);
        await _world.PassAsync(5 + waitSeconds);
        await _world.DoAsync("setQueue", """{"name": "q", "paused": true}""");
        var before = _world.Calls.Count;

        await _world.OnJobAsync("retryRun", TimeOfFirstCall());
        await _world.PassAsync(10);
        await _world.DoAsync("setQueue", """{"name": "q", "paused": false}""");
        await _world.PassAsync(3);

        Assert.That((_world.Calls.Count - before, await _world.StateAsync("job")), Is.EqualTo((sent, "failed")));
    }

    [Test]
    public async Task An_order_that_fails_after_a_run_by_hand_can_be_repaired(
        [Values("retryRun", "dismissRun")] string call)
    {
        Mend();
        await _world.CreateAsync("job", "+5s", Twice);
        await _world.OnJobAsync("runTask", "\"extra\": true");
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await _world.PassAsync(9);
        var failing = await _world.FindingsAsync();
        Mend();

        await _world.OnJobAsync(call, $"\"scheduled_time\": \"{_world.Calls[^1].Time}\"");
        await _world.PassAsync(1);

        Assert.That((failing.Length, (await _world.FindingsAsync()).Length), Is.EqualTo((1, 0)));
    }

    [Test]
    public async Task A_success_by_hand_warns_of_a_retry_also_if_it_was_asked_for_at_a_whole_second()
    {
        await _world.CreateAsync("job", "*/10 * * * * *", """ "retry": {"max_attempts": 1} """);
        await _world.PassAsync(13);
        Mend();

        await _world.OnJobAsync("runTask");
        await _world.PassAsync(1);

        var failed = (await _world.RunsAsync("job"))[^1];
        Assert.That(failed.TryGetProperty("caution", out var caution) ? $"{caution}" : null, Is.EqualTo("run_by_hand"));
    }

    [Test]
    public async Task A_dismissed_order_that_is_retried_gets_its_whole_time_and_fails_visibly()
    {
        await _world.CreateAsync("job", "+1s", """ "retry": {"for": 10} """);
        await _world.PassAsync(2);
        await _world.OnJobAsync("dismissRun", TimeOfFirstCall());
        var before = _world.Calls.Count;

        await _world.OnJobAsync("retryRun", TimeOfFirstCall());
        await _world.PassAsync(15);

        Assert.That(_world.Calls.Count - before, Is.GreaterThan(3));
        Assert.That((await ProblemAsync()).GetProperty("kind").GetString(), Is.EqualTo("tasks_failing"));
    }

    [Test]
    public async Task A_backup_restores_after_a_restore_has_found_an_old_failure_repaired()
    {
        await _world.CreateAsync("job", "+1s", Twice);
        await _world.PassAsync(4);
        await _world.RestartAsync(Day + 10);
        var old = await _world.BackupAsync();
        Mend();
        await _world.OnJobAsync("retryRun", TimeOfFirstCall());
        await _world.RestartAsync(Day + 10);
        await _world.PostAsync("import?paused=false", old);
        using var empty = new JobWorld();

        var answer = await empty.PostAsync("import?paused=false", await _world.BackupAsync());
        var of07 = await empty.PostAsync(
            "import?paused=false", old.Replace("\"state\":\"failed\"", "\"state\":\"completed\""));

        Assert.That(old, Does.Contain("kept_until"));
        Assert.That((answer.Code, of07.Code), Is.EqualTo((0, 0)), answer.Text + of07.Text);
        Assert.That(WarningsOf(of07.Data), Does.Contain("kept_until is ignored"));
    }

    [Test]
    public async Task A_retrying_order_gets_advice_that_works_and_a_dry_run_has_the_warnings_of_its_dismissal()
    {
        await _world.CreateAsync("job", "+1s");
        await _world.PassAsync(1.5);

        var update = await _world.PostAsync("updateTask", """{"name": "job", "format": "+1h"}""");
        var plan = await _world.OnJobAsync("dismissRun", $"{TimeOfFirstCall()}, \"dry_run\": true");
        var done = await _world.OnJobAsync("dismissRun", TimeOfFirstCall());

        Assert.That(update.Message, Does.Contain("delete the task and create it again").And.Not.Contains("runTask"));
        Assert.That($"{plan}", Does.StartWith($"{$"{done}"[..^1]},\"plan\":").And.Not.Contains("warnings"));
    }

    private static string WarningsOf(JsonElement data) =>
        data.TryGetProperty("warnings", out var warnings) ? string.Join(' ', warnings.EnumerateArray()) : "";

    private static string? CommandOf(JsonElement problem) =>
        problem.GetProperty("next").GetProperty("command").GetString();

    private void Mend() => _world.Respond = JobWorld.Always(HttpStatusCode.OK);

    private string TimeOfFirstCall() => $"\"scheduled_time\": \"{_world.Calls[0].Time}\"";

    private async Task<JsonElement> ProblemAsync() =>
        (await _world.FindingsAsync()).First(static found => found.TryGetProperty("run", out _));

    /// <summary>A new hour alone does not do that. But after an interval, a cron expression counts from now.</summary>
    private async Task GiveTheDayASecondTimeAsync()
    {
        await _world.OnJobAsync("updateTask", """ "format": "@every 24h" """);
        await _world.OnJobAsync("updateTask", """ "format": "0 12 * * *" """);
    }

    private async Task FailAtNineAsync(string options = "")
    {
        await _world.CreateAsync("job", "0 9 * * *", Daily + options);
        await _world.PassHoursAsync(1);
        await _world.PassAsync(30);
        Mend();
    }
}
