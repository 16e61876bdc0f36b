using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Holds all tables of the state. The handlers of commands create, change and remove records only through this class,
/// which updates the tasks, the indexes and the counters together, and calls the observers. Only the applier changes
/// the state. The tables are safe for readers on other threads.
/// </summary>
/// <remarks>
/// In a pair of parameters "before" and "after", before is null for a new task, and after is null for a removed task. A
/// failed one-time task that is kept only so that a person can repair it is evictable: it is removed as soon as
/// something needs its name, its queue or its memory.
/// </remarks>
internal sealed class StateTables(StateObservers observers, TaskIdSequence ids) : ITaskLookup
{
    private readonly OpenSteps _openSteps = new();
    private long _reservedBytes;

    // Written by the applier, read by any thread.
    private volatile ClusterVersion _version;

    /// <summary>The version by whose rules the next command is applied.</summary>
    public ClusterVersion Version
    {
        get => _version;
        init => _version = value;
    }

    public TaskStore Tasks { get; } = new();

    public NameIndex Names => Tasks.Names;

    public TaskIdSequence Ids => ids;

    public OwnerTable Owners { get; } = new(observers);

    public CounterTally Counters { get; } = new();

    public AlertTables Alerts { get; } = new();

    public FailureLog Failures { get; } = new();

    public DebtTable Debts { get; } = new();

    public Journal Journal => field ?? LazyInitializer.EnsureInitialized(ref field, () => new Journal(() => Version));

    public TargetWaits TargetWaits { get; } = new();

    public ChangeRecorder Changes => field ??= new ChangeRecorder(Journal, observers);

    public Chains Chains => field ??= new Chains(this);

    public Backfills Backfills => field ??= new Backfills(this);

    public TimeIndex Backfilling { get; } = TimeIndex.ByBackfillStart();

    public TimeIndex PauseEnds { get; } = TimeIndex.ByPauseEnd();

    public TimeIndex Unresolved { get; } = TimeIndex.ByUnresolved();

    public SharedPauses Pauses { get; } = new();

    public RestorePauses RestorePauses { get; } = new();

    public QueueTable Queues => Tasks.Queues;

    public CalendarTable Calendars { get; } = new();

    public StartTable Start { get; } = new();

    public TaskIndex Sets { get; } = TaskIndex.BySet();

    public TaskIndex Needs { get; } = TaskIndex.ByNeeds();

    public Order Order => field ??= new Order(this, _openSteps);

    public ManualRunCheck ManualRuns => field ??= new ManualRunCheck(this);

    public TaskIndex Unlinked { get; } = TaskIndex.ByPredecessor();

    /// <summary>The tasks that are evicted when their queue is deleted.</summary>
    public TaskIndex KeptInQueues { get; } = TaskIndex.ByQueue();

    public DroppedFailures Dropped { get; } = new();

    public StateObservers Observers => observers;

    /// <summary>The latest due time of any swept one-time task with a name. See <see cref="SweptTimes"/>.</summary>
    public long SweptDueMs
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// The memory of all tasks, the calendars and the journal, including the space that tasks will need when they run.
    /// For the applier.
    /// </summary>
    public long TaskBytes => Tasks.Bytes + Calendars.Bytes + Journal.Bytes + _reservedBytes;

    private BlockerTracker Blockers => new(Needs, observers);

