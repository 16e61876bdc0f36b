using System.Net.Security;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;
using XCron.Raft.Grpc;
using XCron.Raft.Hosting;
using XCron.Raft.Storage;

namespace XCron.Raft;

/// <summary>Where a node keeps its data, and how it finds its cluster. Immutable.</summary>
public sealed record ClusterOptions
{
    /// <summary>This node's own directory, on a local disk with a reliable fsync. Created if it is missing.</summary>
    public required string Directory { get; init; }

    /// <summary>The address at which the other nodes reach this one, as "host:port". It can change later.</summary>
    public required string Address { get; init; }

    /// <summary>
    /// The addresses of the nodes that form the cluster, including this one; the same on each. The cluster forms when
    /// all have started once. With neither this nor <see cref="Join"/>, the node forms a cluster alone.
    /// </summary>
    public IReadOnlyList<string> Peers { get; init; } = [];

    /// <summary>Instead of <see cref="Peers"/>: some nodes of a running cluster that this node is to join.</summary>
    public IReadOnlyList<string> Join { get; init; } = [];

    /// <inheritdoc cref="GrpcTransportOptions.SharedSecret"/>
    public string SharedSecret { get; init; } = "";

    /// <summary>Instead of <see cref="SharedSecret"/>: secrets that you can replace while the node runs.</summary>
    public SharedSecrets? SharedSecrets { get; init; }

    /// <summary>Timeouts and limits. Use the same on every node.</summary>
    public RaftOptions Raft { get; init; } = new();

    /// <summary>
    /// Returns the TLS options for a connection to this host name. Called for each connection. Null, the default: no
    /// TLS. For incoming connections, see <see cref="Listen"/>.
    /// </summary>
    public Func<string, SslClientAuthenticationOptions>? PeerTls { get; init; }

    /// <summary>Configures the port that AddRaft opens for the other nodes, for example with UseHttps.</summary>
    public Action<ListenOptions>? Listen { get; init; }

    /// <summary>The names in messages for operators.</summary>
    public ClusterTerms Terms { get; init; } = new();

    internal SharedSecrets Secrets => SharedSecrets ?? new(SharedSecret);

    /// <summary>
    /// Reads the keys Directory, Address, Peers, Join, SharedSecret, ElectionTimeoutMs, HeartbeatIntervalMs,
    /// RequestTimeoutMs, DigestIntervalMs and SnapshotLogBytes. A list is an array, or one text with commas.
    /// </summary>
    /// <param name="section">A section that has no other keys.</param>
    /// <exception cref="ArgumentException">A key is missing or unknown, or has a bad value.</exception>
    public static ClusterOptions Read(IConfigurationSection section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return new ConfigurationReader(section).Read();
    }

    /// <summary>
    /// Says why <see cref="ClusterNode.Open"/> or <see cref="ClusterNode.StartAsync"/> would refuse these options, or
    /// returns null. It calls no other node, and writes and locks nothing, so a node may be running meanwhile.
    /// </summary>
    public string? FindMistake()
    {
        try
        {
            ThrowIfInvalid(needsAddress: Peers.Count + Join.Count > 0);
        }
        catch (ArgumentException invalid)
        {
            return invalid.Message;
        }

        // Only a new node forms a cluster. A member that has moved keeps its old list of peers.
        if (Peers.Count == 0 || IdentityFile.MayBeFormed(Directory))
            return null;
        var beforeAnyAnswer = new Dictionary<string, IdentifyReply>();
        return FormationDecision.Decide(NodeId.None, Address, Peers, beforeAnyAnswer, Terms)
            is FormationDecision.Impossible impossible
            ? $"{impossible.Why} This is a new node, because {Terms.Directory} ({Directory}) belongs to no cluster."
            : null;
    }

    /// <summary>The address and the directory, without the secret.</summary>
    public override string ToString() => $"{Address} in {Directory}";

    /// <exception cref="ArgumentException">The node could not work with these options.</exception>
    internal void ThrowIfInvalid(bool needsAddress = true)
    {
        if (string.IsNullOrWhiteSpace(Directory))
            throw new ArgumentException($"{Terms.Directory} is empty; must be the path of this node's data.");
        if (Peers.Count > 0 && Join.Count > 0)
            throw new ArgumentException($"{Terms.Peers} and {Terms.Join} are both set; must be only one of them.");
        if (SharedSecret.Length > 0 && SharedSecrets is not null)
            throw new ArgumentException("SharedSecret and SharedSecrets are both set; must be only one of them.");
        (string, IReadOnlyList<string>)[] lists =
            [(Terms.Address, needsAddress ? [Address] : []), (Terms.Peers, Peers), (Terms.Join, Join)];
        foreach (var (name, addresses) in lists)
        {
            if (addresses.FirstOrDefault(static address => !Member.IsAddressWithPort(address)) is { } bad)
                throw new ArgumentException($"{name} has \"{bad}\"; must be host:port, with a port from 1 to 65535.");
            if (addresses.FirstOrDefault(IsWildcard) is { } wildcard)
                throw new ArgumentException($"{name} has \"{wildcard}\"; must be an address that others can call.");
        }

        if (Join is [var only] && only == Address)
            throw new ArgumentException($"{Terms.Join} has only this node; must name a node of a running cluster.");

        Raft.ThrowIfContradictory();

        static bool IsWildcard(string address) => new Uri($"http://{address}").Host is "0.0.0.0" or "[::]";
    }

    /// <summary>A node reads the lists for as long as it runs, and the caller may change its own.</summary>
    internal ClusterOptions WithOwnLists() => this with { Peers = [.. Peers], Join = [.. Join] };

    /// <param name="locate">See <see cref="GrpcTransportOptions.Locate"/>.</param>
    /// <param name="host">Is told of callers that do not belong. Returns null before the start.</param>
    internal GrpcTransportOptions ToTransport(
        Func<Member, string> locate, Func<MembershipHost?>? host = null) => new()
    {
        Secrets = Secrets,
        PeerTls = PeerTls,
        Locate = locate,
        CalledByOther = call => host?.Invoke()?.CalledByOther(call),
        CalledBeforeStart = call => host?.Invoke()?.CalledBeforeStart(call),
        Claimed = (id, from) => host?.Invoke()?.Claimed(id, from),
        Rules = () => host?.Invoke()?.Identity.Rules,
        Terms = Terms,
        TimeProvider = Raft.TimeProvider,
    };
}
