namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>All that is to happen on a day. Times are milliseconds since its beginning.</summary>
internal sealed record DayPlan(int Seed, int Nodes)
{
    public const long LengthMs = 840_000;

    /// <summary>The default of late_after.</summary>
    public const long LateAfterMs = 60_000;

    /// <summary>The timeout of every callback.</summary>
    public const long TimeoutMs = 10_000;

    /// <summary>The heartbeat of every long job.</summary>
    public const long HeartbeatMs = 60_000;

    public static readonly string[] Teams = ["shop/", "pay/"];

    public List<TaskGroup> Groups { get; } = [];

    public List<ServiceFault> Faults { get; } = [];

    public List<Pause> Pauses { get; } = [];

    public List<Restart> Restarts { get; } = [];
}

/// <summary>A family of one-time tasks, or one task that is due each minute. It has an endpoint of its own.</summary>
/// <param name="Prefix">All its names begin with this, and this begins with its team.</param>
internal sealed record TaskGroup(string Prefix)
{
    public const long PeriodMs = 60_000;

    /// <summary>A task with this retry.for leaves retry out.</summary>
    public const long DefaultRetryForMs = 86_400_000;

    /// <summary>When each of its tasks is due. Empty for a periodic task.</summary>
    public IReadOnlyList<long> DueMs { get; init; } = [];

    /// <summary>How long the service takes for a success.</summary>
    public int WorkMs { get; init; } = 50;

    /// <summary>How long a worker takes after the 202. Zero unless the tasks are long jobs.</summary>
    public long JobMs { get; init; }

    /// <summary>Zero if the attempts are counted.</summary>
    public long RetryForMs { get; init; }

    public int MaxAttempts { get; init; } = 5;

    /// <summary>Zero for none.</summary>
    public long DeadlineMs { get; init; }

    /// <summary>Zero for none. A task that has it is in order.</summary>
    public long DoneWithinMs { get; init; }

    public DayQueue? Queue { get; init; }

    public bool IsPeriodic => DueMs.Count == 0;

    public string Team => Prefix[..(Prefix.IndexOf('/', StringComparison.Ordinal) + 1)];

    /// <summary>Each team has one service.</summary>
    public string Host => $"shop{Array.IndexOf(DayPlan.Teams, Team) + 1}.test";

    public string NameOf(int item) => IsPeriodic ? Prefix : $"{Prefix}{1000 + item}";

    /// <summary>Whether this is the name of one of its tasks, of their family, or of their queue.</summary>
    public bool HasName(string name) => name.StartsWith(Prefix, StringComparison.Ordinal) || name == Queue?.Name;

    public override string ToString() => $"{Prefix}: "
        + (IsPeriodic ? "each minute" : $"{DueMs.Count} due from {DueMs[0] / 1000} to {DueMs[^1] / 1000} s")
        + $", work {Math.Max(WorkMs, JobMs)} ms, "
        + (RetryForMs > 0 ? $"retry.for {RetryForMs / 1000} s" : $"{MaxAttempts} attempts")
        + (DeadlineMs > 0 ? $", deadline {DeadlineMs / 1000} s" : "")
        + (DoneWithinMs > 0 ? $", in order, done_within {DoneWithinMs / 1000} s" : "")
        + (Queue is null ? "" : $", queue {Queue.Name} with {Queue.Limit}");
}

/// <param name="Limit">A field of setQueue, in JSON.</param>
internal sealed record DayQueue(string Name, string Limit);

/// <summary>For a time, the service fails calls for the tasks whose names begin with the prefix.</summary>
internal sealed record ServiceFault(FaultKind Kind, string Prefix, long FromMs, long ToMs)
{
    public int Status { get; init; } = 503;

    public int Percent { get; init; } = 100;

    public int RetryAfterSeconds { get; init; }

    public override string ToString() => $"{Kind} of '{Prefix}' until {ToMs / 1000} s"
        + (Kind is FaultKind.Refusal or FaultKind.Hang ? "" : $": {Percent}% get {Status}")
        + (RetryAfterSeconds > 0 ? $" with Retry-After {RetryAfterSeconds}" : "");
}

internal enum FaultKind
{
    /// <summary>A share of the calls fails, at random.</summary>
    Errors,

    /// <summary>The host takes no connection.</summary>
    Refusal,

    /// <summary>No call gets an answer.</summary>
    Hang,

    /// <summary>Only the first call fails.</summary>
    SingleError,

    /// <summary>A share of the tasks fails every time, and so does the first task.</summary>
    BadItems,
}

/// <summary>A person pauses the tasks of a group, or their queue.</summary>
internal sealed record Pause(TaskGroup Group, long FromMs, long ToMs)
{
    public bool IsOfQueue { get; init; }

    /// <summary>Whether xcron is told the end. Otherwise the person resumes, unless the day ends first.</summary>
    public bool HasEnd { get; init; }

    public bool Covers(long fromMs, long toMs) => FromMs <= fromMs && toMs <= ToMs;

    public override string ToString() => $"pause of {(IsOfQueue ? "the queue of " : "")}{Group.Prefix} "
        + $"{(HasEnd ? "with its end at" : "without an end, resumed at")} {ToMs / 1000} s";
}

/// <summary>A node of xcron is stopped or killed, and started again.</summary>
/// <param name="Node">Counts from 1.</param>
internal sealed record Restart(int Node, long FromMs, long ToMs, bool IsOrderly)
{
    public override string ToString() => $"{(IsOrderly ? "stop" : "kill")} of node {Node} until {ToMs / 1000} s";
}
