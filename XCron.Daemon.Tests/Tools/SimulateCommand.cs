using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using XCron.Daemon.Tests.Simulation;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// <c>simulate --seeds 1000 --from 1</c> runs as many simulated clusters of schedulers as asked, on all cores, and
/// fails if one of them breaks a promise; <c>--history FILE</c> writes what happened in the last good one, and in each
/// one that failed to FILE.SEED.
/// </summary>
internal sealed class SimulateCommand
{
    public const string Usage =
        "usage: simulate [--seeds N] [--from S] [--step N] "
        + "[--workload general|watched|ordered|backfills|outages|days|hurried|neglected] "
            + "[--history FILE]";

    private const int MaxFailuresShown = 10;

    private readonly Lock _gate = new();
    private readonly List<long> _lateness = [];
    private SimulationReport _total = new() { Wrongs = [] };
    private (long LateMs, int Seed) _latest;
    private int _failures;

    private int Seeds { get; set; } = 200;

    private int From { get; set; } = 1;

    /// <summary>Every third seed simulates weeks. "--from 1 --step 3" leaves these out, and is much faster.</summary>
    private int Step { get; set; } = 1;

    private WorkloadKind Kind { get; set; }

    private string? HistoryFile { get; set; }

    public static SimulateCommand? Parse(string[] options)
    {
        var command = new SimulateCommand();
        for (var i = 0; i < options.Length; i += 2)
        {
            if (i + 1 == options.Length || !command.Take(options[i], options[i + 1]))
                return null;
        }

        return command;
    }

    /// <returns>The process's exit code.</returns>
    public int Run()
    {
        var start = Stopwatch.GetTimestamp();
        // Without a limit, the pool adds threads until a hundred simulations share the processors and the memory.
        var eachCore = new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount };
        var oneByOne = Partitioner.Create(Enumerable.Range(0, Seeds), EnumerablePartitionerOptions.NoBuffering);
        Parallel.ForEach(oneByOne, eachCore, number => RunOne(From + (number * Step)));
        var minutes = Stopwatch.GetElapsedTime(start).TotalMinutes;
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{Seeds} seeds from {From}, {Seeds / minutes:0} a minute, {_failures} failed; ")
            + (_total with { Lateness = _lateness }) + $"; latest in seed {_latest.Seed}");
        return _failures == 0 ? 0 : 1;
    }

    private void RunOne(int seed)
    {
        var simulation = new SchedulerSimulation(seed, Kind);
        string? failure = null;
        SimulationReport? report = null;
        try
        {
            report = simulation.Run();
            if (report.Wrongs.Count > 0)
                failure = report.WrongsShown();
        }
        catch (Exception broken)
        {
            failure = broken.ToString();
        }

        lock (_gate)
        {
            _total = report is null ? _total : _total.Plus(report with { Wrongs = [], Lateness = [] });
            _lateness.AddRange(report?.Lateness ?? []);
            if (report is { Lateness.Count: > 0 } && report.Lateness.Max() is var lateMs && lateMs > _latest.LateMs)
                _latest = (lateMs, seed);
            if (failure is not null && ++_failures <= MaxFailuresShown)
                Console.WriteLine($"seed {seed}, {simulation.Plan}: {failure}");
            if (HistoryFile is not null)
                File.WriteAllLines(failure is null ? HistoryFile : $"{HistoryFile}.{seed}", simulation.History.Lines());
        }
    }

    private bool Take(string option, string value)
    {
        switch (option)
        {
            case "--seeds" when int.TryParse(value, CultureInfo.InvariantCulture, out var seeds) && seeds > 0:
                Seeds = seeds;
                return true;
            case "--from" when int.TryParse(value, CultureInfo.InvariantCulture, out var from) && from >= 0:
                From = from;
                return true;
            case "--step" when int.TryParse(value, CultureInfo.InvariantCulture, out var step) && step > 0:
                Step = step;
                return true;
            case "--workload" when Enum.TryParse<WorkloadKind>(value, ignoreCase: true, out var kind)
                && Enum.IsDefined(kind):
                Kind = kind;
                return true;
            case "--history":
                HistoryFile = value;
                return true;
            default:
                return false;
        }
    }
}
