using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.WebUtilities;
using XCron.Daemon.Api.Times;

namespace XCron.Daemon.Api;

/// <summary>Reads a query string strictly. Rejects unknown parameters and unexpected duplicates.</summary>
internal static partial class QueryParameters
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
            var count = values.All(name).Count;
            if (count > 0 && !table.Fields[place].IsRepeated)
                return ApiError.BadRequest($"query parameter \"{name}\" is given twice");
            if (count == MaxRepeats)
                return ApiError.BadRequest($"query parameter \"{name}\" is given more than {MaxRepeats} times");
            values.Add(name, pair.DecodeValue().ToString());
        }

        for (var place = 0; place < table.Fields.Count; place++)
        {
            if (table.Fields[place].IsRequired && values[table.Names[place]] is null)
                return Missing(table, place);
        }

        return null;
    }

    /// <summary>For a call without query parameters.</summary>
    public static ApiError? ReadNone(QueryString query) => query.HasValue && query.Value.Length > 1
        ? ApiError.BadRequest("this call takes no query parameters; put the fields into the JSON body")
        : null;

    /// <summary>Reads a time, if the parameter is given. Returns the error, or null.</summary>
    public static ApiError? ReadTime(
        QueryValues values, string parameter, long nowMs, ref long unixMs, string? timezone = null)
    {
        if (values[parameter] is not { } value)
            return null;
        var text = Encoding.UTF8.GetBytes(LostPlus().Replace(value, "+"));
        return TimeParser.Read(parameter, text, nowMs, timezone, out unixMs);
    }

    /// <summary>The sign of an offset arrives as a space if the client did not escape it.</summary>
    [GeneratedRegex(@"(?<=^[0-9-]{10}[T ][0-9:.]{5,18} ?) (?=[0-9]{2}:?[0-9]{2})")]
    private static partial Regex LostPlus();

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

/// <summary>The values of query parameters, by their names in the <see cref="FieldTable"/>.</summary>
internal readonly struct QueryValues(FieldTable table)
{
    private readonly List<string>?[] _values = new List<string>?[table.Fields.Count];

    /// <summary>The value, or null if it is missing.</summary>
    public string? this[string parameter] => _values[IndexOf(parameter)]?[0];

    /// <summary>All values of a parameter that can be repeated.</summary>
    public IReadOnlyList<string> All(string parameter) => _values[IndexOf(parameter)] ?? [];

    public void Add(string parameter, string value) => (_values[IndexOf(parameter)] ??= []).Add(value);

    /// <summary>The error for an invalid value.</summary>
    public ApiError Refuse(string parameter, string value) =>
        ApiError.BadRequest($"{parameter} is {Shown.Text(value)}; must be {table.Expected(IndexOf(parameter))}");

    private int IndexOf(string parameter) => Array.IndexOf(table.Names, parameter);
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
    public static ApiError? Read(QueryValues values, out int limit)
    {
        limit = Default;
        if (values[Field.Name] is not { } text)
            return null;
        var isNumber = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out limit);
        return isNumber && limit is >= 1 and <= Most ? null : values.Refuse(Field.Name, text);
    }
}

/// <summary>The parameter consistency of reads: whether the node must first make sure that it is up to date.</summary>
internal readonly record struct ReadConsistency(bool IsStale)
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
        + "own memory",
        ApiReason.NotWritten);

    /// <summary>Returns the error, or null.</summary>
    public static ApiError? Read(QueryValues values, out ReadConsistency consistency)
    {
        var text = values[Parameter.Name];
        consistency = new ReadConsistency(text == Stale);
        return text is null or Linearizable or Stale ? null : values.Refuse(Parameter.Name, text);
    }

    /// <summary>Waits until this node can answer. Returns the error if it cannot, or null.</summary>
    public async ValueTask<ApiError?> AwaitAsync(ApiServices services, CancellationToken cancellationToken) =>
        IsStale || await services.Replica.ReadBarrierAsync(cancellationToken) ? null : NoBarrier;
}
