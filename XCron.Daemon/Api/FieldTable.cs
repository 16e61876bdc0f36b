using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.WebUtilities;

namespace XCron.Daemon.Api;

/// <summary>The allowed fields of an object in a request, and the errors for all others.</summary>
internal sealed class FieldTable
{
    public const int MaxFields = 32;

    private const int MaxShownBytes = 64;

    private readonly Field[] _fields;
    private readonly string[] _taken;

    /// <param name="prefix">The prefix of field names in messages, such as "callback.", or empty.</param>
    /// <param name="fields">The fields. The number of a field is its position.</param>
    public FieldTable(string prefix, Field[] fields)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(fields.Length, MaxFields);
        Prefix = prefix;
        _fields = fields;
        Names = Array.ConvertAll(fields, static field => field.Name);
        _taken = [.. fields.Where(static field => !field.IsRefused).Select(static field => field.Name)];
    }

    public string Prefix { get; }

    /// <summary>The name of the component in the OpenAPI document. Null if the table is written inline.</summary>
    public string? Schema { get; init; }

    public static FieldTable Empty { get; } = new("", []);

    public IReadOnlyList<Field> Fields => _fields;

    /// <summary>The names by number. Do not modify the array.</summary>
    public string[] Names { get; }

    public string Path(int field) => Prefix + _fields[field].Name;

    /// <summary>The allowed values, as a text after "must be".</summary>
    public string Expected(int field) => _fields[field].Expected;

    /// <summary>The number of the field of this name, or -1.</summary>
    public int Find(ReadOnlySpan<byte> utf8Name)
    {
        for (var field = 0; field < _fields.Length; field++)
        {
            if (utf8Name.SequenceEqual(_fields[field].Utf8Name))
                return field;
        }

        return -1;
    }

    public ApiError Duplicate(int field) => ApiError.BadRequest($"field \"{Path(field)}\" is given twice");

    public ApiError Missing(int field) =>
        ApiError.BadRequest($"field \"{Path(field)}\" is missing; must be {Expected(field)}");

    public ApiError Unknown(ReadOnlySpan<byte> utf8Name)
    {
        var isCut = utf8Name.Length > MaxShownBytes;
        var name = Encoding.UTF8.GetString(isCut ? utf8Name[..MaxShownBytes] : utf8Name);
        var likely = isCut ? null : NearestName.Find(name, _taken);
        var message = $"unknown field \"{Prefix}{name}{(isCut ? "…" : "")}\"";
        return ApiError.BadRequest(likely is null
            ? $"{message}; known are {string.Join(", ", _taken)}"
            : $"{message}; did you mean \"{likely}\"?");
    }
}

/// <summary>
/// A field of a request body, a query parameter, or a field of a response. Used for reading, error messages and
/// documentation.
/// </summary>
/// <param name="Name">The name in JSON.</param>
/// <param name="Type">The type in JSON.</param>
/// <param name="Expected">The allowed values, as a text after "must be". Empty in a response.</param>
internal sealed record Field(string Name, FieldType Type, string Expected)
{
    public byte[] Utf8Name { get; } = Encoding.UTF8.GetBytes(Name);

    /// <summary>A description. Empty if the name is enough.</summary>
    public string Doc { get; init; } = "";

    public bool IsRequired { get; init; }

    /// <summary>Whether null is allowed, which resets the field to its default.</summary>
    public bool IsNullable { get; init; }

    /// <summary>
    /// Whether the field is always rejected with a special message. It is not listed as an allowed field.
    /// </summary>
    public bool IsRefused { get; init; }

    /// <summary>Whether a query parameter can be repeated.</summary>
    public bool IsRepeated { get; init; }

    /// <summary>
    /// The fields of an object, or of the elements in an array. A function, so that the order of the tables does not
    /// matter.
    /// </summary>
    public Func<FieldTable>? Fields { get; init; }

    /// <summary>The type of all values in an object or array without <see cref="Fields"/>.</summary>
    public FieldType? ValueType { get; init; }
}

/// <summary>The JSON types of fields.</summary>
internal enum FieldType
{
    Text,
    Integer,
    Number,
    Boolean,
    Object,
    Array,
}

/// <summary>Reads a query string strictly. Rejects unknown parameters and unexpected duplicates.</summary>
internal static class QueryParameters
{
    private const int MaxRepeats = 16;

    /// <param name="query">With or without its question mark.</param>
    /// <param name="table">The allowed parameters.</param>
    /// <param name="values">The values.</param>
    /// <returns>The error, or null.</returns>
    public static ApiError? Read(QueryString query, FieldTable table, out QueryValues values)
    {
        values = new QueryValues(table);
        foreach (var pair in new QueryStringEnumerable(query.Value))
        {
            var name = pair.DecodeName().ToString();
            var place = Array.IndexOf(table.Names, name);
            if (place < 0)
                return Unknown(name, table.Names);
            var count = values.All(place).Count;
            if (count > 0 && !table.Fields[place].IsRepeated)
                return ApiError.BadRequest($"query parameter \"{name}\" is given twice");
            if (count == MaxRepeats)
                return ApiError.BadRequest($"query parameter \"{name}\" is given more than {MaxRepeats} times");
            values.Add(place, pair.DecodeValue().ToString());
        }

        for (var place = 0; place < table.Fields.Count; place++)
        {
            if (table.Fields[place].IsRequired && values[place] is null)
                return Missing(table, place);
        }

        return null;
    }

