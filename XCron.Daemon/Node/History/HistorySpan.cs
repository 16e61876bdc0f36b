using XCron.Daemon.State.Encodings;
using XCron.Proto.History;
using XCron.Raft;

namespace XCron.Daemon.Node.History;

/// <summary>
/// The position of a row, which is the same on every node. The term comes first, because a log that was cut by a
/// recovery uses its indexes again, in a later term. The default is the beginning of the log.
/// </summary>
internal readonly record struct Position(long Term, long Entry, int Ordinal) : IComparable<Position>
{
    public static readonly Position Last = new(long.MaxValue, 0, 0);

    /// <summary>The position just before this one. No earlier row comes after it.</summary>
    public Position Before => this with { Ordinal = Ordinal - 1 };

    public static bool operator <(Position left, Position right) => left.CompareTo(right) < 0;

    public static bool operator >(Position left, Position right) => left.CompareTo(right) > 0;

    public static bool operator <=(Position left, Position right) => left.CompareTo(right) <= 0;

    public static bool operator >=(Position left, Position right) => left.CompareTo(right) >= 0;

    public static Position Min(Position one, Position other) => one < other ? one : other;

    public static Position Max(Position one, Position other) => one > other ? one : other;

    /// <summary>The position after all rows of this entry.</summary>
    public static Position EndOf(Term term, LogIndex index) => new(term.Value, index.Value, int.MaxValue);

    public static Position Of(HistoryRow row) => new(row.Term, row.Entry, row.Ordinal);

    public static Position Of(PositionMessage? message) =>
        message is null ? default : new(message.Term, message.Entry, message.Ordinal);

    public PositionMessage ToMessage() => new() { Term = Term, Entry = Entry, Ordinal = Ordinal };

    public int CompareTo(Position other) => (Term, Entry, Ordinal).CompareTo((other.Term, other.Entry, other.Ordinal));

    // The generated one would print Before, and so never end.
    public override string ToString() => $"{Term}/{Entry}/{Ordinal}";
}

/// <summary>A part of the log, of which somebody has all rows.</summary>
/// <param name="After">Not included.</param>
/// <param name="Until">Included.</param>
/// <param name="SinceMs">All rows up to the position After have ended by this time.</param>
/// <param name="UntilMs">All rows up to the position Until have ended by this time.</param>
/// <param name="OldestMs">No row in it has an earlier <see cref="HistoryQuery.TimeOf"/>.</param>
internal readonly record struct HistorySpan(Position After, Position Until, long SinceMs, long UntilMs, long OldestMs)
{
    /// <summary>When an import last brought tasks whose earlier runs are not in this log, or 0.</summary>
    public long ImportedMs { get; init; }

    /// <summary>The span has every row that has ended after this time, up to its position Until.</summary>
    public long CompleteSinceMs => Math.Max(SinceMs, ImportedMs);

    /// <summary>For two spans that touch.</summary>
    public HistorySpan Join(HistorySpan other) => (After < other.After ? this : other) with
    {
        Until = Position.Max(Until, other.Until),
        UntilMs = Math.Max(UntilMs, other.UntilMs),
        OldestMs = Math.Min(OldestMs, other.OldestMs),
        ImportedMs = Math.Max(ImportedMs, other.ImportedMs),
    };

    /// <summary>The part that is also in the gap, or null.</summary>
    public HistorySpan? Within(Gap gap) => After >= gap.Until || Until <= gap.After ? null : this with
    {
        After = Position.Max(After, gap.After),
        Until = Position.Min(Until, gap.Until),
        // If the beginning is cut off, the rows that are now before the span can have ended as late as UntilMs.
        SinceMs = After < gap.After ? UntilMs : SinceMs,
    };
}

/// <summary>A part of the log, of which this node has no rows.</summary>
internal readonly record struct Gap(Position After, Position Until);

/// <summary>A span with its rows, which are an encoded <see cref="HistoryRows"/>.</summary>
internal sealed record HistoryChunk(HistorySpan Span, ReadOnlyMemory<byte> Rows)
{
    public int CountRows()
    {
        var count = 0;
        for (var rows = new WireReader(Rows.Span); !rows.AtEnd; count++)
            rows.Skip(rows.ReadTag());
        return count;
    }

    /// <inheritdoc cref="HistorySpan.Within"/>
    public HistoryChunk? Within(Gap gap) => Span.Within(gap) is not { } part ? null
        : part == Span ? this
        : new(part, Rows[BytesUpTo(part.After)..BytesUpTo(part.Until)]);

    /// <summary>How many bytes at the start of Rows hold the rows up to and including this position.</summary>
    private int BytesUpTo(Position last)
    {
        var rows = new WireReader(Rows.Span);
        var bytes = 0;
        while (!rows.AtEnd && rows.ReadTag() != 0
            && Position.Of(HistoryRow.Parser.ParseFrom(rows.ReadBytes())) <= last)
            bytes = Rows.Length - rows.Rest.Length;
        return bytes;
    }
}
