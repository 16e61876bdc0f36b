using System.Text.Json;
using bench.Harness;

namespace bench.Operation;

/// <summary>
/// Measures how soon a daemon is ready after its start. Then kills, stops and restarts the nodes of a cluster of three,
/// and measures how long creates on the other two take, how late the runs are, and how many elections there are.
/// </summary>
internal static class FailoverProfile
{
    private const int CreatesPerSecond = 100;
    private const string Usage = "usage: failover [--times N] [--server PATH]";

    /// <summary>Long enough that the other nodes have to take over.</summary>
    private static readonly TimeSpan Dead = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--times") is not { Server: var binary } options)
            return 2;

        Console.WriteLine($"{binary ?? "compiled at run time"}; {2 * CreatesPerSecond} creates and runs per second");
        await StartOneAsync(binary);
        var servers = ServerProcess.Daemons(3, binary);
        try
        {
            await Task.Delay(SettleTime, TimeProvider.System);
            (string Signal, string Role)[] events =
                [("KILL", "leader"), ("KILL", "follower"), ("TERM", "leader"), ("TERM", "follower")];
            foreach (var (signal, role) in events)
            {
                var rounds = new List<Round>();
                var times = options.Number("--times", 7);
                while (rounds.Count < times)
                    rounds.Add(await RestartAsync(servers, signal, role, phase: (double)rounds.Count / times));
                Report($"SIG{signal} to a {role}, {times} times", rounds);
            }
        }
        finally
        {
            foreach (var server in servers)
                server.Dispose();
        }

        return 0;
    }

    public static async Task<(ServerProcess Server, long Term)> FindAsync(ServerProcess[] servers, string role)
    {
        using var client = new HttpClient { Timeout = Limit };
        var answer = await client.GetStringAsync(new Uri($"http://127.0.0.1:{servers[0].Port}/xcron/cluster"));
        using var json = JsonDocument.Parse(answer);
        var cluster = json.RootElement.GetProperty("data");
        var host = cluster.GetProperty("members").EnumerateArray()
            .First(member => member.GetProperty("role").GetString() == role).GetProperty("http_host").GetString()!;
        var server = servers.First(server => host.EndsWith($":{server.Port}", StringComparison.Ordinal));
        return (server, cluster.GetProperty("term").GetInt64());
    }

    private static async Task StartOneAsync(string? binary)
    {
        using var server = ServerProcess.Daemons(1, binary)[0];
        var took = await server.RestartAsync("TERM");
        await Task.Delay(SettleTime, TimeProvider.System);
        Figures.Note("ready after the start", took.TotalMilliseconds, Unit.Milliseconds);
        Console.WriteLine($"ready {took.TotalMilliseconds:0} ms after the start; "
            + $"memory when idle: {new ServerFigures(server).ResidentMegabytes():0} MB");
    }

    /// <summary>
    /// Restarts one node while the others create tasks that are due a second later. The phase, from 0 to 1, moves the
    /// signal to different moments between two renewals of the node's session.
    /// </summary>
    private static async Task<Round> RestartAsync(ServerProcess[] servers, string signal, string role, double phase)
    {
        await using var sink = await CallbackSink.StartAsync();
        var (victim, term) = await FindAsync(servers, role);
        var others = servers.Where(server => server != victim).Select(server =>
            new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}"), Timeout = Limit }).ToArray();
        var probes = Array.ConvertAll(others, other => LatencyProbe.Start(other, CreatesPerSecond, "+1s", sink.Url));
        await Task.Delay(TimeSpan.FromSeconds(1.1 + (phase / 2)), TimeProvider.System);

        await victim.RestartAsync(signal, signal == "KILL" ? Dead : TimeSpan.Zero);

        foreach (var probe in probes)
            await probe.DisposeAsync();
        foreach (var other in others)
            other.Dispose();
        var creates = probes.SelectMany(static probe => probe.Samples).Select(static one => one.Milliseconds).ToArray();
        var failed = probes.Sum(static probe => probe.Failures.Count);
        await sink.WaitForAsync(creates.Length - failed, Limit);

        // If some runs were sent twice, the count was reached before the last runs.
        await sink.WaitForAsync(creates.Length - failed + sink.Count - sink.CountTasks(), Limit);
        var elections = (await FindAsync(servers, role)).Term - term;
        return new Round(creates, failed, sink.CountTasks(), sink.Lateness(), elections);
    }

    private static void Report(string title, List<Round> rounds)
    {
        var slowestMs = rounds.Select(static round => round.CreateMs.Max()).Median();
        var latestMs = rounds.Select(static round => round.LateMs[^1]).Median();
        Figures.Note($"{title}, the slowest create", slowestMs, Unit.Milliseconds);
        Figures.Note($"{title}, the latest run", latestMs, Unit.Milliseconds);
        Console.WriteLine($"""
            {title}: {rounds.Sum(round => round.Elections)} elections
              creates: {rounds.Sum(round => round.CreateMs.Length):N0}, {rounds.Sum(round => round.Failed)} failed
              the slowest create: {Spread(round => round.CreateMs.Max())}
              runs: {rounds.Sum(round => round.Runs):N0}, {rounds.Sum(round => round.LateMs.Length - round.Runs)} twice
              early runs: {rounds.Sum(round => round.LateMs.Count(ms => ms < 0))}
              the latest run: {Spread(round => round.LateMs[^1])}
            """);

        string Spread(Func<Round, double> milliseconds)
        {
            var sorted = rounds.Select(milliseconds).Order().ToArray();
            return $"{sorted[sorted.Length / 2]:N0} ms (median), {sorted[^1]:N0} ms at most";
        }
    }

    private sealed record Round(double[] CreateMs, int Failed, int Runs, long[] LateMs, long Elections);
}