    /// <summary>For a call without query parameters.</summary>
    public static ApiError? ReadNone(QueryString query) => query.HasValue && query.Value.Length > 1
        ? ApiError.BadRequest("this call takes no query parameters; put the fields into the JSON body")
        : null;

    /// <summary>The error for an invalid value.</summary>
    public static ApiError Refuse(FieldTable table, int parameter, string value) => ApiError.BadRequest(
        $"{table.Names[parameter]} is {Shown.Text(value)}; must be {table.Expected(parameter)}");

    private static ApiError Missing(FieldTable table, int parameter) => ApiError.BadRequest(
        $"query parameter \"{table.Names[parameter]}\" is missing; must be {table.Expected(parameter)}");

    private static ApiError Unknown(string name, string[] known)
    {
        const int MaxShown = 64;
        if (known.Length == 0)
            return ApiError.BadRequest("this call takes no query parameters");
        var shown = name.Length <= MaxShown ? name : name[..MaxShown];
        var likely = NearestName.Find(shown, known);
        return ApiError.BadRequest(likely is null
            ? $"unknown query parameter \"{shown}\"; known are {string.Join(", ", known)}"
            : $"unknown query parameter \"{shown}\"; did you mean \"{likely}\"?");
    }
}

/// <summary>The values of query parameters, by the numbers in their <see cref="FieldTable"/>.</summary>
internal readonly struct QueryValues(FieldTable table)
{
    private readonly List<string>?[] _values = new List<string>?[table.Fields.Count];

    /// <summary>The value, or null if it is missing.</summary>
    public string? this[int parameter] => _values[parameter]?[0];

    /// <summary>All values of a parameter that can be repeated.</summary>
    public IReadOnlyList<string> All(int parameter) => _values[parameter] ?? [];

    public void Add(int parameter, string value) => (_values[parameter] ??= []).Add(value);
}

/// <summary>The parameter limit of lists.</summary>
internal static class PageLimit
{
    private const int Default = 50;
    private const int Most = 1000;

    public static readonly Field Field = new("limit", FieldType.Integer, $"an integer, 1 to {Most} (default {Default})")
    {
        Doc = "A page can have fewer items although more follow: see next_cursor.",
    };

    /// <summary>What is wrong with it, or null.</summary>
    public static ApiError? Read(FieldTable table, int parameter, QueryValues values, out int limit)
    {
        limit = Default;
        if (values[parameter] is not { } text)
            return null;
        var isNumber = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out limit);
        return isNumber && limit is >= 1 and <= Most
            ? null
            : QueryParameters.Refuse(table, parameter, text);
    }
}

/// <summary>The parameter consistency of reads: whether the node must first make sure that it is up to date.</summary>
internal static class ReadConsistency
{
    private const string Linearizable = "linearizable";
    private const string Stale = "stale";

    public static readonly Field Parameter =
        new("consistency", FieldType.Text, "\"linearizable\" (the default) or \"stale\"")
        {
            Doc = "With stale, the node answers from its own memory without asking the leader.",
        };

    private static readonly ApiError NoBarrier = new(
        ApiCode.NoLeader,
        "no leader or no majority responded within request_timeout; with consistency=stale the node answers from its "
        + "own memory");

    /// <summary>Waits until this node can answer. Returns the error if it cannot, or null.</summary>
    public static async ValueTask<ApiError?> AwaitAsync(
        ApiServices services, string? consistency, CancellationToken cancellationToken) => consistency switch
    {
        Stale => null,
        null or Linearizable =>
            await services.Replica.ReadBarrierAsync(cancellationToken) ? null : NoBarrier,
        _ => ApiError.BadRequest($"{Parameter.Name} is {Shown.Text(consistency)}; must be {Parameter.Expected}"),
    };
}

/// <summary>Finds the name that a misspelt one probably means.</summary>
internal static class NearestName
{
    /// <summary>The most similar name, or null if none is similar.</summary>
    public static string? Find(string misspelt, IEnumerable<string> names)
    {
        string? nearest = null;
        var least = int.MaxValue;
        foreach (var name in names)
        {
            var distance = Distance(misspelt, name);
            if (distance < least && distance <= Math.Max(misspelt.Length, name.Length) / 2)
                (nearest, least) = (name, distance);
        }

        return nearest;
    }

    /// <summary>The Levenshtein distance, ignoring case.</summary>
    private static int Distance(string left, string right)
    {
        var row = new int[right.Length + 1];
        for (var column = 0; column <= right.Length; column++)
            row[column] = column;
        for (var line = 1; line <= left.Length; line++)
        {
            var diagonal = row[0];
            row[0] = line;
            for (var column = 1; column <= right.Length; column++)
            {
                var isSame = char.ToLowerInvariant(left[line - 1]) == char.ToLowerInvariant(right[column - 1]);
                var replaced = diagonal + (isSame ? 0 : 1);
                diagonal = row[column];
                row[column] = Math.Min(replaced, Math.Min(row[column], row[column - 1]) + 1);
            }
        }

        return row[right.Length];
    }
}

/// <summary>Formats a value for an error message: in quotes, and shortened if it is long.</summary>
internal static class Shown
{
    private const int MaxChars = 64;

    public static string Text(string value) =>
        value.Length <= MaxChars ? $"\"{value}\"" : $"\"{value[..MaxChars]}…\"";
}
