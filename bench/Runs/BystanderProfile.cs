using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using bench.Harness;

namespace bench.Runs;

/// <summary>
/// Measures how late the tasks of another service are during a burst. One is due every 10 ms for two seconds. The first
/// is due in the same millisecond as the burst, and all are created after it.
/// </summary>
internal static class BystanderProfile
{
    private const string Usage = "usage: bystanders plain|jobs|hanging|followers|two [--tasks N] [--nodes N] "
        + "[--turns N] [--server PATH] [--against PATH]";

    private const string JobOptions = """ "async":{"timeout":3600,"heartbeat":300},""";
    private const int Bystanders = 200;
    private const int StepMs = 10;

    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (arguments is not [("plain" or "jobs" or "hanging" or "followers" or "two") and var kind, .. var rest])
        {
            Console.Error.WriteLine(Usage);
            return 2;
        }

        if (ProfileOptions.Read(rest, Usage, "--tasks", "--nodes", "--turns") is not { } options)
            return 2;
        string?[] binaries = options.Against is null ? [options.Server] : [options.Server, options.Against];
        int[] clusters = options.Number("--nodes", 0) is > 0 and var only ? [only] : [1, 3];
        var tasks = options.Number("--tasks", kind == "followers" ? 10_000 : 100_000);
        var cases = clusters.SelectMany(nodes => binaries.Select(binary => new Case(nodes, binary))).ToArray();
        for (var turn = 0; turn < options.Number("--turns", 3); turn++)
        {
            foreach (var measured in cases)
                measured.Turns.Add(await MeasureAsync(measured, kind, tasks));
        }

        Console.WriteLine(FormattableString.Invariant($"beside {tasks:N0} runs ({kind}), medians of the turns:"));
        foreach (var measured in cases)
        {
            var mostMs = measured.Turns.Select(static turn => turn.MostMs).Median();
            Figures.Note($"{measured.Nodes} nodes, 99 %", mostMs, Unit.Milliseconds);
            Console.WriteLine($"  {measured}");
        }

        return 0;
    }

    private static async Task<Turn> MeasureAsync(Case measured, string kind, int tasks)
    {
        using var receiver = new CheapReceiver { Accepts = kind == "jobs" };
        using var second = new CheapReceiver();
        using var hanging = new TcpListener(IPAddress.Loopback, 0);
        hanging.Start();
        await using var sink = await CallbackSink.StartAsync();
        var servers = ServerProcess.Daemons(measured.Nodes, measured.Binary);
        try
        {
            using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{servers[0].Port}") };
            var dueSeconds = Time.GetUtcNow().ToUnixTimeSeconds() + 5 + (tasks * (1L + servers.Length) / 200_000);
            var due = DateTimeOffset.FromUnixTimeSeconds(dueSeconds);
            var url = kind == "hanging" ? $"http://{hanging.LocalEndpoint}/" : receiver.Url;
            var load = new TaskLoad(client, url) { Options = kind == "jobs" ? JobOptions : "" };
            await (kind == "followers"
                ? CreateChainAsync(client, tasks, url, due)
                : load.RunAsync(kind == "two" ? tasks / 2 : tasks, _ => dueSeconds));
            if (kind == "two")
                await new TaskLoad(client, second.Url).RunAsync(tasks / 2, _ => dueSeconds);
            await CreateAsync(client, Enumerable.Range(0, Bystanders).Select(number => TaskOf(
                null, 2, $"{dueSeconds + (number * StepMs / 1000)}.{number * StepMs % 1000:000}", sink.Url)));
            if (Time.GetUtcNow() > due)
                throw new TimeoutException("The tasks were due before all were created. Is the machine busy?");

            // The first request to the sink would otherwise measure its compiler.
            await sink.WarmUpAsync();
            await sink.WaitForAsync(Bystanders, due + Patience - Time.GetUtcNow());
            while (kind == "two" && receiver.Arrivals.Count + second.Arrivals.Count < tasks / 2 * 2
                && Time.GetUtcNow() - due < Patience)
                await Task.Delay(TimeSpan.FromMilliseconds(50), Time);
            var late = sink.Lateness();
            return late.Length == Bystanders
                ? new Turn(late[Bystanders / 2], late[(Bystanders * 99 / 100) - 1], sink.LatenessOfOldest())
                {
                    Ends = kind != "two" ? 0 : (second.Arrivals.Last - due) / (receiver.Arrivals.Last - due),
                }
                : throw new InvalidOperationException($"{late.Length} callbacks arrived for {Bystanders} tasks.");
        }
        finally
        {
            foreach (var server in servers)
                server.Dispose();
        }
    }

    private static Task CreateChainAsync(HttpClient client, int followers, string url, DateTimeOffset due)
    {
        var first = TaskOf("first", 1, due.UtcDateTime.ToString("s m H d M '*'", CultureInfo.InvariantCulture), url);
        return CreateAsync(
            client, Enumerable.Range(0, followers).Select(_ => TaskOf(null, 1, "@after first", url)).Prepend(first));
    }

    private static JsonObject TaskOf(string? name, int type, string format, string url) => new()
    {
        ["name"] = name,
        ["type"] = type,
        ["format"] = format,
        ["timezone"] = type == 1 && format[0] != '@' ? "UTC" : null,
        ["callback"] = new JsonObject { ["url"] = url },
    };

    private static async Task CreateAsync(HttpClient client, IEnumerable<JsonNode> tasks)
    {
        foreach (var some in tasks.Chunk(1000))
        {
            var body = new JsonObject { ["tasks"] = new JsonArray(some) }.ToJsonString();
            using var content = new StringContent(body, Encoding.UTF8, "application/json");
            using var answer = await client.PostAsync(new Uri("/xcron/createTasks", UriKind.Relative), content);
            var text = await answer.Content.ReadAsStringAsync();
            if (text.Contains("\"message\"", StringComparison.Ordinal))
                throw new IOException(text[..Math.Min(500, text.Length)]);
        }
    }

    private sealed record Case(int Nodes, string? Binary)
    {
        public List<Turn> Turns { get; } = [];

        public override string ToString()
        {
            var ends = Median(static turn => turn.Ends);
            return string.Create(
                CultureInfo.InvariantCulture,
                $"{Nodes} nodes, {Binary ?? "compiled at run time"}: median {Median(static turn => turn.MedianMs)} ms, "
                + $"99 % {Median(static turn => turn.MostMs)} ms, the first {Median(static turn => turn.FirstMs)} ms")
                + (ends == 0 ? "" : FormattableString.Invariant($"; the second burst takes {ends:0.00} of the first"));

            double Median(Func<Turn, double> figure) => Turns.Select(figure).Median();
        }
    }

    /// <summary>The lateness of the bystanders: of half of them, of 99 %, and of the one that is due first.</summary>
    private sealed record Turn(long MedianMs, long MostMs, long FirstMs)
    {
        /// <summary>With two bursts: the time until the second has ended, as a share of that for the first.</summary>
        public double Ends { get; init; }
    }
}
