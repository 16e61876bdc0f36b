using System.Diagnostics;
using System.Text.Json;
using XCron.Daemon.Basics.Formats.Json;

namespace XCron.Daemon.Api.Http;

/// <summary>Creates JSON schemas from field tables.</summary>
internal static class OpenApiSchema
{
    /// <summary>The description of a field with its allowed values.</summary>
    public static string DescriptionOf(Field field)
    {
        var must = field.Expected.English.Length == 0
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
    public static void WriteReference(Utf8JsonWriter json, FieldTable table)
    {
        json.WriteStartObject();
        json.WriteString("$ref"u8, $"#/components/schemas/{table.Schema}");
        json.WriteEndObject();
    }

    /// <summary>A parameter. It is a list if it can be repeated.</summary>
    public static void WriteParameter(Utf8JsonWriter json, Field field)
    {
        json.WriteStartObject();
        if (field.IsRepeated)
        {
            json.WriteString("type"u8, TypeName(FieldType.Array));
            WriteValue(json, "items", field.Type);
        }
        else
        {
            json.WriteString("type"u8, TypeName(field.Type));
        }

        json.WriteEndObject();
    }

    private static void WriteFields(Utf8JsonWriter json, FieldTable table)
    {
        if (table.Fields.Any(static field => field.Expected.English.Length > 0))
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
            WriteReference(json, fields);
            return;
        }

        json.WriteStartObject();
        WriteType(json, field);
        json.WriteString("description"u8, DescriptionOf(field));
        if (field.ValueType is { } type)
        {
            WriteValue(json, field.Type == FieldType.Array ? "items" : "additionalProperties", type);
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

    private static void WriteValue(Utf8JsonWriter json, string name, FieldType type)
    {
        json.WriteStartObject(name);
        if (type != FieldType.ObjectOrArray)
            json.WriteString("type"u8, TypeName(type));
        json.WriteEndObject();
    }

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
