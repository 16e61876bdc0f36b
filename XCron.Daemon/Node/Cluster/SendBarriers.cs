using XCron.Daemon.State;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Delays the response to the delete of a task, or to the pause of a queue, until none of its attempts can start any
/// more. Another process that claimed an attempt may not have applied the command yet. Its next renewal after that
/// shows that it has. A process that is cut off cannot renew, but it loses its right to send after a while. There is no
/// need to wait for this process, because it checks its own state right before it sends. Thread-safe.
/// </summary>
internal sealed class SendBarriers(ITaskReader tasks, OwnerSession self, TimeProvider time) : IStateObserver
{
    private readonly Lock _gate = new();
    private readonly List<SendBarrier> _waiting = [];

    /// <summary>
    /// Waits until every other process that may have such attempts has applied the deletes and pauses that this process
    /// has applied, or has lost its right to send. That right lasts for half of a session's
    /// <see cref="LiveSession.RenewalTimeout"/>. This method waits for at most 5/8 of it, because clocks do not run
    /// equally fast.
    /// </summary>
    /// <param name="cancellationToken">Abandons the wait.</param>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        var barrier = new SendBarrier([.. tasks.Ownership.Live.Where(HasNotConfirmed)]);
        if (barrier.Sessions.Length == 0)
            return;

        lock (_gate)
            _waiting.Add(barrier);
        CheckWaiting();
        await using var late = time.CreateTimer(
            static state => ((SendBarrier)state!).Known.TrySetResult(),
            barrier, barrier.Sessions.Max(static session => session.RenewalTimeout) * 5 / 8, Timeout.InfiniteTimeSpan);
        await using var abandoned = cancellationToken.UnsafeRegister(
            static (state, token) => ((SendBarrier)state!).Known.TrySetCanceled(token), barrier);
        try
        {
            await barrier.Known.Task;
        }
        finally
        {
            lock (_gate)
                _waiting.Remove(barrier);
        }
    }

    public void SessionRenewed(LiveSession session) => CheckWaiting();

    public void OwnersChanged() => CheckWaiting();

    public void StateReplaced() => CheckWaiting();

    /// <summary>BarrierIndex is the log index of the latest command that stops its attempts.</summary>
    private bool HasNotConfirmed(LiveSession session) =>
        session.Session != self && session.LastRenewal.Applied < session.BarrierIndex;

    private void CheckWaiting()
    {
        var owners = tasks.Ownership;
        lock (_gate)
        {
            foreach (var barrier in _waiting)
            {
                if (Array.TrueForAll(barrier.Sessions, session => KnowsOf(owners, session)))
                    barrier.Known.TrySetResult();
            }
        }
    }

    /// <summary>Whether the session has ended, or has applied the command that stops its attempts.</summary>
    private static bool KnowsOf(Ownership owners, LiveSession awaited) =>
        owners.Find(awaited.Session.Node) is not { } live || live.Session != awaited.Session
        || live.LastRenewal.Applied >= awaited.BarrierIndex;

    private sealed record SendBarrier(LiveSession[] Sessions)
    {
        public TaskCompletionSource Known { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
