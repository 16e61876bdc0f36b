using System.Text;
using XCron.Daemon.Api.Responses;
using XCron.Daemon.Tasks;

namespace XCron.Daemon.Api.Endpoints;

/// <summary>POST /xcron/changeTasks: pauses, resumes or deletes all tasks that match a filter.</summary>
internal sealed class ChangeTasksOperation(ApiServices services) : IBodyOperation<BulkChange, ChangeTasksResponse>
{
    public const int MaxTaskIds = 1000;

    private const int MaxTags = 16;

    /// <summary>A full task_ids fits, however small max_request_bytes is.</summary>
    private const int MaxTaskIdsBytes = MaxTaskIds * 48;

    private static readonly int Action = TaskFilter.Fields.Count;
    private static readonly int DryRun = Action + 1;
    private static readonly int TaskIds = Action + 2;
    private static readonly int ListIds = Action + 3;

    public static readonly FieldTable Fields = new(
        "",
        [
            .. TaskFilter.Fields.Select(static field => !field.IsRepeated ? field : field with
            {
                Type = FieldType.Array,
                ValueType = FieldType.Text,
                Expected = $"an array of at most {MaxTags} texts, each {field.Expected}",
                Doc = "Only tasks that have all of these tags.",
            }),
            new("action", FieldType.Text, "\"pause\", \"resume\" or \"delete\"") { IsRequired = true },
            new("dry_run", FieldType.Boolean, "true or false") { Doc = "Counts the tasks without changing them." },
            new("task_ids", FieldType.Array, $"an array of at most {MaxTaskIds} ids, or of elements from list_ids")
            {
                ValueType = FieldType.Text,
                Doc = "Only these tasks. An element from list_ids is refused if its task has been edited since.",
            },
            new("list_ids", FieldType.Boolean, "true or false")
            {
                Doc = "With dry_run: returns task_ids, which names every task that would change, as it is now.",
            },
        ]);

    private static readonly ApiError NoFilter = ApiError.BadRequest(
        "the request has no filter; must have at least one of "
        + string.Join(", ", TaskFilter.Fields.Select(static field => field.Name).Append("task_ids")));

    private static readonly ApiError NoDryRun = ApiError.BadRequest("list_ids is true, so dry_run must be true too");

    public BodyRules Rules => new() { MaxBytes = Math.Max(services.MaxRequestBytes, MaxTaskIdsBytes) };

    public ApiError? Read(ReadOnlyMemory<byte> body, out BulkChange? request)
    {
        request = null;
        var (values, action, isDryRun, seen) = (new QueryValues(Fields), default(BulkAction), false, 0u);
        var (only, listsIds) = (default(Dictionary<TaskId, ListedTask>), false);
        var json = new StrictJson(body);
        json.OpenDocument();
        int field;
        while ((field = json.NextField(Fields, ref seen)) != StrictJson.End)
        {
            if (field == DryRun)
                json.Boolean(Fields, field, out isDryRun);
            else if (field == ListIds)
                json.Boolean(Fields, field, out listsIds);
            else if (field == TaskIds)
                only = ReadTaskIds(ref json);
            else if (field == Action)
                action = ReadAction(ref json);
            else if (Fields.Fields[field].IsRepeated && !json.Scalar(out _) && json.Array(Fields, field))
                while (json.NextElement())
                    ReadFilter(ref json, field, values);
            else
                ReadFilter(ref json, field, values);
        }

        TaskFilter? filter = null;
        var error = json.Finish(Fields, seen) ?? TaskFilter.Read(Fields, values, services.Time, out filter)
            ?? (only is null && Enumerable.Range(0, Action).All(each => values[each] is null) ? NoFilter : null)
            ?? (listsIds && !isDryRun ? NoDryRun : null);
        if (error is null)
            request = new BulkChange(services, filter!, action, isDryRun) { Only = only, ListsIds = listsIds };
        return error;
    }

    public async ValueTask<ApiResult<ChangeTasksResponse>> RunAsync(BulkChange request, ICaller caller)
    {
        if (await services.RefuseUntilUpgradedAsync(ClusterVersion.V03, "changeTasks", caller.Aborted) is { } tooOld)
            return tooOld;
        if (!await services.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.OfBarrier;

        // It goes on if the client leaves, so that a timeout of the client does not leave half of the tasks changed.
        var error = await request.RunAsync(caller.Audit);
        return new(request.ToResponse(), error);
    }

    /// <summary>An empty text is refused, because it would match every task.</summary>
    private static void ReadFilter(ref StrictJson json, int field, QueryValues values)
    {
        if (json.Scalar(out var text) && !text.IsEmpty && values.All(field).Count < MaxTags)
            values.Add(field, Encoding.UTF8.GetString(text.Span));
        else
            json.Refuse(Fields, field);
    }

    private static Dictionary<TaskId, ListedTask> ReadTaskIds(ref StrictJson json)
    {
        Dictionary<TaskId, ListedTask> tasks = [];
        json.Array(Fields, TaskIds);
        for (var count = 1; json.NextElement(); count++)
        {
            if (count > MaxTaskIds)
                json.Fail(ApiError.BadRequest($"task_ids has too many elements; must be {Fields.Expected(TaskIds)}"));
            else if (!json.Scalar(out var text) || ListedTask.Parse(Encoding.UTF8.GetString(text.Span)) is not { } task)
                json.Refuse(Fields, TaskIds);
            else if (task.Fingerprint is not null || !tasks.ContainsKey(task.Id))
                tasks[task.Id] = task;
        }

        return tasks;
    }

    private static BulkAction ReadAction(ref StrictJson json)
    {
        json.String(Fields, Action, out var word);
        var index = Array.FindIndex(
            Enum.GetNames<BulkAction>(), name => name.Equals(word, StringComparison.OrdinalIgnoreCase));
        if (index < 0)
            json.Refuse(Fields, Action);
        return (BulkAction)index;
    }
}
