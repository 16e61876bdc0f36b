using System.Globalization;
using System.Net;
using System.Text.Json;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>
/// A restore into a cluster in which the application has declared its tasks again. A night has ten seconds. The old
/// cluster books night 10, fails at 20 and is lost at 25. The application comes back at 45.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ReplacingRestoreTests : IDisposable
{
    private const string Retry = """ "retry": {"max_attempts": 2, "min_backoff": 1, "max_backoff": 2} """;
    private const string Step = $"\"in_order\": true, {Retry}";
    private const string Nightly = $"{Step}, \"done_within\": 5";
    private const string Once = """ "done_within": 5, "retry": {"max_attempts": 1} """;
    private const string Replace = "import?paused=false&replace=true";

    private readonly List<string> _booked = [];
    private readonly HashSet<string> _failing = ["job 20"];
    private readonly JobWorld _old = new();
    private readonly JobWorld _new = new();
    private string _backup = "";
    private int _backAt = 45;

    public ReplacingRestoreTests() => _old.Respond = _new.Respond = call =>
    {
        var time = $"{call.Task} {decimal.Parse(call.Time, CultureInfo.InvariantCulture) - (JobWorld.StartMs / 1000)}";
        var fails = _failing.Contains(time);
        if (!fails)
            _booked.Add(time);
        return Task.FromResult<HttpStatusCode?>(fails ? HttpStatusCode.BadGateway : HttpStatusCode.OK);
    };

    private string Booked => string.Join(", ", _booked);

    [Test]
    public async Task Each_night_is_booked_once([Values(1, 20)] int keptRuns, [Values] bool hasCalendar)
    {
        var options = $"{Nightly}, \"keep_runs\": {keptRuns}" + (hasCalendar ? ", \"calendar\": \"all\"" : "");
        const string Calendar = """{"name": "all", "weekdays": ["mon", "tue", "wed", "thu", "fri", "sat", "sun"]""";
        await _old.DoAsync("setCalendar", Calendar + "}");
        await _new.DoAsync("setCalendar", Calendar + """, "off": ["2040-01-01"]}""");
        string[] tasks =
        [
            JobWorld.TaskOf("job", Every10, options),
            JobWorld.TaskOf("check", "@after job", $"{Step}, \"keep_runs\": {keptRuns}"),
        ];
        await LoseAsync(tasks);
        await _new.PassAsync(27);

        var result = await _new.DoAsync(Replace, _backup);
        var repeated = await _new.DoAsync(Replace, _backup);
        await ApplyAsync(_new, tasks);
        await _new.RestartAsync(downSeconds: 1);
        Assert.That((await _new.StateAsync("job"), await _new.StateAsync("check")), Is.EqualTo(("paused", "paused")));
        await ResumeAsync(10);

        Assert.That(NightsOf("job"), Is.EqualTo("50 60 70 20 30 40 80"));
        Assert.That(NightsOf("check"), Is.EqualTo("50 60 70 20 30 40 80"));
        Assert.That(_new.Tasks.FindByName("job")!.Id, Is.EqualTo(_old.Tasks.FindByName("job")!.Id));
        Assert.That(await _new.OutstandingAsync(), Is.Empty);
        Assert.That((CountOf(result, "replaced"), CountOf(repeated, "unchanged")), Is.EqualTo((2, 2)));
    }

    [TestCase("job", "retryRun", "job 60, check 60, job 70, check 70")]
    [TestCase("check", "retryRun", "check 60, job 70, check 70")]
    [TestCase("check", "dismissRun", "job 70, check 70")]
    public async Task A_failure_waits_for_a_person_and_holds_later_nights_back(string name, string call, string then)
    {
        await LoseAsync(JobWorld.TaskOf("job", Every10, Nightly), JobWorld.TaskOf("check", "@after job", Step));
        _failing.Add($"{name} 60");
        await _new.PassAsync(27);
        var result = await _new.DoAsync(Replace, _backup);
        _failing.Clear();
        _booked.Clear();

        await ResumeAsync(4);
        Assert.That(Booked, Is.EqualTo("job 20, check 20, job 30, check 30, job 40, check 40"));
        Assert.That(await _new.OutstandingAsync(), Does.Contain($"{name} 60 failed"));
        _booked.Clear();
        await _new.DoAsync(call, $$"""{"name": "{{name}}", "scheduled_time": "{{At(60)}}"}""");
        await _new.PassAsync(2);

        Assert.That(Booked, Is.EqualTo(then));
        Assert.That(
            result.GetProperty("replaced_tasks").EnumerateArray().Single(task => $"{task.GetProperty("name")}" == name)
                .GetProperty("failed").EnumerateArray().Select(static time => $"{time}"),
            Is.EqualTo([At(60)]));
    }

    [TestCase("fire_all", "50 60 30 40 70", "job 20 failed")]
    [TestCase("fire_once", "50 60 70", "job 20 failed, job 30 skipped, job 40 skipped")]
    public async Task Misfire_decides_only_about_the_times_that_nobody_has_run(string misfire, string run, string owed)
    {
        await LoseAsync(JobWorld.TaskOf("job", Every10, $"{Once}, \"misfire\": \"{misfire}\", \"keep_runs\": 1"));
        await _new.PassAsync(17);
        using var next = new JobWorld { Respond = _new.Respond };
        await _new.DoAsync(Replace, _backup);

        // The times that were run are in the next backup too.
        await next.RestartAsync(downSeconds: 63);
        await next.DoAsync("import?paused=false", await _new.BackupAsync());
        await next.OnJobAsync("resumeTask");
        await next.PassAsync(14);

        Assert.That((NightsOf("job"), await next.OutstandingAsync()), Is.EqualTo((run, owed)));
    }

    /// <summary>A person retries only what is outstanding, and so books nothing twice either.</summary>
    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 40 })]
    [Category("Slow")]
    public async Task No_night_is_lost_or_booked_twice(int seed)
    {
        var random = new Random(seed);
        var (isInOrder, keep) = (random.Next(2) == 0, $"\"keep_runs\": {random.GetItems<int>([1, 2, 20], 1)[0]}");
        var misfire = random.GetItems<string>(["fire_all", "fire_once", "skip"], 1)[0];
        var options = isInOrder ? Nightly : $"{Retry}, \"done_within\": 5, \"misfire\": \"{misfire}\"";
        string[] tasks =
        [
            JobWorld.TaskOf("job", Every10, $"{options}, {keep}, \"end_at\": \"{At(125)}\""),
            JobWorld.TaskOf("check", "@after job", $"{(isInOrder ? Step : Retry)}, {keep}"),
        ];
        _backAt = random.Next(26, 60);
        await LoseAsync(tasks, random.Next(4) == 0 ? tasks[..1] : tasks);
        for (var count = random.Next(4); count > 0; count--)
            _failing.Add($"{(random.Next(2) == 0 ? "job" : "check")} {random.Next(3, 10) * 10}");
        await _new.PassAsync(random.Next(60));

        await _new.DoAsync(Replace, _backup);
        _failing.Clear();
        await _new.RestartAsync(downSeconds: random.Next(30));
        await ResumeAsync(2);
        for (var round = 0; round < 30; round++)
        {
            await _new.RestartAsync(downSeconds: 6);
            if ((await _new.OutstandingRowsAsync()).ToList().Find(NeedsPerson) is { ValueKind: not 0 } row)
            {
                var (name, time) = (row.GetProperty("name"), row.GetProperty("scheduled_time"));
                await _new.DoAsync("retryRun", $$"""{"name": "{{name}}", "scheduled_time": "{{time}}"}""");
            }

            await _new.PassAsync(1);
        }

        var nights = Enumerable.Range(2, 11).Select(static night => night * 10);
        Assert.That(_booked, Is.EquivalentTo(nights.SelectMany(static at => (string[])[$"job {at}", $"check {at}"])));

        static bool NeedsPerson(JsonElement row) => $"{row.GetProperty("cause")}" is "failed" or "skipped";
    }

    [Test]
    public async Task A_night_at_the_very_moment_of_the_declaration_was_not_run()
    {
        _backAt = 40;
        await LoseAsync(JobWorld.TaskOf("job", Every10, $"{Nightly}, \"keep_runs\": 1"));
        await _new.PassAsync(22);

        await _new.DoAsync(Replace, _backup);
        await ResumeAsync(3);

        Assert.That(NightsOf("job"), Is.EqualTo("50 60 20 30 40"));
    }

    [Test]
    public async Task The_log_refuses_a_replacement_whose_task_has_run_since_it_was_computed()
    {
        await LoseAsync(JobWorld.TaskOf("job", Every10, Nightly));
        var seen = _new.Tasks.FindByName("job")!;
        await _new.PassAsync(7);

        await _new.Proposer.ProposeAsync(TaskCommands.EncodeRestore(new Restore
        {
            Items = { new RestoreItem { Task = SnapshotFormat.MessageOf(_old.Tasks.FindByName("job")!) } },
            Expected = { new ExpectedTask { TaskId = seen.Id.Value, Revision = seen.Revision, Replace = true } },
        }));

        Assert.That(_new.Tasks.FindByName("job")!.Id, Is.EqualTo(seen.Id));
    }

    [Test]
    public async Task Nights_that_were_made_up_by_hand_are_not_sent_again()
    {
        await LoseAsync(JobWorld.TaskOf("job", Every10, Nightly), JobWorld.TaskOf("check", "@after job", Step));
        foreach (var night in (int[])[20, 40])
        {
            await _new.OnJobAsync("runTask", $"\"scheduled_time\": \"{At(night)}\"");
            await _new.PassAsync(1);
        }

        await _new.DoAsync(Replace, _backup);
        await ResumeAsync(9);

        Assert.That((NightsOf("job"), NightsOf("check")), Is.EqualTo(("20 40 30 50", "20 40 30 50")));
        Assert.That(await _new.OutstandingAsync(), Is.Empty);
    }

    [Test]
    public async Task A_task_that_needs_the_chain_waits_for_the_nights_of_the_backup()
    {
        var job = JobWorld.TaskOf("job", Every10, Nightly);
        await LoseAsync([job, JobWorld.TaskOf("month", "*/30 * * * * *", $"{Nightly}, \"needs\": [\"job\"]")], [job]);
        await _new.PassAsync(7);

        await _new.DoAsync(Replace, _backup);
        await _new.PassAsync(1);
        await ResumeAsync(3);

        Assert.That(Booked, Is.EqualTo("job 50, job 20, job 30, month 30, job 40").Or
            .EqualTo("job 50, job 20, job 30, job 40, month 30"));
    }

    [Test]
    public async Task A_run_in_progress_keeps_the_whole_chain([Values] bool isDryRun)
    {
        const string Job = """ "async": {"timeout": 300} """;
        await LoseAsync(JobWorld.TaskOf("job", Every10, Once), JobWorld.TaskOf("check", "@after job", Job));
        _new.Respond = static call => Task.FromResult<HttpStatusCode?>(
            call.Task == "job" ? HttpStatusCode.OK : HttpStatusCode.Accepted);
        await _new.PassAsync(7);
        var before = (_new.Tasks.FindByName("job"), _new.Tasks.FindByName("check"));

        var answer = await _new.PostAsync($"{Replace}&dry_run={(isDryRun ? "true" : "false")}", _backup);

        Assert.That(ReasonsOf(answer.Data), Is.EqualTo(["run_in_progress", "run_in_progress"]));
        Assert.That((_new.Tasks.FindByName("job"), _new.Tasks.FindByName("check")), Is.EqualTo(before));
    }

    [Test]
    public async Task A_step_that_cannot_be_restored_keeps_the_whole_chain()
    {
        await LoseAsync([JobWorld.TaskOf("job", Every10, Once), JobWorld.TaskOf("check", "@after job")], []);
        await _new.CreateAsync("job", "+1h");
        await _new.CreateAsync("check", "@after job");
        var before = (_new.Tasks.FindByName("job"), _new.Tasks.FindByName("check"));

        var answer = await _new.PostAsync(Replace, _backup);

        Assert.That(CountOf(answer.Data, "failed"), Is.EqualTo(2));
        Assert.That((_new.Tasks.FindByName("job"), _new.Tasks.FindByName("check")), Is.EqualTo(before));
    }

    [Test]
    public async Task A_new_follower_stays_and_one_that_was_not_declared_owes_what_it_missed()
    {
        var job = JobWorld.TaskOf("job", Every10, Once);
        await LoseAsync([job, JobWorld.TaskOf("check", "@after job")], [job, JobWorld.TaskOf("mail", "@after job")]);
        await _new.PassAsync(7);

        await _new.DoAsync(Replace, _backup);
        await ResumeAsync(10);

        Assert.That((NightsOf("mail"), NightsOf("check")), Is.EqualTo(("50 60", "60")));
        Assert.That(await _new.OutstandingAsync("&name=check"), Is.EqualTo("check 50 skipped"));
    }

    [Test]
    public async Task A_follower_that_is_restored_alone_owes_what_it_missed([Values(1, 20)] int keptRuns)
    {
        _failing.Add("job 40");
        await _old.CreateAsync("job", Every10, $"{Once}, \"keep_runs\": {keptRuns}");
        await _old.CreateAsync("check", "@after job");
        await _old.PassAsync(25);
        var backup = await _old.BackupAsync();
        await _old.DoAsync("deleteTask", """{"name": "check"}""");
        await _old.PassAsync(41);

        await _old.DoAsync("import?paused=false", backup);
        Assert.That(
            await _old.OutstandingAsync("&name=check"),
            Is.EqualTo("check 30 skipped, check 50 skipped, check 60 skipped"));
        await _old.DoAsync("retryRun", $$"""{"name": "check", "scheduled_time": "{{At(50)}}"}""");
        await _old.PassAsync(1);

        Assert.That(await _old.OutstandingAsync("&name=check"), Is.EqualTo("check 30 skipped, check 60 skipped"));
    }

    /// <summary>Its predecessor has had more runs since its end than a ledger lists.</summary>
    [Test]
    public async Task A_follower_that_is_restored_long_after_its_end_owes_the_times_before_it()
    {
        _failing.Clear();
        await _old.CreateAsync("job", Every10, $"{Once}, \"keep_runs\": 1");
        await _old.CreateAsync("check", "@after job", $"\"end_at\": {At(45)}");
        await _old.PassAsync(25);
        var backup = await _old.BackupAsync();
        await _old.DoAsync("deleteTask", """{"name": "check"}""");
        await _old.PassAsync(30 + (10 * Ledger.MaxDebts));

        await _old.DoAsync("import?paused=false", backup);

        Assert.That(await _old.OutstandingAsync("&name=check"), Is.EqualTo("check 30 skipped, check 40 skipped"));
    }

    /// <summary>Its predecessor succeeds twice more, and then fails more often than a ledger lists.</summary>
    [Test]
    public async Task A_follower_that_is_restored_after_a_long_failure_owes_the_successes_before_it()
    {
        _failing.Clear();
        _failing.UnionWith(Enumerable.Range(5, Ledger.MaxDebts + 10).Select(static night => $"job {night * 10}"));
        await _old.CreateAsync("job", Every10, $"{Once}, \"keep_runs\": 1");
        await _old.CreateAsync("check", "@after job");
        await _old.PassAsync(25);
        var backup = await _old.BackupAsync();
        await _old.DoAsync("deleteTask", """{"name": "check"}""");
        await _old.PassAsync(50 + (10 * Ledger.MaxDebts));

        await _old.DoAsync("import?paused=false", backup);

        Assert.That(await _old.OutstandingAsync("&name=check"), Is.EqualTo("check 30 skipped, check 40 skipped"));
    }

    [Test]
    public async Task Without_the_option_the_conflict_says_what_would_be_lost()
    {
        await LoseAsync(JobWorld.TaskOf("job", Every10, Nightly));

        var line = (await _new.PostAsync("import?paused=false", _backup)).Data.GetProperty("errors")[0];

        Assert.That((line.GetProperty("replaceable").GetBoolean(), CountOf(line, "unsettled")), Is.EqualTo((true, 3)));
    }

    [Test]
    public async Task A_follower_of_a_renamed_task_is_refused([Values("true", "false")] string isDryRun)
    {
        await _old.CreateAsync("job", Every10);
        await _old.CreateAsync("check", "@after job");
        var (backup, id) = (await _old.BackupAsync(), _old.Tasks.FindByName("job")!.Id);
        await _old.DoAsync("deleteTask", """{"name": "check"}""");
        await _old.DoAsync("updateTask", $$"""{"task_id": "{{id}}", "name": "renamed"}""");

        var answer = await _old.PostAsync($"import?paused=false&dry_run={isDryRun}", backup);

        Assert.That((CountOf(answer.Data, "created"), CountOf(answer.Data, "failed")), Is.EqualTo((0, 2)));
    }

    /// <summary>After the backup, tasks are deleted, renamed, linked anew and created again.</summary>
    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 60 })]
    [Category("Slow")]
    public async Task A_dry_run_says_what_the_restore_does(int seed)
    {
        var random = new Random(seed);
        _failing.UnionWith(["t0 10", "t1 20", "t2 30", "t3 10"]);
        await ChangeAsync(14);
        var backup = await _old.BackupAsync(random.Next(4) == 0 ? "export" : "backup");
        await ChangeAsync(14);
        var call = $"import?replace={Flag()}&paused={Flag()}";

        var dry = await _old.PostAsync($"{call}&dry_run=true", backup);
        var real = await _old.PostAsync(call, backup);

        Assert.That(real.Code, Is.EqualTo(dry.Code));
        Assert.That(FieldsOf(real.Data), Is.EqualTo(FieldsOf(dry.Data)));

        string Flag() => random.Next(3) == 0 ? "false" : "true";
        string Name() => $"t{random.Next(5)}";
        async Task ChangeAsync(int count)
        {
            for (var step = 0; step < count; step++)
            {
                var (format, options) = random.Next(7) switch
                {
                    < 3 => ($"@after {Name()}", Retry),
                    3 => ("+1h", ""),
                    4 => (Every10, Nightly),
                    _ => (Every10, Once),
                };
                var name = Name();
                var id = _old.Tasks.FindByName(name)?.Id;
                var (action, body) = random.Next(7) switch
                {
                    0 or 1 => ("deleteTask", $$"""{"name": "{{name}}"}"""),
                    2 => ("updateTask", $$"""{"task_id": "{{id}}", "name": "{{Name()}}"}"""),
                    _ => ("createTask", JobWorld.TaskOf(name, format, options)),
                };
                await _old.PostAsync(action, body);
                await _old.PassAsync(random.Next(3));
            }
        }
    }

    [Test]
    public async Task RunFailed_finds_the_failures_of_both_tasks_once()
    {
        await LoseAsync(JobWorld.TaskOf("job", Every10, Once));
        _failing.Add("job 50");
        await _new.PassAsync(7);
        _failing.Clear();
        await _new.DoAsync(Replace, _backup);

        var result = await _new.DoAsync("runFailed", """{"since": "1", "error": "HTTP 502", "same_id": true}""");
        await _new.PassAsync(2);

        Assert.That(CountOf(result, "started"), Is.EqualTo(2), $"{result}");
        Assert.That(NightsOf("job").Split(' '), Is.EquivalentTo(["20", "50"]));
    }

    [Test]
    public async Task A_make_up_stays_done_although_its_row_is_gone([Values(1, 20)] int keptRuns)
    {
        await LoseAsync(JobWorld.TaskOf("job", Every10, $"{Once}, \"keep_runs\": {keptRuns}"));
        await _new.DoAsync("runTask", $$"""{"name": "job", "scheduled_time": "{{(JobWorld.StartMs / 1000) + 30}}"}""");
        await _new.PassAsync(17);

        await _new.DoAsync(Replace, _backup);
        await _new.DoAsync("resumeTask", """{"name": "job"}""");
        await _new.PassAsync(7);

        Assert.That(await _new.OutstandingAsync(), Does.Contain("job 20").And.Not.Contain("job 30"));
    }

    public void Dispose()
    {
        _old.Dispose();
        _new.Dispose();
    }

    private static int CountOf(JsonElement data, string field) => data.GetProperty(field).GetInt32();

    private static string[] ReasonsOf(JsonElement data) =>
        [.. data.GetProperty("errors").EnumerateArray().Select(static line => $"{line.GetProperty("reason")}")];

    private static string[] FieldsOf(JsonElement data) =>
        [.. data.EnumerateObject().Where(static field => field.Name != "dry_run").Select(static field => $"{field}")];

    private static Task<JsonElement> ApplyAsync(JobWorld world, string[] tasks) =>
        world.DoAsync("apply", $$"""{"set": "app", "tasks": [{{string.Join(',', tasks)}}]}""");

    private static Task<JsonElement> ResumeAllAsync(JobWorld world) =>
        world.DoAsync("changeTasks", """{"action": "resume", "paused_by": "restore"}""");

    private string NightsOf(string name) => string.Join(
        ' ', _booked.Select(static one => one.Split(' ')).Where(one => one[0] == name).Select(static one => one[1]));

    private Task LoseAsync(params string[] tasks) => LoseAsync(tasks, tasks);

    private async Task LoseAsync(string[] tasks, string[] declared)
    {
        await ApplyAsync(_old, tasks);
        await _old.PassAsync(25);
        _backup = await _old.BackupAsync();
        await _new.RestartAsync(downSeconds: _backAt);
        if (declared.Length > 0)
            await ApplyAsync(_new, declared);
        _failing.Clear();
        _booked.Clear();
    }

    private async Task ResumeAsync(int seconds)
    {
        await ResumeAllAsync(_new);
        await _new.PassAsync(seconds);
    }
}
