using System.Diagnostics;
using XCron.Daemon.Planning.Compatibility;
using XCron.Daemon.State;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Planning.Proposals;

/// <summary>
/// Keeps everything out of the log that a member would not understand. Such a command would stop that member, or be
/// applied there with a different result. Thread-safe.
/// </summary>
/// <param name="replica">Gets the commands that pass.</param>
/// <param name="tasks">Has the version in force.</param>
/// <param name="raiseVersion">Raises the cluster version, or says which members prevent that.</param>
internal sealed class VersionGuard(
    IReplica replica, ITaskReader tasks, Func<CancellationToken, Task<MemberOutcome>> raiseVersion) : IReplica
{
    /// <exception cref="UpgradeNeededException">A member may not know the command. Nothing was written.</exception>
    public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command) =>
        tasks.Version.Knows(command.Span) ? replica.ProposeAsync(command) : RaiseAndProposeAsync(command);

    public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) =>
        replica.ReadBarrierAsync(cancellationToken);

    private async ValueTask<ProposeOutcome> RaiseAndProposeAsync(ReadOnlyMemory<byte> command)
    {
        var answer = await raiseVersion(CancellationToken.None);

        // This node may have been behind. The attempt to raise the version brings it up to date.
        if (tasks.Version.Knows(command.Span))
            return await replica.ProposeAsync(command);

        return answer switch
        {
            MemberOutcome.Done => await replica.ProposeAsync(command),
            MemberOutcome.Refused refused => throw new UpgradeNeededException(refused.Why),
            MemberOutcome.NoLeader or MemberOutcome.Unknown => new ProposeOutcome.Rejected(RejectReason.NoLeader),
            _ => throw new UnreachableException($"No answer: {answer}."),
        };
    }
}

/// <summary>
/// A command needs a newer cluster version. The API responds with 1040. Anywhere else this is a bug and stops the node:
/// xcron's own loops must look at <see cref="ITaskLookup.Version"/> first.
/// </summary>
internal sealed class UpgradeNeededException(string obstacle)
    : InvalidOperationException($"A command needs xcron {ClusterVersions.Newest.Name()} on every node, but {obstacle}.")
{
    /// <summary>The members that prevent the raise, in words.</summary>
    public string Obstacle => obstacle;
}
