using System.Collections.Immutable;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>
/// Raises the cluster version to the newest one, or else at least to the floor. It asks the members outside the log,
/// because an old node stops at a raise that it does not know. Every node does this; a second raise changes nothing.
/// Thread-safe.
/// </summary>
/// <remarks>
/// <para>
/// No raise is made while a member answers with an older version. Below the floor this node serves nothing, so a silent
/// member must not hold the raise up, and a majority of answers is enough. Above the floor, all members must answer.
/// </para>
/// <para>
/// No answer is remembered: the raise follows its round at once. An old node that was silent in that round, or joins
/// just then, stops at the raise with its data intact, and continues after its upgrade.
/// </para>
/// </remarks>
internal sealed class VersionRaiser(
    IRaftAccess raft, ITaskReader tasks, IPeerDialer dialer, PeerOptions options, TimeProvider time, PeersTrace trace)
    : IStateObserver
{
    private readonly TaskCompletionSource _atFloor = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _settled = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Written by the loop, read by any thread.
    private volatile string? _obstacle;

    public ClusterVersion Floor { get; init; } = ClusterVersions.Floor;

    /// <summary>Completes when this node has applied the raise to the floor, and so may serve and propose.</summary>
    public Task AtFloor => _atFloor.Task;

    /// <summary>What keeps the cluster below the floor, such as old members. Null if nothing is known to.</summary>
    public string? FloorObstacle => AtFloor.IsCompleted ? null : _obstacle;

    /// <summary>
    /// Completes when the cluster has the newest version, or this process has found that it cannot have it yet.
    /// </summary>
    public Task Settled => _settled.Task;

    public void VersionRaised()
    {
        if (tasks.Version >= Floor)
            _atFloor.TrySetResult();
    }

    public void StateReplaced() => VersionRaised();

    /// <summary>Ends when the cluster has the newest version.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        string? logged = null;
        while (await RaiseAsync(stopping) is not MemberOutcome.Done and var answer)
        {
            var obstacle = (answer as MemberOutcome.Refused)?.Why;
            _obstacle = obstacle;

            // Below the floor the node is not ready, and the log has the obstacle as the reason for that.
            if (obstacle is not null && obstacle != logged && AtFloor.IsCompleted)
            {
                trace.VersionStays(tasks.Version.Name(), obstacle);
                logged = obstacle;
                _settled.TrySetResult();
            }

            // A missing leader is soon replaced. A refusal usually lasts until a person acts, so the wait is longer.
            await Task.Delay(obstacle is null ? options.LeastBackoff : options.MostBackoff, time, stopping);
        }

        trace.VersionInForce(tasks.Version.Name());
        _settled.TrySetResult();
    }

    /// <summary>Makes one attempt. It is done at once if the cluster already has the newest version.</summary>
    public async Task<MemberOutcome> RaiseAsync(CancellationToken cancellationToken)
    {
        // The API opens at the floor. A new cluster must not stop there, or its first tasks would get old defaults.
        var outcome = await RaiseToAsync(ClusterVersions.Newest, cancellationToken);
        if (outcome is not MemberOutcome.Refused || tasks.Version >= Floor)
            return outcome;
        var toFloor = await RaiseToAsync(Floor, cancellationToken);
        return toFloor is MemberOutcome.Done ? outcome : toFloor;
    }

    private async Task<MemberOutcome> RaiseToAsync(ClusterVersion target, CancellationToken cancellationToken)
    {
        // This node may be behind, and know neither of a raise nor of the newest members.
        if (tasks.Version < target && !await raft.ReadBarrierAsync(cancellationToken))
            return new MemberOutcome.NoLeader();
        if (tasks.Version >= target)
            return new MemberOutcome.Done();

        var obstacles = await FindObstaclesAsync(target, cancellationToken);
        var raise = TaskCommands.EncodeRaise(target, time.GetUtcNow().ToUnixTimeMilliseconds());
        var outcome = obstacles.Count == 0 ? await raft.ProposeAsync(raise) : null;

        // Whatever the outcome is, another node may have raised the version meanwhile.
        if (tasks.Version >= target)
            return new MemberOutcome.Done();
        return outcome switch
        {
            // Nothing was proposed.
            null => new MemberOutcome.Refused(string.Join("; ", obstacles)),
            ProposeOutcome.Rejected { Reason: RejectReason.DiskFull } => new MemberOutcome.Refused("the disk is full"),
            _ => new MemberOutcome.NoLeader(),
        };
    }

    /// <summary>Returns one text for each member that prevents the raise.</summary>
    private async Task<List<string>> FindObstaclesAsync(ClusterVersion target, CancellationToken cancellationToken)
    {
        var (membership, answers) = await AskMembersAsync(cancellationToken);
        var silent = answers.Where(static one => one.Version is null).Select(static one => one.Member).ToList();
        if (tasks.Version < Floor && AreFew(silent, membership.Voters) && AreFew(silent, membership.Outgoing))
            silent.Clear();
        return
        [
            .. answers.Where(one => one.Version < target)
                .Select(static old => $"{old.Member.Address} runs {old.Version!.Value.Name()} (upgrade it)"),
            .. silent.Select(static member => $"{member.Address} does not respond (start or remove it)"),
        ];
    }

    /// <summary>Whether the voters have a majority without these members.</summary>
    private static bool AreFew(List<Member> members, ImmutableArray<NodeId> voters) =>
        voters.IsEmpty || 2 * members.Count(member => voters.Contains(member.Id)) < voters.Length;

    /// <summary>If the members change meanwhile, all are asked again.</summary>
    private async Task<(Membership, Answer[])> AskMembersAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var membership = raft.Membership;
            var answers = await Task.WhenAll(membership.Members.Where(member => member.Id != raft.Self).Select(
                async member =>
                    new Answer(member, (ClusterVersion?)(await dialer.FindAsync(member, cancellationToken))?.Version)));
            if (raft.Membership.Members.SequenceEqual(membership.Members))
                return (membership, answers);
        }
    }

    /// <summary>The version is null if the member is silent.</summary>
    private readonly record struct Answer(Member Member, ClusterVersion? Version);
}
