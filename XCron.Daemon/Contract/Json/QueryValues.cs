using System.Text;
using System.Text.RegularExpressions;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Json;

/// <summary>The values of query parameters, by their names in the <see cref="FieldTable"/>.</summary>
internal readonly partial struct QueryValues(FieldTable table)
{
    private readonly List<string>?[] _values = new List<string>?[table.Fields.Count];

    /// <summary>The value, or null if it is missing.</summary>
    public string? this[string parameter] => _values[IndexOf(parameter)]?[0];

    /// <summary>All values of a parameter that can be repeated.</summary>
    public IReadOnlyList<string> All(string parameter) => _values[IndexOf(parameter)] ?? [];

    public void Add(string parameter, string value) => (_values[IndexOf(parameter)] ??= []).Add(value);

    /// <summary>The error for an invalid value.</summary>
    public ApiError Refuse(string parameter, string value) =>
        ApiError.BadRequest(FieldRefusals.Wrong(parameter, Shown.Text(value), table.Expected(IndexOf(parameter))));

    /// <summary>Reads a time, if the parameter is given. Returns the error, or null.</summary>
    public ApiError? ReadTime(string parameter, long nowMs, ref long unixMs, string? timezone = null)
    {
        if (this[parameter] is not { } value)
            return null;
        var text = Encoding.UTF8.GetBytes(LostPlus().Replace(value, "+"));
        return TimeParser.Read(parameter, text, nowMs, timezone, out unixMs);
    }

    /// <summary>The sign of an offset arrives as a space if the client did not escape it.</summary>
    [GeneratedRegex(@"(?<=^[0-9-]{10}[T ][0-9:.]{5,18} ?) (?=[0-9]{2}:?[0-9]{2})")]
    private static partial Regex LostPlus();

    private int IndexOf(string parameter) => Array.IndexOf(table.Names, parameter);
}
