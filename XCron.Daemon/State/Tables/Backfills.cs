using XCron.Daemon.Contract;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Moves backfills on, one run after another. The static methods are for any thread, the others for the applier.
/// </summary>
/// <remarks>
/// The first task stores which step and time have the turn. That turn is in one of these states:
/// <list type="table">
/// <item><term>Open</term> The step has the run. Its owner sends it like a manual run.</item>
/// <item><term>Failed</term> The step keeps the run as its stopped run, until a person retries or dismisses it.</item>
/// <item><term>Stopped</term> A pause or a restore has set stopped_by, and no further run is opened.</item>
/// </list>
/// The log entry that ends a run also opens the next one, so no crash comes between them. If a run is unknown, as after
/// a restore, it is opened again. Its id follows from the backfill alone, so the service recognises it.
/// </remarks>
internal sealed class Backfills(StateTables tables)
{
    // Handlers hold records while they work, so other records change only after the command.
    private readonly LinkedList<StepEvent> _events = new();

    /// <summary>The task that has the backfill of which this one is a step, or null.</summary>
    public static TaskRecord? FirstOf(TaskRecord task, ITaskLookup state) =>
        task.Backfill is { FirstTask: { Value: not 0 } id } && state.Find(id) is { Backfill.Active: { } active } first
        && active.Steps.Any(step => step.TaskId == task.Id.Value)
            ? first
            : null;

    /// <summary>Whether a backfill has yet to finish this time, so that nobody else may send it in this step.</summary>
    public static bool HasYetToDo(TaskRecord task, long timeMs, ITaskLookup state) =>
        FirstOf(task, state)?.Backfill!.Active!.Times.Contains(timeMs) == true;

    /// <summary>The step that has the turn.</summary>
    public static TaskId TurnOf(Backfill backfill) => new(backfill.Steps[backfill.Step].TaskId);

    /// <summary>Call this when a command has been applied.</summary>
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

    /// <summary>Ends a stop. A restore may have left steps that do not know of the backfill.</summary>
    public void GoOn(TaskId id, long nowMs)
    {
        var backfill = tables.Find(id)!.Backfill!.Active!;
        foreach (var step in StepsOf(backfill))
        {
            // Later repetitions get higher numbers than all that the backfill will use.
            Change(step with
            {
                Backfill = (step.Backfill ?? BackfillState.None) with { FirstTask = id },
                RunSequence = Math.Max(
                    step.RunSequence, backfill.FirstSequence == 0 ? 0 : backfill.FirstSequence + backfill.Total - 1),
            });
        }

        ChangeBackfill(id, static changed => changed.StoppedBy = "");
        Advance(id, nowMs);
    }

    public void Cancel(TaskRecord first, long nowMs)
    {
        var backfill = first.Backfill!.Active!;
        foreach (var step in StepsOf(backfill).Where(static step => step.Runs.OfBackfill is not null))
        {
            // A step from before this rule can have several runs of the backfill.
            var runs = tables.Version.Has(Rule.StepsDoneByHand) ? step.Runs.Count(static run => run.IsOfBackfill) : 1;
            for (; runs > 0; runs--)
                Change(BackfillRules.EndWaiting(BackfillRules.Withdraw(tables.Find(step.Id)!), nowMs));
        }

        End(first.Id, nowMs);
        if (backfill.FirstSequence == 0 || !tables.Version.Has(Rule.OwedRepetitions))
            return;

        var sequence = BackfillRules.SequenceOf(backfill);
        var timeMs = backfill.Times[0];
        foreach (var next in NextSteps(backfill).Where(next => !next.LeftOut.Contains(timeMs)))
        {
            if (tables.Find(new TaskId(next.TaskId)) is { } step
                && new TaskAccount(step, tables.Failures) is var account
                && BackfillRules.MustRepeat(account, sequence, timeMs))
                Change(BackfillRules.Leave(account, sequence, timeMs, nowMs, tables.Version));
        }
    }

    /// <summary>A step was paused, whether or not it was paused before.</summary>
    public void Paused(TaskId task, string cause) => _events.AddLast(new StepPaused(task, cause));

