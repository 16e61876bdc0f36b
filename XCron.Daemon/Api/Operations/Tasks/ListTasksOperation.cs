using System.Text;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// GET /xcron/listTasks: returns matching tasks, page by page. <see cref="TaskSearch"/> finds the tasks of a page, and
/// a <see cref="TaskCursor"/> says where the next page begins.
/// </summary>
internal sealed class ListTasksOperation(
    StateAccess state, IRecentRuns recentRuns, IClusterView clusterView, ApiSettings settings, OpenListings listings)
    : IQueryOperation<ListTasksRequest, TaskListResponse>
{
    private const string Order = "order";
    private const string Cursor = "cursor";
    private const string Partial = "partial";
    private const string Predecessor = "predecessor";
    private const string Needs = "needs";

    /// <summary>Each page reads all members of a set. For a larger set, a search by ranges of ids is faster.</summary>
    private const int MaxReadMembers = 10_000;

    /// <summary>After this time, a search returns what it has found so far.</summary>
    private static readonly TimeSpan LongestSearch = TimeSpan.FromMilliseconds(50);

    public static readonly FieldTable Parameters = new(
        "",
        [
            .. TaskFilter.Fields,
            new(Order, FieldType.Text, FieldRefusals.Order)
            {
                Choices = ["id", "next_run", "name", "last_failure", "slowdown"],
            },
            PageLimit.Field,
            new(Cursor, FieldType.Text, FieldRefusals.CursorInOrder),
            new(Partial, FieldType.Text, Wording.Same("\"true\""))
            {
                Choices = ["true"],
                Doc = "Returns within 0.1 s with the tasks found so far. In the order id, continue with the cursor. In "
                    + "other orders, data.complete is then false; the same call without partial finds all tasks.",
            },
            ReadConsistency.Parameter,
            new(Predecessor, FieldType.Text, Wording.Same("\"missing\""))
            {
                Choices = ["missing"],
                Doc = "Only followers whose predecessor is missing, because an import has not written it.",
            },
            new(Needs, FieldType.Text, Wording.Same("\"broken\""))
            {
                Choices = ["broken"],
                Doc = "Only tasks whose needs cannot be met. A needed task is missing or has no done_within, or the "
                    + "tasks need each other in a circle. An import can leave such tasks.",
            },
        ]);

    private readonly TaskPresenter _presenter = new(state, clusterView, settings);

    public ApiError? Read(QueryValues query, out ListTasksRequest? request)
    {
        var after = default(TaskCursor?);
        var page = default(ListingPage);
        var order = TaskOrder.Id;
        var limit = 0;
        var consistency = default(ReadConsistency);
        var error = TaskFilter.Read(query, state.Time, out var filter)
            ?? ReadOrderAndCursor(query, out order, out after, out page)
            ?? PageLimit.Read(query, out limit)
            ?? RequireOnly("true", Partial, query)
            ?? RequireOnly("missing", Predecessor, query)
            ?? RequireOnly("broken", Needs, query)
            ?? ReadConsistency.Read(query, out consistency);
        request = error is not null ? null : new ListTasksRequest(filter!, order, after, limit, consistency)
        {
            Page = page,
            IsPartial = query[Partial] is not null,
            IsPredecessorMissing = query[Predecessor] is not null,
            HasBrokenNeeds = query[Needs] is not null,
        };
        return error;
    }

    public async ValueTask<ApiResult<TaskListResponse>> RunAsync(ListTasksRequest request, ICaller caller)
    {
        if (await request.Consistency.AwaitAsync(state, caller.Aborted) is { } error)
            return error;

        var search = new TaskSearch(state.Tasks, request.Filter, request.Order, request.After, request.Limit)
        {
            WasListed = request.Order == TaskOrder.NextRun ? task => listings.WasListed(request.Page, task) : null,
        };
        var page = CandidatesOf(request) is { } ids ? FindAmong(search, ids) : Find(search, request.IsPartial);
        var audience = caller.Audience;
        return new TaskListResponse
        {
            Tasks = page.Tasks.Select(task => _presenter.Of(task, audience)),
            NextCursor = CursorAfter(page, request),
            Complete = page.IsComplete ? null : false,
        };
    }

    private string? CursorAfter(TaskPage page, ListTasksRequest request)
    {
        if (page.Next is not { Order: TaskOrder.NextRun } next)
            return page.Next?.ToCursor();
        listings.Add(request.Page, page.Tasks);
        return request.Page.CursorOfNext(next);
    }

    private TaskPage Find(TaskSearch search, bool isPartial)
    {
        var started = state.Time.GetTimestamp();
        if (search is { Filter.HasFailed: true, Order: TaskOrder.LastFailure }
            && recentRuns.ReadFailingTasks(search.Filter.Type) is { } failing)
        {
            return search.ReadFailing(failing, isPartial ? HasTime : null);
        }

        if (search.Order == TaskOrder.Id)
        {
            // A search for a part of a text has the time limit even without partial. The cursor continues it.
            var hasTimeLimit = isPartial || search.Filter.Part is not null;
            return search.ReadById(hasTimeLimit ? HasTime : null);
        }

        return search.ReadInOrder(isPartial ? HasTime : null);

        bool HasTime() => state.Time.GetElapsedTime(started) < LongestSearch;
    }

    /// <summary>The tasks that an index names for this request, or null if no index helps.</summary>
    private TaskId[]? CandidatesOf(ListTasksRequest request)
    {
        var unlinked = request.IsPredecessorMissing ? state.Tasks.Unlinked.All() : null;
        var blocked = request.HasBrokenNeeds ? state.Tasks.Order.NewCheck().FindBlocked() : null;
        if (unlinked is not null && blocked is not null)
            return [.. unlinked.Intersect(blocked)];
        return unlinked ?? blocked ?? MembersOf(request.Filter.Set);
    }

    private TaskId[]? MembersOf(byte[]? set)
    {
        var name = set is null ? null : Encoding.UTF8.GetString(set);
        return name is not null && state.Tasks.Sets.CountOf(name) <= MaxReadMembers ? state.Tasks.Sets.Of(name) : null;
    }

    private TaskPage FindAmong(TaskSearch search, TaskId[] ids)
    {
        using var scan = new TaskScan(state.Tasks, ids);
        return search.Read(scan, hasTime: null);
    }

    private static ApiError? RequireOnly(string allowed, string parameter, QueryValues values) =>
        values[parameter] is { } given && given != allowed ? values.Refuse(parameter, given) : null;

    private static ApiError? ReadOrderAndCursor(
        QueryValues values, out TaskOrder order, out TaskCursor? after, out ListingPage page)
    {
        after = null;
        page = ListingPage.First();
        order = values[Order] switch
        {
            null or "id" => TaskOrder.Id,
            "next_run" => TaskOrder.NextRun,
            "name" => TaskOrder.Name,
            "last_failure" => TaskOrder.LastFailure,
            "slowdown" => TaskOrder.Slowdown,
            _ => default,
        };
        if (order == default)
            return values.Refuse(Order, values[Order]!);
        if (values[Cursor] is not { } cursor)
            return null;
        page = ListingPage.TakeFrom(ref cursor);
        if (!TaskCursor.TryRead(cursor, order, out var position))
            return values.Refuse(Cursor, values[Cursor]!);
        after = position;
        return null;
    }
}

internal sealed record ListTasksRequest(
    TaskFilter Filter, TaskOrder Order, TaskCursor? After, int Limit, ReadConsistency Consistency)
{
    public ListingPage Page { get; init; }

    public bool IsPartial { get; init; }

    public bool IsPredecessorMissing { get; init; }

    public bool HasBrokenNeeds { get; init; }
}
