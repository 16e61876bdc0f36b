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
}
