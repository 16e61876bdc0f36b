using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.Platform;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>Where callbacks and alerts may go, and how they are sent.</summary>
internal sealed class SenderOptions
{
    // Replaced by a reload while attempts read it.
    private volatile IReadOnlyList<SigningSecret> _signingSecrets = [];

    /// <summary>With more open connections than this, each is closed after its request.</summary>
    public int MaxKeptConnections { get; init; } = 256;

    /// <summary>The highest number of connections to the same host and port.</summary>
    public int MaxPerHost { get; init; } = 64;

    /// <summary>
    /// How long opening a connection can take. If the callback's own timeout is shorter, that one applies.
    /// </summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>Networks that callbacks can reach. Empty: all networks that are not denied.</summary>
    public IReadOnlyList<IPNetwork> AllowedNetworks { get; init; } = [];

    /// <summary>Networks that callbacks cannot reach.</summary>
    public IReadOnlyList<IPNetwork> DeniedNetworks { get; init; } = [];

    /// <summary>Finds the addresses of a host name, and blocks until then.</summary>
    public Func<string, IPAddress[]> LookUp { get; init; } = Dns.GetHostAddresses;

    /// <summary>Null: all hosts are reached directly.</summary>
    public CallbackProxy? Proxy { get; init; }

    /// <summary>
    /// How to check the certificates of https targets. By default, with the root certificates of the machine.
    /// </summary>
    public CallbackTls Tls { get; init; } =
        new(new CallbackTlsFiles(), NullLoggerFactory.Instance, TimeProvider.System);

    /// <summary>Every callback is signed with each of these. Empty: no signatures. Read it once per request.</summary>
    public IReadOnlyList<SigningSecret> SigningSecrets
    {
        get => _signingSecrets;
        set => _signingSecrets = value;
    }

    /// <summary>Is called for an attempt that has no connection after a second. Must return at once.</summary>
    public Action<TaskDefinition>? ConnectsSlowly { get; set; }

    public ServiceAccounts Accounts { get; } = new();

    /// <summary>The User-Agent of callbacks: xcron/VERSION.</summary>
    public string UserAgent { get; init; } = $"xcron/{DaemonVersion.Number}";
}
