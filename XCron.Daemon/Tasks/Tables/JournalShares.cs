using XCron.Proto.Tasks;

namespace XCron.Daemon.Tasks.Tables;

/// <summary>
/// Who has how much of the journal. The state does not know the prefixes of teams, so entries are grouped by the first
/// word of their name, and within that by their key. For the applier.
/// </summary>
internal sealed class JournalShares
{
    // Sorted, so that all nodes choose the same one of two equal shares.
    private readonly SortedDictionary<string, SortedDictionary<string, Share>> _words = new(StringComparer.Ordinal);

    /// <summary>The oldest entry of whoever has most.</summary>
    public JournalEntry NextToDrop => _words.Values.MaxBy(static keys => keys.Values.Sum(static share => share.Bytes))!
        .Values.MaxBy(static share => share.Bytes)!.Entries.Min!;

    public static string FirstWordOf(string name) => string.Concat(name.TakeWhile(char.IsAsciiLetter));

    public void Add(JournalEntry entry, ChangeEntry decoded)
    {
        var (word, by) = OwnerOf(decoded);
        if (!_words.TryGetValue(word, out var keys))
            _words[word] = keys = new(StringComparer.Ordinal);
        if (!keys.TryGetValue(by, out var share))
            keys[by] = share = new Share();
        share.Entries.Add(entry);
        share.Bytes += entry.Bytes;
    }

    public void Remove(JournalEntry entry)
    {
        var (word, by) = OwnerOf(entry.Decode());
        var share = _words[word][by];
        share.Entries.Remove(entry);
        share.Bytes -= entry.Bytes;
        if (share.Bytes == 0 && _words[word].Remove(by) && _words[word].Count == 0)
            _words.Remove(word);
    }

    private static (string Word, string By) OwnerOf(ChangeEntry change) => (FirstWordOf(change.Name), change.By);

    private sealed class Share
    {
        public SortedSet<JournalEntry> Entries { get; } = new(JournalEntry.ByOrder);

        public long Bytes { get; set; }
    }
}
