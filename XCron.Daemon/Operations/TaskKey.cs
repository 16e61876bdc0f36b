using System.Globalization;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Json;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Runs;
using XCron.Daemon.Tasks.Store;
using XCron.Daemon.Tasks.Tables;
using XCron.Daemon.Text;

namespace XCron.Daemon.Operations;

/// <summary>Identifies a task by its id or by its name.</summary>
/// <param name="Id">The id, or 0.</param>
/// <param name="Name">The name, or null.</param>
internal readonly record struct TaskKey(TaskId Id, string? Name)
{
    public static Field IdField { get; } =
        new("task_id", FieldType.Text, Names.ExpectedId) { Doc = "Use this or name.", TakesNumber = true };

    public static Field NameField { get; } =
        new("name", FieldType.Text, Names.Expected) { Doc = "Use this or task_id.", TakesNumber = true };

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
            return Names.IsName(Encoding.UTF8.GetBytes(name))
                ? null
                : ApiError.BadRequest($"name is {Shown.Text(name)}; must be {Names.Expected}");
        }

        if (!long.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var value) || value <= 0)
            return ApiError.BadRequest($"task_id is {Shown.Text(id!)}; must be {Names.ExpectedId}");
        key = new TaskKey(new TaskId(value), null);
        return null;
    }

    public TaskRecord? FindIn(ITaskReader tasks) => Name is null ? tasks.Find(Id) : tasks.FindByName(Name);

    public ApiError NotFound() => new(
        ApiCode.NoSuchTask, Name is null ? $"there is no task {Id}" : $"there is no task named \"{Name}\"");
}

/// <summary>Reads a body that identifies a task, and for runTask also a run.</summary>
internal sealed class TaskKeyBody
{
    private const string ExpectedRun = "the run_id of one of the task's runs, such as \"289057701458138645-1\"";

    private static readonly ObjectReader<TaskKeyBody> Reader = NewKeyReader();

    private static readonly ObjectReader<TaskKeyBody> RunReader = NewKeyReader()
        .Add(
            Field.OfTime(
                "scheduled_time",
                "The past time for which to start the run. By default now. Each time gets only one run: if you repeat "
                    + "the request, you get the run_id of the first one."),
            static (ref json, table, field, body) => json.Time(table, field, body._nowMs, out body._scheduledMs)
                && (body._scheduledMs != 0 || json.Refuse(table, field)))
        .Text(
            new("again", FieldType.Text, ExpectedRun)
            {
                Doc = "Instead of scheduled_time: repeats this run, which must have ended.",
            },
            static (body, runId) => body._again = runId);

    private readonly long _nowMs;
    private string? _id;
    private string? _name;
    private long _scheduledMs;
    private string _again = "";

    private TaskKeyBody(long nowMs) => _nowMs = nowMs;

    public static FieldTable Fields => Reader.Fields;

    public static FieldTable RunFields => RunReader.Fields;

    /// <summary>Returns the error of the request, or null.</summary>
    public static ApiError? Read(ReadOnlyMemory<byte> body, out TaskKey key)
    {
        key = default;
        var read = new TaskKeyBody(nowMs: 0);
        return Reader.ReadDocument(body, read) ?? TaskKey.Read(read._id, read._name, out key);
    }

    /// <summary>Returns the error of the request, or null.</summary>
    /// <param name="body">The body.</param>
    /// <param name="nowMs">The time from which a delay counts.</param>
    /// <param name="key">The task.</param>
    /// <param name="which">The fields scheduled_time and again. 0 and empty if they are missing.</param>
    public static ApiError? ReadRun(
        ReadOnlyMemory<byte> body, long nowMs, out TaskKey key, out (long ScheduledMs, string Again) which)
    {
        var read = new TaskKeyBody(nowMs);
        var error = RunReader.ReadDocument(body, read);
        (key, which) = (default, (read._scheduledMs, read._again));
        if (error is not null)
            return error;
        if (which is { ScheduledMs: not 0, Again.Length: > 0 })
            return ApiError.BadRequest("scheduled_time and again are both given; use only one of them");
        return which.Again.Length > 0 && !RunId.IsOne(which.Again)
            ? ApiError.BadRequest($"again is {Shown.Text(which.Again)}; must be {ExpectedRun}")
            : TaskKey.Read(read._id, read._name, out key);
    }

    private static ObjectReader<TaskKeyBody> NewKeyReader() => new ObjectReader<TaskKeyBody>()
        .Text(TaskKey.IdField, static (body, id) => body._id = id)
        .Text(TaskKey.NameField, static (body, name) => body._name = name);
}
