using System.Collections;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The open runs of a task, with the searches that rules and owners need. A new or changed run is put at the front, so
/// searches for the oldest run begin at the end. A task has several runs if its runs may overlap, if a manual run joins
/// a run that waits for its retry, or if it is a follower with waiting runs. Immutable. The default value is empty.
/// </summary>
internal readonly struct OpenRuns : IReadOnlyList<OpenRun>, IEquatable<OpenRuns>
{
    /// <summary>
    /// The limit for a task that is no follower and has no in_order. Further due times wait until one of them ends.
    /// </summary>
    public const int MaxCount = 16;

    /// <summary>
    /// The limit for a task with in_order that is no follower. If 16 runs wait for Monday, Monday still needs room for
    /// its own run.
    /// </summary>
    public const int MaxInOrder = MaxCount + 1;

    /// <summary>How many of a follower's runs can wait for their first attempt, while it is paused or busy.</summary>
    public const int MaxWaiting = 16;

    /// <summary>The limit for a follower without in_order: the usual runs, and the waiting ones in addition.</summary>
    public const int MaxOfFollower = MaxCount + MaxWaiting;

    /// <summary>
    /// The limit for a follower with in_order. As in <see cref="MaxInOrder"/>, its oldest time gets room.
    /// </summary>
    public const int MaxOfFollowerInOrder = MaxOfFollower + 1;

    /// <summary>
    /// No task has more runs than this: the highest limit above, and one run of a backfill. Snapshots and backups are
    /// checked against it.
    /// </summary>
    public const int MaxWithBackfill = MaxOfFollowerInOrder + 1;

    // Invariant: all sequences are different.
    private readonly OpenRun[]? _runs;

    private OpenRuns(OpenRun[] runs) => _runs = runs;

    public OpenRun? First => IsEmpty ? null : All[0];

    /// <summary>All but <see cref="First"/>.</summary>
    public ReadOnlySpan<OpenRun> Others => IsEmpty ? [] : All.AsSpan(1);

    public int Count => _runs?.Length ?? 0;

    public bool IsEmpty => Count == 0;

    /// <summary>
    /// Whether all runs wait for their turn. Like the next two properties, it is false without any run.
    /// </summary>
    public bool AreWaiting => AreAll(static run => run.IsWaiting);

    public bool AreHeldByPause => AreAll(static run => run.IsHeldBy(isPaused: true));

    public bool HaveAllOwnBodies => AreAll(static run => run.HasOwnBody);

    public bool MayBeWoken => Array.Exists(All, static run => run.MayBeWoken);

    public bool HasOwnBody => Array.Exists(All, static run => run.HasOwnBody);

    /// <summary>Whether a run had failed, and is open for more attempts.</summary>
    public bool HasFailure
    {
        get
        {
            foreach (var run in All)
            {
                if (run.Flags.HasFlag(RunFlags.HadFailed))
                    return true;
            }

            return false;
        }
    }

    public OpenRun? OfBackfill => Array.Find(All, static run => run.IsOfBackfill);

    /// <summary>The run of a backfill, if it is the only one and has no attempt under way. Otherwise null.</summary>
    public OpenRun? IdleBackfill => All is [{ IsOfBackfill: true, IsUnderWay: false } run] ? run : null;

    private OpenRun[] All => _runs ?? [];

    public OpenRun this[int index] => All[index];

    public static OpenRuns Of(ReadOnlySpan<OpenRun> runs) => new(runs.ToArray());

    public OpenRuns Map(Converter<OpenRun, OpenRun> change) => IsEmpty ? this : new(Array.ConvertAll(All, change));

    public OpenRun? FindAt(long scheduledMs)
    {
        foreach (var run in All)
        {
            if (run.ScheduledMs == scheduledMs)
                return run;
        }

        return null;
    }

    public OpenRun? Find(long sequence)
    {
        foreach (var run in All)
        {
            if (run.Sequence == sequence)
                return run;
        }

        return null;
    }

    /// <summary>The oldest run that has not begun and may begin, or null. A pause holds all but manual runs.</summary>
    public OpenRun? FindNotBegun(bool isPaused = false)
    {
        for (var index = Count - 1; index >= 0; index--)
        {
            if (All[index].State == RunState.NotBegun && !All[index].IsHeldBy(isPaused))
                return All[index];
        }

        return null;
    }

    /// <summary>Like <see cref="FindNotBegun"/>, but skips a run that <see cref="WaitsForSameTime"/>.</summary>
    public OpenRun? FindNextToBegin(bool isPaused)
    {
        for (var index = Count - 1; index >= 0; index--)
        {
            if (All[index] is { State: RunState.NotBegun } run && !run.IsHeldBy(isPaused) && !WaitsForSameTime(run))
                return run;
        }

        return null;
    }

    /// <summary>
    /// Whether a run must wait for an earlier run of the same time. A follower that also runs after failures gets two
    /// runs for Monday if its predecessor fails, is retried by hand, and fails again. The run with the highest number
    /// says whether Monday is done, so it must end last. The owner keeps this order, and the applier does not check it.
    /// </summary>
    public bool WaitsForSameTime(OpenRun run)
    {
        if (run is not { State: RunState.NotBegun, IsByHand: false })
            return false;

        foreach (var other in All)
        {
            if (other.ScheduledMs == run.ScheduledMs && other.Sequence < run.Sequence)
                return true;
        }

        return false;
    }

    /// <summary>The run whose retry has been due for the longest time, or null.</summary>
    public OpenRun? FindDueRetry(long nowMs, bool isPaused)
    {
        OpenRun? first = null;
        foreach (var run in All)
        {
            var isDue = run.State == RunState.AwaitingRetry && run.RetryAtMs <= nowMs && !run.IsHeldBy(isPaused);
            if (isDue && (first is null || run.RetryAtMs < first.RetryAtMs))
                first = run;
        }

        return first;
    }

    /// <summary>The oldest run that has not begun and that a predecessor has opened, or null.</summary>
    public OpenRun? FindWaitingOfChain() =>
        Array.FindLast(All, static run => run is { State: RunState.NotBegun, IsByHand: false });

    /// <summary>A run that <see cref="OpenRun.MayBeAtWork"/>, or null.</summary>
    public OpenRun? FindAtWork() => Array.Find(All, static run => run.MayBeAtWork);

    /// <summary>A run of which an attempt has failed, or null.</summary>
    public OpenRun? FindFailing() => Array.Find(All, static run => run.IsFailing);

    public int CountNotBegun() => All.Count(static run => run.State == RunState.NotBegun);

    /// <summary>The run whose worker must report first, or null if no worker has one.</summary>
    /// <param name="outageEndMs">See <see cref="LongJob.ExpiryMs"/>.</param>
    /// <param name="alsoHeld">Whether <see cref="OpenRun.IsHeldInDoubt"/> counts.</param>
    public OpenRun? FindFirstToExpire(long outageEndMs, bool alsoHeld = false)
    {
        OpenRun? first = null;
        foreach (var run in All)
        {
            var counts = run.CanExpire || (alsoHeld && run.IsHeldInDoubt);
            if (counts && (first is null || run.Job!.ExpiryMs(outageEndMs) < first.Job!.ExpiryMs(outageEndMs)))
                first = run;
        }

        return first;
    }

    /// <summary>How many runs are <see cref="OpenRun.IsUnderWay"/>.</summary>
    public int CountUnderWay()
    {
        var count = 0;
        foreach (var run in All)
            count += run.IsUnderWay ? 1 : 0;
        return count;
    }

    /// <summary>How many slots the runs hold in the queue of their task. The parameter is that queue's name.</summary>
    public int CountSlots(string queue)
    {
        var count = 0;
        foreach (var run in All)
            count += run.HoldsSlot(queue) ? 1 : 0;
        return count;
    }

    /// <summary>
    /// Whether an attempt belongs to another session or was requeued, so that the owner may have to take it over.
    /// </summary>
    public bool HasAttemptToTakeOver(OwnerSession owner)
    {
        foreach (var run in All)
        {
            var isForeign = run.State switch
            {
                RunState.Claimed => run.ClaimedBy != owner,
                RunState.Requeued => !run.IsHeld,
                RunState.NotBegun or RunState.AwaitingRetry or RunState.Accepted or RunState.Stopping => false,
            };
            if (isForeign)
                return true;
        }

        return false;
    }

    /// <summary>Whether this session has an attempt of any run.</summary>
    public bool HasClaimOf(OwnerSession session)
    {
        foreach (var run in All)
        {
            if (run.ClaimedBy == session)
                return true;
        }

        return false;
    }

    /// <summary>When the first retry is due, or 0.</summary>
    public long FirstRetryMs(bool isPaused = false)
    {
        var firstMs = 0L;
        foreach (var run in All)
        {
            var mayGo = run.RetryAtMs != 0 && !run.IsHeldBy(isPaused) && !WaitsForSameTime(run);
            if (mayGo && (firstMs == 0 || run.RetryAtMs < firstMs))
                firstMs = run.RetryAtMs;
        }

        return firstMs;
    }

    /// <summary>Returns the runs with this run at the front. It replaces the run that has the same sequence.</summary>
    public OpenRuns With(OpenRun run) => new([run, .. Without(run.Sequence).All]);

    public OpenRuns Without(long sequence)
    {
        if (Find(sequence) is not { } run)
            return this;
        return Count == 1 ? default : new OpenRuns(AllBut(run));
    }

    public ReadOnlySpan<OpenRun>.Enumerator GetEnumerator() => new ReadOnlySpan<OpenRun>(All).GetEnumerator();

    IEnumerator<OpenRun> IEnumerable<OpenRun>.GetEnumerator() => All.AsEnumerable().GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => All.GetEnumerator();

    public bool Equals(OpenRuns other) => All.AsSpan().SequenceEqual(other.All);

    public override bool Equals(object? obj) => obj is OpenRuns other && Equals(other);

    public override int GetHashCode() => First?.GetHashCode() ?? 0;

    private bool AreAll(Predicate<OpenRun> condition) => !IsEmpty && Array.TrueForAll(All, condition);

    private OpenRun[] AllBut(OpenRun removed) => Array.FindAll(All, run => run.Sequence != removed.Sequence);
}
