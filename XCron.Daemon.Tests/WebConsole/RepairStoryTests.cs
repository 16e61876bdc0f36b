using System.Net;
using System.Text.Json;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>Outages, and repairs of many runs at once. Each test has its own node.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class RepairStoryTests() : StoryFixture(HttpStatusCode.InternalServerError)
{
    [Test]
    public async Task An_outage_is_one_line_until_xcron_has_caught_up()
    {
        // The queue keeps the backlog until the test has seen it.
        await Server.PostAsync("/xcron/setQueue", """{"name":"shop","max_per_second":1000}""");
        await CreateOrdersAsync(1, 900, """ "retry":{"for":"1h"},"queue":"shop" """);
        await Receiver.WaitForAsync(900);
        await Server.PostAsync("/xcron/setQueue", """{"name":"shop","max_per_second":10}""");
        var lines = Tab.Page.Locator("#problems li");

        await Tab.GoToAsync("/");
        await Expect(lines).ToContainTextAsync("runs of order/* are retrying");
        await Tab.ClickAsync("Services");
        await Expect(Tab.Page.Locator("#services tbody tr")).ToContainTextAsync("backing off900");
        await Tab.ClickAsync("Now");
        Receiver.Answer = static _ => HttpStatusCode.OK;

        await Expect(lines).ToContainTextAsync("xcron is sparing the service");
        await Server.PostAsync("/xcron/setQueue", """{"name":"shop","max_per_second":null}""");
        await Expect(lines).ToHaveCountAsync(0);
    }

    [Test]
    public async Task Selected_orders_are_retried_and_a_group_is_dismissed_without_one_that_fails_meanwhile()
    {
        const string Once = """ "retry":{"max_attempts":1} """;
        await CreateOrdersAsync(1, 5, Once);
        var failed = (await Receiver.WaitForAsync(5)).Select(static call => call.RunId).ToArray();
        await Tab.GoToAsync("/tasks");
        await Expect(Tab.Page.Locator("#tasks .status.failed")).ToHaveCountAsync(5);

        Receiver.Answer = static call => call.Path == "/cancel/6" ? HttpStatusCode.BadRequest : HttpStatusCode.OK;
        await Tab.Page.GetByLabel("Select order/1").CheckAsync();
        await Tab.Page.GetByLabel("Select order/2").CheckAsync();
        await Tab.ClickAndConfirmAsync("Retry", "Retry 2 runs?");
        await Expect(Tab.Page.Locator("#tasks .status.ok")).ToHaveCountAsync(2);
        Assert.That(Receiver.Callbacks.Skip(5).Select(static call => call.RunId), Is.SubsetOf(failed));

        await Tab.GoToAsync("/failures");
        await Tab.ClickAsync("Dismiss all");
        await Tab.SeesAsync("Dismiss 3 runs?");
        await CreateOrdersAsync(6, 1, Once);
        await Tab.SeesAsync("HTTP 400");
        await Tab.ConfirmAsync("Dismiss 3 runs?");
        await Tab.SeesAsync("Dismissed 3");
        await Tab.GoToAsync("/");
        await Expect(Tab.Page.Locator("#problems .name")).ToContainTextAsync(["order/6 failed"]);
        await Expect(Tab.Page.Locator("#problems .name")).ToHaveCountAsync(1);
    }

    [Test]
    public async Task Any_cron_task_runs_a_range_and_a_pause_gets_an_end()
    {
        Receiver.Answer = static _ => HttpStatusCode.OK;
        await Server.PostAsync(
            "/xcron/createTask",
            $$"""
            {"type":1,"name":"report","format":"0 1 29 2 *","timezone":"UTC","callback":{"url":"{{Receiver.Url}}"} }
            """);
        await Tab.GoToAsync("/tasks/report");

        await Tab.ClickAsync("Run a range…");
        await Tab.FillAsync("First day", "2024-02-01");
        await Tab.FillAsync("Last day", "2024-03-01");
        await Tab.ClickAndConfirmAsync("Show the plan", "Send 1 run?");
        await Expect(Tab.Page.Locator("#runs .status")).ToHaveTextAsync("succeeded");

        await Tab.ClickAsync("Pause with an end or note…");
        await Tab.FillAsync("Resume at", "2020-01-01T08:00");
        await Expect(Tab.Page.Locator("dialog [value=yes]")).ToBeDisabledAsync();
        await Tab.FillAsync("Resume at", "2100-01-01T08:00");
        await Tab.FillAsync("Why", "audit");
        await Tab.ConfirmAsync("Pause report?");
        await Tab.Button("Resume").WaitForAsync();

        var task = (await Server.GetAsync("/xcron/queryTask?name=report")).GetProperty("data");
        Assert.That(
            $"{task.GetProperty("paused_until")} {task.GetProperty("pause_note")}", Is.EqualTo("4102473600 audit"));
    }

    [Test]
    public async Task A_paused_queue_is_resumed_from_its_line()
    {
        await Server.PostAsync("/xcron/setQueue", """{"name":"shop","paused":true}""");
        await CreateOrdersAsync(1, 1, """ "queue":"shop" """);
        await Tab.GoToAsync("/");

        await Tab.ClickAsync("Resume the queue");

        Assert.That((await Receiver.WaitForAsync(1)).First().Path, Is.EqualTo("/cancel/1"));
    }

    [Test]
    public async Task Now_stays_live_while_a_button_has_the_focus_and_the_focus_stays_in_the_list()
    {
        const string Once = """ "retry":{"max_attempts":1} """;
        await Server.PostAsync("/xcron/setQueue", """{"name":"shop","paused":true}""");
        await Tab.GoToAsync("/");
        await CreateOrdersAsync(1, 1, Once);
        await Tab.Button("Retry").WaitForAsync();
        await Tab.Page.Keyboard.PressAsync("Tab");
        await Tab.Button("Resume the queue").FocusAsync();

        await Server.PostAsync("/xcron/setQueue", """{"name":"shop","paused":false}""");
        await CreateOrdersAsync(2, 1, Once);

        await Expect(Tab.Page.Locator("#problems h2")).ToContainTextAsync(["2 tasks of order/* failed"]);
        await Expect(Tab.Page.Locator("#problems li")).ToHaveCountAsync(1);
        await Expect(Tab.Page.Locator("#problems")).ToBeFocusedAsync();
        await Tab.ClickAndConfirmAsync("Dismiss all", "Dismiss 2 runs?");
        await Expect(Tab.Page.Locator("#problems li")).ToHaveCountAsync(0);
    }

    private Task<JsonElement> CreateOrdersAsync(int first, int count, string options)
    {
        var orders = Enumerable.Range(first, count).Select(number => $$"""
            {"type":2,"format":"+0s","name":"order/{{number}}",{{options}},
             "callback":{"url":"{{Receiver.Url}}/cancel/{{number}}"} }
            """);
        return Server.PostAsync("/xcron/createTasks", $$"""{"tasks":[{{string.Join(',', orders)}}]}""");
    }
}
