using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Sorts one-time tasks into a bounded number of groups. It merges whenever it is full, so a million random ids need
/// no more room than a thousand. Not thread-safe.
/// </summary>
/// <typeparam name="TGroup">What is known of the tasks of one group.</typeparam>
internal sealed class FamilyGroups<TGroup>(Grouping grouping, int maxGroups)
    where TGroup : class, IFamilyGroup<TGroup>, new()
{
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    // Invariant: the pattern of each is the name of a merged entry, which stays.
    private readonly HashSet<IdGuess> _ids = [];
    private readonly byte[] _bytes = new byte[Family.MaxBytes];
    private readonly char[] _letters = new char[Family.MaxBytes];
    private int _addedSinceMerge;

    /// <summary>Null if there is no room. The group is valid until the next call.</summary>
    public TGroup? Find(EncodedDefinition task)
    {
        // A table of unrelated families stays full, and must not be merged again for each further task.
        if (_entries.Count >= maxGroups && _addedSinceMerge > maxGroups / 10)
            Merge();

        // The query of a URL can have a token, and merged families are named in alerts.
        var dropsQuery = grouping == Grouping.Merged && task.Utf8Name.IsEmpty && task.Utf8Url.ContainsAny("?#"u8);
        var bytes = dropsQuery || grouping == Grouping.ByEndpoint
            ? EndpointUrl.Write(task.Utf8Url, _bytes)
            : task.WriteFamily(_bytes);
        var family = _letters.AsSpan(0, Encoding.UTF8.GetChars(bytes, _letters));
        var byName = _entries.GetAlternateLookup<ReadOnlySpan<char>>();
        var entry = byName.TryGetValue(family, out var known) ? known : Add(family.ToString(), task);
        entry?.IsPattern |= dropsQuery;
        return entry?.Group;
    }

    /// <summary>Call it once, after all tasks.</summary>
    public List<(FamilyName Name, TGroup Group)> Take()
    {
        Merge();
        return [.. from one in _entries select (new FamilyName(one.Key, one.Value.IsPattern), one.Value.Group)];
    }

    private Entry? Add(string family, EncodedDefinition task)
    {
        var places = grouping == Grouping.Merged ? IdGuess.AllOf(family, task.Name, task.Url) : [];
        if (_ids.Count > 0 && places.FirstOrDefault(_ids.Contains).Pattern is { } pattern)
            return _entries[pattern];
        if (_entries.Count >= maxGroups)
            return null;

        _addedSinceMerge++;
        return _entries[family] = new() { Places = [.. places] };
    }

    /// <summary>The id of a family is the part in which most other families differ from it.</summary>
    private void Merge()
    {
        _addedSinceMerge = 0;
        var counts = _entries.Values.SelectMany(static entry => entry.Places).CountBy(static place => place)
            .ToDictionary();
        var jobs = _entries.ToLookup(
            one => one.Value.Places.Where(place => counts[place] >= place.Needed)
                .OrderByDescending(place => counts[place]).FirstOrDefault(),
            static one => one.Key);
        foreach (var job in jobs.Where(static job => job.Key != default))
        {
            var families = job.Where(family => _entries[family].Places.Length > 0).ToList();
            if (families.Count < 2 || _ids.Count == maxGroups)
                continue;

            _ids.Add(job.Key);
            _entries.TryAdd(job.Key.Pattern, new());
            var merged = _entries[job.Key.Pattern];
            merged.IsPattern = true;
            merged.Places = [];
            foreach (var family in families.Where(family => family != job.Key.Pattern))
            {
                merged.Group.Add(_entries[family].Group);
                _entries.Remove(family);
            }
        }
    }

    private sealed class Entry
    {
        public TGroup Group { get; } = new();

        public bool IsPattern { get; set; }

        /// <summary>Those of its first task. Empty once it is merged.</summary>
        public IdGuess[] Places { get; set; } = [];
    }
}

internal interface IFamilyGroup<in TSelf>
{
    void Add(TSelf other);
}

internal enum Grouping
{
    ByFamily,

    /// <summary>Families are one if they differ only in an id that xcron could not guess.</summary>
    Merged,

    ByEndpoint,
}

/// <summary>The value of the filter family, or that of match if it is a pattern.</summary>
internal readonly record struct FamilyName(string Text, bool IsPattern)
{
    public string? Family => IsPattern ? null : Text;

    public string? Match => IsPattern ? Text : null;
}
