using System.Net;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

[Category("EndToEnd")]
[Category("Slow")]
internal sealed class RetryingStoryTests() : StoryFixture(HttpStatusCode.ServiceUnavailable)
{
    private const string Question = "How long should xcron keep trying?";

    [Test]
    public async Task The_form_asks_how_long_to_try_and_a_retrying_order_can_be_paused_retried_and_dismissed()
    {
        await Tab.GoToAsync("/new");
        await Tab.Page.GetByLabel("Once", new() { Exact = true }).CheckAsync();
        await Expect(Tab.Page.GetByLabel(Question)).ToHaveValueAsync("");
        await Tab.FillAsync("URL to call", Receiver.Url);
        await Tab.Page.Locator("#name").FillAsync("order/1");
        await Tab.FillAsync(Question, "\u30002小时");
        await Tab.ClickAsync("Create task");
        await Expect(Tab.Page.Locator("dl")).ToContainTextAsync("Keeps trying for2 h");

        await Tab.ClickAndConfirmAsync("Run now", "not again at its time");
        await Tab.SeesAsync("next attempt");
        await Expect(Tab.Page.Locator("header .status")).ToHaveTextAsync("retrying");
        await Expect(Tab.Button("Run now")).ToHaveCountAsync(0);
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);

        await Tab.ClickAsync("Pause");
        await Tab.Button("Resume").WaitForAsync();
        await Tab.ClickAndConfirmAsync("Try now", "Try order/1 now?");
        await Tab.ClickAndConfirmAsync("Dismiss", "order/1");
        await Tab.Page.Locator(".status.dismissed").First.WaitForAsync();
    }

    [Test]
    public async Task An_order_with_counted_attempts_is_tried_now_under_its_own_id()
    {
        await Server.PostAsync("/xcron/createTask", $$$"""
            {"name": "counted", "type": 2, "format": "+0s", "callback": {"url": "{{{Receiver.Url}}}"},
             "retry": {"max_attempts": 3, "min_backoff": 200}}
            """);
        await Tab.GoToAsync("/tasks/counted");
        await Expect(Tab.Page.Locator("header .status")).ToHaveTextAsync("retrying");
        await Expect(Tab.Button("Run now")).ToHaveCountAsync(0);

        await Tab.ClickAndConfirmAsync("Try now", "Try counted now?");

        var calls = await Receiver.WaitForAsync(2);
        Assert.That(calls.DistinctBy(static call => call.RunId).Count(), Is.EqualTo(1));
    }

    [Test]
    public async Task The_button_for_orders_whose_work_is_unknown_ends_their_problem()
    {
        Receiver.Answer = static _ => HttpStatusCode.GatewayTimeout;
        foreach (var order in (int[])[1, 2, 3])
        {
            await Server.PostAsync("/xcron/createTask", $$$"""
                {"name": "order/{{{order}}}", "type": 2, "format": "+0s", "callback": {"url": "{{{Receiver.Url}}}"},
                 "retry": {"max_attempts": 1}}
                """);
        }

        await Tab.GoToAsync("/");
        await Tab.SeesAsync("3 tasks");
        await Tab.Button("Retry all").WaitForAsync();
        Receiver.Answer = static _ => HttpStatusCode.OK;

        await Tab.ClickAndConfirmAsync("Retry all", "may already have done 3 runs");

        await Expect(Tab.Button("Retry all")).ToHaveCountAsync(0);
        var calls = await Receiver.WaitForAsync(6);
        Assert.That(calls.DistinctBy(static call => call.RunId).Count(), Is.EqualTo(3));
    }

    [Test]
    public async Task The_button_for_a_retrying_night_ends_its_problem()
    {
        var node = await Daemons.StartOneAsync(["--alerts.late_after", "1"]);
        await using var tab = await Browser.OpenAsync(node.HttpAddress);
        await node.PostAsync("/xcron/createTask", $$$"""
            {"name": "night", "type": 1, "format": "0 4 1 1 *", "callback": {"url": "{{{Receiver.Url}}}"},
             "retry": {"max_attempts": 3, "min_backoff": 200}}
            """);
        await node.PostAsync("/xcron/runTask", """{"name": "night"}""");
        await tab.GoToAsync("/");
        await tab.Button("Try now").WaitForAsync();
        Receiver.Answer = static _ => HttpStatusCode.OK;

        await tab.ClickAndConfirmAsync("Try now", "night");

        await Expect(tab.Button("Try now")).ToHaveCountAsync(0);
        var calls = await Receiver.WaitForAsync(2);
        Assert.That(calls.DistinctBy(static call => call.RunId).Count(), Is.EqualTo(1));
    }

    [Test]
    public async Task During_an_outage_Queues_and_Failures_lead_to_the_runs_that_are_retrying()
    {
        await Tab.GoToAsync("/failures");
        await Tab.SeesAsync("No failed runs");
        foreach (var order in (int[])[1, 2, 3])
        {
            await Server.PostAsync("/xcron/createTask", $$$"""
                {"name": "order/{{{order}}}", "type": 2, "format": "+0s", "callback": {"url": "{{{Receiver.Url}}}"},
                 "retry": {"max_attempts": 2, "min_backoff": 200}}
                """);
        }

        await Expect(Tab.Page.Locator("#problems")).ToContainTextAsync("HTTP 503");
        await Expect(Tab.Page.GetByText("No failed runs")).ToHaveCountAsync(0);
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
        await Tab.Page.GetByText("Show the runs").ClickAsync();
        await Expect(Tab.Page.Locator("#all-runs .status.retrying")).ToHaveCountAsync(3);

        await Tab.GoToAsync("/queues");
        await Expect(Tab.Page.Locator("#queues th")).ToContainTextAsync(["Running", "Retrying", "Failing tasks"]);
        await Expect(Tab.Page.Locator("#queues tbody td")).ToHaveTextAsync(
            ["default", "none", "0", "0", "3", "0", "3", ""]);
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
        await Tab.Page.Locator("#queues a.retrying").ClickAsync();
        await Tab.SeesAsync("order/3");

        await Tab.GoToAsync("/");
        await Tab.SeesAsync("3 running or retrying");
    }
}
