using System.Text;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.Platform.Timing;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Reach;

/// <summary>
/// Keeps what this node knows about who reaches which service, and the <see cref="Verdict"/> on it. Its renewals name
/// the nodes to which it yields its shards. Register it as an observer of the state. Thread-safe.
/// </summary>
/// <remarks>
/// A failed attempt adds its service to the <see cref="Suspects"/>. <see cref="ReachChecks"/> then makes a
/// <em>check</em>, which probes that service on all nodes. A <em>survey</em> probes all services that tasks call. The
/// result for a service is a <see cref="Sample"/>: which nodes reach it and which miss it. Each sample that is noted
/// here makes a new verdict and wakes the attempts that wait for one. Nothing is stored.
/// <para>
/// For example, a firewall blocks a service for node 1 only. An attempt of node 1 fails, and the probes show that nodes
/// 2 and 3 reach the service. A survey shows that they also reach all that node 1 reaches. They become its
/// <em>takers</em>, and get its shards.
/// </para>
/// </remarks>
/// <param name="second">The unit of all waits. A simulation stretches it.</param>
internal sealed class Handover(
    ITaskReader tasks, OwnerSession self, FiringOptions options, TimeSpan second, TimeProvider time, ILogger logger)
    : IAttemptMonitor, IStateObserver
{
    private const int MaxDecisionSeconds = 5;

    // Guards all fields below.
    private readonly Lock _gate = new();
    private readonly ReachTable _table = new(self.Node, second, time);

    // The nodes that have taken part in a survey since this node began to seek takers. Only they can become takers.
    private readonly HashSet<NodeId> _surveyed = [];
    private readonly HashSet<Service> _justChecked = [];

    // One for each attempt that waits for a verdict. They may take a quarter of all slots.
    private readonly List<ChangeSignal> _waiting = [];
    private Verdict _verdict = Verdict.None;
    private bool _hasProbed;

    /// <summary>Raised when the takers have changed. Handlers must return at once.</summary>
    public event Action? Changed;

    public required bool IsOn { get; init; }

    public Suspects Suspects { get; } = new();

    public Verdict Verdict
    {
        get
        {
            lock (_gate)
                return _verdict;
        }
    }

    /// <summary>The services that others reach and this node does not, with the errors. Null if none.</summary>
    public string? MissedServices => MissedBeforeStart ?? Verdict.Missed;

    /// <summary>What the node's last process has missed, until this process has probed for itself.</summary>
    public string? MissedBeforeStart
    {
        get
        {
            lock (_gate)
            {
                if (_hasProbed || !IsOn)
                    return null;
            }

            return tasks.Alerts.Incidents.FirstOrDefault(incident => incident.Subject == self.Node.Value
                && incident is { Kind: IncidentKind.NodeCannotReach, Closed: 0 })?.Detail;
        }
    }

    private bool CanCompare => IsOn && tasks.Ownership.Live.Length > 1;

    /// <summary>Whether this node has takers, and has lost all its shards.</summary>
    private bool HasYielded => !Verdict.Takers.IsEmpty && !tasks.Ownership.Owners.Contains(self);

    /// <summary>
    /// An attempt without a response makes its service a suspect. That holds even if the request was sent, because a
    /// firewall can also block a connection that is open already.
    /// </summary>
    public void AttemptEnded(TargetId target, TaskDefinition definition, CallbackAnswer answer)
    {
        var hasResponse = answer.HttpStatus != 0;
        if (hasResponse)
            Suspects.NoteResponse(target);
        else
            SuspectServiceOf(definition);
    }

    /// <summary>Asks for a check of the service that this task calls.</summary>
    public void SuspectServiceOf(TaskDefinition definition)
    {
        if (!CanCompare || Service.Of(definition, options.Sender.Accounts) is not { } service)
            return;

        var target = TargetId.OfUrl(Encoding.UTF8.GetBytes(definition.Url));
        Suspects.Add(new Suspect(service, Suspects.HasResponded(target), Failures: 1));
    }

    /// <summary>
    /// Is asked when the last attempt of a run has not reached its service. Waits a few seconds at most for the check
    /// of that service, and returns whether this node has yielded its shards, so that another node tries again.
    /// </summary>
    public async Task<bool> HandsOverAsync(TaskDefinition definition, CancellationToken stopping)
    {
        if (!CanCompare || Service.Of(definition, options.Sender.Accounts) is not { } service)
            return false;

        // The signal is in the list before the first check, so no change between a check and the wait is missed.
        var changed = new ChangeSignal();
        var started = time.GetTimestamp();
        lock (_gate)
        {
            if (_waiting.Count >= options.MaxConcurrent / 4)
                return HasYielded;
            _waiting.Add(changed);
        }

        using var stop = stopping.Register(changed.Set);
        while (!HasYielded && IsUndecided(service) && !stopping.IsCancellationRequested)
        {
            var left = (second * MaxDecisionSeconds) - time.GetElapsedTime(started);
            if (left <= TimeSpan.Zero)
                break;
            await changed.WaitAsync(left, time, CancellationToken.None);
        }

        lock (_gate)
            _waiting.Remove(changed);
        return HasYielded;
    }

    public void OwnersChanged() => WakeAttempts();

    public void StateReplaced() => WakeAttempts();

    /// <summary>From now on, this process goes by its own probes.</summary>
    public void NoteFirstProbes()
    {
        lock (_gate)
            _hasProbed = true;
    }

    /// <summary>The services that some nodes reach and others do not.</summary>
    public HashSet<Service> Disputed()
    {
        lock (_gate)
            return [.. _table.Services];
    }

    /// <summary>
    /// Notes a sample, unless it says something new. Then it returns false, and the caller must confirm the sample and
    /// call <see cref="Note"/>.
    /// </summary>
    public bool TryNote(Service service, Sample sample)
    {
        lock (_gate)
        {
            if (_table.NeedsNotification(service, sample))
                return false;
            Note(service, sample);
            return true;
        }
    }

    public void Note(Service service, Sample confirmed)
    {
        lock (_gate)
        {
            _table.Note(service, confirmed);
            Decide();
        }
    }

    /// <summary>While the last check of a service is recent, an attempt does not wait for another one.</summary>
    public void NoteCheck(Service service, bool isRecent)
    {
        lock (_gate)
        {
            if (isRecent)
                _justChecked.Add(service);
            else
                _justChecked.Remove(service);
            WakeAttempts();
        }
    }

    public void Forget(IEnumerable<Service> services)
    {
        lock (_gate)
        {
            _table.Forget(services);
            Decide();
        }
    }

    /// <param name="asked">The nodes that were alive when the survey began.</param>
    /// <param name="samples">One for each service that was not disputed.</param>
    public void NoteSurvey(IEnumerable<NodeId> asked, IEnumerable<(Service, Sample)> samples)
    {
        lock (_gate)
        {
            // A node has taken part only if it gives a clear answer for each service that this node reaches.
            HashSet<NodeId> heard = [.. asked];
            foreach (var (service, sample) in samples)
            {
                if (_table.NeedsNotification(service, sample))
                    Suspects.Add(new Suspect(service));
                if (!sample.Reaching.Contains(self.Node))
                    continue;

                // A survey takes only one sample, which can be wrong. For a node that is new to the survey, one miss is
                // enough to keep it from becoming a taker. A node that was surveyed before may be a taker already, so
                // its miss is left out here. It counts when the check of the suspect above has confirmed it.
                _table.Note(service, sample with { Missing = sample.Missing.Except(_surveyed) });
                heard.IntersectWith(sample.Reaching.Union(sample.Missing));
            }

            _surveyed.UnionWith(heard);
            Decide();
        }
    }

    /// <summary>
    /// Whether an attempt should go on waiting: the service has no recent check, or the check has found better nodes,
    /// which may yet take the shards.
    /// </summary>
    private bool IsUndecided(Service service)
    {
        lock (_gate)
            return !_justChecked.Contains(service) || !_verdict.BetterNodes.IsEmpty;
    }

    private void WakeAttempts()
    {
        lock (_gate)
            _waiting.ForEach(static attempt => attempt.Set());
    }

    private void Decide()
    {
        var before = _verdict;
        _verdict = Verdict.Of(self.Node, _table.Rows, _surveyed);
        if (!_verdict.SeeksTakers)
            _surveyed.Clear();
        WakeAttempts();
        if (_verdict.Missed is { } missed && missed != before.Missed)
            logger.CannotReach(missed);
        if (_verdict.Takers.SequenceEqual(before.Takers))
            return;

        if (_verdict.Takers.IsEmpty)
            logger.TakesWorkAgain();
        else if (before.Takers.IsEmpty)
            logger.HandsWorkOver();
        Changed?.Invoke();
    }
}

/// <summary>The log messages of handovers. Event ids 3200 to 3299.</summary>
internal static partial class HandoverTrace
{
    [LoggerMessage(3200, LogLevel.Error, "This node cannot reach {Services}, but other nodes can.")]
    public static partial void CannotReach(this ILogger logger, string services);

    [LoggerMessage(3201, LogLevel.Warning, "This node hands its work over to nodes that reach more services.")]
    public static partial void HandsWorkOver(this ILogger logger);

    [LoggerMessage(3202, LogLevel.Information, "This node takes work again.")]
    public static partial void TakesWorkAgain(this ILogger logger);
}
