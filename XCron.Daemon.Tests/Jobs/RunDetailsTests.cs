using System.Text;
using System.Text.Json;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Rules;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>The worker, the log, the answer of a success, and the link to the logs.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RunDetailsTests : IDisposable
{
    private const string Job = """ "async": {"timeout": 50, "heartbeat": 2} """;
    private const string Once = $$"""{{Job}}, "retry": {"max_attempts": 1} """;

    private readonly JobWorld _world = new(adapt: static parts => parts with
    {
        Settings = parts.Settings with { LogUrl = "https://logs.test/?q={run_id}&job={name}&from={from}&to={to}" },
    });

    [Test]
    public async Task Attempts_show_their_worker_also_if_it_went_silent()
    {
        await _world.CreateAsync("job", "+1s", $$"""{{Job}}, "retry": {"max_attempts": 2, "min_backoff": 1} """);
        await _world.PassAsync(1);
        await _world.StopsAsync(_world.Calls[0], "running", Details("pod-1", "batch 1"));
        await _world.StopsAsync(_world.Calls[0], "running");
        await _world.PassAsync(2.25);
        Assert.That(await RowsAsync(), Is.EqualTo("running pod-1 batch 1"));

        await _world.PassAsync(1.25);
        await _world.StopsAsync(_world.Calls[1], "failed", Details("pod-2", "batch 2"));

        Assert.That(await RowsAsync(), Is.EqualTo("failed pod-2 batch 2"));
        Assert.That(
            Show((await _world.RunsAsync("job"))[0].GetProperty("earlier_attempts")[0]), Is.EqualTo("failed pod-1"));

        await _world.StopsAsync(_world.Calls[0], "ok");
        Assert.That(await RowsAsync(), Is.EqualTo("ok"), "pod-2 has not done it");
    }

    [Test]
    public async Task Only_the_latest_run_and_the_open_failure_keep_their_log([Values(1, 10)] int keptRuns)
    {
        await _world.CreateAsync("job", Every10, $"{Once}, \"keep_runs\": {keptRuns}");
        await _world.PassAsync(10);
        await _world.StopsAsync(_world.Calls[0], "failed", Details("a", "trace"));
        foreach (var second in (int[])[1, 2])
        {
            await _world.OnJobAsync("runTask", $"\"scheduled_time\": \"{At(second)}\"");
            await _world.PassAsync(0.25);
            await _world.StopsAsync(_world.Calls[second], "ok", Details("b", $"made-up-{second}"));
        }

        var task = await _world.GetAsync("queryTask?name=job");
        Assert.That(Show(task.GetProperty("open_failure")), Is.EqualTo("failed a trace"));
        Assert.That(
            await RowsAsync(), Is.EqualTo(keptRuns == 1 ? "ok b made-up-2" : "ok b made-up-2, ok b, failed a trace"));

        await _world.PassAsync(10);
        await _world.StopsAsync(_world.Calls[3], "ok");
        Assert.That(await _world.BackupAsync(), Does.Not.Contain("trace").And.Not.Contain("made-up"));
    }

    [Test]
    public async Task A_log_is_only_in_calls_about_one_task_and_has_no_token()
    {
        await _world.CreateAsync("job", Every10, Once);
        await _world.PassAsync(10);
        var token = _world.Calls[0].Token!;
        foreach (var status in (string[])["running", "failed"])
        {
            await _world.StopsAsync(_world.Calls[0], status, Details("pod-1", $"private {token}"));

            Assert.That(await RowsAsync(), Is.EqualTo($"{status} pod-1 private {token.Split('.')[0]}.***"));
            foreach (var call in (string[])["listRuns", "listTasks"])
                Assert.That($"{await _world.GetAsync(call)}", Does.Contain("pod-1").And.Not.Contain("private"), call);
        }

        Assert.That($"{_world.Tasks.Alerts}{_world.Tasks.Failures.Read().Single()}", Does.Not.Contain("private"));
    }

    [Test]
    public async Task A_final_report_takes_the_log_of_one_that_the_throttle_holds()
    {
        await _world.CreateAsync("job", "+1s", Once);
        await _world.PassAsync(1);
        for (var line = 1; line <= 9; line++)
            await _world.ReportAsync(_world.Calls[0], "running", Details($"pod-{line}", $"line {line}"));
        await _world.ReportAsync(_world.Calls[0], "running");

        await _world.StopsAsync(_world.Calls[0], "failed");

        Assert.That(await RowsAsync(), Is.EqualTo("failed pod-9 line 9"));
    }

    [TestCase(ReportRules.MaxMessageBytes, 42, 2730)]
    [TestCase(40, 13, 0)]
    [TestCase(0, 0, 0)]
    public void Long_texts_are_cut_and_a_log_keeps_its_end(int maxMessageBytes, int worker, int log)
    {
        var body = $$"""
            {"token": "1.{{new string('a', 32)}}", "status": "ok"
             {{Details(new string('机', 50), new string('头', 500) + new string('尾', 2730))}} }
            """;

        var error = ReportReader.Read(Encoding.UTF8.GetBytes(body), maxMessageBytes, out var report, out var warnings);

        Assert.That(error, Is.Null);
        Assert.That((report.Worker, report.Log), Is.EqualTo((new string('机', worker), new string('尾', log))));
        Assert.That(warnings.Select(static one => one.English), Has.Exactly(2).Items.And.All.StartsWith("cut: "));
    }

    [TestCase(Every10, "+a -b +c -d -e +f", "f e")]
    [TestCase(Every10, "-a +b +c", "c a")]
    [TestCase("+10s", "+a", "a")]
    public async Task The_latest_success_and_the_latest_failure_keep_their_answers(
        string format, string results, string answers)
    {
        await _world.CreateAsync("job", format);
        foreach (var result in results.Split(' '))
        {
            _world.Clock.Advance(10_000);
            await _world.SendAndHangAsync();
            var task = _world.Tasks.FindByName("job")!;
            var attempt = new FinishAttempt
            {
                TaskId = task.Id.Value,
                RunSequence = task.Run!.Sequence,
                Attempt = 1,
                Outcome = result[0] == '+' ? AttemptOutcome.Succeeded : AttemptOutcome.Failed,
                Answer = result[1..],
                EndMs = _world.Clock.NowMs,
                ExpireAtMs = long.MaxValue,
            };
            await _world.Proposer.ProposeAsync(TaskCommands.EncodeFinish(_world.Self, [attempt]));
            await _world.StepAsync();
        }

        Assert.That(
            string.Join(' ', (await _world.RunsAsync("job")).SelectMany(static row => ValuesOf(row, "answer"))),
            Is.EqualTo(answers));
    }

    [Test]
    public async Task The_link_to_the_logs_covers_the_run_with_a_margin()
    {
        await _world.CreateAsync("pay/settle", Every10, Once);
        await _world.PassAsync(11);
        var open = (await _world.GetAsync("queryTask?name=pay/settle")).GetProperty("current_run");
        await _world.StopsAsync(_world.Calls[0], "ok");
        var ended = (await _world.GetAsync("listRuns")).GetProperty("runs")[0];

        var start = $"https://logs.test/?q={_world.Calls[0].RunId}&job=pay%2Fsettle&from=2027-01-15T07%3A59%3A10.000Z";
        Assert.That($"{open.GetProperty("log_url")}", Is.EqualTo($"{start}&to=now"));
        Assert.That($"{ended.GetProperty("log_url")}", Is.EqualTo($"{start}&to=2027-01-15T08%3A01%3A11.000Z"));
        Assert.That($"{await _world.GetAsync("listRuns?status=due&limit=1")}", Does.Not.Contain("log_url"));
    }

    public void Dispose() => _world.Dispose();

    private static string Details(string worker, string log) => $", \"worker\": \"{worker}\", \"log\": \"{log}\"";

    private static IEnumerable<string> ValuesOf(JsonElement row, params string[] fields) =>
        fields.Where(field => row.TryGetProperty(field, out _)).Select(field => $"{row.GetProperty(field)}");

    private static string Show(JsonElement row) => string.Join(' ', ValuesOf(row, "status", "worker", "log"));

    private async Task<string> RowsAsync() => string.Join(", ", (await _world.RunsAsync("job")).Select(Show));
}
