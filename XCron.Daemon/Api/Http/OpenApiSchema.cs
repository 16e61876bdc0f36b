using System.Diagnostics;
using System.Text.Json;
using XCron.Daemon.Contract.Json;

namespace XCron.Daemon.Api.Http;

/// <summary>Creates JSON schemas from field tables.</summary>
internal static class OpenApiSchema
{
    private const string DurationPattern = @"^\+?([0-9.]+|([0-9.]+(w|d|h|m|s|ms|µs|ns))+|[Pp][0-9.,WDTHMSwdthms]+)$";
    private const string NamePattern = "^[A-Za-z0-9._:/-]{1,128}$";

    /// <summary>The description of a field with its allowed values.</summary>
    public static string DescriptionOf(Field field)
    {
        var must = field.IsOfResponse
            ? ""
            : $"Must be {field.Expected}{(field.IsNullable ? ", or null for its default" : "")}.";
        return $"{field.Doc} {must}".Trim();
    }

    /// <summary>
    /// An object with the fields of a table. Requests cannot have other fields. Responses can have new ones in later
    /// versions.
    /// </summary>
    public static void WriteObject(Utf8JsonWriter json, FieldTable table)
    {
        json.WriteStartObject();
        json.WriteString("type"u8, TypeName(FieldType.Object));
        WriteFields(json, table);
        json.WriteEndObject();
    }

    /// <summary>A reference to a component of the document.</summary>
    public static void WriteReference(Utf8JsonWriter json, FieldTable table, string? description = null)
    {
        json.WriteStartObject();
        json.WriteString("$ref"u8, $"#/components/schemas/{table.Schema}");
        if (description is not null)
            json.WriteString("description"u8, description);
        json.WriteEndObject();
    }

    /// <summary>A parameter. It is a list if it can be repeated.</summary>
    public static void WriteParameter(Utf8JsonWriter json, Field field)
    {
        json.WriteStartObject();
        if (field.IsRepeated)
        {
            json.WriteString("type"u8, TypeName(FieldType.Array));
            WriteValue(json, "items", field.Type, field);
        }
        else if (field is { Type: FieldType.Integer, Choices: not null })
        {
            WriteForms(json, field);
        }
        else
        {
            json.WriteString("type"u8, TypeName(field.Type));
            WriteLimits(json, field.Type, field);
        }

        json.WriteEndObject();
    }

    private static void WriteFields(Utf8JsonWriter json, FieldTable table)
    {
        if (table is { Schema: null, Record: { } record })
            json.WriteString(OpenApiNames.Title, record);
        if (table.Fields.Any(static field => !field.IsOfResponse))
            json.WriteBoolean("additionalProperties"u8, false);
        if (table.Fields.Any(static field => field.IsRequired))
        {
            json.WriteStartArray("required"u8);
            foreach (var field in table.Fields.Where(static field => field.IsRequired))
                json.WriteStringValue(field.Name);
            json.WriteEndArray();
        }

        json.WriteStartObject("properties"u8);
        foreach (var field in table.Fields.Where(static field => !field.IsRefused))
        {
            json.WritePropertyName(field.Name);
            WriteField(json, field);
        }

        json.WriteEndObject();
    }

    private static void WriteField(Utf8JsonWriter json, Field field)
    {
        var fields = field.Fields?.Invoke();
        if (field.Type == FieldType.Object && fields is { Schema: not null })
        {
            WriteReference(json, fields, DescriptionOf(field));
            return;
        }

        json.WriteStartObject();
        WriteForms(json, field);
        json.WriteString("description"u8, DescriptionOf(field));
        if (field.ValueType is { } type)
        {
            WriteValue(json, field.Type == FieldType.Array ? "items" : "additionalProperties", type, field);
        }
        else if (field.Type == FieldType.Array)
        {
            json.WritePropertyName("items"u8);
            if (fields!.Schema is null)
                WriteObject(json, fields);
            else
                WriteReference(json, fields);
        }
        else if (fields is not null)
        {
            WriteFields(json, fields);
        }

        json.WriteEndObject();
    }

    private static void WriteValue(Utf8JsonWriter json, string name, FieldType type, Field field)
    {
        json.WriteStartObject(name);
        if (type != FieldType.ObjectOrArray)
            json.WriteString("type"u8, TypeName(type));
        WriteLimits(json, type, field with { IsNullable = false });
        json.WriteEndObject();
    }

