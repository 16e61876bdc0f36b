using System.Collections.Concurrent;

namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>Runs a range of seeds of <see cref="SeatSimulation"/> on all cores.</summary>
internal static class SeatsCommand
{
    private const int MaxFailuresShown = 10;

    /// <returns>The process's exit code.</returns>
    public static int Run(int from, int seeds)
    {
        var (failures, counts) = Simulate(from, seeds, Environment.ProcessorCount);
        foreach (var (seed, failure) in failures.Take(MaxFailuresShown))
            Console.WriteLine($"seed {seed}: {(seeds == 1 ? failure : failure.InnerException!.Message)}");
        foreach (var happened in Enum.GetValues<SeatEvent>())
            Console.WriteLine($"{counts[(int)happened],10}  {happened}");
        Console.WriteLine($"{seeds} seeds from {from}, {failures.Length} failed");
        return failures.Length == 0 ? 0 : 1;
    }

    /// <summary>Returns the failures, and in how many seeds each <see cref="SeatEvent"/> has happened.</summary>
    public static ((int Seed, Exception Failure)[] Failures, int[] Counts) Simulate(int from, int seeds, int threads)
    {
        var failures = new ConcurrentBag<(int Seed, Exception)>();
        var counts = new int[Enum.GetValues<SeatEvent>().Length];
        Parallel.For(from, from + seeds, new ParallelOptions { MaxDegreeOfParallelism = threads }, seed =>
        {
            var simulation = new SeatSimulation(SeatPlan.Draw(seed));
            try
            {
                simulation.Run();
            }
            catch (InvalidOperationException failure)
            {
                failures.Add((seed, failure));
            }

            foreach (var (happened, count) in simulation.World.Witness.Counts.Index())
                Interlocked.Add(ref counts[happened], Math.Sign(count)); // the other seeds add to it too
        });
        return ([.. failures.OrderBy(static failure => failure.Seed)], counts);
    }
}
