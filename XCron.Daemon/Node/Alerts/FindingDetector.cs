using XCron.Daemon.Basics.Contract;
using XCron.Daemon.Basics.Messages;
using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Makes an incident of each problem that status finds by itself. So a new problem needs only its finding and its
/// message. The other detectors serve kinds that have numbers of their own in the log, and status shows their
/// incidents. The owner of <see cref="Notifier.Shard"/> does this.
/// </summary>
internal sealed class FindingDetector(
    ITaskReader tasks, OwnerSession self, Func<IEnumerable<Finding>> problems, TimeProvider time) : IDetector
{
    /// <summary>A problem must last this long for an alert, and be gone this long for the news of its end.</summary>
    private static readonly TimeSpan MustLast = TimeSpan.FromMinutes(1);

    /// <summary>Retrying runs have been so for late_after already. A takeover hides them only briefly.</summary>
    private static readonly TimeSpan RetriesMustBeGone = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan OutageIsShownFor = TimeSpan.FromDays(1);

    public IEnumerable<Reading> Read(IReadOnlyDictionary<(IncidentKind Kind, ulong Subject), Incident> open)
    {
        if (!tasks.Version.Has(Rule.FindingsAsIncidents) || tasks.Ownership.Of(Notifier.Shard) != self)
            yield break;

        var reported = open.Values.Where(static incident => incident.Kind == IncidentKind.Finding)
            .ToDictionary(static incident => incident.Subject, StoredFindings.ToFinding);
        foreach (var found in problems().DistinctBy(StoredFindings.SubjectOf).ToList())
        {
            // The title changes when a certificate expires, for example.
            var isOpen = reported.Remove(StoredFindings.SubjectOf(found), out var former);
            yield return ReadingOf(found) with { Replaces = isOpen && TitleOf(former!) != TitleOf(found) };
        }

        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        foreach (var gone in reported.Values)
        {
            var isOutage = gone.Kind == FindingKinds.Outage;
            if (gone.Kind == FindingKinds.RunsRetrying)
                yield return ReadingOf(gone) with { Begins = false, Ends = true, MustLast = RetriesMustBeGone };
            else if (!isOutage || Math.Abs(nowMs - gone.Until!.Value.UnixMs) > OutageIsShownFor.TotalMilliseconds)
                yield return ReadingOf(gone) with { Begins = false, Ends = true, IsQuiet = isOutage };
        }
    }

    public static Reading ReadingOf(Finding found) =>
        new(IncidentKind.Finding, StoredFindings.SubjectOf(found), Begins: true, Ends: false)
        {
            Detail = StoredFindings.DetailOf(found),
            MustLast = found.Kind == FindingKinds.RunsRetrying ? TimeSpan.Zero : MustLast,
        };

    private static Phrase TitleOf(Finding found) => FindingMessages.Of(found, Zone.Utc).Title;
}
