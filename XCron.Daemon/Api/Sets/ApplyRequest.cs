using System.Text;
using XCron.Daemon.Api.Calendars;
using XCron.Daemon.Api.Definitions;
using XCron.Daemon.Api.Endpoints;
using XCron.Daemon.Tasks;

namespace XCron.Daemon.Api.Sets;

/// <summary>The body of apply. Its items are not read yet, and are valid as long as the body.</summary>
internal sealed class ApplyRequest
{
    public const int MaxTasks = 2000;

    private const string TrueOrFalse = "true or false";

    /// <summary>An item is the body of a create, except that it needs a name and no type.</summary>
    private static readonly FieldTable TaskItemFields = new(
        "",
        [
            .. TaskFields.Task.Create.Fields.Select(static field => field with
            {
                IsRequired = field.Name == TaskFields.Name.Name
                    || (field.IsRequired && field.Name != TaskFields.Type.Name),
            }),
        ]);

    private static readonly FieldTable CalendarItemFields =
        new("", [.. CalendarJson.Stored.Fields, HolidayFiles.Field]);

    public static FieldTable Fields { get; } = new(
        "",
        [
            new("set", FieldType.Text, TaskKey.ExpectedName)
            {
                Doc = "The name of the set that the tasks belong to.",
                IsRequired = true,
                TakesNumber = true,
            },
            new("tasks", FieldType.Array, $"an array of at most {MaxTasks} periodic tasks with names")
            {
                Fields = static () => TaskItemFields,
            },
            new("queues", FieldType.Array, $"an array of at most {QueueTable.Most} queues")
            {
                Fields = static () => SetQueueOperation.Fields,
            },
            new("calendars", FieldType.Array, $"an array of at most {CalendarTable.MaxCalendars} calendars")
            {
                Fields = static () => CalendarItemFields,
            },
            new("prune", FieldType.Boolean, TrueOrFalse) { Doc = "Deletes the tasks of the set that are not listed." },
            new("adopt", FieldType.Boolean, TrueOrFalse) { Doc = "Takes over listed tasks that belong to no set." },
            new("dry_run", FieldType.Boolean, TrueOrFalse) { Doc = "Returns the changes without making them." },
            new("plan", FieldType.Text, "the plan that a dry run of this request has returned")
            {
                Doc = "Changes nothing if somebody has created, edited or deleted an item since that dry run.",
            },
        ]);

    public string Set { get; private set; } = "";

    public List<ReadOnlyMemory<byte>> Tasks { get; } = [];

    public List<ReadOnlyMemory<byte>> Queues { get; } = [];

    public List<ReadOnlyMemory<byte>> Calendars { get; } = [];

    public bool Prunes { get; private set; }

    public bool Adopts { get; private set; }

    public bool IsDryRun { get; private set; }

    /// <summary>The fingerprint that the plan must have, or null for any.</summary>
    public string? Plan { get; private set; }

    /// <summary>Returns the error of the request as a whole, or null.</summary>
    public ApiError? Read(ReadOnlyMemory<byte> body)
    {
        var json = new StrictJson(body);
        json.OpenDocument();
        var seen = 0u;
        int field;
        while ((field = json.NextField(Fields, ref seen)) != StrictJson.End)
            ReadField(ref json, field);
        return json.Finish(Fields, seen);
    }

    private static bool ReadFlag(ref StrictJson json, int field) => json.Boolean(Fields, field, out var value) && value;

    private static void ReadItems(ref StrictJson json, int field, List<ReadOnlyMemory<byte>> items, int most)
    {
        json.Array(Fields, field);
        while (json.NextElement())
        {
            items.Add(json.SkipValue());
            if (items.Count > most)
            {
                json.Fail(ApiError.BadRequest(
                    $"{Fields.Path(field)} has too many elements; must be {Fields.Expected(field)}"));
            }
        }
    }

    private void ReadField(ref StrictJson json, int field)
    {
        switch (Fields.Names[field])
        {
            case "set":
                if (json.Text(Fields, field, out var set) && !TaskKey.IsName(set))
                    json.Refuse(Fields, field);
                Set = Encoding.UTF8.GetString(set);
                break;
            case "tasks":
                ReadItems(ref json, field, Tasks, MaxTasks);
                break;
            case "queues":
                ReadItems(ref json, field, Queues, QueueTable.Most);
                break;
            case "calendars":
                ReadItems(ref json, field, Calendars, CalendarTable.MaxCalendars);
                break;
            case "prune":
                Prunes = ReadFlag(ref json, field);
                break;
            case "adopt":
                Adopts = ReadFlag(ref json, field);
                break;
            case "plan":
                json.String(Fields, field, out var plan);
                Plan = plan;
                break;
            default:
                IsDryRun = ReadFlag(ref json, field);
                break;
        }
    }
}
