using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Connects the parts that find a node's cluster and keep its members right. It has no file, socket or thread of its
/// own, so a simulation runs this very class. Thread-safe, but only one caller may start it.
/// </summary>
internal sealed class MembershipHost
{
    /// <summary>A node that is more entries behind than this is not ready.</summary>
    private const long MaxBehind = 1000;

    private const string Starting = "starting";

    /// <summary>The members of a cluster call a missing one at least once a second.</summary>
    private static readonly TimeSpan ListeningTime = TimeSpan.FromSeconds(2);

    private static readonly Unfitness Listening = new(
        RejectReason.Undecided,
        "this node has just formed a cluster alone, and listens whether another cluster has a member at its address");

    private readonly MemberOptions _options;
    private readonly IMemberDialer _dialer;
    private readonly IAdmissionMarker _mark;
    private readonly ForeignCalls _foreign;
    private readonly CallerSearch _callers;
    private readonly SeatProof _proof;
    private readonly TimeProvider _time;
    private readonly Random _random;
    private readonly ClusterTrace _trace;

    // Written by the start, read by requests. All but the stage are null until the node runs.
    private volatile string _stage = Starting;
    private volatile MemberChanges? _changes;
    private volatile MemberSearch? _search;
    private volatile Admission? _admission;
    private volatile SeatMonitor? _watch;
    private volatile bool _isListening;

    public MembershipHost(
        PeerIdentity identity, MemberOptions options, IMemberDialer dialer, Seat seat, IAdmissionMarker mark,
        TimeProvider time, Random random, ClusterTrace trace)
    {
        (Identity, _options, _dialer, Seat, _mark) = (identity, options, dialer, seat, mark);
        (_time, _random, _trace) = (time, random, trace);
        _foreign = new ForeignCalls(options, time, trace);
        (_proof, Claims) = (new SeatProof(identity.Address), new SeatClaims(time, trace));
        identity.Lone = Lone =
            new StandaloneNode(identity.Rules, identity, mark, _foreign, dialer, options, time, trace);
        identity.Fitness = Fitness = new(FindUnfitness, ServesWhile) { DirectoryName = options.Terms.Directory };
        _callers = new CallerSearch(identity, dialer, options, time, trace);
    }

    public PeerIdentity Identity { get; }

    public StandaloneNode Lone { get; }

    public Fitness Fitness { get; }

    public Seat Seat { get; }

    public SeatClaims Claims { get; }

    public Exclusion Exclusion => Seat.WhyDiverged is not null ? Exclusion.Diverged
        : _admission is { IsRemoved: true } || _watch is { IsLeftOut: true } ? Exclusion.Removed
        : _watch is { IsUnreached: true } ? Exclusion.Unreached
        : Exclusion.None;

    /// <inheritdoc cref="ClusterNode.WhySecondCluster"/>
    public string? WhySecondCluster => _foreign.Problem;

    /// <summary>Whether this node is locked and the only member. Then every caller is a stranger.</summary>
    private bool IsClosed => Identity.Rules.IsLocked
        && Identity.Raft?.Membership.Members is [var only] && only.Id == Identity.Self;

    /// <summary>Why a running node does not follow its cluster closely, or null if it does.</summary>
    public static string? WhyNotInStep(RaftStatus raft)
    {
        if (raft.Disk == DiskHealth.Full)
            return "the log cannot be written: the disk is full, or there is no file descriptor left";
        if (raft.InstallingSnapshot > LogIndex.Zero)
            return $"catching up: applied {raft.Applied}, installing the snapshot of {raft.InstallingSnapshot}";
        if (raft.Membership.Find(raft.Self) is null)
        {
            // A leader talks only to members, but a new one learns that from the log or the snapshot.
            return raft.Leader != NodeId.None
                ? "catching up: this node is new, and is getting the state from the leader"
                : "this node is not a member of its cluster: it was removed, or it has not joined yet";
        }

        if (raft.Membership.Find(raft.Disputed.Node) is { } differing)
        {
            return $"the state of this node differs from that of {differing.Address} at index {raft.Disputed.Index}. "
                + "Start all nodes, so that a majority decides which one is right";
        }

        if (raft.Leader == NodeId.None && raft.Membership.Find(raft.ConflictingCandidate) is { } other)
        {
            return $"no leader is known. This node does not vote for {other.Address}, because their logs contradict "
                + "each other. A machine may have gone back to a snapshot. Start all nodes, so that a majority decides";
        }

        if (raft.Leader == NodeId.None)
            return "no leader is known";
        return raft.Commit - raft.Applied > MaxBehind ? $"catching up: applied {raft.Applied} of {raft.Commit}" : null;
    }

