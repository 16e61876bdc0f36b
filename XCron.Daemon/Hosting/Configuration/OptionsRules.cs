using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.Platform;
using static XCron.Daemon.Hosting.Configuration.Settings;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>Rules that involve several settings. Each setting alone was already checked.</summary>
internal static class OptionsRules
{
    private const int HeartbeatsInElection = 10;
    private const int RequestsInSegment = 4;

    /// <summary>Returns a sentence for each broken rule.</summary>
    public static IEnumerable<string> Broken(ConfigurationValues values) =>
    [
        .. Timeouts(values), .. Sizes(values), .. Ports(values), .. Peers(values), .. Proxies(values), .. Keys(values),
        .. RequiredKeys(values), .. OidcRules.Broken(values),
    ];

    private static IEnumerable<string> Timeouts(ConfigurationValues values)
    {
        var election = values.Get(ElectionTimeout);
        var heartbeat = values.Get(HeartbeatInterval);
        if (heartbeat * HeartbeatsInElection > election)
            yield return Sentence(values, [HeartbeatInterval, ElectionTimeout],
                $"heartbeat_interval_ms is {heartbeat.TotalMilliseconds}; must be at most a tenth of "
                + $"election_timeout_ms ({election.TotalMilliseconds}).");

        var owner = values.Get(OwnerTimeout);
        if (owner < election)
            yield return Sentence(values, [OwnerTimeout, ElectionTimeout],
                $"owner_timeout is {owner.TotalSeconds} s; must be at least election_timeout_ms "
                + $"({election.TotalMilliseconds}).");

        var misfire = values.Get(MisfireThreshold);
        if (misfire <= owner)
            yield return Sentence(values, [MisfireThreshold, OwnerTimeout],
                $"misfire_threshold is {misfire.TotalSeconds} s; must be longer than owner_timeout "
                + $"({owner.TotalSeconds} s).");
    }

    private static IEnumerable<string> Sizes(ConfigurationValues values)
    {
        var request = values.Get(MaxRequestBytes);
        var segment = values.Get(SegmentBytes);
        if (request > segment / RequestsInSegment)
            yield return Sentence(values, [MaxRequestBytes, SegmentBytes],
                $"max_request_bytes is {request}; must be at most a quarter of segment_bytes ({segment}).");

        var perHost = values.Get(MaxPerHost);
        var concurrent = values.Get(MaxConcurrent);
        if (perHost > concurrent)
            yield return Sentence(values, [MaxPerHost, MaxConcurrent],
                $"max_per_host is {perHost}; must be at most max_concurrent ({concurrent}).");
    }

    private static IEnumerable<string> Ports(ConfigurationValues values)
    {
        TypedKey<int>[] ports = [HttpPort, MonitorPort, PeerPort];
        return from later in Enumerable.Range(0, ports.Length)
               from earlier in Enumerable.Range(0, later)
               where values.Get(ports[later]) == values.Get(ports[earlier])
               select Sentence(values, [ports[later], ports[earlier]],
                   $"{ports[later].Name} is {values.Get(ports[later])}, and so is {ports[earlier].Name}; each needs a "
                   + "different port.");
    }

    private static IEnumerable<string> Peers(ConfigurationValues values)
    {
        var hosts = values.Get(PeerHosts);
        var self = values.Get(Self);
        var join = values.Get(Join);
        if (join.Count > 0 && hosts.Count > 0)
            yield return Sentence(values, [Join, PeerHosts],
                "[peer] join and peer_hosts are both given; use only one of them: peer_hosts for a new cluster, join "
                + "for an existing one.");
        if (join.Count == 0 && values.Get(Learner))
            yield return Sentence(values, [Learner, Join],
                "[peer] learner is true, but join is empty; a learner must join an existing cluster.");
        if (join.Count == 1 && join[0] == self)
            yield return Sentence(values, [Join, Self],
                $"[peer] join has only \"{self}\", which is this node itself; must have other nodes of the cluster.");

        var loopback = hosts.FirstOrDefault(IsLoopback);
        var outward = hosts.FirstOrDefault(host => !IsLoopback(host));
        if (loopback is not null && outward is not null)
            yield return Sentence(values, [PeerHosts],
                $"[peer] peer_hosts has \"{loopback}\", which means a different machine on each node, and also "
                + $"\"{outward}\"; must have only addresses that mean the same machine on every node.");
    }

    private static IEnumerable<string> Proxies(ConfigurationValues values)
    {
        if ((values.Get(Proxy).Length == 0) != (values.Get(ProxyHosts).Count == 0))
            yield return Sentence(values, [Proxy, ProxyHosts],
                "only one of [callback] proxy and proxy_hosts is given; must be both, because the proxy is used only "
                + "for those hosts.");
    }

    private static IEnumerable<string> Keys(ConfigurationValues values) => values.Get(ApiKeys)
        .GroupBy(static key => key.Hex, StringComparer.Ordinal)
        .Where(static same => same.DistinctBy(static key => key.Prefix).Count() > 1)
        .Select(same => Sentence(values, [ApiKeys],
            $"api_keys has the key {same.First().Label} with different prefixes; a key can have only one, so create "
            + "a key for each prefix."));

    private static IEnumerable<string> RequiredKeys(ConfigurationValues values)
    {
        if (values.Get(AuthRequired) && !values.HasItems(ApiKeys) && values.Get(OidcIssuer).Length == 0)
            yield return Sentence(values, [AuthRequired],
                "[auth] required is true, but there are neither api_keys nor [auth.oidc]; add one of them to the "
                + "file. xcron init writes a file with keys.");
    }

