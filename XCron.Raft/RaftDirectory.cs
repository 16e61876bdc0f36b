using XCron.Raft.Storage;
using XCron.Raft.Version01;

namespace XCron.Raft;

/// <summary>
/// The data directory of a node. It contains the node's random identity. It is locked against other processes until
/// this object is disposed. Not thread-safe.
/// </summary>
public sealed class RaftDirectory : IDisposable
{
    private readonly DirectoryLock? _lock;
    private NodeIdentity _identity;

    private RaftDirectory(string path, IDisk disk, DirectoryLock? directoryLock, NodeIdentity identity)
    {
        Path = path;
        Disk = disk;
        _lock = directoryLock;
        _identity = identity;
    }

    /// <summary>Where it is.</summary>
    public string Path { get; }

    /// <summary>
    /// The identity of the node. It never changes. If the directory is lost, this identity is gone for good.
    /// </summary>
    public NodeId NodeId => _identity.Node;

    /// <summary>The membership that was passed to <see cref="Form"/> or <see cref="Join"/>. Null before that.</summary>
    public Membership? InitialMembership =>
        _identity.IsFormed ? Membership.Decode(_identity.InitialMembership.Span) : null;

    /// <summary>Whether <see cref="Join"/> was called for this directory.</summary>
    public bool HasJoined => InitialMembership is { } initial && initial.Find(NodeId) is null;

    internal IDisk Disk { get; }

    /// <summary>Whether a real directory was deleted or moved. Thread-safe. Each call asks the file system.</summary>
    internal bool IsGone => _lock is not null && !Disk.Exists(IdentityFile.Name);

    internal bool HasUnfinishedRestore => !_identity.IsFormed && Disk.Exists(Backup.Marker);

    internal string WhyUnfinished =>
        $"a restore into {Path} has failed or was interrupted. Stop this node, and restore again. To start without "
        + "the backup, delete that directory";

