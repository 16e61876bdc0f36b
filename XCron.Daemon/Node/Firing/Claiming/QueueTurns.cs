using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// The limits of a named queue, for all its ready queues. Tasks are not claimed while they wait, so a paused queue
/// loses no runs. One session owns all tasks of a queue, so it knows all that wait. Only for the thread of the timing
/// loop.
/// </summary>
internal sealed class QueueTurns(string name, QueueLimiter limiter, TimeProvider time)
{
    /// <summary>While both kinds wait, retries get an eighth of the turns.</summary>
    private const int OthersPerRetry = 7;

    private int _turns;
    private int _retryTurns;

    // The turns of others for which the retries have not had theirs yet.
    private long _othersAhead;

    // The task whose claim is being timed.
    private (long Task, long Since)? _timed;

    public string Name => name;

    public int ReadyQueueCount { get; set; }

    public int Due { get; set; }

    /// <summary>Its tasks that are being claimed, and its attempts that have not ended.</summary>
    public int UnderWay => _turns + limiter.Open;

    public bool OwesRetries => _othersAhead >= OthersPerRetry;

    /// <summary>How many tasks the rate allows now.</summary>
    /// <param name="queue">The queue as it is now.</param>
    /// <param name="since">When this session became its owner.</param>
    /// <param name="waitMs">When there will be more.</param>
    public int Ready(TaskQueue queue, long since, out int waitMs) =>
        limiter.Ready(queue.Limits.MaxPerSecond, since, _turns, Due, out waitMs);

    /// <summary>How many slots max_concurrent has left.</summary>
    /// <param name="queue">The queue as it is now.</param>
    /// <param name="isHeldByGone">Whether callbacks of tasks that have left the queue still hold slots.</param>
    public int FreeSlots(TaskQueue queue, out bool isHeldByGone)
    {
        var running = queue.Running;
        var open = limiter.Open;
        isHeldByGone = open > running;
        return queue.Limits.MaxConcurrent is > 0 and var most
            ? (int)Math.Max(0, most - Math.Max(running, open) - _turns)
            : int.MaxValue;
    }

    /// <summary>How many turns the retries with a budget may have now.</summary>
    /// <param name="queue">The queue as it is now.</param>
    /// <param name="others">The ready queue of its other tasks, if there are any.</param>
    public int ShareOfRetries(TaskQueue queue, ReadyQueue? others)
    {
        // Retries save up only for as many turns as others can get at once.
        var slots = queue.Limits.MaxConcurrent;
        var perSecond = (long)queue.Limits.MaxPerSecond;
        _othersAhead = Math.Min(_othersAhead, OthersPerRetry + (slots > 0 ? slots : perSecond));
        var turns = others is { Due: > 0 } ? (int)(_othersAhead / OthersPerRetry) : int.MaxValue;
        if (slots == 0)
            return turns;

        var limit = limiter.RetrySlots.Limit(slots, hasFirstAttempts: others is not null);
        return (int)Math.Clamp(limit - queue.RunningRetries - _retryTurns, 0, turns);
    }

    public void BeginTurn(long id, ReadyKind kind)
    {
        _turns++;
        _retryTurns += kind.UsesBudget() ? 1 : 0;
        _othersAhead = kind.UsesBudget() ? Math.Max(0, _othersAhead - OthersPerRetry) : _othersAhead + 1;
        _timed ??= (id, time.GetTimestamp());
    }

    public void EndTurn(long id, ReadyKind kind)
    {
        _turns--;
        _retryTurns -= kind.UsesBudget() ? 1 : 0;
        if (_timed?.Task != id)
            return;
        limiter.ClaimTook(time.GetElapsedTime(_timed.Value.Since));
        _timed = null;
    }
}
