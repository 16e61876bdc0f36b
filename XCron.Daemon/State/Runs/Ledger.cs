using System.Collections.Immutable;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The due times that a watched task still owes. A task is watched if it has done_within, or follows the successes of a
/// watched task. Immutable.
/// </summary>
internal sealed record Ledger
{
    public const int MaxDebts = 1000;

    /// <summary>With in_order, so many waiting times are listed. The other places are for dismissals ahead.</summary>
    public const int MaxWaiting = 900;

    /// <summary>How much of its last message each remembered run keeps.</summary>
    public const int MaxMessageBytes = 256;

    private static readonly Comparer<Debt> ByTime =
        Comparer<Debt>.Create(static (one, other) => one.ScheduledMs.CompareTo(other.ScheduledMs));

    /// <summary>The task's own, or those of the first task in its chain.</summary>
    public required WatchTerms Terms { get; init; }

    /// <summary>Due times up to this one owe nothing: they came before the option, or were settled together.</summary>
    public long FreeUntilMs { get; init; }

    /// <summary>Due times up to this one are dismissed. A later dismissal can take back future ones.</summary>
    public long DismissedUntilMs { get; init; }

    /// <summary>
    /// All due times before this one are named. It matters only while it is later than the task's next due time.
    /// Setting it back is always safe.
    /// </summary>
    public long NextOwedMs { get; init; }

    /// <summary>When a debt last became outstanding or ended.</summary>
    public long ChangedMs { get; init; }

    /// <summary>If this is not 0, the first debt stands for so many times, for which there was no room.</summary>
    public long OlderCount { get; init; }

    /// <summary>The last of these older times.</summary>
    public long OlderUntilMs { get; init; }

    /// <summary>With in_order, the oldest times are listed, and so many later ones are outstanding too.</summary>
    public long LaterCount { get; init; }

    /// <summary>After in_order was switched off, dismissed times up to this one are still not sent.</summary>
    public long SkipUntilMs { get; init; }

    /// <summary>
    /// Invariant: sorted by scheduled time, each time once. With only_latest, these are the oldest and the newest,
    /// which takes over if a success pays only for the oldest.
    /// </summary>
    public ImmutableArray<Debt> Debts { get; init; } = [];

    /// <summary>No due time up to this one becomes a debt.</summary>
    public long SettledUntilMs => Math.Max(FreeUntilMs, DismissedUntilMs);

    public bool HasDebts => Debts.Any(static debt => debt.State != DebtState.Dismissed);

    /// <summary>The outstanding debts that users see, oldest first.</summary>
    public IEnumerable<Debt> Outstanding =>
        Debts.Where(static debt => debt.State == DebtState.Outstanding).Take(Terms.OnlyLatest ? 1 : int.MaxValue);

    /// <summary>The number of outstanding times, and the oldest of them or 0.</summary>
    public (long Count, long OldestMs) CountOutstanding()
    {
        var count = 0L;
        var oldestMs = 0L;
        foreach (var debt in Debts)
        {
            if (debt.State == DebtState.Outstanding)
            {
                if (count == 0)
                    oldestMs = debt.ScheduledMs;
                count += TimesOf(debt);
            }
        }

        return (Terms.OnlyLatest ? Math.Min(count, 1) : count == 0 ? 0 : count + LaterCount, oldestMs);
    }

    /// <summary>The number of times that have not succeeded, whether or not their deadline has passed.</summary>
    public long CountDebts()
    {
        var count = Debts.Where(static debt => debt.State != DebtState.Dismissed).Sum(TimesOf);
        return Terms.OnlyLatest ? Math.Min(count, 1) : count == 0 ? 0 : count + LaterCount;
    }

    /// <summary>Whether the time is within those that are only counted.</summary>
    public bool IsAmongOlder(long timeMs) =>
        OlderCount != 0 && Debts[0].ScheduledMs <= timeMs && timeMs <= OlderUntilMs;

    /// <summary>The entry of exactly this time, also if it is dismissed; otherwise null.</summary>
    public Debt? Find(long timeMs) => Debts.BinarySearch(new(timeMs, 0), ByTime) is >= 0 and var at ? Debts[at] : null;

    /// <summary>Whether a due time that has no run yet is dismissed.</summary>
    public bool Dismisses(long timeMs) =>
        Find(timeMs) is { } debt ? debt.State == DebtState.Dismissed : timeMs <= DismissedUntilMs;

    /// <summary>Ends all debts up to a time. The older times are only counted, so they end all or not at all.</summary>
    public Ledger Free(long untilMs, long nowMs) => this with
    {
        FreeUntilMs = Math.Max(FreeUntilMs, untilMs),
        Debts = OlderUntilMs > untilMs ? Debts : Debts.RemoveAll(debt => debt.ScheduledMs <= untilMs),
        OlderCount = OlderUntilMs > untilMs ? OlderCount : 0,
        OlderUntilMs = OlderUntilMs > untilMs ? OlderUntilMs : 0,
        ChangedMs = nowMs,
    };

    public bool Owes(long timeMs) => Find(timeMs) is { State: not DebtState.Dismissed };

    public bool IsOlder(Debt debt) => OlderCount != 0 && debt.ScheduledMs == Debts[0].ScheduledMs;

    /// <summary>How many due times a debt stands for.</summary>
    public long TimesOf(Debt debt) => IsOlder(debt) ? OlderCount : 1;
}

/// <summary>A due time that has not succeeded.</summary>
/// <param name="ScheduledMs">The due time.</param>
/// <param name="DeadlineMs">From when it is outstanding.</param>
internal readonly record struct Debt(long ScheduledMs, long DeadlineMs)
{
    public DebtState State { get; init; }

    /// <summary>How its latest run has ended, or null. The history may have forgotten that run.</summary>
    public RunStatus? Status { get; init; }

    /// <summary>Of all its runs that have ended.</summary>
    public Work Work { get; init; }
}

/// <summary>The numbers are stored.</summary>
internal enum DebtState
{
    InTime = 0,
    Outstanding = 1,

    /// <summary>It owes nothing. It is kept until the schedule has passed it, so that it is not named again.</summary>
    Dismissed = 2,
}
