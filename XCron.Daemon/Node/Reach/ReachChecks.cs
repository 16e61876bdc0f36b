using System.Collections.Immutable;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Node.Reach;

/// <summary>The loop that decides what to probe and when. <see cref="Handover"/> gets the results.</summary>
/// <remarks>
/// An example names the words. A firewall keeps this node from the billing service, so the node <em>misses</em> it.
/// <list type="number">
/// <item>An attempt fails. Billing becomes a <em>suspect</em>, and waits for a <em>check</em>: a probe from every node.
/// </item>
/// <item>Node B reaches billing. So the service is <em>disputed</em>, and is checked again and again. B is a
/// <em>better node</em>: it reaches what this node misses, and is not known to miss anything else.</item>
/// <item>B might still miss another service. So a <em>survey</em> probes all services that tasks call.</item>
/// <item>B reaches them all, and becomes a <em>taker</em>: it may have this node's shards.</item>
/// </list>
/// A node that missed a service before its restart first checks all services and makes a survey. All pauses are counted
/// in <paramref name="second"/>, which tests shorten.
/// </remarks>
internal sealed class ReachChecks(
    ITaskReader tasks,
    OwnerSession self,
    Handover handover,
    Probes probes,
    CalledServices called,
    TimeSpan second,
    TimeProvider time)
{
    /// <summary>
    /// How many suspects are checked at the same time. For services that have responded before
    /// (<see cref="Suspect.IsReal"/>), the limit is twice as high. The checks of disputed services do not count.
    /// </summary>
    private const int MaxChecks = 32;

    // A check stays in _checks for so many seconds after its end. Until then, its service is not checked again, and it
    // still counts towards MaxChecks.
    private const int CheckPauseSeconds = 2;
    private const int SurveyPauseSeconds = 10;

    private readonly Dictionary<Service, Task> _checks = [];
    private Task _survey = Task.CompletedTask;

    public async Task RunAsync(CancellationToken stopping)
    {
        if (!handover.IsOn)
            return;

        probes.ReachedForOther += RecheckTakers;
        while (!tasks.Ownership.IsAlive(self))
            await Task.Delay(second / 2, time, stopping);
        if (handover.MissedBeforeStart is not null)
        {
            var all = called.List(ImmutableHashSet<Service>.Empty);
            await Task.WhenAll(all.Select(service => CheckAsync(new Suspect(service), stopping)));
            await SurveyAsync(stopping);
        }

        handover.NoteFirstProbes();
        try
        {
            while (true)
            {
                await RunOnceAsync(stopping);
                if (_checks.Count == 0)
                    await handover.Suspects.Added.WaitAsync(stopping);
                else
                    await Task.Delay(second / 10, time, stopping);
            }
        }
        finally
        {
            await Task.WhenAll([_survey, .. _checks.Values]);
        }
    }

    private async Task RunOnceAsync(CancellationToken stopping)
    {
        foreach (var (service, check) in _checks.Where(static pair => pair.Value.IsCompleted).ToArray())
        {
            _checks.Remove(service);
            await check;
        }

        var disputed = handover.Disputed();
        foreach (var service in disputed.Where(service => !_checks.ContainsKey(service)))
            _checks[service] = CheckAndPauseAsync(new Suspect(service), stopping);
        while (handover.Suspects.Take(CanCheck) is { } suspect)
            _checks[suspect.Service] = CheckAndPauseAsync(suspect, stopping);

        if (disputed.Count > 0 && _survey.IsCompleted)
        {
            await _survey;
            _survey = SurveyAndPauseAsync(stopping);
        }

        bool CanCheck(Suspect suspect) => !_checks.ContainsKey(suspect.Service)
            && _checks.Count - disputed.Count < MaxChecks * (suspect.IsReal ? 2 : 1);
    }

    private async Task CheckAndPauseAsync(Suspect suspect, CancellationToken stopping)
    {
        await CheckAsync(suspect, stopping);
        handover.NoteCheck(suspect.Service, isRecent: true);
        await Task.Delay(second * CheckPauseSeconds, time, stopping);
        handover.NoteCheck(suspect.Service, isRecent: false);
    }

    private async Task CheckAsync(Suspect suspect, CancellationToken stopping)
    {
        var service = suspect.Service;
        var sample = await probes.TakeAsync(service, hasFailed: suspect.Failures > 0, stopping);

        // A sample that changes what is known may move shards. So it counts only if more probes confirm it.
        if (!handover.TryNote(service, sample))
            handover.Note(service, await probes.ConfirmAsync(service, sample, stopping));
    }

    /// <summary>
    /// The pause ends early if this node has no taker yet, but a live node would become one by taking part in a survey.
    /// </summary>
    private async Task SurveyAndPauseAsync(CancellationToken stopping)
    {
        await Task.Yield(); // reading all tasks must not hold up the checks
        await SurveyAsync(stopping);
        for (var waited = 0; waited < SurveyPauseSeconds; waited++)
        {
            await Task.Delay(second, time, stopping);
            if (handover.Verdict is { Takers: [] } verdict
                && verdict.BetterNodes.Any(node => tasks.Ownership.Find(node) is not null))
                return;
        }
    }

    private async Task SurveyAsync(CancellationToken stopping)
    {
        var disputed = handover.Disputed();
        var services = called.List(disputed);
        handover.Forget(disputed.Except(services));
        if (!handover.Verdict.SeeksTakers)
            return;

        services = [.. services.Except(disputed)];
        NodeId[] asked = [.. tasks.Ownership.Live.Select(static live => live.Session.Node)];
        var samples = await Task.WhenAll(services.Select(one => probes.TakeAsync(one, hasFailed: false, stopping)));
        handover.NoteSurvey(asked, services.Zip(samples));
    }

    /// <summary>
    /// An attempt of another node has failed at a service that this node reaches. That node may be a taker of this one,
    /// and would then no longer be a better node. So the service is checked.
    /// </summary>
    private void RecheckTakers(Service service)
    {
        if (!handover.Verdict.Takers.IsEmpty)
            handover.Suspects.Add(new Suspect(service));
    }
}
