using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// Says how many tasks of a named queue may be claimed now, by its rate and its max_concurrent, and divides these turns
/// between retries and other runs. Tasks are not claimed while they wait, so a paused queue loses no runs. One session
/// owns all tasks of a queue, so it knows all that wait. Only for the thread of the timing loop.
/// </summary>
internal sealed class QueueTurns(string name, QueueLimiter limiter, TimeProvider time)
{
    /// <summary>While both kinds wait, retries get an eighth of the turns.</summary>
    private const int OthersPerRetry = 7;

    // The tasks that are being claimed, and how many of them are retries.
    private int _turns;
    private int _retryTurns;

    // Each turn of another run adds one, and each turn of a retry takes seven away.
    private long _othersAhead;

    // The task whose claim is being timed. The limiter learns from it how slow the disk is.
    private (long Task, long Since)? _timed;

    public string Name => name;

    public int ReadyQueueCount { get; set; }

    /// <summary>The due tasks in all ready queues of this queue.</summary>
    public int Due { get; set; }

    /// <summary>Its tasks that are being claimed, and its attempts that have not ended.</summary>
    public int UnderWay => _turns + limiter.Open;

    /// <summary>Whether other runs have had so many turns that a retry is next.</summary>
    public bool OwesRetries => _othersAhead >= OthersPerRetry;

    /// <summary>How many tasks max_per_second allows now. The wait is the time until it allows more.</summary>
    /// <remarks><paramref name="ownedSince"/> is when this session became the owner of the queue.</remarks>
    public int AllowedByRate(TaskQueue queue, long ownedSince, out int waitMs) =>
        limiter.Ready(queue.Limits.MaxPerSecond, ownedSince, _turns, Due, out waitMs);

    /// <summary>
    /// How many slots max_concurrent has left, or int.MaxValue if there is no limit. Tasks that have left the queue can
    /// still hold slots, until their requests end.
    /// </summary>
    public int FreeSlots(TaskQueue queue, out bool areHeldByFormerTasks)
    {
        var running = queue.Running;
        var open = limiter.Open;

        // The log counts the attempts of the tasks that are in the queue now. The limiter counts those that this
        // session claimed in it, even if their tasks have been moved or deleted since.
        areHeldByFormerTasks = open > running;
        var slots = queue.Limits.MaxConcurrent;
        return slots > 0 ? (int)Math.Max(0, slots - Math.Max(running, open) - _turns) : int.MaxValue;
    }

    /// <summary>
    /// How many turns the retries may have now. After 21 turns of other runs, they get 3. If no other run is due, only
    /// <see cref="RetrySlots"/> limits them. <paramref name="others"/> is the ready queue of the other runs. It
    /// also exists while they are only about to be due.
    /// </summary>
    public int ShareOfRetries(TaskQueue queue, ReadyQueue? others)
    {
        // Cap the lead of the others. Otherwise, a long time without retries would let retries take all turns later.
        // The cap is what one retry costs, plus what the queue can start at once: its slots, or one second of its rate.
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
        var isRetry = kind.UsesBudget();
        if (isRetry)
        {
            _retryTurns++;
            _othersAhead = Math.Max(0, _othersAhead - OthersPerRetry);
        }
        else
        {
            _othersAhead++;
        }

        _timed ??= (id, time.GetTimestamp());
    }

    public void EndTurn(long id, ReadyKind kind)
    {
        _turns--;
        var isRetry = kind.UsesBudget();
        if (isRetry)
            _retryTurns--;
        if (_timed?.Task != id)
            return;
        limiter.ClaimTook(time.GetElapsedTime(_timed.Value.Since));
        _timed = null;
    }
}
