using System.Net;
using System.Text.Json;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Tests.Api;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Jobs.DebtWorld;
using static XCron.Daemon.Tests.Jobs.JobWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Which edits in_order and needs refuse, and what the others say. JSON here has single quotes.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[WithAndWithoutType]
internal sealed class OrderEditTests : IDisposable
{
    private const string Watched = "'done_within': 5";
    private const string Step = "'in_order': true";
    private const string Head = $"{Watched}, {Step}";
    private const int Day = 86_400;

    private static readonly string Job = TaskOf("job", Every10, Head);
    private static readonly string Check = TaskOf("check", "@after job", Step);
    private static readonly string Month = TaskOf("month", "@monthly", $"{Head}, 'needs': ['check']");

    private JobWorld _world = new() { Respond = Always(HttpStatusCode.OK) };

    [TestCase(Every10, Step, "set done_within")]
    [TestCase(Every10, $"{Head}, 'misfire': 'skip'", "remove misfire")]
    [TestCase(Every10, $"{Head}, 'overlap': 'allow'", "remove overlap")]
    [TestCase(Every10, $"{Head}, 'deadline': 5", "remove deadline")]
    [TestCase(Every10, $"{Head}, 'only_latest': true", "remove only_latest")]
    [TestCase(Every10, $"{Watched}, 'needs': ['job']", "set in_order")]
    [TestCase(Every10, $"{Head}, 'needs': ['new']", "own name")]
    [TestCase(Every10, $"{Head}, 'needs': ['none']", "none.*does not exist")]
    [TestCase(Every10, $"{Head}, 'needs': ['alarm']", "alarm.*no done_within")]
    [TestCase("+1h", $"{Step}, 'needs': ['job']", "max_runs 1")]
    [TestCase("@delay 5s", Step, "use @every")]
    [TestCase("@after job fails", Step, "follower of successes")]
    [TestCase("@after alarm", Step, "alarm.*not in order")]
    public async Task A_bad_task_is_refused(string format, string options, string advice)
    {
        await ApplyAsync(Job, TaskOf("alarm", "@after job fails"));

        await RefusedAsync("createTask", TaskOf("new", format, options), advice);
        await RefusedAsync("createTask", TaskOf("new", format, $"{options}, 'if_exists': 'replace'"), advice);
    }

    [TestCase("deleteTask", "'name': 'check'", "has_followers.*month")]
    [TestCase("updateTask", "'task_id': 'ID', 'name': 'other'", "has_followers.*does not exist")]
    [TestCase("updateTask", "'name': 'job', 'done_within': null", "has_followers.*no done_within")]
    [TestCase("updateTask", "'name': 'check', 'format': '@after job ends'", "has_followers.*no done_within")]
    [TestCase("updateTask", "'name': 'job', 'only_latest': true", "only_latest")]
    [TestCase("updateTask", "'name': 'job', 'calendar': 'bank', 'day_off': 'next'", "day_off")]
    [TestCase("updateTask", $"'name': 'job', {Step}, 'needs': ['check']", "cycle")]
    [TestCase("updateTask", $"'name': 'job', {Step}, 'needs': ['month']", "cycle")]
    [TestCase("updateTask", "'name': 'check', 'format': '@after month'", "cycle")]
    [TestCase("updateTask", "'name': 'month', 'in_order': false, 'needs': []", "has_followers.*close")]
    public async Task An_edit_cannot_break_another_task(string call, string fields, string error)
    {
        await DoAsync("setCalendar", "{'name': 'bank'}");
        await ApplyAsync(
            TaskOf("close", "@after month", Step), Month, TaskOf("check", "@after job"),
            TaskOf("job", "@daily", Watched));

        await RefusedAsync(call, $"{{{fields.Replace("ID", $"{_world.Tasks.FindByName("check")!.Id}")}}}", error);
    }