    /// <summary>
    /// Raises the cluster version, and prepares the tables for each rule that begins with the new version.
    /// </summary>
    public ApplyResult Apply(RaiseVersion command)
    {
        var former = _version;
        var version = ClusterVersions.Read(command.Version);
        if (version > former)
            _version = version;

        // A new cluster comes straight from the initial version, and so begins now. An upgraded one began earlier.
        if (Begins(Rule.KnownStart) && former.IsInitial())
            Start.Begin(command.NowMs);
        if (Begins(Rule.NotedForgetting))
            Failures.AssumeForgotten(Counters.Read().RunsFailed);
        if (Begins(Rule.FailuresRepairNothing))
            Failures.MarkOwedAsUnrepeated((task, timeMs) => Tasks.Find(task)?.Ledger?.Owes(timeMs) == true);
        if (Begins(Rule.AdoptedFollowers))
            Chains.AdoptAll();
        foreach (var queue in Begins(Rule.QueuesStopRetryTime) ? Queues.All : [])
            queue.UpdateRetryTime(command.NowMs, version);

        // Whatever exists already was made by changes that the journal does not have.
        if (Begins(Rule.Journal) && Tasks.Count + Queues.Count + Calendars.Count > 0)
            Journal.NoteForgotten();
        if (version > former)
            observers.VersionRaised();
        return new ApplyResult(ResultCode.Ok);

        bool Begins(Rule rule) => !former.Has(rule) && version.Has(rule);
    }

    /// <summary>An id that no task has or ever had, except those that were imported and are gone.</summary>
    public TaskId NewId(long createTimeMs)
    {
        TaskId id;
        do
            id = ids.Next(createTimeMs);
        while (Tasks.Find(id) is not null); // an imported task keeps the id that it had elsewhere
        return id;
    }

    /// <summary>Stores a task with a new id. The name must be free, or empty for a task without a name.</summary>
    public void Create(TaskRecord record, ReadOnlySpan<byte> name)
    {
        if (!record.IsFollower)
            record = DebtRules.Watch(record, record.Definition.Watch, sinceMs: 0);

        // Add the record before the name, so that a reader who finds the name also finds the record.
        Tasks.Put(record);
        if (name.Length > 0)
            Names.Add(name, record.Id);
        Queues.CountChanged(null, record);
        Calendars.TaskRedefined(null, record);
        Sets.Add(record);
        ReserveBytes(TaskGrowth.Of(record));
        Counters.CountCreated(record);
        ReportDebts(null, record);
        Index(null, record);
        observers.TaskChanged(record.Id, record);
        Chains.Relink(null, record);
        ReportNewDefinition(null, record);
    }

    /// <summary>Stores what a rule has made of a task, and passes the runs that have ended on to followers.</summary>
    /// <returns>The record as it is stored.</returns>
    public TaskRecord Change(TaskRecord before, TaskRecord changed)
    {
        var after = Store(before, changed);
        Chains.PassOn();
        Blockers.TaskChanged(before, after);
        return after;
    }

    /// <summary>For <see cref="Chains"/>, which goes on to the next followers by itself.</summary>
    public void ChangeFollower(TaskRecord before, TaskRecord changed) =>
        Blockers.TaskChanged(before, Store(before, changed));

    /// <summary>
    /// Like <see cref="Change"/>, for a record with a new definition. The name must be free, belong to this task, or be
    /// empty.
    /// </summary>
    public void Redefine(TaskRecord before, TaskRecord after, ReadOnlySpan<byte> name)
    {
        // The index of names changes before the record. A reader can notice this by comparing the name in the record.
        var oldName = before.Definition.Utf8Name;
        if (!oldName.SequenceEqual(name))
        {
            ReleaseName(before.Id, oldName);
            if (name.Length > 0)
                Names.Add(name, after.Id);
        }

        Calendars.TaskRedefined(before, after);
        Sets.Replace(before, after);
        Change(before, after);
        if (before.Queue != after.Queue)
            observers.TaskMoved(after.Id);
        Chains.Relink(before, after);
        ReportNewDefinition(before, after);
        Changes.NoteUpdate(before, after);
    }

    /// <summary>A run is about to be opened again, so the lists of ended runs drop it.</summary>
    public void WithdrawEndedRun(TaskId task, FinishedRun run)
    {
        Failures.Forget(task, run.Sequence);
        observers.EndWithdrawn(task, run);
    }

