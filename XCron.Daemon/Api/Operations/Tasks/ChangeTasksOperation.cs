using System.Text;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// POST /xcron/changeTasks: changes or repairs all tasks that match a filter. It reads the request, and hands it to
/// <see cref="BulkChange"/> (pause, resume, delete) or <see cref="BulkRepair"/> (retry, dismiss).
/// </summary>
internal sealed class ChangeTasksOperation(StateAccess state, ApiSettings settings, MemoryBudget budget)
    : IBodyOperation<BulkRequest, ChangeTasksResponse>
{
    private const int MaxTags = 16;

    /// <summary>A full task_ids fits at 80 bytes for each element, however small max_request_bytes is.</summary>
    private const int MaxTaskIdsBytes = ApiLimits.MaxTaskIds * 80;

    private static readonly ObjectReader<Body> Reader = TaskFilter.Fields
        .Aggregate(new ObjectReader<Body>(), static (reader, field) => field.IsRepeated
            ? reader.Add(AsArray(field), ReadTags)
            : reader.Add(field, ReadFilter))
        .CheckedText(
            new("action", FieldType.Text, FieldRefusals.Action)
            {
                Choices = ["pause", "resume", "delete", "retry", "dismiss"],
                IsRequired = true,
            },
            TrySetAction)
        .Flag("dry_run", "Counts the tasks without changing them.", static (body, value) => body.IsDryRun = value)
        .Add(
            new("task_ids", FieldType.Array, FieldRefusals.TaskIds(ApiLimits.MaxTaskIds))
            {
                ValueType = FieldType.Text,
                Doc = "Only these tasks. An element from list_ids is refused if its task has been edited since.",
            },
            ReadTaskIds)
        .Flag(
            "list_ids", "With dry_run: returns task_ids, which names every task that would change, as it is now.",
            static (body, value) => body.ListsIds = value)
        .Add(
            PauseUntil.Field with
            {
                Doc = $"{PauseUntil.Field.Doc} For a dismissal: the last scheduled time, which periodic tasks need.",
            },
            static (ref json, table, field, body) => json.Time(table, field, body.NowMs, out body.UntilMs)
                && (body.UntilMs != 0 || json.Refuse(table, field)));

    private static readonly ApiError NoFilter = ApiError.BadRequest(
        RequestRefusals.NoFilter(
        string.Join(", ", TaskFilter.Fields.Select(static field => field.Name).Append("task_ids"))));

    private static readonly ApiError NoDryRun = ApiError.BadRequest(RequestRefusals.IdsWithoutDryRun);

    private static readonly ApiError TakesNoUntil =
        ApiError.BadRequest(RequestRefusals.UntilWithOtherAction);

    public static FieldTable Fields => Reader.Fields;

    public BodyRules Rules => new() { MaxBytes = Math.Max(settings.MaxRequestBytes, MaxTaskIdsBytes) };

    public ApiError? Read(ReadOnlyMemory<byte> body, out BulkRequest? request)
    {
        var read = new Body { NowMs = state.NowMs };
        TaskFilter? filter = null;
        var error = Reader.ReadDocument(body, read)
            ?? TaskFilter.Read(read.Filters, state.Time, out filter)
            ?? RefuseCombination(read);
        request = error is not null ? null : new BulkRequest(read.Action, filter!)
        {
            IsDryRun = read.IsDryRun,
            Only = read.Only,
            ListsIds = read.ListsIds,
            UntilMs = read.UntilMs,
        };
        return error;
    }

    public async ValueTask<ApiResult<ChangeTasksResponse>> RunAsync(BulkRequest request, ICaller caller)
    {
        if (request.Action == BulkAction.Delete
            && caller.Role.Lacks(ApiRole.Write, ActionRefusals.Deleting) is { } refusal)
            return refusal;
        if (!await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.NoMajority;

        caller.Audit?.Purpose = $"action {request.Action.ToString().ToLowerInvariant()}";

        // A family such as order/*/cancel can select fewer tasks than the same pattern would, which gets a warning.
        var family = request.Only is null ? request.Filter.InFamily : null;
        var otherFilters = request.Filter with { InFamily = null };
        var familyWarnings = FamilyWarnings.WarningsOf(state.Tasks, family, otherFilters.Matches);

        // The change goes on if the client leaves, so that its timeout does not leave half of the tasks changed.
        var (response, error) = await ChangeAsync(request, caller);
        if (response is not null && familyWarnings.Length > 0)
            response = response with { Warnings = [.. familyWarnings, .. response.Warnings ?? []] };
        return new(response, error);
    }

    private async Task<ApiResult<ChangeTasksResponse>> ChangeAsync(BulkRequest request, ICaller caller)
    {
        if (request.Action is BulkAction.Retry or BulkAction.Dismiss)
        {
            var repair = new BulkRepair(state, settings, new(state, budget, caller.Role), request);
            return await repair.RunAsync(caller.Audit);
        }

        var change = new BulkChange(state, settings, budget, request);
        var error = await change.RunAsync(caller.Audit);
        return new(change.ToResponse(), error);
    }

    private static ApiError? RefuseCombination(Body body)
    {
        var hasFilter = body.Only is not null || TaskFilter.Fields.Any(each => body.Filters[each.Name] is not null);
        if (!hasFilter)
            return NoFilter;
        return body is { ListsIds: true, IsDryRun: false } ? NoDryRun : RefuseUntil(body);
    }

    private static ApiError? RefuseUntil(Body body) => body switch
    {
        { UntilMs: 0 } or { Action: BulkAction.Dismiss } => null,
        { Action: not BulkAction.Pause } => TakesNoUntil,
        _ when body.UntilMs > body.NowMs => null,
        _ => ApiError.BadRequest(ActionRefusals.PauseEndHasPassed(UnixTime.Format(body.UntilMs))),
    };

    private static Field AsArray(Field tag) => tag with
    {
        Type = FieldType.Array,
        ValueType = FieldType.Text,
        Expected = FieldRefusals.Texts(MaxTags, tag.Expected),
        Doc = "Only tasks that have all of these tags.",
    };

    /// <summary>
    /// Reads one value of a filter. An empty text is refused, because it would match every task. Only tags can have
    /// several values, so only they can reach MaxTags.
    /// </summary>
    private static bool ReadFilter(ref StrictJson json, FieldTable table, int field, Body body)
    {
        if (!json.Scalar(out var text) || text.IsEmpty || body.Filters.All(table.Names[field]).Count == MaxTags)
            return json.Refuse(table, field);
        body.Filters.Add(table.Names[field], Encoding.UTF8.GetString(text.Span));
        return true;
    }

    /// <summary>Reads an array of tags, or one tag without an array. Anything else is refused.</summary>
    private static bool ReadTags(ref StrictJson json, FieldTable table, int field, Body body)
    {
        if (json.Scalar(out _) || !json.Array(table, field))
            return ReadFilter(ref json, table, field, body);
        while (json.NextElement())
            ReadFilter(ref json, table, field, body);
        return json.Error is null;
    }

    /// <summary>If a task is listed twice, an element with a fingerprint wins over a bare id.</summary>
    private static bool ReadTaskIds(ref StrictJson json, FieldTable table, int field, Body body)
    {
        body.Only = [];
        json.Array(table, field);
        for (var count = 1; json.NextElement(); count++)
        {
            if (count > ApiLimits.MaxTaskIds)
                json.Fail(ApiError.BadRequest(FieldRefusals.TooManyElements("task_ids", table.Expected(field))));
            else if (!json.Scalar(out var text) || ListedTask.Parse(Encoding.UTF8.GetString(text.Span)) is not { } task)
                json.Refuse(table, field);
            else if (task.Fingerprint is not null || !body.Only.ContainsKey(task.Id))
                body.Only[task.Id] = task;
        }

        return json.Error is null;
    }

    private static bool TrySetAction(Body body, string word)
    {
        var index = Array.FindIndex(
            Enum.GetNames<BulkAction>(), name => name.Equals(word, StringComparison.OrdinalIgnoreCase));
        body.Action = (BulkAction)index;
        return index >= 0;
    }

    private sealed class Body
    {
        public long UntilMs;

        public required long NowMs { get; init; }

        public QueryValues Filters { get; } = new(Fields);

        public BulkAction Action { get; set; }

        public bool IsDryRun { get; set; }

        /// <summary>The tasks of task_ids, or null if the request does not have that field.</summary>
        public Dictionary<TaskId, ListedTask>? Only { get; set; }

        public bool ListsIds { get; set; }
    }
}
