using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Formats.Json;
using XCron.Daemon.Shared.Definitions;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations;

/// <summary>The filters type and family, which lists of tasks and lists of runs share.</summary>
internal static class KindFilter
{
    public static readonly Field TypeField = new("type", FieldType.Integer, TaskFields.Type.Expected);

    public static readonly Field FamilyField =
        new("family", FieldType.Text, Family.Expected) { Doc = "Only one-time tasks of this family." };

    /// <summary>Returns the error, or null.</summary>
    public static ApiError? Read(QueryValues values, out TaskType? type, out string? family)
    {
        type = values[TypeField.Name] switch { "1" => TaskType.Periodic, "2" => TaskType.OneShot, _ => null };
        family = values[FamilyField.Name];
        if (type is null && values[TypeField.Name] is { } given)
            return values.Refuse(TypeField.Name, given) with { Code = ApiCode.BadType };
        return family is null || Family.IsValid(family) ? null : values.Refuse(FamilyField.Name, family);
    }
}
