using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>Makes the command that would repair a time. <see cref="RepairCheck"/> says whether it may be sent.
/// </summary>
internal sealed class RepairCommands(ITaskReader tasks, TaskAccount account, long nowMs, RepairAsk ask)
{
    private bool IsGuarded => ask.UnlessSettled && tasks.Version.Has(Rule.StoredDismissals);

    /// <summary>Null if the time has succeeded, or the schedule is still to send it.</summary>
    public TaskCommand? For(TimeAccount time) => Repair.ForNamed(time) switch
    {
        Repair.MakeUp => MakeUp(time),
        Repair.Retry { Run: var run } when !ask.KeepsIds => Repeat(run),
        Repair.Retry or Repair.Wait when time.Latest is { } run => Retry(time, run),
        _ => null,
    };

    /// <summary>Before 0.5, a forgotten run is made up for, which gives it the id of its time again.</summary>
    private TaskCommand Retry(TimeAccount time, RunAccount run)
    {
        var hasIdOfTime = run.Sequence == run.ScheduledMs && run.Sequence <= nowMs;
        if (!tasks.Version.Has(Rule.ListedRunsCanBeRetried) && run.IsOnlyListed && hasIdOfTime)
            return MakeUp(time);

        return new()
        {
            Retry = new()
            {
                TaskId = account.Task.Id.Value,
                RunSequence = run.Sequence,
                Attempt = run.Attempt,
                NowMs = nowMs,
                UnlessSettled = IsGuarded,
                InBulk = ask.Asker == RepairAsker.Bulk && account.IsOneTime && tasks.Version.Has(Rule.BoundedRetries),
            },
        };
    }

    private TaskCommand MakeUp(TimeAccount time) =>
        Complete(new RunTask { ScheduledMs = time.ScheduledMs, HadOwnBody = time.HasOwnBody });

    private TaskCommand Repeat(FinishedRun run)
    {
        // The task was read before the log of failures, which is then at least as new.
        var task = account.Task;
        var command = new RunTask { Again = RunId.Format(task.Id, run.Sequence), HadOwnBody = run.HasOwnBody };
        if (run.ScheduledMs <= nowMs && tasks.Failures.IsUnrepeated(task.Id.Value, run.ScheduledMs, run.Sequence))
        {
            command.ScheduledMs = run.ScheduledMs;
            command.UnrepeatedAt = task.RunCount + task.MissedCount;
        }

        return Complete(command);
    }

    private TaskCommand Complete(RunTask command)
    {
        command.TaskId = account.Task.Id.Value;
        command.NowMs = Math.Max(nowMs, command.ScheduledMs);
        command.Waits = true;
        command.UnlessSettled = IsGuarded;
        return new() { Run = command };
    }
}
