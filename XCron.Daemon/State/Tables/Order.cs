using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Answers "what holds this time back?" for in_order and needs. The answers depend only on the state, and not on a
/// clock. <see cref="Ordering"/> names what else in_order decides.
/// </summary>
/// <remarks>
/// With in_order, a task's Tuesday waits until its Monday is settled, which means that Monday has succeeded or was
/// dismissed. It also waits for Monday in the steps of its chain (the tasks linked by @after) that have in_order. With
/// needs, Tuesday waits until the needed tasks have settled all times up to and including Tuesday.
/// Nothing about a wait is stored: the next due time just stays where it is. The owner asks before it arms a task, and
/// the log asks again before it grants the claim. So a stale answer starts nothing, and a crash loses nothing. An owner
/// remembers the <see cref="BlockingTime"/>, and asks again when <see cref="BlockerTracker"/> reports its task.
/// An <em>open time</em> is one for which later times wait: it is unsettled, or a backfill is working on it.
/// </remarks>
/// <param name="state">The tasks to read.</param>
/// <param name="openSteps">An index that saves the walks along a chain. Without it, the same times are held.</param>
internal sealed class Order(ITaskLookup state, OpenSteps? openSteps = null)
{
    // A time in the past, so that the attempt starts at once. It cannot be 0, which means "must wait".
    private const long AtOnceMs = 1;

    /// <summary>What keeps a time from its next attempt, or null. Needs count only until the run begins.</summary>
    public BlockingTime? BlockingTimeOf(TaskRecord task, long timeMs)
    {
        var run = task.Runs.FindAt(timeMs);
        if (!task.Ordering.WaitsForEarlierTimes || run is { IsUnderWay: true })
            return null;
        if (run is { IsOfBackfill: true })
            return run.State == RunState.NotBegun ? NeedOfBackfill(task, timeMs) : null;

        // An extra run, such as a manual run for a time that is not owed, does not wait for earlier times.
        var isExtraRun = run is not null && !task.Ordering.RetriesUntilDone(run);
        if (!isExtraRun && EarlierThan(task, timeMs) is { } earlier)
            return earlier;

        var hasBegun = run is not null && run.State != RunState.NotBegun;
        return hasBegun ? null : NeedOf(task, timeMs, isOfBackfill: false);
    }

    /// <summary>What the run of a backfill for this step and time has to wait for, or null.</summary>
    public BlockingTime? NeedOfBackfill(TaskRecord step, long timeMs) =>
        state.Version.Has(Rule.BackfillsWaitForNeeds) ? NeedOf(step, timeMs, isOfBackfill: true) : null;

    /// <summary>What the step that has the turn in a task's backfill is waiting for, or null.</summary>
    public BlockingTime? BlockingTimeOfBackfill(TaskRecord first)
    {
        if (first.Backfill?.Active is not { } backfill || state.Find(Backfills.TurnOf(backfill)) is not { } step)
            return null;
        return step.Runs.OfBackfill is { } run ? BlockingTimeOf(step, run.ScheduledMs) : null;
    }

    /// <summary>
    /// The oldest unsettled time before this time, of the task or of another step with in_order. Null for none.
    /// </summary>
    public BlockingTime? EarlierThan(TaskRecord task, long timeMs)
    {
        // The index names the step with the oldest open time on each side of the task. Without it, all steps are read.
        var steps = openSteps?.OldestAround(task.Id, timeMs) is { } around
            ? new[] { state.Find(around.Before), task, state.Find(around.After) }.OfType<TaskRecord>()
            : StepsAround(task);
        return Oldest(steps, FirstOpenMs, untilMs: timeMs - 1, isNeed: false);
    }

    /// <summary>
    /// When a task with in_order can make its next attempt, and for which open run. The run is null if the attempt is
    /// for a new due time. The time is 0 if the task must wait.
    /// </summary>
    /// <param name="task">A task with in_order.</param>
    /// <param name="blocked">Is called with each blocking time on which the answer depends.</param>
    public (long AtMs, OpenRun? Run) NextStart(TaskRecord task, Action<TaskId, BlockingTime>? blocked = null)
    {
        var runs = task.Runs;
        var isPaused = task.Phase == TaskPhase.Paused;
        if (runs.CountUnderWay() > 0)
            return default;
        var freeRuns = runs.Where(run => !run.IsHeldBy(isPaused) && IsFree(run.ScheduledMs));
        if (freeRuns.MinBy(static run => run.RetryAtMs) is { } next)
            return (next.RetryAtMs, next);

        // No open run can start, because a pause or a blocking time stops each of them. So the next due time may go
        // first, if nothing holds it back.
        var isQueued = task.QueuedDueMs != 0;
        var dueMs = isQueued ? task.QueuedDueMs : task.NextDueMs;
        if (dueMs == 0 || isPaused || !IsFree(dueMs))
            return default;
        return (isQueued ? AtOnceMs : task.NextRunMs, null);

        bool IsFree(long timeMs)
        {
            if (BlockingTimeOf(task, timeMs) is not { } blocking)
                return true;
            blocked?.Invoke(task.Id, blocking);
            return false;
        }
    }

