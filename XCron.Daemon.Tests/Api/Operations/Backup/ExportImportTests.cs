using System.Text;
using XCron.Daemon.Api.Operations.Backup;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api.Operations.Backup;

/// <summary>What one cluster writes another takes over, and the same again changes nothing.</summary>
[WithAndWithoutType]
internal sealed class ExportImportTests
{
    private static readonly string[] Creates =
    [
        """{"type":2,"format":"+30m","callback":{"url":"http://a.test/x"}}""",
        """{"type":2,"format":"1800000100","name":"pay","callback":{"url":"http://a.test/x","body":{}}}""",
        """
        {
          "type": 1, "format": "0 1 * * *", "name": "settle", "timezone": "Asia/Tokyo", "misfire": "skip",
          "retry": {"max_attempts": 3, "min_backoff": 0.5, "max_backoff": 7.25}, "tags": {"b": "2", "a": "é漢"},
          "callback": {"url": "http://a.test/x", "method": "PATCH", "timeout": 2.5,
                       "headers": {"X-One": "1", "X-Two": "\"2\""}, "body": {"z":1.50,
                         "a":"é\u0041",	"n":12345678901234567890}}
        }
        """,
        """
        {
          "type": 1, "format": "CRON_TZ=Europe/Berlin 0 1 * * *", "misfire": "fire_all",
          "callback": {"url": "http://a.test", "method": "GET"}
        }
        """,
        """
        {
          "type": 1, "format": "*/10 * * * *", "timezone": "UTC", "overlap": "allow", "jitter": 300, "deadline": 900.5,
          "start_at": "1900000000", "end_at": "1950000000.5", "max_runs": 3, "paused": true, "misfire": "fire_all",
          "callback": {"url": "http://a.test/x"}
        }
        """,
        """{"type":2,"format":"2027-07-01T08:00","timezone":"Asia/Tokyo","callback":{"url":"http://a.test/x"}}""",
        """{"type":1,"format":"@every 90s","jitter":60,"queue":"pay","callback":{"url":"http://a.test/x"}}""",
        """{"type":2,"format":"+1h","jitter":3600,"paused":true,"alert":false,"callback":{"url":"http://a.test/x"}}""",
    ];

    private const int CreatedPaused = 2;

    private const string OpenRunLine =
        """{"task_id":"1","run_sequence":1,"task":{"type":2,"format":"+1s","callback":{"url":"http://a.test"}},""" +
        "\"open_runs\":[{\"";

    private SchedulerState _state = null!;
    private ApiHost _host = null!;

    [SetUp]
    public void SetUp() => (_state, _host) = NewHost();

