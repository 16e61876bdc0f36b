using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Node.Cluster;

/// <summary>Prepares the removal of a member, so that none of its callbacks is sent twice. Thread-safe.</summary>
internal sealed class MemberDrain(IRaftAccess raft, ITaskReader tasks, PeerOptions options, TimeProvider timeProvider)
{
    /// <summary>
    /// For how many renewals a drained member gets no shards. If its removal fails, it gets shards again after some
    /// seconds, without anybody having to undo anything.
    /// </summary>
    public const int DrainedRenewals = 16;

    /// <summary>
    /// Gives a member's shards to others and waits until the member reports that it knows this and has no callbacks in
    /// progress, or until the drain timeout. Returns false if no leader answers or the caller has left.
    /// </summary>
    public async Task<bool> TryDrainAsync(string host, CancellationToken cancellationToken)
    {
        var members = raft.Membership.Members;
        var member = members.FirstOrDefault(each => each.Address == host && each.Suffrage != Suffrage.Leaving);
        if (members.Length == 1 || member is null)
            return true;

        var start = timeProvider.GetTimestamp();

        // The log index of the first drain. The member knows of the drain when its renewal says that it has applied
        // that index.
        var drainedAt = long.MaxValue;
        while (tasks.Ownership.Find(member.Id) is { LastRenewal: var last } && (last.Busy || last.Applied < drainedAt)
            && timeProvider.GetElapsedTime(start) < options.DrainTimeout + options.RequestTimeout)
        {
            // A drain expires after some renewals, so propose it again while waiting.
            var outcome = await raft.ProposeAsync(TaskCommands.EncodeDrain(member.Id, DrainedRenewals));

            // Removing the member may be what cures a full disk or an overload, so it goes on without a drain.
            if (outcome is ProposeOutcome.Rejected { Reason: RejectReason.DiskFull or RejectReason.Overloaded })
                return true;
            if (outcome is not ProposeOutcome.Applied drained || cancellationToken.IsCancellationRequested)
                return false;
            drainedAt = Math.Min(drainedAt, drained.Index.Value);
            await Task.Delay(options.OwnerTimeout / 8, timeProvider, CancellationToken.None);
        }

        return true;
    }
}
