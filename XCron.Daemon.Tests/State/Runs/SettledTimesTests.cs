using Google.Protobuf.Collections;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State.Runs;

internal sealed class SettledTimesTests
{
    private const long StartMs = 1_800_000_000_000;
    private const long HourMs = 3_600_000;
    private const long DayMs = 24 * HourMs;

    [Test]
    public void The_rows_hold_exactly_the_times_of_a_plain_set([Range(1, 10)] int seed)
    {
        var (random, rows, set) = (new Random(seed), new RepeatedField<EvenTimes>(), new SortedSet<long>());
        for (var step = 0; step < 500; step++)
        {
            var (timeMs, lengthMs) = (random.Next(1, 40) * random.Next(1, 4), random.Next(6));
            if (random.Next(4) == 0)
            {
                rows.Exclude(timeMs, timeMs + lengthMs);
                set.RemoveWhere(one => timeMs <= one && one <= timeMs + lengthMs);
            }
            else
            {
                rows.Include(timeMs);
                set.Add(timeMs);
            }

            Assert.That(EvenTimeList.AreValid(rows, 200));
            Assert.That(Enumerable.Range(0, 130).Where(one => rows.Has(one)), Is.EqualTo(set));
            Assert.That(rows.Between(timeMs - 9, timeMs + 9), Is.EqualTo(set.GetViewBetween(timeMs - 9, timeMs + 9)));
        }
    }

    [Test]
    public void A_year_of_hours_takes_one_row()
    {
        var times = DoneAt(Enumerable.Range(0, 365 * 24).Select(static hour => StartMs + (hour * HourMs)));

        Assert.That(times.Bytes.Length, Is.LessThan(24));
    }

    [TestCase(5, false)]
    [TestCase(15, true)]
    public void Five_years_of_working_days_fit_and_older_days_become_unknown(int years, bool forgets)
    {
        long[] days =
        [
            .. Enumerable.Range(0, years * 365).Where(static day => day % 7 < 5 && day % 31 != 9)
                .Select(static day => StartMs + (day * DayMs)),
        ];

        var times = DoneAt(days);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(times.HasForgotten(1, days[^1]), Is.EqualTo(forgets));
        Assert.That(days.Where(day => !times.IsDone(day) && !times.HasForgotten(day, day)), Is.Empty);
        Assert.That(times.Between(days[^1200], days[^1]), Is.EqualTo(days[^1200..]));
    }

    private static SettledTimes DoneAt(IEnumerable<long> times) => times.Aggregate(SettledTimes.None, (done, timeMs) =>
    {
        var draft = done.ToDraft();
        draft.Succeed(timeMs);
        return draft.Build();
    });
}
