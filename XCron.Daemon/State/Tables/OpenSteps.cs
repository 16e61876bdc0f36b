using System.Collections.Immutable;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The links of all chains, and the oldest open time of each step. So <see cref="Order"/> need not decode the records
/// of a whole chain. It follows from the tasks, so it is not in snapshots. Thread-safe.
/// </summary>
internal sealed class OpenSteps
{
    private readonly Lock _lock = new();
    private readonly Dictionary<TaskId, Step> _steps = [];

    // How often a link has ended or changed. A shortcut is valid until that happens again.
    private long _cuts;

    /// <summary>Null means that the task is new, or gone.</summary>
    public void TaskChanged(TaskRecord? before, TaskRecord? after)
    {
        if (before?.Links is null && after?.Links is null)
            return;

        var id = (after ?? before)!.Id;
        lock (_lock)
        {
            if (!_steps.TryGetValue(id, out var step))
                _steps[id] = step = new Step(id);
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
                if (step.FollowsSuccesses && !followsSuccesses)
                    _cuts++;
                step.FollowsSuccesses = followsSuccesses;
            }

            step.Predecessor = after.Predecessor;
            step.Followers = after.Followers;
            step.IsInOrder = after.IsInOrder;
            step.OpenMs = Order.FirstOpenMs(after);
            if (step.OpenMs != long.MaxValue)
                step.Group.Open.Add((step.OpenMs, id));
            Link(step);
            LinkChanged(former.AsSpan(), step.Followers.AsSpan());
        }
    }

    /// <summary>
    /// Of the steps in order before this one, and of those after it: the one with the oldest open time, if that is
    /// before the given time. Null if the task is in no chain.
    /// </summary>
    public (TaskId Before, TaskId After)? OldestAround(TaskId task, long timeMs)
    {
        lock (_lock)
        {
            if (!_steps.TryGetValue(task, out var step))
                return null;

            var earlier = step.Group.Open.TakeWhile(open => open.OpenMs < timeMs).Where(open => open.Step != task);
            if (!earlier.Any())
                return (default, default);
            var after = step.Followers.IsEmpty ? default : earlier.FirstOrDefault(open => Follows(open.Step, step));
            return (OldestBefore(step), after.Step);
        }
    }

    /// <summary>Of the steps before this one: the first of the chain, and those with an open time. In order.</summary>
    public List<TaskId> Before(TaskId task)
    {
        List<TaskId> found = [];
        lock (_lock)
        {
            for (var step = _steps.GetValueOrDefault(task)?.Earlier; step is not null; step = step.Earlier)
            {
                if (step.OpenMs != long.MaxValue || step.Earlier is null)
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
                start = start.Shortcut is var (to, cuts) && cuts == _cuts ? _steps[to] : earlier;
            step.Shortcut = start == step ? null : (start.Id, _cuts);
            return start.Id;
        }
    }

    /// <summary>If steps have the same time, the earlier step wins.</summary>
    private static TaskId OldestBefore(Step task)
    {
        var oldest = default(TaskId);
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

    /// <summary>Whether only steps in order lead from the second to the first.</summary>
    private bool Follows(TaskId later, Step earlier)
    {
        var step = _steps[later];
        while (step != earlier && step is { IsInOrder: true, Earlier: { } next })
            step = next;
        return step == earlier;
    }

    /// <summary>Most changes leave the followers as they are, or add or remove one of thousands.</summary>
    private void LinkChanged(ReadOnlySpan<TaskId> former, ReadOnlySpan<TaskId> followers)
    {
        var same = former.CommonPrefixLength(followers);
        former = former[same..];
        followers = followers[same..];
        var shorter = Math.Min(former.Length, followers.Length);
        same = former[^shorter..].SequenceEqual(followers[^shorter..]) ? shorter : 0;
        LinkAll(former[..^same]);
        LinkAll(followers[..^same]);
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
        step.Earlier = _steps.TryGetValue(step.Predecessor, out var earlier)
            && earlier.Followers.BinarySearch(step.Id) >= 0 ? earlier : null;
        if (former is not null && former != step.Earlier)
            _cuts++;
        step.Earlier?.Group.Join(step.Group);
    }

    private sealed class Step(TaskId id)
    {
        public TaskId Id => id;

        public TaskId Predecessor { get; set; }

        public ImmutableArray<TaskId> Followers { get; set; } = [];

        public Step? Earlier { get; set; }

        public (TaskId To, long Cuts)? Shortcut { get; set; }

        public bool FollowsSuccesses { get; set; }

        public bool IsInOrder { get; set; }

        public long OpenMs { get; set; } = long.MaxValue;

        public Group Group { get => field = field.Current; } = new();
    }

    /// <summary>
    /// The open times of steps that are linked, or have been. Groups are never split, so they differ between nodes.
    /// That changes no answer, because only the links decide which of the steps count.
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
            large._size = large._size + small._size;
        }
    }
}
