using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Collections;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Platform;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// The settings that must agree on all nodes. Their digests go to other members, and nowhere else. Thread-safe.
/// </summary>
internal sealed class SharedSettings(XCronOptions started)
{
    // Written by a reload, read by Refresh.
    private volatile XCronOptions _options = started;
    private XCronOptions _digested = started;

    // Written by Refresh, read by calls from and to other nodes.
    private volatile SettingDigests _current = DigestsOf(started);

    public SettingDigests Current => _current;

    /// <summary>By the name of the setting. Do not modify the result.</summary>
    public MapField<string, ByteString> Digests => _current.ByName;

    /// <summary>Whether the setting with this name says who may use the API.</summary>
    public static bool GuardsApi(string name) => name == Settings.ApiKeys.Label || name == OidcRules.Section;

    public void Reload(XCronOptions options) => _options = options;

    /// <summary>
    /// Computes the digests again after a reload. With a client_secret_file it always does, because that file can
    /// change without a reload. Call this from one thread at a time.
    /// </summary>
    public void Refresh()
    {
        var options = _options;
        if (options != _digested || options.Credentials.Any(static one => one.Client?.SecretFile is not null))
        {
            _current = DigestsOf(options);
            _digested = options;
        }
    }

    /// <summary>
    /// The names of the settings that differ. One that only one of the two nodes has a digest for is no difference.
    /// </summary>
    /// <remarks>While a shared secret is replaced, the other node can have another key for its digests.</remarks>
    public IEnumerable<string> DifferentFrom(SettingDigests others)
    {
        var current = _current;
        var withSameKey = current.Key == others.Key ? current : DigestsOf(_options, others.Key);
        return
            from own in withSameKey.ByName
            where others.ByName.TryGetValue(own.Key, out var other)
                && !CryptographicOperations.FixedTimeEquals(own.Value.Span, other.Span)
            select own.Key;
    }

    private static SettingDigests DigestsOf(XCronOptions options) =>
        DigestsOf(options, new SharedSecrets(options.SharedSecrets).Presented);

    private static SettingDigests DigestsOf(XCronOptions options, string secret)
    {
        var digests = new MapField<string, ByteString>();

        // "Etc/UTC" and "UTC" are the same zone.
        var zone = options.DefaultTimezone.Timezone.Replace("Etc/", "", StringComparison.Ordinal);
        Add(Settings.DefaultTimezone.Label, [zone]);
        AddSecret(Settings.SharedSecret.Label, options.SharedSecrets);
        AddSecret(Settings.ApiKeys.Label, options.Get(Settings.ApiKeys).Select(static key => key.ToString()));
        AddSecret(
            OidcRules.Section,
            options.Oidc is { } oidc ? [$"{oidc} {string.Join(' ', options.Get(Settings.OidcRoles))}"] : []);

        // The signature of an empty message stands for a signing secret.
        AddSecret(
            Settings.SigningSecrets.Label, options.Get(Settings.SigningSecrets).Select(one => one.Sign("", "", [])));

        AddSecret($"[[{CredentialsRules.Table}]]", options.Credentials.Select(TextOf));
        Add(Settings.Allow.Label, options.Get(Settings.Allow).Select(static network => network.ToString()));
        Add(Settings.Deny.Label, options.Get(Settings.Deny).Select(static network => network.ToString()));
        Add(Settings.ProxyHosts.Label, options.Get(Settings.ProxyHosts).Select(static host => host.Text));
        Add(Settings.HandOver.Label, [options.Get(Settings.HandOver).ToString()]);

        // Nodes of 0.12 send this name, and not the label.
        Add("default_retry_for", [options.DefaultRetryFor.ToString()]);
        AddSecret(Settings.AlertsTo.Label, options.Alerts.To.Select(static to => $"{to.Hash} {to.Secret}"));
        AddSecret(Settings.HeartbeatUrl.Label, [options.Alerts.HeartbeatUrl]);
        return new(secret, digests) { IsApiGuarded = options.IsApiGuarded };

        void Add(string name, IEnumerable<string> items) =>
            digests[name] = ByteString.CopyFromUtf8(string.Join('\n', items.Distinct().Order(StringComparer.Ordinal)));

        // A secret is sent as a keyed hash, and an empty one as it is. A node without OpenSSL cannot hash, so it leaves
        // out the secrets that it has. It then notices only those that it lacks and others have.
        void AddSecret(string name, IEnumerable<string> items)
        {
            Add(name, items);
            if (digests[name] is not { IsEmpty: false } text)
                return;

            var key = Encoding.UTF8.GetBytes(name + secret);
            if (OpenSsl.IsThere)
                digests[name] = ByteString.CopyFrom(HMACSHA256.HashData(key, text.Span));
            else
                digests.Remove(name);
        }
    }

    /// <summary>
    /// What must agree of the credentials. Each node may have its own paths and its own certificate, so it only counts
    /// whether there are such files.
    /// </summary>
    private static string TextOf(ServiceCredentials credentials) =>
        $"{credentials} {credentials.Files is null} " + (credentials.Client is { } client
            ? string.Join('\t', client.TokenUrl.AbsoluteUri, client.Id, client.Scope, client.Audience, SecretOf(client))
            : "");

    private static string? SecretOf(OAuthClient client)
    {
        try
        {
            return client.ReadSecret();
        }
        catch (IOException)
        {
            return null; // differs from the nodes that can read theirs
        }
    }
}

/// <param name="Key">The shared secrets, as the node presents them. They key the digests of secret settings.</param>
/// <param name="ByName">By the name of the setting.</param>
internal sealed record SettingDigests(string Key, MapField<string, ByteString> ByName)
{
    /// <inheritdoc cref="XCronOptions.IsApiGuarded"/>
    public bool IsApiGuarded { get; init; }
}
