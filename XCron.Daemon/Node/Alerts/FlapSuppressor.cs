using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>What a message says about a flapping task, in place of its incident's words.</summary>
/// <param name="Incident">The task's incident. It is made up for a task that succeeds steadily.</param>
/// <param name="Runs">How many of the last runs the words are about.</param>
/// <param name="Failures">How many of these have failed.</param>
internal sealed record FlappingNotification(Incident Incident, Trend Trend, int Runs, int Failures)
{
    /// <summary>When the task last began to fail or to succeed.</summary>
    public long ChangedMs { get; init; }

    /// <summary>Whether it triggers no message. A message about something else still includes it.</summary>
    public bool IsSuppressed { get; init; }
}

/// <summary>
/// Suppresses notifications about flapping tasks for one chat or mail address (see <see cref="FlapDetector"/>). The
/// address is told once that a task is flapping. Further changes are suppressed until the task is stable, for at most
/// a day. A suppressed change stays in the log as not received, so a node that does not know of the suppression sends
/// it as usual. Not thread-safe.
/// </summary>
internal sealed class FlapSuppressor(ITaskReader tasks, NamePrefix? team, AlertOptions options, TimeProvider time)
{
    /// <summary>
    /// Beyond this, the detectors of tasks without suppression are dropped, and rebuilt when needed.
    /// </summary>
    private const int MaxDetectors = 4 * IncidentQuota.MaxTasks;

    /// <summary>Suppressed incidents stay in the limited table, and must leave room for other tasks.</summary>
    private const int MaxSuppressed = IncidentQuota.MaxTasks / 2;

    private const long MaxSuppressionMs = 86_400_000;

    /// <summary>An address that works has received its notifications after this time.</summary>
    private const long DeliveryMs = 60_000;

    private readonly Dictionary<TaskId, FlapDetector> _detectors = [];

    // The tasks that were last reported to the address as flapping: when the reported change happened, and
    // when the message was sent.
    private readonly Dictionary<TaskId, (long ChangedMs, long SentMs)> _told = [];

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>
    /// Returns the notifications about flapping tasks that the address has not received, at most one for a task.
    /// </summary>
    /// <param name="all">The incidents for this address.</param>
    /// <param name="received">The last event that the address has received. Null for a new address.</param>
    public List<FlappingNotification> Review(Incident[] all, long? received)
    {
        if (received is null)
            return [];

        DropSpareDetectors();
        var incidents = all.Where(static incident => incident.Kind == IncidentKind.TaskFailing)
            .ToDictionary(static incident => new TaskId((long)incident.Subject));
        var changed = incidents.Where(one => one.Value.LastNotification() > received && !one.Value.Final);
        List<FlappingNotification> notifications = [];
        foreach (var id in changed.Select(static one => one.Key).Union(_told.Keys).Order().ToArray())
        {
            if (tasks.Find(id) is not { } task || !MayBeSuppressed(task))
                _told.Remove(id);
            else if (NotificationOf(task, incidents.GetValueOrDefault(id), received.Value) is { } one)
                notifications.Add(one);
        }

        var suppressesTooMany = notifications.Count(static one => one.IsSuppressed) >= MaxSuppressed;
        return suppressesTooMany
            ? notifications.ConvertAll(static one => one with { IsSuppressed = false })
            : notifications;
    }

    public void NoteSent(PendingNotifications sent)
    {
        foreach (var notification in sent.Flapping.Values)
        {
            var id = new TaskId((long)notification.Incident.Subject);
            if (notification.Trend == Trend.Flapping)
                _told[id] = (notification.ChangedMs, NowMs);
            else
                _told.Remove(id);
        }
    }

