using System.Net;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>Finding a settlement, an order or a run among many orders. Each test has its own node.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed partial class FamilyStoryTests
{
    private const int Orders = 60;

    private DaemonGroup _daemons = null!;
    private DaemonProcess _daemon = null!;
    private CallbackReceiver _receiver = null!;
    private ConsolePage _page = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _receiver = await CallbackReceiver.StartAsync();
        _receiver.Answer = static _ => HttpStatusCode.InternalServerError;
        _daemons = new DaemonGroup();
        _daemon = await _daemons.StartOneAsync();
        _page = await Browser.OpenAsync(_daemon.HttpAddress);
    }

    [TearDown]
    public async Task StopAsync()
    {
        try
        {
            if (_page is not null)
                await _page.DisposeAsync();
        }
        finally
        {
            await _daemons.DisposeAsync();
            await _receiver.DisposeAsync();
        }
    }

    [Test]
    public async Task A_settlement_stays_in_sight_and_its_run_is_found_by_its_id_and_retried()
    {
        await PostAsync("createTask", TaskOf(1, "pay/nightly", "0 1 29 2 *"));
        await PostAsync("runTask", """{"name":"pay/nightly"}""");
        var run = (await _receiver.WaitForAsync(1)).First().RunId;
        var orders = Enumerable.Range(880_100, Orders).Select(number => TaskOf(2, $"order/{number}/cancel", "+1s"));
        await PostAsync("createTasks", $$"""{"tasks":[{{string.Join(',', orders)}}]}""");
        await _receiver.WaitForAsync(1 + Orders);

        await _page.GoToAsync("/");
        await Expect(Find("#failing .name")).ToHaveTextAsync(["pay/nightly", "order/*/cancel"]);
        await _page.ClickAsync("Show 24 hours");
        await _page.SeesAsync("Show 15 minutes");
        Assert.That(await _page.FindBarriersAsync(), Is.Empty);

        await _page.GoToAsync("/tasks");
        await Expect(Find("main .name")).ToHaveTextAsync(["pay/nightly", "order/*/cancel"]);
        await SearchAsync("880157");
        await Expect(Find("h1")).ToHaveTextAsync("order/880157/cancel");

        await _page.GoToAsync("/tasks");
        await SearchAsync(run);
        await Expect(Find("#run .job")).ToContainTextAsync("HTTP 500");
        Assert.That(await _page.FindBarriersAsync(), Is.Empty);
        _receiver.Answer = static _ => HttpStatusCode.OK;
        await _page.ClickAndConfirmAsync("Retry", "pay/nightly");
        await Expect(Find(".title .status")).ToHaveTextAsync("succeeded");
        Assert.That(_receiver.Callbacks.Last().RunId, Is.EqualTo(run));
    }

    [Test]
    public async Task A_name_leads_to_its_task_or_to_whoever_deleted_it()
    {
        _page.ExpectedError = "404";
        await PostAsync("createTask", TaskOf(1, "pay/nightly", "0 1 29 2 *"));
        await PostAsync("setQueue", """{"name":"bank","max_concurrent":2,"note":"the bank asked"}""");
        await _page.GoToAsync("/tasks/pay/nightly");
        await Expect(_page.Page).ToHaveURLAsync(TaskPage());

        await PostAsync("deleteTask", """{"name":"pay/nightly"}""");
        await _page.GoToAsync("/tasks/pay/nightly");
        await _page.Page.GetByText("Who changed or deleted it?").ClickAsync();
        await Expect(Find("#journal li > span")).ToHaveTextAsync(["deleted", "created"]);

        await _page.FillAsync("The beginning of a name", "bank");
        await Expect(Find("#journal")).ToContainTextAsync("the bank asked");
        Assert.That(await _page.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task The_form_sets_the_options_of_its_answer_and_shows_an_error_at_its_field()
    {
        _page.ExpectedError = "400";
        await _page.GoToAsync("/new");
        await Find("#url").FillAsync(_receiver.Url);
        await Find("#name").FillAsync("no spaces");
        await Find("[name=promise]").Nth(1).CheckAsync();
        await _page.ClickAsync("Create task");
        await Expect(Find("label:has(#name) [role=alert]")).ToContainTextAsync("“Name”");
        await Expect(Find("#name")).ToBeFocusedAsync();
        Assert.That(await _page.FindBarriersAsync(), Is.Empty);

        await Find("#name").FillAsync("settle");
        await _page.ClickAsync("Create task");
        await Expect(_page.Page).ToHaveURLAsync(TaskPage());

        var task = (await _daemon.GetAsync("/xcron/queryTask?name=settle")).GetProperty("data");
        Assert.That($"{task.GetProperty("done_within")} {task.GetProperty("misfire")}", Is.EqualTo("3600 fire_all"));
    }

    [Test]
    public async Task The_example_of_the_empty_page_succeeds_without_another_service()
    {
        await _page.GoToAsync("/");
        var example = (await Find(".empty pre").InnerTextAsync()).Split('\'')[1];

        await PostAsync("createTask", example.Replace("+10s", "+1s"));

        await _page.GoToAsync("/tasks/hello");
        await Expect(Find("#runs .status")).ToHaveTextAsync("succeeded");
    }

    [GeneratedRegex(@"/tasks/\d+$")]
    private static partial Regex TaskPage();

    private ILocator Find(string selector) => _page.Page.Locator(selector);

    private async Task SearchAsync(string text)
    {
        await Find("#search").FillAsync(text);
        await Find("#search").PressAsync("Enter");
    }

    private string TaskOf(int type, string name, string format) => $$"""
        {"type":{{type}},"format":"{{format}}","name":"{{name}}","callback":{"url":"{{_receiver.Url}}/{{name}}"},
         "retry":{"max_attempts":1} }
        """;

    private async Task PostAsync(string call, string body)
    {
        var answer = await _daemon.PostAsync($"/xcron/{call}", body);
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
    }
}
