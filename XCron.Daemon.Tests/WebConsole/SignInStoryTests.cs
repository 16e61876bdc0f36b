using System.Collections.Concurrent;
using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Tests.Cli;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Peers;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>A real browser, a real node and a real provider.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class SignInStoryTests : DaemonFixture
{
    private const string Key = "the-key-of-the-operators-0123456789";

    private readonly ConcurrentQueue<string> _urls = new();
    private int _port;
    private DaemonProcess _node = null!;
    private FakeShell _shell = null!;
    private ConsolePage _tab = null!;

    [Test]
    public async Task The_on_call_follows_an_alert_signs_in_retries_and_is_named_in_the_journal()
    {
        await StartNodeAsync("operate");
        await using var tab = _tab;
        Receiver.Answer = static _ => HttpStatusCode.BadGateway;
        await _shell.RunAsync("create", "pay/night", "0 1 29 2 *", Receiver.Url, "--attempts", "1");
        await _shell.RunAsync("run", "pay/night", "--wait");
        var link = $"/runs/{Receiver.Callbacks.Single().RunId}?from=alert";
        Receiver.Answer = static _ => HttpStatusCode.OK;

        await using (await StartProviderAsync("first", seconds: 600))
        {
            // A node fetches keys on demand once a minute. It needs that fetch below, so it gets these at its start.
            await _node.StopAsync(TimeSpan.FromSeconds(30));
            _node.Start();
            await _node.WaitUntilReadyAsync();
            await tab.GoToAsync(link);
            await SignInAsync();
            await tab.Button("Retry").WaitForAsync();
        }

        // The provider is down now.
        Assert.That(tab.Page.Url, Is.EqualTo(_node.HttpAddress + link));
        await tab.ClickAsync("Retry");
        await tab.Page.Locator("dialog button[value=yes]").ClickAsync();
        await Receiver.WaitForAsync(2);
        await tab.GoToAsync("/changes");
        await tab.SeesAsync("by user li.wei");
        await tab.GoToAsync("/tasks/pay/night");
        await tab.Button("Pause").WaitForAsync();
        Assert.That(await tab.Page.GetByText(new Regex("^(Edit|Delete|Run now)$")).CountAsync(), Is.Zero);

        await tab.ClickAsync("Sign out");
        await using (await StartProviderAsync("rotated", seconds: 600))
        {
            await SignInAsync();
            await tab.Button("Pause").WaitForAsync();
        }

        Assert.That(_urls.Append(_node.Output), Has.None.Match(@"eyJ[\w-]+\.eyJ"), "no token is in a URL or the log");
    }

    [Test]
    public async Task The_on_call_pauses_and_resumes_a_queue_and_cannot_edit_it()
    {
        await StartNodeAsync("operate");
        await using var tab = _tab;
        await using var provider = await StartProviderAsync("first", seconds: 600);
        var file = Path.Join(_node.Directory, "queues.toml");
        await File.WriteAllTextAsync(file, "set = 'shop'\n[[queues]]\nname = 'sms'\nmax_concurrent = 3\n");
        var applied = await _shell.RunAsync("apply", file, "--yes");
        await tab.GoToAsync("/queues");
        await SignInAsync();

        await tab.ClickAsync("Pause");
        await tab.Button("Resume").WaitForAsync();

        Assert.That(await tab.Page.Locator("main button").AllTextContentsAsync(), Is.EqualTo(["Resume"]), $"{applied}");
        Assert.That(await tab.FindBarriersAsync(), Is.Empty);

        var token = await tab.Page.EvaluateAsync<string>("sessionStorage.getItem('xcron-key')");
        var onCall = new FakeShell(_node.HttpAddress) { Variables = { ["XCRON_API_KEY"] = token } };
        var planned = await onCall.RunAsync("queue", "resume", "sms", "--dry-run");
        Assert.That(planned.Output, Does.Contain("Would resume"));
        var resumed = (await onCall.RunAsync("queue", "resume", "sms", "--json")).Output;
        Assert.That(resumed, Does.Match("\"paused\": ?false").And.Match("\"max_concurrent\": ?3"));
    }

    [Test]
    public async Task An_expired_token_loses_no_form([Values] bool refreshes)
    {
        await StartNodeAsync("write");
        await using var tab = _tab;
        await using var provider = await StartProviderAsync("first", seconds: 8, refreshes);
        await tab.GoToAsync("/new");
        await SignInAsync();
        await tab.FillAsync("Name", "pay/typed");
        var first = await TokenAsync();

        if (!refreshes)
        {
            await tab.SeesAsync("Your sign-in has expired");
            Assert.That(await tab.FindBarriersAsync(), Is.Empty);
            await tab.ClickAsync("Sign in again");
        }

        await Eventually.HoldsAsync(async () => await TokenAsync() is { } now && now != first, () => _node.Output);
        await tab.Page.Locator("dialog").WaitForAsync(new() { State = WaitForSelectorState.Detached });
        Assert.That(await tab.Page.GetByLabel("Name").First.InputValueAsync(), Is.EqualTo("pay/typed"));

        Task<string?> TokenAsync() => tab.Page.EvaluateAsync<string?>("sessionStorage.getItem('xcron-key')");
    }

    [Test]
    public async Task Without_the_provider_the_node_starts_and_a_key_works_and_a_foreign_answer_signs_nobody_in()
    {
        await StartNodeAsync("write");
        await using var tab = _tab;

        await tab.GoToAsync("/?state=xcron-of-somebody-else&code=1");
        await tab.SeesAsync("This sign-in was not started here");
        await tab.ClickAsync("Sign in");
        await tab.SeesAsync("cannot reach the sign-in provider");
        Assert.That(await tab.FindBarriersAsync(), Is.Empty);
        await tab.ClickAsync("Use an API key");
        await tab.FillAsync("Key", Key);
        await tab.ClickAsync("Open");

        await tab.Button("Sign out").WaitForAsync();
    }

    [Test]
    public async Task The_provider_is_told_the_audience_and_a_token_that_is_too_long_is_explained()
    {
        await StartNodeAsync("read");
        await using var tab = _tab;
        await using var provider = await StartProviderAsync("first", seconds: 600);
        tab.ExpectedError += "|431";
        await tab.Page.RouteAsync("**/token", static route => route.FulfillAsync(new()
        {
            Headers = [new("Access-Control-Allow-Origin", "*")],
            Json = new { access_token = new string('a', 70 * 1024), expires_in = 600 },
        }));
        await tab.GoToAsync("/");

        await SignInAsync();

        await tab.SeesAsync("Your token has 70 KB");
        Assert.That(_urls, Has.Some.Match("[?&]audience=xcron(&|$)"));
    }

    private async Task StartNodeAsync(string role)
    {
        _port = FreePorts.Take(1)[0];
        _node = await Daemons.StartOneAsync(
        [
            "--auth.api_keys", $"admin:{ApiKeyHash.Hash(Key)}", "--auth.oidc.issuer", $"http://127.0.0.1:{_port}",
            "--auth.oidc.audience", "xcron", "--auth.oidc.client_id", "xcron-console", "--log.audit", "true",
            "--auth.oidc.roles", $"[{{ role = '{role}', group = 'on-call' }}]", "--log.level", "trace",
        ]);
        _shell = new FakeShell(_node.HttpAddress) { Variables = { ["XCRON_API_KEY"] = Key } };
        _tab = await Browser.OpenAsync(_node.HttpAddress);
        _tab.ExpectedError = "401|404|ERR_";
        _tab.Page.Context.Request += (_, request) => _urls.Enqueue(request.Url);
    }

    private Task<NodePeer> StartProviderAsync(string key, int seconds, bool refreshes = false) => NodePeer.StartAsync(
        "provider.mjs", $"{_port}", $"{_node.HttpAddress}/", Path.Join(_node.Directory, $"{key}.pem"), $"{seconds}",
        refreshes ? "true" : "false");

    private async Task SignInAsync()
    {
        await _tab.ClickAsync("Sign in");
        await _tab.Page.Locator("[name=login]").FillAsync("li");
        await _tab.Page.Locator("[name=password]").FillAsync("any");
        await _tab.ClickAsync("Sign-in");
        await _tab.ClickAsync("Continue");
    }
}
