using System.Text;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Plans;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.State;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// POST /xcron/changeTasks: changes or repairs all tasks that match a filter. It reads the request, and hands it to
/// <see cref="BulkChange"/> (pause, resume, delete), <see cref="BulkRepair"/> (retry, dismiss) or
/// <see cref="BulkRepetition"/> (repeat).
/// </summary>
internal sealed class ChangeTasksOperation(
    StateAccess state, ApiSettings settings, MemoryBudget budget, LongCalls calls)
    : IBodyOperation<BulkRequest, ChangeTasksResponse>
{
    private const int MaxTags = 16;

    /// <summary>In the order of <see cref="PlanAction"/>, which begins at 1.</summary>
    private static readonly string[] Actions = ["pause", "resume", "delete", "retry", "dismiss", "repeat"];

    private static readonly ObjectReader<Body> Reader = TaskFilter.Fields.Select(RunFilter.Filter)
        .Aggregate(new ObjectReader<Body>(), static (reader, field) => field.IsRepeated
            ? reader.Add(AsArray(field), ReadTags)
            : reader.Add(field, ReadFilter))
        .CheckedText(
            new("action", FieldType.Text, FieldRefusals.Action)
            {
                Choices = Actions,
                IsRequired = true,
            },
            TrySetAction)
        .WithIntent(static body => body.Intent)
        .Add(
            new("task_ids", FieldType.Array, FieldRefusals.TaskIds(ApiLimits.MaxTaskIds))
            {
                ValueType = FieldType.Text,
                RefusesNull = true,
                Doc = "Only these tasks. An element from list_ids is refused if its task has been edited since.",
            },
            ReadTaskIds)
        .Add(
            RunFilter.RunIdsField with { Doc = "For retry and dismiss: only these runs. Not with task_ids." },
            static (ref json, table, field, body) => RunFilter.ReadRunIds(ref json, table, field, out body.Runs))
        .Flag("all_tasks", "In place of a filter: every task.", static (body, value) => body.MeansAll = value)
        .Flag(
            "all_pauses", "For a resume by a filter: ends all pauses, although they are different.",
            static (body, value) => body.EndsAllPauses = value)
        .Flag(
            "skip_healthy",
            "Makes a retry or a dismissal faster. It skips one-time tasks that never failed, and does not count them.",
            static (body, value) => body.SkipsHealthy = value)
        .Flag(
            "include_unknown",
            "For a retry: also sends the runs of tasks with max_attempts 1 that the service may have done.",
            static (body, value) => body.IncludesUnknown = value)
        .Flag(
            "list_ids", "With dry_run: returns task_ids, which names every task that would change, as it is now.",
            static (body, value) => body.ListsIds = value)
        .Add(
            Field.OfTime("since", "For repeat, which needs it: the first scheduled time."),
            static (ref json, table, field, body) => json.Time(table, field, body.NowMs, out body.SinceMs))
        .Add(
            PauseUntil.Field with
            {
                Doc = $"{PauseUntil.Field.Doc} For dismiss and repeat: the last scheduled time. A dismissal of "
                    + "periodic tasks needs it.",
            },
            static (ref json, table, field, body) => json.Time(table, field, body.NowMs, out body.UntilMs)
                && (body.UntilMs != 0 || json.Refuse(table, field)));

    private static readonly ApiError NoFilter = ApiError.BadRequest(
        RequestRefusals.NoFilter(string.Join(
            ", ", [.. TaskFilter.Fields.Select(static field => field.Name), "task_ids", "run_ids", "all_tasks"])));

    private static readonly ApiError NoDryRun = ApiError.BadRequest(RequestRefusals.IdsWithoutDryRun);

    private static readonly ApiError TakesNoUntil =
        ApiError.BadRequest(RequestRefusals.UntilWithOtherAction);

    public static FieldTable Fields => Reader.Fields;

    public BodyRules Rules => PlanTokens.RulesOf(settings);

    public ApiError? Read(ReadOnlyMemory<byte> body, out BulkRequest? request)
    {
        var read = new Body { NowMs = state.NowMs };
        TaskFilter? filter = null;
        var error = Reader.ReadDocument(body, read)
            ?? TaskFilter.Read(read.Filters, state.Time, out filter)
            ?? read.Intent.ReadPlan()
            ?? RefuseCombination(read);
        if (error is null && read.Listed.Count > 0)
            read.Intent.Plan = new(read.Intent.Action, [.. read.Listed]);
        request = error is not null ? null : new BulkRequest(read.Intent, filter!)
        {
            Only = read.Named?.Distinct().ToArray(),
            Runs = read.Runs?.ToLookup(static run => run.Task, static run => run.Sequence),
            ListsIds = read.ListsIds,
            EndsAllPauses = read.EndsAllPauses,
            SkipsHealthy = read.SkipsHealthy,
            IncludesUnknown = read.IncludesUnknown,
            SinceMs = read.SinceMs,
            UntilMs = read.UntilMs,
        };
        return error;
    }

    public async ValueTask<ApiResult<ChangeTasksResponse>> RunAsync(BulkRequest request, ICaller caller)
    {
        var action = request.Intent.Action;
        var what = action == PlanAction.Delete ? ActionRefusals.Deleting : ActionRefusals.Repeating;
        if (action is PlanAction.Delete or PlanAction.Run && caller.Role.Lacks(ApiRole.Write, what) is { } refusal)
            return refusal;
        if (!await state.Replica.ReadBarrierAsync(caller.Aborted))
            return WriteOutcome.NoMajority;

        caller.Audit?.Purpose = $"action {Actions[(int)action - 1]}";

        // A family such as order/*/cancel can select fewer tasks than the same pattern would, which gets a warning.
        var family = request.Only is null ? request.Filter.InFamily : null;
        var otherFilters = request.Filter with { InFamily = null };
        var familyWarnings = FamilyWarnings.WarningsOf(state.Tasks, family, otherFilters.Matches);

        // The change goes on if the client leaves, so that its timeout does not leave half of the tasks changed.
        using var progress = calls.Begin(caller);
        var (response, error) = await calls.RunAsync(
            request.Intent.IsDryRun, () => ChangeAsync(request with { Progress = progress }, caller), caller.Aborted);
        if (response is not null && familyWarnings.Length > 0)
            response = response with { Warnings = [.. familyWarnings, .. response.Warnings ?? []] };
        return new(response, error);
    }

    private async Task<ApiResult<ChangeTasksResponse>> ChangeAsync(BulkRequest request, ICaller caller)
    {
        var gate = new RepairGate(state, budget, caller.Role);
        var (response, error, draft) = request.Intent.Action switch
        {
            PlanAction.Retry or PlanAction.Dismiss =>
                await new BulkRepair(state, settings, gate, request).RunAsync(caller.Audit),
            PlanAction.Run => await new BulkRepetition(state, gate, request).RunAsync(caller.Audit),
            _ => await new BulkChange(state, settings, budget, request).RunAsync(caller.Audit),
        };
        if (request.ListsIds && draft!.IsTooLarge)
            return new ApiError(ApiCode.TooLarge, ActionRefusals.TooManyMatch(Plan.MaxItems));

        return new(
            response with
            {
                Plan = request.ListsIds ? null : draft?.Token,
                Preview = draft?.Preview,
                TaskIds = request.ListsIds ? draft!.Elements : null,
            },
            error);
    }

    private static ApiError? RefuseCombination(Body body)
    {
        if (body.Named is null && !body.HasFilter)
            return NoFilter;
        if (body is { Runs: not null, Only: not null })
            return ApiError.BadRequest(RequestRefusals.UseOnlyOne("task_ids", "run_ids"));
        if (body is { Runs: not null, Intent.Action: not (PlanAction.Retry or PlanAction.Dismiss) })
            return ApiError.BadRequest(RequestRefusals.RunIdsWithOtherAction);
        if (body is { Listed.Count: > 0, Intent.Plan.IsWhole: true })
            return ApiError.BadRequest(RequestRefusals.UseOnlyOne("plan", "list_ids"));
        if (body is { IncludesUnknown: true, Intent.Action: not PlanAction.Retry })
            return ApiError.BadRequest(RequestRefusals.OnlyForAction("include_unknown", "retry"));
        return body is { ListsIds: true, Intent.IsDryRun: false } ? NoDryRun : RefuseRepeat(body) ?? RefuseUntil(body);
    }

    /// <summary>Without a plan, a call that is sent twice would also repeat its own repetitions.</summary>
    private static ApiError? RefuseRepeat(Body body)
    {
        if (body.Intent.Action != PlanAction.Run)
            return body.SinceMs == 0 ? null : ApiError.BadRequest(RequestRefusals.OnlyForAction("since", "repeat"));
        if (body.SinceMs == 0)
            return ApiError.BadRequest(RequestRefusals.RepeatWithoutSince);
        return body.Intent.IsPlanned ? null : ApiError.BadRequest(RequestRefusals.RepeatWithoutPlan);
    }

    private static ApiError? RefuseUntil(Body body) => body switch
    {
        { UntilMs: 0 } or { Intent.Action: PlanAction.Dismiss or PlanAction.Run } => null,
        { Intent.Action: not PlanAction.Pause } => TakesNoUntil,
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
    /// Reads one value of a filter. null and an empty text are refused, because they would match every task. Only tags
    /// can have several values, so only they can reach MaxTags.
    /// </summary>
    private static bool ReadFilter(ref StrictJson json, FieldTable table, int field, Body body)
    {
        if (json.IsNull || !json.Scalar(out var text) || text.IsEmpty
            || body.Filters.All(table.Names[field]).Count == MaxTags)
            return json.Refuse(table, field);
        body.Filters.Add(table.Names[field], Encoding.UTF8.GetString(text.Span));
        return true;
    }

    /// <summary>Reads one tag, or an array of tags. An empty array is refused: it would match all tasks.</summary>
    private static bool ReadTags(ref StrictJson json, FieldTable table, int field, Body body)
    {
        if (json.Scalar(out _) || !json.Array(table, field))
            return ReadFilter(ref json, table, field, body);
        while (json.NextElement())
            ReadFilter(ref json, table, field, body);
        var name = table.Names[field];
        return json.Error is null && (body.Filters[name] is not null
            || json.Fail(ApiError.BadRequest(FieldRefusals.Empty(name, table.Expected(field)))));
    }

    private static bool ReadTaskIds(ref StrictJson json, FieldTable table, int field, Body body)
    {
        body.Only = [];
        json.Array(table, field);
        for (var count = 1; json.NextElement(); count++)
        {
            if (count > ApiLimits.MaxTaskIds)
                json.Fail(ApiError.BadRequest(FieldRefusals.TooManyElements("task_ids", table.Expected(field))));
            else if (json.Scalar(out var text)
                && PlanTokens.ReadElement(Encoding.UTF8.GetString(text.Span), body.Listed) is { } id)
                body.Only.Add(id);
            else
                json.Refuse(table, field);
        }

        return json.Error is null;
    }

    private static bool TrySetAction(Body body, string word)
    {
        var index = Array.FindIndex(Actions, action => action.Equals(word, StringComparison.OrdinalIgnoreCase));
        body.Intent.Action = (PlanAction)(index + 1);
        return index >= 0;
    }

    private sealed class Body
    {
        public long SinceMs;
        public long UntilMs;
        public HashSet<(TaskId Task, long Sequence)>? Runs;

        public required long NowMs { get; init; }

        public QueryValues Filters { get; } = new(Fields);

        public Intent Intent { get; } = new(default);

        /// <summary>The tasks of task_ids, or null if the request does not have that field.</summary>
        public List<TaskId>? Only { get; set; }

        /// <summary>What the elements of task_ids say beyond their ids.</summary>
        public List<PlanItem> Listed { get; } = [];

        public bool ListsIds { get; set; }

        public bool EndsAllPauses { get; set; }

        public bool SkipsHealthy { get; set; }

        public bool IncludesUnknown { get; set; }

        public bool MeansAll { get; set; }

        public bool HasFilter => MeansAll || TaskFilter.Fields.Any(each => Filters[each.Name] is not null);

        /// <summary>A plan without any filter stands for its tasks.</summary>
        public IEnumerable<TaskId>? Named => Only
            ?? Runs?.Select(static run => run.Task)
            ?? (Intent.Plan.IsWhole && !HasFilter ? Intent.Plan.Tasks : null);
    }
}
