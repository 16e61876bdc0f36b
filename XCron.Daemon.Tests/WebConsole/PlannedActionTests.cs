using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>An action happens once, to the tasks that were shown, and keeps what others did meanwhile.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class PlannedActionTests() : StoryFixture(HttpStatusCode.InternalServerError)
{
    private const string Tenant = """ "tags": {"tenant": "4"} """;

    private ILocator Dialog => Tab.Page.Locator("dialog");

    [Test]
    public async Task All_that_match_a_tag_are_paused_with_one_call_and_a_resume_keeps_the_pause_of_another()
    {
        await CreateAsync("job", 70, "@yearly", Tenant);
        await CreateAsync("order", 300, "+1d", Tenant);
        await CreateAsync("other", 1, "@yearly", """ "tags": {"tenant": "42"} """);
        await Server.PostAsync("/xcron/pauseTask", """{"name": "job/3", "note": "do not resume"}""");
        var writes = 0;
        Tab.Page.Request += (_, request) => writes += request.PostData?.Contains("dry_run") == false ? 1 : 0;

        await SelectAllAsync("/tasks?tag=tenant:4");
        await Tab.ClickAndConfirmAsync("Pause", "Pause 369 tasks?");
        await Tab.SeesAsync("Paused 369 tasks");
        Assert.That((await CountAsync("state=paused"), writes), Is.EqualTo((370, 1)));

        await Server.PostAsync("/xcron/pauseTask", """{"name": "other/0"}""");
        await SelectAllAsync("/tasks?q=tenant:4%20", hasFamilies: false);
        await Tab.ClickAsync("Resume");
        await Expect(Dialog.GetByLabel("do not resume")).Not.ToBeCheckedAsync();
        await Tab.ConfirmAsync("Resume 369 tasks?");
        await Tab.SeesAsync("Resumed 369 tasks");
        Assert.That(await NamesAsync("state=paused"), Is.EquivalentTo(["job/3", "other/0"]));
    }

    [Test]
    public async Task Thousands_of_tasks_are_deleted_except_those_that_came_after_the_question()
    {
        foreach (var family in (string[])["a", "b", "c"])
            await CreateAsync(family, 700, "+1d");
        await CreateAsync("job", 1, "@yearly");

        await SelectAllAsync("/tasks");
        await Tab.ClickAsync("Delete");
        await Dialog.WaitForAsync();
        await CreateAsync("late", 1, "+1d");
        await Tab.ConfirmAsync("Delete 2,101 tasks?");

        await Tab.SeesAsync("Deleted 2,101 tasks");
        Assert.That(await NamesAsync(""), Is.EqualTo(["late/0"]));
    }

    [Test]
    public async Task Orders_that_go_into_the_row_of_their_family_do_not_stay_selected()
    {
        await CreateAsync("order", 10, "+1d");
        await Tab.GoToAsync("/tasks");
        await Tab.Page.Locator("#tasks thead input").CheckAsync();
        await Tab.Page.Locator(".selection").WaitForAsync();

        await CreateAsync("order", 50, "+1d", first: 10);

        await Tab.Page.Locator("#families").WaitForAsync();
        await Expect(Tab.Page.Locator(".selection")).ToHaveCountAsync(0);
    }

    [Test]
    public async Task A_delete_names_its_tasks_and_a_new_search_ends_the_selection()
    {
        await CreateAsync("job", 4, "@yearly");
        await Tab.GoToAsync("/tasks");
        await Tab.Page.Locator("#tasks thead input").CheckAsync();

        await Tab.ClickAsync("Delete");
        await Expect(Dialog.Locator("li")).ToHaveCountAsync(4);
        await Tab.Page.Keyboard.PressAsync("Escape");
        await Tab.Page.Locator("#search").FillAsync("job/1");

        await Expect(Tab.Page.Locator(".selection")).ToHaveCountAsync(0);
    }

    [TestCase("/")]
    [TestCase("/failures")]
    public async Task A_double_click_on_Retry_all_asks_once_and_sends_only_the_runs_that_it_has_counted(string page)
    {
        const string Once = """ "retry": {"max_attempts": 1} """;
        await CreateAsync("order", 14, "+1s", Once);
        await WaitForFailuresAsync(14);
        await Tab.GoToAsync(page);
        await SlowDownAsync("changeTasks");

        await Tab.Button("Retry all").DblClickAsync();
        await Dialog.WaitForAsync();
        await CreateAsync("order", 18, "+1s", Once, first: 14);
        await WaitForFailuresAsync(32);
        await Expect(Dialog).ToHaveCountAsync(1);
        await Tab.ConfirmAsync("Retry 14 runs?");

        await Tab.SeesAsync("Retrying 14");
        await Receiver.WaitForAsync(32 + 14);
        await WaitForFailuresAsync(32);
        Assert.That(Receiver.Callbacks, Has.Count.EqualTo(32 + 14));
    }

    [Test]
    public async Task On_a_slow_network_each_button_and_its_yes_write_once_despite_a_double_click()
    {
        const string Once = """ "retry": {"max_attempts": 1} """;
        await CreateAsync("job", 2, "@yearly", Once);
        await CreateAsync("order", 3, "+1s", Once);
        await WaitForFailuresAsync(3);
        var writes = new ConcurrentQueue<string>();
        Tab.Page.Request += (_, request) =>
        {
            if (request.PostData?.Contains("dry_run") == false)
                writes.Enqueue(request.Url.Split('/')[^1]);
        };
        foreach (var call in (string[])["runTask", "retryRun", "dismissRun", "changeTasks", "pauseTask", "resumeTask"])
            await SlowDownAsync(call);

        await Tab.GoToAsync("/tasks/job/0");
        await Tab.Page.Locator("main .menu summary").ClickAsync();
        await TwiceAsync("Run now", "Started job/0");
        await TwiceAsync("Retry", "Started job/0");
        await Receiver.WaitForAsync(5);
        await TwiceAsync("Dismiss", "Dismissed 1");
        await TwiceAsync("Pause", "Paused job/0", asks: false);
        await TwiceAsync("Resume", "Resumed job/0", asks: false);
        await Tab.GoToAsync("/");
        await TwiceAsync("Dismiss all", "Dismissed 3 runs");
        foreach (var (button, result) in ((string, string)[])[("Pause", "Paused 2"), ("Delete", "Deleted 2")])
        {
            await Tab.GoToAsync("/tasks?type=1");
            await Tab.Page.Locator("#tasks thead input").CheckAsync();
            await TwiceAsync(button, result, asks: button == "Delete");
        }

        Assert.That(
            string.Join(' ', writes),
            Is.EqualTo("runTask retryRun dismissRun pauseTask resumeTask changeTasks changeTasks changeTasks"));

        async Task TwiceAsync(string button, string result, bool asks = true)
        {
            await Tab.Button(button).DblClickAsync();
            if (asks)
                await Dialog.Locator("button[value=yes]").DblClickAsync();
            await Tab.Page.Mouse.MoveAsync(0, 0);
            await Tab.SeesAsync(result);
        }
    }

    [Test]
    public async Task A_long_action_shows_its_progress_until_its_result_comes()
    {
        await CreateAsync("job", 2, "@yearly");
        var (id, mayEnd) = ("", new TaskCompletionSource());
        await Tab.Page.RouteAsync("**/xcron/changeTasks", async route =>
        {
            if (!route.Request.PostData!.Contains("dry_run"))
            {
                id = route.Request.Headers["progress-id"];
                await mayEnd.Task;
            }

            await route.ContinueAsync();
        });
        await Tab.Page.RouteAsync("**/xcron/queryProgress?*", route => route.Request.Url.EndsWith($"id={id}")
            ? route.FulfillAsync(new() { Body = """{"code":0,"data":{"tasks":1}}""" })
            : route.ContinueAsync());
        await Tab.GoToAsync("/tasks?type=1");
        await Tab.Page.Locator("#tasks thead input").CheckAsync();

        await Tab.Button("Pause").ClickAsync();
        await Tab.SeesAsync("1 of 2 tasks.");
        mayEnd.SetResult();

        await Tab.SeesAsync("Paused 2");
        Assert.That(await Tab.Page.Locator(".notices").InnerTextAsync(), Does.Not.Contain("1 of 2"));
    }

    [Test]
    public async Task A_double_click_on_Pause_does_not_press_Resume()
    {
        await CreateAsync("job", 1, "@yearly");
        await Tab.GoToAsync("/tasks/job/0");

        await Tab.ClickAsync("Pause");
        await Expect(Tab.Button("Resume")).ToBeEnabledAsync();
        await Tab.Button("Resume").DispatchEventAsync("click", new { detail = 2 });
        await Tab.ClickAsync("Edit");

        Assert.That(await CountAsync("state=paused"), Is.EqualTo(1));
    }

    [Test]
    public async Task A_form_creates_one_task_despite_a_double_click_and_a_lost_response()
    {
        Tab.ExpectedError = "ERR_FAILED";
        var calls = 0;
        await Tab.GoToAsync("/new");
        await Tab.Page.Locator("#url").FillAsync($"{Receiver.Url}/settle");
        await Tab.Page.RouteAsync("**/xcron/createTask", async route =>
        {
            var response = await route.FetchAsync();
            var isReal = !route.Request.PostData!.Contains("dry_run", StringComparison.Ordinal);
            await (isReal && Interlocked.Increment(ref calls) == 1
                ? route.AbortAsync()
                : route.FulfillAsync(new() { Response = response }));
        });

        await Tab.Button("Create task").DblClickAsync();
        await Tab.SeesAsync("The node did not respond");
        await Tab.ClickAsync("Create task");
        await Tab.Page.Locator("#summary").WaitForAsync();

        Assert.That(await NamesAsync(""), Has.Length.EqualTo(1).And.All.StartWith("settle-"));
        Assert.That(calls, Is.EqualTo(2));
    }

    [Test]
    public async Task A_form_that_was_left_open_keeps_a_secret_that_has_changed_since()
    {
        Tab.ExpectedError = "409";
        await CreateAsync("job", 1, "@yearly");
        await SetKeyAsync("old");
        await Tab.GoToAsync("/tasks/job/0");
        await Tab.ClickAsync("Edit");
        await Tab.Page.Locator("#headers").FillAsync("X-Key: old\nX-Shop: 7");
        await SetKeyAsync("new");

        await Tab.ClickAsync("Save");
        await Tab.SeesAsync("The task has changed since you opened it: Headers");
        await Tab.ClickAsync("Save");
        await Tab.Page.Locator("#summary").WaitForAsync();

        var headers = (await DataAsync("queryTask?name=job/0")).GetProperty("callback").GetProperty("headers");
        Assert.That(headers.ToString(), Is.EqualTo("""{"X-Key":"new","X-Shop":"7"}"""));

        Task SetKeyAsync(string key) => Server.PostAsync(
            "/xcron/updateTask", $$"""{"name": "job/0", "callback": {"headers": {"X-Key": "{{key}}"} } }""");
    }

    [Test]
    public async Task A_form_names_a_second_run_today_before_it_saves()
    {
        var (id, _) = await TodaysRun.CreateAsync("daily", Receiver.Url, (call, body) =>
            body is null ? Server.GetAsync($"/xcron/{call}") : Server.PostAsync($"/xcron/{call}", body));
        await Tab.GoToAsync($"/tasks/{id}/edit");
        await Tab.Page.Locator("#format").FillAsync(TodaysRun.Evening);

        await Tab.ClickAsync("Save");
        await Expect(Dialog).ToContainTextAsync("runs a second time");
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
        await Dialog.GetByText("Cancel").ClickAsync();
        Assert.That($"{await DataAsync("queryTask?name=daily")}", Does.Not.Contain(TodaysRun.Evening));
        await Tab.ClickAndConfirmAsync("Save", "runs a second time");
        await Tab.Page.Locator("#summary").WaitForAsync();

        Assert.That($"{await DataAsync("queryTask?name=daily")}", Does.Contain(TodaysRun.Evening));
    }

    [Test]
    public async Task A_calendar_keeps_a_holiday_that_somebody_adds_before_it_is_saved([Values] bool isAtLastMoment)
    {
        Tab.ExpectedError = isAtLastMoment ? "409" : null;
        await SetHolidayAsync("2097-01-01");
        await CreateAsync("job", 1, "@daily", """ "calendar": "cn" """);
        await Tab.GoToAsync("/calendars");
        await Tab.Page.GetByLabel("Load days from files").SetInputFilesAsync(
            new FilePayload { Name = "ours.txt", MimeType = "text/plain", Buffer = "2097-10-03"u8.ToArray() });
        await Tab.ClickAsync("Save");
        await Dialog.WaitForAsync();

        var writes = 0;
        await Tab.Page.RouteAsync("**/xcron/apply", async route =>
        {
            if (isAtLastMoment && !route.Request.PostData!.Contains("dry_run") && ++writes == 1)
                await SetHolidayAsync("2097-10-02");
            await route.ContinueAsync();
        });
        if (!isAtLastMoment)
            await SetHolidayAsync("2097-10-02");
        await Tab.ConfirmAsync("Change the calendar cn?");
        await Tab.SeesAsync("Somebody has changed this calendar");
        await Tab.ClickAndConfirmAsync("Save", "Change the calendar cn?");
        await Tab.SeesAsync("Saved cn");

        var calendar = (await DataAsync("listCalendars")).GetProperty("calendars")[0];
        Assert.That($"{calendar.GetProperty("off")}", Is.EqualTo("""["2097-10-02","2097-10-03"]"""));
    }

    [Test]
    public async Task A_calendar_that_gets_a_holiday_while_the_question_is_open_is_not_deleted()
    {
        await SetHolidayAsync("2097-01-01");
        await Tab.GoToAsync("/calendars");
        await Tab.ClickAsync("Delete");
        await Dialog.WaitForAsync();

        await SetHolidayAsync("2097-10-02");
        await Tab.ConfirmAsync("This deletes its days");
        await Tab.SeesAsync("so it was not deleted");
        Assert.That($"{await DataAsync("listCalendars")}", Does.Contain("2097-10-02"));
        await Tab.ClickAndConfirmAsync("Delete", "This deletes its days");
        await Tab.SeesAsync("No calendars yet");
    }

    [Test]
    public async Task A_new_queue_does_not_replace_one_that_exists_and_typed_work_is_left_only_after_a_question()
    {
        await Server.PostAsync("/xcron/setQueue", """{"name": "bank", "max_concurrent": 2}""");
        await Tab.GoToAsync("/tasks");
        await Tab.ClickAsync("Queues");
        await Tab.ClickAsync("New queue");
        await Tab.Page.Locator("#queue_name").FillAsync("bank");

        await Tab.ClickAsync("Save");
        await Tab.SeesAsync("exists already");
        await Tab.Page.EvaluateAsync("history.back()");
        await Dialog.GetByText("Cancel").ClickAsync();

        // This polls. WaitForURLAsync can miss an address that changes just as it begins to wait.
        await Tab.Page.WaitForFunctionAsync("location.pathname.endsWith('/queues')");
        await Expect(Tab.Page.Locator("#queue_name")).ToHaveValueAsync("bank");
        await Tab.Page.Locator("#main").FocusAsync();
        await Tab.Page.Keyboard.PressAsync("n");
        await Tab.ConfirmAsync("Leave without saving?");
        await Tab.Page.WaitForFunctionAsync("location.pathname.endsWith('/new')");

        Assert.That((await DataAsync("listQueues")).ToString(), Does.Contain("\"max_concurrent\":2"));
    }

    [Test]
    public async Task A_paused_order_shows_its_time_and_its_form_has_it_without_the_jitter()
    {
        await CreateAsync("order", 1, "2040-05-06T08:00:00+08:00", """ "jitter": "1h", "paused": true """);

        await Tab.GoToAsync("/tasks/order/0");
        await Expect(Tab.Page.Locator("#summary")).ToContainTextAsync("6 May 2040, 08:00");
        await Tab.ClickAsync("Edit");

        await Expect(Tab.Page.Locator("#when")).ToHaveValueAsync("2040-05-06T08:00");
    }

    [Test]
    public async Task The_page_Runs_leads_to_the_retrying_runs_that_it_does_not_list()
    {
        await CreateAsync("order", 30, "+1s", """ "retry": {"min_backoff": 600, "max_backoff": 600} """);
        await Receiver.WaitForAsync(30);
        await Tab.GoToAsync("/runs");

        await Tab.Page.Locator("#cut").GetByText("retrying").ClickAsync();

        await Expect(Tab.Page.Locator("#all-runs tbody tr")).ToHaveCountAsync(30);
        await Expect(Tab.Page.GetByLabel("Status", new() { Exact = true })).ToHaveValueAsync("retrying");
    }

    private async Task SelectAllAsync(string page, bool hasFamilies = true)
    {
        await Tab.GoToAsync(page);

        // The page shows single orders until it has counted their families.
        await Tab.Page.Locator(hasFamilies ? "#families" : "#tasks").WaitForAsync();
        await Expect(Tab.Page.Locator(".slow-answer")).ToHaveCountAsync(0);
        await Tab.Page.Locator("#tasks thead input").CheckAsync();
        await Tab.ClickAsync("Select all that match");
    }

    private async Task SetHolidayAsync(string date) =>
        await Server.PostAsync("/xcron/setCalendar", $$"""{"name": "cn", "off": ["{{date}}"]}""");

    private async Task SlowDownAsync(string call) => await Tab.Page.RouteAsync($"**/xcron/{call}", async route =>
    {
        await Task.Delay(TimeSpan.FromMilliseconds(300), TimeProvider.System);
        await route.ContinueAsync();
    });

    private async Task CreateAsync(string family, int count, string format, string options = "", int first = 0)
    {
        var more = options.Length == 0 ? "" : $", {options}";
        var tasks = Enumerable.Range(first, count).Select(number => $$"""
            {"name": "{{family}}/{{number}}", "format": "{{format}}", "callback": {"url": "{{Receiver.Url}}"}{{more}} }
            """);
        var answer = await Server.PostAsync("/xcron/createTasks", $$"""{"tasks": [{{string.Join(',', tasks)}}]}""");
        Assert.That(answer.ToString(), Does.Not.Contain("message"));
    }

    private Task WaitForFailuresAsync(int count) =>
        Eventually.HoldsAsync(async () => await CountAsync("state=failed") == count, () => $"not {count} failures");

    private async Task<JsonElement> DataAsync(string call) =>
        (await Server.GetAsync($"/xcron/{call}")).GetProperty("data");

    private async Task<string[]> NamesAsync(string filter) =>
    [
        .. from task in (await DataAsync($"listTasks?limit=1000&{filter}")).GetProperty("tasks").EnumerateArray()
           select task.GetProperty("name").ToString(),
    ];

    private async Task<int> CountAsync(string filter) => (await NamesAsync(filter)).Length;
}
