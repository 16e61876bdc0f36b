using System.Globalization;
using System.Text;
using bench.Harness;

namespace bench.Runs;

/// <summary>
/// Measures how late runs arrive that are due at a constant rate on one node. It creates tasks with "@every 10s" at
/// that rate for ten seconds, so that their due times are evenly distributed.
/// </summary>
internal static class SteadyProfile
{
    private const int IntervalSeconds = 10;
    private const int MostUnderWay = 200;
    private const string Usage = "usage: steady [--rate N] [--seconds N] [--turns N] [--server PATH]";

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--rate", "--seconds", "--turns") is not { } options)
            return 2;

        var binary = options.Server;
        var (rate, seconds) = (options.Number("--rate", 1000), options.Number("--seconds", 30));
        Console.WriteLine($"{rate:N0} runs per second on one node, {binary ?? "compiled at run time"}");
        using var server = ServerProcess.Daemons(1, binary)[0];
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}") };
        await using var sink = await CallbackSink.StartAsync();
        await CreateAsync(client, sink.Url, rate);
        await Task.Delay(TimeSpan.FromSeconds(IntervalSeconds), TimeProvider.System);
        for (var turn = 0; turn < options.Number("--turns", 1); turn++)
            await WatchAsync(new ServerFigures(server), client, sink, seconds);
        return 0;
    }

    /// <summary>Prints the lateness, and the three things that cause it.</summary>
    private static async Task WatchAsync(ServerFigures figures, HttpClient client, CallbackSink sink, int seconds)
    {
        var (paused, slowFlushes) = (await figures.PausedSecondsAsync(client), await figures.SlowFlushesAsync(client));
        var (before, stolen) = (sink.Count, StolenSeconds());
        await Task.Delay(TimeSpan.FromSeconds(seconds), TimeProvider.System);
        var late = sink.LatenessSince(before);
        stolen = (StolenSeconds() - stolen) / Environment.ProcessorCount;
        paused = await figures.PausedSecondsAsync(client) - paused;
        slowFlushes = await figures.SlowFlushesAsync(client) - slowFlushes;
        Figures.NoteLateness("lateness", late);
        Figures.Note("pauses of the garbage collector", 1000 * paused, Unit.Milliseconds);
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"  {late.Length / (double)seconds:N0} per second; lateness in ms: p50 {late[late.Length / 2]}, "
            + $"p99 {late[late.Length * 99 / 100]}, last {late[^1]}; early {late.Count(ms => ms < 0)}; "
            + $"stolen {stolen / seconds:P1}, collecting {paused / seconds:P1}, {slowFlushes} flushes over 5 ms"));
    }

    /// <summary>How long the host of this virtual machine has withheld its processors. 0 except on Linux.</summary>
    private static double StolenSeconds()
    {
        const int StealColumn = 8;
        const double TicksPerSecond = 100;
        if (!OperatingSystem.IsLinux())
            return 0;
        var columns = File.ReadLines("/proc/stat").First().Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return long.Parse(columns[StealColumn], CultureInfo.InvariantCulture) / TicksPerSecond;
    }

    /// <summary>Creates tasks that run at this rate from the moment when it returns.</summary>
    public static async Task CreateAsync(HttpClient client, string url, int rate)
    {
        var task = $$"""{"type":1,"format":"@every {{IntervalSeconds}}s","callback":{"url":"{{url}}"} }""";
        using var places = new SemaphoreSlim(MostUnderWay);
        var start = TimeProvider.System.GetTimestamp();
        var creates = new Task[rate * IntervalSeconds];
        for (var i = 0; i < creates.Length; i++)
        {
            var wait = TimeSpan.FromSeconds((double)i / rate) - TimeProvider.System.GetElapsedTime(start);
            if (wait > TimeSpan.Zero)
                await Task.Delay(wait, TimeProvider.System);
            await places.WaitAsync();
            creates[i] = OneAsync();
        }

        await Task.WhenAll(creates);

        async Task OneAsync()
        {
            using var content = new StringContent(task, Encoding.UTF8, "application/json");
            using var answer = await client.PostAsync(new Uri("/xcron/createTask", UriKind.Relative), content);
            answer.EnsureSuccessStatusCode();
            places.Release();
        }
    }
}
