using XCron.Proto.Tasks;

namespace XCron.Daemon.Operations.Runs;

/// <summary>Sends the requests with which people try a callback or an alert address.</summary>
internal sealed record TestSender
{
    /// <summary>Sends a callback once, with the same rules as for tasks.</summary>
    public required Func<TaskDefinition, CancellationToken, Task<CallbackTest>> TestCallback { get; init; }

    /// <summary>The alert addresses in the order of the configuration.</summary>
    public required IReadOnlyList<AlertTarget> AlertTargets { get; init; }

    /// <summary>Sends a test message to the address at this position. Null if there were too many tests.</summary>
    public required Func<int, CancellationToken, Task<CallbackTest?>> TestAlert { get; init; }
}
