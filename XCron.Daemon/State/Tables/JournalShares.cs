using System.Runtime.InteropServices;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Decides whose entries a full journal drops. The state does not know the prefixes of teams, and teams may share a
/// key. So wherever names begin to differ, those that have less than half of what the largest has are spared. Pure
/// functions.
/// </summary>
internal static class JournalShares
{
    /// <summary>Names that have no more than this together are not told apart, so their oldest entries go.</summary>
    private const int SmallBytes = Journal.MaxBytes / 16;

    /// <summary>The newest entries always stay. Otherwise job/19 could go at once, because job/1 has most.</summary>
    private const int NewestBytes = Journal.MaxBytes / 8;

    /// <summary>The entries of whoever has most, oldest first.</summary>
    public static IEnumerable<JournalEntry> FindLargest(IEnumerable<JournalEntry> entries)
    {
        List<JournalEntry> all = [.. entries];
        for (var bytes = 0; all.Count > 1 && (bytes += all[^1].Bytes) <= NewestBytes;)
            all.RemoveAt(all.Count - 1);

        // A key without a prefix can spread over all names. A team without keys can spread over many addresses.
        List<JournalEntry> ofKeys = [.. Largest(all, KeyOf).SelectMany(static key => key)];
        List<JournalEntry> found = [];
        Collect(2 * BytesOf(ofKeys) > BytesOf(all) ? ofKeys : all, 0, found);
        return found.OrderBy(static entry => entry.Order);
    }

    /// <summary>The names of the entries are the same before this position.</summary>
    private static void Collect(List<JournalEntry> entries, int position, List<JournalEntry> found)
    {
        if (BytesOf(entries) <= SmallBytes)
        {
            found.AddRange(entries);
            return;
        }

        var first = entries[0].Name[position..];
        foreach (var entry in entries)
            first = first[..first.CommonPrefixLength(entry.Name[position..])];
        position += first.Length;

        foreach (var group in Largest(entries, entry => position < entry.Name.Length ? entry.Name[position] : -1))
        {
            if (group[0].Name.Length > position)
                Collect(group, position + 1, found);
            else
                found.AddRange(Largest(group, KeyOf).SelectMany(static key => key));
        }
    }

    /// <summary>The groups that have at least half of what the largest has.</summary>
    private static List<List<JournalEntry>> Largest(List<JournalEntry> entries, Func<JournalEntry, long> groupOf)
    {
        Dictionary<long, List<JournalEntry>> groups = [];
        foreach (var entry in entries)
            (CollectionsMarshal.GetValueRefOrAddDefault(groups, groupOf(entry), out _) ??= []).Add(entry);
        var mostBytes = groups.Values.Max(BytesOf);
        return [.. groups.Values.Where(group => 2 * BytesOf(group) >= mostBytes)];
    }

    private static long KeyOf(JournalEntry entry) => entry.ByHash;

    private static long BytesOf(List<JournalEntry> entries) => entries.Sum(static entry => (long)entry.Bytes);
}
