using System.Diagnostics;
using System.Globalization;
using System.Threading.Channels;
using bench.Harness;
using XCron.Client;
using XCron.Client.Tests;

namespace bench.Recipes;

/// <summary>Measures how soon a row of the .NET outbox reaches xcron, and how fast a backlog drains.</summary>
internal static class OutboxProfile
{
    private const string Usage = "usage: outbox [--database 1|2|3] [--rows N] [--turns N] [--server PATH]";
    private const int Commits = 100;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(37);

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--database", "--rows", "--turns") is not { } options)
            return 2;
        var (only, rows) = (options.Number("--database", 0), options.Number("--rows", 30_000));
        foreach (var kind in OutboxDatabase.Kinds.Where((_, index) => only == 0 || only == index + 1))
        {
            await using var db = new OutboxDatabase(kind, ServerProcess.FreePorts(1)[0]);
            await db.CreateAsync();
            using var server = ServerProcess.Daemons(1, options.Server)[0];
            List<double> rates = [];
            for (var turn = 0; turn < options.Number("--turns", 3); turn++)
                rates.Add(await DrainAsync(db, server, $"backlog/{turn}/", rows));
            var waits = await WaitsAsync(db, server);
            Figures.Note($"{kind}, a backlog", rates.Median(), Unit.PerSecond);
            Figures.Note($"{kind}, a single row", waits[Commits / 2], Unit.Milliseconds);
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{kind}: {rates.Median():N0} rows a second; from the commit to xcron's "
                + $"answer {waits[Commits / 2]:F0} ms at the median, and at most {waits[^1]:F0} ms"));
        }

        return 0;
    }

    private static XCronTask OrderOf(string name) => XCronTask.After(
        name, TimeSpan.FromHours(1), "http://127.0.0.1:9/cancel", new { Id = name },
        new() { RetryFor = TimeSpan.FromDays(1) });

    private static async Task<double> DrainAsync(OutboxDatabase db, ServerProcess server, string prefix, int rows)
    {
        using var shop = ShopOf(db, server, Channel.CreateBounded<long>(1).Writer);
        await db.InTransactionAsync(async transaction =>
        {
            var outbox = shop.Services.GetRequiredService<XCronOutbox>();
            for (var row = 0; row < rows; row++)
                await outbox.ScheduleAsync(transaction, OrderOf(prefix + row));
        });
        var start = Stopwatch.GetTimestamp();
        await shop.StartAsync();
        while (await db.RunAsync("SELECT id FROM xcron_outbox LIMIT 1") is not [])
            await Task.Delay(Pause, TimeProvider.System);
        var seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        await shop.StopAsync();
        var tasks = await shop.Services.GetRequiredService<IXCronClient>().ListAsync(new() { NamePrefix = prefix })
            .CountAsync();
        return tasks == rows ? rows / seconds : throw new InvalidOperationException($"{rows} rows made {tasks} tasks.");
    }

    /// <summary>Returns the milliseconds in order.</summary>
    private static async Task<List<double>> WaitsAsync(OutboxDatabase db, ServerProcess server)
    {
        var answers = Channel.CreateBounded<long>(1);
        using var shop = ShopOf(db, server, answers.Writer);
        await shop.StartAsync();
        var outbox = shop.Services.GetRequiredService<XCronOutbox>();
        List<double> waits = [];
        for (var commit = 0; commit < Commits; commit++)
        {
            await db.InTransactionAsync(transaction => outbox.ScheduleAsync(transaction, OrderOf($"one/{commit}")));
            var committed = Stopwatch.GetTimestamp();
            waits.Add(Stopwatch.GetElapsedTime(committed, await answers.Reader.ReadAsync()).TotalMilliseconds);
            await Task.Delay(Pause + TimeSpan.FromMilliseconds(commit % 20), TimeProvider.System);
        }

        await shop.StopAsync();
        return [.. waits.Order()];
    }

    private static IHost ShopOf(OutboxDatabase db, ServerProcess server, ChannelWriter<long> answers)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddXCron(options => options.Servers = [$"http://127.0.0.1:{server.Port}"])
            .AddHttpMessageHandler(() => new AnswerTimes(answers));
        builder.Services.AddXCronOutbox(_ => db.Connect());
        return builder.Build();
    }

    private sealed class AnswerTimes(ChannelWriter<long> answers) : DelegatingHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var response = await base.SendAsync(request, cancellationToken);
            answers.TryWrite(Stopwatch.GetTimestamp());
            return response;
        }
    }
}
