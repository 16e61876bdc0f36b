using System.Net;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

[Category("EndToEnd")]
[Category("Slow")]
internal sealed class InOrderStoryTests
{
    [Test]
    public async Task A_person_sees_what_holds_back_the_month_skips_a_day_and_lets_the_chain_catch_up()
    {
        await using var receiver = await CallbackReceiver.StartAsync();
        receiver.Answer = static _ => HttpStatusCode.BadGateway;
        await using var daemons = new DaemonGroup();
        var daemon = await daemons.StartOneAsync();
        await using var page = await Browser.OpenAsync(daemon.HttpAddress);
        page.ExpectedError = "409";
        await ImportAsync($"{daemon.HttpAddress}", $"{receiver.Url}");
        var cells = page.Page.Locator("#grid a.cell");

        await page.GoToAsync("/");
        await Expect(page.Page.Locator("#problems li")).ToContainTextAsync("blocks 3 runs of night");
        await page.ClickAndConfirmAsync("Try now", "Try night now?");
        await page.SeesAsync("Started night");
        await page.GoToAsync("/tasks/3/edit");
        await Expect(page.Page.Locator("#needs")).ToHaveValueAsync("check");
        await page.FillAsync("Title", "January");
        await page.ClickAsync("Save");
        await Expect(cells).ToHaveTextAsync(["↻", "…", "…", "…", "…", "…", "…"]);
        Assert.That(await page.FindBarriersAsync(), Is.Empty);

        await cells.Nth(1).ClickAsync();
        await Expect(page.Page.Locator("#attention")).ToContainTextAsync("attempts 1–2");
        await page.Page.Locator(".chosen").GetByText("Dismiss").ClickAsync();
        await page.Page.GetByLabel("In every step").CheckAsync();
        await page.ConfirmAsync("never sent again");
        await page.ConfirmAsync("night will never run");
        await page.SeesAsync("Dismissed 2");
        await Expect(cells.Nth(1)).ToHaveTextAsync("–");
        receiver.Answer = static _ => HttpStatusCode.OK;
        await page.GoToAsync("/failures");
        await page.ClickAndConfirmAsync("Try now", "Try night now?");
        await page.SeesAsync("Started night");

        await page.GoToAsync("/tasks/3");
        await Expect(cells).ToHaveTextAsync(["✓", "–", "✓", "✓", "–", "✓", "✓"]);
    }

    [Test]
    public async Task The_dismissal_of_a_step_asks_what_becomes_of_the_next_steps_and_can_start_them()
    {
        await using var receiver = await CallbackReceiver.StartAsync();
        receiver.Answer = static _ => HttpStatusCode.BadGateway;
        await using var daemons = new DaemonGroup();
        var daemon = await daemons.StartOneAsync();
        await using var page = await Browser.OpenAsync(daemon.HttpAddress);
        await ImportAsync($"{daemon.HttpAddress}", $"{receiver.Url}");
        await page.GoToAsync("/");
        await Expect(page.Page.Locator("#problems li")).ToContainTextAsync("blocks 3 runs of night");
        receiver.Answer = static _ => HttpStatusCode.OK;

        await page.GoToAsync("/tasks/1");
        await page.ClickAsync("Dismiss");
        await Expect(page.Page.Locator("dialog button[value=yes]")).ToBeDisabledAsync();
        await page.Page.GetByLabel("done by hand").CheckAsync();
        await page.ConfirmAsync("hold back all later runs");

        await page.SeesAsync("Dismissed 1");
        await page.GoToAsync("/tasks/3");
        await Expect(page.Page.Locator("#grid a.cell")).ToHaveTextAsync(["–", "✓", "✓", "✓", "✓", "✓", "✓"]);
    }

