using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text;

namespace XCron.Raft.Storage;

/// <summary>Why a directory must not run as its node again.</summary>
internal enum SeatLoss : byte
{
    None = 0,

    /// <summary>Another directory fills its seat, or is newer.</summary>
    Retired = 1,

    /// <summary>See <see cref="LogDamagedException.IsOutdated"/>.</summary>
    Outdated = 2,

    /// <summary>See <see cref="LogDivergedException"/>.</summary>
    Diverged = 3,
}

/// <summary>What a directory knows about its place in the cluster, beyond its log.</summary>
internal sealed record SeatNotes
{
    /// <summary>The address at which the node last saw itself in a committed membership, or empty.</summary>
    public string Address { get; init; } = "";

    /// <summary>The index of that membership.</summary>
    public LogIndex Index { get; init; }

    /// <summary>The addresses that the node has asked for since then, the oldest first.</summary>
    public ImmutableArray<string> Asked { get; init; } = [];

    /// <inheritdoc cref="Origin.IsTrusted"/>
    public bool IsTrusted { get; init; }

    public SeatLoss Loss { get; init; }

    /// <summary>A sentence that says what caused the loss.</summary>
    public string Cause { get; init; } = "";
}

/// <summary>
/// The file of the <see cref="SeatNotes"/>: format u8, index i64, loss u8, trusted u8, the cause, the address, the
/// number of asked addresses u8, those addresses, and a CRC-32C. Each text begins with its length as a varint.
/// </summary>
internal static class SeatFile
{
    public const string Name = "seat";

    private const string AsideName = "seat.tmp";
    private const byte Format = 1;
    private const int CrcBytes = 4;
    private const int MaxBytes = 1 << 16;

    /// <summary>A damaged file counts as missing, because the node finds out again whatever matters in it.</summary>
    /// <exception cref="UnsupportedFormatException">A newer version wrote it.</exception>
    public static SeatNotes Load(IDisk disk)
    {
        if (!disk.Exists(Name))
            return new();

        using var file = disk.Open(Name);
        var bytes = new byte[Math.Min(file.Length, MaxBytes)];
        if (file.Read(0, bytes) <= CrcBytes
            || Checksum.Of(bytes.AsSpan(..^CrcBytes))
                != BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(^CrcBytes..)))
            return new();

        using var reader = new BinaryReader(new MemoryStream(bytes), Encoding.UTF8);
        if (reader.ReadByte() is var format and not Format)
            throw new UnsupportedFormatException(Name, format, Format);

        return new SeatNotes
        {
            Index = new LogIndex(reader.ReadInt64()),
            Loss = (SeatLoss)reader.ReadByte(),
            IsTrusted = reader.ReadBoolean(),
            Cause = reader.ReadString(),
            Address = reader.ReadString(),
            Asked = [.. Enumerable.Range(0, reader.ReadByte()).Select(_ => reader.ReadString())],
        };
    }

    /// <summary>Replaces the file. After a crash, either the old or the new file exists.</summary>
    public static void Save(IDisk disk, SeatNotes notes)
    {
        using var content = new MemoryStream();
        using var writer = new BinaryWriter(content, Encoding.UTF8);
        writer.Write(Format);
        writer.Write(notes.Index.Value);
        writer.Write((byte)notes.Loss);
        writer.Write(notes.IsTrusted);
        writer.Write(notes.Cause);
        writer.Write(notes.Address);
        writer.Write(checked((byte)notes.Asked.Length));
        foreach (var address in notes.Asked)
            writer.Write(address);
        writer.Write(Checksum.Of(content.ToArray()));
        disk.Replace(Name, AsideName, content.ToArray());
    }
}
