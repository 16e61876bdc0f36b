using System.Buffers;
using System.Text.Json;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Definitions;

/// <summary>Shows the declared fields of a task, so that no response has to list the options again.</summary>
internal static class ShownOptions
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
            var name = reader.GetString()!;
            var start = (int)reader.BytesConsumed;
            reader.Skip();
            task.Options.Add(name, new RawJson(buffer.WrittenMemory[start..(int)reader.BytesConsumed]));
        }

        return task;
    }
}
