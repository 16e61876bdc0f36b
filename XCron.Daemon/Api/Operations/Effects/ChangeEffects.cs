using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>
/// Warns of what the author of a change may not expect, such as a lost run or an ended debt. It compares each task of a
/// request before and after the change, together with the tasks that follow or need it. Every call that changes a task
/// uses it before it proposes. Each method whose name begins with Of returns the warnings about one subject. Not
/// thread-safe.
/// </summary>
internal sealed class ChangeEffects
{
    private const int MaxNamed = 10;

    /// <summary>How many runs of a task with needs are compared. For a monthly task, that is a year.</summary>
    private const int MaxComparedRuns = 12;

    private readonly StateAccess _state;
    private readonly CalendarTable _calendars;
    private readonly Func<string, PlannedTask?> _findChanged;
    private readonly Timetables.Shared _schedules;
    private readonly Timetables _oldTimetables;
    private readonly Timetables _newTimetables;

    // The tasks that Of has seen, the tasks that have a warning about ended debts, and the needs that were compared. So
    // a request with several tasks gets each warning once.
    private readonly HashSet<TaskId> _changed = [];
    private readonly HashSet<TaskId> _warned = [];
    private readonly HashSet<(TaskId Task, string Needed)> _comparedNeeds = [];

    /// <param name="state">The state before the request.</param>
    /// <param name="calendars">The calendars after it.</param>
    /// <param name="findChanged">Finds a task that the request changes, by its name.</param>
    public ChangeEffects(StateAccess state, CalendarTable calendars, Func<string, PlannedTask?> findChanged)
    {
        _state = state;
        _calendars = calendars;
        _findChanged = findChanged;
        _schedules = new(state.NowMs);
        _oldTimetables = new Timetables(state.Tasks.FindByName, state.Tasks.Calendars, _schedules);
        _newTimetables =
            new Timetables(name => findChanged(name)?.After ?? state.Tasks.FindByName(name), calendars, _schedules);
    }

    /// <summary>
    /// Whether to advise a backfill for a new task whose start_at has passed. False if the new task may stand for an
    /// old task, which has already done those days.
    /// </summary>
    public bool AdvisesBackfills { get; init; } = true;

    /// <summary>Returns the warnings for a request that changes one task.</summary>
    public static Wording[] OfOnly(StateAccess state, PlannedTask change)
    {
        var effects = new ChangeEffects(
            state, state.Tasks.Calendars, name => change.After?.Definition.Name == name ? change : null);
        var warnings = effects.Of(change);
        if (change.After?.Definition.Type != TaskType.Periodic)
            return warnings;
        return [.. warnings, .. OrderFaults.WarningsOf(state.Tasks.Order.NewCheck().Change(change.Steps), state.Guard)];
    }

    /// <summary>Returns the warnings for a new task that replaces no other task. It may already be stored.</summary>
    public static Wording[] OfCreate(StateAccess state, TaskId id, EncodedDefinition definition)
    {
        if (definition.Type != TaskType.Periodic)
            return [];

        var ofPastStart = OfPastStart(definition, state.NowMs);
        var ofPause = definition.IsPaused ? OfPaused(definition) : [];
        var needsOrIsNeeded =
            definition.IsInOrder && (definition.Needs.Length > 0 || state.Tasks.Needs.Contains(definition.Name));
        var ofNeeds = needsOrIsNeeded
            ? OrderFaults.WarningsOf(state.Tasks.Order.NewCheck().Created(id, definition), state.Guard)
            : [];
        return [.. ofPastStart, .. ofPause, .. ofNeeds];
    }

    /// <summary>Call this for each task of the request, and for a task's new predecessor before the task.</summary>
    public Wording[] Of(PlannedTask change)
    {
        List<Wording> warnings = [.. change.MovesRuns || change.IsReplacement ? OfDroppedPeriods(change) : []];
        var wasPausedFollower = change.Before is { IsFollower: true, Phase: TaskPhase.Paused };
        if (change.IsPaused && !wasPausedFollower)
            warnings.AddRange(OfPaused(change.After!.Definition));

        if (change.Before is not { } before)
        {
            if (AdvisesBackfills)
                warnings.AddRange(OfPastStart(change.After!.Definition, _state.NowMs));
            return [.. warnings];
        }

        _changed.Add(before.Id);
        if (change.After is not { } after)
            return OfDelete(before);

        // The done_within after the change, which a follower gets from the first task of its chain.
        var watch = _newTimetables.StartOf(after)?.Watch;
        if (change.IsReplacement)
            warnings.AddRange(OfLostOptions(before, after));

        // A replace makes a new task in place of one that has finished or has another type. IsNew is then true although
        // there is a task before, and the new task has none of its runs.
        if (change.IsNew)
            warnings.AddRange(OfRestart(before, after));
        if (before.IsWatched)
            warnings.AddRange(OfDebts(change, before, watch));
        warnings.AddRange(OfRuns(before, after, isWatched: before.IsWatched && watch is { WithinMs: not 0 }));
        if (change.IsNew)
        {
            warnings.AddRange(OfPastStart(after.Definition, _state.NowMs));
        }
        else
        {
            warnings.AddRange(OfOpenRuns(change, before, after));

            // "after" is only a preview, with a placeholder for its chain links. The warnings look up the real chain,
            // so it gets the stored links back.
            warnings.AddRange(OfBacklog(change, before, after with { Links = before.Links }));
        }

        return [.. warnings];
    }