    /// <summary>
    /// Writes the type and the limits. A field of a request with two types gets oneOf. For example, a duration is a
    /// number or a text.
    /// </summary>
    private static void WriteForms(Utf8JsonWriter json, Field field)
    {
        if (field.IsOfResponse || TypesOf(field) is not [_, _] types)
        {
            WriteType(json, field);
            if (field.Type is not (FieldType.Array or FieldType.Object))
                WriteLimits(json, field.Type, field);
            return;
        }

        json.WriteStartArray("oneOf"u8);
        foreach (var type in types)
        {
            json.WriteStartObject();

            // A value must match exactly one form of oneOf, so only the first form allows null.
            WriteType(json, field with { Type = type, IsNullable = field.IsNullable && type == types[0] });
            WriteLimits(json, type, field);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>Writes the field's limits for one of its types, or for the type of its elements.</summary>
    private static void WriteLimits(Utf8JsonWriter json, FieldType type, Field field)
    {
        if (type == FieldType.Text && field.Choices is { } choices)
        {
            WriteChoices(json, choices, field);
            return;
        }

        // Responses get no other limits, so that a generated client can read later versions.
        if (field.IsOfResponse)
            return;
        switch (type)
        {
            case FieldType.Integer or FieldType.Number when field.Range is var (least, most):
                json.WriteNumber("minimum"u8, least);
                json.WriteNumber("maximum"u8, most);
                break;
            case FieldType.Text when field.TakesDuration || field.Holds == TextKind.Name:
                json.WriteString("pattern"u8, field.TakesDuration ? DurationPattern : NamePattern);
                break;
            case FieldType.Object:
                json.WriteBoolean("additionalProperties"u8, true);
                break;
            case FieldType.Array:
                json.WriteStartObject("items"u8);
                json.WriteEndObject();
                break;
        }
    }

    private static void WriteChoices(Utf8JsonWriter json, IReadOnlyList<string> choices, Field field)
    {
        if (field.ChoicesName is { } name)
            json.WriteString(OpenApiNames.Title, name);
        json.WriteStartArray(field.HasOpenChoices ? "examples"u8 : "enum"u8);

        // Choices with a name become a component, and the place that refers to it allows null.
        var hasNull = field is { IsNullable: true, ChoicesName: null };
        foreach (var choice in hasNull ? choices.Append<string?>(null) : choices)
            json.WriteStringValue(choice);
        json.WriteEndArray();
    }

    /// <summary>
    /// The JSON types that a request can give. Names and ids can be sent as numbers too, but are listed only as texts,
    /// because a long number loses digits in JavaScript.
    /// </summary>
    private static FieldType[] TypesOf(Field field) => field switch
    {
        { Type: FieldType.ObjectOrArray } => [FieldType.Object, FieldType.Array],
        { Type: FieldType.ObjectOrText } => [FieldType.Object, FieldType.Text],
        { Type: FieldType.Integer, Choices: not null } => [FieldType.Integer, FieldType.Text],
        { TakesDuration: true } => [FieldType.Number, FieldType.Text],
        { TakesNumber: true, Holds: not (TextKind.Name or TextKind.TaskId) } => [FieldType.Text, FieldType.Number],
        _ => [field.Type],
    };

    private static void WriteType(Utf8JsonWriter json, Field field)
    {
        // Generators of clients handle a value of any type better than a list of types.
        if (field.Type is FieldType.ObjectOrArray or FieldType.ObjectOrText)
            return;
        if (field.Type == FieldType.Integer)
            json.WriteString("format"u8, "int64"u8);
        if (!field.IsNullable)
        {
            json.WriteString("type"u8, TypeName(field.Type));
            return;
        }

        json.WriteStartArray("type"u8);
        json.WriteStringValue(TypeName(field.Type));
        json.WriteStringValue("null"u8);
        json.WriteEndArray();
    }

    private static string TypeName(FieldType type) => type switch
    {
        FieldType.Text => "string",
        FieldType.Integer => "integer",
        FieldType.Number => "number",
        FieldType.Boolean => "boolean",
        FieldType.Object => "object",
        FieldType.Array => "array",
        _ => throw new UnreachableException($"No type: {type}."),
    };
}
