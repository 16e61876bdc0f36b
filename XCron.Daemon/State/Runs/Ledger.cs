using System.Collections.Immutable;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The due times that a watched task still owes. A task is watched if it has done_within, or follows the successes of a
/// watched task. <c>DebtRules</c> changes the ledger. Immutable. A time of 0 means none.
/// <para>
/// The state cannot compute due times, so commands bring them along. A due time is "registered" once a command has
/// added it as a debt. The ledger lists a limited number of debts. Beyond that, it only counts the oldest times
/// (<see cref="OlderCount"/>), or with in_order the newest (<see cref="LaterCount"/>).
/// </para>
/// </summary>
internal sealed record Ledger
{
    public const int MaxDebts = 1000;

    /// <summary>
    /// With in_order, how many waiting times are listed. The remaining room is for dismissals of future times.
    /// </summary>
    public const int MaxWaiting = 900;

    /// <summary>How much of the worker's last message each run in the history of a watched task keeps.</summary>
    public const int MaxMessageBytes = 256;

    private static readonly Comparer<Debt> ByTime =
        Comparer<Debt>.Create(static (one, other) => one.ScheduledMs.CompareTo(other.ScheduledMs));

    /// <summary>The task's done_within and only_latest. A follower has those of the first task in its chain.</summary>
    public required WatchSpec Spec { get; init; }

    /// <summary>
    /// Due times up to this time owe nothing: they came before the task was watched, or were settled together.
    /// </summary>
    public long FreeUntilMs { get; init; }

    /// <summary>Due times up to this one are dismissed. A later dismissal can take back future ones.</summary>
    public long DismissedUntilMs { get; init; }

    /// <summary>
    /// All due times before this time are registered already, for example during a pause. The value matters only while
    /// it is later than the task's next due time. Setting it back is always safe, because registering a time twice
    /// changes nothing.
    /// </summary>
    public long NextOwedMs { get; init; }

    /// <summary>When a debt last became outstanding or ended.</summary>
    public long ChangedMs { get; init; }

    /// <summary>
    /// If this is not 0, the first debt stands for this many times, which the ledger had no room to list.
    /// </summary>
    public long OlderCount { get; init; }

    /// <summary>The last of the times that <see cref="OlderCount"/> counts.</summary>
    public long OlderUntilMs { get; init; }

    /// <summary>With in_order: how many times after the listed debts are outstanding too.</summary>
    public long LaterCount { get; init; }

    /// <summary>After in_order was switched off, dismissed times up to this one are still not sent.</summary>
    public long SkipUntilMs { get; init; }

    /// <summary>
    /// Invariant: sorted by scheduled time, each time once. With only_latest, the ledger lists only the oldest debt,
    /// the newest, and the one with the earliest deadline. If a success pays only for the oldest debt, the newest debt
    /// remains.
    /// </summary>
    public ImmutableArray<Debt> Debts
    {
        get => Listed.Decode();
        init => Listed = Listed.With(value);
    }

    /// <summary>Holds <see cref="Debts"/>, which may still be encoded.</summary>
    public DebtList Listed { get; init; } = DebtList.Empty;

    /// <summary>The length of <see cref="Debts"/>, without decoding them.</summary>
    public int Count => Listed.Summary.Count;

    /// <summary>Whether one of <see cref="Debts"/> is dismissed, without decoding them.</summary>
    public bool ListsDismissals => Listed.Summary.DismissedCount != 0;

    /// <summary>No due time up to this one becomes a debt.</summary>
    public long SettledUntilMs => Math.Max(FreeUntilMs, DismissedUntilMs);

    public bool HasDebts => Count > Listed.Summary.DismissedCount;

    /// <summary>The outstanding debts that users see, oldest first.</summary>
    public IEnumerable<Debt> Outstanding =>
        Debts.Where(static debt => debt.State == DebtState.Outstanding).Take(Spec.OnlyLatest ? 1 : int.MaxValue);

