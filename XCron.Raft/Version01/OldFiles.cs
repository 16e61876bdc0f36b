using System.Buffers;
using System.Buffers.Binary;
using XCron.Raft.Storage;

namespace XCron.Raft.Version01;

/// <summary>
/// Reads the files of version 0.1 without changing them. They differ from today's only in that they know no proposals:
/// not in entries, not in the hard state, and not in the header of a snapshot.
/// </summary>
internal static class OldFiles
{
    public const uint IdentityFormat = 2;

    private const uint SegmentFormat = 1;
    private const uint SnapshotFormat = 1;

    /// <summary>Finds what version 0.1 would have started with.</summary>
    /// <exception cref="LogDamagedException">It would not have started.</exception>
    public static DirectoryFindings Read(IDisk disk, NodeIdentity identity)
    {
        var owner = new LogIdentity(identity.ClusterId, identity.Node);
        var names = disk.List().Order(StringComparer.Ordinal).ToArray();
        var logs = Array.FindAll(names, static name => LogSegment.IsName(name, out _));
        var snapshot = NewestSnapshot(disk, names, owner.ClusterId, out var damagedSnapshot);
        var findings = new DirectoryFindings { Snapshot = snapshot };
        if (logs.Length == 0)
        {
            return identity.HasLog || snapshot is not null
                ? throw new LogDamagedException(LogSegment.NameFor(1), 0, "the log is missing.")
                : findings;
        }

        var format = new LogFormat(SegmentFormat, WithProposals);
        var reading = LogReading.Of(disk, owner, logs, snapshot, Watermark.Read(disk, owner), format);
        return reading.Damage is { } damage ? throw damagedSnapshot ?? damage : reading.PutInto(findings);
    }

    public static Stream OpenSnapshot(IDisk disk, SnapshotMark mark, Guid clusterId) =>
        OpenSnapshot(disk, SnapshotName.For(mark.Index, mark.Term), clusterId, out _);

    private static SnapshotMark? NewestSnapshot(
        IDisk disk, string[] names, Guid clusterId, out LogDamagedException? damage)
    {
        damage = null;
        foreach (var name in names.Where(static name => SnapshotName.TryParse(name, "", out _, out _)).Reverse())
        {
            try
            {
                using var content = OpenSnapshot(disk, name, clusterId, out var mark);
                content.CopyTo(Stream.Null);
                return SnapshotName.For(mark.Index, mark.Term) == name
                    ? mark
                    : throw new LogDamagedException(name, 0, $"this is a copy of the snapshot up to {mark.Index}.");
            }
            catch (LogDamagedException found)
            {
                // Nothing is lost if the log continues from an older one.
                damage ??= found;
            }
        }

        return null;
    }

    private static SnapshotReadStream OpenSnapshot(IDisk disk, string name, Guid clusterId, out SnapshotMark mark)
    {
        var file = disk.Open(name);
        try
        {
            var header = SnapshotHeader.Read(
                file, name, clusterId, SnapshotFormat, static rest => ([], Membership.Decode(rest), Lineage.Empty));
            mark = header.Mark;
            return new SnapshotReadStream(file, new SnapshotBlocks(file, name, header));
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Rewrites the records of a frame as today's, with zeros for what is new (<see cref="RecordKind"/>).
    /// </summary>
    private static ReadOnlySpan<byte> WithProposals(ReadOnlySpan<byte> body)
    {
        const int EntryHeadBytes = 22;
        const int PayloadLengthOffset = 2;
        var records = new ArrayBufferWriter<byte>();
        while (!body.IsEmpty)
        {
            var (headBytes, newBytes) = (RecordKind)body[0] switch
            {
                RecordKind.Entry => (EntryHeadBytes, 24),
                RecordKind.HardState => (17, 8),
                RecordKind.Commit => (9, 0),
                _ => (17, 0),
            };
            var head = Take(ref body, headBytes);
            records.Write(head);
            records.GetSpan(newBytes)[..newBytes].Clear();
            records.Advance(newBytes);
            if ((RecordKind)head[0] == RecordKind.Entry)
                records.Write(Take(ref body, BinaryPrimitives.ReadInt32LittleEndian(head[PayloadLengthOffset..])));
        }

        return records.WrittenSpan;
    }

    private static ReadOnlySpan<byte> Take(ref ReadOnlySpan<byte> rest, int count)
    {
        if (count < 0 || count > rest.Length)
            throw new FormatException("a record that ends behind its batch.");
        var taken = rest[..count];
        rest = rest[count..];
        return taken;
    }
}
