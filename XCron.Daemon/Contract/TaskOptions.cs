using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using XCron.Daemon.Definitions;

namespace XCron.Daemon.Contract;

/// <summary>
/// Connects <see cref="TaskResponse.Options"/> with the declaration of a task's fields, so that no response has to list
/// the options again.
/// </summary>
internal static class TaskOptions
{
    private const int InitialBytes = 512;

    /// <summary>Adds the callback and the options of an encoded definition to a task.</summary>
    public static TaskResponse WithOptions(this TaskResponse task, byte[] definition, bool showsSecrets)
    {
        var buffer = new ArrayBufferWriter<byte>(definition.Length + InitialBytes);
        using (var json = new Utf8JsonWriter(buffer, ResponseJson.WriterOptions))
        {
            json.WriteStartObject();
            TaskJson.WriteOptions(json, definition, showsSecrets);
            json.WriteEndObject();
        }

        var reader = new Utf8JsonReader(buffer.WrittenSpan, new JsonReaderOptions { MaxDepth = ResponseJson.MaxDepth });
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var (name, start) = (reader.GetString()!, (int)reader.BytesConsumed);
            reader.Skip();
            task.Options.Add(name, new RawJson(buffer.WrittenMemory[start..(int)reader.BytesConsumed]));
        }

        return task;
    }

    /// <summary>Replaces the property Options by one property for each declared option.</summary>
    public static void Spread(JsonTypeInfo type)
    {
        if (type.Type != typeof(TaskResponse))
            return;
        var index = type.Properties.IndexOf(type.Properties.Single(static property => property.Name == "options"));
        type.Properties.RemoveAt(index);
        foreach (var name in TaskJson.ShownOptions.Names)
            type.Properties.Insert(index++, PropertyOf(name, type.Options));
    }

    private static JsonPropertyInfo PropertyOf(string name, JsonSerializerOptions options) =>
        JsonMetadataServices.CreatePropertyInfo(options, new JsonPropertyInfoValues<RawJson>
        {
            IsProperty = true,
            IsPublic = true,
            DeclaringType = typeof(TaskResponse),
            PropertyName = name,
            Getter = task => ((TaskResponse)task).Options.GetValueOrDefault(name),
            Setter = (task, value) =>
            {
                if (value is not null)
                    ((TaskResponse)task).Options[name] = value;
            },
        });
}
