namespace XCron.Raft.Core;

/// <summary>Decides for whom a node votes (Raft §5.2, §5.4.1; thesis §4.2.3, §9.6).</summary>
internal sealed class Voting(RaftCore core)
{
    // The address of the process that got the last vote. A copy of that node must not get the same vote again.
    private string? _votedAt;

    /// <summary>The last candidate that was refused because it has another history, and the term of that.</summary>
    public (NodeId Candidate, Term Term) Conflict { get; private set; }

    /// <summary>A PreVote is not binding. Nothing is written, and no timer is restarted.</summary>
    public void AnswerPreVote(Message.VoteRequest request, long nowMs)
    {
        var granted = request.Term > core.Term && !IsLeaderFresh(nowMs) && MayLead(request);

        // A refusal contains this node's term. A candidate with an old term has to learn it, or nobody could ever win
        // (etcd 8243).
        core.Outbox.Send(new Message.VoteResponse
        {
            From = core.Self,
            To = request.From,
            Term = granted ? request.Term : core.Term,
            PreVote = true,
            Granted = granted,
            Receiver = request.Origin?.Address,
        });
    }

    /// <summary>
    /// The leader was heard recently. So ignore other candidates and their terms, unless the leader itself wants to
    /// hand over.
    /// </summary>
    public bool IsDisruptive(Message.VoteRequest request, long nowMs) =>
        request.Term > core.Term && !request.Transfer && IsLeaderFresh(nowMs);

    /// <summary>
    /// The request has the same term as this node. The candidate does not have to be in this node's configuration,
    /// which may be outdated (thesis §4.2.2).
    /// </summary>
    public void AnswerVote(Message.VoteRequest request, long nowMs)
    {
        // This node has already voted for the candidate. Repeat the answer.
        var address = request.Origin?.Address;
        var isFree = core.Vote == NodeId.None
            ? core.Leader == NodeId.None
            : core.Vote == request.From && _votedAt == address;
        var granted = isFree && MayLead(request);
        if (granted)
        {
            // A node that votes for another one stops asking for votes itself.
            core.VoteFor(request.From);
            _votedAt = address;
            if (core.Role.Kind == RaftRole.PreCandidate)
                core.BecomeFollower(core.Term, NodeId.None, nowMs);
            else
                core.Clock.Restart(nowMs);
        }

        core.Outbox.SendWhenDurable(new Message.VoteResponse
        {
            From = core.Self, To = request.From, Term = core.Term, PreVote = false, Granted = granted,
            Receiver = address,
        });
    }

    private bool IsLeaderFresh(long nowMs) =>
        core.Role.Kind == RaftRole.Leader || core.Clock.IsLeaderFresh(nowMs);

    /// <summary>If a candidate with another history won, this node would have to stop.</summary>
    private bool MayLead(Message.VoteRequest request)
    {
        if (!IsUpToDate(request))
            return false;
        if (core.Log.Agreement.Conflict(request.LastIndex, request.LastTerm, request.Lineage) is null)
            return true;

        Conflict = (request.From, core.Term);
        return false;
    }

    private bool IsUpToDate(Message.VoteRequest request)
    {
        var lastTerm = core.Log.View.LastTerm;
        return request.LastTerm > lastTerm
            || (request.LastTerm == lastTerm && request.LastIndex >= core.Log.LastIndex);
    }
}
