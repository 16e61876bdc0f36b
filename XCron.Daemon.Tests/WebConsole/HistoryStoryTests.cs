using System.Net;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

[Category("EndToEnd")]
[Category("Slow")]
internal sealed class HistoryStoryTests() : StoryFixture(HttpStatusCode.OK)
{
    [Test]
    public async Task The_search_finds_an_order_that_is_gone_and_a_task_pages_back_beyond_what_it_remembers()
    {
        var callback = $$""" "callback": {"url": "{{Receiver.Url}}"} """;
        await Server.PostAsync(
            "/xcron/createTask", $$"""{"type":2, "name":"order/1001", "format":"+1h", {{callback}} }""");
        await Server.PostAsync("/xcron/deleteTask", """{"name": "order/1001", "note": "<b>paid</b>"}""");
        await Server.PostAsync(
            "/xcron/createTask",
            $$"""
            {"type":1, "name":"tick", "format":"* * * * * *", "keep_runs":1, "max_runs":4, {{callback}},
             "overlap":"allow", "misfire":"fire_all"}
            """);
        var rows = Tab.Page.Locator("#history li");

        await Tab.GoToAsync("/tasks");
        await Tab.Page.Locator("#search").FillAsync("order/10");
        await Expect(rows).ToContainTextAsync("<b>paid</b>");
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);

        await Receiver.WaitForAsync(4);
        await Tab.GoToAsync("/tasks/tick");
        await Tab.ClickAsync("Show older runs");
        await Expect(rows).ToHaveCountAsync(3);

        Tab.ExpectedError = "404";
        await Tab.GoToAsync("/tasks/order/1001");
        await Expect(rows).ToContainTextAsync("deleted");
        await Expect(Tab.Page.Locator("#fate")).ToContainTextAsync("<b>paid</b>");
        await Tab.GoToAsync("/changes?name=order/1001");
        await Expect(Tab.Page.Locator("h1")).ToHaveTextAsync("Changes");
        await Expect(rows).ToContainTextAsync("<b>paid</b>");
    }

    [Test]
    public async Task A_failure_that_a_retry_has_repaired_says_so_and_a_deleted_order_says_that_it_was_not_sent()
    {
        var callback = $$""" "callback": {"url": "{{Receiver.Url}}"}, "retry": {"max_attempts": 1} """;
        Receiver.Answer = _ => HttpStatusCode.Forbidden;
        await Server.PostAsync("/xcron/createTask", $$"""{"name":"order/1", "format":"+1s", {{callback}} }""");
        await Server.PostAsync("/xcron/createTask", $$"""{"name":"order/2", "format":"+1h", {{callback}} }""");
        await Server.PostAsync("/xcron/deleteTask", """{"name": "order/2"}""");
        var failure = Tab.Page.Locator("#all-runs tr", new() { Has = Tab.Page.Locator(".status.failed") });
        await Tab.GoToAsync("/runs");
        await Expect(failure).ToContainTextAsync("HTTP 403");
        await Expect(failure).Not.ToContainTextAsync("a retry has succeeded");

        Receiver.Answer = _ => HttpStatusCode.OK;
        await failure.Locator(".time a").ClickAsync();
        await Tab.ClickAndConfirmAsync("Retry", "It has the settings that the task has now");
        await Receiver.WaitForAsync(2);
        await Tab.GoToAsync("/runs");
        await Expect(failure).ToContainTextAsync("a retry has succeeded");

        Tab.ExpectedError = "404";
        await Tab.GoToAsync("/tasks/order/2");
        await Expect(Tab.Page.Locator("#fate")).ToContainTextAsync("nothing reached the service");
    }
}
