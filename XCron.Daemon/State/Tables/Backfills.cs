using XCron.Daemon.Contract;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Moves backfills on, one run after another. A backfill sends a range of past times through a chain of tasks, its
/// steps. For example, with the steps "import" and "report" it runs Monday's import, Monday's report, Tuesday's import
/// and then Tuesday's report. The static methods are for any thread, the others for the applier.
/// </summary>
/// <remarks>
/// The first task stores which step and time have the turn. That turn is in one of these states:
/// <list type="table">
/// <item><term>Open</term> The step has the run. Its owner sends it like a manual run.</item>
/// <item><term>Failed</term> The step keeps the failed run in StoppedRun, until a person retries or dismisses it. This
/// does not set StoppedBy.</item>
/// <item><term>Stopped</term> A pause or a restore has set the backfill's StoppedBy, so no run is opened.</item>
/// </list>
/// The log entry that ends a run also opens the next one, so no crash comes between them. If a run is unknown, as after
/// a restore, it is opened again. Its id follows from the backfill alone, so the service recognises it.
/// </remarks>
internal sealed class Backfills(StateTables tables)
{
    // What has happened to steps during the current command. The backfill reacts only after the command, because a
    // handler still holds records that it has read, and would overwrite a change of them.
    private readonly LinkedList<StepEvent> _events = new();

    /// <summary>
    /// If the task is a step of an active backfill, returns the first task, which stores it. Otherwise null.
    /// </summary>
    public static TaskRecord? FirstOf(TaskRecord task, ITaskLookup state)
    {
        var firstId = task.Backfill?.FirstTask ?? default;
        if (firstId == default || state.Find(firstId) is not { Backfill.Active: { } active } first)
            return null;
        return active.Steps.Any(step => step.TaskId == task.Id.Value) ? first : null;
    }

    /// <summary>Whether a backfill has yet to finish this time, so that nobody else may send it in this step.</summary>
    public static bool HasYetToDo(TaskRecord task, long timeMs, ITaskLookup state) =>
        FirstOf(task, state)?.Backfill!.Active!.Times.Contains(timeMs) == true;

    /// <summary>The step that has the turn.</summary>
    public static TaskId TurnOf(Backfill backfill) => new(backfill.Steps[backfill.Step].TaskId);

    /// <summary>
    /// Handles what has happened to steps during a command. Call this when the command has been applied.
    /// </summary>
    public void MoveOn()
    {
        while (_events.First?.Value is { } happened)
        {
            _events.RemoveFirst();
            if (FindFirst(happened.Step) is not { } first)
                continue;
            if (happened is StepPaused paused)
                Stop(first, paused.Cause);
            else if (happened is TimeDismissed dismissed)
                GoOnAfter(first, dismissed);
            else if (happened is RunEnded ended)
                GoOnAfter(first, ended);
        }
    }

    public void Start(TaskRecord first, Backfill backfill, long nowMs)
    {
        var state = first.Backfill ?? BackfillState.None;
        Change(first with
        {
            Backfill = state with { All = [.. state.All.TakeLast(BackfillState.MaxKept - 1), backfill] },
        });
        GoOn(first.Id, nowMs);
    }

    /// <summary>
    /// Links the steps to the backfill of this task, and lets the backfill run, also after a stop. The links are set
    /// each time, because a restore may have left steps that do not know of the backfill.
    /// </summary>
    public void GoOn(TaskId firstId, long nowMs)
    {
        var backfill = tables.Find(firstId)!.Backfill!.Active!;
        foreach (var step in StepsOf(backfill))
        {
            // Later repetitions must get higher numbers than all that the backfill will use.
            var lastSequence = RepeatsRuns(backfill) ? backfill.FirstSequence + backfill.Total - 1 : 0;
            Change(step with
            {
                Backfill = (step.Backfill ?? BackfillState.None) with { FirstTask = firstId },
                RunSequence = Math.Max(step.RunSequence, lastSequence),
            });
        }

        ChangeBackfill(firstId, static changed => changed.StoppedBy = "");
        Advance(firstId, nowMs);
    }

