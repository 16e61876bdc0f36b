using System.Buffers.Binary;

namespace XCron.Raft.Storage;

/// <summary>
/// The file of a node's identity: magic, format u32, membership length i32, node id u64, cluster id, flags u32, 4 bytes
/// that are zero, the membership's bytes, and last the CRC-32C of all of it.
/// </summary>
internal static class IdentityFile
{
    public const string Name = "identity";

    /// <summary>It also stands for the formats of the other files: it rises when one of them does.</summary>
    public const uint Format = 3;

    private const string AsideName = "identity.tmp";
    private const ulong Magic = 0x4449_434E_4F52_4358; // "XCRONCID"
    private const uint HasLogFlag = 1;
    private const int FlagsOffset = 40;
    private const int HeadBytes = 48;
    private const int CrcBytes = 4;
    private const int MaxBytes = 1 << 20;
    private const int MaxDraws = 100;

    /// <summary>Reads the identity of a data directory. Creates one if the directory is empty.</summary>
    /// <exception cref="LogDamagedException">The file is damaged, or it is missing although there is a log. The node
    /// must not continue with a new identity.</exception>
    /// <exception cref="UnsupportedFormatException">Another version wrote it.</exception>
    public static NodeIdentity LoadOrCreate(IDisk disk, Func<ulong> random)
    {
        var isExpected = disk.List().Any(IsOfLog);
        if (TryLoad(disk, isExpected) is { } known)
        {
            // The last process may have died between the rename and its sync.
            disk.SyncDirectory();
            return known;
        }

        var draws = 0;
        ulong id;
        do
        {
            Invariant.Require(draws++ < MaxDraws, "a random number is not always zero");
            id = random();
        }
        while (id == 0);

        var identity = new NodeIdentity { Node = new(id) };
        Save(disk, identity);
        return identity;
    }

    /// <summary>Reads the identity without changing anything. Null if there is none.</summary>
    /// <exception cref="LogDamagedException">The file is damaged, or missing although it should exist.</exception>
    public static NodeIdentity? TryLoad(IDisk disk, bool isExpected)
    {
        if (disk.Exists(Name))
            return Load(disk, Format);

        return isExpected
            ? throw new LogDamagedException(Name, 0, "the file is missing, though the directory holds a log.")
            : null;
    }

    /// <summary>
    /// Whether the node of a directory may belong to a cluster. This only reads, and needs no lock. It is true if only
    /// a start can tell, as with damaged files or an interrupted replacement.
    /// </summary>
    public static bool MayBeFormed(string directory)
    {
        try
        {
            var names = Directory.GetFiles(directory).Select(static path => Path.GetFileName(path)).ToList();
            if (names.Exists(static name => IsOfLog(name)
                || name is DirectoryReplacement.Decision or DirectoryReplacement.Moved))
                return true;
            if (!names.Contains(Name))
                return false;

            using var file = PosixFile.Open(Path.Join(directory, Name), Name, FileMode.Open);
            return Read(file, Format).IsFormed;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure is not DirectoryNotFoundException;
        }
    }

    /// <summary>Replaces the file. After a crash, either the old or the new file exists.</summary>
    public static void Save(IDisk disk, NodeIdentity identity) => disk.Replace(Name, AsideName, Encode(identity));

    /// <summary>Reads the file, which must have the given format.</summary>
    public static NodeIdentity Load(IDisk disk, uint expected)
    {
        using var file = disk.Open(Name);
        return Read(file, expected);
    }

    private static bool IsOfLog(string name) =>
        LogSegment.IsName(name, out _) || SnapshotName.TryParse(name, "", out _, out _);

    private static NodeIdentity Read(IDiskFile file, uint expected)
    {
        if (file.Length is < HeadBytes + CrcBytes or > MaxBytes)
            throw new LogDamagedException(Name, 0, $"an identity of {file.Length} bytes.");

        var bytes = new byte[file.Length];
        var filled = file.Read(0, bytes);
        var crc = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(bytes.Length - CrcBytes));
        if (filled < bytes.Length || BinaryPrimitives.ReadUInt64LittleEndian(bytes) != Magic
            || Checksum.Of(bytes.AsSpan(0, bytes.Length - CrcBytes)) != crc)
        {
            throw new LogDamagedException(Name, 0, "the node's identity fails its check.");
        }

        var format = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(8));
        if (format != expected)
            throw new UnsupportedFormatException(Name, format, expected);

        var membershipBytes = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(12));
        if (membershipBytes < 0 || membershipBytes != bytes.Length - HeadBytes - CrcBytes)
            throw new LogDamagedException(Name, 12, $"a membership of {membershipBytes} bytes.");

        return new()
        {
            Node = new(BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(16))),
            ClusterId = new(bytes.AsSpan(24, 16)),
            HasLog = (BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(FlagsOffset)) & HasLogFlag) != 0,
            InitialMembership = bytes.AsMemory(HeadBytes, membershipBytes),
        };
    }

    private static byte[] Encode(NodeIdentity identity)
    {
        var membership = identity.InitialMembership.Span;
        var bytes = new byte[HeadBytes + membership.Length + CrcBytes];
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes.Length, MaxBytes, nameof(identity));
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Format);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(12), membership.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), identity.Node.Value);
        identity.ClusterId.TryWriteBytes(bytes.AsSpan(24));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(FlagsOffset), identity.HasLog ? HasLogFlag : 0);
        membership.CopyTo(bytes.AsSpan(HeadBytes));
        var crc = Checksum.Of(bytes.AsSpan(0, bytes.Length - CrcBytes));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(bytes.Length - CrcBytes), crc);
        return bytes;
    }
}

/// <summary>
/// The identity of a data directory. It is created with the directory and does not depend on the node's address.
/// </summary>
internal sealed record NodeIdentity
{
    /// <summary>The node's id; random.</summary>
    public required NodeId Node { get; init; }

    /// <summary>
    /// The cluster that the node belongs to. Empty before it has joined one, and never changed after that.
    /// </summary>
    public Guid ClusterId { get; init; }

    /// <summary>The encoded first membership of the cluster. Empty before the node has joined one.</summary>
    public ReadOnlyMemory<byte> InitialMembership { get; init; }

    /// <summary>
    /// Whether the log was started. If it is missing after that, it was lost.
    /// </summary>
    public bool HasLog { get; init; }

    /// <summary>Whether the node belongs to a cluster.</summary>
    public bool IsFormed => ClusterId != Guid.Empty;
}

/// <summary>The owner of a log or snapshot. Files of other nodes or clusters are rejected.</summary>
/// <param name="ClusterId">The cluster.</param>
/// <param name="Node">The node.</param>
internal sealed record LogIdentity(Guid ClusterId, NodeId Node);
