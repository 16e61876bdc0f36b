using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using XCron.Daemon.Platform;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli;

/// <summary>How to reach the cluster.</summary>
/// <param name="Nodes">At least one URL, without a slash at the end.</param>
/// <param name="Authorities">The roots to trust for https, or null for those of the machine.</param>
internal sealed record ConnectionSettings(IReadOnlyList<string> Nodes, X509Certificate2Collection? Authorities)
{
    public const string UrlVariable = "XCRON_URL";
    public const string KeyVariable = "XCRON_API_KEY";
    public const string KeyFileVariable = "XCRON_API_KEY_FILE";
    public const string CaVariable = "XCRON_CA_FILE";
    public const string ProxyVariable = "XCRON_PROXY";

    private const int DefaultPort = 8000;

    /// <summary>Null for none.</summary>
    public KeySource? ApiKey { get; init; }

    /// <summary>Where the URLs come from. That decides whether they are checked before they get the key.</summary>
    public AddressConcern Concern { get; init; }

    /// <summary>Not null if the node must show exactly this certificate, whatever its names and authority.</summary>
    public X509Certificate2? Pinned { get; init; }

    /// <summary>Null for none. Variables such as http_proxy do not count, because a proxy sees the key.</summary>
    public Uri? Proxy { get; init; }

    /// <summary>The login name, for the journal.</summary>
    public string User { get; init; } = "";

    /// <summary>Goes with every change. Null for none.</summary>
    public string? Note { get; init; }

    public static string ReadUser(Func<string, string?> variable)
    {
        try
        {
            return PlainText.Of(variable("USER") is { Length: > 0 } user ? user : Environment.UserName);
        }
        catch (IOException)
        {
            // A small container has no list of users.
            return "";
        }
    }

    public static ConnectionSettings Read(string[] urls, string? caFile, Func<string, string?> variable)
    {
        string[]? named = urls.Length > 0 ? ReadNodes("--url", string.Join(',', urls))
            : variable(UrlVariable) is { Length: > 0 } list ? ReadNodes(UrlVariable, list)
            : null;

        // Without a URL, the command calls the node on this machine. In a container, it has that node's variables, so
        // it knows the port, and accepts exactly the node's own certificate.
        var ownCertFile = named is null && variable("XCRON_TLS__HTTP_CERT")?.Trim() is [_, ..] file ? file : null;
        var nodes = named ?? [LocalNode(ownCertFile is null ? "http" : "https", variable("XCRON_HTTP_PORT"))];
        if (!nodes.Any(static node => node.StartsWith("https:", StringComparison.Ordinal)))
            return new(nodes, null);
        if (!OpenSsl.IsThere)
            throw CommandException.Usage($"https needs {OpenSsl.Missing}");
        return new(nodes, (caFile ?? variable(CaVariable)) is { Length: > 0 } path ? ReadPem(path) : null)
        {
            // The node's certificate comes first in its file, before those of the authorities.
            Pinned = ownCertFile is null ? null : ReadPem(ownCertFile)[0],
        };
    }

    /// <summary>No message shows the value, which can have a password.</summary>
    public static Uri? ReadProxy(string? option, Func<string, string?> variable)
    {
        if ((option ?? variable(ProxyVariable))?.Trim() is not { Length: > 0 } text)
            return null;
        if (option is not null && text.Contains('@', StringComparison.Ordinal))
            throw CommandException.Usage($"--proxy must not have a user or password; put that URL in {ProxyVariable}");
        var hasScheme = text.Contains("://", StringComparison.Ordinal);
        return Uri.TryCreate(hasScheme ? text : $"http://{text}", UriKind.Absolute, out var url)
            && url is { Scheme: "http" or "https" or "socks5", PathAndQuery: "/", Fragment: "", Host: not "" }
                ? url
                : throw CommandException.Usage(
                    $"{(option is null ? ProxyVariable : "--proxy")} is not the URL of a proxy; must be such as "
                    + "http://proxy:3128 or socks5://proxy:1080");
    }

    private static string LocalNode(string scheme, string? httpPort) =>
        $"{scheme}://127.0.0.1:"
        + (ushort.TryParse(httpPort, CultureInfo.InvariantCulture, out var port) ? port : DefaultPort);

    private static string[] ReadNodes(string source, string list)
    {
        // A password can have a comma, so this comes before the list is split.
        if (list.Contains('@', StringComparison.Ordinal))
            throw CommandException.Usage($"{source} must not have a user or password; put the key in {KeyVariable}");

        var urls = list.Split([',', ' ', '\n'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return urls.Length > 0
            ? [.. urls.Select(url => ReadNode(source, url)).Distinct(StringComparer.Ordinal)]
            : throw CommandException.Usage($"{source} is empty; must be a URL such as http://10.0.0.1:8000");
    }

    private static string ReadNode(string source, string text)
    {
        var hasScheme = text.Contains("://", StringComparison.Ordinal);
        if (!Uri.TryCreate(hasScheme ? text : $"http://{text}", UriKind.Absolute, out var url)
            || url is not { Scheme: "http" or "https", Query: "", Fragment: "" })
        {
            throw CommandException.Usage(
                $"{source} has \"{UrlSecrets.Hide(text)}\"; must be a URL such as http://10.0.0.1:8000 or "
                + "http://[fd00::1]:8000");
        }

        // A bare host gets the port 8000. Uri reports the default port for a written ":80" too, so the text is
        // searched, after the brackets of an IPv6 address.
        if (!hasScheme && url.IsDefaultPort && !text.Split(']')[^1].Contains(":80", StringComparison.Ordinal))
            url = new UriBuilder(url) { Port = DefaultPort }.Uri;
        return url.AbsoluteUri.TrimEnd('/');
    }

    private static X509Certificate2Collection ReadPem(string path)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPemFile(path);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw CommandException.Usage($"{path}: cannot be read: {error.Message}");
        }

        return certificates.Count > 0
            ? certificates
            : throw CommandException.Usage($"{path}: has no certificate in PEM format");
    }
}
