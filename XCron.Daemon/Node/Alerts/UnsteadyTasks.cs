using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>What a message says about a task whose failure comes and goes, in place of its incident's words.</summary>
/// <param name="Incident">The task's incident. It is made up for a task that succeeds steadily.</param>
/// <param name="Runs">How many of the last runs the words are about.</param>
/// <param name="Failures">How many of these have failed.</param>
internal sealed record UnsteadyNews(Incident Incident, Trend Trend, int Runs, int Failures)
{
    /// <summary>When the task last began to fail or to succeed.</summary>
    public long ChangedMs { get; init; }

    /// <summary>Whether it is worth no message of its own. A message with other news still takes it along.</summary>
    public bool IsHeld { get; init; }
}

/// <summary>
/// Spares one chat or mail address the changes of tasks whose failure comes and goes (see <see cref="RunPattern"/>).
/// The address is told so once. Further changes are then held until the task has settled, and for at most a day. A held
/// change stays in the log as not received, so a node that does not know of the quiet sends it as usual. Not
/// thread-safe.
/// </summary>
internal sealed class UnsteadyTasks(ITaskReader tasks, NamePrefix? team, AlertOptions options, TimeProvider time)
{
    /// <summary>Beyond this, the patterns that no quiet needs are dropped, and read from the histories again.</summary>
    private const int MaxPatterns = 4 * IncidentRoom.MaxTasks;

    /// <summary>Held incidents keep their places in the limited table, where other tasks must find a place.</summary>
    private const int MaxHeld = IncidentRoom.MaxTasks / 2;

    private const long LongestQuietMs = 86_400_000;

    /// <summary>An address that works has received news after this time.</summary>
    private const long DeliveryMs = 60_000;

    private readonly Dictionary<TaskId, RunPattern> _patterns = [];

    // The tasks of which the address has last heard that they come and go: when the change that it heard of has
    // happened, and when the message was sent.
    private readonly Dictionary<TaskId, (long ChangedMs, long SentMs)> _told = [];

    private long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Returns the news of unsteady tasks that the address has not received, at most one for a task.</summary>
    /// <param name="all">The incidents for this address.</param>
    /// <param name="received">The last event that the address has received. Null for a new address.</param>
    public List<UnsteadyNews> Review(Incident[] all, long? received)
    {
        if (received is null)
            return [];

        DropSparePatterns();
        var incidents = all.Where(static incident => incident.Kind == IncidentKind.TaskFailing)
            .ToDictionary(static incident => new TaskId((long)incident.Subject));
        var changed = incidents.Where(one => one.Value.LastNews() > received && !one.Value.Final);
        List<UnsteadyNews> news = [];
        foreach (var id in changed.Select(static one => one.Key).Union(_told.Keys).Order().ToArray())
        {
            if (tasks.Find(id) is not { } task || !MayBeQuiet(task))
                _told.Remove(id);
            else if (NewsOf(task, incidents.GetValueOrDefault(id), received.Value) is { } one)
                news.Add(one);
        }

        var holdsTooMany = news.Count(static one => one.IsHeld) >= MaxHeld;
        return holdsTooMany ? news.ConvertAll(static one => one with { IsHeld = false }) : news;
    }

    public void NoteSent(AlertNews sent)
    {
        foreach (var news in sent.Unsteady.Values)
        {
            var id = new TaskId((long)news.Incident.Subject);
            if (news.Trend == Trend.ComesAndGoes)
                _told[id] = (news.ChangedMs, NowMs);
            else
                _told.Remove(id);
        }
    }

    /// <summary>
    /// Works out from the histories what the address was told, when this node becomes its sender. The log keeps only
    /// the last messages of all addresses. If none of them went to this address, the age of a quiet is unknown. The
    /// next change of the task is then sent, and begins a new quiet.
    /// </summary>
    public void Recall(AlertState state, ulong address)
    {
        _patterns.Clear();
        _told.Clear();
        if (state.Addresses.All(known => known.Hash != address))
            return;

        var sentMs = state.Messages.LastOrDefault(sent => sent.Address == address && sent.Error == "")?.SentMs ?? 0;
        var doesAddressWork = AlertTurns.LastFailure(address, state) is null;
        var failedRepeatedly = tasks.Failures.Read().CountBy(static run => run.TaskId)
            .Where(static failures => failures.Value >= RunPattern.BeginningsToBeUnsteady)
            .Select(failures => tasks.Find(new TaskId(failures.Key)));
        foreach (var task in failedRepeatedly.OfType<TaskRecord>().Where(MayBeQuiet))
        {
            // The history may not reach back to the last message. But an address that works has also been told of a
            // pattern that was there well before the latest run.
            var deliveredMs = doesAddressWork ? (task.LastRun?.EndMs ?? 0) - DeliveryMs : 0;
            var pattern = RunPattern.At(Math.Max(sentMs, deliveredMs), task);

            // The failure may have begun to come and go before the history begins. Then a last word is still owed.
            var mayBeOlder = pattern.DependsOnEarlierRuns && new RecordAccount(task).ForgottenUntilMs != 0;
            if (!pattern.ComesAndGoes && !mayBeOlder)
                continue;
            _patterns[task.Id] = pattern;
            _told[task.Id] = (Math.Min(sentMs, pattern.ChangedMs), sentMs);
        }
    }

