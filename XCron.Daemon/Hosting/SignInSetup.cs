using XCron.Daemon.Api.Access;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Callbacks;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Makes the <see cref="SignIn"/> of a configuration. A reload keeps the known keys of the issuer, because it may be
/// down. For one thread at a time.
/// </summary>
/// <param name="sender">The issuer is reached with the proxy and the authority of callbacks.</param>
/// <param name="logger">Gets the failures of the issuer.</param>
internal sealed class SignInSetup(SenderOptions sender, TimeProvider time, ILogger logger) : IDisposable
{
    private const int MaxDocumentBytes = 1024 * 1024;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private HttpClient? _http;
    private SignIn? _last;

    /// <summary>Null without [auth.oidc].</summary>
    public SignIn? Of(XCronOptions options) =>
        _last = options.Oidc is { } oidc ? Of(oidc, options.Get(Settings.OidcRoles), options.RaftDir) : null;

    public void Dispose() => _http?.Dispose();

    private SignIn Of(OidcOptions oidc, IReadOnlyList<RoleRule> roles, string directory)
    {
        // The operator has chosen the issuer, so it need not be in [callback] allow.
        _http ??= new HttpClient(CallbackSender.CreateHandler(
            new SenderOptions { Proxy = sender.Proxy, Tls = sender.Tls }, time, logger))
        {
            Timeout = MaxWait,
            MaxResponseContentBufferSize = MaxDocumentBytes,
            DefaultRequestHeaders = { { "User-Agent", sender.UserAgent } },
        };
        var keys = _last?.Tokens is { } known && known.Options.Issuer == oidc.Issuer
            ? known.Keys
            : new IssuerKeys(oidc.Issuer, _http, time, logger)
            {
                Saved = new(Path.Join(directory, SavedIssuer.FileName), time, logger),
            };
        return new SignIn(new TokenCheck(oidc, keys, time), roles);
    }
}
