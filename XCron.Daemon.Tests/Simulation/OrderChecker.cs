using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Judges a history by the promises of in_order and needs, with an <see cref="OrderModel"/> for each task. The log
/// gives the order of events. Each request that a service saw must be an attempt there, and each success there must be
/// one that a service gave.
/// </summary>
internal sealed class OrderChecker(History history, SimulationPlan plan, SimulatedTimeouts timeouts)
{
    /// <summary>Without a fault, a time starts this soon after the last thing that it can have waited for.</summary>
    private const long MaxWakeMs = 1000;

    private const long MaxJitterMs = 2000;
    private const long SlackMs = 120_000;

    private readonly ExpectedTimes _expected = new(history.StartMs - SlackMs, history.EndMs + SlackMs);
    private readonly ILookup<(TaskId, long), TargetCall> _calls =
        history.Calls.ToLookup(static call => (call.Task, call.ScheduledMs));

    private readonly OrderedDictionary<string, OrderModel> _models = [];
    private readonly DebtVerdict _verdict = new();
    private readonly FreeTimes _quiet = new();
    private CalendarMessage? _calendar;

    /// <summary>The time that an answer of queryTask leaves to a person, or null.</summary>
    public static (string Name, long TimeMs)? RepairIn(ClientOperation answer) =>
        answer.IsAcknowledged && answer.Data.TryGetProperty("next_repair", out var next)
        && next.TryGetProperty("needs_person", out _) && next.GetProperty("repair").GetString() is "retry" or "make_up"
            ? (next.GetProperty("name").GetString()!, DebtAnswerChecks.MsOf(next, "scheduled_time"))
            : null;

    public SimulationReport Judge()
    {
        _quiet.Take(history.StartMs - 1, history.StartMs + timeouts.RecoveryMs);
        foreach (var trouble in history.Troubles)
            _quiet.Take(trouble.FromMs - 1, trouble.ToMs + timeouts.RecoveryMs);
        foreach (var step in history.StepsWithoutLostWork())
            Follow(step, Array.FindAll(step.Tasks, IsJudged));
        CheckCalls();
        CheckEnd();
        new StateChecks(history, _quiet, _verdict.Wrongs.Add).Check(plan.MaxTaskMemoryBytes);
        return _verdict.Report(history);
    }

    private static bool IsJudged(DebtView task) =>
        task.Name.StartsWith(OrderedChain.AllPrefix, StringComparison.Ordinal) && task.Definition.Format.Split(' ')
            is not [.., "ends"];

    private void Follow(DebtStep step, DebtView[] tasks)
    {
        if (step is { Command.SetCalendar: { } calendar, IsAccepted: true })
        {
            _calendar = calendar;
            foreach (var model in _models.Values.Where(static model => model.Definition.Calendar != ""))
            {
                model.Plan(_expected, calendar);
                model.ChangedMs = step.AtMs;
            }
        }

        foreach (var task in tasks)
            FollowRuns(Define(task, step), task, step);
        foreach (var model in _models.Values)
            model.PassOn(needed => _models.Values.Any(other => other.Needs.Contains(needed.View.Name)));
        foreach (var task in tasks)
        {
            var model = _models[task.Name];
            foreach (var run in task.Open.Where(static run => run.State == RunState.Claimed))
            {
                var before = Array.Find(model.View.Open, other => other.Sequence == run.Sequence);
                if (before?.Attempt != run.Attempt)
                    CheckAttempt(model, run, begins: before is null or { State: RunState.NotBegun }, step.AtMs);
            }

            (model.View, model.ChangedMs) = (task, step.Command.Watch is null ? step.AtMs : model.ChangedMs);
        }
    }

    private OrderModel Define(DebtView task, DebtStep step)
    {
        if (!_models.TryGetValue(task.Name, out var model))
        {
            var after = SeenTask.NameIn(task.Definition.Format);
            model = _models[task.Name] = new OrderModel(task, after is null ? null : _models[after]);
            model.Predecessor?.Followers.Add(model);
            model.Plan(_expected, _calendar);
        }

        _verdict.Count("restored", step.Command.Restore is null ? 0 : 1);
        if (step.Command.Update is { CorrectedMs: not 0, ReplacesDue: true } correction && task.Depth == 0)
            model.Rewind(correction.NextDueMs);
        if (task.Definition.Equals(model.Definition))
            return model;

        _verdict.Count("switched", task.Definition.InOrder == model.IsInOrder ? 0 : 1);
        if (task.Definition.Format != model.Definition.Format && model.PassTo(task.EditedMs) is var passed
            && !(task.Definition.InOrder && model.IsInOrder))
            model.GivenUp.UnionWith(passed);
        if (!task.Definition.InOrder)
            model.Insisted.Clear();
        model.Definition = task.Definition;
        model.Plan(_expected, _calendar);
        return model;
    }

