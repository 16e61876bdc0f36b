namespace XCron.Raft.Storage;

/// <summary>A backup is the file of a snapshot, with its format and its checksums.</summary>
internal static class Backup
{
    /// <summary>This file shows that a restore has begun. It counts only while the node has no cluster.</summary>
    public const string Marker = "restoring";

    private const string Name = "backup";
    private const int BufferBytes = 1 << 16;

    public static async Task WriteAsync(SnapshotSource snapshot, Stream destination, CancellationToken cancellation)
    {
        var buffer = new byte[BufferBytes];
        for (var offset = 0L; snapshot.Read(offset, buffer) is var count and > 0; offset += count)
            await destination.WriteAsync(buffer.AsMemory(0, count), cancellation).ConfigureAwait(false);
    }

    /// <summary>Whether the directory is empty, except for what a failed restore and a start after it leave.</summary>
    public static bool CanRestoreInto(IDisk disk)
    {
        var names = disk.List().Except([DirectoryLock.FileName, Marker]).ToArray();
        return DirectoryReplacement.FoldersOf(disk).Count == 0 && (names.Length == 0
            || (names is [IdentityFile.Name] && disk.Exists(Marker)
                && !IdentityFile.Load(disk, IdentityFile.Format).IsFormed));
    }

    /// <summary>
    /// Makes an empty directory that of the only member of a new cluster. All files are staged, so a crash or a damaged
    /// backup leaves none of them in force. It leaves the <see cref="Marker"/>, so that no empty cluster forms.
    /// </summary>
    /// <remarks>
    /// Terms serve as fencing tokens, and the old cluster went on after the backup. So the new term leaps over all that
    /// it can have reached. It is also at least the time in ms, which orders two restores of one backup.
    /// </remarks>
    public static void Restore(IDisk disk, Stream backup, Member self, DateTimeOffset now = default)
    {
        if (!disk.Exists(Marker))
            disk.Create(Marker).Dispose();
        if (disk.Exists(IdentityFile.Name))
            disk.Delete(IdentityFile.Name);
        disk.SyncDirectory();

        var members = new Membership(Guid.NewGuid(), [self]);
        var staged = DirectoryReplacement.Stage(disk);
        var mark = CopySnapshot(backup, staged, members);
        var identity = new NodeIdentity
        {
            Node = self.Id, ClusterId = members.ClusterId, InitialMembership = members.Encode(), HasLog = true,
        };
        var term = new Term(Math.Max(mark.Term.Value + RaftRecovery.TermsLeaptOver, now.ToUnixTimeMilliseconds()));
        var content = new DirectoryFindings { Snapshot = mark, Last = mark.Index, HardState = new(term, NodeId.None) };
        LogRewrite.Write(staged, identity, content, added: members);
        DirectoryReplacement.CarryOut(disk, keep: [Marker]);
        disk.Delete(Marker);
        disk.SyncDirectory();
    }

    /// <summary>The copy has nothing of the old cluster but the position, which a persistent state contains.</summary>
    private static SnapshotMark CopySnapshot(Stream backup, IDisk staged, Membership members)
    {
        SnapshotMark mark;
        using (var file = staged.Create(Name))
        {
            var buffer = new byte[BufferBytes];
            for (var offset = 0L; backup.Read(buffer) is var count and > 0; offset += count)
                file.Write(offset, buffer.AsSpan(0, count));

            var oldCluster = SnapshotHeader.TryReadCluster(file)
                ?? throw new LogDamagedException(Name, 0, "it does not begin like a backup of BackUpAsync.");
            var header = SnapshotHeader.Read(file, Name, oldCluster);
            mark = new SnapshotMark(header.Mark.Index, header.Mark.Term, members, header.Mark.Index);
            using var content = new SnapshotReadStream(file, new(file, Name, header));
            using var copy = new SnapshotStore(staged, new(members.ClusterId, NodeId.None)).Create(mark);
            content.CopyTo(copy);
            copy.Complete();
        }

        staged.Delete(Name);
        return mark;
    }
}