    /// <summary>The part of <see cref="Of"/> that is about the runs that a calendar drops.</summary>
    public Wording[] OfDroppedPeriods(PlannedTask change) => change.After is { IsFinished: false } after
        ? DroppedPeriods.Of(after.Definition, after.NextDueMs, _calendars, _state.NowMs)
        : [];

    /// <summary>The part of <see cref="Of"/> that depends only on when the runs are due.</summary>
    public IEnumerable<Wording> OfRuns(TaskRecord before, TaskRecord after, bool isWatched)
    {
        if (_oldTimetables.Of(before) is not { } old || _newTimetables.Of(after) is not { } next)
            return [];

        // The new times matter for the tasks that this task needs, and for the tasks that need a step of its chain.
        var steps = before.IsWatched && !_state.Tasks.Needs.IsEmpty ? _state.Tasks.Order.WithFollowers(before) : [];
        var ownNeeds = after.Definition.Needs.Select(name => (Task: before.Id, Needed: name));
        var needsOfOthers =
            from step in steps
            let name = step.Definition.Name
            from id in _state.Tasks.Needs.Of(name)
            select (Task: id, Needed: name);
        var needs = ownNeeds.Concat(needsOfOthers);
        return
        [
            .. new RunComparison(before, after, old, next, _schedules, _state).Warnings(isWatched),
            .. needs.Where(_comparedNeeds.Add).Select(need => OfNeed(need.Task, need.Needed)).OfType<Wording>()
                .Take(MaxNamed),
        ];
    }

    /// <summary>
    /// Warns that a paused follower does not run. Users of the scheduler xxl-job expect otherwise: there, a parent also
    /// starts a child job that is stopped.
    /// </summary>
    private static Wording[] OfPaused(EncodedDefinition definition) =>
        definition.After is { } after ? [ChangeWarnings.PausedFollower(after.Name)] : [];

    /// <summary>Warns a task with done_within that its due times between start_at and now get no runs.</summary>
    private static Wording[] OfPastStart(EncodedDefinition definition, long nowMs)
    {
        if (definition.Watch.WithinMs == 0 || definition.Spec is not { StartAtMs: not 0 } spec)
            return [];
        if (ScheduleParser.Parse(spec.Format, spec.Timezone, spec.StartAtMs) is not ScheduleParse.Parsed parsed)
            return [];
        var lastMs = parsed.Schedule.LatestAtOrBefore(nowMs, spec.StartAtMs - 1);
        if (lastMs == 0)
            return [];

        var untilMs = parsed.Zone.EndOf(parsed.Zone.DateOf(lastMs)) + 1;
        var command = CommandLines.Backfill(
            CommandLines.TargetOf(definition.Name, "TASK"), spec.StartAtMs, untilMs, again: false, parsed.Zone);
        var advice = parsed.Schedule is IntervalSchedule
            ? ChangeWarnings.BackfillNeedsCron
            : ChangeWarnings.BackfillWith(command);
        return [ChangeWarnings.StartHasPassed(advice)];
    }

    private static Wording[] OfRestart(TaskRecord task, TaskRecord after) =>
        task is { IsFinished: true, RunCount: > 0 } && task.Definition.Type == TaskType.Periodic
        && after.Definition.Type == TaskType.Periodic
            ? [ChangeWarnings.StartsAgain(DebtWarnings.NameOf(task), task.RunCount)]
            : [];

