using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using XCron.Daemon.Tests.Cli;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Follows the three guides with their program in C#. GuidesTest.java does the same for Java.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class GuidesTests : DaemonFixture
{
    private readonly string _url = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
    private DaemonProcess _node = null!;
    private FakeShell _shell = null!;
    private Process? _shop;

    private OrdersTable Orders => new(Path.Join(_node.Directory, "shop.db"));

    [TearDown]
    public void StopShop()
    {
        _shop?.Kill();
        _shop?.Dispose();
    }

    [Test]
    public async Task The_settlement_books_a_day_once_and_a_month_only_with_all_its_days()
    {
        await StartAsync("settlement", "pay/monthly");
        var blocks = DocumentedCodeTests.Blocks("docs/guides/settlement.md", "toml").ToList();
        Assert.That(await ApplyAsync(blocks[0], "--dry-run"), Does.Contain("No changes"));
        Assert.That(
            await ApplyAsync(string.Concat(blocks), "--dry-run"),
            Does.Contain("pay/transfer").And.Not.Contain("arning"));

        for (var turn = 0; turn < 2; turn++)
            Assert.That(await XCronAsync("run", "pay/nightly", "--wait"), Does.Contain(": 2000000 cents"));
        await Eventually.HoldsAsync(
            async () => (await XCronAsync("get", "pay/reconcile")).Contains("2000000 cents paid, 2000000 booked"),
            () => _node.Output);

        var first = TimeZoneInfo.ConvertTimeBySystemTimeZoneId(TimeProvider.System.GetUtcNow(), "Asia/Shanghai");
        first = first.AddDays(1 - first.Day).AddMonths(-2);
        var end = $"{DayOf(first.AddMonths(1))} 03:00 Asia/Shanghai";
        Assert.That(
            await XCronAsync("run", "pay/monthly", "--at", end, "--wait"),
            Does.Match(@"only 0 of \d\d days are reconciled"));
        await XCronAsync(
            "backfill", "pay/nightly", "--from", DayOf(first.AddDays(1)), "--to", DayOf(first.AddMonths(1)), "--yes",
            "--wait");
        Assert.That(await XCronAsync("retry", "pay/monthly", "--wait"), Does.Contain($"fee for {DayOf(first)[..7]}"));

        static string DayOf(DateTimeOffset day) => day.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
    }

    [Test]
    public async Task The_settlement_books_nothing_for_a_test_callback()
    {
        await StartAsync("settlement", "pay/monthly");

        var test = await _node.PostAsync(
            "/xcron/testCallback", $$$"""{"callback": {"url": "{{{_url}}}/xcron/jobs/pay/nightly"}}""");

        Assert.That(test.GetProperty("data").GetProperty("answer").GetString(), Does.Contain("The job did not run"));
    }

    [Test]
    public async Task A_sale_that_has_ended_during_an_outage_does_not_begin()
    {
        await StartAsync("prices", "price/change");
        Assert.That(
            await PostAsync("/prices", "42,990,2130-11-11T08:00:00Z\n43,-1,2130-11-11T08:00:00Z"),
            Does.StartWith("line 2"));
        var file = DocumentedCodeTests.Blocks("docs/guides/prices.md", "csv").Single().Replace("2030", "2130");
        Assert.That(await PostAsync("/prices", file), Does.StartWith("3 scheduled, 0 refused"));

        // The queue stands for the outage.
        await XCronAsync("queue", "pause", "price/changes");
        var soon = TimeProvider.System.GetUtcNow().AddSeconds(3).UtcDateTime;
        await PostAsync("/prices", $"43,1,{soon:s}Z\n43,4900,{soon.AddSeconds(1):s}Z");
        await Task.Delay(TimeSpan.FromSeconds(5), TimeProvider.System);
        await XCronAsync("queue", "resume", "price/changes");

        using var client = new HttpClient();
        await Eventually.HoldsAsync(
            async () => (int?)JsonNode.Parse(await client.GetStringAsync(new Uri($"{_url}/prices")))!["43"] == 4900
                && (await XCronAsync("runs", "--status", "skipped")).Contains("price/43/"),
            () => _node.Output);
        Assert.That(
            await XCronAsync("run", "price/change", "--body", """{"item": 42, "cents": 990, "until": 1}""", "--wait"),
            Does.Contain("has already ended"));
    }

    [Test]
    [Category("Smoke")]
    public async Task An_order_is_paid_or_cancelled_but_never_both()
    {
        await StartAsync("orders", "order/sweep");
        var (late, punctual) = (await PostAsync("/orders"), await PostAsync("/orders"));
        Assert.That(await PostAsync($"/orders/{punctual}/paid"), Is.EqualTo("paid"));

        foreach (var id in (string[])[late, punctual])
        {
            await WaitForAsync($"order/{id}/cancel");
            await XCronAsync("run", $"order/{id}/cancel", "--extra", "--wait");
        }

        Assert.That(await PostAsync($"/orders/{late}/paid"), Is.EqualTo("refund"));
        Assert.That(await PostAsync($"/orders/{punctual}/paid"), Is.EqualTo("paid"));
        Assert.That(await XCronAsync("run", "order/sweep", "--wait"), Does.Contain("0 cancelled"));
    }

    [Test]
    [Category("Smoke")]
    public async Task An_extended_order_is_cancelled_only_by_the_task_for_its_new_time()
    {
        await StartAsync("orders", "order/sweep");
        var id = await PostAsync("/orders");
        var oldTime = Orders.ExpiresOf(id);
        await UntilTaskAsync(id, oldTime);
        await Eventually.HoldsAsync(() => Task.FromResult((NowMs / 1000) + 1800 > oldTime), () => "the next second");

        Assert.That(await PostAsync($"/orders/{id}/extend"), Is.EqualTo("extended"));

        var newTime = Orders.ExpiresOf(id);
        Assert.That(newTime, Is.GreaterThan(oldTime));
        await UntilTaskAsync(id, newTime);

        // The callback for the old time was already on its way.
        await XCronAsync("run", "order/cancel", "--body", $$"""{"id": "{{id}}", "expires": {{oldTime}}}""", "--wait");
        Assert.That(Orders.StatusOf(id), Is.EqualTo("unpaid"));

        await XCronAsync("run", $"order/{id}/cancel", "--extra", "--wait");
        Assert.That(Orders.StatusOf(id), Is.EqualTo("cancelled"));
        Assert.That(await PostAsync($"/orders/{id}/extend"), Is.EqualTo("too late"));
    }

    [Test]
    public async Task An_order_whose_task_has_got_only_a_new_time_is_still_cancelled_on_time()
    {
        await StartAsync("orders", "order/sweep");
        var id = await PostAsync("/orders");
        await UntilTaskAsync(id, Orders.ExpiresOf(id));
        var newTime = (NowMs / 1000) + 3;

        Orders.SetExpires(id, newTime);
        await _node.PostAsync("/xcron/updateTask", $$"""{"name": "order/{{id}}/cancel", "format": "+0s"}""");

        await Orders.UntilCancelledAsync(id);
        Assert.That(NowMs / 1000, Is.AtLeast(newTime));
    }

    private Task UntilTaskAsync(string id, long time) => Eventually.HoldsAsync(
        async () => (await _node.GetAsync($"/xcron/queryTask?name=order/{id}/cancel"))
            .TryGetProperty("data", out var task) && task.GetProperty("format").GetString() == $"{time}",
        () => _node.Output);

    private async Task StartAsync(string guide, string task)
    {
        var tables = DocumentedCodeTests.Blocks($"docs/guides/{guide}.md", "sql").First();
        Assert.That(DocumentedCodeTests.Example("csharp/tables.sql"), Does.Contain(tables));
        _node = await Daemons.StartOneAsync(["--callback.signing_secrets", DocumentedCodeTests.Secret]);
        _shell = new FakeShell(_node.HttpAddress) { Variables = { ["PAY_URL"] = $"{_url}/xcron/jobs/pay" } };
        var folder = AppContext.BaseDirectory.Replace("XCron.Daemon.Tests", "Shop", StringComparison.Ordinal);
        _shop = Process.Start(new ProcessStartInfo("dotnet", ["Shop.dll", guide])
        {
            WorkingDirectory = folder,
            Environment =
            {
                ["WEBHOOK_SECRET"] = DocumentedCodeTests.Secret, ["Urls"] = _url, ["XCron__CallbackUrl"] = _url,
                ["XCron__Servers__0"] = _node.HttpAddress, ["Database"] = Path.Join(_node.Directory, "shop.db"),
                ["Logging__LogLevel__Default"] = "Error",
            },
        });
        await WaitForAsync(task);
    }

    private Task WaitForAsync(string task) => Eventually.HoldsAsync(
        async () => (await XCronAsync("list", "--prefix", task)).Contains(task + " "), () => _node.Output);

    private async Task<string> ApplyAsync(string tasks, string option)
    {
        var file = Path.Join(_node.Directory, "settlement.toml");
        await File.WriteAllTextAsync(file, tasks);
        return await XCronAsync("apply", file, option);
    }

    private async Task<string> XCronAsync(params string[] arguments)
    {
        var outcome = await _shell.RunAsync(arguments);
        return outcome.Output + outcome.Errors;
    }

    private async Task<string> PostAsync(string path, string text = "")
    {
        using var client = new HttpClient();
        using var content = new StringContent(text);
        using var response = await client.PostAsync(new Uri(_url + path), content);
        return await response.Content.ReadAsStringAsync();
    }
}
