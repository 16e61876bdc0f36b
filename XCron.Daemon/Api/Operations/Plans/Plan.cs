using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Plans;

/// <summary>
/// The tasks or runs that a dry run has counted. The client keeps them as a token (<see cref="PlanTokens"/>), so the
/// real call can go to any node, also after a restart. That call plans again, and leaves out all that is not here.
/// </summary>
internal sealed class Plan
{
    /// <summary>The memory that one item needs, here and in a request or a response.</summary>
    private const int ItemBytes = 128;

    public static readonly int MaxItems = (int)Math.Min(1_000_000, ClientMemory.MaxBytes / ItemBytes);

    public static readonly ApiError Edited =
        new(ApiCode.Conflict, ActionRefusals.ChangedMeanwhile, ApiReason.ConcurrentChange);

    public static readonly ApiError Outdated =
        new(ApiCode.Conflict, ActionRefusals.PlanIsOutdated, ApiReason.ConcurrentChange);

    private static readonly Comparer<PlanItem> ByTask =
        Comparer<PlanItem>.Create(static (one, other) => one.Task.CompareTo(other.Task));

    private readonly PlanAction _action;

    // Sorted by task.
    private readonly PlanItem[] _items;

    /// <param name="action">That of the real call.</param>
    public Plan(PlanAction action, PlanItem[] items)
    {
        _action = action;
        Array.Sort(items, ByTask);
        _items = items;
    }

    /// <summary>For a call without a plan. It allows everything.</summary>
    public static Plan None { get; } = new(default, []);

    /// <summary>
    /// True for the plan of a whole call. False if it limits only the tasks that it has, as elements of task_ids do.
    /// </summary>
    public bool IsWhole { get; init; }

    /// <summary>The <see cref="Confirmations"/> that the dry run has asked for.</summary>
    public IReadOnlyList<string> Confirmed { get; init; } = [];

    public IEnumerable<TaskId> Tasks => _items.Select(static item => item.Task).Distinct();

    public ReadOnlySpan<PlanItem> ItemsOf(TaskId task)
    {
        var start = Array.BinarySearch(_items, new PlanItem(task, 0), ByTask);
        if (start < 0)
            return [];

        var end = start + 1;
        while (start > 0 && _items[start - 1].Task == task)
            start--;
        while (end < _items.Length && _items[end].Task == task)
            end++;
        return _items.AsSpan(start..end);
    }

    public bool Has(TaskId task) => !ItemsOf(task).IsEmpty;

    public bool HasTime(TaskId task, long timeMs)
    {
        foreach (var item in ItemsOf(task))
        {
            if (item.TimeMs == timeMs)
                return true;
        }

        return false;
    }

    /// <summary>Whether the dry run has counted this time, and nobody has retried or repeated it since.</summary>
    /// <param name="warnings">How many warnings the time has now. The person has not seen a further one.</param>
    public bool Has(TaskId task, TimeView time, int warnings = 0)
    {
        foreach (var item in ItemsOf(task))
        {
            if (item.Means(time) && warnings <= item.Warnings)
                return true;
        }

        return false;
    }

    public bool Allows(TaskId task) => !IsWhole || Has(task);

    /// <inheritdoc cref="Has(TaskId, TimeView, int)"/>
    public bool Allows(TaskId task, TimeView time, int warnings) =>
        Has(task, time, warnings) || (!IsWhole && ItemsOf(task) is [] or [{ TimeMs: 0 }]);

    /// <summary>Whether somebody has edited, paused or resumed the task since the dry run counted it.</summary>
    public bool IsEdited(TaskRecord task) => ItemsOf(task.Id) is [var item, ..] && !item.Describes(task, _action);

    /// <summary>For a call about one task or run: refuses it unless it is what the dry run has shown.</summary>
    /// <param name="now">What a dry run would count now.</param>
    /// <param name="confirmations">What a dry run would ask to confirm now.</param>
    public ApiError? Refuse(TaskRecord task, PlanItem now, params IEnumerable<string> confirmations)
    {
        if (!IsWhole)
            return null;
        if (IsEdited(task))
            return Edited;

        var isShown = ItemsOf(task.Id) is [var shown] && shown.Covers(now);
        return isShown && confirmations.All(Confirmed.Contains) ? null : Outdated;
    }
}

/// <summary>What a plan is for. Tokens have these numbers.</summary>
internal enum PlanAction
{
    Pause = 1,
    Resume = 2,
    Delete = 3,
    Retry = 4,
    Dismiss = 5,

    /// <summary>A run with a new id.</summary>
    Run = 6,
}

internal static class PlanActions
{
    /// <summary>Whether the action changes whole tasks, and not their runs.</summary>
    public static bool IsForTasks(this PlanAction action) =>
        action is PlanAction.Pause or PlanAction.Resume or PlanAction.Delete;
}
