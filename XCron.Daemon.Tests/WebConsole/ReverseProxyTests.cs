using System.Text.Json;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The console and the API behind a real nginx.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
internal sealed class ReverseProxyTests : DaemonFixture
{
    private const string Plain = "location / { proxy_pass http://10.0.0.1:8000; }";
    private const string Gone = "This node is not responding";

    private static IEnumerable<TestCaseData> Prefixes =>
    [
        new TestCaseData(DocumentedCodeTests.Example("nginx.conf"), "", "/cron")
            .SetArgDisplayNames("the documented header"),
        new TestCaseData("location /a/b/ { proxy_pass http://10.0.0.1:8000/; }", "/a/b", "/a/b")
            .SetArgDisplayNames("the setting, and a proxy that removes the prefix"),
        new TestCaseData("location /xcron { proxy_pass http://10.0.0.1:8000; }", "/xcron", "/xcron")
            .SetArgDisplayNames("the setting, and a proxy that leaves the prefix in"),
    ];

    [Test]
    public async Task Events_pass_a_plain_proxy_at_once()
    {
        // If nginx held the events back, they would need hours to fill this buffer.
        const string Buffers = "proxy_buffer_size 4m; proxy_buffers 4 4m;";
        await using var nginx = await StartNginxAsync(Buffers + Plain, await Daemons.StartOneAsync());
        using var client = new HttpClient();

        using var events = new StreamReader(await client.GetStreamAsync($"{nginx.Address}/xcron/events"));

        Assert.That(await events.ReadLineAsync(), Is.EqualTo(": open"));
    }

    [TestCase(Plain)]
    [TestCase("location / { proxy_pass http://10.0.0.1:8000; proxy_ignore_headers X-Accel-Buffering; }")]
    [TestCase(Plain + " location /xcron/events { return 502; }")]
    public async Task The_page_follows_its_node_and_says_when_it_is_gone_whatever_happens_to_the_stream(string location)
    {
        var daemon = await Daemons.StartOneAsync();
        await using var nginx = await StartNginxAsync(location, daemon);
        await using var page = await Browser.OpenAsync(nginx.Address);
        page.ExpectedError = "net::ERR|status of 502";
        await page.GoToAsync("/queues");
        await page.SeesAsync("default");

        await daemon.PostAsync("/xcron/setQueue", """{"name":"made-later"}""");
        await page.SeesAsync("made-later");
        await Expect(page.Page.GetByText(Gone)).ToHaveCountAsync(0);
        await daemon.KillAsync();

        await page.SeesAsync(Gone);
        await Expect(page.Page.GetByText(Gone)).Not.ToContainTextAsync("1970");
    }

    [TestCaseSource(nameof(Prefixes))]
    public async Task Everything_works_under_a_path(string location, string setting, string prefix)
    {
        var daemon = await Daemons.StartOneAsync([$"--path_prefix={setting}"]);
        await using var nginx = await StartNginxAsync(location, daemon);
        await using var page = await Browser.OpenAsync(nginx.Address);
        var root = nginx.Address + prefix;

        await page.GoToAsync(prefix);
        await page.SeesAsync($"curl {root}/xcron/createTask");
        await page.ClickAsync("New task");
        await page.FillAsync("Schedule", "* * * * * *");
        await page.FillAsync("URL to call", Receiver.Url);
        await page.ClickAsync("Create task");
        await page.SeesAsync("succeeded");
        await Expect(page.Page).ToHaveURLAsync(new Regex($@"^{Regex.Escape(root)}/tasks/\d+$"));
        await page.ClickAsync("Cluster");
        await page.Page.Locator(".card .role").WaitForAsync();
        await page.Page.ReloadAsync();

        await page.SeesAsync(daemon.Address);
        await Expect(page.Button("Tasks")).ToHaveAttributeAsync("href", $"{prefix}/tasks");
        await Expect(page.Page.Locator("nav a[aria-current=page]")).ToHaveTextAsync("Cluster");
        using var client = new HttpClient();
        var document = JsonElement.Parse(await client.GetStringAsync($"{root}/openapi/v2.json"));
        Assert.That(document.GetProperty("servers")[0].GetProperty("url").GetString(), Is.EqualTo(prefix));
        Assert.That((await daemon.GetAsync("/xcron/cluster")).GetProperty("code").GetInt32(), Is.Zero, "directly");
    }

    /// <summary>Takes a whole server, or only its locations.</summary>
    private static Task<ReverseProxy> StartNginxAsync(string settings, DaemonProcess node)
    {
        // A node without keys refuses a proxy that hides its client.
        const string Server = "listen 8080; proxy_set_header X-Forwarded-For $remote_addr;";
        return ReverseProxy.StartAsync(
            "nginx", settings.Contains("listen") ? settings : $"server {{ {Server} {settings} }}", node);
    }
}
