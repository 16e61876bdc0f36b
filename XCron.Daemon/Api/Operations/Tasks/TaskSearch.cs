using XCron.Daemon.Contract.Input;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>One page of a listing.</summary>
/// <param name="Tasks">The tasks in the requested order.</param>
/// <param name="Next">The position after which the next page starts. Null for the last page.</param>
internal sealed record TaskPage(List<TaskRecord> Tasks, TaskCursor? Next)
{
    /// <summary>False if there was not enough time to check all tasks.</summary>
    public bool IsComplete { get; init; } = true;
}

/// <summary>Finds the tasks of one page: the first matching ones after a position. Use it only once.</summary>
internal sealed class TaskSearch(ITaskReader tasks, TaskFilter filter, TaskOrder order, TaskCursor? after, int limit)
{
    /// <summary>
    /// A range of ids has about this many tasks in each shard. Searching it in all shards takes some 5 ms.
    /// </summary>
    public const int RangeInShard = 256;

    /// <summary>With a time limit, check the clock after this many tasks.</summary>
    private const int TasksPerClockCheck = 1024;

    /// <summary>The highest size of all definitions on a page: 2 MiB, or less on a node with little memory.</summary>
    private static readonly int MaxBytes = 32 * ClientMemory.UncountedBytes;

    // This keeps one extra task, to know whether there is another page. Large tasks are null here and read again for
    // the page, because copies of all candidates could need more memory than the node has.
    private readonly FirstFew<(TaskRecord? Task, TaskCursor Position), TaskCursor> _first = new(limit + 1);
    private readonly byte[] _name = new byte[TaskCursor.MaxNameBytes];

    public TaskFilter Filter => filter;

    public TaskOrder Order => order;

    /// <summary>Whether a task was on an earlier page, although it now comes after the cursor.</summary>
    public Predicate<TaskId>? WasListed { get; init; }

    /// <summary>
    /// The key of the tasks that the order does not tell apart, such as those without a name. They are the rest: they
    /// come last, by id. In the order of ids, all tasks are the rest.
    /// </summary>
    private long KeyOfRest => order == TaskOrder.Name ? 1 : 0;

    /// <summary>Finds a page in any order but that of ids.</summary>
    /// <param name="hasTime">Null if there is no time limit.</param>
    public TaskPage ReadInOrder(Func<bool>? hasTime)
    {
        if (order == TaskOrder.NextRun)
            return ReadByNextRun(hasTime);

        // The indexes find the tasks that come before the rest.
        var isInRest = after?.Key >= KeyOfRest;
        if (!isInRest && !(order == TaskOrder.Name ? TryOfferNamed(hasTime) : TryOffer(names: null, hasTime)))
            return TakeIncomplete();
        var hasRest = order != TaskOrder.Name || filter.NamePrefix is null;
        return hasRest && !_first.IsFull ? ReadById(hasTime) : Take();
    }

    /// <summary>Checks the tasks of the scan. If the time is up before the end, the page is incomplete.</summary>
    /// <param name="scan">The tasks.</param>
    /// <param name="hasTime">Null if there is no time limit.</param>
    /// <param name="isSorted">Whether the scan has the requested order, so that a full page ends it.</param>
    public TaskPage Read(TaskScan scan, Func<bool>? hasTime, bool isSorted = false)
    {
        for (var count = 1; scan.MoveNext(); count++)
        {
            var task = new TaskFrame(scan.Frame);
            if (!Offer(task, PositionOf(task)) && isSorted)
                break;

            // Once the page is full, the scan may skip the tasks that run later than its last task.
            if (scan.Filter.Window is { } window && _first.Last is { } last)
                window.EndWith(last.Key, last.Id);
            if (count % TasksPerClockCheck == 0 && hasTime is not null && !hasTime())
                return TakeIncomplete();
        }

        return Take();
    }

    /// <summary>
    /// Finds a page of the failing tasks, by their last failure. If a service is down, they can be many. Sorting their
    /// ids is much cheaper than reading all of them.
    /// </summary>
    public TaskPage ReadFailing(FailingTask[] failing, Func<bool>? hasTime)
    {
        var keys = Array.ConvertAll(failing, static one => (Key: -one.LastMs, Id: one.Task.Value));
        if (after is { } cursor)
            keys = Array.FindAll(keys, key => key.CompareTo((cursor.Key, cursor.Id.Value)) > 0);
        Array.Sort(keys);
        using var scan = new TaskScan(tasks, Array.ConvertAll(keys, static key => new TaskId(key.Id)));
        return Read(scan, hasTime, isSorted: true);
    }

    /// <summary>
    /// Fills the page with the rest, see <see cref="KeyOfRest"/>. It checks one range of ids after another. If the time
    /// is up first, the page is short. In the order of ids, the next page then begins with the next range.
    /// </summary>
    public TaskPage ReadById(Func<bool>? hasTime)
    {
        var start = after?.Key == KeyOfRest ? after.Value.Id : default;
        while (true)
        {
            var end = EndOfRange(start);
            using var scan = ScanRest(start);
            scan.Filter = scan.Filter with { LastId = end ?? scan.Filter.LastId };
            while (scan.MoveNext())
            {
                // The ids in a shard rise, so if one is too high, all further ones are.
                var task = new TaskFrame(scan.Frame);
                if (PositionOf(task) is var position && position.Key == KeyOfRest && !Offer(task, position))
                    scan.SkipShard();
            }

            if (end is null || _first.IsFull)
                return Take();
            start = end.Value;
            if (hasTime is not null && !hasTime())
                return order == TaskOrder.Id ? Take(searchedTo: new(order, 0, default, start)) : TakeIncomplete();
        }
    }

