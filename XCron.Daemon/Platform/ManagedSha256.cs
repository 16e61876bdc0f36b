using Org.BouncyCastle.Crypto.Digests;

namespace XCron.Daemon.Platform;

/// <summary>
/// Computes the SHA-256 of data that is not secret. On Linux, .NET's own SHA256 ends the process if libssl is missing.
/// A node that encrypts nothing must work without that library.
/// </summary>
internal sealed class ManagedSha256
{
    private readonly Sha256Digest _digest = new();

    public static byte[] Of(ReadOnlySpan<byte> bytes)
    {
        var hash = new ManagedSha256();
        hash.Add(bytes);
        return hash.Finish();
    }

    public void Add(ReadOnlySpan<byte> bytes) => _digest.BlockUpdate(bytes);

    public byte[] Finish()
    {
        var hash = new byte[_digest.GetDigestSize()];
        _digest.DoFinal(hash);
        return hash;
    }
}