    /// <summary>
    /// Opens a directory. If it does not exist, creates it with a new identity, which is on disk when this returns. You
    /// can call this again after a failure. The files of version 0.1 are converted, with commands and snapshots as they
    /// are; the old files are kept in a folder.
    /// </summary>
    /// <param name="path">The path of the directory. It must be on a local disk with a reliable fsync.</param>
    /// <exception cref="DirectoryLockedException">Another process has it.</exception>
    /// <exception cref="DiskFullException">No space for the identity.</exception>
    /// <exception cref="IOException">The directory cannot be read or written.</exception>
    /// <exception cref="LogDamagedException">The identity file is damaged.</exception>
    /// <exception cref="UnsupportedFormatException">A newer version wrote it, or it is of 0.1 and damaged.</exception>
    public static RaftDirectory Open(string path)
    {
        var disk = new PosixDisk(path);
        var directoryLock = DirectoryLock.Acquire(path);
        try
        {
            DirectoryUpgrade.Run(disk, converter: null);
            var identity = IdentityFile.LoadOrCreate(disk, Draw);
            return new RaftDirectory(path, disk, directoryLock, identity);
        }
        catch
        {
            directoryLock.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Whether a directory may have the data of a cluster's node. This only reads, and needs no lock. It is also true
    /// if only a start can tell, as with files that are damaged or cannot be read.
    /// </summary>
    public static bool MayHaveData(string path) => IdentityFile.MayBeFormed(path);

    /// <summary>
    /// Converts a directory of version 0.1 including its commands and snapshots, and does nothing with any other. Call
    /// this before each <see cref="Open"/> and <see cref="RaftRecovery.Open"/> if your state machine can no longer read
    /// what it wrote then. It survives a crash at any point, and throws like <see cref="Open"/>.
    /// </summary>
    /// <returns>The folder in the directory that now has the old files, or null if nothing was converted.</returns>
    public static string? Upgrade(string path, IDataConverter converter)
    {
        ArgumentNullException.ThrowIfNull(converter);
        if (!Directory.Exists(path))
            return null;

        using var directoryLock = DirectoryLock.Acquire(path);
        return DirectoryUpgrade.Run(new PosixDisk(path), converter);
    }

    /// <summary>
    /// Fills an empty directory from a backup of <see cref="RaftNode.BackUpAsync"/>. Its node is then the only member
    /// of a new cluster, which others can join. That cluster has a new id, so it cannot disturb the old one. This needs
    /// twice the size of the backup on the disk. After a failure or a crash, call it again: until then, a node with
    /// this directory forms no cluster. The terms of the new cluster are far above those of the old one.
    /// </summary>
    /// <param name="path">The directory. It is created if it does not exist.</param>
    /// <param name="backup">Is read to its end, and not closed.</param>
    /// <param name="address">The address at which other nodes reach this node, as "host:port".</param>
    /// <exception cref="InvalidOperationException">The directory is not empty.</exception>
    /// <exception cref="LogDamagedException">The backup is damaged or incomplete.</exception>
    /// <exception cref="UnsupportedFormatException">A newer version wrote the backup.</exception>
    /// <exception cref="IOException">The directory is in use, or cannot be written.</exception>
    public static void Restore(string path, Stream backup, string address)
    {
        ArgumentNullException.ThrowIfNull(backup);
        var self = new Member(NewNodeId(), address);
        self.ThrowIfInvalid(nameof(address));
        using var directoryLock = DirectoryLock.Acquire(path);
        var disk = new PosixDisk(path);
        DirectoryReplacement.Finish(disk);
        if (!Backup.CanRestoreInto(disk))
            throw new InvalidOperationException($"{path} is not empty. Restore the backup into a new directory.");

        Backup.Restore(disk, backup, self, TimeProvider.System.GetUtcNow());
    }

    /// <summary>
    /// Makes the node a member of a new cluster. This cannot be undone. Call it on every node of the cluster, with the
    /// same membership.
    /// </summary>
    /// <param name="initial">The members of the new cluster. This node must be a voter.</param>
    /// <exception cref="InvalidOperationException">It already belongs to one.</exception>
    public void Form(Membership initial)
    {
        ArgumentNullException.ThrowIfNull(initial);
        if (!initial.IsVoter(NodeId))
            throw new ArgumentException($"This node, {NodeId}, is not a voter in {initial}.", nameof(initial));

        // A node that stays alone needs no address.
        if (initial.Members.Length > 1)
        {
            foreach (var member in initial.Members)
                member.ThrowIfInvalid(nameof(initial));
        }

        Bind(initial);
    }

    /// <summary>
    /// Prepares the node for joining an existing cluster. This cannot be undone. The node starts with an empty log and
    /// without a vote. It receives everything from the leader after it has been added there (<see
    /// cref="RaftNode.AddLearnerAsync"/>). If the process crashes at any point, start the node again and repeat the
    /// call to the leader.
    /// </summary>
    /// <param name="known">The membership of the cluster, as one of its nodes reports it. It identifies the cluster and
    /// its nodes until the log arrives. It must not contain this node.</param>
    /// <exception cref="InvalidOperationException">It already belongs to one.</exception>
    public void Join(Membership known)
    {
        ArgumentNullException.ThrowIfNull(known);
        if (known.Find(NodeId) is not null)
            throw new ArgumentException($"This node, {NodeId}, is already a member: {known}.", nameof(known));

        Bind(known);
    }

    /// <summary>There is no lock, because no other process can use this disk.</summary>
    internal static RaftDirectory OpenOn(string name, IDisk disk) =>
        new(name, disk, directoryLock: null, IdentityFile.LoadOrCreate(disk, Draw));

    internal static NodeId NewNodeId() => new(Draw());

    /// <summary>
    /// Before anything is promised: the log is there, and from now on its absence is damage. The order is identity
    /// formed, log begun, this; after a crash between any two the next start goes on from there.
    /// </summary>
    internal void MarkLogBegun()
    {
        if (_identity.HasLog)
            return;

        _identity = _identity with { HasLog = true };
        IdentityFile.Save(Disk, _identity);
    }

    /// <exception cref="LogDamagedException">The log was begun and is not there any more.</exception>
    internal void RequireLog()
    {
        if (_identity.HasLog && !Disk.List().Any(static name => LogSegment.IsName(name, out _)))
        {
            throw new LogDamagedException(
                LogSegment.NameFor(1), 0,
                    $"the log is missing, although the file {IdentityFile.Name} shows that there was one.");
        }
    }

    /// <summary>Releases the lock.</summary>
    public void Dispose() => _lock?.Dispose();

    private void Bind(Membership initial)
    {
        if (InitialMembership is not null)
            throw new InvalidOperationException($"{Path} already belongs to cluster {InitialMembership.ClusterId}.");
        if (HasUnfinishedRestore)
            throw new InvalidOperationException($"This node belongs to no cluster: {WhyUnfinished}.");

        _identity = _identity with { ClusterId = initial.ClusterId, InitialMembership = initial.Encode() };
        IdentityFile.Save(Disk, _identity);
    }

    /// <remarks>
    /// A Guid's random bits come from the system. Those of RandomNumberGenerator come from OpenSSL, without which a
    /// node that encrypts nothing must start too.
    /// </remarks>
    internal static ulong Draw()
    {
        var bytes = Guid.NewGuid().ToByteArray();

        // Each half has some fixed bits, where the other one's are random.
        return (BitConverter.ToUInt64(bytes) ^ BitConverter.ToUInt64(bytes, 8)) | 1; // never 0
    }
}
