using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Collections;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Diagnostics;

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
    private volatile MapField<string, ByteString> _digests = DigestsOf(started);

    /// <summary>By the name of the setting. Do not modify the result.</summary>
    public MapField<string, ByteString> Digests => _digests;

    public void Reload(XCronOptions options) => _options = options;

    /// <summary>Follows reloads, and files of secrets, which need none. Call this from one thread at a time.</summary>
    public void Refresh()
    {
        var options = _options;
        if (options != _digested || options.Callback.Credentials.Any(static one => one.Client?.SecretFile is not null))
            (_digests, _digested) = (DigestsOf(options), options);
    }

    /// <summary>A setting that only one of the two versions knows is no difference.</summary>
    public IEnumerable<string> DifferentFrom(MapField<string, ByteString> others) =>
        from own in _digests
        where others.TryGetValue(own.Key, out var other)
            && !CryptographicOperations.FixedTimeEquals(own.Value.Span, other.Span)
        select own.Key;

    private static MapField<string, ByteString> DigestsOf(XCronOptions options)
    {
        var (digests, callback) = (new MapField<string, ByteString>(), options.Callback);
        var zone = options.DefaultTimezone.Timezone.Replace("Etc/", "", StringComparison.Ordinal);
        Add(ConfigurationKeys.DefaultTimezone.Label, [zone]);
        AddSecret(ConfigurationKeys.ApiKeys.Label, options.Auth.ApiKeys.Select(static key => key.ToString()));
        AddSecret(ConfigurationKeys.SigningSecrets.Label, callback.SigningSecrets.Select(one => one.Sign("", "", [])));
        AddSecret($"[[{CredentialsRules.Table}]]", callback.Credentials.Select(TextOf));
        Add(ConfigurationKeys.Allow.Label, callback.Allow.Select(static network => network.ToString()));
        Add(ConfigurationKeys.Deny.Label, callback.Deny.Select(static network => network.ToString()));
        Add(ConfigurationKeys.ProxyHosts.Label, callback.ProxyHosts.Select(static host => host.Text));
        Add(ConfigurationKeys.HandOver.Label, [callback.HandOver.ToString()]);
        AddSecret(ConfigurationKeys.AlertsTo.Label, options.Alerts.To.Select(static to => $"{to.Hash} {to.Secret}"));
        AddSecret(ConfigurationKeys.HeartbeatUrl.Label, [options.Alerts.HeartbeatUrl]);
        return digests;

        void Add(string name, IEnumerable<string> items) =>
            digests[name] = ByteString.CopyFromUtf8(string.Join('\n', items.Distinct().Order(StringComparer.Ordinal)));

        // A node without OpenSSL cannot hash, so it compares only whether others have what it lacks.
        void AddSecret(string name, IEnumerable<string> items)
        {
            Add(name, items);
            if (digests[name] is not { IsEmpty: false } text)
                return;

            var key = Encoding.UTF8.GetBytes(name + options.Peer.SharedSecret);
            if (OpenSsl.IsThere)
                digests[name] = ByteString.CopyFrom(HMACSHA256.HashData(key, text.Span));
            else
                digests.Remove(name);
        }
    }

    /// <summary>Each node may have its own paths and its own certificate.</summary>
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
