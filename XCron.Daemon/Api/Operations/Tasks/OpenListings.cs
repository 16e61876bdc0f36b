using System.Globalization;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// Remembers the tasks that listings in the order of next runs have returned. A task that runs between two pages moves
/// on in that order, and would come again. Thread-safe.
/// </summary>
/// <remarks>
/// This is only in the memory of one node. A listing that it has forgotten, or that another node has begun, goes on
/// from its cursor, and can then repeat a task.
/// </remarks>
internal sealed class OpenListings
{
    /// <summary>
    /// For all listings together. Those that were used longest ago are forgotten first. A longer listing keeps its
    /// first tasks, which run soonest.
    /// </summary>
    private const int MaxTasks = 200_000;

    private const int MaxListings = 1000;

    private readonly Lock _lock = new();

    // The listing that was used last comes last.
    private readonly OrderedDictionary<Guid, Listing> _listings = [];
    private int _tasks;

    /// <summary>Whether an earlier page of the listing had this task.</summary>
    public bool WasListed(ListingPage page, TaskId task)
    {
        lock (_lock)
        {
            return _listings.TryGetValue(page.Listing, out var listing)
                && listing.Pages.TryGetValue(task, out var number) && number < page.Number;
        }
    }

    /// <summary>Remembers a page that is not the last one. It replaces a page whose response was lost.</summary>
    public void Add(ListingPage page, List<TaskRecord> tasks)
    {
        lock (_lock)
        {
            var listing = Remove(page.Listing) ?? new Listing([], LastPage: 0);
            var pages = listing.Pages;
            if (page.Number <= listing.LastPage)
            {
                foreach (var (task, _) in pages.Where(listed => listed.Value >= page.Number))
                    pages.Remove(task);
            }

            foreach (var task in tasks.Take(MaxTasks - pages.Count))
                pages[task.Id] = page.Number;
            while (_listings.Count >= MaxListings || _tasks + pages.Count > MaxTasks)
                Remove(_listings.GetAt(0).Key);
            _listings.Add(page.Listing, listing with { LastPage = page.Number });
            _tasks += pages.Count;
        }
    }

    private Listing? Remove(Guid id)
    {
        _listings.Remove(id, out var listing);
        _tasks -= listing?.Pages.Count ?? 0;
        return listing;
    }

    /// <param name="Pages">The page on which it has returned each task.</param>
    private sealed record Listing(Dictionary<TaskId, int> Pages, int LastPage);
}

/// <summary>A page of a listing in <see cref="OpenListings"/>. It is the end of a cursor.</summary>
/// <param name="Number">From 1.</param>
internal readonly record struct ListingPage(Guid Listing, int Number)
{
    public static ListingPage First() => new(Guid.NewGuid(), 1);

    /// <summary>Returns the page that a cursor names, and cuts it off. Any other cursor begins a listing.</summary>
    public static ListingPage TakeFrom(ref string cursor)
    {
        if (cursor.Split('.') is not [var position, var listing, var page] || !Guid.TryParse(listing, out var id)
            || !int.TryParse(page, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return First();
        }

        cursor = position;
        return new(id, number);
    }

    public string CursorOfNext(TaskCursor position) =>
        string.Create(CultureInfo.InvariantCulture, $"{position.ToCursor()}.{Listing:N}.{Number + 1L}");
}
