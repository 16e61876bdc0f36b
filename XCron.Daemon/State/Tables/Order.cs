using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Answers "what holds this time back?" for in_order and needs. Pure functions of the state, without a clock.
/// <see cref="Ordering"/> names what else in_order decides.
/// </summary>
/// <remarks>
/// Nothing about a wait is stored: the backlog is the next due time, left where it is. The owner asks before it arms a
/// task, and the log asks again before it grants the claim. So a stale answer starts nothing, and a crash loses
/// nothing. An owner remembers the <see cref="Hold"/>, and asks again when <see cref="HoldWatch"/> names it.
/// </remarks>
/// <param name="state">The tasks.</param>
/// <param name="openSteps">Spares the walks along a chain. Without it, the same times are held.</param>
internal sealed class Order(ITaskLookup state, OpenSteps? openSteps = null)
{
    /// <summary>What keeps a time from its next attempt, or null. Needs count only until its run begins.</summary>
    public Hold? HoldOf(TaskRecord task, long timeMs)
    {
        var run = task.Runs.FindAt(timeMs);
        if (!task.Ordering.WaitsForEarlierTimes || run is { IsUnderWay: true } or { IsOfBackfill: true })
            return null;

        // An extra run that has been accepted goes first.
        return (run is null || task.Ordering.RetriesUntilDone(run) ? EarlierThan(task, timeMs) : null)
            ?? (run is null or { State: RunState.NotBegun } ? NeedOf(task, timeMs) : null);
    }

    /// <summary>The oldest unsettled time before this one, of the task or another step in order; or null.</summary>
    public Hold? EarlierThan(TaskRecord task, long timeMs) => Oldest(
        openSteps?.OldestAround(task.Id, timeMs) is var (before, after)
            ? new[] { state.Find(before), task, state.Find(after) }.OfType<TaskRecord>()
            : StepsAround(task),
        timeMs - 1,
        isNeed: false);

    /// <summary>When a task in order can make its next attempt, and for which open run; 0 if it must wait.</summary>
    /// <param name="task">The task.</param>
    /// <param name="held">Is told of each hold on which the answer depends.</param>
    public (long AtMs, OpenRun? Run) NextStart(TaskRecord task, Action<TaskId, Hold>? held = null)
    {
        var runs = task.Runs;
        var isPaused = task.Phase == TaskPhase.Paused;
        if (runs.CountUnderWay() > 0)
            return default;
        if (runs.Where(run => !run.IsHeldBy(isPaused) && IsFree(run.ScheduledMs)).MinBy(static run => run.RetryAtMs)
            is { } next)
            return (next.RetryAtMs, next);

        // All open runs are held back, also extra ones, so a due time that is free goes first.
        var (dueMs, atMs) = task.QueuedDueMs != 0 ? (task.QueuedDueMs, 1) : (task.NextDueMs, task.NextRunMs);
        return dueMs == 0 || isPaused || !IsFree(dueMs) ? default : (atMs, null);

        bool IsFree(long timeMs)
        {
            if (HoldOf(task, timeMs) is not { } hold)
                return true;
            held?.Invoke(task.Id, hold);
            return false;
        }
    }

    /// <summary>Like <see cref="TaskRecord.WakeAtMs"/>, but a task that waits for another one sleeps.</summary>
    public long WakeAtMs(TaskRecord task, OwnerSession owner, Action<TaskId, Hold> held)
    {
        if (task.IsFinished && IsNeeded(task))
            return 0;
        if (task is not { IsInOrder: true } or { Runs.IsEmpty: true, NextDueMs: 0, QueuedDueMs: 0 }
            || task.Runs.HasForeign(owner))
            return task.WakeAtMs(owner);

        // A long job that nobody has confirmed is sent again while it is under way.
        var startMs = task.Runs.FindAtWork() is { IsHeld: false } job ? job.RetryAtMs : NextStart(task, held).AtMs;
        return task.Skips(task.NextDueMs) && (startMs == 0 || task.NextRunMs < startMs) ? task.NextRunMs : startMs;
    }

    /// <summary>For the applier, and one change. It allocates nothing for a task that cannot matter.</summary>
    public bool Refuses(TaskRecord? before, EncodedDefinition after) =>
        (before is { IsWatched: true } or { IsFollower: true } || state.Unlinked.Count > 0
            || after.IsInOrder
            || (!state.Needs.IsEmpty && after.Type == TaskType.Periodic))
        && NewCheck().Change(before, after).Errors.Any();

    /// <summary>Begins to judge a change against all tasks.</summary>
    public OrderCheck NewCheck() => new(state, openSteps);

