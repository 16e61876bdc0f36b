using System.Globalization;
using System.Text;

namespace XCron.Raft.Storage;

/// <summary>
/// Replaces the files in a data directory. The old files are moved to a folder in it and never deleted. This is safe
/// against a crash at any point: before the decision nothing has changed, and after it the next start completes the
/// replacement.
/// </summary>
/// <remarks>
/// <para>
/// The new files are made ready under a prefix. The decision is a file, <c>replacement</c>, put in place by a rename:
/// from then on every other file is moved into the folder, but for those it names. When they are, it is renamed to
/// <c>replacement.moved</c>: from then on the new files lose their prefix. Each phase may be repeated, and neither
/// begins before the one before it is durable. Then the decision is deleted.
/// </para>
/// <para>
/// At most <see cref="MaxFolders"/> folders of damaged files are kept, and none is taken away here: a disk that damages
/// files again and again is something to be looked at by somebody.
/// </para>
/// </remarks>
internal static class DirectoryReplacement
{
    public const int MaxFolders = 3;
    public const string Decision = "replacement";
    public const string Moved = "replacement.moved";
    public const string StagedPrefix = "next.";
    public const string DamagePrefix = "damaged-";
    public const string UpgradePrefix = "before-upgrade-";

    private const string AsideName = "replacement.tmp";
    private const string FirstLine = "xcron replacement 1";

    /// <summary>The folders with damaged files.</summary>
    public static IReadOnlyList<string> FoldersOf(IDisk disk) =>
        [.. disk.Folders().Where(static name => NumberOf(name, DamagePrefix) > 0).Order(StringComparer.Ordinal)];

    /// <summary>Whether this is the name of a folder with replaced files.</summary>
    public static bool IsFolder(string name) => NumberOf(name, DamagePrefix) > 0 || NumberOf(name, UpgradePrefix) > 0;

    /// <summary>Returns an empty place for the new files. Sync everything in it before the decision.</summary>
    public static IDisk Stage(IDisk disk)
    {
        RemoveStaged(disk);
        return new StagedDisk(disk, StagedPrefix);
    }

    /// <summary>Decides, and carries out.</summary>
    /// <param name="disk">The directory.</param>
    /// <param name="keep">The names of files that stay in place.</param>
    /// <param name="prefix">How the name of the folder begins.</param>
    /// <returns>The folder with the old files.</returns>
    public static string CarryOut(IDisk disk, IReadOnlyList<string> keep, string prefix = DamagePrefix)
    {
        Invariant.Require(
            prefix != DamagePrefix || FoldersOf(disk).Count < MaxFolders,
            "there is room for another folder of damaged files");
        var number = disk.Folders().Select(name => NumberOf(name, prefix)).DefaultIfEmpty(0).Max() + 1;
        var folder = prefix + number.ToString("d3", CultureInfo.InvariantCulture);
        Write(disk, [FirstLine, folder, .. keep]);
        Finish(disk);
        return folder;
    }

    /// <summary>
    /// Completes a replacement that was decided. If none was decided, removes files that were prepared for it.
    /// </summary>
    /// <exception cref="LogDamagedException">The decision cannot be read.</exception>
    public static void Finish(IDisk disk)
    {
        // The last process may have died between a rename of the decision and its sync.
        if (disk.Exists(Decision) || disk.Exists(Moved))
            disk.SyncDirectory();
        if (disk.Exists(Decision))
            MoveAside(disk);
        if (disk.Exists(Moved))
            PutInPlace(disk);
        RemoveStaged(disk);
    }

    private static void MoveAside(IDisk disk)
    {
        var lines = Read(disk);
        var keep = lines.AsSpan(2).ToArray();
        foreach (var name in disk.List())
        {
            var stays = name is DirectoryLock.FileName or Decision or Moved or AsideName
                || name.StartsWith(StagedPrefix, StringComparison.Ordinal) || keep.Contains(name);
            if (!stays)
                disk.MoveInto(lines[1], name);
        }

        disk.SyncDirectory();
        disk.Rename(Decision, Moved);
        disk.SyncDirectory();
    }

    private static void PutInPlace(IDisk disk)
    {
        foreach (var name in disk.List().Where(IsStaged))
            disk.Rename(name, name[StagedPrefix.Length..]);
        disk.SyncDirectory();
        disk.Delete(Moved);
        disk.SyncDirectory();
    }

    private static void RemoveStaged(IDisk disk)
    {
        var remains = disk.List().Where(static name => IsStaged(name) || name == AsideName).ToArray();
        foreach (var name in remains)
            disk.Delete(name);
        if (remains.Length > 0)
            disk.SyncDirectory();
    }

