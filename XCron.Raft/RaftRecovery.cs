using XCron.Raft.Storage;
using XCron.Raft.Version01;

namespace XCron.Raft;

/// <summary>
/// Recovers the data directory of a stopped node if its data is damaged, or if the majority of its cluster is lost for
/// good. No files are deleted: those that are no longer used are moved to a folder in the directory. All steps survive
/// a crash at any point: either nothing has changed, or the next process that opens the directory completes the step.
/// The directory is locked until this object is disposed. Not thread-safe.
/// </summary>
public sealed class RaftRecovery : IDisposable
{
    /// <summary>The terms of lost entries and lost nodes must never be used again, and may be unknown.</summary>
    internal const long TermsLeaptOver = 1 << 20;

    private readonly DirectoryLock? _lock;
    private readonly IDisk _disk;
    private readonly DirectoryFindings _findings;

    private RaftRecovery(string path, IDisk disk, DirectoryLock? directoryLock, DirectoryFindings findings)
    {
        Path = path;
        _disk = disk;
        _lock = directoryLock;
        _findings = findings;
        Report = new RaftDirectoryReport(findings);
    }

    /// <summary>Where the directory is.</summary>
    public string Path { get; }

    /// <summary>The content of the directory when it was opened.</summary>
    public RaftDirectoryReport Report { get; }

    /// <summary>
    /// Opens a directory and reads all its files completely. One of version 0.1 is converted first, as by <see
    /// cref="RaftDirectory.Open"/>.
    /// </summary>
    /// <param name="path">An existing directory.</param>
    /// <exception cref="DirectoryNotFoundException">The directory does not exist.</exception>
    /// <exception cref="DirectoryLockedException">A node runs on it.</exception>
    /// <exception cref="UnsupportedFormatException">A newer version has written some of the files.</exception>
    /// <exception cref="IOException">The directory cannot be read.</exception>
    public static RaftRecovery Open(string path)
    {
        if (!Directory.Exists(path))
            throw new DirectoryNotFoundException($"The directory {path} does not exist.");

        var directoryLock = DirectoryLock.Acquire(path);
        try
        {
            return new RaftRecovery(path, new PosixDisk(path), directoryLock);
        }
        catch
        {
            directoryLock.Dispose();
            throw;
        }
    }

    /// <summary>There is no lock, because no other process can use this directory.</summary>
    internal RaftRecovery(string path, IDisk disk, DirectoryLock? directoryLock)
        : this(path, disk, directoryLock, Examine(disk))
    {
    }

    /// <summary>
    /// Moves all data away and turns the directory into that of a new node that can join its cluster again, as after
    /// <see cref="RaftDirectory.Join"/>. This is safe only if the cluster has a leader with a majority, because then
    /// the other nodes have everything that was acknowledged. The caller must make sure of this.
    /// </summary>
    /// <param name="known">The membership of the cluster, as its leader reports it.</param>
    public RecoveryOutcome JoinAnew(Membership known)
    {
        ArgumentNullException.ThrowIfNull(known);
        if (_findings.Owner is { } owner && owner.ClusterId != known.ClusterId)
        {
            return new RecoveryOutcome.Refused(
                $"{Path} belongs to cluster {owner.ClusterId}, not to {known.ClusterId}.");
        }

        return SetAside(new() { Node = RaftDirectory.NewNodeId(), ClusterId = known.ClusterId }, known);
    }

    /// <summary>
    /// Moves all data away and leaves a directory that belongs to no cluster, like a new one. Use this for a node of
    /// the old cluster after a forced recovery on another node. Data that only this node has is lost to the cluster.
    /// </summary>
    public RecoveryOutcome Leave() => SetAside(new() { Node = RaftDirectory.NewNodeId() }, membership: null);

    /// <summary>
    /// Keeps the data before the damage. Everything after it is lost, and the damaged files are moved away. Only for a
    /// node that is the only member of its cluster.
    /// </summary>
    public RecoveryOutcome CutDamage()
    {
        if (_findings.Damage.Count == 0)
            return new RecoveryOutcome.Refused($"Nothing in {Path} is damaged.");
        if (_findings.Owner is not { } owner || owner.Node == NodeId.None || _findings.Membership is not { } members)
            return new RecoveryOutcome.Refused($"The identity of the node in {Path} can no longer be read.");
        if (members.Members.Length > 1 || members.Find(owner.Node) is null)
        {
            return new RecoveryOutcome.Refused(
                $"The cluster has other members ({members}) with a copy of the damaged data. Start the node: it "
                + "repairs itself when a majority of them is up. If they are lost for good, force a new cluster.");
        }

        var identity = new NodeIdentity
        {
            Node = owner.Node,
            ClusterId = owner.ClusterId,
            InitialMembership = members.Encode(),
            HasLog = true,
        };
        return Rewrite(identity, members, added: null);
    }

