using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>GET /xcron/queryProgress: how far a long call on this node has come.</summary>
internal sealed class QueryProgressOperation(LongCalls calls) : IQueryOperation<string, ProgressResponse>
{
    private const string Id = "id";

    public static readonly FieldTable Parameters = new(
        "",
        [
            new(Id, FieldType.Text, FieldRefusals.Characters(LongCalls.MaxIdChars))
            {
                IsRequired = true,
                Doc = $"The random text that you have sent in the header {ProgressResponse.Header} of the call.",
            },
        ]);

    public ApiError? Read(QueryValues query, out string? request)
    {
        request = query[Id] ?? "";
        return request.Length is > 0 and <= LongCalls.MaxIdChars ? null : query.Refuse(Id, request);
    }

    public ValueTask<ApiResult<ProgressResponse>> RunAsync(string request, ICaller caller) =>
        new(new ProgressResponse { Tasks = calls.Find(request, caller)?.Tasks });
}
