using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.AspNetCore.Http;
using XCron.Daemon.Contract;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// Tasks in order that last for the whole soak, their service, and an operator who pauses them. Some times fail for
/// longer than max_attempts. Thread-safe.
/// </summary>
internal sealed class SoakOrder(SoakClient client, int seed, CancellationToken stop)
{
    public const string Path = "/ordered";

    private const string Prefix = "ordered/";
    private const int MaxAttempts = 2;

    private readonly ConcurrentQueue<OrderedCall> _calls = new();
    private SoakOrderChecker _checker = new(0, 0);
    private long _endMs;

    /// <summary>Call it before the first fault, so that the tasks exist before their first due time.</summary>
    public async Task CreateAsync(string receiverUrl, TimeSpan howLong)
    {
        // Odd seconds, which are no due times.
        var start = ((SoakTime.NowMs / 1000) + 5) | 1;
        var end = (start + (long)howLong.TotalSeconds + (SoakOrderChecker.MonthMs / 1000)) | 1;
        (_checker, _endMs) = (new SoakOrderChecker(start * 1000, end * 1000), end * 1000);
        var common = $$"""
            "type":1,"in_order":true,"callback":{"url":"{{receiverUrl}}{{Path}}"},
            "retry":{"max_attempts":{{MaxAttempts}},"min_backoff":0.2,"max_backoff":0.2}
            """;
        string Every(long everyMs) => $$"""
            "format":"*/{{everyMs / 1000}} * * * * *","timezone":"UTC","start_at":"{{start}}","end_at":"{{end}}",
            "done_within":3
            """;

        await InsistAsync("createTask", OrderedTask.Day, $",{common},{Every(SoakOrderChecker.DayMs)}");
        await InsistAsync("createTask", OrderedTask.Check, $",{common},\"format\":\"@after {Prefix}Day\"");
        await InsistAsync(
            "createTask",
            OrderedTask.Month,
            $",{common},{Every(SoakOrderChecker.MonthMs)},\"needs\":[\"{Prefix}Check\"]");
    }

    public async Task OperateAsync()
    {
        var random = new Random(seed);
        while (SoakTime.NowMs < _endMs)
        {
            var task = (OrderedTask)random.Next(Enum.GetValues<OrderedTask>().Length);
            await SoakTime.Delay(random.Next(2, 8), stop);
            await InsistAsync("pauseTask", task);
            await SoakTime.Delay(random.Next(1, 8), stop);
            await InsistAsync("resumeTask", task);
        }
    }

    public void Receive(HttpContext context)
    {
        var headers = context.Request.Headers;
        var task = Enum.Parse<OrderedTask>(headers["X-Xcron-Task-Name"].ToString()[Prefix.Length..]);
        var second = (long)decimal.Parse(headers["X-Xcron-Scheduled-Time"]!, CultureInfo.InvariantCulture);
        var attempt = int.Parse(headers["X-Xcron-Attempt"]!, CultureInfo.InvariantCulture);
        var isOk = (second + (int)task) % 7 != 0 || attempt > 2 * MaxAttempts;
        _calls.Enqueue(new OrderedCall(task, headers["X-Xcron-Run-Id"].ToString(), second * 1000, isOk));
        context.Response.StatusCode = isOk ? StatusCodes.Status200OK : StatusCodes.Status500InternalServerError;
    }

    /// <summary>Waits until all due times have succeeded, or the time is over.</summary>
    public async Task SettleAsync(TimeSpan atMost)
    {
        // A pause whose outcome was unknown can have been written late.
        foreach (var task in Enum.GetValues<OrderedTask>())
            await InsistAsync("resumeTask", task);
        var limitMs = SoakTime.NowMs + atMost.TotalMilliseconds;
        while (SoakTime.NowMs < limitMs && Check().Any())
            await SoakTime.Delay(1, stop);
    }

    /// <summary>A sentence for each broken promise.</summary>
    public IEnumerable<string> Check() => _checker.Check([.. _calls]);

    public override string ToString() =>
        $"times {_calls.DistinctBy(static call => (call.Task, call.ScheduledMs)).Count()}, calls {_calls.Count}";

    /// <summary>A pause or a resume is a conflict if it is repeated, or if the task has ended.</summary>
    private Task<SoakAnswer> InsistAsync(string call, OrderedTask task, string fields = "") =>
        client.InsistAsync(call, $$"""{"name":"{{Prefix}}{{task}}"{{fields}}}""", orCode: ApiCode.Conflict);
}