    /// <summary>
    /// Like <see cref="TaskRecord.WakeAtMs"/>, but returns 0 (do not wake) while the task is held back.
    /// </summary>
    public long WakeAtMs(TaskRecord task, OwnerSession owner, Action<TaskId, BlockingTime> blocked)
    {
        // A finished task would wake only to be removed, but it must stay while another task needs it.
        if (task.IsFinished && IsNeeded(task))
            return 0;

        var hasNothingToStart = task is { Runs.IsEmpty: true, NextDueMs: 0, QueuedDueMs: 0 };
        if (!task.IsInOrder || hasNothingToStart || task.Runs.HasAttemptToTakeOver(owner))
            return task.WakeAtMs(owner);

        // NextStart starts nothing while a run is under way. But a long job whose request got no response can have a
        // retry time, at which it is sent again unless its worker reports first.
        var startMs = task.Runs.FindAtWork() is { IsHeld: false } job ? job.RetryAtMs : NextStart(task, blocked).AtMs;
        if (!task.Skips(task.NextDueMs))
            return startMs;

        // The next due time is dismissed. Its skip is recorded on time, even if the task is held back.
        return startMs == 0 ? task.NextRunMs : Math.Min(task.NextRunMs, startMs);
    }

    /// <summary>
    /// Whether a new definition would cause an <see cref="OrderFault"/> that is an error. The applier asks for every
    /// create, so this allocates nothing for a task that cannot matter.
    /// </summary>
    public bool Refuses(TaskRecord? before, EncodedDefinition after) =>
        CanCauseFault(before, after) && NewCheck().Change(before, after).Errors.Any();

    /// <summary>Begins to judge a change against all tasks.</summary>
    public OrderCheck NewCheck() => new(state, openSteps);

    /// <summary>The task in the same chain that has a backfill, or still a run of one. Null for none.</summary>
    public TaskRecord? FindBackfill(TaskRecord task) =>
        WithFollowers(FirstOf(task)).Find(
            static step => step.Backfill?.Active is not null || step.Runs.OfBackfill is not null);

    /// <summary>
    /// The oldest time of a task for which later times wait, or long.MaxValue if there is none. That is its first
    /// unsettled time, or the time at which its backfill is working (the first of Times), whichever is earlier.
    /// </summary>
    public static long FirstOpenMs(TaskRecord task) =>
        Math.Min(new RecordRunsView(task).FirstUnsettledMs, task.Backfill?.Active?.Times[0] ?? long.MaxValue);

    /// <summary>Whether the task is watched, and another task names it in needs.</summary>
    public bool IsNeeded(TaskRecord task) => task.IsWatched && state.Needs.Contains(NameOf(task));

    /// <summary>Whether a follower owes the times that its predecessor dismisses.</summary>
    public bool OwesDismissed(TaskRecord follower) =>
        follower.IsWatched
            && (state.Version.Has(Rule.LaterStepsStayOwed) || follower.IsInOrder
                || WithFollowers(follower, static step => step.IsWatched).Any(IsNeeded));

    /// <summary>The first step of the task's chain.</summary>
    public TaskRecord FirstOf(TaskRecord task) => OpenUpTo(task)[0];

    /// <summary>
    /// The steps from the first of the chain down to the task. Steps in between are left out only if they have no open
    /// time.
    /// </summary>
    public List<TaskRecord> OpenUpTo(TaskRecord task)
    {
        if (!task.IsFollower)
            return [task];
        if (openSteps is null)
            return [.. WithPredecessors(task).Reverse()];
        return [.. openSteps.Before(task.Id).Select(state.Find).OfType<TaskRecord>(), task];
    }

    /// <summary>The task, and the steps before it up to the first of its chain.</summary>
    public IEnumerable<TaskRecord> WithPredecessors(TaskRecord task)
    {
        yield return task;
        while (task.IsFollower && state.Find(task.Predecessor) is { } earlier && earlier.HasFollower(task.Id))
        {
            task = earlier;
            yield return task;
        }
    }

