using Google.Protobuf;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The part of an <see cref="OpenRun"/> that only a long job has (a task with <c>async</c>). The service accepts such a
/// run, and its worker reports later with a token. This holds the tokens, the time limits and the last report.
/// Immutable.
/// </summary>
internal sealed record LongJob
{
    /// <summary>After an outage, a worker without a heartbeat has this long to report.</summary>
    public const long GraceMs = 60_000;

    /// <summary>The secrets of all tokens of the run, oldest first. See <see cref="ReportToken"/>.</summary>
    public required ByteString Secrets { get; init; }

    /// <summary>
    /// Whether the attempt of the newest token is known to have failed. Until then a worker may have that token, so
    /// further attempts send it again.
    /// </summary>
    public bool IsRevoked { get; init; }

    /// <summary>
    /// Whether an earlier attempt with the newest token may have reached a worker. A later attempt that reaches nobody
    /// does not change that.
    /// </summary>
    public bool IsInDoubt { get; init; }

    public required long TimeoutMs { get; init; }

    /// <summary>0 if the worker may be silent until the timeout.</summary>
    public long HeartbeatMs { get; init; }

    /// <summary>The node that sent the last attempt.</summary>
    public ulong NodeId { get; init; }

    /// <summary>The IP address that has accepted the last attempt, or may have. Empty if it is unknown.</summary>
    public string Address { get; init; } = "";

    /// <summary>The timeout counts from here. 0 unless a worker has the run.</summary>
    public long AcceptedMs { get; init; }

    /// <summary>The time of the last report, or 0.</summary>
    public long LastReportMs { get; init; }

    /// <summary>The queue in which a worker holds a slot, even if the task has moved. Empty for none.</summary>
    public string Queue { get; init; } = "";

    /// <summary>From 0 to 1, or null if the worker has not reported it.</summary>
    public double? Progress { get; init; }

    public string Message { get; init; } = "";

    /// <summary>The name that the worker has reported for itself.</summary>
    public string Worker { get; init; } = "";

    /// <summary>The last log that the worker has reported.</summary>
    public string Log { get; init; } = "";

    public ReadOnlySpan<byte> NewestSecret => Secrets.Span[^ReportToken.SecretBytes..];

    public long SilentSinceMs => Math.Max(AcceptedMs, LastReportMs);

    /// <summary>
    /// When the attempt fails unless a report comes. Silence during an outage of the cluster proves nothing. So with a
    /// heartbeat of 30 s, a job that was accepted before an outage expires at the earliest 30 s after its end.
    /// </summary>
    /// <param name="outageEndMs">Since when the cluster has been able to take reports.</param>
    public long ExpiryMs(long outageEndMs)
    {
        var hasHeartbeat = HeartbeatMs != 0;
        var endMs = AcceptedMs + TimeoutMs;
        if (hasHeartbeat)
            endMs = Math.Min(endMs, SilentSinceMs + HeartbeatMs);
        if (AcceptedMs >= outageEndMs)
            return endMs;

        var graceMs = hasHeartbeat ? HeartbeatMs : GraceMs;
        return Math.Max(endMs, outageEndMs + graceMs);
    }
}