    [Test]
    public async Task Apply_judges_only_the_final_state()
    {
        Assert.That(await ApplyAsync(Month, Check, Job), Is.Empty);
        await RefusedAsync("apply", SetOf(Month, Job), "has_followers.*check");
        await RefusedAsync("createTask", TaskOf("check", "+1h", "'if_exists': 'replace'"), "has_followers");

        await ApplyAsync(
            TaskOf("job", Every10, $"{Head}, 'needs': ['month']"), Check, TaskOf("month", "@monthly", Head));
        await ApplyAsync(TaskOf("job", Every10), TaskOf("check", "@after job"));

        Assert.That(_world.Tasks.Counters.Tasks, Is.EqualTo(2));
    }

    [Test]
    public async Task The_log_refuses_a_batch_that_was_planned_before_the_need([Values] bool isAtomic)
    {
        await ApplyAsync(Month, Check, Job);
        var delete = new TaskCommand { Delete = new() { TaskId = _world.Tasks.FindByName("check")!.Id.Value } };

        await _world.Proposer.ProposeAsync(TaskCommands.EncodeBatch(new() { Atomic = isAtomic, Steps = { delete } }));

        Assert.That(_world.Tasks.Counters.Tasks, Is.EqualTo(3));
    }

    [TestCase("'name_prefix': 'check'", 0)]
    [TestCase("'set': 'pay'", 3)]
    public async Task A_bulk_delete_takes_a_needed_task_only_after_those_that_need_it(string filter, int changed)
    {
        await ApplyAsync(Job, Check, Month);

        foreach (var more in (string[])[", 'dry_run': true", ""])
        {
            var data = await _world.DoAsync("changeTasks", Json($"{{'action': 'delete', {filter}{more}}}"));
            Assert.That(data.GetProperty("changed").GetInt32(), Is.EqualTo(changed));
        }
    }

    [TestCase("job", "'format': '@hourly'")]
    [TestCase("job", "'timezone': 'Asia/Tokyo'")]
    [TestCase("job", "'start_at': '+1h'")]
    [TestCase("job", "'end_at': '1800000015'")]
    [TestCase("job", "'max_runs': 2")]
    [TestCase("check", "'format': '@after other'")]
    [TestCase("check", "'start_at': '+1h'")]
    [TestCase("check", "'max_runs': 2")]
    public async Task An_edit_that_would_drop_a_waiting_time_is_refused(string name, string fields)
    {
        await ApplyAsync(Job, Check, TaskOf("other", "@yearly", Head));
        await PauseAsync(35);

        await RefusedAsync("updateTask", $"{{'name': '{name}', {fields}}}", "earlier_time_open.*3 runs");
        await RefusedAsync("createTask", TaskOf(name, "+1h", "'if_exists': 'replace'"), "earlier_time_open");
    }

    [TestCase("job", "@hourly", "check 10 skipped")]
    [TestCase("check", "@after other", "job 10 paused")]
    public async Task A_dismissal_makes_way_for_a_new_schedule(string name, string format, string outstanding)
    {
        await ApplyAsync(Job, Check, TaskOf("other", "@yearly", Head));
        await PauseAsync(11);

        await DoAsync("dismissRun", $"{{'name': '{name}', 'scheduled_time': '{At(10)}', 'skip': true}}");
        await DoAsync("updateTask", $"{{'name': '{name}', 'format': '{format}'}}");
        await _world.PassAsync(7);

        Assert.That(await _world.OutstandingAsync(), Is.EqualTo(outstanding));
    }

    [Test]
    public async Task Other_edits_keep_the_waiting_times(
        [Values(Every10, "@every 10s")] string format,
        [Values("'jitter': 1", "'max_runs': 3", "'end_at': null", "'calendar': 'bank'", "'done_within': 9")]
        string edit)
    {
        await DoAsync("setCalendar", "{'name': 'bank'}");
        await ApplyAsync(TaskOf("job", format, $"{Head}, 'end_at': '{At(32)}'"));
        await PauseAsync(35);

        Assert.That(await DoAsync("updateTask", $"{{'name': 'job', {edit}}}"), Is.Empty);
        Assert.That(await DoAsync("changeTasks", "{'action': 'resume', 'set': 'pay'}"), Does.Contain("sends 3 runs"));
        await _world.PassAsync(2);

        Assert.That(await _world.RowsAsync(), Is.EqualTo("10 ok, 20 ok, 30 ok"));
    }

