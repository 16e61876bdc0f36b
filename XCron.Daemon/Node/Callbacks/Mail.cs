using System.Globalization;
using System.Text.RegularExpressions;

namespace XCron.Daemon.Node.Callbacks;

/// <summary>A mail with the same content as text and as HTML.</summary>
internal sealed record Mail(MailAccount Account, string Subject, string Text, string Html)
{
    /// <summary>Those of the account who have yet to get it.</summary>
    public IReadOnlyList<string> Recipients { get; init; } = Account.To;

    /// <summary>Called if the server has taken the mail, but has asked to try some recipients later.</summary>
    public Action<IReadOnlyList<string>>? Deferred { get; init; }
}

/// <summary>
/// What an address such as smtp://USER:PASSWORD@HOST:PORT?from=ADDRESS&amp;to=ADDRESS says besides its server.
/// </summary>
internal sealed partial class MailAccount
{
    public const string SecureScheme = "smtps";

    private const int MaxRecipients = 20;

    private MailAccount()
    {
    }

    /// <summary>Empty for a server that needs no password.</summary>
    public required string User { get; init; }

    public required string Password { get; init; }

    public required string From { get; init; }

    public required IReadOnlyList<string> To { get; init; }

    /// <summary>False for a relay without a password whose certificate cannot be checked.</summary>
    public required bool UsesStartTls { get; init; }

    /// <returns>Null if the text is no such address. Server has a port, and neither user nor password.</returns>
    public static (Uri Server, MailAccount Account)? Parse(string text)
    {
        if (Address().Match(text) is not { Success: true, Groups: var parts })
            return null;
        var scheme = parts["scheme"].Value;
        var user = Uri.UnescapeDataString(parts["user"].Value);
        var query = parts["query"].Value.Split('&').Select(static pair => pair.Split('=', 2))
            .ToLookup(static pair => pair[0], static pair => Uri.UnescapeDataString(pair[^1]));
        var account = new MailAccount
        {
            User = user,
            Password = Uri.UnescapeDataString(parts["password"].Value),
            From = query["from"].FirstOrDefault(user),
            To = [.. query["to"].SelectMany(static list => list.Split(',', StringSplitOptions.TrimEntries)).Distinct()],
            UsesStartTls = !query.Contains("starttls"),
        };

        // The query may have only to, one from, and starttls=false. The last needs plain smtp without a user.
        var isQueryAllowed = query.All(one => one.Key == "to" || (one.Key == "from" && one.Count() == 1)
            || (one.Key == "starttls" && one.SequenceEqual(["false"]) && user.Length == 0 && scheme != SecureScheme));
        var port = parts["port"].Success
            ? parts["port"].Value
            : DefaultPort(scheme, user).ToString(CultureInfo.InvariantCulture);
        var isValid = isQueryAllowed && account.To.Count is > 0 and <= MaxRecipients
            && account.To.Append(account.From).All(Mailbox().IsMatch);
        if (!isValid)
            return null;
        return Uri.TryCreate($"{scheme}://{parts["host"]}:{port}/?{parts["query"]}", UriKind.Absolute, out var server)
            && server is { Port: > 0, HostNameType: not (UriHostNameType.Unknown or UriHostNameType.Basic) }
            ? (server, account)
            : null;
    }

    private static int DefaultPort(string scheme, string user)
    {
        if (scheme == SecureScheme)
            return 465;
        return user.Length > 0 ? 587 : 25;
    }

    /// <summary>A user is often an address, so its "@" need not be escaped.</summary>
    [GeneratedRegex(
        @"\A(?<scheme>smtps?)://((?<user>[^:/?#\s]+):(?<password>[^/?#\s]+)@)?"
        + @"(?<host>[^@:/?#\s]+|\[[0-9A-Fa-f:]+\])(:(?<port>[0-9]{1,5}))?/?\?(?<query>[^#\s]+)\z")]
    private static partial Regex Address();

    [GeneratedRegex(@"\A[A-Za-z0-9_%+'=-]+(\.[A-Za-z0-9_%+'=-]+)*@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)*\z")]
    private static partial Regex Mailbox();
}
