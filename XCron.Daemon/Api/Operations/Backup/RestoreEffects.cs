using XCron.Daemon.Api.Operations.Effects;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// What a restore that replaces a unit of tasks does to their days. Ask it before the unit is written.
/// </summary>
internal sealed class RestoreEffects(StateAccess state, CalendarTable calendars)
{
    private const int MaxWarnings = 50;

    private readonly Dictionary<string, PlannedTask> _unit = new(StringComparer.Ordinal);

    /// <param name="replaced">The task of the cluster that has this name, or null.</param>
    /// <param name="restored">As it is written, but not yet paused.</param>
    public void Add(TaskRecord? replaced, TaskRecord restored) =>
        _unit[restored.Definition.Name] = new(replaced, restored, []);

    public List<Wording> Warnings()
    {
        var effects = new ChangeEffects(state, calendars, _unit.GetValueOrDefault);
        var needers = _unit.Keys.SelectMany(name => state.Tasks.Needs.Of(name)).Distinct().Select(state.Tasks.Find)
            .OfType<TaskRecord>().Where(task => !_unit.ContainsKey(task.Definition.Name))
            .Select(static task => new PlannedTask(task, task, []));
        var dueMs = FindFirstDue();
        return
        [
            .. _unit.Values.Where(static task => task.Before is not null)
                .SelectMany(task => effects.OfRuns(task.Before!, task.After!, isWatched: false))
                .Concat(_unit.Values.Concat(needers).Select(task => OfEarlySuccesses(task, dueMs)).OfType<Wording>())
                .Take(MaxWarnings),
        ];
    }

    /// <summary>
    /// By name: the first past time that the task, or a step before it, has yet to do after the restore.
    /// </summary>
    private Dictionary<string, long> FindFirstDue()
    {
        var dueMs = new Dictionary<string, long>(StringComparer.Ordinal);

        // Followers are written first.
        foreach (var (name, (_, task, _)) in _unit.Reverse())
        {
            var waiting = task!.IsWatched ? WaitingTimes.Of(task, calendars, state.NowMs) : [];
            dueMs[name] = waiting.Append(new RecordAccount(task).FirstUnsettledMs)
                .Append(dueMs.GetValueOrDefault(task.Definition.After?.Name ?? "", long.MaxValue)).Min();
        }

        return dueMs;
    }

    private Wording? OfEarlySuccesses(PlannedTask task, Dictionary<string, long> dueMs)
    {
        var before = task.Before;
        var definition = task.After!.Definition;
        var (firstMs, awaited) = definition.Needs.Append(task.After.IsInOrder ? definition.Name : "")
            .Select(name => (dueMs.GetValueOrDefault(name, long.MaxValue), name)).Min();
        List<long> early =
        [
            .. (before is null ? [] : new RecordAccount(before).Rows)
                .Where(row => row.Status == RunStatus.Ok && row.ScheduledMs >= firstMs)
                .Select(static row => row.ScheduledMs).Distinct().Order(),
        ];
        if (early.Count == 0)
            return null;
        var zone = state.Tasks.ZoneOf(before!) ?? Zone.Utc;
        return $"{definition.Name} has already done {WaitingTimes.Name(early, before!, state.Tasks)}, but the restore "
            + $"makes {awaited} of {DebtCauses.Format(firstMs, zone)} due, which should have come first. When that is "
            + "done, repeat the later work if it depends on it: "
            + $"{CommandLines.RepeatDays(definition.Name, early[0], early[^1], zone)}";
    }
}
