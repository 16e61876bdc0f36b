using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>
/// Daemons whose heap may not grow beyond 128 MiB, as in a small container, and clients that ask for more than that.
/// </summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class ShortOfMemoryTests : DaemonFixture
{
    private const int BatchTasks = 20;
    private const int BodyChars = 10_000;

    /// <summary>Twice what the heap holds.</summary>
    private const int MostBatches = 256 * 1024 * 1024 / BodyChars / BatchTasks;

    private static readonly string Refusing = $"http://127.0.0.1:{FreePorts.Take(1)[0]}/";

    /// <summary>Gives tasks two fifths of the heap, which is more than the default for such a small one.</summary>
    private static readonly string[] TwoFifths = ["--max_task_memory_bytes", $"{128 * 1024 * 1024 / 10 * 4}"];

    [Test]
    public async Task A_node_refuses_creates_before_its_memory_is_full_and_has_all_that_it_acknowledged_after_a_kill()
    {
        var node = await Daemons.StartOneAsync(prepare: LimitHeap);

        var (created, refusal) = await FillAsync(node, "+30d");
        await node.KillAsync();
        node.Start();
        await node.WaitUntilReadyAsync();

        Assert.That(refusal, Does.Contain("max_task_memory_bytes").And.Contain(node.Address));
        Assert.That(await CountAsync(node, "scheduled"), Is.EqualTo(created));
    }

    [Test]
    [Category("Release")]
    public async Task All_reports_count_and_stay_within_the_limit_however_long_their_messages_are()
    {
        const int Jobs = 4000;
        const int Limit = 6_000_000;
        Receiver.Answer = static _ => HttpStatusCode.Accepted;
        var node = await Daemons.StartOneAsync(["--max_task_memory_bytes", $"{Limit}"], prepare: LimitHeap);
        var job = $$"""
            {"type":2,"format":"+1s","async":{"timeout":3600},"retry":{"min_backoff":3600,"max_backoff":3600},
             "callback":{"url":"{{Receiver.Url}}"} }
            """;
        var batch = $$"""{"tasks":[{{string.Join(',', Enumerable.Repeat(job, 1000))}}]}""";
        for (var created = 0; created < Jobs; created += 1000)
            await node.PostAsync("/xcron/createTasks", batch);
        var (message, answers) = (new string('x', 1000), new List<JsonElement>());

        foreach (var some in (await Receiver.WaitForAsync(Jobs)).Chunk(32))
        {
            answers.AddRange(await Task.WhenAll(some.Select(callback => node.PostAsync("/xcron/reportRun", $$"""
                {"token":"{{callback.Headers["X-Xcron-Report-Token"]}}","status":"failed","message":"{{message}}"}
                """))));
        }

        var used = await UsedBytesAsync(node);
        Assert.That(answers.Select(static answer => answer.GetProperty("code").GetInt32()), Is.All.Zero);

        // Messages are cut from 80% on. A cut one needs less than its task has reserved, so the use stays around 80%.
        Assert.That(answers.Select(static answer => $"{answer}"), Has.Some.Contains("memory for tasks is short"));
        Assert.That(used, Is.InRange(Limit * 0.7, Limit * 1.2), "the whole messages would take twice the limit");
    }

    [Test]
    [Category("Release")]
    public async Task What_was_acknowledged_without_a_limit_starts_under_one()
    {
        var node = await Daemons.StartOneAsync();

        // Half of the heap that it will have: the log and the tasks together would fill it.
        var (created, _) = await FillAsync(node, "+30d", MostBatches / 4);
        await node.KillAsync();
        LimitHeap(node);
        node.Start();
        await node.WaitUntilReadyAsync();

        Assert.That(await CountAsync(node, "scheduled"), Is.EqualTo(created));
    }

    [Test]
    [Category("Release")]
    public async Task The_member_with_the_least_memory_decides_for_the_cluster_and_none_dies()
    {
        await Daemons.StartThreeAsync(prepare: static (node, place) =>
        {
            if (place == 1)
                LimitHeap(node);
        });

        var (created, refusal) = await FillAsync(Daemons[0], "+30d");
        await Daemons[1].KillAsync();
        Daemons[1].Start();
        await Daemons[1].WaitUntilReadyAsync();

        Assert.That(refusal, Does.Contain(Daemons[1].Address));
        Assert.That(await CountAsync(Daemons[1], "scheduled"), Is.EqualTo(created));
    }

    [Test]
    [Category("Release")]
    public async Task Completed_tasks_make_room_for_new_ones_before_their_retention_is_over()
    {
        Receiver.Remembers = false;
        var node = await Daemons.StartOneAsync(prepare: LimitHeap);

        var created = 0;
        for (var round = 0; created < MostBatches * BatchTasks; round++)
        {
            Assert.That(round, Is.LessThan(100), "creates resume again and again");
            created += (await FillAsync(node, "+1s", url: Receiver.Url)).Created;
            await Eventually.HoldsAsync(
                async () => (await CreateAsync(node, "+1s", Receiver.Url)).Refusal is null,
                () => $"creates resume\n{node.Output}");
        }

        Assert.That(await CountAsync(node, "completed"), Is.LessThan(created * 2 / 3));
    }

    [Test]
    [Category("Release")]
    public async Task Orders_that_fill_the_memory_all_fail_once_and_all_succeed_later()
    {
        var (tried, done, isDown) = (new HashSet<string>(), new HashSet<string>(), true);
        (Receiver.Remembers, Receiver.Text) = (false, static _ => new string('x', 500));
        Receiver.Answer = callback =>
        {
            lock (tried)
            {
                (isDown ? tried : done).Add(callback.TaskId);
                return isDown ? HttpStatusCode.ServiceUnavailable : HttpStatusCode.OK;
            }
        };
        var node = await Daemons.StartOneAsync(prepare: LimitHeap);
        await node.PostAsync("/xcron/setQueue", """{"name":"q","paused":true}""");
        var order = $$"""
            {"type":2,"format":"+0s","queue":"q","retry":{"for":"1h"},"callback":{"url":"{{Receiver.Url}}"} }
            """;
        var batch = $$"""{"tasks":[{{string.Join(',', Enumerable.Repeat(order, 1000))}}]}""";
        for (var answer = ""; !answer.Contains("max_task_memory_bytes", StringComparison.Ordinal);)
            answer = $"{await node.PostAsync("/xcron/createTasks", batch)}";
        var stored = await CountAsync(node, "scheduled");

        await node.PostAsync("/xcron/setQueue", """{"name":"q","paused":false}""");
        await UntilAllAsync(tried);
        lock (tried)
            isDown = false;
        await UntilAllAsync(done);

        Assert.That(stored, Is.GreaterThan(50_000));

        // Each tenth has its own time limit.
        async Task UntilAllAsync(HashSet<string> orders)
        {
            for (var tenth = 1; tenth <= 10; tenth++)
            {
                await Eventually.HoldsAsync(
                    () => Task.FromResult(orders.Count >= stored * tenth / 10),
                    () => $"{orders.Count} of {stored} orders\n{node.Output}");
            }
        }
    }

    [TestCase(200_000, 1, 54_000_000)]
    [TestCase(1, 500, 3_000_000)]
    [Category("Release")]
    public async Task Tasks_that_fill_the_memory_can_all_fail_at_once_with_long_responses(
        int bodyChars, int batch, int limitBytes)
    {
        (Receiver.Answer, Receiver.Text) = (_ => HttpStatusCode.BadGateway, _ => new string('e', 2000));
        var node = await Daemons.StartOneAsync(["--max_task_memory_bytes", $"{limitBytes}"], LimitHeap);
        await node.PostAsync("/xcron/setQueue", """{"name":"q","paused":true}""");
        var callback = $$"""{"url":"{{Receiver.Url}}","body":{"x":"{{new string('x', bodyChars)}}"} }""";
        var task = $$"""{"type":2,"format":"+1s","queue":"q","retry":{"min_backoff":300},"callback":{{callback}}}""";
        var create = $$"""{"tasks":[{{string.Join(',', Enumerable.Repeat(task, batch))}}]}""";
        var created = 0;
        for (var accepted = batch; accepted == batch; created += accepted)
        {
            accepted = (await node.PostAsync("/xcron/createTasks", create)).GetProperty("data").GetProperty("results")
                .EnumerateArray().Count(static result => result.GetProperty("code").GetInt32() == 0);
        }

        await node.PostAsync("/xcron/setQueue", """{"name":"q","paused":false}""");
        await Receiver.WaitForAsync(created);

        Assert.That(await UsedBytesAsync(node), Is.LessThan(limitBytes * 2L));
    }

    [Test]
    [Category("Release")]
    public async Task Small_tasks_that_fill_the_memory_can_all_be_due_at_once()
    {
        var node = await Daemons.StartOneAsync(TwoFifths, LimitHeap);
        await node.PostAsync("/xcron/setQueue", """{"name":"q","paused":true}""");
        var task = $$"""
            {"type":2,"format":"+1s","queue":"q","retry":{"min_backoff":300},"callback":{"url":"{{Refusing}}"} }
            """;
        var create = $$"""{"tasks":[{{string.Join(',', Enumerable.Repeat(task, 1000))}}]}""";
        while ((await node.PostAsync("/xcron/createTasks", create)).GetProperty("data").GetProperty("results")[999]
            .GetProperty("code").GetInt32() == 0)
        {
        }

        var created = await CountAsync(node, "scheduled");
        await node.PostAsync("/xcron/setQueue", """{"name":"q","paused":false}""");

        // A task that waits for its retry counts as running, so this is more than can have been claimed at once.
        // No retry comes during the test, so the count only grows, however slowly a busy machine sends.
        for (var running = 10_000; running <= 40_000; running += 10_000)
            await Eventually.HoldsAsync(async () => await CountAsync(node, "running") > running, () => node.Output);
        Assert.That(created, Is.GreaterThan(110_000), "each counts for about 460 bytes, with the room for its retry");
        Assert.That(node.Output, Does.Not.Contain("OutOfMemory"));
    }

    [Test]
    [Category("Release")]
    public async Task Many_slow_clients_with_large_requests_take_no_more_memory_than_there_is([Values] bool inHeaders)
    {
        const int Clients = 1000;
        var node = await Daemons.StartOneAsync(prepare: LimitHeap);
        var half = Encoding.ASCII.GetBytes(inHeaders
            ? $"GET /{new string('a', 15_000)} HTTP/1.1\r\nX: {new string('a', 15_000)}\r\nY: {new string('a', 45_000)}"
            : "POST /xcron/createTask HTTP/1.1\r\nHost: a\r\nContent-Length: 250000\r\n\r\n"
                + new string(' ', 240_000));

        var clients = new List<TcpClient>();
        try
        {
            for (var i = 0; i < Clients; i++)
            {
                clients.Add(new TcpClient());
                await clients[i].ConnectAsync(IPAddress.Loopback, node.Ports.Http);
                await clients[i].GetStream().WriteAsync(half);
            }

            await node.CreateOneShotAsync(TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() + 60, "http://a.test/");
        }
        finally
        {
            clients.ForEach(static client => client.Dispose());
        }

        Assert.That(node.IsRunning, node.Output);
    }

    [Test]
    [Category("Release")]
    public async Task Many_clients_can_list_the_tasks_that_fill_the_memory()
    {
        var node = await Daemons.StartOneAsync(TwoFifths, LimitHeap);
        var body = $$"""{"x":"{{new string('x', 250_000)}}"}""";
        var task = $$"""{"type":2,"format":"+1h","callback":{"url":"http://a.test/","body":{{body}}} }""";
        for (var created = 0; created < 180; created++)
            await node.PostAsync("/xcron/createTask", task);

        var answers = await Task.WhenAll(
            Enumerable.Range(0, 32).Select(_ => node.GetAsync("/xcron/listTasks?limit=1000")));

        var codes = answers.Select(static answer => answer.GetProperty("code").GetInt32()).ToArray();
        Assert.That(codes, Has.All.AnyOf(0, 1051).And.Some.Zero);
        Assert.That(await CountAsync(node, "scheduled"), Is.EqualTo(180));
        Assert.That(node.Output, Does.Not.Contain("OutOfMemory"));
    }

    [Test]
    [Category("Release")]
    public async Task Clients_that_never_finish_their_bodies_keep_neither_connections_nor_memory_from_others()
    {
        var node = await Daemons.StartOneAsync(prepare: LimitHeap);
        var part = Encoding.ASCII.GetBytes(
            "POST /xcron/createTask HTTP/1.1\r\nHost: a\r\nContent-Length: 250000\r\n\r\n" + new string(' ', 30_000));

        // Each round takes all connections, and more than half of the memory for requests.
        for (var round = 0; round < 3; round++)
        {
            var clients = new List<Socket>();
            for (var i = 0; i < 220; i++)
            {
                clients.Add(new Socket(SocketType.Stream, ProtocolType.Tcp));
                await clients[i].ConnectAsync(IPAddress.Loopback, node.Ports.Http);
                await clients[i].SendAsync(part);
            }

            await Task.Delay(TimeSpan.FromSeconds(1.5), TimeProvider.System);
            var (created, _) = await CreateAsync(node, "+1d");
            clients.ForEach(static client => client.Close(timeout: 0)); // resets the connection

            Assert.That(created, Is.EqualTo(BatchTasks));
        }

        Assert.That(node.Output, Does.Not.Contain("Reading is already in progress"));
    }

    private static void LimitHeap(DaemonProcess node) => node.Environment["DOTNET_GCHeapHardLimit"] = "8000000"; // hex

    /// <summary>Creates until that is refused, or so many batches are there.</summary>
    private static async Task<(int Created, string Refusal)> FillAsync(
        DaemonProcess node, string format, int most = MostBatches, string? url = null)
    {
        var created = 0;
        for (var batch = 0; batch < most; batch++)
        {
            var (more, refusal) = await CreateAsync(node, format, url);
            created += more;
            if (refusal is not null)
                return (created, refusal);
        }

        return (created, "");
    }

    /// <summary>Creates some tasks whose target, by default, refuses connections.</summary>
    private static async Task<(int Created, string? Refusal)> CreateAsync(
        DaemonProcess node, string format, string? url = null)
    {
        var body = $$"""{"x":"{{new string('x', BodyChars)}}"}""";
        var callback = $$"""{"url":"{{url ?? Refusing}}","body":{{body}}}""";
        var task = $$"""{"type":2,"format":"{{format}}","retry":{"max_attempts":1},"callback":{{callback}}}""";
        var answer = await node.PostAsync(
            "/xcron/createTasks", $$"""{"tasks":[{{string.Join(',', Enumerable.Repeat(task, BatchTasks))}}]}""");
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
        var results = answer.GetProperty("data").GetProperty("results").EnumerateArray().ToArray();
        var refused = Array.FindAll(results, static result => result.GetProperty("code").GetInt32() != 0);
        var refusal = refused.FirstOrDefault() is { ValueKind: JsonValueKind.Object } first
            ? first.GetProperty("message").GetString()
            : null;
        return (BatchTasks - refused.Length, refusal);
    }

    private static async Task<double> UsedBytesAsync(DaemonProcess node)
    {
        using var client = new HttpClient();
        var metrics = await client.GetStringAsync(new Uri($"http://127.0.0.1:{node.Ports.Monitor}/metrics"));
        var line = metrics.Split('\n')
            .Single(static line => line.StartsWith("xcron_task_memory_used", StringComparison.Ordinal));
        return double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
    }

    private static async Task<long> CountAsync(DaemonProcess node, string state)
    {
        var stats = await node.GetAsync("/xcron/stats");
        return stats.GetProperty("data").GetProperty("tasks").GetProperty(state).GetInt64();
    }
}
