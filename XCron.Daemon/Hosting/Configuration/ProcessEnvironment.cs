using System.Collections;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using XCron.Daemon.Platform;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>Everything that the configuration depends on, so that tests can replace it.</summary>
internal sealed record ProcessEnvironment
{
    public IReadOnlyList<string> Arguments { get; init; } = [];

    /// <summary>The name by which the program was started, for its help.</summary>
    public string ProgramName { get; init; } = "xcron";

    public IReadOnlyDictionary<string, string> Environment { get; init; } = new Dictionary<string, string>();

    /// <summary>An absolute path. Relative paths of xcron.toml and raft_dir start here.</summary>
    public required string WorkingDirectory { get; init; }

    public string HostName { get; init; } = "";

    /// <summary>The addresses of this machine.</summary>
    public IReadOnlyList<IPAddress> Addresses { get; init; } = [];

    /// <summary>Returns the gateways of this machine.</summary>
    public Func<IReadOnlyList<IPAddress>> FindGateways { get; init; } = static () => [];

    /// <summary>Returns the addresses of a host name, or none.</summary>
    public Func<string, IReadOnlyList<IPAddress>> LookUp { get; init; } = static _ => [];

    /// <summary>Whether this process runs in an image of .NET, or under Podman.</summary>
    public bool IsInContainer => Environment.GetValueOrDefault("DOTNET_RUNNING_IN_CONTAINER") == "true"
        || Environment.GetValueOrDefault("container") == "podman";

    /// <summary>Returns the first line of standard input; null if it is empty or a terminal.</summary>
    public Func<string?> ReadInputLine { get; init; } = static () => null;

    public TimeZoneInfo LocalZone { get; init; } = TimeZoneInfo.Utc;

    /// <summary>Whether this machine has the library that .NET uses for cryptography.</summary>
    public bool HasOpenSsl { get; init; } = true;

    public FileDescriptors Descriptors { get; init; } = new(int.MaxValue, 0);

    /// <summary>Whether this process may create files in a folder that exists. True if it cannot tell.</summary>
    public Func<string, bool> MayWriteIn { get; init; } = static _ => true;

    /// <summary>Whether this process can open ports on an address. True if it cannot tell.</summary>
    public Func<IPAddress, bool> CanListenOn { get; init; } = static _ => true;

    public static ProcessEnvironment OfThisProcess(IReadOnlyList<string> arguments) => new()
    {
        Arguments = arguments,
        Environment = System.Environment.GetEnvironmentVariables()
            .Cast<DictionaryEntry>()
            .ToDictionary(entry => (string)entry.Key, entry => entry.Value as string ?? ""),
        WorkingDirectory = System.Environment.CurrentDirectory,
        HostName = System.Environment.MachineName,
        Addresses = OfCards(static card => card.UnicastAddresses.Select(static own => own.Address)),
        FindGateways = static () => OfCards(static card => card.GatewayAddresses.Select(static one => one.Address)),
        LookUp = AddressesOf,
        ReadInputLine = static () => Console.IsInputRedirected ? Console.In.ReadLine() : null,
        LocalZone = TimeZoneInfo.Local,
        HasOpenSsl = OpenSsl.IsThere,
        Descriptors = FileDescriptors.OfThisProcess(),
        MayWriteIn = DeniedAccess.MayWriteIn,
        CanListenOn = CanBind,
    };

    /// <summary>The list of addresses cannot tell: a machine may allow others too, such as a floating one.</summary>
    private static bool CanBind(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, port: 0));
            return true;
        }
        catch (SocketException refused)
        {
            return refused.SocketErrorCode is not (SocketError.AddressNotAvailable
                or SocketError.AddressFamilyNotSupported or SocketError.InvalidArgument);
        }
    }

    /// <summary>Gives up after a second, so that a silent DNS server does not hold up the start.</summary>
    private static IPAddress[] AddressesOf(string host)
    {
        IPAddress[] found = [];
        var lookup = new Thread(LookUp) { IsBackground = true };
        lookup.Start();
        return lookup.Join(TimeSpan.FromSeconds(1)) ? found : [];

        void LookUp()
        {
            try
            {
                found = Dns.GetHostAddresses(host);
            }
            catch (SocketException)
            {
                // The name is unknown here.
            }
        }
    }

    private static List<IPAddress> OfCards(Func<IPInterfaceProperties, IEnumerable<IPAddress>> addressesOf)
    {
        try
        {
            return
            [
                .. from card in NetworkInterface.GetAllNetworkInterfaces()
                   where card.OperationalStatus != OperationalStatus.Down
                   from address in addressesOf(card.GetIPProperties())
                   select address,
            ];
        }
        catch (NetworkInformationException)
        {
            // A sandbox hides the network cards. Users can then set [peer] self.
            return [];
        }
    }
}

/// <summary>
/// The variable TZ, which gives a process a different time zone than its machine. The C library, and therefore cron,
/// also accepts POSIX rules such as "CST-8". .NET does not, and silently uses UTC. Tasks from a crontab would then run
/// hours too early or too late.
/// </summary>
internal static class ZoneVariable
{
    public const string Name = "TZ";

    /// <summary>Whether xcron reads this value in the same way as the C library.</summary>
    public static bool IsUnderstood(string value)
    {
        var zone = value.StartsWith(':') ? value[1..] : value;
        return zone.Length == 0 || IsRuleOfUtc(zone)
            || (Path.IsPathRooted(zone) ? File.Exists(zone) : ZoneCatalog.FindConfigured(zone) is not null);
    }

    /// <summary>Whether this is a POSIX rule without an offset, such as "UTC0".</summary>
    private static bool IsRuleOfUtc(ReadOnlySpan<char> zone)
    {
        var name = zone.TrimEnd('0');
        if (name.Length == zone.Length)
            return false;
        foreach (var letter in name.TrimEnd("+-"))
        {
            if (!char.IsAsciiLetter(letter))
                return false;
        }

        return true;
    }
}
