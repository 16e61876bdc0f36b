using System.Net;
using System.Text;
using System.Text.Json;
using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>The console acts on what it shows, shows what the server knows, and keeps what was typed.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class WhatIsShownTests() : StoryFixture(HttpStatusCode.InternalServerError)
{
    private ILocator Main => Tab.Page.Locator("main");

    private ILocator Dialog => Tab.Page.Locator("dialog");

    private ILocator Rows => Tab.Page.Locator("#tasks tbody tr");

    [Test]
    public async Task A_typed_tag_is_always_exact()
    {
        foreach (var (tenant, team) in ((int, string)[])[(4, "pay"), (4, "shop"), (40, "pay"), (50, "pay")])
            await CreateAsync($"{team}{tenant}", $$""" "tags": {"tenant": "{{tenant}}", "team": "{{team}}"} """);
        await Tab.GoToAsync("/tasks");

        (string, int)[] searches =
            [("tenant:4", 2), ("Tenant:4", 0), ("tenant: 4", 2), ("tenant:5", 0), ("tenant:4 team:pay", 1)];
        foreach (var (typed, count) in searches)
        {
            await Tab.Page.Locator("#search").FillAsync(typed);
            await Expect(Rows).ToHaveCountAsync(count);
        }

        await Tab.Page.Locator("#search").FillAsync("tenant:4");
        await Expect(Rows).ToHaveCountAsync(2);
        await Rows.GetByText("team:pay").ClickAsync();
        await Expect(Tab.Page.Locator(".chip")).ToHaveTextAsync(["Tag team:pay ×", "Tag tenant:4 ×"]);
        await Expect(Rows.Locator("a.name")).ToHaveTextAsync(["pay4"]);
        await Tab.Page.Locator("#search").FillAsync("tenant:5");
        await Tab.ClickAsync("Search for this as text");
        await Expect(Rows.Locator("a.name")).ToHaveTextAsync(["pay50"]);
    }

    [Test]
    public async Task One_row_can_be_taken_out_of_all_that_match()
    {
        for (var i = 0; i < 100; i++)
            await CreateAsync($"job/{i}", """ "tags": {"team": "pay"} """);
        await CreateAsync("other");
        await Tab.GoToAsync("/tasks?q=team:pay");

        await Tab.Page.GetByLabel("Select job/0", new() { Exact = true }).ClickAsync();
        await Tab.ClickAsync("Select all that match");
        await Tab.Page.GetByLabel("Select job/7", new() { Exact = true }).ClickAsync();
        await Tab.ClickAndConfirmAsync("Pause", "99 tasks");

        await Tab.SeesAsync("Paused 99 tasks");
        var running = DataOf(await Server.GetAsync("/xcron/listTasks?state=scheduled"), "tasks").EnumerateArray();
        Assert.That(running.Select(static task => $"{task.GetProperty("name")}"), Is.EqualTo(["job/7", "other"]));
    }

    [Test]
    public async Task Changes_are_found_by_any_words_of_their_name_and_note()
    {
        await CreateAsync("pay/settle");
        await CreateAsync("shop/sync");
        await Server.PostAsync("/xcron/pauseTask", """{"name": "pay/settle", "note": "The bank is migrating"}""");
        await Tab.GoToAsync("/changes");
        var search = Tab.Page.Locator("main input");

        await search.FillAsync("settle");
        await Expect(Tab.Page.Locator("#journal > li")).ToHaveCountAsync(2);
        await search.FillAsync("settle the bank");
        await Expect(Tab.Page.Locator("#journal > li")).ToHaveCountAsync(1);
    }

    [Test]
    public async Task Orders_that_will_not_run_say_why()
    {
        await Server.PostAsync("/xcron/setQueue", """{"name": "bank", "paused": true}""");
        await CreateAsync("order/1/cancel", format: "+1h");
        await CreateAsync("order/2/cancel", """ "paused": true """, "+2h");
        var held = await CreateAsync("order/3/cancel", """ "queue": "bank" """, "+3h");

        await Tab.GoToAsync("/calendar");
        await Expect(Tab.Page.Locator("#upcoming li")).ToHaveCountAsync(3);
        await Expect(Tab.Page.Locator("#upcoming li .status")).ToHaveTextAsync(["paused", "its queue is paused"]);

        await Tab.GoToAsync($"/tasks/{held}");
        await Tab.SeesAsync("Its queue bank is paused");
        await Tab.ClickAsync("Resume the queue");
        await Expect(Main).Not.ToContainTextAsync("is paused");
    }

    [Test]
    public async Task Run_now_sends_a_paused_order_once()
    {
        Receiver.Answer = static _ => HttpStatusCode.OK;
        await Tab.GoToAsync($"/tasks/{await CreateAsync("order/1/cancel", """ "paused": true """, "+2h")}");

        await Tab.ClickAndConfirmAsync("Run now", "This also resumes it");

        await Expect(Tab.Page.Locator("#summary")).ToContainTextAsync("succeeded");
        Assert.That(Receiver.Callbacks, Has.Count.EqualTo(1));
    }

    [Test]
    public async Task The_run_of_a_removed_order_has_its_failed_attempts()
    {
        Tab.ExpectedError = "404";
        var id = await CreateAsync("order/1", """ "retry": {"max_attempts": 3, "min_backoff": 0.1} """, "+0s");
        await Eventually.HoldsAsync(
            async () => $"{DataOf(await Server.GetAsync($"/xcron/queryTask?task_id={id}"), "state")}" == "failed",
            () => Server.Output);
        await Server.PostAsync("/xcron/deleteTask", $$"""{"task_id": "{{id}}"}""");

        await Tab.GoToAsync($"/runs/{Receiver.Callbacks.First().RunId}");

        await Expect(Main).ToContainTextAsync("Attempts 1–3");
        await Expect(Main).Not.ToContainTextAsync("other attempts");
    }

    [Test]
    public async Task A_dismissal_on_Failures_says_what_becomes_of_the_next_step()
    {
        await CreateAsync("pay/settle", """ "retry": {"max_attempts": 1} """);
        await CreateAsync("pay/report", format: "@after pay/settle");
        await Server.PostAsync("/xcron/runTask", """{"name": "pay/settle"}""");
        await Tab.GoToAsync("/failures");

        await Tab.Page.Locator("#failures").GetByText("Dismiss").ClickAsync();

        await Expect(Dialog).ToContainTextAsync("The work was done by hand. Start the next steps.");
        await Tab.ConfirmAsync("The next steps will never run for this time.");
        await Tab.SeesAsync("Dismissed 1 in this step.");
    }

    [Test]
    public async Task A_column_leads_to_all_its_runs_and_details_are_exact()
    {
        var due = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() + 60;
        for (var i = 0; i < 67; i++)
            await CreateAsync($"order/{i}", format: $"{due}");
        await Tab.GoToAsync("/");
        await Expect(Tab.Page.Locator("#axis rect.due").First).ToBeVisibleAsync();
        await Tab.Page.Locator("#axis").FocusAsync();
        for (var i = 0; i < 9 && !(await Tab.Page.GetAttributeAsync("#axis", "aria-valuetext"))!.Contains("67"); i++)
        {
            var before = await Tab.Page.GetAttributeAsync("#axis", "aria-valuetext");
            await Tab.Page.Keyboard.PressAsync("ArrowRight");
            await Expect(Tab.Page.Locator("#axis")).Not.ToHaveAttributeAsync("aria-valuetext", before!);
        }

        await Tab.ClickAsync("Show more");
        await Expect(Tab.Page.Locator(".chosen-runs li")).ToHaveCountAsync(67);

        var task = await Server.PostAsync("/xcron/createTask", $$$"""
            {"format": "@daily", "start_at": "+1d", "end_at": "+9d", "max_runs": 4,
             "callback": {"url": "{{{Receiver.Url}}}", "timeout": 110}}
            """);
        await Tab.GoToAsync($"/tasks/{DataOf(task, "task_id")}");
        foreach (var fact in (string[])["Not before", "Not after", "Number of runs4", "Timeout1 min 50 s"])
            await Expect(Tab.Page.Locator("aside dl")).ToContainTextAsync(fact);
    }

    [Test]
    public async Task The_form_keeps_what_was_typed_and_says_what_it_has_done()
    {
        var id = await CreateAsync("job");
        await Tab.GoToAsync($"/tasks/{id}/edit");
        await Tab.ClickAsync("Save");
        await Tab.SeesAsync("Nothing was changed.");

        await Tab.ClickAsync("New task");
        await Tab.FillAsync("URL to call", Receiver.Url);
        await Tab.ClickAndConfirmAsync("Send once as a test", "Send a test?");
        await Expect(Tab.Page.Locator("#tried")).ToContainTextAsync("500");
        await Tab.Page.Locator("#body").FillAsync("a=1&b=2");
        await Expect(Tab.Page.Locator("#tried")).ToBeEmptyAsync();
        await Tab.Page.Locator(".body").GetByText("Text", new() { Exact = true }).ClickAsync();
        await Expect(Tab.Page.Locator("#text")).ToHaveValueAsync("a=1&b=2");

        await Tab.Page.Locator("#headers").FillAsync("X-Shop: 1\nX-Shop: 2");
        await Tab.ClickAsync("Create task");
        await Expect(Tab.Page.Locator("#headers-error")).ToContainTextAsync("“X-Shop” is there twice");

        foreach (var _ in (int[])[1, 2])
        {
            await Tab.GoToAsync($"/new?from={id}");
            await Tab.Page.Locator("#name").FillAsync("copy");
            await Tab.ClickAsync("Create task");
            await Expect(Tab.Page.Locator("h1")).ToHaveTextAsync("copy");
        }

        await Tab.SeesAsync("This task exists already");
    }

    [Test]
    public async Task Saving_a_deleted_queue_does_not_create_it_again()
    {
        await Server.PostAsync("/xcron/setQueue", """{"name": "bank"}""");
        await Tab.GoToAsync("/queues");
        await Tab.ClickAsync("Edit");
        await Tab.Page.Locator("#max_concurrent").FillAsync("3");
        await Server.PostAsync("/xcron/deleteQueue", """{"name": "bank"}""");

        await Tab.ClickAsync("Save");

        await Tab.SeesAsync("The queue bank was deleted meanwhile");
        Assert.That($"{await Server.GetAsync("/xcron/listQueues")}", Does.Not.Contain("bank"));
    }

    [Test]
    public async Task An_address_opens_what_it_names_or_says_that_there_is_none()
    {
        Tab.ExpectedError = "40[04]";
        var id = await CreateAsync("1001");
        await Server.PostAsync("/xcron/setCalendar", """{"name": "cn"}""");

        await Tab.GoToAsync("/tasks/1001");
        await Expect(Tab.Page).ToHaveURLAsync($"/tasks/{id}");
        await Tab.GoToAsync("/calendars?name=nosuch");
        await Tab.SeesAsync("There is no calendar nosuch.");
        await Tab.GoToAsync("/runs/%E0");
        await Expect(Tab.Page.Locator("h1")).ToHaveTextAsync("%E0");
    }

    [Test]
    public async Task Holidays_are_read_as_by_the_command_line()
    {
        Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
        const string Feed = "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\nDTSTART;VALUE=DATE:20970101\r\nSUMMARY:New Year\r\n"
            + "END:VEVENT\r\nEND:VCALENDAR\r\n";
        const string Kinds = "Date,Holiday,Type\n2097-05-01,Labour Day,public\n2097-05-02,Fair,optional\n"
            + "2097-12-25,Christmas,public\n2097-12-27,Market,optional\n";
        await Tab.GoToAsync("/calendars");
        await Tab.ClickAsync("New calendar");
        await Tab.FillAsync("Name", "office");

        await LoadAsync("feed.ics", Encoding.UTF8.GetBytes(Feed));
        await Expect(Dialog).ToContainTextAsync("New Year");
        await Tab.ConfirmAsync("Add these days?");

        await LoadAsync("kinds.csv", Encoding.UTF8.GetBytes(Kinds));
        await Expect(Dialog.Locator("button[value=yes]")).ToBeDisabledAsync();
        await Dialog.GetByLabel("Labour Day").SelectOptionAsync("off");
        await Dialog.GetByLabel("Fair").SelectOptionAsync("skip");
        await Expect(Dialog.Locator("button[value=yes]")).ToBeEnabledAsync();
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
        await Tab.ConfirmAsync("Add these days?");

        await LoadAsync("cn.txt", Encoding.GetEncoding("gbk").GetBytes("2097-10-01~2097-10-03 国庆节\n2097-10-05 班"));
        await Expect(Dialog).ToContainTextAsync("name it with “Encoding”");
        await Dialog.GetByLabel("Encoding").SelectOptionAsync("gbk");
        await Tab.ConfirmAsync("国庆节");
        await Tab.ClickAsync("Save");

        await Tab.SeesAsync("Saved office");
        var calendar = DataOf(await Server.GetAsync("/xcron/listCalendars"), "calendars")[0];
        Assert.That(
            $"{calendar.GetProperty("off")} {calendar.GetProperty("on")}".Replace("2097-", "").Replace("\"", ""),
            Is.EqualTo("[01-01,05-01,10-01,10-02,10-03,12-25] [10-05]"));

        Task LoadAsync(string name, byte[] content) => Tab.Page.GetByLabel("Load days from files")
            .SetInputFilesAsync(new FilePayload { Name = name, MimeType = "text/plain", Buffer = content });
    }

    private static JsonElement DataOf(JsonElement answer, string field)
    {
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
        return answer.GetProperty("data").GetProperty(field);
    }

    private async Task<string> CreateAsync(string name, string fields = "", string format = "0 1 * * *")
    {
        var own = fields == "" ? "" : $"{fields},";
        var body =
            $$"""{"name": "{{name}}", "format": "{{format}}", {{own}} "callback": {"url": "{{Receiver.Url}}"} }""";
        return DataOf(await Server.PostAsync("/xcron/createTask", body), "task_id").ToString();
    }
}
