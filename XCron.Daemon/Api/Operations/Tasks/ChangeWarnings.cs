using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Finds what the changes of one request do to existing tasks that their author may not expect. Use it before the
/// changes are proposed. Not thread-safe.
/// </summary>
/// <param name="state">The state before the request.</param>
/// <param name="calendars">The calendars after it.</param>
/// <param name="findChanged">Finds another task that the request changes, by its name.</param>
internal sealed class ChangeWarnings(
    StateAccess state, CalendarTable calendars, Func<string, PlannedTask?> findChanged)
{
    private readonly ScheduleWarnings _schedules = new(state.NowMs);
    private readonly Dictionary<string, ChainStart?> _oldStarts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ChainStart?> _newStarts = new(StringComparer.Ordinal);
    private readonly HashSet<TaskId> _changed = [];
    private readonly HashSet<TaskId> _warned = [];

    private bool KeepsDebts => state.Tasks.Version.Has(Rule.FollowersKeepDebts);

    /// <summary>For a request that changes one task.</summary>
    public static string[] OfOnly(StateAccess state, PlannedTask change) =>
    [
        .. new ChangeWarnings(state, state.Tasks.Calendars, static _ => null).Of(change),
        .. change.Definition.View.Type == TaskType.OneShot
            ? []
            : OrderFaults.WarningsOf(state.Tasks.Order.NewCheck().Change(change.Steps), state.Guard),
    ];

    /// <summary>Call this in the order of the steps, in which a task comes after its new predecessor.</summary>
    public string[] Of(PlannedTask change)
    {
        if (change.Before is not { } task)
            return [];
        _changed.Add(task.Id);
        if (change.Definition.IsEmpty)
            return _warned.Add(task.Id) ? DebtWarnings.OfDelete(task) : [];

        var start = StartOf(new(change.Definition.Memory, change.NextDueMs), isAfter: true);
        List<string> warnings = task.IsWatched ? [.. OfDebts(change, task, start?.Watch)] : [];
        if (start is not null && StartOf(new(task.DefinitionBytes, task.NextDueMs), isAfter: false) is { } old)
            warnings.AddRange(_schedules.Of(task, old, state.Tasks.Calendars, start, calendars));
        if (task.IsFollower && change.Definition.View.After is null
            && task.Runs.FindWaitingOfChain() is not null)
            warnings.Add(OfWaitingRuns(task, change.IsPaused));
        return [.. warnings, .. OfBacklog(change, task)];
    }

    private IEnumerable<string> OfBacklog(PlannedTask change, TaskRecord task)
    {
        var (isInOrder, update) = (change.Definition.View.IsInOrder, change.Steps[0].Update);
        if ((!isInOrder && !task.IsInOrder) || change.Steps[0].Create is not null)
            return [];
        var after = update is null ? task : OrderRules.Switch(task, UpdateTaskHandler.Preview(task, update));
        after = after with { Links = task.Links };
        if (!isInOrder)
        {
            var ended = update is { ReplacesDue: true } ? BacklogWarnings.OfNewDays(state, task, after, calendars) : [];
            return ended.Concat(BacklogWarnings.OfSwitchOff(state, after, calendars));
        }

        if (!task.IsInOrder)
            return BacklogWarnings.OfSwitchOn(state, after, calendars);

        var movesRuns = change.MovesRuns || update is { ReplacesDue: true };
        return (movesRuns ? BacklogWarnings.OfNewDays(state, task, after, calendars) : [])
            .Concat(change.Steps[^1].Resume is null ? [] : BacklogWarnings.OfResume(state, after, calendars));
    }

    /// <summary>Without a watch, the chain has no first task, and stays as it is.</summary>
    private IEnumerable<string> OfDebts(PlannedTask change, TaskRecord task, WatchTerms? watch)
    {
        List<TaskRecord> concerned = watch is { WithinMs: 0 } or { OnlyLatest: true } ? WithFollowers(task) : [task];
        var isRenewed = change.Steps[0].Create is not null
            || (!KeepsDebts && !task.IsFollower && change.Definition.View.After is not null);
        var (named, others) = (0, 0L);
        foreach (var one in concerned)
        {
            const int MaxNamed = 10;
            var owed = new TaskAccount(one).DebtCount;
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
            yield return DebtWarnings.OfEnded(others, "other followers");
    }

    /// <summary>The task and those that inherit its watch. Before 0.5, one that leaves in a later step does.</summary>
    private List<TaskRecord> WithFollowers(TaskRecord task)
    {
        List<TaskRecord> found = [task];
        for (var index = 0; index < found.Count; index++)
        {
            found.AddRange(found[index].Followers.Select(state.Tasks.Find).OfType<TaskRecord>().Where(one =>
                one.IsWatched && !_changed.Contains(one.Id)
                && (!KeepsDebts || findChanged(one.Definition.Name) is null)));
        }

        return found;
    }

    private string OfWaitingRuns(TaskRecord task, bool isPaused)
    {
        var zone = DebtCauses.ZoneOf(task, state.Tasks.Find) ?? Zone.Utc;
        var runs = task.Runs
            .Where(static run => run is { State: RunState.NotBegun, IsByHand: false })
            .OrderBy(static run => run.ScheduledMs)
            .Select(run => $"{RunId.Format(task.Id, run.Sequence)} for {DebtCauses.Format(run.ScheduledMs, zone)}");
        return $"The waiting runs from its chain will still be sent{(isPaused ? " when the task is resumed" : "")}: "
            + $"{string.Join(", ", runs)}. To drop a run, cancel it.";
    }

    /// <summary>Walks up a chain. Returns null if a predecessor is missing, or in a cycle.</summary>
    private ChainStart? StartOf(ChainStart task, bool isAfter)
    {
        var (known, links) = (isAfter ? _newStarts : _oldStarts, new Stack<AfterSchedule>());
        var start = (ChainStart?)task;
        while (start is not null && start.Definition.View.After is { } after)
        {
            links.Push(after);
            start = !known.TryAdd(after.Name, null) ? known[after.Name]
                : isAfter && findChanged(after.Name) is { Definition.IsEmpty: false } changed
                    ? new(changed.Definition.Memory, changed.NextDueMs)
                : state.Tasks.FindByName(after.Name) is { } stored ? new(stored.DefinitionBytes, stored.NextDueMs)
                : null;
        }

        while (start is not null && links.TryPop(out var link))
        {
            known[link.Name] = start;
            start = link.When == AfterWhen.Succeeds ? start : start with { Watch = default };
        }

        return start;
    }
}
