using System.Buffers.Binary;

namespace XCron.Raft.Storage;

/// <summary>The file with what a state machine captured before its first command: its bytes, then a CRC-32C.</summary>
internal static class EmptyStateFile
{
    public const string Name = "empty-state";
    public const int MaxBytes = 16 << 20;

    private const int CrcBytes = 4;

    /// <summary>Only for a directory without a log. If a crash interrupts this, the next start repeats it.</summary>
    public static void Save(IDisk disk, byte[]? content)
    {
        if (disk.Exists(Name))
            disk.Delete(Name);
        if (content is not null)
        {
            var crc = new byte[CrcBytes];
            BinaryPrimitives.WriteUInt32LittleEndian(crc, Checksum.Of(content));
            using var file = disk.Create(Name);
            file.Write(0, [.. content, .. crc]);
            file.Sync();
        }

        disk.SyncDirectory();
    }

    /// <summary>Reads the file, which must exist. Null if it is damaged.</summary>
    public static byte[]? Load(IDisk disk)
    {
        using var file = disk.Open(Name);
        if (file.Length is < CrcBytes or > MaxBytes + CrcBytes)
            return null;

        var bytes = new byte[file.Length];
        file.Read(0, bytes);
        var content = bytes[..^CrcBytes];
        return Checksum.Of(content) == BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(^CrcBytes))
            ? content
            : null;
    }
}
