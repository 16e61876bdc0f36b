using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Holds the incidents for which alerts are sent: tasks that fail or have outstanding times (debts past their
/// deadline), and problems of nodes. Only the applier changes the table. Any thread can read it.
/// </summary>
/// <remarks>
/// The beginning, each reminder and the end of an incident are "news", and news are numbered. For example, a task fails
/// on Monday (news 7) and succeeds on Tuesday (news 8). An address that has received news 7 still needs news 8. So one
/// number for each address shows what is left to send, and the sending node can die at any time. An ended incident is
/// removed when all addresses have received its end.
/// </remarks>
internal sealed class IncidentTable
{
    /// <summary>
    /// The highest number of incidents of tasks. When the table is full, a task that begins to fail replaces an
    /// incident that was already reported. If that is not possible, the task is only counted in one overflow incident.
    /// </summary>
    public const int MaxTasks = 1000;

    /// <summary>How many of the last messages are kept for users.</summary>
    public const int MaxMessages = 20;

    private static readonly (IncidentKind, ulong) OverflowKey = (IncidentKind.MoreFailing, 0);

    private readonly Lock _lock = new();

    // Sorted by the number of the beginning. Messages in this table are never modified, but replaced by a changed copy.
    private readonly SortedDictionary<long, Incident> _incidents = [];

    // Invariant: contains exactly the open incidents (closed is 0), by their key.
    private readonly Dictionary<(IncidentKind, ulong), long> _open = [];

    // Invariant: contains exactly the ended incidents, by their key. Some address has not received their end yet.
    private readonly Dictionary<(IncidentKind, ulong), long> _ended = [];

    // For the hash of each alert address, the last news that the address has received.
    private readonly SortedDictionary<ulong, long> _delivered = [];
    private readonly Queue<RecordAlert> _messages = [];
    private AlertRoute[] _routes = [];
    private long _lastNews;
    private int _taskIncidents;
    private int _finishedTaskIncidents;

    // Whether TryMakeRoom has failed, for a task that begins to fail and for a task that keeps failing. The search is
    // then not repeated for each of many failures. Every change that can make room resets this.
    private (bool ForNew, bool ForFailing) _isFull;

    /// <summary>For the applier.</summary>
    public int Count => _incidents.Count;

    /// <summary>Whether the invariants of the open and the ended incidents hold. For the applier.</summary>
    public bool IsSound()
    {
        if (_open.Count + _ended.Count != Count)
            return false;
        if (Count == 0)
            return _finishedTaskIncidents == 0;
        return _finishedTaskIncidents == _incidents.Values.Count(IsOfFinishedTask)
            && _incidents.Values.All(incident => IsIndexed(incident) && !IsEndDelivered(incident, DeliveredToAll()));

        bool IsIndexed(Incident incident)
        {
            var index = incident.Closed == 0 ? _open : _ended;
            return index.GetValueOrDefault((incident.Kind, incident.Subject)) == incident.Opened;
        }
    }

    /// <summary>The whole table at one moment, in the format of a snapshot. Do not modify the content.</summary>
    public AlertState Read()
    {
        lock (_lock)
        {
            var state = new AlertState { News = _lastNews, Routes = { _routes } };
            state.Incidents.AddRange(_incidents.Values);
            foreach (var (hash, told) in _delivered)
                state.Addresses.Add(new ToldAddress { Hash = hash, Told = told });
            state.Messages.AddRange(_messages);
            return state;
        }
    }

    /// <exception cref="InvalidDataException">The content is invalid.</exception>
    public void Load(AlertState? state)
    {
        if (state is null)
            return;
        var last = 0L;
        foreach (var incident in state.Incidents)
        {
            RequireKnown(incident.Kind);
            if (incident.Opened <= last || incident.LastNews() > state.News)
                throw new InvalidDataException($"Incident {incident.Opened} of the snapshot is out of its order.");
            Put(incident);
            last = incident.Opened;
        }

        foreach (var address in state.Addresses)
            _delivered[address.Hash] = address.Told;
        foreach (var message in state.Messages)
            _messages.Enqueue(message);
        _routes = [.. state.Routes];
        _lastNews = state.News;
    }

    /// <summary>
    /// A run has ended for good. A failure begins or continues an incident, and a success can end it.
    /// </summary>
    /// <param name="task">The task after the run has ended.</param>
    /// <param name="run">The result of the run.</param>
    /// <param name="wasFailing">Whether the run before it failed too. Always false for a run with its own body.</param>
    /// <param name="version">The cluster version in force.</param>
    public void RunEnded(TaskRecord task, FinishedRun run, bool wasFailing, ClusterVersion version)
    {
        if (run.Status is RunStatus.Skipped or RunStatus.Cancelled || run.IsDismissed)
            return;

        var key = KeyOf(task.Id);
        if (run.Status == RunStatus.Ok)
        {
            // Most tasks never fail. The applier is the only writer, so it can check this without the lock.
            var hasRecovered = _open.ContainsKey(key) && !task.HasFailed;
            if (!hasRecovered)
                return;
            lock (_lock)
                End(key, run.EndMs, isNews: run.HasOwnBody || !FailsQuietly(task));
            return;
        }

        // With only_latest, only the failure of a run with its own body sends an alert. If the task has such a failure,
        // it does not fail quietly, but the failures of its other runs still stay out of the incident.
        var laterRunCanMakeUp = !run.HasOwnBody && task.Ledger is { Terms.OnlyLatest: true };
        lock (_lock)
        {
            if (FailsQuietly(task))
                End(key, run.EndMs, isNews: false);
            else if (!laterRunCanMakeUp)
                Fail(key, task, run, wasFailing, version);
        }
    }

    /// <summary>
    /// With in_order, a run stays open after its max_attempts, and an attempt of it has failed. The incident counts
    /// that run once, and only describes its further failures.
    /// </summary>
    public void KeepsFailing(TaskRecord task, FinishedRun attempt, bool wasFailing, ClusterVersion version)
    {
        lock (_lock)
        {
            if (_open.TryGetValue(KeyOf(task.Id), out var opened) && _incidents[opened].RunSequence == attempt.Sequence)
                Put(Describe(_incidents[opened].Clone(), attempt, version));
            else if (!FailsQuietly(task))
                Fail(KeyOf(task.Id), task, attempt, wasFailing, version);
        }
    }

    /// <summary>Follows a change that ends no run, such as a dismissal or an update.</summary>
    public void FailureChanged(TaskRecord before, TaskRecord after, long nowMs, ClusterVersion version)
    {
        var key = KeyOf(after.Id);
        if (!_open.TryGetValue(key, out var opened))
            return;

        lock (_lock)
        {
            if (FailsQuietly(after))
            {
                End(key, nowMs, isNews: false);
            }
            else if (AlertedFailureOf(after) is { } failure)
            {
                if (failure.Sequence != AlertedFailureOf(before)?.Sequence)
                    Put(Describe(_incidents[opened].Clone(), failure, version));
            }
            else if (before.HasFailed)
            {
                Put(new Incident(_incidents[opened]) { Dismissed = true });
                End(key, nowMs, isNews: true);
            }
        }
    }

    /// <summary>Begins, updates or ends the incident about the outstanding times of a task.</summary>
    /// <param name="before">The task as it was, or null if it is new.</param>
    /// <param name="after">The task as it is.</param>
    public void DebtsChanged(TaskRecord? before, TaskRecord after)
    {
        var had = AlertedDebtsOf(before);
        var has = AlertedDebtsOf(after);
        var key = (IncidentKind.RunsOutstanding, (ulong)after.Id.Value);
        if (had == has)
            return;
        var hasGrown = has.Count > had.Count;
        if (!hasGrown && !_open.ContainsKey(key))
            return;
        var nowMs = after.Ledger?.ChangedMs ?? 0;
        lock (_lock)
        {
            if (has.Count == 0)
            {
                // The end is no news if the task has only lost its watch, or has switched its alerts off.
                var isSettled = after.Ledger is not null && !after.Definition.IsWithoutAlert;
                End(key, nowMs, isNews: isSettled);
                return;
            }

            var wasOpen = _open.ContainsKey(key);
            var incident = FindOrBegin(key, after, nowMs, wasFailing: had.Count > 0);
            if (incident.Kind == IncidentKind.MoreFailing)
            {
                // The overflow incident counts tasks, not times. So a task is counted only with its first time, or if
                // nothing is counted yet.
                if (had.Count == 0 || incident.Outstanding == 0)
                    incident.Outstanding++;
            }
            else
            {
                incident.HasNews |= wasOpen && hasGrown;
                (incident.Outstanding, incident.ScheduledMs) = has;
            }

            Put(incident);
        }
    }

    /// <summary>The end of a deleted task is not reported. The failure of its last run still can be.</summary>
    public void TaskGone(TaskId id)
    {
        var outstanding = (IncidentKind.RunsOutstanding, (ulong)id.Value);
        if (!_open.ContainsKey(KeyOf(id)) && !_open.ContainsKey(outstanding))
            return;
        lock (_lock)
        {
            End(KeyOf(id), 0, isNews: false);
            End(outstanding, 0, isNews: false);
        }
    }

    public ApplyResult Apply(RemindIncidents remind)
    {
        var news = remind.News.ToHashSet();
        lock (_lock)
        {
            // An incident that has had further news since the proposer read it needs no reminder.
            var due = _incidents.Values.Where(incident => incident.Closed == 0 && news.Contains(incident.LastNews()));
            foreach (var open in due.ToArray())
                Put(new Incident(open) { Renewed = NextNews(), RenewedMs = remind.NowMs, HasNews = false });
            _isFull = default;
        }

        return new ApplyResult(ResultCode.Ok);
    }

    public ApplyResult Apply(ReportIncident report)
    {
        RequireKnown(report.Kind);
        lock (_lock)
        {
            var key = (report.Kind, report.NodeId);
            if (report.Over)
                End(key, report.NowMs, isNews: !report.IsQuiet, report.Detail);
            else if (!_open.TryGetValue(key, out var opened))
                Put(Begin(key, report.Host, report.NowMs, report.Detail));
            else if (report.Kind.FollowsDetail() && _incidents[opened].Detail != report.Detail)
                Put(new Incident(_incidents[opened]) { Detail = report.Detail, HasNews = true });
        }

        return new ApplyResult(ResultCode.Ok);
    }

    /// <summary>A node has listed its alert addresses, or reports the result of a message.</summary>
    public ApplyResult Apply(RecordAlert alert)
    {
        lock (_lock)
        {
            NoteDelivery(alert);
            UpdateAddresses(alert);
            if (alert.SentMs != 0)
                KeepMessage(alert);

            _isFull = default;
            var delivered = DeliveredToAll();
            foreach (var incident in _incidents.Values.Where(incident => IsEndDelivered(incident, delivered)).ToArray())
                Remove(incident);
        }

        return new ApplyResult(ResultCode.Ok);
    }

    /// <summary>
    /// Whether a failure alone sends no alert. With only_latest, Tuesday's success makes up for Monday's failure, so
    /// only a missed deadline sends an alert. But no later run makes up for a failed run with its own body.
    /// </summary>
    public static bool FailsQuietly(TaskRecord task)
    {
        if (task.Definition.IsWithoutAlert)
            return true;
        return task.Ledger is { Terms.OnlyLatest: true } && task.OwnBodies?.LatestFailure is null;
    }

    private static FinishedRun? AlertedFailureOf(TaskRecord task) =>
        task.Ledger is { Terms.OnlyLatest: true } ? task.OwnBodies?.LatestFailure : task.OpenFailure;

    private static (IncidentKind, ulong) KeyOf(TaskId id) => (IncidentKind.TaskFailing, (ulong)id.Value);

    private static void RequireKnown(IncidentKind kind)
    {
        if (kind == IncidentKind.Unspecified || !Enum.IsDefined(kind))
            throw new InvalidDataException($"This version does not know the incident kind {(int)kind}.");
    }

    private static bool IsEndDelivered(Incident incident, long delivered) =>
        incident.Closed != 0 && incident.LastNews() <= delivered;

    /// <summary>
    /// The number of outstanding times that call for an alert, and the oldest of them. Both are 0 for none.
    /// </summary>
    private static (long Count, long OldestMs) AlertedDebtsOf(TaskRecord? task)
    {
        if (task?.Ledger is not { } ledger)
            return default;
        var (count, oldestMs) = ledger.CountOutstanding();
        return count > 0 && !task.Definition.IsWithoutAlert ? (count, oldestMs) : default;
    }

    /// <summary>
    /// The last news that every address has received. Without an address, all news count as delivered.
    /// </summary>
    private long DeliveredToAll() => _delivered.Count == 0 ? long.MaxValue : _delivered.Values.Min();

    /// <summary>The last news that at least one address has received.</summary>
    private long DeliveredToAny() => _delivered.Count == 0 ? long.MaxValue : _delivered.Values.Max();

    private long NextNews() => ++_lastNews;

    private void NoteDelivery(RecordAlert alert)
    {
        // The first addresses must get all news from here on, also of incidents that end before any node sends.
        // Commands from before the cluster version 0.5 have no node id.
        if (_delivered.Count == 0 && alert.NodeId != 0)
        {
            foreach (var first in alert.Configured.Where(static address => address != AlertTurns.Heartbeat))
                _delivered[first] = 0;
        }

        if (alert.Error.Length == 0 && alert.Address != AlertTurns.Heartbeat)
            _delivered[alert.Address] = Math.Max(alert.Told, _delivered.GetValueOrDefault(alert.Address));
    }

    /// <summary>Updates which node has which address, and forgets the addresses that no node has any longer.</summary>
    private void UpdateAddresses(RecordAlert alert)
    {
        IEnumerable<ulong> mayBeGone;
        if (alert.NodeId == 0)
        {
            // Before the cluster version 0.5, the command lists the addresses of the whole cluster.
            mayBeGone = _delivered.Keys.Except(alert.Configured);
        }
        else
        {
            // A node speaks only for itself. After an upgrade, others may not have listed their addresses yet.
            mayBeGone = _routes.Select(static route => route.Address).Append(alert.Address);
            _routes = AlertTurns.Apply(_routes, alert);
        }

        foreach (var gone in mayBeGone.Except(_routes.Select(static route => route.Address)).ToArray())
            _delivered.Remove(gone);
    }

    private void KeepMessage(RecordAlert alert)
    {
        var message = alert.Clone();
        message.Configured.Clear();
        _messages.Enqueue(message);
        if (_messages.Count > MaxMessages)
            _messages.Dequeue();
    }

    /// <summary>
    /// Returns a copy of the task's open incident, or a new incident. If the table has no room, returns the overflow
    /// incident. The caller changes the result and stores it.
    /// </summary>
    private Incident FindOrBegin((IncidentKind, ulong) key, TaskRecord task, long nowMs, bool wasFailing)
    {
        // An open incident keeps its number, so a task that keeps failing causes only one message.
        if (_open.TryGetValue(key, out var opened))
            return _incidents[opened].Clone();

        var hasRoom = _ended.ContainsKey(key) || _taskIncidents < MaxTasks;
        if (hasRoom || TryMakeRoom(wasFailing))
            return Begin(key, task.Definition.Name, nowMs, detail: "");

        // The task can only be counted in the overflow incident. If an address has already received that incident, a
        // higher count would send no alert. So a task that begins to fail starts a new overflow incident.
        if (!wasFailing && _open.TryGetValue(OverflowKey, out var earlier) && earlier <= DeliveredToAny())
            Remove(_incidents[earlier]);
        return _open.TryGetValue(OverflowKey, out var overflow)
            ? _incidents[overflow].Clone()
            : Begin(OverflowKey, name: "", nowMs, detail: "");
    }

    private void Fail(
        (IncidentKind, ulong) key, TaskRecord task, FinishedRun run, bool wasFailing, ClusterVersion version)
    {
        var wasOpen = _open.ContainsKey(key);
        var incident = Describe(FindOrBegin(key, task, run.EndMs, wasFailing), run, version);

        // An open incident becomes news again in two cases. With endless retries, the last message may have said that
        // xcron is still trying, and now a person is needed. Or the last message was about other work, because one of
        // the two runs has its own body.
        var isOtherWork = !wasFailing && task.OwnBodies is not null;
        if (wasOpen && (task.Ordering.HasEndlessRetries || isOtherWork))
        {
            incident.Renewed = NextNews();
            incident.RenewedMs = run.EndMs;
        }

        incident.Count++;
        incident.Final = incident.IsOfTask() && task.IsFinished;
        Put(incident);
    }

    private static Incident Describe(Incident incident, FinishedRun run, ClusterVersion version)
    {
        incident.Detail = run.Error;
        incident.ScheduledMs = run.ScheduledMs;
        incident.RunSequence = run.Sequence;
        incident.Attempts = run.Attempt;
        incident.HttpStatus = run.HttpStatus;
        incident.Work = (int)run.Work;
        incident.WorkDetail = run.WorkDetail;
        incident.Answer =
            version.Has(Rule.AnswersInIncidents) ? RunEnding.Cut(run.Answer, RunEnding.MaxErrorCharacters) : "";
        return incident;
    }

    /// <summary>
    /// Creates an incident, which replaces an ended incident with the same key. If no address has received that end,
    /// the new incident takes over its start and its count. So a task that keeps changing between failure and success
    /// does not fill the table.
    /// </summary>
    private Incident Begin((IncidentKind Kind, ulong Subject) key, string name, long nowMs, string detail)
    {
        var incident = new Incident
        {
            Opened = NextNews(),
            Kind = key.Kind,
            Subject = key.Subject,
            Name = name,
            BeganMs = nowMs,
            Detail = detail,
        };
        if (!_ended.TryGetValue(key, out var opened))
            return incident;
        var previous = _incidents[opened];
        if (previous.Closed > DeliveredToAny())
        {
            incident.BeganMs = previous.BeganMs;
            incident.Count = previous.Count;
        }

        Remove(previous);
        return incident;
    }

    /// <param name="key">The key of the incident. Does nothing if it is not open.</param>
    /// <param name="nowMs">When it ended.</param>
    /// <param name="isNews">Whether to send an alert about the end.</param>
    /// <param name="detail">How the incident ended, or empty for a normal end. Null: keep the existing text.</param>
    private void End((IncidentKind, ulong) key, long nowMs, bool isNews, string? detail = null)
    {
        if (!_open.TryGetValue(key, out var opened))
            return;
        var incident = _incidents[opened].Clone();
        // An end that is no news reuses the number of the beginning, so there is nothing more to send.
        incident.Closed = isNews ? NextNews() : opened;
        incident.EndedMs = nowMs;
        incident.Renewed = 0;
        incident.RenewedMs = 0;
        incident.HasNews = false;
        incident.Detail = detail ?? incident.Detail;
        if (IsEndDelivered(incident, DeliveredToAll()))
            Remove(incident);
        else
            Put(incident);
    }

    /// <summary>
    /// Removes the incident of another task from the full table. Returns false if none may be removed.
    /// </summary>
    private bool TryMakeRoom(bool wasFailing)
    {
        ref var isFull = ref wasFailing ? ref _isFull.ForFailing : ref _isFull.ForNew;
        if (isFull)
            return false;

        var replaced = FindReplaceable(wasFailing);
        isFull = replaced is null;
        if (replaced is null)
            return false;
        Remove(replaced);
        return true;
    }

    /// <summary>
    /// Only an incident that one address has received can be replaced. If all addresses had to have it, a single
    /// address that is down would keep new failures from the others.
    /// </summary>
    private Incident? FindReplaceable(bool wasFailing)
    {
        const int Half = MaxTasks / 2;
        var delivered = DeliveredToAny();
        var reported = _incidents.Values.Where(incident => incident.IsOfTask() && incident.LastNews() <= delivered);
        var finished = reported.Where(IsOfFinishedTask);

        // A task that keeps failing gets room only after a flood of finished tasks. Otherwise, such tasks would replace
        // each other, and be reported again and again.
        if (wasFailing)
            return OldestIfOverHalf(finished, _finishedTaskIncidents);

        // A task that begins to fail replaces a finished task, or else the oldest task, whose recovery is then not
        // reported. But while half of the table is not reported yet, this is a flood, and failing tasks stay.
        return finished.FirstOrDefault() ?? OldestIfOverHalf(reported, _taskIncidents);

        // Returns the oldest candidate if the candidates fill more than half of the table. Only reported incidents are
        // candidates, so countWithUnreported is an upper bound of their number.
        Incident? OldestIfOverHalf(IEnumerable<Incident> candidates, int countWithUnreported)
        {
            if (countWithUnreported <= Half)
                return null;

            // If everything was reported, the count is exact. That saves a walk through the table for each failure.
            var isAllReported = delivered >= _lastNews;
            return isAllReported || candidates.Skip(Half).Any() ? candidates.First() : null;
        }
    }

    /// <summary>Whether the incident of a task has ended, or the task has no future run that could end it.</summary>
    private static bool IsOfFinishedTask(Incident? incident) =>
        incident is not null && incident.IsOfTask() && (incident.Final || incident.Closed != 0);

    private void Put(Incident incident)
    {
        var key = (incident.Kind, incident.Subject);
        var before = _incidents.GetValueOrDefault(incident.Opened);
        if (before is null && incident.IsOfTask())
            _taskIncidents++;
        if (IsOfFinishedTask(before))
            _finishedTaskIncidents--;
        if (IsOfFinishedTask(incident))
            _finishedTaskIncidents++;
        if ((before?.Final, before?.Closed) != (incident.Final, incident.Closed))
            _isFull = default;
        _incidents[incident.Opened] = incident;
        if (incident.Closed == 0)
        {
            _open[key] = incident.Opened;
        }
        else
        {
            _open.Remove(key);
            _ended[key] = incident.Opened;
        }
    }

    private void Remove(Incident incident)
    {
        var key = (incident.Kind, incident.Subject);
        if (IsOfFinishedTask(_incidents.GetValueOrDefault(incident.Opened)))
            _finishedTaskIncidents--;
        _incidents.Remove(incident.Opened);
        if (_open.GetValueOrDefault(key) == incident.Opened)
            _open.Remove(key);
        if (_ended.GetValueOrDefault(key) == incident.Opened)
            _ended.Remove(key);
        _isFull = default;
        if (!incident.IsOfTask())
            return;

        // The overflow is over when half of the table is free again.
        _taskIncidents--;
        if (_taskIncidents <= MaxTasks / 2)
            End(OverflowKey, nowMs: 0, isNews: false);
    }
}
