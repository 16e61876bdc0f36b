using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Receives the changes of the state in the order of the log, on the applier's thread. Must return immediately and do
/// its work elsewhere. It is not called while the log is read at start. So first add the observer, and then read the
/// state.
/// </summary>
internal interface IStateObserver
{
    /// <summary>
    /// A record has changed, or was removed if <paramref name="record"/> is null. Also called with an unchanged
    /// revision if a claim was not granted although the record has not changed, for example because a clock was set
    /// back. The owner can then arm the task again.
    /// </summary>
    void TaskChanged(TaskId id, TaskRecord? record)
    {
    }

    /// <summary>A task with this name is being removed or renamed. Called before TaskChanged.</summary>
    void NameReleased(TaskId id, ReadOnlySpan<byte> name)
    {
    }

    /// <summary>A task is now in another queue. Its former owner has to forget it. Called after TaskChanged.</summary>
    void TaskMoved(TaskId id)
    {
    }

    /// <summary>
    /// An attempt was granted to this session, which has to make it now. It belongs to the record's <see
    /// cref="TaskRecord.Run"/>. Called after TaskChanged for the same record.
    /// </summary>
    void AttemptGranted(OwnerSession session, TaskRecord record)
    {
    }

    /// <summary>
    /// A task was deleted, or a queue paused, while attempts were in progress. Sessions with one of them have to know
    /// this.
    /// </summary>
    void SendBarrierRaised(Func<OwnerSession, bool> isConcerned)
    {
    }

    /// <summary>A session was renewed. Called after <see cref="OwnersChanged"/> for the same command.</summary>
    void SessionRenewed(LiveSession session)
    {
    }

    /// <summary>
    /// A run has ended, or due times were skipped. Called before TaskChanged for the same change, in the order of the
    /// runs.
    /// </summary>
    /// <param name="before">The task before the change, in which the run is still open.</param>
    /// <param name="run">The entry in the history.</param>
    void RunEnded(TaskRecord before, FinishedRun run)
    {
    }

    /// <summary>A run that had ended is open again, or has succeeded after all. Called before TaskChanged.</summary>
    void EndWithdrawn(TaskId task, FinishedRun run)
    {
    }

    /// <summary>A task is deleted during a retry by hand, so the log of failures has that run again.</summary>
    void FailureRelisted(TaskRecord deleted, FinishedRun run)
    {
    }

    /// <summary>
    /// A rewind of a chain has removed an open run. <see cref="RunEnded"/> is never called for that run.
    /// </summary>
    void RunDropped(TaskRecord task, OpenRun run)
    {
    }

    /// <summary>An attempt has failed, and its run waits for a retry.</summary>
    void AttemptFailed(TaskId task, FinishedRun attempt)
    {
    }

    /// <summary>
    /// The same for the history: once for each attempt, and only with <see cref="Rule.AttemptsInHistory"/>.
    /// </summary>
    void RecordFailedAttempt(TaskRecord task, FinishedRun attempt)
    {
    }

    /// <summary>A task has changed, and has open runs afterwards. Called before TaskChanged.</summary>
    void OpenRunsChanged(TaskRecord before, TaskRecord after)
    {
    }

    /// <summary>A session began, ended or drains, or shards have new owners.</summary>
    void OwnersChanged()
    {
    }

    /// <summary>A queue was created, changed or deleted.</summary>
    void QueueChanged()
    {
    }

    /// <summary>What these tasks wait for may have changed, although their records have not.</summary>
    void WaitsChanged(TaskId[] tasks)
    {
    }

    /// <summary>
    /// A <see cref="BlockingTime"/> by this task may have ended. <see cref="BlockingTime.Missing"/> stands for the
    /// blocking times by tasks that are missing. Null means that any blocking time may have ended.
    /// </summary>
    void BlockerChanged(TaskId? blocker)
    {
    }

    /// <summary>A calendar was created or changed. Its tasks have to be planned again.</summary>
    void CalendarChanged(string name)
    {
    }

    /// <summary>A node has judged the deadlines of watched tasks by a clock that showed this time.</summary>
    void DeadlinesJudged(long nowMs)
    {
    }

    /// <summary>The cluster version is higher now.</summary>
    void VersionRaised()
    {
    }

    /// <summary>Tasks from a backup or an export are about to be added.</summary>
    void Restoring()
    {
    }

    /// <summary>An import has added finished runs, for which <see cref="RunEnded"/> was not called.</summary>
    void HistoryRestored()
    {
    }

    /// <summary>The whole state is about to be replaced. No reader has seen the new one yet.</summary>
    void StateReplacing()
    {
    }

    /// <summary>The whole state was replaced by a snapshot.</summary>
    void StateReplaced()
    {
    }

    /// <inheritdoc cref="IStateMachine.SnapshotBegins"/>
    void SnapshotBegins(LogIndex index, Term term)
    {
    }

    /// <inheritdoc cref="IStateMachine.SnapshotRestored"/>
    void SnapshotRestored(LogIndex index, Term term)
    {
    }

    /// <summary>All calls until <see cref="CommandEnded"/> are due to this command.</summary>
    void CommandBegins(LogEntry entry, Author? author)
    {
    }

