using System.Globalization;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Daemon.StatusMessages;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Finds the problems of nodes. Each node reports its own. The owner of <see cref="Notifier.Shard"/> reports silent
/// members. A node whose state is stale reports on nobody else, and changes no open incident.
/// </summary>
internal sealed class NodeDetector(
    ITaskReader tasks, OwnerSession self, AlertOptions options, INodeFigures figures, TimeProvider time) : IDetector
{
    /// <summary>The detail of an incident that ended because its node was removed.</summary>
    public const string Removed = "is no longer a member";

    /// <summary>So much silence within a minute is an incident. It is longer than a restart takes.</summary>
    public static readonly TimeSpan GoneAfter = TimeSpan.FromSeconds(30);

    /// <summary>Nodes that start together get this long to hear each other.</summary>
    private static readonly TimeSpan MinWatched = TimeSpan.FromSeconds(10);

    /// <summary>Longer than it takes to change a setting on all nodes.</summary>
    private static readonly TimeSpan DifferAfter = TimeSpan.FromMinutes(5);

    private const double NearlyFull = 0.10;
    private const int FailedBackups = 2;

    // The limits for the end of an incident are different from those for its beginning. Otherwise, a value near the
    // limit would cause a message every minute.
    private const double SpaceAgain = 0.12;
    private const int OnTimeDivisor = 2;

    private readonly long _origin = time.GetTimestamp();
    private readonly long _startMs = time.GetUtcNow().ToUnixTimeMilliseconds();
    private readonly LongestWait _longestWait = new();
    private readonly OutageCatchUp _catchUp = new(tasks, options, figures, time);
    private Ownership _ownership = Ownership.Nobody;
    private Dictionary<NodeId, Silence> _silences = [];

    // Since when this node has followed the log without a break, counted from the origin. Null while it does not.
    private TimeSpan? _watchedSince;

    // The timestamp since which the settings of this node have differed from those of the others, or null.
    private long? _oddSince;

    // How late runs were at the start of this process. It is kept until it is known whether an outage explains it.
    private long _lateAtStartMs;

    /// <summary>Details are stored in English. <c>StoredErrors</c> translates them.</summary>
    public static string LateDetail(TimeSpan late) =>
        string.Create(CultureInfo.InvariantCulture, $"the oldest is {late.TotalSeconds:0} s late");

    /// <inheritdoc cref="LateDetail"/>
    public static string DiskDetail(double freeShare) =>
        string.Create(CultureInfo.InvariantCulture, $"{freeShare * 100:0.#} % are free");

    public IEnumerable<Reading> Read(IReadOnlyDictionary<(IncidentKind Kind, ulong Subject), Incident> open)
    {
        var members = figures.ReadMembers();
        if (members.FirstOrDefault(member => member.Id == self.Node) is not { } own)
            yield break;
        foreach (var reading in ReadOwn(own))
        {
            if (figures.IsUpToDate || !open.ContainsKey((reading.Kind, reading.Subject)))
                yield return reading;
        }

        // To a node that does not follow the log, all others seem silent.
        if (!figures.IsUpToDate)
        {
            _watchedSince = null;
            yield break;
        }

        // The owner of the shard reports on all members. It cannot know how often it was silent itself, so the other
        // nodes report on that one member.
        var owner = tasks.Ownership.Of(Notifier.Shard);
        foreach (var reading in ReadMembers(members))
        {
            // A member that turns out to hold lost changes needs a new alert, because the earlier one may have advised
            // to remove it.
            var isOutdated = reading.Detail == Findings.HoldsLostChanges
                && open.GetValueOrDefault((reading.Kind, reading.Subject))?.Detail != reading.Detail;

            // IsUpToDate is asked again, because it can have changed while the members were read.
            if ((owner == self || owner.Node.Value == reading.Subject) && figures.IsUpToDate)
                yield return reading with { Replaces = isOutdated };
        }

        // A removed node no longer reports its own state.
        foreach (var incident in open.Values.Where(Incidents.IsOfNode))
        {
            if (owner == self && members.All(member => member.Id.Value != incident.Subject))
                yield return new(incident.Kind, incident.Subject, Begins: false, Ends: true) { Detail = Removed };
        }
    }

    private static Reading Of(MemberHealth node, IncidentKind kind, bool begins, bool ends, string detail) =>
        new(kind, node.Id.Value, begins, ends) { Name = node.Host, Detail = ends ? "" : detail };

    /// <summary>One reading for each kind of a node's own incidents, unless the answer is unknown.</summary>
    private IEnumerable<Reading> ReadOwn(MemberHealth own)
    {
        // A stale node waits for runs that others have long sent.
        if (figures.IsUpToDate)
            yield return ReadLateness(own);

        if (figures.FreeDiskShare is { } free)
        {
            yield return Of(
                own, IncidentKind.DiskNearlyFull, begins: free < NearlyFull, ends: free >= SpaceAgain,
                DiskDetail(free));
        }

        var backups = figures.Backups ?? new() { Works = true };
        if (backups.Works || backups.Failures >= FailedBackups)
            yield return Of(own, IncidentKind.BackupFailing, !backups.Works, ends: backups.Works, backups.Error);

        var missed = figures.MissedServices;
        yield return Of(own, IncidentKind.NodeCannotReach, missed is not null, ends: missed is null, missed ?? "");

        // A node without keys is the wrong one even if most nodes are like it.
        var odd = figures.LacksKeys ? [Findings.NoKeys] : figures.FindOddSettings();
        if (odd is not null)
            yield return ReadSettings(own, odd);
    }

    private Reading ReadSettings(MemberHealth own, IReadOnlyList<string> odd)
    {
        var areSame = odd.Count == 0;
        if (areSame)
            _oddSince = null;
        else
            _oddSince ??= time.GetTimestamp();
        var hasLasted = _oddSince is { } since && time.GetElapsedTime(since) >= DifferAfter;
        return Of(own, IncidentKind.SettingsDiffer, begins: hasLasted, ends: areSame, string.Join(", ", odd));
    }

    private Reading ReadLateness(MemberHealth own)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var ownership = tasks.Ownership;
        if (!ownership.Owners.SequenceEqual(_ownership.Owners))
            _longestWait.NoteTakeover(nowMs);
        _ownership = ownership;

        var overdueMs = figures.OldestOverdueMs;
        var waitMs = _longestWait.Measure(overdueMs, nowMs);

        // Right after a start, runs that an outage has made late can be sent before they are seen as overdue.
        _lateAtStartMs = Math.Max(_lateAtStartMs, figures.TakeLateAtStartMs());
        if (figures.MayReportOutage)
            return Of(own, IncidentKind.RunsLate, begins: false, ends: false, "");

        var atStartMs = TakeUnreportedLateAtStartMs(nowMs);

        // The incident shows, and ends by, how overdue runs are. It begins by how long they have really waited, so that
        // the overdue run of a task that was just resumed sends no alert.
        var lateMs = Math.Max(overdueMs, atStartMs);
        var lateAfterMs = options.LateAfter.TotalMilliseconds;
        var hasWaited = waitMs > lateAfterMs && !_catchUp.Explains(nowMs - waitMs, nowMs);
        var begins = hasWaited || atStartMs > lateAfterMs;
        var detail = begins ? LateDetail(OutageCatchUp.OwnPartOf(lateMs, tasks, nowMs)) : "";
        return Of(own, IncidentKind.RunsLate, begins, ends: lateMs <= lateAfterMs / OnTimeDivisor, detail);
    }

    /// <summary>0 if the runs that were late at the start were due in an outage that has its own alert.</summary>
    private long TakeUnreportedLateAtStartMs(long nowMs)
    {
        var lateMs = _lateAtStartMs;
        _lateAtStartMs = 0;
        return lateMs > 0 && _startMs - lateMs > OutageCatchUp.FindEndMs(tasks, nowMs) ? lateMs : 0;
    }

    /// <summary>
    /// Every node measures the silence of all members, also while it does not report it. So the measurement does not
    /// start again when this node becomes the owner of the shard.
    /// </summary>
    private Reading[] ReadMembers(IReadOnlyList<MemberHealth> members)
    {
        var now = time.GetElapsedTime(_origin);
        _watchedSince ??= now;
        var watchedSince = _watchedSince.Value;
        _silences = members.ToDictionary(static one => one.Id, one => _silences.GetValueOrDefault(one.Id) ?? new());
        return [.. members.Select(member => ReadMember(member, watchedSince, now))];
    }

    private Reading ReadMember(MemberHealth member, TimeSpan watchedSince, TimeSpan now)
    {
        var silence = _silences[member.Id];
        if (member.IsUp)
        {
            silence.NoteHeard();

            // A node that keeps dropping out is back only after a whole minute without silence. This node cannot hear
            // its own silence, so it must have followed the log for that minute.
            var isBack = member.Id == self.Node
                ? now - watchedSince >= Silence.Window
                : !silence.IsRepeated || silence.InWindow(now) == TimeSpan.Zero;
            return Of(member, IncidentKind.MemberGone, begins: false, isBack, "");
        }

        // A loading member cannot write to the log yet. If that lasts, status reports node_not_ready.
        if (member.IsLoading)
        {
            silence.NoteHeard();
            return Of(member, IncidentKind.MemberGone, begins: false, ends: false, "");
        }

        if (member.HoldsLostChanges)
            return Of(member, IncidentKind.MemberGone, begins: true, ends: false, Findings.HoldsLostChanges);

        // The member is gone after GoneAfter of silence within the last minute. This process may have started later, so
        // an old last renewal in the log counts too, once it has watched the silence for MinWatched without a break.
        silence.NoteSilent(now - member.SilentFor, watchedSince, now);
        var isGone = silence.InWindow(now) >= GoneAfter
            || (silence.LastPiece >= MinWatched && time.GetUtcNow() - member.LastRenewal >= GoneAfter);

        // An empty detail means that the member is down. A silent member is not down if some node reaches it, or if it
        // only keeps dropping out for a short time.
        var isDown = !member.IsReached && (!silence.IsRepeated || silence.LastPiece >= GoneAfter);
        return Of(member, IncidentKind.MemberGone, isGone, ends: false, isDown ? "" : Findings.NotDown);
    }
}
