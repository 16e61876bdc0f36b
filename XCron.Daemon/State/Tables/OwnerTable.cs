using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Tables;

/// <summary>The latest <see cref="Ownership"/>. Only the applier changes it. Any thread can read it.</summary>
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

    public ApplyResult Apply(ChangeNode command, ChangeRecorder changes)
    {
        var before = _current.Drained.Except(command.Gone.Select(static node => new NodeId(node)));
        var after = command.Action switch
        {
            ChangeAction.Drain => before.Add(new NodeId(command.NodeId)),
            ChangeAction.Resume => before.Remove(new NodeId(command.NodeId)),
            _ => null,
        };
        Set(_current.WithDrained(after ?? before));
        if (after?.Count == before.Count)
            return new ApplyResult(ResultCode.Ok);

        // A call may repeat its command, and still has only one entry.
        changes.Withdraw();
        if (!command.IsWithdrawn)
            changes.Note(ChangeKind.Node, command.Host, command.Action, null, null);
        return new ApplyResult(ResultCode.Ok);
    }

    /// <summary>A task was deleted, or a queue paused, while these sessions may have had attempts.</summary>
    public void Recalled(Func<OwnerSession, bool> isConcerned, LogIndex index)
    {
        _current = _current.Recall(isConcerned, index);
        observers.AttemptsRecalled(isConcerned);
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
