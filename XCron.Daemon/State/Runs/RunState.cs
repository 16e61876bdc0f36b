namespace XCron.Daemon.State.Runs;

/// <summary>
/// The state of an <see cref="OpenRun"/>. Code that depends on it uses a switch expression without a default arm, so
/// that a new state does not compile until every such switch handles it.
/// </summary>
internal enum RunState
{
    /// <summary>A run that did not come from the schedule and waits for its first claim.</summary>
    NotBegun,

    /// <summary>A session has an attempt. If the session ends, the owner of the task claims the run again.</summary>
    Claimed,

    /// <summary>
    /// An attempt was requeued or imported, so no session has it. The owner of the task claims the run again, before
    /// any new due time.
    /// </summary>
    Requeued,

    /// <summary>An attempt has failed, and the next one has a time.</summary>
    AwaitingRetry,

    /// <summary>
    /// A worker has the long job and will report, or may have it because no response came. In that case, the run can
    /// have a retry time at which it is sent again, unless a report comes first.
    /// </summary>
    Accepted,

    /// <summary>The long job was cancelled. The run keeps its slot until its worker has stopped.</summary>
    Stopping,
}
