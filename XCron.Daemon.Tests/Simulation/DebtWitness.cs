using System.Collections.Immutable;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Enters in the history what each command left of the runs, debts and incidents of all tasks. It compares all tasks,
/// so it need not know which ones a command can change.
/// </summary>
internal sealed class DebtWitness(SimulationWorld world)
{
    private readonly Dictionary<TaskId, DebtView> _known = [];
    private long _clockMs;

    /// <summary>The task as the log has it now, or null.</summary>
    public DebtView? Find(string name) => _known.Values.FirstOrDefault(task => task.Name == name);

    public void After(TaskCommand command, ApplyResult result, SchedulerState state)
    {
        var nowMs = world.History.NowMs;
        var aheadMs = world.Machines.Max(static machine => machine.Clock.MostAheadMs);
        _clockMs = Math.Max(Math.Max(_clockMs, nowMs), Math.Min(ClockOf(command), nowMs + aheadMs));
        NoteWrongClock(ClockOf(command), nowMs);
        var changed = FindChanged(command, state);
        if (changed.Count == 0 && command is { SetCalendar: null, Raise: null, Dismiss: null, Retry: null })
            return;
        world.History.Steps.Add(new DebtStep(nowMs, command, [.. changed.OrderBy(static view => view.Depth)])
        {
            ClockMs = _clockMs,
            IsAccepted = result.Code == ResultCode.Ok,
            Journaled = JournaledBy(command.Author, state),
            Dismissed = command.Dismiss is null ? 0 : DismissResult.Parser.ParseFrom(result.Data.Span).Dismissed,
        });
    }

    private static long[] JournaledBy(Author? author, SchedulerState state) =>
    [
        .. state.Journal.Entries.Where(entry => entry.Call == author?.Call).Select(static entry => entry.Decode())
            .SelectMany(static entry => entry.Tasks.Append(entry.TaskId)),
    ];

    private static long[] FindShownWithWork(TaskRunsView view) =>
    [
        .. from debt in view.Debts
           where debt is { Status: not null, Work: <= Work.NotStarted }
               && view.At(debt.ScheduledMs).Work > Work.NotStarted
           select debt.ScheduledMs,
    ];

    private static long ClockOf(TaskCommand command) => command.Claim?.NowMs ?? command.Watch?.NowMs
        ?? (command.Update is { } update ? Math.Max(update.NowMs, update.CorrectedMs) : default(long?))
        ?? command.Resume?.NowMs ?? command.Dismiss?.NowMs ?? command.Run?.NowMs
        ?? command.Report?.NowMs ?? command.Finish?.Attempts.Max(static attempt => attempt.EndMs)
        ?? command.Batch?.Steps.Select(ClockOf).DefaultIfEmpty().Max() ?? 0;

    private static long EditedMsOf(TaskCommand command, TaskId task) => command.Update?.TaskId == task.Value
        ? command.Update.NowMs
        : command.Batch?.Steps.Select(step => EditedMsOf(step, task)).DefaultIfEmpty().Max() ?? 0;

    private void NoteWrongClock(long clockMs, long nowMs)
    {
        const long MarginMs = 2000;
        var spans = world.History.WrongTimes;
        var behindMs = world.Machines.Max(static machine => machine.Clock.MostBehindMs);
        var (fromMs, toMs) = (Math.Clamp(clockMs, nowMs - behindMs, nowMs), Math.Max(clockMs, nowMs));
        if (clockMs == 0 || toMs - fromMs < MarginMs)
            return;
        if (spans is [.., var last] && fromMs <= last.ToMs && last.FromMs <= toMs)
            spans[^1] = (Math.Min(last.FromMs, fromMs - MarginMs), Math.Max(last.ToMs, toMs + MarginMs));
        else
            spans.Add((fromMs - MarginMs, toMs + MarginMs));
    }

    private List<DebtView> FindChanged(TaskCommand command, SchedulerState state)
    {
        var incidents = state.Alerts.Incidents
            .Where(static incident => incident is { Kind: IncidentKind.RunsOutstanding, Closed: 0 })
            .ToDictionary(static incident => new TaskId((long)incident.Subject), static one => one.Outstanding);
        var alerted = state.Alerts.Incidents
            .Where(static incident => incident is { Kind: IncidentKind.TaskFailing, Closed: 0 })
            .Select(static incident => new TaskId((long)incident.Subject)).ToHashSet();
        var records = Census.RecordsOf(state);
        List<DebtView> changed = [];
        foreach (var record in records)
        {
            long? incident = incidents.TryGetValue(record.Id, out var count) ? count : null;
            var isKnown = _known.TryGetValue(record.Id, out var known);
            if (isKnown && known!.Revision == record.Revision && known.Incident == incident)
                continue;
            changed.Add(DebtView.Of(record) with
            {
                Incident = incident, EditedMs = isKnown ? EditedMsOf(command, record.Id) : record.CreateTimeMs,
                IsAlerted = alerted.Contains(record.Id),
                ShownWithWork = record.IsFollower ? FindShownWithWork(state.ViewOf(record)) : [],
            });
            _known[record.Id] = changed[^1];
        }

        foreach (var id in _known.Keys.Except(records.Select(static record => record.Id)).Order().ToArray())
        {
            _known.Remove(id, out var last);
            long? incident = incidents.TryGetValue(id, out var count) ? count : null;
            changed.Add(last! with { IsGone = true, Incident = incident });
        }

        return changed;
    }
}