    /// <summary>Marks the runs of these times in the log of failures, and in the record that it returns.</summary>
    public TaskRecord Dismiss(TaskRecord task, long firstMs, long lastMs)
    {
        Failures.Mark(task.Id, firstMs, lastMs, RunFlags.Dismissed);
        task = SettledRules.Dismiss(new TaskRunsView(WithSettled(task, task), Failures), firstMs, lastMs);
        return RunFlagRules.Dismiss(task, firstMs, lastMs);
    }

    public TaskRunsView ViewOf(TaskRecord task) => new(task, Failures, Version);

    public TaskRecord? Find(TaskId id) => Tasks.Find(id);

    public TaskRecord? FindByName(string name) => Tasks.FindByName(name);

    /// <summary>Finds a record by its id or, if that is 0, by its name.</summary>
    public TaskRecord? Find(long id, string name) => id != 0 ? Tasks.Find(new TaskId(id)) : Tasks.FindByName(name);

    public void Delete(TaskRecord record)
    {
        Changes.NoteEndedDebts(record.Ledger?.CountDebts() ?? 0);
        Changes.Note(ChangeAction.Delete, record);
        Counters.CountDeleted(record);
        if (Version.Has(Rule.OnlySuccessesRepair))
            ListRetriedFailures(record);
        Remove(record);
    }

    /// <summary>Forgets a finished task.</summary>
    public void Sweep(TaskRecord record)
    {
        Counters.CountSwept(record);
        Remove(record);
    }

    /// <summary>
    /// Sweeps a task that has expired or is evicted, and notes its due time and any unrepaired failure.
    /// </summary>
    public void Retire(TaskRecord record, long nowMs)
    {
        SweptDueMs = SweptTimes.DueMsAfterSweep(this, record, nowMs);
        if (record.IsUnrepairedOneTime && Version.Has(Rule.KeptFailures))
            Dropped.Add(record, nowMs, Version);
        Sweep(record);
    }

    /// <summary>
    /// Removes the task if it <see cref="TaskRecord.IsEvictable"/>. The state has no clock, so the removal gets the
    /// latest of three times, any of which can be 0: <paramref name="nowMs"/>, which only a create passes, the time of
    /// the command's author, and the time at which the task expires.
    /// </summary>
    public void Displace(TaskRecord? kept, long nowMs = 0)
    {
        if (kept is { IsEvictable: true })
            Retire(kept, Math.Max(Math.Max(nowMs, Changes.TimeMs), kept.ExpireAtMs));
    }

    /// <summary>Updates the indexes that follow from the records alone.</summary>
    public void Index(TaskRecord? before, TaskRecord? after)
    {
        if (before is { IsEvictable: true })
            KeptInQueues.Remove(before);
        if (after is { IsEvictable: true })
            KeptInQueues.Add(after);
        PauseEnds.TaskChanged(before, after);
        Pauses.TaskChanged(before, after);
        RestorePauses.TaskChanged(before, after);
        Backfilling.TaskChanged(before, after);
        Unresolved.TaskChanged(before, after);
        _openSteps.TaskChanged(before, after);
    }

    /// <summary>Reserves the memory that tasks will need when they run.</summary>
    public void ReserveBytes(long bytes) => _reservedBytes += bytes;

    /// <summary>
    /// Stores a record and updates the other tables. Every run that ends passes through here. This method changes no
    /// other task, and so never calls itself: <see cref="Chains"/> and <see cref="Backfills"/> only note what they have
    /// to do later.
    /// </summary>
    private TaskRecord Store(TaskRecord before, TaskRecord changed)
    {
        var change = RecordChange.Of(before, WithSettled(changed, before), Version, Failures, Order);
        var after = change.After;
        var ended = change.Ended;

        Tasks.Put(after);
        Counters.CountChanged(before, after, ended.AsSpan(), Version);
        if (Queues.CountChanged(before, after))
            observers.QueueChanged();
        ReserveBytes(TaskGrowth.Of(after) - TaskGrowth.Of(before));

        if (!ended.IsEmpty)
            ReportEndedRuns(before, change);
        ReportFailureChange(before, change);
        ReportDebts(before, after);
        ReportFailedAttempts(before, after);
        if (!after.Runs.IsEmpty)
            observers.OpenRunsChanged(before, after);
        Index(before, after);
        var isStepOfBackfill = after.Backfill is { FirstTask.Value: not 0 };
        if (isStepOfBackfill)
            Backfills.StepChanged(before, after, ended.AsSpan());
        observers.TaskChanged(after.Id, after);
        return after;
    }

