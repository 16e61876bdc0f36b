using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Repairs;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>An incident of a task, with the run that it is about now.</summary>
internal sealed class TaskAlert
{
    private readonly Incident _incident;
    private readonly TaskRunsView? _view;
    private readonly ITaskReader? _tasks;
    private readonly Zone _zone;

    /// <param name="incident">One that is about a task.</param>
    /// <param name="tasks">Null for a message without details.</param>
    /// <param name="options">The zone for a task that has none.</param>
    /// <param name="nowMs">Up to when waiting runs are counted.</param>
    /// <param name="team">The prefix of the address, or null if it sees all tasks.</param>
    public TaskAlert(Incident incident, ITaskReader? tasks, AlertOptions options, long nowMs, NamePrefix? team)
    {
        _incident = incident;
        _tasks = tasks;
        _zone = options.Zone;
        if (tasks?.Find(Id) is not { } task)
        {
            Own = AsStored();
            return;
        }

        var reports = new RunReports(tasks, team, options.Zone, nowMs);
        _view = tasks.ViewOf(task);
        _zone = reports.ZoneOf(task);
        Blocker = Backlog.Of(task, tasks, nowMs) is { } backlog ? reports.Of(backlog, task) : null;

        if (IsOutstanding)
            Own = reports.OfOutstanding(_view) ?? AsStored();
        else
            Own = !IsOver && FindFailed(_view, incident) is { } failed ? reports.Of(task, failed) : AsStored();
    }

    /// <summary>The task's failed run, or its oldest outstanding one.</summary>
    public TaskTime Own { get; }

    /// <summary>The run that blocks a task in order, or null. It can be <see cref="Own"/>.</summary>
    public TaskTime? Blocker { get; }

    /// <summary>The run to act on, or null. A task in order can need a person after its incident has ended.</summary>
    public TaskTime? Run
    {
        get
        {
            if (!IsOver)
                return Blocker ?? Own;
            return Blocker is { NeedsPerson: true } ? Blocker : null;
        }
    }

    /// <summary>The title of the task. Empty if it has none, or if the task is gone.</summary>
    public string Title => _view?.Task.Definition.Title ?? "";

    /// <summary>Whether the task is in order, and its chain has no outstanding run left.</summary>
    public bool HasCaughtUp => _view is { Task: { Ordering.WaitsForEarlierTimes: true } task } && Blocker is null
        && _tasks!.Order.OpenUpTo(task).All(static step => new RecordRunsView(step).OutstandingCount == 0);

    /// <summary>The outstanding runs with their causes, or else the error.</summary>
    public string Detail => IsOutstanding && _view is { OutstandingCount: > 0 }
        ? DebtCauses.Describe(_view.Task, _tasks!.Order.CauseOf, _zone).English
        : Own.Error ?? "";

    private TaskId Id => new((long)_incident.Subject);

    private bool IsOutstanding => _incident.Kind == IncidentKind.RunsOutstanding;

    private bool IsOver => AlertMessage.IsOver(_incident);

    private Wording Label => AlertMessages.Task(_incident.Name, _incident.Subject, Title);

    private NotificationKind End => IsOutstanding
        ? HasCaughtUp ? NotificationKind.CaughtUp : NotificationKind.NothingOutstanding
        : _incident.Dismissed ? NotificationKind.Dismissed : NotificationKind.Recovered;

    /// <summary>What a summary says. A failure that has come and gone since the last message is named twice.</summary>
    public IEnumerable<NotificationKind> Summarize(bool isNew)
    {
        if (isNew && !IsOutstanding)
            yield return Own.Cause == RunCauses.Retrying ? NotificationKind.Retrying : NotificationKind.Failed;
        else if (!IsOver)
            yield return IsOutstanding ? NotificationKind.Outstanding : NotificationKind.StillFailing;
        if (IsOver)
            yield return End;
    }

    /// <param name="isNew">Whether the address has not heard of the incident yet.</param>
    /// <param name="waiters">The tasks in this message that wait for the same run.</param>
    public Message ToMessage(bool isNew, string[] waiters)
    {
        var run = Run is null ? null : RunMessages.Of(Run, waiters, Run.TaskId == Own.TaskId ? Label : null);
        if (IsOver)
        {
            var end = OfEnd(isNew);
            return run is null ? end : run with
            {
                Title = end.Title,
                Body = Wording.Sentences(end.Body, run.Title.WithFullStop(), run.Body),
            };
        }

        var total = Blocker is null ? DescribeTotal() : null;
        return run! with { Body = Wording.Sentences(run.BodyWithAnswer, total), Answer = null };
    }

