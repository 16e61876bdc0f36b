namespace XCron.Daemon.State.Runs;

/// <summary>
/// What a service may have done for an attempt or a run that has not succeeded. A run has the highest value of its
/// attempts. The numbers are stored.
/// </summary>
internal enum Work
{
    /// <summary>Nothing is recorded: the run has succeeded, or began before the cluster had the version 0.4.</summary>
    None = 0,

    /// <summary>No request can have reached the service.</summary>
    NotStarted = 1,

    /// <summary>The service has said that it failed. It may have done a part.</summary>
    Failed = 2,

    /// <summary>There is no verdict, as after a timeout or the death of a node.</summary>
    Unknown = 3,

    /// <summary>
    /// Like <see cref="Unknown"/>, but sending the run again is risky: the service had accepted the work, or the task
    /// must not be sent twice. runFailed holds such a run back.
    /// </summary>
    InDoubt = 4,
}

internal static class WorkWords
{
    /// <summary>The word in the API and in webhooks, or null.</summary>
    public static string? Name(this Work work) => work switch
    {
        Work.None => null,
        Work.NotStarted => "not_started",
        Work.Failed => "failed",
        Work.Unknown or Work.InDoubt => "unknown",
    };

    /// <exception cref="InvalidDataException">The number is of a newer version.</exception>
    public static Work Read(long stored) => stored is >= (int)Work.None and <= (int)Work.InDoubt
        ? (Work)stored
        : throw new InvalidDataException($"This version does not know the work {stored} of a run.");
}
