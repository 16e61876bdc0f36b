using System.Globalization;

namespace XCron.Daemon.Tests.Simulation.AlertDays;

/// <summary>
/// Draws a day from a seed. It has a generator of its own, so a seed has the same day whatever xcron does. An even seed
/// draws only harmless events: troubles of less than half of late_after, and work that fits its deadlines.
/// </summary>
internal sealed class DayDrawer
{
    private const long HourMs = 3_600_000;

    private readonly Random _random;
    private readonly bool _isHarmless;
    private readonly DayPlan _plan;
    private readonly long _saleMs;

    private DayDrawer(int seed)
    {
        // Random gives similar numbers for neighbouring seeds.
        _random = new Random((int)(Mix(seed) >> 33));
        _isHarmless = seed % 2 == 0;
        _plan = new DayPlan(seed, Nodes: Chance(15) ? 3 : 1);
        _saleMs = Seconds(30, 70);
    }

    public static DayPlan Draw(int seed) => new DayDrawer(seed).Draw();

    /// <summary>The finalizer of SplitMix64. Unlike HashCode, it gives the same in every process.</summary>
    public static ulong Mix(long value)
    {
        var mixed = unchecked(((ulong)value ^ ((ulong)value >> 30)) * 0xBF58476D1CE4E5B9);
        mixed = unchecked((mixed ^ (mixed >> 27)) * 0x94D049BB133111EB);
        return mixed ^ (mixed >> 31);
    }

    private DayPlan Draw()
    {
        var troubles = _random.Next(1, 4);
        var salePauseMs = Chance(45) ? Seconds(40, 170) : 0;
        var sale = DrawSale(delayMs: salePauseMs + (troubles * 30_000));
        var orders = DrawOrders();
        _plan.Groups.AddRange([sale, orders]);
        DrawJobs();
        DrawPeriodicTasks();

        // The first trouble meets the beginning of the sale, or comes while its backlog drains.
        var firstMs = _saleMs + (Chance(60) ? 0 : Seconds(5, 90));
        var atMs = firstMs;
        for (var i = 0; i < troubles; i++)
        {
            var prefix = OneOf("", sale.Team, sale.Team, orders.Team);
            var isSerious = !_isHarmless && Chance(i == 0 ? 65 : 30) && atMs < 400_000;
            var endMs = isSerious ? DrawLongTrouble(prefix, atMs) : DrawShortTrouble(prefix, atMs, isFirst: i == 0);
            atMs = endMs + Seconds(_isHarmless ? 75 : 20, 130);
        }

        if (salePauseMs > 0)
            DrawPauseOfSale(sale, firstMs, salePauseMs);
        if (Chance(25))
            DrawPause(orders, Seconds(40, 300), Seconds(40, 170));
        if (!_isHarmless && Chance(25))
            Add(new(FaultKind.BadItems, OneOf(sale, orders).Prefix, 0, HourMs) { Status = 500, Percent = OneOf(0, 3) });
        if (Chance(35))
            DrawRestarts();
        return _plan;
    }

    /// <param name="delayMs">By how much troubles and a pause may delay the sale.</param>
    private TaskGroup DrawSale(long delayMs)
    {
        var team = OneOf(DayPlan.Teams);
        var count = _random.Next(120, 360);
        var drainMs = Seconds(120, 300);
        var slots = OneOf(0, 2, 3);
        var limit = slots > 0
            ? $"\"max_concurrent\":{slots}"
            : string.Create(CultureInfo.InvariantCulture, $"\"max_per_second\":{1000.0 * count / drainMs:0.00}");
        var fits = _isHarmless || Chance(35);
        var deadlineMs = (fits ? (drainMs + delayMs) * _random.Next(120, 170) : drainMs * _random.Next(55, 95)) / 100;
        return WithRetries(new($"{team}price/")
        {
            DueMs = [.. Enumerable.Repeat(_saleMs, count)],
            WorkMs = slots > 0 ? (int)(slots * drainMs / count) : 50,
            DeadlineMs = Chance(80) ? deadlineMs / 1000 * 1000 : 0,
            Queue = new(Chance(75) ? $"{team}sale" : "sale", limit),
        });
    }

    private TaskGroup DrawOrders()
    {
        var everyMs = Seconds(3, 6);
        return WithRetries(new("shop/order/cancel/")
        {
            DueMs = [.. Enumerable.Range(1, (int)(560_000 / everyMs)).Select(number => number * everyMs)],
            DeadlineMs = Chance(30) ? Seconds(_isHarmless ? 240 : 60, 300) : 0,
        });
    }

    private TaskGroup WithRetries(TaskGroup group) => _random.Next(10) switch
    {
        < 3 => group with { RetryForMs = TaskGroup.DefaultRetryForMs },
        < 6 => group with { RetryForMs = HourMs },
        < 7 => group with { RetryForMs = _isHarmless ? Seconds(500, 700) : Seconds(90, 240) },
        _ => group with { MaxAttempts = _isHarmless || Chance(50) ? 10 : 5 },
    };

