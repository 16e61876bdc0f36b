using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using XCron.Raft.Core;
using XCron.Raft.Storage;

namespace XCron.Raft.Runtime;

/// <summary>
/// Builds a node from the data on its disk: reads the log, restores the state machine, and connects the parts of the
/// node. It starts no threads, so that a simulation can build the same node and run its parts step by step.
/// </summary>
internal sealed class NodeAssembly : IRaftTransportHost
{
    // The term of the first entry of a new cluster. It has no leader.
    private static readonly Term FormationTerm = new(1);

    private readonly IDisk _disk;
    private readonly ILogger _logger;

    // A node that has just joined reads the log from the beginning, where the epoch is still lower than the known one.
    private readonly long _leastEpoch;

    private NodeAssembly(IDisk disk, LogIdentity identity, long leastEpoch, ILogger logger, LoopClock clock)
    {
        _disk = disk;
        Self = identity.Node;
        ClusterId = identity.ClusterId;
        _leastEpoch = leastEpoch;
        _logger = logger;
        Clock = clock;
    }

    public NodeId Self { get; }

    public Guid ClusterId { get; }

    public long Epoch => Math.Max(_leastEpoch, Loop.Status.Current.Membership.Epoch);

    public long ProcessTag { get; } = (uint)Guid.NewGuid().GetHashCode() + 1L;

    public Origin? Origin => Parts.Transport.Origin;

    public LoopClock Clock { get; }

    public ProposalPool Proposals { get; } = new();

    public NodeParts Parts { get; private set; } = null!; // set by BuildAsync before anybody sees the node

    public NodeLoop Loop { get; private set; } = null!; // set by BuildAsync before anybody sees the node

    /// <summary>
    /// <c>initial</c> is the first configuration in the log. For a node that joins, it is the configuration of the
    /// existing cluster. <c>inBackground</c> runs the writing of a snapshot; a simulation can delay it.
    /// </summary>
    public static async ValueTask<NodeAssembly> BuildAsync(
        IDisk disk,
        Membership initial,
        NodeId self,
        RaftOptions options,
        IStateMachine stateMachine,
        IRaftTransport transport,
        Action<Func<Task>> inBackground,
        ILogger logger,
        CancellationToken cancellationToken)
    {
        if (VerdictFile.Load(disk) is { } evidence)
            throw new StateDivergedException(evidence);

        var identity = new LogIdentity(initial.ClusterId, self);
        var node = new NodeAssembly(disk, identity, initial.Epoch, logger, new LoopClock(options.TimeProvider));
        var store = new SnapshotStore(disk, identity);
        var snapshot = await RestoreNewestAsync(store, stateMachine, cancellationToken).ConfigureAwait(false);
        var outcomes = new AwaitedOutcomes(self);
        var keeper = new SnapshotKeeper(store, node.Tell, inBackground, options.TimeProvider, logger);
        var start = snapshot is null
            ? (initial, initial.Find(self) is null ? LogIndex.Zero : new LogIndex(1))
            : (snapshot.Membership, snapshot.MembershipIndex);
        var trigger = new SnapshotTrigger(options.SnapshotLogBytes, start, snapshot, keeper.Write);
        var applier = new Applier(
            stateMachine,
            outcomes,
            trigger,
            mark =>
            {
                keeper.NoteNew();
                return RestorePulledAsync(store, stateMachine, mark, keeper.Stopping);
            },
            node.Report,
            snapshot)
        {
            Logger = logger,
        };
        keeper.TellApplier = applier.TryPost;
        var log = OpenLog(disk, identity, options, snapshot, applier, store.Damaged);
        foreach (var damage in store.Damaged)
            RaftTrace.SnapshotDamaged(logger, damage.File, damage.Offset, damage.What);
        var recovered = node.Recover(log, initial, snapshot, trigger.Proposals, options.ProcessBits);
        var coreOptions = CoreOptionsOf(self, options, stateMachine) with { Origin = transport.Origin };
        var core = new RaftCore(coreOptions, recovered, new Random(options.Seed), node.Clock.NowMs);
        outcomes.Process = core.Proposals.Process;
        node.Parts = new NodeParts
        {
            Log = log,
            Transport = transport,
            Writer = new LogWriter(log, node.Report, options.TimeProvider),
            Reader = new EntryReader(log, node.Tell),
            Applier = applier,
            Outcomes = outcomes,
            Reads = new ReadBarriers(),
            Installer = new SnapshotInstaller(
                store, transport, node.Tell, applier.TryPost, inBackground, logger),
            Keeper = keeper,
        };
        node.Loop = new NodeLoop(core, node.Parts, node.Clock, options.RequestTimeout, logger);
        transport.Start(node);
        transport.SetPeers([.. core.Membership.Members.Where(member => member.Id != self)]);
        return node;
    }

