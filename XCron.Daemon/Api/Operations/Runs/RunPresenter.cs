using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Runs;

/// <summary>
/// Turns a run that is open, has ended or is still to come into its form in the API. The parameter <c>only</c> is the
/// task's view if the call is about one task, and otherwise null. Only such calls show the logs of workers.
/// </summary>
internal sealed class RunPresenter(StateAccess state, IClusterView clusterView, ApiSettings settings)
{
    public const string Running = "running";
    public const string Waiting = "waiting";
    public const string Due = "due";

    /// <summary>A run with the fields of its task, and with those of the attempts that came before its last.</summary>
    public TaskRunResponse Of(TaskRun run, TaskRunsView? only = null, IEnumerable<FinishedRun>? attempts = null)
    {
        var shown = run switch
        {
            { Open: { } open } => Of(run.Task, run.Name, open, only),
            { Ended: { } ended } => Of(run.Task, run.Name, ended, only),
            _ => OfDue(run),
        };

        // The attempts come from this node's memory, which may have forgotten some. The state keeps one of them, the
        // attempt from which the run's work (such as in_doubt) follows, so that one is added.
        FinishedRun[] earlier =
        [
            .. (attempts ?? []).Append(run.Open?.DecidingAttempt ?? run.Ended?.DecidingAttempt).OfType<FinishedRun>()
                .Where(attempt => attempt.Attempt < shown.Attempt).DistinctBy(static attempt => attempt.Attempt)
                .OrderByDescending(static attempt => attempt.Attempt),
        ];
        return new TaskRunResponse(shown, run.Task.ToString(), (int)run.Type, run.Url)
        {
            Name = ResponseValue.OrNull(run.Name),
            Title = run.Title,
            Family = shown.Error is null ? null : run.FamilyName,
            Repaired = run.Ended is { IsFailure: true } failed
                && state.Tasks.Failures.IsRepaired(run.Task, failed.ScheduledMs, failed.EndMs),
            Queue = run.Queue == TaskQueue.Default ? null : run.Queue,
            EarlierAttempts = earlier.Length == 0 ? null : earlier.Select(attempt => Of(run.Task, run.Name, attempt)),
        };
    }

    public RunResponse Of(TaskId task, string name, FinishedRun run, TaskRunsView? only = null) => Link(name, new()
    {
        // Skipped due times had no run, so they have no id.
        RunId = run.Sequence == 0 ? null : RunId.Format(task, run.Sequence),
        ScheduledTime = new Moment(run.ScheduledMs),
        StartTime = Moment.OrNull(run.StartMs),
        EndTime = Moment.OrNull(run.AttemptEndMs),
        Attempt = run.Attempt,
        Status = StatusName(run.Status),
        Work = run switch
        {
            { Status: RunStatus.Ok } => "done",
            { Status: RunStatus.Skipped, Work: Work.None } => Work.NotStarted.Name(),
            _ => run.Work.Name(),
        },

        // A row of several skipped times can have the mark although only one of them was dismissed.
        Dismissed = run is { IsDismissed: true, Missed: <= 1 },
        WorkDetail = ResponseValue.OrNull(run.WorkDetail),
        Missed = run.Missed,
        MissedUntil = run.Missed == 0 ? null : new Moment(run.LastScheduledMs),
        UrlChanged = run.IsUrlChanged,
        HttpStatus = ResponseValue.OrNull(run.HttpStatus),
        Error = ResponseValue.OrNull(run.Error),
        ErrorKind = StoredErrors.KindOf(run.Error),
        Address = ResponseValue.OrNull(run.Address),
        Answer = ResponseValue.OrNull(run.Answer),
        Warning = run.HasHungUp ? RunWarnings.HungUp : null,
        Node = NameOf(new NodeId(run.NodeId)),
        Progress = run.Progress,
        Message = ResponseValue.OrNull(run.Message),
        Worker = ResponseValue.OrNull(run.Worker),
        Log = LogOf(run.Log, run.Sequence, only),
        OwnBody = run.HasOwnBody,
        AfterRunId = ResponseValue.OrNull(run.AfterRun),
    });

