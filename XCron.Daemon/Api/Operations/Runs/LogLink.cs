using System.Globalization;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>Makes the link from a run to the service's own logs, by filling in the setting log_url.</summary>
internal static class LogLink
{
    /// <summary>The clocks of workers differ from xcron's, and they log a little after their last report.</summary>
    private const long MarginMs = 60_000;

    /// <summary>Returns null if there is no template, or if no service can have seen the run.</summary>
    public static string? Of(string template, string name, RunResponse run)
    {
        if (template.Length == 0 || run is not { RunId: { } id, Attempt: > 0 })
            return null;

        // Only the start of the last attempt is stored. The first one was not before the scheduled time.
        var fromMs = run is { Attempt: 1, StartTime: { } start } ? start.UnixMs : run.ScheduledTime.UnixMs;
        return template
            .Replace("{run_id}", id, StringComparison.Ordinal)
            .Replace("{name}", Uri.EscapeDataString(name), StringComparison.Ordinal)
            .Replace("{from}", TimeOf(fromMs - MarginMs), StringComparison.Ordinal)
            .Replace("{to}", run.EndTime is { } end ? TimeOf(end.UnixMs + MarginMs) : "now", StringComparison.Ordinal);
    }

    /// <summary>Kibana and Grafana both take this form of ISO 8601, and the word "now".</summary>
    private static string TimeOf(long unixMs) => Uri.EscapeDataString(
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(unixMs, UnixTime.LastMs))
            .ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture));
}
