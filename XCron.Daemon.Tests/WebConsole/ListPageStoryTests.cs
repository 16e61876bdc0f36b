using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The pages about many tasks, for a reader in Berlin whose tasks are in Shanghai.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed partial class ListPageStoryTests() : StoryFixture(HttpStatusCode.GatewayTimeout)
{
    private const string Berlin = "Europe/Berlin";
    private const string Shanghai = "Asia/Shanghai";
    private const string Once = """ "type": 2, "format": "+0s", "retry": {"max_attempts": 1} """;

    [TestCase(Berlin)]
    [TestCase("Asia/Kolkata")]
    public async Task Every_time_is_in_the_zone_of_the_reader_and_a_schedule_has_its_own(string zone)
    {
        await CreateAsync("nightly", $$""" "format": "0 1 * * *", "timezone": "{{Shanghai}}" """);
        await CreateAsync("sync", $$"""
            "format": "* * * * * *", "timezone": "{{Shanghai}}", "in_order": true, "done_within": 1,
            "retry": {"min_backoff": 200, "max_backoff": 200}
            """);
        await CreateAsync("hourly", $$""" "format": "5 * * * *", "timezone": "{{Shanghai}}" """);
        await CreateAsync("invoice", Once);
        await using var tab = await Browser.OpenAsync(Server.HttpAddress, zone: Berlin);
        if (zone != Berlin)
            await tab.Page.AddInitScriptAsync($"localStorage.setItem('xcron-zone', '{zone}')");
        var page = tab.Page;

        await tab.GoToAsync("/");
        var retrying = page.Locator("#problems > li", new() { HasText = "sync is retrying" });
        await Expect(retrying.Locator("summary")).ToContainTextAsync("xcron retries on");
        await Expect(retrying.Locator("summary")).ToContainTextAsync($"({zone})");
        await Expect(page.Locator("#problems")).Not.ToContainTextAsync(Shanghai);
        await ExpectTimesInAsync(page, zone);
        await tab.ClickAsync("Show 24 hours");

        // The order of the labels depends on the time of day, and the one nearest to now can be missing.
        var quarters = page.Locator("#axis .label text", new() { HasTextRegex = new("^(06|12|18):00$") });
        await Expect(quarters.Nth(1)).ToBeAttachedAsync();
        await Expect(page.Locator("#axis .label text", new() { HasText = ":30" })).ToHaveCountAsync(0);

        await tab.GoToAsync("/tasks");
        await Expect(page.Locator("#tasks tr", new() { HasText = "nightly" }))
            .ToContainTextAsync($"At 01:00, every day {Shanghai}");
        await ExpectTimesInAsync(page, zone);

        await tab.GoToAsync("/calendar?span=2");
        await Expect(page.Locator("#upcoming li", new() { HasText = "nightly" }).Locator(".when"))
            .ToHaveAttributeAsync("title", $"At 01:00, every day ({Shanghai})");
        await Expect(page.Locator("#upcoming .scale text"))
            .ToHaveTextAsync(["03:00", "06:00", "09:00", "12:00", "15:00", "18:00", "21:00"]);
        await ExpectTimesInAsync(page, zone);
        await Expect(page.Locator("#upcoming li", new() { HasText = "hourly" }))
            .ToContainTextAsync($"At 5 minutes past every hour {Shanghai}");

        await tab.GoToAsync("/alerts");
        await Expect(retrying.Locator("summary")).ToContainTextAsync($"({zone})");
        await ExpectTimesInAsync(page, zone);

        foreach (var path in (string[])["/cluster", "/services"])
        {
            await tab.GoToAsync(path);
            await ExpectTimesInAsync(page, zone);
        }
    }

    [TestCase("en-GB", "stopped retrying", "The service may have done the work")]
    [TestCase("zh-CN", "已停止重试", "服务可能已经做完")]
    public async Task Now_shows_what_the_service_said_and_each_caution_without_a_click(
        string language, string stopped, string caution)
    {
        Receiver.Text = static _ => "the ledger is locked";
        foreach (var name in (string[])["invoice", "receipt"])
            await CreateAsync(name, """ "type": 2, "format": "+0s", "retry": {"max_attempts": 2, "min_backoff": 1} """);
        await using var tab = await Browser.OpenAsync(Server.HttpAddress, language, width: 390, zone: Berlin);
        var page = tab.Page;

        await tab.GoToAsync("/");

        await Expect(page.Locator("#problems samp:visible"))
            .ToHaveTextAsync(["the ledger is locked", "the ledger is locked"]);
        await Expect(page.Locator("#problems summary")).ToContainTextAsync([caution, caution]);
        await Expect(page.Locator("#problems summary")).ToContainTextAsync([Berlin, Berlin]);
        await Expect(page.GetByText(stopped)).ToHaveCountAsync(1);
        var legend = (await page.Locator(".legend li").Last.BoundingBoxAsync())!;
        var button = (await page.Locator(".zoom").BoundingBoxAsync())!;
        Assert.That(button.Y, Is.GreaterThanOrEqualTo(legend.Y + legend.Height));
        Assert.That(await tab.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task The_chart_has_a_scale_and_its_heights_are_in_proportion()
    {
        await CreateAsync("single", """ "type": 2, "format": "+5m" """);
        var later = TimeProvider.System.GetUtcNow().AddMinutes(10).ToUnixTimeSeconds();
        for (var order = 0; order < 50; order++)
            await CreateAsync($"order/{order}", $$""" "type": 2, "format": "{{later}}" """);
        var columns = Tab.Page.Locator("#axis rect.due");

        await Tab.GoToAsync("/");

        // The scale is 148 pixels high.
        await Expect(Tab.Page.Locator("#axis .scale text")).ToHaveTextAsync(["Runs per 10 s", "60", "30"]);
        await Expect(columns.First).ToHaveAttributeAsync("height", "2");
        await Expect(columns.Last).ToHaveAttributeAsync("height", "123");
    }

    /// <summary>Compares what each time on the page shows with the moment that it stands for.</summary>
    private static async Task ExpectTimesInAsync(IPage page, string zone)
    {
        var times = page.Locator("main time:visible");
        await times.First.WaitForAsync();
        var shown = await times.EvaluateAllAsync<string[][]>("all => all.map(one => [one.dateTime, one.textContent])");
        foreach (var pair in shown)
        {
            var moment = DateTimeOffset.Parse(pair[0], CultureInfo.InvariantCulture);
            var local = TimeZoneInfo.ConvertTimeBySystemTimeZoneId(moment, zone);
            var expected = local.ToString("HH:mm", CultureInfo.InvariantCulture);
            Assert.That(Clock().Match(pair[1]).Value, Is.EqualTo(expected), page.Url);
        }
    }

    [GeneratedRegex(@"\d\d:\d\d")]
    private static partial Regex Clock();

    private async Task CreateAsync(string name, string fields) => await Server.PostAsync(
        "/xcron/createTask", $$"""{"name": "{{name}}", "callback": {"url": "{{Receiver.Url}}"}, {{fields}} }""");
}
