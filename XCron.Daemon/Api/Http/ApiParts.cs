using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Cluster;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.History;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// What the host connects the API to. Only <see cref="ApiEndpoints"/> and <see cref="ApiCalls"/> see all of it. An
/// operation gets the few parts that it needs.
/// </summary>
internal sealed record ApiParts
{
    public required StateAccess State { get; init; }

    public required ApiSettings Settings { get; init; }

    public required MemoryBudget Budget { get; init; }

    public required IRecentRuns Runs { get; init; }

    /// <summary>Null if this node has no history.</summary>
    public HistoryReader? PastRuns { get; init; }

    public required IClusterView Cluster { get; init; }

    public required ProblemScope Problems { get; init; }

    public required ChangeMembers ChangeMembers { get; init; }

    public required TestSender Sender { get; init; }

    /// <summary>The current rates, or null if they are not known yet.</summary>
    public required Func<RateStats?> Rates { get; init; }

    public required ApiKeys Keys { get; init; }

    /// <summary>Decides who gets in while there are no keys.</summary>
    public required KeylessAccess Keyless { get; init; }

    /// <inheritdoc cref="VersionRaiser.AtFloor"/>
    public Task AtFloor { get; init; } = Task.CompletedTask;

    /// <inheritdoc cref="VersionRaiser.FloorObstacle"/>
    public Func<string?> FloorObstacle { get; init; } = static () => null;

    /// <summary>Completes when this node has compared its clock and its version with those of the others.</summary>
    public required Task TimeSettled { get; init; }

    /// <summary>Null if the clock cannot jump.</summary>
    public TimeDoubt? TimeDoubt { get; init; }

    /// <summary>
    /// The error for every call that needs the cluster, or null. An empty node that may belong to another cluster must
    /// not tell a client that its task does not exist.
    /// </summary>
    public required Func<ApiError?> RefuseAll { get; init; }

    /// <summary>The refusal of all calls that write, or null. Reads and backups go on.</summary>
    public Func<ApiError?> RefuseWrites { get; init; } = static () => null;

    public required ApiObservers Observers { get; init; }
}

/// <summary>The logs and callbacks to which the API reports what happens.</summary>
internal sealed record ApiObservers
{
    /// <summary>The audit log, or null.</summary>
    public required AuditTrail? Audit { get; init; }

    public required WarningLog Warnings { get; init; }

    /// <summary>Called for every exception that ended a request, with the request's uuid. Must not throw.</summary>
    public required Action<Guid, string, Exception> ReportDefect { get; init; }

    /// <summary>Called when a worker's report could not be written, so that its silence does not count.</summary>
    public required Action NoteOutage { get; init; }

    /// <summary>Called for every response with the path, or "other" for unknown paths, and the code.</summary>
    public required Action<string, int> RequestFinished { get; init; }
}