    /// <summary>Keeps this directory from starting again. Call this before anybody learns of the failure.</summary>
    public void StoreVerdict(StateDivergedException diverged)
    {
        try
        {
            VerdictFile.Save(_disk, diverged.Evidence);
        }
        catch (IOException failure)
        {
            RaftTrace.VerdictNotStored(_logger, VerdictFile.Name, failure.Message);
        }
    }

    public void Deliver(Message message)
    {
        if (!Loop.TryPostFromOutside(new NodeInput.Received(message)))
            RaftMetrics.MessagesDropped.Add(1);
    }

    public void Superseded(long epoch) => Tell(new NodeInput.Superseded(Epoch, epoch));

    public void PeerDisconnected(NodeId peer) => Tell(new NodeInput.PeerDisconnected(peer));

    public void PeerExited(NodeId peer) => Tell(new NodeInput.PeerExited(peer));

    public SnapshotSource? OpenSnapshot(LogIndex index, Term entryTerm) => Parts.Keeper.Open(index, entryTerm);

    private bool Tell(NodeInput input) => Loop.TryPost(input);

    private bool Report(NodeInput input) => Loop.TryReport(input);

    private RecoveredState Recover(
        WriteAheadLog log, Membership initial, SnapshotMark? snapshot, ImmutableArray<ProposalId> proposals,
        int processBits)
    {
        var recovery = log.Recovery;
        if (recovery.Torn is { } torn)
            RaftTrace.TornTailCut(_logger, torn.File, torn.Offset, torn.Bytes);
        if (recovery.WatermarkUnreadableAt is { } unreadableAt)
            RaftTrace.WatermarkUnreadable(_logger, Watermark.Name, unreadableAt);
        var joins = initial.Find(Self) is null;
        if (recovery.Applied == LogIndex.Zero && recovery.Entries.Count == 0 && !joins)
        {
            // The first entry is the same in every log: the configuration with which the cluster was formed. It counts
            // as committed.
            var first = new LogEntry(new LogIndex(1), FormationTerm, EntryKind.Configuration, initial.Encode());
            var hardState = new HardState(FormationTerm, NodeId.None, ProposalId.NextProcess(default, processBits));
            log.Append(null, null, [first], hardState, first.Index);
            log.Flush();
            return new RecoveredState(hardState, null, [first], first.Index);
        }

        RaftTrace.Recovered(
            _logger,
            recovery.HardState.Term.Value,
            snapshot?.Index.Value ?? 0,
            log.LastIndex.Value,
            recovery.Commit.Value);
        var begun = BeginProcess(log, proposals, processBits);
        return new RecoveredState(begun, snapshot, recovery.Entries, recovery.Commit)
        {
            Told = joins && snapshot is null ? initial : null,
            Applied = recovery.Applied,
            Landmarks = recovery.Landmarks,
            Proposals = proposals,
        };
    }

    /// <summary>
    /// Written to disk before the process proposes anything. The numbers in the log count too, because a recovered
    /// directory may have lost its own record.
    /// </summary>
    private HardState BeginProcess(WriteAheadLog log, ImmutableArray<ProposalId> applied, int processBits)
    {
        var recovery = log.Recovery;
        var last = recovery.HardState.Process;
        foreach (var id in applied.Concat(recovery.Entries.Select(static entry => entry.Proposal)))
            last = id.Node == Self ? Math.Max(last, id.Process) : last;
        var hardState = recovery.HardState with { Process = ProposalId.NextProcess(last, processBits) };
        log.Append(null, null, [], hardState, recovery.Commit);
        log.Flush();
        return hardState;
    }

    private static CoreOptions CoreOptionsOf(NodeId self, RaftOptions options, IStateMachine stateMachine) => new()
    {
        Self = self,
        NewLeadershipId = () => NewLeadershipId(options),
        AppliesOnlyDurable = stateMachine is IPersistentStateMachine,
        ElectionTimeoutMs = (long)options.ElectionTimeout.TotalMilliseconds,
        HeartbeatIntervalMs = (long)options.HeartbeatInterval.TotalMilliseconds,
        DigestIntervalMs =
            VersionFilter.DigestOf(stateMachine) is null ? null : (long)options.DigestInterval.TotalMilliseconds,
        MaxUncommittedBytes = options.MaxUncommittedBytes,
        MaxPinnedLogBytes = options.MaxPinnedLogBytes,
        MaxEntryBytes = options.MaxEntryBytes,
        CachedLogBytes = options.CachedLogBytes,
    };

