using System.Collections.Immutable;
using System.Text;
using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The latest changes that people have made. It is part of the state. Only the applier changes it, through
/// <see cref="ChangeRecorder"/> or a restore. Any thread can read it.
/// </summary>
internal sealed class Journal(Func<ClusterVersion> version)
{
    public const int MaxBytes = 8 * 1024 * 1024;

    /// <summary>Beyond that, the two gaps with the most similar names become one.</summary>
    public const int MaxGaps = 64;

    /// <summary>As long as the name of a task can be.</summary>
    public const int MaxPrefixCharacters = 128;

    /// <summary>Finding who has most reads all entries, so a full journal makes room for several at once.</summary>
    private const int SpareBytes = 16 * 1024;

    private static readonly StrictParser<ChangeEntry> Parser = new(ChangeEntry.Parser);

    // Volatile: readers on other threads get the list as it is after some change. They read the rest afterwards.
    private volatile ImmutableList<JournalEntry> _entries = [];
    private volatile bool _hasForgotten;

    // Invariant: sorted by prefix, each prefix once.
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
        Bytes -= entry.Bytes;
    }

    /// <summary>There were changes before the oldest entry.</summary>
    public void NoteForgotten() => _hasForgotten = true;

    /// <summary>Adds an entry of a backup at its old place, and returns a <see cref="ResultCode"/>.</summary>
    public int Restore(RestoreChange restored)
    {
        if (restored.Entry is null)
            return ResultCode.Invalid;
        var entry = restored.Entry.Clone();
        var isMerge = IsShared && !_entries.IsEmpty;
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
        var entry = JournalEntry.Of(change);
        var index = IndexOf(entry.Order);
        if (index >= 0)
            return false;
        _entries = _entries.Insert(~index, entry);
        Bytes += entry.Bytes;
        while (Bytes > MaxBytes)
            MakeRoom();
        return true;
    }

    private void MakeRoom()
    {
        if (!IsShared)
        {
            NoteForgotten();
            Remove(_entries[0]);
            return;
        }

        DateForgotten();
        foreach (var dropped in JournalShares.FindLargest(_entries)
            .TakeWhile(next => Bytes > MaxBytes || Bytes - next.Bytes >= MaxBytes - SpareBytes))
        {
            // Every team sees the calendars. A summary can have former names that begin in another way.
            var change = dropped.Decode();
            var prefix = change.Kind == ChangeKind.Calendar ? "" : change.Name;
            foreach (var name in change.Names.Append(change.FormerName)
                .Where(name => name.Length > 0 && !name.StartsWith(prefix, StringComparison.Ordinal)).Append(prefix))
                NoteGap(string.Concat(name.TakeWhile(IsInPrefix).Take(MaxPrefixCharacters)), change.TimeMs);
            Remove(dropped);
        }

        // The address of a node can have other characters, which a backup could not write.
        static bool IsInPrefix(char next) => next is > ' ' and <= '~' and not '=';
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
        List<JournalGap> gaps = [.. _gaps];
        Put(prefix, untilMs);
        while (gaps.Count > MaxGaps)
        {
            var index = Enumerable.Range(1, gaps.Count - 1).MaxBy(SharedLength);
            var one = gaps[index - 1];
            var other = gaps[index];
            var length = SharedLength(index);
            gaps.RemoveRange(index - 1, 2);
            Put(one.Prefix[..length], Math.Max(one.UntilMs, other.UntilMs));
        }

        _gaps = [.. gaps];

        int SharedLength(int index) => gaps[index].Prefix.AsSpan().CommonPrefixLength(gaps[index - 1].Prefix);

        void Put(string name, long timeMs)
        {
            var index = gaps.FindLastIndex(gap => string.CompareOrdinal(gap.Prefix, name) <= 0);
            if (index >= 0 && gaps[index].Prefix == name)
                gaps[index] = new JournalGap { Prefix = name, UntilMs = Math.Max(timeMs, gaps[index].UntilMs) };
            else
                gaps.Insert(index + 1, new JournalGap { Prefix = name, UntilMs = timeMs });
        }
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

    /// <summary>In UTF-8.</summary>
    public ReadOnlySpan<byte> Name => Encoded.Span[NameRange];

    /// <summary>Tells keys and addresses apart. It is the same on every node.</summary>
    public long ByHash { get; private init; }

    private Range NameRange { get; init; }

    public static JournalEntry Of(ChangeEntry change)
    {
        var encoded = change.ToByteString();
        var name = Encoding.UTF8.GetBytes(change.Name);
        var start = encoded.Span.IndexOf(name);
        return new JournalEntry(change.Order, change.Call, change.TaskId, encoded)
        {
            NameRange = start..(start + name.Length),
            ByHash = change.By.Aggregate(0L, static (hash, next) => unchecked((hash * 1_000_003) + next)),
        };
    }

    public ChangeEntry Decode() => ChangeEntry.Parser.ParseFrom(Encoded);
}