    public void Cancel(TaskRecord first, long nowMs)
    {
        var backfill = first.Backfill!.Active!;
        foreach (var step in StepsOf(backfill).Where(static step => step.Runs.OfBackfill is not null))
        {
            // Withdraw and EndWaiting each handle only the step's first run of the backfill. A step can have several,
            // because before StepsDoneByHand it kept its waiting run when it was done by hand. So with that rule, there
            // is one pass for each run.
            var runs = tables.Version.Has(Rule.StepsDoneByHand) ? step.Runs.Count(static run => run.IsOfBackfill) : 1;
            for (; runs > 0; runs--)
                Change(BackfillRules.EndWaiting(BackfillRules.Withdraw(tables.Find(step.Id)!), nowMs));
        }

        End(first.Id, nowMs);
        if (RepeatsRuns(backfill) && tables.Version.Has(Rule.OwedRepetitions))
            OweUnfinishedRepetition(backfill, nowMs);
    }

    /// <summary>A step was paused, whether or not it was paused before.</summary>
    public void Paused(TaskId task, string cause) => _events.AddLast(new StepPaused(task, cause));

    /// <summary>Notes that a person has dismissed a time of a step.</summary>
    /// <param name="task">The step.</param>
    /// <param name="timeDoneMs">
    /// The dismissed time if its work was done by hand, so that the later steps run. Otherwise 0.
    /// </param>
    /// <param name="nowMs">The time of the dismissal.</param>
    public void Dismissed(TaskId task, long timeDoneMs, long nowMs)
    {
        // The dismissal may have ended the step's run, and that end is already in the list. A run that ends as
        // dismissed makes the backfill leave out the later steps. They must run after work by hand, so this event goes
        // first.
        var dismissed = new TimeDismissed(task, timeDoneMs, nowMs);
        if (timeDoneMs != 0 && tables.Version.Has(Rule.StepsDoneByHand))
            _events.AddFirst(dismissed);
        else
            _events.AddLast(dismissed);
    }

    /// <summary>Follows the change of a step.</summary>
    public void StepChanged(TaskRecord before, TaskRecord after, ReadOnlySpan<FinishedRun> ended)
    {
        if (before.Phase != TaskPhase.Paused && after.Phase == TaskPhase.Paused)
            Paused(after.Id, after.Pause?.By == TaskWords.PausedBy410 ? TaskWords.PausedBy410 : BackfillWords.Pause);
        foreach (var run in ended)
        {
            var isSkip = run.Sequence == 0;
            if (!isSkip && !run.HasOwnBody)
                _events.AddLast(new RunEnded(after.Id, run));
        }
    }

    /// <summary>
    /// Whether the backfill was started with "again". Its runs then have new numbers, counted from FirstSequence.
    /// Otherwise, the number of each run is its time.
    /// </summary>
    private static bool RepeatsRuns(Backfill backfill) => backfill.FirstSequence != 0;

    /// <summary>Times has only the times that are left, oldest first. So the steps are working on the first.</summary>
    private static long CurrentTimeOf(Backfill backfill) => backfill.Times[0];

    private static bool IsForCurrentTime(FinishedRun run, Backfill backfill) => RepeatsRuns(backfill)
        ? run.Sequence == BackfillRules.SequenceOf(backfill)
        : run.ScheduledMs == CurrentTimeOf(backfill);

    /// <summary>Whether this run has succeeded, or has ended and its time has succeeded in another way.</summary>
    private static bool HasSucceeded(TaskRunsView step, RunView? run)
    {
        if (run is null)
            return false;
        if (run.Ended?.Status == RunStatus.Ok)
            return true;
        return !run.IsOpen && step.At(run.ScheduledMs).Status == TimeStatus.Succeeded;
    }

    /// <summary>
    /// The steps that have yet to do the current time, and whose predecessors have passed it on. In the list of steps,
    /// each step comes right before the steps that follow it, and these have a greater depth. The first task has the
    /// depth 0, and no predecessor in the backfill.
    /// <para>
    /// For example, B and D follow A, and C follows B. The list is A (depth 0), B (1), C (2), D (1). If B has the turn,
    /// the result is B and D, because C still waits for B.
    /// </para>
    /// </summary>
    private static IEnumerable<BackfillStep> NextSteps(Backfill backfill)
    {
        // The step that has the turn is never too deep.
        var depth = int.MaxValue;
        foreach (var step in backfill.Steps.Skip(backfill.Step))
        {
            // A deeper step follows the step that was just found, and so has not been given the time yet.
            if (step.Depth > depth)
                continue;
            depth = step.Depth;
            if (depth > 0)
                yield return step;
        }
    }

