using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Nodes stop while clients call them. The clients never retry.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[NonParallelizable]
[Platform("Linux")]
internal sealed class RollingRestartTests : DaemonFixture
{
    private const string Create = """{"type": 2, "format": "+1h", "callback": {"url": "http://127.0.0.1:9/"}}""";

    [TestCase("haproxy", "haproxy.cfg", "")]
    [TestCase("nginx", "nginx.conf", "/cron")]
    [Category("Release")]
    public async Task No_request_fails_behind_a_load_balancer_of_the_manual(string program, string file, string prefix)
    {
        await Daemons.StartThreeAsync(static _ => ["--shutdown_delay", "5"]);
        await using var proxy = await ReverseProxy.StartAsync(program, DocumentedCodeTests.Example(file), Daemons.All);
        using var client = new HttpClient { BaseAddress = new Uri($"{proxy.Address}{prefix}/xcron/") };
        var cluster = (await Daemons[0].GetAsync("/xcron/cluster")).GetProperty("data").GetProperty("cluster_id");
        client.DefaultRequestHeaders.Add("X-Xcron-Cluster", cluster.GetString());
        ConcurrentQueue<string> answers = [];

        var restarting = RestartAllAsync();
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async number =>
        {
            var name = $$"""{"name": "order/{{number}}" """;
            while (!restarting.IsCompleted)
            {
                await PostAsync("createTask", $"{name}, {Create[1..]}");
                await PostAsync("deleteTask", name + "}");
            }
        }).Append(restarting));

        await TestContext.Out.WriteLineAsync($"{answers.Count} requests");
        Assert.That(answers, Has.Count.AtLeast(200));
        Assert.That(answers.Where(static answer => !answer.Contains("\"code\":0,")), Is.Empty);

        async Task PostAsync(string call, string body)
        {
            using var content = new StringContent(body);
            using var response = await client.PostAsync(new Uri(call, UriKind.Relative), content);
            answers.Enqueue(await response.Content.ReadAsStringAsync());
            await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System);
        }
    }

    [Test]
    [Category("Smoke")]
    public async Task Each_connection_to_a_stopping_node_is_refused_or_gets_its_task()
    {
        var node = await Daemons.StartOneAsync();
        ConcurrentQueue<string> answers = [];
        var request = Encoding.ASCII.GetBytes(
            "POST /xcron/createTask HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"
            + $"Content-Length: {Create.Length}\r\n\r\n{Create}");

        // This request has begun, and gets its last byte only when the port is closed.
        using var slow = await ConnectAsync(node);
        await slow!.WriteAsync(request.AsMemory(..^1));
        var calling = Task.WhenAll(Enumerable.Range(0, 16).Select(async _ =>
        {
            while (await ConnectAsync(node) is { } stream)
                await FinishAsync(stream, request);
        }));
        await Eventually.HoldsAsync(() => Task.FromResult(answers.Count > 100), () => node.Output);
        var status = await File.ReadAllTextAsync($"/proc/{node.ProcessId}/status");
        var stopping = node.StopAsync(Eventually.Limit);
        await calling;
        await FinishAsync(slow, request[^1..]);

        Assert.That(await stopping, Is.Zero);
        Assert.That(status, Does.Contain("CapEff:\t0000000000000000"));
        Assert.That(node.Output, Does.Not.Contain("cannot keep new connections out"));
        Assert.That(answers.Where(static answer => !answer.Contains("\"code\":0,")), Is.Empty);

        async Task FinishAsync(Stream stream, byte[] bytes)
        {
            using var reader = new StreamReader(stream);
            await stream.WriteAsync(bytes);
            answers.Enqueue(await reader.ReadToEndAsync());
        }
    }

    /// <summary>Null if the connection is refused.</summary>
    private static async Task<NetworkStream?> ConnectAsync(DaemonProcess node)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(node.Host, node.Ports.Http);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch (SocketException failure) when (failure.SocketErrorCode == SocketError.ConnectionRefused)
        {
            socket.Dispose();
            return null;
        }
    }

    private async Task RestartAllAsync()
    {
        foreach (var node in Daemons.All)
        {
            Assert.That(await node.StopAsync(Eventually.Limit), Is.Zero);
            node.Start();
            await node.WaitUntilReadyAsync();
        }
    }
}
