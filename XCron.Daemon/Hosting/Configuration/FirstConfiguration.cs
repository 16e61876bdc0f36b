using System.Globalization;
using System.Security.Cryptography;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Cli;
using XCron.Daemon.Platform;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>
/// The file that "xcron init" writes. It is copied to other machines, so it has nothing of this one, and its paths are
/// relative.
/// </summary>
internal static class FirstConfiguration
{
    private const int SecretBytes = 32;

    /// <summary>The Debian package runs in /var, so that this is its folder /var/backups/xcron.</summary>
    private const string Backups = "backups/xcron";

    /// <inheritdoc cref="DraftConfiguration"/>
    public static NewConfiguration Draft(string? peers, bool isForKubernetes)
    {
        if (!OpenSsl.IsThere)
            throw new CommandException(ExitCode.Failed, $"init needs {OpenSsl.Missing}");

        HostPort[] hosts = [.. peers?.Split(',', StringSplitOptions.TrimEntries).Select(ReadHost) ?? []];
        var secret = Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(SecretBytes));
        var adminKey = ApiKeyHash.NewKey();
        var writeKey = ApiKeyHash.NewKey();
        string[] parts =
        [
            "# Written by \"xcron init\". Keep this file secret. \"xcron help settings\" lists all settings.",
            .. isForKubernetes ? [] : PartsForMachines(hosts, secret),
            $"""
             [auth]
             # "xcron --hash-key" makes a further key.
             api_keys = [
               "admin:admin:{ApiKeyHash.Hash(adminKey)}",
               "write:services:{ApiKeyHash.Hash(writeKey)}",
             ]

             [callback]
             # With this secret, your services can check that a callback comes from xcron.
             signing_secrets = ["whsec_{Convert.ToBase64String(RandomNumberGenerator.GetBytes(SecretBytes))}"]

             [alerts]
             # to = ["https://ops.example.com/hook"]    # or a chat or mail, see docs/operate/alerts.md

             """,
        ];
        var text = string.Join("\n\n", parts).ReplaceLineEndings("\n");
        ThrowIfRefused(text);
        return new(text, secret, adminKey, writeKey, HowToStart(hosts));
    }

    private static IEnumerable<string> PartsForMachines(HostPort[] hosts, string secret)
    {
        if (hosts.Any(static host => host.Host.Contains(':')))
            yield return "bind = \"::\"";
        if (hosts.Select(static host => host.Port).Distinct().ToArray() is [var port]
            && port != Settings.PeerPort.Default)
            yield return string.Create(CultureInfo.InvariantCulture, $"peer_port = {port}");

        var list = string.Join(", ", hosts.Select(static host => $"\"{host}\""));
        yield return $"[peer]\n{(hosts is [] ? "" : $"peer_hosts = [{list}]\n")}shared_secret = \"{secret}\"";
        yield return $"""
            [backup]
            # Each node saves the whole cluster here every hour. Another disk, or "s3://bucket/xcron/", is safer.
            to = "{Backups}"
            """;
    }

    private static string? HowToStart(HostPort[] hosts)
    {
        if (hosts.DistinctBy(static host => host.Port).Count() > 1)
        {
            return "Give each node its port with --peer_port. Nodes on one machine also need their own --http_port, "
                + "--monitor_port and --raft_dir.";
        }

        return hosts is [{ IsLoopback: true }, _, ..]
            ? "These nodes share a machine, so give each its address with --bind, and its own --raft_dir."
            : null;
    }

    private static HostPort ReadHost(string text)
    {
        var isBareIPv6 = text.Count(':') > 1 && !text.Contains('[');

        // fd00::1:8899 is an address, but it looks like fd00::1 with a port.
        var colon = text.LastIndexOf(':');
        if (isBareIPv6 && text[(colon + 1)..] is { Length: >= 4 } last && last.All(char.IsAsciiDigit)
            && HostPort.TryParseAddress(text[..colon], out _))
        {
            throw CommandException.Usage(
                $"--peers has \"{text}\"; put the address in brackets, such as [{text[..colon]}]:{last}");
        }

        var withPort = string.Create(
            CultureInfo.InvariantCulture, $"{(isBareIPv6 ? $"[{text}]" : text)}:{Settings.PeerPort.Default}");
        return HostPort.TryParse(text, out var host) || HostPort.TryParse(withPort, out host)
            ? host
            : throw CommandException.Usage(
                $"--peers has {ValueMistakes.Quote(text)}; each node must be a host name or an IP address, with or "
                + "without a port, such as node1, 10.0.0.1:8899 or [fd00::1]:8899");
    }

    /// <summary>Applies the rules of the start that hold on every machine.</summary>
    private static void ThrowIfRefused(string text)
    {
        var values = new ConfigurationValues();
        foreach (var setting in TomlSettings.Read("", text, new Dictionary<string, string>()).Settings)
            values.Take(setting with { Where = "--peers" });
        if (values.Errors.Concat(OptionsRules.Broken(values)).FirstOrDefault() is { } error)
            throw CommandException.Usage(error.TrimEnd('.'));
    }
}
