using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations;

/// <summary>
/// The query parameter <c>consistency</c>: whether the node must make sure that it is up to date before it reads.
/// </summary>
internal readonly record struct ReadConsistency(bool IsStale)
{
    private const string Linearizable = "linearizable";
    private const string Stale = "stale";

    public static readonly Field Parameter =
        new("consistency", FieldType.Text, FieldRefusals.DefaultFirst("linearizable", "stale"))
        {
            Choices = ["linearizable", "stale"],
            Doc = "With stale, the node answers from its own memory without asking the leader.",
        };

    private static readonly ApiError NoBarrier = new(
        ApiCode.NoLeader,
        NodeRefusals.NoFreshRead,
        ApiReason.NotWritten);

    /// <summary>Returns the error, or null.</summary>
    public static ApiError? Read(QueryValues values, out ReadConsistency consistency)
    {
        var text = values[Parameter.Name];
        consistency = new ReadConsistency(text == Stale);
        return text is null or Linearizable or Stale ? null : values.Refuse(Parameter.Name, text);
    }

    /// <summary>Waits until this node can answer. Returns the error if it cannot, or null.</summary>
    public async ValueTask<ApiError?> AwaitAsync(StateAccess state, CancellationToken cancellationToken) =>
        IsStale || await state.Replica.ReadBarrierAsync(cancellationToken) ? null : NoBarrier;
}