    /// <summary>The address of a node, or its id if the address is unknown, or null.</summary>
    public string? NameOf(NodeId node) =>
        node == NodeId.None ? null : clusterView.HostOf(node) ?? node.ToString();

    /// <summary>The name of a status in the API.</summary>
    public static string StatusName(RunStatus status) => status switch
    {
        RunStatus.Ok => "ok",
        RunStatus.Failed => "failed",
        RunStatus.Skipped => "skipped",
        RunStatus.Cancelled => "cancelled",
    };

    /// <inheritdoc cref="StatusName(RunStatus)"/>
    public static string StatusName(OpenRun run) => run switch
    {
        { State: RunState.Stopping } => StatusName(RunStatus.Cancelled),
        { IsWaiting: true } => Waiting,
        _ => Running,
    };

    /// <summary>A run in progress, with the result of its last failed attempt if there is one.</summary>
    public RunResponse Of(TaskId task, string name, OpenRun run, TaskRunsView? only)
    {
        var last = run.LastAttempt;
        var isBetweenAttempts = !run.IsUnderWay;

        // During an attempt, the node is that of the long job if there is one, and otherwise the one that has claimed.
        var nodeId = isBetweenAttempts ? (last?.NodeId ?? 0) : (run.Job?.NodeId ?? run.ClaimedBy.Node.Value);
        return Link(name, new RunResponse
        {
            RunId = RunId.Format(task, run.Sequence),
            ScheduledTime = new Moment(run.ScheduledMs),
            StartTime = Moment.OrNull(isBetweenAttempts && last is not null ? last.StartMs : run.ClaimedMs),
            Attempt = run.Attempt,
            Status = StatusName(run),
            NextAttemptTime = Moment.OrNull(run.NextAttemptMs),
            Work = run.State == RunState.AwaitingRetry ? run.Work.Name() : null,
            Dismissed = run.Flags.HasFlag(RunFlags.Dismissed),
            UrlChanged = run.IsUrlChanged,
            HttpStatus = ResponseValue.OrNull(last?.HttpStatus ?? 0),
            Error = ResponseValue.OrNull(last?.Error ?? ""),
            ErrorKind = StoredErrors.KindOf(last?.Error),
            Address = ResponseValue.OrNull(last?.Address ?? ""),
            Answer = ResponseValue.OrNull(last?.Answer ?? ""),
            Node = NameOf(new NodeId(nodeId)),
            AcceptTime = Moment.OrNull(run.Job?.AcceptedMs ?? 0),
            HeartbeatTime = Moment.OrNull(run.Job?.LastReportMs ?? 0),
            Progress = run.Job?.Progress,
            Message = ResponseValue.OrNull(run.Job?.Message ?? ""),
            Worker = ResponseValue.OrNull((isBetweenAttempts ? last?.Worker : run.Job?.Worker) ?? ""),
            Log = LogOf(run.Job is { Log: not "" } job ? job.Log : last?.Log ?? "", run.Sequence, only),
            OwnBody = run.HasOwnBody,
            AfterRunId = ResponseValue.OrNull(run.AfterRun),
        });
    }

    private static string? LogOf(string log, long sequence, TaskRunsView? only) =>
        only is null ? null : ResponseValue.OrNull(log.Length > 0 ? log : only.KeptLogOf(sequence));

    private RunResponse Link(string name, RunResponse run) =>
        LogLink.Of(settings.LogUrl, name, run) is { } url ? run with { LogUrl = url } : run;

    private RunResponse OfDue(TaskRun run)
    {
        var nowMs = state.NowMs;
        var isWaiting = run.Queue != TaskQueue.Default && run.DueMs <= nowMs;
        return new RunResponse
        {
            RunId = null,
            ScheduledTime = new Moment(run.DueMs),
            Status = isWaiting ? Waiting : Due,
        };
    }
}
