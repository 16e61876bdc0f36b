using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State;

/// <summary>Identifies a process of a node. A restarted node has a new session.</summary>
/// <param name="Node">The member.</param>
/// <param name="Incarnation">A random number for each process. 0 means no session.</param>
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