    /// <summary>The number of outstanding times, and the oldest of them or 0.</summary>
    public (long Count, long OldestMs) CountOutstanding()
    {
        ref readonly var summary = ref Listed.Summary;
        var unlisted = OlderCount != 0 && summary.IsFirstOutstanding ? OlderCount - 1 : 0;
        return (TotalOf(summary.OutstandingCount + unlisted), summary.OldestOutstandingMs);
    }

    /// <summary>The number of times that have not succeeded, whether or not their deadline has passed.</summary>
    public long CountDebts() => TotalOf(Debts.Where(static debt => debt.State != DebtState.Dismissed).Sum(TimesOf));

    /// <summary>Whether the time is in the range of the older times, which are counted and not listed.</summary>
    public bool IsAmongOlder(long timeMs) =>
        OlderCount != 0 && Debts[0].ScheduledMs <= timeMs && timeMs <= OlderUntilMs;

    /// <summary>The entry of exactly this time, also if it is dismissed; otherwise null.</summary>
    public Debt? Find(long timeMs)
    {
        var index = Debts.BinarySearch(new Debt(timeMs, DeadlineMs: 0), ByTime);
        return index >= 0 ? Debts[index] : null;
    }

    /// <summary>Whether a due time that has no run yet is dismissed.</summary>
    public bool Dismisses(long timeMs)
    {
        if (timeMs > DismissedUntilMs && !ListsDismissals)
            return false;
        return Find(timeMs) is { } debt ? debt.State == DebtState.Dismissed : timeMs <= DismissedUntilMs;
    }

    /// <summary>An equal ledger that holds its debts only as bytes.</summary>
    public Ledger CopyEncoded() => this with { Listed = Listed.CopyEncoded(Spec.WithinMs) };

    /// <summary>
    /// Ends all debts up to a time. The older times are only counted, so they can end only together. Example: the first
    /// debt stands for Monday and Tuesday. Freeing the times up to Monday then ends no debt.
    /// </summary>
    public Ledger Free(long untilMs, long nowMs)
    {
        var keepsOlder = OlderUntilMs > untilMs;
        return this with
        {
            FreeUntilMs = Math.Max(FreeUntilMs, untilMs),
            Debts = keepsOlder ? Debts : Debts.RemoveAll(debt => debt.ScheduledMs <= untilMs),
            OlderCount = keepsOlder ? OlderCount : 0,
            OlderUntilMs = keepsOlder ? OlderUntilMs : 0,
            ChangedMs = nowMs,
        };
    }

    public bool Owes(long timeMs) => Find(timeMs) is { State: not DebtState.Dismissed };

    /// <summary>Whether this is the debt that stands for the older times.</summary>
    public bool StandsForOlderTimes(Debt debt) => OlderCount != 0 && debt.ScheduledMs == Debts[0].ScheduledMs;

    /// <summary>How many due times a debt stands for.</summary>
    public long TimesOf(Debt debt) => StandsForOlderTimes(debt) ? OlderCount : 1;

    /// <summary>Turns the number of times that the debts stand for into the number that users see.</summary>
    private long TotalOf(long count)
    {
        if (Spec.OnlyLatest)
            return Math.Min(count, 1);
        return count == 0 ? 0 : count + LaterCount;
    }
}

/// <summary>A due time that has not succeeded. From its deadline on, it is outstanding.</summary>
internal readonly record struct Debt(long ScheduledMs, long DeadlineMs)
{
    public DebtState State { get; init; }

    /// <summary>How its latest run has ended, or null. The history may have forgotten that run.</summary>
    public RunStatus? Status { get; init; }

    /// <summary>What the service may have done in all ended runs for this time.</summary>
    public Work Work { get; init; }
}

/// <summary>Whether a debt is before its deadline, past it, or dismissed. The numbers are stored.</summary>
internal enum DebtState
{
    InTime = 0,
    Outstanding = 1,

    /// <summary>
    /// The time owes nothing. The entry stays until the schedule has passed it, so that it is not registered again.
    /// </summary>
    Dismissed = 2,
}
