using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Holds the current <see cref="Ownership"/>: the live sessions, and which of them owns each shard. It applies the
/// commands about sessions and nodes, and notifies the observers. Only the applier changes it. Any thread can read it.
/// </summary>
internal sealed class OwnerTable(StateObservers observers)
{
    // Volatile: the applier replaces the whole object, so readers see a consistent state.
    private volatile Ownership _current = Ownership.Nobody;

    public Ownership Current => _current;

    public void Load(Ownership ownership) => _current = ownership;

    public ApplyResult Apply(RenewSession renewal)
    {
        Set(_current.Renew(renewal));
        if (_current.Find(new NodeId(renewal.Session.NodeId)) is { } live)
            observers.SessionRenewed(live);
        return new ApplyResult(ResultCode.Ok);
    }

    public ApplyResult Apply(EndSession command)
    {
        Set(_current.End(SessionMessage.Read(command.Session), command.Proposed));
        return new ApplyResult(ResultCode.Ok);
    }

    public ApplyResult Apply(DrainSession command)
    {
        Set(_current.Drain(new NodeId(command.NodeId), command.Renewals));
        return new ApplyResult(ResultCode.Ok);
    }

    /// <summary>
    /// Drains or resumes a node. Raft carries out the other actions, so they only get an entry in the journal.
    /// </summary>
    public ApplyResult Apply(ChangeNode command, ChangeRecorder changes)
    {
        // Gone lists the drained nodes that are no longer members. Every action forgets them.
        var drainedBefore = _current.Drained.Except(command.Gone.Select(static node => new NodeId(node)));
        var drainedAfter = command.Action switch
        {
            ChangeAction.Drain => drainedBefore.Add(new NodeId(command.NodeId)),
            ChangeAction.Resume => drainedBefore.Remove(new NodeId(command.NodeId)),
            _ => drainedBefore,
        };
        Set(_current.WithDrained(drainedAfter));

        // A drain or a resume that changes nothing gets no entry.
        var isDrainOrResume = command.Action is ChangeAction.Drain or ChangeAction.Resume;
        if (isDrainOrResume && drainedAfter.Count == drainedBefore.Count)
            return new ApplyResult(ResultCode.Ok);

        // A call may repeat its command, so Withdraw first removes any entry that the same call has written.
        // A node that removes itself writes its entry in advance. If the removal is refused, it repeats the command
        // with IsWithdrawn, which leaves no entry.
        changes.Withdraw();
        if (!command.IsWithdrawn)
            changes.Note(ChangeKind.Node, command.Host, command.Action, before: null, after: null);
        return new ApplyResult(ResultCode.Ok);
    }

    /// <summary>A task was deleted, or a queue paused, while these sessions may have had attempts.</summary>
    public void RaiseSendBarrier(Func<OwnerSession, bool> isConcerned, LogIndex index)
    {
        _current = _current.WithSendBarrier(isConcerned, index);
        observers.SendBarrierRaised(isConcerned);
    }

    private void Set(Ownership next)
    {
        var before = _current;
        _current = next;
        var isSame = next.Owners.AsSpan().SequenceEqual(before.Owners.AsSpan())
            && next.Live.Select(static live => (live.Session, live.IsDraining))
                .SequenceEqual(before.Live.Select(static live => (live.Session, live.IsDraining)));
        if (!isSame)
            observers.OwnersChanged();
    }
}
