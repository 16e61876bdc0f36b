using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace XCron.Daemon.Contract;

/// <summary>
/// Writes and reads the records of responses. Names are in snake case. A <c>required</c> property is always written,
/// also as null. Any other is left out while it is null, false or 0.
/// </summary>
internal static class ResponseJson
{
    /// <summary>Well above the depth of any stored body inside a response.</summary>
    public const int MaxDepth = 1000;

    /// <summary>
    /// Escapes only what JSON requires. Responses have a JSON content type and are never used as markup.
    /// </summary>
    public static readonly JsonWriterOptions WriterOptions =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly JsonSerializerOptions Options = OptionsWith(WriteNulls);
    private static readonly JsonSerializerOptions ReadOptions = OptionsWith(RequireNothing);

    /// <summary>
    /// For reading with <see cref="JsonSerializer"/>. The node can have another version, so unknown fields are skipped,
    /// and missing ones are null, false or 0 even if they are required.
    /// </summary>
    public static JsonTypeInfo<TResponse> TypeOf<TResponse>() =>
        (JsonTypeInfo<TResponse>)ReadOptions.GetTypeInfo(typeof(TResponse));

    /// <summary>How this version writes a record.</summary>
    /// <exception cref="NotSupportedException">The record is not listed at <see cref="ResponseTypes"/>.</exception>
    public static JsonTypeInfo ContractOf(Type type) => Options.GetTypeInfo(type);

    /// <summary>Writes a record as one JSON value, and flushes the writer.</summary>
    public static void Write(Utf8JsonWriter json, object response) =>
        JsonSerializer.Serialize(json, response, ContractOf(response.GetType()));

    /// <summary>Options that write as <see cref="Write"/> does, with one more modifier and converter.</summary>
    public static JsonSerializerOptions WritingWith(Action<JsonTypeInfo> modifier, JsonConverter converter)
    {
        var options = new JsonSerializerOptions(OptionsWith(WriteNulls + modifier)) { Converters = { converter } };
        options.MakeReadOnly();
        return options;
    }

    /// <summary>
    /// The attribute of a property, or null. This reflection works with NativeAOT too, because the generated serializer
    /// names each property, and so its attributes are kept.
    /// </summary>
    public static TAttribute? Find<TAttribute>(JsonPropertyInfo property)
        where TAttribute : Attribute =>
        property.AttributeProvider?.GetCustomAttributes(typeof(TAttribute), inherit: false) is [TAttribute found]
            ? found
            : null;

    private static JsonSerializerOptions OptionsWith(Action<JsonTypeInfo> modifier)
    {
        var options = new JsonSerializerOptions
        {
            PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
            MaxDepth = MaxDepth,
            TypeInfoResolver = ResponseTypes.Default.WithAddedModifier(modifier).WithAddedModifier(TaskOptions.Spread),
        };
        options.MakeReadOnly();
        return options;
    }

    private static void RequireNothing(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
            property.IsRequired = false;
    }

    private static void WriteNulls(JsonTypeInfo type)
    {
        foreach (var property in type.Properties)
        {
            if (property.IsRequired)
            {
                property.ShouldSerialize = static (_, _) => true;
            }
            else if (Find<WrittenWithAttribute>(property) is { } with)
            {
                var other = type.Properties.Single(each => each.Name == with.Field).Get!;
                property.ShouldSerialize = (response, value) => value is not null || other(response) is not null;
            }
        }
    }
}

/// <summary>The record of each call and event. Records inside them need no line.</summary>
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(AlertListResponse))]
[JsonSerializable(typeof(AlertTestResponse))]
[JsonSerializable(typeof(ApplyResponse))]
[JsonSerializable(typeof(BackfillResponse))]
[JsonSerializable(typeof(ClusterTestResponse))]
[JsonSerializable(typeof(ChangeResponse))]
[JsonSerializable(typeof(ChangeTasksResponse))]
[JsonSerializable(typeof(ClusterResponse))]
[JsonSerializable(typeof(CreateManyResponse))]
[JsonSerializable(typeof(CreateResponse))]
[JsonSerializable(typeof(CalendarListResponse))]
[JsonSerializable(typeof(DeleteCalendarResponse))]
[JsonSerializable(typeof(DeleteQueueResponse))]
[JsonSerializable(typeof(DismissResponse))]
[JsonSerializable(typeof(Envelope))]
[JsonSerializable(typeof(HistoryResponse))]
[JsonSerializable(typeof(HolidaysResponse))]
[JsonSerializable(typeof(ImportResponse))]
[JsonSerializable(typeof(JournalResponse))]
[JsonSerializable(typeof(MemberChangeResponse))]
[JsonSerializable(typeof(PreviewResponse))]
[JsonSerializable(typeof(QueueListResponse))]
[JsonSerializable(typeof(RawJson))]
[JsonSerializable(typeof(ReportResponse))]
[JsonSerializable(typeof(ResetEvent))]
[JsonSerializable(typeof(RunFailedResponse))]
[JsonSerializable(typeof(RunListResponse))]
[JsonSerializable(typeof(StatsResponse))]
[JsonSerializable(typeof(StatusResponse))]
[JsonSerializable(typeof(AcceptLossResponse))]
[JsonSerializable(typeof(FamilyListResponse))]
[JsonSerializable(typeof(UpcomingResponse))]
[JsonSerializable(typeof(TargetListResponse))]
[JsonSerializable(typeof(TaskEvent))]
[JsonSerializable(typeof(TaskListResponse))]
[JsonSerializable(typeof(TimelineResponse))]
[JsonSerializable(typeof(ProgressResponse))]
[JsonSerializable(typeof(WhoAmIResponse))]
internal sealed partial class ResponseTypes : JsonSerializerContext;

/// <summary>
/// Names a record in the OpenAPI document and the reference. Otherwise the document has the name of the record, with
/// Data in place of Response. Generated clients name a class after it, so never change a name that was released.
/// </summary>
[AttributeUsage(AttributeTargets.Class, Inherited = false)]
internal sealed class SchemaAttribute(string name) : Attribute
{
    public string Name => name;
}

/// <summary>An optional property that is written, if only as null, whenever the record has this other field.</summary>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class WrittenWithAttribute(string otherField) : Attribute
{
    public string Field => otherField;
}
