using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using bench.Harness;

namespace bench.Runs;

/// <summary>
/// Measures how fast a burst of runs is sent that are all due in the same second. The rate is given as a share of what
/// wrk reaches with the same receiver, in turns, because the speed of a machine varies more than this share.
/// </summary>
internal static class BurstProfile
{
    private const string Usage =
        "usage: burst [--tasks N] [--nodes N] [--turns N] [--retry-for SECONDS] [--server PATH] [--against PATH]";

    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    /// <summary>The processor time includes this time after the last callback, in which results are recorded.</summary>
    private static readonly TimeSpan Recording = TimeSpan.FromMilliseconds(250);

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--tasks", "--nodes", "--turns", "--retry-for") is not { } options)
            return 2;

        string?[] binaries = options.Against is null ? [options.Server] : [options.Server, options.Against];
        int[] clusters = options.Number("--nodes", 0) is > 0 and var only ? [only] : [1, 3];
        var (tasks, turns) = (options.Number("--tasks", 100_000), options.Number("--turns", 5));
        var cases = clusters.SelectMany(nodes => binaries.Select(binary => new Case(nodes, binary))).ToList();
        if (options.Number("--retry-for", 0) is > 0 and var seconds)
            cases.AddRange(clusters.Select(nodes => new Case(nodes, options.Server, seconds)));
        using var receiver = new CheapReceiver();
        for (var turn = 1; turn <= turns; turn++)
        {
            if (await RunWrkAsync(receiver) is not { } wrkPerSecond)
                return 1;
            Print($"turn {turn}: wrk sends {wrkPerSecond:N0} per second");
            foreach (var measured in cases)
            {
                measured.Bursts.Add(await SendAsync(measured, tasks, receiver, wrkPerSecond));
                Print($"  {measured}: {measured.Bursts[^1]}");
            }
        }

        Print($"{tasks:N0} runs due in the same second, medians of {turns} turns:");
        foreach (var measured in cases)
        {
            var median = Burst.MedianOf(measured.Bursts);
            Figures.Note($"{measured.Nodes} nodes, rate", median.PerSecond, Unit.PerSecond);
            Figures.Note($"{measured.Nodes} nodes, processor", median.Microseconds, Unit.Microseconds);
            Figures.Note($"{measured.Nodes} nodes, the first callback", median.FirstMs, Unit.Milliseconds);
            Print($"  {measured}: {median}");
        }

        return 0;
    }

    /// <summary>Returns the requests per second, or null if wrk is not installed.</summary>
    private static async Task<double?> RunWrkAsync(CheapReceiver receiver)
    {
        var script = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(script, """wrk.method = "POST"; wrk.body = "{}" """);
            var start = new ProcessStartInfo("wrk", ["-t1", "-c64", "-d2s", "-s", script, receiver.Url])
            {
                RedirectStandardOutput = true,
            };
            using var wrk = Process.Start(start)!;
            var report = await wrk.StandardOutput.ReadToEndAsync();
            var rate = report.Split("Requests/sec:")[1].Split('\n')[0];
            return double.Parse(rate, CultureInfo.InvariantCulture);
        }
        catch (Win32Exception exception)
        {
            Console.Error.WriteLine($"This measurement needs wrk (apt-get install wrk): {exception.Message}");
            return null;
        }
        finally
        {
            File.Delete(script);
        }
    }

    /// <summary>Uses new servers, so that nothing is warm that would be cold for the first burst of a day.</summary>
    private static async Task<Burst> SendAsync(Case measured, int tasks, CheapReceiver receiver, double wrkPerSecond)
    {
        var servers = ServerProcess.Daemons(measured.Nodes, measured.Binary);
        try
        {
            var due = await CreateAsync(servers, tasks, receiver.Url, measured.RetryFor);
            receiver.Reset();
            await Task.Delay(due - Time.GetUtcNow() - Look, Time);
            var (before, appliedBefore) = (ProcessorSeconds(servers), ApplierTime(servers));
            while (receiver.Arrivals.Count < tasks && Time.GetUtcNow() - due < Patience)
                await Task.Delay(Look, Time);
            await Task.Delay(Recording, Time);
            var (count, first, last) = receiver.Arrivals;
            if (count != tasks)
                throw new InvalidOperationException($"{count} callbacks arrived for {tasks} runs.");

            var perSecond = tasks / (last - due).TotalSeconds;
            var microseconds = 1e6 * (ProcessorSeconds(servers) - before) / tasks;
            var applying = (ApplierTime(servers) - appliedBefore).TotalMicroseconds / tasks;
            return new Burst(
                perSecond / wrkPerSecond, perSecond, microseconds, applying, (first - due).TotalMilliseconds);
        }
        finally
        {
            foreach (var server in servers)
                server.Dispose();
        }
    }

    /// <summary>Creates the tasks, and returns when they are due.</summary>
    private static async Task<DateTimeOffset> CreateAsync(ServerProcess[] servers, int tasks, string url, int retryFor)
    {
        var leadSeconds = 2 + ((long)tasks * (1 + servers.Length) / 100_000);
        var due = DateTimeOffset.FromUnixTimeSeconds(Time.GetUtcNow().ToUnixTimeSeconds() + 1 + leadSeconds);
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{servers[0].Port}") };
        var retry = retryFor == 0 ? "" : $"\"retry\":{{\"for\":{retryFor}}},";
        await new TaskLoad(client, url) { Options = retry }.RunAsync(tasks, _ => due.ToUnixTimeSeconds());
        return due - Time.GetUtcNow() > Recording
            ? due
            : throw new TimeoutException("The tasks were due before all were created. Is the machine busy?");
    }

    private static double ProcessorSeconds(ServerProcess[] servers) =>
        servers.Sum(static server => new ServerFigures(server).ProcessorSeconds());

    private static TimeSpan ApplierTime(ServerProcess[] servers) =>
        ThreadTime.Of(servers[0].ProcessId, "xcron-raft applier");

    private static void Print(FormattableString line) => Console.WriteLine(FormattableString.Invariant(line));

    private sealed record Case(int Nodes, string? Binary, int RetryFor = 0)
    {
        public List<Burst> Bursts { get; } = [];

        public override string ToString() =>
            $"{(Nodes == 1 ? "1 node" : $"{Nodes} nodes")}, {Binary ?? "compiled at run time"}"
            + (RetryFor == 0 ? "" : ", with retry.for");
    }

    /// <param name="Share">The rate as a share of wrk's rate in the same turn.</param>
    /// <param name="PerSecond">The runs per second, from the due time until the last callback has arrived.</param>
    /// <param name="Microseconds">The processor time of all nodes for each run.</param>
    /// <param name="Applying">The part of it that the applier of one node takes.</param>
    /// <param name="FirstMs">How late the first callback arrived.</param>
    private sealed record Burst(double Share, double PerSecond, double Microseconds, double Applying, double FirstMs)
    {
        public static Burst MedianOf(List<Burst> bursts)
        {
            return new Burst(
                Median(static burst => burst.Share),
                Median(static burst => burst.PerSecond),
                Median(static burst => burst.Microseconds),
                Median(static burst => burst.Applying),
                Median(static burst => burst.FirstMs));

            double Median(Func<Burst, double> figure) => bursts.Select(figure).Median();
        }

        public override string ToString() => string.Create(
            CultureInfo.InvariantCulture,
            $"{Share:0.00} of wrk, {PerSecond:N0} per second, {Microseconds:0.0} µs of processor time each, "
            + $"{Applying:0.0} µs on one applier, the first after {FirstMs:0.0} ms");
    }
}
