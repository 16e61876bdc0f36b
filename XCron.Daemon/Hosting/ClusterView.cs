using XCron.Daemon.Contract;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.Node.History;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.Node.Reach;
using XCron.Daemon.Platform;
using XCron.Daemon.State.Tables;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Hosting;

/// <summary>
/// Describes the cluster for the API and the alerts, from this node's log and from the status that the other nodes
/// report. It also makes the status that this node reports to them.
/// </summary>
/// <param name="time">The time of the cluster.</param>
internal sealed class ClusterView(
    ILocalNode raft,
    ITaskReader tasks,
    Liveness liveness,
    Readiness readiness,
    PeerPoll poll,
    SharedSettings settings,
    XCronOptions options,
    SchedulerEnvironment around,
    TimeProvider time)
    : IClusterView, IClusterHealth
{
    /// <summary>
    /// How long to wait for answers. For nodes that do not answer, only the data from the log is returned.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(500);

    private readonly long _startedMs = time.GetUtcNow().ToUnixTimeMilliseconds();
    private readonly string _httpAddress = PartOptions.HttpAddress(options);
    private readonly SilenceMonitor _silences = new(raft.Self, time);

    // Written by a reload, and read by requests.
    private volatile XCronOptions _options = options;

    public required TaskMemory Memory { get; init; }

    /// <summary>Knows whether the writes of this node fail.</summary>
    public required WriteMonitor Writes { get; init; }

    /// <summary>Null if this node has no history.</summary>
    public required NodeHistory? History { get; init; }

    /// <summary>Null if this node writes no backups.</summary>
    public required NodeBackups? Backups { get; init; }

    public required FiringPipeline Firing { get; init; }

    public required AddressTrust Trust { get; init; }

    public required Handover Handover { get; init; }

    public required LatenessMonitor Lateness { get; init; }

    public bool IsAlone => raft.IsAlone;

    /// <summary>How long the oldest unsent run has been due. 0 if only tasks with "alert": false are late.</summary>
    public long OldestOverdueMs => Lateness.Verdict.AreAllMuted ? 0 : Firing.OldestOverdueMs;

    public bool IsUpToDate => readiness.IsUpToDate;

    public bool MayHaveLostData => Backups is { Loss.IsUndecided: true } || Read().Lost.Any();

    public Guid? ClusterId => raft.Status?.Membership.ClusterId;

    /// <summary>An election ends before the lease of this node does, so it does not count.</summary>
    public string? CutOff => raft.Exclusion == Exclusion.Removed ? "removed"
        : !IsUpToDate && raft.Status?.Leader == NodeId.None ? "no_majority"
        : null;

    /// <summary>The machine's clock, also while the cluster overrules it. People must see how wrong it is.</summary>
    private TimeProvider Clock => around.Clock;

    /// <summary>
    /// Whether this node is getting the state from the leader: it installs a snapshot, or it joins and has not yet read
    /// the entry that makes it a member.
    /// </summary>
    private bool IsLoading => raft.Status is { } status && status.Leader != NodeId.None
        && (status.InstallingSnapshot > LogIndex.Zero || status.Membership.Find(status.Self) is null);

    public string? HostOf(NodeId id) => raft.Status?.Membership.Find(id)?.Address;

    public void Reload(XCronOptions newer) => _options = newer;

    public bool IsMember(NodeId node) => HostOf(node) is not null;

    /// <summary>Judges the members' silence and this node's lateness. Call this about once a second.</summary>
    public void Measure(OutageMonitor outages)
    {
        // IsUpToDate is asked last, because it can change while the members are read.
        _silences.RunOnce([.. (raft.Status?.Membership.Members ?? []).Select(HealthOf)], IsUpToDate);
        if (IsUpToDate)
            Lateness.RunOnce(Firing.OldestOverdueMs, Firing.TakeLateAtStartMs(), outages.MayReport);
        else
            Lateness.NoteStale();
    }

    /// <summary>The first and the latest failure of a period in which writes fail on a majority, or null.</summary>
    public (long FirstMs, long LastMs)? FindWritesFailingOnMost()
    {
        var voters = raft.Status?.Membership.Voters ?? [];

        // Sort the voters by how long their writes have failed, and take the middle one. With 90 s, 70 s and no
        // failure, a majority has failed for 70 s.
        var period = voters
            .Select(id => id == raft.Self ? Writes.Read() : poll.RecentAnswerOf(id)?.Reply.Condition?.FailingWrites)
            .OrderByDescending(static one => one?.LastMs - one?.FirstMs).ElementAtOrDefault(voters.Length / 2);
        return period is null ? null : (period.FirstMs, period.LastMs);
    }

    /// <summary>Returns this node's status for another node.</summary>
    public StatusReply ReadOwnStatus(StatusRequest request) => new()
    {
        Version = DaemonVersion.Number,
        HttpAddress = _httpAddress,
        StartedMs = _startedMs,
        NowMs = Clock.GetUtcNow().ToUnixTimeMilliseconds(),
        CommitIndex = raft.Status?.Commit.Value ?? 0,
        AppliedIndex = raft.Status?.Applied.Value ?? 0,
        Machine = MachineReports.Of(around.Machine()),
        OtherSettings = { settings.DifferentFrom(new(request.SharedSecret, request.Settings)) },
        Condition = ReadOwnCondition(),
    };

    public ClusterStats Read() => raft.Status is { } status ? ClusterStatsOf(status, poll.Answers) : Unknown();

    public async Task<ClusterStats> AskAsync(CancellationToken cancellationToken)
    {
        if (raft.Status is not { } status)
            return Unknown();

        var results = await Task.WhenAll(status.Membership.Members.Where(member => member.Id != status.Self)
            .Select(member => poll.AskAsync(member, Patience, cancellationToken)));
        return ClusterStatsOf(status, results.Select(static result => result.Answer).OfType<PeerAnswer>());
    }

    private static BackupCondition ConditionOf(NodeBackups backups)
    {
        var own = backups.Loop.Figures;
        LostCluster[] lost = [.. backups.Loss.Lost.Select(MessageOf)];
        var condition = new BackupCondition
        {
            NewestMs = own.Newest?.ToUnixTimeMilliseconds() ?? 0,
            Error = own.Error,
            Lost = lost.LastOrDefault(),
            LostEarlier = { lost.SkipLast(1) },
        };
        if (own.Works || own.Failures > 0)
            condition.Failures = own.Failures;
        return condition;
    }

    private static LostCluster MessageOf(LostBackup lost) =>
        new() { Cluster = lost.Cluster, Location = lost.Location, TimeMs = lost.Time.UnixMs, OldestMs = lost.OldestMs };

    private static ulong IdOf(SeatClaim claim) => claim.Member.Id.Value;

    /// <summary>
    /// Whether the member keeps renewing its session. Hearing a renewal is not enough, because a node that catches up
    /// applies old ones. So the session must also still be open.
    /// </summary>
    private bool Renews(NodeId id) => !liveness.IsSilent(id) && tasks.Ownership.Find(id) is not null;

    private MemberHealth HealthOf(Member member)
    {
        if (member.Id == raft.Self)
            return new(member.Id, IsUp: true);

        if (poll.Answers.Any(answer => answer.Id == member.Id && answer.Reply.Condition is { HoldsLostChanges: true }))
            return new(member.Id, IsUp: false) { IsReached = true, HoldsLostChanges = true };

        if (poll.Answers.Any(answer => answer.Id == member.Id && answer.Reply.Condition is { IsLoading: true }))
            return new(member.Id, IsUp: false) { IsReached = true, IsLoading = true };

        var isReached = IsReached(member.Id, poll.Answers);
        if (liveness.Find(member.Id) is not { Session.LastRenewal: var renewal } heard)
            return new(member.Id, IsUp: false) { IsReached = isReached };

        // A member whose network was cut asks the others to wait longer for its next renewal. If it is cut off again,
        // it would seem alive for all that time. So owner_timeout is the limit if nobody reaches it.
        var silentFor = Clock.GetElapsedTime(heard.Timestamp);
        var isUp = Renews(member.Id) && (isReached || silentFor.TotalMilliseconds <= renewal.OwnerTimeoutMs);
        return new(member.Id, isUp, DateTimeOffset.FromUnixTimeMilliseconds(renewal.NowMs))
        {
            IsReached = isReached, SilentFor = silentFor,
        };
    }

    /// <summary>Whether it has answered this node, or another node that has answered.</summary>
    private static bool IsReached(NodeId id, IEnumerable<PeerAnswer> answers) =>
        answers.Any(answer => answer.Id == id || ReportsWorkingLink(answer, id));

    /// <summary>
    /// How far this machine's clock is from the time of the cluster. The two are the same unless the other nodes
    /// overrule this clock, so up to a second counts as no difference.
    /// </summary>
    private TimeSpan OwnOffset
    {
        get
        {
            var offset = Clock.GetUtcNow() - time.GetUtcNow();
            return offset.Duration() > TimeSpan.FromSeconds(1) ? offset : TimeSpan.Zero;
        }
    }

    private NodeCondition ReadOwnCondition()
    {
        var certificates = around.Certificates().ToArray();
        var oddSettings = raft.IsAlone ? [] : poll.FindOddSettings();
        var lateness = Lateness.Verdict;
        return new NodeCondition
        {
            NotReady = readiness.Trouble() ?? "",
            FollowsLog = readiness.FollowsLog,
            SecondCluster = raft.WhySecondCluster ?? "",
            NamesNoPeers = !_options.IsMeantForMany,
            IsPeerPortOpen = _options is { IsPeerPortLocked: true, TrustedNetworks.Count: > 0 } && !raft.IsAlone,
            RefusedAddresses = { Trust.Refused.Select(static address => $"{address}").Order(StringComparer.Ordinal) },
            Links = { poll.Links },
            OddSettings = { oddSettings ?? [] },
            AreSettingsUnknown = oddSettings is null,
            IsDiskFull = raft.IsDiskFull,
            FailingWrites = Writes.Read(),
            HistoryTrouble = History?.FindTrouble() is { } found
                ? new() { Kind = found.Kind, Detail = found.Detail ?? "", UntilMs = found.Until?.UnixMs ?? 0 }
                : null,
            IsLoading = IsLoading,
            HoldsLostChanges = raft.Exclusion == Exclusion.Diverged,

            // These are no claims of runs. For each member: the IP address of another process that claims to be it.
            Claims = { raft.Claims.DistinctBy(static one => one.Member.Id).ToDictionary(IdOf, static one => one.From) },
            Certificates = { certificates.ToDictionary(static one => one.Setting, static one => one.EndMs) },
            CertificateStarts = { certificates.ToDictionary(static one => one.Setting, static one => one.StartMs) },
            OldestOverdueMs = OldestOverdueMs,
            LateMs = lateness.AreAllMuted ? 0 : lateness.LateMs,
            QuietLateMs = lateness.AreAllMuted ? lateness.LateMs : 0,
            FullHost = lateness.FullHost ?? "",
            MayBeLate = lateness.IsUnknown,
            MissedServices = Handover.MissedServices ?? "",
            Backups = Backups is null ? null : ConditionOf(Backups),
        };
    }

    private ClusterStats Unknown() => new()
    {
        Self = raft.Self,
        Leader = NodeId.None,
        Term = 0,
        Version = tasks.Version,
        Members = [],
        NotStarted = readiness.ReasonNotReady() is { } why ? (_options.Self, why) : null,
        LeftOut = LeftOut(),
    };

    /// <summary>This node and the reason, if it takes no part in the cluster. Otherwise null.</summary>
    private (string Host, string Why)? LeftOut()
    {
        var isJoining = IsLoading && raft.Status?.Membership.Find(raft.Self) is null;
        var takesNoPart = isJoining || raft.Exclusion != Exclusion.None;
        return takesNoPart && raft.WhyNotReady is { } why ? (_options.Self, why) : null;
    }

    private ClusterStats ClusterStatsOf(RaftStatus status, IEnumerable<PeerAnswer> others)
    {
        var own = new PeerAnswer(status.Self, ReadOwnStatus(new()), OwnOffset, TimeSpan.Zero)
        {
            IsApiGuarded = settings.Current.IsApiGuarded,
        };
        var answers = others.Append(own).ToDictionary(static answer => answer.Id);
        MemberStats[] members = [.. status.Membership.Members.Select(member => FiguresOf(status, member, answers))];

        // A link is broken if calls fail although the called node is up.
        var broken =
            from caller in members
            from called in members
            where called.Shown.Up && !HasJustStarted(answers.GetValueOrDefault(called.Id))
            let error = LinkErrorOf(answers.GetValueOrDefault(caller.Id), called.Id)
            where error is { Length: > 0 }
            select new BrokenLink { From = caller.Host, To = called.Host, Error = error };
        return new ClusterStats
        {
            ClusterId = status.Membership.ClusterId,
            Self = status.Self,
            Leader = status.Leader,
            Term = status.Term.Value,
            Version = tasks.Version,
            Members = members,
            LeftOut = LeftOut(),
            IsUpToDate = readiness.IsUpToDate,
            BrokenLinks = [.. broken],
            IsMemoryFull = Memory.IsFull,
            FollowsAnother = tasks.Start.FollowsAnother,
            CanLose = FailureTolerance.Of(
                members.Count(static member => member.Shown.Voter),
                [.. members.Where(static one => one.Shown.Voter && one.FollowsLog).Select(static one => one.Id)],
                isBroken: (caller, called) =>
                    caller != called && !ReportsWorkingLink(LatestOf(caller, answers), called)),
        };
    }

    /// <summary>
    /// Whether the node has started so recently that the others may still report the failed calls from when it was
    /// down. False if it has not answered.
    /// </summary>
    private bool HasJustStarted(PeerAnswer? answer) =>
        answer?.Reply is { } reply && Math.Abs(reply.NowMs - reply.StartedMs) <= poll.Delay.TotalMilliseconds;

    /// <summary>The member's answer among these, or else a recent one, so that one lost call changes nothing.</summary>
    private PeerAnswer? LatestOf(NodeId id, Dictionary<NodeId, PeerAnswer> answers) =>
        answers.GetValueOrDefault(id) ?? poll.RecentAnswerOf(id);

    private static bool ReportsWorkingLink(PeerAnswer? caller, NodeId called) => LinkErrorOf(caller, called) is "";

    /// <summary>Why the calls of one node to another fail. Empty if they work, and null if that is unknown.</summary>
    private static string? LinkErrorOf(PeerAnswer? caller, NodeId called) =>
        caller?.Reply.Condition?.Links.GetValueOrDefault(called.Value);

    private MemberStats FiguresOf(RaftStatus status, Member member, Dictionary<NodeId, PeerAnswer> answers)
    {
        var condition = answers.GetValueOrDefault(member.Id)?.Reply.Condition;
        return new MemberStats(member.Id, ResponseOf(status, member, answers), condition)
        {
            Presence = _silences.Of(member.Id),
            FollowsLog = condition?.FollowsLog ?? Renews(member.Id),
            IsApiGuarded = LatestOf(member.Id, answers)?.IsApiGuarded,
            WritesFailSinceMs = LatestOf(member.Id, answers)?.Reply.Condition?.FailingWrites?.FirstMs,

            // The IP address of another process that claims to be this member, if any node has met one.
            ClaimedFrom = answers.Values.Select(any => any.Reply.Condition?.Claims.GetValueOrDefault(member.Id.Value))
                .OfType<string>().Min(StringComparer.Ordinal),

            // The lost clusters whose backups the member has found, except those that were restored or accepted
            // since it has answered.
            Lost =
            [
                .. from lost in condition?.Backups is { Lost: { } newest } found ? found.LostEarlier.Append(newest) : []
                   where !tasks.Start.HasSettled(lost.Cluster, lost.OldestMs)
                   select new LostBackup(lost.Cluster, lost.Location, new Moment(lost.TimeMs)),
            ],
        };
    }

    private MemberResponse ResponseOf(RaftStatus status, Member member, Dictionary<NodeId, PeerAnswer> answers)
    {
        var answer = answers.GetValueOrDefault(member.Id);
        var condition = answer?.Reply.Condition;
        var isUp = !liveness.IsSilent(member.Id) || IsReached(member.Id, answers.Values);
        var sinceMs = isUp ? answer?.Reply.StartedMs : liveness.Find(member.Id)?.Session.LastRenewal.NowMs;
        return new MemberResponse
        {
            Host = member.Address,
            HttpHost = answer?.Reply.HttpAddress,
            Id = member.Id.ToString(),
            Role = RoleOf(status, member),
            Voter = member.Suffrage == Suffrage.Voter,
            Term = isUp ? status.Term.Value : null,
            CommitIndex = answer?.Reply.CommitIndex,
            AppliedIndex = answer?.Reply.AppliedIndex,
            Lag = answer is null ? null : Math.Max(0, status.Commit.Value - answer.Reply.AppliedIndex),
            Shards = tasks.Ownership.Owners.Count(owner => owner.Node == member.Id),
            Up = isUp,
            Since = Moment.OrNull(sinceMs ?? 0),
            Version = answer?.Reply.Version,
            ClockOffset = SecondsOf(answer?.ClockOffset),
            ClockOffsetError = SecondsOf(answer?.ClockOffsetError),
            Machine = answer is null ? null : MachineReports.ResponseOf(answer.Reply.Machine),
            Drained = tasks.Ownership.Drained.Contains(member.Id),
            NotReady = WhyNotReady(member.Id, condition, isUp),
            Stranger = answer is null ? poll.StrangerAt(member.Id) : null,
            SecondCluster = ResponseValue.OrNull(condition?.SecondCluster ?? ""),
            SettingsDiffer = condition is { OddSettings.Count: > 0 } ? condition.OddSettings : null,
            Backups = condition?.Backups is { } own
                ? new MemberBackups { Newest = Moment.OrNull(own.NewestMs), Error = ResponseValue.OrNull(own.Error) }
                : null,
        };
    }

    /// <param name="condition">What the member has reported. Null if it has not answered.</param>
    private string? WhyNotReady(NodeId member, NodeCondition? condition, bool isUp)
    {
        if (condition is not null)
            return ResponseValue.OrNull(condition.NotReady);
        return isUp && readiness.IsUpToDate && !Renews(member) ? "it writes nothing to the log" : null;
    }

    private static string RoleOf(RaftStatus raft, Member member)
    {
        if (member.Suffrage == Suffrage.Learner)
            return "learner";
        if (member.Id == raft.Leader)
            return "leader";
        var isCampaigning = member.Id == raft.Self && raft.Role is RaftRole.Candidate or RaftRole.PreCandidate;
        return isCampaigning ? "candidate" : "follower";
    }

    private static decimal? SecondsOf(TimeSpan? value) =>
        value is { } span ? decimal.Round((decimal)span.Ticks / TimeSpan.TicksPerSecond, 4) : null;
}
