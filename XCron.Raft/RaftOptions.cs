namespace XCron.Raft;

/// <summary>
/// Timeouts and limits of a node. All durations are at least 1 ms. Setting a value that is out of range throws
/// ArgumentOutOfRangeException. If two values contradict each other, <see cref="RaftNode.StartAsync"/> throws
/// ArgumentException. Immutable.
/// </summary>
public sealed class RaftOptions
{
    internal const int LargestEntryBytes = 8 << 20;

    /// <summary>
    /// How long a leader must be silent before a follower starts an election. Each wait is random, between one and two
    /// times this value. Must be longer than <see cref="HeartbeatInterval"/>, and should be at least ten times as long,
    /// so that normal delays do not cause elections (Raft §5.6). The default is 1 s, which is longer than a garbage
    /// collection or a slow fsync. If the leader's machine is gone, it is replaced after one to two of these timeouts.
    /// If only its process has ended, this is faster, because the machine refuses connections. Use the same value on
    /// every node.
    /// </summary>
    public TimeSpan ElectionTimeout
    {
        get;
        init => field = AtLeastOneMs(value);
    } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The time between two heartbeats of the leader. Must be shorter than <see cref="ElectionTimeout"/>. The default
    /// is 100 ms, so that a few lost heartbeats do not cause an election. Use the same value on every node.
    /// </summary>
    public TimeSpan HeartbeatInterval
    {
        get;
        init => field = AtLeastOneMs(value);
    } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long a proposal, a read or a change of members can take. After that, a proposal or change ends with an
    /// unknown outcome (<see cref="ProposeOutcome.Unknown"/>), and a read returns false. The default is 3 s, which is
    /// longer than an election takes.
    /// </summary>
    public TimeSpan RequestTimeout
    {
        get;
        init => field = AtLeastOneMs(value);
    } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How many proposals can wait for the loop. Further ones are rejected as overloaded. At least 1. The default is
    /// 65,536, which the loop appends in about 0.1 s.
    /// </summary>
    public int MaxWaitingProposals
    {
        get;
        init => field = Positive(value);
    } = 65_536;

    /// <summary>
    /// How many bytes of entries can wait on the leader until they are committed, on its own disk and applied. Further
    /// proposals are rejected as overloaded. Each entry counts as its payload plus 128 bytes. A follower accepts no
    /// more entries while its state machine still has to apply this many bytes. So a node needs at most about twice
    /// this value in memory, plus its cache. At least 1. If nothing is waiting, one proposal is always accepted. The
    /// default is 64 MiB.
    /// </summary>
    public long MaxUncommittedBytes
    {
        get;
        init => field = Positive(value);
    } = 64L << 20;

    /// <summary>
    /// The size of the largest command, in bytes. At most 8 MiB, which is half the size of the largest message between
    /// nodes. The default is 4 MiB. Use the same value on every node.
    /// </summary>
    public int MaxEntryBytes
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, LargestEntryBytes);
            field = Positive(value);
        }
    } = 4 << 20;

    /// <summary>
    /// The size of one log file, in bytes. Files have their full length from the beginning. A batch that is larger gets
    /// its own file. The default is 16 MiB: about one new file per second under full load, and little wasted space on
    /// an idle node.
    /// </summary>
    public long SegmentBytes
    {
        get;
        init => field = Positive(value);
    } = 16L << 20;

    /// <summary>
    /// How many bytes of commands are applied between two snapshots. At least 1. This limits the time of a restart, and
    /// the size of the log on disk to about twice this value. The default is 64 MiB, which a restart reads in one or
    /// two seconds.
    /// </summary>
    public long SnapshotLogBytes
    {
        get;
        init => field = Positive(value);
    } = 64L << 20;

    /// <summary>
    /// While a peer loads a snapshot, the log after that snapshot is kept, because the peer needs it next. This is the
    /// size of the log, in bytes, at which it is cut anyway. The peer then starts again with a newer snapshot.
    /// Otherwise, a peer that never succeeds could fill this disk. The default is 1 GiB.
    /// </summary>
    public long MaxPinnedLogBytes
    {
        get;
        init => field = Positive(value);
    } = 1L << 30;

    /// <summary>
    /// How many bytes of applied entries are kept in memory for peers that are a little behind. Older entries are read
    /// from the log file, which is usually still in the page cache. The default is 512 KiB, because each garbage
    /// collection has to copy entries that live longer. With 32 MiB, "bench raft three" needs 350 MB instead of 120 MB,
    /// and all threads are stopped for 7 % of the time instead of 3 %.
    /// </summary>
    public long CachedLogBytes
    {
        get;
        init => field = Positive(value);
    } = 512L << 10;

    /// <summary>
    /// The time between two comparisons of an <see cref="IDigestStateMachine"/>. Each costs one entry in the log, and
    /// one digest on each node. The default is 10 s.
    /// </summary>
    public TimeSpan DigestInterval
    {
        get;
        init => field = AtLeastOneMs(value);
    } = TimeSpan.FromSeconds(10);

    /// <summary>The clock. Must be thread-safe. The default is the system's clock.</summary>
    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;

    /// <summary>
    /// The seed of the random waits before elections (Raft §5.2). It must be different on each node. The default is
    /// random.
    /// </summary>
    public int Seed { get; init; } = Guid.NewGuid().GetHashCode();

    /// <summary>How long a read or a change waits before it asks again. Only a simulation sets it.</summary>
    internal TimeSpan RetryDelay { get; init; } = TimeSpan.FromMilliseconds(20);

    /// <summary>Tells apart what two copies of a directory propose and append. Only a simulation sets it.</summary>
    internal int ProcessBits { get; init; } = Guid.NewGuid().GetHashCode();

    /// <summary>Checks rules that involve several options. Each option alone has already been checked.</summary>
    internal void ThrowIfContradictory()
    {
        if (HeartbeatInterval >= ElectionTimeout)
        {
            throw new ArgumentException(
                $"HeartbeatInterval is {HeartbeatInterval.TotalMilliseconds} ms; must be below ElectionTimeout "
                + $"({ElectionTimeout.TotalMilliseconds} ms).");
        }
    }

    private static TimeSpan AtLeastOneMs(TimeSpan value)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(value, TimeSpan.FromMilliseconds(1));
        return value;
    }

    private static int Positive(int value)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(value);
        return value;
    }

    private static long Positive(long value)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(value);
        return value;
    }
}
