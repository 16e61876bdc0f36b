using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>Reads <see cref="RecentRuns"/>, which describes each member.</summary>
internal interface IRecentRuns
{
    Task Seeded { get; }

    bool HasAllOpen { get; }

    (int Tasks, long SinceMs) ReadFailing();

    FailingTask[]? ReadFailingTasks(TaskType? type = null);

    TaskId[] FindAheadOfClock();

    IncompleteFamily[] FindIncomplete(IncompleteQuery query);

    QueueBacklog[] FindBacklogs(BacklogQuery query);

    long ForgottenUntilMs(bool onlyFailed);

    List<TaskRun> Read();

    List<TaskRun> ReadOpen();

    ILookup<long, FinishedRun> ReadAttempts(TaskId task);

    (KeptAttempt[] Kept, long ForgottenUntilMs) ReadAllAttempts();

    void AddOutcomes(long fromMs, long stepMs, Span<Outcomes> steps);
}
