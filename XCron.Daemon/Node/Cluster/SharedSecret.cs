using System.Security.Cryptography;
using System.Text;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Compares a caller's secret with ours. The time this takes reveals at most the length of the secret.
/// </summary>
internal sealed class SharedSecret(string secret)
{
    private readonly byte[] _secret = Encoding.UTF8.GetBytes(secret);

    public bool Matches(string said) =>
        CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(said), _secret);
}
