using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>What a payments team does with the console: long jobs, chains, repetitions and calendars.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class SettlementStoryTests
{
    private DaemonGroup _daemons = null!;
    private DaemonProcess _daemon = null!;
    private CallbackReceiver _receiver = null!;
    private ConsolePage _page = null!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        _daemons = new DaemonGroup();
        _daemon = await _daemons.StartOneAsync();
    }

    [OneTimeTearDown]
    public async Task StopAsync() => await _daemons.DisposeAsync();

    [SetUp]
    public async Task OpenAsync()
    {
        _receiver = await CallbackReceiver.StartAsync();
        _page = await Browser.OpenAsync(_daemon.HttpAddress);
    }

    [TearDown]
    public async Task CloseAsync()
    {
        await _receiver.DisposeAsync();
        if (_page is not null)
            await _page.DisposeAsync();
    }

    [Test]
    public async Task A_long_job_shows_its_progress_and_is_cancelled()
    {
        _receiver.Answer = static _ => HttpStatusCode.Accepted;
        var id = await CreateAsync("archive", "@yearly", ""","async":{"timeout":600},"keep_runs":1""");
        await RunAsync("archive");
        var token = (await _receiver.WaitForAsync(1)).First().Headers["X-Xcron-Report-Token"];
        await _page.GoToAsync($"/tasks/{id}");

        await ReportAsync(token, """ "status":"running","progress":0.29,"message":"merchant <b>7</b>" """);
        await _page.SeesAsync("29%");
        await _page.SeesAsync("merchant <b>7</b>");
        await _page.SeesAsync("Last heartbeat");
        await _page.ClickAndConfirmAsync("Cancel run", "The worker is told to stop");
        await _page.SeesAsync("the worker has not stopped yet");
        var report = await ReportAsync(token, """ "status":"running" """);
        Assert.That(report.GetProperty("data").GetProperty("stop").GetBoolean());
        await _page.ClickAndConfirmAsync("Stop waiting", "may still be working");

        await Expect(_page.Page.Locator(".job")).ToHaveCountAsync(0);
        await Expect(_page.Page.Locator("#runs .status")).ToHaveTextAsync("cancelled");
        _receiver.Answer = static _ => HttpStatusCode.OK;
        await RunAsync("archive");
        await _page.SeesAsync("The task has forgotten older runs");
    }

    [Test]
    public async Task A_failed_step_of_a_chain_is_retried_for_the_same_time_and_the_chain_goes_on()
    {
        _receiver.Answer = static call => call.Path == "/reconcile" ? HttpStatusCode.BadGateway : HttpStatusCode.OK;
        var id = await CreateAsync("settle", "@yearly");
        await CreateAsync("reconcile", "@after settle");
        await CreateFollowerAsync("pay-out", "reconcile");
        await RunAsync("settle");
        await _page.GoToAsync($"/tasks/{id}");
        var steps = _page.Page.Locator(".step .end > span");
        await Expect(steps).ToHaveTextAsync(["succeeded", "failed", "not started"]);
        Assert.That(await _page.FindBarriersAsync(), Is.Empty);

        _receiver.Answer = static _ => HttpStatusCode.OK;
        await _page.ClickAndConfirmAsync("Retry", "Retry a run of reconcile?");

        await Expect(steps).ToHaveTextAsync(["succeeded", "succeeded", "succeeded"]);
        var times = _receiver.Callbacks.Select(static call => call.Headers["X-Xcron-Scheduled-Time"]).ToArray();
        Assert.That(times, Has.Length.EqualTo(4).And.All.EqualTo(times[0]));
    }

    [Test]
    public async Task Failures_with_one_status_and_two_causes_are_retried_apart()
    {
        _receiver.Answer = static _ => HttpStatusCode.InternalServerError;
        _receiver.Text = static call => call.Path == "/invoices" ? "no template" : $"no database {Guid.NewGuid()}";
        foreach (var name in (string[])["ledger", "refunds", "invoices"])
        {
            await CreateAsync(name, "@yearly");
            await RunAsync(name);
        }

        await _page.GoToAsync("/failures");
        await _page.SeesAsync("2 runs of 2 tasks");
        await _page.SeesAsync("no template");
        await _page.ClickAndConfirmAsync("Retry all", "Retry 2 runs?");

        await _page.SeesAsync("Retrying 2 runs");
    }

    [Test]
    public async Task Neither_an_edit_nor_the_curl_line_loses_anything(
        [Values(""" "body":[19.90,{"expect":0}] """, """ "text":" a=1\r\n&b=\u202e' " """)] string body)
    {
        var created = await _daemon.PostAsync(
            "/xcron/createTask",
            $$"""
            {"type":1,"format":"@delay 10s","paused":true,"keep_runs":50,"start_at":"4000000000.123",
             "tags":{" a ":" b "},"async":{"timeout":600,"heartbeat":30},
             "callback":{"url":"{{_receiver.Url}}",{{body}},"expect":{"id":12345678901234567890},
              "ok_status":[302,409]} }
            """);
        var id = IdIn(created);
        var before = await DefinitionOfAsync(id);

        await _page.GoToAsync($"/tasks/{id}/edit");
        await _page.FillAsync("Runs to keep", "60");
        await _page.ClickAsync("Save");

        // The form shows a curl line with the new value too, but that one calls updateTask.
        await _page.SeesAsync("/xcron/createTask");
        var line = await _page.Page.Locator(".code pre").TextContentAsync();
        var request = line!.Split("-d '", 2)[1][..^1].Replace(@"'\''", "'", StringComparison.Ordinal);
        var copy = IdIn(await _daemon.PostAsync("/xcron/createTask", request));

        var expected = before.Replace("\"keep_runs\":50", "\"keep_runs\":60", StringComparison.Ordinal);
        Assert.That(await DefinitionOfAsync(id), Is.EqualTo(expected));
        Assert.That(await DefinitionOfAsync(copy), Is.EqualTo(expected));
    }

    [Test]
    public async Task A_calendar_is_loaded_changed_by_a_click_and_moves_the_runs_of_a_new_task()
    {
        await _page.GoToAsync("/calendars");
        await _page.ClickAsync("New calendar");
        await _page.FillAsync("Name", "cn");
        await _page.Page.GetByLabel("Load days from files").SetInputFilesAsync(FileOf("open.csv", "\n2097-10-03,1"));
        await Expect(_page.Page.Locator("dialog button[value=yes]")).ToBeDisabledAsync();
        await _page.Page.Locator("dialog").GetByText("Cancel").ClickAsync();
        await _page.Page.GetByLabel("Load days from files").SetInputFilesAsync(
        [
            FileOf("2097.json", """{"year":2097,"days":[{"date":"2097-10-01","isOffDay":true}]}"""),
            FileOf("ours.txt", "2097-10-02\r\n2097-10-05,National Day,on # a Saturday\r\n"),
        ]);
        await _page.Page.GetByTitle("2097-10-03: working day").ClickAsync();
        await _page.ClickAsync("Save");
        await _page.SeesAsync("Ends on 31 Dec 2097");

        await _page.ClickAsync("New task");
        _page.ExpectedError = "400"; // the preview refuses this expression, and has its readings
        await _page.FillAsync("Schedule", "0 0 9 ? 10 3 2097");
        await _page.Page.GetByText("Quartz, xxl-job").ClickAsync();
        await _page.Page.Locator("#calendar").SelectOptionAsync("cn");
        await _page.SeesAsync("Tue 1 Oct skipped");
        await _page.Page.Locator("#day_off").SelectOptionAsync("next");
        await _page.SeesAsync("Tue 1 Oct → Fri 4 Oct");
        await _page.FillAsync("URL to call", _receiver.Url);
        await _page.Page.Locator("#name").FillAsync("salary");
        await _page.ClickAsync("Create task");
        await _page.ClickAsync("cn");

        await _page.SeesAsync("Used by");
        await _page.SeesAsync("salary");
        var calendar = (await _daemon.GetAsync("/xcron/listCalendars")).GetProperty("data").GetProperty("calendars")[0];
        Assert.That(calendar.GetProperty("on").GetRawText(), Is.EqualTo("""["2097-10-05"]"""));

        await _page.Page.GetByLabel("Load days from files").SetInputFilesAsync(FileOf("more.txt", "2097-10-04"));
        await _page.ClickAsync("Save");
        await Expect(_page.Page.Locator("dialog")).ToContainTextAsync("salaryMoves Fri, 4 Oct 2097");
        await Expect(_page.Page.Locator("dialog")).ToContainTextAsync("→ Sat, 5 Oct 2097");
        Assert.That(await _page.FindBarriersAsync(), Is.Empty);
        await _page.ConfirmAsync("This changes the runs of 1 task.");
        await Expect(_page.Button("Discard")).ToHaveCountAsync(0);
        Assert.That(await _page.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task A_list_gives_a_calendar_its_end_and_trading_days_are_refused()
    {
        var weekdays = from day in Enumerable.Range(1, 31) where day % 7 < 5 select $"2097-10-{day}";
        var (files, end) = (_page.Page.GetByLabel("Load days from files"), _page.Page.GetByLabel("Known through"));
        await _page.GoToAsync("/calendars");
        await _page.ClickAsync("New calendar");

        await files.SetInputFilesAsync(FileOf("open.txt", string.Join('\n', weekdays)));
        await _page.SeesAsync("If they are trading or working days");
        await _page.Page.Locator("dialog").GetByText("Cancel").ClickAsync();
        await files.SetInputFilesAsync(FileOf("year.csv", "Date,Name\r\n2097-12-25,Christmas Day"));
        await _page.ConfirmAsync("Christmas Day");
        await Expect(end).ToHaveValueAsync("2097-12-31");
        await files.SetInputFilesAsync(FileOf("single.txt", "2098-12-24"));
        await _page.SeesAsync("the files have no holidays between that and 2098-12-24");
        await _page.Page.Locator("dialog").GetByText("Cancel").ClickAsync();
        await files.SetInputFilesAsync(FileOf("next.txt", "2098-01-01"));
        await Expect(end).ToHaveValueAsync("2098-01-01");
    }

    private static FilePayload FileOf(string name, string text) =>
        new() { Name = name, MimeType = "text/plain", Buffer = System.Text.Encoding.UTF8.GetBytes(text) };

    private static string IdIn(JsonElement answer) => answer.GetProperty("data").GetProperty("task_id").GetString()!;

    private async Task<string> CreateAsync(string name, string format, string options = "") =>
        IdIn(await _daemon.PostAsync(
            "/xcron/createTask",
            $$"""
            {"type":1,"format":"{{format}}","name":"{{name}}","callback":{"url":"{{_receiver.Url}}/{{name}}"},
             "retry":{"max_attempts":1}{{options}} }
            """));

    /// <summary>Creates a follower with the form.</summary>
    private async Task CreateFollowerAsync(string name, string predecessor)
    {
        await _page.GoToAsync("/new");
        await _page.Page.GetByLabel("After another task").CheckAsync();
        await _page.FillAsync("Name of the task before it", predecessor);
        await _page.FillAsync("URL to call", $"{_receiver.Url}/{name}");
        await _page.Page.Locator("#name").FillAsync(name);
        await _page.ClickAsync("Create task");
        await _page.SeesAsync($"After each run of {predecessor} that succeeds");
    }

    private Task<JsonElement> RunAsync(string name) => _daemon.PostAsync("/xcron/runTask", $$"""{"name":"{{name}}"}""");

    private Task<JsonElement> ReportAsync(string token, string fields) =>
        _daemon.PostAsync("/xcron/reportRun", $$"""{"token":"{{token}}",{{fields}} }""");

    private async Task<string> DefinitionOfAsync(string id)
    {
        var task = JsonObject.Create((await _daemon.GetAsync($"/xcron/queryTask?task_id={id}")).GetProperty("data"))!;
        task.Remove("task_id");
        task.Remove("create_time");
        task.Remove("pause_time");
        task.Remove("revision");
        return task.ToJsonString();
    }
}