    private static bool IsLoopback(string host) => HostPort.TryParse(host, out var parsed) && parsed.IsLoopback;

    private static string Sentence(ConfigurationValues values, ConfigurationKey[] keys, string sentence) =>
        $"{values.WhereFirst(keys)}: {sentence}";
}

/// <summary>What the machine must have to run a node with these settings.</summary>
internal static class MachineRules
{
    /// <summary>Returns a sentence for each thing that is missing.</summary>
    public static IEnumerable<string> Broken(ConfigurationValues values, ProcessEnvironment environment)
    {
        // Each setting comes with the length of its text or list, which is 0 if it is not used.
        (ConfigurationKey Key, int Length)[] needingOpenSsl =
        [
            .. new[] { PeerCert, HttpCert, TargetCa, ClientCert, LocalKeyFile, OidcIssuer }
                .Select(key => (key, values.Get(key).Length)),
            (SigningSecrets, values.Get(SigningSecrets).Count), (AlertsTo, values.Get(AlertsTo).Count),
            (ApiKeys, values.Get(ApiKeys).Count),
        ];
        foreach (var (key, length) in needingOpenSsl)
        {
            if (!environment.HasOpenSsl && length > 0 && values.WhereWritten(key) is { } where)
                yield return $"{where}: {key.Label} needs {OpenSsl.Missing}.";
        }

        foreach (var (name, value) in environment.Environment)
        {
            if (!environment.HasOpenSsl && TelemetryVariables.IsEndpoint(name, value)
                && value.TrimStart().StartsWith("https:", StringComparison.OrdinalIgnoreCase))
                yield return $"{name}: https needs {OpenSsl.Missing}.";
        }

        var concurrent = values.Get(MaxConcurrent);
        var snapshot = values.Get(SnapshotLogBytes);
        var segment = values.Get(SegmentBytes);
        var hasTooFewDescriptors = environment.Descriptors.Clients(concurrent, snapshot, segment) is null;
        if (hasTooFewDescriptors)
        {
            yield return $"{values.WhereFirst(MaxConcurrent, SnapshotLogBytes, SegmentBytes)}: this process may open "
                + $"{environment.Descriptors.Limit} files; must be at least "
                + $"{environment.Descriptors.Needed(concurrent, snapshot, segment)} with max_concurrent {concurrent}. "
                + "Raise the hard limit (ulimit -Hn, LimitNOFILE of systemd) or lower max_concurrent.";
        }
    }
}

/// <summary>
/// Reads all certificates once before anything starts, so that a wrong file is reported like a wrong setting.
/// </summary>
internal static class TlsRules
{
    private static readonly TypedKey<string>[] PeerKeys = [PeerCert, PeerKey, PeerCa];
    private static readonly TypedKey<string>[] HttpKeys = [HttpCert, HttpKey];
    private static readonly TypedKey<string>[] CallbackKeys = [ClientCert, ClientKey, TargetCa];

    public static TlsSection Read(ConfigurationValues values, string workingDirectory, List<string> errors)
    {
        var peer = PathsOf(PeerKeys, values, workingDirectory, errors) is [var cert, var key, var authority]
            ? new PeerTlsFiles(cert, key, authority)
            : null;
        var http = PathsOf(HttpKeys, values, workingDirectory, errors) is [var httpCert, var httpKey]
            ? new HttpTlsFiles(httpCert, httpKey)
            : null;
        var client = PathsOf([ClientCert, ClientKey], values, workingDirectory, errors);
        var roots = PathsOf([TargetCa], values, workingDirectory, errors);
        var callback = new CallbackTlsFiles(client?[0], client?[1], roots?[0]);
        if (peer is not null)
            Try(() => PeerCredentials.Read(peer), PeerKeys, values, errors);
        if (http is not null)
            Try(() => KeyedCertificate.Read(http.Certificate, http.Key), HttpKeys, values, errors);
        Try(() => CallbackCredentials.Read(callback), CallbackKeys, values, errors);
        return new TlsSection { Peer = peer, Http = http, Callback = callback };
    }

    /// <summary>Returns null if none of these settings is given. It is an error if only some are.</summary>
    private static string[]? PathsOf(
        TypedKey<string>[] keys, ConfigurationValues values, string workingDirectory, List<string> errors)
    {
        var given = keys.Where(key => values.Get(key).Length > 0).ToArray();
        if (given.Length == 0)
            return null;
        if (given.Length == keys.Length)
            return Array.ConvertAll(keys, key => Path.GetFullPath(values.Get(key), workingDirectory));

        var missing = string.Join(" and ", keys.Except(given).Select(key => key.Name));
        var first = given[0];
        var shown = ValueMistakes.Quote(values.Get(first));
        errors.Add($"{values.WhereFirst(first)}: {first.Label} is {shown}; must come with {missing}.");
        return null;
    }

    private static void Try(
        Action read, TypedKey<string>[] keys, ConfigurationValues values, List<string> errors)
    {
        try
        {
            read();
        }
        catch (CertificateFileException wrong)
        {
            // Each list of keys has the order of TlsFile: certificate, key, authority.
            var key = keys[(int)wrong.File];
            var path = values.Get(key);

            // If a secret may stand in place of the path, leave out the exception's message too, which repeats it.
            errors.Add(ValueMistakes.LooksSecret(path)
                ? $"{values.WhereFirst(key)}: {key.Label} must be the name of a PEM file that xcron can use."
                : $"{values.WhereFirst(key)}: {key.Label} is \"{path}\"; {wrong.Message}.");
        }
    }
}
