using System.Net;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>A page says what is so, and shows all or leads to the rest.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class ExactPageTests() : StoryFixture(HttpStatusCode.BadGateway)
{
    [Test]
    public async Task Now_is_not_quiet_while_the_first_run_is_retried_and_a_deadline_keeps_its_hours()
    {
        await CreateAsync("settle", "0 1 29 2 *", """ "done_within": "47h" """);
        await Tab.GoToAsync("/");
        await Tab.SeesAsync("All quiet");

        await CreateAsync("order", "+0s", """ "retry": {"min_backoff": 600, "max_backoff": 600} """);
        await Expect(Tab.Page.Locator(".headline h1")).ToContainTextAsync("Runs are under way");

        await Tab.GoToAsync("/tasks/settle");
        await Expect(Tab.Page.Locator("aside dl")).ToContainTextAsync("1 day 23 h");
    }

    [Test]
    public async Task Runs_shows_repairs_late_starts_and_all_due_runs_and_Changes_a_pause_by_410()
    {
        const string Once = """ "retry": {"max_attempts": 1} """;
        var rows = Tab.Page.Locator("#all-runs tbody tr");
        foreach (var name in (string[])["order/left", "order/mended"])
            await CreateAsync(name, "+0s", Once);
        await Tab.GoToAsync("/runs?status=failed");
        await Expect(rows).ToHaveCountAsync(2);

        Receiver.Answer = static call => call.Path == "/retired" ? HttpStatusCode.Gone : HttpStatusCode.OK;
        var run = await rows.Filter(new() { HasText = "mended" }).Locator(".time a").GetAttributeAsync("href");
        await Server.PostAsync("/xcron/retryRun", $$"""{"run_id": "{{run!.Split('/')[^1]}}"}""");
        await Expect(rows.Filter(new() { HasText = "a retry has succeeded" })).ToContainTextAsync(["order/mended"]);
        await Expect(rows.Filter(new() { HasNotText = "a retry has succeeded" })).ToContainTextAsync(["order/left"]);

        var minuteAgo = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() - 60;
        await CreateAsync("late", $"{minuteAgo}", """ "if_past": "run" """);
        await Tab.GoToAsync("/runs?q=late");
        await Expect(rows).ToContainTextAsync(["started "]);

        for (var number = 0; number < 11; number++)
            await CreateAsync($"order/{number}/cancel", "+1d", Once);
        await Tab.GoToAsync("/runs?q=order/*/cancel");
        await Tab.Page.Locator("#cut button").ClickAsync();
        await Expect(rows).ToHaveCountAsync(11);

        await CreateAsync("retired", "* * * * * *", Once);
        await Tab.GoToAsync("/changes");
        await Expect(Tab.Page.Locator("#journal li").First).ToContainTextAsync("its service responded with 410");
    }

    [Test]
    public async Task The_result_of_a_test_alert_is_gone_when_another_address_takes_its_place()
    {
        Receiver.Answer = static _ => HttpStatusCode.OK;
        var folder = Directory.CreateTempSubdirectory("xcron-alerts-");
        try
        {
            var file = Path.Combine(folder.FullName, "xcron.toml");
            await File.WriteAllTextAsync(file, $"[alerts]\nto = [\"{Receiver.Url}\"]");
            var node = await Daemons.StartOneAsync(["--conf", file]);
            var address = Tab.Page.Locator(".alerts li", new() { HasText = "Send a test" });
            await Tab.GoToAsync($"{node.HttpAddress}/alerts");
            await Tab.ClickAsync("Send a test");
            await Expect(address).ToContainTextAsync("delivered");

            await using var other = await CallbackReceiver.StartAsync();
            await File.WriteAllTextAsync(file, $"[alerts]\nto = [\"{other.Url}\"]");

            await Expect(address).ToContainTextAsync($":{new Uri(other.Url).Port}");
            await Expect(address).Not.ToContainTextAsync("delivered");
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private async Task CreateAsync(string name, string format, string options)
    {
        var answer = await Server.PostAsync("/xcron/createTask", $$"""
            {"name": "{{name}}", "format": "{{format}}", {{options}}, "callback": {"url": "{{Receiver.Url}}/{{name}}"} }
            """);
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
    }
}
