namespace XCron.Raft.Core;

/// <summary>
/// Checks that another log belongs to the same history as this one. A leader's log always does (Raft §5.4), unless
/// some directories were replaced by older copies. docs/internals/raft.md has the rules.
/// </summary>
/// <param name="view">This log.</param>
/// <param name="commit">Its last entry that is known to be committed.</param>
internal readonly struct Agreement(LogView view, LogIndex commit)
{
    /// <summary>The leader's log has an entry at this index, which this leadership of this term has appended.</summary>
    /// <exception cref="LogDivergedException">It has another history.</exception>
    public void Require(LogIndex index, Term term, ulong leadership) =>
        ThrowIf(OfLeadership(term, leadership) ?? OfEntry(index, term));

    /// <summary>The leader's log has these leaderships, up to this entry.</summary>
    /// <exception cref="LogDivergedException">It has another history.</exception>
    public void Require(LogIndex last, Term lastTerm, Lineage lineage) => ThrowIf(Conflict(last, lastTerm, lineage));

    /// <summary>A sentence that says why such a log has another history, or null.</summary>
    public string? Conflict(LogIndex last, Term lastTerm, Lineage lineage)
    {
        foreach (var start in lineage.Starts)
        {
            if (OfLeadership(start.Term, start.Id) is { } conflict)
                return conflict;
        }

        return OfEntry(last, lastTerm)
            ?? (commit < last && lineage.TermAt(commit) is { } term ? OfEntry(commit, term) : null);
    }

    private static void ThrowIf(string? conflict)
    {
        if (conflict is not null)
            throw new LogDivergedException(conflict);
    }

    private string? OfLeadership(Term term, ulong id) => id != 0 && view.Lineage.IdOf(term) is not 0 and var own
        && own != id
        ? $"Term {term} has had two leaders. It has entries of one, and the cluster has entries of the other."
        : null;

    /// <summary>Terms never fall along a log, so this also works for entries that this log does not have.</summary>
    private string? OfEntry(LogIndex index, Term term)
    {
        var known = LogIndex.Max(view.Base, LogIndex.Min(index, commit));
        var own = view.TermAt(known);
        return (index < known ? term > own : index > known ? term < own : term != own)
            ? $"It has committed entry {known} of term {own}, but the leader has entry {index} of term {term}."
            : null;
    }
}
