using System.Diagnostics.CodeAnalysis;
using XCron.Proto.History;

namespace XCron.Daemon.Node.History;

/// <summary>Searches the files, from the newest to the oldest. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no handle, and a search can outlast the node.")]
internal sealed class HistoryReader(HistoryWriter writer, TimeSpan timeLimit, TimeProvider time)
{
    /// <summary>Each search has a thread, and competes with the runs for the processor.</summary>
    public const int MaxSearches = 2;

    private const int MaxWaiting = 64;

    private readonly SemaphoreSlim _searches = new(MaxSearches);

    // Interlocked: each request counts itself.
    private int _callers;

    /// <summary>
    /// Returns null if the files are too busy or too slow. After the time limit, the page ends where the search is.
    /// </summary>
    public async Task<HistoryPage?> FindAsync(HistoryQuery query, int limit, CancellationToken cancellationToken)
    {
        HistoryPage? page = null;
        try
        {
            if (Interlocked.Increment(ref _callers) > MaxWaiting)
                return null;
            var applied = writer.Recorder.Applied.Until;
            await writer.CatchUpAsync(applied, cancellationToken);
            await SearchAsync(() => page = Find(query, limit, applied), cancellationToken);
            return page;
        }
        finally
        {
            Interlocked.Decrement(ref _callers);
        }
    }

    /// <summary>
    /// Runs work that calls <see cref="Read"/>. It waits up to twice the time limit for other searches to make room,
    /// and then up to three times the limit for the work. After that it returns without an error, and work that has
    /// begun goes on.
    /// </summary>
    public async Task SearchAsync(Action work, CancellationToken cancellationToken)
    {
        if (!await _searches.WaitAsync(2 * timeLimit, cancellationToken))
            return;
        try
        {
            await writer.Store.RunAsync(Search).WaitAsync(3 * timeLimit, time, cancellationToken);
        }
        catch (TimeoutException)
        {
            // The caller sees that the work has no result.
        }

        void Search()
        {
            try
            {
                work();
            }
            finally
            {
                _searches.Release();
            }
        }
    }

    /// <summary>Passes on rows until the taker returns false. Returns why the file cannot be read, or null.</summary>
    public string? Read(HistoryFile file, HistoryQuery query, Func<HistoryRow, bool> take)
    {
        try
        {
            // All stops at the first false.
            _ = writer.Store.Read(file, query).All(take);
            return null;
        }
        catch (IOException failure)
        {
            if (failure is DamagedHistoryException)
                writer.NoteDamage(file, failure.Message);
            return failure.Message;
        }
    }

    private HistoryPage Find(HistoryQuery query, int limit, Position applied)
    {
        var coverage = writer.Coverage;
        var started = time.GetTimestamp();
        var isCurrent = coverage.Spans.Count > 0 && coverage.Until >= applied;
        var page = new HistoryPage { Newest = isCurrent ? coverage.Spans[0] : null };
        foreach (var file in coverage.Files)
        {
            // Each position is read from one file only, so rows that two files have are not doubled.
            var span = file.Span;
            query = query with { Until = Position.Min(query.Until, span.Until) };
            if (query.Until <= span.After)
                continue;

            // Read the file only if its times can match.
            if (span.UntilMs >= query.BeginMs && span.OldestMs < Math.Min(query.UntilMs, query.EndedUntilMs))
                page.Error = Read(file, query, Take) ?? page.Error;

            query = query with { Until = span.After };
            if (page.Next is null && IsLate() && file != coverage.Files[^1])
            {
                page.Next = span.After;
                page.IsOutOfTime = true;
            }

            if (page.Next is not null)
                break;
        }

        return page;

        bool IsLate() => time.GetElapsedTime(started) > timeLimit;

        bool Take(HistoryRow row)
        {
            var matches = query.Matches(row);

            // A match beyond the limit begins the next page. If time runs out, that page begins with the next older
            // row. The store can also return rows newer than query.Until, and the next page must not go back to those.
            if (matches && page.Rows.Count == limit)
                page.Next = Position.Of(row);
            else if (matches)
                page.Rows.Add(row);
            else if (IsLate() && Position.Of(row) <= query.Until)
            {
                page.Next = Position.Of(row).Before;
                page.IsOutOfTime = true;
            }

            return page.Next is null;
        }
    }
}

internal sealed class HistoryPage
{
    /// <summary>Newest first.</summary>
    public List<HistoryRow> Rows { get; } = [];

    /// <summary>The <see cref="HistoryQuery.Until"/> of the next page, or null.</summary>
    public Position? Next { get; set; }

    /// <summary>Whether the time limit has ended the page, and not the number of its rows.</summary>
    public bool IsOutOfTime { get; set; }

    /// <summary>The span without a gap that reaches to the present. Null if the newest rows are not written.</summary>
    public HistorySpan? Newest { get; init; }

    /// <summary>Why a file was left out, or null.</summary>
    public string? Error { get; set; }
}
