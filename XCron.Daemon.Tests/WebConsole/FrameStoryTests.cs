using System.Net;
using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>What every page has: the search, the keys and the time zone.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class FrameStoryTests() : StoryFixture(HttpStatusCode.OK)
{
    private ILocator Heading => Tab.Page.Locator("h1");

    [Test]
    public async Task A_quick_typist_opens_the_task_with_exactly_that_name_among_many_similar_ones()
    {
        for (var number = 10; number < 20; number++)
            await CreateAsync($"order/{number}", "+1h");
        await CreateAsync("order/1", "+1h");
        Tab.ExpectedError = "404"; // After a pause in typing, no task has exactly that name.
        await Tab.GoToAsync("/cluster");

        await SearchAsync("order/1");

        await Expect(Heading).ToHaveTextAsync("order/1");
    }

    [Test]
    public async Task The_search_opens_a_page_and_a_run_and_shows_a_title_as_text()
    {
        await CreateAsync("welcome", "+1s", title: "<b>mail</b>");
        var runId = (await Receiver.WaitForAsync(1)).First().RunId;
        await Tab.GoToAsync("/");

        await Tab.Page.Locator("nav").GetByRole(AriaRole.Button, new() { Name = "Search" }).ClickAsync();
        await Tab.Page.Keyboard.TypeAsync("mail");
        await Expect(Tab.Page.GetByRole(AriaRole.Option).First).ToContainTextAsync("<b>mail</b>");
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
        await Tab.Page.Keyboard.PressAsync("Escape");

        await SearchAsync("queu");
        await Expect(Heading).ToHaveTextAsync("Queues");

        await SearchAsync(runId);
        await Expect(Tab.Page).ToHaveURLAsync($"/runs/{runId}");
    }

    [Test]
    public async Task The_search_for_a_deleted_order_leads_to_its_history()
    {
        await CreateAsync("order/1001", "+1h");
        await Server.PostAsync("/xcron/deleteTask", """{"name": "order/1001", "note": "paid in time"}""");
        await Tab.GoToAsync("/");

        await SearchAsync("order/1001");

        await Expect(Tab.Page.Locator("#history")).ToContainTextAsync("paid in time");
    }

    [Test]
    public async Task A_warning_of_the_manual_is_a_box()
    {
        await Tab.GoToAsync("/manual/docs/operate/backup.md");

        var box = Tab.Page.Locator("#manual-page blockquote").First;
        await Expect(box.Locator("strong")).ToHaveTextAsync("Warning:");
        await Expect(box).Not.ToContainTextAsync(">");
    }

    [Test]
    public async Task Back_returns_to_the_place_in_the_manual_and_the_language_button_translates_the_page()
    {
        await Tab.GoToAsync("/manual/docs/guides/calls.md");
        await Tab.Page.Locator("#updatetask").WaitForAsync();
        await Tab.Page.EvaluateAsync("scrollTo(0, 1500)");
        await HoldsAsync("history.state?.top === 1500");

        await Tab.Page.Locator("#manual-menu a[href$='console.md']").DispatchEventAsync("click");
        await Expect(Heading).ToHaveTextAsync("The console");
        await Tab.Page.EvaluateAsync("history.back()");
        await HoldsAsync("document.getElementById('updatetask') !== null && scrollY === 1500");

        await Tab.ClickAsync("中文");
        await Expect(Tab.Page).ToHaveURLAsync("/manual/docs/zh/guides/calls.md");
        await Expect(Heading).ToHaveTextAsync("常用调用");

        Task HoldsAsync(string script) =>
            Eventually.HoldsAsync(() => Tab.Page.EvaluateAsync<bool>(script), () => script);
    }

    [Test]
    public async Task A_question_mark_lists_the_keys()
    {
        await Tab.GoToAsync("/");
        await Heading.WaitForAsync();

        await Tab.Page.Keyboard.PressAsync("?");

        await Expect(Tab.Page.Locator("dialog")).ToContainTextAsync("Find a task, a run id or a page");
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task The_reader_chooses_the_zone_of_the_lists()
    {
        await CreateAsync("pay/settle", "CRON_TZ=Asia/Shanghai 0 1 * * *");
        var nextRun = Tab.Page.Locator("tbody time").First;
        await Tab.GoToAsync("/tasks");
        await Expect(nextRun).ToContainTextAsync("01:00");

        await Tab.Page.GetByText("Times in Asia/Shanghai").ClickAsync();
        await Tab.Page.Locator("dialog select").SelectOptionAsync("Asia/Tokyo");
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
        await Tab.ConfirmAsync("Your time zone");

        await Tab.SeesAsync("Times in Asia/Tokyo");
        await Expect(nextRun).ToContainTextAsync("02:00");
    }

    /// <summary>Presses Enter without waiting for the results.</summary>
    private async Task SearchAsync(string text)
    {
        await Heading.WaitForAsync();
        await Expect(Tab.Page.Locator("dialog")).ToHaveCountAsync(0);
        await Tab.Page.Keyboard.PressAsync("Control+k");

        // Typed key by key on a slow machine, the beginning of a run id would be looked up as a task id.
        await Tab.Page.Keyboard.InsertTextAsync(text);
        await Tab.Page.Keyboard.PressAsync("Enter");
    }

    private async Task CreateAsync(string name, string format, string? title = null) => await Server.PostAsync(
        "/xcron/createTask",
        $$"""
        {"name":"{{name}}", "title":"{{title ?? name}}", "format":"{{format}}",
         "callback": {"url":"{{Receiver.Url}}"} }
        """);
}
