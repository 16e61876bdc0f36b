using Org.BouncyCastle.Crypto.Digests;

namespace XCron.Daemon.Basics.Formats.Text;

/// <summary>
/// The SHA-256 of something that is no secret. On Linux, that of .NET ends the process if libssl is missing, and a node
/// that encrypts nothing must work without it.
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
