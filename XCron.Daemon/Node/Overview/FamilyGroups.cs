using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Encodings;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Sorts tasks of one type into a bounded number of groups, usually one for each family. A family is a name with * in
/// place of each id, such as order/*/cancel. If the ids look like words, each task seems to be a family of its own. So
/// this class merges such families by <see cref="IdGuess"/> whenever it is full, and a million random ids need no more
/// room than a thousand. Not thread-safe.
/// </summary>
/// <typeparam name="TGroup">What is known of the tasks of one group.</typeparam>
internal sealed class FamilyGroups<TGroup>(Grouping grouping, int maxGroups)
    where TGroup : class, IFamilyGroup<TGroup>, new()
{
    private const int MaxJoinedPerGroup = 10;

    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    // Families that have joined a merged group. Guessing again for each of their tasks takes longer than reading it.
    private readonly Dictionary<string, Entry> _joined = new(StringComparer.Ordinal);

    // The guesses that have merged families. Invariant: _entries keeps an entry for the pattern of each guess.
    private readonly HashSet<IdGuess> _confirmed = [];
    private readonly byte[] _bytes = new byte[Family.MaxBytes];
    private readonly char[] _letters = new char[Family.MaxBytes];
    private int _addedSinceMerge;

    /// <summary>Returns the group of a task, or null if there is no room. It is valid until the next call.</summary>
    public TGroup? Find(EncodedDefinition task)
    {
        // A table of unrelated families stays full, and must not be merged again for each further task. So merge only
        // if more than a tenth of the table is new since the last merge.
        if (_entries.Count >= maxGroups && _addedSinceMerge > maxGroups / 10)
            Merge();

        // The family of a task without a name comes from its URL. Merged families are named in alerts, and a query can
        // have a token, so use the URL without it. That is no longer the exact family, so clients must select it as a
        // pattern.
        var dropsQuery = grouping == Grouping.Merged && task.Utf8Name.IsEmpty && task.Utf8Url.ContainsAny("?#"u8);
        var bytes = dropsQuery || grouping == Grouping.ByEndpoint
            ? EndpointUrl.Write(task.Utf8Url, _bytes)
            : task.WriteFamily(_bytes);
        var family = _letters.AsSpan(0, Encoding.UTF8.GetChars(bytes, _letters));
        var byName = _entries.GetAlternateLookup<ReadOnlySpan<char>>();
        var isKnown = byName.TryGetValue(family, out var known)
            || _joined.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(family, out known);
        var entry = isKnown ? known : Add(family.ToString(), task);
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
        var guesses = grouping == Grouping.Merged ? IdGuess.AllOf(family, task.Name, task.Url) : [];

        // A new family joins the merged group at once if one of its guesses has already merged others. If none
        // has, FirstOrDefault returns an empty guess, whose Pattern is null.
        if (_confirmed.Count > 0 && guesses.FirstOrDefault(_confirmed.Contains).Pattern is { } pattern)
        {
            if (_joined.Count < MaxJoinedPerGroup * maxGroups)
                _joined[family] = _entries[pattern];
            return _entries[pattern];
        }

        if (_entries.Count >= maxGroups)
            return null;

        _addedSinceMerge++;
        var entry = new Entry { Guesses = [.. guesses] };
        _entries[family] = entry;
        return entry;
    }

    /// <summary>
    /// Merges each family by the guess that it shares with the most other families. For example, user/alice/remind and
    /// user/bob/remind become user/*/remind.
    /// </summary>
    private void Merge()
    {
        _addedSinceMerge = 0;
        var counts = _entries.Values.SelectMany(static entry => entry.Guesses).CountBy(static guess => guess)
            .ToDictionary();
        var familiesByGuess = _entries.ToLookup(pair => BestGuessOf(pair.Value), static pair => pair.Key);
        foreach (var candidates in familiesByGuess.Where(static candidates => candidates.Key != default))
        {
            // A family may have become the pattern of an earlier guess in this loop. It then stays as it is.
            var families = candidates.Where(family => _entries[family].MayBeMerged).ToList();

            // Many guesses can have the same pattern, so the number of entries does not limit _confirmed.
            if (families.Count >= 2 && _confirmed.Count != maxGroups)
                MergeInto(candidates.Key, families);
        }

        // Returns the default value if no guess is shared by enough families.
        IdGuess BestGuessOf(Entry entry) => entry.Guesses.Where(guess => counts[guess] >= guess.Needed)
            .OrderByDescending(guess => counts[guess]).FirstOrDefault();
    }

    private void MergeInto(IdGuess guess, List<string> families)
    {
        _confirmed.Add(guess);
        _entries.TryAdd(guess.Pattern, new());
        var merged = _entries[guess.Pattern];
        merged.IsPattern = true;
        merged.Guesses = [];
        foreach (var family in families.Where(family => family != guess.Pattern))
        {
            merged.Group.Add(_entries[family].Group);
            _entries.Remove(family);
        }
    }

    private sealed class Entry
    {
        public TGroup Group { get; } = new();

        public bool IsPattern { get; set; }

        /// <summary>The guesses for the first task of the family. Empty once the entry is a merged one.</summary>
        public IdGuess[] Guesses { get; set; } = [];

        public bool MayBeMerged => Guesses.Length > 0;
    }
}

internal interface IFamilyGroup<in TSelf>
{
    void Add(TSelf other);
}

internal enum Grouping
{
    ByFamily,

    /// <summary>By family, but families are merged if they differ only in a part that seems to be an id.</summary>
    Merged,

    ByEndpoint,
}

/// <summary>
/// The name of a group. A client selects its tasks with the API's filter "match" if the name is a pattern, and
/// otherwise with the filter "family".
/// </summary>
internal readonly record struct FamilyName(string Text, bool IsPattern)
{
    public string? Family => IsPattern ? null : Text;

    public string? Match => IsPattern ? Text : null;
}
