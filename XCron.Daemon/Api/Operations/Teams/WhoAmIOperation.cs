using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;

namespace XCron.Daemon.Api.Operations.Teams;

/// <summary>GET /xcron/whoami: what the API key is, and whether the API requires one.</summary>
internal sealed class WhoAmIOperation(NamePrefix? prefix, IClusterView clusterView)
    : IQueryOperation<NoParameters, WhoAmIResponse>
{
    public ApiError? Read(QueryValues query, out NoParameters request) => NoParameters.Read(out request);

    public ValueTask<ApiResult<WhoAmIResponse>> RunAsync(NoParameters request, ICaller caller) =>
        new(new WhoAmIResponse
        {
            Role = caller.Role.Name(),
            Keys = caller.KeyId is not null,
            Prefix = prefix?.Text,
            Label = caller.KeyLabel,
            Name = caller.Name,
            ClusterId = clusterView.ClusterId?.ToString(),
            CutOff = clusterView.CutOff,
        });
}
