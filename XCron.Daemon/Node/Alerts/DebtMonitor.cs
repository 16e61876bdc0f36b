using XCron.Daemon.Contract;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Makes due times outstanding at their deadline. The owner of <see cref="Notifier.Shard"/> does this for all tasks, so
/// it does not depend on whatever keeps a task from running. It reads what to do from the state and keeps nothing in
/// memory, so another node can take over at any time.
/// </summary>
internal sealed class DebtMonitor(ITaskReader tasks, IReplica replica, OwnerSession self, TimeProvider time)
{
    /// <summary>
    /// One small command follows another, so that claims and results pass between them. <see cref="DebtWork"/> limits
    /// a command too.
    /// </summary>
    private const int MaxTasks = 128;

    private readonly ScheduleCache _schedules = new();

    /// <summary>Call this about once a second. A command that fails is repeated by the next call.</summary>
    public async Task RunOnceAsync(CancellationToken stopping)
    {
        if (tasks.Ownership.Of(Notifier.Shard) != self)
            return;
        var ids = tasks.Debts.FindPastDeadline(time.GetUtcNow().ToUnixTimeMilliseconds());
        for (var done = 0; done < ids.Length;)
        {
            stopping.ThrowIfCancellationRequested();
            var count = await WatchFirstAsync(ids[done..Math.Min(ids.Length, done + MaxTasks)]);
            if (count == 0)
                return;
            done += count;
        }
    }

    /// <summary>
    /// Proposes a command for as many of the tasks as fit, and again at once if one has changed since it was read.
    /// Waiting for the next iteration is not enough: a worker that reports each second could change its task at the
    /// same moment of every iteration.
    /// </summary>
    /// <returns>How many tasks the last command has covered, even if one had changed. 0 if it has failed.</returns>
    private async Task<int> WatchFirstAsync(TaskId[] ids)
    {
        const int MaxTries = 3;
        for (var tries = 1; ; tries++)
        {
            var command = new WatchDebts { NowMs = time.GetUtcNow().ToUnixTimeMilliseconds() };
            ids = ids[..Fill(command, ids)];
            var outcome = await replica.ProposeAsync(TaskCommands.EncodeWatch(command));
            if (outcome is not ProposeOutcome.Applied { Result.Code: ResultCode.Changed } || tries == MaxTries)
                return outcome is ProposeOutcome.Applied ? ids.Length : 0;
        }
    }

    /// <summary>Adds tasks until the command has enough debts. Returns how many of the ids it has used.</summary>
    private int Fill(WatchDebts command, TaskId[] ids)
    {
        var count = 0;
        for (var debts = 0; count < ids.Length && debts < DebtWork.MaxPerCommand; count++)
        {
            if (tasks.Find(ids[count]) is not { } task)
                continue;
            var watch = Plan(task, command.NowMs);
            command.Tasks.Add(watch);
            debts += DebtWork.Of(task, watch.Owed);
        }

        return count;
    }

    private WatchTask Plan(TaskRecord task, long nowMs)
    {
        var watch = new WatchTask { TaskId = task.Id.Value, Revision = task.Revision };

        // There are times to register only if the next due time has passed without a claim, as in a pause. After a
        // change of its calendar, they are left to the claim that plans the task again.
        if (task.NextDueMs == 0 || task.NextDueMs > nowMs || tasks.Calendars.IsOutdated(task))
            return watch;
        var due = _schedules.FindDueTimes(task, tasks.Calendars);
        watch.Owed = DebtPlanner.Register(task, due, nowMs);

        // A node that lacks the time zone knows only the next due time. It leaves NextOwedMs at 0, so that the task is
        // checked again later.
        if (due is null)
            return watch;

        // The first time that is not registered yet, or LastDueMs if the schedule has no more.
        var nextMs = due.NextAfter(nowMs);
        watch.NextOwedMs = nextMs == 0 ? UnixTime.LastDueMs : nextMs;
        return watch;
    }
}
