using System.Globalization;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tasks;

/// <summary>The id of a task. It is positive and unique in the cluster, and rises roughly with time.</summary>
internal readonly record struct TaskId(long Value) : IComparable<TaskId>
{
    public int CompareTo(TaskId other) => Value.CompareTo(other.Value);

    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}

/// <summary>
/// Numbers new tasks while the log is applied. An id is the create's time, 41 bits of milliseconds since 2020, followed
/// by 22 bits that count. Ids only rise, whatever clock the time came from.
/// </summary>
internal sealed record TaskIdSequence
{
    private const int CounterBits = 22;
    private const long MostMs = (1L << 41) - 1;

    /// <summary>Ids count from this time, in Unix milliseconds. Only tests choose another, for short ids.</summary>
    public long SinceMs { get; init; } =
        new DateTimeOffset(2020, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    /// <summary>The last id given.</summary>
    public long Last { get; private set; }

    public TaskIdSequence After(long last) => this with { Last = last };

    public TaskId Next(long createTimeMs)
    {
        Last = Math.Max(Last + 1, Math.Clamp(createTimeMs - SinceMs, 0, MostMs) << CounterBits);
        return new TaskId(Last);
    }
}

/// <summary>
/// One of the 256 groups of tasks. Tasks are stored by their id. Tasks in a queue are sent by the owner of the queue's
/// shard.
/// </summary>
internal readonly record struct ShardId(int Value)
{
    public const int Count = 256;

    /// <summary>
    /// Fibonacci hashing of the id, so that consecutive ids spread evenly (Knuth, TAOCP vol. 3, §6.4).
    /// </summary>
    public static ShardId Of(TaskId id) => new((int)(((ulong)id.Value * 11400714819323198485UL) >> 56));

    /// <summary>The shard whose owner sends all callbacks of a queue. Uses FNV-1a, which must never change.</summary>
    /// <param name="name">The name of the queue in UTF-8.</param>
    public static ShardId OfQueue(ReadOnlySpan<byte> name)
    {
        var hash = 14695981039346656037UL;
        foreach (var letter in name)
            hash = (hash ^ letter) * 1099511628211UL;
        return Of(new TaskId((long)hash));
    }
}

/// <summary>Identifies a process of a node. A restarted node has a new session.</summary>
/// <param name="Node">The member.</param>
/// <param name="Incarnation">A random number for each process. 0 means no session.</param>
internal readonly record struct OwnerSession(NodeId Node, ulong Incarnation)
{
    public static OwnerSession None => default;

    /// <summary>
    /// The session of attempts that were given back or imported. It is never alive, because real sessions have odd
    /// incarnations. So the owner of the task claims these runs again, before any new due time.
    /// </summary>
    public static OwnerSession Returned { get; } = new(NodeId.None, 2);

    public bool IsNone => Incarnation == 0;
}

/// <summary>A session as the log has it.</summary>
internal static class SessionMessage
{
    public static Session Of(OwnerSession session) =>
        new() { NodeId = session.Node.Value, Incarnation = session.Incarnation };

    /// <summary>Returns no session if there is no message.</summary>
    public static OwnerSession Read(Session? message) =>
        message is null ? OwnerSession.None : new(new NodeId(message.NodeId), message.Incarnation);
}
