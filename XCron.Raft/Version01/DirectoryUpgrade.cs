using XCron.Raft.Storage;

namespace XCron.Raft.Version01;

/// <summary>
/// Converts a data directory of version 0.1. The node keeps its identity, term and vote, and every entry keeps its
/// index and term. Entries that the node does not know to be committed stay in the log. So for Raft this is an ordinary
/// restart, and the nodes of a cluster can convert and start in any order.
/// </summary>
internal static class DirectoryUpgrade
{
    /// <summary>
    /// Completes a replacement of files that a crash has interrupted, and converts the directory if it is of 0.1. The
    /// caller holds the lock.
    /// </summary>
    /// <param name="disk">The directory.</param>
    /// <param name="converter">Null: commands and the content of the snapshot stay as they are.</param>
    /// <returns>The folder with the old files, or null if nothing was converted.</returns>
    /// <exception cref="UnsupportedFormatException">Version 0.1 has to repair the directory first.</exception>
    public static string? Run(IDisk disk, IDataConverter? converter)
    {
        // The decisions of 0.1 to replace files have other names than today's, but their new files have the same.
        if (disk.Exists("renewal") || disk.Exists("renewal.moved"))
            throw Refusal("a recovery was interrupted.");

        DirectoryReplacement.Finish(disk);
        if (OldIdentityOf(disk) is not { } identity)
            return null;

        try
        {
            Stage(disk, identity, converter);
        }
        catch (Exception failure) when (failure is LogDamagedException or InvalidDataException)
        {
            DirectoryReplacement.Finish(disk);
            throw Refusal(failure.Message);
        }
        catch (UnsupportedFormatException other)
        {
            throw new UnsupportedFormatException(
                other.File, other.Format,
                $"{other.File} is from a build between versions 0.1 and 0.2. Start the version that wrote it.");
        }

        // The directory may also have files of the application.
        string[] keep = [.. disk.List().Where(static name => !IsOfRaft(name))];
        return DirectoryReplacement.CarryOut(disk, keep, DirectoryReplacement.UpgradePrefix);
    }

    /// <summary>Converts an entry that is not known to be committed.</summary>
    public static LogEntry Convert(LogEntry entry, IDataConverter? converter)
    {
        if (converter is null || entry.Kind != EntryKind.Command)
            return entry;

        var command = converter.Convert(entry.Payload.Span);
        return command.Length <= RaftOptions.LargestEntryBytes
            ? entry with { Payload = command.ToArray() }
            : throw new InvalidDataException($"entry {entry.Index} would have {command.Length} bytes.");
    }

    private static NodeIdentity? OldIdentityOf(IDisk disk)
    {
        try
        {
            return disk.Exists(IdentityFile.Name) ? IdentityFile.Load(disk, OldFiles.IdentityFormat) : null;
        }
        catch (IOException other) when (other is UnsupportedFormatException or LogDamagedException)
        {
            // It is not of 0.1, or nobody can tell. Whoever opens the directory next reports what is wrong.
            return null;
        }
    }

    private static void Stage(IDisk disk, NodeIdentity identity, IDataConverter? converter)
    {
        var old = OldFiles.Read(disk, identity);
        var staged = DirectoryReplacement.Stage(disk);
        if (!identity.IsFormed)
        {
            IdentityFile.Save(staged, identity);
            return;
        }

        using var content = old.Snapshot is { } mark ? OldFiles.OpenSnapshot(disk, mark, identity.ClusterId) : null;
        var committed = converter is null ? [] : old.Entries.TakeWhile(entry => entry.Index <= old.Commit).ToArray();
        if (content is not null)
            converter?.Restore(content);
        foreach (var entry in committed.Where(static entry => entry.Kind == EntryKind.Command))
            converter!.Apply(entry.Payload.Span);

        var snapshot = MarkAfter(old.Snapshot, committed);
        if (snapshot is not null)
        {
            using var writer = new SnapshotStore(staged, new(identity.ClusterId, identity.Node)).Create(snapshot);
            if (converter is null)
                content!.CopyTo(writer);
            else
                converter.WriteSnapshot(writer);
            writer.Complete();
        }

        LogEntry[] rest = [.. old.Entries.Skip(committed.Length).Select(entry => Convert(entry, converter))];
        LogRewrite.Write(staged, identity, old with { Snapshot = snapshot, Entries = rest }, added: null);
    }

    private static SnapshotMark? MarkAfter(SnapshotMark? snapshot, LogEntry[] entries)
    {
        if (entries is not [.., var last])
            return snapshot;

        // A log without a snapshot begins with a configuration.
        return Array.FindLast(entries, static entry => entry.Kind == EntryKind.Configuration) is { } members
            ? new(last.Index, last.Term, Membership.Decode(members.Payload.Span), members.Index)
            : snapshot! with { Index = last.Index, Term = last.Term };
    }

    private static bool IsOfRaft(string name) =>
        name is IdentityFile.Name or Watermark.Name || LogSegment.IsName(name, out _)
        || name.StartsWith(SpareSegments.Prefix, StringComparison.Ordinal)
        || name.StartsWith(SnapshotName.Prefix, StringComparison.Ordinal);

    private static UnsupportedFormatException Refusal(string why) => new(
        IdentityFile.Name,
        OldFiles.IdentityFormat,
        $"The data of version 0.1 cannot be converted and is unchanged: {why} Start version 0.1 on it, which repairs "
        + "it or says how. Then stop it, and upgrade again.");
}
