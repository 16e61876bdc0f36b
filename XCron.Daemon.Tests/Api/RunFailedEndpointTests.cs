using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.State;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api;

internal sealed class RunFailedEndpointTests
{
    private const string Call = "/xcron/runFailed";
    private static readonly OwnerSession Node = new(new NodeId(1), 7);

    private SchedulerState _state = null!;
    private ApiHost _host = null!;

    [SetUp]
    public async Task SetUpAsync()
    {
        _state = ApiHost.NewState();
        _host = new ApiHost(state: _state);
        await ApplyAsync(Sessions.Renew(Node));
        await ApplyAsync(TaskCommands.EncodeQueue(new SetQueue { Name = "pay" }));
    }

    [Test]
    public async Task Each_failed_run_is_made_again_once_for_its_own_time_however_often_that_is_asked()
    {
        var times = await FailAsync("a", "http://a.test/x", "pay", times: 3);
        await FailAsync("b", "http://b.test/y", "default", times: 1);

        var first = await _host.PostAsync(Call, """{"queue":"pay"}""");
        var again = await _host.PostAsync(Call, """{"url_prefix":"http://a.test/"}""");
        var open = _state.FindByName("a")!.Runs.ToArray();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(
                first.Data.GetRawText(),
                Does.StartWith("""{"started":3,"existing":0,"refused":0,"complete":true,"errors":[],"warnings":[""")
                    .And.Contains("new ids"));
            Assert.That(Counts(again), Is.EqualTo((0, 3, 0)));
            Assert.That(open.Select(static run => run.ScheduledMs).Order(), Is.EqualTo(times));
            Assert.That(open.Select(static run => run.Attempt), Is.All.Zero, "each waits for its turn");
            Assert.That(_state.FindByName("b")!.Runs, Is.Empty, "of another queue");
        }
    }

    [Test]
    public async Task With_full_memory_a_task_gets_one_open_run_and_the_others_wait_for_it()
    {
        await FailAsync("a", "http://a.test/x", "pay", times: 2);
        _host.NoMemory = new ApiError(ApiCode.Overloaded, Wording.Same("full"));

        var answer = _host.PostAsync(Call, """{"queue":"pay"}""");
        Assert.That((_state.FindByName("a")!.Runs.Count, answer.IsCompleted), Is.EqualTo((1, false)));

        _host.NoMemory = null;
        Assert.That(Counts(await answer), Is.EqualTo((2, 0, 0)));
    }

    [Test]
    public async Task Run_ids_select_these_runs_and_no_others()
    {
        var times = await FailAsync("a", "http://a.test/x", "pay", times: 3);
        await FailAsync("b", "http://a.test/x", "pay", times: 1);
        var id = _state.FindByName("a")!.Id;

        var answer = await _host.PostAsync(Call, $$"""{"run_ids":["{{id}}-{{times[0]}}","{{id}}-{{times[2]}}"]}""");

        var open = _state.FindByName("a")!.Runs.ToArray();
        Assert.That(Counts(answer), Is.EqualTo((2, 0, 0)));
        Assert.That(open.Select(static run => run.ScheduledMs), Is.EquivalentTo([times[0], times[2]]));
    }

    [Test]
    public async Task A_set_selects_the_runs_of_its_tasks_and_no_others()
    {
        foreach (var name in (string[])["member", "stranger", "loner", "gone"])
            await FailAsync(name, "http://a.test/x", "pay", times: 2);
        await _host.PostAsync("/xcron/updateTask", """{"name":"member","set":"night"}""");
        await _host.PostAsync("/xcron/updateTask", """{"name":"stranger","set":"nightly"}""");
        await _host.PostAsync("/xcron/deleteTask", """{"name":"gone"}""");

        var elsewhere = await _host.PostAsync(Call, """{"set":"night","queue":"default"}""");
        var answer = await _host.PostAsync(Call, """{"set":"night"}""");
        var empty = await _host.PostAsync(Call, """{"set":""}""");

        Assert.That((Counts(elsewhere), Counts(answer), empty.Code), Is.EqualTo(((0, 0, 0), (2, 0, 0), 1000)));
        Assert.That(_state.FindByName("member")!.Runs.Count, Is.EqualTo(2));
    }

    [Test]
    public async Task Wrong_run_ids_are_refused([Values("[]", "[\"a\"]", "[1]", "\"1-1\"")] string ids)
    {
        var answer = await _host.PostAsync(Call, $$"""{"run_ids":{{ids}}}""");

        Assert.That(answer.Code, Is.EqualTo(1000));
        Assert.That(answer.Text, Does.Contain("must be an array of 1 to 100000 run ids"));
    }

    [Test]
    public async Task With_full_memory_a_failed_task_can_be_mended_and_retried_and_a_healthy_one_cannot_grow()
    {
        const string Longer = """ "callback":{"url":"http://another-host.test/x"} """;
        await FailAsync("healthy", "http://a.test/x", "pay", times: 0);
        await FailAsync("failed", "http://a.test/x", "pay", times: 3);
        _host.MaxTaskBytes = _state.TaskBytes * 9 / 10;

        var ofHealthy = await _host.PostAsync("/xcron/updateTask", $$"""{"name":"healthy",{{Longer}}}""");
        var ofFailed = await _host.PostAsync("/xcron/updateTask", $$"""{"name":"failed",{{Longer}}}""");
        var retry = await _host.PostAsync(Call, """{"queue":"pay"}""");

        Assert.That((ofHealthy.Code, ofFailed.Code), Is.EqualTo((1051, 0)));
        Assert.That(retry.Data.GetProperty("started").GetInt32(), Is.EqualTo(3));
    }

    [TestCase(RejectReason.DiskFull, 1052, "disk_full")]
    [TestCase(RejectReason.NoLeader, 1050, "partly_written")]
    public async Task A_call_that_fails_halfway_says_how_many_runs_it_has_started(
        RejectReason ending, int code, string reason)
    {
        // A write has 256 runs.
        for (var task = 0; task < 257; task++)
            await FailAsync($"a{task}", "http://a.test/x", "pay", times: 1);
        _host.Replica.EndingAfter = (_host.Replica.Proposed.Count + 1, new ProposeOutcome.Rejected(ending));

        var answer = await _host.PostAsync(Call, """{"queue":"pay"}""");

        Assert.That((answer.Code, answer.Reason), Is.EqualTo((code, reason)));
        Assert.That(answer.Text, Does.Contain("256 runs were started"));
    }

    [Test]
    public async Task A_prefix_that_ends_after_the_host_selects_a_URL_without_a_path_and_no_other_host()
    {
        await FailAsync("a", "http://shop", "pay", times: 1);
        await FailAsync("b", "http://shop2", "pay", times: 2);

        Assert.That(Counts(await _host.PostAsync(Call, """{"url_prefix":"http://shop/"}""")), Is.EqualTo((1, 0, 0)));
    }

    [TestCase("\"type\":1,\"format\":\"0 * * * *\"")]
    [TestCase("\"type\":2,\"format\":\"1800003600\"")]
    public async Task A_task_that_is_paused_past_its_due_time_runs_once_for_the_current_time(string when)
    {
        var running = new RunningHost();
        await running.CreateAsync("pay", when: when, more: ",\"paused\":true");
        running.Host.Time.NowMs = 1_800_009_000_000;

        var due = await RunAsync("1800003600");
        var first = await RunAsync("1800009000");
        var again = await RunAsync("1800009000");

        Assert.That((due.Code, first.Code), Is.EqualTo((1040, 0)), first.Text);
        Assert.That(again.Data.GetProperty("existing").GetBoolean(), Is.True);

        Task<ApiAnswer> RunAsync(string time) =>
            running.Host.PostAsync("/xcron/runTask", $$"""{"name":"pay","scheduled_time":"{{time}}","extra":true}""");
    }

    [Test]
    [Category("Slow")]
    [Category("Release")]
    public async Task One_call_repeats_more_failed_runs_than_listRuns_shows()
    {
        var running = new RunningHost();
        for (var task = 0; task < RecentRuns.MaxKeptRuns + 2; task++)
            running.Run(await running.CreateAsync(""), httpStatus: task == 1 ? 404 : 503);
        running.Host.Time.NowMs += 3_600_000;

        var answer = await running.Host.PostAsync(Call, """{"error":"HTTP 503"}""");

        Assert.That(Counts(answer), Is.EqualTo((RecentRuns.MaxKeptRuns + 1, 0, 0)));
    }

    [Test]
    public async Task A_one_time_task_that_was_run_by_hand_after_its_failure_is_not_charged_again()
    {
        var running = new RunningHost();
        var task = await running.CreateAsync("pay", when: "\"type\":2,\"format\":\"+1s\"");
        running.Run(task, httpStatus: 503);
        running.Host.Time.NowMs += 60_000;
        await running.Host.PostAsync("/xcron/runTask", """{"name":"pay"}""");
        running.End(task);

        Assert.That(Counts(await running.Host.PostAsync(Call, """{"since":"1"}""")), Is.EqualTo((0, 1, 0)));
    }

    [Test]
    public async Task Only_runs_of_the_time_that_is_given_are_made_again()
    {
        var times = await FailAsync("a", "http://a.test/x", "default", times: 3);

        var answer = await _host.PostAsync(
            Call, $$"""{"since":"{{times[1] / 1000}}","until":"{{times[2] / 1000}}"}""");

        Assert.That(answer.Data.GetProperty("started").GetInt32(), Is.EqualTo(1), answer.Text);
        Assert.That(_state.FindByName("a")!.Run!.ScheduledMs, Is.EqualTo(times[1]));
    }

    [Test]
    public async Task A_run_that_its_task_has_forgotten_is_repeated_once_however_late_another_command_for_it_comes()
    {
        var times = await FailAsync("a", "http://a.test/x", "default", times: EncodedDefinition.DefaultKeptRuns + 1);
        var oldest = $$"""{"until":"{{times[1] / 1000}}"}""";
        var first = await _host.PostAsync(Call, oldest);
        var command = _host.Replica.Proposed[^1];
        var run = _state.FindByName("a")!.Run!;
        await ClaimAsync("a", new ClaimRun { Action = ClaimAction.Retry, RunSequence = run.Sequence });
        await EndAsync("a", AttemptOutcome.Succeeded);

        for (var later = 0; later <= EncodedDefinition.DefaultKeptRuns; later++)
        {
            await ApplyAsync(command);
            Assert.That(_state.FindByName("a")!.Runs, Is.Empty, $"after {later} other runs");
            await FailAsync("a", "http://a.test/x", "default", times: 1);
        }

        Assert.That((Counts(first), run.ScheduledMs), Is.EqualTo(((1, 0, 0), times[0])));
        Assert.That(Counts(await _host.PostAsync(Call, oldest)), Is.EqualTo((0, 1, 0)));
    }

    [Test]
    public async Task After_a_restart_forgotten_runs_are_repeated_unless_they_were_before()
    {
        var times = await FailAsync("a", "http://a.test/x", "default", times: EncodedDefinition.DefaultKeptRuns + 2);
        await _host.PostAsync(Call, $$"""{"until":"{{times[1] / 1000}}"}""");
        var run = _state.FindByName("a")!.Run!;
        await ClaimAsync("a", new ClaimRun { Action = ClaimAction.Retry, RunSequence = run.Sequence });
        await EndAsync("a", AttemptOutcome.Succeeded);
        await FailAsync("a", "http://a.test/x", "default", times: EncodedDefinition.DefaultKeptRuns);
        var (snapshot, nowMs) = (await StateFixture.SnapshotOf(_state), _host.Time.NowMs);

        _host = new ApiHost(state: _state = ApiHost.NewState());
        _host.Time.NowMs = nowMs;
        await _state.RestoreAsync(new MemoryStream(snapshot), default);
        var answer = await _host.PostAsync(Call, $$"""{"until":"{{times[2] / 1000}}"}""");

        Assert.That(Counts(answer), Is.EqualTo((1, 1, 0)), answer.Text);
        Assert.That(_state.FindByName("a")!.Run!.ScheduledMs, Is.EqualTo(times[1]));
    }

    [Test]
    [Category("Slow")]
    public async Task The_response_says_so_if_selected_runs_may_have_been_forgotten()
    {
        var running = new RunningHost();
        var task = await running.CreateAsync("a", "http://a.test/");
        for (var run = 0; run <= FailureLog.Kept; run++)
            running.Run(task, httpStatus: 503);

        // No run has this error, so nothing is started.
        async Task<bool> IsCompleteAsync(string more) =>
            (await running.Host.PostAsync(Call, $$"""{"error":"none",{{more}}}"""))
            .Data.GetProperty("complete").GetBoolean();

        Assert.That(await IsCompleteAsync("\"since\":\"1\""), Is.False);
        Assert.That(await IsCompleteAsync("\"since\":\"1800010000\""), Is.True);
        Assert.That(await IsCompleteAsync("\"url_prefix\":\"http://b.test/\""), Is.True);
    }

    [Test]
    public async Task Nothing_at_all_is_no_wish_and_a_deleted_task_is_told()
    {
        await FailAsync("a", "http://a.test/x", "default", times: 1);
        await _host.PostAsync("/xcron/deleteTask", """{"name":"a"}""");

        var none = await _host.PostAsync(Call, "{}");
        var gone = await _host.PostAsync(Call, """{"since":"1"}""");

        Assert.That((none.Code, none.Message), Is.EqualTo(
            (1000, "the request has no filter; must have at least one of since, until, ended_since, url_prefix, "
                + "queue, error, run_ids, set, family, match")));
        Assert.That(gone.Data.GetProperty("refused").GetInt32(), Is.EqualTo(1));
        Assert.That($"{gone.Data.GetProperty("errors")[0].GetProperty("message")}", Does.StartWith("there is no"));
    }

    /// <summary>Makes a task that runs each minute, and lets its runs fail; returns their due times.</summary>
    private async Task<List<long>> FailAsync(string name, string url, string queue, int times)
    {
        var created = await _host.PostAsync(
            "/xcron/createTask",
            $$$"""
            {"type":1,"format":"* * * * *","name":"{{{name}}}","queue":"{{{queue}}}","callback":{"url":"{{{url}}}"}}
            """);
        Assert.That(created.Code, Is.Zero, created.Text);
        var dueTimes = new List<long>();
        while (dueTimes.Count < times)
        {
            var dueMs = _state.FindByName(name)!.NextDueMs;
            dueTimes.Add(dueMs);
            _host.Time.NowMs = dueMs;
            await ClaimAsync(name, new ClaimRun
            {
                Action = ClaimAction.Start, ScheduledMs = dueMs, NextDueMs = dueMs + 60_000,
            });
            await EndAsync(name, AttemptOutcome.Failed);
        }

        return dueTimes;
    }

    private async Task ClaimAsync(string name, ClaimRun claim)
    {
        var record = _state.FindByName(name)!;
        (claim.TaskId, claim.Revision) = (record.Id.Value, record.Revision);
        await ApplyAsync(TaskCommands.EncodeClaims(Node, _host.Time.NowMs, [claim]));
    }

    private async Task EndAsync(string name, AttemptOutcome outcome)
    {
        var record = _state.FindByName(name)!;
        await ApplyAsync(TaskCommands.EncodeFinish(Node, [new FinishAttempt
        {
            TaskId = record.Id.Value,
            RunSequence = record.Run!.Sequence,
            Attempt = 1,
            Outcome = outcome,
            HttpStatus = outcome == AttemptOutcome.Succeeded ? 200 : 500,
            StartMs = _host.Time.NowMs,
            EndMs = _host.Time.NowMs + 1,
        }]));
    }

    private static (int Started, int Existing, int Refused) Counts(ApiAnswer answer)
    {
        var data = answer.Data;
        return (
            data.GetProperty("started").GetInt32(), data.GetProperty("existing").GetInt32(),
            data.GetProperty("refused").GetInt32());
    }

    private async Task ApplyAsync(byte[] command) => await _host.Replica.ProposeAsync(command);
}
