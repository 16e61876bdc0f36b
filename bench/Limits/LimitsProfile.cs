using System.Diagnostics;
using System.Globalization;
using bench.Harness;

namespace bench.Limits;

/// <summary>
/// Goes through the stated limits, at a tenth and at the full size. It shows what grows faster than its work, and what
/// delays other runs.
/// </summary>
internal static class LimitsProfile
{
    private const string Usage = "usage: limits [--from N] [--to N] [--turns N] [--server PATH]";

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--from", "--to", "--turns") is not { } options)
            return 2;

        Console.WriteLine($"one node, {options.Server ?? "compiled at run time"}; each figure at a tenth, and in full");
        Console.WriteLine("| | what | size | processor, s | more memory, MB | latest other run, ms |");
        Console.WriteLine("| --- | --- | --- | --- | --- | --- |");
        for (var number = options.Number("--from", 1); number <= options.Number("--to", Stories.All.Length); number++)
        {
            var story = Stories.All[number - 1];
            List<(string What, bool IsFull, Cost Cost)> found = [];
            for (var turn = 0; turn < 2 * options.Number("--turns", 1); turn++)
            {
                var isFull = turn % 2 == 1;
                await using var node = await LimitNode.StartAsync(options.Server);
                await story.RunAsync(
                    node,
                    isFull ? story.Size : story.Size / 10,
                    async (what, work) => found.Add((what, isFull, await MeasureAsync(node, work))));
            }

            foreach (var (what, _, cost) in found.Where(static one => one.IsFull))
            {
                Figures.Note($"{number}. {what}, processor", cost.Seconds, Unit.Seconds);
                Figures.Note($"{number}. {what}, the latest other run", cost.LateMs, Unit.Milliseconds);
            }

            foreach (var part in found.GroupBy(static one => one.What))
            {
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"| {number} | {part.Key} | {story.Size:N0} | {Both("0.00", static one => one.Seconds)} | "
                    + $"{Both("0", static one => one.Megabytes)} | {Both("0", static one => one.LateMs)} |"));

                string Both(string format, Func<Cost, double> figure) => string.Join(
                    ", ",
                    from one in part
                    group figure(one.Cost) by one.IsFull into turns
                    select turns.Median().ToString(format, CultureInfo.InvariantCulture));
            }
        }

        return 0;
    }

    /// <summary>The processor time is without what the node needs for the other runs in that time.</summary>
    private static async Task<Cost> MeasureAsync(LimitNode node, Func<Task> work)
    {
        await node.WaitUntilCalmAsync();
        var (began, seconds) = (Stopwatch.GetTimestamp(), node.ProcessorSeconds());
        var (megabytes, arrived) = (node.ResidentMegabytes(), node.Bystanders.Count);
        await work();
        await node.WaitUntilCalmAsync();
        seconds = node.ProcessorSeconds() - seconds - (node.IdleShare * Stopwatch.GetElapsedTime(began).TotalSeconds);
        return new(
            Math.Max(0, seconds), Math.Max(0, node.ResidentMegabytes() - megabytes),
            node.Bystanders.LatenessSince(arrived)[^1]);
    }

    private sealed record Cost(double Seconds, double Megabytes, long LateMs);
}
