using System.Runtime.InteropServices;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Counts the failures of a group of tasks by their cause, which is a group of errors at an endpoint. For example,
/// "timed out after 10 s" and "timed out after 30 s" are one cause. Not thread-safe.
/// </summary>
internal sealed class CauseTally
{
    private const int MaxListed = 5;

    /// <summary>Limits the pairs of a group and a host, and the texts whose group is remembered.</summary>
    private const int MaxCounted = 200;

    /// <summary>
    /// An error at more endpoints of one host is one cause at that host. That matters where each task has its
    /// own path, such as /price/red-shoes.
    /// </summary>
    private const int MaxEndpointsOfHost = 3;

    private readonly Dictionary<(string Group, string Host), List<Entry>> _entries = [];

    // Finding the group of a text is slow, and most failures share a few texts.
    private readonly Dictionary<string, string> _groups = new(StringComparer.Ordinal);
    private long _count;

    /// <summary>The largest causes first. Null if there is none.</summary>
    public FailureCause[]? Largest => _count == 0 ? null :
    [
        .. (from atHost in _entries
            from entry in atHost.Value
            orderby entry.Count descending, entry.EndMs descending
            select new FailureCause
            {
                Error = entry.Error,
                ErrorKind = StoredErrors.KindOf(entry.Error)!,
                Endpoint = ResponseValue.OrNull(entry.Endpoint),
                Count = entry.Count,
            }).Take(MaxListed),
    ];

    public bool AreSeveral => Largest?.Length > 1;

    /// <summary>How many failures have a cause that is not among the largest.</summary>
    public long Others => _count - (Largest?.Sum(static cause => cause.Count) ?? 0);

    /// <param name="attempt">It is left out if it has no error.</param>
    /// <param name="endpoint">Empty if the attempt went to an earlier URL of its task.</param>
    public void Add(FinishedRun attempt, string endpoint)
    {
        if (GroupOf(attempt.Error) is not { } errors)
            return;

        _count++;
        Add(errors, EndpointUrl.OriginOf(endpoint), new(endpoint, attempt.Error, attempt.EndMs, Count: 1));
    }

    public void Add(CauseTally other)
    {
        _count += other._count;
        foreach (var ((errors, host), entries) in other._entries)
        {
            foreach (var entry in entries)
                Add(errors, host, entry);
        }
    }

    private static Entry Join(Entry one, Entry other) =>
        (other.EndMs > one.EndMs ? other : one) with { Count = one.Count + other.Count };

    private string? GroupOf(string error)
    {
        if (_groups.TryGetValue(error, out var known))
            return known;

        var errors = StoredErrors.GroupOf(error);
        if (errors is not null && _groups.Count < MaxCounted)
            _groups[error] = errors;
        return errors;
    }

    private void Add(string errors, string host, Entry added)
    {
        if (_entries.Count == MaxCounted && !_entries.ContainsKey((errors, host)))
            return;

        var entries = CollectionsMarshal.GetValueRefOrAddDefault(_entries, (errors, host), out _) ??= [];
        var index = entries.FindIndex(entry => entry.Endpoint == added.Endpoint);
        if (index >= 0)
            entries[index] = Join(entries[index], added);
        else
            entries.Add(added);

        if (entries.Count > MaxEndpointsOfHost || entries.Exists(static entry => entry.IsOfWholeHost))
        {
            var joined = entries.Aggregate(Join) with { Endpoint = $"{host}/*", IsOfWholeHost = true };
            entries.Clear();
            entries.Add(joined);
        }
    }

    /// <param name="Endpoint">Empty for an earlier URL.</param>
    /// <param name="Error">That of the latest failure.</param>
    /// <param name="EndMs">When that ended.</param>
    private readonly record struct Entry(string Endpoint, string Error, long EndMs, long Count)
    {
        public bool IsOfWholeHost { get; init; }
    }
}
