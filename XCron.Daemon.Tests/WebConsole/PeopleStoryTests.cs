using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>Who did what in the console, and who is let in.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class PeopleStoryTests
{
    private const string Key = "admin-key-0123456789abcdef";
    private const string Remembered = "localStorage.getItem('xcron-key')";

    private static readonly HttpClient Http = new()
    {
        DefaultRequestHeaders = { { "X-Api-Key", Key }, { "X-Xcron-User", "<i>li</i>" } },
    };

    private DaemonGroup _daemons = null!;
    private DaemonProcess _daemon = null!;
    private CallbackReceiver _receiver = null!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        _receiver = await CallbackReceiver.StartAsync();
        _receiver.Answer = static callback => callback.Path == "/v2" ? HttpStatusCode.NotFound : HttpStatusCode.OK;
        _daemons = new DaemonGroup();
        _daemon = await _daemons.StartOneAsync(["--auth.api_keys", $"admin:ops:{ApiKeyHash.Hash(Key)}"]);
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        await _daemons.DisposeAsync();
        await _receiver.DisposeAsync();
    }

    [Test]
    public async Task An_edit_stands_between_the_runs_and_a_pause_says_who_and_why()
    {
        var id = await CreateAsync("settle");
        await using var page = await OpenAsync($"/tasks/{id}");
        var rows = page.Page.Locator("#runs li > :nth-child(2)");
        await PostAsync("runTask", """{"name": "settle"}""");
        await Expect(rows).ToHaveTextAsync(["succeeded", "started", "created"]);

        await PostAsync("updateTask", $$"""
            {"name": "settle", "callback": {"url": "{{_receiver.Url}}/v2"}, "note": "<b>v2</b>"}
            """);
        await PostAsync("runTask", """{"name": "settle"}""");

        await Expect(page.Page.Locator("#attention .status")).ToHaveTextAsync("failed");
        await Expect(rows).ToHaveTextAsync(["started", "edited", "succeeded", "started", "created"]);
        await Expect(page.Page.Locator("#runs .result").Nth(1)).ToHaveTextAsync(
            $"by ops (claims <i>li</i>) · “<b>v2</b>”callback.url: {_receiver.Url}/v1 → {_receiver.Url}/v2");

        await page.ClickAsync("Pause with an end or note…");
        await page.FillAsync("Why", "<u>the bank is down</u>");
        await page.ConfirmAsync("Pause settle?");

        var pause = new Regex("Paused by ops · .+ · “<u>the bank is down</u>”");
        await Expect(page.Page.Locator(".title .warning")).ToHaveTextAsync(pause);
        Assert.That(await page.FindBarriersAsync(), Is.Empty);
        await page.ClickAsync("Now");
        await Expect(page.Page.Locator("#problems")).ToContainTextAsync("<u>the bank is down</u>");
    }

    [Test]
    public async Task A_person_takes_over_the_pause_of_a_restore_and_no_undo_resumes_the_task()
    {
        await CreateAsync("restored");
        var export = await Http.GetStringAsync(new Uri($"{_daemon.HttpAddress}/xcron/export"));
        await PostAsync("deleteTask", """{"name": "restored"}""");
        await PostAsync("import?paused=true", export);
        await using var page = await OpenAsync("/tasks?q=restored");
        await page.ClickAsync("restored");
        await page.SeesAsync("Paused by a restore");

        await page.ClickAndConfirmAsync("Keep paused…", "It stays paused");

        await Expect(page.Page.Locator(".notice")).ToHaveTextAsync("Paused restored×");
        await page.SeesAsync("Paused by ops");
    }

    [Test]
    public async Task A_link_opens_without_the_key_only_for_a_person_who_chose_to_be_remembered()
    {
        var link = $"/tasks/{await CreateAsync("linked")}";
        await using var page = await Browser.OpenAsync(_daemon.HttpAddress);
        page.ExpectedError = "401";
        await page.GoToAsync(link);
        await SignInAsync(page, isRemembered: false);
        Assert.That(await page.Page.EvaluateAsync<string?>(Remembered), Is.Null);

        await page.ClickAsync("Sign out");
        await SignInAsync(page, isRemembered: true);
        var other = await page.Page.Context.NewPageAsync();
        await other.GotoAsync(link);
        await Expect(other.Locator("h1")).ToHaveTextAsync("linked");

        await other.GetByRole(AriaRole.Button, new() { Name = "Sign out" }).ClickAsync();
        await Expect(other.Locator("h1")).ToHaveTextAsync("API key");
        await Expect(page.Page.Locator("h1")).ToHaveTextAsync("API key");

        await other.CloseAsync();
        await page.Page.EvaluateAsync("localStorage.setItem('xcron-key', 'a key that was removed')");
        await page.GoToAsync(link);
        await Expect(page.Page.Locator("h1")).ToHaveTextAsync("API key");
        Assert.That(await page.Page.EvaluateAsync<string?>(Remembered), Is.Null);
    }

    private static async Task SignInAsync(ConsolePage page, bool isRemembered)
    {
        await page.FillAsync("Key", Key);
        await page.Page.GetByLabel("Remember me on this device").SetCheckedAsync(isRemembered);
        await page.ClickAsync("Open");
        await Expect(page.Page.Locator("h1")).ToHaveTextAsync("linked");
    }

    private async Task<ConsolePage> OpenAsync(string path)
    {
        var page = await Browser.OpenAsync(_daemon.HttpAddress);
        await page.Page.AddInitScriptAsync($"sessionStorage.setItem('xcron-key', '{Key}')");
        await page.GoToAsync(path);
        return page;
    }

    private async Task<string?> CreateAsync(string name) => (await PostAsync("createTask", $$"""
        {"name": "{{name}}", "type": 1, "format": "0 1 29 2 *", "retry": {"max_attempts": 1},
         "callback": {"url": "{{_receiver.Url}}/v1"} }
        """)).GetProperty("task_id").GetString();

    private async Task<JsonElement> PostAsync(string call, string body)
    {
        using var content = new StringContent(body);
        using var response = await Http.PostAsync(new Uri($"{_daemon.HttpAddress}/xcron/{call}"), content);
        var text = await response.Content.ReadAsStringAsync();
        Assert.That(response.IsSuccessStatusCode, text);
        return JsonElement.Parse(text).GetProperty("data");
    }
}
