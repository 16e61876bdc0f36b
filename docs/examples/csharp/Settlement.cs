using System.Globalization;
using XCron.Client;

namespace Shop;

/// <summary>Books the payouts of each day, reconciles them, and charges the fees of each month.</summary>
internal sealed class Settlement(Database db)
{
    private const string Zone = "Asia/Shanghai";

    public void Map(IEndpointRouteBuilder jobs)
    {
        AddSamplePayments();
        jobs.MapPost("/pay/nightly", Nightly).AsJob("pay/nightly", "0 1 * * *", new()
        {
            TimeZone = Zone, InOrder = true, DoneWithin = TimeSpan.FromHours(5), MaxAttempts = 7, KeepRuns = 400,
        });
        jobs.MapPost("/pay/reconcile", Reconcile).AsJob("pay/reconcile", "@after pay/nightly", new()
        {
            InOrder = true, MaxAttempts = 7, KeepRuns = 400,
        });
        jobs.MapPost("/pay/monthly", Monthly).AsJob("pay/monthly", "0 3 1 * *", new()
        {
            TimeZone = Zone, InOrder = true, DoneWithin = TimeSpan.FromHours(6), MaxAttempts = 7,
            Needs = ["pay/reconcile"],
        });
    }

    private static DateTimeOffset Local(DateTimeOffset time) => TimeZoneInfo.ConvertTimeBySystemTimeZoneId(time, Zone);

    /// <summary>Pass the scheduled time of a run and never the clock, because a run can come days late.</summary>
    private static string DayBefore(DateTimeOffset time) =>
        Local(time).AddDays(-1).ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);

    private string Nightly(XCronRun run, CancellationToken stop) =>
        Book(run, "payout", DayBefore(run.ScheduledTime), "SUM(cents) FROM payments WHERE paid_on = @2", stop);

    private object Reconcile(XCronRun run)
    {
        var day = DayBefore(run.ScheduledTime);
        var paid = db.Number("SELECT SUM(cents) FROM payments WHERE paid_on = @1", day);
        var booked = Booked("payout", day);
        var text = $"{day}: {paid} cents paid, {booked} booked";
        if (paid != booked)
            return XCronOutcome.GiveUp(text);
        db.Change("INSERT INTO reconciled VALUES (@1) ON CONFLICT DO NOTHING", day);
        return text;
    }

    /// <summary>Charges each merchant 0.6% of the month's payouts.</summary>
    private object Monthly(XCronRun run, CancellationToken stop)
    {
        // A month is complete at 03:00 on the 1st. So a run by hand never books half a month.
        var time = Local(run.ScheduledTime).AddHours(-3).AddMonths(-1);
        var month = time.ToString("yyyy-MM", CultureInfo.InvariantCulture);
        var days = DateTime.DaysInMonth(time.Year, time.Month);
        var reconciled = db.Number("SELECT COUNT(*) FROM reconciled WHERE SUBSTR(paid_on, 1, 7) = @1", month);
        if (reconciled < days)
            return XCronOutcome.GiveUp($"{month}: only {reconciled} of {days} days are reconciled");
        return Book(
            run, "fee", month, "-SUM(cents) * 6 / 1000 FROM ledger WHERE kind = 'payout' AND SUBSTR(period, 1, 7) = @2",
            stop);
    }

    /// <summary>A retry books what is left. If two workers meet, the primary key stops the second one.</summary>
    private string Book(XCronRun run, string kind, string period, string amount, CancellationToken stop)
    {
        var batches = db.Amounts(
            $"""
            SELECT merchant, {amount}
            AND merchant NOT IN (SELECT merchant FROM ledger WHERE kind = @1 AND period = @2) GROUP BY merchant
            """,
            kind, period);
        run.Log($"{batches.Count} merchants to book for {period}");
        foreach (var (merchant, cents) in batches)
        {
            stop.ThrowIfCancellationRequested();
            db.Change("INSERT INTO ledger VALUES (@1, @2, @3, @4, @5)", kind, period, merchant, cents, run.Id);
        }

        return $"{kind} for {period}: {Booked(kind, period)} cents";
    }

    private long Booked(string kind, string period) =>
        db.Number("SELECT SUM(cents) FROM ledger WHERE kind = @1 AND period = @2", kind, period);

    /// <summary>Yesterday, 2,000 merchants were paid 1,000 cents each.</summary>
    private void AddSamplePayments() => db.Change(
        """
        WITH RECURSIVE merchants (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM merchants WHERE id < 2000)
        INSERT INTO payments SELECT id, id, 1000, @1 FROM merchants WHERE NOT EXISTS (SELECT 1 FROM payments)
        """,
        DayBefore(TimeProvider.System.GetUtcNow()));
}
