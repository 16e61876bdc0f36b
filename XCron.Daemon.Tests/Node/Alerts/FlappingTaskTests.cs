using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Tests.Jobs;
using XCron.Daemon.Text;

namespace XCron.Daemon.Tests.Node.Alerts;

/// <summary>
/// What people hear about a flapping hourly task. A pattern has a sign for each run: x is a
/// failure, and a dot is a success.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class FlappingTaskTests : IDisposable
{
    private const string Chat = "wecom+https://ops.test/robot";
    private const string Hook = "https://ops.test/hook";
    private const string Once = """ "retry": {"max_attempts": 1} """;
    private const string Failed = "job failed";
    private const string Recovered = "job succeeds again";
    private const string IsFlapping = "job has a failure that comes and goes";
    private const string StillFailing = "job is still failing";
    private const string Beginning = "x.x.x";
    private const long HourMs = 3_600_000;

    private static readonly string[] ToldAtBeginning = [Failed, Recovered, Failed, Recovered, IsFlapping];

    private readonly JobWorld _world = new();
    private readonly List<(string Address, string Id, AlertMessage Message)> _heard = [];
    private readonly List<Func<Task>> _turns = [];
    private string[] _addresses = [Chat];
    private AlertOptions _options = new();
    private bool _isChatDown;

    /// <summary>Whether another node takes over before each run.</summary>
    private bool _changesSender;

    private List<AlertMessage> InChat => HeardBy(_addresses[0]);

    private IEnumerable<string> AfterBeginning => InChat.Skip(ToldAtBeginning.Length).Select(static one => one.Summary);

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task People_are_told_once_and_a_webhook_gets_each_change(
        [Values(Chat, $"{Chat}#prefix=job", "smtp://mail.test?from=a@x.test&to=b@x.test")] string address,
        [Values] bool changesSender)
    {
        _addresses = [address, Hook];
        _changesSender = changesSender;
        await StartAsync();

        await RunAsync("x.x.x.x.x.x.x.x.x.x.");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(InChat.Select(static message => message.Summary), Is.EqualTo(ToldAtBeginning));
        Assert.That(InChat[^1].Lines.Single().Text, Does.StartWith("3 of its last 5 runs have failed."));
        Assert.That(InChat[^1].Lines.Single().Text, Does.Contain("HTTP 500"));
        Assert.That(HeardBy(Hook).Select(static one => one.Summary), Has.Exactly(10).EqualTo(Failed));
        Assert.That(HeardBy(Hook).Select(static one => one.Summary), Has.Exactly(10).EqualTo(Recovered));
    }

    [Test]
    public async Task Two_failures_in_ten_runs_are_told_as_usual([Values(1, 20)] int keepRuns)
    {
        await StartAsync($""", "keep_runs": {keepRuns}""");

        await RunAsync("x....x....xxx..");

        Assert.That(
            InChat.Select(static message => message.Summary),
            Is.EqualTo([Failed, Recovered, Failed, Recovered, Failed, Recovered]));
    }

    [TestCase("xxx", "x", StillFailing, "Its last 5 runs have failed.")]
    [TestCase(".x.xxxx", "x", StillFailing, "Its last 5 runs have failed.")]
    [TestCase(".x.........", ".", Recovered, "Its last 10 runs have succeeded.")]
    public async Task A_task_that_has_settled_is_told_once(string before, string last, string summary, string text)
    {
        await StartAsync();
        await RunAsync(Beginning + before);
        Assert.That(AfterBeginning, Is.Empty);

        await RunAsync(last);
        Assert.That(AfterBeginning, Is.EqualTo([summary]));
        await RunAsync(last + last);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(AfterBeginning, Is.EqualTo([summary]));
        Assert.That(InChat[^1].Lines.Single().Text, Does.StartWith(text));
        Assert.That(_heard.Select(static one => one.Id), Is.Unique, "a mail program would drop the message");
    }

    [Test]
    public async Task Other_news_is_not_delayed_and_the_last_word_still_follows(
        [Values] bool changesSender, [Values(".........", "xxxxx")] string rest)
    {
        _addresses = [Chat, Hook];
        _changesSender = changesSender;
        await StartAsync();
        await RunAsync($"{Beginning}.");

        await _world.CreateAsync("other", "+1s", Once);
        _world.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await ListenAsync(seconds: 6);
        Assert.That(AfterBeginning, Is.Empty, "what comes within ten seconds is told together");
        await ListenAsync(seconds: 12);
        Assert.That(AfterBeginning, Is.EqualTo([$"other failed, {IsFlapping}"]));
        Assert.That(InChat[^1].Lines[^1].Text, Does.Contain("The latest run has succeeded."));
        await RunAsync(rest);

        Assert.That(AfterBeginning.Skip(1), Is.EqualTo([rest[0] == 'x' ? StillFailing : Recovered]));
    }

    [Test]
    public async Task The_quiet_lasts_a_day_at_most([Values] bool changesSender)
    {
        _changesSender = changesSender;
        await StartAsync();

        await RunAsync(Beginning + string.Concat(Enumerable.Repeat(".x", 11)) + ".");
        Assert.That(AfterBeginning, Is.Empty);
        await RunAsync("x.x.x.");

        Assert.That(AfterBeginning, Is.EqualTo([IsFlapping]));
    }

    [Test]
    public async Task A_short_history_is_enough_while_one_node_sends([Values(1, 4)] int keepRuns)
    {
        await StartAsync($""", "keep_runs": {keepRuns}""");

        await RunAsync($"{Beginning}.x..x.x..........");

        Assert.That(InChat.Select(static message => message.Summary), Is.EqualTo([.. ToldAtBeginning, Recovered]));
    }

    [Test]
    public async Task A_node_that_cannot_know_the_pattern_tells_the_present_state()
    {
        await StartAsync(""", "keep_runs": 1""");
        await RunAsync($"{Beginning}.");

        await TakeOverAsync();
        await ListenAsync(seconds: 30);

        Assert.That(AfterBeginning, Is.EqualTo([Recovered]));
    }

    [Test]
    public async Task A_message_that_has_not_arrived_is_sent_by_the_next_node(
        [Values("", $"{Beginning}xxx")] string before)
    {
        await StartAsync();
        await RunAsync(before == "" ? Beginning[..^1] : before);
        _isChatDown = true;
        await RunAsync("xx");

        _isChatDown = false;
        await TakeOverAsync();
        await ListenAsync(seconds: 30);

        string[] expected = before == "" ? ToldAtBeginning : [.. ToldAtBeginning, StillFailing];
        Assert.That(InChat.Select(static message => message.Summary), Is.EqualTo(expected));
    }

    [Test]
    public async Task Outstanding_runs_are_told_during_the_quiet()
    {
        await StartAsync(""", "done_within": "6h" """);

        await RunAsync($"{Beginning}.x");

        Assert.That(AfterBeginning.Single(), Does.StartWith("job is outstanding"));
    }

    [Test]
    public async Task A_failure_that_stops_the_task_is_told_during_the_quiet([Values] bool isLastRun)
    {
        await StartAsync(isLastRun ? """, "max_runs": 7""" : "");
        await RunAsync($"{Beginning}.");

        await RunAsync(isLastRun ? HttpStatusCode.InternalServerError : HttpStatusCode.Gone);

        Assert.That(AfterBeginning, Is.EqualTo([Failed]));
    }

    [Test]
    public async Task A_pause_sends_nothing_and_a_day_later_the_latest_run_is_told()
    {
        await StartAsync();
        await RunAsync($"{Beginning}.");

        await _world.OnJobAsync("pauseTask");
        await RunAsync(new string('.', 22));
        Assert.That(AfterBeginning, Is.Empty);
        await RunAsync(new string('.', 30));

        Assert.That(AfterBeginning, Is.EqualTo([IsFlapping]));
    }

    [Test]
    public async Task A_task_without_alerts_gets_no_last_word()
    {
        await StartAsync();
        await RunAsync(Beginning);

        await _world.OnJobAsync("updateTask", "\"alert\": false");
        await RunAsync("..........");

        Assert.That(AfterBeginning, Is.Empty);
    }

    [Test]
    public async Task Reminders_that_were_asked_for_still_come([Values] bool hasWebhook)
    {
        _addresses = hasWebhook ? [Chat, Hook] : [Chat];
        await StartAsync(remindAfter: TimeSpan.FromMinutes(90));

        await RunAsync($"{Beginning}.xxx");

        Assert.That(AfterBeginning, Is.EqualTo([IsFlapping]));
    }

    [Test]
    public async Task A_node_that_takes_over_says_the_last_word_of_a_quiet_that_is_older_than_the_history()
    {
        await StartAsync();
        await RunAsync($"{Beginning}......x......x......x");
        await _world.CreateAsync("other", "+1s", Once);
        await ListenAsync(seconds: 30);

        await TakeOverAsync();
        await RunAsync("xxxx");

        Assert.That(AfterBeginning, Is.EqualTo([$"other failed, {IsFlapping}", StillFailing]));
    }

    [Test]
    public async Task After_random_runs_and_takeovers_the_last_word_is_true([Range(1, 40)] int seed)
    {
        var random = new Random(seed);
        var failing = 0.2 + (0.6 * random.NextDouble());
        var endsFailing = seed % 2 == 0;
        _addresses = [Chat, Hook];
        await StartAsync();

        var pattern = Enumerable.Range(0, 60).Select(_ => random.NextDouble() < failing ? 'x' : '.').ToList();
        foreach (var sign in pattern.Concat(endsFailing ? "xxxxx" : ".........."))
        {
            _changesSender = random.Next(10) == 0;
            await RunAsync($"{sign}");
        }

        using var _ = Assert.EnterMultipleScope();
        Assert.That(InChat[^1].Summary, endsFailing ? Is.AnyOf(Failed, StillFailing) : Does.EndWith(Recovered));
        Assert.That(
            InChat.Count(static message =>
                message.Pending.Flapping.Values.All(static notification => notification.Trend == Trend.Flapping)),
            Is.LessThanOrEqualTo(HeardBy(Hook).Count),
            "only a task that has settled sends a message without a change");
    }

    [Test]
    public async Task The_words_are_in_Chinese_too()
    {
        await StartAsync(language: Language.Chinese);

        await RunAsync($"{Beginning}..........");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(InChat[^2].Summary, Is.EqualTo("job 时好时坏"));
        Assert.That(InChat[^2].Lines[0].Text, Does.StartWith("最近 5 次执行中有 3 次失败。"));
        Assert.That(InChat[^1].Lines[0].Text, Does.StartWith("最近 10 次执行均已成功。"));
    }

    private static AlertAddress Parse(string address) =>
        AlertAddress.TryParse(address, out var to) ? to! : throw new FormatException(address);

    private List<AlertMessage> HeardBy(string address) =>
        [.. _heard.Where(one => one.Address == address).Select(static one => one.Message)];

    private async Task StartAsync(string more = "", TimeSpan remindAfter = default, Language language = default)
    {
        _options = new AlertOptions
        {
            To = Array.ConvertAll(_addresses, Parse), RemindAfter = remindAfter, Language = language,
        };
        await _world.CreateAsync("job", "0 * * * *", Once + more);
        await TakeOverAsync();
        await ListenAsync(seconds: 3);
    }

    /// <summary>Replaces all that a node has in memory.</summary>
    private Task TakeOverAsync()
    {
        _turns.Clear();
        _turns.Add(new Reminders(_world.Tasks, _world.Proposer, _world.Self, _options, _world.Clock).RunOnceAsync);
        foreach (var address in _addresses)
        {
            var notifier = new Notifier(
                Parse(address), _world.Tasks, _world.Proposer, _world.Self, _options,
                (message, id, _) => HearAsync(address, id, message), _world.Clock, NullLogger.Instance);
            _turns.Add(() => notifier.RunOnceAsync(CancellationToken.None));
        }

        return new AddressMonitor(
            _world.Tasks, _world.Proposer, _world.Self, _options, static _ => true, _world.Clock)
            .RunOnceAsync();
    }

    private Task<CallbackAnswer> HearAsync(string address, string id, AlertMessage message)
    {
        if (_isChatDown)
            return Task.FromResult(new CallbackAnswer { IsOk = false, HttpStatus = 503, Error = "HTTP 503" });
        _heard.Add((address, id, message));
        return Task.FromResult(new CallbackAnswer { IsOk = true, HttpStatus = 200 });
    }

    private async Task RunAsync(string pattern)
    {
        foreach (var sign in pattern)
            await RunAsync(sign == 'x' ? HttpStatusCode.InternalServerError : HttpStatusCode.OK);
    }

    private async Task RunAsync(HttpStatusCode status)
    {
        if (_changesSender)
            await TakeOverAsync();
        _world.Respond = JobWorld.Always(status);
        _world.Clock.Advance(HourMs - (_world.Clock.NowMs % HourMs));
        await ListenAsync(seconds: 30);
    }

    private async Task ListenAsync(int seconds)
    {
        const int StepSeconds = 3;
        for (var passed = 0; passed < seconds; passed += StepSeconds)
        {
            _world.Clock.Advance(StepSeconds * 1000);
            await _world.StepAsync();
            foreach (var turn in _turns)
                await turn();
        }
    }
}