    /// <summary>
    /// Works out from the histories what the address was told, when this node becomes its sender. The log keeps only
    /// the last messages of all addresses. If none was sent to this address, we cannot tell when suppression started.
    /// The next change of the task is then sent, and starts it anew.
    /// </summary>
    public void Rebuild(AlertState state, ulong address)
    {
        _detectors.Clear();
        _told.Clear();
        if (state.Addresses.All(known => known.Hash != address))
            return;

        var sentMs = state.Messages.LastOrDefault(sent => sent.Address == address && sent.Error == "")?.SentMs ?? 0;
        var doesAddressWork = AlertFailover.LastFailure(address, state) is null;
        var failedRepeatedly = tasks.Failures.Read().CountBy(static run => run.TaskId)
            .Where(static failures => failures.Value >= FlapDetector.BeginningsToFlap)
            .Select(failures => tasks.Find(new TaskId(failures.Key)));
        foreach (var task in failedRepeatedly.OfType<TaskRecord>().Where(MayBeSuppressed))
        {
            // The history may not reach back to the last message. But an address that works has also been told of
            // flapping that began well before the latest run.
            var deliveredMs = doesAddressWork ? (task.LastRun?.EndMs ?? 0) - DeliveryMs : 0;
            var detector = FlapDetector.At(Math.Max(sentMs, deliveredMs), task);

            // The flapping may have started before the history begins. Its end must then still be reported.
            var mayBeOlder = detector.DependsOnEarlierRuns && new RecordRunsView(task).ForgottenUntilMs != 0;
            if (!detector.IsFlapping && !mayBeOlder)
                continue;
            _detectors[task.Id] = detector;
            _told[task.Id] = (Math.Min(sentMs, detector.ChangedMs), sentMs);
        }
    }

    /// <summary>The address may have received the real end long ago, and the state has then forgotten it.</summary>
    private static Incident MakeUpEnd(TaskRecord task, FlapDetector detector, long received) => new()
    {
        Kind = IncidentKind.TaskFailing,
        Subject = (ulong)task.Id.Value,
        Name = task.Definition.Name,
        Closed = received,
        BeganMs = detector.ChangedMs,
        EndedMs = detector.LastEndMs,
    };

    /// <summary>
    /// A failure that stops something needs a person, because no later run can end it. And no later run makes up for a
    /// run with its own body.
    /// </summary>
    private bool MayBeSuppressed(TaskRecord task)
    {
        var isForAddress = team?.Covers(task.Definition.Name) != false && !TaskIncidents.FailsQuietly(task);
        var hasStopped = task.IsFinished || (task.Phase == TaskPhase.Paused && !task.IsPausedByPerson);
        var blocksRuns = task.Ordering.WaitsForEarlierTimes || task.Backfill?.StoppedRun is not null;
        return isForAddress && !hasStopped && !blocksRuns && task.OwnBodies?.LatestFailure is null;
    }

    /// <summary>Null if there is nothing to say, or if the usual words of the incident apply.</summary>
    private FlappingNotification? NotificationOf(TaskRecord task, Incident? incident, long received)
    {
        if (!_detectors.TryGetValue(task.Id, out var detector))
        {
            detector = new FlapDetector();
            _detectors[task.Id] = detector;
        }

        detector.Follow(task);
        if (detector.IsStable)
            return _told.ContainsKey(task.Id) ? NotificationOfStable(task, detector, incident, received) : null;
        if (incident is null || incident.LastNotification() <= received || incident.Dismissed)
            return null;
        if (!detector.IsFlapping)
        {
            // The normal message about this change also ends the flapping.
            _told.Remove(task.Id);
            return null;
        }

        return new(incident, Trend.Flapping, detector.Runs, detector.Failures)
        {
            ChangedMs = detector.ChangedMs,
            IsSuppressed = IsSuppressed(task.Id, detector),
        };
    }

    private FlappingNotification? NotificationOfStable(
        TaskRecord task, FlapDetector detector, Incident? incident, long received)
    {
        if (detector.IsFailing && incident is { Closed: 0 })
            return new(incident, Trend.Fails, detector.Streak, Failures: detector.Streak);
        if (!detector.IsFailing && !task.HasFailed)
            return new(MakeUpEnd(task, detector, received), Trend.Succeeds, detector.Streak, Failures: 0);

        // The detector is outdated, as after a dismissal. The incident is up to date.
        _told.Remove(task.Id);
        return null;
    }

    private bool IsSuppressed(TaskId id, FlapDetector detector)
    {
        if (!_told.TryGetValue(id, out var told))
            return false;

        // Whoever sets remind_after wants to hear of each failure that has lasted so long.
        var failingUntold = TimeSpan.FromMilliseconds(NowMs - Math.Max(detector.ChangedMs, told.SentMs));
        if (detector.IsFailing && options.RemindAfter != TimeSpan.Zero && failingUntold >= options.RemindAfter)
            return false;

        // A clock that was far ahead must not prolong the suppression.
        var ageMs = NowMs - told.ChangedMs;
        return ageMs is > -DeliveryMs and < MaxSuppressionMs;
    }

    private void DropSpareDetectors()
    {
        if (_detectors.Count - _told.Count <= MaxDetectors)
            return;
        foreach (var id in _detectors.Keys.Except(_told.Keys).ToArray())
            _detectors.Remove(id);
    }
}
