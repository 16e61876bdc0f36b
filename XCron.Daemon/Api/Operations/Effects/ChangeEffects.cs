using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Effects;

/// <summary>
/// Compares each task of a request before and after, together with the tasks that follow or need it, and warns of what
/// its author may not expect. Every call that changes a task uses it before it proposes. Not thread-safe.
/// </summary>
internal sealed class ChangeEffects
{
    private const int MaxNamed = 10;

    /// <summary>So many runs of a task with needs are compared, which is a year of months.</summary>
    private const int MaxComparedRuns = 12;

    private readonly StateAccess _state;
    private readonly CalendarTable _calendars;
    private readonly Func<string, PlannedTask?> _findChanged;
    private readonly Timetables.Shared _schedules;
    private readonly Timetables _before;
    private readonly Timetables _after;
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
        _before = new Timetables(state.Tasks.FindByName, state.Tasks.Calendars, _schedules);
        _after =
            new Timetables(name => findChanged(name)?.After ?? state.Tasks.FindByName(name), calendars, _schedules);
    }

    /// <summary>False if a new task may stand for an old one, which has done its past days.</summary>
    public bool AdvisesBackfills { get; init; } = true;

    private bool KeepsDebts => _state.Tasks.Version.Has(Rule.FollowersKeepDebts);

    /// <summary>For a request that changes one task.</summary>
    public static Wording[] OfOnly(StateAccess state, PlannedTask change) =>
    [
        .. new ChangeEffects(
            state, state.Tasks.Calendars, name => change.After?.Definition.Name == name ? change : null).Of(change),
        .. change.After?.Definition.Type == TaskType.Periodic
            ? OrderFaults.WarningsOf(state.Tasks.Order.NewCheck().Change(change.Steps), state.Guard)
            : [],
    ];

    /// <summary>For a task with a free name. It may have been stored by now.</summary>
    public static Wording[] OfCreate(StateAccess state, TaskId id, EncodedDefinition definition) =>
        definition.Type != TaskType.Periodic
            ? []
            :
            [
                .. OfPastStart(definition, state.NowMs),
                .. definition.IsPaused ? OfPaused(definition) : [],
                .. definition.IsInOrder && (definition.Needs.Length > 0 || state.Tasks.Needs.Contains(definition.Name))
                    ? OrderFaults.WarningsOf(state.Tasks.Order.NewCheck().Created(id, definition), state.Guard)
                    : [],
            ];

    /// <summary>Call this in the order of the steps, in which a task comes after its new predecessor.</summary>
    public Wording[] Of(PlannedTask change)
    {
        var ofPause = change is { IsPaused: true, Before: not { IsFollower: true, Phase: TaskPhase.Paused } }
            ? OfPaused(change.After!.Definition)
            : [];
        if (change.Before is not { } task)
            return [.. ofPause, .. AdvisesBackfills ? OfPastStart(change.After!.Definition, _state.NowMs) : []];
        _changed.Add(task.Id);
        if (change.After is not { } after)
            return [.. _warned.Add(task.Id) ? DebtWarnings.OfDelete(task) : [], .. OfWaitingRuns(task)];

        var watch = _after.StartOf(after)?.Watch;
        return
        [
            .. ofPause,
            .. change.IsReplacement ? OfLostOptions(task, after) : [],
            .. change.IsNew ? OfRestart(task, after) : [],
            .. task.IsWatched ? OfDebts(change, task, watch) : [],
            .. OfRuns(task, after, task.IsWatched && watch is { WithinMs: not 0 }),
            .. change.IsNew ? OfPastStart(after.Definition, _state.NowMs) : OfOpenRuns(change, task, after),
            .. change.IsNew ? [] : OfBacklog(change, task, after with { Links = task.Links }),
        ];
    }

    /// <summary>The part of <see cref="Of"/> that depends only on when the runs are due.</summary>
    public IEnumerable<Wording> OfRuns(TaskRecord task, TaskRecord after, bool isWatched)
    {
        if (_before.Of(task) is not { } old || _after.Of(after) is not { } next)
            return [];
        var steps = task.IsWatched && !_state.Tasks.Needs.IsEmpty ? _state.Tasks.Order.Down(task) : [];
        var needs = after.Definition.Needs.Select(name => (Task: task.Id, Needed: name)).Concat(
            from step in steps
            let name = step.Definition.Name
            from id in _state.Tasks.Needs.Of(name)
            select (Task: id, Needed: name));
        return
        [
            .. new RunComparison(task, after, old, next, _schedules, _state).Warnings(isWatched),
            .. needs.Where(_comparedNeeds.Add).Select(need => OfNeed(need.Task, need.Needed)).OfType<Wording>()
                .Take(MaxNamed),
        ];
    }

    /// <summary>In xxl-job, a parent also starts a child job that is stopped.</summary>
    private static Wording[] OfPaused(EncodedDefinition definition) =>
        definition.After is { } after ? [ChangeWarnings.PausedFollower(after.Name)] : [];

    private static Wording[] OfPastStart(EncodedDefinition definition, long nowMs)
    {
        if (definition.Watch.WithinMs == 0 || definition.Terms is not { StartAtMs: not 0 } terms
            || ScheduleParser.Parse(terms.Format, terms.Timezone, terms.StartAtMs) is not ScheduleParse.Parsed parsed
            || parsed.Schedule.LatestAtOrBefore(nowMs, terms.StartAtMs - 1) is not (not 0 and var lastMs))
            return [];
        var command = CommandLines.Backfill(
            CommandLines.TargetOf(definition.Name, "TASK"), terms.StartAtMs,
            parsed.Zone.EndOf(parsed.Zone.DateOf(lastMs)) + 1, again: false, parsed.Zone);
        return
        [
            ChangeWarnings.StartHasPassed(
                parsed.Schedule is IntervalSchedule
                    ? ChangeWarnings.BackfillNeedsCron
                    : ChangeWarnings.BackfillWith(command)),
        ];
    }

    private static Wording[] OfRestart(TaskRecord task, TaskRecord after) =>
        task is { IsFinished: true, RunCount: > 0 } && task.Definition.Type == TaskType.Periodic
        && after.Definition.Type == TaskType.Periodic
            ?
            [
                $"{DebtWarnings.NameOf(task)} had finished after {InWords.Count(task.RunCount, "run", "runs")}. The "
                    + "replace starts it from the beginning, with new run ids. To only change it, use updateTask or "
                    + "xcron update.",
            ]
            : [];

    private static IEnumerable<Wording> OfLostOptions(TaskRecord task, TaskRecord after)
    {
        using var values = new FieldValues();
        var old = TaskDraft.Decode(task.DefinitionBytes);
        var next = TaskDraft.Decode(after.DefinitionBytes);
        var plain = new TaskDraft();
        var lost = values.Of(in old, in plain).Keys.Except(values.Of(in next, in plain).Keys).ToList();
        if (lost.Count > 0)
        {
            yield return $"The replace ends what the request does not have: {string.Join(", ", lost)}. To change "
                + "only some fields, use updateTask or xcron update.";
        }

        if (old.IsSet(TaskFields.Timezone) && next.IsSet(TaskFields.Timezone) && !old.IsSame(TaskFields.Timezone, next))
        {
            yield return $"The replace changes timezone from {old.Text(TaskFields.Timezone)} to "
                + $"{next.Text(TaskFields.Timezone)}.";
        }
    }

    /// <summary>A month that ran after the night of its day now runs before it.</summary>
    private Wording? OfNeed(TaskId id, string needed)
    {
        if (_state.Tasks.Find(id) is not { } task || !task.Definition.Needs.Contains(needed))
            return null;
        var after = _after.Find(task.Definition.Name) ?? task;
        return after.Definition.Needs.Contains(needed) && FindUnawaited(_before, task, needed) is null
            && FindUnawaited(_after, after, needed) is { } late
                ? ChangeWarnings.RunsBeforeNeeded(DebtWarnings.NameOf(task), needed, late.Own, late.Needed)
                : null;
    }

    private (string Own, string Needed)? FindUnawaited(Timetables side, TaskRecord task, string needed)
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

    private IEnumerable<Wording> OfWaitingRuns(TaskRecord task)
    {
        // Deleting a one-time task is how its run is called off, and a pause alone makes no run wait.
        var due = task.Ordering.SendsEveryTime || task.Phase != TaskPhase.Paused
            ? WaitingTimes.Of(task, _state.Tasks.Calendars, _state.NowMs)
            : [];
        var open = task.Runs.Where(static run => !run.IsUnderWay).Select(static run => run.ScheduledMs);
        List<long> times = [.. due.Union(open).Order()];
        return task.Definition.Type == TaskType.OneShot || times.Count == 0
            ? []
            : [ChangeWarnings.EndsWaiting(WaitingTimes.Name(times, task, _state.Tasks), DebtWarnings.NameOf(task))];
    }

    private IEnumerable<Wording> OfOpenRuns(PlannedTask change, TaskRecord task, TaskRecord after)
    {
        var zone = _state.Tasks.ZoneOf(task) ?? Zone.Utc;
        if (task.IsFollower && after.Definition.After is null && task.Runs.FindWaitingOfChain() is not null)
        {
            var runs = task.Runs
                .Where(static run => run is { State: RunState.NotBegun, IsByHand: false })
                .OrderBy(static run => run.ScheduledMs)
                .Select(run => ChangeWarnings.RunFor(
                    RunId.Format(task.Id, run.Sequence), DebtCauses.Format(run.ScheduledMs, zone)));
            yield return ChangeWarnings.ChainRunsStay(change.IsPaused, Wording.Join(", ", "、", runs));
        }

        if (task.Definition.Body.SequenceEqual(after.Definition.Body))
            yield break;

        // A one-time task has no later run that would send the new body.
        var only = after is { Definition.Type: TaskType.OneShot, NextDueMs: 0 }
            ? after.Runs.FirstOrDefault(run => run.Body is { } body && !after.Definition.Body.SequenceEqual(body))
            : null;
        if (only is not null && !after.RetriesForTime)
        {
            yield return ChangeWarnings.OldBodyUntilEnd(RunId.Format(task.Id, only.Sequence));
        }
        else if ((only ?? after.Runs.FirstOrDefault(run => OrderRules.HasFormerBody(after, run))) is { } kept)
        {
            yield return ChangeWarnings.KeepsOldBody(
                DebtCauses.Format(kept.ScheduledMs, zone), _state.Tasks.Version.Has(Rule.RetriesTakeNewBodies),
                RunId.Format(task.Id, kept.Sequence));
        }
    }

    private IEnumerable<Wording> OfBacklog(PlannedTask change, TaskRecord task, TaskRecord after)
    {
        var isInOrder = after.Definition.IsInOrder;
        if (!isInOrder && !task.IsInOrder)
        {
            return after.IsFollower && change.Steps is [.., { Resume: not null }]
                ? BacklogWarnings.OfResume(_state, after, _calendars)
                : [];
        }

        after = OrderRules.Switch(task, after);
        if (!task.IsInOrder)
            return BacklogWarnings.OfSwitchOn(_state, after, _calendars);

        return (change.MovesRuns ? BacklogWarnings.OfNewDays(_state, task, after, _calendars) : [])
            .Concat(!isInOrder ? BacklogWarnings.OfSwitchOff(_state, after, _calendars)
                : change.Steps is [.., { Resume: not null }] ? BacklogWarnings.OfResume(_state, after, _calendars)
                : []);
    }

    /// <summary>Without a watch, the chain has no first task, and stays as it is.</summary>
    private IEnumerable<Wording> OfDebts(PlannedTask change, TaskRecord task, WatchTerms? watch)
    {
        List<TaskRecord> concerned = watch is { WithinMs: 0 } or { OnlyLatest: true } ? WithFollowers(task) : [task];
        var isRenewed = change.IsNew || (!KeepsDebts && !task.IsFollower && change.Definition.View.After is not null);
        var named = 0;
        var others = 0L;
        foreach (var one in concerned)
        {
            var owed = new RecordAccount(one).DebtCount;
            var ended = watch is { WithinMs: 0 } || (isRenewed && one.Id == task.Id) ? owed
                : watch is { OnlyLatest: true } ? owed - 1
                : 0;
            if (ended <= 0 || !_warned.Add(one.Id))
                continue;
            if (++named <= MaxNamed)
                yield return DebtWarnings.OfEnded(ended, DebtWarnings.NameOf(one));
            else
                others += ended;
        }

        if (others > 0)
            yield return DebtWarnings.OfEnded(others, ChangeWarnings.OtherFollowers);
    }

    /// <summary>The task and those that inherit its watch. Before 0.5, one that leaves in a later step does.</summary>
    private List<TaskRecord> WithFollowers(TaskRecord task)
    {
        List<TaskRecord> found = [task];
        for (var index = 0; index < found.Count; index++)
        {
            found.AddRange(found[index].Followers.Select(_state.Tasks.Find).OfType<TaskRecord>().Where(one =>
                one.IsWatched && !_changed.Contains(one.Id)
                && (!KeepsDebts || _findChanged(one.Definition.Name) is null)));
        }

        return found;
    }
}
