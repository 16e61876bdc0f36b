using System.Net;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The server decides the defaults. A task gets what its form shows, and an edit changes no more.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed partial class DefaultsStoryTests() : StoryFixture(HttpStatusCode.ServiceUnavailable)
{
    private const string Rare = """ "format": "0 1 29 2 *" """;

    private static readonly string[] Options =
        ["callback", "retry", "async", "calendar", "day_off", "done_within", "only_latest"];

    [Test]
    public async Task An_empty_field_gets_the_default_and_what_was_the_default_before_can_be_chosen()
    {
        await Server.PostAsync("/xcron/setCalendar", """{"name": "work"}""");
        await BeginAsync("bare");
        foreach (var field in (string[])["timeout", "retry_for", "max_attempts"])
            await Expect(Tab.Page.Locator($"#{field}")).ToHaveValueAsync("");
        var bare = await SaveAsync("bare");

        await BeginAsync("chosen");
        await Tab.Page.Locator("#timeout").FillAsync("30 s");
        await Tab.Page.GetByText("Attempts and alerts").ClickAsync();
        await Tab.Page.Locator("#max_attempts").FillAsync("5");
        await Tab.Page.Locator("#calendar").SelectOptionAsync("work");
        Tab.ExpectedError = "400";
        await Tab.ClickAsync("Create task");
        await Expect(Tab.Page.Locator("#day_off-error")).ToContainTextAsync("would drop all runs");
        await Tab.Page.Locator("#day_off").SelectOptionAsync("skip");
        var chosen = await SaveAsync("chosen");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(((int)bare["callback"]!["timeout"]!, (int)bare["retry"]!["for"]!), Is.EqualTo((600, 3600)));
            Assert.That((int)chosen["callback"]!["timeout"]!, Is.EqualTo(30));
            Assert.That((int)chosen["retry"]!["max_attempts"]!, Is.EqualTo(5));
            Assert.That((string?)chosen["day_off"], Is.EqualTo("skip"));
        }
    }

    [TestCase(Rare + """, "retry": {"max_attempts": 5}, "calendar": "work", "day_off": "skip" """)]
    [TestCase(Rare + """, "async": {"timeout": 60, "must_report": false}, "only_latest": true""")]
    [TestCase(""" "format": "@after first", "timezone": "UTC", "retry": {"for": 90}, "only_latest": true""")]
    public async Task A_duplicate_and_an_edit_of_the_title_keep_all_options(string fields)
    {
        await Server.PostAsync("/xcron/setCalendar", """{"name": "work"}""");
        await CreateAsync("first", Rare);
        var id = await CreateAsync("job", fields);
        var before = OptionsOf(await QueryAsync("job"));

        await Tab.GoToAsync($"/new?from={id}");
        await Tab.Page.Locator("#name").FillAsync("copy");
        var copy = await SaveAsync("copy");
        var edited = await EditAsync(id, ("title", "New"));

        Assert.That((OptionsOf(copy), OptionsOf(edited)), Is.EqualTo((before, before)));
    }

    [Test]
    public async Task An_edit_switches_between_a_time_a_count_and_the_default()
    {
        var id = await CreateAsync("job", Rare);

        await Tab.GoToAsync($"/tasks/{id}/edit");
        await Tab.Page.Locator("#retry_for").FillAsync("");
        await Tab.Page.GetByText("Attempts and alerts").ClickAsync();
        await Tab.Page.Locator("#max_attempts").FillAsync("3");
        Assert.That((int)(await SaveAsync("job"))["retry"]!["max_attempts"]!, Is.EqualTo(3));

        Assert.That(await RetryAfterAsync(("retry_for", "2h")), Is.EqualTo("""{"for":7200}"""));
        Assert.That(await RetryAfterAsync(("retry_for", "")), Is.EqualTo("""{"for":3600}"""));

        await Server.PostAsync("/xcron/updateTask", """{"name": "job", "retry": {"max_attempts": 3}}""");
        Assert.That(
            await RetryAfterAsync(("max_attempts", ""), ("min_backoff", ""), ("max_backoff", "")),
            Is.EqualTo("""{"for":3600}"""));

        async Task<string> RetryAfterAsync(params (string Field, string Text)[] typed) =>
            (await EditAsync(id, typed))["retry"]!.ToJsonString();
    }

    [Test]
    public async Task Clearing_a_field_removes_only_what_cannot_be_without_it()
    {
        var id = await CreateAsync(
            "job", Rare + """, "done_within": 60, "only_latest": true, "async": {"timeout": 60}""");

        var task = await EditAsync(id, ("done_within", ""), ("job_timeout", ""), ("timeout", ""));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(task["done_within"] ?? task["async"], Is.Null);
            Assert.That((bool?)task["only_latest"], Is.True);
            Assert.That((int)task["callback"]!["timeout"]!, Is.EqualTo(600));
        }
    }

    [TestCase("", "xcron keeps trying until")]
    [TestCase(""", "retry": {"min_backoff": 200}""", "at most 5 attempts, or when the next run is due")]
    public async Task A_periodic_run_that_a_pause_holds_can_be_tried_now_and_dismissed(string retry, string retries)
    {
        var id = await CreateAsync("job", Rare + retry);
        await Tab.GoToAsync($"/tasks/{id}");
        await Tab.ClickAndConfirmAsync("Run now", retries);
        await Tab.SeesAsync("next attempt");
        await Tab.ClickAsync("Pause");
        await Tab.Button("Resume").WaitForAsync();

        // A retry may have begun just before the pause.
        var run = (await Server.GetAsync("/xcron/listRuns?name=job")).GetProperty("data").GetProperty("runs")[0];
        var tryNow = $$"""{"run_id": "{{run.GetProperty("run_id")}}", "dry_run": true}""";
        await Eventually.HoldsAsync(
            async () => (await Server.PostAsync("/xcron/retryRun", tryNow)).GetProperty("code").GetInt32() == 0,
            () => Server.Output);
        var calls = Receiver.Callbacks.Count;

        await Tab.ClickAndConfirmAsync("Try now", "Try job now?");
        await Receiver.WaitForAsync(calls + 1);
        await Tab.ClickAndConfirmAsync("Dismiss", "Retries end");

        await Tab.Page.Locator(".status.dismissed").First.WaitForAsync();
    }

    private static string OptionsOf(JsonNode task) =>
        string.Join(' ', Options.Select(option => task[option]?.ToJsonString()));

    [GeneratedRegex(@"/tasks/\d+$")]
    private static partial Regex TaskPage();

    private async Task<string?> CreateAsync(string name, string fields)
    {
        var created = await Server.PostAsync(
            "/xcron/createTask",
            $$"""{"name": "{{name}}", {{fields}}, "callback": {"url": "{{Receiver.Url}}", "timeout": 30} }""");
        return created.GetProperty("data").GetProperty("task_id").GetString();
    }

    private async Task BeginAsync(string name)
    {
        await Tab.GoToAsync("/new");
        await Tab.Page.Locator("#format").FillAsync("0 9 25 * *");
        await Tab.Page.Locator("#url").FillAsync(Receiver.Url);
        await Tab.Page.Locator("#name").FillAsync(name);
    }

    private async Task<JsonObject> EditAsync(string? id, params (string Field, string Text)[] typed)
    {
        await Tab.GoToAsync($"/tasks/{id}/edit");
        foreach (var (field, text) in typed)
            await Tab.Page.Locator($"#{field}").FillAsync(text);
        return await SaveAsync("job");
    }

    private async Task<JsonObject> SaveAsync(string name)
    {
        await Tab.Page.Locator("main form button.primary").ClickAsync();
        await Expect(Tab.Page).ToHaveURLAsync(TaskPage());
        return await QueryAsync(name);
    }

    private async Task<JsonObject> QueryAsync(string name) =>
        JsonObject.Create((await Server.GetAsync($"/xcron/queryTask?name={name}")).GetProperty("data"))!;
}
