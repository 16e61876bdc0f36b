using System.Globalization;
using XCron.Client;

namespace Shop;

/// <summary>Turns a list of prices into one-time tasks, and changes each price when its task calls.</summary>
internal sealed class Prices(Database db)
{
    public static readonly XCronQueue Queue = new() { Name = "price/changes", MaxConcurrent = 50 };

    public void Map(IEndpointRouteBuilder app, IEndpointRouteBuilder jobs)
    {
        db.Change("INSERT INTO items (id, cents) VALUES (42, 1990), (43, 5900) ON CONFLICT DO NOTHING");

        // This job has no schedule, because the one-time tasks call it.
        jobs.MapPost("/price/change", Change).AsJob("price/change", options: new()
        {
            Queue = Queue.Name, JobTimeout = TimeSpan.FromSeconds(30), JobHeartbeat = TimeSpan.FromSeconds(5),
        });

        // These stand for your shop's admin API, which has its own login.
        app.MapGet("/prices", () => db.Amounts("SELECT id, cents FROM items").ToDictionary());
        app.MapPost("/prices", ScheduleAsync);
    }

    /// <summary>It is safe to repeat, also with corrected prices. A wrong line schedules nothing.</summary>
    private static async Task<IResult> ScheduleAsync(HttpRequest request, IXCronClient xcron)
    {
        using var file = new StreamReader(request.Body);
        var cents = new Dictionary<(long Item, DateTimeOffset Time), long>();
        for (var number = 1; await file.ReadLineAsync() is { } line; number++)
        {
            if (string.IsNullOrWhiteSpace(line))
                continue;
            if (Parse(line) is not var (item, price, time))
                return Refuse(number, "expected the number of an item, whole cents and a time with its offset");
            if (!cents.TryAdd((item, time), price))
                return Refuse(number, "an earlier line has this item and time");
        }

        var changes = cents.OrderBy(change => change.Key).ToList();
        var results = await xcron.ScheduleManyAsync(changes.Select((change, index) =>
        {
            // A price ends where the next one of its item begins.
            var (item, time) = change.Key;
            var next = changes.ElementAtOrDefault(index + 1).Key;
            DateTimeOffset? until = index + 1 < changes.Count && next.Item == item ? next.Time : null;
            return XCronTask.At(
                $"price/{item}/{time.ToUnixTimeSeconds()}", time, "price/change",
                new Price(item, change.Value, until?.ToUnixTimeSeconds() ?? 0),
                new() { Replace = true, Deadline = until - time });
        }));
        var errors = results.Where(one => one.Error is not null).Select(one => $"{one.Name}: {one.Error!.Message}\n")
            .ToList();
        return Results.Text(
            $"{results.Count - errors.Count} scheduled, {errors.Count} refused\n{string.Concat(errors)}",
            statusCode: errors.Count == 0 ? 200 : 409);
    }

    private static IResult Refuse(int line, string why) => Results.Text($"line {line}: {why}\n", statusCode: 400);

    private static (long Item, long Cents, DateTimeOffset Time)? Parse(string line) =>
        line.Split([',', ';', '\t'], StringSplitOptions.TrimEntries) is [var first, var second, var third]
        && long.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var item)
        && long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var cents)
        && DateTimeOffset.TryParseExact(
            third.Replace("Z", "+00:00", StringComparison.Ordinal), "yyyy-MM-ddTHH:mm:sszzz",
            CultureInfo.InvariantCulture, DateTimeStyles.None, out var time)
            ? (item, cents, time)
            : null;

    private object Change(XCronRun run, Price price)
    {
        if (price.Until != 0 && price.Until <= TimeProvider.System.GetUtcNow().ToUnixTimeSeconds())
            return "this price has already ended";
        db.Change(
            "UPDATE items SET cents = @1, price_time = @2 WHERE id = @3 AND price_time <= @2",
            price.Cents, run.ScheduledTime.ToUnixTimeSeconds(), price.Item);
        return db.Number("SELECT COUNT(*) FROM items WHERE id = @1", price.Item) == 0
            ? XCronOutcome.GiveUp($"there is no item {price.Item}")
            : XCronOutcome.Done;
    }

    /// <param name="Until">The Unix time at which the next price begins, or 0.</param>
    internal sealed record Price(long Item, long Cents, long Until = 0);
}
