using XCron.Daemon.Platform.Timing;

namespace XCron.Daemon.Tests.Platform.Timing;

[NonParallelizable]
internal sealed class TimingWheelTests
{
    private const long Start = 1_760_000_000_000;

    [Test]
    public void Agrees_with_a_sorted_list_under_random_operations([Range(1, 12)] int seed)
    {
        var random = new Random(seed);
        var now = seed % 3 == 0 ? (1L << (6 * (seed % 7))) - 1 : Start + random.Next();
        var wheel = new TimingWheel(now);
        var model = new SortedListModel();
        List<long> expired = [];

        for (var step = 0; step < 20_000; step++)
        {
            var because = $"seed {seed}, step {step}";
            switch (random.Next(10))
            {
                case < 5:
                    var due = Due(random, now);
                    wheel.Set(step, due);
                    model.Add(step, Math.Max(now, due));
                    break;
                case < 7 when model.Count > 0:
                    var key = model.RemoveAny(random);
                    if (random.Next(2) == 0)
                    {
                        var later = Due(random, now);
                        wheel.Set(key, later);
                        model.Add(key, Math.Max(now, later));
                        break;
                    }

                    Require(wheel.Cancel(key), because);
                    Require(!wheel.Cancel(key), because);
                    break;
                default:
                    now = Move(random, now, wheel);
                    expired.Clear();
                    while (wheel.Advance(now, expired, maxSteps: random.Next(4)))
                        Require(wheel.NextExpiryMs() <= now, because);
                    model.RequireExpired(now, expired, because);
                    Require(wheel.NextExpiryMs() > now, because);
                    break;
            }

            Require(wheel.Count == model.Count, because);
            Require(wheel.NextExpiryMs() <= model.EarliestDueMs, because);
            Require(model.Count > 0 || wheel.NextExpiryMs() == long.MaxValue, because);
        }
    }

    [Test]
    public void Expires_on_the_millisecond_at_every_level_boundary([Range(0, 6)] int level)
    {
        var width = 1L << (6 * level);
        foreach (var now in new[] { Start / width * width, Start / width * width + width - 1, Start })
        {
            foreach (var distance in new[] { width - 1, width, width + 1, width * 63, width * 64 - 1, width * 64 })
            {
                if (distance == 0)
                    continue;
                var wheel = new TimingWheel(now);
                List<long> expired = [];
                wheel.Set(7, now + distance);

                wheel.Advance(now + distance - 1, expired);
                Assert.That(expired, Is.Empty, $"{distance} ms after {now}, a millisecond early");

                wheel.Advance(now + distance, expired);
                Assert.That(expired, Is.EqualTo([7L]), $"{distance} ms after {now}");
                Assert.That(wheel.Count, Is.Zero);
            }
        }
    }

    [Test]
    public void A_driver_that_wakes_only_at_the_next_expiry_meets_every_due_time_exactly()
    {
        var random = new Random(5);
        var wheel = new TimingWheel(Start);
        const int Entries = 2000;
        var dues = new long[Entries];
        for (var i = 0; i < Entries; i++)
        {
            dues[i] = Start + 1 + random.NextInt64(1L << random.Next(1, 42));
            wheel.Set(i, dues[i]);
        }

        List<long> expired = [];
        var wakes = 0;
        while (wheel.Count > 0)
        {
            var now = wheel.NextExpiryMs();
            wheel.Advance(now, expired);
            Assert.That(expired.Select(key => dues[key]), Is.All.EqualTo(now));
            expired.Clear();
            wakes++;
        }

        Assert.That(wakes, Is.AtMost(Entries * 8), "an entry moves through seven levels at most, and expires");
    }

    [Test]
    public void What_is_due_already_expires_at_the_next_advance_in_the_order_it_was_set()
    {
        var wheel = new TimingWheel(Start);
        wheel.Set(3, Start);
        wheel.Set(2, Start - 1);
        wheel.Set(1, long.MinValue);
        wheel.Set(4, Start + 1);
        List<long> expired = [];

        Assert.That(wheel.NextExpiryMs(), Is.EqualTo(Start));
        wheel.Advance(Start, expired);
        Assert.That(expired, Is.EqualTo([3L, 2L, 1L]));

        wheel.Advance(Start + 1, expired);
        Assert.That(expired, Is.EqualTo([3L, 2L, 1L, 4L]));
    }

    [TestCase(138)]
    [TestCase(140)]
    [TestCase(1000)]
    [TestCase(100_000)]
    public void A_due_time_beyond_the_last_level_is_kept_and_met(int years)
    {
        var due = Start + years * 31_556_952_000L;
        var wheel = new TimingWheel(Start);
        wheel.Set(1, due);
        wheel.Set(2, due + 1);
        wheel.Set(3, long.MaxValue);
        List<long> expired = [];

        while (wheel.NextExpiryMs() < due)
            wheel.Advance(wheel.NextExpiryMs(), expired);
        wheel.Advance(due - 1, expired);
        Assert.That(expired, Is.Empty);

        wheel.Advance(due, expired);
        Assert.That(expired, Is.EqualTo([1L]));

        wheel.Advance(long.MaxValue, expired);
        Assert.That(expired, Is.EqualTo([1L, 2L, 3L]));
    }

