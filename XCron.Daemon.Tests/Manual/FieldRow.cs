using XCron.Daemon.Contract.Json;

namespace XCron.Daemon.Tests.Manual;

/// <summary>A field as one call has it, with the fields inside it.</summary>
/// <param name="Field">Its declaration.</param>
/// <param name="Schema">The name of its object in OpenAPI, if it has one.</param>
/// <param name="Inner">The fields of that object, or of the objects in its array.</param>
internal sealed record FieldRow(Field Field, string? Schema, FieldRow[] Inner)
{
    /// <summary>The same for two objects that read the same.</summary>
    public static string KeyOf(FieldRow[] fields) =>
        $"({string.Concat(fields.Select(static row => row.Field.Name + row.Field.Doc + KeyOf(row.Inner)))})";

    public static int CountOf(FieldRow[] fields) => fields.Sum(static row => 1 + CountOf(row.Inner));

    /// <param name="table">Null for no fields.</param>
    /// <param name="unused">The paths to leave out.</param>
    /// <param name="parent">The path of the table, with a dot at its end.</param>
    public static FieldRow[] Of(FieldTable? table, string[] unused, string parent = "") =>
    [
        .. from declared in table?.Fields ?? []
           where !declared.IsRefused && !unused.Contains(parent + declared.Name)
           let inner = declared.Fields?.Invoke()
           select new FieldRow(declared, inner?.Schema, Of(inner, unused, $"{parent}{declared.Name}.")),
    ];
}
