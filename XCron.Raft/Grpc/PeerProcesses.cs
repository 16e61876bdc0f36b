using System.Net.Sockets;
using Grpc.Core;

namespace XCron.Raft.Grpc;

/// <summary>
/// Detects that a peer's process has ended. The operating system then closes all its connections and refuses new ones,
/// or a new process of the same node responds. Timeouts, resets and failed handshakes do not prove this. Thread-safe.
/// </summary>
/// <param name="exited">Called at most once for each process.</param>
internal sealed class PeerProcesses(Action<NodeId> exited)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<NodeId, Process> _processes = [];
    private readonly HashSet<NodeId> _failed = [];

    /// <summary>A process of the peer responded at the peer's address and opened a stream there.</summary>
    public void Reached(NodeId peer, long tag) => TryOpen(peer, tag, isOutgoing: true);

    /// <summary>A process of the peer opens a stream to this node.</summary>
    /// <returns>False if a different process still responds at the peer's address. If this lasts, the peer's directory
    /// was copied, and both processes believe that they are the same node.</returns>
    public bool TryAdmit(NodeId peer, long tag) => TryOpen(peer, tag, isOutgoing: false);

    /// <summary>Call this once for each opened stream.</summary>
    public void Closed(NodeId peer, long tag, bool isOutgoing) => Look(peer, process =>
    {
        if (process.Tag == tag)
            process.Count(isOutgoing, -1);
    });

    /// <summary>
    /// A new connection to the peer has failed. Only a refusal by its machine shows that the process has ended.
    /// </summary>
    public void Failed(NodeId peer, Exception failure)
    {
        lock (_gate)
            _failed.Add(peer);
        if (IsRefusal(failure))
            Look(peer, static process => process.IsRefused = true);
    }

    /// <summary>
    /// Whether a connection has failed since the last stream was opened, in either direction. So a peer that has just
    /// started does not count while this node waits for its next attempt.
    /// </summary>
    public bool HasFailed(NodeId peer)
    {
        lock (_gate)
            return _failed.Contains(peer);
    }

    private static bool IsRefusal(Exception? failure) => failure switch
    {
        null => false,
        SocketException socket => socket.SocketErrorCode == SocketError.ConnectionRefused,
        RpcException { Status.DebugException: { } cause } => IsRefusal(cause),
        _ => IsRefusal(failure.InnerException),
    };

    private bool TryOpen(NodeId peer, long tag, bool isOutgoing)
    {
        lock (_gate)
        {
            _failed.Remove(peer);
            if (_processes.TryGetValue(peer, out var process) && process.Tag == tag)
            {
                process.Count(isOutgoing, 1);
                process.IsRefused = false;
                return true;
            }

            if (!isOutgoing && process is { OutgoingStreams: > 0 })
                return false;

            var started = new Process(tag);
            started.Count(isOutgoing, 1);
            _processes[peer] = started;
            if (process is null or { HasExited: true })
                return true;
        }

        exited(peer);
        return true;
    }

    private void Look(NodeId peer, Action<Process> change)
    {
        lock (_gate)
        {
            if (!_processes.TryGetValue(peer, out var process))
                return;

            change(process);
            if (process.HasExited || process.Streams > 0 || !process.IsRefused)
                return;

            process.HasExited = true;
        }

        exited(peer);
    }

    private sealed class Process(long tag)
    {
        public long Tag => tag;

        /// <summary>The number of open streams in both directions.</summary>
        public int Streams { get; private set; }

        /// <summary>The number of open streams that this node opened.</summary>
        public int OutgoingStreams { get; private set; }

        /// <summary>Whether a connection was refused since the last stream was opened.</summary>
        public bool IsRefused { get; set; }

        public bool HasExited { get; set; }

        public void Count(bool isOutgoing, int change)
        {
            Streams += change;
            OutgoingStreams += isOutgoing ? change : 0;
        }
    }
}
