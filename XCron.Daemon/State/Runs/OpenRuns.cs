namespace XCron.Daemon.State.Runs;

/// <summary>
/// The open runs of a task, at least one. The last claimed run comes first. There can be several if runs may overlap,
/// or if there is a manual run while others are waiting for their retries. Immutable.
/// </summary>
internal sealed class OpenRuns : IEquatable<OpenRuns>
{
    /// <summary>The highest number of open runs of a task. Further due times wait until one of them ends.</summary>
    public const int Most = 16;

    /// <summary>How many runs of a follower can wait while it is paused or busy.</summary>
    public const int MaxWaiting = 16;

    /// <summary>A follower has room for its waiting runs in addition.</summary>
    public const int MostOfFollower = Most + MaxWaiting;

    // Invariant: never empty, and all sequences are different.
    private readonly OpenRun[] _runs;

    private OpenRuns(OpenRun[] runs) => _runs = runs;

    public OpenRun First => _runs[0];

    public int Count => _runs.Length;

    /// <summary>Whether all of them are waiting for their turn.</summary>
    public bool AreWaiting => Array.TrueForAll(_runs, static run => run.IsWaiting);

    public bool AreHeldByPause => Array.TrueForAll(_runs, static run => run.IsHeldBy(isPaused: true));

    public bool HaveAllOwnBodies => Array.TrueForAll(_runs, static run => run.HasOwnBody);

    public bool HasOwnBody => Array.Exists(_runs, static run => run.HasOwnBody);

    public bool HasFailure => Array.Exists(_runs, static run => run.Marks.HasFlag(RunMarks.HadFailed));

    public ReadOnlySpan<OpenRun> AsSpan() => _runs;

    public OpenRuns Map(Converter<OpenRun, OpenRun> change) => new(Array.ConvertAll(_runs, change));

    public OpenRun? FindAt(long scheduledMs) => Array.Find(_runs, run => run.ScheduledMs == scheduledMs);

    public static OpenRuns? Of(ReadOnlySpan<OpenRun> runs) => runs.IsEmpty ? null : new OpenRuns(runs.ToArray());

    public OpenRun? Find(long sequence)
    {
        foreach (var run in _runs)
        {
            if (run.Sequence == sequence)
                return run;
        }

        return null;
    }

    /// <summary>The oldest run that has not begun and may begin, or null. A pause holds all but manual runs.</summary>
    public OpenRun? FindNotBegun(bool isPaused = false) =>
        Array.FindLast(_runs, run => run.State == RunState.NotBegun && !run.IsHeldBy(isPaused));

    /// <summary>The oldest run that has not begun and that a predecessor has opened, or null.</summary>
    public OpenRun? FindWaitingOfChain() =>
        Array.FindLast(_runs, static run => run is { State: RunState.NotBegun, IsByHand: false });

    /// <summary>A run that <see cref="OpenRun.MayBeAtWork"/>, or null.</summary>
    public OpenRun? FindAtWork() => Array.Find(_runs, static run => run.MayBeAtWork);

    public int CountNotBegun() => _runs.Count(static run => run.State == RunState.NotBegun);

    /// <summary>The run whose worker must report first, or null if no worker has one.</summary>
    /// <param name="outageEndMs">See <see cref="LongJob.ExpiryMs"/>.</param>
    public OpenRun? FindFirstToExpire(long outageEndMs)
    {
        OpenRun? first = null;
        foreach (var run in _runs)
        {
            if (run.CanExpire && !(first?.Job!.ExpiryMs(outageEndMs) <= run.Job!.ExpiryMs(outageEndMs)))
                first = run;
        }

        return first;
    }

    /// <summary>How many runs are <see cref="OpenRun.IsUnderWay"/>.</summary>
    public int CountUnderWay()
    {
        var count = 0;
        foreach (var run in _runs)
            count += run.IsUnderWay ? 1 : 0;
        return count;
    }

    /// <summary>How many slots the runs hold in the queue of their task, which has this name.</summary>
    public int CountSlots(string queue)
    {
        var count = 0;
        foreach (var run in _runs)
            count += run.HoldsSlot(queue) ? 1 : 0;
        return count;
    }

    /// <summary>Whether the owner of the task may have to take over an attempt that it does not have.</summary>
    public bool HasForeign(OwnerSession owner)
    {
        foreach (var run in _runs)
        {
            var isForeign = run.State switch
            {
                RunState.Claimed => run.ClaimedBy != owner,
                RunState.GivenBack => !run.IsHeld,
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
        foreach (var run in _runs)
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
        foreach (var run in _runs)
        {
            if (run.RetryAtMs != 0 && !run.IsHeldBy(isPaused) && (firstMs == 0 || run.RetryAtMs < firstMs))
                firstMs = run.RetryAtMs;
        }

        return firstMs;
    }

    /// <summary>Returns the runs with this one in first place. It replaces its previous version.</summary>
    public static OpenRuns With(OpenRuns? before, OpenRun run)
    {
        var others = Without(before, run.Sequence);
        return new OpenRuns(others is null ? [run] : [run, .. others._runs]);
    }

    public static OpenRuns? Without(OpenRuns? before, long sequence)
    {
        if (before?.Find(sequence) is null)
            return before;
        return before.Count == 1 ? null : new OpenRuns(Array.FindAll(before._runs, run => run.Sequence != sequence));
    }

    public bool Equals(OpenRuns? other) => other is not null && _runs.AsSpan().SequenceEqual(other._runs);

    public override bool Equals(object? obj) => Equals(obj as OpenRuns);

    public override int GetHashCode() => _runs[0].GetHashCode();
}
