namespace XCron.Daemon.Tests.Soak;

/// <summary>
/// The checks of debts must be able to fail. In the right history, second 2 has succeeded in both tasks, 4 has failed,
/// 6 and 8 were missed, and 8 was dismissed, so that the follower owes it.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SoakDebtCheckerTests
{
    private readonly List<WatchedCall> _calls =
        [new("first", "1-2", 2000, IsOk: true), new("first", "1-4", 4000, IsOk: false), new("next", "2-2", 2000, true)];

    private WatchedStory _story =
        new() { Created = new(0, 500), Watched = new(0, 500), Dismissed = [8000], UntilMs = 9000 };

    private WatchedSight _first = new(
        "first",
        [
            new("1-2", 2000, 2000, "ok", "done", 1), new("1-4", 4000, 4000, "failed", "failed", 2),
            new("", 6000, 8000, "skipped", "not_started", 0),
        ],
        [4000, 6000],
        HasIncident: true);

    private WatchedSight _next = new("next", [new("2-2", 2000, 2000, "ok", "done", 1)], [8000], HasIncident: true);

    [Test]
    public void The_right_history_is_accepted() => Assert.That(Judge(), Is.Empty);

    [Test]
    public void A_missed_time_that_is_not_outstanding_is_found()
    {
        _first = _first with { Outstanding = [4000] };

        Assert.That(Judge(), Has.One.Contains("6000 has not succeeded"));
    }

    [Test]
    public void A_time_that_has_succeeded_is_not_due_or_was_dismissed_must_not_be_outstanding(
        [Values(2000, 5000, 8000)] long timeMs)
    {
        _first = _first with { Outstanding = [4000, 6000, timeMs] };

        Assert.That(Judge(), Has.One.Contains($"{timeMs} is outstanding falsely"));
    }

    [Test]
    public void A_time_of_the_new_schedule_that_is_nowhere_is_found()
    {
        _story = _story with { Edited = new(8100, 8200) };

        Assert.That(Judge(), Has.One.Contains("9000 was due, and has no run"));
    }

    [Test]
    public void Outstanding_times_without_an_incident_are_found()
    {
        _first = _first with { HasIncident = false };

        Assert.That(Judge(), Has.One.Contains("incident False"));
    }

    [Test]
    public void A_follower_that_does_not_owe_the_success_of_its_predecessor_is_found()
    {
        _next = _next with { Rows = [] };

        Assert.That(Judge(), Has.One.Contains("next: 2000 has not succeeded"));
    }

    [Test]
    public void Not_started_is_found_for_a_run_that_its_service_saw()
    {
        _first.Rows[1] = _first.Rows[1] with { Work = "not_started" };

        Assert.That(Judge(), Has.One.Contains("is not_started"));
    }

    [Test]
    public void A_retry_under_another_id_is_found()
    {
        _calls.Add(new WatchedCall("first", "1-9", 4000, IsOk: false));

        Assert.That(Judge(), Has.One.Contains("4000 has 2 run ids"));
    }

    private List<string> Judge() => new SoakDebtChecker(_story, _calls).Check(_first, _next);
}