    /// <param name="raft">Null until the node runs.</param>
    public string? WhyNotReady(RaftStatus? raft) => raft is null ? _callers.AddAdvice(_stage)
        : Fitness.AgainstProposals?.Why
        ?? Lone.WhyUndecided
        ?? WhyExcluded()
        ?? _watch?.WhyNotSeated(_admission?.Refusal)
        ?? (_admission?.Refusal is { } refusal ? $"the cluster does not add this node: {refusal}" : WhyNotInStep(raft));

    /// <summary>Forms or joins a cluster, or checks that the directory is no copy. Then the node may start.</summary>
    /// <returns>What its transport must tell the peers.</returns>
    /// <exception cref="FormationException">Waiting cannot help.</exception>
    /// <exception cref="LogDamagedException">The directory is outdated.</exception>
    public async Task<Origin> PrepareAsync(RaftDirectory directory, CancellationToken stopping)
    {
        if (directory.HasUnfinishedRestore)
        {
            Fitness.RestoreIsUnfinished(directory);
            _trace.RestoreUnfinished(_stage = directory.WhyUnfinished);
            await Task.Delay(Timeout.InfiniteTimeSpan, _time, stopping);
        }

        Seat.ThrowIfLost();
        if (Seat.WhyDiverged is { } diverged)
        {
            _trace.Diverged(_stage = diverged);
            await Task.Delay(Timeout.InfiniteTimeSpan, _time, stopping);
        }

        var stored = directory.InitialMembership is null ? null : Seat.ReadMembersUnlessHere();
        Identity.Stored = stored;
        var origin = Seat.OriginOf(stored, Identity.Self) with { Proof = _proof };
        if (directory.InitialMembership is null)
        {
            await BindAsync(directory, stopping);
        }
        else
        {
            await new SeatCheck(Identity, _dialer, Identity.Addresses, _options, _time, _trace)
                .WaitAsync(stored, why => _stage = why, stopping);
        }

        _stage = Starting;
        return Identity.Origin = origin;
    }

    /// <summary>Starts the loops for a running node, and returns them. If one fails, the node must stop.</summary>
    public Task[] Start(IMemberAccess raft, CancellationToken stopping)
    {
        string[] hosts = [.. Identity.PeerHosts, .. _options.Join];
        var rules = Identity.Rules;
        Identity.Raft = raft;
        var watch = _watch = new SeatMonitor(raft, Seat, Identity, _options.Terms, _time);
        var changes = _changes = new MemberChanges(raft, _dialer, _options, _time, rules, Identity.Invited, _trace);
        var admission = _admission = new Admission(
            raft, _dialer, Seat, watch, _options, hosts, _time, NewRandom(), _trace, rules, changes.AnswerAsync);
        var search = _search =
            new MemberSearch(raft, _dialer, Identity.Addresses, watch, hosts, _options, _time, NewRandom(), _trace);
        return
        [
            Lone.RunAsync(raft, stopping),
            admission.RunAsync(wasMember: Identity.Told is null || _mark.IsSet, _mark.TrySet, stopping),
            search.RunAsync(stopping),
            new LearnerPromotion(raft, rules, _time, _trace).RunAsync(stopping),
        ];
    }

