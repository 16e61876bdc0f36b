using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// The recent runs of the tasks with a prefix. A run belongs to the name that its task had at that time, so a task that
/// was renamed to a name outside the prefix looks like a deleted one.
/// </summary>
internal sealed class GuardedRuns(IRecentRuns all, GuardedTasks tasks, NamePrefix prefix) : IRecentRuns
{
    public Task Seeded => all.Seeded;

    public bool HasAllOpen => all.HasAllOpen;

    /// <summary>Not filtered, because these are only ids. The caller looks each up, and finds no hidden task.</summary>
    public TaskId[] FindAheadOfClock() => all.FindAheadOfClock();

    public IncompleteFamily[] FindIncomplete(IncompleteQuery query) => all.FindIncomplete(query with { Team = prefix });

    public QueueBacklog[] FindBacklogs(BacklogQuery query) => all.FindBacklogs(query with { Team = prefix });

    public long ForgottenUntilMs(bool onlyFailed) => all.ForgottenUntilMs(onlyFailed);

    public FailingTask[]? ReadFailingTasks(TaskType? type = null) =>
        all.ReadFailingTasks(type)?.Where(failing => tasks.Find(failing.Task) is not null).ToArray();

    public List<TaskRun> Read() => all.Read().FindAll(IsVisible);

    public List<TaskRun> ReadOpen() => all.ReadOpen().FindAll(IsVisible);

    /// <summary>For a hidden task, this asks for the id 0, which no task has.</summary>
    public ILookup<long, FinishedRun> ReadAttempts(TaskId task) =>
        all.ReadAttempts(tasks.Find(task) is null ? default : task);

    public (int Tasks, long SinceMs) ReadFailing() => throw OutsidePrefixException.OfWholeCluster(prefix);

    public (KeptAttempt[] Kept, long ForgottenUntilMs) ReadAllAttempts() =>
        throw OutsidePrefixException.OfWholeCluster(prefix);

    public void AddOutcomes(long fromMs, long stepMs, Span<Outcomes> steps) =>
        throw OutsidePrefixException.OfWholeCluster(prefix);

    private bool IsVisible(TaskRun run) => prefix.Covers(run.Name);
}
