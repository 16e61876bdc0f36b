using XCron.Daemon.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Judges a history of watched tasks. It also fails if it cannot judge enough of their due times.</summary>
internal sealed class DebtChecker(
    History history, SimulationPlan plan, SimulatedTimeouts timeouts, IReadOnlyList<AlertCall> alerts)
{
    /// <summary>
    /// A time is left open if it is near an edit, or if a calendar has changed before it got a run. Those that a wrong
    /// clock has touched are counted apart.
    /// </summary>
    private const int MaxOpenPercent = 30;

    private readonly DebtVerdict _verdict = new();
    private readonly QuietTimes _quiet = new(new(), GraceMs: 4 * (long)timeouts.Look.TotalMilliseconds);

    public SimulationReport Judge()
    {
        // A clock that was ahead excuses nothing once it is right again.
        _quiet.Free.Take(history.StartMs - 1, history.StartMs + timeouts.RecoveryMs);
        foreach (var trouble in history.Troubles.Where(static trouble => trouble.Kind != "clock"))
            _quiet.Free.Take(trouble.FromMs - 1, trouble.ToMs + timeouts.RecoveryMs);

        List<DebtStep> steps = [.. history.StepsWithoutLostWork()];
        var tasks = FindTasks(steps);
        new RowChecks(history, tasks, _verdict).Check(steps);
        foreach (var task in tasks.Values)
        {
            if (task.IsWatchable)
                new DebtChecks(task, history, _quiet, _verdict).Check();
            new FalseDebtChecks(task, history, _quiet, _verdict).Check();
            CheckAlerted(task);
        }

        new DebtAnswerChecks(history, _verdict).Check();
        new AgreementChecks(history, new RepairChecks(history, _verdict).Check(), _verdict).Check(alerts);
        new JournalChecks(history, _verdict).Check();
        new StateChecks(history, _quiet.Free, _verdict.Wrongs.Add).Check(long.MaxValue);
        CheckCoverage();
        return _verdict.Report(history);
    }

    /// <summary>Predecessors come before their followers.</summary>
    private OrderedDictionary<TaskId, WatchedTask> FindTasks(List<DebtStep> steps)
    {
        var slackMs = plan.IsLong ? 20 * 86_400_000L : 2 * 3_600_000L;
        var expected = new ExpectedTimes(history.StartMs - slackMs, history.EndMs + slackMs);
        OrderedDictionary<TaskId, WatchedTask> tasks = [];
        foreach (var task in steps.SelectMany(static step => step.Tasks).DistinctBy(static task => task.Id))
        {
            var after = SeenTask.NameIn(task.Definition.Format);
            var predecessor = tasks.Values.LastOrDefault(other => other.View.Name == after);
            tasks[task.Id] = new WatchedTask(history, steps, task.Id, predecessor, expected);
        }

        return tasks;
    }

    private void CheckAlerted(WatchedTask task)
    {
        var lateMs = history.EndMs - timeouts.RecoveryMs;
        var lasting = Enumerable.Reverse(task.Audits).TakeWhile(static audit => audit.Runs.Length > 0).ToList();
        var incidents = alerts.SelectMany(static call => call.Incidents);
        var subject = (ulong)task.View.Id.Value;
        if (lasting is [var last, .., var first] && first.AnsweredMs < lateMs && last.AskedMs > lateMs
            && !incidents.Any(one => (one.Kind, one.Subject) == (IncidentKind.RunsOutstanding, subject)))
            _verdict.Wrong(task.View, "has outstanding times, and nobody was told", history.EndMs);
    }

    private void CheckCoverage()
    {
        var open = _verdict.Counts.GetValueOrDefault(DebtChecks.LeftOpen);
        var all = open + _verdict.Counts.GetValueOrDefault(DebtChecks.Debts)
            + _verdict.Counts.GetValueOrDefault(DebtChecks.DebtsOfFollowers);
        if (open * 100 > all * MaxOpenPercent)
            _verdict.Wrongs.Add($"{open} of {all} due times are left open; must be at most {MaxOpenPercent} %");
    }
}

/// <summary>What the checks of debts have found, and how much they have seen.</summary>
internal sealed class DebtVerdict
{
    private readonly HashSet<string> _wrongTasks = [];

    public List<string> Wrongs { get; } = [];

    public Dictionary<string, int> Counts { get; } = [];

    /// <summary>Keeps the first finding about each task, because later ones mostly repeat it.</summary>
    public void Wrong(DebtView task, string what, long atMs)
    {
        if (_wrongTasks.Add(task.Name))
            Wrongs.Add($"{DateTimeOffset.FromUnixTimeMilliseconds(atMs):MM-dd HH:mm:ss.fff} {task.Name} {what}");
    }

    public SimulationReport Report(History history) => new()
    {
        Wrongs = Wrongs,
        Due = Counts.GetValueOrDefault("due times") + Counts.GetValueOrDefault(DebtChecks.Debts),
        Sent = history.Calls.Count,
        Operations = history.Operations.Count,
        InDoubt = history.Operations.Count(static operation => operation.IsInDoubt),
        Calls = history.Operations.CountBy(static operation => operation.Call.Split('?')[0]).ToDictionary(),
        Debts = Counts,
    };

    public void Count(string what, int count = 1)
    {
        if (count > 0)
            Counts[what] = Counts.GetValueOrDefault(what) + count;
    }
}
