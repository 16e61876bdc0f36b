using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State.Rules;
using XCron.Daemon.Tests.Jobs;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Node.Alerts;

/// <summary>What the person on call hears about outstanding times, and how often.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DebtAlertTests : IDisposable
{
    private const string Settle = """ "done_within": 5, "retry": {"max_attempts": 1}, "timezone": "Asia/Tokyo" """;
    private const string Paused = $"{Settle}, \"paused\": true";

    private readonly JobWorld _world = new()
    {
        Respond = JobWorld.Always(HttpStatusCode.InternalServerError),
        Content = static _ => new StringContent("ledger is locked"),
    };

    private readonly List<AlertMessage> _heard = [];

    [TestCase("dismissRun", "\"scheduled_time\": 1800000010", 1)]
    [TestCase("updateTask", "\"alert\": false", 0)]
    public async Task Reminders_end_with_a_dismissal_and_with_the_alerts(string call, string fields, int messages)
    {
        await _world.CreateAsync("job", "10 0 * * * *", """ "retry": {"max_attempts": 1} """);
        await ListenAsync(OptionsOf(remindAfter: 30), 100);
        Assert.That(_heard, Has.Count.GreaterThan(1));
        _heard.Clear();

        await _world.OnJobAsync(call, fields);
        await ListenAsync(OptionsOf(remindAfter: 30), 200);

        Assert.That(_heard, Has.Count.EqualTo(messages));
        Assert.That(
            _heard.Select(static one => one.Lines[0].Text + one.Lines[0].Advice), Has.All.EndWith("dismissed."));
        Assert.That(_world.Tasks.Alerts.Incidents, Is.Empty);
    }

    [Test]
    public async Task A_message_has_the_time_in_the_zone_of_the_task_the_cause_the_work_and_the_command()
    {
        var id = (await _world.CreateAsync("job", "10 * * * * *", Settle)).GetProperty("task_id");

        await ListenAsync(OptionsOf(), 25);

        var message = _heard.Single();
        var debt = message.Lines.Single();
        Assert.That(AlertAddress.TryParse("https://ops.test/hook", out var to));
        var body = AlertFormat.Write(to!, message, "1", _world.Clock.GetUtcNow()).Body;
        var hook = JsonElement.Parse(body.Span).GetProperty("incidents")[0];
        using var _ = Assert.EnterMultipleScope();
        Assert.That(message.Summary, Is.EqualTo("job is outstanding, job failed"));
        Assert.That(debt.Subject, Does.StartWith("job failed: HTTP 500"));
        Assert.That(debt.Text, Does.StartWith("The run of Fri 15 Jan 17:00:10 (Asia/Tokyo) has failed"));
        Assert.That(debt.Text, Does.Contain("partially processed").And.Contain("ledger is locked"));
        Assert.That(debt.Advice, Is.EqualTo($" Next: xcron retry {_world.Calls[0].RunId}"));
        Assert.That(debt.Link, Is.EqualTo($"https://xcron.test/tasks/{id}?at=1800000010"));
        Assert.That(
            string.Join(' ', ((string[])["kind", "cause", "work", "run_id"]).Select(name => hook.GetProperty(name))),
            Is.EqualTo($"runs_outstanding failed failed {_world.Calls[0].RunId}"));
    }

    [Test]
    public async Task In_Chinese_only_the_words_of_others_are_not_Chinese()
    {
        await _world.CreateAsync("job", "10 * * * * *", Paused);
        await ListenAsync(OptionsOf(language: Language.Chinese), 30);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(_heard[0].Lines[0].Text, Does.StartWith("1 月 15 日周五 17:00:10（Asia/Tokyo）的执行正在等待任务恢复。"));
        Assert.That(_heard[0].Lines[0].Advice, Is.EqualTo("下一步：xcron resume job"));
        Assert.That(
            StoredErrors.InChinese("attempt 1, at 33 %: the job failed: no {money}"),
            Is.EqualTo("第 1 次尝试，进度 33%：作业报告失败：no {money}"));
        string[] own =
        [
            ClaimRules.MayHaveBeenSent, FailureText.OfTimeout(1500), $"the response {ResponseBody.Compressed}",
            .. ((SocketError[])[SocketError.ConnectionRefused, SocketError.TryAgain, SocketError.AccessDenied])
                .Select(static code => $"proxy: {FailureText.OfSocket(new((int)code))}"),
            .. Enum.GetValues<SkipReason>()[1..].Select(static reason => RunEnding.WhySkipped(reason, 3)),
        ];
        Assert.That(own.Select(StoredErrors.InChinese), Has.None.Match("[a-z]+ [a-z]+ [a-z]+"));
    }

    [Test]
    public async Task Further_times_send_one_message_after_an_hour_and_the_end_sends_one()
    {
        await _world.CreateAsync("job", "*/10 * * * *", Paused);

        await ListenAsync(OptionsOf(), 12 * 61, stepMs: 10_000);
        await _world.OnJobAsync("dismissRun", """ "until": "+1d" """);
        await ListenAsync(OptionsOf(), 2 * 360, stepMs: 10_000);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(_heard.Select(static message => message.Incidents[0].Outstanding), Is.EqualTo([1, 7, 12]));
        Assert.That(_heard[1].Lines[0].Text, Does.Contain("17:10").And.Contain("7 runs of this task are outstanding"));
        Assert.That(_heard[2].Summary, Is.EqualTo("job is no longer outstanding"));
    }

    [Test]
    public async Task Further_times_wait_twice_as_long_each_time_and_a_day_at_most()
    {
        await _world.CreateAsync("job", "0 * * * *", Paused);
        List<int> hours = [];

        for (var hour = 0; hour < 82; hour++)
        {
            await ListenAsync(OptionsOf(), 12, stepMs: 300_000);
            hours.AddRange(_heard.Select(_ => hour));
            _heard.Clear();
        }

        Assert.That(hours.Zip(hours.Skip(1), static (one, next) => next - one), Is.EqualTo([1, 2, 4, 8, 16, 24, 24]));
    }

    [Test]
    public async Task A_later_success_does_not_say_that_all_is_well()
    {
        await _world.CreateAsync("job", "*/30 * * * * *", Settle);
        await ListenAsync(OptionsOf(), 75);
        _world.Respond = JobWorld.Always(HttpStatusCode.OK);

        await ListenAsync(OptionsOf(), 30);

        Assert.That(_heard[^1].Lines.Single().Text, Does.EndWith("2 runs are still unresolved."));
    }

    [TestCase("10 0 * * * *", "", 3)]
    [TestCase("+10s", "", 1)]
    [TestCase("10 0 * * * *", """, "max_runs": 1, "done_within": "1d" """, 3)]
    public async Task An_incident_that_can_end_is_sent_again(string format, string options, int messages)
    {
        await _world.CreateAsync("job", format, $$""" "retry": {"max_attempts": 1} {{options}} """);

        await ListenAsync(OptionsOf(remindAfter: 60), 150);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(_heard, Has.Count.EqualTo(messages));
        Assert.That(_heard.Skip(1).Select(static message => message.Summary), Has.All.EqualTo("job is still failing"));
    }

    [TestCase("job", 1)]
    [TestCase("shop/", 0)]
    public async Task An_address_of_a_team_hears_of_its_own_tasks(string prefix, int messages)
    {
        await _world.CreateAsync("job/a", "10 * * * * *", Paused);

        await ListenAsync(OptionsOf($"https://ops.test/hook#prefix={prefix}"), 30);

        Assert.That(_heard, Has.Count.EqualTo(messages));
    }

    [Test]
    public async Task The_heartbeat_comes_at_once_and_each_minute_while_the_cluster_can_write()
    {
        List<long> seconds = [];
        var options = new AlertOptions { HeartbeatUrl = "https://watch.test/ping" };
        var heartbeat = new Heartbeat(
            options, _world.Tasks, _world.Proposer, _world.Self, new SetCluster(), Send, _world.Clock,
            NullLogger.Instance);
        await ListAddressesAsync(options);

        for (var second = 0; second < 330; second++)
        {
            var fault = second is > 100 and < 250 ? MemoryProposer.Fault.Rejected : MemoryProposer.Fault.None;
            _world.Proposer.NextFault = () => fault;
            await heartbeat.RunOnceAsync(CancellationToken.None);
            _world.Clock.Advance(1000);
        }

        Assert.That(seconds, Is.EqualTo([0, 60, 250, 260, 320]));

        foreach (var url in (string[])["https://other.test/ping", ""])
        {
            options.Reload(new AlertOptions { HeartbeatUrl = url });
            await heartbeat.RunOnceAsync(CancellationToken.None);
            _world.Clock.Advance(60_000);
        }

        Assert.That(seconds[5..], Is.EqualTo([330]), "a new URL at once, and an empty one never");

        Task<CallbackAnswer> Send(Notice notice, CancellationToken stopping)
        {
            seconds.Add((_world.Clock.NowMs - JobWorld.StartMs) / 1000);
            return Task.FromResult(new CallbackAnswer { IsOk = seconds[^1] != 250 });
        }
    }

    public void Dispose() => _world.Dispose();

    private static AlertOptions OptionsOf(
        string address = "https://ops.test/hook", Language language = Language.English, int remindAfter = 0)
    {
        Assert.That(AlertAddress.TryParse(address, out var to));
        return new AlertOptions
        {
            To = [to!],
            Language = language,
            ConsoleUrl = "https://xcron.test",
            RemindAfter = TimeSpan.FromSeconds(remindAfter),
        };
    }

    private Task ListAddressesAsync(AlertOptions options) => new AddressMonitor(
        _world.Tasks, _world.Proposer, _world.Self, options, static _ => true, _world.Clock)
        .RunOnceAsync();

    /// <summary>Each call has a new notifier, as if another node had taken over.</summary>
    private async Task ListenAsync(AlertOptions options, int steps, int stepMs = 1000)
    {
        var (tasks, replica, self, clock) = (_world.Tasks, _world.Proposer, _world.Self, _world.Clock);
        var notifier = new Notifier(options.To[0], tasks, replica, self, options, Hear, clock, NullLogger.Instance);
        var reminders = new Reminders(tasks, replica, self, options, clock);
        await ListAddressesAsync(options);
        for (var step = 0; step < steps; step++)
        {
            clock.Advance(stepMs);
            await _world.StepAsync();
            await reminders.RunOnceAsync();
            await notifier.RunOnceAsync(CancellationToken.None);
        }

        Task<CallbackAnswer> Hear(AlertMessage message, string id, CancellationToken stopping)
        {
            _heard.Add(message);
            return Task.FromResult(new CallbackAnswer { IsOk = true, HttpStatus = 200 });
        }
    }
}
