using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Api.Operations.Cluster;

/// <summary>GET /xcron/status: puts into words what the <see cref="Finders"/> return.</summary>
internal sealed class StatusOperation(StateAccess state, ProblemScope scope, IClusterView clusterView)
    : IQueryOperation<ReadConsistency, StatusResponse>
{
    public static readonly FieldTable Parameters = new("", [ReadConsistency.Parameter]);

    private readonly Finders _finders = new(scope);

    public ApiError? Read(QueryValues query, out ReadConsistency request) => ReadConsistency.Read(query, out request);

    public async ValueTask<ApiResult<StatusResponse>> RunAsync(ReadConsistency request, ICaller caller)
    {
        var hasRead = await request.AwaitAsync(state, caller.Aborted) is null;
        var cluster = state.Guard is null ? await clusterView.AskAsync(caller.Aborted) : clusterView.Read();
        var hasCurrentState = request.IsStale ? cluster.IsUpToDate : hasRead;
        if (hasCurrentState)
            await scope.Runs.Seeded.WaitAsync(caller.Aborted);

        var (problems, notices) =
            hasCurrentState ? _finders.FindForStatus(cluster) : (_finders.FindWithoutState(cluster), []);
        return new StatusResponse
        {
            Ok = problems.Length == 0,
            Problems = problems.Select(found => found.WithWords(caller.Audience.Language, scope.Zone, caller.Zone)),
            Notices = notices.Select(found => found.WithWords(caller.Audience.Language, scope.Zone, caller.Zone)),
        };
    }
}
