using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Microsoft.AspNetCore.WebUtilities;
using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.Json;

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
