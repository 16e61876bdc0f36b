using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>Sends the requests with which people try a callback or an alert address.</summary>
internal sealed record TestSender
{
    /// <summary>Sends a callback once, with the same rules as for tasks.</summary>
    public required Func<TaskDefinition, CancellationToken, Task<CallbackTest>> TestCallback { get; init; }

    /// <summary>Lets each member send it once. There is no result while this node has no cluster.</summary>
    public required Func<TaskDefinition, CancellationToken, Task<(string Host, CallbackTest Test)[]>> TestOnAllNodes
    {
        get;
        init;
    }

    /// <summary>The alert addresses in the order of the configuration. They can change, so ask once per call.</summary>
    public required Func<IReadOnlyList<AlertDestination>> AlertTargets { get; init; }
}
