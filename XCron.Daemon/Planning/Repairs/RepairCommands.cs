using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>
/// Makes the command that would repair a time of a task. There are three kinds. A retry gives an existing run another
/// attempt, with the same id. A make-up starts a run that has the id of the time. A repetition starts a run with a new
/// id. <see cref="RepairCheck"/> then says whether the command may be sent.
/// </summary>
internal sealed class RepairCommands(ITaskReader tasks, TaskRunsView view, long nowMs, RepairRequest ask)
{
    /// <summary>Null if the time needs nothing, or the schedule is still to send it.</summary>
    public TaskCommand? For(TimeView time) => Repair.ForNamed(time) switch
    {
        Repair.MakeUp => MakeUp(time),
        Repair.Retry { Run: var run } when !ask.KeepsIds => Repeat(run),
        Repair.Retry or Repair.Wait when time.Latest is { } run => Retry(run),
        Repair.Nothing when ask.RepeatsSuccess && time.Latest?.Ended is { Status: RunStatus.Ok } run => Repeat(run),
        _ => null,
    };

    private TaskCommand Retry(RunView run) => new()
    {
        Retry = new()
        {
            TaskId = view.Task.Id.Value,
            RunSequence = run.Sequence,
            Attempt = run.Attempt,
            NowMs = nowMs,
            UnlessSettled = ask.UnlessSettled,
            InBulk = ask is { Asker: RepairRequester.Bulk, AcceptsLate: false } && view.IsOneTime,
        },
    };

    private TaskCommand MakeUp(TimeView time) =>
        ToCommand(new RunTask { ScheduledMs = time.ScheduledMs, HadOwnBody = time.HasOwnBody });

    private TaskCommand Repeat(FinishedRun run)
    {
        var task = view.Task;
        var command = new RunTask { Again = RunId.Format(task.Id, run.Sequence), HadOwnBody = run.HasOwnBody };

        // The applier must not repeat a run twice, but cannot check that if the history has dropped the run. So the
        // command states that nobody has repeated the run yet, which the log of failures knows. That log is read after
        // the task, so the statement is also true for the counts of the task below.
        if (run.ScheduledMs <= nowMs && tasks.Failures.IsUnrepeated(task.Id.Value, run.ScheduledMs, run.Sequence))
        {
            // UnrepeatedAt is a count, not a time: the run was still unrepeated when this many runs had ended or were
            // skipped. The applier refuses the command if so many runs have ended since then that the history could
            // have forgotten another repetition.
            var endedOrSkippedRuns = task.RunCount + task.MissedCount;
            command.ScheduledMs = run.ScheduledMs;
            command.UnrepeatedAt = endedOrSkippedRuns;
        }

        return ToCommand(command);
    }

    /// <summary>Adds the fields that make-ups and repetitions share.</summary>
    private TaskCommand ToCommand(RunTask command)
    {
        command.TaskId = view.Task.Id.Value;
        command.NowMs = Math.Max(nowMs, command.ScheduledMs);
        command.Waits = true;
        command.UnlessSettled = ask.UnlessSettled;
        return new() { Run = command };
    }
}
