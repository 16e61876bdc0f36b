using System.Collections.Immutable;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The debts that a ledger lists. A run reads its task a dozen times, and most readers need only the
/// <see cref="Summary"/>. So stored debts stay encoded until somebody asks for them, and unchanged debts are not
/// encoded again. The content never changes, and any thread can read it.
/// </summary>
internal sealed class DebtList
{
    public static readonly DebtList Empty = new([], encoded: null, DebtSummary.Of([]));

    private readonly DebtSummary _summary;

    // Invariant: at least one of the two is set. Threads that race to set the other one compute the same content.
    private ImmutableArray<Debt> _decoded;
    private Encoded? _encoded;

    private DebtList(ImmutableArray<Debt> decoded, Encoded? encoded, in DebtSummary summary)
    {
        _decoded = decoded;
        _encoded = encoded;
        _summary = summary;
    }

    public ref readonly DebtSummary Summary => ref _summary;

    /// <exception cref="InvalidDataException">The bytes are invalid.</exception>
    public static DebtList Read(ReadOnlySpan<byte> bytes, long withinMs) => bytes.IsEmpty
        ? Empty
        : new(decoded: default, new Encoded(bytes.ToArray(), withinMs), DebtFormat.Summarize(bytes, withinMs));

    /// <summary>Returns this list if it has that very array, so that its bytes are kept.</summary>
    public DebtList With(ImmutableArray<Debt> debts)
    {
        if (debts.IsEmpty)
            return Empty;
        return debts == _decoded ? this : new(debts, encoded: null, DebtSummary.Of(debts.AsSpan()));
    }

    public ImmutableArray<Debt> Decode()
    {
        if (_decoded.IsDefault)
            _decoded = DebtFormat.Decode(_encoded!.Bytes, _encoded.WithinMs, _summary.Count);
        return _decoded;
    }

    /// <param name="withinMs">The done_within of the ledger, on which the bytes depend.</param>
    public ReadOnlySpan<byte> Encode(long withinMs) => _summary.Count == 0 ? [] : EncodedFor(withinMs).Bytes;

    /// <summary>A copy that holds only the bytes. Decoding the copy does not make this list larger.</summary>
    public DebtList CopyEncoded(long withinMs) => new(decoded: default, EncodedFor(withinMs), _summary);

    private Encoded EncodedFor(long withinMs)
    {
        if (_encoded is { } known && known.WithinMs == withinMs)
            return known;
        return _encoded = new Encoded(DebtFormat.Encode(Decode().AsSpan(), withinMs), withinMs);
    }

    private sealed record Encoded(byte[] Bytes, long WithinMs);
}

/// <summary>What is known about the entries of a <see cref="DebtList"/> without decoding them.</summary>
internal struct DebtSummary()
{
    public int Count { get; private set; }

    public int DismissedCount { get; private set; }

    public int OutstandingCount { get; private set; }

    /// <summary>The time of the first outstanding entry, or 0.</summary>
    public long OldestOutstandingMs { get; private set; }

    public bool IsFirstOutstanding { get; private set; }

    /// <summary>The earliest deadline of the entries that are still in time, or long.MaxValue.</summary>
    public long NextDeadlineMs { get; private set; } = long.MaxValue;

    public static DebtSummary Of(ReadOnlySpan<Debt> debts)
    {
        var summary = new DebtSummary();
        foreach (ref readonly var debt in debts)
            summary.Add(debt);
        return summary;
    }

    /// <summary>Counts the next entry of a list.</summary>
    public void Add(in Debt debt)
    {
        if (debt.State == DebtState.InTime)
        {
            NextDeadlineMs = Math.Min(NextDeadlineMs, debt.DeadlineMs);
        }
        else if (debt.State == DebtState.Dismissed)
        {
            DismissedCount++;
        }
        else if (++OutstandingCount == 1)
        {
            OldestOutstandingMs = debt.ScheduledMs;
            IsFirstOutstanding = Count == 0;
        }

        Count++;
    }
}
