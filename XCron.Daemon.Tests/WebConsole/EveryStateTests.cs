using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>
/// Walks every page in each state of the node, and with each role. It fails on old data that is not marked, on a button
/// that the server refuses for the role, and on a name of the API in a message.
/// </summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed partial class EveryStateTests
{
    private static readonly string[] Roles = ["read", "operate", "write", "admin"];

    private static readonly string[] Lists =
    [
        "/", "/tasks", "/runs", "/failures", "/calendar", "/services", "/changes", "/queues", "/calendars", "/alerts",
        "/cluster",
    ];

    private static readonly string[] KeyOptions =
        ["--auth.api_keys", string.Join(',', Roles.Select(static role => $"{role}:{ApiKeyHash.Hash(KeyOf(role))}"))];

    private CallbackReceiver _receiver = null!;
    private DaemonGroup _daemons = null!;
    private string[] _pages = [];

    [SetUp]
    public async Task StartAsync()
    {
        _receiver = await CallbackReceiver.StartAsync();
        _receiver.Answer = static _ => HttpStatusCode.InternalServerError;
        _daemons = new DaemonGroup();
    }

    [TearDown]
    public async Task StopAsync()
    {
        await _daemons.DisposeAsync();
        await _receiver.DisposeAsync();
    }

    [Test]
    public async Task Without_a_majority_every_page_says_so_and_all_recover_with_it()
    {
        await _daemons.StartThreeAsync(static _ => []);
        await FillAsync();
        await using var tab = await OpenAsync("admin");
        await using var alerts = await OpenAsync("admin");
        await alerts.GoToAsync("/alerts");
        await _daemons[1].KillAsync();
        await _daemons[2].KillAsync();

        await WalkAsync(
            tab, "no contact with a majority", isGrey: static path => path is not ("/cluster" or "/alerts"));

        // The last page is the form of a task, which the node could not read.
        _daemons[1].Start();
        await Expect(tab.Page.Locator("#name")).ToHaveValueAsync("pay/settle");
        await Expect(tab.Page.Locator("main")).Not.ToHaveClassAsync("old");
        await Expect(alerts.Page.Locator("main")).Not.ToHaveClassAsync("old");
        await Expect(alerts.Page.Locator("main")).Not.ToContainTextAsync("no majority", new() { Timeout = 10_000 });
    }

    [Test]
    public async Task On_a_removed_node_every_page_says_so()
    {
        await _daemons.StartThreeAsync(static _ => []);
        await FillAsync();
        await using var tab = await OpenAsync("admin");
        await tab.GoToAsync("/cluster");

        await tab.Page.Locator(".card", new() { HasText = _daemons[0].Address }).GetByText("Remove").ClickAsync();
        await tab.ConfirmAsync("Remove");

        await tab.SeesAsync("This node is no longer a member");
        await Expect(tab.Page.Locator("main")).Not.ToContainTextAsync("most of its nodes are missing");
        await WalkAsync(tab, "was removed from its cluster");
    }

    [Test]
    public async Task With_a_dead_node_no_link_leaves_the_console()
    {
        await _daemons.StartOneAsync();
        await FillAsync();
        await using var tab = await OpenAsync("admin");
        await tab.GoToAsync("/");
        await tab.SeesAsync("pay/settle");
        await _daemons[0].KillAsync();

        await WalkAsync(tab, "is not responding");

        _daemons[0].Start();
        await Expect(tab.Page.Locator("#name")).ToHaveValueAsync("pay/settle");
    }

    [Test]
    public async Task A_removed_key_leads_to_the_door_and_a_draft_survives_it()
    {
        await _daemons.StartOneAsync(KeyOptions);
        await FillAsync();
        await using var tab = await OpenAsync("write");
        foreach (var path in _pages)
        {
            await tab.GoToAsync("/manual");
            await tab.Page.EvaluateAsync($"sessionStorage.setItem('xcron-key', '{KeyOf("write")}')");
            await tab.GoToAsync(path);
            await tab.Button("Sign out").WaitForAsync();
            if (path == _pages[^1])
                await tab.Page.Locator("#title").FillAsync("typed");

            await tab.Page.EvaluateAsync("sessionStorage.setItem('xcron-key', 'a-key-that-was-removed')");

            if (path != _pages[^1])
                await tab.Page.Locator("input[name=key]").WaitForAsync();
        }

        await Expect(tab.Page.Locator(".notice")).ToContainTextAsync("Your key is no longer accepted");
        await tab.ClickAsync("Save");
        await Expect(tab.Page.Locator("form .error")).ToContainTextAsync("Sign in again");
        await AssertNoApiWordsAsync(tab);
        await tab.ClickAsync("Sign in");
        await tab.FillAsync("API key", KeyOf("admin"));
        await tab.ConfirmAsync("Sign in again");
        await tab.ClickAsync("Save");
        await Expect(tab.Page.Locator("h1")).ToHaveTextAsync("typed");
    }

    [Test]
    public async Task No_role_gets_a_button_that_the_server_refuses([ValueSource(nameof(Roles))] string role)
    {
        await _daemons.StartOneAsync(KeyOptions);
        await FillAsync();
        await using var tab = await OpenAsync(role);
        List<string> refused = [];
        List<string> pressed = [];
        tab.Page.Response += (_, response) =>
        {
            if (response.Status == (int)HttpStatusCode.Forbidden)
                refused.Add($"{pressed.LastOrDefault()}: {response.Url}");
        };

        foreach (var path in _pages)
        {
            await LoadAsync(tab, path);
            var labels = await tab.Page.Locator("main button").AllTextContentsAsync();
            foreach (var label in labels.Distinct().Where(static label => Action().IsMatch(label)))
            {
                await LoadAsync(tab, path);
                pressed.Add($"{path} {label}");
                await PressAsync(tab, label);
                await AssertNoApiWordsAsync(tab);
            }
        }

        Assert.That(refused, Is.Empty);
        Assert.That(pressed, role == "read" ? Is.Empty : Has.Count.GreaterThan(5));
    }

    private static string KeyOf(string role) => $"{role}-key-0123456789abcdef";

    private static async Task LoadAsync(ConsolePage tab, string path)
    {
        await tab.GoToAsync(path);
        await tab.Page.Locator("main > *").First.WaitForAsync(new() { State = WaitForSelectorState.Attached });
        await Expect(tab.Page.Locator(".loading, .slow-answer")).ToHaveCountAsync(0);
    }

    /// <summary>A question shows that its dry run was allowed. It is not answered, so the pages stay alike.</summary>
    private static async Task PressAsync(ConsolePage tab, string label)
    {
        var button = tab.Page.Locator("main button").GetByText(label, new() { Exact = true });
        if (await button.CountAsync() == 0)
            return;

        await button.First.EvaluateAsync("button => button.closest('details')?.setAttribute('open', '')");
        await button.First.DispatchEventAsync("click");
        await tab.Page.Locator("dialog, .notice, main .error, main form").First
            .WaitForAsync(new() { State = WaitForSelectorState.Attached });
        await Expect(tab.Page.Locator("main [aria-disabled]:not(body:has(~ dialog) *)")).ToHaveCountAsync(0);
    }

    private static async Task AssertNoApiWordsAsync(ConsolePage tab)
    {
        var messages = await tab.Page.Locator("dialog, .notice, .error, .warning, .nothing").AllTextContentsAsync();
        Assert.That(messages.Where(static message => ApiWord().IsMatch(message)), Is.Empty, tab.Page.Url);
    }

    [GeneratedRegex(@"\b[a-z]+(Tasks?|Runs?|Queue|Calendar)\b|consistency|request_timeout|start_at|Authorization|«")]
    private static partial Regex ApiWord();

    [GeneratedRegex("^(Retry|Dismiss|Send|Run |Try now|Pause|Resume|Delete|Cancel run|Keep paused)")]
    private static partial Regex Action();

    /// <summary>Follows links within the console, as a reader does whose tab is open.</summary>
    private async Task WalkAsync(ConsolePage tab, string notice, Func<string, bool>? isGrey = null)
    {
        if (tab.Page.Url == "about:blank")
            await tab.GoToAsync("/manual");
        foreach (var path in _pages)
        {
            await tab.Page.Locator("a.brand").EvaluateAsync(
                "(link, path) => { link.href = path; link.click(); link.href = '/'; }", path);
            await Expect(tab.Page).ToHaveURLAsync(path);
            await Expect(tab.Page.Locator(".notice[role=alert]")).ToContainTextAsync(notice);
            await Expect(tab.Page.Locator(".loading")).ToHaveCountAsync(0);
            await Expect(tab.Page.Locator("main.old")).ToHaveCountAsync(isGrey?.Invoke(path) ?? true ? 1 : 0);
            await AssertNoApiWordsAsync(tab);
        }
    }

    private async Task<ConsolePage> OpenAsync(string role)
    {
        var tab = await Browser.OpenAsync(_daemons[0].HttpAddress);
        tab.ExpectedError = "Failed to load resource|dynamically imported module";
        await tab.Page.AddInitScriptAsync(
            $"if (!window.name) sessionStorage.setItem('xcron-key', window.name = '{KeyOf(role)}')");
        return tab;
    }

    /// <summary>A failed chain, a dismissed run, a paused order and one that is retrying.</summary>
    private async Task FillAsync()
    {
        const string Dismissal = """{"action": "dismiss", "name_prefix": "pay/sync", "until": "+0s"}""";
        var call = $$""" "callback": {"url": "{{_receiver.Url}}"} """;
        var once = $$""" "format": "* * * * * *", "max_runs": 1, "retry": {"max_attempts": 1}, {{call}} """;
        await PostAsync("setQueue", """{"name": "bank", "max_concurrent": 9}""");
        await PostAsync("setCalendar", """{"name": "cn"}""");
        var settle = await CreateAsync("pay/settle", $""" "queue": "bank", {once} """);
        await CreateAsync("pay/report", $""" "format": "@after pay/settle", {call} """);
        var dismissed = await CreateAsync("pay/sync", once);
        var paused = await CreateAsync("order/1/cancel", $""" "format": "+1h", "paused": true, {call} """);
        var retrying = await CreateAsync("order/2/cancel", $""" "format": "+0s", {call} """);
        await Eventually.HoldsAsync(
            async () => (await PostAsync("changeTasks", Dismissal)).GetProperty("changed").GetInt32() == 1,
            () => _daemons[0].Output);
        var run = await RunOfAsync(settle);
        _pages =
        [
            .. Lists, $"/runs/{run}", $"/tasks/{settle}", $"/tasks/{dismissed}", $"/tasks/{paused}",
            $"/tasks/{retrying}", $"/tasks/{settle}/edit",
        ];
    }

    private async Task<string> RunOfAsync(string task)
    {
        await Eventually.HoldsAsync(
            () => Task.FromResult(_receiver.Callbacks.Any(call => call.TaskId == task)), () => _daemons[0].Output);
        return _receiver.Callbacks.First(call => call.TaskId == task).RunId;
    }

    private async Task<string> CreateAsync(string name, string fields) =>
        (await PostAsync("createTask", $$"""{"name": "{{name}}", {{fields}}}""")).GetProperty("task_id").ToString();

    private async Task<JsonElement> PostAsync(string call, string json)
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", KeyOf("admin"));
        using var content = new StringContent(json);
        using var answer = await http.PostAsync(new Uri($"{_daemons[0].HttpAddress}/xcron/{call}"), content);
        var text = await answer.Content.ReadAsStringAsync();
        Assert.That(answer.IsSuccessStatusCode, text);
        return JsonElement.Parse(text).GetProperty("data");
    }
}