    /// <summary>The task in the same chain that has a backfill, or still a run of one. Null for none.</summary>
    public TaskRecord? FindBackfill(TaskRecord task) =>
        Down(FirstOf(task)).Find(
            static step => step.Backfill?.Active is not null || step.Runs.OfBackfill is not null);

    /// <summary>The oldest time of a task for which later ones wait; the maximum for none.</summary>
    public static long FirstOpenMs(TaskRecord task) =>
        Math.Min(new RecordAccount(task).FirstUnsettledMs, task.Backfill?.Active?.Times[0] ?? long.MaxValue);

    /// <summary>Whether a task names it in needs.</summary>
    public bool IsNeeded(TaskRecord task) => task.IsWatched && state.Needs.Contains(NameOf(task));

    /// <summary>Whether a follower owes the times that its predecessor dismisses, because others wait for it.</summary>
    public bool OwesDismissed(TaskRecord follower) =>
        follower.IsWatched && (follower.IsInOrder || Down(follower, static step => step.IsWatched).Any(IsNeeded));

    /// <summary>The first step of the task's chain.</summary>
    public TaskRecord FirstOf(TaskRecord task) => OpenUpTo(task)[0];

    /// <summary>The first step of its chain, at least those with an open time on the way, and then the task.</summary>
    public List<TaskRecord> OpenUpTo(TaskRecord task) => !task.IsFollower ? [task]
        : openSteps is null ? [.. Up(task).Reverse()]
        : [.. openSteps.Before(task.Id).Select(state.Find).OfType<TaskRecord>(), task];

    /// <summary>The task, and the steps before it up to the first of its chain.</summary>
    public IEnumerable<TaskRecord> Up(TaskRecord task)
    {
        yield return task;
        while (task.IsFollower && state.Find(task.Predecessor) is { } earlier && earlier.HasFollower(task.Id))
            yield return task = earlier;
    }

    /// <summary>The task and all that follow it, each after its predecessor.</summary>
    public List<TaskRecord> Down(TaskRecord task) => Down(task, static _ => true);

    private static string NameOf(TaskRecord task) => task.Definition.Name;

    private static Hold? Oldest(IEnumerable<TaskRecord> tasks, long untilMs, bool isNeed)
    {
        Hold? oldest = null;
        foreach (var task in tasks)
        {
            if (FirstOpenMs(task) is var firstMs && firstMs <= untilMs)
            {
                oldest = new Hold(NameOf(task), task, firstMs, isNeed);
                untilMs = firstMs - 1;
            }
        }

        return oldest;
    }

    private Hold? NeedOf(TaskRecord task, long timeMs) => task.Definition.Needs
        .Select(name => NeedOf(name, timeMs)).OfType<Hold>().MinBy(static hold => hold.ScheduledMs);

    private Hold? NeedOf(string name, long timeMs)
    {
        if (state.FindByName(name) is not { IsWatched: true } needed)
            return new Hold(name, null, timeMs, IsNeed: true);

        var steps = OpenUpTo(needed);
        if (steps[0].Definition.After is { } missing)
            return new Hold(missing.Name, null, timeMs, IsNeed: true);

        // A change of the calendar can bring an earlier due time.
        return Oldest(steps, timeMs, isNeed: true)
            ?? (state.Calendars.IsOutdated(steps[0]) ? new(NameOf(steps[0]), steps[0], timeMs, IsNeed: true) : null);
    }

    /// <summary>The task with the steps in order before and after it, earlier steps first.</summary>
    private IEnumerable<TaskRecord> StepsAround(TaskRecord task) =>
        Up(task).Skip(1).TakeWhile(static step => step.IsInOrder).Reverse()
            .Concat(Down(task, static step => step.IsInOrder));

    /// <summary>The task, and the steps after it as far as they are wanted.</summary>
    private List<TaskRecord> Down(TaskRecord task, Func<TaskRecord, bool> isWanted)
    {
        List<TaskRecord> steps = [task];
        for (var index = 0; index < steps.Count; index++)
            steps.AddRange(steps[index].Followers.Select(state.Find).OfType<TaskRecord>().Where(isWanted));
        return steps;
    }
}

/// <summary>A time that must be settled before another one starts.</summary>
/// <param name="Name">The name of its task, or empty.</param>
/// <param name="Task">Null if no watched task has this name, which only an import can cause.</param>
/// <param name="ScheduledMs">The time.</param>
/// <param name="IsNeed">Whether the wait is due to needs.</param>
internal sealed record Hold(string Name, TaskRecord? Task, long ScheduledMs, bool IsNeed)
{
    /// <summary>Stands for all tasks that are missing.</summary>
    public static TaskId Missing => default;

    /// <summary>Whether it is the current time of a backfill, which can be at any of its steps.</summary>
    public bool IsBackfill => Task?.Backfill?.Active?.Times[0] == ScheduledMs;
}
