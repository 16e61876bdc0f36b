using System.Globalization;

namespace XCron.Daemon.Tests.Rehearsal;

/// <summary>
/// The recipe has fixed hours, and the rehearsal cannot wait for them. So the settlement was paused three nights before
/// the end of the last month. When it is resumed, all nights since then and that month catch up by themselves.
/// </summary>
internal sealed class Nights
{
    private const int BusyMerchants = 2000;
    private const int QuietMerchants = 20;
    private const int Cents = 1000;
    private const int NightsOfMonth = 3;

    private readonly ShopTables _tables;

    // On the morning of a 1st, the next month is closed too. It is not judged.
    private readonly string _month;

    // The rows of the ledger, in the order in which they must be booked.
    private readonly List<string> _expected = [];

    public Nights(ShopTables tables)
    {
        _tables = tables;

        // By 09:00 in Shanghai, the night and the month of that day are overdue.
        var today = TimeProvider.System.GetUtcNow().ToOffset(TimeSpan.FromHours(8)).AddHours(-9).Date;
        var month = today.AddDays(1 - today.Day);
        var first = month.AddDays(-NightsOfMonth);
        _month = TextOf(first)[..7];
        PausedAt = new DateTimeOffset(first.AddHours(12), TimeSpan.FromHours(8));
        for (var day = month.AddMonths(-1); day < first; day = day.AddDays(1))
            tables.Change($"INSERT INTO reconciled VALUES ('{TextOf(day)}')");
        for (var day = first; day < today; day = day.AddDays(1))
        {
            var merchants = day < month ? BusyMerchants : QuietMerchants;
            tables.Change($"""
                {ShopTables.WithNumbers(merchants)} INSERT INTO payments
                SELECT {day.DayOfYear * BusyMerchants} + n, n, {Cents}, '{TextOf(day)}' FROM numbers
                """);
            _expected.Add($"{TextOf(day)}: {merchants * Cents} cents by 1 run");
        }

        _expected.Add($"{_month}: {-BusyMerchants * (NightsOfMonth * Cents * 6 / 1000)} cents by 1 run");
    }

    public DateTimeOffset PausedAt { get; }

    public bool IsDone => Unreconciled == 0 && _tables.Count($"ledger WHERE period = '{_month}'") == BusyMerchants;

    private long Unreconciled => _tables.Count("payments WHERE paid_on NOT IN (SELECT paid_on FROM reconciled)");

    public void Judge(Diary diary)
    {
        var booked = _tables.Read(
            $"""
            SELECT period || ': ' || SUM(cents) || ' cents by ' || COUNT(DISTINCT run_id) || ' run' FROM ledger
            WHERE kind = 'payout' OR period = '{_month}' GROUP BY kind, period ORDER BY kind DESC, MIN(rowid)
            """,
            static row => row.GetString(0));
        diary.Note($"{booked.Count} periods are booked");

        // A month that began before its last night had ended would lack the fees of that night.
        Assert.That(booked, Is.EqualTo(_expected));
        Assert.That(Unreconciled, Is.Zero, "payments that are not reconciled");
    }

    private static string TextOf(DateTime day) => day.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
}
