using System.Net;
using System.Text.Json;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

[Category("EndToEnd")]
[Category("Slow")]
internal sealed class ManualRunStoryTests
{
    [Test]
    public async Task Run_now_sends_a_body_of_its_own_only_if_it_was_changed()
    {
        const string Body = """{"sum": 19.90, "id": 12345678901234567890}""";
        await using var receiver = await CallbackReceiver.StartAsync();
        receiver.Text = static call => $"got {call.Body.Length} bytes";
        await using var daemons = new DaemonGroup();
        var node = await daemons.StartOneAsync();
        var id = IdIn(await node.PostAsync(
            "/xcron/createTask",
            $$"""
            {"type": 1, "name": "settle", "format": "0 1 29 2 *", "retry": {"max_attempts": 1},
             "callback": {"url": "{{receiver.Url}}", "text": "a\r\nb"} }
            """));
        await using var page = await Browser.OpenAsync(node.HttpAddress);
        var body = page.Page.Locator("dialog textarea");

        await page.GoToAsync($"/tasks/{id}");
        await page.ClickAsync("Run now");
        await body.FillAsync("other");
        await body.FillAsync("a\nb");
        await page.ConfirmAsync("You can change the body");
        await page.SeesAsync("got 4 bytes");
        await page.ClickAsync("Run now");
        await page.Page.GetByLabel("JSON", new() { Exact = true }).CheckAsync();
        await body.FillAsync("{");
        await Expect(page.Button("Run with this body")).ToBeDisabledAsync();
        await body.FillAsync(Body);
        Assert.That(await page.FindBarriersAsync(), Is.Empty);
        await page.ConfirmAsync("replaces no scheduled run");
        await page.SeesAsync($"got {Body.Length} bytes");

        await Expect(page.Page.GetByText("With its own body")).ToHaveCountAsync(1);
        await Expect(page.Page.Locator(".change code")).ToContainTextAsync("12345678901234567890");
        Assert.That(receiver.Callbacks.Select(static call => call.Body), Is.EqualTo(["a\r\nb", Body]));

        // A task with GET cannot send the body again.
        receiver.Answer = static _ => HttpStatusCode.BadGateway;
        await node.PostAsync("/xcron/runTask", """{"name": "settle", "text": "fails"}""");
        await page.Button("Retry").WaitForAsync();
        await node.PostAsync(
            "/xcron/updateTask", """{"name": "settle", "callback": {"method": "GET", "text": null}}""");
        await page.SeesAsync("cannot be repeated");
        await Expect(page.Button("Retry")).ToHaveCountAsync(0);
    }

    [Test]
    public async Task A_manual_job_is_created_copied_and_run_and_its_failure_shows_where_and_why()
    {
        await using var receiver = await CallbackReceiver.StartAsync();
        receiver.Answer = static _ => HttpStatusCode.Accepted;
        await using var daemons = new DaemonGroup();
        var node = await daemons.StartOneAsync(["--log_url", "https://logs.example/?q={run_id}"]);
        await using var page = await Browser.OpenAsync(node.HttpAddress);

        await page.GoToAsync("/new");
        await page.Page.GetByLabel("Only when started").CheckAsync();
        await page.FillAsync("URL to call", receiver.Url);
        await page.Page.GetByText("Long jobs and the expected response").ClickAsync();
        await page.FillAsync("Time limit of a long job", "600");
        await page.Page.Locator("#must_report").SelectOptionAsync("true");
        await page.Page.GetByText("Attempts and alerts").ClickAsync();
        await page.Page.Locator("#max_attempts").FillAsync("1");
        await page.ClickAsync("Create task");
        await page.ClickAsync("Duplicate");
        await Expect(page.Page.Locator("#must_report")).ToHaveValueAsync("true");
        await page.ClickAsync("Create task");
        await page.SeesAsync("/xcron/createTask");
        await page.ClickAndConfirmAsync("Run now", "1 new run");
        await page.SeesAsync("No heartbeat yet");
        await Expect(page.Page.Locator(".code pre")).ToContainTextAsync("\"@manual\"");
        await Expect(page.Page.Locator(".code pre")).ToContainTextAsync("\"must_report\": true");
        var callback = receiver.Callbacks.Single();
        var (runId, token) = (callback.RunId, callback.Headers["X-Xcron-Report-Token"]);
        await node.PostAsync(
            "/xcron/reportRun",
            $$"""{"token": "{{token}}", "status": "failed", "worker": "pay-2", "log": "<b>boom</b>\n\tat A.b"}""");

        await Expect(page.Page.Locator("#attention")).ToContainTextAsync("Worker pay-2");
        await Expect(page.Page.Locator(".log pre")).ToBeVisibleAsync();
        await page.SeesAsync("<b>boom</b>");
        await Expect(page.Page.Locator("#attention .worker a"))
            .ToHaveAttributeAsync("href", $"https://logs.example/?q={runId}");
        await Expect(page.Page.GetByText("Send a skipped run")).ToHaveCountAsync(0);
        Assert.That(await page.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task An_expected_text_and_several_expressions_are_edited_as_they_are_written()
    {
        await using var daemons = new DaemonGroup();
        var node = await daemons.StartOneAsync();
        var id = IdIn(await node.PostAsync(
            "/xcron/createTask",
            """
            {"type": 1, "format": "0 1 29 2 *; 0 2 29 2 *", "paused": true,
             "callback": {"url": "http://127.0.0.1:1/", "expect": "[成功]"}}
            """));
        await using var page = await Browser.OpenAsync(node.HttpAddress);

        await page.GoToAsync($"/tasks/{id}/edit");
        await Expect(page.Page.Locator("#expect")).ToHaveValueAsync("[成功]");
        await page.FillAsync("Expected response", "0");
        await page.ClickAsync("Save");
        await page.SeesAsync("/xcron/createTask");

        await Expect(page.Page.Locator(".code pre")).ToContainTextAsync("\"expect\": \"0\"");
        await Expect(page.Page.Locator(".code pre")).ToContainTextAsync("0 1 29 2 *; 0 2 29 2 *");
    }

    private static string? IdIn(JsonElement created) => created.GetProperty("data").GetProperty("task_id").GetString();
}
