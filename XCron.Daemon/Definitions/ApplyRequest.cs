using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Definitions;

/// <summary>The body of apply. Its items are not read yet, and are valid as long as the body.</summary>
internal sealed class ApplyRequest
{
    private const int MaxTasks = ApiLimits.MaxApplyTasks;

    /// <summary>An item is the body of a create, except that it needs a name.</summary>
    private static readonly FieldTable TaskItemFields = new(
        "",
        [
            .. TaskJson.ItemFields.Fields.Select(static field => field with
            {
                IsRequired = field.IsRequired || field.Name == TaskFields.Name.Name,
            }),
        ]);

    private static readonly FieldTable CalendarItemFields =
        new("", [.. CalendarJson.Stored.Fields, HolidayFiles.Field]);

    private static readonly ObjectReader<ApplyRequest> Reader = new ObjectReader<ApplyRequest>()
        .Name(
            new("set", TextKind.Name)
            {
                Doc = "The name of the set that the tasks belong to.",
                IsRequired = true,
                TakesNumber = true,
            },
            static (request, name) => request.Set = name)
        .Text(
            new("env", FieldType.Text, FieldRefusals.AString)
            {
                Doc = "The installation that the request is for. A node with another setting env refuses it.",
            },
            static (request, env) => request.Env = env)
        .Add(
            new("tasks", FieldType.Array, FieldRefusals.PeriodicTasks(MaxTasks))
            {
                Fields = static () => TaskItemFields,
            },
            ItemsReader(MaxTasks, static request => request.Tasks))
        .Add(
            new("queues", FieldType.Array, FieldRefusals.Queues(QueueTable.MaxQueues))
            {
                Fields = static () => QueueJson.Fields,
            },
            ItemsReader(QueueTable.MaxQueues, static request => request.Queues))
        .Add(
            new("calendars", FieldType.Array, FieldRefusals.Calendars(CalendarTable.MaxCalendars))
            {
                Fields = static () => CalendarItemFields,
            },
            ItemsReader(CalendarTable.MaxCalendars, static request => request.Calendars))
        .Flag(
            "prune",
            "Deletes the tasks of the set that are not listed. If none is listed, the call is refused instead.",
            static (request, on) => request.Prunes = on)
        .Flag("adopt", "Takes over listed tasks that belong to no set.", static (request, on) => request.Adopts = on)
        .Flag("dry_run", "Returns the changes without making them.", static (request, on) => request.IsDryRun = on)
        .Text(
            new("plan", FieldType.Text, FieldRefusals.PlanOfRequest)
            {
                Doc = "Changes nothing if somebody has created, edited or deleted an item since that dry run.",
            },
            static (request, plan) => request.Plan = plan);

    public static FieldTable Fields => Reader.Fields;

    public string Set { get; private set; } = "";

    /// <summary>Null if the request is for any installation.</summary>
    public string? Env { get; private set; }

    public List<ReadOnlyMemory<byte>> Tasks { get; } = [];

    public List<ReadOnlyMemory<byte>> Queues { get; } = [];

    public List<ReadOnlyMemory<byte>> Calendars { get; } = [];

    public bool Prunes { get; private set; }

    public bool Adopts { get; private set; }

    public bool IsDryRun { get; private set; }

    /// <summary>
    /// The hash that a dry run has returned, of the request and of all that it has read. Changes are made only if the
    /// hash is still the same. Null to make them without this check.
    /// </summary>
    public string? Plan { get; private set; }

    /// <summary>Returns the error of the request as a whole, or null.</summary>
    public ApiError? Read(ReadOnlyMemory<byte> body) => Reader.ReadDocument(body, this);

    private static JsonFieldReader<ApplyRequest> ItemsReader(
        int most, Func<ApplyRequest, List<ReadOnlyMemory<byte>>> itemsOf) => (ref json, table, field, request) =>
    {
        var items = itemsOf(request);
        json.Array(table, field);
        while (json.NextElement())
        {
            items.Add(json.SkipValue());
            if (items.Count > most)
                json.Fail(ApiError.BadRequest(FieldRefusals.TooManyElements(table.Path(field), table.Expected(field))));
        }

        return json.Error is null;
    };
}