    /// <summary>The words for a task that is flapping, or has become stable.</summary>
    public Message ToMessage(FlappingNotification notification)
    {
        var title = FlappingMessages.Title(notification.Trend, [Label]);
        var lastRuns = FlappingMessages.LastRuns(notification.Trend, notification.Runs, notification.Failures);
        if (IsOver)
        {
            var latest = notification.Trend == Trend.Flapping ? FlappingMessages.LatestHasSucceeded : null;
            return new(title, Wording.Sentences(lastRuns, latest, DescribeUnresolved()));
        }

        var run = RunMessages.Of(Own, label: Label);
        var failure = AlertMessages.Latest(run.Title).WithFullStop();
        return run with { Title = title, Body = Wording.Sentences(lastRuns, failure, run.Body) };
    }

    /// <summary>The time of the incident's run. If that is settled by now, the next time that needs a repair.</summary>
    private static TimeView? FindFailed(TaskRunsView view, Incident incident) =>
        view.OfRun(incident.RunSequence) is { IsUnsettled: true } time ? time : view.NextRepair;

    /// <summary>Says how many runs are outstanding, or how many have failed. Null for a single failure.</summary>
    private Wording? DescribeTotal()
    {
        if (IsOutstanding)
            return AlertMessages.OutstandingInAll(_incident.Outstanding);
        return _incident.Count > 1
            ? AlertMessages.FailedSince(_incident.Count, InWords.Time(_incident.BeganMs, _zone))
            : null;
    }

    /// <summary>A later success says nothing about the days before it.</summary>
    private Wording? DescribeUnresolved() =>
        AlertMessages.StillUnresolved(_view?.Unsettled.Count(IsLeftIncomplete) ?? 0);

    private Message OfEnd(bool isNew)
    {
        var time = InWords.TimeInZone(_incident.ScheduledMs, _zone);
        var title = AlertMessages.Of(End, [Label]);
        if (IsOutstanding)
            return new(title, isNew ? AlertMessages.WasOutstanding(time) : Wording.None);

        var rest = DescribeUnresolved();
        if (_incident.Dismissed)
            return new(title, Wording.Sentences(AlertMessages.WasDismissed(time), rest));

        // The task has failed and recovered between two messages, so this one tells both.
        if (isNew)
        {
            var failure = RunMessages.Of(Own, label: Label);
            var body = Wording.Sentences(failure.BodyWithAnswer, AlertMessages.SucceedsAgain, rest);
            return failure with { Body = body, Answer = null };
        }

        var failed = AlertMessages.FailedSince(_incident.Count, InWords.TimeInZone(_incident.BeganMs, _zone));
        return new(title, Wording.Sentences(failed, rest));
    }

    /// <summary>
    /// Whether a time is outstanding, or its run has ended without paying its debt. A failed run that is marked as
    /// extra counts too: it has no debt that would show the failure.
    /// </summary>
    private static bool IsLeftIncomplete(TimeView time) =>
        time.Debt is { State: DebtState.Outstanding } or { Status: not null }
        || (time.Status == TimeStatus.Failed && time.Latest?.Flags.HasFlag(RunFlags.Extra) == true);

    /// <summary>What the incident itself says, for a run that has been settled or forgotten since.</summary>
    private TaskTime AsStored() => new()
    {
        TaskId = Id.ToString(),
        Name = ResponseValue.OrNull(_incident.Name),
        ScheduledTime = new Moment(_incident.ScheduledMs),
        Timezone = _zone.Timezone,
        RunId = _incident.RunSequence == 0 ? null : RunId.Format(Id, _incident.RunSequence),
        Cause = IsOutstanding ? null : RunCauses.Failed,
        Outstanding = IsOutstanding,
        Failures = _incident.Attempts,
        Error = ResponseValue.OrNull(_incident.Detail),
        Work = ResponseValue.OrNull(((Work)_incident.Work).Name() ?? ""),
        WorkDetail = ResponseValue.OrNull(_incident.WorkDetail),
        Answer = ResponseValue.OrNull(_incident.Answer),
    };
}