    /// <summary>
    /// Example: the backfill is cancelled after it has repeated Monday's import, but before Monday's report. The report
    /// is now outdated, so its step owes Monday.
    /// </summary>
    private void OweUnfinishedRepetition(Backfill backfill, long nowMs)
    {
        var sequence = BackfillRules.SequenceOf(backfill);
        var timeMs = CurrentTimeOf(backfill);
        foreach (var next in NextSteps(backfill).Where(next => !next.LeftOut.Contains(timeMs)))
        {
            if (tables.Find(new TaskId(next.TaskId)) is not { } step)
                continue;
            var view = new TaskRunsView(step, tables.Failures);
            if (BackfillRules.MustRepeat(view, sequence, timeMs))
                Change(BackfillRules.OweAfterCancel(view, sequence, timeMs, nowMs, tables.Version));
        }
    }

    private void Stop(TaskRecord first, string cause)
    {
        Change(BackfillRules.Stop(first, cause));
        if (tables.Find(TurnOf(first.Backfill!.Active!)) is { } step)
            Change(BackfillRules.Withdraw(step));
    }

    private void GoOnAfter(TaskRecord first, TimeDismissed dismissed)
    {
        var backfill = first.Backfill!.Active!;
        if (TurnOf(backfill) == dismissed.Step && CurrentTimeOf(backfill) == dismissed.TimeDoneMs)
        {
            if (tables.Version.Has(Rule.StepsDoneByHand))
                Change(BackfillRules.EndWaiting(tables.Find(dismissed.Step)!, dismissed.NowMs));
            PassTurn(first.Id, leavesOutLaterSteps: false, dismissed.NowMs);
        }

        Advance(first.Id, dismissed.NowMs);
    }

    /// <summary>Reads the result from the event, because the step's history may have no room for the run.</summary>
    private void GoOnAfter(TaskRecord first, RunEnded ended)
    {
        var backfill = first.Backfill!.Active!;
        var task = ended.Step;
        var run = ended.Run;
        if (TurnOf(backfill) != task || !IsForCurrentTime(run, backfill))
            return;

        if (run.Status == RunStatus.Ok)
            PassTurn(first.Id, leavesOutLaterSteps: false, run.EndMs);
        else
            SetStoppedRun(task, run with { Answer = "", Message = "", Log = "" });
        Advance(first.Id, run.EndMs);
    }

    /// <summary>Passes the turn on until a step has a run that is open or has failed.</summary>
    private void Advance(TaskId firstId, long nowMs)
    {
        while (tables.Find(firstId) is { Backfill.Active: { } backfill } first)
        {
            // The step is missing, as after a restore that has left it out.
            if (tables.Find(TurnOf(backfill)) is not { } step)
            {
                Change(BackfillRules.Stop(first, TaskWords.PausedByRestore));
                return;
            }

            var view = new TaskRunsView(step, tables.Failures);
            var isLeftOut = backfill.Steps[backfill.Step].LeftOut.Contains(CurrentTimeOf(backfill));
            var run = isLeftOut ? null : BackfillRules.FindRun(view, backfill);
            var isDone = isLeftOut || HasSucceeded(view, run);

            // If Monday's import was dismissed, Monday's report has nothing to work on, and is left out too.
            if (isDone || run?.Ended is { IsDismissed: true })
            {
                PassTurn(firstId, leavesOutLaterSteps: !isDone, nowMs);
                continue;
            }

            var hasOpenRun = run is { IsOpen: true };
            var waitsForPerson = step.Backfill?.StoppedRun is not null;
            var isStopped = backfill.StoppedBy.Length > 0;
            if (!hasOpenRun && !waitsForPerson && !isStopped)
                Open(view, backfill, run?.Ended, nowMs);
            return;
        }
    }

