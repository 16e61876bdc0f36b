using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// All tables of the state. Every change of a record goes through this class, which updates tasks, names and counters
/// together and calls the observers. Only the applier changes it. The tables are safe for readers on other threads.
/// </summary>
internal sealed class StateTables(StateObservers observers, TaskIdSequence ids) : ITaskLookup
{
    private readonly OpenSteps _openSteps = new();
    private long _bytesToCome;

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

    public IncidentTable Incidents { get; } = new();

    public FailureLog Failures { get; } = new();

    public DebtTable Debts { get; } = new();

    public Journal Journal => field ?? LazyInitializer.EnsureInitialized(ref field, () => new Journal(() => Version));

    public TargetWaits TargetWaits { get; } = new();

    public ChangeRecorder Changes => field ??= new ChangeRecorder(Journal, observers);

    public Chains Chains => field ??= new Chains(this);

    public Backfills Backfills => field ??= new Backfills(this);

    public TimeIndex Backfilling { get; } = TimeIndex.ByBackfillStart();

    public TimeIndex PauseEnds { get; } = TimeIndex.ByPauseEnd();

    public QueueTable Queues => Tasks.Queues;

    public CalendarTable Calendars { get; } = new();

    public StartTable Start { get; } = new();

    public TaskIndex Sets { get; } = TaskIndex.BySet();

    public TaskIndex Needs { get; } = TaskIndex.ByNeeds();

    public Order Order => field ??= new Order(this, _openSteps);

    public ManualRunCheck ManualRuns => field ??= new ManualRunCheck(this);

    public TaskIndex Unlinked { get; } = TaskIndex.ByPredecessor();

    /// <summary>The tasks that give way when their queue is deleted.</summary>
    public TaskIndex KeptInQueues { get; } = TaskIndex.ByQueue();

    public DroppedFailures Dropped { get; } = new();

    public StateObservers Observers => observers;

    public long SweptDueMs
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// The memory of all tasks, the calendars and the journal, including the space that tasks will need when they run.
    /// For the applier.
    /// </summary>
    public long TaskBytes => Tasks.Bytes + Calendars.Bytes + Journal.Bytes + _bytesToCome;

    private HoldWatch Holds => new(Needs, observers);

    public ApplyResult Apply(RaiseVersion command)
    {
        var former = _version;
        var version = ClusterVersions.Read(command.Version);
        if (version > former)
            _version = version;
        if (Begins(Rule.KnownStart) && former.IsInitial())
            Start.Begin(command.NowMs);
        if (Begins(Rule.NotedForgetting))
            Failures.AssumeForgotten(Counters.Read().RunsFailed);
        if (Begins(Rule.FailuresRepairNothing))
            Failures.MarkOwedAsUnrepeated((task, timeMs) => Tasks.Find(task)?.Ledger?.Owes(timeMs) == true);
        if (Begins(Rule.AdoptedFollowers))
            Chains.AdoptAll();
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

    /// <param name="record">Of a task with a new id.</param>
    /// <param name="name">Free, or empty for none.</param>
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
        ExpectBytes(TaskGrowth.Of(record));
        Counters.CountCreated(record);
        TellDebts(null, record);
        Index(null, record);
        observers.TaskChanged(record.Id, record);
        Chains.Relink(null, record);
        TellRedefined(null, record);
    }

    /// <summary>Stores what a rule has made of a task, and passes the runs that have ended on to followers.</summary>
    /// <returns>The record as it is stored.</returns>
    public TaskRecord Change(TaskRecord before, TaskRecord changed)
    {
        var after = Store(before, changed);
        Chains.PassOn();
        Holds.TaskChanged(before, after);
        return after;
    }

    /// <summary>For <see cref="Chains"/>, which goes on to the next followers by itself.</summary>
    public void ChangeFollower(TaskRecord before, TaskRecord changed) =>
        Holds.TaskChanged(before, Store(before, changed));

    /// <summary>Like <see cref="Change"/>, for a new definition.</summary>
    /// <param name="before">The record as it is.</param>
    /// <param name="after">The record with the new definition.</param>
    /// <param name="name">The new name, which is free or belongs to this task. Empty for no name.</param>
    public void Redefine(TaskRecord before, TaskRecord after, ReadOnlySpan<byte> name)
    {
        // If a reader finds a name while the record has the other one, the reader can see this in the record.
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
        TellRedefined(before, after);
        Changes.NoteUpdate(before, after);
    }

