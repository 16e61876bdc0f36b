using XCron.Daemon.Contract;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.State;
using XCron.Raft;

namespace XCron.Daemon.Node.History;

/// <summary>Connects the parts of the history of one node.</summary>
internal sealed class NodeHistory
{
    private readonly IterationGuard _copying;
    private readonly TimeSpan _interval;

    public NodeHistory(
        IHistoryStore store, HistoryOptions options, ILocalNode raft, OwnerSession self, IPeerDialer dialer,
        PeerOptions peer, TimeSpan interval, TimeProvider time, ILogger logger)
    {
        Writer = new(store, options, self, () => raft.Status?.Membership.ClusterId, interval, time, logger);
        Reader = new(Writer, interval, time);
        Copier = new(Writer, Reader, Others, dialer, peer, time);
        _copying = new IterationGuard("Copying the history", time, logger);
        _interval = interval;

        // Other nodes ask for the status of this one before it has started.
        IEnumerable<Member> Others() => raft.Status?.Membership.Members.Where(member => member.Id != raft.Self) ?? [];
    }

    public HistoryWriter Writer { get; }

    public HistoryReader Reader { get; }

    public HistoryCopier Copier { get; }

    /// <summary>What status should say, or null.</summary>
    public Finding? FindTrouble() => Writer.FindTrouble(Copier.IsCopying);

    public Task[] Start(CancellationToken stopping) =>
        [Writer.RunAsync(stopping), _copying.RepeatAsync(() => Copier.RunOnceAsync(stopping), _interval, stopping)];
}
