using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Cluster;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Overview;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Api.Operations.Writes;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// The dependencies from which <see cref="ApiCalls"/> creates operations. There is one scope for the whole cluster, and
/// one for each prefix of a key. All scopes share Stats, Reports, Events, Authors and Listings. In the scope of a
/// prefix, the state and the runs in Parts are limited to that prefix.
/// </summary>
internal sealed record CallScope(
    ApiParts Parts, StatsOperation Stats, ReportThrottle Reports, EventFeed Events, Authors Authors,
    OpenListings Listings)
{
    public StateAccess State => Parts.State;

    public ApiSettings Settings => Parts.Settings;

    public MemoryBudget Budget => Parts.Budget;

    public WarningLog Warnings => Parts.Observers.Warnings;

    public AuditTrail? Audit => Parts.Observers.Audit;

    public TaskValidator Validator { get; } = new(Parts.State, Parts.Settings);

    public UpcomingRuns Coming { get; } = new(Parts.State.Tasks, Parts.State.Time);

    public LongCalls LongCalls { get; } = new();

    public MemberOperation Members(MemberAction action) =>
        new(State, Parts.Cluster, Parts.ChangeMembers, action);
}
