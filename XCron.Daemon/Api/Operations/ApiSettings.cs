using XCron.Daemon.Node.Firing;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Api.Operations;

/// <summary>The settings of the configuration that operations need. A reload changes only late_after.</summary>
internal sealed record ApiSettings
{
    public const int DefaultMaxRequestBytes = 256 * 1024;

    public static readonly TimeSpan UsualRetryFor = TimeSpan.FromHours(24);

    /// <summary>The reason why xcron may not call a URL, or null.</summary>
    public required Func<Uri, string?> RefuseTarget { get; init; }

    /// <summary>The time zone of periodic tasks without a timezone: default_timezone, or that of the machine.</summary>
    public required string DefaultTimezone { get; init; }

    /// <summary>Returns the address of a member that answers and has another default zone, or null.</summary>
    public Func<string?> FindMemberWithOtherZone { get; init; } = static () => null;

    /// <summary>The zone of the times in messages that belong to no schedule.</summary>
    public Zone DefaultZone => ZoneCatalog.TryFind(DefaultTimezone, out var zone) ? zone : Zone.Utc;

    /// <summary>For callers who look for metrics or health checks on the port of the API.</summary>
    public int MonitorPort { get; init; }

    /// <summary>The setting env, which tells this installation from others.</summary>
    public string Env { get; init; } = "";

    /// <summary>The product's version, as shown by stats.</summary>
    public required string Version { get; init; }

    /// <summary>How long a finished task can be queried.</summary>
    public required TimeSpan CompletedRetention { get; init; }

    /// <summary>How long a failed or missed run of a daily task is a problem.</summary>
    public TimeSpan FailedRetention { get; init; } = TimeSpan.FromDays(14);

    /// <summary>The retry.for of new one-time tasks without retry.</summary>
    public TimeSpan DefaultRetryFor { get; init; } = UsualRetryFor;

    /// <summary>How late a run can start before it counts as missed.</summary>
    public TimeSpan MisfireThreshold { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>After this time, a due run that has not started is late.</summary>
    public TimeSpan LateAfter => ReadLateAfter();

    public Func<TimeSpan> ReadLateAfter { get; init; } = static () => TimeSpan.FromMinutes(1);

    public SlotLimits Slots { get; init; } =
        new(SlotLimits.DefaultConcurrent, SlotLimits.DefaultPerHost, SlotLimits.MaxForQueues);

    /// <summary>The size of the largest body in bytes (max_request_bytes).</summary>
    public required int MaxRequestBytes { get; init; }

    public required TimeSpan RequestTimeout { get; init; }

    /// <summary>The setting log_url, with {run_id}, {name}, {from} and {to} still in it. Empty for no links.</summary>
    public string LogUrl { get; init; } = "";

    /// <summary>When a task that finishes now is removed.</summary>
    public long ExpireAtMs(long nowMs) => nowMs + (long)CompletedRetention.TotalMilliseconds;
}
