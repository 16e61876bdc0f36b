using System.Collections.Immutable;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// An index of all chains. A chain consists of tasks that are linked by @after, its steps. The index has the links, and
/// the oldest open (unsettled) time of each step, so <see cref="Order"/> need not decode the records of a whole chain.
/// It follows from the tasks, so it is not in snapshots. Thread-safe.
/// </summary>
/// <remarks>
/// Example: in the chain import, clean, report, only "report" still has Monday open. For the Tuesday of "import",
/// <see cref="OldestAround"/> names "report" as the step after it. The record of "clean" is never read.
/// </remarks>
internal sealed class OpenSteps
{
    private readonly Lock _lock = new();
    private readonly Dictionary<TaskId, Step> _steps = [];

    // How often a link has ended or changed. Each step keeps its last answer of StartOf as a shortcut, which is valid
    // until this number changes.
    private long _cuts;

    /// <summary>Follows a change. Before is null for a new task, and after is null for a removed task.</summary>
    public void TaskChanged(TaskRecord? before, TaskRecord? after)
    {
        if (before?.Links is null && after?.Links is null)
            return;

        var id = (after ?? before)!.Id;
        lock (_lock)
        {
            if (!_steps.TryGetValue(id, out var step))
            {
                step = new Step(id);
                _steps[id] = step;
            }

            step.Group.Open.Remove((step.OpenMs, id));
            var former = step.Followers;
            if (after?.Links is null)
            {
                _steps.Remove(id);
                LinkAll(former.AsSpan());
                return;
            }

            if (before?.Links is null || !before.DefinitionBytes.SequenceEqual(after.DefinitionBytes))
            {
                var followsSuccesses = after.Definition.After?.When == AfterWhen.Succeeds;

                // A shortcut leads only through followers of successes, so those through this step are now wrong.
                if (step.FollowsSuccesses && !followsSuccesses)
                    _cuts++;
                step.FollowsSuccesses = followsSuccesses;
            }

            step.Predecessor = after.Predecessor;
            step.Followers = after.Followers;
            step.IsInOrder = after.IsInOrder;
            step.OpenMs = Order.FirstOpenMs(after);
            if (step.HasOpenTime)
                step.Group.Open.Add((step.OpenMs, id));
            Link(step);
            LinkChanged(former.AsSpan(), step.Followers.AsSpan());
        }
    }

    /// <summary>
    /// Finds the steps with in_order that can hold a time of this task back: the step with the oldest open time among
    /// the steps before the task, and the same among the steps after it. An id is 0 if there is no such step. The open
    /// time of the step before the task need not be earlier than the given time, so the caller must compare them.
    /// Returns null if the task is in no chain.
    /// </summary>
    public (TaskId Before, TaskId After)? OldestAround(TaskId task, long timeMs)
    {
        lock (_lock)
        {
            if (!_steps.TryGetValue(task, out var step))
                return null;

            // The group has the open times of the whole chain, oldest first. Often no other step has an earlier one.
            var earlier = step.Group.Open.TakeWhile(open => open.OpenMs < timeMs).Where(open => open.Step != task);
            if (!earlier.Any())
                return (default, default);
            var after = step.Followers.IsEmpty ? default : earlier.FirstOrDefault(open => Follows(open.Step, step));
            return (OldestBefore(step), after.Step);
        }
    }

    /// <summary>
    /// The first step of the chain, and then the other steps before this task that have an open time.
    /// </summary>
    public List<TaskId> Before(TaskId task)
    {
        List<TaskId> found = [];
        lock (_lock)
        {
            for (var step = _steps.GetValueOrDefault(task)?.Earlier; step is not null; step = step.Earlier)
            {
                if (step.HasOpenTime || step.Earlier is null)
                    found.Add(step.Id);
            }
        }

        found.Reverse();
        return found;
    }

    /// <summary>The earliest step from which only followers of successes lead to this task, or else the task.</summary>
    public TaskId StartOf(TaskId task)
    {
        lock (_lock)
        {
            if (!_steps.TryGetValue(task, out var step))
                return task;
            var start = step;
            while (start is { FollowsSuccesses: true, Earlier: { } earlier })
            {
                var hasValidShortcut = start.Shortcut?.Cuts == _cuts;
                start = hasValidShortcut ? _steps[start.Shortcut!.Value.To] : earlier;
            }

            step.Shortcut = start == step ? null : (start.Id, _cuts);
            return start.Id;
        }
    }

