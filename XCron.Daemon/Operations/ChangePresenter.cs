using XCron.Daemon.Contract;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Runs;
using XCron.Raft;

namespace XCron.Daemon.Operations;

/// <summary>
/// The result of all calls that change a task: the task, its last run, and whether a run is open. So the
/// client knows whether the call came too late to affect a run.
/// </summary>
internal static class ChangePresenter
{
    public static ApiResult<ChangeResponse> Of(TaskKey key, ProposeOutcome outcome, string[]? warnings = null)
    {
        if (outcome is not ProposeOutcome.Applied applied)
            return WriteOutcome.Of(outcome)!;
        return applied.Result.Code == ResultCode.Ok
            ? Of(ChangeResult.Decode(applied.Result.Data.Span), warnings)
            : ChangeRefusal.Of(applied.Result.Code, key);
    }

    public static ApiResult<ChangeResponse> Of(ChangeResult changed, string[]? warnings) => new ChangeResponse
    {
        TaskId = changed.Id.ToString(),
        Running = changed.Running,
        RunId = changed.RunSequence == 0 ? null : RunId.Format(changed.Id, changed.RunSequence),
        Existing = changed.Existing,
        Warnings = warnings,
    };
}
