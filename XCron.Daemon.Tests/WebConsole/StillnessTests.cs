using System.Net;
using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>Live data moves nothing that one is about to press, and loses no click and no input.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class StillnessTests
{
    private DaemonGroup _daemons = null!;
    private DaemonProcess _daemon = null!;
    private CallbackReceiver _receiver = null!;
    private ConsolePage _page = null!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        _receiver = await CallbackReceiver.StartAsync();
        _receiver.Answer = static callback => callback.Headers.GetValueOrDefault("X-Xcron-Task-Name") == "succeeding"
            ? HttpStatusCode.OK
            : HttpStatusCode.ServiceUnavailable;
        _daemons = new DaemonGroup();
        _daemon = await _daemons.StartOneAsync();
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        await _daemons.DisposeAsync();
        await _receiver.DisposeAsync();
    }

    [SetUp]
    public async Task OpenAsync() => _page = await Browser.OpenAsync(_daemon.HttpAddress);

    [TearDown]
    public async Task CloseAsync()
    {
        if (_page is not null)
            await _page.DisposeAsync();
    }

    [Test]
    public async Task The_form_stays_where_it_is_when_the_meaning_of_the_schedule_and_a_test_s_answer_arrive()
    {
        var mayAnswer = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await _page.Page.RouteAsync("**/xcron/{previewSchedule,testCallback}*", async route =>
        {
            await mayAnswer.Task;
            await route.ContinueAsync();
        });
        await _page.GoToAsync("/new");
        await _page.FillAsync("URL to call", _receiver.Url);
        await _page.ClickAndConfirmAsync("Send once as a test", "1 real callback");
        var before = await PlaceOfAsync(_page.Button("Create task"));

        mayAnswer.SetResult();
        await _page.SeesAsync("Every 5 minutes.");
        await _page.SeesAsync("HTTP 503");

        Assert.That(await PlaceOfAsync(_page.Button("Create task")), Is.EqualTo(before));
    }

    [TestCase("succeeding", "#runs li")]
    [TestCase("failing", "#attention li")]
    public async Task New_runs_wait_while_the_pointer_is_on_a_button_among_the_old_ones(string name, string rows)
    {
        await _page.GoToAsync($"/tasks/{await CreateAsync(name, "* * * * * *")}");
        var runs = _page.Page.Locator(rows);
        var button = runs.Nth(1).GetByRole(AriaRole.Button).First;

        // A new row can move the button away before the pointer is there.
        do
            await button.HoverAsync();
        while (!await button.EvaluateAsync<bool>("button => button.matches(':hover')"));

        // A pointer that has rested for ten seconds holds nothing, and a busy machine may need longer.
        await _page.Page.EvaluateAsync("setInterval(() => dispatchEvent(new PointerEvent('pointermove')), 3000)");
        var before = await PlaceOfAsync(button);
        var newest = await runs.First.InnerTextAsync();

        await _receiver.WaitForAsync(_receiver.Callbacks.Count + 3);
        await HearAsync("listRuns");
        Assert.That(await PlaceOfAsync(button), Is.EqualTo(before));

        await _page.Page.Mouse.MoveAsync(0, 0);
        await Expect(runs.First).Not.ToHaveTextAsync(newest);
    }

    [Test]
    public async Task Nothing_is_drawn_between_the_two_halves_of_a_click()
    {
        await CreateAsync("something-to-show", "* * * * * *");
        await _page.GoToAsync("/");
        var clock = _page.Page.Locator("#axis .now text");
        await clock.WaitForAsync();

        // The page ends a press after ten seconds. Each response renews it, because a busy machine may need longer.
        await _page.Page.EvaluateAsync("""
            const renewal = new PerformanceObserver(() => dispatchEvent(new PointerEvent('pointerdown')));
            addEventListener('pointerdown', () => renewal.observe({ type: 'resource' }), { once: true });
            addEventListener('pointerup', () => renewal.disconnect());
            """);
        await _page.Page.Mouse.DownAsync();
        var before = await clock.TextContentAsync();
        await HearAsync("stats");
        Assert.That(await clock.TextContentAsync(), Is.EqualTo(before));

        await _page.Page.Mouse.UpAsync();
        await Expect(clock).Not.ToHaveTextAsync(before!);
    }

    [Test]
    public async Task A_task_to_edit_is_loaded_before_anybody_can_type_into_the_form()
    {
        var id = await CreateAsync("loaded-late", "@daily");
        var mayAnswer = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await _page.Page.RouteAsync("**/xcron/queryTask*", async route =>
        {
            await mayAnswer.Task;
            await route.ContinueAsync();
        });

        await _page.GoToAsync($"/tasks/{id}/edit");
        await Expect(_page.Button("New task")).ToBeVisibleAsync();
        await Expect(_page.Page.GetByLabel("URL to call")).ToHaveCountAsync(0);

        mayAnswer.SetResult();
        await Expect(_page.Page.GetByLabel("URL to call")).ToHaveValueAsync(_receiver.Url);
    }

    // A browser opens only six connections to a server, and a stream of events keeps one.
    [Test]
    public async Task Seven_visible_pages_of_one_browser_all_show_a_new_queue()
    {
        var pages = new List<IPage> { _page.Page };
        while (pages.Count < 7)
            pages.Add(await _page.Page.Context.NewPageAsync());
        foreach (var page in pages)
            await page.GotoAsync("/queues");

        await _daemon.PostAsync("/xcron/setQueue", """{"name":"seen-by-all"}""");

        foreach (var page in pages)
            await page.GetByText("seen-by-all").First.WaitForAsync();
    }

    private async Task<string> CreateAsync(string name, string schedule)
    {
        var answer = await _daemon.PostAsync(
            "/xcron/createTask",
            $$"""
            {"type":1,"format":"{{schedule}}","name":"{{name}}","callback":{"url":"{{_receiver.Url}}"},
            "retry":{"max_attempts":1} }
            """);
        return answer.GetProperty("data").GetProperty("task_id").GetString()!;
    }

    /// <summary>Waits until the page has asked once more, and had the time to draw the answer.</summary>
    private async Task HearAsync(string call)
    {
        // A page can make the same call twice in one refresh.
        var responses = 0;
        await _page.Page.WaitForResponseAsync(
            response => response.Url.Contains($"/xcron/{call}", StringComparison.Ordinal) && ++responses > 2);
    }

    private static async Task<(float X, float Y)> PlaceOfAsync(ILocator element)
    {
        var box = await element.BoundingBoxAsync() ?? throw new AssertionException($"{element} is not on the page");
        return (box.X, box.Y);
    }
}
