using System.Globalization;
using System.Text.RegularExpressions;
using XCron.Daemon.Contract.Json;

namespace XCron.Daemon.Tests.Manual;

/// <summary>
/// The words of the reference in one language. chinese.txt has each English sentence, with its translation on the next
/// line. So a sentence that changes in the code needs a new translation.
/// </summary>
internal sealed partial class Language(bool isChinese)
{
    private readonly Dictionary<string, string> _chinese = isChinese ? ReadTranslations() : [];

    /// <summary>The sentences that were asked for, and have no translation.</summary>
    public HashSet<string> Missing { get; } = [];

    /// <summary>Translates a text that is already Markdown.</summary>
    public string Markdown(string english)
    {
        if (!isChinese)
            return english;
        if (!_chinese.ContainsKey(english))
            Missing.Add(english);
        return _chinese.GetValueOrDefault(english, english);
    }

    public string Format(string english, params object[] values) =>
        string.Format(CultureInfo.InvariantCulture, Markdown(english), values);

    /// <summary>Makes Markdown of a text from the code.</summary>
    public string Text(string english) => Join(
        from sentence in SentenceEnd().Split(english.Trim())
        where sentence != ""
        select Markdown(MarkdownPage.Plain(sentence.Replace(", with up to three decimals", ""))));

    /// <summary>What a field of a request can be. Empty for a field of a response.</summary>
    public string ValuesOf(Field field)
    {
        if (field.IsOfResponse)
            return "";
        if (field.Holds == TextKind.Time)
            return Markdown("Must be a [time](../guides/api.md#times).");

        // The text for a form has the range of a duration in words, and not in seconds too.
        var values = string.Concat(field.Expected.Write(isChinese, isForForm: field.TakesDuration).Split('«', '»'));
        return Format(
            field.TakesDuration ? "Must be a [duration](../guides/api.md#durations), {0}." : "Must be {0}.",
            isChinese && ChineseLetter().IsMatch(values) ? PlainChinese(values) : Markdown(MarkdownPage.Plain(values)));
    }

    public string Join(IEnumerable<string> sentences) =>
        string.Join(isChinese ? "" : " ", sentences.Where(static sentence => sentence != ""));

    /// <summary>Like <see cref="MarkdownPage.Plain"/>, for a text whose words no spaces keep apart.</summary>
    private static string PlainChinese(string text) =>
        Latin().Replace(text, static part => MarkdownPage.Plain(part.Value));

    private static Dictionary<string, string> ReadTranslations() =>
        File.ReadLines(Path.Combine(Repository.Root, "XCron.Daemon.Tests", "Manual", "chinese.txt"))
            .Where(static line => line != "").Chunk(2).ToDictionary(static pair => pair[0], static pair => pair[1]);

    [GeneratedRegex(@"(?<=\.) ")]
    private static partial Regex SentenceEnd();

    [GeneratedRegex("[一-龥]")]
    private static partial Regex ChineseLetter();

    [GeneratedRegex("[ -~]+")]
    private static partial Regex Latin();
}
