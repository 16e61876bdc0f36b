using System.Globalization;
using System.Text;
using bench.Harness;

namespace bench.Operation;

/// <summary>
/// Measures one node with very many pending tasks: memory, log size, listing, restart, creates during a snapshot, and
/// how late runs are if ten thousand are due in one second, all in one minute, or all in the same second. Prints a line
/// for each.
/// </summary>
internal static class ScaleProfile
{
    private const int ProbesPerSecond = 200;
    private const int DueAtOnce = 10_000;
    private static readonly TimeSpan LookAgain = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ProbeTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan CleanUpTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan SnapshotLimit = TimeSpan.FromSeconds(120);
    private static readonly TimeSpan FireLimit = TimeSpan.FromMinutes(10);

    private const string Usage = "usage: scale [--tasks N] [--queues N] [--server PATH] [--part pending|minute|second]";

    public static async Task<int> RunAsync(string[] options)
    {
        var (tasks, queues, binary, part) = (1_000_000, 0, ServerProcess.BuiltBinary(), "");
        for (var i = 0; i < options.Length; i += 2)
        {
            switch (options[i], options.ElementAtOrDefault(i + 1))
            {
                case ("--tasks", { } value) when int.TryParse(value, CultureInfo.InvariantCulture, out tasks):
                    break;
                case ("--queues", { } value) when int.TryParse(value, CultureInfo.InvariantCulture, out queues):
                    break;
                case ("--server", { } value) when File.Exists(value):
                    binary = Path.GetFullPath(value);
                    break;
                case ("--part", "pending" or "minute" or "second"):
                    part = options[i + 1];
                    break;
                default:
                    await Console.Error.WriteLineAsync(Usage);
                    return 2;
            }
        }

        var server = binary ?? "compiled at run time";
        Console.WriteLine($"{tasks:N0} pending tasks in {Math.Max(1, queues)} queues on one node, {server}");
        if (part is "" or "pending")
            await PendingAsync(tasks, queues, binary);
        if (part is "" or "minute")
            await DueWithinAsync("one minute", seconds: 60, tasks, queues, binary);
        if (part is "" or "second")
            await DueWithinAsync("the same second", seconds: 1, tasks, queues, binary);
        return 0;
    }

    private static async Task PendingAsync(int tasks, int queues, string? binary)
    {
        using var server = ServerProcess.Daemons(1, binary)[0];
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}") };
        var figures = new ServerFigures(server);
        await using var sink = await CallbackSink.StartAsync();
        Say($"memory when idle: {figures.ResidentMegabytes():0} MB");

        var load = new TaskLoad(client, sink.Url, queues);
        await load.MakeQueuesAsync();
        await BurstAsync(load, sink); // warms up the receiver
        Say($"empty, {DueAtOnce:N0} due in one second: {await BurstAsync(load, sink)}");
        Say($"empty, creates: {Percentiles(await ProbeAsync(client))}");
        var inAMonth = TimeProvider.System.GetUtcNow().AddDays(30).ToUnixTimeSeconds();
        var sample = Math.Min(tasks, 50_000);
        var logBefore = await figures.LogBytesAsync(client);
        await load.RunAsync(sample, _ => inAMonth);
        var logPerTask = (double)(await figures.LogBytesAsync(client) - logBefore) / sample;
        Say($"log: {logPerTask:0} bytes per create, including {load.CallbackBytes} for the URL and the body");
        var tenth = tasks / 10;
        var first = await load.RunAsync(tenth, i => inAMonth + i % 86_400);
        var middle = await load.RunAsync(tasks - sample - 2 * tenth, i => inAMonth + i % 86_400);
        var last = await load.RunAsync(tenth, i => inAMonth + i % 86_400);
        Say($"created: {(tasks - sample) / (first + middle + last):N0} per second, 1000 per request; "
            + $"the first tenth {tenth / first:N0}, the last tenth {tenth / last:N0}");
        Figures.Note("creates", (tasks - sample) / (first + middle + last), Unit.PerSecond);
        Figures.Note("log for each create", logPerTask, Unit.Bytes);
        Say($"memory after the creates: {figures.ResidentMegabytes():0} MB");
        await Task.Delay(Idle, TimeProvider.System);
        Say($"memory after {Idle.TotalSeconds:0} s: {figures.ResidentMegabytes():0} MB");

