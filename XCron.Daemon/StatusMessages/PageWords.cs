using System.Net;
using System.Text.RegularExpressions;

namespace XCron.Daemon.StatusMessages;

/// <summary>What a person would read on an error page. The result is still the service's text, and no markup.</summary>
internal static partial class PageWords
{
    private const RegexOptions Options =
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.Singleline;

    /// <param name="answer">The beginning of a response. It stays as it is unless it is HTML.</param>
    public static string Of(string answer)
    {
        if (!Page().IsMatch(answer))
            return answer.Trim();

        // The heading often repeats the title.
        var texts = Markup().Split(answer).Select(static text => WebUtility.HtmlDecode(text).Trim()).Distinct();
        return string.Join(' ', texts.SelectMany(static text => text.Split()).Where(static word => word.Length > 0));
    }

    [GeneratedRegex(@"^\s*(?:<\?xml[^>]*>\s*)?<(?:!doctype\s+html|!--|(?:html|head|body|title|h1)\b)", Options)]
    private static partial Regex Page();

    /// <summary>The response can be cut anywhere.</summary>
    [GeneratedRegex(
        @"<!--.*?(?:-->|$)|<(?:script|style)\b.*?(?:</(?:script|style)>|$)|<[a-z/!?][^>]*(?:>|$)|<$", Options)]
    private static partial Regex Markup();
}
