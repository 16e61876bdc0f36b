using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Contract;
using XCron.Daemon.State;

namespace XCron.Daemon.Api.Access;

/// <summary>
/// An API key in the configuration: the role and the SHA-256 of the key as "read:sha256:HEX", or with a label for the
/// audit log as "read:LABEL:sha256:HEX". Both can end with ":PREFIX".
/// </summary>
internal sealed partial record ApiKeyHash
{
    /// <summary>The shortest allowed key. Shorter ones could be guessed from the hash.</summary>
    public const int MinKeyLength = 20;

    private const string Algorithm = "sha256:";
    private const int RandomBytes = 32;

    private readonly byte[] _bytes;

    // Empty if the configuration gives no label.
    private readonly string _label;

    private ApiKeyHash(ApiRole role, string label, string hex, NamePrefix? prefix)
    {
        Role = role;
        _label = label;
        Hex = hex;
        Prefix = prefix;
        _bytes = Convert.FromHexString(hex);
        Holder = new Identity(hex, role, prefix) { Label = ConfiguredLabel, LogName = Label };
    }

    /// <summary>Whoever sends this key.</summary>
    public Identity Holder { get; }

    public ApiRole Role { get; }

    /// <summary>The configured label, or the first digits of the hash.</summary>
    public string Label => ConfiguredLabel ?? Hex[..8];

    public string? ConfiguredLabel => _label.Length > 0 ? _label : null;

    /// <summary>64 digits in lower case.</summary>
    public string Hex { get; }

    /// <summary>The names that the key is limited to. Null for all.</summary>
    public NamePrefix? Prefix { get; }

    public ReadOnlySpan<byte> Bytes => _bytes;

    public bool Equals(ApiKeyHash? other) =>
        other is not null && Role == other.Role && _label == other._label && Hex == other.Hex && Prefix == other.Prefix;

    public override int GetHashCode() => HashCode.Combine(Role, Hex);

    public static bool TryParse(string text, [NotNullWhen(true)] out ApiKeyHash? hash)
    {
        hash = null;
        NamePrefix? prefix = null;
        var parts = Entry().Match(text).Groups;
        var isMatch = parts[0].Success;
        if (!isMatch || (parts["prefix"].Success && !NamePrefix.TryParse(parts["prefix"].Value, out prefix)))
            return false;
        var role = Enum.Parse<ApiRole>(parts["role"].Value, ignoreCase: true);
        hash = new ApiKeyHash(role, parts["label"].Value, parts["hex"].Value.ToLowerInvariant(), prefix);
        return true;
    }

    /// <summary>"sha256:HEX", to follow a role.</summary>
    public static string Hash(string key) =>
        Algorithm + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(key)));

    /// <summary>A new key of 256 random bits.</summary>
    public static string NewKey() => $"xcron_{Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(RandomBytes))}";

    /// <summary>Returns the hash as it is written in the configuration.</summary>
    public override string ToString() =>
        $"{Role.Name()}:{(_label.Length > 0 ? $"{_label}:" : "")}{Algorithm}{Hex}"
        + (Prefix is null ? "" : $":{Prefix}");

    [GeneratedRegex(
        @"\A(?<role>read|operate|write|admin):((?<label>[A-Za-z0-9._-]{1,64}):)?"
        + @"sha256:(?<hex>[0-9A-Fa-f]{64})(:(?<prefix>.*))?\z")]
    private static partial Regex Entry();
}
