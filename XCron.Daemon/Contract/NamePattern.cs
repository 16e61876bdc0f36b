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
    public static bool Matches(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> text) =>
        MatchesFamily(pattern, text) == true;

    /// <summary>
    /// True if all tasks of a <see cref="Family"/> match, false if none does, and null if it depends on their ids. A
    /// star of the family can be matched only by a star of the pattern, which would match any id too.
    /// </summary>
    public static bool? MatchesFamily(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> family)
    {
        if (!pattern.ContainsAny("?#"u8) && family.IndexOfAny("?#"u8) is >= 0 and var query)
            family = family[..query];

        bool? matches = true;
        var parts = family.Split((byte)'/');
        foreach (var wanted in pattern.Split((byte)'/'))
        {
            if (!parts.MoveNext())
                return false;
            if (MatchesPart(pattern[wanted], family[parts.Current]))
                continue;
            if (!family[parts.Current].Contains((byte)'*'))
                return false;
            matches = null;
        }

        return parts.MoveNext() ? false : matches;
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