    [Test]
    public async Task A_cluster_s_export_makes_the_same_tasks_in_another()
    {
        await CreateAllAsync();
        var export = await ExportAsync(_host);
        var (otherState, other) = NewHost();
        other.Time.NowMs += 86_400_000;

        var import = await other.PostAsync("/xcron/import?paused=false", export);

        Assert.That(import.Data.GetProperty("created").GetInt32(), Is.EqualTo(Creates.Length), import.Text);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(import.Data.GetProperty("failed").GetInt32(), Is.Zero, import.Text);
            foreach (var before in AllOf(_state))
            {
                var after = otherState.Find(before.Id)!;
                Assert.That(after.DefinitionBytes, Is.EqualTo(before.DefinitionBytes), $"{before.Id}");
                Assert.That(after with { DefinitionBytes = before.DefinitionBytes }, Is.EqualTo(before));
            }

            Assert.That(await ExportAsync(other), Is.EqualTo(export));
        }
    }

    [Test]
    public async Task The_same_import_again_changes_nothing()
    {
        await CreateAllAsync();
        var export = await ExportAsync(_host);
        var hash = _state.StateHash();

        var import = await _host.PostAsync("/xcron/import?paused=false", export);

        Assert.That(
            import.Data.GetRawText(),
            Is.EqualTo("""
                {"dry_run":false,"lines":8,"created":0,"unchanged":8,"finished":0,"failed":0,"errors":[],
                "overdue":0,"overdue_tasks":[],"one_time":0}
                """.ReplaceLineEndings("")));
        Assert.That(_state.StateHash(), Is.EqualTo(hash));
    }

    [Test]
    public async Task An_import_overwrites_neither_a_task_nor_a_name()
    {
        await CreateAllAsync();
        var taken = await ExportAsync(_host);
        var otherContent = taken.Replace("http://a.test", "http://b.test");
        var otherIds = taken.Replace("\"task_id\":\"10", "\"task_id\":\"20");

        var content = await _host.PostAsync("/xcron/import?paused=false", otherContent);
        var names = await _host.PostAsync("/xcron/import?paused=false", otherIds);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(CodesOf(content), Is.EqualTo(Enumerable.Repeat(1040, Creates.Length)));
            Assert.That(CodesOf(names), Is.EqualTo((int[])[1040, 1040]), "the two that have a name");
            Assert.That(names.Data.GetProperty("created").GetInt32(), Is.EqualTo(Creates.Length - 2));
        }
    }

    [Test]
    public async Task A_dry_run_says_what_would_happen_and_writes_nothing()
    {
        await CreateAllAsync();
        var export = await ExportAsync(_host);
        var (otherState, other) = NewHost();
        await other.PostAsync("/xcron/createTask", Creates[1]);
        var proposed = other.Replica.Proposed.Count;

        var import = await other.PostAsync("/xcron/import?paused=false&dry_run=true", export);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(import.Data.GetProperty("dry_run").GetBoolean());
            Assert.That(import.Data.GetProperty("created").GetInt32(), Is.EqualTo(Creates.Length - 2));
            Assert.That(CodesOf(import), Is.EqualTo((int[])[1040, 1040]), "one's id is taken, and one's name");
            Assert.That(other.Replica.Proposed, Has.Count.EqualTo(proposed));
            Assert.That(AllOf(otherState).Count, Is.EqualTo(1));
        }
    }

    [Test]
    public async Task A_run_under_way_is_made_again_under_its_run_id_and_a_pause_is_kept()
    {
        await CreateAllAsync();
        var log = new AppliedLog(_state);
        var session = new OwnerSession(new NodeId(1), 7);
        log.Apply(Sessions.Renew(session));
        Claim(log, session, 1003, Find(1003).NextDueMs + 1);
        Finish(log, session, 1003, AttemptOutcome.Failed, pause: true);
        Claim(log, session, 1004, Find(1004).NextDueMs + 1);
        Finish(log, session, 1004, AttemptOutcome.Succeeded);
        Claim(log, session, 1004, Find(1004).NextDueMs + 1);
        Claim(log, session, 1001, 0);
        Claim(log, session, 1002, 0);
        Finish(log, session, 1002, AttemptOutcome.Succeeded);
        var (otherState, other) = NewHost();

        var import = await other.PostAsync("/xcron/import?paused=false", await ExportAsync(_host));

        Assert.That(import.Data.GetProperty("finished").GetInt32(), Is.EqualTo(1), import.Text);
        var (oneShot, paused, running) =
            (Of(otherState, 1001), Of(otherState, 1003), Of(otherState, 1004));
        using (Assert.EnterMultipleScope())
        {
            Assert.That(otherState.Find(new TaskId(1002)), Is.Null, "it is over");
            Assert.That((oneShot.NextDueMs, oneShot.RunSequence), Is.EqualTo((0L, 1L)));
            Assert.That(oneShot.Run!.ScheduledMs, Is.EqualTo(Find(1001).Run!.ScheduledMs));
            Assert.That(oneShot.Run.Sequence, Is.EqualTo(1));
            Assert.That(paused.Phase, Is.EqualTo(TaskPhase.Paused));
            Assert.That((paused.RunCount, paused.FailCount), Is.EqualTo((1L, 1L)));
            Assert.That(running.NextDueMs, Is.EqualTo(Find(1004).NextDueMs));
            Assert.That(running.RunSequence, Is.EqualTo(Find(1004).RunSequence));
            Assert.That(running.Run!.ScheduledMs, Is.EqualTo(Find(1004).Run!.ScheduledMs));
            Assert.That(running.Run.Sequence, Is.EqualTo(Find(1004).Run!.Sequence));
            Assert.That(running.WakeAtMs(session), Is.EqualTo(1), "at once, before anything that is due");
            Assert.That(otherState.Counters.Paused, Is.EqualTo(1 + CreatedPaused));
        }
    }

    [Test]
    public async Task Several_open_runs_each_keep_their_number_and_due_time_and_the_next_one_is_above_them()
    {
        await CreateAllAsync();
        var log = new AppliedLog(_state);
        var session = new OwnerSession(new NodeId(1), 7);
        log.Apply(Sessions.Renew(session));
        await _host.PostAsync("/xcron/resumeTask", """{"task_id":"1005"}""");
        RunByHand(log, 1005);
        Finish(log, session, 1005, AttemptOutcome.Succeeded);
        var firstMs = Find(1005).NextDueMs;
        Claim(log, session, 1005, firstMs + 600_000);
        Claim(log, session, 1005, firstMs + 1_200_000, ClaimAction.StartBeside);
        Finish(log, session, 1005, AttemptOutcome.Failed, retryAtMs: firstMs + 700_250);
        RunByHand(log, 1005);
        RunByHand(log, 1004);
        var (otherState, other) = NewHost();
        var export = await ExportAsync(_host);

        var import = await other.PostAsync("/xcron/import?paused=false", export);
        var again = await other.PostAsync("/xcron/import?paused=false", export);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(CodesOf(import), Is.Empty, import.Text);
            Assert.That(again.Data.GetProperty("unchanged").GetInt32(), Is.EqualTo(Creates.Length));
            Assert.That(Find(1005).Runs.Count, Is.EqualTo(3));
            foreach (var id in (long[])[1004, 1005])
                AssertSameButForWhoHasIt(Of(otherState, id), Find(id));
            Assert.That(await ExportAsync(other), Is.EqualTo(export), "nothing of it is lost on the way");
        }

        var assigned = new AppliedLog(otherState);
        assigned.Apply(Sessions.Renew(session));
        Claim(assigned, session, Of(otherState, 1005), firstMs + 1_800_000, ClaimAction.StartBeside);
        Assert.That(Of(otherState, 1005).Run!.Sequence, Is.GreaterThan(Find(1005).RunSequence));
    }

    [Test]
    public async Task After_a_restore_a_due_time_has_the_run_id_it_had_before_and_no_other_due_time_has_it()
    {
        await CreateAllAsync();
        await _host.PostAsync("/xcron/resumeTask", """{"task_id":"1005"}""");
        var export = await ExportAsync(_host);
        var session = new OwnerSession(new NodeId(1), 7);
        var log = new AppliedLog(_state);
        log.Apply(Sessions.Renew(session));
        var firstMs = Find(1005).NextDueMs;
        Claim(log, session, 1005, firstMs + 600_000);
        Claim(log, session, 1005, firstMs + 1_200_000, ClaimAction.StartBeside);
        Claim(log, session, 1005, firstMs + 1_800_000, ClaimAction.StartBeside);
        var before = Find(1005).Runs.Select(run => run.Sequence).ToArray();

        var (restored, other) = NewHost();
        await other.PostAsync("/xcron/import?paused=false", export);
        var restoredLog = new AppliedLog(restored);
        restoredLog.Apply(Sessions.Renew(session));
        Claim(restoredLog, session, Of(restored, 1005), firstMs + 1_800_000, ClaimAction.Start);
        var same = Of(restored, 1005).Run!.Sequence;
        Claim(restoredLog, session, Of(restored, 1005), firstMs + 2_400_000, ClaimAction.StartBeside);
        var later = Of(restored, 1005).Run!.Sequence;

        Assert.That(same, Is.EqualTo(before[^1]));
        Assert.That(before, Does.Not.Contain(later));
    }

    [Test]
    public async Task A_due_time_that_waits_for_the_run_waits_for_it_where_it_is_imported()
    {
        await CreateAllAsync();
        var log = new AppliedLog(_state);
        var session = new OwnerSession(new NodeId(1), 7);
        log.Apply(Sessions.Renew(session));
        var firstMs = Find(1006).NextDueMs;
        Claim(log, session, 1006, firstMs + 90_000);
        Claim(log, session, 1006, firstMs + 180_000, ClaimAction.Queue);
        var (otherState, other) = NewHost();
        var export = await ExportAsync(_host);

        await other.PostAsync("/xcron/import?paused=false", export);

        AssertSameButForWhoHasIt(Of(otherState, 1006), Find(1006));
        Assert.That(Of(otherState, 1006).QueuedDueMs, Is.EqualTo(firstMs + 90_000));
        Assert.That(await ExportAsync(other), Is.EqualTo(export));
    }

    [Test]
    public async Task A_run_that_was_certainly_not_sent_may_be_sent_even_with_one_attempt(
        [Values("export", "backup")] string call, [Values] bool wasAnnounced)
    {
        await _host.PostAsync("/xcron/createTask", """
            {"type":2,"format":"+1s","retry":{"max_attempts":1},"callback":{"url":"http://a.test"}}
            """);
        var log = new AppliedLog(_state);
        var session = new OwnerSession(new NodeId(1), 7);
        log.Apply(Sessions.Renew(session));
        Claim(log, session, 1001, 0);
        if (wasAnnounced)
            Finish(log, session, 1001, AttemptOutcome.Sending);
        var (otherState, other) = NewHost();

        await other.PostAsync("/xcron/import?paused=false", await _host.SaveAsync(call));

        var task = Of(otherState, 1001);
        Assert.That(ClaimRules.MaySendAgain(task, task.Run!), Is.EqualTo(!wasAnnounced));
    }

    [Test]
    public async Task A_manual_run_that_waits_for_its_queue_is_imported_beside_a_waiting_due_time()
    {
        await CreateAllAsync();
        var log = new AppliedLog(_state);
        var session = new OwnerSession(new NodeId(1), 7);
        log.Apply(Sessions.Renew(session));
        var firstMs = Find(1007).NextDueMs;
        Claim(log, session, 1007, firstMs + 90_000);
        Claim(log, session, 1007, firstMs + 180_000, ClaimAction.Queue);
        Finish(log, session, 1007, AttemptOutcome.Succeeded);
        RunByHand(log, 1007);
        var other = NewHost().Item2;
        var export = await ExportAsync(_host);

        var import = await other.PostAsync("/xcron/import?paused=false", export);

        Assert.That(CodesOf(import), Is.Empty, import.Text);
        Assert.That(await ExportAsync(other), Is.EqualTo(export).And.Contain("queued_time").And.Contain("retry_time"));
    }

    [Test]
    public async Task An_open_run_takes_along_the_body_that_it_began_with()
    {
        await CreateAllAsync();
        var log = new AppliedLog(_state);
        var session = new OwnerSession(new NodeId(1), 7);
        log.Apply(Sessions.Renew(session));
        await _host.PostAsync("/xcron/updateTask", """{"task_id":"1003","callback":{"body":{"amount":1.50}}}""");
        Claim(log, session, 1003, Find(1003).NextDueMs + 86_400_000);
        await _host.PostAsync("/xcron/updateTask", """{"task_id":"1003","callback":{"body":{"amount":2}}}""");
        var (otherState, other) = NewHost();
        var export = await ExportAsync(_host);

        var import = await other.PostAsync("/xcron/import?paused=false", export);

        Assert.That(CodesOf(import), Is.Empty, import.Text);
        Assert.That(Of(otherState, 1003).Run!.Body, Is.EqualTo("""{"amount":1.50}"""u8.ToArray()));
        Assert.That(await ExportAsync(other), Is.EqualTo(export));
    }

    [Test]
    public async Task A_line_of_a_former_version_has_its_run_made_again_as_its_first_due_time()
    {
        await _host.PostAsync("/xcron/import?paused=false", """
            {"task_id":"7","due_time":"1800000000","run_sequence":4,"task":{"type":2,"format":"+1h",
             "callback":{"url":"http://a.test"}}}
            """.ReplaceLineEndings(""));

        Assert.That((Find(7).NextDueMs, Find(7).RunSequence), Is.EqualTo((1_800_000_000_000, 4L)));
        Assert.That(Find(7).Runs, Is.Empty);
    }

    [Test]
    public async Task A_task_that_is_over_but_for_a_run_by_hand_has_that_run_made_again()
    {
        await CreateAllAsync();
        var log = new AppliedLog(_state);
        var session = new OwnerSession(new NodeId(1), 7);
        log.Apply(Sessions.Renew(session));
        Claim(log, session, 1002, 0);
        Finish(log, session, 1002, AttemptOutcome.Failed);
        RunByHand(log, 1002);
        var (otherState, other) = NewHost();

        await other.PostAsync("/xcron/import?paused=false", await ExportAsync(_host));

        Assert.That(Find(1002).Run!.IsByHand);
        AssertSameButForWhoHasIt(Of(otherState, 1002), Find(1002));
    }

    [Test]
    public async Task An_export_of_a_task_beyond_its_end_is_taken_with_its_due_time()
    {
        await CreateAllAsync();
        var (otherState, other) = NewHost();
        other.Time.NowMs = 1_960_000_000_000;

        var import = await other.PostAsync("/xcron/import?paused=false", await ExportAsync(_host));

        Assert.That(CodesOf(import), Is.Empty, import.Text);
        Assert.That(Of(otherState, 1005).NextDueMs, Is.EqualTo(Find(1005).NextDueMs));
        Assert.That(Of(otherState, 1005).NextDelayMs, Is.EqualTo(Find(1005).NextDelayMs));
    }

    [Test]
    public async Task A_due_time_behind_the_last_10_digit_timestamp_is_taken_as_it_was_written()
    {
        await _host.PostAsync("/xcron/createTask", """
            {"type":1,"format":"@every 876000h","start_at":"9999999999","callback":{"url":"http://a.test"}}
            """);
        var (otherState, other) = NewHost();

        var import = await other.PostAsync("/xcron/import?paused=false", await ExportAsync(_host));

        Assert.That(CodesOf(import), Is.Empty, import.Text);
        Assert.That(Of(otherState, 1001).NextDueMs, Is.EqualTo(Find(1001).NextDueMs));
        Assert.That(Find(1001).NextDueMs, Is.GreaterThan(9_999_999_999_999));
    }

    [Test]
    public async Task A_line_by_hand_is_paused_by_its_task_or_by_its_state()
    {
        const string Task = """{"type":2,"format":"+1h","paused":true,"callback":{"url":"http://a.test"}}""";

        await _host.PostAsync("/xcron/import?paused=false", $$"""
            {"task_id":"7","task":{{Task}} }
            {"task_id":"8","state":"scheduled","task":{{Task}} }
            """);

        Assert.That(Find(7).Phase, Is.EqualTo(TaskPhase.Paused));
        Assert.That(Find(8).Phase, Is.EqualTo(TaskPhase.Scheduled));
    }

    [TestCase("{", 1000, "not JSON")]
    [TestCase("[]", 1000, "must be a JSON object")]
    [TestCase("{}", 1000, "\"task_id\" is missing")]
    [TestCase("""{"task_id":"1"}""", 1000, "\"task\" is missing")]
    [TestCase("""{"task_id":1,"task":{}}""", 1000, "task_id is 1")]
    [TestCase("""{"task_id":"0","task":{}}""", 1000, "task_id is \"0\"; must be")]
    [TestCase("""{"task_id":"1","task":{"type":3}}""", 1020, "type is 3")]
    [TestCase("""{"task_id":"1","taks":{}}""", 1000, "did you mean \"task\"")]
    [TestCase("""{"task_id":"1","state":"gone","task":{}}""", 1000, "state is \"gone\"")]
    [TestCase("""{"task_id":"1","due_time":"soon","task":{}}""", 1000, "due_time is \"soon\"")]
    [TestCase("""{"task_id":"1","due_time":"0","task":{}}""", 1000, "due_time is \"0\"")]
    [TestCase("""{"task_id":"1","run_count":-1,"task":{}}""", 1000, "run_count is -1")]
    [TestCase("""{"task_id":"1","runs_by_hand":1,"task":{}}""", 1000, "runs_by_hand must be")]
    [TestCase("""{"task_id":"1","run_sequence":9223372036854775807,"task":{}}""", 1000, "from 0 to 2^53")]
    [TestCase("""{"task_id":"1","open_runs":{},"task":{}}""", 1000, "open_runs is an object; must be an array")]
    [TestCase("""{"task_id":"1","open_runs":[1],"task":{}}""", 1000, "open_runs is 1; must be an array")]
    [TestCase("""{"task_id":"1","open_runs":[{}],"task":{}}""", 1000, "\"open_runs.run_sequence\" is missing")]
    [TestCase("""{"task_id":"1","open_runs":[{"atempt":1}],"task":{}}""", 1000, "did you mean \"attempt\"")]
    [TestCase("""{"task_id":"1","open_runs":[{"attempt":-1}],"task":{}}""", 1000, "open_runs.attempt is -1")]
    [TestCase("""{"task_id":"1","open_runs":[{"retry_time":"x"}],"task":{}}""", 1000, "open_runs.retry_time is")]
    [TestCase(OpenRunLine + """run_sequence":2,"scheduled_time":"9","attempt":1}]}""", 1000, "to run_sequence (1)")]
    [TestCase(OpenRunLine + """run_sequence":0,"scheduled_time":"9","attempt":1}]}""", 1000, "has run 0")]
    [TestCase(
        OpenRunLine + """run_sequence":1,"scheduled_time":"9","attempt":1,"failures":2}]}""",
        1000, "failures of run 1 is 2")]
    [TestCase(
        OpenRunLine + """run_sequence":1,"scheduled_time":"9","attempt":1,"by_hand":true}]}""", 1000, "1 runs by hand")]
    [TestCase("""{"task_id":"1","body_text":"1","task":{}}""", 1000, "body_text does not hold")]
    [TestCase("""{"task_id":"1","body_text":"{","task":{}}""", 1000, "body_text does not hold")]
    [TestCase("""{"task_id":"1","body_text":"{}","task":{"callback":{"body":{}}}}""", 1000, "both given")]
    [TestCase(
        """{"task_id":"1","task":{"type":2,"format":"1000000000","callback":{"url":"http://a.test"}}}""", 1002, "")]
    [TestCase(
        """{"task_id":"1","task":{"type":2,"format":"+1s","callback":{"url":"http://169.254.169.254/"}}}""", 1005, "")]
    public async Task A_wrong_line_is_told_of_and_the_others_are_taken(string line, int code, string inMessage)
    {
        const string Good = """{"task_id":"7","task":{"type":2,"format":"+1s","callback":{"url":"http://a.test"}}}""";

        var import = await _host.PostAsync(
            "/xcron/import?paused=false", $"{Good}\n\n{line}\r\n{Good.Replace("7", "8")}");

        var error = import.Data.GetProperty("errors").EnumerateArray().Single();
        using (Assert.EnterMultipleScope())
        {
            Assert.That(error.GetProperty("line").GetInt32(), Is.EqualTo(3));
            Assert.That(error.GetProperty("code").GetInt32(), Is.EqualTo(code));
            Assert.That(error.GetProperty("message").GetString(), Does.Contain(inMessage));
            Assert.That(import.Data.GetProperty("created").GetInt32(), Is.EqualTo(2));
        }
    }

    [Test]
    public async Task A_line_by_hand_starts_from_now()
    {
        await _host.PostAsync("/xcron/import?paused=false", """
            {"task_id":"7","create_time":"1500000000","task":{"type":1,"format":"@daily","callback":{"url":"http://a"}}}
            """.Trim());

        Assert.That(Find(7).NextDueMs, Is.GreaterThan(FixedTime.StartMs));
        Assert.That(Find(7).CreateTimeMs, Is.EqualTo(1_500_000_000_000));
    }

    [Test]
    [Category("Slow")]
    public async Task A_body_beyond_max_request_bytes_streams_through_but_no_single_line()
    {
        var host = new ApiHost(maxRequestBytes: 1024, state: _state);
        var lines = Enumerable.Range(1, 400).Select(id =>
            $$"""{"task_id":"{{id}}","task":{"type":2,"format":"+1s","callback":{"url":"http://a.test"} } }""");
        var text = string.Join('\n', lines.Append(new string('x', TaskLineKind.MaxLineBytes(1024) + 1)).Append("{}"));

        var context = ApiHost.ChunkedRequest("/xcron/import?paused=false", Encoding.UTF8.GetBytes(text), 100);
        var import = await host.SendAsync(context);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(import.Data.GetProperty("created").GetInt32(), Is.EqualTo(400), import.Text);
            Assert.That(CodesOf(import), Is.EqualTo((int[])[1041, 1000]));
            Assert.That(host.Replica.Proposed.Select(command => command.Length), Is.All.AtMost(1100));
        }
    }

    [Test]
    public async Task At_most_100_errors_are_shown_and_all_are_counted()
    {
        var import = await _host.PostAsync(
            "/xcron/import?paused=false", string.Join('\n', Enumerable.Repeat("{}", 250)));

        Assert.That(import.Data.GetProperty("errors").GetArrayLength(), Is.EqualTo(100));
        Assert.That(import.Data.GetProperty("failed").GetInt32(), Is.EqualTo(250));
    }

    /// <summary>Lines are parsed ahead, but only a backup keeps its finished tasks.</summary>
    [Test]
    public async Task A_line_counts_as_what_it_is_wherever_a_backup_begins_and_ends([Range(-1, 1)] int offset)
    {
        var count = (2 * ImportBatch.MaxItems) + offset;
        string[] lines =
        [
            .. Finished(1), """{"format":"xcron-backup","version":5}""", .. Finished(10_000), """{"task":1}""",
            $$"""{"end":true,"tasks":{{count + 1}}}""", .. Finished(20_000),
        ];

        var import = (await _host.PostAsync("/xcron/import", string.Join('\n', lines))).Data;

        using (Assert.EnterMultipleScope())
        {
            Assert.That(import.GetProperty("created").GetInt32(), Is.EqualTo(count));
            Assert.That(import.GetProperty("finished").GetInt32(), Is.EqualTo(2 * count));
            Assert.That(
                import.GetProperty("errors").EnumerateArray().Select(static one => one.GetProperty("line").GetInt32()),
                Is.EqualTo([(2 * count) + 2]));
        }

        IEnumerable<string> Finished(int firstId) => Enumerable.Range(firstId, count).Select(static id => $$"""
            {"task_id":"{{id}}","state":"completed","task":{"format":"+1s","callback":{"url":"http://a.test"} } }
            """);
    }

    [Test]
    public async Task A_write_that_fails_stops_the_import_and_says_how_far_it_came()
    {
        var lines = Enumerable.Range(1, ImportBatch.MaxItems + 1).Select(id =>
            $$"""{"task_id":"{{id}}","task":{"type":2,"format":"+1s","callback":{"url":"http://a.test"} } }""");
        _host.Replica.EndingAfter = (1, new ProposeOutcome.Unknown());

        var import = await _host.PostAsync("/xcron/import?paused=false", string.Join('\n', lines));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(import.Code, Is.EqualTo(1050));
            Assert.That(import.Message, Does.Contain("1024 tasks were created").And.Contain("outcome is unknown"));
        }
    }

    [TestCase("/xcron/import?dry_run=yes", "POST", 1000)]
    [TestCase("/xcron/import?dry=true", "POST", 1000)]
    [TestCase("/xcron/export?limit=1", "GET", 1000)]
    [TestCase("/xcron/export", "POST", 1031)]
    public async Task What_cannot_be_meant_is_refused(string path, string method, int code) =>
        Assert.That((await _host.SendAsync(ApiHost.Request(method, path, "{}"))).Code, Is.EqualTo(code));

    [Test]
    public async Task Without_a_barrier_an_export_is_1050_and_a_stale_one_needs_none()
    {
        _host.Replica.HasBarrier = false;

        Assert.That((await _host.GetAsync("/xcron/export")).Code, Is.EqualTo(1050));
        Assert.That(await ExportAsync(_host, "?consistency=stale"), Is.Empty);
    }

    private static (SchedulerState, ApiHost) NewHost()
    {
        var state = ApiHost.NewState();
        StateFixture.Apply(state, 1, TaskCommands.EncodeQueue(new SetQueue { Name = "pay" }));
        return (state, new ApiHost(state: state));
    }

    private static Task<string> ExportAsync(ApiHost host, string query = "") => host.SaveAsync($"export{query}");

    private static int[] CodesOf(ApiAnswer import) =>
    [
        .. import.Data.GetProperty("errors").EnumerateArray().Select(error => error.GetProperty("code").GetInt32()),
    ];

    private static List<TaskRecord> AllOf(SchedulerState state) =>
        Tests.State.StateFixture.AllOf(state);

    private static TaskRecord Of(SchedulerState state, long id) => state.Find(new TaskId(id))!;

    private TaskRecord Find(long id) => Of(_state, id);

    private static void RunByHand(AppliedLog log, long id)
    {
        var run = TaskCommands.EncodeRun(new TaskId(id), null, FixedTime.StartMs);
        Assert.That(log.Apply(run).Code, Is.Zero, $"{id}");
    }

    /// <summary>
    /// What an attempt on its way or the last failure was like is not told of, and nobody here has it.
    /// </summary>
    private static void AssertSameButForWhoHasIt(TaskRecord after, TaskRecord before)
    {
        OpenRun[] expected =
        [
            .. before.Runs.Select(run => run with
            {
                State = run.IsUnderWay ? RunState.Requeued : run.State,
                ClaimedBy = OwnerSession.None,
                ClaimedMs = 0,
                LastAttempt = null,
            }),
        ];
        Assert.That(after.Runs.ToArray(), Is.EqualTo(expected), $"{before.Id}");
        Assert.That(after.Runs.CountUnderWay(), Is.EqualTo(before.Runs.CountUnderWay()), $"{before.Id}");
        Assert.That(after.Run!.State, Is.EqualTo(RunState.Requeued), "no node of this cluster");
        Assert.That(
            (after.NextDueMs, after.QueuedDueMs, after.RunSequence, after.Phase),
            Is.EqualTo((before.NextDueMs, before.QueuedDueMs, before.RunSequence, before.Phase)));
        Assert.That(after.History?.ByHand ?? 0, Is.EqualTo(before.History?.ByHand ?? 0), $"{before.Id}");
    }

    private void Claim(
        AppliedLog log, OwnerSession session, long id, long nextMs, ClaimAction action = ClaimAction.Start) =>
        Claim(log, session, Find(id), nextMs, action);

    private static void Claim(
        AppliedLog log, OwnerSession session, TaskRecord record, long nextMs, ClaimAction action)
    {
        var id = record.Id.Value;
        var claim = new ClaimRun
        {
            TaskId = id,
            Revision = record.Revision,
            Action = action,
            ScheduledMs = record.NextDueMs,
            NextDueMs = nextMs,
        };
        var granted = log.Apply(TaskCommands.EncodeClaims(session, record.NextRunMs, [claim]));
        Assert.That(granted.Code, Is.EqualTo(1), $"{id}");
    }

    private void Finish(
        AppliedLog log, OwnerSession session, long id, AttemptOutcome outcome, bool pause = false,
        long retryAtMs = 0)
    {
        var run = Find(id).Run!;
        var attempt = new FinishAttempt
        {
            TaskId = id,
            RunSequence = run.Sequence,
            Attempt = run.Attempt,
            Outcome = outcome,
            EndMs = run.ClaimedMs,
            Pause = pause,
            RetryAtMs = retryAtMs,
            ExpireAtMs = run.ClaimedMs + 1,
        };
        Assert.That(log.Apply(TaskCommands.EncodeFinish(session, [attempt])).Code, Is.EqualTo(1), $"{id}");
    }

    private async Task CreateAllAsync()
    {
        foreach (var create in Creates)
            Assert.That((await _host.PostAsync("/xcron/createTask", create)).Code, Is.Zero, create);
    }
}
