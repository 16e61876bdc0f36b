using System.Diagnostics;
using System.Text.RegularExpressions;
using Microsoft.Playwright;
using XCron.Daemon.Tests.EndToEnd;
using static Microsoft.Playwright.Assertions;

namespace XCron.Daemon.Tests.WebConsole;

/// <summary>
/// The questions that people have, each answered with at most two clicks from Now. The node has the shop of the demo.
/// The tests that repair something have no order, so they come last.
/// </summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed partial class ShopStoryTests
{
    private const string Orders = "order/*/cancel";

    private DaemonGroup _daemons = null!;
    private DaemonProcess _node = null!;
    private Process? _demo;
    private ConsolePage _tab = null!;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        _daemons = new DaemonGroup();
        _node = await _daemons.StartOneAsync(prepare: static node => node.Environment["TZ"] = "Asia/Shanghai");
        string[] arguments =
        [
            "run", "--project", "docs/examples/demo", "--disable-build-servers", "--api", _node.HttpAddress,
            "--port", "0",
        ];
        _demo = Process.Start(new ProcessStartInfo("dotnet", arguments)
        {
            WorkingDirectory = Repository.Root,
            RedirectStandardOutput = true,
        })!;
        var line = await _demo.StandardOutput.ReadLineAsync().WaitAsync(2 * Eventually.Limit, TimeProvider.System);
        Assert.That(line, Does.Contain("online shop"));
    }

    [OneTimeTearDown]
    public async Task StopAsync()
    {
        _demo?.Kill(entireProcessTree: true);
        _demo?.Dispose();
        await _daemons.DisposeAsync();
    }

    [SetUp]
    public async Task OpenAsync()
    {
        _tab = await Browser.OpenAsync(_node.HttpAddress);
        await _tab.GoToAsync("/");
    }

    [TearDown]
    public async Task CloseAsync()
    {
        if (_tab is not null)
            await _tab.DisposeAsync();
    }

    [Test]
    [Order(1)]
    public async Task What_is_wrong_is_one_list_with_a_button_for_each_problem()
    {
        foreach (var name in (string[])["settlement/paypal", "reports/revenue-by-hour", Orders])
        {
            await Expect(Find("#problems li", name)).ToHaveCountAsync(1);
            await Expect(Find("#problems li", name).GetByRole(AriaRole.Button).First).ToContainTextAsync("Retry");
        }

        await Expect(Find("h1")).ToContainTextAsync("problems need attention");
        await Expect(Find("#problems code:visible")).ToHaveCountAsync(0);
        await Find("#problems li h2 a", "reports/revenue-by-hour").ClickAsync();
        await Expect(Find("#attention")).ToContainTextAsync("sales_by_hour");
        await Expect(Find("#runs .failed")).ToHaveCountAsync(0);
    }

    [Test]
    [Order(1)]
    public async Task Whether_last_nights_settlement_ran_is_on_its_page()
    {
        await _tab.ClickAsync("Tasks");
        await Find("#tasks a", "settlement/alipay").ClickAsync();

        await Expect(Find("#grid tbody td:last-child")).ToHaveTextAsync(["✓", "✓"]);
    }

    [Test]
    [Order(1)]
    public async Task What_runs_tonight_has_a_row_for_each_task_and_family()
    {
        await _tab.ClickAsync("Upcoming");

        await Expect(Find("#upcoming li", "stores/amsterdam/report")).ToContainTextAsync("08:30");
        await Expect(Find("#upcoming li", "settlement/statements")).ToContainTextAsync("afterwards");
        await Expect(Find("#upcoming li", "payments/capture-authorized").Locator(".band")).ToHaveCountAsync(1);
        await Expect(Find("#upcoming .name", "order/")).ToHaveTextAsync(Orders);
    }

    [TestCase("/", "#next", "payments/")]
    [TestCase("/tasks", "main", "settlement/alipay")]
    [Order(1)]
    public async Task Periodic_tasks_are_shown_while_the_families_are_counted(string path, string part, string task)
    {
        var mayAnswer = await HoldAsync("listFamilies");

        await _tab.GoToAsync(path);

        await Expect(Find(part)).ToContainTextAsync("Counting the one-time tasks");
        await Expect(Find(part)).ToContainTextAsync(task);
        await Expect(Find(part)).Not.ToContainTextAsync("order/");
        mayAnswer.SetResult();
        await Expect(Find($"{part} .family", Orders)).ToHaveCountAsync(1);
        await Expect(Find(part)).Not.ToContainTextAsync("Counting");
    }

    [Test]
    [Order(1)]
    public async Task A_page_that_waits_for_an_answer_says_so()
    {
        var mayAnswer = await HoldAsync("listUpcoming");

        await _tab.ClickAsync("Upcoming");

        await Expect(Find(".slow-answer")).ToBeVisibleAsync();
        mayAnswer.SetResult();
        await Expect(Find("#upcoming")).ToBeVisibleAsync();
        await Expect(Find(".slow-answer")).ToHaveCountAsync(0);
    }

    [Test]
    [Order(1)]
    public async Task What_became_of_an_order_is_found_although_it_is_gone()
    {
        await _tab.ClickAsync("Tasks");
        await Find("#search").FillAsync("1001");

        await Expect(Find("#history")).ToContainTextAsync("deleted");
        await Expect(Find("#history")).ToContainTextAsync("paid");

        await _tab.ClickAsync("Runs");
        await Find("#search").FillAsync("1001");
        await Expect(Find("#all-runs tr", "order/1001/")).ToContainTextAsync("deleted");
    }

    [Test]
    [Order(1)]
    public async Task Sixty_failed_orders_are_one_group_and_one_alert()
    {
        await _tab.ClickAsync("Runs");
        await _tab.ClickAsync("Failures");
        await Expect(Find(".group", Orders)).ToContainTextAsync("60 runs of 60 tasks");
        await Expect(Find(".group", "order/").Locator("button")).ToHaveTextAsync(["Retry all", "Dismiss all"]);

        await _tab.ClickAsync("Alerts");
        await Expect(Find("#problems h2", "order/")).ToContainTextAsync($"60 tasks of {Orders} failed");
    }

    [TestCase("/", "#problems")]
    [TestCase("/runs", "#all-runs tbody tr")]
    [TestCase("/calendar", "#upcoming")]
    [TestCase("/services", "#services")]
    [TestCase("/tasks/settlement/paypal", "#attention")]
    [TestCase("/manual/problems", "article table")]
    [Order(1)]
    public async Task A_page_fits_a_phone_in_Chinese(string path, string content)
    {
        await using var phone = await Browser.OpenAsync(_node.HttpAddress, "zh-CN", width: 390);
        await phone.GoToAsync(path);
        await phone.Page.Locator(content).First.WaitForAsync();

        Assert.That(await phone.Page.EvaluateAsync<int>("document.documentElement.scrollWidth"), Is.EqualTo(390));
        Assert.That(await phone.FindBarriersAsync(), Is.Empty);
    }

    [Test]
    public async Task All_failed_orders_are_retried_with_two_clicks()
    {
        await Find("#problems li", Orders).GetByText("Retry all", new() { Exact = true }).ClickAsync();
        await _tab.ConfirmAsync("Retry 60 runs?");

        await _tab.SeesAsync("Retrying 60 runs");
        await _tab.GoToAsync("/tasks/order/1600/cancel");
        await Expect(Find("main .status")).ToHaveTextAsync(["succeeded", "succeeded"]);
        await Eventually.HoldsAsync(
            async () => !$"{await _node.GetAsync("/xcron/listFamilies?last_run=failed")}".Contains(Orders),
            () => "orders are still failing");
    }

    [Test]
    public async Task The_manual_is_one_click_away_and_its_links_work()
    {
        await _tab.ClickAsync("Manual");
        await Find("#manual-menu a", "The console").ClickAsync();

        await Expect(Find("h1")).ToHaveTextAsync("The console");
        await Expect(Find("article")).Not.ToContainTextAsync(Markup());
        await Expect(Find("article img").First).ToHaveJSPropertyAsync("naturalWidth", 1280);
    }

    [Test]
    public async Task The_manual_is_searched_and_shows_its_programs()
    {
        await _tab.ClickAsync("Manual");
        await Find("#manual-search").FillAsync("CHECKOUT program");
        await Find("article a", "Run it").First.ClickAsync();
        await Expect(Find("h1")).ToHaveTextAsync("Orders that expire");

        await Find("article a", "Checkout.java").ClickAsync();

        await Expect(Find("article pre")).ToContainTextAsync("scheduleInTransaction");
    }

    [Test]
    public async Task A_problem_leads_to_its_entry_in_the_manual()
    {
        await Find("#problems summary").First.ClickAsync();
        await Find("#problems a", "Read about it").First.ClickAsync();

        await Expect(Find("h1")).ToHaveTextAsync("Problems");
        await Expect(Find($"h3{new Uri(_tab.Page.Url).Fragment}")).ToBeInViewportAsync();
    }

    [GeneratedRegex(@"\]\(|\*\*|`")]
    private static partial Regex Markup();

    /// <summary>The node gets this call only when the result is set.</summary>
    private async Task<TaskCompletionSource> HoldAsync(string call)
    {
        var mayAnswer = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await _tab.Page.RouteAsync($"**/xcron/{call}*", async route =>
        {
            await mayAnswer.Task;
            await route.ContinueAsync();
        });
        return mayAnswer;
    }

    private ILocator Find(string selector, string? text = null) =>
        _tab.Page.Locator(selector, new() { HasText = text });
}
