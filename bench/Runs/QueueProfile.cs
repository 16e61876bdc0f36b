using System.Globalization;
using bench.Harness;

namespace bench.Runs;

/// <summary>
/// Measures what queues cost. Two servers get the same tasks, one of them in a hundred queues. Their runs are due in
/// bursts that take turns, so a machine whose speed varies affects both in the same way.
/// </summary>
internal static class QueueProfile
{
    private const int Queues = 100;
    private const int DueAtOnce = 10_000;
    private const int TurnSeconds = 2;
    private const int LeastCreatesPerSecond = 50_000;
    private static readonly TimeSpan Idle = TimeSpan.FromSeconds(10);

    private const string Usage = "usage: queues [--tasks N] [--server PATH]";

    public static async Task<int> RunAsync(string[] options)
    {
        var (tasks, binary) = (1_000_000, ServerProcess.BuiltBinary());
        for (var i = 0; i < options.Length; i += 2)
        {
            switch (options[i], options.ElementAtOrDefault(i + 1))
            {
                case ("--tasks", { } value)
                    when int.TryParse(value, CultureInfo.InvariantCulture, out tasks) && tasks >= 2 * DueAtOnce:
                    break;
                case ("--server", { } value) when File.Exists(value):
                    binary = Path.GetFullPath(value);
                    break;
                default:
                    await Console.Error.WriteLineAsync(Usage);
                    return 2;
            }
        }

        await using var sink = await CallbackSink.StartAsync();
        using var without = ServerProcess.Daemons(1, binary)[0];
        using var within = ServerProcess.Daemons(1, binary)[0];
        var first = TimeProvider.System.GetUtcNow().Add(2 * Idle).ToUnixTimeSeconds()
            + (2 * tasks / LeastCreatesPerSecond);
        await LoadAsync(without, sink, tasks, queues: 0, first);
        await LoadAsync(within, sink, tasks, Queues, first + TurnSeconds);
        await Task.Delay(Idle, TimeProvider.System);
        ServerFigures[] figures = [new(without), new(within)];
        Console.WriteLine($"{tasks:N0} tasks take {figures[0].ResidentMegabytes():0} MB without queues, and "
            + $"{figures[1].ResidentMegabytes():0} MB in {Queues} queues");

        var processorBefore = Array.ConvertAll(figures, static server => server.ProcessorSeconds());
        var ratios = new List<double>();
        for (var pair = 0; pair < tasks / DueAtOnce; pair++)
        {
            var withoutMs = await BurstAsync(sink, 2 * pair);
            ratios.Add(await BurstAsync(sink, (2 * pair) + 1) / withoutMs);
        }

        var processor = (figures[1].ProcessorSeconds() - processorBefore[1])
            / (figures[0].ProcessorSeconds() - processorBefore[0]);
        ratios.Sort();
        Figures.Note("time in queues, times that without", ratios.Median(), Unit.Number);
        Figures.Note("memory in queues", figures[1].ResidentMegabytes(), Unit.Megabytes);
        Console.WriteLine($"{ratios.Count} times {DueAtOnce:N0} runs at once. In queues, they take "
            + $"{ratios[ratios.Count / 2]:P1} of the time (median; the middle half is {ratios[ratios.Count / 4]:P1} to "
            + $"{ratios[3 * ratios.Count / 4]:P1}) and {processor:P1} of the processor time");
        return 0;
    }

    private static async Task LoadAsync(ServerProcess server, CallbackSink sink, int tasks, int queues, long first)
    {
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}") };
        var load = new TaskLoad(client, sink.Url, queues);
        await load.MakeQueuesAsync();
        await load.RunAsync(tasks, i => first + (i / DueAtOnce * 2 * TurnSeconds));
    }

    /// <summary>Returns how many milliseconds after its due time the last callback of a burst arrived.</summary>
    private static async Task<double> BurstAsync(CallbackSink sink, int burst)
    {
        await sink.WaitForAsync((burst + 1) * DueAtOnce, TimeSpan.FromMinutes(10));
        return sink.LatenessSince(burst * DueAtOnce)[^1];
    }
}
