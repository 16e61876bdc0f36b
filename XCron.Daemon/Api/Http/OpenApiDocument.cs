using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;

namespace XCron.Daemon.Api.Http;

/// <summary>Creates the OpenAPI 3.1 document from the tables that are also used to route and read the calls.</summary>
internal static class OpenApiDocument
{
    private const string Json = "application/json";
    private const string JsonLines = "application/x-ndjson";
    private const string License = "Apache-2.0";
    private const string EventStream = "text/event-stream";

    private static readonly string[] SecuritySchemes = ["bearer", "apiKey"];

    /// <summary>The headers that xcron adds to each callback.</summary>
    private static readonly FieldTable CallbackHeaders = new(
        "",
        [
            new("X-Xcron-Task-Id", FieldType.Text) { Doc = "The task's id.", IsRequired = true },
            new("X-Xcron-Task-Name", FieldType.Text) { Doc = "The task's name, if it has one." },
            new("X-Xcron-Run-Id", FieldType.Text)
            {
                Doc = "The same for every attempt of a run. Use it as the idempotency key.",
                IsRequired = true,
            },
            new("X-Xcron-Scheduled-Time", FieldType.Text) { Doc = "Due at, in Unix seconds.", IsRequired = true },
            new("X-Xcron-Attempt", FieldType.Integer) { Doc = "1 for the first attempt.", IsRequired = true },
            new("X-Xcron-Report-Token", FieldType.Text) { Doc = "For a task with async: the token for reportRun." },
            new("X-Xcron-Heartbeat", FieldType.Text) { Doc = "With a token: async.heartbeat in seconds, if set." },
            new("X-Xcron-After-Run-Id", FieldType.Text) { Doc = "For a task with @after: the run it follows." },
            new("X-Xcron-Test", FieldType.Text) { Doc = "true for a callback of testCallback. No run has it." },
            new("webhook-id", FieldType.Text) { Doc = "The run's id.", IsRequired = true },
            new("webhook-timestamp", FieldType.Text) { Doc = "Sent at, in Unix seconds.", IsRequired = true },
            new("webhook-signature", FieldType.Text) { Doc = "As in Standard Webhooks, if secrets are set." },
            new("X-Xcron-Signature", FieldType.Text) { Doc = "Also covers the URL and the headers X-Xcron-*." },
            new("traceparent", FieldType.Text) { Doc = "The trace context (W3C).", IsRequired = true },
        ]);

    /// <param name="version">The version of xcron.</param>
    public static byte[] Write(string version) => OpenApiNames.Add(WriteDocument(version));

