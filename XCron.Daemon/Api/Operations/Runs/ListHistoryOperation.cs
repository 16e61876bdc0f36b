using System.Globalization;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.History;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.History;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// GET /xcron/listHistory: what has become of runs and tasks, in the order of the log, newest first. The rows come from
/// the files of the history, and <c>history</c> is null if this node keeps none.
/// </summary>
internal sealed class ListHistoryOperation(StateAccess state, HistoryReader? history, IClusterView clusterView)
    : IQueryOperation<ListHistoryOperation.Request, HistoryResponse>
{
    private const string Status = "status";
    private const string Attempts = "attempts";
    private const string AttemptFailed = "attempt_failed";
    private const string Cursor = "cursor";
    private const string EndedUntil = "ended_until";

    /// <summary>In the order of <see cref="HistoryStatus"/>.</summary>
    public static readonly string[] Statuses =
        ["ok", "failed", "skipped", "cancelled", "deleted", "dismissed", AttemptFailed];

    private static readonly ApiError Busy = new(
        ApiCode.Overloaded,
        NodeRefusals.HistoryBusy(HistoryReader.MaxSearches));

    public static readonly FieldTable Parameters = new(
        "",
        [
            TaskKey.IdField with { Doc = "Only rows of this task. Use either this or name." },
            TaskKey.NameField with { Doc = "Only rows of the tasks that had this name, also if they are gone." },
            new(Status, FieldType.Text, FieldRefusals.AnyOf(Wording.List(Statuses)))
            {
                Choices = [.. Statuses, "succeeded"],
                Doc = "succeeded means ok.",
            },
            new(Attempts, FieldType.Boolean, FieldRefusals.DefaultLast("true", "false"))
            {
                Choices = ["true", "false"],
                Doc = "Adds a row with the status attempt_failed for each failed attempt after which the run went on.",
            },
            new("url_prefix", FieldType.Text, FieldRefusals.UrlWithoutQuery),
            Field.OfTime(
                "since", "Only rows with this scheduled_time or a later one. If end_time is earlier, that counts."),
            Field.OfTime("until", "Only rows from before this time, by the same rule."),
            Field.OfTime("ended_since", "Only rows with this end_time or a later one."),
            Field.OfTime(EndedUntil, "Only rows with an earlier end_time."),
            new("name_prefix", FieldType.Text, FieldRefusals.NamePrefix),
            SelectorQuery.PartField,
            new("queue", TextKind.Name) { Doc = "Only rows of tasks in this queue." },
            KindFilter.TypeField,
            KindFilter.FamilyField,
            KindFilter.MatchField,
            new("run_id", FieldType.Text, FieldRefusals.RunIdWithExample)
            {
                Doc = "Only rows of this run, in place of task_id and name. Each retry by hand has its own.",
            },
            PageLimit.Field,
            new(Cursor, FieldType.Text, FieldRefusals.Cursor),
            ReadConsistency.Parameter,
        ]);

    public ApiError? Read(QueryValues query, out Request? request)
    {
        request = null;
        if (ReadTask(query, out var key, out var run) is { } badTask)
            return badTask;
        if (SelectorQuery.Read(query, state.NowMs, out var selector) is { } badFilter)
            return badFilter;
        var endedUntilMs = long.MaxValue;
        if (query.ReadTime(EndedUntil, state.NowMs, ref endedUntilMs) is { } badEnd)
            return badEnd;
        var status = query[Status] is TaskWords.Succeeded ? "ok" : query[Status];
        if (status is not null && !Statuses.Contains(status))
            return query.Refuse(Status, status);
        if (query[Attempts] is not (null or "true" or "false"))
            return query.Refuse(Attempts, query[Attempts]!);
        var until = Position.Last;
        if (query[Cursor] is { } cursor)
        {
            if (ReadCursor(cursor) is not { } position)
                return query.Refuse(Cursor, cursor);
            until = position;
        }

        if (PageLimit.Read(query, out var limit) is { } badLimit)
            return badLimit;
        if (ReadConsistency.Read(query, out var consistency) is { } badConsistency)
            return badConsistency;
        var search = new HistoryQuery(selector)
        {
            // The rows come newest first, so the cursor is the upper limit of the search.
            Until = until,
            EndedUntilMs = endedUntilMs,
            TaskId = key.Id.Value,
            Name = key.Name ?? "",
            Run = run,

            // The values of HistoryStatus begin at 1, so no status gives 0, which matches any row.
            Status = (HistoryStatus)(Array.IndexOf(Statuses, status) + 1),
            LeavesOutAttempts = status is null && query[Attempts] != "true",
            Team = state.Guard?.Prefix.Text ?? "",

            // A task without a name has its URL as its family. Rows keep no query, so the filter must drop it too.
            Family = selector.Family?.Split('?', '#')[0],
            Match = selector.Match?.Split('?', '#')[0],
        };
        request = new Request(search, limit, consistency);
        return null;
    }

    public async ValueTask<ApiResult<HistoryResponse>> RunAsync(Request request, ICaller caller)
    {
        if (await request.Consistency.AwaitAsync(state, caller.Aborted) is { } error)
            return error;
        var query = request.Query;

        // The id also finds the rows from before a rename.
        if (query.Name.Length > 0 && state.Tasks.FindByName(query.Name) is { } task)
            query = query with { TaskId = task.Id.Value };
        if (query.Part.Length > 0)
            query = WithTitles(query);
        var page = history is null
            ? new HistoryPage { Error = "this node has [history] keep = 0" }
            : await history.FindAsync(query, request.Limit, caller.Aborted);
        return page is null ? Busy : new HistoryResponse
        {
            Runs = page.Rows.Select(ResponseOf),
            Complete = page is { Error: null, Newest: { } newest } && IsComplete(query, newest),
            CompleteSince = Moment.OrNull(page.Newest?.CompleteSinceMs ?? 0),
            NextCursor = page.Next is var (term, entry, ordinal) ? $"{term:x}-{entry:x}-{ordinal:x}" : null,
            Unfinished = page.IsOutOfTime,
            Warnings = WarningsOf(page, query),
        };
    }

    private static Wording[]? WarningsOf(HistoryPage page, HistoryQuery query)
    {
        if (page.Error is not null)
            return [RunWarnings.RowsMissing(page.Error)];
        return query.UrlPrefix.Contains('?') ? [RunWarnings.QueryIsNotKept] : null;
    }

    /// <summary>The key is the default if the request names no task, and the run is 0 if it names no run.</summary>
    private static ApiError? ReadTask(QueryValues query, out TaskKey key, out long run)
    {
        key = default;
        run = 0;
        var id = query[TaskKey.IdField.Name];
        var name = query[TaskKey.NameField.Name];
        var namesTask = id is not null || name is not null;
        if (query["run_id"] is not { } runId)
            return namesTask ? TaskKey.Read(id, name, out key) : null;
        if (RunId.Parse(runId) is not { } parsed)
            return query.Refuse("run_id", runId);
        key = new TaskKey(parsed.Task, null);
        run = parsed.Sequence;
        return namesTask ? ApiError.BadRequest(RequestRefusals.RunIdWithTask) : null;
    }

    /// <summary>A cursor is "term-entry-ordinal" in hexadecimal. Returns null for any other text.</summary>
    private static Position? ReadCursor(string text)
    {
        if (Array.ConvertAll(text.Split('-'), NumberOf) is not [var term, var entry, var ordinal])
            return null;
        var isValid = term >= 0 && entry >= 0 && ordinal is >= 0 and <= int.MaxValue;
        return isValid ? new Position(term, entry, (int)ordinal) : null;
    }

    /// <summary>Returns -1 if the text is no hexadecimal number.</summary>
    private static long NumberOf(string digits) =>
        long.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value) ? value : -1;

    private HistoryQuery WithTitles(HistoryQuery query)
    {
        List<long> titled = [];
        using var scan = new TaskScan(state.Tasks) { OnlyPeriodic = query.Type == TaskType.Periodic };
        while (titled.Count <= HistoryQuery.MaxTitledTasks && scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (query.HasPart(task.Definition.Title))
                titled.Add(task.Id.Value);
        }

        return titled.Count == 0 ? query : query with
        {
            TitledTasks = titled, TitleOf = id => state.Tasks.Find(new TaskId(id))?.Definition.Title,
        };
    }

    /// <summary>Whether the history reaches back as far as the query does.</summary>
    private bool IsComplete(HistoryQuery query, HistorySpan newest)
    {
        if (query.BeginMs != 0)
            return query.BeginMs > newest.CompleteSinceMs;

        // The query asks for all time. So the history must begin before the first entry of the log (term 0), and no
        // task may have had runs elsewhere: before an import or a restore, or in a lost cluster.
        var beginsWithLog = newest is { After.Term: 0, ImportedMs: 0 };
        return beginsWithLog && clusterView.Read() is { FollowsAnother: false } cluster && !cluster.Lost.Any();
    }

    private PastRunResponse ResponseOf(HistoryRow row) => new()
    {
        TaskId = new TaskId(row.TaskId).ToString(),
        Name = ResponseValue.OrNull(row.Name),
        Type = row.Type,
        RunId = row.Run == 0 ? null : RunId.Format(new TaskId(row.TaskId), row.Run),
        Status = Statuses[(int)row.Status - 1],
        ScheduledTime = new Moment(row.ScheduledMs),
        Repaired = row.Status == HistoryStatus.Failed
            && state.Tasks.Failures.IsRepaired(new TaskId(row.TaskId), row.ScheduledMs, row.EndedMs),
        Dismissed = row.Status == HistoryStatus.Failed
            && state.Tasks.Failures.Find(new TaskId(row.TaskId), row.Run) is { IsDismissed: true },
        StartTime = Moment.OrNull(row.StartedMs),
        EndTime = Moment.OrNull(row.EndedMs),
        Attempt = row.Attempts,
        HttpStatus = ResponseValue.OrNull(row.HttpStatus),
        Error = ResponseValue.OrNull(row.Error),
        ErrorKind = StoredErrors.KindOf(row.Error),
        Work = row switch
        {
            { Status: HistoryStatus.Ok } => "done",

            // No work is recorded, but without an attempt the service cannot have begun.
            { Status: not HistoryStatus.Dismissed, Attempts: 0, Work: (int)Work.None } => Work.NotStarted.Name(),
            _ => Enum.IsDefined((Work)row.Work) ? ((Work)row.Work).Name() : null,
        },
        Message = ResponseValue.OrNull(row.Message),
        Worker = ResponseValue.OrNull(row.Worker),
        Url = row.Url,
        Queue = ResponseValue.OrNull(row.Queue),
        Node = row.Node == 0 ? null : clusterView.HostOf(new NodeId(row.Node)) ?? new NodeId(row.Node).ToString(),
        Missed = row.Missed,
        MissedUntil = row.Missed == 0 ? null : new Moment(Math.Max(row.ScheduledMs, row.UntilMs)),
        DismissedUntil = row.Status == HistoryStatus.Dismissed ? Moment.OrNull(row.UntilMs) : null,
        By = ResponseValue.OrNull(row.Actor),
        User = ResponseValue.OrNull(row.ActorUser),
        Note = ResponseValue.OrNull(row.Note),
    };

    internal sealed record Request(HistoryQuery Query, int Limit, ReadConsistency Consistency);
}
