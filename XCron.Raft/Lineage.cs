using System.Collections.Immutable;

namespace XCron.Raft;

/// <summary>Where a leadership begins in a log.</summary>
/// <param name="Index">Its first entry, as far as that is known.</param>
/// <param name="Term">Its term.</param>
/// <param name="Id">Tells it from another leadership of that term. 0 if it has none, which matches any.</param>
internal readonly record struct LeadershipStart(LogIndex Index, Term Term, ulong Id);

/// <summary>
/// The latest leaderships of a log, also those within its snapshot. After a machine has gone back in time, a term can
/// have two leaders, and only their ids tell the two histories apart. Immutable. It changes only with the term.
/// </summary>
internal sealed class Lineage
{
    public const int MaxStarts = 1000;

    public static readonly Lineage Empty = new([]);

    /// <param name="starts">Indexes and terms rise.</param>
    public Lineage(ImmutableArray<LeadershipStart> starts) => Starts = starts;

    public ImmutableArray<LeadershipStart> Starts { get; }

    /// <summary>Of a snapshot that a version before 0.7 wrote, only the term of its last entry is known.</summary>
    public static Lineage Of(SnapshotMark? snapshot) => snapshot switch
    {
        null => Empty,
        { Lineage.Starts.IsEmpty: true } => new([new(snapshot.Index, snapshot.Term, 0)]),
        _ => snapshot.Lineage,
    };

    /// <summary>With one more entry at the end of the log.</summary>
    public Lineage Append(LogEntry entry) => Starts is [.., var last] && last.Term == entry.Term
        ? this
        : new(Last(MaxStarts - 1).Starts.Add(new(entry.Index, entry.Term, NoOps.LeadershipOf(entry))));

    public Lineage EndingAt(LogIndex last) => new(Starts.RemoveAll(start => start.Index > last));

    public Lineage Last(int count) => Starts.Length <= count ? this : new(Starts[^count..]);

    /// <summary>The id of the leadership of this term, or 0.</summary>
    public ulong IdOf(Term term)
    {
        for (var i = Starts.Length - 1; i >= 0 && Starts[i].Term >= term; i--)
        {
            if (Starts[i].Term == term)
                return Starts[i].Id;
        }

        return 0;
    }

    /// <summary>The term of an entry of the log, or null if the entry is older than all these leaderships.</summary>
    public Term? TermAt(LogIndex index)
    {
        for (var i = Starts.Length - 1; i >= 0; i--)
        {
            if (Starts[i].Index <= index)
                return Starts[i].Term;
        }

        return null;
    }
}
