using System.Globalization;
using System.Net;
using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The table of runs, and the page of a run. The browser is in Shanghai, and the tasks are in Lima.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class RunStoryTests() : StoryFixture(HttpStatusCode.OK)
{
    private const string Yearly = """ "type":1, "format":"0 1 1 1 *", "timezone":"America/Lima" """;
    private const int ShanghaiHours = 8;
    private const int LimaHours = -5;

    private ILocator Rows => Tab.Page.Locator("#all-runs tbody tr");

    [Test]
    public async Task An_order_is_found_between_two_times_and_the_link_shows_the_same_in_another_zone()
    {
        await CreateAsync("order/1001/pay", """ "type":2, "format":"+1s" """);
        await CreateAsync("order/1002/pay", """ "type":2, "format":"+1s" """);
        await CreateAsync("order/1001/cancel", """ "type":2, "format":"+3h" """);
        var minute = (await Receiver.WaitForAsync(2)).First().ReceivedMs / 60_000 * 60;
        var from = minute - 600;
        var to = minute + 600;

        await Tab.GoToAsync("/runs?q=order/1001");
        await Expect(Rows).ToHaveCountAsync(2);
        await Expect(Tab.Page.GetByRole(AriaRole.Columnheader))
            .ToHaveTextAsync(["Time", "Task", "Status", "Result", "Attempt", "Duration"]);
        await Field("From").FillAsync(Written(from, ShanghaiHours));
        await Field("To").FillAsync(Written(to, ShanghaiHours));
        await Expect(Rows.Locator(".task, .state, .result, .attempt .wide-only"))
            .ToHaveTextAsync(["order/1001/pay", "succeeded", "HTTP 200", "1"]);
        Assert.That(Tab.Page.Url, Does.EndWith($"&from={Written(from, 0)}:00Z&to={Written(to, 0)}:00Z"));
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);

        await Tab.Page.EvaluateAsync("localStorage.setItem('xcron-zone', 'America/Lima')");
        await Tab.Page.SetViewportSizeAsync(390, 800);
        await Tab.Page.ReloadAsync();
        await Expect(Field("From")).ToHaveValueAsync(Written(from, LimaHours));
        await Expect(Rows.Locator(".task")).ToHaveTextAsync(["order/1001/pay"]);
        await Expect(Rows.Locator(".duration")).ToBeVisibleAsync();
        Assert.That(await Tab.Page.EvaluateAsync<int>("document.documentElement.scrollWidth"), Is.EqualTo(390));
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);

        await Field("To").FillAsync(Written(from - 60, LimaHours));
        await Tab.SeesAsync("“From” is later than “To”.");
        await Field("To").FillAsync(Written(from + 60, LimaHours));
        await Tab.ClickAsync("Search all times");
        await Expect(Rows).ToHaveCountAsync(2);

        await Tab.GoToAsync("/runs?from=2027-01-04T08:00");
        await Tab.SeesAsync("is not a time with a zone");
    }

    [Test]
    public async Task A_range_has_the_run_of_its_last_second_and_an_earlier_run_that_had_not_ended()
    {
        Receiver.Delay = TimeSpan.FromSeconds(2);
        await CreateAsync("order/1001/pay", """ "type":2, "format":"+1s" """);
        var call = (await Receiver.WaitForAsync(1)).Single();
        var due = (long)double.Parse(call.Headers["X-Xcron-Scheduled-Time"], CultureInfo.InvariantCulture);

        await Tab.GoToAsync($"/runs?from={due + 1}");
        await Expect(Rows.Locator(".result")).ToContainTextAsync(["HTTP 200 · ended"]);
        await Tab.GoToAsync($"/runs?to={due}");
        await Expect(Rows).ToHaveCountAsync(1);
        await Tab.GoToAsync($"/runs?to={due - 1}");
        await Tab.SeesAsync("No matching runs in this time.");
    }

    [Test]
    public async Task Equal_attempts_are_one_box_and_the_headers_are_those_that_the_service_got()
    {
        Receiver.Answer = static _ => HttpStatusCode.InternalServerError;
        Receiver.Text = static call => call.Headers["X-Xcron-Attempt"] == "1" ? "starting" : "no database";
        await CreateAsync("night", Yearly + """, "retry":{"max_attempts":4, "min_backoff":0.1, "max_backoff":0.1}""");
        await PostAsync("runTask", """{"name":"night"}""");
        var last = (await Receiver.WaitForAsync(4)).Last();

        await Tab.GoToAsync($"/runs/{last.RunId}");
        await Expect(Tab.Page.Locator(".title .status")).ToHaveTextAsync("failed");
        await Expect(Tab.Page.Locator("#run .job h2")).ToHaveTextAsync(["Attempts 2–4", "Attempt 1"]);
        await Expect(Tab.Page.Locator("#run .job pre")).ToHaveTextAsync(["no database", "starting"]);
        await Expect(Tab.Page.Locator(".attempts time")).ToHaveCountAsync(3);
        await ExpectHeadersAsync(last);
        await ExpectTimesInAsync(LimaHours);
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);

        await Tab.GoToAsync("/failures");
        await Tab.ClickAsync("Retry");
        await Expect(Tab.Page.Locator("dialog")).ToContainTextAsync("Asia/Shanghai");
        await Expect(Tab.Page.Locator("dialog")).Not.ToContainTextAsync("Lima");
        await ExpectTimesInAsync(ShanghaiHours);

        Receiver.Answer = static _ => HttpStatusCode.OK;
        await Tab.GoToAsync($"/runs/{last.RunId}");
        await Tab.ClickAndConfirmAsync("Retry", "America/Lima");
        await Expect(Tab.Page.Locator(".title .status")).ToHaveTextAsync("succeeded");
        await ExpectHeadersAsync(Receiver.Callbacks.Last());
    }

    [Test]
    public async Task An_attempt_that_is_under_way_is_not_shown_as_failed()
    {
        using var mayAnswer = new ManualResetEventSlim();
        Receiver.Answer = call => call.Headers["X-Xcron-Attempt"] == "2" && mayAnswer.Wait(Eventually.Limit)
            ? HttpStatusCode.OK
            : HttpStatusCode.InternalServerError;
        await CreateAsync("night", Yearly + """, "retry":{"min_backoff":0.1, "max_backoff":0.1}""");
        await PostAsync("runTask", """{"name":"night"}""");
        var first = (await Receiver.WaitForAsync(1)).First();
        var results = Tab.Page.Locator("#run .job p");

        await Tab.GoToAsync($"/runs/{first.RunId}");
        await Expect(results).ToHaveTextAsync(["No response yet.", "HTTP 500"]);
        mayAnswer.Set();

        await Expect(results).ToHaveTextAsync(["HTTP 200", "HTTP 500"]);
    }

    [Test]
    public async Task The_run_of_a_follower_has_the_zone_of_its_chain()
    {
        await CreateAsync("first", Yearly);
        await CreateAsync("second", """ "type":1, "format":"@after first" """);
        await CreateAsync("third", """ "type":1, "format":"@after second" """);
        await PostAsync("runTask", """{"name":"first"}""");
        var last = (await Receiver.WaitForAsync(3)).Last();

        await Tab.GoToAsync($"/runs/{last.RunId}");

        await Expect(Tab.Page.Locator("h1")).ToHaveTextAsync("third");
        await ExpectHeadersAsync(last);
        await ExpectTimesInAsync(LimaHours);
    }

    private static string Written(long unix, int hoursAhead, string format = "yyyy-MM-ddTHH:mm") =>
        DateTimeOffset.FromUnixTimeSeconds(unix).AddHours(hoursAhead).ToString(format, CultureInfo.InvariantCulture);

    private static bool IsShown(string header) =>
        header.StartsWith("X-Xcron-", StringComparison.Ordinal) || header == "webhook-id";

    private ILocator Field(string label) => Tab.Page.GetByLabel(label, new() { Exact = true });

    private async Task ExpectHeadersAsync(Callback call)
    {
        var sent = call.Headers.Where(static header => IsShown(header.Key))
            .Select(static header => $"{header.Key}: {header.Value}");
        var shown = await Tab.Page.Locator("#headers pre").InnerTextAsync();
        Assert.That(shown.Split('\n'), Is.EquivalentTo(sent));
        await Expect(Tab.Page.Locator("#trace pre")).ToHaveTextAsync(call.Headers["traceparent"].Split('-')[1]);
        await Expect(Tab.Page.Locator("main")).Not.ToContainTextAsync("hunter2");
    }

    private async Task ExpectTimesInAsync(int hoursAhead)
    {
        var times = await Tab.Page.Locator("main time").AllAsync();
        Assert.That(times, Is.Not.Empty);
        foreach (var time in times)
        {
            var written = await time.GetAttributeAsync("datetime");
            var instant = DateTimeOffset.Parse(written!, CultureInfo.InvariantCulture);
            await Expect(time).ToContainTextAsync(Written(instant.ToUnixTimeSeconds(), hoursAhead, "HH:mm"));
        }
    }

    private Task CreateAsync(string name, string fields) => PostAsync(
        "createTask",
        $$"""
        {"name":"{{name}}", {{fields}},
         "callback": {"url":"{{Receiver.Url}}", "timeout":120, "headers": {"X-Key":"hunter2"} } }
        """);

    private async Task PostAsync(string call, string json)
    {
        var answer = await Server.PostAsync($"/xcron/{call}", json);
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
    }
}