    /// <summary>
    /// A node that has lost its disk and has no peers to ask forms a cluster alone. Its former cluster calls it soon,
    /// so it waits for that before it takes its first command. It is unfit from this call on, until the task ends.
    /// </summary>
    public async Task ListenAsync(IMemberAccess raft, CancellationToken stopping)
    {
        if (Lone.Standing == Standing.NotAlone || raft.HasCommands || !Member.IsAddress(Identity.Address)
            || ServesWhile(RejectReason.Undecided))
            return;

        _isListening = true;
        await Task.Delay(ListeningTime, _time, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _isListening = false;
    }

    /// <summary>Warns if the list of peers was changed in the hope that this adds nodes.</summary>
    /// <param name="formed">The first membership, which this node already had when the process started.</param>
    /// <param name="current">The membership in force.</param>
    public void WarnOfNewPeers(Membership formed, Membership current)
    {
        var known = formed.Members.Concat(current.Members).Select(static member => member.Address);
        if (!Lone.IsUndecided && Identity.PeerHosts.Except(known).ToArray() is { Length: > 0 } others)
            _trace.PeersIgnored(_options.Terms.Peers, string.Join(", ", others), formed, _options.Terms.Join);
    }

    public Task<MemberOutcome> ChangeAsync(
        MemberRequest.Types.Action action, string host, CancellationToken cancellationToken) =>
        _changes?.ChangeAsync(action, host, cancellationToken)
        ?? Task.FromResult<MemberOutcome>(new MemberOutcome.NoLeader());

    /// <summary>Answers another node.</summary>
    public IdentifyReply Answer(IdentifyRequest request)
    {
        // On a clone, this node's name can lead to the clone itself. So its own calls prove nothing.
        if (request.NodeId != 0 && request.NodeId != Identity.Self.Value)
            _proof.Called(request.Dialled);
        if (!IsClosed)
            _search?.Heard(new NodeId(request.NodeId), request.Address);
        return Identity.Reply();
    }

    /// <summary>Answers another node.</summary>
    public Task<MemberReply> AnswerAsync(MemberRequest request, CancellationToken cancellationToken)
    {
        if (!IsClosed)
            _search?.Heard(new NodeId(request.NodeId), request.Host);
        else if (request.Action is MemberRequest.Types.Action.Remove or MemberRequest.Types.Action.TransferLeader)
            return Task.FromResult(MemberReplies.Refused("this node is the only member, and takes no such request"));

        return _changes?.AnswerAsync(request, cancellationToken) ?? Task.FromResult(MemberReplies.NotLeader);
    }

    public void CalledBeforeStart(ForeignCall call) => _callers.Note(call);

    public void CalledByOther(ForeignCall call)
    {
        // A node that has lost its disk takes its former cluster for strangers. It must not begin to do that cluster's
        // work a second time. A node that has data or other members has not just lost its disk.
        if (!call.IsFromStranger || Lone.MayHaveLostDisk)
            _foreign.Note(call, isAlone: Lone.Standing != Standing.NotAlone);
    }

    /// <summary>A process at this IP address calls as a node, and does not answer at that node's address.</summary>
    public void Claimed(NodeId id, string from)
    {
        if (Identity.Raft?.Membership.Find(id) is { } member)
            Claims.Note(new SeatClaim(member, from));
    }

    /// <inheritdoc cref="ClusterNode.IdentifyAsync"/>
    public async Task<NodeDescription> IdentifyAsync(string address, CancellationToken cancellationToken)
    {
        try
        {
            return NodeDescription.Of(
                await _dialer.ProbeAsync(address, Identity.Self, _options, _time, cancellationToken));
        }
        catch (OperationCanceledException late) when (!cancellationToken.IsCancellationRequested)
        {
            throw new PeerCallException($"{address}: no answer", refused: false, late);
        }
    }

    private Unfitness? FindUnfitness() =>
        _foreign.Problem is { } second && !Lone.IsUndecided ? new(RejectReason.SecondCluster, second)
        : Lone.WhyUndecided is { } undecided ? new(RejectReason.Undecided, undecided)
        : _isListening ? Listening
        : null;

    /// <summary>A caller that has proved nothing must not be able to stop a locked node that has data.</summary>
    private bool ServesWhile(RejectReason reason) => Identity.Rules.ServesWhile(reason)
        || (reason == RejectReason.SecondCluster && Identity.Rules.IsLocked && !_options.IsGuarded
            && !Lone.MayHaveLostDisk);

    private string? WhyExcluded() => (Exclusion, _options.Terms) switch
    {
        (Exclusion.Removed, var terms) =>
            "this node is not a member of its cluster: it was removed or replaced. To use this machine as a new node, "
            + $"{terms.HowToRejoin}, and start it with {terms.Join}",
        (Exclusion.Unreached, var terms) =>
            $"no other node reaches this process at {Identity.Address}, so it counts for nothing. If this machine is a "
            + $"clone, stop this process. If the node has moved here, correct {terms.Address}. Otherwise, open that "
            + "address to the other nodes",
        _ => null,
    };

    private async Task BindAsync(RaftDirectory directory, CancellationToken stopping)
    {
        // From now on, others can put this address into a membership. Later it must not look like that of a copy.
        if (Identity.PeerHosts.Count + _options.Join.Count > 0)
            Seat.TryNoteAsking();

        var membership = await _callers.RaceAsync(FindClusterAsync, stopping);
        if (membership.Find(Identity.Self) is null)
        {
            // Before the write, so that a single node learns as early as possible that it must keep its cluster.
            Identity.Told = membership;
            directory.Join(membership);
        }
        else
        {
            directory.Form(membership);
            Identity.InitialMembership = membership;
        }
    }

    private Task<Membership> FindClusterAsync(CancellationToken stopping)
    {
        if (_options.Join.Count > 0)
        {
            var looking = _stage = $"looking for the cluster of {_options.Terms.Join}";
            var advice = "This node has no data. It forms no cluster by itself, because the old one may only be out of "
                + $"reach. {_options.Terms.HowToBegin}";
            return new ClusterSearch(Identity, _options.Join, _dialer, _options, _time, NewRandom(), _trace)
            {
                NotFound = heard =>
                {
                    if (_stage == looking)
                        _trace.NoClusterFound(advice);
                    _stage = $"{looking} ({heard}). {advice}";
                },
            }.RunAsync(stopping);
        }

        var waiting = _stage = $"waiting for the other nodes in {_options.Terms.Peers} to form the cluster";
        return new ClusterFormation(Identity, _dialer, _options, _time, NewRandom(), _trace)
        {
            Disagreeing = why => _stage = why ?? waiting,
        }.RunAsync(stopping);
    }

    private Random NewRandom() => new(_random.Next());
}
