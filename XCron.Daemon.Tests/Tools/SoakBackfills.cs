using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.AspNetCore.Http;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// A chain in order that is never due, its service, and an operator who runs one range of days after another. Every
/// third backfill repeats earlier days. Thread-safe.
/// </summary>
internal sealed class SoakBackfills(SoakClient client, int seed, CancellationToken stop)
{
    public const string Path = "/backfilled";

    private const string Prefix = "backfilled/";
    private const int Steps = 3;
    private const long DaySeconds = 86_400;

    /// <summary>The beginning of 1990, which leaves days enough for the longest soak.</summary>
    private const long FirstDay = 7305;

    private readonly ConcurrentQueue<BackfilledRun> _asked = new();
    private readonly ConcurrentQueue<BackfilledCall> _calls = new();
    private int _count;

    /// <summary>Returns when the last backfill is done, or has had its time to settle.</summary>
    public async Task RunAsync(string receiverUrl, TimeSpan howLong, TimeSpan toSettle)
    {
        var endMs = SoakTime.NowMs + howLong.TotalMilliseconds;
        for (var step = 0; step < Steps; step++)
        {
            var when = step == 0
                ? """ "format":"0 0 * * *","timezone":"UTC","start_at":"4102444800","done_within":600 """
                : $""" "format":"@after {Prefix}{step - 1}" """;
            await client.InsistAsync("createTask", $$"""
                {"name":"{{Prefix}}{{step}}","type":1,{{when}},"in_order":true,
                 "callback":{"url":"{{receiverUrl}}{{Path}}"},
                 "retry":{"max_attempts":100,"min_backoff":0.2,"max_backoff":0.2} }
                """);
        }

        var random = new Random(seed);
        for (var next = FirstDay; SoakTime.NowMs < endMs;)
        {
            var again = Interlocked.Increment(ref _count) % 3 == 0;
            var first = again ? random.NextInt64(FirstDay, next) : next;
            var last = first + random.Next(8);
            next = Math.Max(next, last + 1);
            await StartAsync(first, last, again);
            while (!await IsDoneAsync() && SoakTime.NowMs < endMs + toSettle.TotalMilliseconds)
                await SoakTime.Delay(0.5, stop);
            await SoakTime.Delay(1, stop);
        }
    }

    public void Receive(HttpContext context)
    {
        var headers = context.Request.Headers;
        var step = int.Parse(headers["X-Xcron-Task-Name"].ToString()[Prefix.Length..], CultureInfo.InvariantCulture);
        var day = (long)decimal.Parse(headers["X-Xcron-Scheduled-Time"]!, CultureInfo.InvariantCulture) / DaySeconds;
        var isOk = (day + step) % 2 == 0 || int.Parse(headers["X-Xcron-Attempt"]!, CultureInfo.InvariantCulture) > 2;
        _calls.Enqueue(new BackfilledCall(new BackfilledRun(day, step), headers["X-Xcron-Run-Id"].ToString(), isOk));
        context.Response.StatusCode = isOk ? StatusCodes.Status200OK : StatusCodes.Status500InternalServerError;
    }

    /// <summary>A sentence for the first broken promise, or null.</summary>
    public string? Check() => SoakBackfillChecker.Check([.. _asked], [.. _calls]);

    public override string ToString() => $"{_count}, runs {_asked.Count}, calls {_calls.Count}";

    private async Task StartAsync(long firstDay, long lastDay, bool again)
    {
        for (var day = firstDay; day <= lastDay; day++)
        {
            for (var step = 0; step < Steps; step++)
                _asked.Enqueue(new BackfilledRun(day, step));
        }

        var fields = $"""
            "name":"{Prefix}0","since":"{firstDay * DaySeconds}","until":"{(lastDay + 1) * DaySeconds}"
            """;
        if (again)
        {
            var dryRun = await client.InsistAsync("backfill", $$"""{{{fields}},"again":true,"dry_run":true}""");
            fields += $",\"again\":true,\"plan\":\"{dryRun.Data.GetProperty("plan")}\"";
        }

        await client.InsistAsync("backfill", $"{{{fields}}}");
    }

    private async Task<bool> IsDoneAsync() =>
        await client.GetAsync($"queryTask?name={Prefix}0") is { Ending: Ending.Done } task
        && task.Data.GetProperty("backfill").GetProperty("state").GetString() == "done";
}