    private static byte[] WriteDocument(string version)
    {
        var answers = new List<FieldTable>();
        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream))
        {
            json.WriteStartObject();
            json.WriteString("openapi"u8, "3.1.0"u8);
            json.WriteStartObject("info"u8);
            json.WriteString("title"u8, "xcron"u8);
            json.WriteString("version"u8, version);
            json.WriteString("description"u8, "Schedules HTTP callbacks, once or periodically."u8);
            json.WriteStartObject("license"u8);
            json.WriteString("name"u8, License);
            json.WriteString("identifier"u8, License);
            json.WriteEndObject();
            json.WriteEndObject();
            json.WriteStartArray("servers"u8);
            json.WriteStartObject();
            json.WriteString("url"u8, "/"u8);
            json.WriteEndObject();
            json.WriteEndArray();
            WriteSecurity(json);
            json.WriteStartObject("paths"u8);
            foreach (var call in ApiCalls.All)
            {
                WriteCall(json, call);
                if (call.Data is { } data)
                    answers.Add(ResponseFields.Success(data));
                answers.Add(ResponseFields.RefusalOf(call));
            }

            json.WriteEndObject();
            WriteCallback(json);
            WriteComponents(json, [.. answers]);
            json.WriteEndObject();
        }

        return stream.ToArray();
    }

    /// <summary>Either kind of key, or none if the cluster does not require one.</summary>
    private static void WriteSecurity(Utf8JsonWriter json)
    {
        json.WriteStartArray("security"u8);
        json.WriteStartObject();
        json.WriteEndObject();
        foreach (var scheme in SecuritySchemes)
        {
            json.WriteStartObject();
            json.WriteStartArray(scheme);
            json.WriteEndArray();
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteCall(Utf8JsonWriter json, ApiCall call)
    {
        json.WriteStartObject(call.Path);
        json.WriteStartObject(call.Method.ToLowerInvariant());
        json.WriteString("operationId"u8, call.Path[(call.Path.LastIndexOf('/') + 1)..]);
        json.WriteString("summary"u8, call.Summary);
        if (CallRemarks.Of(call) is { } remarks)
            json.WriteString("description"u8, remarks);
        json.WriteString("x-xcron-role"u8, call.Role.Name());
        if (call.Query.Fields.Count > 0)
            WriteParameters(json, call.Query, "query");
        if (call.Body is { } body)
            WriteBody(json, body, call.TakesLines);
        WriteResponses(json, call);
        json.WriteEndObject();
        json.WriteEndObject();
    }

    /// <summary>The request that the service of a task receives.</summary>
    private static void WriteCallback(Utf8JsonWriter json)
    {
        json.WriteStartObject("webhooks"u8);
        json.WriteStartObject("callback"u8);
        json.WriteStartObject("post"u8);
        json.WriteString("operationId"u8, "callback"u8);
        json.WriteString("summary"u8, "The request that xcron sends for each run of a task."u8);
        json.WriteStartArray("security"u8);
        json.WriteEndArray();
        WriteParameters(json, CallbackHeaders, "header");
        json.WriteStartObject("requestBody"u8);
        json.WriteStartObject("content"u8);
        json.WriteStartObject(Json);
        json.WriteStartObject("schema"u8);
        json.WriteString("type"u8, "object"u8);
        json.WriteString("description"u8, "The task's callback.body, unchanged."u8);
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteStartObject("responses"u8);
        foreach (var (status, meaning) in (ReadOnlySpan<(string, string)>)
        [
            ("2XX", "The run succeeded and is never sent again."),
            ("410", "The run failed for good, and a periodic task is paused."),
            ("default", "The attempt failed. xcron tries again, unless the header X-Xcron-No-Retry is true."),
        ])
        {
            json.WriteStartObject(status);
            json.WriteString("description"u8, meaning);
            json.WriteEndObject();
        }

        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndObject();
    }

    private static void WriteParameters(Utf8JsonWriter json, FieldTable table, string location)
    {
        json.WriteStartArray("parameters"u8);
        foreach (var field in table.Fields)
        {
            json.WriteStartObject();
            json.WriteString("name"u8, field.Name);
            json.WriteString("in"u8, location);
            json.WriteBoolean("required"u8, field.IsRequired);
            json.WriteString("description"u8, OpenApiSchema.DescriptionOf(field));
            json.WritePropertyName("schema"u8);
            OpenApiSchema.WriteParameter(json, field);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    private static void WriteBody(Utf8JsonWriter json, FieldTable body, bool isLines)
    {
        json.WriteStartObject("requestBody"u8);
        json.WriteBoolean("required"u8, true);
        json.WriteStartObject("content"u8);
        json.WriteStartObject(isLines ? JsonLines : Json);
        json.WritePropertyName("schema"u8);
        OpenApiSchema.WriteObject(json, body);
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndObject();
    }

    private static void WriteResponses(Utf8JsonWriter json, ApiCall call)
    {
        json.WriteStartObject("responses"u8);
        var codes = ApiCalls.CommonCodes.Concat(call.Codes).Distinct().Order();
        foreach (var ofStatus in codes.GroupBy(ApiCode.HttpStatus).OrderBy(static group => group.Key))
        {
            json.WriteStartObject($"{ofStatus.Key}");
            json.WriteString(
                "description"u8,
                string.Join("; ", ofStatus.Select(static code => $"{code}: {ApiCode.Meaning(code)}")));
            json.WriteStartArray("x-xcron-codes"u8);
            foreach (var code in ofStatus)
                json.WriteNumberValue(code);
            json.WriteEndArray();
            WriteAnswer(json, call, ofStatus.Key == StatusCodes.Status200OK);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private static void WriteAnswer(Utf8JsonWriter json, ApiCall call, bool isOk)
    {
        json.WriteStartObject("content"u8);
        json.WriteStartObject(call switch
        {
            { Lines: not null } when isOk => JsonLines,
            { AnswersEvents: true } when isOk => EventStream,
            _ => Json,
        });
        json.WritePropertyName("schema"u8);
        if (!isOk)
            OpenApiSchema.WriteReference(json, ResponseFields.RefusalOf(call));
        else if (call.Data is { } data)
            OpenApiSchema.WriteObject(json, ResponseFields.Success(data));
        else if (call.Lines is { } line)
            OpenApiSchema.WriteObject(json, line);
        else
            WriteSchemaWithoutFields(json, call);
        json.WriteEndObject();
        json.WriteEndObject();
    }

    /// <summary>For the responses that have no table of fields: the stream of events, and this document.</summary>
    private static void WriteSchemaWithoutFields(Utf8JsonWriter json, ApiCall call)
    {
        json.WriteStartObject();
        json.WriteString("type"u8, call.AnswersEvents ? "string"u8 : "object"u8);
        json.WriteString(
            "description"u8,
            call.AnswersEvents
                ? "The events run, task, cluster and stats, each with a JSON object as its data. After the event "
                    + "reset, load your data again, because the client was too slow. A key with a prefix gets the "
                    + "event alive instead of cluster and stats."
                : "An OpenAPI 3.1 document.");
        json.WriteEndObject();
    }

    /// <summary>The table and those inside it, if they are named components.</summary>
    private static IEnumerable<FieldTable> NamedIn(FieldTable table) => table.Fields
        .SelectMany(static field => field.Fields is { } inner ? NamedIn(inner()) : [])
        .Concat(table.Schema is null ? [] : [table]);

    private static void WriteComponents(Utf8JsonWriter json, FieldTable[] answers)
    {
        json.WriteStartObject("components"u8);
        json.WriteStartObject("schemas"u8);
        foreach (var table in answers.SelectMany(NamedIn).DistinctBy(static table => table.Schema))
        {
            json.WritePropertyName(table.Schema!);
            OpenApiSchema.WriteObject(json, table);
        }

        json.WriteEndObject();
        json.WriteStartObject("securitySchemes"u8);
        json.WriteStartObject(SecuritySchemes[0]);
        json.WriteString("type"u8, "http"u8);
        json.WriteString("scheme"u8, "bearer"u8);
        json.WriteEndObject();
        json.WriteStartObject(SecuritySchemes[1]);
        json.WriteString("type"u8, "apiKey"u8);
        json.WriteString("in"u8, "header"u8);
        json.WriteString("name"u8, ApiKeys.KeyHeader);
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteEndObject();
    }
}

/// <summary>GET /openapi/v2.json. Returns the document without an envelope, as tools expect.</summary>
internal sealed class OpenApiEndpoint(string version) : IStreamEndpoint
{
    private readonly Lazy<byte[]> _document = new(() => OpenApiDocument.Write(version));

    private static ReadOnlySpan<byte> ServerUrl => "\"url\":\""u8;

    public async ValueTask<ApiError?> HandleAsync(HttpContext context, Guid requestId, QueryValues query)
    {
        await ResponseWriter.DocumentAsync(context, requestId, Under(context.Request.PathBase));
        return null;
    }

    /// <summary>
    /// The parts of the document for a request. Behind a reverse proxy, the prefix of the path replaces the "/" that is
    /// the URL of the server.
    /// </summary>
    private ReadOnlyMemory<byte>[] Under(PathString prefix)
    {
        var document = _document.Value;
        if (!prefix.HasValue)
            return [document];
        var slash = document.AsSpan().IndexOf(ServerUrl) + ServerUrl.Length;
        return [document.AsMemory(..slash), Encoding.ASCII.GetBytes(prefix.Value), document.AsMemory((slash + 1)..)];
    }
}
