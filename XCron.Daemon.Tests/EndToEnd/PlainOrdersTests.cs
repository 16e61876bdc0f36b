using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>The programs of the orders recipe that use plain HTTP. .ci/release installs what they need.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
[TestFixture("express")]
[TestFixture("flask")]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class PlainOrdersTests(string framework) : DaemonFixture
{
    private readonly int[] _ports = FreePorts.Take(2);
    private DaemonProcess _node = null!;
    private Process? _shop;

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

        await UntilTaskAsync(punctual, "scheduled");
        Assert.That(await PostAsync($"/orders/{punctual}/paid"), Is.EqualTo("paid"));
        foreach (var id in (string[])[late, punctual])
        {
            await _node.PostAsync("/xcron/updateTask", $$"""{"name": "order/{{id}}/cancel", "format": "+0s"}""");
            await UntilTaskAsync(id, "completed");
        }

        Assert.That(await PostAsync($"/orders/{expired}/paid"), Is.EqualTo("refund"));
        Assert.That(await PostAsync($"/orders/{late}/paid"), Is.EqualTo("refund"));
        Assert.That(await PostAsync($"/orders/{punctual}/paid"), Is.EqualTo("paid"));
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
        await UntilTaskAsync(id, "scheduled");
        var callback = (await _node.GetAsync($"/xcron/queryTask?name=order/{id}/cancel"))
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

    private Task UntilTaskAsync(string id, string state) => Eventually.HoldsAsync(
        async () => (await _node.GetAsync($"/xcron/queryTask?name=order/{id}/cancel"))
            .TryGetProperty("data", out var task) && task.GetProperty("state").GetString() == state,
        () => _node.Output);

    /// <summary>The first of its two nodes is always down.</summary>
    private async Task StartShopAsync(int paySeconds)
    {
        KillShop();
        var start = framework == "flask"
            ? new ProcessStartInfo("/usr/bin/python3", ["docs/examples/flask/orders.py"])
            : new ProcessStartInfo("npm", ["start", "--silent", "--prefix", "artifacts/express"]);
        start.WorkingDirectory = DocumentsTests.Root;
        start.Environment["PORT"] = $"{_ports[0]}";
        start.Environment["XCRON_NODES"] = $"http://127.0.0.1:{_ports[1]} {_node.HttpAddress}";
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
