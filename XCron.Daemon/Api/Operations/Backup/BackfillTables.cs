using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>Declares the field <c>backfill</c> of a task's line in a backup or an export.</summary>
internal static class BackfillTables
{
    /// <summary>
    /// An upper bound for its JSON without stopped_run: 20 bytes for each time, 80 for each step, and 400 for each
    /// backfill.
    /// </summary>
    public const int MaxBytes = (20 * (BackfillState.MaxTimes + BackfillState.MaxLeftOut))
        + (80 * BackfillState.MaxSteps) + (400 * BackfillState.MaxKept);

    private static readonly string[] Causes = [BackfillWords.Pause, TaskWords.PausedBy410, TaskWords.PausedByRestore];

    private static readonly LineTable<BackfillStep> Step = new LineTable<BackfillStep>("backfill.all.steps.")
        .TaskId("task_id", step => step.TaskId, (step, value) => step.TaskId = value).Required()
        .Integer("depth", BackfillState.MaxSteps, step => step.Depth, (step, value) => step.Depth = value)
        .Times("left_out", BackfillState.MaxTimes, step => step.LeftOut);

    private static readonly LineTable<Backfill> Item = new LineTable<Backfill>("backfill.all.")
        .Text("plan", FieldRefusals.Plan, one => one.Plan.ToString("x16", CultureInfo.InvariantCulture), TrySetPlan)
        .Time("since", one => one.SinceMs, (one, value) => one.SinceMs = value).Required()
        .Time("until", one => one.UntilMs, (one, value) => one.UntilMs = value).Required()
        .Count("first_sequence", one => one.FirstSequence, (one, value) => one.FirstSequence = value)
            .Doc("With again: the number in the ids of the runs for its first time.")
        .Time("start_time", one => one.BeganMs, (one, value) => one.BeganMs = value)
        .Time("end_time", one => one.EndedMs, (one, value) => one.EndedMs = value)
        .Integer("total", BackfillState.MaxTimes, one => one.Total, (one, value) => one.Total = value)
        .Integer("done", BackfillState.MaxTimes, one => one.Done, (one, value) => one.Done = value)
        .Time("done_until", one => one.DoneUntilMs, (one, value) => one.DoneUntilMs = value)
        .Times("times", BackfillState.MaxTimes, one => one.Times).Doc("The times that are not done, oldest first.")
        .List("steps", BackfillState.MaxSteps, Step, one => one.Steps)
        .Integer("step", BackfillState.MaxSteps, one => one.Step, (one, value) => one.Step = value)
            .Doc("The index of the step that has the turn.")
        .Text("stopped_by", FieldRefusals.AnyOf(Wording.List(Causes)), one => one.StoppedBy, TrySetStoppedBy);

    public static LineTable<BackfillStateMessage> State { get; } = new LineTable<BackfillStateMessage>("backfill.")
        .TaskId("first_task_id", state => state.FirstTask, (state, value) => state.FirstTask = value)
            .WrittenIf(state => state.FirstTask != 0).Doc("The task that has the backfill of which this one is a step.")
        .Object(
            "stopped_run", RunTables.Finished("backfill.stopped_run."),
            state => state.StoppedRun, (state, value) => state.StoppedRun = value)
        .Time("delayed_until", state => state.DelayedUntilMs, (state, value) => state.DelayedUntilMs = value)
            .Doc("Due times up to this one have waited for a backfill, and are sent however late they are.")
        .List("all", BackfillState.MaxKept, Item, state => state.Backfills)
            .Doc("The backfills that began at this task, oldest first.");

    private static bool TrySetStoppedBy(Backfill backfill, string cause)
    {
        backfill.StoppedBy = cause;
        return Causes.Contains(cause);
    }

    private static bool TrySetPlan(Backfill backfill, string text)
    {
        var isHex = ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var plan);
        backfill.Plan = plan;
        return isHex;
    }
}
