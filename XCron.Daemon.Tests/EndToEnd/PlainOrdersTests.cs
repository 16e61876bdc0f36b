using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>The programs of the orders recipe that use plain HTTP. Only .ci/release installs Express.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[TestFixture("express", Category = "Release")]
[TestFixture("flask")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class PlainOrdersTests(string framework) : DaemonFixture
{
    private readonly int[] _ports = FreePorts.Take(2);
    private DaemonProcess _node = null!;
    private Process? _shop;

    private OrdersTable Orders => new(Path.Join(_node.Directory, "shop.db"));

    [SetUp]
    public async Task StartNodeAsync() =>
        _node = await Daemons.StartOneAsync(["--callback.signing_secrets", DocumentedCodeTests.Secret]);

    [TearDown]
    public void KillShop()
    {
        _shop?.Kill(entireProcessTree: true);
        _shop?.WaitForExit();
        _shop?.Dispose();
        _shop = null;
    }

    [Test]
    public async Task Orders_get_their_tasks_through_an_outage_and_a_crash_and_only_unpaid_ones_are_cancelled()
    {
        await _node.KillAsync();
        await StartShopAsync(paySeconds: 0);
        var expired = await PostAsync("/orders");
        await StartShopAsync(paySeconds: 1800);
        var (late, punctual) = (await PostAsync("/orders"), await PostAsync("/orders"));
        await StartShopAsync(paySeconds: 1800);
        _node.Start();
        await _node.WaitUntilReadyAsync();

        await UntilTaskAsync(TaskOf(punctual), "scheduled");
        Assert.That(await PostAsync($"/orders/{punctual}/paid"), Is.EqualTo("paid"));
        foreach (var id in (string[])[late, punctual])
            await RunNowAsync(TaskOf(id));

        Assert.That(await PostAsync($"/orders/{expired}/paid"), Is.EqualTo("refund"));
        Assert.That(await PostAsync($"/orders/{late}/paid"), Is.EqualTo("refund"));
        Assert.That(await PostAsync($"/orders/{punctual}/paid"), Is.EqualTo("paid"));
    }

    [Test]
    [Category("Smoke")]
    public async Task An_order_that_is_extended_while_the_loop_sends_its_old_time_gets_a_task_for_its_new_time()
    {
        using var answer = new ManualResetEventSlim();
        var (id, oldTask) = await ExtendDuringCallAsync(paySeconds: 1800, answer);

        // The old task has even finished before the loop gets its answer.
        await RunNowAsync(oldTask);
        answer.Set();

        await UntilTaskAsync(TaskOf(id), "scheduled");
        Assert.That(Orders.StatusOf(id), Is.EqualTo("unpaid"));
        await RunNowAsync(TaskOf(id));
        Assert.That(Orders.StatusOf(id), Is.EqualTo("cancelled"));
        Assert.That(await PostAsync($"/orders/{id}/extend"), Is.EqualTo("too late"));
    }

    [Test]
    public async Task An_extended_order_is_cancelled_at_its_new_time_and_not_at_its_old_one()
    {
        using var answer = new ManualResetEventSlim();
        var (id, oldTask) = await ExtendDuringCallAsync(paySeconds: 5, answer);
        answer.Set();

        await Orders.UntilCancelledAsync(id);

        Assert.That(NowMs / 1000, Is.AtLeast(Orders.ExpiresOf(id)));
        await UntilTaskAsync(oldTask, "completed");
    }

    [Test]
    public async Task An_order_whose_task_has_got_only_a_new_time_is_still_cancelled_on_time()
    {
        await StartShopAsync(paySeconds: 1800);
        var id = await PostAsync("/orders");
        var task = TaskOf(id);
        await UntilTaskAsync(task, "scheduled");
        var newTime = (NowMs / 1000) + 3;

        Orders.SetExpires(id, newTime);
        await RunNowAsync(task);

        await Orders.UntilCancelledAsync(id);
        Assert.That(NowMs / 1000, Is.AtLeast(newTime));
    }

    [Test]
    public async Task Only_a_recent_signature_of_the_raw_body_is_accepted()
    {
        const string Body = """{ "expires" : 1,   "id": "订单" }""";
        await StartShopAsync(paySeconds: 1800);

        Assert.That(await PostAsync("/xcron/cancel", Body, Sign(Body, ageSeconds: 0)), Is.EqualTo("OK"));
        Assert.That(await PostAsync("/xcron/cancel", Body, Sign(Body, ageSeconds: 400)), Is.EqualTo("401"));
        Assert.That(await PostAsync("/xcron/cancel", Body + " ", Sign(Body, ageSeconds: 0)), Is.EqualTo("401"));
        Assert.That(await PostAsync("/xcron/cancel", Body), Is.EqualTo("401"));
    }

    [Test]
    public async Task A_test_and_a_callback_for_another_url_cancel_no_order()
    {
        await StartShopAsync(paySeconds: 1800);
        var id = await PostAsync("/orders");
        await UntilTaskAsync(TaskOf(id), "scheduled");
        var callback = (await _node.GetAsync($"/xcron/queryTask?name={TaskOf(id)}"))
            .GetProperty("data").GetProperty("callback");
        var (url, body) = (callback.GetProperty("url"), callback.GetProperty("body").GetRawText());

        var test = await _node.PostAsync(
            "/xcron/testCallback", $$"""{"callback":{"url":"{{url}}","body":{{body}} } }""");
        var replayed = await PostAsync("/xcron/cancel", body, Sign(body, ageSeconds: 0, "/partner"));

        Assert.That(($"{test.GetProperty("data").GetProperty("status")}", replayed), Is.EqualTo(("ok", "401")));
        Assert.That(await PostAsync($"/orders/{id}/paid"), Is.EqualTo("paid"));
    }

    /// <summary>It signs for localhost, and the request goes to 127.0.0.1, as through a proxy.</summary>
    private (string, string)[] Sign(string body, int ageSeconds, string path = "/xcron/cancel")
    {
        var sent = $"{(NowMs / 1000) - ageSeconds}";
        var key = Convert.FromBase64String(DocumentedCodeTests.Secret["whsec_".Length..]);
        return
        [
            ("webhook-id", "1-1"), ("webhook-timestamp", sent), ("webhook-signature", Of($"1-1.{sent}.")),
            ("X-Xcron-Signature", Of($"xcron-v1\nPOST\nlocalhost:{_ports[0]}\n{path}\n1-1\n{sent}\n\n")),
        ];

        string Of(string head) =>
            $"v1,other v1,{Convert.ToBase64String(HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(head + body)))}";
    }

    /// <summary>
    /// The receiver stands for a slow node. It holds the first call of the loop, which reaches xcron only after the
    /// extension. It refuses later calls, so the loop goes on to the real node.
    /// </summary>
    private async Task<(string Id, string OldTask)> ExtendDuringCallAsync(int paySeconds, ManualResetEventSlim answer)
    {
        Receiver.Text = static _ => """{"data": {"results": [{"code": 0}]}}""";
        Receiver.Answer = _ => Receiver.Callbacks.Count == 1 && answer.Wait(Eventually.Limit)
            ? HttpStatusCode.OK
            : HttpStatusCode.ServiceUnavailable;
        await StartShopAsync(paySeconds, Receiver.Url);
        var id = await PostAsync("/orders");
        var (oldTask, oldTime) = (TaskOf(id), Orders.ExpiresOf(id));
        await Eventually.HoldsAsync(
            () => Task.FromResult(Receiver.Callbacks.Count > 0 && (NowMs / 1000) + paySeconds > oldTime),
            () => "the loop sends nothing");

        Assert.That(await PostAsync($"/orders/{id}/extend"), Is.EqualTo("extended"));
        Assert.That(Orders.ExpiresOf(id), Is.GreaterThan(oldTime));
        await _node.PostAsync("/xcron/createTasks", Receiver.Callbacks.First().Body);
        return (id, oldTask);
    }

    private string TaskOf(string id) => $"order/{id}/cancel/{Orders.ExpiresOf(id)}";

    private async Task RunNowAsync(string task)
    {
        await _node.PostAsync("/xcron/updateTask", $$"""{"name": "{{task}}", "format": "+0s"}""");
        await UntilTaskAsync(task, "completed");
    }

    private Task UntilTaskAsync(string name, string state) => Eventually.HoldsAsync(
        async () => (await _node.GetAsync($"/xcron/queryTask?name={name}"))
            .TryGetProperty("data", out var task) && task.GetProperty("state").GetString() == state,
        () => _node.Output);

    /// <summary>By default, the first of its two nodes is always down.</summary>
    private async Task StartShopAsync(int paySeconds, string? firstNode = null)
    {
        KillShop();
        var start = framework == "flask"
            ? new ProcessStartInfo("/usr/bin/python3", ["docs/examples/flask/orders.py"])
            : new ProcessStartInfo("npm", ["start", "--silent", "--prefix", "artifacts/express"]);
        start.WorkingDirectory = Repository.Root;
        start.Environment["PORT"] = $"{_ports[0]}";
        start.Environment["XCRON_NODES"] = $"{firstNode ?? $"http://127.0.0.1:{_ports[1]}"} {_node.HttpAddress}";
        start.Environment["PAY_SECONDS"] = $"{paySeconds}";
        start.Environment["WEBHOOK_SECRET"] = DocumentedCodeTests.Secret;
        start.Environment["DATABASE"] = Path.Join(_node.Directory, "shop.db");
        _shop = Process.Start(start)!;
        await Eventually.HoldsAsync(
            async () => await PostAsync("/orders/none/paid") == "refund", () => $"{framework} does not answer");
    }

    /// <summary>Returns the body of a success, another status, or nothing without a connection.</summary>
    private async Task<string> PostAsync(string path, string body = "{}", params (string, string)[] headers)
    {
        using var client = new HttpClient();
        using var content = new StringContent(body, Encoding.UTF8, "application/json");
        foreach (var (name, value) in headers)
            content.Headers.Add(name, value);
        try
        {
            using var response = await client.PostAsync(new Uri($"http://127.0.0.1:{_ports[0]}{path}"), content);
            return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
        }
        catch (HttpRequestException failure)
        {
            return $"{(int?)failure.StatusCode}";
        }
    }
}
