using System.Globalization;
using bench.Harness;

namespace bench.Layers;

/// <summary>
/// Measures what a run costs by subtraction: it starts with a bare sender, and adds the daemon's layers one at a time.
/// A layer costs less than the speed of a machine varies, so all are measured briefly, in many turns.
/// </summary>
internal static class LayersProfile
{
    public static async Task<int> RunAsync(string[] arguments)
    {
        const string Usage = "usage: layers [--runs N] [--turns N]";
        if (ProfileOptions.Read(arguments, Usage, "--runs", "--turns") is not { } options)
            return 2;

        var (runs, turns) = (options.Number("--runs", 10_000), options.Number("--turns", 25));
        var layers = Enum.GetValues<Layer>();
        var costs = new List<Cost[]>();
        using var receiver = new CheapReceiver();

        // Two more turns let the code be compiled.
        for (var turn = -2; turn < turns; turn++)
        {
            var ofTurn = new Cost[layers.Length];
            foreach (var layer in turn % 2 == 0 ? layers : layers.OrderDescending().ToArray())
                ofTurn[(int)layer] = await MeasureAsync(layer, runs, receiver);
            if (turn >= 0)
                costs.Add(ofTurn);
        }

        Console.WriteLine($"For one run, medians of {turns} turns. Each line includes those above it.");
        Console.WriteLine($"{"layer",-12}{"µs",8}{"adds",8}{"bytes",8}{"adds",8}");
        foreach (var layer in layers.Select(static layer => (int)layer))
        {
            var total = Cost.MedianOf(costs.Select(turn => turn[layer]));
            var added = layer == 0 ? total : Cost.MedianOf(costs.Select(turn => turn[layer].Minus(turn[layer - 1])));
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{(Layer)layer,-12}{total.Microseconds,8:0.0}{added.Microseconds,8:0.0}"
                + $"{total.Bytes,8:0}{added.Bytes,8:0}"));
        }

        return 0;
    }

    private static async Task<Cost> MeasureAsync(Layer layer, int runs, CheapReceiver receiver)
    {
        await using ILayeredSender sender = layer < Layer.HandOvers
            ? new LoopSender(layer, runs, receiver.Url)
            : new PipelineSender(layer, runs, receiver.Url);
        receiver.Reset();
        GC.Collect();
        var before = SoFar(receiver);
        await sender.SendAllAsync();
        var cost = SoFar(receiver).Minus(before);
        return receiver.Arrivals.Count == runs
            ? new Cost(cost.Microseconds / runs, cost.Bytes / runs)
            : throw new InvalidOperationException($"{layer}: {receiver.Arrivals.Count} of {runs} requests arrived.");
    }

    private static Cost SoFar(CheapReceiver receiver) => new(
        (Environment.CpuUsage.TotalTime - receiver.ProcessorTime).TotalMicroseconds,
        GC.GetTotalAllocatedBytes(precise: true));

    private readonly record struct Cost(double Microseconds, double Bytes)
    {
        public static Cost MedianOf(IEnumerable<Cost> costs)
        {
            var all = costs.ToArray();
            return new(Median(static cost => cost.Microseconds), Median(static cost => cost.Bytes));

            double Median(Func<Cost, double> figure) => all.Select(figure).Median();
        }

        public Cost Minus(Cost other) => new(Microseconds - other.Microseconds, Bytes - other.Bytes);
    }
}