    /// <summary>
    /// Adds the settled times to a task that must keep them and has none yet. They are computed from the record before
    /// the change, because the change may push a run out of the history.
    /// </summary>
    private TaskRecord WithSettled(TaskRecord task, TaskRecord before) =>
        task.Settled is null && SettledRules.AreKeptBy(task) && Version.Has(Rule.SettledTimes)
            ? task with { Settled = SettledRules.Of(before, Order.WithPredecessors(before)) }
            : task;

    /// <summary>
    /// One change can end several runs, because a new due time ends all runs that are waiting for retries.
    /// </summary>
    private void ReportEndedRuns(TaskRecord before, RecordChange change)
    {
        var (after, ended, owed, corrected) = change;

        // A late report of success can replace the end of a run. The lists of ended runs then drop that former end.
        var hadFailed = corrected is { IsFailure: true };
        if (hadFailed)
            Failures.Forget(after.Id, corrected!.Sequence);
        if (corrected is not null)
            observers.EndWithdrawn(after.Id, corrected);
        foreach (var run in FormerRules.PassedOn(ended.AsSpan(), after, Version))
        {
            var wasFailing = !run.HasOwnBody && before.ScheduledFailure is not null;
            Alerts.OfTasks.RunEnded(after, run, wasFailing, Version);
            Failures.RunEnded(before, run, Version);
            observers.RunEnded(before, run);

            if (!after.Followers.IsEmpty && ConcernsFollowers(after, run))
            {
                // A run loses the flag RepeatsSuccess when it succeeds, so the flags are read from its earlier state.
                var flags = before.Runs.Find(run.Sequence)?.Flags ?? corrected?.Flags ?? RunFlags.None;
                var deadlineMs = DebtRules.DeadlineOf(owed, run, after.NextDueMs);
                Chains.RunEnded(new(after.Id, run, hadFailed, flags.HasFlag(RunFlags.RepeatsSuccess), deadlineMs));
            }

            if (run.Status == RunStatus.Skipped && SkipsDismissedTimes(after))
                Chains.TimesMissed(before, run);
        }
    }

    /// <summary>Whether the task skips some dismissed times, although it is not in order.</summary>
    private static bool SkipsDismissedTimes(TaskRecord task) =>
        task is { Ledger.SkipUntilMs: not 0, Ordering.DismissalStopsSending: false };

    /// <summary>A task can also begin or cease to fail while none of its runs ends.</summary>
    private void ReportFailureChange(TaskRecord before, RecordChange change)
    {
        var after = change.After;
        var ended = change.Ended;

        // Skipped and cancelled runs are left out, so that they do not keep the incident open when the failure ends.
        if (before.HasAnyFailure && Version.Has(Rule.IncidentsIgnoreSkips))
            ended = ended.RemoveAll(static run => run.Status is RunStatus.Skipped or RunStatus.Cancelled);
        if (OrderRules.FindFailure(before, after) is { } failure)
        {
            Alerts.OfTasks.KeepsFailing(after, failure, wasFailing: before.ScheduledFailure is not null, Version);
            return;
        }

        if (!before.HasAnyFailure || !Version.Has(Rule.IncidentsFollowTasks))
            return;

        // An ended run normally updates the incident itself. A dismissed run does not, and a task whose runs have their
        // own bodies can have another failure left.
        var isHandledByEndedRun = !ended.IsEmpty && !ended[0].IsDismissed && after.OwnBodies is null;
        if (!isHandledByEndedRun)
            Alerts.OfTasks.FailureChanged(before, after, Changes.TimeMs, Version);
    }

