using System.Globalization;

namespace bench.Harness;

/// <summary>Runs numbered cases in real time, each turn on new nodes, and prints the medians.</summary>
internal static class TimedCases
{
    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    public static double NowMs => (Time.GetUtcNow() - DateTimeOffset.UnixEpoch).TotalMilliseconds;

    public static async Task MeasureAsync<TProfile>(
        ProfileOptions options, (string Title, Func<TProfile, Task<Figure[]>> Measure)[] cases,
        Func<ServerProcess[], HttpClient, TProfile> newProfile, params string[] settings)
    {
        foreach (var (index, (title, measure)) in cases.Index())
        {
            if (options.Number("--case", index + 1) != index + 1)
                continue;
            List<Figure> figures = [];
            for (var turn = 0; turn < options.Number("--turns", 3); turn++)
                figures.AddRange(await OnNewNodesAsync(measure));
            figures.ForEach(figure => Figures.Note($"{index + 1}. {figure.Name}", figure.Value, figure.Unit));
            Console.WriteLine($"{index + 1}. {title}");
            foreach (var turns in figures.GroupBy(static figure => figure.Name, static figure => figure.Value))
                Console.WriteLine($"  {turns.Key}: {Text(turns.Median())} ({string.Join(", ", turns.Select(Text))})");
        }

        static string Text(double value) => value.ToString("0.###", CultureInfo.InvariantCulture);

        async Task<Figure[]> OnNewNodesAsync(Func<TProfile, Task<Figure[]>> measure)
        {
            var servers = ServerProcess.Daemons(options.Number("--nodes", 1), options.Server, settings);
            try
            {
                using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{servers[0].Port}") };
                return await measure(newProfile(servers, client));
            }
            finally
            {
                Array.ForEach(servers, static server => server.Dispose());
            }
        }
    }

    public static decimal SecondsFromNow(int seconds) => Time.GetUtcNow().ToUnixTimeSeconds() + seconds;

    public static Task WaitUntilAsync(decimal seconds) =>
        Task.Delay(TimeSpan.FromMilliseconds(Math.Max(0, ((double)seconds * 1000) - NowMs)), Time);

    /// <summary>Fails if the count stands still for long.</summary>
    public static async Task WaitForAsync(Func<int> count, int wanted)
    {
        for (var (last, since) = (0, Time.GetTimestamp()); count() is var now && now < wanted;)
        {
            if (now > last)
                (last, since) = (now, Time.GetTimestamp());
            if (Time.GetElapsedTime(since) > Patience)
                throw new TimeoutException($"The service has got {now} of {wanted} tasks.");
            await Task.Delay(TimeSpan.FromMilliseconds(200), Time);
        }
    }

    internal sealed record Figure(string Name, double Value)
    {
        public Unit Unit { get; init; } = Name.EndsWith(", s", StringComparison.Ordinal) ? Unit.Seconds : Unit.Number;
    }
}
