using System.Runtime.InteropServices;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// Decides which entries a full <see cref="Journal"/> drops, so that one busy team does not push out the entries of the
/// others. The state does not know the name prefixes of teams, and teams may share a key. So entries are grouped
/// wherever their names begin to differ, and each group with less than half the bytes of the largest is spared. Pure
/// functions.
/// </summary>
/// <remarks>
/// Example: "shop/" has 5 MiB of entries, and "pay/" has 1 MiB. The names differ in the first byte, so "pay/" is
/// spared. The same test is then repeated within "shop/".
/// </remarks>
internal static class JournalShares
{
    /// <summary>A group that has no more than this is not split further, so its oldest entries go.</summary>
    private const int SmallBytes = Journal.MaxBytes / 16;

    /// <summary>
    /// The newest entries always stay. Otherwise, a new entry for job/19 could be dropped at once, just because the
    /// names that begin with job/1 are the largest group.
    /// </summary>
    private const int NewestBytes = Journal.MaxBytes / 8;

    /// <summary>
    /// The entries of the largest groups, oldest first. The journal drops as many of them as it needs.
    /// </summary>
    public static IEnumerable<JournalEntry> FindLargest(IEnumerable<JournalEntry> entries)
    {
        List<JournalEntry> all = [.. entries];
        RemoveNewest(all);

        // The author of an entry is the API key or the address that made the change. A busy key without a prefix can
        // change tasks of all teams, so grouping by names would not find it. So if the largest authors have more than
        // half of all bytes, only their entries are considered. Otherwise all are: a busy team without keys may call
        // from many addresses, and then only its names give it away.
        List<JournalEntry> ofLargestAuthors = [.. Largest(all, AuthorOf).SelectMany(static group => group)];
        var candidates = 2 * BytesOf(ofLargestAuthors) > BytesOf(all) ? ofLargestAuthors : all;
        List<JournalEntry> found = [];
        Collect(candidates, position: 0, found);
        return found.OrderBy(static entry => entry.Order);
    }

    /// <summary>Takes the newest entries out of the list, up to NewestBytes. At least one entry remains.</summary>
    private static void RemoveNewest(List<JournalEntry> entries)
    {
        var bytes = 0;
        while (entries.Count > 1)
        {
            bytes += entries[^1].Bytes;
            if (bytes > NewestBytes)
                return;
            entries.RemoveAt(entries.Count - 1);
        }
    }

    /// <summary>Adds the largest groups to found. The names of the entries are the same before this position.</summary>
    private static void Collect(List<JournalEntry> entries, int position, List<JournalEntry> found)
    {
        if (BytesOf(entries) <= SmallBytes)
        {
            found.AddRange(entries);
            return;
        }

        // Move on to the first byte in which the names differ.
        var common = entries[0].Name[position..];
        foreach (var entry in entries)
            common = common[..common.CommonPrefixLength(entry.Name[position..])];
        position += common.Length;

        const int EndOfName = -1;
        var groups = Largest(entries, entry => position < entry.Name.Length ? entry.Name[position] : EndOfName);
        foreach (var group in groups)
        {
            // Entries whose names end here all have the same name, so only their authors can tell them apart.
            if (group[0].Name.Length > position)
                Collect(group, position + 1, found);
            else
                found.AddRange(Largest(group, AuthorOf).SelectMany(static ofAuthor => ofAuthor));
        }
    }

    /// <summary>The groups that have at least half of what the largest has.</summary>
    private static List<List<JournalEntry>> Largest(List<JournalEntry> entries, Func<JournalEntry, long> groupOf)
    {
        Dictionary<long, List<JournalEntry>> groups = [];
        foreach (var entry in entries)
        {
            ref var group = ref CollectionsMarshal.GetValueRefOrAddDefault(groups, groupOf(entry), out _);
            group ??= [];
            group.Add(entry);
        }

        var mostBytes = groups.Values.Max(BytesOf);
        return [.. groups.Values.Where(group => 2 * BytesOf(group) >= mostBytes)];
    }

    private static long AuthorOf(JournalEntry entry) => entry.ByHash;

    private static long BytesOf(List<JournalEntry> entries) => entries.Sum(static entry => (long)entry.Bytes);
}
