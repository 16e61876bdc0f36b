using System.Net.Sockets;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Knows whether a process whose session has ended can still have open requests. A process that is only paused or cut
/// off starts no more callbacks, but its old ones continue until they time out. A process that has exited has none.
/// Queues with max_concurrent need to know the difference. Thread-safe.
/// </summary>
internal sealed class LostSenders(
    IRaftAccess raft, ITaskReader tasks, Liveness liveness, IPeerDialer dialer, PeerOptions options, TimeProvider time)
{
    private readonly long _start = time.GetTimestamp();

    // The silent members whose machines refuse connections. Replaced by the loop, read by the claims.
    private volatile NodeId[] _exited = [];

    /// <param name="lost">A session that has ended.</param>
    /// <param name="timeout">How long the request in question can take.</param>
    public bool MayStillCall(OwnerSession lost, TimeSpan timeout)
    {
        var heard = liveness.Find(lost.Node);
        var hasRestarted = heard is not null && heard.Session.Session != lost;
        if (_exited.Contains(lost.Node) || hasRestarted)
            return false;

        // Its last request began before its last renewal ran out, and ends at most one timeout later.
        var mayHaveSentFor = heard?.Session.RenewalTimeout ?? TimeSpan.Zero;
        return time.GetElapsedTime(heard?.Timestamp ?? _start) < mayHaveSentFor + timeout;
    }

    /// <summary>
    /// The latest time at which a session can have died during a call, by its own clock. long.MaxValue if that is not
    /// known.
    /// </summary>
    public long AliveUntilMs(OwnerSession lost) =>
        liveness.FindLastRenewed(lost)?.LastRenewal is { } last ? last.NowMs + last.HoldMs : long.MaxValue;

    public async Task RunAsync(CancellationToken stopping)
    {
        while (true)
        {
            var silent = raft.Membership.Members.Where(IsWorthAsking).ToArray();
            var refuses = await Task.WhenAll(silent.Select(member => RefusesAsync(member, stopping)));
            _exited = [.. silent.Where((_, index) => refuses[index]).Select(static member => member.Id)];
            await Task.Delay(options.OwnerTimeout / 4, time, stopping);
        }
    }

    /// <summary>Asking starts before the session ends, so that the answer is known by then.</summary>
    private bool IsWorthAsking(Member member) => member.Id != raft.Self
        && time.GetElapsedTime(liveness.Find(member.Id)?.Timestamp ?? _start) > options.OwnerTimeout / 2
        && tasks.Queues.All.Any(static queue => queue is { Limits.MaxConcurrent: > 0, Running: > 0 });

    private async Task<bool> RefusesAsync(Member member, CancellationToken stopping)
    {
        try
        {
            await dialer.IdentifyAsync(member.Address, stopping);
            return false;
        }
        catch (Exception failure) when (failure is PeerCallException or OperationCanceledException)
        {
            // Timeouts, resets and TLS errors prove nothing.
            return failure.GetBaseException() is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
        }
    }
}
