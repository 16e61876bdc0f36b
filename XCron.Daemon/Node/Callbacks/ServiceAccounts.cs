using XCron.Daemon.Node.Tls;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>
/// Has one account for each [[callback.credentials]] entry of the configuration. An account holds the token and the
/// client certificate with which this node calls a service. Thread-safe.
/// </summary>
internal sealed class ServiceAccounts
{
    // Replaced by a reload while attempts read it. Longer prefixes come first.
    private volatile ServiceAccount[] _all = [];

    public ReadOnlySpan<ServiceAccount> All => _all;

    /// <summary>An entry that has not changed keeps its token and its connections. For one thread at a time.</summary>
    /// <param name="entries">All credentials.</param>
    /// <param name="tls">The node's TLS settings, to which an entry can add its own certificate.</param>
    public void Replace(IEnumerable<ServiceCredentials> entries, CallbackTls tls)
    {
        ServiceAccount[] all =
        [
            .. entries.OrderByDescending(static entry => entry.NamePrefix.Length).Select(entry =>
                Array.Find(_all, kept => kept.Credentials == entry) ?? new ServiceAccount(entry, tls)),
        ];
        _all = all;

        // CallbackTls lists the certificates that are in use, so it must know those of the entries too.
        tls.Partners =
        [
            .. all.Where(static one => one.Credentials.Files is not null)
                .Select(static one => ($"callback.credentials {one.Credentials}", one.Tls)),
        ];
    }

    /// <summary>The next callback of each entry gets a new token, whatever was refused or requested before.</summary>
    public void DropTokens()
    {
        foreach (var account in _all)
            account.DropToken();
    }

    /// <summary>The account of a task, or null.</summary>
    public ServiceAccount? Find(string url, string name)
    {
        foreach (var account in _all)
        {
            if (name.StartsWith(account.Credentials.NamePrefix, StringComparison.Ordinal)
                && account.Credentials.Serves(WrittenUrl.Parse(url)))
                return account;
        }

        return null;
    }
}

/// <summary>What a node keeps for one entry of its credentials.</summary>
internal sealed class ServiceAccount(ServiceCredentials credentials, CallbackTls tls)
{
    /// <summary>A request with this option uses only the connections of that account.</summary>
    public static readonly HttpRequestOptionsKey<ServiceAccount> Option = new(nameof(ServiceAccount));

    // Replaced on SIGHUP while attempts read it.
    private volatile AccessTokens? _tokens = TokensOf(credentials.Client);

    public ServiceCredentials Credentials => credentials;

    /// <summary>Null if it has only a certificate.</summary>
    public AccessTokens? Tokens => _tokens;

    /// <summary>Reads the files when they are first needed. If they are wrong then, only that use fails.</summary>
    public Lazy<CallbackTls> Tls { get; } = new(
        () => credentials.Files is { } files ? tls.With(files.Certificate, files.Key) : tls,
        LazyThreadSafetyMode.PublicationOnly);

    public void DropToken() => _tokens = TokensOf(Credentials.Client);

    private static AccessTokens? TokensOf(OAuthClient? client) => client is null ? null : new AccessTokens(client);
}
