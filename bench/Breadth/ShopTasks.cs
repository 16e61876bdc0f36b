using System.Security.Cryptography;

namespace bench.Breadth;

internal enum ShopShape
{
    /// <summary>Orders have rising numbers, and are due in that order.</summary>
    Plain,

    /// <summary>Orders have random ids and times, and there is a tenant for each 100 waiting orders.</summary>
    Tenants,

    /// <summary>As the plain one, with bodies of 1 KB for orders and 5 KB for periodic tasks.</summary>
    Bodies,

    /// <summary>As the plain one, but all orders are due at the same time.</summary>
    Midnight,
}

/// <summary>A task of a shop, in the state that it has when the shop is ready.</summary>
/// <param name="NextRun">In Unix seconds. Null if the task has finished.</param>
internal sealed record ShopTask(string Name, string Family, string State, long? NextRun)
{
    public bool IsPeriodic { get; init; }

    public string Queue { get; init; } = "default";

    public string? Calendar { get; init; }
}

/// <summary>
/// The tasks of a shop, by their numbers. What a filter looks for has the same size in each shop, and is spread evenly
/// among the other tasks. So the answers stay the same while the shop grows.
/// </summary>
internal sealed class ShopTasks(ShopSize size, ShopShape shape, long nowUnixSeconds)
{
    /// <summary>The tasks of a tenant, of the calendar, and the paused ones. The queue has twice as many.</summary>
    public const int Few = 100;

    public const int FailedOrders = 200;

    private const int Day = 86_400;
    private const int FirstOrderNumber = 10_000_000;

    private static readonly string Filler = Convert.ToHexString(RandomNumberGenerator.GetBytes(100_000));

    public ShopSize Size => size;

    /// <summary>The pattern of the names of all orders.</summary>
    public string Orders => shape == ShopShape.Tenants ? "order/*/*/cancel" : "order/*/cancel";

    /// <summary>A waiting order of the <see cref="Tenant"/>.</summary>
    public string Order => OrderOf(size.Finished).Name;

    /// <summary>The prefix of 100 waiting orders.</summary>
    public string Tenant => shape == ShopShape.Tenants ? Order[..(Order.IndexOf('/', "order/".Length) + 1)]
        : Order[..^"00/cancel".Length];

    public int MaxBodyBytes => BodyBytes(isPeriodic: true);

    /// <summary>In the order of creation: the finished orders, the waiting ones, and then the few others.</summary>
    public int Count => size.All + (3 * Few);

    /// <summary>The index of the first periodic task.</summary>
    public int FirstPeriodic => Count - size.Periodic;

    public ShopTask this[int index] =>
        index >= FirstPeriodic ? PeriodicOf(index - FirstPeriodic) : OneTimeOf(index);

    public string BodyOf(int index)
    {
        var bytes = BodyBytes(index >= FirstPeriodic);
        return $$"""{"order":{{index}},"items":"{{Filler.AsSpan(index % (Filler.Length - bytes), bytes)}}"}""";
    }

    private static string WordOf(int number) =>
        string.Concat($"{number:00000}".Reverse().Select(static digit => "bakelimotu"[digit - '0']));

    private int BodyBytes(bool isPeriodic) => shape != ShopShape.Bodies ? 0 : isPeriodic ? 5000 : 1000;

    private ShopTask OneTimeOf(int index)
    {
        // Each of the 100 stretches has its share of the orders, and ends with the rare tasks.
        var orders = (size.Finished + size.Waiting) / Few;
        var failed = size.Failed / Few;
        var (stretch, offset) = Math.DivRem(index, orders + failed + 3);
        var rare = offset - orders;
        if (rare < 0)
            return OrderOf((stretch * orders) + offset);
        var number = FirstOrderNumber + size.All + (rare * Few) + stretch;
        return rare switch
        {
            0 => new($"invoice/{number}/remind", "invoice/*/remind", "completed", null) { Queue = "mail" },
            1 => new($"invoice/{number}/remind", "invoice/*/remind", "scheduled", DueOf(index)) { Queue = "mail" },
            2 => new($"trial/{number}/end", "trial/*/end", "paused", DueOf(index)),
            < 3 + (FailedOrders / Few) => OrderOf(number - FirstOrderNumber) with { State = "failed", NextRun = null },
            _ => new($"refund/{number}/send", "refund/*/send", "failed", null),
        };
    }

    private ShopTask OrderOf(int number)
    {
        var isFinished = number < size.Finished;
        var (state, due) = isFinished ? ("completed", (long?)null) : ("scheduled", DueOf(number));
        if (shape != ShopShape.Tenants)
            return new($"order/{FirstOrderNumber + number}/cancel", Orders, state, due);
        var tenant = WordOf(number % (size.Waiting / Few));
        var id = new Guid(SHA256.HashData(BitConverter.GetBytes(number)).AsSpan(0, 16));
        return new($"order/{tenant}/{id}/cancel", $"order/{tenant}/*/cancel", state, due);
    }

    /// <summary>Each runs daily, in the twelve hours that begin six hours from now.</summary>
    private ShopTask PeriodicOf(int number)
    {
        var name = $"report/{WordOf(number)}/daily";
        return new(name, name, "scheduled", nowUnixSeconds + (Day / 4) + (number * 60 % (Day / 2)))
        {
            IsPeriodic = true,
            Calendar = number % (size.Periodic / Few) == 0 ? "office" : null,
        };
    }

    /// <summary>Within five days from tomorrow.</summary>
    private long DueOf(int number) => nowUnixSeconds + Day + shape switch
    {
        ShopShape.Tenants => number * 104_729L % (5 * Day),
        ShopShape.Midnight => 0,
        _ => 5L * Day * number / Count,
    };
}
