using XCron.Daemon.State;

namespace XCron.Daemon.Node.Firing;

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

    [LoggerMessage(3031, LogLevel.Warning, "The clock was ahead. {Tasks} periodic tasks go on from the right time.")]
    public static partial void TasksRewound(this ILogger logger, int tasks);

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

    [LoggerMessage(3013, LogLevel.Warning,
        "{Count} more one-time tasks failed for good in the last minute. See each with: xcron history --status failed")]
    public static partial void ManyRunsFailed(this ILogger logger, long count);

    [LoggerMessage(3011, LogLevel.Warning,
        "Task {Task} ({Name}): run {Run} failed for good after attempt {Attempts}: {Error}{At}")]
    public static partial void RunFailed(
        this ILogger logger, TaskId task, string name, string run, int attempts, string error, string at);

    [LoggerMessage(3040, LogLevel.Information,
        "Task {Task} ({Name}): run {Run} for {ScheduledTime} ended as {Status} after {Attempts} attempts. {Error}{At}")]
    public static partial void RunFinished(
        this ILogger logger, TaskId task, string name, string run, string scheduledTime, string status, int attempts,
        string error, string at);

    [LoggerMessage(3041, LogLevel.Warning,
        "Nothing succeeds at {Endpoint}: {Error}. Runs with retry.for still get their first attempt, and about one a "
        + "second is retried.")]
    public static partial void EndpointDown(this ILogger logger, string endpoint, string error);

    [LoggerMessage(3042, LogLevel.Information, "{Endpoint} works again. The runs that have failed are retried now.")]
    public static partial void EndpointBack(this ILogger logger, string endpoint);

    [LoggerMessage(3009, LogLevel.Critical, "The {Loop} loop failed. This node must stop.")]
    public static partial void LoopFailed(this ILogger logger, Exception exception, string loop);
}
