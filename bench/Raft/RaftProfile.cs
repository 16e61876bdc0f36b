using System.Diagnostics;
using System.Globalization;
using bench.Harness;

namespace bench.Raft;

/// <summary>
/// Measures the Raft library without the scheduler and compares it with another library. All measurements are repeated
/// in turn several times, and the median is printed.
/// </summary>
internal static class RaftProfile
{
    private const int Rounds = 3;

    private static readonly int[] Batches = [1, 64, 512];

    // Each part gets the number of writers.
    private static readonly Dictionary<string, Func<int, Task>> Parts = new()
    {
        ["core"] = static _ => CoreAsync(),
        ["log"] = static _ => LogAsync(),
        ["nodes"] = NodesAsync,
        ["disk"] = DiskAsync,
        ["one"] = static writers => AloneAsync(1, writers),
        ["three"] = static writers => AloneAsync(3, writers),
        ["restart"] = static _ => RestartAsync(),
    };

    // The parts that run by default. "one" and "three" need their own process.
    private static readonly string[] Usual = ["core", "log", "nodes", "restart"];

    /// <param name="arguments">The parts to run, or none for the default ones, and then the options.</param>
    public static async Task<int> RunAsync(string[] arguments)
    {
        string[] names = [.. arguments.TakeWhile(Parts.ContainsKey)];
        var usage = $"usage: raft [{string.Join('|', Parts.Keys)}]... [--writers N]";
        if (ProfileOptions.Read(arguments[names.Length..], usage, "--writers") is not { } options)
            return 2;
        foreach (var name in names.Length == 0 ? Usual : names)
            await Parts[name](Math.Max(1, options.Number("--writers", 200)));
        return 0;
    }

    private static Task CoreAsync() => CompareAsync(
        "Only the core, with 256 proposals in progress",
        ("one core", () => Task.FromResult(CoreProfile.Run(1))),
        ("three cores", () => Task.FromResult(CoreProfile.Run(3))));

    private static Task LogAsync() => CompareAsync(
        "Only the log, with a flush after each batch; entries of 250 bytes",
        [.. Batches.SelectMany(static batch => new (string, Func<Task<Measurement>>)[]
        {
            ($"XCron.Raft, batches of {batch}", () => LogProfile.AppendAsync(batch)),
            ("the bare file", () => LogProfile.BareAsync(batch)),
            ("DotNext.Net.Cluster, committed and flushed", () => DotNextLog.AppendAsync(batch)),
        })]);

    private static Task NodesAsync(int writers) => CompareAsync(
        $"Nodes in one process, {writers} writers, entries of {ClosedLoop.EntryBytes} bytes",
        ("XCron.Raft, one node; on disk before the response", () => MeasureAsync(1, writers)),
        ("XCron.Raft, three nodes over gRPC; on two disks before the response", () => MeasureAsync(3, writers)),
        ("DotNext.Net.Cluster, one node; in memory, flushed later", () => RivalAsync(1, writers)),
        ("DotNext.Net.Cluster, three nodes over TCP; in memory, flushed later", () => RivalAsync(3, writers)));

    private static Task DiskAsync(int writers) => CompareAsync(
        $"Nodes in one process and the limit of their disk, {writers} writers",
        ("the bare file, with a write and a sync for all writers", () => LogProfile.BareAsync(writers)),
        ("XCron.Raft, one node", () => MeasureAsync(1, writers)),
        ("XCron.Raft, three nodes over gRPC", () => MeasureAsync(3, writers)));

    /// <summary>Measures once, and also prints the highest memory use of the process.</summary>
    private static async Task AloneAsync(int nodes, int writers)
    {
        Console.WriteLine($"{Measurement.Columns}\n{await MeasureAsync(nodes, writers)}");
        using var process = Process.GetCurrentProcess();
        Console.WriteLine($"at most {process.PeakWorkingSet64 >> 20} MB of memory");
    }

    private static async Task RestartAsync()
    {
        Console.WriteLine($"Restart with {RestartProfile.Entries:N0} entries and no snapshot, {Rounds} times");
        for (var round = 0; round < Rounds; round++)
        {
            Say("XCron.Raft", await RestartProfile.RunAsync());
            Say("DotNext.Net.Cluster, only its log and state machine", await DotNextLog.RestartAsync());
        }
    }

    private static void Say(string name, (TimeSpan Started, TimeSpan Applied) took) => Console.WriteLine(string.Create(
        CultureInfo.InvariantCulture,
        $"{name,-76} | started {took.Started.TotalSeconds:N2} s, applied after {took.Applied.TotalSeconds:N2} s"));

    private static async Task<Measurement> MeasureAsync(int nodes, int writers)
    {
        await using var cluster = await NodeCluster.StartAsync(nodes);
        return await ClosedLoop.RunAsync(writers, cluster.ProposeAsync);
    }

    private static async Task<Measurement> RivalAsync(int nodes, int writers)
    {
        await using var cluster = await DotNextCluster.StartAsync(nodes);
        return await ClosedLoop.RunAsync(writers, cluster.ProposeAsync);
    }

    private static async Task CompareAsync(string title, params (string Name, Func<Task<Measurement>> Run)[] lines)
    {
        var runs = Array.ConvertAll(lines, _ => new List<Measurement>());
        for (var round = 0; round < Rounds; round++)
        {
            for (var i = 0; i < lines.Length; i++)
                runs[i].Add(await lines[i].Run());
        }

        Console.WriteLine($"{title}\n{"",-76} | {Measurement.Columns}");
        for (var i = 0; i < lines.Length; i++)
            Console.WriteLine($"{lines[i].Name,-76} | {Measurement.MedianOf(runs[i])}");
        Console.WriteLine();
    }
}