    private static bool ConcernsFollowers(TaskRecord task, FinishedRun run)
    {
        // With in_order, a dismissal ends a run that would have been retried. That is no failure for the followers.
        var isRealRun = run.Sequence != 0;
        if (isRealRun && run.IsDismissed && task.Ordering.DismissalStopsSending)
            return false;

        // A run with its own body does only a part of the work, unless the task has only manual runs.
        return !run.HasOwnBody || task.Definition.IsManual;
    }

    private static bool IsWatchedOrInChain(TaskRecord? task) => task?.Ledger is not null || task?.Links is not null;

    /// <summary>
    /// Updates the index of needs. The owners also check the tasks that this task has needed so far, because a finished
    /// task can be removed once nobody needs it.
    /// </summary>
    private void ReportNewDefinition(TaskRecord? before, TaskRecord? after)
    {
        if (!IsWatchedOrInChain(before) && !IsWatchedOrInChain(after))
            return;

        Needs.Replace(before, after);
        var needed = (before?.Definition.Needs ?? []).Select(FindByName).OfType<TaskRecord>();
        observers.WaitsChanged([.. needed.Select(static task => task.Id)]);

        // For an update, Change has already done this.
        if (before is null || after is null)
            Blockers.TaskChanged(before, after);
    }

    private void ReportDebts(TaskRecord? before, TaskRecord after)
    {
        if (before?.Ledger is null && after.Ledger is null)
            return;
        if (after.Ledger is null)
            Changes.NoteEndedDebts(before!.Ledger!.CountDebts());
        Debts.TaskChanged(before, after);
        Alerts.OfTasks.DebtsChanged(before, after, Version);
    }

    /// <summary>An attempt fails by its result, by a report, or by the silence of its worker.</summary>
    private void ReportFailedAttempts(TaskRecord before, TaskRecord after)
    {
        foreach (var run in after.Runs)
        {
            var former = before.Runs.Find(run.Sequence);
            if (run.LastAttempt is not { } attempt || attempt == former?.LastAttempt)
                continue;
            observers.AttemptFailed(after.Id, attempt);

            // A run that a person has opened again brings its last attempt along, and the history has that one.
            if (former is not null && run.HasFailedSince(former) && Version.Has(Rule.AttemptsInHistory))
                observers.RecordFailedAttempt(after, attempt);
        }
    }

    /// <summary>
    /// Puts the runs that a person is retrying back into the log of failures, because their task is deleted. A retry
    /// takes its run out of that log until it ends, and now it never will. If the task were restored later, the log
    /// would have no failure for that time, and the time would look repaired.
    /// </summary>
    private void ListRetriedFailures(TaskRecord deleted)
    {
        foreach (var run in deleted.Runs)
        {
            var isRetryByHand = run.IsByHand && run.Flags.HasFlag(RunFlags.HadFailed);
            if (!isRetryByHand || Failures.IsRepaired(deleted.Id, run.ScheduledMs, run.LastAttempt?.EndMs ?? 0))
                continue;
            var failure = RunEnding.Abandon(deleted, run, Changes.TimeMs);
            Failures.RunEnded(deleted, failure, Version);
            observers.FailureRelisted(deleted, failure);
        }
    }

    private void ReleaseName(TaskId id, ReadOnlySpan<byte> name)
    {
        if (name.IsEmpty)
            return;
        Names.Remove(name, id);
        observers.NameReleased(id, name);
    }

    private void Remove(TaskRecord record)
    {
        ReleaseName(record.Id, record.Definition.Utf8Name);
        Tasks.Remove(record.Id);
        Queues.CountChanged(record, null);
        Calendars.TaskRedefined(record, null);
        Sets.Remove(record);
        Debts.TaskChanged(record, null);
        Index(record, null);
        Alerts.OfTasks.TaskGone(record.Id);
        ReserveBytes(-TaskGrowth.Of(record));
        observers.TaskChanged(record.Id, null);
        Chains.Relink(record, null);
        ReportNewDefinition(record, null);
    }
}
