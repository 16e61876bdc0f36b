using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tls;

namespace XCron.Daemon.Firing;

/// <summary>The limits of claiming, calling and recording.</summary>
internal sealed class FiringOptions
{
    /// <summary>How late a run can start before it counts as missed. Must be much longer than an election.</summary>
    public TimeSpan MisfireThreshold { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>For how long after its start a process doubts a long outage: <see cref="OutageDoubt"/>.</summary>
    public TimeSpan ClockPatience { get; init; }

    /// <summary>How long a finished task can be queried.</summary>
    public TimeSpan CompletedRetention { get; init; } = TimeSpan.FromHours(24);

    /// <summary>When to remove a task that finishes at this time.</summary>
    public long ExpireAtMs(long endMs) => endMs + (long)CompletedRetention.TotalMilliseconds;

    /// <summary>The highest number of concurrent attempts. In measurements, more connections were not faster.</summary>
    public int MaxConcurrent { get; init; } = 256;

    /// <summary>The highest number of concurrent attempts to the same host and port.</summary>
    public int MaxPerHost { get; init; } = 64;

    /// <summary>The memory for concurrent attempts. One that needs more than its share takes more places.</summary>
    public long MaxConcurrentBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// How many due runs can be between the timing wheel and their recorded result, given the bytes that the tasks
    /// use. Each needs memory there. Further ones wait on the wheel or in their queue.
    /// </summary>
    public Func<long, long> MaxDue { get; init; } = static _ => long.MaxValue;

    /// <summary>Whether memory or disk space is so low that runs must make tasks grow as little as possible.</summary>
    public Func<bool> IsSpaceScarce { get; init; } = static () => false;

    /// <summary>The highest number of claims in one command. Creates wait while it is applied.</summary>
    public int MaxClaimsPerCommand { get; init; } = 1024;

    /// <summary>Results in one command.</summary>
    public int MaxResultsPerCommand { get; init; } = 1024;

    /// <summary>The size of one command of results.</summary>
    public int MaxCommandBytes { get; init; } = 1 << 20;

    /// <summary>How many results can wait to be recorded before further attempts have to wait.</summary>
    public int MaxResultsWaiting { get; init; } = 8192;

    /// <summary>
    /// How long opening a connection can take. If the callback's own timeout is shorter, that one applies.
    /// </summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Networks that callbacks can reach. Empty: all networks that are not denied.</summary>
    public IReadOnlyList<IPNetwork> AllowedNetworks { get; init; } = [];

    /// <summary>Networks that callbacks cannot reach.</summary>
    public IReadOnlyList<IPNetwork> DeniedNetworks { get; init; } = [];

    /// <summary>
    /// How to check the certificates of https targets. By default, with the root certificates of the machine.
    /// </summary>
    public CallbackTls Tls { get; init; } =
        new(new CallbackTlsFiles(), NullLoggerFactory.Instance, TimeProvider.System);

    /// <summary>Every callback is signed with each of these. Empty: no signatures.</summary>
    public IReadOnlyList<SigningSecret> SigningSecrets { get; init; } = [];

    /// <summary>The User-Agent of callbacks: xcron/VERSION.</summary>
    public string UserAgent { get; init; } = $"xcron/{typeof(FiringOptions).Assembly.GetName().Version?.ToString(3)}";
}

/// <summary>The current figures of firing.</summary>
/// <param name="Armed">Tasks of this node that are waiting for their due time.</param>
/// <param name="Overdue">Tasks that are due and not claimed yet.</param>
/// <param name="AttemptsWaiting">Claimed attempts that are waiting for a place.</param>
/// <param name="AttemptsInFlight">Attempts on their way.</param>
/// <param name="ResultsWaiting">Results not yet recorded.</param>
/// <param name="LastTurnTimestamp">The timestamp of the last turn of the timing loop, which runs at least once a
/// second.</param>
internal readonly record struct FiringFigures(
    int Armed,
    int Overdue,
    int AttemptsWaiting,
    int AttemptsInFlight,
    int ResultsWaiting,
    long LastTurnTimestamp);

/// <summary>Receives the metrics of firing. Called from many threads. Must return immediately.</summary>
internal interface IFiringMetrics
{
    /// <summary>How long after its due time the first attempt of a run was sent.</summary>
    void Lateness(double seconds);

