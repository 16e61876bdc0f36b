namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Uses the result of a slow search again for a while, so that each search usually takes at most 5 % of a core.
/// Callers wait for each other, so that many requests cost one search. Thread-safe.
/// </summary>
internal sealed class ReusedResults<TQuery, TResult>(Func<TQuery, TResult> search, TimeProvider time)
    where TQuery : notnull
{
    private const int MaxResults = 256;

    /// <summary>A search that took 100 ms is used until 2 seconds after it began, which makes the 5 %.</summary>
    private const int ReuseFactor = 20;

    /// <summary>The result of a search that takes no longer than this is not kept.</summary>
    private static readonly TimeSpan Quick = TimeSpan.FromMilliseconds(20);

    /// <summary>Limits the reuse, because a search may have been slow only because the process had stalled.</summary>
    private static readonly TimeSpan MaxReuse = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly Dictionary<TQuery, (TResult Result, long Began, TimeSpan Took)> _results = [];

    public TResult Find(TQuery query)
    {
        lock (_lock)
        {
            if (_results.Remove(query, out var last) && IsFresh(last.Began, last.Took))
            {
                _results[query] = last;
                return last.Result;
            }

            var began = time.GetTimestamp();
            var result = search(query);
            if (_results.Count == MaxResults)
                _results.Clear();
            var took = time.GetElapsedTime(began);
            if (took > Quick)
                _results[query] = (result, began, took);
            return result;
        }
    }

    private bool IsFresh(long began, TimeSpan took)
    {
        var age = time.GetElapsedTime(began);
        return age < ReuseFactor * took && age < took + MaxReuse;
    }
}
