using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using System.Text;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Input;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// GET /xcron/listTasks: returns matching tasks, page by page. <see cref="TaskSearch"/> finds the tasks of a page, and
/// a <see cref="TaskCursor"/> says where the next page begins.
/// </summary>
internal sealed class ListTasksOperation(
    StateAccess state, IRecentRuns recentRuns, IClusterView clusterView, ApiSettings settings)
    : IQueryOperation<ListTasksRequest, TaskListResponse>
{
    private const string Order = "order";
    private const string Cursor = "cursor";
    private const string Partial = "partial";
    private const string Predecessor = "predecessor";
    private const string Needs = "needs";

    /// <summary>Each page reads all members of a set. For a larger set, a search by ranges of ids is faster.</summary>
    private const int MaxReadMembers = 10_000;

    /// <summary>After this time, a search returns what it has found so far.</summary>
    private static readonly TimeSpan LongestSearch = TimeSpan.FromMilliseconds(50);

    public static readonly FieldTable Parameters = new(
        "",
        [
            .. TaskFilter.Fields,
            new(Order, FieldType.Text, FieldRefusals.Order)
            {
                Choices = ["id", "next_run", "name", "last_failure", "slowdown"],
            },
            PageLimit.Field,
            new(Cursor, FieldType.Text, FieldRefusals.CursorInOrder),
            new(Partial, FieldType.Text, Wording.Same("\"true\""))
            {
                Choices = ["true"],
                Doc = "Returns within 0.1 s with the tasks found so far. In the order id, continue with the cursor. In "
                    + "other orders, data.complete is then false; the same call without partial finds all tasks.",
            },
            ReadConsistency.Parameter,
            new(Predecessor, FieldType.Text, Wording.Same("\"missing\""))
            {
                Choices = ["missing"],
                Doc = "Only followers whose predecessor is missing, because an import has not written it.",
            },
            new(Needs, FieldType.Text, Wording.Same("\"broken\""))
            {
                Choices = ["broken"],
                Doc = "Only tasks whose needs cannot be met. A needed task is missing or has no done_within, or the "
                    + "tasks need each other in a circle. An import can leave such tasks.",
            },
        ]);

    private readonly TaskPresenter _presenter = new(state, clusterView, settings);

    public ApiError? Read(QueryValues query, out ListTasksRequest? request)
    {
        var after = default(TaskCursor?);
        var order = TaskOrder.Id;
        var limit = 0;
        var consistency = default(ReadConsistency);
        var error = TaskFilter.Read(query, state.Time, out var filter)
            ?? ReadOrderAndCursor(query, out order, out after)
            ?? PageLimit.Read(query, out limit)
            ?? RequireOnly("true", Partial, query)
            ?? RequireOnly("missing", Predecessor, query)
            ?? RequireOnly("broken", Needs, query)
            ?? ReadConsistency.Read(query, out consistency);
        request = error is not null ? null : new ListTasksRequest(filter!, order, after, limit, consistency)
        {
            IsPartial = query[Partial] is not null,
            IsPredecessorMissing = query[Predecessor] is not null,
            HasBrokenNeeds = query[Needs] is not null,
        };
        return error;
    }

    public async ValueTask<ApiResult<TaskListResponse>> RunAsync(ListTasksRequest request, ICaller caller)
    {
        if (await request.Consistency.AwaitAsync(state, caller.Aborted) is { } error)
            return error;

        var search = new TaskSearch(state.Tasks, request.Filter, request.Order, request.After, request.Limit);
        var page = CandidatesOf(request) is { } ids ? FindAmong(search, ids) : Find(search, request.IsPartial);
        var audience = caller.Audience;
        return new TaskListResponse
        {
            Tasks = page.Tasks.Select(task => _presenter.Of(task, audience)),
            NextCursor = page.Next?.ToCursor(),
            Complete = page.IsComplete ? null : false,
        };
    }

    private TaskPage Find(TaskSearch search, bool isPartial)
    {
        var started = state.Time.GetTimestamp();
        if (search.Filter.HasFailed && recentRuns.ReadFailingTasks() is { } failing)
            return search.ReadFailing(failing, isPartial ? HasTime : null);
        if (search.Order == TaskOrder.Id)
        {
            // A search for a part of a text has the time limit even without partial. The cursor continues it.
            var hasTimeLimit = isPartial || search.Filter.Part is not null;
            return search.ReadById(hasTimeLimit ? HasTime : null);
        }

        using var scan = new TaskScan(state.Tasks) { OnlyPeriodic = search.Filter.IsOnlyPeriodic };
        return search.Read(scan, isPartial ? HasTime : null);

        bool HasTime() => state.Time.GetElapsedTime(started) < LongestSearch;
    }

    /// <summary>The tasks that an index names for this request, or null if no index helps.</summary>
    private TaskId[]? CandidatesOf(ListTasksRequest request)
    {
        var unlinked = request.IsPredecessorMissing ? state.Tasks.Unlinked.All() : null;
        var blocked = request.HasBrokenNeeds ? state.Tasks.Order.NewCheck().FindBlocked() : null;
        if (unlinked is not null && blocked is not null)
            return [.. unlinked.Intersect(blocked)];
        return unlinked ?? blocked ?? MembersOf(request.Filter.Set);
    }

    private TaskId[]? MembersOf(byte[]? set)
    {
        var name = set is null ? null : Encoding.UTF8.GetString(set);
        return name is not null && state.Tasks.Sets.CountOf(name) <= MaxReadMembers ? state.Tasks.Sets.Of(name) : null;
    }

    private TaskPage FindAmong(TaskSearch search, TaskId[] ids)
    {
        using var scan = new TaskScan(state.Tasks, ids);
        return search.Read(scan, hasTime: null);
    }

    private static ApiError? RequireOnly(string allowed, string parameter, QueryValues values) =>
        values[parameter] is { } given && given != allowed ? values.Refuse(parameter, given) : null;

    private static ApiError? ReadOrderAndCursor(QueryValues values, out TaskOrder order, out TaskCursor? after)
    {
        after = null;
        order = values[Order] switch
        {
            null or "id" => TaskOrder.Id,
            "next_run" => TaskOrder.NextRun,
            "name" => TaskOrder.Name,
            "last_failure" => TaskOrder.LastFailure,
            "slowdown" => TaskOrder.Slowdown,
            _ => default,
        };
        if (order == default)
            return values.Refuse(Order, values[Order]!);
        if (values[Cursor] is not { } cursor)
            return null;
        if (!TaskCursor.TryRead(cursor, order, out var position))
            return values.Refuse(Cursor, cursor);
        after = position;
        return null;
    }
}

