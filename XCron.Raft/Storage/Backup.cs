namespace XCron.Raft.Storage;

/// <summary>A backup is the file of a snapshot, with its format and its checksums.</summary>
internal static class Backup
{
    private const string Name = "backup";
    private const int BufferBytes = 1 << 16;

    public static async Task WriteAsync(SnapshotSource snapshot, Stream destination, CancellationToken cancellation)
    {
        var buffer = new byte[BufferBytes];
        for (var offset = 0L; snapshot.Read(offset, buffer) is var count and > 0; offset += count)
            await destination.WriteAsync(buffer.AsMemory(0, count), cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Makes an empty directory that of the only member of a new cluster. All files are staged, so a crash or a damaged
    /// backup leaves none of them in force.
    /// </summary>
    public static void Restore(IDisk disk, Stream backup, Member self)
    {
        var members = new Membership(Guid.NewGuid(), [self]);
        var staged = DirectoryReplacement.Stage(disk);
        var mark = CopySnapshot(backup, staged, members);
        var identity = new NodeIdentity
        {
            Node = self.Id, ClusterId = members.ClusterId, InitialMembership = members.Encode(), HasLog = true,
        };
        var content = new DirectoryFindings
        {
            Snapshot = mark, Last = mark.Index, HardState = new(mark.Term.Next, NodeId.None),
        };
        LogRewrite.Write(staged, identity, content, added: members);
        DirectoryReplacement.CarryOut(disk, keep: []);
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
