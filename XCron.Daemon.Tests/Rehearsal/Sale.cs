using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Rehearsal;

/// <summary>A sale with its end. Some of its items are missing in the shop, until somebody adds them.</summary>
internal sealed class Sale(Shop shop, Stage stage, Diary diary, Random random)
{
    private const int Items = 10_000;
    private const int BadItems = 20;
    private const int LengthMs = 200_000;

    /// <summary>For all items, while fifteen processes and any trouble share two cores.</summary>
    private const int MaxLateMs = 120_000;

    // An item costs its id, plus one of these.
    private const int Before = 300_000;
    private const int During = 100_000;
    private const int After = 200_000;

    private readonly long _startMs = diary.At(random.Next(30, 130));
    private readonly int _firstBad = random.Next(100, Items - BadItems);
    private readonly List<string> _faults = [];

    private string IsBad => $"n BETWEEN {_firstBad} AND {_firstBad + BadItems - 1}";

    public async Task PlanAsync()
    {
        AddItems($"NOT {IsBad}");
        var lines = Enumerable.Range(1, Items).Select(item =>
            $"{item},{item + During},{TimeOf(_startMs)}\n{item},{item + After},{TimeOf(_startMs + LengthMs)}\n");
        Assert.That(await shop.PostAsync("/prices", string.Concat(lines)), Does.StartWith($"{2 * Items} scheduled"));
        diary.Note("the sale is planned");

        static string TimeOf(long ms) => $"{DateTimeOffset.FromUnixTimeMilliseconds(ms).UtcDateTime:s}Z";
    }

    public async Task<Trouble> RunAsync()
    {
        await WatchAsync("the sale begins", _startMs, During, Items - BadItems);
        await SoakTime.Delay(30, default);

        var mendedMs = diary.Note("the missing items are added, and retried");
        AddItems(IsBad);
        await stage.TypeAsync("retry", "--match", "price/*/*", "--yes");
        await WatchAsync("the added items are due", mendedMs, During, Items);

        await WatchAsync("the sale ends", _startMs + LengthMs, After, Items);
        return new Trouble("price/", _startMs, mendedMs);
    }

    public void Judge()
    {
        Assert.That(_faults, Is.Empty);
        Assert.That(CountAt(After), Is.EqualTo(Items), "items that have their last price");
    }

    private long CountAt(int price) => shop.Tables.Count($"items WHERE cents = id + {price}");

    private void AddItems(string condition) => shop.Tables.Change(
        $"{ShopTables.WithNumbers(Items)} REPLACE INTO items SELECT n, n + {Before}, 0 FROM numbers WHERE {condition}");

    private async Task WatchAsync(string what, long dueMs, int price, int items)
    {
        await Diary.UntilAsync(dueMs - 100);
        if (CountAt(price) > 0 && SoakTime.NowMs < dueMs)
            _faults.Add($"{what}: a price has changed early");

        diary.Note(what, dueMs);
        while (CountAt(price) < items && SoakTime.NowMs < dueMs + MaxLateMs)
            await SoakTime.Delay(0.5, default);
        var right = CountAt(price);
        var result = $"{what}: {right} of {items} prices are right after {(SoakTime.NowMs - dueMs) / 1000} s";
        diary.Note(result);
        if (right < items)
            _faults.Add(result);
    }
}
