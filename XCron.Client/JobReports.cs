using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using Microsoft.AspNetCore.Http;

namespace XCron.Client;

/// <summary>How far the handler of a long job is.</summary>
internal sealed record JobProgress(double? Share, string? Message);

/// <summary>How the handler of a long job has ended.</summary>
internal sealed record JobOutcome(bool IsOk, bool MayRetry, string Message)
{
    /// <summary>The last lines of the handler, and its exception.</summary>
    public string Log { get; init; } = "";

    /// <summary>What xcron makes of a response.</summary>
    /// <param name="status">Its status.</param>
    /// <param name="noRetry">Its header X-Xcron-No-Retry.</param>
    /// <param name="body">Its body.</param>
    public static JobOutcome Of(int status, string? noRetry, string body)
    {
        var text = JobReports.Cut(body);
        if (status is >= 200 and < 300)
            return new JobOutcome(IsOk: true, MayRetry: false, text);
        var isFinal = status == StatusCodes.Status410Gone || "true".Equals(noRetry, StringComparison.OrdinalIgnoreCase);
        return new JobOutcome(IsOk: false, !isFinal, text.Length > 0 ? text : $"HTTP {status}");
    }
}

/// <summary>Takes the reports of long jobs: the servers, or a test.</summary>
internal interface IReportTarget
{
    /// <returns>Whether the worker must stop.</returns>
    Task<bool> ReportAsync(JsonObject report, TimeSpan attemptLimit, CancellationToken cancellationToken);

    /// <summary>Whether it notes the wait that a handler asks for. Otherwise the job waits itself.</summary>
    bool TakesWait(string runId, TimeSpan wait) => false;
}

/// <summary>The token of an attempt, and the reports that are made with it.</summary>
/// <param name="Token">From the header X-Xcron-Report-Token.</param>
/// <param name="Attempt">The number of the attempt that brought it.</param>
/// <param name="Interval">The longest time between two reports.</param>
/// <param name="Worker">The name of this process.</param>
internal sealed record JobReports(string Token, int Attempt, TimeSpan Interval, string Worker)
{
    public const int MaxMessageBytes = 1024;
    public const int MaxWorkerBytes = 128;

    /// <summary>A cancelled job learns of it within this time.</summary>
    private const double MaxIntervalSeconds = 10;

    /// <summary>So that a report can be lost or late.</summary>
    private const int ReportsPerHeartbeat = 3;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>The time until new progress is sent, or a report that did not arrive is sent again.</summary>
    public TimeSpan Pause => Interval < Second ? Interval : Second;

    /// <summary>How long a server has to respond. One that hangs must leave time for the next one.</summary>
    public TimeSpan AttemptLimit =>
        TimeSpan.FromTicks(Math.Clamp(Interval.Ticks, Second.Ticks, Servers.AttemptLimit.Ticks));

    public static TimeSpan IntervalOf(double heartbeatSeconds) => TimeSpan.FromSeconds(
        heartbeatSeconds >= 1
            ? Math.Min(heartbeatSeconds / ReportsPerHeartbeat, MaxIntervalSeconds)
            : MaxIntervalSeconds);

    /// <summary>Returns as many whole characters as fit into so many bytes of UTF-8, which are a few KiB.</summary>
    public static string Cut(string text, int maxBytes = MaxMessageBytes)
    {
        Span<byte> bytes = stackalloc byte[maxBytes];
        _ = Utf8.FromUtf16(text, bytes, out _, out var length);
        return Encoding.UTF8.GetString(bytes[..length]);
    }

    public JsonObject Of(JobProgress? progress, string log)
    {
        var report = Of("running", progress?.Message, log);
        if (progress?.Share is { } share)
            report["progress"] = share;
        return report;
    }

    public JsonObject Of(JobOutcome outcome)
    {
        var report = Of(outcome.IsOk ? "ok" : "failed", outcome.Message, outcome.Log);
        if (!outcome.IsOk)
            report["retry"] = outcome.MayRetry;
        return report;
    }

    private JsonObject Of(string status, string? message, string log)
    {
        var report = new JsonObject { ["token"] = Token, ["status"] = status };
        if (message is not null)
            report["message"] = Cut(message);
        return report.With("worker", Cut(Worker, MaxWorkerBytes)).With("log", log.Length > 0 ? log : null);
    }
}