    private void FollowRuns(OrderModel model, DebtView task, DebtStep step)
    {
        var (command, before) = (step.Command, model.View);
        if (command.Dismiss?.TaskId == task.Id.Value)
        {
            model.Dismiss(command.Dismiss, step.Dismissed);
            _verdict.Count("dismissed", model.IsInOrder ? (int)step.Dismissed : 0);
        }

        if (command.Restore is not null)
            FollowRestore(model, task, step.AtMs);

        foreach (var run in task.Open)
        {
            model.WithRun.Add(run.ScheduledMs);
            var isNew = !Array.Exists(before.Open, other => other.Sequence == run.Sequence);
            if ((isNew && run.IsByHand) || command.Retry?.RunSequence == run.Sequence)
                model.Asked.Add(run.ScheduledMs);
            if (!isNew || !run.IsFromSchedule)
                continue;
            model.PassTo(run.ScheduledMs);
            model.Begun.Add(run.ScheduledMs);
            _verdict.Count("due times");
        }

        foreach (var row in task.Rows.ExceptBy(before.Rows.Select(KeyOf), KeyOf).Reverse())
            FollowEnd(model, row, step);

        static (long, int, RunStatus, long) KeyOf(FinishedRun row) =>
            (row.ScheduledMs, row.Attempt, row.Status, row.EndMs);
    }

    /// <summary>
    /// A failure that was repaired or dismissed after the backup does not come back. The restored task may have
    /// forgotten its row, so only the log and the service can confirm that.
    /// </summary>
    private void FollowRestore(OrderModel model, DebtView task, long atMs)
    {
        var takenMs = history.BackupOf(task.Name)!.TakenMs;
        var lost = history.Steps.FindAll(step => takenMs < step.AtMs && step.AtMs < atMs);
        var dismissedRows = task.Rows.Where(static row => row is { IsFailure: true, IsDismissed: true });
        var noLongerOwed = model.GivenUp.Intersect(model.Owed).Except(task.Owed);
        foreach (var timeMs in noLongerOwed.Union(dismissedRows.Select(static row => row.ScheduledMs)))
        {
            if (lost.Exists(step => RecordsSuccess(step, task.Id, timeMs)) && HasSucceeded(task.Id, timeMs))
                model.Succeeded.Add(timeMs);
            else if (lost.Exists(step => Dismisses(step, task.Id, timeMs)))
                model.Dismiss(new DismissRun { ScheduledMs = timeMs }, 1);
        }
    }

    private static bool RecordsSuccess(DebtStep step, TaskId id, long timeMs) => step.Tasks.Any(task =>
        task.Id == id && task.Rows.Any(row => row.ScheduledMs == timeMs && row.Status == RunStatus.Ok));

    private static bool Dismisses(DebtStep step, TaskId id, long timeMs) =>
        step is { Dismissed: > 0, Command.Dismiss: { } dismissal } && dismissal.TaskId == id.Value
        && (dismissal.ScheduledMs == timeMs || timeMs <= dismissal.UntilMs);

    private void FollowEnd(OrderModel model, FinishedRun row, DebtStep step)
    {
        var (task, timeMs) = (model.View, row.ScheduledMs);
        if (row.Status == RunStatus.Ok)
        {
            model.Succeeded.Add(timeMs);
            if (!HasSucceeded(task.Id, timeMs))
                _verdict.Wrong(task, $"has a success for {timeMs} that no service gave", step.AtMs);
            return;
        }

        // Such a row of a follower only says that the step before it has had no run.
        if (row.Sequence == 0 && model.Predecessor is not null)
            return;
        if (row.Sequence == 0)
            model.PassTo(row.LastScheduledMs);

        var isDropped = model.Owed.GetViewBetween(timeMs, row.LastScheduledMs).Any(owed => !model.IsSettled(owed));
        var isAllowed = row.Status == RunStatus.Skipped
            ? !model.IsInOrder || !task.Definition.InOrder
            : row.Status == RunStatus.Cancelled || !model.Insisted.Contains(timeMs) || model.Definition.MaxAttempts == 1
                || step.Command.Report is { NoRetry: true }
                || (model.Definition.AsyncMustReport
                    && _calls[(task.Id, timeMs)].Any(call => (call.Attempt, call.Status) == (row.Attempt, 200)));
        if (isDropped && !isAllowed)
            _verdict.Wrong(task, $"has dropped {timeMs}: {row.Error}", step.AtMs);
        model.GivenUp.UnionWith(model.Owed.GetViewBetween(timeMs, row.LastScheduledMs).Append(timeMs));
    }

