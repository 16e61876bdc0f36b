namespace XCron.Daemon.Tests.Gateways;

/// <summary>
/// What a service and its owner know, without looking into xcron: what was asked for, which work was done, and when the
/// service was out of reach. All times are milliseconds on one clock. Not thread-safe.
/// </summary>
internal sealed class ServiceRecord
{
    public List<WantedRun> Wanted { get; } = [];

    /// <summary>In the order in which they began.</summary>
    public List<StartedWork> Work { get; } = [];

    public List<Downtime> Downtimes { get; } = [];

    /// <summary>When a node of xcron was dead.</summary>
    public List<(long FromMs, long ToMs)> DeadNodes { get; } = [];

    /// <summary>The alerts that a person got, or what status has said.</summary>
    public List<string> Messages { get; } = [];

    /// <summary>When the record ends. Runs that still have time by then need not be done.</summary>
    public long EndMs { get; set; }
}

/// <summary>One run of a task with default settings.</summary>
/// <param name="Name">The name of the task. Its first segment must identify its family.</param>
/// <param name="Path">The runs with the same path call the same URL.</param>
internal sealed record WantedRun(string Name, string Path, long DueMs, bool IsNightly)
{
    public Trait Trait { get; init; }

    /// <summary>Whether it is in a queue, and so may wait for other runs.</summary>
    public bool IsQueued { get; init; }

    /// <summary>The run whose result it should overwrite, as the end of a sale overwrites its start. Or null.</summary>
    public WantedRun? After { get; init; }
}

internal enum Trait
{
    /// <summary>It succeeds whenever it reaches the service.</summary>
    Healthy,

    /// <summary>The gateway always gives up before the work ends, which is within the default timeout.</summary>
    OutlastsGateway,

    /// <summary>The gateway always gives up first, and the work also takes longer than the default timeout.</summary>
    OutlastsBoth,

    /// <summary>The work always takes longer than the default timeout, and no gateway gives up before that.</summary>
    OutlastsTimeout,

    /// <summary>The service always fails it at once, or its worker dies.</summary>
    Bad,
}

/// <summary>The work that one request has started. It goes on after the caller has left.</summary>
internal sealed record StartedWork(WantedRun Run, long StartMs)
{
    /// <summary>long.MaxValue while it goes on.</summary>
    public long EndMs { get; set; } = long.MaxValue;

    /// <summary>
    /// When its caller stopped waiting without a response of the service: the gateway gave up, xcron hung up or died,
    /// or the service was stopped. Null if the response got through.
    /// </summary>
    public long? CallerLeftMs { get; set; }

    /// <summary>Whether the work was finished, whether or not the caller heard of it.</summary>
    public bool IsDone { get; set; }
}

/// <param name="IsSilent">Whether the gateway takes 10 s or more to find out, as with a machine that is off.</param>
internal sealed record Downtime(long FromMs, long ToMs, bool IsSilent = false);