    /// <summary>A run is about to be opened again, so the lists of ended runs drop it.</summary>
    public void Reopen(TaskId task, long sequence)
    {
        Failures.Forget(task, sequence);
        observers.EndWithdrawn(task, sequence);
    }

    /// <summary>Marks the runs of these times in the log of failures, and in the record that it returns.</summary>
    public TaskRecord Dismiss(TaskRecord task, long firstMs, long lastMs)
    {
        Failures.Mark(task.Id, firstMs, lastMs, RunMarks.Dismissed);
        task = SettledRules.Dismiss(new TaskAccount(WithSettled(task, task), Failures), firstMs, lastMs);
        return MarkRules.Dismiss(task, firstMs, lastMs);
    }

    public TaskAccount AccountOf(TaskRecord task) => new(task, Failures, Version);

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

    /// <summary>Like <see cref="Sweep"/>, for a task whose time is over or that gives way.</summary>
    public void Retire(TaskRecord record, long nowMs)
    {
        SweptDueMs = SweptTimes.After(this, record, nowMs);
        if (record.IsUnrepairedOneTime && Version.Has(Rule.KeptFailures))
            Dropped.Add(record, nowMs);
        Sweep(record);
    }

    /// <summary>Removes a task that <see cref="TaskRecord.GivesWay"/>. A create has a time, but no author.</summary>
    public void Displace(TaskRecord? kept, long nowMs = 0)
    {
        if (kept is { GivesWay: true })
            Retire(kept, Math.Max(Math.Max(nowMs, Changes.TimeMs), kept.ExpireAtMs));
    }

    /// <summary>Null means that the task is new, or gone.</summary>
    public void Index(TaskRecord? before, TaskRecord? after)
    {
        if (before is { GivesWay: true })
            KeptInQueues.Remove(before);
        if (after is { GivesWay: true })
            KeptInQueues.Add(after);
        PauseEnds.TaskChanged(before, after);
        Backfilling.TaskChanged(before, after);
        _openSteps.TaskChanged(before, after);
    }

    /// <summary>Reserves the memory that tasks will need when they run.</summary>
    public void ExpectBytes(long bytes) => _bytesToCome += bytes;

    /// <summary>The one place where a run ends. It changes no other task, and never calls itself.</summary>
    private TaskRecord Store(TaskRecord before, TaskRecord changed)
    {
        var change = RecordChange.Of(before, WithSettled(changed, before), Version, Failures);
        var after = change.After;
        var ended = change.Ended;

        Tasks.Put(after);
        Counters.CountChanged(before, after, ended.AsSpan(), Version);
        if (Queues.CountChanged(before, after))
            observers.QueueChanged();
        ExpectBytes(TaskGrowth.Of(after) - TaskGrowth.Of(before));

        if (!ended.IsEmpty)
            TellEnded(before, change);
        TellFailure(before, change);
        TellDebts(before, after);
        TellFailedAttempts(before, after);
        Index(before, after);
        if (after.Backfill is { FirstTask.Value: not 0 })
            Backfills.StepChanged(before, after, ended.AsSpan());
        observers.TaskChanged(after.Id, after);
        return after;
    }

    /// <summary>A task gets its settled times with its first change, before that change can forget a run.</summary>
    private TaskRecord WithSettled(TaskRecord task, TaskRecord before) =>
        task.Settled is null && SettledRules.AreKeptBy(task) && Version.Has(Rule.SettledTimes)
            ? task with { Settled = SettledRules.Of(before, Order.Up(before)) }
            : task;