    /// <summary>
    /// Makes this node the only member of its cluster, with a new epoch. Use this if a majority of the nodes is lost
    /// for good, or if their states have diverged. The cluster then has the data that this node has, and loses
    /// everything that only other nodes had.
    /// Nodes with the old epoch are rejected. They and new nodes can join with an empty directory.
    /// </summary>
    /// <param name="address">The address at which other nodes reach this node, as "host:port". Null: the address that
    /// it had before.</param>
    /// <param name="cutDamage">If the data is damaged, keeps the data before the damage.</param>
    public RecoveryOutcome ForceNewCluster(string? address, bool cutDamage)
    {
        if (_findings.Owner is not { } owner || _findings.Last == LogIndex.Zero)
            return new RecoveryOutcome.Refused($"{Path} has no readable log of a cluster.");
        if (_findings.Damage.Count > 0 && !cutDamage)
            return new RecoveryOutcome.Refused(
                $"{_findings.Damage[0].Message} Check whether another survivor has undamaged data.");

        var node = owner.Node == NodeId.None ? RaftDirectory.NewNodeId() : owner.Node;
        if ((address ?? _findings.Membership?.Find(node)?.Address) is not { } reachedAt)
            return new RecoveryOutcome.Refused(
                "The address of the node can no longer be read; pass it as an argument.");

        var members = new Membership(owner.ClusterId, [new Member(node, reachedAt)]) { Epoch = Report.Epoch + 1 };
        var identity = new NodeIdentity
        {
            Node = node,
            ClusterId = owner.ClusterId,
            InitialMembership = members.Encode(),
            HasLog = true,
        };
        return Rewrite(identity, members, members);
    }

    /// <summary>
    /// Lets a <see cref="ClusterNode"/> that has moved count at its next start, before the cluster has recorded the
    /// move. Use this if the move waits for a node that is lost for good. Acknowledged changes can be lost if this
    /// directory is an old copy, or if the original ever runs again. No file is moved, so the folder is empty.
    /// </summary>
    public RecoveryOutcome TrustMove()
    {
        if (_findings.Damage.Count > 0)
            return new RecoveryOutcome.Refused(_findings.Damage[0].Message);
        if (_findings.Membership is not { } members)
            return new RecoveryOutcome.Refused($"{Path} belongs to no cluster.");
        if (_findings.Seat.Loss != SeatLoss.None)
            return new RecoveryOutcome.Refused($"{Path} no longer takes part in its cluster. {_findings.Seat.Cause}");

        SeatFile.Save(_disk, _findings.Seat with { IsTrusted = true });
        return new RecoveryOutcome.Done("", members);
    }

    /// <summary>Releases the lock.</summary>
    public void Dispose() => _lock?.Dispose();

    private static DirectoryFindings Examine(IDisk disk)
    {
        DirectoryUpgrade.Run(disk, converter: null);
        return DirectoryExamination.Examine(disk);
    }

    private RecoveryOutcome SetAside(NodeIdentity identity, Membership? membership)
    {
        if (NoRoom() is { } refused)
            return refused;

        var encoded = membership is null ? default(ReadOnlyMemory<byte>) : membership.Encode();
        IdentityFile.Save(DirectoryReplacement.Stage(_disk), identity with { InitialMembership = encoded });
        return new RecoveryOutcome.Done(DirectoryReplacement.CarryOut(_disk, keep: []), membership);
    }

    private RecoveryOutcome Rewrite(NodeIdentity identity, Membership members, Membership? added)
    {
        if (NoRoom() is { } refused)
            return refused;

        var term = Math.Max(
            Math.Max(_findings.HardState.Term.Value, _findings.LastTerm.Value), _findings.PromisedTerm.Value);
        term += TermsLeaptOver;
        var state = _findings.HardState with { Term = new Term(term), Vote = NodeId.None };
        LogRewrite.Write(DirectoryReplacement.Stage(_disk), identity, _findings with { HardState = state }, added);
        return new RecoveryOutcome.Done(DirectoryReplacement.CarryOut(_disk, _findings.WholeSnapshots), members);
    }