    private static IEnumerable<Wording> OfLostOptions(TaskRecord before, TaskRecord after)
    {
        using var values = new FieldValues();
        var old = TaskDraft.Decode(before.DefinitionBytes);
        var next = TaskDraft.Decode(after.DefinitionBytes);

        // Compared with an empty draft, Of returns all fields that are set.
        var empty = new TaskDraft();
        var lost = values.Of(in old, in empty).Keys.Except(values.Of(in next, in empty).Keys).ToList();
        if (lost.Count > 0)
            yield return ChangeWarnings.ReplaceEnds(string.Join(", ", lost));

        if (old.IsSet(TaskFields.Timezone) && next.IsSet(TaskFields.Timezone) && !old.IsSame(TaskFields.Timezone, next))
        {
            yield return ChangeWarnings.ReplaceChangesZone(
                old.Text(TaskFields.Timezone), next.Text(TaskFields.Timezone));
        }
    }

    private Wording[] OfDelete(TaskRecord task)
    {
        var isFirstWarning = _warned.Add(task.Id);
        return [.. isFirstWarning ? DebtWarnings.OfDelete(task) : [], .. OfWaitingRuns(task)];
    }

    /// <summary>
    /// Warns if the change makes a task due before a task that it needs, on the same day. For example, a report on
    /// Monday at 06:00 needs an import, and the import moves from 02:00 to 23:00. The report then no longer waits for
    /// Monday's import.
    /// </summary>
    private Wording? OfNeed(TaskId id, string needed)
    {
        if (_state.Tasks.Find(id) is not { } task || !task.Definition.Needs.Contains(needed))
            return null;
        var after = _newTimetables.Find(task.Definition.Name) ?? task;
        if (!after.Definition.Needs.Contains(needed))
            return null;

        var wasAlreadyEarly = FindRunBeforeNeeded(_oldTimetables, task, needed) is not null;
        if (wasAlreadyEarly || FindRunBeforeNeeded(_newTimetables, after, needed) is not { } times)
            return null;
        return ChangeWarnings.RunsBeforeNeeded(DebtWarnings.NameOf(task), needed, times.Own, times.Needed);
    }

    /// <summary>
    /// Returns the formatted times of the first day on which the task is due before the task that it needs.
    /// </summary>
    private (string Own, string Needed)? FindRunBeforeNeeded(Timetables side, TaskRecord task, string needed)
    {
        if (side.Of(task) is not { } own || side.Of(side.Find(needed)) is not { } other)
            return null;
        var timeMs = own.ComingAfter(_schedules.NowMs);
        for (var runs = 0; runs < MaxComparedRuns && timeMs != 0; runs++, timeMs = own.ComingAfter(timeMs))
        {
            var day = own.Zone.DateOf(timeMs);
            var firstMs = other.Due.NextAfter(other.Zone.StartOf(day) - 1);
            if (firstMs > timeMs && firstMs <= other.Zone.EndOf(day))
                return (DebtCauses.Format(timeMs, own.Zone), DebtCauses.Format(firstMs, other.Zone));
        }

        return null;
    }

    /// <summary>Warns that a delete ends runs that are due and have not been sent.</summary>
    private IEnumerable<Wording> OfWaitingRuns(TaskRecord task)
    {
        // A pause alone makes no run wait, unless the task sends every time.
        var due = task.Ordering.SendsEveryTime || task.Phase != TaskPhase.Paused
            ? WaitingTimes.Of(task, _state.Tasks.Calendars, _state.NowMs)
            : [];
        var open = task.Runs.Where(static run => !run.IsUnderWay).Select(static run => run.ScheduledMs);
        List<long> times = [.. due.Union(open).Order()];

        // A one-time task gets no warning, because deleting it is the usual way to call its run off.
        return task.Definition.Type == TaskType.OneShot || times.Count == 0
            ? []
            : [ChangeWarnings.EndsWaiting(WaitingTimes.Name(times, task, _state.Tasks), DebtWarnings.NameOf(task))];
    }

