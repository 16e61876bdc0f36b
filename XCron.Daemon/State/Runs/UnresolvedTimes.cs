using System.Collections.Immutable;
using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The times of a daily or rarer task that have failed or were missed, and have not succeeded since. A task without a
/// ledger would forget them at its next success. <c>UnresolvedRules</c> says which times get here. Immutable.
/// </summary>
/// <remarks>
/// A time is stored as three small numbers: its distance from the time before it, how much later it was noticed, and
/// bits for its dismissal, its status and its work. That takes about nine bytes.
/// </remarks>
internal sealed class UnresolvedTimes
{
    /// <summary>More than the days of a month. The oldest time makes room for a further one.</summary>
    public const int MaxTimes = 32;

    private const int NumbersPerTime = 3;
    private const int DismissedBit = 1;
    private const int FailedBit = 2;
    private const int WorkShift = 2;

    private static readonly StrictParser<UnresolvedTimesMessage> Parser = new(UnresolvedTimesMessage.Parser);

    private UnresolvedTimes(ImmutableArray<UnresolvedTime> all) => All = all;

    /// <summary>Invariant: not empty, sorted by scheduled time, each time once.</summary>
    public ImmutableArray<UnresolvedTime> All { get; }

    /// <summary>When the latest time was noticed that nobody has dismissed. 0 if all are dismissed.</summary>
    public long LastNoticedMs => All.Max(static time => time.IsDismissed ? 0 : time.NoticedMs);

    /// <summary>Keeps the first entry of each scheduled time. Returns null for no times.</summary>
    public static UnresolvedTimes? Of(IEnumerable<UnresolvedTime> times)
    {
        var sorted = times.DistinctBy(static time => time.ScheduledMs).OrderBy(static time => time.ScheduledMs);
        ImmutableArray<UnresolvedTime> kept = [.. sorted.TakeLast(MaxTimes)];
        return kept.IsEmpty ? null : new(kept);
    }

    /// <exception cref="InvalidDataException">The bytes are invalid.</exception>
    public static UnresolvedTimes? Read(ReadOnlySpan<byte> encoded) => Of(Parser.Parse(encoded));

    /// <exception cref="InvalidDataException">The numbers are invalid.</exception>
    public static UnresolvedTimes? Of(UnresolvedTimesMessage message)
    {
        var numbers = message.Numbers;
        if (numbers.Count % NumbersPerTime != 0)
            throw new InvalidDataException($"The unresolved times of a task have {numbers.Count} numbers.");

        List<UnresolvedTime> times = [];
        var timeMs = 0L;
        for (var index = 0; index < numbers.Count; index += NumbersPerTime)
        {
            timeMs += numbers[index];
            var bits = numbers[index + 2];
            times.Add(new(timeMs, NoticedMs: timeMs + numbers[index + 1])
            {
                IsDismissed = (bits & DismissedBit) != 0,
                HasFailed = (bits & FailedBit) != 0,
                Work = WorkWords.Read(bits >> WorkShift),
            });
        }

        return Of(times);
    }

    public UnresolvedTimesMessage ToMessage()
    {
        var message = new UnresolvedTimesMessage();
        var timeMs = 0L;
        foreach (var time in All)
        {
            message.Numbers.Add(time.ScheduledMs - timeMs);
            message.Numbers.Add(time.NoticedMs - time.ScheduledMs);
            message.Numbers.Add(
                (time.IsDismissed ? DismissedBit : 0) | (time.HasFailed ? FailedBit : 0)
                | ((int)time.Work << WorkShift));
            timeMs = time.ScheduledMs;
        }

        return message;
    }

    public byte[] Encode() => ToMessage().ToByteArray();

    public UnresolvedTime? Find(long timeMs)
    {
        foreach (var time in All)
        {
            if (time.ScheduledMs == timeMs)
                return time;
        }

        return null;
    }

    public UnresolvedTimes? Without(Func<UnresolvedTime, bool> isRemoved) =>
        All.Any(isRemoved) ? Of(All.Where(time => !isRemoved(time))) : this;

    /// <summary>Marks all times from one scheduled time up to and including another.</summary>
    public UnresolvedTimes Dismiss(long firstMs, long lastMs) => new(
    [
        .. All.Select(time =>
            firstMs <= time.ScheduledMs && time.ScheduledMs <= lastMs ? time with { IsDismissed = true } : time),
    ]);
}

/// <param name="ScheduledMs">The time that has not succeeded.</param>
/// <param name="NoticedMs">When its run last failed, or when it was skipped. failed_retention counts from here.</param>
internal readonly record struct UnresolvedTime(long ScheduledMs, long NoticedMs)
{
    /// <summary>False if the time was missed.</summary>
    public bool HasFailed { get; init; }

    /// <summary>What the service may have done. The history may have forgotten the run.</summary>
    public Work Work { get; init; }

    /// <summary>
    /// A dismissed time stays listed. One row of the history can have several missed times, and cannot say which of
    /// them is dismissed.
    /// </summary>
    public bool IsDismissed { get; init; }

    public RunStatus Status => HasFailed ? RunStatus.Failed : RunStatus.Skipped;
}
