using System.Net;
using System.Net.Http.Headers;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The console with a key that has a prefix. A refused call would be an error, which fails the test.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class TeamConsoleTests
{
    private const string TeamKey = "team-key-0123456789abcdef";
    private const string AdminKey = "admin-key-0123456789abcdef";

    [Test]
    public async Task A_team_sees_only_what_is_its_own_on_each_page_and_an_edit_keeps_the_title()
    {
        await using var receiver = await CallbackReceiver.StartAsync();
        receiver.Answer = static _ => HttpStatusCode.ServiceUnavailable;
        await using var daemons = new DaemonGroup();
        var daemon = await daemons.StartOneAsync(
            ["--auth.api_keys", $"admin:{ApiKeyHash.Hash(AdminKey)},write:{ApiKeyHash.Hash(TeamKey)}:pay/"]);
        foreach (var team in (string[])["shop", "pay"])
        {
            await PostAsync(daemon, "setQueue", $$"""{"name":"{{team}}/bank"}""");
            await PostAsync(daemon, "createTask", $$$"""
                {"name":"{{{team}}}/settle","title":"每日结算","set":"{{{team}}}/all","queue":"{{{team}}}/bank","type":1,
                "format":"* * * * * *","max_runs":1,"done_within":1,"retry":{"max_attempts":1},
                "callback":{"url":"{{{receiver.Url}}}/x"}}
                """);
        }

        await using var page = await Browser.OpenAsync(daemon.HttpAddress);
        await page.Page.AddInitScriptAsync($"sessionStorage.setItem('xcron-key', '{TeamKey}')");

        await page.GoToAsync("/");
        await page.SeesAsync("每日结算");
        await Expect(page.Page.Locator("#problems")).ToContainTextAsync("is outstanding");
        await Expect(page.Page.Locator("#problems h2")).ToContainTextAsync("每日结算 (pay/settle) failed");
        await Expect(page.Page.Locator("nav .links a"))
            .ToHaveTextAsync(["Now", "Tasks", "Runs", "Upcoming", "Changes", "Queues", "Calendars", "Manual"]);
        (string, string)[] pages =
            [("Runs", "HTTP 503"), ("Failures", "HTTP 503"), ("Queues", "pay/bank"), ("Tasks", "pay/settle")];
        foreach (var (link, text) in pages)
        {
            await page.ClickAsync(link);
            await page.SeesAsync(text);
            await Expect(page.Page.Locator("main")).Not.ToContainTextAsync("shop");
        }

        await page.Page.Locator("#tasks a.name").ClickAsync();
        await page.SeesAsync("Managed by apply, in the set pay/all.");
        await page.ClickAsync("Edit");
        await page.FillAsync("URL to call", $"{receiver.Url}/moved");
        await page.ClickAsync("Save");

        await Expect(page.Page.Locator("h1")).ToHaveTextAsync("每日结算");
        await Expect(page.Page.Locator(".code pre")).ToContainTextAsync("\"title\": \"每日结算\"");
        await Expect(page.Page.Locator(".code pre")).ToContainTextAsync("/moved");
    }

    private static async Task PostAsync(DaemonProcess daemon, string call, string json)
    {
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", AdminKey);
        using var content = new StringContent(json);
        using var answer = await http.PostAsync(new Uri($"{daemon.HttpAddress}/xcron/{call}"), content);
        Assert.That(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
    }
}
