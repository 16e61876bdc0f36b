namespace XCron.Raft.Core;

/// <summary>
/// Answers linearizable reads on the leader, after a majority has answered a round of heartbeats (thesis §6.4). Exists
/// for one leadership.
/// </summary>
/// <param name="core">The state of the leader.</param>
/// <param name="peers">The peers that confirm the leadership.</param>
/// <param name="rounds">The waiting reads and their rounds.</param>
/// <param name="heartbeats">Carry the round.</param>
/// <param name="firstOfTerm">The first entry of this term. Until it is committed, a leader does not know which entries
/// are committed (Raft §8).</param>
internal sealed class LeaderReads(
    RaftCore core, PeerSet peers, ReadRounds rounds, Heartbeats heartbeats, LogIndex firstOfTerm)
{
    private bool KnowsCommit => core.Log.Commit >= firstOfTerm;

    public void Add(ReadRounds.Read read)
    {
        if (!rounds.TryAdd(read))
            Answer(read, null);
    }

    /// <summary>Starts a round for the waiting reads, unless one is in progress.</summary>
    public void Begin()
    {
        if (rounds.IsAsking || !rounds.HasWaiting || !KnowsCommit)
            return;

        rounds.Begin(core.Log.Commit);
        foreach (var peer in peers.All)
            heartbeats.SendTo(peer);
        Confirm();
    }

    /// <summary>Call this when a peer has answered or the members have changed.</summary>
    public void Confirm()
    {
        if (!rounds.IsAsking || !peers.HaveQuorum(core.Membership, HasAnswered))
            return;

        var index = rounds.Index;
        foreach (var read in rounds.Confirm())
            Answer(read, index);
        Begin();
    }

    /// <summary>The leadership has ended. All waiting reads fail.</summary>
    public void End()
    {
        foreach (var read in rounds.All)
            Answer(read, null);
    }

    private bool HasAnswered(PeerProgress peer) => peer.AckedRound >= rounds.Round;

    private void Answer(ReadRounds.Read read, LogIndex? index)
    {
        if (read.From != NodeId.None)
        {
            core.Outbox.Send(new Message.ReadIndexResponse
            {
                From = core.Self,
                To = read.From,
                Term = core.Term,
                ReadId = read.Id,
                Accepted = index is not null,
                Index = index ?? LogIndex.Zero,
            });
        }
        else
        {
            core.Outbox.Add(
                index is { } known ? new Effect.ReadReady(read.Id, known) : new Effect.ReadFailed(read.Id));
        }
    }
}

/// <summary>
/// Linearizable reads on a leader (thesis §6.4). Each read waits for a round of heartbeats that starts after the read
/// arrived. A round is confirmed when a majority has answered it or a later one. Rounds have numbers, so late or
/// duplicated answers to old rounds do not confirm a new one.
/// </summary>
internal sealed class ReadRounds(int maxWaiting)
{
    private readonly List<Read> _waiting = [];
    private readonly List<Read> _asked = [];

    /// <summary>The newest round. Every heartbeat contains this number.</summary>
    public long Round { get; private set; }

    public bool IsAsking => _asked.Count > 0;

    public bool HasWaiting => _waiting.Count > 0;

    /// <summary>
    /// The commit index at the start of the round. It covers every write that was acknowledged before.
    /// </summary>
    public LogIndex Index { get; private set; }

    public bool TryAdd(Read read)
    {
        if (_waiting.Count >= maxWaiting)
            return false;

        _waiting.Add(read);
        return true;
    }

    public void Begin(LogIndex commit)
    {
        Round++;
        Index = commit;
        _asked.AddRange(_waiting);
        _waiting.Clear();
    }

    /// <summary>The reads of the confirmed round.</summary>
    public IReadOnlyList<Read> Confirm()
    {
        var confirmed = _asked.ToArray();
        _asked.Clear();
        return confirmed;
    }

    /// <summary>All reads that will not get an index from this leader.</summary>
    public IEnumerable<Read> All => _asked.Concat(_waiting);

    /// <param name="From">The node that asks, or <see cref="NodeId.None"/> for this node itself.</param>
    /// <param name="Id">The asker's number.</param>
    internal readonly record struct Read(NodeId From, long Id);
}
