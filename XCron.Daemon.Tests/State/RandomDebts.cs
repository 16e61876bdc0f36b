using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

/// <summary>Adds debts and rows of missed times to the commands of <see cref="CommandSource"/>.</summary>
internal static class RandomDebts
{
    /// <summary>Returns the command with the times that it passes, or a watch or a dismissal.</summary>
    public static TaskCommand Enrich(TaskCommand command, SchedulerState state, Random random)
    {
        var watched = StateFixture.AllOf(state).FindAll(static task => task is { Ledger: not null, NextDueMs: > 100 });
        if (watched.Count > 0 && random.Next(8) == 0)
        {
            var task = watched[random.Next(watched.Count)];
            var (id, revision, dueMs) = (task.Id.Value, task.Revision, task.NextDueMs);
            var owed = new OwedTimes { Times = { new EvenTimes { FirstMs = dueMs, StepMs = 7, More = 2 } } };
            if (random.Next(3) == 0)
                owed.Older = new SkippedTimes { FirstMs = dueMs - 90, LastMs = dueMs - 1, Count = 9 };
            var watch = new WatchTask { TaskId = id, Revision = revision, Owed = owed, NextOwedMs = dueMs + 21 };
            var dismiss = new DismissRun { TaskId = id, Revision = revision, Owed = owed, NowMs = dueMs + 3 };
            (dismiss.ScheduledMs, dismiss.UntilMs) = random.Next(2) == 0 ? (dueMs, 0L) : (0, dueMs + random.Next(9));
            return random.Next(3) == 0
                ? new() { Dismiss = dismiss }
                : new() { Watch = new() { NowMs = dueMs + 1007, Tasks = { watch } } };
        }

        foreach (var claim in command.Claim?.Claims ?? [])
        {
            if (claim.ScheduledMs <= 0 || state.Find(new TaskId(claim.TaskId)) is not { } task)
                continue;
            claim.Owed = new OwedTimes { Times = { new EvenTimes { FirstMs = claim.ScheduledMs } } };
            claim.MissedUntilMs = claim.Missed > 0 ? task.NextDueMs + claim.Missed - 1 : 0;
        }

        return command;
    }
}
