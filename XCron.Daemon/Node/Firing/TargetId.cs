using System.Runtime.CompilerServices;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Node.Firing;

/// <summary>The host and port of a callback, as a 64-bit hash, so that a target needs no string.</summary>
internal readonly record struct TargetId(ulong Hash)
{
    /// <summary>
    /// The upper half of the hash. A service account changes only the lower half, so this one is the same in every
    /// process, and can be stored.
    /// </summary>
    public uint Host => (uint)(Hash >> 32);

    /// <summary>
    /// The callbacks of an account are a target of their own, so that they hold up no others while they wait for a
    /// token. A damaged definition has a target too: its attempt is recorded as failed.
    /// </summary>
    public static TargetId Of(EncodedDefinition definition, ServiceAccounts accounts)
    {
        try
        {
            var target = OfUrl(definition.Utf8Url);
            var account = accounts.All.IsEmpty ? null : accounts.Find(definition.Url, definition.Name);
            return account is null ? target : new TargetId(target.Hash ^ (uint)RuntimeHelpers.GetHashCode(account));
        }
        catch (Exception damage) when (damage is InvalidDataException or UriFormatException)
        {
            return OfUrl([]);
        }
    }

    /// <summary>
    /// Hashes the host and port as they are written, ignoring case. A text without :// is hashed whole.
    /// </summary>
    public static TargetId OfUrl(ReadOnlySpan<byte> url)
    {
        var schemeEnd = url.IndexOf("://"u8);
        if (schemeEnd >= 0)
        {
            url = url[(schemeEnd + 3)..];
            var end = url.IndexOfAny("/?#\\"u8);
            if (end >= 0)
                url = url[..end];
            url = url[(url.LastIndexOf((byte)'@') + 1)..];
        }

        // FNV-1a.
        var hash = 0xCBF29CE484222325;
        foreach (var unit in url)
            hash = (hash ^ (uint)(char.IsAsciiLetterUpper((char)unit) ? unit | 0x20 : unit)) * 0x100000001B3;
        return new TargetId(hash);
    }
}
