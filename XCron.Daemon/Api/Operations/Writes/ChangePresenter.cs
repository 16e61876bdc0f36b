using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Writes;

/// <summary>
/// Makes the response of the calls that change a task. It has the task's id, its last run, and whether a run is open.
/// So the client knows whether the call came too late to affect a run.
/// </summary>
internal static class ChangePresenter
{
    /// <summary>Proposes a command about one task, and returns its result.</summary>
    public static async Task<ApiResult<ChangeResponse>> ChangeAsync(
        this StateAccess state, Subject about, byte[] command) =>
        state.ResultOf(about, await state.Replica.ProposeAsync(command));

    public static ApiResult<ChangeResponse> ResultOf(
        this StateAccess state, Subject about, ProposeOutcome outcome, Wording[]? warnings = null)
    {
        if (state.ErrorOf(outcome, about) is { } error)
            return error;
        var applied = (ProposeOutcome.Applied)outcome;
        return Of(ChangeResult.Decode(applied.Result.Data.Span), warnings);
    }

    public static ApiResult<ChangeResponse> Of(ChangeResult changed, Wording[]? warnings) =>
        ResponseOf(changed, warnings);

    public static ChangeResponse ResponseOf(ChangeResult changed, Wording[]? warnings) => new()
    {
        TaskId = changed.Id.ToString(),
        Running = changed.Running,
        RunId = changed.RunSequence == 0 ? null : RunId.Format(changed.Id, changed.RunSequence),
        Existing = changed.Existing,
        Warnings = warnings,
    };
}
