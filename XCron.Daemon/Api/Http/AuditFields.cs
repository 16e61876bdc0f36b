using System.Buffers;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// The fields of a response that the audit log writes. A field that is not named here stays out. Name only codes, ids,
/// names, counts and times. Messages, warnings and errors can quote a request or a service, and so any secret.
/// </summary>
internal sealed class AuditFields
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = ResponseJson.MaxDepth };

    private static readonly AuditFields None = new("");

    private static readonly AuditFields Effect = new(
        "affected runs_now not_checked",
        ("tasks", new("task_id name paused runs_now more", ("changes", new("before after runs")))));

    private static readonly AuditFields Change = new(
        "kind name action fields next_run_before next_run_after", ("effect", Effect));

    private static readonly AuditFields Match = new("task_id name reason missed runs_now");

    private static readonly AuditFields Preview =
        new("confirm", ("runs", new("task_id name scheduled_time work own_body url_changed left_out")));

    private static readonly AuditFields RejectedLine = new("line code reason field replaceable unsettled");

    private static readonly AuditFields Step = new("action text command");

    private static readonly AuditFields Run = new(
        "task_id name scheduled_time repair cause waiting needs_person blocks outstanding run_id timezone failures "
        + "host work own_body former_body caution paused_by pause_note shared_pause_time paused_until queue "
        + "retry_time heard_time give_up_time",
        ("next", Step), ("actions", Step));

    private static readonly AuditFields Backfill = new(
        "task_id name state since until timezone again plan total done scheduled_time step stopped_by start_time "
        + "end_time",
        ("run", Run), ("waits_for", Run), ("next", Step));

    private static readonly Dictionary<Type, AuditFields> OfData = new()
    {
        [typeof(CreateResponse)] = new("task_id existing state replaced dry_run next_runs", ("changes", Change)),
        [typeof(CreateManyResponse)] = new("", ("results", new("code reason field task_id existing state replaced"))),
        [typeof(ChangeResponse)] = new(
            "task_id running run_id existing missed runs_now scheduled_time repair owed settled forgotten dismissed "
            + "started remaining left_out dry_run next_runs",
            ("changes", Change), ("preview", Preview)),
        [typeof(ChangeTasksResponse)] = new(
            "dry_run changed unchanged refused runs_now runs unknown task_ids",
            ("pauses", new("paused_by pause_user pause_note paused_until count pause_time")), ("preview", Preview),
            ("left_out", new("reason count")), ("tasks", Match), ("errors", Match)),
        [typeof(ApplyResponse)] = new(
            "dry_run unchanged plan headers_ignored",
            ("changes", Change), ("errors", new("kind index name field code reason duplicate_of"))),
        [typeof(BackfillResponse)] = new(
            "task_id dry_run existing plan times", ("steps", new("task_id name runs")), ("backfill", Backfill)),
        [typeof(DismissResponse)] = new(
            "task_id dismissed outstanding",
            ("steps", new("task_id name dismissed outstanding")), ("preview", Preview)),
        [typeof(RunFailedResponse)] = new(
            "started existing settled refused complete", ("errors", new("run_id reason")), ("preview", Preview)),
        [typeof(QueueResponse)] = new(
            "name max_concurrent max_per_second paused tasks waiting expected_end running retrying failed"),
        [typeof(DeleteQueueResponse)] = new("name"),
        [typeof(CalendarResponse)] = new(
            "name weekdays off on through tasks", ("used_by", new("task_id name")), ("effect", Effect)),
        [typeof(HolidaysResponse)] = new("", ("calendar", new("off on through"))),
        [typeof(DeleteCalendarResponse)] = new("name"),
        [typeof(ImportResponse)] = new(
            "dry_run lines created unchanged finished failed overdue overdue_at_resume one_time replaced",
            ("errors", RejectedLine),
            ("stop", RejectedLine),
            ("overdue_tasks", new("task_id name scheduled_time")),
            ("overdue_tasks_at_resume", new("task_id name scheduled_time")),
            ("replaced_tasks", new("name task_id replaced_task_id differs runs settled failed")),
            ("others", new("kind created unchanged"))),
        [typeof(MemberChangeResponse)] = new("host"),
        [typeof(AcceptLossResponse)] = new("cluster"),
        [typeof(ClusterTestResponse)] = new(
            "status http_status duration warning", ("nodes", new("host status http_status duration warning"))),
        [typeof(AlertTestResponse)] = new("", ("results", new("address status http_status duration warning"))),
    };

    private readonly Dictionary<string, AuditFields> _fields;

    /// <param name="values">The names of plain values and of lists of them, separated by spaces.</param>
    /// <param name="objects">The names of objects and of lists of them, each with the fields of such an object.</param>
    private AuditFields(string values, params (string Name, AuditFields Fields)[] objects)
    {
        _fields = values.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .ToDictionary(static name => name, static _ => None, StringComparer.Ordinal);
        foreach (var (name, fields) in objects)
            _fields.Add(name, fields);
    }

    /// <summary>The fields of the call's whole response, including the envelope.</summary>
    public static AuditFields Of(ApiCall call) =>
        new("uuid code reason", ("data", call.Data is { } type ? OfData.GetValueOrDefault(type, None) : None));

    /// <summary>Returns the JSON with only these fields, in their order. Empty if there is no response.</summary>
    public string Pick(ReadOnlyMemory<byte> response)
    {
        if (response.IsEmpty)
            return "";

        using var document = JsonDocument.Parse(response, Deep);
        var picked = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(picked, ResponseJson.WriterOptions))
            Write(json, document.RootElement);
        return Encoding.UTF8.GetString(picked.WrittenSpan);
    }

    private void Write(Utf8JsonWriter json, JsonElement value)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                json.WriteStartObject();
                foreach (var field in value.EnumerateObject())
                {
                    if (!_fields.TryGetValue(field.Name, out var inner))
                        continue;
                    json.WritePropertyName(field.Name);
                    inner.Write(json, field.Value);
                }

                json.WriteEndObject();
                break;
            case JsonValueKind.Array:
                json.WriteStartArray();
                foreach (var item in value.EnumerateArray())
                    Write(json, item);
                json.WriteEndArray();
                break;
            default:
                value.WriteTo(json);
                break;
        }
    }
}