    /// <summary>How long an attempt took, including the connection and the response.</summary>
    void AttemptFinished(bool ok, double seconds);

    /// <summary>
    /// A command with this many claims has ended. If it was not applied, it was rejected or its outcome is unknown.
    /// </summary>
    void ClaimsProposed(int claims, bool applied);

    /// <summary>A command with this many results has ended.</summary>
    void ResultsProposed(int results, bool applied);
}

/// <summary>The log messages of firing. Event ids 3000 to 3099.</summary>
internal static partial class FiringTrace
{
    [LoggerMessage(3000, LogLevel.Information, "Sending callbacks as node {Node}, session {Incarnation:x16}.")]
    public static partial void Started(this ILogger logger, Raft.NodeId node, ulong incarnation);

    [LoggerMessage(3001, LogLevel.Information,
        "This node now owns {Owned} of 256 shards ({Gained} gained, {Lost} lost).")]
    public static partial void OwnersChanged(this ILogger logger, int gained, int lost, int owned);

    [LoggerMessage(3002, LogLevel.Warning,
        "The clock was set back by {Milliseconds} ms. Due times follow the new time.")]
    public static partial void ClockSetBack(this ILogger logger, long milliseconds);

    [LoggerMessage(3012, LogLevel.Warning,
        "A run is {Seconds} s overdue. In case the clock is wrong, runs wait until {Patience} s after the start.")]
    public static partial void OutageInDoubt(this ILogger logger, long seconds, double patience);

    [LoggerMessage(3003, LogLevel.Warning,
        "{Claims} claims could not be written to the log ({Reason}). Trying again in {Milliseconds} ms.")]
    public static partial void ClaimsNotApplied(this ILogger logger, int claims, string reason, double milliseconds);

    [LoggerMessage(3004, LogLevel.Warning,
        "{Results} results could not be written to the log ({Reason}). Trying again in {Milliseconds} ms.")]
    public static partial void ResultsNotRecorded(this ILogger logger, int results, string reason, double milliseconds);

    [LoggerMessage(3005, LogLevel.Error, "Task {Task} is due but cannot run: {Problem} Trying again.")]
    public static partial void Unplannable(this ILogger logger, TaskId task, string problem);

    [LoggerMessage(3006, LogLevel.Warning,
        "{Parked} claimed attempts are waiting. Either this node has lost its connection to the log, or its clock was "
        + "set back or is behind that of another node.")]
    public static partial void AttemptsParked(this ILogger logger, int parked);

    [LoggerMessage(3007, LogLevel.Warning,
        "Stopped with {InFlight} aborted attempts and {Results} unrecorded results. The next owner sends them again.")]
    public static partial void CutOff(this ILogger logger, int inFlight, int results);

    [LoggerMessage(3008, LogLevel.Error, "An attempt of task {Task} failed because of a bug in xcron.")]
    public static partial void AttemptDefect(this ILogger logger, Exception exception, TaskId task);

    [LoggerMessage(3011, LogLevel.Warning,
        "Task {Task} ({Name}): run {Run} failed for good after attempt {Attempts}: {Error}")]
    public static partial void RunFailed(
        this ILogger logger, TaskId task, string name, string run, int attempts, string error);

    [LoggerMessage(3010, LogLevel.Error,
        "Callbacks are waiting: {Shortage}. xcron tries again every second. This does not count as an attempt.")]
    public static partial void CallbacksLackSomething(this ILogger logger, string shortage);

    [LoggerMessage(3009, LogLevel.Critical, "The {Loop} loop failed. This node must stop.")]
    public static partial void LoopFailed(this ILogger logger, Exception exception, string loop);

    [LoggerMessage(3030, LogLevel.Warning,
        "The DNS lookup of {Name} fails or is slow. If xcron has looked it up in the last hour, it uses that result.")]
    public static partial void NamesUnanswered(this ILogger logger, string name);
}
