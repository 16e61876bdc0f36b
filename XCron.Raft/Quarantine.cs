using Microsoft.Extensions.Logging;
using XCron.Raft.Cluster;
using XCron.Raft.Grpc;

namespace XCron.Raft;

/// <summary>
/// Repairs a member whose start has failed with <see cref="LogDamagedException"/>. It waits until the leader confirms
/// that a majority has all acknowledged entries without this node. Only then it moves the files aside, because they
/// might be the only copy. AddRaft does this for you.
/// </summary>
public sealed class Quarantine : IDisposable
{
    private readonly RaftRecovery _recovery;
    private readonly ClusterTrace _trace;
    private readonly PeerChannels _channels;
    private readonly VouchSearch _search;
    private readonly string[] _others;
    private readonly ClusterTerms _terms;

    /// <param name="recovery">The directory. The caller disposes it.</param>
    /// <param name="options">The options of the node.</param>
    /// <param name="loggers">The log for operators. Null: no logging.</param>
    /// <exception cref="ArgumentException">The directory is not damaged.</exception>
    public Quarantine(RaftRecovery recovery, ClusterOptions options, ILoggerFactory? loggers = null)
    {
        ArgumentNullException.ThrowIfNull(recovery);
        ArgumentNullException.ThrowIfNull(options);
        if (recovery.Report is not { Damage.Count: > 0 } report)
            throw new ArgumentException($"Nothing in {recovery.Path} is damaged.", nameof(recovery));

        var (members, addresses) = (MemberOptions.Of(options), new AddressBook());
        (_recovery, _others, _terms) = (recovery, OthersOf(options, report), options.Terms);
        _trace = new ClusterTrace(ClusterNode.LoggerOf(loggers));
        _channels = new PeerChannels(members, options.ToTransport(addresses.Of), addresses, _trace);
        _search = new VouchSearch(
            report.NodeId, report.ClusterId, report.Epoch, _others, _channels, members, options.Raft.TimeProvider,
            new Random(options.Raft.Seed), _trace);
    }

    /// <summary>Whether there is no other node to ask. Then see <see cref="RaftRecovery.CutDamage"/>.</summary>
    public bool IsAlone => _others.Length == 0;

    /// <summary>The damage, and what the other nodes have answered. Thread-safe.</summary>
    public string WhyNotReady => $"in quarantine: {Damage} {_search.WaitsFor.TrimEnd('.')}. If a majority of the "
        + $"other nodes is lost for good, {_terms.HowToRecover}";

    private string Damage => _recovery.Report.Damage[0].Message;

    /// <summary>After Done, the directory is that of a new node. Start it with a new, empty state machine.</summary>
    /// <param name="cancellationToken">Ends the wait, which has no other limit.</param>
    public async Task<RecoveryOutcome> RunAsync(CancellationToken cancellationToken = default)
    {
        if (IsAlone)
            return new RecoveryOutcome.Refused($"The data is damaged, and no other node has a copy: {Damage}");

        _trace.Quarantined(Damage, string.Join(", ", _others));
        var known = await Task.Run(() => _search.RunAsync(cancellationToken), cancellationToken).ConfigureAwait(false);
        var outcome = _recovery.JoinAnew(known);
        if (outcome is RecoveryOutcome.Done done)
            _trace.SetAside(done.Folder, known);
        return outcome;
    }

    /// <summary>Closes the connections.</summary>
    public void Dispose() => _channels.Dispose();

    /// <summary>Returns the other members from the damaged files and the options; none for a single node.</summary>
    private static string[] OthersOf(ClusterOptions options, RaftDirectoryReport report)
    {
        var others = report.Membership?.Members.Where(member => member.Id != report.NodeId).ToArray();
        if (others is { Length: 0 })
            return [];

        string[] all = [.. (others ?? []).Select(member => member.Address), .. options.Peers, .. options.Join];
        return [.. all.Where(address => address != options.Address).Distinct(StringComparer.Ordinal)];
    }
}
