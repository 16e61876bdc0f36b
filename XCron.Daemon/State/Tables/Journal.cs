using System.Collections.Immutable;
using System.Text;
using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The latest changes that people have made, as listChanges shows them. The journal is part of the state. Only the
/// applier changes it, through <see cref="ChangeRecorder"/> or a restore. Any thread can read it.
/// </summary>
/// <remarks>
/// A full journal drops entries, and notes this as a gap. For example, after it has dropped Monday's entries for
/// "pay/eu", a search for "pay/" since Monday may be incomplete, but a search since Tuesday is complete. Before the
/// cluster version 0.5, the journal drops its oldest entries, and only notes that it has forgotten some.
/// </remarks>
internal sealed class Journal(Func<ClusterVersion> version)
{
    public const int MaxBytes = 8 * 1024 * 1024;

    /// <summary>If there are more gaps, the two with the most similar prefixes become one.</summary>
    public const int MaxGaps = 64;

    /// <summary>As long as the name of a task can be.</summary>
    public const int MaxPrefixCharacters = 128;

    /// <summary>
    /// The choice of what to drop reads all entries, so a full journal frees up to this much more at once.
    /// </summary>
    private const int SpareBytes = 16 * 1024;

    /// <summary>The prefix of a gap that concerns every name.</summary>
    private const string AllNames = "";

    private static readonly StrictParser<ChangeEntry> Parser = new(ChangeEntry.Parser);

    // Volatile: readers on other threads get the list as it is after some change. They read the rest afterwards.
    private volatile ImmutableList<JournalEntry> _entries = [];

    // Whether changes from before the oldest entry are missing.
    private volatile bool _hasForgotten;

    // Invariant: sorted by prefix, each prefix once.
    private volatile JournalGap[] _gaps = [];

    /// <summary>Oldest first. Invariant: sorted by order, each order once.</summary>
    public ImmutableList<JournalEntry> Entries => _entries;

    /// <summary>
    /// Whether a full journal drops the entries of its heaviest user (<see cref="JournalShares"/>), and not just the
    /// oldest entries.
    /// </summary>
    public bool IsShared => version().Has(Rule.SharedJournal);

    /// <summary>The memory that the entries take. For the applier.</summary>
    public long Bytes { get; private set; }

    /// <summary>Whether a change since this time, of a name with this prefix, may be missing.</summary>
    public bool MayLack(string prefix, long fromMs)
    {
        if (_hasForgotten && !HasEntryBefore(fromMs))
            return true;
        return Array.Exists(_gaps, gap => gap.UntilMs >= fromMs && Overlap(prefix, gap.Prefix));

        // Some name has both prefixes if one prefix begins with the other.
        static bool Overlap(string first, string second) =>
            first.AsSpan().CommonPrefixLength(second) == Math.Min(first.Length, second.Length);
    }

    /// <summary>
    /// Adds a new entry. Its order is its time in microseconds, but always higher than that of the last entry, because
    /// the clocks of nodes differ.
    /// </summary>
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

    /// <summary>Adds an entry of a backup at its old position, and returns a <see cref="ResultCode"/>.</summary>
    public int Restore(RestoreChange restored)
    {
        if (restored.Entry is null)
            return ResultCode.Invalid;
        var entry = restored.Entry.Clone();

        // Both the journal and the backup can say "changes before my oldest entry are missing". In a merge, only one of
        // the two oldest entries stays the oldest. So the note of the other side becomes a gap for all names, up to the
        // time of its oldest entry. A backup sends its note with its oldest entry.
        var isMerge = IsShared && !_entries.IsEmpty;
        if (isMerge && entry.Order < _entries[0].Order)
            TurnForgottenIntoGap();
        if (restored.HasForgotten && isMerge && entry.Order > _entries[0].Order)
            NoteGap(AllNames, entry.TimeMs);
        else if (restored.HasForgotten)
            NoteForgotten();
        foreach (var gap in restored.Gaps)
            NoteGap(gap.Prefix, gap.UntilMs);

        // Two clusters can have given the same order to different changes.
        while (isMerge && IsOrderTakenByOtherChange(entry))
            entry.Order++;
        return Insert(entry) ? ResultCode.Ok : ResultCode.Unchanged;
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

    private bool HasEntryBefore(long timeMs) => _entries is [var oldest, ..] && oldest.Decode().TimeMs < timeMs;

    private bool IsOrderTakenByOtherChange(ChangeEntry entry)
    {
        var index = IndexOf(entry.Order);
        return index >= 0 && KeyOf(_entries[index].Decode()) != KeyOf(entry);

        static (long, ChangeAction, string, long, long) KeyOf(ChangeEntry change) =>
            (change.TimeMs, change.Action, change.Name, change.TaskId, change.ScheduledMs);
    }

    private int IndexOf(long order) =>
        _entries.BinarySearch(new(order, Call: 0, TaskId: 0, ByteString.Empty), JournalEntry.ByOrder);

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

        TurnForgottenIntoGap();
        foreach (var entry in JournalShares.FindLargest(_entries))
        {
            var isFull = Bytes > MaxBytes;
            var wouldFreeTooMuch = Bytes - entry.Bytes < MaxBytes - SpareBytes;
            if (!isFull && wouldFreeTooMuch)
                break;
            NoteGapsOf(entry.Decode());
            Remove(entry);
        }
    }

    /// <summary>Notes a gap for each name by which a search could have found a dropped entry.</summary>
    private void NoteGapsOf(ChangeEntry dropped)
    {
        // Every team sees the calendars, so their gap is for all names.
        var prefix = dropped.Kind == ChangeKind.Calendar ? AllNames : dropped.Name;

        // Former names can begin in another way.
        var otherNames = dropped.Names.Append(dropped.FormerName)
            .Where(name => name.Length > 0 && !name.StartsWith(prefix, StringComparison.Ordinal));
        foreach (var name in otherNames.Append(prefix))
            NoteGap(string.Concat(name.TakeWhile(IsInPrefix).Take(MaxPrefixCharacters)), dropped.TimeMs);

        // The address of a node can have other characters, which a backup could not write.
        static bool IsInPrefix(char next) => next is > ' ' and <= '~' and not '=';
    }

    /// <summary>Turns "before the oldest entry" into a time, because another entry may become the oldest.</summary>
    private void TurnForgottenIntoGap()
    {
        if (_hasForgotten)
            NoteGap(AllNames, _entries[0].Decode().TimeMs);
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

    /// <summary>The name in the entry, in UTF-8.</summary>
    public ReadOnlySpan<byte> Name => Encoded.Span[NameRange];

    /// <summary>A hash of the key or address that has made the change. It is the same on every node.</summary>
    public long ByHash { get; private init; }

    private Range NameRange { get; init; }

    public static JournalEntry Of(ChangeEntry change)
    {
        var encoded = change.ToByteString();
        var name = Encoding.UTF8.GetBytes(change.Name);

        // The name is not stored a second time. Any place where the encoding has these bytes will do.
        var start = encoded.Span.IndexOf(name);
        return new JournalEntry(change.Order, change.Call, change.TaskId, encoded)
        {
            NameRange = start..(start + name.Length),
            ByHash = change.By.Aggregate(0L, static (hash, next) => unchecked((hash * 1_000_003) + next)),
        };
    }

    public ChangeEntry Decode() => ChangeEntry.Parser.ParseFrom(Encoded);
}
