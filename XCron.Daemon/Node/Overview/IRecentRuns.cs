using XCron.Daemon.Basics.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Node.Overview;

/// <summary>Reads <see cref="RecentRuns"/>, which describes each member.</summary>
internal interface IRecentRuns
{
    Task Seeded { get; }

    bool HasAllOpen { get; }

    (int Tasks, long SinceMs) ReadFailing();

    FailingTask[]? ReadFailingTasks();

    TaskId[] FindAheadOfClock();

    Finding[] FindRetrying(TimeSpan lateAfter, NamePrefix? team, bool onlyAlerting);

    Retrying[] FindWaitingByEndpoint();

    long ForgottenUntilMs(bool onlyFailed);

    List<TaskRun> Read();

    List<TaskRun> ReadOpen();

    ILookup<long, FinishedRun> ReadAttempts(TaskId task);

    ((TaskId Task, FinishedRun Attempt)[] Kept, long ForgottenUntilMs) ReadAllAttempts();

    void AddOutcomes(long fromMs, long stepMs, Span<Outcomes> steps);
}
