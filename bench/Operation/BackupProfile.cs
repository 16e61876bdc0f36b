using System.Globalization;
using bench.Harness;

namespace bench.Operation;

/// <summary>
/// Measures how late runs are while a node with many tasks writes one automatic backup after the other, and how much
/// memory that takes. The same load without backups is the comparison.
/// </summary>
internal static class BackupProfile
{
    private const string Usage = "usage: backup [--tasks N] [--seconds N] [--server PATH]";
    private const int RunsPerSecond = 200;
    private const int MaxLateMs = 20;

    private static readonly TimeProvider Time = TimeProvider.System;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (ProfileOptions.Read(arguments, Usage, "--tasks", "--seconds") is not { } options)
            return 2;
        var (tasks, seconds) = (options.Number("--tasks", 1_000_000), options.Number("--seconds", 30));
        var folder = Directory.CreateTempSubdirectory("xcron-bench-backups-");
        try
        {
            Console.WriteLine(FormattableString.Invariant($"{tasks:N0} tasks, {RunsPerSecond} runs a second:"));
            await MeasureAsync(options.Server, tasks, seconds, null);
            return await MeasureAsync(options.Server, tasks, seconds, folder) <= MaxLateMs ? 0 : 1;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <returns>The lateness of 99 % of the runs, in milliseconds.</returns>
    private static async Task<long> MeasureAsync(string? binary, int tasks, int seconds, DirectoryInfo? backups)
    {
        await using var sink = await CallbackSink.StartAsync();
        using var server = ServerProcess.Daemons(
            1, binary, backups is null ? [] : ["--backup.to", backups.FullName, "--backup.every", "1"])[0];
        using var client = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{server.Port}") };
        var load = new TaskLoad(client, sink.Url);
        var tomorrow = Time.GetUtcNow().AddDays(1).ToUnixTimeSeconds();
        await load.RunAsync(tasks, number => tomorrow + (number % 86_400));
        await sink.WarmUpAsync();

        var (runs, first) = (seconds * RunsPerSecond, Time.GetUtcNow().AddSeconds(5));
        await load.RunAsync(runs, number => first.ToUnixTimeSeconds() + ((decimal)number / RunsPerSecond));
        await Task.Delay(TimeSpan.FromSeconds(3), Time);
        var (figures, peak, looks, writing) = (new ServerFigures(server), 0.0, 0, 0);
        for (; sink.Count < runs && Time.GetUtcNow() < first.AddSeconds(seconds + 60); looks++)
        {
            peak = Math.Max(peak, figures.ResidentMegabytes());
            writing += backups?.EnumerateFiles(".*.partial").Any() is true ? 1 : 0;
            await Task.Delay(PollInterval, Time);
        }

        var late = sink.Lateness();
        if (late.Length != runs)
            throw new InvalidOperationException($"{late.Length} callbacks arrived for {runs} tasks.");
        var most = late[(runs * 99 / 100) - 1];
        Figures.NoteLateness(backups is null ? "without backups" : "with backups", late);
        Figures.Note(backups is null ? "peak without backups" : "peak with backups", peak, Unit.Megabytes);
        var kind = backups is null ? "without backups" : string.Create(
            CultureInfo.InvariantCulture,
            $"with backups of {backups.EnumerateFiles("*.gz").Max(static file => file.Length) / 1e6:0.0} MB during "
            + $"{100.0 * writing / looks:0} % of the time");
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"  {kind}: median {late[runs / 2]} ms, 99 % {most} ms, at most {late[^1]} ms; peak memory {peak:0} MB"));
        return most;
    }
}
