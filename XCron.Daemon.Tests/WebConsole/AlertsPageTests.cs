using System.Net;
using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>What the page Alerts says when it cannot know, and to a reader of Chinese.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class AlertsPageTests
{
    private const string None = "None.";

    [Test]
    public async Task Without_a_majority_it_lists_the_problems_of_status_each_with_a_link()
    {
        await using var daemons = new DaemonGroup();
        await daemons.StartThreeAsync(static _ => []);
        await using var tab = await Browser.OpenAsync(daemons[0].HttpAddress);
        tab.ExpectedError = "50[34]";
        var rows = tab.Page.Locator("#problems > li");
        await tab.GoToAsync("/alerts");
        await tab.SeesAsync(None);

        await daemons[1].KillAsync();
        await daemons[2].KillAsync();

        await Expect(rows.First).ToContainTextAsync("no leader or no majority");
        await Expect(tab.Page.GetByText(None)).ToHaveCountAsync(0);

        // A page that is opened only now gets no answer from listAlerts.
        await tab.GoToAsync("/alerts");
        await Expect(rows.Filter(new() { HasText = "is down" })).ToHaveCountAsync(2);
        await Expect(rows.Filter(new() { HasNot = tab.Page.Locator(".buttons a") })).ToHaveCountAsync(0);
        Assert.That(await tab.FindBarriersAsync(), Is.Empty);
    }

    [TestCase("/alerts", None)]
    [TestCase("/failures", "No failed runs")]
    [TestCase("/", "All quiet")]
    public async Task No_page_says_that_all_is_well_while_status_does_not_answer(string path, string allIsWell)
    {
        await using var daemons = new DaemonGroup();
        var daemon = await daemons.StartOneAsync();
        await daemon.PostAsync(
            "/xcron/createTask", """{"name": "later", "format": "+1d", "callback": {"url": "http://shop.test/"}}""");
        await using var tab = await Browser.OpenAsync(daemon.HttpAddress);
        tab.ExpectedError = "ERR_FAILED";
        await tab.GoToAsync(path);
        await tab.SeesAsync(allIsWell);

        await tab.Page.RouteAsync("**/xcron/status*", static route => route.AbortAsync());
        await Expect(tab.Page.GetByText(allIsWell)).ToHaveCountAsync(0);

        await tab.Page.UnrouteAllAsync();
        await tab.SeesAsync(allIsWell);
    }

    [Test]
    public async Task The_errors_of_messages_and_tests_are_in_the_language_of_the_page()
    {
        const string Refused = "被拒绝（errcode 310000）：bad sign";
        await using var receiver = await CallbackReceiver.StartAsync();
        receiver.Answer = static call => call.Path == "/chat" ? HttpStatusCode.OK : HttpStatusCode.InternalServerError;
        receiver.Text = static _ => """{"errcode": 310000, "errmsg": "bad sign"}""";
        await using var daemons = new DaemonGroup();
        var daemon = await daemons.StartOneAsync(["--alerts.to", $"dingtalk+{receiver.Url}/chat"]);
        await daemon.PostAsync("/xcron/createTask", $$$"""
            {"name": "invoice", "format": "+0s", "retry": {"max_attempts": 1},
             "callback": {"url": "{{{receiver.Url}}}"}}
            """);
        await using var tab = await Browser.OpenAsync(daemon.HttpAddress, "zh-CN");
        var errors = tab.Page.Locator(".alerts li .error");

        await tab.GoToAsync("/alerts");
        await Expect(errors.First).ToHaveTextAsync(Refused);
        await tab.ClickAsync("发送测试");

        var address = tab.Page.Locator("li", new PageLocatorOptions { HasText = "发送测试" });
        await Expect(address.Locator(".error")).ToHaveTextAsync(Refused);
        await Expect(tab.Page.Locator("#problems h2").Last).ToContainTextAsync("invoice 执行失败");
    }
}
