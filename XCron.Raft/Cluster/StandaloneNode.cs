using System.Diagnostics;
using Microsoft.Extensions.Logging;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Cluster;

/// <summary>
/// Looks after a node that formed its cluster alone and has never had another member. If its configuration now names
/// other nodes, these may have started alone too. Until it is clear whose cluster is to remain, this node runs, but
/// is not ready. docs/internals/raft.md has the states. Thread-safe.
/// </summary>
internal sealed class StandaloneNode(
    ClusterRules rules,
    PeerIdentity identity,
    IAdmissionMarker mark,
    ForeignCalls foreign,
    IMemberDialer dialer,
    MemberOptions options,
    TimeProvider time,
    ClusterTrace trace)
{
    private readonly TaskCompletionSource _leaving = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The other configured hosts. A list of peers without this node is about other nodes.</summary>
    private readonly string[] _others =
    [
        .. (identity.PeerHosts.Contains(identity.Address) ? identity.PeerHosts : options.Join)
            .Where(host => host != identity.Address),
    ];

    // Written by the loop, read by requests and by other nodes.
    private volatile bool _hasReplayed;
    private volatile bool _hasStayed = mark.IsSet;
    private volatile StandaloneDecision? _decision;

    /// <summary>Completes when this node must stop, set its directory aside, and start as a new node.</summary>
    public Task Leaving => _leaving.Task;

    public Standing Standing =>
        _hasStayed || identity.InitialMembership is not { Members.Length: 1, Epoch: 0 } ? Standing.NotAlone
        : !_hasReplayed ? Standing.Starting
        : rules.IsEmpty ? Standing.AloneAndEmpty
        : Standing.AloneWithData;

    /// <summary>Whether this node does not know yet that its cluster is the one to remain.</summary>
    public bool IsUndecided => _others.Length > 0 && Standing != Standing.NotAlone;

    /// <summary>Whether this node may just have lost its disk: it is alone, and has nothing to lose.</summary>
    public bool MayHaveLostDisk => Standing == Standing.AloneAndEmpty
        || (Standing != Standing.NotAlone && identity.Raft is { HasCommands: false });

    /// <summary>Why this node takes no data and nobody may join it, or null.</summary>
    public string? WhyUndecided => !IsUndecided ? WhyContested : _decision switch
    {
        StandaloneDecision.Split split => StandaloneDecision.HowToMerge(split.Hosts, options.Terms),
        StandaloneDecision.Wait wait =>
            $"this node first started alone, and waits for {string.Join(", ", wait.Hosts)} to "
            + $"form one cluster. To keep it alone, remove {options.Terms.Peers} and {options.Terms.Join}",
        _ => "this node first started alone, and is forming one cluster with the other nodes",
    };

    /// <summary>A caller that has proved nothing must not be able to stop a node that has data.</summary>
    private string? WhyContested =>
        foreign.Problem is { } problem && Standing != Standing.NotAlone && (options.IsGuarded || rules.IsEmpty)
            ? problem
            : null;

    /// <summary>Ends when this node is not alone any more, or leaves.</summary>
    public async Task RunAsync(IMemberAccess raft, CancellationToken stopping)
    {
        using var changed = new MemberWatch(raft, time);
        while (Standing != Standing.NotAlone && !Leaving.IsCompleted)
        {
            await LookAsync(raft, stopping);
            var mustLook = Standing == Standing.Starting || IsUndecided;
            await changed.WaitAsync(mustLook ? options.MinBackoff * 5 : null, stopping);
        }
    }

    /// <summary>Asks the other hosts once, and acts on their answers.</summary>
    private async Task LookAsync(IMemberAccess raft, CancellationToken stopping)
    {
        if (raft.Membership.Members.Any(member => member.Id != raft.Self))
        {
            Stay();
            return;
        }

        _hasReplayed = _hasReplayed || await raft.ReadBarrierAsync(stopping);
        if (!_hasReplayed || !IsUndecided)
            return;

        var others = await Task.WhenAll(_others.Select(async host =>
            (host, await dialer.TryProbeAsync(host, raft.Self, options, time, stopping))));
        var before = WhyUndecided;
        _decision = StandaloneDecision.Decide(identity.Reply(), others, mayForm: options.Join.Count == 0);
        switch (_decision)
        {
            case StandaloneDecision.Stay:
                Stay();
                trace.LoneNodeStays();
                break;
            case StandaloneDecision.Leave:
                _leaving.TrySetResult();
                break;
            case StandaloneDecision.Split or StandaloneDecision.Wait:
                if (WhyUndecided is { } why && why != before)
                    trace.LoneNodeUndecided(
                        _decision is StandaloneDecision.Split ? LogLevel.Error : LogLevel.Warning, why);
                break;
            default:
                throw new UnreachableException($"No decision: {_decision}.");
        }
    }

    /// <summary>If the marker cannot be written, the next process only has to ask again.</summary>
    private void Stay()
    {
        mark.TrySet();
        _hasStayed = true;
    }
}
