using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Requests;

/// <summary>The parameter limit of lists.</summary>
internal static class PageLimit
{
    private const int Default = 50;
    private const int Max = 1000;

    public static readonly Field Field = new("limit", FieldType.Integer, FieldRefusals.CountWithDefault(Max, Default))
    {
        Range = (1, Max),
        Doc = "A page can have fewer items although more follow: see next_cursor.",
    };

    /// <summary>Returns the error, or null.</summary>
    public static ApiError? Read(QueryValues values, out int limit)
    {
        limit = Default;
        if (values[Field.Name] is not { } text)
            return null;
        var isNumber = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out limit);
        return isNumber && limit is >= 1 and <= Max ? null : values.Refuse(Field.Name, text);
    }
}
