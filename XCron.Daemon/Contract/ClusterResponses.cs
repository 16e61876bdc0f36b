using System.ComponentModel;
using XCron.Daemon.Text;

namespace XCron.Daemon.Contract;

/// <summary>The data of cluster, and the event cluster.</summary>
internal sealed record ClusterResponse
{
    [Description("The id of the cluster. Missing until the node has found its cluster.")]
    public string? ClusterId { get; init; }

    [Description(ResponseTexts.Leader)]
    public required string? Leader { get; init; }

    [Description(ResponseTexts.Term)]
    public required long Term { get; init; }

    [Description("The id of the node that sent this response.")]
    public required string Self { get; init; }

    [Description("The release whose calls and options the cluster accepts, such as 0.9.")]
    public required string ClusterVersion { get; init; }

    [Description("All nodes.")]
    public required IEnumerable<MemberResponse> Members { get; init; }

    [Description("How many more voters may fail, in the worst case, given the links that work.")]
    public int? CanLose { get; init; }

    [Description("The connections between running nodes that fail. Each direction is listed by itself.")]
    public IEnumerable<BrokenLink>? BrokenLinks { get; init; }
}

internal sealed record BrokenLink
{
    [Description("The node that calls.")]
    public required string From { get; init; }

    [Description("The node that it cannot reach.")]
    public required string To { get; init; }

    [Description("Why the call fails.")]
    public required string Error { get; init; }
}

[Schema("Member")]
internal sealed record MemberResponse
{
    [Description("Its address for other nodes.")]
    public required string Host { get; init; }

    [Description("Its address for clients.")]
    public required string? HttpHost { get; init; }

    [Description("Its id.")]
    public required string Id { get; init; }

    [Description("One of leader, follower, candidate and learner.")]
    [OneOf(ValueSet.MemberRole)]
    public required string Role { get; init; }

    [Description("Whether it is a voting member.")]
    public required bool Voter { get; init; }

    [Description("The newest term that it knows.")]
    public required long? Term { get; init; }

    [Description("The last log entry that it knows to be committed.")]
    public required long? CommitIndex { get; init; }

    [Description("The last log entry that it has applied.")]
    public required long? AppliedIndex { get; init; }

    [Description("How many log entries it is behind.")]
    public required long? Lag { get; init; }

    [Description("How many of the 256 shards of tasks it owns.")]
    public required int Shards { get; init; }

    [Description("Whether the node is reachable.")]
    public required bool Up { get; init; }

    [Description("When it went up or down.")]
    public required Moment? Since { get; init; }

    [Description("Its version of xcron.")]
    public required string? Version { get; init; }

    [Description("How far its clock is ahead of this one's, in seconds.")]
    public required decimal? ClockOffset { get; init; }

    [Description("The possible error of clock_offset, in seconds.")]
    public required decimal? ClockOffsetError { get; init; }

    [Description("Its machine.")]
    public required MachineResponse? Machine { get; init; }

    [Description("Whether a person has drained it.")]
    public bool? Drained { get; init; }

    [Description("Why it is not ready, as in its /readyz.")]
    public string? NotReady { get; init; }

    [Description("Who answers at its address, if that is another node.")]
    public string? Stranger { get; init; }

    [Description("What to do because another cluster has a member at its address.")]
    public string? SecondCluster { get; init; }

    [Description("The names of the settings that must agree, and in which it differs from the other nodes.")]
    public IEnumerable<string>? SettingsDiffer { get; init; }

    [Description("Its automatic backups, if it writes any and has answered.")]
    public MemberBackups? Backups { get; init; }
}

internal sealed record MemberBackups
{
    [Description("The moment of its newest backup.")]
    public required Moment? Newest { get; init; }

    [Description("Why its last backup failed.")]
    public string? Error { get; init; }
}

internal sealed record MachineResponse
{
    [Description("The busy share of all cores, 0 to 1.")]
    public required double Cpu { get; init; }

    [Description("Memory in bytes.")]
    public required long MemoryTotal { get; init; }

    [Description("Available memory in bytes.")]
    public required long MemoryAvailable { get; init; }

    [Description("The size of the disk with the data, in bytes.")]
    public required long DiskTotal { get; init; }

    [Description("Free space on that disk, in bytes.")]
    public required long DiskFree { get; init; }

    [Description("Load average over one minute.")]
    public required double Load { get; init; }

    [Description("Memory of the process in bytes.")]
    public required long ProcessMemory { get; init; }
}

/// <summary>The data of addPeer, drainPeer, removePeer and transferLeader.</summary>
internal sealed record MemberChangeResponse
{
    [Description("The address of the member that was changed.")]
    public required string Host { get; init; }

    [Description("What you may not expect about the change.")]
    public IReadOnlyList<Wording>? Warnings { get; init; }
}

internal sealed record ProgressResponse
{
    /// <summary>Gives a call the id under which queryProgress finds it.</summary>
    public const string Header = "Progress-Id";

    [Description("How many tasks the call has gone through. Missing if this node has no such call of your key.")]
    public long? Tasks { get; init; }
}

internal sealed record WhoAmIResponse
{
    [Description("The role of the key or token: none, read, operate, write or admin.")]
    [OneOf(ValueSet.KeyRole)]
    public required string Role { get; init; }

    [Description("Whether the cluster requires an API key or a token.")]
    public required bool Keys { get; init; }

    [Description("The beginning of the names that the key is limited to.")]
    public string? Prefix { get; init; }

    [Description("The label of the key, if the configuration gives one.")]
    public string? Label { get; init; }

    [Description("For a token: the name that its issuer has confirmed.")]
    public string? Name { get; init; }

    [Description("The id of the cluster. Missing until the node has found its cluster.")]
    public string? ClusterId { get; init; }

    [Description("Why this node does not know the state of its cluster: no_majority or removed. Missing if it does.")]
    public string? CutOff { get; init; }
}
