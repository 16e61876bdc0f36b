using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Finds the warnings for a restore that replaces a unit of tasks (tasks that chains and needs link): what happens to
/// their runs, and which work was done too early. <see cref="ChainImport"/> asks before it writes the unit.
/// </summary>
internal sealed class RestoreEffects(StateAccess state, CalendarTable calendars)
{
    private const int MaxWarnings = 50;

    private readonly Dictionary<string, PlannedTask> _unit = new(StringComparer.Ordinal);

    /// <summary>Adds a task of the unit. Add followers before their predecessors.</summary>
    /// <param name="replaced">The task of the cluster that it replaces, or null.</param>
    /// <param name="restored">The task as it will be written, but not yet paused.</param>
    public void Add(TaskRecord? replaced, TaskRecord restored) =>
        _unit[restored.Definition.Name] = new(replaced, restored, []);

    public List<Wording> Warnings()
    {
        var effects = new ChangeEffects(state, calendars, _unit.GetValueOrDefault);

        // isWatched: false leaves out the warnings that a watched task will run less often, or not at all in a period.
        var ofRuns = _unit.Values.Where(static task => task.Before is not null)
            .SelectMany(task => effects.OfRuns(task.Before!, task.After!, isWatched: false));

        // The tasks outside the unit that need a task of the unit. They stay as they are.
        var dependents = _unit.Keys.SelectMany(name => state.Tasks.Needs.Of(name)).Distinct().Select(state.Tasks.Find)
            .OfType<TaskRecord>().Where(task => !_unit.ContainsKey(task.Definition.Name))
            .Select(static task => new PlannedTask(task, task, []));
        var firstDueMs = FindFirstDue();
        var ofEarlySuccesses = _unit.Values.Concat(dependents).Select(task => OfEarlySuccesses(task, firstDueMs))
            .OfType<Wording>();
        return [.. ofRuns.Concat(ofEarlySuccesses).Take(MaxWarnings)];
    }

    /// <summary>
    /// By name: the first time that the task, or a task before it in its chain, has yet to do after the restore.
    /// long.MaxValue if there is no such time.
    /// </summary>
    private Dictionary<string, long> FindFirstDue()
    {
        var dueMs = new Dictionary<string, long>(StringComparer.Ordinal);

        // Followers were added first, so in reverse a predecessor is computed before its followers.
        foreach (var (name, (_, task, _)) in _unit.Reverse())
        {
            var waiting = task!.IsWatched ? WaitingTimes.Of(task, calendars, state.NowMs) : [];
            var ownMs = waiting.Append(new RecordRunsView(task).FirstUnsettledMs).Min();
            var predecessorMs = dueMs.GetValueOrDefault(task.Definition.After?.Name ?? "", long.MaxValue);
            dueMs[name] = Math.Min(ownMs, predecessorMs);
        }

        return dueMs;
    }

    /// <summary>
    /// Warns of successes that should have waited for a time which the restore makes due. For example, a task with
    /// in_order has done Tuesday, and the backup brings back an unsettled Monday.
    /// </summary>
    private Wording? OfEarlySuccesses(PlannedTask task, Dictionary<string, long> dueMs)
    {
        if (task.Before is not { } before)
            return null;

        var definition = task.After!.Definition;

        // A task waits for the tasks that it needs, and with in_order for its own earlier times. Without in_order, ""
        // takes the place of its own name, and matches no task.
        var awaitedNames = definition.Needs.Append(task.After.IsInOrder ? definition.Name : "");

        // Pairs compare by their time first, so this is the earliest time that an awaited task has yet to do.
        var (firstMs, awaited) = awaitedNames.Min(name => (dueMs.GetValueOrDefault(name, long.MaxValue), name));

        // The successes of the task in the cluster from that time on.
        List<long> early =
        [
            .. new RecordRunsView(before).Rows
                .Where(row => row.Status == RunStatus.Ok && row.ScheduledMs >= firstMs)
                .Select(static row => row.ScheduledMs).Distinct().Order(),
        ];
        if (early.Count == 0)
            return null;
        var zone = state.Tasks.ZoneOf(before) ?? Zone.Utc;
        return ImportRefusals.DoneTooEarly(
            definition.Name, WaitingTimes.Name(early, before, state.Tasks), awaited, DebtCauses.Format(firstMs, zone),
            CommandLines.RepeatDays(definition.Name, early[0], early[^1], zone));
    }
}