    /// <summary>
    /// One change can end several runs, because a new due time ends all runs that are waiting for retries.
    /// </summary>
    private void TellEnded(TaskRecord before, RecordChange change)
    {
        var (after, ended, owed, corrected) = change;
        var hadFailed = corrected is { IsFailure: true };
        if (hadFailed)
            Failures.Forget(after.Id, corrected!.Sequence);
        if (corrected is not null)
            observers.EndWithdrawn(after.Id, corrected.Sequence);
        foreach (var run in FormerRules.PassedOn(ended.AsSpan(), after, Version))
        {
            Incidents.RunEnded(after, run, !run.HasOwnBody && before.ScheduledFailure is not null, Version);
            Failures.RunEnded(before, run, Version);
            observers.RunEnded(before, run);

            if (!after.Followers.IsEmpty && ConcernsFollowers(after, run))
            {
                // The row of a success has lost this mark.
                var marks = before.Runs.Find(run.Sequence)?.Marks ?? corrected?.Marks ?? RunMarks.None;
                var deadlineMs = DebtRules.DeadlineOf(owed, run, after.NextDueMs);
                Chains.RunEnded(new(after.Id, run, hadFailed, marks.HasFlag(RunMarks.RepeatsSuccess), deadlineMs));
            }

            if (run.Status == RunStatus.Skipped
                && after is { Ledger.SkipUntilMs: not 0, Ordering.DismissalStopsSending: false })
                Chains.TimesMissed(before, run);
        }
    }

    /// <summary>A task can also begin or cease to fail while none of its runs ends.</summary>
    private void TellFailure(TaskRecord before, RecordChange change)
    {
        var after = change.After;
        var ended = change.Ended;
        if (before.HasAnyFailure && Version.Has(Rule.IncidentsIgnoreSkips))
            ended = ended.RemoveAll(static run => run.Status is RunStatus.Skipped or RunStatus.Cancelled);
        if (OrderRules.FindFailure(before, after) is { } failure)
            Incidents.KeepsFailing(after, failure, before.ScheduledFailure is not null, Version);
        else if (before.HasAnyFailure && (ended.IsEmpty || ended[0].IsDismissed || after.OwnBodies is not null)
            && Version.Has(Rule.IncidentsFollowTasks))
            Incidents.FailureChanged(before, after, Changes.TimeMs, Version);
    }

    /// <summary>
    /// In order, a dismissal ends a run that would have gone on, which is no failure for followers. A run with its own
    /// body does only a part of the work, unless the task has no other runs than manual ones.
    /// </summary>
    private static bool ConcernsFollowers(TaskRecord task, FinishedRun run) =>
        !(run is { IsDismissed: true, Sequence: not 0 } && task.Ordering.DismissalStopsSending)
        && (!run.HasOwnBody || task.Definition.IsManual);

    /// <summary>Null means that the task is new, or gone. A finished task that it needed may now be removed.</summary>
    private void TellRedefined(TaskRecord? before, TaskRecord? after)
    {
        if (before is null or { Ledger: null, Links: null } && after is null or { Ledger: null, Links: null })
            return;

        Needs.Replace(before, after);
        var needed = (before?.Definition.Needs ?? []).Select(FindByName).OfType<TaskRecord>();
        observers.WaitsChanged([.. needed.Select(static one => one.Id)]);
        if (before is null || after is null)
            Holds.TaskChanged(before, after);
    }

    private void TellDebts(TaskRecord? before, TaskRecord after)
    {
        if (before?.Ledger is null && after.Ledger is null)
            return;
        if (after.Ledger is null)
            Changes.NoteEndedDebts(before!.Ledger!.CountDebts());
        Debts.TaskChanged(before, after);
        Incidents.DebtsChanged(before, after);
    }

    /// <summary>An attempt fails by its result, by a report, or by the silence of its worker.</summary>
    private void TellFailedAttempts(TaskRecord before, TaskRecord after)
    {
        foreach (var run in after.Runs)
        {
            if (run.LastAttempt is { } attempt && attempt != before.Runs.Find(run.Sequence)?.LastAttempt)
                observers.AttemptFailed(after.Id, attempt);
        }
    }

    /// <summary>
    /// A retry has taken its run out of the log of failures, and will never end if the task is deleted. After a
    /// restore, its time would look repaired.
    /// </summary>
    private void ListRetriedFailures(TaskRecord deleted)
    {
        foreach (var run in deleted.Runs)
        {
            var isRetryByHand = run.IsByHand && run.Marks.HasFlag(RunMarks.HadFailed);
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
        Incidents.TaskGone(record.Id);
        ExpectBytes(-TaskGrowth.Of(record));
        observers.TaskChanged(record.Id, null);
        Chains.Relink(record, null);
        TellRedefined(record, null);
    }
}