/// <summary>A log entry, when it was first applied anywhere.</summary>
/// <param name="AtMs">The true time.</param>
/// <param name="Command">The checker reads only what a client has asked for, and the time of the request.</param>
/// <param name="Tasks">Those that it has changed. Predecessors come before their followers.</param>
internal sealed record DebtStep(long AtMs, TaskCommand Command, DebtView[] Tasks)
{
    /// <summary>The latest time that has come so far, in truth or by a wrong clock that has reached the log.</summary>
    public long ClockMs { get; init; }

    public bool IsAccepted { get; init; }

    /// <summary>The tasks for which the journal now has an entry of the command's call.</summary>
    public long[] Journaled { get; init; } = [];

    /// <summary>How many times a dismissal says that it has ended.</summary>
    public long Dismissed { get; init; }

    public override string ToString() =>
        $"step {Command.KindCase}{(Command.Claim is null && Command.Restore is null ? $" {Command}" : "")}"
        + string.Concat(Tasks.Select(static task => $"{Environment.NewLine}    {task}"));
}

/// <summary>A task after a log entry.</summary>
internal sealed record DebtView(TaskId Id, TaskDefinition Definition)
{
    public long Revision { get; init; }

    /// <summary>Its own options, or those that it inherits.</summary>
    public WatchSpec Watch { get; init; }

    /// <summary>Whether it has an open incident as a failing task.</summary>
    public bool IsAlerted { get; init; }

    public bool IsGone { get; init; }

    /// <summary>Null unless the task is paused. Empty if nobody knows by whom.</summary>
    public PauseMessage? Pause { get; init; }

    /// <summary>The clock of the node that has just created or edited the task. 0 if the entry does not say.</summary>
    public long EditedMs { get; init; }

    public long NextDueMs { get; init; }

    public long QueuedMs { get; init; }

    public OpenRun[] Open { get; init; } = [];

    /// <summary>The history, newest first.</summary>
    public FinishedRun[] Rows { get; init; } = [];

    public ImmutableArray<Debt> Debts { get; init; } = [];

    /// <summary>The debts for which xcron says that work may be done, although the ledger stores none.</summary>
    public long[] ShownWithWork { get; init; } = [];

    /// <summary>The first debt stands for so many times up to this one. Both are 0 if it stands for itself.</summary>
    public (long Count, long UntilMs) Older { get; init; }

    /// <summary>How many times its open incident counts. Null if it has none.</summary>
    public long? Incident { get; init; }

    public string Name => Definition.Name;

    /// <summary>The name of a follower is that of its predecessor with one more part.</summary>
    public int Depth => Name.Count('/');

    public IEnumerable<Debt> Outstanding => Debts.Where(static debt => debt.State == DebtState.Outstanding);

    public IEnumerable<long> Owed => from debt in Debts where debt.State != DebtState.Dismissed select debt.ScheduledMs;

    public static DebtView Of(TaskRecord record) => new(record.Id, TaskChronicle.DefinitionOf(record))
    {
        Revision = record.Revision,
        Watch = record.Ledger?.Spec ?? default,
        Pause = record.Phase == TaskPhase.Paused ? record.Pause ?? new() : null,
        NextDueMs = record.NextDueMs,
        QueuedMs = record.QueuedDueMs,
        Open = [.. record.Runs],
        Rows = [.. record.History?.ToList() ?? []],
        Debts = record.Ledger?.Debts ?? [],
        Older = (record.Ledger?.OlderCount ?? 0, record.Ledger?.OlderUntilMs ?? 0),
    };

    /// <summary>What a backup must keep of its runs and debts.</summary>
    public string Content() => $"due {NextDueMs} queued {QueuedMs} older {Older}; open "
        + string.Join(' ', Open.Select(static run => $"{run.Sequence}.{run.Attempt}@{run.ScheduledMs}").Order())
        + "; debts " + string.Join(' ', Debts.Select(static debt =>
            $"{debt.ScheduledMs}+{debt.DeadlineMs - debt.ScheduledMs}:{debt.State}/{debt.Status}/{debt.Work}"))
        + "; rows " + string.Join(' ', Rows.Select(static row =>
            $"{row.Sequence}.{row.Attempt}@{row.ScheduledMs}+{row.Missed}..{row.MissedUntilMs}:"
            + $"{row.Status}/{row.Work}/{row.Flags:D}"));

    public override string ToString() => IsGone ? $"{Name} is gone" : $"{Name} incident {Incident} {Content()}";
}
