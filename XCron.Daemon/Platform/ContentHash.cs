namespace XCron.Daemon.Platform;

/// <summary>
/// A 128-bit FNV-1a hash that detects different content. Use it only if nobody gains anything from a collision. It is
/// not SHA-256, because .NET needs OpenSSL for that, and a node that encrypts nothing must run without OpenSSL.
/// </summary>
internal struct ContentHash()
{
    private static readonly UInt128 Prime = new(1 << 24, 0x13B);

    public UInt128 Value { get; private set; } = new(0x6C62272E07BB0142, 0x62B821756295C58D);

    public void Append(ReadOnlySpan<byte> content)
    {
        var hash = Value;
        foreach (var octet in content)
            hash = (hash ^ octet) * Prime;
        Value = hash;
    }
}
