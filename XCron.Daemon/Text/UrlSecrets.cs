using System.Text.RegularExpressions;

namespace XCron.Daemon.Text;

/// <summary>Prepares a URL for a message or a log.</summary>
internal static partial class UrlSecrets
{
    private const string Mask = "***";

    /// <summary>
    /// Masks the user, the password and the values of the query. The text need not be a valid URL: a password that is
    /// not escaped is a common reason for the message.
    /// </summary>
    public static string Hide(string url)
    {
        var scheme = Scheme().Match(url).Value;
        var rest = url[scheme.Length..];
        if (Login().Match(rest) is { Success: true } login)
        {
            // In "host:x?to=a@b", the @ can end a password or be a part of the query. Secrets can then be on both sides
            // of it, so everything is masked.
            if (login.ValueSpan.ContainsAny('?', '#'))
                return scheme + Mask;
            rest = $"{Mask}@{rest[login.Length..]}";
        }

        var query = rest.AsSpan().IndexOfAny('?', '#');
        return query < 0 ? scheme + rest : scheme + rest[..query] + Parameter().Replace(rest[query..], $"$1{Mask}");
    }

    [GeneratedRegex("^[^/?#@]*//")]
    private static partial Regex Scheme();

    /// <summary>
    /// Matches the user and the password, with their @. After a colon that is not that of a port, the password can have
    /// any character.
    /// </summary>
    [GeneratedRegex(@"^([^/?#:]*:(?!\d+[/?#]).*@|[^/?#]*@)", RegexOptions.Singleline)]
    private static partial Regex Login();

    /// <summary>
    /// Matches one parameter of the query or fragment. Group 1 is what stays visible: the separator, and "name=" if a
    /// value follows.
    /// </summary>
    [GeneratedRegex("([?#&](?:[^&=]*=(?=[^&=]))?)[^&]+")]
    private static partial Regex Parameter();
}