    /// <param name="task">A step.</param>
    /// <param name="timeDoneMs">The time whose later steps are to run although it is dismissed, or 0.</param>
    /// <param name="nowMs">The time of the dismissal.</param>
    public void Dismissed(TaskId task, long timeDoneMs, long nowMs)
    {
        // The dismissal may have ended a run. If that were handled first, it would leave out the later steps.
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
            if (run is { Sequence: not 0, HasOwnBody: false })
                _events.AddLast(new RunEnded(after.Id, run));
        }
    }

    /// <summary>The steps that have yet to do the current time, and whose predecessors have passed it on.</summary>
    private static IEnumerable<BackfillStep> NextSteps(Backfill backfill)
    {
        var depth = int.MaxValue;
        foreach (var step in backfill.Steps.Skip(backfill.Step))
        {
            if (step.Depth > depth)
                continue;
            depth = step.Depth;
            if (depth > 0)
                yield return step;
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
        if (TurnOf(backfill) == dismissed.Step && backfill.Times[0] == dismissed.TimeDoneMs)
        {
            if (tables.Version.Has(Rule.StepsDoneByHand))
                Change(BackfillRules.EndWaiting(tables.Find(dismissed.Step)!, dismissed.NowMs));
            PassTurn(first.Id, leavesOutLaterSteps: false, dismissed.NowMs);
        }

        Advance(first.Id, dismissed.NowMs);
    }

    /// <summary>The history may have no room for the run, so its end is taken from here.</summary>
    private void GoOnAfter(TaskRecord first, RunEnded ended)
    {
        var backfill = first.Backfill!.Active!;
        var task = ended.Step;
        var run = ended.Run;
        if (TurnOf(backfill) != task
            || (backfill.FirstSequence == 0
                ? run.ScheduledMs != backfill.Times[0]
                : run.Sequence != BackfillRules.SequenceOf(backfill)))
            return;

        if (run.Status == RunStatus.Ok)
            PassTurn(first.Id, leavesOutLaterSteps: false, run.EndMs);
        else
            SetStopped(task, run with { Answer = "", Message = "", Log = "" });
        Advance(first.Id, run.EndMs);
    }

    /// <summary>Passes the turn on until a step has a run that is open or has failed.</summary>
    private void Advance(TaskId id, long nowMs)
    {
        while (tables.Find(id) is { Backfill.Active: { } backfill } first)
        {
            if (tables.Find(TurnOf(backfill)) is not { } step)
            {
                Change(BackfillRules.Stop(first, TaskWords.PausedByRestore));
                return;
            }

            var account = new TaskAccount(step, tables.Failures);
            var isLeftOut = backfill.Steps[backfill.Step].LeftOut.Contains(backfill.Times[0]);
            var run = isLeftOut ? null : BackfillRules.FindRun(account, backfill);
            var isDone = isLeftOut || run?.Ended?.Status == RunStatus.Ok
                || (run is { IsOpen: false } && account.At(run.ScheduledMs).Standing == Standing.Succeeded);
            if (isDone || run?.Ended is { IsDismissed: true })
            {
                PassTurn(id, leavesOutLaterSteps: !isDone, nowMs);
                continue;
            }

            if (run is not { IsOpen: true } && step.Backfill?.StoppedRun is null && backfill.StoppedBy.Length == 0)
                Open(account, backfill, run?.Ended, nowMs);
            return;
        }
    }

    /// <summary>A run by hand may have failed for this time before. It keeps its id.</summary>
    private void Open(TaskAccount step, Backfill backfill, FinishedRun? failed, long nowMs)
    {
        var task = step.Task;
        if (failed is null)
        {
            var sequence = BackfillRules.SequenceOf(backfill);
            tables.Change(task, BackfillRules.Open(step, sequence, backfill.Times[0], nowMs, tables.Version));
            return;
        }

        tables.Reopen(task.Id, failed.Sequence);
        var awaited = task with { Backfill = (task.Backfill ?? BackfillState.None) with { StoppedRun = failed } };
        tables.Change(task, ReopenRules.Reopen(awaited, failed, nowMs, tables.Version));
    }

    private void PassTurn(TaskId id, bool leavesOutLaterSteps, long nowMs)
    {
        SetStopped(TurnOf(tables.Find(id)!.Backfill!.Active!), null);
        var backfill = tables.Find(id)!.Backfill!.Active!;
        var steps = backfill.Steps;
        var next = backfill.Step + 1;
        while (leavesOutLaterSteps && next < steps.Count && steps[next].Depth > steps[backfill.Step].Depth)
            next++;
        if (next < steps.Count)
        {
            ChangeBackfill(id, changed => changed.Step = next);
        }
        else if (backfill.Times.Count == 1)
        {
            End(id, nowMs, isDone: true);
        }
        else
        {
            ChangeBackfill(id, static changed =>
            {
                changed.Step = 0;
                changed.Done = changed.Done + 1;
                changed.DoneUntilMs = changed.Times[0];
                changed.Times.RemoveAt(0);
            });
        }
    }

    private void End(TaskId id, long nowMs, bool isDone = false)
    {
        foreach (var step in StepsOf(tables.Find(id)!.Backfill!.Active!).Where(static one => one.Backfill is not null))
            Change(step with { Backfill = step.Backfill! with { FirstTask = default, StoppedRun = null } });
        ChangeBackfill(id, changed =>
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

    /// <summary>Each is read when its turn comes, because a change of one step can change the next.</summary>
    private IEnumerable<TaskRecord> StepsOf(Backfill backfill) =>
        backfill.Steps.Select(step => tables.Find(new TaskId(step.TaskId))).OfType<TaskRecord>();

    private void SetStopped(TaskId id, FinishedRun? run)
    {
        if (tables.Find(id) is { Backfill: { } state } step && state.StoppedRun != run)
            Change(step with { Backfill = state with { StoppedRun = run } });
    }

    private void ChangeBackfill(TaskId id, Action<Backfill> change)
    {
        var first = tables.Find(id)!;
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
