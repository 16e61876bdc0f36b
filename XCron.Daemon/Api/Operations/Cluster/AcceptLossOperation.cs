using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Cluster;

/// <summary>POST /xcron/acceptLoss: ends the problem data_lost without a restore.</summary>
internal sealed class AcceptLossOperation(StateAccess state, IClusterView cluster)
    : IBodyOperation<AcceptLossOperation.Request, AcceptLossResponse>
{
    private static readonly ObjectReader<Request> Reader = new ObjectReader<Request>().Text(
        new Field("cluster", FieldType.Text, FieldRefusals.LostCluster)
        {
            Doc = "The lost cluster, as status names it.", IsRequired = true,
        },
        static (request, id) => request.Cluster = id);

    public static FieldTable Fields => Reader.Fields;

    public ApiError? Read(ReadOnlyMemory<byte> body, out Request request)
    {
        request = new();
        return Reader.ReadDocument(body, request);
    }

    public async ValueTask<ApiResult<AcceptLossResponse>> RunAsync(Request request, ICaller caller)
    {
        if (!await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.NoMajority;
        var response = new AcceptLossResponse { Cluster = request.Cluster };
        if (state.Tasks.Start.HasAccepted(request.Cluster))
            return response;

        var figures = await cluster.AskAsync(caller.Aborted);
        string[] lost = [.. figures.Lost.Select(static backup => backup.Cluster)];
        if (!lost.Contains(request.Cluster))
        {
            return new ApiError(
                ApiCode.Conflict,
                NodeRefusals.NotLost(lost.Length == 0 ? "none" : string.Join(", ", lost)));
        }

        caller.Audit?.Purpose = request.Cluster;
        var command = new TaskCommand { Settle = new() { Cluster = request.Cluster } };
        return WriteOutcome.Of(await state.Replica.ProposeAsync(command.ToByteArray())) is { } error ? error : response;
    }

    internal sealed class Request
    {
        public string Cluster = "";
    }
}
