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
internal sealed class DebtWatch(ITaskReader tasks, IReplica replica, OwnerSession self, TimeProvider time)
{
    /// <summary>One small command follows another, so that claims and results pass between them.</summary>
    private const int MaxTasks = 128;

    private readonly ScheduleCache _schedules = new();

    /// <summary>Call this about once a second. A command that fails is repeated by the next call.</summary>
    public async Task TurnAsync(CancellationToken stopping)
    {
        if (tasks.Ownership.Of(Notifier.Shard) != self)
            return;
        foreach (var ids in tasks.Debts.FindPastDeadline(time.GetUtcNow().ToUnixTimeMilliseconds()).Chunk(MaxTasks))
        {
            stopping.ThrowIfCancellationRequested();
            if (!await TryWatchAsync(ids))
                return;
        }
    }

    /// <summary>
    /// Proposes the command, and again at once if a task has changed since it was read. Waiting for the next turn is
    /// not enough: a worker that reports each second could change its task at the same moment of every turn.
    /// </summary>
    /// <returns>Whether the last command was applied, even if it found a task changed.</returns>
    private async Task<bool> TryWatchAsync(TaskId[] ids)
    {
        const int MaxTries = 3;
        for (var tries = 1; ; tries++)
        {
            var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
            var command = new WatchDebts
            {
                NowMs = nowMs,
                Tasks = { ids.Select(tasks.Find).OfType<TaskRecord>().Select(task => Plan(task, nowMs)) },
            };
            var outcome = await replica.ProposeAsync(TaskCommands.EncodeWatch(command));
            if (outcome is not ProposeOutcome.Applied { Result.Code: ResultCode.Changed } || tries == MaxTries)
                return outcome is ProposeOutcome.Applied;
        }
    }

    private WatchTask Plan(TaskRecord task, long nowMs)
    {
        var watch = new WatchTask { TaskId = task.Id.Value, Revision = task.Revision };

        // There are times to name only if the next due time has passed without a claim, as in a pause. After a change
        // of its calendar, they are left to the claim that plans the task again.
        if (task.NextDueMs == 0 || task.NextDueMs > nowMs || tasks.Calendars.IsOutdated(task))
            return watch;
        var due = _schedules.FindDueTimes(task, tasks.Calendars);
        watch.Owed = DebtPlanner.Name(task, due, nowMs);

        // A node that lacks the time zone knows only the next due time. It leaves NextOwedMs at 0, so that the task is
        // checked again later.
        if (due is null)
            return watch;

        // The first time that is not named yet, or LastDueMs if the schedule has no more.
        var nextMs = due.NextAfter(nowMs);
        watch.NextOwedMs = nextMs == 0 ? UnixTime.LastDueMs : nextMs;
        return watch;
    }
}
