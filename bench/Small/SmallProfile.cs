using System.Globalization;
using System.Text;
using bench.Creates;
using bench.Harness;

namespace bench.Small;

/// <summary>
/// Measures what a small installation costs: three idle nodes beside three of etcd, and the memory of one node during
/// and after a burst. It runs one thing at a time, because the device counts the writes of all programs.
/// </summary>
internal sealed class SmallProfile(int nightlyTasks, TimeSpan idleTime)
{
    private const int Nodes = 3;
    private const int BurstTasks = 10_000;
    private const int LeadSeconds = 5;
    private const string Usage = "usage: small [--tasks N] [--seconds N] [--turns N] [--server PATH] [--against PATH]";

    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan AfterBurst = TimeSpan.FromSeconds(45);

    private readonly List<(string Figure, string Program, double Value)> _results = [];

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--tasks", "--seconds", "--turns") is not { } options)
            return 2;
        if (!EtcdCluster.IsInstalled)
            Console.WriteLine("etcd is left out. Debian has it in the package etcd-server.");

        string?[] binaries = options.Against is null ? [options.Server] : [options.Server, options.Against];
        var turns = options.Number("--turns", 3);
        var profile = new SmallProfile(
            options.Number("--tasks", 300), TimeSpan.FromSeconds(options.Number("--seconds", 60)));
        for (var turn = 0; turn < turns; turn++)
        {
            foreach (var binary in binaries)
            {
                await profile.MeasureClusterAsync(binary);
                await profile.MeasureBurstAsync(binary);
            }

            if (EtcdCluster.IsInstalled)
                await profile.MeasureEtcdAsync();
        }

        profile.Print(turns);
        return 0;
    }

    private static string NameOf(string? binary) => binary ?? "compiled at run time";

    private async Task MeasureClusterAsync(string? binary)
    {
        var nodes = ServerProcess.Daemons(Nodes, binary);
        try
        {
            await CreateNightlyTasksAsync(nodes[0]);
            await MeasureIdleAsync(NameOf(binary), Array.ConvertAll(nodes, static node => node.ProcessId));
        }
        finally
        {
            Array.ForEach(nodes, static node => node.Dispose());
        }
    }

    private async Task MeasureEtcdAsync()
    {
        using var etcd = new EtcdCluster();
        await MeasureIdleAsync("etcd", etcd.ProcessIds);
        await etcd.RequireHealthyAsync();
    }

    private async Task CreateNightlyTasksAsync(ServerProcess node)
    {
        const int HoursAheadInShanghai = 8;
        var hour = Time.GetUtcNow().AddHours(HoursAheadInShanghai + 12).Hour;
        var url = new Uri($"http://127.0.0.1:{node.Port}/xcron/createTask");
        using var client = new HttpClient();
        for (var task = 0; task < nightlyTasks; task++)
        {
            var json = $$"""
                {"type": 1, "name": "nightly/{{task}}", "format": "{{task % 60}} {{hour}} * * *",
                 "timezone": "Asia/Shanghai", "callback": {"url": "http://127.0.0.1:9/nightly"} }
                """;
            using var content = new StringContent(json, Encoding.UTF8, "application/json");
            using var answer = await client.PostAsync(url, content);
            answer.EnsureSuccessStatusCode();
        }
    }

    /// <summary>Each figure is the mean of the nodes.</summary>
    private async Task MeasureIdleAsync(string program, int[] processIds)
    {
        var nodes = Array.ConvertAll(processIds, static id => new ProcessFigures(id));
        await Task.Delay(Settling, Time);
        var bytesBefore = Device.WrittenBytes();
        var processorBefore = nodes.Average(static node => node.ProcessorSeconds());
        var start = Time.GetTimestamp();
        await Task.Delay(idleTime, Time);
        var elapsed = Time.GetElapsedTime(start);
        var processor = nodes.Average(static node => node.ProcessorSeconds()) - processorBefore;
        var gigabytes = (Device.WrittenBytes() - bytesBefore) / 1e9 / nodes.Length;

        _results.Add(("idle: percent of a core", program, 100 * processor / elapsed.TotalSeconds));
        _results.Add(("idle: resident MB", program, nodes.Average(static node => node.ResidentMegabytes())));
        _results.Add(("idle: private MB", program, nodes.Average(static node => node.PrivateMegabytes())));
        _results.Add(("idle: GB written in a day", program, gigabytes / elapsed.TotalDays));
    }

    private async Task MeasureBurstAsync(string? binary)
    {
        using var node = ServerProcess.Daemons(1, binary)[0];
        await using var sink = await CallbackSink.StartAsync();
        var dueSeconds = Time.GetUtcNow().ToUnixTimeSeconds() + LeadSeconds;
        await new AbLoad([node.Port], keepAlive: false, dueSeconds, sink.Url).RunAsync(BurstTasks);
        await sink.WaitForAsync(BurstTasks, atMost: AfterBurst);
        if (sink.Count != BurstTasks)
            throw new InvalidOperationException($"{sink.Count} of {BurstTasks} runs have come");
        await Task.Delay(AfterBurst, Time);

        var figures = new ProcessFigures(node.ProcessId);
        _results.Add(("burst: resident MB at the peak", NameOf(binary), figures.PeakMegabytes()));
        _results.Add(("burst: resident MB 45 s later", NameOf(binary), figures.ResidentMegabytes()));
        _results.Add(("burst: private MB 45 s later", NameOf(binary), figures.PrivateMegabytes()));
    }

    private void Print(int turns)
    {
        Console.WriteLine($"Medians of {turns} turns:");
        foreach (var figure in _results.GroupBy(static result => result.Figure))
        {
            foreach (var program in figure.GroupBy(static result => result.Program, static result => result.Value))
            {
                var unit = figure.Key.Contains(" MB", StringComparison.Ordinal) ? Unit.Megabytes : Unit.Number;
                if (program.Key != "etcd")
                    Figures.Note(figure.Key, program.Median(), unit);
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture, $"  {figure.Key,-32} {program.Median(),7:F2}  {program.Key}"));
            }
        }
    }
}
