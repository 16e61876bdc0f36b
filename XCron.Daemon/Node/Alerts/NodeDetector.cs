using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Diagnostics;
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
    ITaskReader tasks, OwnerSession self, AlertOptions options, NodeFigures figures, TimeProvider time) : IDetector
{
    /// <summary>The detail of an incident that ended because its node was removed.</summary>
    public const string Removed = "is no longer a member";

    /// <summary>So much silence within a minute is an incident. It is longer than a restart takes.</summary>
    public static readonly TimeSpan GoneAfter = TimeSpan.FromSeconds(30);

    /// <summary>Nodes that start together get this long to hear each other.</summary>
    private static readonly TimeSpan LeastWatched = TimeSpan.FromSeconds(10);

    /// <summary>Longer than it takes to change a setting on all nodes.</summary>
    private static readonly TimeSpan DifferAfter = TimeSpan.FromMinutes(5);

    private const double NearlyFull = 0.10;
    private const int FailedBackups = 2;

    // The limits for the end of an incident are different from those for its beginning. Otherwise, a value near the
    // limit would cause a message every minute.
    private const double SpaceAgain = 0.12;
    private const int OnTimeShare = 2;

    private readonly long _origin = time.GetTimestamp();
    private readonly LongestWait _longestWait = new();
    private Ownership _ownership = Ownership.Nobody;
    private Dictionary<NodeId, Silence> _silences = [];

    // Since when this node has followed the log without a break, counted from the origin. Null while it does not.
    private TimeSpan? _watchedSince;
    private long? _oddSince;

    /// <summary>Details are stored in English. <c>StoredErrors</c> translates them.</summary>
    public static string LateDetail(TimeSpan late) =>
        string.Create(CultureInfo.InvariantCulture, $"the oldest is {late.TotalSeconds:0} s late");

    /// <inheritdoc cref="LateDetail"/>
    public static string DiskDetail(double freeShare) =>
        string.Create(CultureInfo.InvariantCulture, $"{freeShare * 100:0.#} % are free");

    public IEnumerable<Reading> Read(IReadOnlyDictionary<(IncidentKind Kind, ulong Subject), Incident> open)
    {
        var members = figures.Members();
        if (members.FirstOrDefault(member => member.Id == self.Node) is not { } own)
            yield break;
        foreach (var reading in ReadOwn(own))
        {
            if (figures.IsUpToDate() || !open.ContainsKey((reading.Kind, reading.Subject)))
                yield return reading;
        }

        // To a node that does not follow the log, all others seem silent.
        if (!figures.IsUpToDate())
        {
            _watchedSince = null;
            yield break;
        }

        // The owner cannot know how often it was silent itself, so the other nodes report on it.
        var owner = tasks.Ownership.Of(Notifier.Shard);
        foreach (var reading in ReadMembers(members))
        {
            // The earlier alert may have advised to remove the node.
            var isOutdated = reading.Detail == Findings.HoldsLostChanges && tasks.Version.Has(Rule.FindingsAsIncidents)
                && open.GetValueOrDefault((reading.Kind, reading.Subject))?.Detail != reading.Detail;
            if ((owner == self || owner.Node.Value == reading.Subject) && figures.IsUpToDate())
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
        if (figures.IsUpToDate())
            yield return ReadLateness(own);

        if (figures.FreeDiskShare() is { } free)
            yield return Of(own, IncidentKind.DiskNearlyFull, free < NearlyFull, free >= SpaceAgain, DiskDetail(free));
        if (!tasks.Version.Has(Rule.MoreNodeIncidents))
            yield break;

        var backups = figures.Backups() ?? new() { Works = true };
        if (backups.Works || backups.Failures >= FailedBackups)
            yield return Of(own, IncidentKind.BackupFailing, !backups.Works, backups.Works, backups.Error);

        var missed = figures.MissedServices();
        yield return Of(own, IncidentKind.NodeCannotReach, missed is not null, missed is null, missed ?? "");

        // A node without keys is the wrong one even if most nodes are like it.
        if ((figures.LacksKeys() ? [Findings.NoKeys] : figures.OddSettings()) is { } odd)
        {
            _oddSince = odd.Count == 0 ? null : _oddSince ?? time.GetTimestamp();
            var hasLasted = _oddSince is { } since && time.GetElapsedTime(since) >= DifferAfter;
            yield return Of(own, IncidentKind.SettingsDiffer, hasLasted, odd.Count == 0, string.Join(", ", odd));
        }
    }

    private Reading ReadLateness(MemberHealth own)
    {
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var ownership = tasks.Ownership;
        if (!ownership.Owners.SequenceEqual(_ownership.Owners))
            _longestWait.NoteTakeover(nowMs);
        _ownership = ownership;

        var overdueMs = figures.OldestOverdueMs();
        var atStartMs = figures.TakeLateAtStartMs();
        var waitMs = _longestWait.Look(overdueMs, nowMs);
        var late = TimeSpan.FromMilliseconds(Math.Max(overdueMs, atStartMs));
        var begins = TimeSpan.FromMilliseconds(Math.Max(waitMs, atStartMs)) > options.LateAfter;
        return Of(own, IncidentKind.RunsLate, begins, ends: late <= options.LateAfter / OnTimeShare, LateDetail(late));
    }

    /// <summary>Every node measures the silence, so that it does not start again when another gets the turn.</summary>
    private Reading[] ReadMembers(IReadOnlyList<MemberHealth> members)
    {
        var now = time.GetElapsedTime(_origin);
        var watchedSince = _watchedSince ??= now;
        _silences = members.ToDictionary(static one => one.Id, one => _silences.GetValueOrDefault(one.Id) ?? new());
        return [.. members.Select(member => ReadMember(member, watchedSince, now))];
    }

    private Reading ReadMember(MemberHealth member, TimeSpan watchedSince, TimeSpan now)
    {
        var silence = _silences[member.Id];
        if (member.IsUp)
        {
            // A node that keeps dropping out is back only after a whole minute without silence.
            silence.NoteHeard();
            var isBack = member.Id == self.Node
                ? now - watchedSince >= Silence.Window
                : !silence.IsRepeated || silence.InWindow(now) == TimeSpan.Zero;
            return Of(member, IncidentKind.MemberGone, begins: false, isBack, "");
        }

        // It cannot write to the log yet. If that lasts, node_not_ready tells.
        if (member.IsLoading)
        {
            silence.NoteHeard();
            return Of(member, IncidentKind.MemberGone, begins: false, ends: false, "");
        }

        if (member.HoldsLostChanges)
            return Of(member, IncidentKind.MemberGone, begins: true, ends: false, Findings.HoldsLostChanges);

        // The log shows the silence from before this process started.
        silence.NoteSilent(now - member.SilentFor, watchedSince, now);
        var isGone = silence.InWindow(now) >= GoneAfter
            || (silence.LastPiece >= LeastWatched && time.GetUtcNow() - member.LastRenewal >= GoneAfter);
        var isDown = !member.IsReached && (!silence.IsRepeated || silence.LastPiece >= GoneAfter);
        return Of(member, IncidentKind.MemberGone, isGone, ends: false, isDown ? "" : Findings.NotDown);
    }
}

/// <summary>The situation of this node and the others.</summary>
internal sealed record NodeFigures
{
    /// <summary>How long the oldest unsent run of this node has been due.</summary>
    public required Func<long> OldestOverdueMs { get; init; }

    /// <summary>How late an outage has made the runs that were claimed since the last call, after a start.</summary>
    public Func<long> TakeLateAtStartMs { get; init; } = static () => 0;

    /// <summary>The free share of the disk with the data, 0 to 1. Null if it is unknown.</summary>
    public required Func<double?> FreeDiskShare { get; init; }

    /// <summary>The services that this node cannot reach although others can, with the errors. Null if none.</summary>
    public Func<string?> MissedServices { get; init; } = static () => null;

    /// <summary>The names of the settings in which this node differs from the others. Null if unknown.</summary>
    public Func<IReadOnlyList<string>?> OddSettings { get; init; } = static () => null;

    /// <summary>Whether this node needs no key although another member does.</summary>
    public Func<bool> LacksKeys { get; init; } = static () => false;

    /// <summary>Null if this node writes no backups.</summary>
    public Func<BackupFigures?> Backups { get; init; } = static () => null;

    /// <summary>How many bytes the tasks may use: the lowest limit in the cluster.</summary>
    public Func<long> TaskMemoryLimit { get; init; } = static () => long.MaxValue;

    /// <summary>False while the state of this node can be stale, including which shards it owns.</summary>
    public Func<bool> IsUpToDate { get; init; } = static () => true;

    /// <summary>The problems of status that no other detector reports: those of a team, or all.</summary>
    public Func<NamePrefix?, IEnumerable<Finding>> Problems { get; init; } = static _ => [];

    /// <summary>True while data is lost, and in a new cluster until it has looked for backups.</summary>
    public Func<bool> MayHaveLostData { get; init; } = static () => false;

    /// <summary>Empty before this node runs.</summary>
    public required Func<IReadOnlyList<MemberHealth>> Members { get; init; }
}

/// <summary>A member as this node sees it.</summary>
/// <param name="Id">The node.</param>
/// <param name="Host">Its address.</param>
/// <param name="IsUp">Whether it was heard in the log recently.</param>
/// <param name="LastRenewal">When it last renewed its session, if this process has read that in the log.</param>
internal sealed record MemberHealth(NodeId Id, string Host, bool IsUp, DateTimeOffset? LastRenewal = null)
{
    /// <summary>How long ago this process applied its last renewal. Zero if it has applied none.</summary>
    public TimeSpan SilentFor { get; init; }

    /// <summary>Whether some node can call it. Then it is not down, even if it is silent.</summary>
    public bool IsReached { get; init; }

    /// <summary>Whether it says that it is getting the state from the leader.</summary>
    public bool IsLoading { get; init; }

    /// <summary>Whether it says that it may have the only copy of some changes.</summary>
    public bool HoldsLostChanges { get; init; }
}