    private TaskPage ReadByNextRun(Func<bool>? hasTime)
    {
        var window = new RunWindow();
        if (after is { } cursor)
            window.BeginAfter(cursor.Key, cursor.Id);
        using var scan = filter.Scan(tasks);
        scan.Filter = scan.Filter with { Window = window };
        return Read(scan, hasTime);
    }

    /// <summary>
    /// Searches a short range of names first, which usually fills the page. That does not pay if the index selects the
    /// tasks by something else. Returns false if the time is up.
    /// </summary>
    private bool TryOfferNamed(Func<bool>? hasTime)
    {
        var names = NameRange.Of([]) with { First = after?.Name ?? default };
        names = names.Within(filter.PossibleNames ?? names);

        // About twice the page, and enough for a small page although the names are not spread quite evenly.
        var namesInShard = 4 + (2 * limit / ShardId.Count);
        if (filter.ScanFilter == new ScanFilter() && tasks.FindName(names, namesInShard) is { } end)
        {
            if (!TryOffer(names with { End = end }, hasTime))
                return false;
            names = names with { First = end };
        }

        return _first.IsFull || TryOffer(names, hasTime);
    }

    /// <summary>Offers the tasks that come before the rest. Returns false if the time is up.</summary>
    /// <param name="names">Null unless the order is by name.</param>
    private bool TryOffer(NameRange? names, Func<bool>? hasTime)
    {
        using var scan = filter.Scan(tasks);
        var trait = order == TaskOrder.Slowdown ? TaskTraits.Periodic : TaskTraits.Troubled;
        if (names is null)
            scan.Filter = scan.Filter with { Traits = scan.Filter.Traits | trait };
        else
            scan.Names = names;
        for (var count = 1; scan.MoveNext(); count++)
        {
            // A scan can return tasks outside its range. They must not be offered twice.
            var task = new TaskFrame(scan.Frame);
            var position = PositionOf(task);
            if (position.Key != KeyOfRest && names?.Contains(position.Name.Span) != false)
                Offer(task, position);

            // Once the page is full, the scan may skip the names after its last task.
            if (names is not null && _first.Last is { } last)
                scan.Names = names.Value with { End = last.Name };
            if (count % TasksPerClockCheck == 0 && hasTime is not null && !hasTime())
                return false;
        }

        return true;
    }

    private TaskScan ScanRest(TaskId start)
    {
        var scan = filter.Scan(tasks, start);
        scan.Names = order == TaskOrder.Name ? NameRange.Unnamed : scan.Names;
        return scan;
    }

    /// <summary>
    /// The last id of the range that begins after <c>start</c>, or null for the last range. Ids are spread evenly over
    /// the shards, so it counts only in shard 0, with which a scan begins.
    /// </summary>
    private TaskId? EndOfRange(TaskId start)
    {
        using var scan = ScanRest(start);
        for (var count = 1; scan.MoveNext() && ShardId.Of(TaskFrame.IdOf(scan.Frame)).Value == 0; count++)
        {
            if (count == RangeInShard)
                return TaskFrame.IdOf(scan.Frame);
        }

        return null;
    }

    private TaskCursor PositionOf(in TaskFrame task) => TaskCursor.Of(task, order, _name);

    /// <summary>
    /// Keeps the task if it belongs on the page. Returns false only if the page is full of earlier tasks, so true does
    /// not mean that the task was kept.
    /// </summary>
    private bool Offer(in TaskFrame task, TaskCursor position)
    {
        if (!_first.Wants(position))
            return false;
        var isAfterCursor = after is null || position.CompareTo(after.Value) > 0;
        if (isAfterCursor && filter.Matches(task) && WasListed?.Invoke(task.Id) != true)
        {
            position = position with { Name = position.Name.ToArray() };
            var record = task.MessageBytes <= MaxBytes / limit ? task.ToRecord(tasks.Queues.Of(task.Definition)) : null;
            _first.Add((record, position), position);
        }

        return true;
    }

    /// <summary>Any unread task might belong on this page, so it has no cursor.</summary>
    private TaskPage TakeIncomplete() => Take() with { Next = null, IsComplete = false };

    /// <summary>Returns as many tasks as fit on a page.</summary>
    /// <param name="searchedTo">
    /// Where the search has run out of time, or null. If all tasks that were found fit, the next page begins after it.
    /// </param>
    private TaskPage Take(TaskCursor? searchedTo = null)
    {
        var found = _first.Take();
        var page = new List<TaskRecord>(found.Count);
        var bytes = 0;
        for (var i = 0; i < found.Count; i++)
        {
            var task = found[i].Task ?? tasks.Find(found[i].Position.Id);
            bytes += task?.DefinitionBytes.Length ?? 0;
            if (i == limit || (page.Count > 0 && bytes > MaxBytes))
                return new TaskPage(page, found[i - 1].Position);
            if (task is not null)
                page.Add(task);
        }

        return new TaskPage(page, searchedTo);
    }
}
