using System.Text;
using Microsoft.AspNetCore.WebUtilities;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Http;

/// <summary>Reads a query string strictly. Rejects unknown parameters and unexpected duplicates.</summary>
internal static class QueryParameters
{
    private const int MaxRepeats = 16;
    private const int MaxNamed = 10;

    /// <summary>Reads the parameters that the table allows. Returns the error, or null.</summary>
    public static ApiError? Read(QueryString query, FieldTable table, out QueryValues values)
    {
        values = new QueryValues(table);
        foreach (var pair in new QueryStringEnumerable(query.Value))
        {
            var name = pair.DecodeName().ToString();
            var index = Array.IndexOf(table.Names, name);
            if (index < 0)
                return Unknown(query, table);
            var count = values.All(name).Count;
            if (count > 0 && !table.Fields[index].IsRepeated)
                return ApiError.BadRequest(RequestRefusals.ParameterTwice(name));
            if (count == MaxRepeats)
                return ApiError.BadRequest(RequestRefusals.ParameterTooOften(name, MaxRepeats));
            values.Add(name, pair.DecodeValue().ToString());
        }

        for (var index = 0; index < table.Fields.Count; index++)
        {
            if (table.Fields[index].IsRequired && values[table.Names[index]] is null)
                return Missing(table, index);
        }

        return null;
    }

    /// <summary>For a call without query parameters. A bare "?" is accepted.</summary>
    public static ApiError? ReadNone(QueryString query) => query.HasValue && query.Value.Length > 1
        ? ApiError.BadRequest(RequestRefusals.QueryBesideBody)
        : null;

    private static ApiError Missing(FieldTable table, int parameter) => ApiError.BadRequest(
        FieldRefusals.MissingParameter(table.Names[parameter], table.Expected(parameter)));

    /// <summary>Names all unknown parameters, so that the next request can be right.</summary>
    private static ApiError Unknown(QueryString query, FieldTable table)
    {
        if (table.Names.Length == 0)
            return ApiError.BadRequest(RequestRefusals.NoParameters);
        var adviser = new FieldAdvice(table, table, isQuery: true);
        List<Wording> found = [];
        foreach (var pair in new QueryStringEnumerable(query.Value))
        {
            var name = FieldTable.Shorten(Encoding.UTF8.GetBytes(pair.DecodeName().ToString()));
            if (table.Names.Contains(name) || found.Count == MaxNamed)
                continue;
            var advice = adviser.Of(name, GuessedValue.Of(pair.DecodeValue().ToString())) ?? table.Known;
            found.Add(GuessRefusals.UnknownParameter(name, GuessRefusals.Then(advice)));
        }

        return ApiError.BadRequest(WrongFields.Join(found));
    }
}
