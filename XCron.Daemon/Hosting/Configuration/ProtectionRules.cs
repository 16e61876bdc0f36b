using static XCron.Daemon.Hosting.Configuration.Settings;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>
/// Keeps a protection from being switched off by accident. Compose passes an unset variable as an empty one, and a
/// shell does the same to an option. So only the file can say that such a setting is empty.
/// </summary>
internal static class ProtectionRules
{
    /// <summary>These hold no secret, but without them a node is open, leaks its data, or can lose it.</summary>
    private static readonly ConfigurationKey[] BesidesSecrets =
    [
        SharedSecretFile, OidcIssuer, OidcAudience, OidcRoles, PeerCert, PeerKey, PeerCa, HttpCert, HttpKey, TargetCa,
        ClientCert, ClientKey, Allow, Deny, ProxyHosts, BackupTo, S3Endpoint,
    ];

    public static bool Protects(ConfigurationKey key) => key.IsSecret || BesidesSecrets.Contains(key);

    /// <summary>Returns a sentence for each protection that an empty variable or option would switch off.</summary>
    public static IEnumerable<string> Broken(ConfigurationValues values) =>
        from key in Settings.All
        where Protects(key) && values.WhereEmptied(key) is not null && !HasSubstitute(key, values)
        let empty = key.DefaultToml.StartsWith('[') ? "[]" : "\"\""
        select $"{values.WhereFirst(key)}: is empty, and would switch off {key.Label} ({values.WhereEmptied(key)}). "
            + $"Remove it, or give it a value. To switch that off on purpose, write {key.Name} = {empty} under "
            + $"[{key.Section}] in the file.";

    /// <summary>The two settings for the shared secret exclude each other, so one is emptied for the other.</summary>
    private static bool HasSubstitute(ConfigurationKey key, ConfigurationValues values) =>
        (key == SharedSecret && values.Get(SharedSecretFile).Length > 0)
        || (key == SharedSecretFile && values.HasItems(SharedSecret));
}
