using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace XCron.Client;

/// <summary>Reads and writes the values of the API. A field that is missing reads like one that is null.</summary>
internal static class ApiValues
{
    private const int MaxListed = 20;

    /// <summary>The first names, for a message.</summary>
    public static string ListOf(IEnumerable<string> names, string separator) => string.Join(
        separator, names.Take(MaxListed + 1).Select(static (name, index) => index < MaxListed ? name : "…"));

    public static string? TextOf(DateTimeOffset? time) =>
        (time?.ToUnixTimeMilliseconds() / 1000m)?.ToString(CultureInfo.InvariantCulture);

    /// <summary><c>FireAll</c> is <c>fire_all</c>.</summary>
    public static string WordOf<T>(T value)
        where T : struct, Enum => JsonNamingPolicy.SnakeCaseLower.ConvertName(value.ToString());

    /// <summary>Adds a field only if it has a value.</summary>
    public static JsonObject With(this JsonObject fields, string name, JsonNode? value)
    {
        if (value is not null)
            fields[name] = value;
        return fields;
    }

    public static JsonElement? Find(this JsonElement item, string name) =>
        item.ValueKind == JsonValueKind.Object && item.TryGetProperty(name, out var value)
        && value.ValueKind != JsonValueKind.Null
            ? value
            : null;

    public static string? Text(this JsonElement item, string name) => item.Find(name)?.GetString();

    public static long Count(this JsonElement item, string name) => item.Find(name)?.GetInt64() ?? 0;

    public static bool Is(this JsonElement item, string name) => item.Find(name)?.GetBoolean() ?? false;

    public static DateTimeOffset? Time(this JsonElement item, string name) => item.Text(name) is { } seconds
        ? DateTimeOffset.FromUnixTimeMilliseconds((long)(decimal.Parse(seconds, CultureInfo.InvariantCulture) * 1000))
        : null;

    /// <summary>A word of a later version gives the first member.</summary>
    public static T? Word<T>(this JsonElement item, string name)
        where T : struct, Enum =>
        item.Text(name) is { } word ? Array.Find(Enum.GetValues<T>(), value => WordOf(value) == word) : null;

    public static IEnumerable<JsonElement> Items(this JsonElement item, string name) =>
        item.Find(name) is { ValueKind: JsonValueKind.Array } array ? array.EnumerateArray() : [];

    public static string[] Texts(this JsonElement item, string name) =>
        [.. item.Items(name).Select(static text => text.GetString()!)];
}