    /// <summary>The address may have received the real end long ago, and the state has then forgotten it.</summary>
    private static Incident MakeUpEnd(TaskRecord task, RunPattern pattern, long received) => new()
    {
        Kind = IncidentKind.TaskFailing,
        Subject = (ulong)task.Id.Value,
        Name = task.Definition.Name,
        Closed = received,
        BeganMs = pattern.ChangedMs,
        EndedMs = pattern.LastEndMs,
    };

    /// <summary>
    /// A failure that stops something needs a person, because no later run can end it. And no later run makes up for a
    /// run with its own body.
    /// </summary>
    private bool MayBeQuiet(TaskRecord task)
    {
        var isForAddress = team?.Covers(task.Definition.Name) != false && !TaskIncidents.FailsQuietly(task);
        var hasStopped = task.IsFinished || (task.Phase == TaskPhase.Paused && !task.IsPausedByPerson);
        var blocksRuns = task.Ordering.WaitsForEarlierTimes || task.Backfill?.StoppedRun is not null;
        return isForAddress && !hasStopped && !blocksRuns && task.OwnBodies?.LatestFailure is null;
    }

    /// <summary>Null if there is nothing to say, or if the usual words of the incident apply.</summary>
    private UnsteadyNews? NewsOf(TaskRecord task, Incident? incident, long received)
    {
        if (!_patterns.TryGetValue(task.Id, out var pattern))
        {
            pattern = new RunPattern();
            _patterns[task.Id] = pattern;
        }

        pattern.Follow(task);
        if (pattern.IsSettled)
            return _told.ContainsKey(task.Id) ? NewsOfSettled(task, pattern, incident, received) : null;
        if (incident is null || incident.LastNews() <= received || incident.Dismissed)
            return null;
        if (!pattern.ComesAndGoes)
        {
            // The usual words for this change become the last word.
            _told.Remove(task.Id);
            return null;
        }

        return new(incident, Trend.ComesAndGoes, pattern.Runs, pattern.Failures)
        {
            ChangedMs = pattern.ChangedMs,
            IsHeld = IsQuiet(task.Id, pattern),
        };
    }

    private UnsteadyNews? NewsOfSettled(TaskRecord task, RunPattern pattern, Incident? incident, long received)
    {
        if (pattern.IsFailing && incident is { Closed: 0 })
            return new(incident, Trend.Fails, pattern.Streak, Failures: pattern.Streak);
        if (!pattern.IsFailing && !task.HasFailed)
            return new(MakeUpEnd(task, pattern, received), Trend.Succeeds, pattern.Streak, Failures: 0);

        // The pattern does not describe the task, as after a dismissal. The incident has the truth.
        _told.Remove(task.Id);
        return null;
    }

    private bool IsQuiet(TaskId id, RunPattern pattern)
    {
        if (!_told.TryGetValue(id, out var told))
            return false;

        // Whoever sets remind_after wants to hear of each failure that has lasted so long.
        var failingUntold = TimeSpan.FromMilliseconds(NowMs - Math.Max(pattern.ChangedMs, told.SentMs));
        if (pattern.IsFailing && options.RemindAfter != TimeSpan.Zero && failingUntold >= options.RemindAfter)
            return false;

        // A clock that was far ahead must not make the quiet longer.
        var ageMs = NowMs - told.ChangedMs;
        return ageMs is > -DeliveryMs and < LongestQuietMs;
    }

    private void DropSparePatterns()
    {
        if (_patterns.Count - _told.Count <= MaxPatterns)
            return;
        foreach (var id in _patterns.Keys.Except(_told.Keys).ToArray())
            _patterns.Remove(id);
    }
}
