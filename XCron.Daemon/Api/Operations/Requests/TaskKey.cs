using System.Globalization;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Requests;

/// <summary>Identifies a task by its id or by its name.</summary>
/// <param name="Id">The id, or 0.</param>
/// <param name="Name">The name, or null.</param>
internal readonly record struct TaskKey(TaskId Id, string? Name)
{
    public static Field IdField { get; } =
        new("task_id", TextKind.TaskId) { Doc = "Use this or name.", TakesNumber = true };

    public static Field NameField { get; } =
        new("name", TextKind.Name) { Doc = "Use this or task_id.", TakesNumber = true };

    /// <summary>Creates a key from exactly one of the two values. Returns the error, or null.</summary>
    public static ApiError? Read(string? id, string? name, out TaskKey key)
    {
        key = default;
        if (id is null && name is null)
            return ApiError.BadRequest(RequestRefusals.BothMissing("task_id", "name"));
        if (id is not null && name is not null)
            return ApiError.BadRequest(RequestRefusals.UseOnlyOne("task_id", "name"));
        if (name is not null)
        {
            key = new TaskKey(default, name);
            return Names.IsName(Encoding.UTF8.GetBytes(name))
                ? null
                : ApiError.BadRequest(FieldRefusals.WrongName(Shown.Text(name), Names.Expected));
        }

        if (!long.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var value) || value <= 0)
            return ApiError.BadRequest(FieldRefusals.WrongTaskId(Shown.Text(id!), Names.ExpectedId));
        key = new TaskKey(new TaskId(value), null);
        return null;
    }

    public TaskRecord? FindIn(ITaskReader tasks) => Name is null ? tasks.Find(Id) : tasks.FindByName(Name);

    public ApiError NotFound() => new(
        ApiCode.NoSuchTask, Name is null ? ActionRefusals.NoSuchTask(Id) : ActionRefusals.NoSuchName(Name));
}

/// <summary>
/// The body of a call that identifies a task, such as a pause or a delete. Each call adds the other fields that it
/// takes to its reader.
/// </summary>
internal sealed class TaskKeyBody
{
    /// <summary>The time from which a delay in the request counts.</summary>
    public long NowMs;

    /// <summary>The field until of a pause, or 0.</summary>
    public long UntilMs;

    public bool IsDryRun;

    /// <summary>Set by <see cref="Read"/>.</summary>
    public TaskKey Key;

    private string? _id;
    private string? _name;

    public static ObjectReader<TaskKeyBody> NewReader() => new ObjectReader<TaskKeyBody>()
        .Text(TaskKey.IdField, static (body, id) => body._id = id)
        .Text(TaskKey.NameField, static (body, name) => body._name = name);

    /// <summary>Returns the error of the request, or null.</summary>
    public ApiError? Read(ObjectReader<TaskKeyBody> reader, ReadOnlyMemory<byte> body) =>
        reader.ReadDocument(body, this) ?? TaskKey.Read(_id, _name, out Key);
}
