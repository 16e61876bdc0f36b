using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The page of a task, also of one that is gone. The browser is in Shanghai.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed partial class TaskPageStoryTests() : StoryFixture(HttpStatusCode.OK)
{
    private const string Nightly = """ "type": 1, "format": "0 1 29 2 *", "timezone": "America/Sao_Paulo" """;

    /// <summary>Returns the texts of the times that do not show the clock of the tasks.</summary>
    private const string FindForeignTimes = """
        times => times.filter(time => !time.textContent.includes(new Date(time.dateTime)
          .toLocaleTimeString('en-GB', { timeZone: 'America/Sao_Paulo', timeStyle: 'short' })))
          .map(time => time.textContent)
        """;

    [Test]
    public async Task A_task_and_its_follower_begin_with_what_they_call_and_show_each_time_in_the_zone_of_the_chain()
    {
        await CreateAsync("settle", Nightly);
        await CreateAsync("report", """ "type": 1, "format": "@after settle" """);

        await Tab.GoToAsync("/tasks/settle");
        await Expect(Find(".title")).ToContainTextAsync(AtOneInSaoPaulo());
        await Expect(Find("#summary p")).ToContainTextAsync([$"POST {Receiver.Url}", "scheduled", "None yet", "01:00"]);
        await Expect(Find(".times th")).ToHaveTextAsync(["America/Sao_Paulo", "Asia/Shanghai"]);
        await Expect(Find(".times td")).ToContainTextAsync(["01:00", "12:00", "01:00", "12:00", "01:00", "12:00"]);
        await Expect(Find(".step")).ToHaveCountAsync(2);
        await Expect(Find("#grid")).ToHaveCountAsync(0);
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);

        await Server.PostAsync("/xcron/runTask", """{"name": "settle"}""");
        await Expect(Find("#summary .status.ok")).ToBeVisibleAsync();
        await ExpectOnlyTheZoneOfTheTasksAsync();

        await Tab.GoToAsync("/tasks/report");
        await Find("#grid .own a.cell.ok").ClickAsync();
        await Find(".chosen time").WaitForAsync();
        await ExpectOnlyTheZoneOfTheTasksAsync();
        await Tab.ClickAsync("Pause with an end or note…");
        await Tab.FillAsync("Resume at (optional, in America/Sao_Paulo)", "2100-01-01T08:00");
        await Tab.ConfirmAsync("Pause report?");

        await Expect(Find(".title .warning time").Last).ToHaveAttributeAsync("datetime", "2100-01-01T11:00:00.000Z");
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task An_order_that_ran_and_was_deleted_in_the_console_says_who_did_it()
    {
        Tab.ExpectedError = "404";
        await RunOrderAsync("order/1001");
        await Expect(Find(".durations")).ToHaveCountAsync(0);
        var address = Tab.Page.Url;
        await Tab.ClickAndConfirmAsync("Delete", "Past runs stay in the history");
        await Tab.SeesAsync("Deleted order/1001");

        foreach (var path in new[] { address, "/tasks/order/1001" })
        {
            await Tab.GoToAsync(path);
            await Expect(Find("#fate h2")).ToHaveTextAsync("Deleted by 127.0.0.1");
            await Expect(Find("h1")).ToHaveTextAsync("order/1001");
            await Expect(Find("#history")).ToContainTextAsync("succeeded");
        }

        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task An_order_whose_delete_is_not_recorded_says_so_and_blames_nobody()
    {
        Tab.ExpectedError = "404";
        foreach (var name in new[] { "order/1001", "order/100", "order/1002", "order/1003" })
            await RunOrderAsync(name);
        await Server.PostAsync("/xcron/deleteTask", """{"name": "order/1001"}""");
        await Tab.GoToAsync("/tasks/order/100");
        await Tab.ClickAndConfirmAsync("Delete", "Delete order/100?");
        await Tab.SeesAsync("Deleted order/100");
        await Server.PostAsync("/xcron/changeTasks", """{"action": "delete", "name_prefix": "order/"}""");

        await Tab.GoToAsync("/changes?name=order/1001");
        await Tab.ClickAsync("See what xcron knows about it");

        await Expect(Find("#fate h2")).ToContainTextAsync("xcron does not know who removed it");
        await Expect(Find("#fate li")).ToContainTextAsync("2 tasks order/100…");
        await Expect(Find("#history")).ToContainTextAsync("succeeded");
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task A_former_name_leads_to_the_task_and_then_to_its_delete()
    {
        Tab.ExpectedError = "404";
        var id = await CreateAsync("settle", Nightly);
        await Server.PostAsync("/xcron/updateTask", $$"""{"task_id": "{{id}}", "name": "pay/settle"}""");
        await Tab.GoToAsync("/tasks/settle");
        await Find("#fate").GetByText("pay/settle").ClickAsync();
        await Find("#summary").WaitForAsync();

        await Server.PostAsync("/xcron/deleteTask", """{"name": "pay/settle", "note": "<b>moved</b>"}""");

        await Expect(Find("#fate")).ToContainTextAsync("<b>moved</b>");
        await Tab.Page.ReloadAsync();
        await Expect(Find("#journal li > span")).ToHaveTextAsync(["deleted", "edited", "created"]);
        await ExpectOnlyTheZoneOfTheTasksAsync();
        await Tab.GoToAsync("/tasks/settle");
        await Expect(Find("#fate")).ToContainTextAsync("<b>moved</b>");
    }

    [Test]
    public async Task A_node_without_a_history_says_why_it_knows_nothing()
    {
        await using var daemons = new DaemonGroup();
        var node = await daemons.StartOneAsync(prepare: static node => node.Environment["XCRON_HISTORY__KEEP"] = "0");
        await using var tab = await Browser.OpenAsync(node.HttpAddress);
        tab.ExpectedError = "404";

        await tab.GoToAsync("/tasks/order/1001");

        await tab.SeesAsync("xcron has found no record of it");
        await tab.SeesAsync("[history] keep = 0");
    }

    [GeneratedRegex("At 01:00.* America/Sao_Paulo")]
    private static partial Regex AtOneInSaoPaulo();

    private ILocator Find(string selector) => Tab.Page.Locator(selector);

    private async Task ExpectOnlyTheZoneOfTheTasksAsync() =>
        Assert.That(await Find("main time").EvaluateAllAsync<string[]>(FindForeignTimes), Is.Empty);

    private async Task RunOrderAsync(string name)
    {
        var id = await CreateAsync(name, """ "type": 2, "format": "+0s" """);
        await Tab.GoToAsync($"/tasks/{id}");
        await Find("#runs li.ok").WaitForAsync();
    }

    private async Task<string> CreateAsync(string name, string fields)
    {
        var answer = await Server.PostAsync(
            "/xcron/createTask", $$"""{"name": "{{name}}", {{fields}}, "callback": {"url": "{{Receiver.Url}}"} }""");
        return answer.GetProperty("data").GetProperty("task_id").GetString()!;
    }
}
