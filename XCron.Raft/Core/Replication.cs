namespace XCron.Raft.Core;

/// <summary>
/// Makes a peer's log equal to the leader's log (Raft §5.3): finds where they match, and decides what to send and how
/// much.
/// </summary>
internal sealed class Replication(RaftCore core)
{
    public void SendTo(PeerProgress peer)
    {
        while (MaySend(peer) && TryEntries(peer, out var entries))
        {
            Send(peer, peer.Next, entries);
            if (entries.Length == 0)
                return;
        }
    }

    /// <returns>Whether more entries are known to be replicated than before.</returns>
    public bool Accepted(PeerProgress peer, LogIndex match)
    {
        if (match > core.Log.LastIndex)
            return false; // cannot be of this term; nothing is concluded from it

        var isNews = peer.Accepted(match);
        if (isNews)
            (peer.AdvancedMs, peer.BehindSinceMs) = (core.NowMs, null);
        var meets = peer.State == PeerState.Probe
            || (peer.State == PeerState.Snapshot && peer.Match >= core.Log.View.Base);
        if (meets)
            peer.BecomeReplicate();
        return isNews;
    }

    public void Rejected(PeerProgress peer, Message.AppendResponse response)
    {
        var isStale = peer.State switch
        {
            PeerState.Probe => response.RejectedPrev != peer.Next.Previous,
            PeerState.Replicate => response.RejectedPrev <= peer.Match,
            _ => true,
        };
        if (isStale)
            return;

        // The peer returns its term at that index and the first entry with this term. So the search skips a whole term
        // at a time.
        var view = core.Log.View;
        var next = response.ConflictIndex;
        var isTermKnown = response.ConflictTerm > default(Term);
        if (isTermKnown && view.LastOf(response.ConflictTerm, response.RejectedPrev) is { } last)
            next = last.Next;
        peer.BecomeProbe(LogIndex.Min(next, response.RejectedPrev));
    }

    public void HeartbeatAnswered(PeerProgress peer, long nowMs)
    {
        if (nowMs - peer.CheckedMs < core.Options.HeartbeatIntervalMs)
            return;

        peer.CheckedMs = nowMs;
        peer.IsProbing = false;
        if (peer.State != PeerState.Replicate || peer.IsHeldUp)
            return;

        if (peer.Match < peer.SentChecked && peer.Loading is null)
            Nudge(peer);
        peer.SentChecked = peer.Next.Previous;
    }

    public void Loaded(PeerProgress peer, LogIndex from, LogEntry[] entries)
    {
        if (peer.Loading != from)
            return;

        peer.Loading = null;
        if (peer.Next != from || peer.State == PeerState.Snapshot)
            return;

        // The log may have been cut in the meantime, on disk or in memory.
        if (entries.Length == 0 || from.Previous < core.Log.View.Base)
            OfferInstead(peer);
        else if (core.Log.View.Matches(entries[^1].Index, entries[^1].Term))
            Send(peer, from, entries);
    }

    public void Offer(PeerProgress peer)
    {
        if (core.Log.Snapshot is not { } snapshot)
            return;

        core.Outbox.Send(new Message.SnapshotOffer
        {
            From = core.Self, To = peer.Id, Term = core.Term, Index = snapshot.Index, EntryTerm = snapshot.Term,
            Lineage = snapshot.Lineage,
        });
    }

    private bool MaySend(PeerProgress peer) => peer.Loading is null && !peer.IsHeldUp && peer.State switch
    {
        PeerState.Probe => !peer.IsProbing,
        PeerState.Replicate => peer.Next <= core.Log.LastIndex && !peer.IsWindowFull(core.Options),
        _ => false,
    };

    private bool TryEntries(PeerProgress peer, out LogEntry[] entries)
    {
        var log = core.Log;
        entries = [];
        if (peer.Next.Previous < log.View.Base)
        {
            OfferInstead(peer);
            return false;
        }

        if (peer.Next > log.LastIndex)
            return true;

        if (!log.View.IsCached(peer.Next))
        {
            peer.Loading = peer.Next;
            core.Outbox.Add(new Effect.LoadEntries(peer.Id, peer.Next, core.Options.MaxAppendBytes));
            return false;
        }

        entries = log.View.Slice(
            peer.Next, log.LastIndex, core.Options.MaxAppendEntries, core.Options.MaxAppendBytes);
        return true;
    }

    /// <summary>
    /// The entries that were sent in the last interval are not answered yet. Send an empty append after them to find
    /// out why. If entries were lost, the peer rejects it. If only answers were lost, the peer accepts it, which opens
    /// the window again. If the peer is just slow, this costs nothing.
    /// </summary>
    private void Nudge(PeerProgress peer)
    {
        if (peer.Next.Previous < core.Log.View.Base)
            OfferInstead(peer);
        else
            Send(peer, peer.Next, []);
    }

    private void OfferInstead(PeerProgress peer)
    {
        peer.BecomeSnapshot(core.Log.Snapshot?.Index ?? LogIndex.Zero);
        Offer(peer);
    }

    private void Send(PeerProgress peer, LogIndex first, LogEntry[] entries)
    {
        var prev = first.Previous;
        var prevTerm = core.Log.View.TermAt(prev);
        core.Outbox.Send(new Message.AppendRequest
        {
            From = core.Self,
            To = peer.Id,
            Term = core.Term,
            PrevIndex = prev,
            PrevTerm = prevTerm,
            PrevLeadership = core.Log.View.Lineage.IdOf(prevTerm),
            Commit = core.Log.Commit,
            Entries = entries,
        });
        peer.CommitSent = LogIndex.Max(peer.CommitSent, LogIndex.Min(core.Log.Commit, prev + entries.Length));
        if (peer.State == PeerState.Probe)
        {
            peer.IsProbing = true;
            return;
        }

        var bytes = 0L;
        foreach (var entry in entries)
            bytes += ReplicaLog.CostOf(entry.Payload);
        if (entries.Length > 0)
            peer.Sent(entries[^1].Index, bytes);
    }
}

/// <summary>
/// The regular message of a leader. It contains the commit index (Raft §5.3), the current round of reads (thesis §6.4),
/// and which proposals have arrived.
/// </summary>
internal sealed class Heartbeats(
    RaftCore core, ReadRounds rounds, DuplicateFilter proposals, LinkTrial trial, DigestRounds digests)
{
    private readonly long _startMs = core.NowMs;

    public long LedMs => core.NowMs - _startMs;

    /// <param name="peer">The receiver.</param>
    /// <param name="isNews">Whether it only reports a new commit index. Such a heartbeat is not answered.</param>
    public void SendTo(PeerProgress peer, bool isNews = false)
    {
        // A peer that is behind the start of the log gets a snapshot, and needs no commit index until then.
        var view = core.Log.View;
        var isKnown = peer.Match >= view.Base;
        var matchTerm = isKnown ? view.TermAt(peer.Match) : default;
        peer.CommitSent = core.Log.Commit;
        core.Outbox.Send(new Message.Heartbeat
        {
            From = core.Self,
            To = peer.Id,
            Term = core.Term,
            Commit = core.Log.Commit,
            Match = isKnown ? peer.Match : LogIndex.Zero,
            MatchTerm = matchTerm,
            MatchLeadership = view.Lineage.IdOf(matchTerm),
            Receiver = peer.Origin?.Address,
            Round = rounds.Round,
            Proposal = proposals.Of(peer.Id),
            IsNews = isNews,
            LedMs = LedMs,
            IsAhead = peer.IsAhead,
            Trial = trial.Order,
            Digests = isNews ? [] : digests.All,
        });
    }
}
