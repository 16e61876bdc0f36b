using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace XCron.Daemon.Contract;

/// <summary>A time in a response. In JSON, it is a string of Unix seconds.</summary>
[JsonConverter(typeof(Converter))]
internal readonly record struct Moment(long UnixMs)
{
    /// <summary>Null for 0, which means "never" in the state.</summary>
    public static Moment? OrNull(long unixMs) => unixMs == 0 ? null : new Moment(unixMs);

    internal sealed class Converter : JsonConverter<Moment>
    {
        public override Moment Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            decimal.TryParse(reader.GetString(), CultureInfo.InvariantCulture, out var seconds)
                ? new Moment((long)(seconds * 1000))
                : throw new JsonException("A time must be a string of Unix seconds.");

        public override void Write(Utf8JsonWriter writer, Moment value, JsonSerializerOptions options) =>
            writer.WriteStringValue(UnixTime.Format(value.UnixMs));
    }
}

/// <summary>A JSON value that is written and read byte for byte, such as a callback with its body.</summary>
/// <param name="Utf8">One valid value. It is not checked again.</param>
[JsonConverter(typeof(Converter))]
internal sealed record RawJson(ReadOnlyMemory<byte> Utf8)
{
    public JsonElement Parse() => JsonElement.Parse(Utf8.Span, new() { MaxDepth = ResponseJson.MaxDepth });

    internal sealed class Converter : JsonConverter<RawJson>
    {
        public override RawJson Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonMarshal.GetRawUtf8Value(JsonElement.ParseValue(ref reader)).ToArray());

        public override void Write(Utf8JsonWriter writer, RawJson value, JsonSerializerOptions options) =>
            writer.WriteRawValue(value.Utf8.Span, skipInputValidation: true);
    }
}

/// <summary>Converts values of the state to those of responses, in which null means "none".</summary>
internal static class ResponseValue
{
    private const double MsPerSecond = 1000;

    public static string? OrNull(string text) => text.Length == 0 ? null : text;

    public static int? OrNull(int number) => number == 0 ? null : number;

    public static double Seconds(long milliseconds) => milliseconds / MsPerSecond;
}
