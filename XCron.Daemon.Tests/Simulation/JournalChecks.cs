using XCron.Daemon.Contract;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Whether the log entry that changes a task also writes that into the journal, and whether a task that was restored
/// paused sends nothing by itself.
/// </summary>
internal sealed class JournalChecks(History history, DebtVerdict verdict)
{
    private readonly Dictionary<TaskId, DebtView> _known = [];

    // The runs that were open when their task was restored paused, until it is resumed.
    private readonly HashSet<(TaskId Task, long Sequence)> _held = [];

    public void Check()
    {
        foreach (var step in history.Steps)
        {
            foreach (var task in step.Tasks)
            {
                var before = _known.GetValueOrDefault(task.Id) is { IsGone: false } known ? known : null;
                CheckEntry(before, task, step);
                CheckHeld(before, task, step);
                _known[task.Id] = task;
            }
        }
    }

    private void CheckEntry(DebtView? before, DebtView task, DebtStep step)
    {
        var command = step.Command;
        var isChanged = before is null || (task.IsGone && command.Claim is null)
            || !before.Definition.Equals(task.Definition)
            || (!Equals(before.Pause, task.Pause) && command.Finish is null)
            || (command.Retry?.TaskId ?? command.Cancel?.TaskId) == task.Id.Value;
        if (!isChanged)
            return;

        if (!step.Journaled.Contains(task.Id.Value))
            verdict.Wrong(task, $"was changed by {command.KindCase}, and the journal has no entry", step.AtMs);
        if (task is { Pause.TimeMs: 0 } && before is { Pause: null })
            verdict.Wrong(task, "was paused, and does not say when", step.AtMs);
        verdict.Count("changes in the journal");
    }

    private void CheckHeld(DebtView? before, DebtView task, DebtStep step)
    {
        if (before is null && task.Pause?.By == TaskWords.PausedByRestore)
        {
            _held.UnionWith(task.Open.Select(run => (task.Id, run.Sequence)));
            verdict.Count("restored paused");
        }

        // A person can still ask for the next attempt.
        if (step.Command.Retry is { } retry && retry.TaskId == task.Id.Value)
            _held.Remove((task.Id, retry.RunSequence));
        _held.RemoveWhere(run => run.Task == task.Id
            && (task.Pause is null || task.IsGone || !Array.Exists(task.Open, open => open.Sequence == run.Sequence)));
        foreach (var run in task.Open.Where(run => before is not null && _held.Contains((task.Id, run.Sequence))))
        {
            if (run.Attempt != Array.Find(before!.Open, old => old.Sequence == run.Sequence)!.Attempt)
                verdict.Wrong(task, $"was restored paused, and run {run.Sequence} has got an attempt", step.AtMs);
        }
    }
}