internal sealed record ListTasksRequest(
    TaskFilter Filter, TaskOrder Order, TaskCursor? After, int Limit, ReadConsistency Consistency)
{
    public bool IsPartial { get; init; }

    public bool IsPredecessorMissing { get; init; }

    public bool HasBrokenNeeds { get; init; }
}

/// <summary>The order of the tasks.</summary>
internal enum TaskOrder : byte
{
    /// <summary>By id, which is roughly the order in which they were created.</summary>
    Id = 1,

    /// <summary>By the next run. Tasks without a next run come last.</summary>
    NextRun = 2,

    /// <summary>By name. Tasks without a name come last.</summary>
    Name = 3,

    /// <summary>By the last failure, newest first. Tasks that have never failed come last.</summary>
    LastFailure = 4,

    /// <summary>The tasks that have slowed down most come first. The others follow by id.</summary>
    Slowdown = 5,
}

/// <summary>
/// The position of a task in an order. As a text, it is the cursor after that task. Clients must not interpret it.
/// Tasks are compared by Key (see <see cref="KeyOf"/>), then by Name if the order is by name, and then by Id.
/// </summary>
internal readonly record struct TaskCursor(TaskOrder Order, long Key, ReadOnlyMemory<byte> Name, TaskId Id)
    : IComparable<TaskCursor>
{
    // A cursor begins with the order and the id. In all orders except by id, the key and the name follow.
    private const int ShortBytes = 1 + sizeof(long);
    private const int HeadBytes = ShortBytes + sizeof(long);

    /// <summary>The longest name of a task.</summary>
    public const int MaxNameBytes = 128;

    /// <summary>The result can point into <paramref name="nameBuffer"/>, and is valid until its next use.</summary>
    public static TaskCursor Of(in TaskFrame task, TaskOrder order, byte[] nameBuffer)
    {
        if (order == TaskOrder.Name && task.Definition.Utf8Name is { Length: > 0 } given)
        {
            given.CopyTo(nameBuffer);
            return new TaskCursor(order, Key: 0, nameBuffer.AsMemory(0, given.Length), task.Id);
        }

        return new TaskCursor(order, KeyOf(task, order), Name: default, task.Id);
    }

    public int CompareTo(TaskCursor other)
    {
        var compared = Key.CompareTo(other.Key);
        if (compared == 0)
            compared = Name.Span.SequenceCompareTo(other.Name.Span);
        return compared == 0 ? Id.CompareTo(other.Id) : compared;
    }

    public string ToCursor()
    {
        Span<byte> cursor = stackalloc byte[HeadBytes + MaxNameBytes];
        cursor[0] = (byte)Order;
        BinaryPrimitives.WriteInt64BigEndian(cursor[1..], Id.Value);
        if (Order == TaskOrder.Id)
            return Base64Url.EncodeToString(cursor[..ShortBytes]);
        BinaryPrimitives.WriteInt64BigEndian(cursor[ShortBytes..], Key);
        Name.Span.CopyTo(cursor[HeadBytes..]);
        return Base64Url.EncodeToString(cursor[..(HeadBytes + Name.Length)]);
    }

    /// <summary>False if the text is not a cursor of this order.</summary>
    public static bool TryRead(string text, TaskOrder order, out TaskCursor position)
    {
        Span<byte> cursor = stackalloc byte[HeadBytes + MaxNameBytes];
        position = default;
        if (text.Length > Base64Url.GetEncodedLength(cursor.Length))
            return false;
        if (Base64Url.DecodeFromChars(text, cursor, out _, out var written) != OperationStatus.Done)
            return false;

        var hasRightLength = order switch
        {
            TaskOrder.Id => written == ShortBytes,
            TaskOrder.Name => written >= HeadBytes,
            _ => written == HeadBytes,
        };
        if (!hasRightLength || cursor[0] != (byte)order)
            return false;

        var isShort = order == TaskOrder.Id;
        position = new TaskCursor(
            order,
            isShort ? 0 : BinaryPrimitives.ReadInt64BigEndian(cursor[ShortBytes..]),
            isShort ? default : cursor[HeadBytes..written].ToArray(),
            new TaskId(BinaryPrimitives.ReadInt64BigEndian(cursor[1..])));
        return position.Id.Value >= 0;
    }

    /// <summary>The lowest key comes first, so the orders that begin with the highest value negate it.</summary>
    private static long KeyOf(in TaskFrame task, TaskOrder order)
    {
        switch (order)
        {
            case TaskOrder.NextRun:
                var nextMs = TaskStates.NextRunMs(task);
                return nextMs == 0 ? long.MaxValue : nextMs;
            case TaskOrder.Name:
                // This task has no name, so it comes after the named tasks, whose key is 0.
                return 1;
            case TaskOrder.LastFailure when task.MayHaveFailed:
                return -new RecordAccount(task.ToRecord(queue: null)).LastFailureMs;
            case TaskOrder.Slowdown when !task.IsNew && task.Definition.Type == TaskType.Periodic:
                var rows = new RecordAccount(task.ToRecord(queue: null)).NewestRows(EncodedDefinition.DefaultKeptRuns);
                return Slowdown.Of(rows) is { } slowdown ? -slowdown.Percent : 0;
            default:
                return 0;
        }
    }
}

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

    /// <summary>Checks the tasks of the scan. If the time is up before the end, the page is incomplete.</summary>
    /// <param name="scan">The tasks.</param>
    /// <param name="hasTime">Null if there is no time limit.</param>
    /// <param name="isSorted">Whether the scan has the requested order, so that a full page ends it.</param>
    public TaskPage Read(TaskScan scan, Func<bool>? hasTime, bool isSorted = false)
    {
        for (var count = 1; scan.MoveNext(); count++)
        {
            var task = new TaskFrame(scan.Frame);
            if (!Offer(task) && isSorted)
                break;

            // Once the page is full, the scan may skip the tasks that run later than its last task.
            if (order == TaskOrder.NextRun && _first.Last is { } last)
                scan.DueByMs = last.Key;
            if (count % TasksPerClockCheck == 0 && hasTime is not null && !hasTime())
            {
                // In the order of ids, the next page can go on from here. Otherwise any unread task might belong on
                // this page, so there is no cursor.
                return isSorted && order == TaskOrder.Id
                    ? Take(searchedTo: new TaskCursor(order, 0, default, task.Id))
                    : Take() with { Next = null, IsComplete = false };
            }
        }

        return Take();
    }

    /// <summary>
    /// Checks only the failing tasks. If a service is down, they can be many. Sorting their ids is much cheaper than
    /// reading all of them.
    /// </summary>
    public TaskPage ReadFailing(FailingTask[] failing, Func<bool>? hasTime)
    {
        failing = Array.FindAll(failing, one => filter.Type is null || filter.Type == one.Type);
        var isSorted = order is TaskOrder.Id or TaskOrder.LastFailure;
        var keys = Array.ConvertAll(failing, one => (Key: order == TaskOrder.Id ? 0 : -one.LastMs, Id: one.Task.Value));
        if (isSorted && after is { } cursor)
            keys = Array.FindAll(keys, key => key.CompareTo((cursor.Key, cursor.Id.Value)) > 0);
        if (isSorted)
            Array.Sort(keys);
        using var scan = new TaskScan(tasks, Array.ConvertAll(keys, static key => new TaskId(key.Id)));
        return Read(scan, hasTime, isSorted);
    }

    /// <summary>
    /// Checks one range of ids after another until the page is full. If the time is up before that, the page is short,
    /// and the next one begins with the next range.
    /// </summary>
    public TaskPage ReadById(Func<bool>? hasTime)
    {
        var start = after?.Id ?? default;
        while (true)
        {
            var end = EndOfRange(start);
            using var scan = new TaskScan(tasks, start) { OnlyPeriodic = filter.IsOnlyPeriodic };
            while (scan.MoveNext())
            {
                // The ids in a shard rise, so if one is too high, all further ones are.
                var task = new TaskFrame(scan.Frame);
                if (task.Id.Value > end?.Value || !Offer(task))
                    scan.SkipShard();
            }

            if (end is null || _first.IsFull)
                return Take();
            start = end.Value;
            if (hasTime is not null && !hasTime())
                return Take(searchedTo: new TaskCursor(order, 0, default, start));
        }
    }

    /// <summary>
    /// The last id of the range that begins after <c>start</c>, or null for the last range. Ids are spread evenly over
    /// the shards, so it counts only in shard 0, with which a scan begins.
    /// </summary>
    private TaskId? EndOfRange(TaskId start)
    {
        using var scan = new TaskScan(tasks, start) { OnlyPeriodic = filter.IsOnlyPeriodic };
        for (var count = 1; scan.MoveNext() && ShardId.Of(TaskFrame.IdOf(scan.Frame)).Value == 0; count++)
        {
            if (count == RangeInShard)
                return TaskFrame.IdOf(scan.Frame);
        }

        return null;
    }

    /// <summary>
    /// Keeps the task if it belongs on the page. Returns false only if the page is full of earlier tasks, so true does
    /// not mean that the task was kept.
    /// </summary>
    private bool Offer(in TaskFrame task)
    {
        var position = TaskCursor.Of(task, order, _name);
        if (!_first.Wants(position))
            return false;
        if ((after is null || position.CompareTo(after.Value) > 0) && filter.Matches(task))
        {
            position = position with { Name = position.Name.ToArray() };
            var record = task.MessageBytes <= MaxBytes / limit ? task.ToRecord(tasks.Queues.Of(task.Definition)) : null;
            _first.Add((record, position), position);
        }

        return true;
    }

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
