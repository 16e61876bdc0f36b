using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace XCron.Daemon.Text;

/// <summary>
/// A text in English and Chinese. It is either finished, or a template with values that is filled in when the reader is
/// known. A template can have two kinds of marks for the forms of the web console. «callback.url» is the path of a
/// request's field, which a form replaces with its label. ⟦This text⟧ is only for programs, and a form leaves it out.
/// Other readers get the whole text without marks. The folder Errors has the templates of all refusals and warnings.
/// </summary>
[JsonConverter(typeof(WordingConverter))]
internal sealed class Wording : IEquatable<Wording>
{
    private readonly string _english;
    private readonly string _chinese;

    // Null if the texts are finished.
    private readonly object?[]? _values;

    /// <summary>Two finished texts. Braces and marks mean nothing in them, so they can contain a user's text.</summary>
    public Wording(string english, string chinese)
    {
        _english = english;
        _chinese = chinese;
    }

    /// <param name="english">The template, with values by position, such as {0}.</param>
    /// <param name="chinese">The same in Chinese.</param>
    /// <param name="values">A value that is a wording is written for the same reader.</param>
    public Wording(string english, string chinese, params object?[] values)
        : this(english, chinese) => _values = values;

    public static Wording None { get; } = Same("");

    public string English => Write(isChinese: false);

    public string Chinese => Write(isChinese: true);

    /// <summary>The first path that the English template or one of its parts marks, or null.</summary>
    public string? Field => Write(isChinese: false, isForForm: true).Split(['«', '»'], 3) is [_, var path, _]
        ? path
        : null;

    public static Wording Concat(params Wording[] parts) => Join("", "", parts);

    /// <summary>A template that has marks, and no values.</summary>
    public static Wording Marked(string english, string chinese) => new(english, chinese, values: []);

    /// <summary>For a text that is costly to make, and may never be shown. It is made once, when written.</summary>
    public static Wording Deferred(Func<Wording> make) => new("{0}", "{0}", new Lazy<Wording>(make));

    /// <summary>A name, or what somebody else wrote.</summary>
    public static Wording Same(string text) => new(text, text);

    /// <summary>Leaves out the parts that are null or empty.</summary>
    public static Wording Sentences(params Wording?[] parts) => JoinNonEmpty(new(" ", ""), parts);

    public static Wording JoinNonEmpty(Wording separator, IEnumerable<Wording?> parts) => Join(
        separator.English, separator.Chinese, parts.OfType<Wording>().Where(static part => part.English.Length > 0));

    public static Wording Join(string englishSeparator, string chineseSeparator, IEnumerable<Wording> parts)
    {
        object[] all = [.. parts];
        string[] positions = [.. all.Select(static (_, index) => $"{{{index}}}")];
        return new(string.Join(englishSeparator, positions), string.Join(chineseSeparator, positions), all);
    }

    /// <summary>A list of names.</summary>
    public static Wording List(params IEnumerable<string> names) => Join(", ", "、", names.Select(Same));

    /// <summary>Replaces each marked path in a text that was written for a form.</summary>
    public static string WithLabels(string forForm, Func<string, string> labelOf) =>
        string.Concat(forForm.Split('«', '»').Select((part, index) => index % 2 == 1 ? labelOf(part) : part));

    /// <summary>A title, for a place where other sentences follow on the same line.</summary>
    public Wording WithFullStop() => new($"{English.TrimEnd('.')}.", $"{Chinese}。");

    /// <summary>This text with another part wherever its templates have this very object as a value.</summary>
    public Wording Replace(Wording part, Wording other)
    {
        if (ReferenceEquals(this, part))
            return other;
        if (_values is null)
            return this;
        var values = Array.ConvertAll(_values, value => value is Wording inner ? inner.Replace(part, other) : value);
        return new(_english, _chinese, values);
    }

    public string In(Language language) => Write(isChinese: language == Language.Chinese);

    /// <summary>For a form, paths keep their marks, so that the form can put its labels there.</summary>
    public string Write(bool isChinese, bool isForForm = false)
    {
        var template = isChinese ? _chinese : _english;
        if (_values is null)
            return isForForm ? WithoutPathMarks(template) : template;

        var written = new object?[_values.Length];
        for (var i = 0; i < _values.Length; i++)
        {
            written[i] = _values[i] switch
            {
                Wording part => part.Write(isChinese, isForForm),
                Lazy<Wording> deferred => deferred.Value.Write(isChinese, isForForm),
                string text when isForForm => WithoutPathMarks(text),
                var value => value,
            };
        }

        return string.Format(CultureInfo.InvariantCulture, isForForm ? ForForm(template) : Unmarked(template), written);
    }

    public bool Equals(Wording? other) => English == other?.English;

    public override bool Equals(object? obj) => Equals(obj as Wording);

    public override int GetHashCode() => English.GetHashCode(StringComparison.Ordinal);

    public override string ToString() => English;

    /// <summary>What a user wrote must not look like a path.</summary>
    private static string WithoutPathMarks(string text) => text.Replace('«', '‹').Replace('»', '›');

    private static string Unmarked(string template)
    {
        const string Marks = "«»⟦⟧";
        const int UsualLength = 128;
        var rest = template.AsSpan();
        var mark = rest.IndexOfAny(Marks);
        if (mark < 0)
            return template;

        var text = new DefaultInterpolatedStringHandler(0, 0, provider: null, stackalloc char[UsualLength]);
        for (; mark >= 0; mark = rest.IndexOfAny(Marks))
        {
            text.AppendFormatted(rest[..mark]);
            rest = rest[(mark + 1)..];
        }

        text.AppendFormatted(rest);
        return text.ToStringAndClear();
    }

    private static string ForForm(string template)
    {
        while (template.IndexOf('⟦') is >= 0 and var start && template.IndexOf('⟧', start) is >= 0 and var end)
            template = template.Remove(start, end + 1 - start);
        return template;
    }
}

/// <summary>In JSON, a wording is a string in one language.</summary>
internal sealed class WordingConverter : JsonConverter<Wording>
{
    public bool IsChinese { get; init; }

    public override Wording? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.GetString() is { } text ? Wording.Same(text) : null;

    public override void Write(Utf8JsonWriter writer, Wording value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.Write(IsChinese));
}