    void CommandEnded()
    {
    }

    /// <summary>A client has done something to a task. Unlike the journal, this includes one-time tasks.</summary>
    /// <param name="action">What was done.</param>
    /// <param name="task">Before or after the change.</param>
    /// <param name="details">The fields that only this action has.</param>
    void Acted(ChangeAction action, TaskRecord task, ChangeEntry? details)
    {
    }
}

/// <summary>The list of observers. Can be extended from any thread. The applier's thread calls them.</summary>
internal sealed class StateObservers
{
    private readonly Lock _adding = new();

    // Volatile: the applier reads the array for each event, so an observer that was added before a change is called for
    // it.
    private volatile IStateObserver[] _observers = [];

    public void Add(IStateObserver observer)
    {
        ArgumentNullException.ThrowIfNull(observer);
        lock (_adding)
            _observers = [.. _observers, observer];
    }

    public void TaskChanged(TaskId id, TaskRecord? record)
    {
        foreach (var observer in _observers)
            observer.TaskChanged(id, record);
    }

    public void NameReleased(TaskId id, ReadOnlySpan<byte> name)
    {
        foreach (var observer in _observers)
            observer.NameReleased(id, name);
    }

    public void TaskMoved(TaskId id)
    {
        foreach (var observer in _observers)
            observer.TaskMoved(id);
    }

    public void EndWithdrawn(TaskId task, FinishedRun run)
    {
        foreach (var observer in _observers)
            observer.EndWithdrawn(task, run);
    }

    public void FailureRelisted(TaskRecord deleted, FinishedRun run)
    {
        foreach (var observer in _observers)
            observer.FailureRelisted(deleted, run);
    }

    public void RunDropped(TaskRecord task, OpenRun run)
    {
        foreach (var observer in _observers)
            observer.RunDropped(task, run);
    }

    public void AttemptFailed(TaskId task, FinishedRun attempt)
    {
        foreach (var observer in _observers)
            observer.AttemptFailed(task, attempt);
    }

    public void RecordFailedAttempt(TaskRecord task, FinishedRun attempt)
    {
        foreach (var observer in _observers)
            observer.RecordFailedAttempt(task, attempt);
    }

    public void OpenRunsChanged(TaskRecord before, TaskRecord after)
    {
        foreach (var observer in _observers)
            observer.OpenRunsChanged(before, after);
    }

    public void RunEnded(TaskRecord before, FinishedRun run)
    {
        foreach (var observer in _observers)
            observer.RunEnded(before, run);
    }

    public void AttemptGranted(OwnerSession session, TaskRecord record)
    {
        foreach (var observer in _observers)
            observer.AttemptGranted(session, record);
    }

    public void SendBarrierRaised(Func<OwnerSession, bool> isConcerned)
    {
        foreach (var observer in _observers)
            observer.SendBarrierRaised(isConcerned);
    }

    public void SessionRenewed(LiveSession session)
    {
        foreach (var observer in _observers)
            observer.SessionRenewed(session);
    }

    public void OwnersChanged()
    {
        foreach (var observer in _observers)
            observer.OwnersChanged();
    }

    public void QueueChanged()
    {
        foreach (var observer in _observers)
            observer.QueueChanged();
    }

    public void WaitsChanged(TaskId[] tasks)
    {
        if (tasks.Length == 0)
            return;
        foreach (var observer in _observers)
            observer.WaitsChanged(tasks);
    }

    public void BlockerChanged(TaskId? blocker)
    {
        foreach (var observer in _observers)
            observer.BlockerChanged(blocker);
    }

    public void CalendarChanged(string name)
    {
        foreach (var observer in _observers)
            observer.CalendarChanged(name);
    }

    public void DeadlinesJudged(long nowMs)
    {
        foreach (var observer in _observers)
            observer.DeadlinesJudged(nowMs);
    }

    public void VersionRaised()
    {
        foreach (var observer in _observers)
            observer.VersionRaised();
    }

    public void Restoring()
    {
        foreach (var observer in _observers)
            observer.Restoring();
    }

    public void HistoryRestored()
    {
        foreach (var observer in _observers)
            observer.HistoryRestored();
    }

    public void StateReplacing()
    {
        foreach (var observer in _observers)
            observer.StateReplacing();
    }

    public void StateReplaced()
    {
        foreach (var observer in _observers)
            observer.StateReplaced();
    }

    public void SnapshotBegins(LogIndex index, Term term)
    {
        foreach (var observer in _observers)
            observer.SnapshotBegins(index, term);
    }

    public void SnapshotRestored(LogIndex index, Term term)
    {
        foreach (var observer in _observers)
            observer.SnapshotRestored(index, term);
    }

    public void CommandBegins(LogEntry entry, Author? author)
    {
        foreach (var observer in _observers)
            observer.CommandBegins(entry, author);
    }

    public void CommandEnded()
    {
        foreach (var observer in _observers)
            observer.CommandEnded();
    }

    public void Acted(ChangeAction action, TaskRecord task, ChangeEntry? details)
    {
        foreach (var observer in _observers)
            observer.Acted(action, task, details);
    }
}
