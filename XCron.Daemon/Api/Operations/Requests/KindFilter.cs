using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Definitions;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Requests;

/// <summary>
/// Reads the query parameters type, family, match and merge, which lists of tasks and lists of runs share. A family is
/// the tasks of one type whose names differ only in an id, such as order/*/cancel.
/// </summary>
internal static class KindFilter
{
    public static readonly Field TypeField = new("type", FieldType.Integer, TaskFields.Type.Expected)
    {
        Range = ((int)TaskType.Periodic, (int)TaskType.OneShot),
        Choices = TaskTypes.Words,
    };

    public static readonly Field FamilyField = new("family", FieldType.Text, FieldRefusals.Family)
    {
        Doc = "Only one-time tasks of this family. With type 1, the periodic ones instead.",
    };

    public static readonly Field MatchField = new("match", FieldType.Text, FieldRefusals.NamePattern)
    {
        Doc = "Only one-time tasks whose name matches, or whose URL does if they have no name. With type 1, the "
            + "periodic ones instead.",
    };

    public static readonly Field MergeField = new("merge", FieldType.Text, Wording.Same("\"true\""))
    {
        Choices = ["true"],
        Doc = "Joins families that call one endpoint, and whose names differ in one part. Such a row has match.",
    };

    /// <summary>Returns the error, or null.</summary>
    public static ApiError? ReadMerge(QueryValues values, out bool merges)
    {
        var given = values[MergeField.Name];
        merges = given == "true";
        return given is null || merges ? null : values.Refuse(MergeField.Name, given);
    }

    /// <summary>Returns the error, or null.</summary>
    public static ApiError? Read(QueryValues values, out TaskType? type, out string? family, out string? match)
    {
        type = values[TypeField.Name] switch
        {
            null => null,
            "1" => TaskType.Periodic,
            "2" => TaskType.OneShot,
            var word => TaskTypes.OfWord(Encoding.UTF8.GetBytes(word)),
        };
        family = values[FamilyField.Name];
        match = values[MatchField.Name];
        if (type is null && values[TypeField.Name] is { } given)
            return values.Refuse(TypeField.Name, given) with { Code = ApiCode.BadType };
        if (match is not null && !Family.IsValid(match))
            return values.Refuse(MatchField.Name, match);
        return family is null || Family.IsValid(family) ? null : values.Refuse(FamilyField.Name, family);
    }
}
