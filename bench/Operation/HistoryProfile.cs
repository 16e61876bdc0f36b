using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using bench.Harness;

namespace bench.Operation;

/// <summary>Measures what the history costs a node, in turns with nodes that have none, and how fast it is copied.
/// </summary>
internal static class HistoryProfile
{
    private const string Usage = "usage: history [--case 1|2|3|4] [--turns N] [--rows N] [--server PATH]";
    private const int BurstRuns = 100_000;

    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);

    private static long NowSeconds => Time.GetUtcNow().ToUnixTimeSeconds();

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--case", "--turns", "--rows") is not { } options)
            return 2;

        var (only, turns) = (options.Number("--case", 0), options.Number("--turns", 7));
        if (only is 0 or 1)
        {
            await CompareAsync(
                options.Server, turns, BurstAsync,
                ("creates a second", Unit.PerSecond), ("runs a second", Unit.PerSecond),
                ("µs of processor time a run", Unit.Microseconds), ("MB", Unit.Megabytes),
                ("s until the last row", Unit.Seconds));
        }

        if (only is 0 or 2)
        {
            await CompareAsync(
                options.Server, turns, SteadyAsync,
                ("ms late at p50", Unit.Milliseconds), ("ms late at p99", Unit.Milliseconds), ("MB", Unit.Megabytes));
        }

        if (only is 0 or 3)
            await HistorySearches.RunAsync(options.Number("--rows", 10_000_000));
        if (only is 0 or 4)
            await CopyAsync(options.Server, options.Number("--rows", 1_000_000));
        return 0;
    }

    private static async Task CompareAsync(
        string? binary, int turns, Func<ServerProcess, bool, Task<double[]>> measure,
        params (string Name, Unit Unit)[] names)
    {
        List<double[]> with = [], without = [];
        for (var run = 0; run < 2 * turns; run++)
        {
            // Each kind goes first in every second turn.
            var hasHistory = run % 4 is 0 or 3;
            using var server = ServerProcess.Daemons(1, binary, "--history.keep", hasHistory ? "30d" : "0")[0];
            (hasHistory ? with : without).Add(await measure(server, hasHistory));
        }

        foreach (var (index, (name, unit)) in names.Index())
        {
            var (on, off) = (with.ConvertAll(one => one[index]), without.ConvertAll(one => one[index]));
            Figures.Note(name, on.Median(), unit);
            var ratio = on.Zip(off, static (one, other) => one / other).Median();
            Print(
                $"{name}: {on.Median():N1} with the history, {off.Median():N1} without; ratio in a turn {ratio:0.00}");
        }
    }

    private static async Task<double[]> BurstAsync(ServerProcess server, bool hasHistory)
    {
        using var receiver = new CheapReceiver();
        using var client = ClientOf(server);
        var due = DateTimeOffset.FromUnixTimeSeconds(NowSeconds + 4);
        var load = new TaskLoad(client, receiver.Url) { IsNamed = true };
        var creating = await load.RunAsync(BurstRuns, _ => due.ToUnixTimeSeconds());
        await Task.Delay(due - Time.GetUtcNow() - Look, Time);
        var figures = new ServerFigures(server);
        var before = figures.ProcessorSeconds();
        while (receiver.Arrivals.Count < BurstRuns)
            await Task.Delay(Look, Time);
        var last = receiver.Arrivals.Last;

        // The last results are recorded meanwhile. A search first writes the rows that wait.
        await Task.Delay(5 * Look, Time);
        if (hasHistory)
            await ReadAsync(client, "listHistory?limit=1");
        var (writtenSeconds, used) = ((Time.GetUtcNow() - last).TotalSeconds, figures.ProcessorSeconds() - before);
        var megabytes = MegabytesOf(server);
        if (hasHistory && await CountRowsAsync(client, "") is not BurstRuns and var count)
            throw new InvalidOperationException($"The history has {count} rows for {BurstRuns} runs.");
        return
        [
            BurstRuns / creating, BurstRuns / (last - due).TotalSeconds, 1e6 * used / BurstRuns, megabytes,
            writtenSeconds,
        ];
    }

    private static async Task<double[]> SteadyAsync(ServerProcess server, bool hasHistory)
    {
        using var client = ClientOf(server);
        var late = await SendSteadilyAsync(client, rate: 1000, seconds: 15, static () => Task.CompletedTask);
        return [late[late.Length / 2], late[late.Length * 99 / 100], MegabytesOf(server)];
    }

    /// <summary>Returns how late the runs were, in order.</summary>
    private static async Task<long[]> SendSteadilyAsync(HttpClient client, int rate, int seconds, Func<Task> meanwhile)
    {
        await using var sink = await CallbackSink.StartAsync();
        await sink.WarmUpAsync();
        var first = NowSeconds + 2;
        var load = new TaskLoad(client, sink.Url) { IsNamed = true };
        await load.RunAsync(rate * seconds, index => first + ((decimal)index / rate));
        await Task.Delay(TimeSpan.FromSeconds(2), Time);
        await meanwhile();
        while (sink.Count < rate * seconds)
            await Task.Delay(Look, Time);
        return sink.LatenessSince(0);
    }

    private static async Task CopyAsync(string? binary, int rows)
    {
        var servers = ServerProcess.Daemons(3, binary, "--completed_retention", "1");
        try
        {
            using var receiver = new CheapReceiver();
            using HttpClient client = ClientOf(servers[0]), replaced = ClientOf(servers[2]);
            for (var sent = BurstRuns; sent <= rows; sent += BurstRuns)
            {
                await new TaskLoad(client, receiver.Url) { IsNamed = true }.RunAsync(BurstRuns, _ => NowSeconds + 2);
                while (receiver.Arrivals.Count < sent)
                    await Task.Delay(Look, Time);
            }

            var start = Time.GetTimestamp();
            await servers[2].ReplaceAsync();
            await UntilAsync(replaced, "status", static data => data.GetProperty("ok").GetBoolean());
            var late = await SendSteadilyAsync(client, rate: 200, seconds: 20, async () =>
            {
                await UntilAsync(
                    replaced, "listHistory?limit=1", static data => data.GetProperty("complete").GetBoolean());
                Print($"a new node has all rows {Time.GetElapsedTime(start).TotalSeconds:N1} s after its start");
            });
            Print($"  200 runs a second meanwhile: p99 {late[late.Length * 99 / 100]} ms late, the last {late[^1]} ms");
            Print($"  it has {await CountRowsAsync(replaced, $"&url_prefix={receiver.Url}"):N0} of {rows:N0} rows");
        }
        finally
        {
            Array.ForEach(servers, static server => server.Dispose());
        }
    }

    private static async Task UntilAsync(HttpClient client, string call, Func<JsonElement, bool> holds)
    {
        for (var start = Time.GetTimestamp(); Time.GetElapsedTime(start).TotalMinutes < 5;)
        {
            try
            {
                if (holds(await ReadAsync(client, call)))
                    return;
            }
            catch (HttpRequestException)
            {
                // The node is starting.
            }

            await Task.Delay(5 * Look, Time);
        }

        throw new TimeoutException(await client.GetStringAsync(new Uri("/xcron/status", UriKind.Relative)));
    }

    private static async Task<int> CountRowsAsync(HttpClient client, string filter)
    {
        var count = 0;
        for (var cursor = ""; cursor is not null;)
        {
            var next = cursor == "" ? "" : $"&cursor={cursor}";
            var page = await ReadAsync(client, $"listHistory?limit=1000{filter}{next}");
            count += page.GetProperty("runs").GetArrayLength();
            cursor = page.GetProperty("next_cursor").GetString();
        }

        return count;
    }

    private static async Task<JsonElement> ReadAsync(HttpClient client, string call) =>
        JsonElement.Parse(await client.GetStringAsync(new Uri($"/xcron/{call}", UriKind.Relative))).GetProperty("data");

    private static double MegabytesOf(ServerProcess server)
    {
        using var process = Process.GetProcessById(server.ProcessId);
        return process.PeakWorkingSet64 / 1e6;
    }

    private static HttpClient ClientOf(ServerProcess server) =>
        new() { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}") };

    private static void Print(FormattableString line) => Console.WriteLine(line.ToString(CultureInfo.InvariantCulture));
}
