using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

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
                return -new RecordRunsView(task.ToRecord(queue: null)).LastFailureMs;
            case TaskOrder.Slowdown when !task.IsNew && task.Definition.Type == TaskType.Periodic:
                var rows = new RecordRunsView(task.ToRecord(queue: null)).NewestRows(EncodedDefinition.DefaultKeptRuns);
                return Slowdown.Of(rows) is { } slowdown ? -slowdown.Percent : 0;
            default:
                return 0;
        }
    }
}
