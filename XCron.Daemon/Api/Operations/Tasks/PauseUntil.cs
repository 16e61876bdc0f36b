using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>The field until of a pause, which pauseTask and changeTasks share.</summary>
internal static class PauseUntil
{
    public static Field Field { get; } = Field.OfTime(
        "until",
        "For a pause: when xcron resumes the task. A task that is paused already keeps the later end, and no end is "
            + "the latest.");

    public static bool Read(ref StrictJson json, FieldTable table, int field, long nowMs, out long untilMs)
    {
        if (!json.Time(table, field, nowMs, out untilMs))
            return false;
        if (untilMs <= nowMs)
            return json.Fail(ApiError.BadRequest(ActionRefusals.PauseEndHasPassed(UnixTime.Format(untilMs))));
        return true;
    }

    /// <summary>The warnings for a pause with this end, or 0 for none. Pass the task as it is before.</summary>
    public static Wording[] WarningsOf(TaskRecord task, long untilMs, StateAccess state)
    {
        var endMs = PauseHandler.EndAfter(task, untilMs, state.Tasks.Version);
        if (task.Phase == TaskPhase.Paused && endMs != untilMs)
            return [endMs == 0 ? ChangeWarnings.AlreadyPaused : ChangeWarnings.PausedForLonger(UnixTime.Format(endMs))];

        var formerMs = task.Pause?.UntilMs ?? 0;
        return formerMs == 0 || formerMs == endMs
            ? OfWaitingTimes(task, untilMs, state)
            : [ChangeWarnings.PauseIsExtended(UnixTime.Format(formerMs)), .. OfWaitingTimes(task, untilMs, state)];
    }

    /// <summary>Warns if a watched task will owe several times when its pause ends.</summary>
    private static Wording[] OfWaitingTimes(TaskRecord task, long untilMs, StateAccess state)
    {
        // A task without a ledger owes nothing, and a task with only_latest owes at most one time.
        if (untilMs == 0 || task is not { Ledger.Spec.OnlyLatest: false })
            return [];
        if (WaitingTimes.Of(task, state.Tasks.Calendars, untilMs) is not { Count: > 1 } times)
            return [];
        var fate = task.IsInOrder ? ChangeWarnings.AllAreSent : ChangeWarnings.SomeAreSent;
        return
        [
            ChangeWarnings.PauseHoldsBack(WaitingTimes.Name(times, task, state.Tasks), fate),
        ];
    }
}
