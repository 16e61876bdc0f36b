using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The incidents for which alerts are sent: tasks that fail or have outstanding times, and problems of nodes. The
/// beginning, each reminder and the end of an incident get a number. So a single number shows which alerts an address
/// has received, and the sending node can die at any time. Only the applier changes the table. Any thread can read it.
/// </summary>
internal sealed class IncidentTable
{
    /// <summary>
    /// The highest number of incidents of tasks. Others are only counted in one additional incident. A task
    /// that begins to fail takes the place of one that was already reported.
    /// </summary>
    public const int MostTasks = 1000;

    /// <summary>How many of the last messages are kept for users.</summary>
    public const int MostMessages = 20;

    private static readonly (IncidentKind, ulong) More = (IncidentKind.MoreFailing, 0);

    private readonly Lock _lock = new();

    // Sorted by the number of the beginning. Messages in this table are never modified, but replaced by a changed copy.
    private readonly SortedDictionary<long, Incident> _incidents = [];

    // Invariant: contains exactly the open incidents (closed is 0), by their key.
    private readonly Dictionary<(IncidentKind, ulong), long> _open = [];

    // Invariant: contains exactly the ended incidents, by their key. Some address has not received their end yet.
    private readonly Dictionary<(IncidentKind, ulong), long> _ended = [];
    private readonly SortedDictionary<ulong, long> _told = [];
    private readonly Queue<RecordAlert> _messages = [];
    private AlertRoute[] _routes = [];
    private long _news;
    private int _tasks;
    private int _finishedTasks;

    // Whether a search for a free place has failed, so that it is not repeated for each of many failures. Every change
    // that can make a place free resets this.
    private (bool ForNew, bool ForFailing) _isFull;

    /// <summary>For the applier.</summary>
    public int Count => _incidents.Count;

    /// <summary>Whether the invariants of the open and the ended incidents hold. For the applier.</summary>
    public bool IsSound() => _open.Count + _ended.Count == Count
        && _finishedTasks == (Count == 0 ? 0 : _incidents.Values.Count(IsOfFinishedTask))
        && (Count == 0 || _incidents.Values.All(one =>
            (one.Closed == 0 ? _open : _ended).GetValueOrDefault((one.Kind, one.Subject)) == one.Opened
            && !IsDone(one, ToldToAll())));

