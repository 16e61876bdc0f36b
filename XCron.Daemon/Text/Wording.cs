using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace XCron.Daemon.Text;

/// <summary>
/// An entry of the catalogues in this folder, with its values. It becomes a text only when the reader is known.
/// In a template, «callback.url» is the path of a request's field, and a form leaves out ⟦what only programs need⟧.
/// </summary>
/// <param name="english">The template, with values by position, such as {0}.</param>
/// <param name="chinese">The same in Chinese.</param>
/// <param name="values">A value that is a wording is written for the same reader.</param>
[JsonConverter(typeof(WordingConverter))]
internal sealed class Wording(string english, string chinese, params object?[] values) : IEquatable<Wording>
{
    public string English => Write(isChinese: false);

    /// <summary>The path of the first field that the text names, or null.</summary>
    public string? Field => FieldIn(Write(isChinese: false, isForForm: true));

    /// <summary>
    /// A text that is not in a catalogue is the same for all readers. To list such texts, mark this [Obsolete].
    /// </summary>
    [return: NotNullIfNotNull(nameof(text))]
    public static implicit operator Wording?(string? text) => text is null ? null : new("{0}", "{0}", text);

    public static Wording Concat(params Wording[] parts) => Join("", "", parts);

    public static Wording Sentences(IEnumerable<Wording> parts) => Join(" ", "", parts);

    public static Wording Join(string englishSeparator, string chineseSeparator, IEnumerable<Wording> parts)
    {
        object[] all = [.. parts];
        string[] positions = [.. all.Select(static (_, index) => $"{{{index}}}")];
        return new(string.Join(englishSeparator, positions), string.Join(chineseSeparator, positions), all);
    }

    /// <summary>The <see cref="Field"/> of a text that was written for a form.</summary>
    public static string? FieldIn(string forForm) =>
        forForm.IndexOf('«') is >= 0 and var start && forForm.IndexOf('»', start) is >= 0 and var end
            ? forForm[(start + 1)..end]
            : null;

    /// <summary>For a form, paths keep their marks, so that the form can put its labels there.</summary>
    public string Write(bool isChinese, bool isForForm = false)
    {
        var template = isChinese ? chinese : english;
        var written = new object?[values.Length];
        for (var i = 0; i < values.Length; i++)
        {
            written[i] = values[i] switch
            {
                Wording part => part.Write(isChinese, isForForm),

                // What a user wrote must not look like a path.
                string text when isForForm => text.Replace('«', '‹').Replace('»', '›'),
                var value => value,
            };
        }

        return string.Format(CultureInfo.InvariantCulture, isForForm ? ForForm(template) : Unmarked(template), written);
    }

    public bool Equals(Wording? other) => English == other?.English;

    public override bool Equals(object? obj) => Equals(obj as Wording);

    public override int GetHashCode() => English.GetHashCode(StringComparison.Ordinal);

    public override string ToString() => English;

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
        reader.GetString();

    public override void Write(Utf8JsonWriter writer, Wording value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.Write(IsChinese));
}
