using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The browser is in Shanghai, and the tasks are in Tokyo, where it is one hour later.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed partial class FormZoneStoryTests() : StoryFixture(HttpStatusCode.BadGateway)
{
    private const string Tokyo = "Asia/Tokyo";

    [Test]
    public async Task A_first_task_fits_on_one_screen_and_its_preview_names_both_zones()
    {
        await Tab.Page.SetViewportSizeAsync(1280, 800);
        await Tab.GoToAsync("/new");
        await Expect(Tab.Page.Locator(".meaning th")).ToHaveTextAsync(["Asia/Shanghai"]);
        await Tab.FillAsync("Schedule", "0 1 * * *");
        await Tab.Page.Locator("#timezone").FillAsync(Tokyo);

        await Expect(Tab.Page.Locator(".meaning th")).ToHaveTextAsync([Tokyo, "Asia/Shanghai (yours)"]);
        await Expect(Tab.Page.Locator(".meaning tbody tr:first-child time")).ToContainTextAsync(["01:00", "00:00"]);
        await Expect(Tab.Page.Locator("form section > h2"))
            .ToHaveTextAsync(["When it runs", "What to call", "If a run fails", "Name and title"]);
        await Expect(Tab.Button("Create task")).ToBeInViewportAsync(new() { Ratio = 1 });
        var url = await Tab.Page.Locator("#url").BoundingBoxAsync();
        var buttons = await Tab.Page.Locator(".submit").BoundingBoxAsync();
        Assert.That(url!.Y + url.Height, Is.LessThan(buttons!.Y));
        Assert.That(await Tab.Page.EvaluateAsync<int>("scrollY"), Is.Zero);
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task A_task_that_runs_once_has_its_time_in_the_chosen_zone()
    {
        await Tab.GoToAsync("/new");
        await Tab.Page.GetByLabel("Once", new() { Exact = true }).CheckAsync();

        // A year passes through 0002 while it is typed.
        Tab.ExpectedError = "400";
        await Tab.Page.Locator("#when").FillAsync("0002-03-01T08:00");
        await Expect(Tab.Page.Locator(".meaning time")).ToHaveCountAsync(0);
        await Tab.Page.Locator("#when").FillAsync("2090-03-01T08:00");
        await Tab.Page.Locator("#timezone").FillAsync(Tokyo);
        await Expect(Tab.Page.Locator(".meaning time")).ToContainTextAsync(["08:00", "07:00"]);
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
        var task = await SaveNewAsync("order");
        Assert.That(TimeOf(task, "next_run_time"), Is.EqualTo(InTokyo(hour: 8)));

        await Tab.ClickAsync("Edit");
        await Expect(Tab.Page.Locator("#timezone")).ToHaveValueAsync(Tokyo);
        await Expect(Tab.Page.Locator("#when")).ToHaveValueAsync("2090-03-01T08:00");
        await Expect(Tab.Page.Locator(".meaning time")).ToContainTextAsync(["08:00", "07:00"]);
    }

    [Test]
    public async Task The_next_runs_are_those_that_the_server_would_schedule()
    {
        var times = Tab.Page.Locator(".meaning td:first-child time");
        Tab.ExpectedError = "400";
        await Tab.GoToAsync("/new");
        await Tab.FillAsync("Schedule", "0 * * * *");
        await Tab.Page.Locator("#timezone").FillAsync("Europe/Berlin");
        await Tab.Page.GetByText("Limits and late runs").ClickAsync();

        // That night, the clocks go from 02:00 to 03:00.
        await Tab.Page.Locator("#start_at").FillAsync("2036-03-30T02:30");
        await Tab.Page.Locator("#max_runs").FillAsync("2");
        await Expect(times).ToHaveTextAsync([new Regex("30 Mar 2036, 03:00"), new Regex("30 Mar 2036, 04:00")]);
        await Tab.Page.Locator("#end_at").FillAsync("2035-01-01T00:00");
        await Expect(Tab.Page.Locator(".meaning .error")).ToContainTextAsync("Not before");

        await Tab.Page.GetByLabel("Once", new() { Exact = true }).CheckAsync();
        await Tab.Page.Locator("#when").FillAsync("2036-03-30T02:30");
        await Expect(times).ToHaveTextAsync([new Regex("30 Mar 2036, 03:00")]);
        var task = await SaveNewAsync("order");
        Assert.That(TimeOf(task, "next_run_time"), Is.EqualTo(new DateTimeOffset(2036, 3, 30, 1, 0, 0, TimeSpan.Zero)));
    }

    [Test]
    public async Task A_time_without_a_zone_is_moved_in_the_zone_that_the_form_shows()
    {
        var id = await CreateAsync("order", $$""" "type": 2, "format": "{{InTokyo(hour: 8).ToUnixTimeSeconds()}}" """);

        await Tab.GoToAsync($"/tasks/{id}/edit");
        await Expect(Tab.Page.Locator("#when")).ToHaveValueAsync("2090-03-01T07:00");
        await Tab.Page.Locator("#when").FillAsync("2090-03-01T09:00");

        Assert.That(TimeOf(await SaveAsync("order"), "next_run_time"), Is.EqualTo(InTokyo(hour: 10)));
    }

    [Test]
    public async Task A_new_follower_gets_the_zone_of_the_first_task_of_its_chain()
    {
        await CreateAsync("first", $$""" "type": 1, "format": "0 1 29 2 *", "timezone": "{{Tokyo}}" """);
        await CreateAsync("second", """ "type": 1, "format": "@after first", "timezone": "UTC" """);

        await Tab.GoToAsync("/new");
        await Tab.Page.GetByLabel("After another task").CheckAsync();
        await Tab.Page.Locator("#after").FillAsync("second");
        await Expect(Tab.Page.Locator("#chain-zone")).ToContainTextAsync(Tokyo);

        Assert.That((await SaveNewAsync("third")).GetProperty("timezone").GetString(), Is.EqualTo(Tokyo));
    }

    [Test]
    public async Task Another_zone_moves_a_typed_limit_but_not_a_stored_one()
    {
        var id = await CreateAsync("report", """ "type": 1, "format": "@daily", "start_at": "3000000000.123" """);

        await Tab.GoToAsync($"/tasks/{id}/edit");
        await Tab.Page.Locator("#end_at").FillAsync("2090-03-01T08:00");
        await Tab.Page.Locator("#timezone").FillAsync(Tokyo);
        await Expect(Tab.Page.Locator("label:has(#end_at)")).ToContainTextAsync($"In {Tokyo}");

        var task = await SaveAsync("report");
        Assert.That(task.GetProperty("start_at").GetString(), Is.EqualTo("3000000000.123"));
        Assert.That(TimeOf(task, "end_at"), Is.EqualTo(InTokyo(hour: 8)));
    }

    [TestCase(""" "format": "0 1 29 2 *", "misfire": "skip", "overlap": "allow", "deadline": 60 """)]
    [TestCase(""" "format": "0 1 29 2 *", "done_within": 90, "only_latest": true, "misfire": "fire_all" """)]
    [TestCase(""" "format": "0 1 29 2 *", "only_latest": true """)]
    [TestCase(""" "format": "0 1 29 2 *", "done_within": 90, "in_order": true, "needs": ["first"] """)]
    [TestCase(""" "format": "@after first", "timezone": "UTC", "in_order": true """)]
    public async Task Trying_each_answer_and_going_back_changes_nothing(string options)
    {
        await CreateAsync("first", """ "type": 1, "format": "0 1 29 2 *", "done_within": 60, "in_order": true """);
        var id = await CreateAsync("edited", $""" "type": 1, {options} """);
        await Tab.GoToAsync($"/tasks/{id}/edit");
        var stored = await Tab.Page.Locator(".answers label:has(:checked) span").InnerTextAsync();

        foreach (var answer in await Tab.Page.Locator("[name=promise]").AllAsync())
            await answer.CheckAsync();
        await Tab.Page.GetByLabel(stored).CheckAsync();
        await Tab.Page.Locator("#title").FillAsync("New");
        var request = await Tab.Page.RunAndWaitForRequestAsync(
            () => Tab.ClickAsync("Save"),
            static sent => sent.PostData is { } body && body.Contains("if_revision") && !body.Contains("dry_run"));

        var fields = JsonElement.Parse(request.PostData!).EnumerateObject().Select(static field => field.Name);
        Assert.That(fields, Is.EquivalentTo(["task_id", "if_revision", "title"]));
    }

    [Test]
    public async Task Run_now_says_that_a_task_in_order_gives_up_on_it_and_that_is_so()
    {
        var id = await CreateAsync("settle", """
            "type": 1, "format": "0 1 29 2 *", "done_within": 60, "in_order": true,
            "retry": {"max_attempts": 2, "min_backoff": 0.1}
            """);

        await Tab.GoToAsync($"/tasks/{id}");
        await Tab.ClickAndConfirmAsync("Run now", "stops after at most 2 attempts.");

        await Eventually.HoldsAsync(
            async () => (await QueryAsync("settle")).GetProperty("run_count").GetInt32() == 1, () => Server.Output);
        Assert.That(Receiver.Callbacks.ToArray(), Has.Length.EqualTo(2));
    }

    private static DateTimeOffset InTokyo(int hour) => new(2090, 3, 1, hour, 0, 0, TimeSpan.FromHours(9));

    private static DateTimeOffset TimeOf(JsonElement task, string field) =>
        DateTimeOffset.FromUnixTimeSeconds(JsonElement.Parse(task.GetProperty(field).GetString()!).GetInt64());

    [GeneratedRegex(@"/tasks/\d+$")]
    private static partial Regex TaskPage();

    private async Task<string?> CreateAsync(string name, string fields)
    {
        var created = await Server.PostAsync(
            "/xcron/createTask", $$"""{"name": "{{name}}", {{fields}}, "callback": {"url": "{{Receiver.Url}}"} }""");
        return created.GetProperty("data").GetProperty("task_id").GetString();
    }

    private async Task<JsonElement> SaveNewAsync(string name)
    {
        await Tab.Page.Locator("#url").FillAsync(Receiver.Url);
        await Tab.Page.Locator("#name").FillAsync(name);
        return await SaveAsync(name);
    }

    private async Task<JsonElement> SaveAsync(string name)
    {
        await Tab.Page.Locator("main form button.primary").ClickAsync();
        await Expect(Tab.Page).ToHaveURLAsync(TaskPage());
        return await QueryAsync(name);
    }

    private async Task<JsonElement> QueryAsync(string name) =>
        (await Server.GetAsync($"/xcron/queryTask?name={name}")).GetProperty("data");
}
