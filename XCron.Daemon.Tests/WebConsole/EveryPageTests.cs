using System.Net;
using System.Text.Json;
using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>What holds on each page that shows data, and on each form.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class EveryPageTests() : StoryFixture(HttpStatusCode.BadGateway)
{
    private const string Question = "Leave without saving?";

    /// <summary>Returns what stands out of the window, except in a box that scrolls or a cell that is cut.</summary>
    private const string FindOverflow = """
        () => [...document.querySelectorAll('button, .button, summary, select, input')]
          .filter(one => one.checkVisibility() && !one.closest('.scrolled, .tag'))
          .filter(one => one.getBoundingClientRect().right > innerWidth || one.getBoundingClientRect().left < 0)
          .map(one => one.textContent.slice(0, 20) || one.tagName)
          .concat(document.documentElement.scrollWidth > innerWidth ? ['the page'] : [])
        """;

    [Test]
    public async Task A_page_whose_data_cannot_be_renewed_keeps_it_in_grey_and_says_why()
    {
        const string Calls = "**/xcron/**";
        Tab.ExpectedError = "503|ERR_FAILED|404";
        var pages = await FillAsync("job");
        await CreateAsync("tick", """ "format": "* * * * * *", "retry": {"max_attempts": 1}, "alert": false """);
        var main = Tab.Page.Locator("main");

        foreach (var (index, path) in pages.Append("/tasks/never-existed").Index())
        {
            await OpenAsync(path);
            await Expect(main).Not.ToHaveClassAsync("old");

            // The node itself is there, and sends its events.
            var isRefused = index % 2 == 0;
            await Tab.Page.RouteAsync(Calls, route => route.Request.Url.Split('/')[^1] is "events" or "whoami"
                ? route.ContinueAsync()
                : isRefused
                    ? route.FulfillAsync(new() { Status = 503, Body = """{"code":1030,"message":"no majority"}""" })
                    : route.AbortAsync());
            await Expect(Tab.Page.Locator(".notice")).ToContainTextAsync(isRefused ? "no majority" : "be renewed");
            await Expect(main).ToHaveClassAsync("old");
            await Expect(main).Not.ToContainTextAsync("no majority");

            await Tab.Page.UnrouteAsync(Calls);
            await Expect(main).Not.ToHaveClassAsync("old");
        }
    }

    [Test]
    public async Task The_longest_names_push_nothing_off_the_screen()
    {
        var name = new string('W', 60);
        var pages = await FillAsync(name);
        List<string> found = [];

        foreach (var path in pages.Append($"{pages[^2]}/edit").Append($"/tasks?family={name}{name}/*"))
        {
            await OpenAsync(path);
            await FindAsync(path);
        }

        await OpenAsync(pages[^2]);
        await Tab.ClickAsync("Pause");
        await Tab.Button("Undo").WaitForAsync();
        await FindAsync("a notice");
        await Tab.ClickAsync("Run now");
        await Tab.Page.Locator("dialog").WaitForAsync();
        await FindAsync("a dialog");

        Assert.That(found, Is.Empty, string.Join("\n", found));

        async Task FindAsync(string place)
        {
            foreach (var width in (int[])[375, 800, 1280])
            {
                await Tab.Page.SetViewportSizeAsync(width, 900);
                var outside = await Tab.Page.EvaluateAsync<string[]>(FindOverflow);
                found.AddRange(outside.Distinct().Select(what => $"{place} at {width} px: {what}"));
            }
        }
    }

    [Test]
    public async Task Typed_work_is_dropped_only_after_a_question()
    {
        var task = (await FillAsync("job"))[^2];
        await Server.PostAsync("/xcron/setQueue", """{"name": "other", "max_concurrent": 2}""");
        var browserQuestions = 0;
        Tab.Page.Dialog += async (_, dialog) =>
        {
            browserQuestions++;
            await dialog.AcceptAsync();
        };

        // What needs a reload changes nothing until the reader agrees.
        await OpenAsync("/new");
        await Tab.Page.Locator("#title").FillAsync("typed");
        await Tab.ClickAsync("中文");
        await KeepAsync();
        await ChooseUtcAsync();
        await KeepAsync();
        await Expect(Tab.Page.Locator("#title")).ToHaveValueAsync("typed");
        Assert.That(await Tab.Page.EvaluateAsync<int>("localStorage.length"), Is.Zero);
        await ChooseUtcAsync();
        await Tab.ConfirmAsync(Question);
        await Expect(Tab.Page.Locator("#timezone")).ToHaveValueAsync("UTC");

        await OpenAsync("/queues");
        await Tab.Page.Locator("#queues").GetByText("Edit").First.ClickAsync();
        await Tab.Page.Locator("#max_per_second").FillAsync("7");
        await Tab.Page.Locator("#queues").GetByText("Edit").Last.ClickAsync();
        await KeepAsync();
        await Expect(Tab.Page.Locator("#max_per_second")).ToHaveValueAsync("7");
        await LeaveForAsync("/calendars");

        await Tab.Page.Locator("#through").FillAsync("2099-12-31");
        await LeaveForAsync(task);

        await Tab.Page.Locator("aside details:has(form) summary").ClickAsync();
        await Tab.Page.Locator("aside form input").FillAsync("2026-01-01T00:00");
        await LeaveForAsync(task);

        await Tab.ClickAsync("Pause with an end or note…");
        await Tab.Page.Locator("[name=note]").FillAsync("the bank is migrating");
        await Tab.Page.Keyboard.PressAsync("Escape");
        await KeepAsync();
        await Expect(Tab.Page.Locator("[name=note]")).ToHaveValueAsync("the bank is migrating");
        Assert.That(browserQuestions, Is.Zero);
        await Tab.Page.ReloadAsync();
        Assert.That(browserQuestions, Is.EqualTo(1));

        Task KeepAsync() => Tab.Page.Locator("dialog", new() { HasText = Question }).GetByText("Cancel").ClickAsync();

        async Task ChooseUtcAsync()
        {
            await Tab.Page.Locator(".page-zone button").ClickAsync();
            await Tab.Page.Locator("dialog select").SelectOptionAsync("UTC");
            await Tab.Page.Locator("dialog button[value=yes]").ClickAsync();
        }

        async Task LeaveForAsync(string path)
        {
            await Tab.Page.Locator("#main").FocusAsync();
            await Tab.Page.Keyboard.PressAsync("n");
            await Tab.ConfirmAsync(Question);

            // The address changes first. Until the form has come, the old page still has its typed work.
            await Expect(Tab.Page.Locator("#title")).ToBeEmptyAsync();
            await OpenAsync(path);
        }
    }

    private async Task OpenAsync(string path)
    {
        await Tab.GoToAsync(path);
        await Tab.Page.Locator("main > *").First.WaitForAsync(new() { State = WaitForSelectorState.Attached });
        await Expect(Tab.Page.Locator(".loading")).ToHaveCountAsync(0);
    }

    /// <summary>
    /// Creates a failed chain and failed orders, with a queue and a calendar. Returns the pages that show data: those
    /// of the menu, and then that of a follower, of the first task and of its run.
    /// </summary>
    private async Task<string[]> FillAsync(string word)
    {
        var options = $$"""
            "title": "{{word}}", "queue": "{{word}}", "tags": {"{{word}}": "{{word}}"}, "retry": {"max_attempts": 1}
            """;
        await Server.PostAsync("/xcron/setQueue", $$"""{"name": "{{word}}", "max_concurrent": 9}""");
        await Server.PostAsync("/xcron/setCalendar", $$"""{"name": "{{word}}"}""");
        var task = await CreateAsync(
            $"{word}{word}", $$""" "format": "0 1 * * *", "calendar": "{{word}}", "done_within": 60, {{options}} """);
        var follower = await CreateAsync($"{word}{word}/next", $$""" "format": "@after {{word}}{{word}}" """);
        foreach (var number in (int[])[1, 2])
            await CreateAsync($"{word}{word}/{number}", $""" "format": "+1s", {options} """);
        var run = await Server.PostAsync("/xcron/runTask", $$"""{"task_id": "{{task}}"}""");
        await Eventually.HoldsAsync(
            async () => DataOf(await Server.GetAsync("/xcron/listRuns?status=failed"), "runs").GetArrayLength() >= 3,
            () => Server.Output);

        await OpenAsync("/");
        var menu = await Tab.Page.Locator(".links a").EvaluateAllAsync<string[]>("all => all.map(a => a.pathname)");
        Assert.That(menu, Has.Length.AtLeast(11));
        return
        [
            .. menu.Except(["/manual"]), "/failures", $"/tasks/{follower}", $"/tasks/{task}",
            $"/runs/{DataOf(run, "run_id")}",
        ];
    }

    private async Task<string> CreateAsync(string name, string fields)
    {
        var body = $$"""{"name": "{{name}}", {{fields}}, "callback": {"url": "{{Receiver.Url}}/{{name}}"} }""";
        return DataOf(await Server.PostAsync("/xcron/createTask", body), "task_id").ToString();
    }

    private static JsonElement DataOf(JsonElement answer, string field)
    {
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
        return answer.GetProperty("data").GetProperty(field);
    }
}