    /// <summary>
    /// Of the earlier steps with in_order, the one with the oldest open time. If two steps have that time, the earlier
    /// step wins.
    /// </summary>
    private static TaskId OldestBefore(Step task)
    {
        var oldest = default(TaskId);

        // A step without an open time has long.MaxValue, and must not pass the comparison below.
        var oldestMs = long.MaxValue - 1;
        for (var step = task.Earlier; step is { IsInOrder: true }; step = step.Earlier)
        {
            if (step.OpenMs <= oldestMs)
            {
                oldest = step.Id;
                oldestMs = step.OpenMs;
            }
        }

        return oldest;
    }

    /// <summary>
    /// Whether the later step comes after the earlier step, and all steps on the way to it have in_order.
    /// </summary>
    private bool Follows(TaskId later, Step earlier)
    {
        var step = _steps[later];
        while (step != earlier && step is { IsInOrder: true, Earlier: { } next })
            step = next;
        return step == earlier;
    }

    /// <summary>
    /// Links again the followers that may differ between the two lists. Most changes leave the followers as they are,
    /// or add or remove one of thousands, so the common beginning and end are skipped.
    /// </summary>
    private void LinkChanged(ReadOnlySpan<TaskId> former, ReadOnlySpan<TaskId> followers)
    {
        var sameAtStart = former.CommonPrefixLength(followers);
        former = former[sameAtStart..];
        followers = followers[sameAtStart..];
        var shorter = Math.Min(former.Length, followers.Length);
        var sameAtEnd = former[^shorter..].SequenceEqual(followers[^shorter..]) ? shorter : 0;
        LinkAll(former[..^sameAtEnd]);
        LinkAll(followers[..^sameAtEnd]);
    }

    private void LinkAll(ReadOnlySpan<TaskId> tasks)
    {
        foreach (var id in tasks)
        {
            if (_steps.TryGetValue(id, out var step))
                Link(step);
        }
    }

    /// <summary>A link counts when both tasks have it. A restore brings followers before their predecessor.</summary>
    private void Link(Step step)
    {
        var former = step.Earlier;
        var isLinked =
            _steps.TryGetValue(step.Predecessor, out var earlier) && earlier.Followers.BinarySearch(step.Id) >= 0;
        step.Earlier = isLinked ? earlier : null;
        if (former is not null && former != step.Earlier)
            _cuts++;
        step.Earlier?.Group.Join(step.Group);
    }

    private sealed class Step(TaskId id)
    {
        public TaskId Id => id;

        public TaskId Predecessor { get; set; }

        public ImmutableArray<TaskId> Followers { get; set; } = [];

        /// <summary>The predecessor, or null unless both tasks have the link.</summary>
        public Step? Earlier { get; set; }

        /// <summary>The last answer of <see cref="StartOf"/>, with the number of cuts at that moment.</summary>
        public (TaskId To, long Cuts)? Shortcut { get; set; }

        public bool FollowsSuccesses { get; set; }

        public bool IsInOrder { get; set; }

        /// <summary>The oldest open time, or long.MaxValue if there is none.</summary>
        public long OpenMs { get; set; } = long.MaxValue;

        public bool HasOpenTime => OpenMs != long.MaxValue;

        public Group Group
        {
            get
            {
                field = field.Current;
                return field;
            }
        } = new();
    }

    /// <summary>
    /// The open times of steps that are linked, or have been, as a union-find structure. Groups are never split, so
    /// they differ between nodes. That changes no answer, because only the links decide which of the steps count.
    /// </summary>
    private sealed class Group
    {
        private Group? _joined;
        private long _size = 1;

        public SortedSet<(long OpenMs, TaskId Step)> Open { get; } = [];

        public Group Current => _joined?.Current ?? this;

        /// <summary>The smaller one joins the larger, so the way to the current group stays short.</summary>
        public void Join(Group other)
        {
            if (other == this)
                return;
            var (small, large) = _size < other._size ? (this, other) : (other, this);
            foreach (var open in small.Open)
                large.Open.Add(open);
            small.Open.Clear();
            small._joined = large;
            large._size += small._size;
        }
    }
}
