using System.Text;

namespace XCron.Daemon.Contract;

/// <summary>
/// Matches names against the pattern of the filter <c>match</c>, in which * stands for any text without a slash. A task
/// without a name is matched by its URL. The query of the URL counts only if the pattern has a query.
/// </summary>
internal static class NamePattern
{
    public static bool Matches(string pattern, string name, string url = "") =>
        Matches(Encoding.UTF8.GetBytes(pattern), Encoding.UTF8.GetBytes(name.Length > 0 ? name : url));

    /// <param name="pattern">In UTF-8.</param>
    /// <param name="text">A name or a URL.</param>
    public static bool Matches(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text)
    {
        if (!pattern.ContainsAny("?#"u8) && text.IndexOfAny("?#"u8) is >= 0 and var query)
            text = text[..query];

        var parts = text.Split((byte)'/');
        foreach (var wanted in pattern.Split((byte)'/'))
        {
            if (!parts.MoveNext() || !MatchesPart(pattern[wanted], text[parts.Current]))
                return false;
        }

        return !parts.MoveNext();
    }

    /// <summary>Each word between two stars is taken where it first occurs, so nothing is tried twice.</summary>
    private static bool MatchesPart(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text)
    {
        var firstStar = pattern.IndexOf((byte)'*');
        var lastStar = pattern.LastIndexOf((byte)'*');
        if (firstStar < 0)
            return text.SequenceEqual(pattern);
        if (!text.StartsWith(pattern[..firstStar]))
            return false;

        text = text[firstStar..];
        var middle = pattern[firstStar..lastStar];
        foreach (var word in middle.Split((byte)'*'))
        {
            var index = text.IndexOf(middle[word]);
            if (index < 0)
                return false;
            text = text[(index + middle[word].Length)..];
        }

        return text.EndsWith(pattern[(lastStar + 1)..]);
    }
}
