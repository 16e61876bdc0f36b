using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace XCron.Daemon.Contract;

/// <summary>Writes and reads <see cref="TaskResponse.Options"/> as fields of the task itself.</summary>
internal static class TaskOptions
{
    /// <summary>Replaces the property Options by one property for each declared option.</summary>
    public static void Spread(JsonTypeInfo type)
    {
        if (type.Type != typeof(TaskResponse))
            return;
        var index = type.Properties.IndexOf(type.Properties.Single(static property => property.Name == "options"));
        type.Properties.RemoveAt(index);
        foreach (var name in TaskWords.Options)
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