    private bool HasSucceeded(TaskId id, long timeMs) =>
        _calls[(id, timeMs)].Any(call => call.IsOk || HasReportedOk(call));

    private bool HasReportedOk(TargetCall call) => call.Token != ""
        && history.Operations.Exists(report => report.Body.Contains($"{call.Token}\",\"status\":\"ok\""));

    private void CheckAttempt(OrderModel model, OpenRun run, bool begins, long atMs)
    {
        var (task, timeMs) = (model.View, run.ScheduledMs);
        if (model.WasDismissedInOrder(timeMs) && !model.Asked.Contains(timeMs) && model.IsInOrder)
            _verdict.Wrong(task, $"sends {timeMs}, which is dismissed", atMs);
        if (!model.IsInOrder)
            return;
        if (model.Succeeded.Contains(timeMs) && !model.Up.Any(step => step.Asked.Contains(timeMs)))
            _verdict.Wrong(task, $"sends {timeMs} again after its success", atMs);
        if (!model.Owed.Contains(timeMs))
            return;

        model.Insisted.Add(timeMs);
        _verdict.Count("attempts in order");
        _verdict.Count("beyond max_attempts", run.Failures >= model.Definition.MaxAttempts ? 1 : 0);
        if (task.Pause is not null && !model.Asked.Contains(timeMs))
            _verdict.Wrong(task, $"sends {timeMs} in a pause", atMs);

        // An attempt of a lost node goes on, also if the option was switched on since.
        if (Array.Exists(task.Open, other => other.Sequence == run.Sequence && other.IsUnderWay))
            return;

        OrderModel[] steps = [.. model.Up.Union(model.Down).Where(static step => step.IsInOrder)];
        OrderModel[] needed = begins ? [.. model.Needs.SelectMany(name => _models[name].Up)] : [];
        if (Array.Find(steps, step => step.FirstUnsettledMs < timeMs) is { } earlier)
            _verdict.Wrong(task, $"sends {timeMs} before {earlier.FirstUnsettledMs} of {earlier.View.Name}", atMs);
        if (Array.Find(needed, step => step.FirstUnsettledMs <= timeMs) is { } need)
            _verdict.Wrong(task, $"sends {timeMs}, but needs {need.FirstUnsettledMs} of {need.View.Name}", atMs);
        _verdict.Count("starts with needs", Math.Min(1, needed.Length));

        var freeMs = steps.Concat(needed).Select(static step => step.ChangedMs).Append(timeMs + MaxJitterMs).Max();
        if (begins && !run.IsByHand && model.Definition.Queue == ""
            && atMs > Math.Max(freeMs, run.NotBeforeMs) + MaxWakeMs && _quiet.IsFree(freeMs, atMs))
            _verdict.Wrong(task, $"was woken {atMs - freeMs} ms late for {timeMs}", atMs);
    }

    private void CheckCalls()
    {
        var attempts = (
            from step in history.Steps
            from task in step.Tasks
            from run in task.Open
            select (Key: (task.Id, run.Sequence, run.Attempt, run.ScheduledMs), step.AtMs, Task: task, run.IsByHand))
            .DistinctBy(static attempt => attempt.Key).ToDictionary(static attempt => attempt.Key);
        foreach (var call in history.Calls)
        {
            if (!attempts.TryGetValue((call.Task, call.Run, call.Attempt, call.ScheduledMs), out var attempt)
                || attempt.AtMs > call.StartMs)
                _verdict.Wrongs.Add($"the log has not granted {call}");
            else if (call.Run != call.ScheduledMs && IsJudged(attempt.Task)
                && !(attempt.IsByHand && call.Run > RunSequences.FirstRepetition))
                _verdict.Wrong(attempt.Task, $"sends {call.ScheduledMs} with the id {call.Run}", call.StartMs);
        }
    }

    private void CheckEnd()
    {
        foreach (var model in _models.Values.Where(static model => model.IsInOrder))
        {
            if (model.FirstUnsettledMs <= history.StartMs + plan.LengthMs)
                _verdict.Wrong(model.View, $"has not caught up with {model.FirstUnsettledMs}", history.EndMs);
        }

        var asked = history.Operations.Where(static query => query.Story == OrderWorkload.PersonStory);
        foreach (var (name, timeMs) in asked.Select(RepairIn).OfType<(string, long)>().Distinct())
        {
            var model = _models[name];
            _verdict.Count("left to a person");
            if (!model.GivenUp.Contains(timeMs) && model.Predecessor?.IsDismissed(timeMs) != true)
                _verdict.Wrong(model.View, $"needs a person for {timeMs}, which has not ended", history.EndMs);
        }
    }
}
