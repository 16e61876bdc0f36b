using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>Finding a settlement, an order or a run among many orders. Each test has its own node.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed partial class FamilyStoryTests() : StoryFixture(HttpStatusCode.InternalServerError)
{
    private const int Orders = 60;

    [Test]
    public async Task A_settlement_stays_in_sight_and_its_run_is_found_by_its_id_and_retried()
    {
        await PostAsync("createTask", TaskOf(1, "pay/nightly", "0 1 29 2 *"));
        await PostAsync("runTask", """{"name":"pay/nightly"}""");
        var run = (await Receiver.WaitForAsync(1)).First().RunId;
        var orders = Enumerable.Range(880_100, Orders).Select(number => TaskOf(2, $"order/{number}/cancel", "+1s"));
        await PostAsync("createTasks", $$"""{"tasks":[{{string.Join(',', orders)}}]}""");
        await Receiver.WaitForAsync(1 + Orders);

        await Tab.GoToAsync("/");
        await Expect(Find("#problems .name")).ToContainTextAsync(["pay/nightly", "order/*/cancel"]);
        await Expect(Find("#problems .name")).ToHaveCountAsync(2);
        await Tab.ClickAsync("Show 24 hours");
        await Tab.SeesAsync("Show 15 minutes");
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);

        await Tab.GoToAsync("/tasks");
        await Expect(Find("main .name")).ToHaveTextAsync(["pay/nightly", "order/*/cancel"]);
        await SearchAsync("880157");
        await Expect(Find("h1")).ToHaveTextAsync("order/880157/cancel");

        await Tab.GoToAsync("/tasks");
        await SearchAsync(run);
        await Expect(Find("#run .job")).ToContainTextAsync("HTTP 500");
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
        Receiver.Answer = static _ => HttpStatusCode.OK;
        await Tab.ClickAndConfirmAsync("Retry", "pay/nightly");
        await Expect(Find(".title .status")).ToHaveTextAsync("succeeded");
        Assert.That(Receiver.Callbacks.Last().RunId, Is.EqualTo(run));
    }

    [Test]
    public async Task A_name_leads_to_its_task_or_to_whoever_deleted_it()
    {
        Tab.ExpectedError = "404";
        await PostAsync("createTask", TaskOf(1, "pay/nightly", "0 1 29 2 *"));
        await PostAsync("setQueue", """{"name":"bank","max_concurrent":2,"note":"the bank asked"}""");
        await Tab.GoToAsync("/tasks/pay/nightly");
        await Expect(Tab.Page).ToHaveURLAsync(TaskPage());

        await PostAsync("deleteTask", """{"name":"pay/nightly"}""");
        await Tab.GoToAsync("/tasks/pay/nightly");
        await Expect(Find("#journal li > span")).ToHaveTextAsync(["deleted", "created"]);

        await Tab.GoToAsync("/changes?name=pay/nightly");
        await Expect(Find("#journal li > span")).ToHaveTextAsync(["deleted", "created"]);
        await Tab.FillAsync("Search by name, note or author", "bank");
        await Expect(Find("#journal")).ToContainTextAsync("the bank asked");
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task The_form_sets_the_options_of_its_answer_and_shows_an_error_at_its_field()
    {
        Tab.ExpectedError = "400";
        await Tab.GoToAsync("/new");
        await Find("#url").FillAsync(Receiver.Url);
        await Find("#name").FillAsync("no spaces");
        await Find("[name=promise]").Nth(1).CheckAsync();
        await Tab.ClickAsync("Create task");
        await Expect(Find("label:has(#name) [role=alert]")).ToContainTextAsync("“Name”");
        await Expect(Find("#name")).ToBeFocusedAsync();
        Assert.That(await Tab.FindBarriersAsync(), Is.Empty);

        await Find("#name").FillAsync("settle");
        await Tab.ClickAsync("Create task");
        await Expect(Tab.Page).ToHaveURLAsync(TaskPage());

        var task = (await Server.GetAsync("/xcron/queryTask?name=settle")).GetProperty("data");
        Assert.That($"{task.GetProperty("done_within")} {task.GetProperty("misfire")}", Is.EqualTo("3600 fire_all"));
    }

    [Test]
    public async Task The_example_of_the_empty_page_succeeds_without_another_service()
    {
        await Tab.GoToAsync("/");
        var example = (await Find(".empty pre").InnerTextAsync()).Split('\'')[1];

        await PostAsync("createTask", example.Replace("+10s", "+1s"));

        await Tab.GoToAsync("/tasks/hello");
        await Expect(Find("#runs .status")).ToHaveTextAsync("succeeded");
    }

    [GeneratedRegex(@"/tasks/\d+$")]
    private static partial Regex TaskPage();

    private ILocator Find(string selector) => Tab.Page.Locator(selector);

    private async Task SearchAsync(string text)
    {
        await Find("#search").FillAsync(text);
        await Find("#search").PressAsync("Enter");
    }

    private string TaskOf(int type, string name, string format) => $$"""
        {"type":{{type}},"format":"{{format}}","name":"{{name}}","callback":{"url":"{{Receiver.Url}}/{{name}}"},
         "retry":{"max_attempts":1} }
        """;

    private async Task PostAsync(string call, string body)
    {
        var answer = await Server.PostAsync($"/xcron/{call}", body);
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
    }
}
