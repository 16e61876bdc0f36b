using System.Globalization;
using System.Text;
using bench.Harness;

namespace bench.Creates;

/// <summary>
/// Measures single creates, batches of several kinds of tasks, and their runs. Beside the rate, it prints the processor
/// time and the allocated bytes, because a regression can hide in the noise of a rate.
/// </summary>
internal static class CreatesProfile
{
    private const int BatchSize = 1000;
    private const int Connections = 4;
    private const int WarmUpTasks = 50_000;
    private const int SingleCreates = 10_000;
    private const int RunningTasks = 20_000;
    private const int LeadSeconds = 3;
    private const string Usage = "usage: creates [--tasks N] [--turns N] [--server PATH] [--against PATH]";

    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly Uri CreateTasks = new("/xcron/createTasks", UriKind.Relative);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private static readonly Kind[] Kinds =
    [
        new("one-time", static (_, due) => $"\"type\":2,\"format\":\"{due.ToUnixTimeSeconds()}\""),
        new("cron", static (_, due) => Cron($"{due.Second} {due.Minute} {due.Hour} * * 0-6")),
    ];

    /// <summary>Each task has other times than the 3,599 before it, which is more than xcron remembers.</summary>
    private static readonly Kind Different = new(
        "cron, all different", static (i, due) => Cron($"{i % 60} {i / 60 % 60} {due.Hour} * * 0-6"));

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--tasks", "--turns") is not { } options)
            return 2;

        string?[] binaries = options.Against is null ? [options.Server] : [options.Server, options.Against];
        var (tasks, turns) = (options.Number("--tasks", 500_000), options.Number("--turns", 5));
        List<(string What, string? Binary, Cost Cost)> costs = [];
        using var receiver = new CheapReceiver();
        for (var turn = 0; turn < turns; turn++)
        {
            foreach (var (kind, binary) in from kind in Kinds.Append(Different) from one in binaries select (kind, one))
            {
                using var server = ServerProcess.Daemons(1, binary)[0];
                using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}") };
                var node = new Node(client, new ServerFigures(server), receiver);
                if (kind == Kinds[0])
                {
                    costs.Add(("a single create, kept connection", binary, await node.MeasureSingleAsync(true)));
                    costs.Add(("a single create, new connection", binary, await node.MeasureSingleAsync(false)));
                }

                if (kind != Different)
                    costs.Add(($"a run, {kind.Name}", binary, await node.MeasureRunsAsync(kind)));
                costs.Add(($"a create, {kind.Name}", binary, await node.MeasureCreatesAsync(kind, tasks)));
            }
        }

        Console.WriteLine($"Medians of {turns} turns:");
        foreach (var same in costs.OrderBy(static one => one.What, StringComparer.Ordinal)
            .GroupBy(static one => (one.What, one.Binary), static one => one.Cost))
        {
            Figures.Note($"{same.Key.What}, rate", Median(static cost => cost.PerSecond), Unit.PerSecond);
            Figures.Note($"{same.Key.What}, processor", Median(static cost => cost.Microseconds), Unit.Microseconds);
            Figures.Note($"{same.Key.What}, allocated", Median(static cost => cost.Bytes), Unit.Bytes);
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"  {same.Key.What,-32} {Median(static cost => cost.PerSecond),9:N0} per second "
                + $"{Median(static cost => cost.Microseconds),6:F1} µs {Median(static cost => cost.Bytes),7:N0} bytes  "
                + $"{same.Key.Binary ?? "compiled at run time"}"));

            double Median(Func<Cost, double> figure) => same.Select(figure).Median();
        }

        return 0;
    }

    /// <summary>The zone has no offset, so that the fields can be those of a time in UTC.</summary>
    private static string Cron(string format) => $"\"type\":1,\"format\":\"{format}\",\"timezone\":\"Africa/Abidjan\"";

    /// <param name="Name">For the output.</param>
    /// <param name="Schedule">The fields of the task with this number that say when it is due.</param>
    private sealed record Kind(string Name, Func<int, DateTimeOffset, string> Schedule);

    /// <summary>Of one create or one run.</summary>
    private sealed record Cost(double PerSecond, double Microseconds, double Bytes);

    private sealed class Node(HttpClient client, ServerFigures figures, CheapReceiver receiver)
    {
        public async Task<Cost> MeasureCreatesAsync(Kind kind, int tasks)
        {
            var requests = RequestsOf(kind, Time.GetUtcNow().AddHours(12));
            await CreateAsync(requests, WarmUpTasks);
            return await MeasureAsync(tasks, async () =>
            {
                var start = Time.GetTimestamp();
                await CreateAsync(requests, tasks);
                return Time.GetElapsedTime(start);
            });
        }

        public async Task<Cost> MeasureSingleAsync(bool keepAlive)
        {
            var load = new AbLoad([client.BaseAddress!.Port], keepAlive);
            await load.RunAsync(SingleCreates);
            return await MeasureAsync(SingleCreates, async () =>
            {
                var start = Time.GetTimestamp();
                await load.RunAsync(SingleCreates);
                return Time.GetElapsedTime(start);
            });
        }

        public async Task<Cost> MeasureRunsAsync(Kind kind)
        {
            var due = DateTimeOffset.FromUnixTimeSeconds(Time.GetUtcNow().ToUnixTimeSeconds() + 1 + LeadSeconds);
            receiver.Reset();
            await CreateAsync(RequestsOf(kind, due), RunningTasks);
            return await MeasureAsync(RunningTasks, async () =>
            {
                while (receiver.Arrivals.Count < RunningTasks && Time.GetUtcNow() - due < Patience)
                    await Task.Delay(Look, Time);
                var (count, _, last) = receiver.Arrivals;
                return count == RunningTasks
                    ? last - due
                    : throw new InvalidOperationException($"{count} callbacks arrived for {RunningTasks} runs.");
            });
        }

        private async Task<Cost> MeasureAsync(int count, Func<Task<TimeSpan>> work)
        {
            var (bytes, seconds) = (await figures.AllocatedBytesAsync(client), figures.ProcessorSeconds());
            var took = await work();
            bytes = await figures.AllocatedBytesAsync(client) - bytes;
            seconds = figures.ProcessorSeconds() - seconds;
            return new Cost(count / took.TotalSeconds, 1e6 * seconds / count, bytes / count);
        }

        /// <summary>They are made beforehand, so that the client takes little of the processor.</summary>
        private byte[][] RequestsOf(Kind kind, DateTimeOffset due)
        {
            const int Requests = 18;
            var callback = $$"""{"url":"{{receiver.Url}}","body":{"order":1234567} }""";
            var tasks = Enumerable.Range(0, Requests * BatchSize)
                .Select(i => $$"""{{{kind.Schedule(i, due)}},"callback":{{callback}}}""");
            return [.. tasks.Chunk(BatchSize).Select(static some => Encoding.UTF8.GetBytes(Request(some)))];

            static string Request(string[] tasks) => $$"""{"tasks":[{{string.Join(',', tasks)}}]}""";
        }

        private Task CreateAsync(byte[][] requests, int tasks) => Parallel.ForAsync(
            0, tasks / BatchSize, new ParallelOptions { MaxDegreeOfParallelism = Connections }, async (i, stop) =>
            {
                using var content = new ByteArrayContent(requests[i % requests.Length]);
                using var answer = await client.PostAsync(CreateTasks, content, stop);
                var json = await answer.Content.ReadAsByteArrayAsync(stop);
                if (json.AsSpan().Count("\"code\":0,\"task_id\""u8) != BatchSize)
                    throw new IOException($"Not all were created: {Encoding.UTF8.GetString(json)}");
            });
    }
}