    [Test]
    public void A_jump_over_everything_expires_all_in_the_order_of_due_times()
    {
        var random = new Random(11);
        var wheel = new TimingWheel(Start);
        List<long> dues = [];
        for (var i = 0; i < 100_000; i++)
        {
            var due = Start + random.NextInt64(1L << 41);
            dues.Add(due);
            wheel.Set(due, due);
        }

        List<long> expired = [];
        wheel.Advance(Start + (1L << 41), expired);

        dues.Sort();
        Assert.That(expired.SequenceEqual(dues));
    }

    [Test]
    public void Entries_of_one_millisecond_expire_in_the_order_they_were_added()
    {
        var wheel = new TimingWheel(Start);
        var due = Start + 5_000_000;
        List<long> expired = [];
        for (var key = 0; key < 100; key++)
        {
            wheel.Set(key, due);
            wheel.Advance(Start + key * 49_999, expired);
        }

        wheel.Advance(due, expired);
        Assert.That(expired, Is.EqualTo(Enumerable.Range(0, 100).Select(key => (long)key)));
    }

    [Test]
    public void A_full_slot_is_emptied_in_steps()
    {
        var wheel = new TimingWheel(Start);
        List<long> expired = [];
        for (var key = 0; key < 10_000; key++)
            wheel.Set(key, Start + 60_000);

        var turns = 1;
        while (wheel.Advance(Start + 60_000, expired, maxSteps: 100))
            turns++;

        Assert.That(expired, Is.EqualTo(Enumerable.Range(0, 10_000)));
        Assert.That(turns, Is.GreaterThan(200), "a move to a lower level is a step too");
    }

    [Test]
    public void A_key_has_one_timer_at_most()
    {
        var wheel = new TimingWheel(Start);
        List<long> expired = [];
        wheel.Set(1, Start + 10);
        wheel.Set(2, Start - 10);
        wheel.Set(1, Start + 20);
        wheel.Set(2, Start + 30);

        wheel.Advance(Start + 19, expired);
        Assert.That(expired, Is.Empty);
        wheel.Advance(Start + 40, expired);
        Assert.That(expired, Is.EqualTo([1L, 2L]));
        Assert.That(wheel.Cancel(1), Is.False);
    }

    [Test]
    public void All_timers_of_some_keys_are_cancelled()
    {
        var wheel = new TimingWheel(Start);
        List<long> expired = [];
        for (var key = 0; key < 10_000; key++)
            wheel.Set(key, Start + key - 100);

        wheel.CancelAll(static key => key % 3 != 0);
        wheel.Advance(Start + 10_000, expired);

        Assert.That(expired, Is.EqualTo(Enumerable.Range(0, 3334).Select(static third => third * 3L)));
    }

    [Test]
    public void Adding_cancelling_and_advancing_allocate_nothing_once_warm()
    {
        var wheel = new TimingWheel(Start);
        const int Keys = 2000;
        List<long> expired = new(4096);
        var now = Start;
        Turn();
        Turn();

        var before = GC.GetAllocatedBytesForCurrentThread();
        for (var i = 0; i < 10; i++)
            Turn();
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.That(allocated, Is.Zero);

        void Turn()
        {
            for (var i = 0; i < Keys; i++)
                wheel.Set(i, now + (long)i * i * i - 100);
            for (var i = 0; i < Keys; i += 2)
                wheel.Cancel(i);
            now += 100_000_000_000;
            wheel.Advance(now, expired);
            expired.Clear();
        }
    }

    private static long Due(Random random, long now) => random.Next(8) switch
    {
        0 => now - random.Next(100_000),
        1 => now,
        2 => now + random.Next(3),
        3 => (now | ((1L << random.Next(1, 43)) - 1)) + random.Next(-1, 3),
        _ => now + random.NextInt64(1L << random.Next(1, 44)),
    };

    private static long Move(Random random, long now, TimingWheel wheel) => random.Next(8) switch
    {
        0 or 1 => now,
        2 => now + 1,
        3 => now | ((1L << random.Next(1, 30)) - 1),
        4 => now + random.NextInt64(1L << random.Next(1, 40)),
        _ => wheel.Count > 0 ? Math.Max(now, wheel.NextExpiryMs()) : now + 64,
    };

    /// <summary>Without the cost of an Assert.That for each of many thousand checks.</summary>
    private static void Require(bool condition, string because)
    {
        if (!condition)
            Assert.Fail(because);
    }

    private sealed class SortedListModel
    {
        private readonly List<(long DueMs, long Key)> _entries = [];

        public int Count => _entries.Count;

        public long EarliestDueMs => _entries.Count == 0 ? long.MaxValue : _entries[0].DueMs;

        public void Add(long key, long dueMs)
        {
            // Within one millisecond, entries keep the order in which they were set.
            var later = _entries.FindIndex(entry => entry.DueMs > dueMs);
            _entries.Insert(later < 0 ? _entries.Count : later, (dueMs, key));
        }

        public long RemoveAny(Random random)
        {
            var index = random.Next(_entries.Count);
            var (_, key) = _entries[index];
            _entries.RemoveAt(index);
            return key;
        }

        public void RequireExpired(long nowMs, List<long> expired, string because)
        {
            var due = _entries.TakeWhile(entry => entry.DueMs <= nowMs).Select(entry => entry.Key).ToList();
            Require(expired.SequenceEqual(due), because);
            _entries.RemoveRange(0, due.Count);
        }
    }
}
