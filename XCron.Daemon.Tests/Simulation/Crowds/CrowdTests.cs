using System.Text.Json;
using static XCron.Daemon.Tests.Simulation.Crowds.CrowdPlan;

namespace XCron.Daemon.Tests.Simulation.Crowds;

/// <summary>Status and alerts while many tasks are in trouble, judged by a plain count.</summary>
[Category("Slow")]
internal sealed class CrowdTests
{
    [TestCase(1, 3)]
    [TestCase(4, 40, Category = "Release")]
    public void Random_stories_with_small_limits_are_told_truly(int from, int seeds) =>
        Assert.That(Enumerable.Range(from, seeds).SelectMany(CrowdStory.Judge), Is.Empty);

    [Test]
    public void A_lost_night_keeps_its_problem_and_its_alert_when_1100_others_fail(
        [Values("customer/{n}/sync", "{word}/{word}")] string names)
    {
        var story = Run(new CrowdPlan(Nodes: 1, DayMs + (20 * MinuteMs))
            .Add("pay/settle", 1, dueMs: 0, spreadMs: 0, downUntilMs: MinuteMs, "once")
            .Add(names, 1100, dueMs: 10 * MinuteMs, spreadMs: 0, downUntilMs: 2 * DayMs, "once", downFromMs: DayMs));

        Assert.That(story.Problems.Select(static found => found.Name), Has.One.EqualTo("pay/settle"));
        Assert.That(story.Problems.Sum(static found => found.Count), Is.EqualTo(1101));
    }

    [Test]
    public void Twelve_retrying_tasks_get_no_all_clear_when_1500_unrelated_ones_begin_to_retry()
    {
        var story = Run(new CrowdPlan(Nodes: 1, 8 * MinuteMs)
            .Add("{word}/{word}", 12, dueMs: 0, spreadMs: 0, downUntilMs: DayMs)
            .Add("{word}/{word}", 1500, dueMs: 3 * MinuteMs, spreadMs: 0, downUntilMs: DayMs));

        Assert.That(IncidentsOf(story).Where(static one => one.GetProperty("over").GetBoolean()), Is.Empty);
    }

    [Test]
    public void An_outage_of_3000_customers_is_a_few_messages_and_a_settlement_in_it_has_its_own(
        [Values("customer/{n}/sync", "customer/{word}/sync")] string names)
    {
        var story = Run(new CrowdPlan(Nodes: 1, 8 * MinuteMs)
            .Add(names, 3000, dueMs: 0, spreadMs: 5000, downUntilMs: DayMs, "once")
            .Add("pay/settle", 1, dueMs: 4000, spreadMs: 0, downUntilMs: DayMs, "once"));

        var settlement = IncidentsOf(story).Single(static one => $"{one.GetProperty("name")}" == "pay/settle");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(story.Messages, Has.Length.InRange(1, 3));
            Assert.That($"{settlement.GetProperty("kind")}", Is.EqualTo("task_failing"));
            Assert.That($"{settlement.GetProperty("command")}", Does.Contain($"{settlement.GetProperty("run_id")}"));
            Assert.That(
                story.Messages.Select(static one => $"{one.GetProperty("title")}"),
                Has.Some.Contain("3,000 tasks of customer/*/sync failed"));
            Assert.That(
                story.Problems.Select(static found => (found.Name, found.Count)),
                Is.EquivalentTo([("customer/*/sync", 3000L), ("pay/settle", 1L)]));
        }
    }

    [Test]
    public void The_first_alert_about_orders_counts_those_that_have_only_just_failed()
    {
        var story = Run(new CrowdPlan(Nodes: 1, 3 * MinuteMs)
            .Add("order/{n}/cancel", 360, dueMs: 0, spreadMs: 3 * MinuteMs, downUntilMs: DayMs, "order"));

        var first = IncidentsOf(story).First();
        Assert.That(first.GetProperty("count").GetInt32(), Is.GreaterThan(120));
        Assert.That(
            $"{first.GetProperty("command")}", Is.EqualTo("xcron runs --status retrying --family 'order/*/cancel'"));
    }

    [Test]
    public void An_alert_about_one_customer_is_followed_by_one_about_the_family()
    {
        var story = Run(new CrowdPlan(Nodes: 1, 15 * MinuteMs) { Limits = new() { MaxSingles = 1 } }
            .Add("customer/{n}/sync", 3, dueMs: 0, spreadMs: 6 * MinuteMs, downUntilMs: DayMs));

        Assert.That(
            IncidentsOf(story).Select(static one => $"{one.GetProperty("name")}"),
            Is.EqualTo(["customer/0/sync", "customer/*/sync"]));
    }

    [Test]
    public void Further_failing_customers_are_told_after_an_hour()
    {
        var story = Run(new CrowdPlan(Nodes: 1, 80 * MinuteMs)
            .Add("customer/{n}/sync", 300, dueMs: 0, spreadMs: 30 * MinuteMs, downUntilMs: DayMs, "once"));

        Assert.That(IncidentsOf(story).Last().GetProperty("count").GetInt32(), Is.EqualTo(300));
    }

    private static IEnumerable<JsonElement> IncidentsOf(CrowdStory story) =>
        story.Messages.SelectMany(static message => message.GetProperty("incidents").EnumerateArray());

    private static CrowdStory Run(CrowdPlan plan)
    {
        var story = CrowdStory.Run(plan);
        Assert.That(story.Wrongs, Is.Empty);
        return story;
    }
}