    /// <summary>The whole table at one moment, in the format of a snapshot. Do not modify the content.</summary>
    public AlertState Read()
    {
        lock (_lock)
        {
            var state = new AlertState { News = _news, Routes = { _routes } };
            state.Incidents.AddRange(_incidents.Values);
            foreach (var (hash, told) in _told)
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
            _told[address.Hash] = address.Told;
        foreach (var message in state.Messages)
            _messages.Enqueue(message);
        _routes = [.. state.Routes];
        _news = state.News;
    }

    /// <summary>A run of the task was made and is over.</summary>
    /// <param name="task">The task after it.</param>
    /// <param name="run">The result. A failed run is not retried.</param>
    /// <param name="wasFailing">Whether the run before it failed too. Never for one with its own body.</param>
    /// <param name="version">That of the cluster.</param>
    public void RunEnded(TaskRecord task, FinishedRun run, bool wasFailing, ClusterVersion version)
    {
        // Most tasks never fail. The applier is the only writer, so it can check this without the lock.
        var key = KeyOf(task.Id);
        if (run.Status is RunStatus.Skipped or RunStatus.Cancelled || run.IsDismissed
            || (run.Status == RunStatus.Ok && (!_open.ContainsKey(key) || task.HasFailed)))
            return;
        lock (_lock)
        {
            if (run.Status == RunStatus.Ok)
                End(key, run.EndMs, isNews: run.HasOwnBody || !FailsQuietly(task));
            else if (FailsQuietly(task))
                End(key, run.EndMs, isNews: false);
            else if (run.HasOwnBody || task.Ledger is not { Terms.OnlyLatest: true })
                Fail(key, task, run, wasFailing, version);
        }
    }

    /// <summary>A run in order has failed again after its max_attempts, and stays open. It counts once.</summary>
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
        var had = AlertedOf(before);
        var has = AlertedOf(after);
        var key = (IncidentKind.RunsOutstanding, (ulong)after.Id.Value);
        if (had == has || (has.Count <= had.Count && !_open.ContainsKey(key)))
            return;
        var nowMs = after.Ledger?.ChangedMs ?? 0;
        lock (_lock)
        {
            if (has.Count == 0)
            {
                var isSettled = after.Ledger is not null && !after.Definition.IsWithoutAlert;
                End(key, nowMs, isNews: isSettled);
                return;
            }

            var wasOpen = _open.ContainsKey(key);
            var incident = Take(key, after, nowMs, wasFailing: had.Count > 0);
            if (incident.Kind == IncidentKind.MoreFailing)
            {
                incident.Outstanding += had.Count == 0 || incident.Outstanding == 0 ? 1 : 0;
            }
            else
            {
                incident.HasNews |= wasOpen && has.Count > had.Count;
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
            Incident[] due = [.. _incidents.Values.Where(one => one.Closed == 0 && news.Contains(one.LastNews()))];
            foreach (var open in due)
                Put(new Incident(open) { Renewed = ++_news, RenewedMs = remind.NowMs, HasNews = false });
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

    public ApplyResult Apply(RecordAlert alert)
    {
        lock (_lock)
        {
            // The first addresses are owed all events from here on, also those that end before a node has the turn.
            if (_told.Count == 0 && alert.NodeId != 0)
            {
                foreach (var first in alert.Configured.Where(static address => address != AlertTurns.Heartbeat))
                    _told[first] = 0;
            }

            if (alert.Error.Length == 0 && alert.Address != AlertTurns.Heartbeat)
                _told[alert.Address] = Math.Max(alert.Told, _told.GetValueOrDefault(alert.Address));

            // A node speaks only for itself. After an upgrade, others may not have listed their addresses yet.
            var doubted = alert.NodeId == 0
                ? _told.Keys.Except(alert.Configured)
                : _routes.Select(static route => route.Address).Append(alert.Address);
            if (alert.NodeId != 0)
                _routes = AlertTurns.Apply(_routes, alert);
            foreach (var forgotten in doubted.Except(_routes.Select(static route => route.Address)).ToArray())
                _told.Remove(forgotten);
            if (alert.SentMs != 0)
            {
                var message = alert.Clone();
                message.Configured.Clear();
                _messages.Enqueue(message);
                if (_messages.Count > MostMessages)
                    _messages.Dequeue();
            }

            _isFull = default;
            var told = ToldToAll();
            foreach (var incident in _incidents.Values.Where(incident => IsDone(incident, told)).ToArray())
                Remove(incident);
        }

        return new ApplyResult(ResultCode.Ok);
    }

    /// <summary>Whether a failure alone sends no alert. No later run makes up for one with its own body.</summary>
    public static bool FailsQuietly(TaskRecord task) => task.Definition.IsWithoutAlert
        || task is { Ledger.Terms.OnlyLatest: true, OwnBodies: null or { LatestFailure: null } };

    private static FinishedRun? AlertedFailureOf(TaskRecord task) =>
        task.Ledger is { Terms.OnlyLatest: true } ? task.OwnBodies?.LatestFailure : task.OpenFailure;

    private static (IncidentKind, ulong) KeyOf(TaskId id) => (IncidentKind.TaskFailing, (ulong)id.Value);

    private static void RequireKnown(IncidentKind kind)
    {
        if (kind == IncidentKind.Unspecified || !Enum.IsDefined(kind))
            throw new InvalidDataException($"This version does not know the incident kind {(int)kind}.");
    }

    private static bool IsDone(Incident incident, long told) => incident.Closed != 0 && incident.LastNews() <= told;

    private static (long Count, long OldestMs) AlertedOf(TaskRecord? task) =>
        task?.Ledger?.CountOutstanding() is ( > 0, _) and var outstanding
        && !task.Definition.IsWithoutAlert ? outstanding : default;

    /// <summary>Without an address, there are no alerts to send.</summary>
    private long ToldToAll() => _told.Count == 0 ? long.MaxValue : _told.Values.Min();

    private long ToldToAny() => _told.Count == 0 ? long.MaxValue : _told.Values.Max();

    /// <summary>Returns a copy of the task's open incident, a new one, or the one for tasks without a place.</summary>
    private Incident Take((IncidentKind, ulong) key, TaskRecord task, long nowMs, bool wasFailing)
    {
        if (!_open.TryGetValue(key, out var opened) && !_ended.ContainsKey(key) && _tasks >= MostTasks
            && !TryFreePlace(wasFailing))
        {
            // A new failure must be reported, even if the message about an earlier flood has been sent.
            key = More;
            if (!wasFailing && _open.TryGetValue(More, out var earlier) && earlier <= ToldToAny())
                Remove(_incidents[earlier]);
            opened = _open.GetValueOrDefault(key);
        }

        // An open incident keeps its number, so a task that keeps failing causes only one message.
        return opened != 0
            ? _incidents[opened].Clone()
            : Begin(key, key == More ? "" : task.Definition.Name, nowMs, "");
    }

    private void Fail(
        (IncidentKind, ulong) key, TaskRecord task, FinishedRun run, bool wasFailing, ClusterVersion version)
    {
        var wasOpen = _open.ContainsKey(key);
        var incident = Describe(Take(key, task, run.EndMs, wasFailing), run, version);

        // The last message may have said that xcron is still trying, and now a person is needed. Or it was about
        // other work, because one of the two runs has its own body.
        if (wasOpen && (task.Ordering.HasEndlessRetries || (!wasFailing && task.OwnBodies is not null)))
        {
            incident.Renewed = ++_news;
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
            version.Has(Rule.AnswersInIncidents) ? RunEnding.Cut(run.Answer, RunEnding.MostErrorCharacters) : "";
        return incident;
    }

    /// <summary>
    /// Creates an incident. It replaces the previous one with this key. If no address has received the end of that one,
    /// it continues in the new one. So a task that keeps changing between failure and success does not fill the table.
    /// </summary>
    private Incident Begin((IncidentKind Kind, ulong Subject) key, string name, long nowMs, string detail)
    {
        var incident = new Incident
        {
            Opened = ++_news, Kind = key.Kind, Subject = key.Subject, Name = name, BeganMs = nowMs, Detail = detail,
        };
        if (!_ended.TryGetValue(key, out var opened))
            return incident;
        var previous = _incidents[opened];
        if (previous.Closed > ToldToAny())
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
        incident.Closed = isNews ? ++_news : opened;
        incident.EndedMs = nowMs;
        incident.Renewed = 0;
        incident.RenewedMs = 0;
        incident.HasNews = false;
        incident.Detail = detail ?? incident.Detail;
        if (IsDone(incident, ToldToAll()))
            Remove(incident);
        else
            Put(incident);
    }

    /// <summary>
    /// Removes a task that succeeds again, or that has no future run and so will probably never succeed again. If there
    /// is none, removes the oldest, whose recovery is then not reported. One address must know about the task. If it
    /// had to be all, a single address that is down would keep new failures from the others.
    /// </summary>
    /// <param name="wasFailing">Such a task gets a place only after a flood of finished tasks. Otherwise, tasks that
    /// keep failing would replace each other and be reported again and again.</param>
    private bool TryFreePlace(bool wasFailing)
    {
        ref var isFull = ref wasFailing ? ref _isFull.ForFailing : ref _isFull.ForNew;
        if (isFull)
            return false;
        var told = ToldToAny();
        var known = _incidents.Values.Where(incident => incident.IsOfTask() && incident.LastNews() <= told);
        var finished = known.Where(IsOfFinishedTask);

        // If half of the table is not reported yet, this is a flood. It must not push out tasks that keep failing.
        var old = wasFailing ? FirstOfMany(finished, _finishedTasks)
            : finished.FirstOrDefault() ?? FirstOfMany(known, _tasks);
        isFull = old is null;
        if (old is not null)
            Remove(old);
        return old is not null;

        // If everything was reported, the count is known. That saves a walk through the table for each failure.
        Incident? FirstOfMany(IEnumerable<Incident> some, int most) =>
            most > MostTasks / 2 && (told >= _news || some.Skip(MostTasks / 2).Any()) ? some.First() : null;
    }

    private static bool IsOfFinishedTask(Incident? incident) =>
        incident is not null && incident.IsOfTask() && (incident.Final || incident.Closed != 0);

    private void Put(Incident incident)
    {
        var key = (incident.Kind, incident.Subject);
        var before = _incidents.GetValueOrDefault(incident.Opened);
        if (before is null && incident.IsOfTask())
            _tasks++;
        _finishedTasks += (IsOfFinishedTask(incident) ? 1 : 0) - (IsOfFinishedTask(before) ? 1 : 0);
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
        _finishedTasks -= IsOfFinishedTask(_incidents.GetValueOrDefault(incident.Opened)) ? 1 : 0;
        _incidents.Remove(incident.Opened);
        if (_open.GetValueOrDefault(key) == incident.Opened)
            _open.Remove(key);
        if (_ended.GetValueOrDefault(key) == incident.Opened)
            _ended.Remove(key);
        _isFull = default;
        if (incident.IsOfTask() && --_tasks <= MostTasks / 2)
            End(More, 0, isNews: false);
    }
}
