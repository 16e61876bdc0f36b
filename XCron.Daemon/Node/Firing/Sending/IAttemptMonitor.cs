using XCron.Daemon.Node.Callbacks;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Firing.Sending;

/// <summary>Finds out whether attempts fail because of this node. Thread-safe.</summary>
internal interface IAttemptMonitor
{
    /// <summary>Must return at once.</summary>
    void AttemptEnded(TargetId target, TaskDefinition definition, CallbackAnswer answer);

    /// <summary>
    /// An attempt has not reached its service, and its run has no retry left. Waits a few seconds at most, and says
    /// whether another node should make the attempt instead.
    /// </summary>
    Task<bool> HandsOverAsync(TaskDefinition definition, CancellationToken stopping);
}
