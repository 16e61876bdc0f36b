using XCron.Raft.Storage;

namespace XCron.Raft.Cluster;

/// <summary>
/// Keeps the <see cref="SeatNotes"/> of this node, and says what they mean. docs/internals/raft.md has the steps of a
/// move. Thread-safe.
/// </summary>
internal sealed class Seat(IDisk disk, MemberOptions options, ClusterTrace trace)
{
    private const int MaxAsked = 16;

    private readonly ClusterTerms _terms = options.Terms;
    private readonly Lock _gate = new();

    // Replaced under the gate, after the file.
    private volatile SeatNotes _notes = SeatFile.Load(disk);

    public SeatNotes Notes => _notes;

    /// <summary>Why this node only answers questions about itself, or null.</summary>
    public string? WhyDiverged => _notes is { Loss: SeatLoss.Diverged, Cause: var cause }
        ? $"this node may hold changes that the cluster has lost, so it takes no part and keeps its files. {cause} "
            + _terms.HowToSaveLostChanges
        : null;

    /// <summary>Returns the stored members if this node may have moved. The node must not be running.</summary>
    public Membership? ReadMembersUnlessHere() =>
        _notes.Address == options.Address ? null : DirectoryExamination.Examine(disk).Membership;

    /// <param name="stored">The result of <see cref="ReadMembersUnlessHere"/>.</param>
    /// <param name="self">This node.</param>
    public Origin OriginOf(Membership? stored, NodeId self) => new(options.Address)
    {
        IsMoving = !_notes.Asked.IsEmpty || (stored?.Find(self) is { } own && own.Address != options.Address),
        IsTrusted = _notes.IsTrusted,
    };

    /// <exception cref="FormationException">The node has retired.</exception>
    /// <exception cref="LogDamagedException">The directory is outdated.</exception>
    public void ThrowIfLost()
    {
        if (_notes.Loss == SeatLoss.Retired)
            throw RetirementOf(_notes.Cause);
        if (_notes.Loss == SeatLoss.Outdated)
            throw new LogDamagedException(_notes.Cause);
    }

    /// <summary>Call this before asking for this node's address. Do not ask if it returns false.</summary>
    public bool TryNoteAsking() => TryChange(notes => notes.Asked.Contains(options.Address)
        ? notes
        : notes with { Asked = [.. notes.Asked.TakeLast(MaxAsked - 1), options.Address] });

    /// <summary>A committed membership has this node at its address, and no earlier move is still open.</summary>
    public bool TryConfirm(LogIndex index) => TryChange(notes =>
        notes.Loss != SeatLoss.None
        || (notes is { Asked.IsEmpty: true, IsTrusted: false } && notes.Address == options.Address)
            ? notes
            : new SeatNotes { Address = options.Address, Index = index });

    /// <summary>Keeps this directory out for good, and returns the exception that ends the node.</summary>
    public FormationException Retire(string cause)
    {
        Lose(SeatLoss.Retired, cause);
        return RetirementOf(cause);
    }

    /// <summary>Records a failure of the node if it says that the log does not fit the cluster.</summary>
    public void Failed(Exception failure)
    {
        if (failure is LogDamagedException { IsOutdated: true })
            Lose(SeatLoss.Outdated, failure.Message);
        else if (failure is LogDivergedException diverged)
            Lose(SeatLoss.Diverged, diverged.Evidence);
    }

    private FormationException RetirementOf(string cause) => new(
        $"{cause} This {_terms.Directory} no longer takes part in the cluster. To use this machine as a new node, "
        + $"{_terms.HowToRejoin}, and start it with {_terms.Join}.");

    /// <summary>If the file cannot be written, the next process comes to the same end.</summary>
    private void Lose(SeatLoss loss, string cause) => TryChange(notes => notes with { Loss = loss, Cause = cause });

    private bool TryChange(Func<SeatNotes, SeatNotes> change)
    {
        lock (_gate)
        {
            var next = change(_notes);
            try
            {
                if (!ReferenceEquals(next, _notes))
                    SeatFile.Save(disk, next);
                _notes = next;
                return true;
            }
            catch (IOException failure)
            {
                trace.SeatNotNoted(SeatFile.Name, failure.Message);
                return false;
            }
        }
    }
}
