using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Judges a history by the promise that every due time is accounted for. It follows the log with a
/// <see cref="DebtModel"/> for each task, and compares the two after each entry.
/// </summary>
internal sealed class DebtChecker
{
    private readonly History _history;
    private readonly IReadOnlyList<AlertCall> _alerts;
    private readonly ExpectedTimes _expected;
    private readonly DebtVerdict _verdict = new();
    private readonly FreeTimes _quiet = new();
    private readonly DebtChecks _debts;
    private readonly RowChecks _rows;
    private readonly Dictionary<TaskId, DebtModel> _models = [];
    private readonly Dictionary<string, CalendarMessage> _calendars = [];
    private readonly long _recoveryMs;
    private readonly bool _isAlone;
    private ClusterVersion _version;

    public DebtChecker(
        History history, SimulationPlan plan, SimulatedTimeouts timeouts, IReadOnlyList<AlertCall> alerts)
    {
        (_history, _alerts, _recoveryMs, _isAlone) = (history, alerts, timeouts.RecoveryMs, plan.Nodes == 1);
        var slackMs = plan.IsLong ? 20 * 86_400_000L : 2 * 3_600_000L;
        _expected = new ExpectedTimes(history.StartMs - slackMs, history.EndMs + slackMs);

        // A clock that was ahead excuses nothing once it is right again.
        _quiet.Take(history.StartMs - 1, history.StartMs + _recoveryMs);
        foreach (var trouble in history.Troubles.Where(static trouble => trouble.Kind != "clock"))
            _quiet.Take(trouble.FromMs - 1, trouble.ToMs + _recoveryMs);
        _debts = new DebtChecks(_quiet, timeouts, _verdict);
        _rows = new RowChecks(history, _verdict);
    }

    public SimulationReport Judge()
    {
        foreach (var step in _history.StepsWithoutLostWork())
            Follow(step);
        foreach (var model in _models.Values.Where(model => !IsLost(model)))
            CheckEnd(model);
        new DebtAnswerChecks(_history, _verdict).Check();
        new AgreementChecks(_history, new RepairChecks(_history, _verdict).Check(), _verdict).Check(_alerts);
        new JournalChecks(_history, _verdict, _recoveryMs).Check();
        new StateChecks(_history, _quiet, _verdict.Wrongs.Add).Check(long.MaxValue);
        return _verdict.Report(_history);
    }

    /// <summary>Whether the task was deleted for a restore, which has not brought it back.</summary>
    private bool IsLost(DebtModel model) => _history.BackupOf(model.View!.Name) is not null
        && _history.Steps.FindLast(step => Array.Exists(step.Tasks, task => task.Id == model.View.Id))!.Tasks
            .Single(task => task.Id == model.View.Id).IsGone;

    private void Follow(DebtStep step)
    {
        var command = step.Command;
        if (_version < ClusterVersion.V04)
            FollowUpgrade(step);
        if (command.SetCalendar is { } calendar && step.IsAccepted)
        {
            _calendars[calendar.Name] = calendar;
            foreach (var model in _models.Values.Where(model => model.Definition.Calendar == calendar.Name))
            {
                model.GoOnTo(step.ClockMs);
                model.ChangeCalendar(calendar, step);
                _verdict.Count("calendar changes");
            }
        }

        foreach (var task in step.Tasks)
            Prepare(task, step);
        if (command.Dismiss is { } dismissal && step.IsAccepted
            && Array.Exists(step.Tasks, task => task.Id.Value == dismissal.TaskId))
            _models[new TaskId(dismissal.TaskId)].Dismiss(dismissal, step);
        else if (command.Dismiss is { UntilMs: 0 } vain && step.IsAccepted
            && _models.GetValueOrDefault(new TaskId(vain.TaskId)) is { } model && !IsAway(model, step))
            _debts.CheckVainDismissal(model, vain, step);
        foreach (var task in step.Tasks)
            FollowTask(_models[task.Id], task, step);
    }

    private bool IsAway(DebtModel model, DebtStep step) =>
        _history.BackupOf(model.View!.Name) is { } backup && step.AtMs > backup.TakenMs
        && !_history.Steps.Exists(earlier => earlier.AtMs <= step.AtMs && earlier.Command.Restore is not null
            && Array.Exists(earlier.Tasks, task => task.Id == model.View.Id));

    private void FollowUpgrade(DebtStep step)
    {
        _version = step.Version;
        if (_version < ClusterVersion.V04
            && (step.Command is { Dismiss: not null } or { Retry: not null } or { Watch: not null }
                || Array.Exists(step.Tasks, static task => task.Definition.DoneWithinMs != 0)))
            _verdict.Wrongs.Add($"the log has something of 0.4 before the upgrade: {step}");
        foreach (var model in _models.Values)
        {
            model.GoOnTo(step.ClockMs);
            model.Raise(step.ClockMs);
        }
    }

