using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions.Files;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Apply;

/// <summary>Writes keys and values so that <see cref="ApplyFile"/> reads them back unchanged.</summary>
internal static class TomlText
{
    public static string Key(string name) =>
        name.Length > 0 && name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '_' or '-')
            ? name
            : Quote(name);

    public static string Text(string text) => Quote(Variables.Escape(text));

    /// <summary>Writes the Unix seconds of a response as a date and time with its offset.</summary>
    public static string Time(JsonElement seconds, LocalTimes times) =>
        times.Format(seconds.Deserialize(ResponseJson.TypeOf<Moment>()), "yyyy-MM-ddTHH:mm:ss.FFFzzz");

    /// <summary>TOML has no null, so the result cannot be read if the value has one.</summary>
    public static string Value(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Object when value.GetPropertyCount() == 0 => "{}",
        JsonValueKind.Object => $"{{ {string.Join(", ", value.EnumerateObject().Select(Pair))} }}",
        JsonValueKind.Array => $"[{string.Join(", ", value.EnumerateArray().Select(Value))}]",
        JsonValueKind.String => Text(value.GetString()!),
        _ => value.GetRawText(),
    };

    /// <summary>
    /// Writes a body as a table if reading that gives the same JSON again, apart from white space. Otherwise it
    /// becomes JSON in a string, which can also have null and any number.
    /// </summary>
    public static string Body(JsonElement body)
    {
        var json = body.GetRawText();

        // The test reads the table back as the only field of a small file.
        if (TableOf(body) is { } table && new ApplyFile("", $"a = {table}", static _ => null)["a"] == Compact(body))
            return table;
        return json.Contains('\'', StringComparison.Ordinal) || PlainText.Of(json) != json
            ? Text(json)
            : $"'{Variables.Escape(json)}'";
    }

    /// <summary>The JSON of a value without white space.</summary>
    public static string Compact(JsonElement value) =>
        Encoding.UTF8.GetString(CompactJson.Of(JsonMarshal.GetRawUtf8Value(value)));

    /// <summary>The result may go to a terminal, so all that could act on one is escaped.</summary>
    private static string Quote(string text) => PlainText.OfJson(FileValue.Quote(text));

    private static string Pair(JsonProperty field) => $"{Key(field.Name)} = {Value(field.Value)}";

    private static string? TableOf(JsonElement body)
    {
        try
        {
            return Value(body);
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair.
            return null;
        }
    }
}
