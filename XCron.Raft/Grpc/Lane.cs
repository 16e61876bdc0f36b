using System.Threading.Channels;
using XCron.Raft.Core;
using XCron.Raft.Runtime;

namespace XCron.Raft.Grpc;

/// <summary>The two streams between a pair of nodes. Each has its own connection.</summary>
internal enum Lane
{
    /// <summary>Appends, proposals, their answers, offers of snapshots, and the messages of trials.</summary>
    Replicate,

    /// <summary>Votes, heartbeats and reads, which must not wait behind large messages.</summary>
    Control,
}

/// <summary>Where a message travels.</summary>
internal static class Route
{
    public static Lane LaneOf(Message message) => message is
        Message.AppendRequest or Message.AppendResponse or Message.SnapshotOffer
        or Message.ProposeRequest or Message.ProposeRefusal or Message.TrialLoad or SnapshotWanted
            ? Lane.Replicate
            : Lane.Control;

    /// <summary>Answers are sent on the stream that the requesting node has opened.</summary>
    public static bool IsAnswer(Message message) => message is
        Message.AppendResponse or Message.HeartbeatResponse or Message.VoteResponse or Message.ReadIndexResponse
        or Message.ProposeRefusal;
}

/// <summary>
/// Messages that wait for a stream, in order. If there are too many, new ones are dropped, as in any network.
/// </summary>
internal static class MessageQueue
{
    private const int Capacity = 4096;

    public static Channel<Message> Create() => Channel.CreateBounded<Message>(
        new BoundedChannelOptions(Capacity) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true },
        static _ => RaftMetrics.MessagesDropped.Add(1));
}