    [TestCase("setCalendar", "'name': 'bank', 'off': ['2027-01-18']", "ends 1 run .2027-01-18", "0 4")]
    [TestCase("updateTask", "'name': 'job', 'calendar': 'other'", "ends 1 run .2027-01-15", "3 4")]
    [TestCase("updateTask", "'name': 'job', 'calendar': null", "also sends 2 runs", "0 1 2 3 4")]
    public async Task A_new_calendar_names_the_times_that_change(string call, string edit, string warning, string days)
    {
        await DoAsync("setCalendar", "{'name': 'bank'}");
        await DoAsync("setCalendar", "{'name': 'other', 'off': ['2027-01-15']}");
        await ApplyAsync(TaskOf("job", "1 8 * * *", $"{Head}, 'calendar': 'bank', 'timezone': 'UTC'"));
        await PauseAsync((4 * Day) + 100);

        Assert.That(await DoAsync(call, $"{{{edit}}}"), Does.Match(warning));
        Assert.That(await DoAsync("resumeTask", "{'name': 'job'}"), Does.Contain($"sends {days.Split().Length} run"));
        await _world.PassAsync(2);

        Assert.That(
            _world.Calls.Select(static one => one.Time),
            Is.EqualTo(days.Split().Select(static day => At(((day[0] - '0') * Day) + 60))));
        Assert.That(await _world.OutstandingAsync(), Is.Empty);
    }

    [Test]
    public async Task A_switch_says_what_happens_to_unsettled_times()
    {
        _world.Respond = Always(HttpStatusCode.InternalServerError);
        await ApplyAsync(TaskOf("job", Every10, $"{Watched}, 'retry': {{'max_attempts': 1}}"));
        await _world.PassAsync(11);

        Assert.That(await DoAsync("updateTask", $"{{'name': 'job', {Step}}}"), Does.Match("person.*1 run.*:00:10"));
        await _world.RestartAsync(24);
        Assert.That(await DoAsync("updateTask", "{'name': 'job', 'in_order': false}"), Does.Match("2 runs.*fire_once"));
    }

    [Test]
    public async Task A_switch_together_with_a_new_schedule_names_the_times_that_it_drops()
    {
        await ApplyAsync(Job);
        await PauseAsync(25);

        Assert.That(await ApplyAsync(TaskOf("job", "@daily", Watched)), Does.Contain("ends 2 runs"));
    }

    [Test]
    public async Task The_option_waits_for_a_dismissed_time_that_will_be_sent([Values("job", "check")] string name)
    {
        await ApplyAsync(name == "job" ? TaskOf("job", Every10, Watched) : Job, TaskOf("check", "@after job"));
        await DoAsync("dismissRun", $"{{'name': '{name}', 'until': '{At(10)}'}}");

        await RefusedAsync("apply", SetOf(Job, Check), "dismissed");
        await RefusedAsync("updateTask", $"{{'name': '{name}', {Step}}}", "dismissed");
        await _world.PassAsync(11);
        await ApplyAsync(Job, Check);
    }

    [Test]
    public async Task A_task_without_the_calendar_of_a_needed_chain_gets_a_warning()
    {
        const string Needing = $"{Head}, 'needs': ['check']";
        await DoAsync("setCalendar", "{'name': 'bank'}");
        await ApplyAsync(Job, Check, Month);

        Assert.That(await DoAsync("updateTask", "{'name': 'job', 'calendar': 'bank'}"), Does.Match("month.*calendar"));
        Assert.That(await DoAsync("createTask", TaskOf("a", "@daily", Needing)), Does.Contain("calendar"));
        Assert.That(await DoAsync("createTask", TaskOf("b", "@daily", $"{Needing}, 'calendar': 'bank'")), Is.Empty);
    }