    private void DrawJobs()
    {
        if (!Chance(45))
            return;

        var dueMs = Seconds(10, 300);
        var jobs = WithRetries(new("pay/report/of/month/")
        {
            DueMs = [.. Enumerable.Range(0, _random.Next(1, 4)).Select(number => dueMs + (number * 20_000))],
            JobMs = Seconds(90, 200),
        });
        _plan.Groups.Add(jobs);
        if (Chance(60))
            Add(new(FaultKind.SingleError, jobs.Prefix, dueMs, HourMs));
    }

    private void DrawPeriodicTasks()
    {
        if (Chance(50))
            _plan.Groups.Add(new("shop/sync") { MaxAttempts = _isHarmless ? 8 : OneOf(3, 8) });
        if (!Chance(35))
            return;

        var settlement = new TaskGroup("pay/settle") { DoneWithinMs = _isHarmless ? 300_000 : Seconds(100, 300) };
        _plan.Groups.Add(settlement);
        if (!Chance(50))
            return;

        var fromMs = Seconds(40, 300);
        _plan.Pauses.Add(new(settlement, fromMs, fromMs + Seconds(90, 230)) { HasEnd = _isHarmless || Chance(50) });
    }

    /// <returns>When it ends.</returns>
    private long DrawShortTrouble(string prefix, long atMs, bool isFirst) => _random.Next(isFirst ? 8 : 12) switch
    {
        < 4 => DrawDeployment(prefix, atMs),
        4 => Add(new(FaultKind.Refusal, prefix, atMs, atMs + Seconds(5, 27))),
        5 => Add(new(FaultKind.Hang, prefix, atMs, atMs + Seconds(3, 17))) + DayPlan.TimeoutMs,
        6 => Add(new(FaultKind.Errors, prefix, atMs, atMs + Seconds(3, 12))
        {
            Status = OneOf(429, 503), RetryAfterSeconds = _random.Next(2, 16),
        }) + 15_000,
        7 => Add(new(FaultKind.Errors, prefix, atMs, atMs + Seconds(10, 27)) { Status = 502, Percent = 33 }),
        _ => Add(new(FaultKind.SingleError, _plan.Groups[0].Prefix, atMs, atMs + 10_000) { Status = 502 }),
    };

    /// <summary>One instance after the other is replaced.</summary>
    private long DrawDeployment(string prefix, long atMs)
    {
        var instances = _random.Next(1, 4);
        for (var i = 0; i < instances; i++)
        {
            var fromMs = atMs + (i * 10_000);
            Add(new(FaultKind.Errors, prefix, fromMs, fromMs + Seconds(2, 8)) { Status = OneOf(502, 503) });
        }

        return _plan.Faults[^1].ToMs;
    }

    /// <returns>When it ends.</returns>
    private long DrawLongTrouble(string prefix, long atMs)
    {
        var outage = new ServiceFault(FaultKind.Errors, prefix, atMs, atMs + Seconds(50, 260));
        return Add(_random.Next(8) switch
        {
            0 => outage with { Kind = FaultKind.Refusal },
            1 => outage with { Kind = FaultKind.Hang },
            2 => outage with { Status = OneOf(429, 503), RetryAfterSeconds = _random.Next(10, 120) },
            3 or 4 => outage with { Status = OneOf(500, 503), Percent = 90 },
            5 => outage with { Status = OneOf(500, 502), Percent = _random.Next(10, 40) },
            _ => outage with { Status = OneOf(500, 502, 503) },
        });
    }

    /// <summary>On a bad day, the person often pauses only after an alert has come.</summary>
    private void DrawPauseOfSale(TaskGroup sale, long troubleMs, long forMs)
    {
        var fromMs = troubleMs + (_isHarmless || Chance(25) ? Seconds(2, 15) : Seconds(80, 130));
        if (Chance(30))
        {
            DrawPause(sale, fromMs, forMs);
            return;
        }

        var toMs = !_isHarmless && Chance(15) ? HourMs : fromMs + forMs;
        _plan.Pauses.Add(new(sale, fromMs, toMs) { IsOfQueue = true });
    }

    private void DrawPause(TaskGroup group, long fromMs, long forMs) =>
        _plan.Pauses.Add(new(group, fromMs, fromMs + forMs) { HasEnd = Chance(50) });

    /// <summary>One node, or one after the other.</summary>
    private void DrawRestarts()
    {
        var atMs = Seconds(30, 400);
        var isOrderly = Chance(60);
        var nodes = Chance(50) ? 1 : _plan.Nodes;
        for (var node = 1; node <= nodes; node++)
        {
            var downMs = _isHarmless || Chance(70) ? Seconds(isOrderly ? 12 : 1, 18) : Seconds(40, 100);
            _plan.Restarts.Add(new(node, atMs, atMs + downMs, isOrderly));
            atMs += downMs + Seconds(15, 30);
        }
    }

    private long Add(ServiceFault fault)
    {
        _plan.Faults.Add(fault);
        return fault.ToMs;
    }

    private bool Chance(int percent) => _random.Next(100) < percent;

    private long Seconds(int least, int most) => 1000L * _random.Next(least, most + 1);

    private T OneOf<T>(params T[] choices) => choices[_random.Next(choices.Length)];
}
