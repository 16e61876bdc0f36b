using System.Security.Cryptography;
using System.Text;

namespace XCron.Raft;

/// <summary>
/// The passwords by which the nodes of a cluster know each other. Two nodes accept each other if they have one in
/// common, or if both have none. To replace a secret, give all nodes the old and the new one, and then only the new
/// one. Thread-safe.
/// </summary>
public sealed class SharedSecrets
{
    /// <summary>The secret in use, and the next or the previous one.</summary>
    public const int MaxCount = 2;

    private const char Separator = '\0';

    // Replaced as a whole, and read by all connections. No secret at all is one empty text.
    private volatile string[] _secrets;

    /// <summary>Begins with these secrets.</summary>
    /// <inheritdoc cref="Replace" path="/param|/exception"/>
    public SharedSecrets(params IReadOnlyList<string> secrets) => _secrets = Checked(secrets);

    /// <summary>What a caller sends, for <see cref="Match"/> on the other side. Empty if there is no secret.</summary>
    public string Presented => string.Join(Separator, _secrets);

    /// <summary>Applies to new connections and calls. Open streams between members stay open.</summary>
    /// <param name="secrets">At most <see cref="MaxCount"/>. Of two, none may be empty or have a NUL.</param>
    /// <exception cref="ArgumentException">The secrets are not like that.</exception>
    public void Replace(params IReadOnlyList<string> secrets) => _secrets = Checked(secrets);

    /// <summary>
    /// Returns a secret that the caller and this node have in common, or null if it must be refused. The time that
    /// this takes reveals at most the lengths of the secrets.
    /// </summary>
    /// <param name="presented">The <see cref="Presented"/> of the caller.</param>
    public string? Match(string presented)
    {
        ArgumentNullException.ThrowIfNull(presented);
        string? common = null;
        foreach (var own in _secrets)
        {
            foreach (var theirs in presented.Split(Separator, MaxCount).Append(presented))
            {
                if (CryptographicOperations.FixedTimeEquals(
                    Encoding.UTF8.GetBytes(theirs), Encoding.UTF8.GetBytes(own)))
                    common = own;
            }
        }

        return common;
    }

    private static string[] Checked(IReadOnlyList<string> secrets)
    {
        ArgumentNullException.ThrowIfNull(secrets);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(secrets.Count, MaxCount, nameof(secrets));
        if (secrets.Count > 1 && secrets.Any(static one => string.IsNullOrEmpty(one) || one.Contains(Separator)))
            throw new ArgumentException("One of two secrets is empty or has a NUL.", nameof(secrets));
        return secrets.Count == 0 ? [""] : [.. secrets];
    }
}
