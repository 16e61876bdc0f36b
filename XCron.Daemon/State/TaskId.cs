using System.Globalization;

namespace XCron.Daemon.State;

/// <summary>The id of a task. It is positive and unique in the cluster, and rises roughly with time.</summary>
internal readonly record struct TaskId(long Value) : IComparable<TaskId>
{
    public int CompareTo(TaskId other) => Value.CompareTo(other.Value);

    /// <summary>
    /// Spreads the milliseconds, and keeps the ids of one millisecond together. GroupBy and ToLookup have 2^n - 1
    /// buckets, and the hash of a long would put a million ids of batches into a few thousand of them.
    /// </summary>
    public override int GetHashCode() =>
        unchecked((int)Value + ((int)(Value >> TaskIdSequence.CounterBits) * (int)0x9E3779B1));

    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}

/// <summary>
/// Numbers new tasks while the log is applied. An id is the create's time, 41 bits of milliseconds since 2020, followed
/// by 22 bits that count. Ids only rise, whatever clock the time came from.
/// </summary>
internal sealed record TaskIdSequence
{
    public const int CounterBits = 22;

    private const long MaxMs = (1L << 41) - 1;

    /// <summary>Ids count from this time, in Unix milliseconds. Only tests choose another, for short ids.</summary>
    public long SinceMs { get; init; } =
        new DateTimeOffset(2020, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    /// <summary>The last id given.</summary>
    public long Last { get; private set; }

    public TaskIdSequence After(long last) => this with { Last = last };

    public TaskId Next(long createTimeMs)
    {
        var firstIdOfTime = Math.Clamp(createTimeMs - SinceMs, 0, MaxMs) << CounterBits;
        Last = Math.Max(Last + 1, firstIdOfTime);
        return new TaskId(Last);
    }
}
