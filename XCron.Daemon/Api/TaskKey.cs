using System.Globalization;
using System.Text;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Runs;

namespace XCron.Daemon.Api;

/// <summary>Identifies a task by its id or by its name.</summary>
/// <param name="Id">The id, or 0.</param>
/// <param name="Name">The name, or null.</param>
internal readonly record struct TaskKey(TaskId Id, string? Name)
{
    public const string ExpectedId = "a task's id: a string of decimal digits such as \"289057701458138645\"";

    /// <summary>The names of tasks and queues.</summary>
    public const string ExpectedName = "1 to 128 characters of A-Za-z0-9._:/-";

    public static IReadOnlyList<Field> Fields { get; } =
    [
        new("task_id", FieldType.Text, ExpectedId) { Doc = "Use this or name.", TakesNumber = true },
        new("name", FieldType.Text, ExpectedName) { Doc = "Use this or task_id.", TakesNumber = true },
    ];

    public static bool IsName(ReadOnlySpan<byte> name) => NamePrefix.IsName(name);

    /// <summary>Creates a key from exactly one of the two values. Returns the error, or null.</summary>
    public static ApiError? Read(string? id, string? name, out TaskKey key)
    {
        key = default;
        if (id is null && name is null)
            return ApiError.BadRequest("task_id and name are both missing; one of them is required");
        if (id is not null && name is not null)
            return ApiError.BadRequest("task_id and name are both given; use only one of them");
        if (name is not null)
        {
            key = new TaskKey(default, name);
            return IsName(Encoding.UTF8.GetBytes(name))
                ? null
                : ApiError.BadRequest($"name is {Shown.Text(name)}; must be {ExpectedName}");
        }

        if (!long.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var value) || value <= 0)
            return ApiError.BadRequest($"task_id is {Shown.Text(id!)}; must be {ExpectedId}");
        key = new TaskKey(new TaskId(value), null);
        return null;
    }

    public TaskRecord? FindIn(ITaskReader tasks) => Name is null ? tasks.Find(Id) : tasks.FindByName(Name);

    public ApiError NotFound() => new(
        ApiCode.NoSuchTask, Name is null ? $"there is no task {Id}" : $"there is no task named \"{Name}\"");
}

/// <summary>Reads a body that identifies a task, and for runTask also a run.</summary>
internal static class TaskKeyBody
{
    private const int TaskIdField = 0;
    private const int NameField = 1;
    private const int TimeField = 2;
    private const int AgainField = 3;

    public static readonly FieldTable Fields = new("", [.. TaskKey.Fields]);

    public static readonly FieldTable RunFields = new(
        "",
        [
            .. TaskKey.Fields,
            Field.OfTime(
                "scheduled_time",
                "The past time for which to start the run. By default now. Each time gets only one run: if you repeat "
                    + "the request, you get the run_id of the first one."),
            new("again", FieldType.Text, "the run_id of one of the task's runs, such as \"289057701458138645-1\"")
            {
                Doc = "Instead of scheduled_time: repeats this run, which must have ended.",
            },
        ]);

    /// <summary>Returns the error of the request, or null.</summary>
    public static ApiError? Read(ReadOnlyMemory<byte> body, out TaskKey key) =>
        Read(body, Fields, nowMs: 0, out key, out _);

    /// <summary>Returns the error of the request, or null.</summary>
    /// <param name="body">The body.</param>
    /// <param name="nowMs">The time from which a delay counts.</param>
    /// <param name="key">The task.</param>
    /// <param name="which">The fields scheduled_time and again. 0 and empty if they are missing.</param>
    public static ApiError? ReadRun(
        ReadOnlyMemory<byte> body, long nowMs, out TaskKey key, out (long ScheduledMs, string Again) which) =>
        Read(body, RunFields, nowMs, out key, out which);

    private static ApiError? Read(
        ReadOnlyMemory<byte> body,
        FieldTable table,
        long nowMs,
        out TaskKey key,
        out (long ScheduledMs, string Again) which)
    {
        (key, which) = (default, (0, ""));
        var json = new StrictJson(body);
        json.OpenDocument();
        string? id = null, name = null;
        var seen = 0u;
        int field;
        while ((field = json.NextField(table, ref seen)) != StrictJson.End && json.String(table, field, out var text))
        {
            switch (field)
            {
                case TaskIdField:
                    id = text;
                    break;
                case NameField:
                    name = text;
                    break;
                case TimeField when json.Time(table, field, nowMs, out which.ScheduledMs) && which.ScheduledMs == 0:
                    json.Refuse(table, field);
                    break;
                case AgainField:
                    which.Again = text;
                    break;
                default:
                    break;
            }
        }

        if (!json.CloseDocument())
            return json.Error;
        if (which is { ScheduledMs: not 0, Again.Length: > 0 })
            return ApiError.BadRequest("scheduled_time and again are both given; use only one of them");
        return which.Again.Length > 0 && !RunId.IsOne(which.Again)
            ? ApiError.BadRequest($"again is {Shown.Text(which.Again)}; must be {RunFields.Expected(AgainField)}")
            : TaskKey.Read(id, name, out key);
    }
}
