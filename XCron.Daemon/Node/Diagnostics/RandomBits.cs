namespace XCron.Daemon.Node.Diagnostics;

/// <summary>Gets random bits from the system through a Guid, which works without OpenSSL.</summary>
internal static class RandomBits
{
    /// <summary>Each half of a Guid has a few fixed bits. They are in different places, so this mixes both.</summary>
    public static ulong Next()
    {
        var bytes = Guid.NewGuid().ToByteArray();
        return BitConverter.ToUInt64(bytes) ^ BitConverter.ToUInt64(bytes, 8);
    }
}