    /// <summary>Judges the time up to a step, in which the task has not changed.</summary>
    private void Prepare(DebtView task, DebtStep step)
    {
        if (!_models.TryGetValue(task.Id, out var model))
        {
            var after = SeenTask.NameIn(task.Definition.Format);
            _models[task.Id] = new DebtModel(
                _expected, after is null ? null : _models.Values.Last(other => other.View?.Name == after));
            return;
        }

        model.GoOnTo(step.ClockMs);
        if (step.Command.Restore is null)
        {
            _debts.CheckDeadlines(model, step.AtMs);
            return;
        }

        foreach (var time in model.Times.Values)
            (time.KnownMs, time.OffSinceMs) = (step.AtMs, Math.Max(time.OffSinceMs, step.AtMs));
    }

    private void FollowTask(DebtModel model, DebtView task, DebtStep step)
    {
        if (task.IsGone)
        {
            _debts.CheckRemoval(model, task, step);
            CountTimes(model);
            _models.Remove(task.Id);
            return;
        }

        if (step.Command.Restore is not null)
            _rows.CheckRestore(model, task);
        if (model.Predecessor is null && !task.Definition.Equals(model.Definition))
            Define(model, task, step);
        if (step.Command.Update is { CorrectedMs: not 0 and var correctedMs })
            model.CorrectClock(correctedMs, step.AtMs);
        if (_isAlone && _history.HadClockFaults && step.Command is { Author: null, Update: { ReplacesDue: true } back }
            && back.TaskId == task.Id.Value && back.NextDueMs + DebtModel.JumpMs < step.AtMs)
            model.FollowWrongClock(back.NextDueMs, step.AtMs);
        model.View ??= task with { Open = [], Rows = [], Debts = [] };
        foreach (var row in _rows.Follow(model, task, step))
        {
            var paid = row.Status == RunStatus.Ok ? model.Succeed(row.ScheduledMs, row.EndMs, step.ClockMs) : [];
            _verdict.Count("paid late", paid.Count(static debt => debt.Time.WasOutstanding));
            foreach (var follower in _models.Values.Where(other => other.Predecessor == model))
            {
                follower.Inherit(row, paid, step.AtMs);
                RowChecks.CheckFollower(follower, row, step, _verdict);
            }
        }

        _debts.Check(model, task, step);
        model.View = task;
    }

    private void Define(DebtModel model, DebtView task, DebtStep step)
    {
        var before = model.Definition;
        var chain = _models.Values.Where(other => other.View is not null && IsInChain(other, model))
            .Select(static other => (Model: other, other.WithinMs)).ToArray();
        model.Define(task, step, _calendars.GetValueOrDefault(task.Definition.Calendar));
        _verdict.Count("new schedules", model.View is not null && before.Format != task.Definition.Format ? 1 : 0);
        if ((before.DoneWithinMs, before.OnlyLatest) == (task.Definition.DoneWithinMs, task.Definition.OnlyLatest))
            return;
        foreach (var (other, withinMs) in chain)
            other.Watch(withinMs, before.OnlyLatest, step);
        _verdict.Count("new options", chain.Length == 0 ? 0 : 1);

        static bool IsInChain(DebtModel? other, DebtModel first) =>
            other is not null && (other == first || IsInChain(other.Predecessor, first));
    }

    /// <summary>By now all tasks and queues have been resumed for a while, and nothing is wrong.</summary>
    private void CheckEnd(DebtModel model)
    {
        var (task, endMs) = (model.View!, _history.EndMs);
        model.GoOnTo(endMs);
        _debts.CheckDeadlines(model, endMs);
        if (_version >= ClusterVersion.V04 && model.Predecessor is null)
            _rows.CheckShown(model, task, task.NextDueMs == 0 ? endMs : Math.Min(endMs, task.NextDueMs - 1));
        var isOld = model.Times.Values.Any(time => time.WasOutstanding && model.Owes(time) != Surety.No
            && Math.Max(time.KnownMs, time.Deadline.LatestMs) < endMs - _recoveryMs);
        if (isOld && task.Incident is not null && !_alerts.SelectMany(static call => call.Incidents).Any(incident =>
            incident.Kind == IncidentKind.RunsOutstanding && incident.Subject == (ulong)task.Id.Value))
            _verdict.Wrong(task, "has outstanding times, and nobody was told", endMs);
        CountTimes(model);
    }

    private void CountTimes(DebtModel model)
    {
        foreach (var time in model.Times.Values.Where(time => time.Ms <= _history.EndMs))
        {
            var isDebt = time is { IsDue: Surety.Yes, Owes: Surety.Yes };
            _verdict.Count("due times", time.IsDue == Surety.Yes && model.Predecessor is null ? 1 : 0);
            _verdict.Count(model.Predecessor is null ? "debts" : "debts of followers", isDebt ? 1 : 0);
            _verdict.Count("left open", !isDebt && time is { IsDue: not Surety.No, Owes: not Surety.No } ? 1 : 0);
        }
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
        Due = Counts.GetValueOrDefault("due times"),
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