    [Test]
    public async Task After_the_dismissal_of_only_the_middle_step_the_third_is_shown_as_blocking()
    {
        await using var receiver = await CallbackReceiver.StartAsync();
        receiver.Answer = static call => call.Path == "/2" ? HttpStatusCode.BadGateway : HttpStatusCode.OK;
        await using var daemons = new DaemonGroup();
        var daemon = await daemons.StartOneAsync();
        await using var page = await Browser.OpenAsync(daemon.HttpAddress);
        await ImportAsync($"{daemon.HttpAddress}", $"{receiver.Url}", """ "name": "book", "format": "@after check" """);
        await receiver.WaitForAsync(2);

        await page.GoToAsync("/tasks/2");
        await page.ClickAsync("Dismiss");
        await page.Page.GetByLabel("Only in this step").CheckAsync();
        await page.ConfirmAsync("hold back all later runs");
        await page.SeesAsync("Dismissed 1");

        var cells = page.Page.Locator("#grid a.cell");
        await Expect(cells).ToHaveTextAsync(["✓", "…", "…", "–", "…", "…", "!", "…", "…"]);
        await cells.Nth(6).ClickAsync();
        await Expect(page.Page.Locator(".chosen")).ToContainTextAsync("skipped");
        await Expect(page.Page.Locator(".step .end")).ToContainTextAsync(["succeeded", "dismissed", "blocks later"]);
        await Expect(page.Page.GetByText("blocks later runs")).ToHaveCountAsync(2);
        Assert.That(await page.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task The_grid_shows_a_day_without_a_run_and_can_run_a_range()
    {
        await using var receiver = await CallbackReceiver.StartAsync();
        await using var daemons = new DaemonGroup();
        var daemon = await daemons.StartOneAsync();
        await using var page = await Browser.OpenAsync(daemon.HttpAddress);
        var cells = page.Page.Locator("#grid a.cell");
        var today = DateOnly.FromDateTime(TimeProvider.System.GetUtcNow().UtcDateTime);
        using var http = new HttpClient();
        using var line = new StringContent($$"""
            {"task_id": "1", "due_time": "{{today.AddDays(2):O}}T01:00:00Z", "ledger": {"done_within": 60},
            "task": {"type": 1, "name": "night", "format": "0 1 * * *", "timezone": "UTC", "done_within": 60,
            "in_order": true, "callback": {"url": "{{receiver.Url}}"} } }
            """.ReplaceLineEndings(" "));
        using var response = await http.PostAsync(new Uri($"{daemon.HttpAddress}/xcron/import?paused=false"), line);
        await page.GoToAsync("/tasks/1");

        await RunAsync(-5, -5, again: false, "Send 1 run?");
        await Expect(cells).ToContainTextAsync(["✓"]);
        await RunAsync(-3, -3, again: false, "Send 1 run?");
        await Expect(cells).ToContainTextAsync(["✓", "∅", "✓", "∅"]);
        Assert.That(await page.FindBarriersAsync(), Is.Empty);
        await RunAsync(-5, -3, again: true, "Send 3 runs?");

        await Expect(cells).ToContainTextAsync(["✓", "✓", "✓", "∅"]);

        // The preview refuses some expressions that a stored task may keep.
        await page.Page.RouteAsync("**/xcron/previewSchedule*", static route => route.FulfillAsync(
            new() { Body = """{"code":1010,"message":"ambiguous"}""" }));
        await page.GoToAsync("/tasks/1");
        await Expect(cells).ToHaveTextAsync(["✓", "✓", "✓"]);

        async Task RunAsync(int from, int to, bool again, string question)
        {
            await page.ClickAsync("Run a range…");
            await page.FillAsync("First day", $"{today.AddDays(from):O}");
            await page.FillAsync("Last day", $"{today.AddDays(to):O}");
            await page.Page.GetByLabel("Also repeat").SetCheckedAsync(again);
            await page.ClickAsync("Show the plan");
            await page.ConfirmAsync(question);
        }
    }

    /// <summary>Three nights of January 2020 that wait, so that the test does not wait for the clock.</summary>
    /// <param name="lastStep">The fields of a follower, in place of the monthly task.</param>
    private static async Task ImportAsync(string node, string service, string? lastStep = null)
    {
        const string Watch = """ "timezone": "UTC", "end_at": "2020-01-03T12:00:00Z", "done_within": 60 """;
        using var http = new HttpClient();
        using var lines = new StringContent(string.Join(
            '\n',
            LineOf(1, "due_time", "01T01", $""" "name": "night", "format": "0 1 * * *", {Watch} """),
            LineOf(2, "create_time", "01T00", """ "name": "check", "format": "@after night" """),
            lastStep is null
                ? LineOf(3, "due_time", "03T03", $""" "format": "0 3 3 1 *", "needs": ["check"], {Watch} """)
                : LineOf(3, "create_time", "01T00", lastStep)));
        using var response = await http.PostAsync(new Uri(new Uri(node), "/xcron/import?paused=false"), lines);
        Assert.That(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync());

        string LineOf(int id, string field, string time, string task) => $$"""
            {"task_id": "{{id}}", "{{field}}": "2020-01-{{time}}:00:00Z", "ledger": {"done_within": 60},
            "task": {"type": 1, {{task}}, "in_order": true, "callback": {"url": "{{service}}/{{id}}"},
            "retry": {"max_attempts": 2, "min_backoff": 3600, "max_backoff": 3600} } }
            """.ReplaceLineEndings(" ");
    }
}