        Say($"{DueAtOnce:N0} due in one second: {await BurstAsync(load, sink)}");
        await ListAsync(client);
        await OverviewAsync(client);
        await SnapshotAsync(figures, client);
        Say($"memory after a snapshot: {figures.ResidentMegabytes():0} MB");
        foreach (var signal in new[] { "TERM", "KILL" })
        {
            var took = await server.RestartAsync(signal);
            Figures.Note($"ready after SIG{signal}", took.TotalSeconds, Unit.Seconds);
            Figures.Note($"memory after SIG{signal}", figures.ResidentMegabytes(), Unit.Megabytes);
            Say($"restarted after SIG{signal}: ready after {took.TotalSeconds:0.00} s, "
                + $"{figures.ProcessorSeconds():0.00} s of processor time, memory {figures.ResidentMegabytes():0} MB");
        }

        Say($"{DueAtOnce:N0} due in one second: {await BurstAsync(load, sink)}");
    }

    private static async Task<string> BurstAsync(TaskLoad load, CallbackSink sink)
    {
        var before = sink.Count;
        var dueSeconds = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() + 4;
        await load.RunAsync(DueAtOnce, _ => dueSeconds);
        await sink.WaitForAsync(before + DueAtOnce, FireLimit);
        return Lateness(sink, before);
    }

    private static async Task<LatencyProbe.Sample[]> ProbeAsync(HttpClient client)
    {
        await using var probe = LatencyProbe.Start(client, ProbesPerSecond);
        await Task.Delay(ProbeTime, TimeProvider.System);
        probe.RequireSuccess();
        return [.. probe.Samples];
    }

    private static async Task DueWithinAsync(string span, int seconds, int tasks, int queues, string? binary)
    {
        const int LeastRate = 50_000;
        using var server = ServerProcess.Daemons(1, binary)[0];
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}") };
        var figures = new ServerFigures(server);
        await using var sink = await CallbackSink.StartAsync();
        var load = new TaskLoad(client, sink.Url, queues);
        await load.MakeQueuesAsync();
        var first = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() + tasks / LeastRate + 4;
        await load.RunAsync(tasks, i => first + (long)i * seconds / tasks);
        var spare = DateTimeOffset.FromUnixTimeSeconds(first) - TimeProvider.System.GetUtcNow();
        if (spare < TimeSpan.Zero)
            throw new InvalidOperationException($"the load ended {-spare.TotalSeconds:0.0} s after the first due time");

        await Task.Delay(spare, TimeProvider.System);
        var start = TimeProvider.System.GetTimestamp();
        var processorBefore = figures.ProcessorSeconds();
        await using (var probe = LatencyProbe.Start(client, ProbesPerSecond / 10))
        {
            await sink.WaitForAsync(tasks, FireLimit);
            var took = TimeProvider.System.GetElapsedTime(start).TotalSeconds;
            Say($"{tasks:N0} due in {span}: all after {took:0.0} s, {Lateness(sink)}");
            var processor = figures.ProcessorSeconds() - processorBefore;
            Figures.Note($"due in {span}, all are sent", took, Unit.Seconds);
            Figures.Note($"due in {span}, processor", processor * 1e6 / tasks, Unit.Microseconds);
            Say($"{processor * 1e6 / tasks:0} µs of processor time per run");
            probe.RequireSuccess();
            Say($"creates in the meantime: {Percentiles(probe.Samples)}; memory: {figures.ResidentMegabytes():0} MB");
        }
    }

    /// <summary>What the page Now asks for. It shows each answer as it comes, and the families last.</summary>
    private static async Task OverviewAsync(HttpClient client)
    {
        const int Rounds = 9;
        string[] calls =
        [
            "stats", "status", "listTasks?order=next_run&limit=12", "listTasks?last_run=failed&type=1",
            "listFamilies?last_run=failed", "listTasks?order=next_run&type=1&limit=6", "listTasks?type=1",
            "listQueues", "listFamilies",
        ];
        foreach (var call in calls)
        {
            var milliseconds = new double[Rounds];
            for (var round = 0; round < Rounds; round++)
            {
                var start = TimeProvider.System.GetTimestamp();
                await client.GetStringAsync(new Uri($"/xcron/{call}", UriKind.Relative));
                milliseconds[round] = TimeProvider.System.GetElapsedTime(start).TotalMilliseconds;
            }

            Figures.Note(call, milliseconds.Median(), Unit.Milliseconds);
            Say($"{call}: p50 {milliseconds.Median():0.0} ms, max {milliseconds.Max():0.0} ms");
        }
    }

    private static async Task ListAsync(HttpClient client)
    {
        var milliseconds = new List<double>();
        var cursor = "";
        for (var i = 0; i < 100; i++)
        {
            var start = TimeProvider.System.GetTimestamp();
            var page = await client.GetStringAsync(new Uri("/xcron/listTasks?limit=50" + cursor, UriKind.Relative));
            milliseconds.Add(TimeProvider.System.GetElapsedTime(start).TotalMilliseconds);
            using var json = System.Text.Json.JsonDocument.Parse(page);
            cursor = "&cursor=" + json.RootElement.GetProperty("data").GetProperty("next_cursor").GetString();
        }

        milliseconds.Sort();
        Say($"listTasks, 100 pages of 50: p50 {milliseconds[50]:0.0} ms, max {milliseconds[^1]:0.0} ms");
    }

    /// <summary>
    /// Triggers a snapshot. Creates with an existing name are written to the log but change nothing, so they fill the
    /// log.
    /// </summary>
    private static async Task SnapshotAsync(ServerFigures figures, HttpClient client)
    {
        var without = await ProbeAsync(client);
        using var stop = new CancellationTokenSource();
        var filling = FillLogAsync(client, stop.Token);
        while (!figures.IsSnapshotBeingWritten())
            await Task.Delay(LookAgain, TimeProvider.System);
        await stop.CancelAsync();
        await using (var probe = LatencyProbe.Start(client, ProbesPerSecond))
        {
            var begun = TimeProvider.System.GetTimestamp();
            while (figures.IsSnapshotBeingWritten() && TimeProvider.System.GetElapsedTime(begun) < SnapshotLimit)
                await Task.Delay(LookAgain, TimeProvider.System);
            var seconds = TimeProvider.System.GetElapsedTime(begun).TotalSeconds;

            // Deleting the older snapshot and the log is a part of the work.
            await Task.Delay(CleanUpTime, TimeProvider.System);
            probe.RequireSuccess();
            Figures.Note("a snapshot", seconds, Unit.Seconds);
            Say($"snapshot: {seconds:0.0} s, {figures.SnapshotMegabytes():0} MB; "
                + $"creates in the meantime: {Percentiles(probe.Samples)}; without: {Percentiles(without)}");
        }

        await filling;
    }

    private static async Task FillLogAsync(HttpClient client, CancellationToken stop)
    {
        const int BodyChars = 200_000;
        for (var i = 0; !stop.IsCancellationRequested; i++)
        {
            var body = new string('x', i == 0 ? 1 : BodyChars);
            var task = "{\"type\":2,\"format\":\"+30d\",\"name\":\"taken\",\"callback\":"
                + $"{{\"url\":\"http://127.0.0.1:9/\",\"body\":{{\"x\":\"{body}\"}}}}}}";
            using var content = new StringContent(task, Encoding.UTF8, "application/json");
            using var answer = await client.PostAsync(
                new Uri("/xcron/createTask", UriKind.Relative), content, CancellationToken.None);
        }
    }

    private static string Lateness(CallbackSink sink, int first = 0)
    {
        var late = sink.LatenessSince(first);
        return late.Length == 0
            ? "none came"
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{late.Length:N0} were sent; lateness in ms: p50 {late[late.Length / 2]}, "
                + $"p99 {late[late.Length * 99 / 100]}, last {late[^1]}; early {late.Count(ms => ms < 0)}");
    }

    private static string Percentiles(IEnumerable<LatencyProbe.Sample> samples)
    {
        var sorted = samples.Select(sample => sample.Milliseconds).Order().ToArray();
        return sorted.Length == 0
            ? "none"
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{sorted.Length} with p50 {sorted[sorted.Length / 2]:0.0} ms, "
                + $"p99 {sorted[sorted.Length * 99 / 100]:0.0} ms, max {sorted[^1]:0.0} ms");
    }

    private static void Say(string line) =>
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture, $"  {line}"));
}
