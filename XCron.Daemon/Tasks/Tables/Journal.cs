using System.Collections.Immutable;
using Google.Protobuf;
using XCron.Daemon.Tasks.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tasks.Tables;

/// <summary>
/// The latest changes that people have made. It is part of the state. Only the applier changes it, through
/// <see cref="ChangeRecorder"/> or a restore. Any thread can read it.
/// </summary>
internal sealed class Journal(Func<ClusterVersion> version)
{
    public const int MaxBytes = 8 * 1024 * 1024;

    /// <summary>Beyond that, the oldest gap counts for all names.</summary>
    public const int MaxGaps = 64;

    private static readonly StrictParser<ChangeEntry> Parser = new(ChangeEntry.Parser);

    private readonly JournalShares _shares = new();

    // Volatile: readers on other threads get the list as it is after some change. They read the rest afterwards.
    private volatile ImmutableList<JournalEntry> _entries = [];
    private volatile bool _hasForgotten;
    private volatile JournalGap[] _gaps = [];

    /// <summary>Oldest first. Invariant: sorted by order, each order once.</summary>
    public ImmutableList<JournalEntry> Entries => _entries;

    public bool IsShared => version().Has(Rule.SharedJournal);

    /// <summary>Its memory. For the applier.</summary>
    public long Bytes { get; private set; }

    /// <summary>Whether a change since this time, of a name with this prefix, may be missing.</summary>
    public bool MayLack(string prefix, long fromMs) =>
        (_hasForgotten && (_entries is not [var oldest, ..] || oldest.Decode().TimeMs >= fromMs))
        || Array.Exists(_gaps, gap => gap.UntilMs >= fromMs
            && prefix.AsSpan().CommonPrefixLength(gap.Prefix) == Math.Min(prefix.Length, gap.Prefix.Length));

    /// <summary>Gives the entry its order. The clocks of nodes differ, so the time alone would not do.</summary>
    public void Add(ChangeEntry entry)
    {
        entry.Order = Math.Max(entry.TimeMs * 1000, _entries.IsEmpty ? 0 : _entries[^1].Order + 1);
        Insert(entry);
    }

    public void Remove(JournalEntry entry)
    {
        _entries = _entries.RemoveAt(_entries.BinarySearch(entry, JournalEntry.ByOrder));
        _shares.Remove(entry);
        Bytes -= entry.Bytes;
    }

    /// <summary>There were changes before the oldest entry.</summary>
    public void NoteForgotten() => _hasForgotten = true;

    /// <summary>Adds an entry of a backup at its old place, and returns a <see cref="ResultCode"/>.</summary>
    public int Restore(RestoreChange restored)
    {
        if (restored.Entry is null)
            return ResultCode.Invalid;
        var (entry, isMerge) = (restored.Entry.Clone(), IsShared && !_entries.IsEmpty);
        if (isMerge && entry.Order < _entries[0].Order)
            DateForgotten();
        if (restored.HasForgotten && isMerge && entry.Order > _entries[0].Order)
            NoteGap("", entry.TimeMs);
        else if (restored.HasForgotten)
            NoteForgotten();
        foreach (var gap in restored.Gaps)
            NoteGap(gap.Prefix, gap.UntilMs);

        // Two clusters can have given the same order to different changes.
        while (isMerge && IndexOf(entry.Order) is >= 0 and var index && KeyOf(_entries[index].Decode()) != KeyOf(entry))
            entry.Order++;
        return Insert(entry) ? ResultCode.Ok : ResultCode.Unchanged;

        static (long, ChangeAction, string, long, long) KeyOf(ChangeEntry one) =>
            (one.TimeMs, one.Action, one.Name, one.TaskId, one.ScheduledMs);
    }

    public void WriteTo(SnapshotHeader header)
    {
        header.Journal.Add(_entries.Select(static entry => entry.Encoded));
        header.JournalHasForgotten = _hasForgotten;
        header.JournalGaps.Add(_gaps);
    }

    /// <exception cref="InvalidDataException">An entry is invalid.</exception>
    public void Load(SnapshotHeader header)
    {
        _hasForgotten = header.JournalHasForgotten;
        _gaps = [.. header.JournalGaps];
        if (!header.Journal.All(encoded => Insert(Parser.Parse(encoded.Span))))
            throw new InvalidDataException("The journal of the snapshot has an entry twice.");
    }

    private int IndexOf(long order) => _entries.BinarySearch(new(order, 0, 0, ByteString.Empty), JournalEntry.ByOrder);

    private bool Insert(ChangeEntry change)
    {
        var entry = new JournalEntry(change.Order, change.Call, change.TaskId, change.ToByteString());
        var index = IndexOf(entry.Order);
        if (index >= 0)
            return false;
        _entries = _entries.Insert(~index, entry);
        _shares.Add(entry, change);
        Bytes += entry.Bytes;
        while (Bytes > MaxBytes)
            DropOne();
        return true;
    }

    private void DropOne()
    {
        if (!IsShared)
        {
            NoteForgotten();
            Remove(_entries[0]);
            return;
        }

        DateForgotten();
        var dropped = _shares.NextToDrop;
        var change = dropped.Decode();
        NoteGap(change.Kind == ChangeKind.Calendar ? "" : JournalShares.FirstWordOf(change.Name), change.TimeMs);
        if (change.FormerName.Length > 0)
            NoteGap(JournalShares.FirstWordOf(change.FormerName), change.TimeMs);
        Remove(dropped);
    }

    /// <summary>Turns "before the oldest entry" into a time, because another entry may become the oldest.</summary>
    private void DateForgotten()
    {
        if (_hasForgotten)
            NoteGap("", _entries[0].Decode().TimeMs);
        _hasForgotten = false;
    }

    private void NoteGap(string prefix, long untilMs)
    {
        var gaps = _gaps.Append(new JournalGap { Prefix = prefix, UntilMs = untilMs })
            .OrderByDescending(static gap => gap.UntilMs).ThenBy(static gap => gap.Prefix, StringComparer.Ordinal)
            .DistinctBy(static gap => gap.Prefix).ToArray();
        if (gaps.Length > MaxGaps)
            gaps = [.. gaps[..^2], new JournalGap { UntilMs = gaps[^2].UntilMs }];
        _gaps = [.. gaps.DistinctBy(static gap => gap.Prefix)];
    }
}

/// <summary>An encoded ChangeEntry, with the fields by which it is found.</summary>
internal sealed record JournalEntry(long Order, long Call, long TaskId, ByteString Encoded)
{
    /// <summary>What an entry takes in memory beside its encoding.</summary>
    private const int ObjectBytes = 160;

    public static Comparer<JournalEntry> ByOrder { get; } =
        Comparer<JournalEntry>.Create(static (one, other) => one.Order.CompareTo(other.Order));

    public int Bytes => ObjectBytes + Encoded.Length;

    public ChangeEntry Decode() => ChangeEntry.Parser.ParseFrom(Encoded);
}
