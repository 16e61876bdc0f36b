using XCron.Daemon.Node.Callbacks;

namespace XCron.Daemon.Node.Firing;

/// <summary>The limits of claiming, calling and recording.</summary>
internal sealed class FiringOptions
{
    /// <summary>How late a run can start before it counts as missed. Must be much longer than an election.</summary>
    public TimeSpan MisfireThreshold { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>
    /// How long a new process holds claims back if it finds runs long overdue. Its clock may be ahead until NTP sets
    /// it. See <c>StartupDelay</c>.
    /// </summary>
    public TimeSpan ClockPatience { get; init; }

    /// <summary>How long a finished task can be queried.</summary>
    public TimeSpan CompletedRetention { get; init; } = TimeSpan.FromHours(24);

    /// <summary>When to remove a task that finishes at this time.</summary>
    public long ExpireAtMs(long endMs) => endMs + (long)CompletedRetention.TotalMilliseconds;

    /// <summary>How long a failed one-time task or an unresolved time stays if nobody repairs it.</summary>
    public TimeSpan FailedRetention { get; init; } = TimeSpan.FromDays(14);

    /// <summary>When to remove a one-time task that has failed at this time.</summary>
    public long KeptUntilMs(long endMs) => endMs + (long)FailedRetention.TotalMilliseconds;

    /// <summary>The highest number of concurrent attempts. In measurements, more connections were not faster.</summary>
    public int MaxConcurrent { get; init; } = SlotLimits.DefaultConcurrent;

    /// <summary>The highest number of concurrent attempts to the same host and port.</summary>
    public int MaxPerHost { get; init; } = SlotLimits.DefaultPerHost;

    /// <inheritdoc cref="SlotLimits.Spare"/>
    public int SpareSlots { get; init; } = SlotLimits.MaxForQueues;

    public SlotLimits Slots => new(MaxConcurrent, MaxPerHost, SpareSlots);

    /// <summary>
    /// Whether the budget for retries and the adaptive limit protect the called services. Only a simulation switches
    /// them off, to compare the results.
    /// </summary>
    public bool SparesServices { get; init; } = true;

    /// <summary>
    /// Is called some seconds before a callback over https, so that the root certificates can be loaded in time. Must
    /// return at once.
    /// </summary>
    public Action ExpectsHttps { get; init; } = static () => { };

    /// <summary>The memory for concurrent attempts. One that needs more than its share takes more slots.</summary>
    public long MaxConcurrentBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// Takes the bytes that all tasks use, and returns how many runs may be in progress at once. A run needs memory
    /// from its turn until its result is recorded. Further due runs wait in their ready queues.
    /// </summary>
    public Func<long, long> MaxDue { get; init; } = static _ => long.MaxValue;

    /// <summary>Whether memory or disk space is so low that runs must make tasks grow as little as possible.</summary>
    public Func<bool> IsSpaceScarce { get; init; } = static () => false;

    /// <summary>Returns the limit for the memory of all tasks.</summary>
    public Func<long> MaxTaskBytes { get; init; } = static () => long.MaxValue;

    /// <summary>
    /// Makes the secret of a token. A new Guid has 122 bits from the secure generator of the operating system, and
    /// needs no OpenSSL.
    /// </summary>
    public Func<Guid> NewSecret { get; init; } = Guid.NewGuid;

    /// <summary>Whether to log each finished run.</summary>
    public bool LogsRuns { get; init; }

    /// <summary>The highest number of claims in one command. Creates wait while it is applied.</summary>
    public int MaxClaimsPerCommand { get; init; } = 1024;

    /// <summary>The highest number of results in one command.</summary>
    public int MaxResultsPerCommand { get; init; } = 1024;

    /// <summary>The size of one command of results.</summary>
    public int MaxCommandBytes { get; init; } = 1 << 20;

    /// <summary>How many results can wait to be recorded before further attempts have to wait.</summary>
    public int MaxResultsWaiting { get; init; } = 8192;

    /// <summary>How the requests are sent.</summary>
    public SenderOptions Sender { get; init; } = new();
}
