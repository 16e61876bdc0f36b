using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Node.Firing.Claiming;

/// <summary>
/// The limits of a named queue, for all its lines. Tasks are not claimed while they wait, so a paused queue loses no
/// runs. One session owns all tasks of a queue, so it knows all that wait. Only for the thread of the timing loop.
/// </summary>
internal sealed class QueueTurns(string name, QueuePace pace, TimeProvider time)
{
    private int _turns;

    // The task whose claim is being timed.
    private (long Task, long Since)? _timed;

    public string Name => name;

    public int Lines { get; set; }

    public int Due { get; set; }

    /// <summary>Its tasks that are being claimed, and its attempts that have not ended.</summary>
    public int UnderWay => _turns + pace.Open;

    /// <summary>How many tasks the rate allows now.</summary>
    /// <param name="queue">The queue as it is now.</param>
    /// <param name="since">When this session became its owner.</param>
    /// <param name="waitMs">When there will be more.</param>
    public int Ready(TaskQueue queue, long since, out int waitMs) =>
        pace.Ready(queue.Limits.MaxPerSecond, since, _turns, Due, out waitMs);

    /// <summary>How many places max_concurrent has left.</summary>
    /// <param name="queue">The queue as it is now.</param>
    /// <param name="isHeldByGone">Whether callbacks of tasks that have left the queue still hold places.</param>
    public int Places(TaskQueue queue, out bool isHeldByGone)
    {
        var (running, open) = (queue.Running, pace.Open);
        isHeldByGone = open > running;
        return queue.Limits.MaxConcurrent is > 0 and var most
            ? (int)Math.Max(0, most - Math.Max(running, open) - _turns)
            : int.MaxValue;
    }

    public void BeginTurn(long id)
    {
        _turns++;
        _timed ??= (id, time.GetTimestamp());
    }

    public void EndTurn(long id)
    {
        _turns--;
        if (_timed?.Task != id)
            return;
        pace.ClaimTook(time.GetElapsedTime(_timed.Value.Since));
        _timed = null;
    }
}
