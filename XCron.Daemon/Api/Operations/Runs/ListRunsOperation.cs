using System.Buffers;
using System.Buffers.Binary;
using System.Buffers.Text;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// GET /xcron/listRuns: the runs of one task, or the latest runs of all tasks. Runs in progress come first, followed by
/// the others from new to old.
/// </summary>
/// <remarks>
/// The rows have three sources: the view of the one task or the node's recent runs, <see cref="UpcomingRuns"/> for
/// runs that have not started, and <see cref="UnsettledRuns"/> for the lists with one row for each scheduled time.
/// </remarks>
internal sealed class ListRunsOperation(
    StateAccess state, IRecentRuns recentRuns, UpcomingRuns upcomingRuns, IClusterView clusterView,
    ApiSettings settings)
    : IQueryOperation<ListRunsOperation.Request, RunListResponse>
{
    private const string Due = RunPresenter.Due;
    private const string Failed = "failed";
    private const string Dismissed = "dismissed";
    private const string Retrying = TaskWords.Retrying;
    private const string Outstanding = UnsettledRuns.Outstanding;
    private const string Unsettled = UnsettledRuns.Unsettled;
    private const string Status = "status";
    private const string UrlPrefix = "url_prefix";
    private const string Since = "since";
    private const string Until = "until";
    private const string EndedSince = "ended_since";
    private const string NamePrefix = "name_prefix";
    private const string Queue = "queue";
    private const string OneRun = "run_id";
    private const string Cursor = "cursor";
    private const string Statuses =
        "ok, failed, skipped, cancelled, dismissed, running, retrying, waiting, due, outstanding, unsettled";

    public static readonly FieldTable Parameters = new(
        "",
        [
            TaskKey.IdField with { Doc = "Only runs of this task. Use either this or name." },
            TaskKey.NameField with { Doc = "Only runs of the task with this name. Use either this or task_id." },
            new(Status, FieldType.Text, FieldRefusals.AnyOf(Wording.List(Statuses.Split(", "))))
            {
                Choices = [.. Statuses.Split(", "), "succeeded"],
                Doc = "due: future runs, the next one first. waiting: due runs that wait for their queue, or for the "
                    + "resume of the task that you name. "
                    + "retrying: runs that wait for another attempt; their own status is running or waiting. "
                    + "outstanding: due times that have not succeeded within done_within, the oldest first. "
                    + "unsettled: all times of one task that have neither succeeded nor been dismissed. "
                    + "dismissed: runs of any status whose time was dismissed. succeeded means ok.",
            },
            new(UrlPrefix, FieldType.Text, FieldRefusals.UrlPrefix),
            Field.OfTime(Since, "Only runs with this scheduled_time or a later one."),
            Field.OfTime(Until, "Only runs with an earlier scheduled_time."),
            Field.OfTime(EndedSince, "Only runs that ended at this time or later."),
            new(NamePrefix, FieldType.Text, FieldRefusals.NamePrefix),
            SelectorQuery.PartField,
            new(Queue, TextKind.Name) { Doc = "Only runs of tasks in this queue." },
            KindFilter.TypeField,
            KindFilter.FamilyField,
            KindFilter.MatchField,
            new(OneRun, FieldType.Text, FieldRefusals.RunIdWithExample)
            {
                Doc = "Only this run, in place of task_id and name. A recent run is found even if its task is gone.",
            },
            PageLimit.Field,
            new(Cursor, FieldType.Text, FieldRefusals.Cursor),
            ReadConsistency.Parameter,
        ]);

    private readonly RunPresenter _presenter = new(state, clusterView, settings);

    public ApiError? Read(QueryValues query, out Request? request)
    {
        request = null;
        TaskKey key = default;
        var id = query[TaskKey.IdField.Name];
        var name = query[TaskKey.NameField.Name];
        var isOfOneTask = id is not null || name is not null;
        if (isOfOneTask && TaskKey.Read(id, name, out key) is { } badKey)
            return badKey;
        var run = query[OneRun] is { } runId ? RunId.Parse(runId) : null;
        if (run is null && query[OneRun] is { } badRun)
            return query.Refuse(OneRun, badRun);
        if (run is not null && (isOfOneTask || query[Status] is not null))
            return ApiError.BadRequest(RequestRefusals.RunIdWithStatus);
        if (SelectorQuery.Read(query, state.NowMs, out var selector) is { } badFilter)
            return badFilter;
        if (RefuseStatus(query, selector, isOfOneTask) is { } badStatus)
            return badStatus;
        RunCursor? after = null;
        if (query[Cursor] is { } cursor)
        {
            after = ReadCursor(cursor);
            if (after is null)
                return query.Refuse(Cursor, cursor);
        }

        if (PageLimit.Read(query, out var limit) is { } badLimit)
            return badLimit;
        if (ReadConsistency.Read(query, out var consistency) is { } badConsistency)
            return badConsistency;
        request = new Request(selector)
        {
            Task = isOfOneTask ? key : null,
            Run = run,
            Status = query[Status] is TaskWords.Succeeded ? "ok" : query[Status],
            After = after,
            Limit = limit,
            Consistency = consistency,
        };
        return null;
    }

    public async ValueTask<ApiResult<RunListResponse>> RunAsync(Request request, ICaller caller)
    {
        if (await request.Consistency.AwaitAsync(state, caller.Aborted) is { } error)
            return error;
        if (request.Task is { } key)
        {
            request.Record = key.FindIn(state.Tasks);
            if (request.Record is null)
                return key.NotFound();
        }

        if (request.Run is { } run)
            request.Record = state.Tasks.Find(run.Task);
        return Find(request);
    }

    private static ApiError? RefuseStatus(QueryValues query, RunSelector selector, bool isOfOneTask)
    {
        if (query[Status] is not { } status)
            return null;

        var isOfEndedRuns = status is "ok" or TaskWords.Succeeded or Failed or "skipped" or "cancelled" or Dismissed;
        var isOfOtherRuns =
            status is RunPresenter.Running or Retrying or RunPresenter.Waiting or Due or Outstanding or Unsettled;
        if (!isOfEndedRuns && !isOfOtherRuns)
            return query.Refuse(Status, status);
        if (status == Unsettled && !isOfOneTask)
            return ApiError.BadRequest(RequestRefusals.UnsettledWithoutTask);
        if (selector.EndedSinceMs != 0 && isOfOtherRuns)
            return ApiError.BadRequest(RequestRefusals.EndedWithStatus(status));
        return null;
    }

    private static string WriteCursor(RunCursor last)
    {
        Span<byte> cursor = stackalloc byte[4 * sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(cursor, last.EndMs);
        BinaryPrimitives.WriteInt64BigEndian(cursor[8..], last.TimeMs);
        BinaryPrimitives.WriteInt64BigEndian(cursor[16..], last.Task.Value);
        BinaryPrimitives.WriteInt64BigEndian(cursor[24..], last.Sequence);
        return Base64Url.EncodeToString(cursor);
    }

    private static RunCursor? ReadCursor(string text)
    {
        Span<byte> cursor = stackalloc byte[4 * sizeof(long)];
        if (text.Length != Base64Url.GetEncodedLength(cursor.Length) ||
            Base64Url.DecodeFromChars(text, cursor, out _, out var written) != OperationStatus.Done ||
            written != cursor.Length)
        {
            return null;
        }

        return new RunCursor(
            BinaryPrimitives.ReadInt64BigEndian(cursor),
            BinaryPrimitives.ReadInt64BigEndian(cursor[8..]),
            new TaskId(BinaryPrimitives.ReadInt64BigEndian(cursor[16..])),
            BinaryPrimitives.ReadInt64BigEndian(cursor[24..]));
    }

    /// <summary>The open and ended runs of a task. Some requests add failed runs that its history dropped.</summary>
    private static IEnumerable<TaskRun> RowsOf(TaskRunsView view, Request request) =>
    [
        .. from run in view.Runs where run.IsOpen select TaskRun.Of(view.Task, run.Open!),
        .. from row in view.Rows.Concat(request.WantsOlderFailures ? view.OlderFailures : [])
           select TaskRun.Of(view.Task, row),
    ];

    /// <summary>The first matching runs that are open or have ended. Without a view, of all tasks.</summary>
    private List<TaskRun> FindStarted(Request request, TaskRunsView? view, int maxRuns)
    {
        var found = new FirstFew<TaskRun, RunCursor>(maxRuns);
        foreach (var run in view is null ? OfAllTasks(request) : RowsOf(view, request))
        {
            if (request.Matches(run) && (request.Status != Dismissed || IsDismissed(run, view)))
                found.Add(run, run.Cursor);
        }

        return found.Take();
    }

    /// <summary>
    /// The node's copy of a recent run does not change after the run has ended, so only the task knows of a later
    /// dismissal. <c>only</c> is the task's view if the list is of one task.
    /// </summary>
    private bool IsDismissed(TaskRun run, TaskRunsView? only)
    {
        if (run.Ended is { Status: RunStatus.Ok })
            return false;

        var view = only ?? (state.Tasks.Find(run.Task) is { } task ? state.ViewOf(task) : null);
        return view is null
            ? run.Ended is { IsDismissed: true }
            : view.At(run.ScheduledMs).Status == TimeStatus.Dismissed;
    }

    /// <summary>
    /// The node's recent runs. Many failed one-time tasks can push the failure of a periodic task out of them, so a
    /// list of failed periodic runs also asks the tasks themselves.
    /// </summary>
    private IEnumerable<TaskRun> OfAllTasks(Request request)
    {
        var runs = recentRuns.Read();
        if (request is not { Status: Failed, Type: TaskType.Periodic } || IsComplete(request, view: null))
            return runs;
        using var scan = new TaskScan(state.Tasks) { OnlyPeriodic = true };
        var older = new FirstFew<TaskRun, RunCursor>(request.Limit + 1);
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (task.FailCount == 0)
                continue;
            foreach (var run in RowsOf(state.ViewOf(task.ToRecord(queue: null)), request).Where(request.Matches))
                older.Add(run, run.Cursor);
        }

        return runs.UnionBy(older.Take(), static run => run.Cursor);
    }

    private RunListResponse Find(Request request)
    {
        var view = request.Record is null ? null : state.ViewOf(request.Record);
        var hasRowForEachTime = request.Status is Outstanding or Unsettled
            || request is { Status: RunPresenter.Waiting, Record.Ordering.WaitsForEarlierTimes: true }
            || request is { Status: RunPresenter.Waiting, Record.Phase: TaskPhase.Paused };
        return hasRowForEachTime ? ListTimes(request, view) : ListRuns(request, view);
    }

    private RunListResponse ListTimes(Request request, TaskRunsView? view)
    {
        var unsettled = new UnsettledRuns(state, _presenter);
        var rows = unsettled.Find(request);

        // A ledger accounts for every owed time. A task without a ledger knows only the times in its history. A list of
        // all tasks has no view, and can only be of outstanding times, which come from ledgers.
        var isFromLedger = view is null || view.Task.IsWatched || request.Status == Outstanding;
        return new RunListResponse
        {
            Runs = rows.Take(request.Limit).Select(static one => one.Row),
            Complete = isFromLedger || (IsComplete(request, view) && unsettled.ListsAllSkipped(request, view!)),
            NextCursor = rows.Count > request.Limit ? WriteCursor(rows[request.Limit - 1].Cursor) : null,
        };
    }

    private RunListResponse ListRuns(Request request, TaskRunsView? view)
    {
        // Read one more than the page needs, to know whether there is another page.
        var runs = request.Status == Due ? [] : FindStarted(request, view, request.Limit + 1);

        // Runs that have not started are the last ones in the order.
        if (request.Status is Due or RunPresenter.Waiting)
            runs.AddRange(upcomingRuns.Find(request.ToDueQuery(state.NowMs)));
        var attempts = request.Record is null ? null : recentRuns.ReadAttempts(request.Record.Id);
        var urls = new Dictionary<TaskId, string?>();
        var repairs = new RepairPresenter(state, view);
        return new RunListResponse
        {
            Runs = runs.Take(request.Limit).Select(run => repairs.With(RowOf(run), run)),
            Complete = IsComplete(request, view),
            NextCursor = runs.Count > request.Limit ? WriteCursor(runs[request.Limit - 1].Cursor) : null,
        };

        TaskRunResponse RowOf(TaskRun run) => view is null && HasFormerUrl(run, urls)
            ? _presenter.Of(run) with { UrlChanged = true }
            : _presenter.Of(run, view, attempts?[run.Cursor.Sequence]);
    }

    /// <summary>
    /// Whether the task's URL has changed since the run ended. A recent run keeps only the beginning of a long URL.
    /// <paramref name="urls"/> caches the present URL of each task, or null if the task is gone.
    /// </summary>
    private bool HasFormerUrl(TaskRun run, Dictionary<TaskId, string?> urls)
    {
        if (run.Ended is null)
            return false;
        if (!urls.TryGetValue(run.Task, out var url))
        {
            url = state.Tasks.Find(run.Task) is { } task ? task.Definition.Url : null;
            urls[run.Task] = url;
        }

        if (url is null || url == run.Url)
            return false;
        var isOnlyCut = run.Url.Length >= TaskRun.MinKeptCharacters
            && url.StartsWith(run.Url, StringComparison.Ordinal);
        return !isOnlyCut;
    }

    /// <summary>False if xcron has forgotten runs that may match the request.</summary>
    private bool IsComplete(Request request, TaskRunsView? view)
    {
        if (request.Status is Due or RunPresenter.Waiting or RunPresenter.Running or Retrying)
            return request.Record is not null || request.Status == Due || recentRuns.HasAllOpen;
        var forgottenUntilMs = view?.ForgottenUntilMs
            ?? recentRuns.ForgottenUntilMs(onlyFailed: request.Status == Failed);
        return forgottenUntilMs == 0 || forgottenUntilMs < request.BeginMs;
    }

    internal sealed record Request : RunSelector
    {
        public Request(RunSelector selector)
            : base(selector)
        {
        }

        /// <summary>The task that task_id or name selects, or null.</summary>
        public required TaskKey? Task { get; init; }

        /// <summary>
        /// The task of Task or Run, once RunAsync has found it. Null for a list of all tasks, and if the task of Run is
        /// gone.
        /// </summary>
        public TaskRecord? Record { get; set; }

        public required (TaskId Task, long Sequence)? Run { get; init; }

        public required string? Status { get; init; }

        public required RunCursor? After { get; init; }

        public required int Limit { get; init; }

        public required ReadConsistency Consistency { get; init; }

        public bool WantsOlderFailures => Status is Failed or Dismissed || Run is not null;

        public bool Matches(TaskRun run) =>
            run.IsIn(this) && IsAfterCursor(run.Cursor) && HasAskedId(run) && HasAskedStatus(run);

        /// <summary>Whether a row for these scheduled times is within since and until, and after the cursor.</summary>
        public bool Covers(long firstMs, long lastMs, RunCursor position) =>
            Covers(firstMs, lastMs) && IsAfterCursor(position);

        public DueQuery ToDueQuery(long nowMs) => new()
        {
            Only = Record?.Id,
            MissesNothing = Record is { Ordering.SendsEveryTime: true },
            SinceMs = SinceMs,
            UntilMs = Status == RunPresenter.Waiting ? Math.Min(UntilMs, nowMs) : UntilMs,
            After = After,
            Tasks = this,
            OnlyWaiting = Status == RunPresenter.Waiting,
            MaxRuns = Limit + 1,
        };

        private bool IsAfterCursor(RunCursor position) => After is not { } after || after.CompareTo(position) < 0;

        private bool HasAskedId(TaskRun run) => Run is null || Run == (run.Task, run.Cursor.Sequence);

        /// <summary>
        /// A run of any status can be dismissed, so that filter passes here. IsDismissed checks it, with the task.
        /// </summary>
        private bool HasAskedStatus(TaskRun run) => Status switch
        {
            null or Dismissed => true,
            _ when Status == StatusOf(run) => true,
            Failed => run.Ended is { IsFailure: true },
            Retrying => run.Open is { IsRetrying: true },
            _ => false,
        };

        private static string StatusOf(TaskRun run) =>
            run.Ended is { } ended ? RunPresenter.StatusName(ended.Status) : RunPresenter.StatusName(run.Open!);
    }
}
