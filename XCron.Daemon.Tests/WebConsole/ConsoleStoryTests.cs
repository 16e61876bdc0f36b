using System.Net;
using Microsoft.Playwright;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>What a person does with the console, without reading anything first, on one node and on three.</summary>
[Category("EndToEnd")]
[TestFixture(1, Category = "Release")]
[TestFixture(3)]
[Category("Slow")]
internal sealed class ConsoleStoryTests(int nodes)
{
    private DaemonGroup _daemons = null!;
    private DaemonProcess _daemon = null!;
    private CallbackReceiver _receiver = null!;
    private ConsolePage _page = null!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        _receiver = await CallbackReceiver.StartAsync();
        _receiver.Answer = static callback =>
            callback.Path == "/broken" ? HttpStatusCode.ServiceUnavailable : HttpStatusCode.OK;
        _receiver.Text = static callback => callback.Path == "/broken" ? "the ledger is locked" : "";
        _daemons = new DaemonGroup();
        string[] alerts = ["--alerts.to", $"{_receiver.Url}/hook,{_receiver.Url}/broken"];
        await (nodes == 1 ? _daemons.StartOneAsync(alerts) : _daemons.StartThreeAsync(_ => alerts));
        _daemon = _daemons[0];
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
        // There is none where the test was skipped for want of a browser.
        if (_page is not null)
            await _page.DisposeAsync();
    }

    [Test]
    public async Task A_long_search_does_not_say_that_nothing_matches_before_it_has_ended()
    {
        var mayEnd = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await _page.Page.RouteAsync("**/xcron/listTasks*", async route =>
        {
            var isLast = route.Request.Url.Contains("cursor=half", StringComparison.Ordinal);
            await (isLast ? mayEnd.Task : Task.CompletedTask);
            var cursor = isLast ? "null" : "\"half\"";
            await route.FulfillAsync(new() { Body = $$"""{"data":{"next_cursor":{{cursor}},"tasks":[]},"code":0}""" });
        });

        await _page.GoToAsync("/tasks?q=needle");

        await _page.SeesAsync("Searching…");
        mayEnd.SetResult();
        await _page.SeesAsync("No matching tasks.");
    }

    [Test]
    public async Task An_older_failure_is_shown_although_newer_ones_fill_the_first_page()
    {
        await _page.Page.RouteAsync("**/xcron/listRuns*", route =>
        {
            var (cursor, host) = route.Request.Url.Contains("cursor=more", StringComparison.Ordinal)
                ? ("null", "settlement.test")
                : ("\"more\"", "prices.test");
            var run = $$"""{"run_id":"{{host}}","task_id":"1","url":"http://{{host}}","end_time":"4000000000"}""";
            return route.FulfillAsync(
                new() { Body = $$"""{"data":{"next_cursor":{{cursor}},"runs":[{{run}}]},"code":0}""" });
        });

        await _page.GoToAsync("/failures");

        await _page.SeesAsync("settlement.test");
    }

    [Test]
    [Category("Smoke")]
    public async Task A_repeating_task_is_explained_tried_created_and_seen_to_fire()
    {
        await _page.GoToAsync("/");
        await _page.ClickAsync("New task");

        await _page.FillAsync("Schedule", "* * * * * *");
        await _page.SeesAsync("Every second.");
        await _page.FillAsync("URL to call", $"{_receiver.Url}/tick");
        await _page.ClickAndConfirmAsync("Send once as a test", "1 real callback");
        await Expect(_page.Page.Locator("form .status.ok")).ToHaveTextAsync("200");
        await _page.FillAsync("Name", "tick");
        await _page.ClickAsync("Create task");

        // The form has the word "succeeded" too.
        await Expect(_page.Page.Locator("h1")).ToHaveTextAsync("tick");
        await _page.SeesAsync("succeeded");
        await _page.ClickAsync("Now");
        await _page.Page.Locator("#axis rect.ok").First.WaitForAsync();
        await _daemon.PostAsync("/xcron/deleteTask", """{"name":"tick"}""");
    }

    [Test]
    public async Task Warnings_are_shown_in_the_form_and_after_saving()
    {
        await _page.Page.RouteAsync("**/xcron/previewSchedule*", static route => route.FulfillAsync(new()
        {
            Body = """{"data":{"times":[],"description":"Daily.","warnings":["Is <b>2</b> a Monday?"]},"code":0}""",
        }));
        await _page.Page.RouteAsync("**/xcron/createTask", static route => route.FulfillAsync(
            new() { Body = """{"data":{"task_id":"1","warnings":["The body is no form."]},"code":0}""" }));
        _page.ExpectedError = "404";

        await _page.GoToAsync("/new");
        await _page.SeesAsync("Is <b>2</b> a Monday?");
        await _page.FillAsync("URL to call", _receiver.Url);
        await _page.ClickAsync("Create task");

        await _page.SeesAsync("The body is no form.");
    }

    [Test]
    [Category("Smoke")]
    public async Task A_failure_is_found_understood_mended_and_retried()
    {
        await CreateAsync("invoices", $"{_receiver.Url}/broken");

        await _page.GoToAsync("/");
        await _page.SeesAsync("xcron has stopped retrying the failed runs.");
        await _page.ClickAsync("invoices");
        await _page.SeesAsync("HTTP 503");
        await _page.SeesAsync("the ledger is locked");
        await _page.ClickAsync("Edit");
        await _page.FillAsync("URL to call", $"{_receiver.Url}/mended");
        await _page.ClickAsync("Save");
        await _page.ClickAndConfirmAsync("Retry", "Retry a run of invoices?");

        await _page.SeesAsync("succeeded");
        await _page.SeesAsync("attempt 2");
    }

    [Test]
    public async Task A_body_is_sent_exactly_as_written_also_from_a_duplicate()
    {
        const string Body = """{"price":19.90,"2":"$& \"}","1":{"id":12345678901234567890}}""";
        await _page.GoToAsync("/new");

        // The form proposes every 5 minutes, and "Run now" is refused while such a run is in progress.
        await _page.Page.GetByLabel("Only when started").CheckAsync();
        await _page.FillAsync("URL to call", $"{_receiver.Url}/exact");
        await _page.FillAsync("Body", Body);
        await _page.ClickAsync("Create task");
        await _page.ClickAsync("Duplicate");
        await _page.ClickAsync("Create task");

        await _page.ClickAndConfirmAsync("Run now", "1 new run for the current time");

        await _page.SeesAsync("succeeded");
        Assert.That(_receiver.Callbacks.Single(static call => call.Path == "/exact").Body, Is.EqualTo(Body));
    }

    [Test]
    public async Task Every_attempt_is_shown_and_the_failures_of_a_target_are_retried_together()
    {
        await using var target = await CallbackReceiver.StartAsync();
        target.Answer = static call =>
            call.Headers["X-Xcron-Attempt"] == "1" ? HttpStatusCode.BadGateway : HttpStatusCode.GatewayTimeout;
        var id = await CreateAsync("retried", $"{target.Url}/pay", attempts: 2);

        await _page.GoToAsync($"/tasks/{id}");
        await _page.SeesAsync("HTTP 504");
        await _page.SeesAsync("HTTP 502");
        await _page.Page.GetByText("Send a skipped run").ClickAsync();
        await _page.FillAsync("Send a skipped run", "2025-01-01T00:00");
        await _page.Page.Locator("details:not(.menu) button").ClickAsync();
        await _page.ConfirmAsync("1 January 2025 at 00:00");
        await Expect(_page.Page.Locator("#attention li.failed", new() { HasText = "1 Jan 2025" })).ToBeVisibleAsync();
        target.Answer = static _ => HttpStatusCode.OK;
        await _page.ClickAsync("Runs");
        await _page.ClickAsync("Failures");
        await _page.Page.Locator(".group", new() { HasText = "HTTP 504" }).GetByText("Retry all").ClickAsync();
        await _page.ConfirmAsync("Retry 2 runs?");

        await _page.SeesAsync("Retrying 2 runs");
        await Expect(_page.Page.Locator(".group", new() { HasText = "HTTP 504" })).ToHaveCountAsync(0);
    }

    [Test]
    public async Task Undo_of_a_pause_does_not_resume_a_task_that_was_paused_before()
    {
        await CreateAsync("undo/running", _receiver.Url);
        await CreateAsync("undo/stopped", _receiver.Url);
        await _daemon.PostAsync("/xcron/pauseTask", """{"name":"undo/stopped"}""");
        await _page.GoToAsync("/tasks?q=undo/");
        await _page.Page.Locator("tbody .status.paused").WaitForAsync();
        foreach (var box in await _page.Page.Locator("tbody input").AllAsync())
            await box.CheckAsync();

        await _page.ClickAsync("Pause");
        await _page.ClickAsync("Undo");

        await _page.SeesAsync("Resumed undo/running");
        var task = (await _daemon.GetAsync("/xcron/queryTask?name=undo/stopped")).GetProperty("data");
        Assert.That(task.GetProperty("state").GetString(), Is.EqualTo("paused"));
    }

    [Test]
    public async Task Alerts_are_tried_with_a_click_and_what_goes_on_is_shown()
    {
        await CreateAsync("refunds", $"{_receiver.Url}/broken");

        await _page.GoToAsync("/alerts");
        await _page.SeesAsync("refunds");
        var addresses = _page.Page.Locator("li", new() { HasText = "Send a test" });
        await addresses.First.GetByRole(AriaRole.Button).ClickAsync();
        await Expect(addresses.First).ToContainTextAsync("delivered");
        await addresses.Last.GetByRole(AriaRole.Button).ClickAsync();

        await Expect(addresses.Last).ToContainTextAsync("HTTP 503");
    }

    [Test]
    public async Task Ten_tasks_are_found_by_a_part_of_their_name_and_paused_at_once()
    {
        for (var i = 0; i < 10; i++)
            await CreateAsync($"shop/stock/{i}", _receiver.Url);

        await _page.GoToAsync("/tasks");
        await Expect(_page.Page.Locator("tbody tr").First).ToBeVisibleAsync();
        await _page.Page.Keyboard.PressAsync("/");
        await _page.Page.Keyboard.TypeAsync("STOCK/");
        await Expect(_page.Page.Locator("tbody tr")).ToHaveCountAsync(10);
        await _page.Page.Locator("tbody input").First.ClickAsync();
        await _page.Page.Locator("tbody input").Last.ClickAsync(new() { Modifiers = [KeyboardModifier.Shift] });
        await _page.ClickAsync("Pause");

        await _page.SeesAsync("Paused 10 tasks");
        await Expect(_page.Page.Locator("tbody .status.paused")).ToHaveCountAsync(10);
    }

    [Test]
    public async Task A_queue_is_made_paused_by_one_click_and_seen_to_hold_what_is_due()
    {
        await _page.GoToAsync("/queues");
        await _page.ClickAsync("New queue");
        await _page.FillAsync("Name", "payments");
        await _page.FillAsync("Callbacks per second", "50");
        await _page.ClickAsync("Save");
        await _page.SeesAsync("50 per second");
        await _page.ClickAsync("Pause");
        await _page.SeesAsync("Paused payments");

        await _daemon.PostAsync(
            "/xcron/createTask",
            $$"""{"type":2,"format":"+1s","name":"held","queue":"payments","callback":{"url":"{{_receiver.Url}}"} }""");
        await _page.SeesAsync("Paused, 1 waiting");
        await _page.ClickAsync("payments");
        await _page.SeesAsync("held");
        await _page.Page.Locator(".status.waiting").WaitForAsync();
        await _page.GoToAsync("/queues");
        await _page.ClickAsync("Resume");

        await _page.SeesAsync("Resumed payments");
        await Expect(_page.Page.GetByText("Paused, 1 waiting")).ToHaveCountAsync(0);
    }

    [Test]
    [Category("Smoke")]
    public async Task What_strangers_wrote_is_shown_as_they_wrote_it()
    {
        const string Markup = "<img src=x onerror=alert(1)>";
        await _daemon.PostAsync(
            "/xcron/createTask",
            $$"""{"type":2,"format":"+1h","callback":{"url":"{{_receiver.Url}}"},"tags":{"{{Markup}}":"</td>"} }""");

        await _page.GoToAsync("/tasks?q=onerror");

        await _page.SeesAsync($"{Markup}:</td>");
    }

    [Test]
    public async Task The_page_says_that_its_node_is_gone_keeps_what_it_had_and_goes_on_by_itself()
    {
        await CreateAsync("survivor", _receiver.Url);
        await _page.GoToAsync("/tasks?q=survivor");
        await _page.SeesAsync("survivor");
        _page.ExpectedError = "net::ERR|status of 503"; // the restarted node may not have a leader at once

        await _daemon.KillAsync();
        await _page.SeesAsync("This node is not responding");
        Assert.That(await _page.Page.GetByText("survivor").First.IsVisibleAsync(), "it keeps what it had");

        _daemon.Start();
        await _daemon.WaitUntilReadyAsync();
        await Expect(_page.Page.GetByText("This node is not responding")).ToHaveCountAsync(0);
    }

    [Test]
    public async Task With_API_keys_it_asks_for_one_and_shows_what_that_key_may_do()
    {
        const string Key = "read-key-0123456789abcdef";
        var guarded = await _daemons.StartOneAsync(["--auth.api_keys", $"read:{ApiKeyHash.Hash(Key)}"]);
        await using var page = await Browser.OpenAsync(guarded.HttpAddress);
        page.ExpectedError = "401";

        await page.GoToAsync("/");
        await page.FillAsync("Key", "another one");
        await page.ClickAsync("Open");
        await page.SeesAsync("This key is not valid.");
        Assert.That(await page.FindBarriersAsync(), Is.Empty);
        await page.FillAsync("Key", Key);
        await page.ClickAsync("Open");

        await page.SeesAsync("No tasks yet");
        await Expect(page.Button("New task")).ToHaveCountAsync(0);
        await page.GoToAsync("/new");
        await page.SeesAsync("needs the role write");
    }

    [Test]
    public async Task No_page_has_a_barrier_for_anybody()
    {
        // This takes half a minute, so each size of cluster checks one language and one colour scheme.
        var language = nodes == 1 ? "zh-CN" : "en-GB";
        var id = await CreateAsync($"barriers/{language}", $"{_receiver.Url}/broken");
        await using var page = await Browser.OpenAsync(_daemon.HttpAddress, language);
        await page.Page.EmulateMediaAsync(new() { ColorScheme = nodes == 1 ? ColorScheme.Dark : ColorScheme.Light });

        using (Assert.EnterMultipleScope())
        {
            foreach (var path in (string[])
                [
                    "/", "/tasks", $"/tasks/{id}", $"/tasks/{id}/edit", "/new", "/queues", "/failures", "/calendar",
                    "/runs", "/services", "/calendars", "/alerts", "/cluster",
                ])
            {
                await page.GoToAsync(path);
                await page.Page.Locator("h1").First.WaitForAsync(new() { State = WaitForSelectorState.Attached });
                Assert.That(await page.FindBarriersAsync(), Is.Empty, path);
            }
        }
    }

    /// <summary>A repeating task that has run once; returns its id.</summary>
    private async Task<string> CreateAsync(string name, string url, int attempts = 1)
    {
        var answer = await _daemon.PostAsync(
            "/xcron/createTask",
            $$"""
            {"type":1,"format":"@daily","timezone":"UTC","name":"{{name}}","callback":{"url":"{{url}}"},
             "retry":{"max_attempts":{{attempts}},"min_backoff":0.1} }
            """);
        var id = answer.GetProperty("data").GetProperty("task_id").GetString()!;
        await _daemon.PostAsync("/xcron/runTask", $$"""{"task_id":"{{id}}"}""");
        await Eventually.HoldsAsync(
            async () => (await _daemon.GetAsync($"/xcron/queryTask?task_id={id}"))
                .GetProperty("data").GetProperty("run_count").GetInt32() > 0,
            () => $"the run of {name} did not end");
        return id;
    }
}
