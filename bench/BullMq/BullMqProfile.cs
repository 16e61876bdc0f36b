using System.Diagnostics;
using bench.Creates;
using bench.Harness;

namespace bench.BullMq;

/// <summary>Compares one node with BullMQ, in turns. Both sides have a job on disk before they confirm it.</summary>
internal static class BullMqProfile
{
    private const string Usage = "usage: bullmq [--turns N] [--workers N] [--concurrency N] [--server PATH]";
    private const int Creates = 10_000;
    private const int Jobs = 30_000;

    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly string[] Names = ["single creates", "creates in batches", "a burst"];

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--turns", "--workers", "--concurrency") is not { } options)
            return 2;

        await BullMqSide.InstallAsync();
        using var receiver = new CheapReceiver();
        List<(double[] Ours, double[] Theirs)> turns = [];
        while (turns.Count < options.Number("--turns", 5))
            turns.Add((await OfXCronAsync(options, receiver), await OfBullMqAsync(options, receiver)));

        Console.WriteLine("| per second | xcron | BullMQ | ratio |\n| --- | --- | --- | --- |");
        foreach (var (index, name) in Names.Index())
        {
            var (ours, theirs) = (Median(turn => turn.Ours[index]), Median(turn => turn.Theirs[index]));
            var ratio = Median(turn => turn.Ours[index] / turn.Theirs[index]);
            Figures.Note($"{name}, times BullMQ", ratio, Unit.Share);
            Console.WriteLine(FormattableString.Invariant($"| {name} | {ours:N0} | {theirs:N0} | {ratio:0.0} |"));
        }

        return 0;

        double Median(Func<(double[] Ours, double[] Theirs), double> figure) =>
            turns.Select(figure).Median();
    }

    private static async Task<double[]> OfXCronAsync(ProfileOptions options, CheapReceiver receiver)
    {
        using var server = ServerProcess.Daemons(1, options.Server)[0];
        var load = new AbLoad([server.Port], keepAlive: true);
        await load.RunAsync(Creates);
        var began = Stopwatch.GetTimestamp();
        await load.RunAsync(Creates);
        var single = Creates / Stopwatch.GetElapsedTime(began).TotalSeconds;

        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}") };
        var due = Time.GetUtcNow().AddSeconds(2);
        var seconds = await new TaskLoad(client, receiver.Url).RunAsync(Jobs, _ => due.ToUnixTimeMilliseconds() / 1e3m);
        return [single, Jobs / seconds, await ReceiveAsync(receiver, due)];
    }

    private static async Task<double[]> OfBullMqAsync(ProfileOptions options, CheapReceiver receiver)
    {
        using var side = new BullMqSide();
        await side.StartRedisAsync();
        var single = await side.CreateAsync("add", $"{Creates}");
        var due = Time.GetUtcNow().AddSeconds(8);
        var batches = await side.CreateAsync("bulk", $"{Jobs}", $"{due.ToUnixTimeMilliseconds()}");
        for (var worker = 0; worker < options.Number("--workers", 1); worker++)
            await side.RunAsync("work", $"{options.Number("--concurrency", 256)}", receiver.Url);
        return [single, batches, await ReceiveAsync(receiver, due)];
    }

    /// <summary>Returns the requests per second, from the due time until the last one.</summary>
    private static async Task<double> ReceiveAsync(CheapReceiver receiver, DateTimeOffset due)
    {
        receiver.Reset();
        if (Time.GetUtcNow() >= due)
            throw new TimeoutException("The jobs were due before all was ready. Is the machine busy?");
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while (receiver.Arrivals.Count < Jobs)
            await Task.Delay(TimeSpan.FromMilliseconds(50), Time, limit.Token);
        return Jobs / (receiver.Arrivals.Last - due).TotalSeconds;
    }
}