    /// <summary>
    /// Opens the step's run for the current time. If an earlier run has failed for this time, that run is opened again,
    /// so that the service sees the same id.
    /// </summary>
    private void Open(TaskRunsView step, Backfill backfill, FinishedRun? failed, long nowMs)
    {
        // Open and Reopen below raise the revision themselves, so this calls tables.Change and not Change.
        var task = step.Task;
        if (failed is null)
        {
            var sequence = BackfillRules.SequenceOf(backfill);
            tables.Change(task, BackfillRules.Open(step, sequence, CurrentTimeOf(backfill), nowMs, tables.Version));
            return;
        }

        tables.WithdrawEndedRun(task.Id, failed);

        // A reopened run belongs to the backfill only if it is the step's stopped run. So it is made that first.
        var awaited = task with { Backfill = (task.Backfill ?? BackfillState.None) with { StoppedRun = failed } };
        tables.Change(task, ReopenRules.Reopen(awaited, failed, nowMs, tables.Version));
    }

    /// <summary>
    /// Gives the turn to the next step. After the last step comes the next time, or the backfill ends.
    /// </summary>
    private void PassTurn(TaskId firstId, bool leavesOutLaterSteps, long nowMs)
    {
        SetStoppedRun(TurnOf(tables.Find(firstId)!.Backfill!.Active!), null);
        var backfill = tables.Find(firstId)!.Backfill!.Active!;
        var steps = backfill.Steps;
        var next = backfill.Step + 1;
        // The followers of a step come right after it in the list, and have a greater depth.
        while (leavesOutLaterSteps && next < steps.Count && steps[next].Depth > steps[backfill.Step].Depth)
            next++;
        if (next < steps.Count)
        {
            ChangeBackfill(firstId, changed => changed.Step = next);
        }
        else if (backfill.Times.Count == 1)
        {
            End(firstId, nowMs, isDone: true);
        }
        else
        {
            ChangeBackfill(firstId, static changed =>
            {
                changed.Step = 0;
                changed.Done = changed.Done + 1;
                changed.DoneUntilMs = changed.Times[0];
                changed.Times.RemoveAt(0);
            });
        }
    }

    private void End(TaskId firstId, long nowMs, bool isDone = false)
    {
        var backfill = tables.Find(firstId)!.Backfill!.Active!;
        foreach (var step in StepsOf(backfill).Where(static one => one.Backfill is not null))
            Change(step with { Backfill = step.Backfill! with { FirstTask = default, StoppedRun = null } });
        ChangeBackfill(firstId, changed =>
        {
            if (isDone)
            {
                changed.Done = changed.Total;
                changed.DoneUntilMs = changed.Times[^1];
            }

            changed.EndedMs = nowMs;
            changed.Step = 0;
            changed.StoppedBy = "";
            changed.Times.Clear();
            changed.Steps.Clear();
        });
    }

    private TaskRecord? FindFirst(TaskId step) => tables.Find(step) is { } task ? FirstOf(task, tables) : null;

    /// <summary>
    /// Reads each record only when the caller reaches it, because a change of one step can change the next.
    /// </summary>
    private IEnumerable<TaskRecord> StepsOf(Backfill backfill) =>
        backfill.Steps.Select(step => tables.Find(new TaskId(step.TaskId))).OfType<TaskRecord>();

    private void SetStoppedRun(TaskId stepId, FinishedRun? run)
    {
        if (tables.Find(stepId) is { Backfill: { } state } step && state.StoppedRun != run)
            Change(step with { Backfill = state with { StoppedRun = run } });
    }

    private void ChangeBackfill(TaskId firstId, Action<Backfill> change)
    {
        var first = tables.Find(firstId)!;
        Change(first with { Backfill = first.Backfill!.WithLast(change) });
    }

    private void Change(TaskRecord after)
    {
        var before = tables.Find(after.Id)!;
        tables.Change(before, after with { Revision = before.Revision + 1 });
    }

    private abstract record StepEvent(TaskId Step);

    private sealed record StepPaused(TaskId Step, string Cause) : StepEvent(Step);

    private sealed record TimeDismissed(TaskId Step, long TimeDoneMs, long NowMs) : StepEvent(Step);

    private sealed record RunEnded(TaskId Step, FinishedRun Run) : StepEvent(Step);
}
