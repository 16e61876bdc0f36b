using System.Collections.Immutable;
using Google.Protobuf;
using XCron.Daemon.Tasks.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tasks.Tables;

/// <summary>
/// The latest changes that people have made. It is part of the state. Only the applier changes it, through
/// <see cref="ChangeRecorder"/> or a restore. Any thread can read it.
/// </summary>
internal sealed class Journal
{
    public const int MaxBytes = 8 * 1024 * 1024;

    /// <summary>What an entry takes in memory beside its encoding.</summary>
    private const int EntryBytes = 160;

    private static readonly StrictParser<ChangeEntry> Parser = new(ChangeEntry.Parser);

    private static readonly Comparer<JournalEntry> ByOrder =
        Comparer<JournalEntry>.Create(static (one, other) => one.Order.CompareTo(other.Order));

    // Volatile: readers on other threads get the list as it is after some change. They read the flag afterwards.
    private volatile ImmutableList<JournalEntry> _entries = [];
    private volatile bool _hasForgotten;

    /// <summary>Oldest first. Invariant: sorted by order, each order once.</summary>
    public ImmutableList<JournalEntry> Entries => _entries;

    /// <summary>Whether there were changes before the oldest entry.</summary>
    public bool HasForgotten => _hasForgotten;

    /// <summary>Its memory. For the applier.</summary>
    public long Bytes { get; private set; }

    /// <summary>Gives the entry its order. The clocks of nodes differ, so the time alone would not do.</summary>
    public void Add(ChangeEntry entry)
    {
        entry.Order = Math.Max(entry.TimeMs * 1000, _entries.IsEmpty ? 0 : _entries[^1].Order + 1);
        Insert(entry);
    }

    public void Remove(JournalEntry entry)
    {
        _entries = _entries.RemoveAt(_entries.BinarySearch(entry, ByOrder));
        Bytes -= EntryBytes + entry.Encoded.Length;
    }

    public void NoteForgotten() => _hasForgotten = true;

    /// <summary>Adds an entry of a backup at its old place, and returns a <see cref="ResultCode"/>.</summary>
    public int Restore(RestoreChange restored)
    {
        if (restored.Entry is null)
            return ResultCode.Invalid;
        if (restored.HasForgotten)
            NoteForgotten();
        return Insert(restored.Entry) ? ResultCode.Ok : ResultCode.Unchanged;
    }

    public void WriteTo(SnapshotHeader header)
    {
        header.Journal.Add(_entries.Select(static entry => entry.Encoded));
        header.JournalHasForgotten = _hasForgotten;
    }

    /// <exception cref="InvalidDataException">An entry is invalid.</exception>
    public void Load(SnapshotHeader header)
    {
        _hasForgotten = header.JournalHasForgotten;
        if (!header.Journal.All(encoded => Insert(Parser.Parse(encoded.Span))))
            throw new InvalidDataException("The journal of the snapshot has an entry twice.");
    }

    private bool Insert(ChangeEntry change)
    {
        var entry = new JournalEntry(change.Order, change.Call, change.TaskId, change.ToByteString());
        var index = _entries.BinarySearch(entry, ByOrder);
        if (index >= 0)
            return false;
        _entries = _entries.Insert(~index, entry);
        Bytes += EntryBytes + entry.Encoded.Length;
        while (Bytes > MaxBytes)
        {
            NoteForgotten();
            Remove(_entries[0]);
        }

        return true;
    }
}

/// <summary>An encoded ChangeEntry, with the fields by which it is found.</summary>
internal sealed record JournalEntry(long Order, long Call, long TaskId, ByteString Encoded)
{
    public ChangeEntry Decode() => ChangeEntry.Parser.ParseFrom(Encoded);
}
