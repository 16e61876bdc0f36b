using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State;

/// <summary>
/// Identifies one process of a node. Sessions own shards and claim runs. A restarted node has a new session, because
/// <paramref name="Incarnation"/> is a random number for each process. An incarnation of 0 means no session.
/// </summary>
internal readonly record struct OwnerSession(NodeId Node, ulong Incarnation)
{
    public static OwnerSession None => default;

    public bool IsNone => Incarnation == 0;
}

/// <summary>A session as the log has it.</summary>
internal static class SessionMessage
{
    public static Session Of(OwnerSession session) =>
        new() { NodeId = session.Node.Value, Incarnation = session.Incarnation };

    /// <summary>Returns no session if there is no message.</summary>
    public static OwnerSession Read(Session? message) =>
        message is null ? OwnerSession.None : new(new NodeId(message.NodeId), message.Incarnation);
}