    /// <summary>
    /// Warns of open runs that the change does not reach: runs of a former chain, and runs with the old body.
    /// </summary>
    private IEnumerable<Wording> OfOpenRuns(PlannedTask change, TaskRecord before, TaskRecord after)
    {
        var zone = _state.Tasks.ZoneOf(before) ?? Zone.Utc;
        var leavesChain = before.IsFollower && after.Definition.After is null;
        if (leavesChain && before.Runs.FindWaitingOfChain() is not null)
        {
            var runs = before.Runs
                .Where(static run => run is { State: RunState.NotBegun, IsByHand: false })
                .OrderBy(static run => run.ScheduledMs)
                .Select(run => ChangeWarnings.RunFor(
                    RunId.Format(before.Id, run.Sequence), DebtCauses.Format(run.ScheduledMs, zone)));
            yield return ChangeWarnings.ChainRunsStay(change.IsPaused, Wording.Join(", ", "、", runs));
        }

        if (before.Definition.Body.SequenceEqual(after.Definition.Body))
            yield break;

        foreach (var run in after.Runs.Where(static run => !run.HasOwnBody).Take(MaxNamed))
        {
            var id = RunId.Format(before.Id, run.Sequence);
            if (run.Body is { } kept && !after.Definition.Body.SequenceEqual(kept))
            {
                yield return OrderRules.CanHasten(after, run, _state.Tasks.Version)
                    ? ChangeWarnings.KeepsOldBody(DebtCauses.Format(run.ScheduledMs, zone), id)
                    : ChangeWarnings.OldBodyUntilEnd(id);
            }
            else if (run.Body is null && run.IsUnderWay && !run.IsUntouched)
            {
                yield return ChangeWarnings.OldBodyInProgress(id);
            }
            else if (run.Body is null && run.Work >= Work.Unknown)
            {
                yield return ChangeWarnings.OldBodyMayBeDone(id);
            }
        }
    }

    /// <summary>Warns of waiting times that the change sends or drops, by a resume or by switching in_order.</summary>
    private IEnumerable<Wording> OfBacklog(PlannedTask change, TaskRecord before, TaskRecord after)
    {
        var isInOrder = after.Definition.IsInOrder;
        var resumes = change.Steps is [.., { Resume: not null }];

        // in_order stays off. Only the resume of a follower gets a warning.
        if (!isInOrder && !before.IsInOrder)
            return after.IsFollower && resumes ? BacklogWarnings.OfResume(_state, after, _calendars) : [];

        // If in_order is switched on or off, the ledger is adapted as the log will do it. If it is switched on, that is
        // the only subject.
        after = OrderRules.Switch(before, after);
        if (!before.IsInOrder)
            return BacklogWarnings.OfSwitchOn(_state, after, _calendars);

        // The task had in_order, so a new schedule can drop waiting times or add some. Then in_order is either switched
        // off, or it stays on and a resume sends what has waited.
        var ofNewDays = change.MovesRuns ? BacklogWarnings.OfNewDays(_state, before, after, _calendars) : [];
        if (!isInOrder)
            return ofNewDays.Concat(BacklogWarnings.OfSwitchOff(_state, after, _calendars));
        return resumes ? ofNewDays.Concat(BacklogWarnings.OfResume(_state, after, _calendars)) : ofNewDays;
    }

    /// <summary>
    /// Warns of debts that the change ends. For example, a task owes Monday and Tuesday. Without done_within, both
    /// debts end. If only the latest time counts from now on, Monday's debt ends.
    /// </summary>
    /// <param name="watch">What the task gets from the first task of its chain after the change. Null if the chain has
    /// no first task. The followers then stay as they are.</param>
    private IEnumerable<Wording> OfDebts(PlannedTask change, TaskRecord task, WatchSpec? watch)
    {
        var endsWatch = watch is { WithinMs: 0 };
        var keepsOnlyLatest = watch is { OnlyLatest: true };
        List<TaskRecord> concerned = endsWatch || keepsOnlyLatest ? WithFollowers(task) : [task];
        var named = 0;
        var others = 0L;
        foreach (var step in concerned)
        {
            var owed = new RecordRunsView(step).DebtCount;
            var losesAll = endsWatch || (change.IsNew && step.Id == task.Id);
            if (!losesAll && !keepsOnlyLatest)
                continue;
            var ended = losesAll ? owed : owed - 1;
            if (ended <= 0 || !_warned.Add(step.Id))
                continue;

            named++;
            if (named <= MaxNamed)
                yield return DebtWarnings.OfEnded(ended, Wording.Same(DebtWarnings.NameOf(step)));
            else
                others += ended;
        }

        if (others > 0)
            yield return DebtWarnings.OfEnded(others, ChangeWarnings.OtherFollowers);
    }

    /// <summary>Returns the task, and all followers down its chain that inherit its done_within.</summary>
    private List<TaskRecord> WithFollowers(TaskRecord task)
    {
        List<TaskRecord> found = [task];
        for (var index = 0; index < found.Count; index++)
            found.AddRange(found[index].Followers.Select(_state.Tasks.Find).OfType<TaskRecord>().Where(InheritsWatch));
        return found;
    }

    /// <summary>A follower that the request changes later is judged at that change.</summary>
    private bool InheritsWatch(TaskRecord follower) =>
        follower.IsWatched && !_changed.Contains(follower.Id) && _findChanged(follower.Definition.Name) is null;
}
