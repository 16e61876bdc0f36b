using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Cluster;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Overview;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;

namespace XCron.Daemon.Api.Http;

/// <summary>What the operations for one prefix, or for the whole cluster, are created from.</summary>
/// <param name="Parts">Its state and its runs are limited to the prefix, if there is one.</param>
/// <param name="Stats">Shared by all scopes.</param>
/// <param name="Reports">Shared by all scopes.</param>
/// <param name="Events">Shared by all scopes.</param>
/// <param name="Authors">Shared by all scopes.</param>
internal sealed record CallScope(
    ApiParts Parts, StatsOperation Stats, ReportThrottle Reports, EventFeed Events, Authors Authors)
{
    public StateAccess State => Parts.State;

    public ApiSettings Settings => Parts.Settings;

    public MemoryBudget Budget => Parts.Budget;

    public WarningLog Warnings => Parts.Observers.Warnings;

    public AuditTrail? Audit => Parts.Observers.Audit;

    public TaskValidator Validator { get; } = new(Parts.State, Parts.Settings);

    public ComingRuns Coming { get; } = new(Parts.State.Tasks, Parts.State.Time);

    public MemberOperation Members(MemberAction action) =>
        new(State, Parts.Cluster, Parts.ChangeMembers, Authors.HasNote, action);
}
