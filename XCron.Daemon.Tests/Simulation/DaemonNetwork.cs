using XCron.Raft;
using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// What lies between the machines. Everything takes its time and may overtake, but for entries of the log, which are
/// one stream from machine to machine; a share is lost, and what was cut does not arrive.
/// </summary>
internal sealed class DaemonNetwork(VirtualTime time, Random random)
{
    private const int MaxSmallBytes = 1400;

    /// <summary>Until the pings of the transport have failed, and it has connected again.</summary>
    private const long StallMs = 10_000;

    private readonly HashSet<NodeId> _losingLarge = [];
    private readonly Dictionary<(NodeId From, NodeId To), long> _stalledUntilMs = [];
    private readonly PriorityQueue<Action, (long DueMs, long Order)> _onItsWay = new();
    private readonly HashSet<(NodeId From, NodeId To)> _cut = [];
    private readonly HashSet<NodeId> _withoutLog = [];
    private readonly Dictionary<NodeId, int> _logDelayMs = [];
    private readonly Dictionary<(NodeId From, NodeId To), long> _logArrivesMs = [];
    private long _order;

    /// <summary>The share that is lost.</summary>
    public double Loss { get; set; }

    public int MaxDelayMs { get; set; } = 5;

    public long NowMs => time.NowMs;

    public long NextDueMs => _onItsWay.TryPeek(out _, out var when) ? when.DueMs : long.MaxValue;

    public void Cut(NodeId from, NodeId to) => _cut.Add((from, to));

    public void Mend(NodeId from, NodeId to) => _cut.Remove((from, to));

    public bool IsCut(NodeId from, NodeId to) => _cut.Contains((from, to));

    /// <summary>What carries the log to a node does not get through to it; all else does.</summary>
    public void CutLog(NodeId to) => _withoutLog.Add(to);

    /// <summary>What carries the log to a node takes so much longer than all else.</summary>
    public void DelayLog(NodeId to, int ms) => _logDelayMs[to] = ms;

    /// <summary>Large messages from and to a node vanish, as with a wrong MTU.</summary>
    public void LoseLargeAt(NodeId node) => _losingLarge.Add(node);

    public bool LosesLarge(NodeId from, NodeId to, int bytes) =>
        bytes > MaxSmallBytes && (_losingLarge.Contains(from) || _losingLarge.Contains(to));

    /// <summary>
    /// Whether a request gets through the sender's connection for entries and proposals. As in TCP, one that is lost
    /// for its size stalls all that follow. Heartbeats have another connection.
    /// </summary>
    public bool PassesLane(NodeId from, NodeId to, int bytes)
    {
        if (time.NowMs < _stalledUntilMs.GetValueOrDefault((from, to)))
            return false;
        if (!LosesLarge(from, to, bytes))
            return true;
        _stalledUntilMs[(from, to)] = time.NowMs + StallMs;
        return false;
    }

    public void MendAll()
    {
        _losingLarge.Clear();
        _stalledUntilMs.Clear();
        _logDelayMs.Clear();
        _cut.Clear();
        _withoutLog.Clear();
    }

    /// <summary>Puts something on its way; false where it will not arrive.</summary>
    public bool TryCarry(NodeId from, NodeId to, Action arrive)
    {
        if (!GetsThrough(from, to))
            return false;

        Put(arrive, random.Next(MaxDelayMs + 1));
        return true;
    }

    /// <summary>
    /// As <see cref="TryCarry"/>, of entries and snapshots, which have a stream of their own and keep their order:
    /// where one overtook another the rest would wait for a heartbeat, which in a long run is minutes.
    /// </summary>
    public bool TryCarryLog(NodeId from, NodeId to, Action arrive)
    {
        if (_withoutLog.Contains(to) || !GetsThrough(from, to))
            return false;

        var arrivesMs = Math.Max(
            time.NowMs + random.Next(MaxDelayMs + 1) + _logDelayMs.GetValueOrDefault(to),
            _logArrivesMs.GetValueOrDefault((from, to)));
        _logArrivesMs[(from, to)] = arrivesMs;
        Put(arrive, (int)(arrivesMs - time.NowMs));
        return true;
    }

    /// <summary>After the longest way: for what its reader notices by itself, such as the end of a stream.</summary>
    public void Notice(Action notice) => Put(notice, MaxDelayMs + 1);

    /// <summary>Returns whether anything arrived.</summary>
    public bool DeliverDue()
    {
        var did = false;
        while (_onItsWay.TryPeek(out _, out var when) && when.DueMs <= time.NowMs)
        {
            _onItsWay.Dequeue()();
            did = true;
        }

        return did;
    }

    private bool GetsThrough(NodeId from, NodeId to) =>
        !_cut.Contains((from, to)) && !(Loss > 0 && random.NextDouble() < Loss);

    private void Put(Action action, int delayMs) => _onItsWay.Enqueue(action, (time.NowMs + delayMs, _order++));
}
