using System.Text.Json;

namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>Each rule notices its fault in made-up records. Times are in seconds here.</summary>
internal sealed class DayVerdictTests
{
    private const string Name = "shop/price/*";

    private static readonly TaskGroup Price = new("shop/price/") { DueMs = [0], RetryForMs = 3_600_000 };
    private static readonly TaskGroup InQueue = Price with { DeadlineMs = 200_000, Queue = new("sale", "") };

    [TestCase(135, 0)]
    [TestCase(136, 2)]
    public void A_failing_service_needs_its_alert_in_time(int alertAt, int missed)
    {
        var alert = Alert(alertAt, "runs_retrying");

        var day = Day(Price, failsUntil: 200) with { Notifications = [alert, alert with { Team = "shop/" }] };

        Assert.That(new DayVerdict(day).MissedAlerts, Has.Length.EqualTo(missed));
    }

    [Test]
    public void Its_team_needs_the_alert_too()
    {
        var day = Day(Price, failsUntil: 200) with { Notifications = [Alert(70, "runs_retrying")] };

        Assert.That(new DayVerdict(day).MissedAlerts, Has.One.Contain("'shop/' has no alert"));
    }

    [TestCase("", 1)]
    [TestCase("""{"kind":"queue_backlog","name":"sale"}""", 1)]
    [TestCase("""{"kind":"runs_expired","name":"shop/price/*","count":1}""", 0)]
    public void A_run_that_misses_its_deadline_must_be_in_status(string problem, int missed)
    {
        var status = JsonElement.Parse($$"""{"problems":[{{problem}}],"notices":[]}""");

        var day = Day(InQueue) with { Statuses = [(300_000, status)] };

        Assert.That(new DayVerdict(day).MissedAlerts, Has.Length.EqualTo(missed));
    }

    [TestCase(30, 1)]
    [TestCase(40, 0)]
    public void An_alert_is_false_only_after_a_short_trouble(int failsUntil, int wrong)
    {
        var day = Day(Price, failsUntil, succeedsAt: 100) with { Notifications = [Alert(70, "runs_retrying")] };

        Assert.That(new DayVerdict(day).FalseAlerts, Has.Length.EqualTo(wrong));
    }

    [Test]
    public void Half_of_a_deadline_excuses_an_alert_only_outside_a_queue([Values] bool isInQueue)
    {
        var group = isInQueue ? InQueue : InQueue with { Queue = null };

        var day = Day(group, failsUntil: 10, succeedsAt: 150) with { Notifications = [Alert(110, "runs_retrying")] };

        Assert.That(new DayVerdict(day).FalseAlerts, Has.Length.EqualTo(isInQueue ? 1 : 0));
    }

    [Test]
    public void Half_of_a_deadline_excuses_an_alert_only_in_a_pause_without_an_end([Values] bool hasEnd)
    {
        var day = Day(InQueue, succeedsAt: 150) with
        {
            Pauses = [new(InQueue, 0, 150_000) { HasEnd = hasEnd }],
            Notifications = [Alert(110, "runs_paused")],
        };

        Assert.That(new DayVerdict(day).FalseAlerts, Has.Length.EqualTo(hasEnd ? 1 : 0));
    }

    [TestCase("Runs of shop/price/* are no longer retrying")]
    [TestCase("Runs of shop/price/* no longer wait in a pause")]
    [TestCase("Queue sale is no longer paused")]
    [TestCase("shop/price/1000 succeeds again")]
    public void An_all_clear_is_untrue_in_a_pause_and_true_after_the_work(string words)
    {
        var day = Day(InQueue, failsUntil: 10, succeedsAt: 150) with
        {
            Pauses = [new(InQueue, 10_000, 150_000) { IsOfQueue = true }],
        };

        var inPause = new DayVerdict(day with { Notifications = [AllClear(120, words)] });
        var afterwards = new DayVerdict(day with { Notifications = [AllClear(170, words)] });

        using var _ = Assert.EnterMultipleScope();
        Assert.That(inPause.UntrueAllClears, Has.Length.EqualTo(1));
        Assert.That(afterwards.UntrueAllClears, Is.Empty);
    }

    [TestCase(null, 1)]
    [TestCase(100, 1)]
    [TestCase(130, 0)]
    public void A_forecast_is_untrue_if_runs_expire_unless_a_later_pause_explains_it(int? pausedAt, int untrue)
    {
        var day = Day(InQueue) with
        {
            Pauses = pausedAt is { } at ? [new(InQueue, at * 1000L, 300_000) { IsOfQueue = true }] : [],
            Notifications = [AllClear(120, "No further runs are expected to miss their deadline in queue sale")],
        };

        Assert.That(new DayVerdict(day).UntrueAllClears, Has.Length.EqualTo(untrue));
    }

    [TestCase("runs_retrying", 130, null)]
    [TestCase("runs_retrying", 131, true)]
    [TestCase("queue_backlog", 70, false)]
    public void The_comparison_lists_an_alert_that_is_late_or_replaced(string kind, int at, bool? isRegression)
    {
        var day = Day(InQueue, failsUntil: 200);
        var older = SentAlert.AllOf(day with { Notifications = [Alert(70, "runs_retrying")] });
        var newer = SentAlert.AllOf(day with { Notifications = [Alert(at, kind)] });

        var change = AlertComparison.Compare(older, newer).SingleOrDefault();

        Assert.That(change?.IsRegression, Is.EqualTo(isRegression));
    }

    /// <summary>The only run fails every five seconds for a while.</summary>
    private static DayRecord Day(TaskGroup group, int failsUntil = 0, int? succeedsAt = null)
    {
        List<ServiceCall> calls = [.. Enumerable.Range(0, failsUntil / 5).Select(number => Call(5 * number, 503))];
        if (succeedsAt is { } at)
            calls.Add(Call(at, 200));
        return new(new DayPlan(Seed: 0, Nodes: 1) { Groups = { group } }, calls);

        ServiceCall Call(int at, int status) =>
            new(group, Item: 0, DueMs: 0) { StartMs = at * 1000L, EndMs = (at * 1000L) + 40, Status = status };
    }

    private static ReceivedNotification Alert(int at, string kind) => new(at * 1000L, "", kind, Name, "");

    private static ReceivedNotification AllClear(int at, string words) =>
        new(at * 1000L, "", "any", "shop/price/1000", words) { IsOver = true };
}
