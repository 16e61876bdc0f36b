using System.Collections.Immutable;
using System.Text;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Reach;

/// <summary>
/// Decides to which nodes this one yields its shards, because it cannot reach a service. Its renewals name them.
/// </summary>
/// <remarks>
/// A <em>check</em> probes one service on all nodes: after a failed attempt, and again and again while it is in the
/// <see cref="ReachTable"/>. A <em>survey</em> probes all services that tasks call, and no node gets work before it has
/// taken part in one. Nothing is stored. A process that finds the incident of its node open begins with a survey.
/// </remarks>
internal sealed class Handover(
    ITaskReader tasks,
    OwnerSession self,
    Suspects suspects,
    Probes probes,
    CalledServices called,
    FiringOptions options,
    TimeSpan second,
    TimeProvider time,
    ILogger logger) : IAttemptWatch
{
    /// <summary>Services that are known to be real have as many more.</summary>
    private const int MaxChecks = 32;

    // A check keeps its slot for so many seconds after its end, which limits the rate for each service and for all.
    private const int CheckPause = 2;
    private const int SurveyPause = 10;
    private const int MaxDecision = 5;

    // Only for the loop.
    private readonly Dictionary<Service, Task> _checks = [];
    private Task _survey = Task.CompletedTask;

    private readonly Lock _gate = new();
    private readonly ReachTable _table = new(self.Node, second, time);
    private readonly HashSet<NodeId> _surveyed = [];
    private readonly HashSet<Service> _justChecked = [];

    // How many attempts wait for a decision. They may take a quarter of all places.
    private int _held;

    // Written under _gate, read by the lease and the alerts.
    private volatile NodeId[] _takers = [];
    private volatile string? _missed;
    private volatile bool _hasBegun;

    /// <summary>Raised when <see cref="Takers"/> has changed. Handlers must return at once.</summary>
    public event Action? Changed;

    public required bool IsOn { get; init; }

    /// <summary>The nodes that may have this node's shards. Usually none.</summary>
    public IReadOnlyList<NodeId> Takers => _takers;

    /// <summary>The services that others reach and this node does not, with the errors. Null if none.</summary>
    public string? MissedServices => MissedBeforeStart ?? _missed;

    /// <summary>What the node's last process has missed, until this process has probed for itself.</summary>
    public string? MissedBeforeStart => _hasBegun || !IsOn ? null : tasks.Alerts.Incidents.FirstOrDefault(incident =>
        incident is { Kind: IncidentKind.NodeCannotReach, Closed: 0 } && incident.Subject == self.Node.Value)?.Detail;

    private int LiveNodes => tasks.Ownership.Live.Length;

    private bool CanCompare => IsOn && LiveNodes > 1 && tasks.Version.Has(Rule.Handovers);

    private bool HasYielded => _takers.Length > 0 && !tasks.Ownership.Owners.Contains(self);

    /// <summary>A request that was written counts too: a firewall also silences connections that are open.</summary>
    public void AttemptEnded(TargetId target, TaskDefinition definition, CallbackAnswer answer)
    {
        if (answer.HttpStatus != 0)
            suspects.NoteResponse(target);
        else
            Doubt(definition);
    }

    /// <summary>Asks for a check of the service that this task calls.</summary>
    public void Doubt(TaskDefinition definition)
    {
        if (!CanCompare || Service.Of(definition, options.Sender.Accounts) is not { } service)
            return;

        var target = TargetId.OfUrl(Encoding.UTF8.GetBytes(definition.Url));
        suspects.Add(new Suspect(service, suspects.HasResponded(target), Failures: 1));
    }

    public async Task<bool> HandsOverAsync(TaskDefinition definition, CancellationToken stopping)
    {
        if (!CanCompare || Service.Of(definition, options.Sender.Accounts) is not { } service)
            return false;

        var (started, mayWait) = (time.GetTimestamp(), Interlocked.Increment(ref _held) <= options.MaxConcurrent / 4);
        while (mayWait && !HasYielded && IsUndecided() && time.GetElapsedTime(started) < second * MaxDecision
            && !stopping.IsCancellationRequested)
            await Task.Delay(second / 50, time, CancellationToken.None);
        Interlocked.Decrement(ref _held);
        return HasYielded;

        bool IsUndecided()
        {
            lock (_gate)
                return !_justChecked.Contains(service) || _table.BetterNodes.Any();
        }
    }

    public async Task RunAsync(CancellationToken stopping)
    {
        if (!IsOn)
            return;

        probes.ReachedForOther += DoubtTakers;
        while (!tasks.Ownership.IsAlive(self))
            await Task.Delay(second / 2, time, stopping);
        if (MissedBeforeStart is not null)
        {
            var all = called.List(ImmutableHashSet<Service>.Empty);
            await Task.WhenAll(all.Select(service => CheckAsync(new Suspect(service), stopping)));
            await SurveyAsync(stopping);
        }

        _hasBegun = true;
        try
        {
            while (true)
            {
                await TurnAsync(stopping);
                if (_checks.Count == 0)
                    await suspects.Added.WaitAsync(stopping);
                else
                    await Task.Delay(second / 10, time, stopping);
            }
        }
        finally
        {
            await Task.WhenAll([_survey, .. _checks.Values]);
        }
    }

    private async Task TurnAsync(CancellationToken stopping)
    {
        foreach (var (service, check) in _checks.Where(static pair => pair.Value.IsCompleted).ToArray())
        {
            _checks.Remove(service);
            await check;
        }

        Service[] found;
        lock (_gate)
            found = [.. _table.Services];

        foreach (var service in found.Where(service => !_checks.ContainsKey(service)))
            _checks[service] = CheckAndPauseAsync(new Suspect(service), stopping);
        while (suspects.Take(CanCheck) is { } suspect)
            _checks[suspect.Service] = CheckAndPauseAsync(suspect, stopping);

        if (found.Length > 0 && _survey.IsCompleted)
        {
            await _survey;
            _survey = SurveyAndPauseAsync(stopping);
        }

        bool CanCheck(Suspect suspect) => !_checks.ContainsKey(suspect.Service)
            && _checks.Count - found.Length < MaxChecks * (suspect.IsReal ? 2 : 1);
    }

    private async Task CheckAndPauseAsync(Suspect suspect, CancellationToken stopping)
    {
        await CheckAsync(suspect, stopping);
        lock (_gate)
            _justChecked.Add(suspect.Service);
        await Task.Delay(second * CheckPause, time, stopping);
        lock (_gate)
            _justChecked.Remove(suspect.Service);
    }

    private async Task CheckAsync(Suspect suspect, CancellationToken stopping)
    {
        var service = suspect.Service;
        var sample = await probes.TakeAsync(service, hasFailed: suspect.Failures > 0, stopping);
        lock (_gate)
        {
            if (!_table.IsNews(service, sample))
            {
                Note(service, sample);
                return;
            }
        }

        sample = await probes.ConfirmAsync(service, sample, stopping);
        lock (_gate)
            Note(service, sample);
    }

    /// <summary>The pause ends early if the work could move and only waits for a survey.</summary>
    private async Task SurveyAndPauseAsync(CancellationToken stopping)
    {
        await Task.Yield(); // reading all tasks must not hold up the checks
        await SurveyAsync(stopping);
        for (var waited = 0; waited < SurveyPause; waited++)
        {
            await Task.Delay(second, time, stopping);
            lock (_gate)
            {
                if (_takers.Length == 0 && _table.BetterNodes.Any(node => tasks.Ownership.Find(node) is not null))
                    return;
            }
        }
    }

    private async Task SurveyAsync(CancellationToken stopping)
    {
        HashSet<Service> known;
        lock (_gate)
            known = [.. _table.Services];

        var services = called.List(known);
        lock (_gate)
        {
            _table.Forget(known.Except(services));
            Decide();
            if (!_table.CallForHandover)
                return;
        }

        services = [.. services.Except(known)];
        HashSet<NodeId> heard = [.. tasks.Ownership.Live.Select(static live => live.Session.Node)];
        var samples = await Task.WhenAll(services.Select(one => probes.TakeAsync(one, hasFailed: false, stopping)));
        lock (_gate)
        {
            foreach (var (service, sample) in services.Zip(samples))
            {
                if (_table.IsNews(service, sample))
                    suspects.Add(new Suspect(service));
                if (!sample.Reaching.Contains(self.Node))
                    continue;

                // One doubt keeps work away from a node. Only a confirmed one takes it away again.
                _table.Note(service, sample with { Missing = sample.Missing.Except(_surveyed) }, LiveNodes);
                heard.IntersectWith(sample.Reaching.Union(sample.Missing));
            }

            _surveyed.UnionWith(heard);
            Decide();
        }
    }

    private void DoubtTakers(Service service)
    {
        if (_takers.Length > 0)
            suspects.Add(new Suspect(service));
    }

    private void Note(Service service, Sample sample)
    {
        _table.Note(service, sample, LiveNodes);
        Decide();
    }

    private void Decide()
    {
        if (!_table.CallForHandover)
            _surveyed.Clear();

        var (missed, takers) = (_table.Describe(), _table.BetterNodes.Intersect(_surveyed).Order().ToArray());
        if (missed is not null && missed != _missed)
            logger.CannotReach(missed);
        _missed = missed;
        if (takers.SequenceEqual(_takers))
            return;

        if (takers.Length == 0)
            logger.TakesWorkAgain();
        else if (_takers.Length == 0)
            logger.HandsWorkOver();
        _takers = takers;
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