    private static void Write(IDisk disk, string[] lines)
    {
        var text = string.Join('\n', lines) + "\n";
        var bytes = Encoding.UTF8.GetBytes(text);
        using (var file = disk.Create(AsideName))
        {
            file.Write(0, [.. bytes, .. Encoding.UTF8.GetBytes(CrcLine(bytes))]);
            file.Sync();
        }

        disk.Rename(AsideName, Decision);
        disk.SyncDirectory();
    }

    private static string[] Read(IDisk disk)
    {
        using var file = disk.Open(Decision);
        var bytes = new byte[file.Length];
        _ = file.Read(0, bytes);
        var end = bytes.AsSpan().TrimEnd((byte)'\n').LastIndexOf((byte)'\n') + 1;
        var lines = Encoding.UTF8.GetString(bytes.AsSpan(0, end)).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        if (lines.Length < 2 || lines[0] != FirstLine || !IsFolder(lines[1])
            || Encoding.UTF8.GetString(bytes.AsSpan(end)) != CrcLine(bytes.AsSpan(0, end)))
        {
            throw new LogDamagedException(Decision, 0, "the decision to replace the files here fails its check.");
        }

        return lines;
    }

    private static string CrcLine(ReadOnlySpan<byte> bytes) =>
        Checksum.Of(bytes).ToString("x8", CultureInfo.InvariantCulture) + "\n";

    private static bool IsStaged(string name) => name.StartsWith(StagedPrefix, StringComparison.Ordinal);

    /// <summary>Returns 0 for other names.</summary>
    private static int NumberOf(string folder, string prefix) =>
        folder.StartsWith(prefix, StringComparison.Ordinal)
        && int.TryParse(
            folder.AsSpan(prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : 0;
}

/// <summary>
/// The files in a directory that have a prefix. They appear without the prefix. This is where the new content of the
/// directory is prepared.
/// </summary>
internal sealed class StagedDisk(IDisk disk, string prefix) : IDisk
{
    public long FreeBytes => disk.FreeBytes;

    public IReadOnlyList<string> List() =>
    [
        .. disk.List()
            .Where(name => name.StartsWith(prefix, StringComparison.Ordinal))
            .Select(name => name[prefix.Length..]),
    ];

    public bool Exists(string name) => disk.Exists(prefix + name);

    public IDiskFile Open(string name) => disk.Open(prefix + name);

    public IDiskFile Create(string name) => disk.Create(prefix + name);

    public void Rename(string from, string to) => disk.Rename(prefix + from, prefix + to);

    public void Delete(string name) => disk.Delete(prefix + name);

    public void MoveInto(string folder, string name) => disk.MoveInto(folder, prefix + name);

    public IReadOnlyList<string> Folders() => disk.Folders();

    public void SyncDirectory() => disk.SyncDirectory();
}

/// <summary>Writes the recovered content of a directory as the beginning of a new log.</summary>
internal static class LogRewrite
{
    private const int BytesAtOnce = 4 << 20;

    // Small, because this may be its only content. The next segment has the configured size.
    private static readonly LogOptions Options = new() { SegmentBytes = 1 << 20 };

    /// <param name="staged">The place for the new files. It is empty, and becomes valid only when the caller decides
    /// so.</param>
    /// <param name="identity">The cluster and the node of the new log.</param>
    /// <param name="findings">Contains the hard state, and the entries that follow the snapshot.</param>
    /// <param name="added">An additional entry, or null. It counts as committed, and so do all entries before
    /// it.</param>
    public static void Write(IDisk staged, NodeIdentity identity, DirectoryFindings findings, Membership? added)
    {
        IdentityFile.Save(staged, identity);
        using var log = WriteAheadLog.Open(staged, new(identity.ClusterId, identity.Node), Options, null);
        log.Append(findings.Snapshot, null, [], null, LogIndex.Zero);
        var bytes = 0L;
        foreach (var entry in findings.Entries)
        {
            log.Append(null, null, [entry], null, LogIndex.Zero);
            bytes += entry.Payload.Length;
            if (bytes < BytesAtOnce)
                continue;

            log.Flush();
            bytes = 0;
        }

        var state = findings.HardState;
        var last = findings.Last.Next;
        if (added is null)
            log.Append(null, null, [], state, findings.Commit);
        else
            log.Append(null, null, [new(last, state.Term, EntryKind.Configuration, added.Encode())], state, last);
        log.Flush();
        log.Confirm();
    }
}