    private RecoveryOutcome.Refused? NoRoom()
    {
        var folders = DirectoryReplacement.FoldersOf(_disk);
        return folders.Count < DirectoryReplacement.MaxFolders
            ? null
            : new(
                $"{Path} already has {folders.Count} folders of damaged files ({string.Join(", ", folders)}). Move "
                + "them away first. If a disk damages files again and again, replace it.");
    }
}

/// <summary>The outcome of a step of <see cref="RaftRecovery"/>.</summary>
public abstract record RecoveryOutcome
{
    private protected RecoveryOutcome()
    {
    }

    /// <summary>The step is complete and durable.</summary>
    /// <param name="Folder">The folder in the data directory that now has the old files.</param>
    /// <param name="Membership">The new membership. Null if the node no longer belongs to a cluster.</param>
    public sealed record Done(string Folder, Membership? Membership) : RecoveryOutcome;

    /// <summary>Nothing was changed.</summary>
    /// <param name="Why">The reason, as text for the operator.</param>
    public sealed record Refused(string Why) : RecoveryOutcome;
}

/// <summary>
/// The readable content of a data directory. Use this to compare several surviving nodes: the one with the highest <see
/// cref="LastTerm"/> has the newest data. If several have the same term, it is the one with the highest <see
/// cref="LastIndex"/>. Immutable.
/// </summary>
public sealed class RaftDirectoryReport
{
    internal RaftDirectoryReport(DirectoryFindings findings)
    {
        NodeId = findings.Identity?.Node ?? findings.Owner?.Node ?? NodeId.None;
        Membership = findings.Membership;
        ClusterId = findings.Owner?.ClusterId;
        Epoch = EpochOf(findings);
        Term = findings.HardState.Term;
        LastIndex = findings.Last;
        LastTerm = findings.LastTerm;
        Commit = findings.Commit;
        SnapshotIndex = findings.Snapshot?.Index ?? LogIndex.Zero;
        DurableIndex = LogIndex.Max(findings.Promised, findings.Last);
        Damage = findings.Damage;
        WhyOut = findings.Seat.Loss is SeatLoss.Retired or SeatLoss.Diverged ? findings.Seat.Cause : findings.Verdict;
    }

    /// <summary>The id of the node, or <see cref="NodeId.None"/> if it cannot be read.</summary>
    public NodeId NodeId { get; }

    /// <summary>The id of its cluster. Null if it belongs to none, or if the id cannot be read.</summary>
    public Guid? ClusterId { get; }

    /// <summary>How often the cluster was recovered from a lost majority.</summary>
    public long Epoch { get; }

    /// <summary>The newest term the node has seen.</summary>
    public Term Term { get; }

    /// <summary>The last entry that can be read from the log or a snapshot.</summary>
    public LogIndex LastIndex { get; }

    /// <summary>That entry's term.</summary>
    public Term LastTerm { get; }

    /// <summary>
    /// The last entry that this node knew to be committed. Later entries may also have been acknowledged.
    /// </summary>
    public LogIndex Commit { get; }

    /// <summary>The last entry in the newest undamaged snapshot, or zero.</summary>
    public LogIndex SnapshotIndex { get; }

    /// <summary>
    /// The last entry that is known to have been on disk. Entries after <see cref="LastIndex"/> up to this one are lost
    /// in this directory. If the directory is damaged, there may have been more.
    /// </summary>
    public LogIndex DurableIndex { get; }

    /// <summary>The newest membership that can be read, or null.</summary>
    public Membership? Membership { get; }

    /// <summary>All damage, in the order in which it was found. Empty if there is none.</summary>
    public IReadOnlyList<LogDamagedException> Damage { get; }

    /// <summary>
    /// A sentence that says why the node no longer takes part in its cluster although its files are intact, or null.
    /// </summary>
    public string? WhyOut { get; }

    internal static long EpochOf(DirectoryFindings findings)
    {
        var formedWith = findings.Identity is { IsFormed: true } identity
            ? Membership.Decode(identity.InitialMembership.Span).Epoch
            : 0;
        return Math.Max(formedWith, findings.Membership?.Epoch ?? 0);
    }
}
