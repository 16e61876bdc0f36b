using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Messages;
using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Opens an incident for each problem of status that has no watch of its own, and ends it again. If the title of a
/// problem changes, as when a certificate expires, a new incident replaces the old one. The owner of
/// <see cref="Notifier.Shard"/> does this. A new owner only begins the waiting time again.
/// </summary>
internal sealed class ProblemWatch(
    ITaskReader tasks, IReplica replica, OwnerSession self, Func<IEnumerable<Finding>> problems, TimeProvider time)
{
    /// <summary>A problem must last this long for an alert, and be gone this long for the news of its end.</summary>
    private static readonly TimeSpan After = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan OutageIsShownFor = TimeSpan.FromDays(1);

    private static readonly TimeSpan LookInterval = TimeSpan.FromSeconds(2);

    // Since when the incident of each subject has needed this step.
    private Dictionary<(ulong Subject, Step Step), long> _differsSince = [];
    private long? _looked;

    private enum Step
    {
        Begin,
        Replace,
        End,
    }

    /// <summary>Call this about once a second. A report that fails is repeated by a later call.</summary>
    public async Task TurnAsync()
    {
        if (!tasks.Version.Has(Rule.FindingsAsIncidents) || tasks.Ownership.Of(Notifier.Shard) != self)
        {
            _differsSince.Clear();
            return;
        }

        if (_looked is { } last && time.GetElapsedTime(last) < LookInterval)
            return;
        var (now, nowMs) = (time.GetTimestamp(), time.GetUtcNow().ToUnixTimeMilliseconds());
        _looked = now;
        var found = problems().DistinctBy(StoredFindings.SubjectOf).ToDictionary(StoredFindings.SubjectOf);
        var open = tasks.OpenIncidents.Where(static incident => incident.Kind == IncidentKind.Finding)
            .ToDictionary(static incident => incident.Subject, StoredFindings.ToFinding);
        var ended = open.Where(one => one.Value.Kind == FindingKinds.Outage
            ? Math.Abs(nowMs - one.Value.Until!.Value.UnixMs) > OutageIsShownFor.TotalMilliseconds
            : !found.ContainsKey(one.Key));
        var outdated = open.Where(one => found.TryGetValue(one.Key, out var it) && TitleOf(it) != TitleOf(one.Value));
        _differsSince = found.Keys.Except(open.Keys).Select(static subject => (subject, Step.Begin))
            .Concat(outdated.Select(static one => (one.Key, Step.Replace)))
            .Concat(ended.Select(static one => (one.Key, Step.End)))
            .ToDictionary(static key => key, key => _differsSince.GetValueOrDefault(key, now));
        foreach (var ((subject, step), _) in _differsSince.Where(one => time.GetElapsedTime(one.Value) >= After))
        {
            if (step != Step.Begin)
                await replica.ProposeAsync(Report(open[subject], isOver: true, nowMs, isQuiet: step == Step.Replace));
            if (step != Step.End)
                await replica.ProposeAsync(Report(found[subject], isOver: false, nowMs));
        }
    }

    public static byte[] Report(Finding found, bool isOver, long nowMs, bool isQuiet = false) =>
        TaskCommands.EncodeIncident(new()
        {
            Kind = IncidentKind.Finding,
            NodeId = StoredFindings.SubjectOf(found),
            Over = isOver,
            IsQuiet = isOver && (isQuiet || found.Kind == FindingKinds.Outage),
            NowMs = nowMs,
            Detail = StoredFindings.DetailOf(found),
        });

    private static Phrase TitleOf(Finding found) => FindingMessages.Of(found, Zone.Utc).Title;
}
