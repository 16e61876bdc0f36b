using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Makes an incident of each problem that status finds by itself. So a new problem needs only its finding and its
/// message. The other detectors serve problems with an <see cref="IncidentKind"/> of their own, which status learns
/// from their incidents.
/// </summary>
/// <remarks>
/// The owner of <see cref="Notifier.Shard"/> watches all problems. An alert address with a prefix, such as "pay/", has
/// separate incidents for the problems of that team. They are its <em>share</em>, and their name is the hash of the
/// address. The node that sends to the address watches these problems.
/// </remarks>
/// <param name="problems">
/// Returns the problems of a team, or all problems for null. A problem that another one causes neither begins nor ends
/// an incident.
/// </param>
internal sealed class FindingDetector(
    ITaskReader tasks, OwnerSession self, AlertOptions options, Func<NamePrefix?, IEnumerable<Finding>> problems,
    TimeProvider time) : IDetector
{
    /// <summary>A problem must last this long for an alert, and be gone this long for the news of its end.</summary>
    private static readonly TimeSpan MustLast = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How long a problem of undone runs must be gone before its incident ends. This bridges a takeover, which hides
    /// such runs briefly. Their alert does not wait at all, because runs become a problem only after some time anyway.
    /// </summary>
    private static readonly TimeSpan RunsMustBeGone = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan OutageIsShownFor = TimeSpan.FromDays(1);

    private readonly ReusedResults<Audience, Finding[]> _problems = new(to => [.. problems(to.Team)], time);
    private readonly FindingSubjects _subjects = new();

    // By the number of each open incident: its lowest count since its last alert. A takeover starts the count anew.
    private Dictionary<long, long> _lowestCounts = [];

    public required SilentMembers SilentMembers { get; init; }

    public IEnumerable<Reading> Read(IReadOnlyDictionary<(IncidentKind Kind, ulong Subject), Incident> open)
    {
        Incident[] incidents = [.. open.Values.Where(static incident => incident.Kind == IncidentKind.Finding)];

        // The name of such an incident is its share. It is empty for the incidents that are for everybody.
        var byShare = incidents.ToLookup(static incident => incident.Name);
        _subjects.KeepOnly(incidents);
        _lowestCounts = incidents.ToDictionary(
            static one => one.Opened, one => _lowestCounts.GetValueOrDefault(one.Opened, long.MaxValue));

        List<Reading> readings = [];
        if (tasks.Ownership.Of(Notifier.Shard) == self)
            readings.AddRange([.. ReadFor(new(null, ""), byShare[""]), .. EndSharesWithoutAddress(incidents)]);
        foreach (var to in options.To)
        {
            var share = StoredFindings.ShareOf(to.Hash);
            if (to.Tasks is not null && Notifier.SenderOf(to.Hash, tasks) == self)
                readings.AddRange(ReadFor(new(to.Tasks, share), byShare[share]));
        }

        return readings;
    }

    public static Reading ReadingOf(Finding found, string share = "") =>
        new(IncidentKind.Finding, StoredFindings.SubjectOf(found, share), DeservesAlert(found), Ends: false)
        {
            Name = share,
            Detail = StoredFindings.DetailOf(found),
            MustLast = found.IsOfUndoneRuns() ? TimeSpan.Zero : MustLast,
        };

    private static bool DeservesAlert(Finding found) => found is { CausedBy: null, OnlyKeepsAlertOpen: false };

    /// <summary>
    /// Whether the problem has changed so that it needs a new alert, as when a certificate that was about to expire has
    /// expired. The titles of other kinds cannot be compared, because they have numbers that keep changing.
    /// </summary>
    private static bool HasTurnedInto(Finding former, Finding found) => found.Kind switch
    {
        FindingKinds.QueueBacklog => found.RunningOut && !former.RunningOut,
        FindingKinds.CertificateExpiring or FindingKinds.WritesRefused or FindingKinds.WritesFailing =>
            !TitleOf(former).Equals(TitleOf(found)),
        _ => false,
    };

    private static Wording TitleOf(Finding found) => FindingMessages.Of(found, Zone.Utc).Title;

    private static Reading EndOf(Incident incident) =>
        new(incident.Kind, incident.Subject, Begins: false, Ends: true) { Detail = incident.Detail };

    private IEnumerable<Reading> ReadFor(Audience audience, IEnumerable<Incident> open)
    {
        var unmatched = open.ToDictionary(static incident => incident.Subject);
        var openFindings = unmatched.Values.OrderBy(static one => one.Opened)
            .Select(static one => (one, one.ToFinding())).ToList();
        var current = _problems.Find(audience);

        // Each current problem begins an incident or keeps its open one. If it is news again, it replaces that one.
        // The subject comes from _subjects, so that a problem keeps its incident when its name changes, as from
        // order/abc/cancel to order/*/cancel.
        foreach (var same in current.GroupBy(found => _subjects.Of(found, current, openFindings, audience.Share)))
        {
            var found = same.FirstOrDefault(DeservesAlert) ?? same.First();
            var reading = ReadingOf(found, audience.Share) with { Subject = same.Key };
            var isOpen = unmatched.Remove(reading.Subject, out var incident);
            var isNews = isOpen && IsNews(incident!, found, same.Sum(static one => one.ActiveCount ?? one.Count));
            yield return reading with { Replaces = isNews && reading.Begins };
        }

        // The problems of the remaining incidents are gone. The end sends no message if the problem has only expired,
        // or is now part of a merged one. An outage is no current problem at all, because it is reported after its end.
        // Its incident stays for a day, and then ends without a message too.
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        foreach (var incident in unmatched.Values)
        {
            var gone = incident.ToFinding();
            if (SilentMembers.MayHide(gone))
                continue;
            if (gone.EndsAfterADay() || Array.Exists(current, found => FindingSubjects.Includes(found, gone)))
                yield return EndOf(incident) with { MustLast = RunsMustBeGone, IsQuiet = true };
            else if (gone.Kind != FindingKinds.Outage)
                yield return EndOf(incident) with { MustLast = gone.IsOfUndoneRuns() ? RunsMustBeGone : MustLast };
            else if (Math.Abs(nowMs - gone.Until!.Value.UnixMs) > OutageIsShownFor.TotalMilliseconds)
                yield return EndOf(incident) with { MustLast = MustLast, IsQuiet = true };
        }
    }

    /// <summary>
    /// Whether the problem of an open incident needs another alert. For example, an outage makes 500 runs retry. All
    /// but one recover, and that one keeps the incident open for days. A second outage with 500 runs must alert again,
    /// so the count is compared with the lowest since the last alert, not with the reported one. An incident that only
    /// paused runs have kept open alerts again at any count.
    /// </summary>
    /// <param name="activeCount">See <see cref="Finding.ActiveCount"/>.</param>
    private bool IsNews(Incident incident, Finding found, long activeCount)
    {
        var reported = incident.ToFinding();
        var lowest = Math.Min(_lowestCounts[incident.Opened], Math.Min(reported.Count, activeCount));
        _lowestCounts[incident.Opened] = lowest;
        var wasSuspended = found.ActiveCount is not null && lowest == 0;

        // Each of these runs is the work of a whole day.
        var hasFurtherDay = found.Kind == FindingKinds.RunsUnresolved && found.Count > lowest;
        return wasSuspended || hasFurtherDay || Findings.IsMuchWorse(found.Count, lowest)
            || HasTurnedInto(reported, found);
    }

    private IEnumerable<Reading> EndSharesWithoutAddress(Incident[] incidents)
    {
        var listed = tasks.Alerts.Routes.Select(static route => StoredFindings.ShareOf(route.Address));
        return from incident in incidents
               where incident.IsShare() && !listed.Contains(incident.Name)
               select EndOf(incident) with { IsQuiet = true };
    }

    /// <param name="Team">Null for all tasks and the nodes.</param>
    /// <param name="Share">The name of its incidents, or empty.</param>
    private sealed record Audience(NamePrefix? Team, string Share);
}
