using XCron.Daemon.Contract;
using XCron.Daemon.Http;
using XCron.Daemon.Json;

namespace XCron.Daemon.Operations.Teams;

/// <summary>GET /xcron/whoami: the role and the prefix of the API key, and whether the API requires one.</summary>
internal sealed class WhoAmIOperation(ApiServices services) : IQueryOperation<NoParameters, WhoAmIResponse>
{
    public ApiError? Read(QueryValues query, out NoParameters request) => NoParameters.Read(out request);

    public ValueTask<ApiResult<WhoAmIResponse>> RunAsync(NoParameters request, ICaller caller) =>
        new(new WhoAmIResponse
        {
            Role = ApiKeys.Name(caller.Role),
            Keys = services.Keys.AreOn,
            Prefix = services.Guard?.Prefix.Text,
        });
}