    /// <summary>
    /// Differs between processes by their random bits. The time is for a machine that goes back together with its
    /// memory, and so repeats every random number.
    /// </summary>
    private static ulong NewLeadershipId(RaftOptions options) =>
        (((ulong)(uint)options.ProcessBits << 32) ^ (ulong)options.TimeProvider.GetUtcNow().UtcTicks) | 1;

    /// <summary>
    /// The newest undamaged snapshot. If a newer one is damaged, nothing is lost as long as the log continues from the
    /// older one. This is why the older one is kept.
    /// </summary>
    private static async ValueTask<SnapshotMark?> RestoreNewestAsync(
        SnapshotStore store, IStateMachine stateMachine, CancellationToken cancellationToken)
    {
        while (store.Latest is { } newest)
        {
            try
            {
                // A damaged snapshot may have been restored in part, and then the state's index means nothing.
                if (stateMachine is IPersistentStateMachine kept && kept.Applied >= newest.Index
                    && store.Damaged.Count == 0)
                    store.Verify(newest);
                else
                    await RestoreAsync(store, stateMachine, newest, cancellationToken).ConfigureAwait(false);
                return newest;
            }
            catch (LogDamagedException damage)
            {
                store.Distrust(newest, damage);
                if (store.Latest is null)
                    throw; // half of it may have reached the state machine, and only another snapshot replaces that
            }
        }

        return null;
    }

    private static WriteAheadLog OpenLog(
        IDisk disk,
        LogIdentity identity,
        RaftOptions options,
        SnapshotMark? snapshot,
        Applier applier,
        IReadOnlyList<LogDamagedException> damagedSnapshots)
    {
        WriteAheadLog? log = null;
        try
        {
            log = WriteAheadLog.Open(
                disk, identity, new LogOptions { SegmentBytes = options.SegmentBytes }, snapshot, applier.Replay);
            applier.RequireStateWithin(log.LastIndex);
            return log;
        }
        catch (StateMismatchException)
        {
            log?.Dispose();
            throw;
        }
        catch (LogDamagedException) when (damagedSnapshots.Count > 0)
        {
            // The log does not continue from the older snapshot, so the damaged one is missing.
            throw damagedSnapshots[^1];
        }
    }

    private static async ValueTask RestorePulledAsync(
        SnapshotStore store, IStateMachine stateMachine, SnapshotMark mark, CancellationToken cancellationToken)
    {
        await RestoreAsync(store, stateMachine, mark, cancellationToken).ConfigureAwait(false);
        store.DeleteAllButNewestTwo();
    }

    private static async ValueTask RestoreAsync(
        SnapshotStore store, IStateMachine stateMachine, SnapshotMark mark, CancellationToken cancellationToken)
    {
        var file = store.OpenRead(mark);
        await using (file.ConfigureAwait(false))
        {
            await stateMachine.RestoreAsync(new BorrowedStream(file), cancellationToken).ConfigureAwait(false);

            // Damage in the rest must be found now. Otherwise the node would stop whenever a peer needs this snapshot.
            await file.CopyToAsync(Stream.Null, cancellationToken).ConfigureAwait(false);
        }

        if (stateMachine is IPersistentStateMachine restored && restored.Applied > mark.Index)
        {
            throw new InvalidOperationException(
                $"{nameof(restored.Applied)} of the state machine is {restored.Applied} after it has restored the "
                + $"snapshot at index {mark.Index}. RestoreAsync must restore that index too.");
        }

        stateMachine.SnapshotRestored(mark.Index, mark.Term);
    }
}

/// <summary>The parts of a node, created by <see cref="NodeAssembly"/>.</summary>
internal sealed record NodeParts
{
    public required WriteAheadLog Log { get; init; }

    public required IRaftTransport Transport { get; init; }

    public required LogWriter Writer { get; init; }

    public required EntryReader Reader { get; init; }

    public required Applier Applier { get; init; }

    public required AwaitedOutcomes Outcomes { get; init; }

    public required ReadBarriers Reads { get; init; }

    public required SnapshotInstaller Installer { get; init; }

    public required SnapshotKeeper Keeper { get; init; }
}