    /// <summary>The task and all that follow it, each after its predecessor.</summary>
    public List<TaskRecord> WithFollowers(TaskRecord task) => WithFollowers(task, static _ => true);

    private static string NameOf(TaskRecord task) => task.Definition.Name;

    /// <summary>
    /// The oldest open time up to and including untilMs. If two tasks have that time, the first is named.
    /// </summary>
    private static BlockingTime? Oldest(
        IEnumerable<TaskRecord> tasks, Func<TaskRecord, long> openMsOf, long untilMs, bool isNeed)
    {
        BlockingTime? oldest = null;
        foreach (var task in tasks)
        {
            var firstMs = openMsOf(task);
            if (firstMs <= untilMs)
            {
                oldest = new BlockingTime(NameOf(task), task, firstMs, isNeed);
                untilMs = firstMs - 1;
            }
        }

        return oldest;
    }

    /// <summary>
    /// Like <see cref="FirstOpenMs"/> of a step in the needed task's chain, for a waiter in a backfill. The step's
    /// backfill counts only while it has yet to send the time through the needed task. Otherwise a backfill could wait
    /// for itself, or two backfills for each other.
    /// </summary>
    private static long FirstOpenForBackfillMs(TaskRecord step, TaskRecord needed, TaskRecord waiter, long timeMs)
    {
        if (step.Backfill?.Active is not { } backfill)
            return FirstOpenMs(step);

        var isOwn = waiter.Backfill?.FirstTask == step.Id;
        var hasPassed = backfill.Steps.Take(backfill.Step).Any(done => done.TaskId == needed.Id.Value)
            && (backfill.Times.Count == 1 || backfill.Times[1] > timeMs);
        return isOwn || hasPassed ? new RecordRunsView(step).FirstUnsettledMs : FirstOpenMs(step);
    }

    private bool CanCauseFault(TaskRecord? before, EncodedDefinition after)
    {
        if (before is { IsWatched: true } or { IsFollower: true })
            return true;

        // Any task can take a name that an unlinked follower waits for.
        if (state.Unlinked.Count > 0 || after.IsInOrder)
            return true;

        // A periodic task can take a name that another task needs.
        return !state.Needs.IsEmpty && after.Type == TaskType.Periodic;
    }

    private BlockingTime? NeedOf(TaskRecord task, long timeMs, bool isOfBackfill) => task.Definition.Needs
        .Select(name => NeedOf(name, task, timeMs, isOfBackfill)).OfType<BlockingTime>()
        .MinBy(static blocking => blocking.ScheduledMs);

    private BlockingTime? NeedOf(string name, TaskRecord waiter, long timeMs, bool isOfBackfill)
    {
        if (state.FindByName(name) is not { IsWatched: true } needed)
            return new BlockingTime(name, null, timeMs, IsNeed: true);

        var steps = OpenUpTo(needed);
        var first = steps[0];

        // If the first step that was found follows another task, that task is missing.
        if (first.Definition.After is { } missing)
            return new BlockingTime(missing.Name, null, timeMs, IsNeed: true);
        if (Oldest(steps, OpenMsOf, timeMs, isNeed: true) is { } open)
            return open;

        // A change of the calendar can bring an earlier due time, so the time waits until the chain is planned again.
        return state.Calendars.IsOutdated(first) ? new BlockingTime(NameOf(first), first, timeMs, IsNeed: true) : null;

        long OpenMsOf(TaskRecord step) =>
            isOfBackfill ? FirstOpenForBackfillMs(step, needed, waiter, timeMs) : FirstOpenMs(step);
    }

    /// <summary>The task, and the steps with in_order before and after it, earlier steps first.</summary>
    private IEnumerable<TaskRecord> StepsAround(TaskRecord task) =>
        WithPredecessors(task).Skip(1).TakeWhile(static step => step.IsInOrder).Reverse()
            .Concat(WithFollowers(task, static step => step.IsInOrder));

    /// <summary>The task, and the steps after it as far as they are wanted.</summary>
    private List<TaskRecord> WithFollowers(TaskRecord task, Func<TaskRecord, bool> isWanted)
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
/// <param name="ScheduledMs">The time that is not settled yet.</param>
/// <param name="IsNeed">Whether the wait is due to needs.</param>
internal sealed record BlockingTime(string Name, TaskRecord? Task, long ScheduledMs, bool IsNeed)
{
    /// <summary>The id 0. It stands for the blocking task in all blocking times whose task is missing.</summary>
    public static TaskId Missing => default;

    /// <summary>Whether it is the current time of a backfill, which can be at any of its steps.</summary>
    public bool IsBackfill => Task?.Backfill?.Active?.Times[0] == ScheduledMs;
}