    [Test]
    public async Task A_new_task_warns_about_the_stored_tasks_that_need_it([Values("true", "false")] string dryRun)
    {
        await DoAsync("setCalendar", "{'name': 'bank'}");
        await DoAsync("import?paused=false", $"{{'task_id': '7', 'task': {Month.ReplaceLineEndings("")}}}");

        var needed = TaskOf("check", "@daily", $"{Head}, 'calendar': 'bank', 'dry_run': {dryRun}");

        Assert.That(await DoAsync("createTask", needed), Does.Match("month.*calendar"));
    }

    [Test]
    public async Task An_import_says_that_a_need_is_missing_and_it_can_be_mended()
    {
        var line = $"{{'task_id': '7', 'task': {Month.ReplaceLineEndings("")}}}";
        Assert.That(await DoAsync("import?dry_run=true", line), Does.Match("month.*check.*does not exist"));
        Assert.That(await DoAsync("import?paused=false", line), Does.Match("month.*check.*does not exist"));
        Assert.That(await CountBrokenAsync(), Is.EqualTo(1));

        await DoAsync("createTask", Job);
        await DoAsync("updateTask", "{'name': 'month', 'needs': ['check', 'job']}");
        await RefusedAsync("createTask", TaskOf("check", "@after month"), "cycle");
        await DoAsync("createTask", Check);

        Assert.That(await CountBrokenAsync(), Is.Zero);
    }

    [Test]
    public async Task An_export_brings_a_finished_task_along_if_it_is_needed([Values] bool isReversed)
    {
        await DoAsync("createTask", TaskOf("check", Every10, $"{Watched}, 'max_runs': 1"));
        await DoAsync("createTask", TaskOf("other", Every10, $"{Watched}, 'max_runs': 1"));
        await DoAsync("createTask", Month);
        await _world.PassAsync(11);
        var lines = (await _world.BackupAsync("export")).Trim().Split('\n');
        var file = string.Join('\n', isReversed ? Enumerable.Reverse(lines) : lines);
        Replace(new JobWorld());

        Assert.That(await DoAsync("import?dry_run=true", file) + await DoAsync("import?paused=false", file), Is.Empty);
        Assert.That((_world.Tasks.Counters.Tasks, await CountBrokenAsync()), Is.EqualTo((2, 0)));
    }

    public void Dispose() => _world.Dispose();

    private static string Json(string text) => text.Replace('\'', '"');

    private static string SetOf(params string[] tasks) =>
        $"{{'set': 'pay', 'prune': true, 'tasks': [{string.Join(',', tasks)}]}}";

    private void Replace(JobWorld world)
    {
        _world.Dispose();
        _world = world;
    }

    private Task<string> ApplyAsync(params string[] tasks) => DoAsync("apply", SetOf(tasks));

    /// <summary>Returns the warnings.</summary>
    private async Task<string> DoAsync(string call, string body) =>
        (await _world.DoAsync(call, Json(body))).TryGetProperty("warnings", out var warnings)
            ? string.Join(' ', warnings.EnumerateArray())
            : "";

    private async Task RefusedAsync(string call, string body, string pattern)
    {
        var before = await _world.BackupAsync("export");
        var answer = JsonElement.Parse((await _world.PostAsync(call, Json(body))).Text);

        Assert.That(answer.TryGetProperty("reason", out var reason), answer.ToString());
        Assert.That($"{reason} {answer.GetProperty("message")}", Does.Match(pattern));
        Assert.That(await _world.BackupAsync("export"), Is.EqualTo(before));
    }

    private async Task PauseAsync(int seconds)
    {
        await _world.OnJobAsync("pauseTask");
        await _world.RestartAsync(seconds);
    }

    private async Task<int> CountBrokenAsync() =>
        (await _world.GetAsync("listTasks?needs=broken")).GetProperty("tasks").GetArrayLength();
}
