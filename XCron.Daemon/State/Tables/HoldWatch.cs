using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Says which <see cref="Hold"/> a change can have ended. It does not look for those who wait, because their owners
/// remember them. So its cost does not depend on the length of a chain. Only for the applier.
/// </summary>
internal readonly struct HoldWatch(TaskIndex needs, StateObservers observers)
{
    /// <summary>Null means that the task is new, or gone.</summary>
    public void TaskChanged(TaskRecord? before, TaskRecord? after)
    {
        if (!MayHold(before) && !MayHold(after))
            return;

        var former = PlaceOf(before);
        var place = PlaceOf(after);
        var isRenamed = before is not null && after is not null
            && !before.Definition.Utf8Name.SequenceEqual(after.Definition.Utf8Name);
        if (former != place || isRenamed)
        {
            // More tasks and links only end the wait for a missing task. Any other change can cut a chain in two.
            var hasGrown = !isRenamed && former.Followers < place.Followers
                && former with { Followers = place.Followers } == place;
            observers.HoldChanged(before?.Links is null || hasGrown ? Hold.Missing : null);
        }

        if (before is not null && (former != place || isRenamed || TimesOf(before) != TimesOf(after!)))
            observers.HoldChanged(before.Id);
    }

    private static (bool Exists, bool IsWatched, bool IsInOrder, TaskId Predecessor, int Followers) PlaceOf(
        TaskRecord? task) =>
        task is null ? default : (true, task.IsWatched, task.IsInOrder, task.Predecessor, task.Followers.Length);

    private static (long, long?) TimesOf(TaskRecord task) => (Order.FirstOpenMs(task), task.Plan?.CalendarHash);

    private bool MayHold(TaskRecord? task) =>
        task is { IsWatched: true } or { Links: not null } && (!needs.IsEmpty || task.IsInOrder);
}
