using XCron.Raft.Runtime;

namespace XCron.Raft.Tests.Runtime;

/// <summary>When a disk is taken for one that stands.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DiskMonitorTests
{
    private readonly DiskMonitor _watch = new(patienceMs: 1000);

    [SetUp]
    public void SetUp() => Assert.That(_watch.HealthAt(long.MaxValue - 1), Is.EqualTo(DiskHealth.Well));

    [Test]
    public void Nothing_durable_for_as_long_as_the_patience_while_something_waits()
    {
        _watch.Asked(1, nowMs: 100);
        _watch.Asked(2, nowMs: 900);

        Assert.That(_watch.DeadlineMs, Is.EqualTo(1100));
        Assert.That(_watch.HealthAt(1099), Is.EqualTo(DiskHealth.Well));
        Assert.That(_watch.HealthAt(1100), Is.EqualTo(DiskHealth.Stalled));
    }

    [Test]
    public void A_slow_disk_that_goes_on_does_not_stand()
    {
        for (var i = 1; i <= 10; i++)
        {
            _watch.Asked(2 * i, nowMs: i * 900);
            _watch.Asked((2 * i) + 1, nowMs: (i * 900) + 1);
            Assert.That(_watch.HealthAt(i * 900), Is.EqualTo(DiskHealth.Well));
            _watch.Answered(2 * i, nowMs: (i * 900) + 800);
        }
    }

    [Test]
    public void One_that_has_just_taken_two_seconds_is_given_six_until_it_is_fast_again()
    {
        _watch.Asked(1, nowMs: 0);
        _watch.Answered(1, nowMs: 2000);
        _watch.Asked(2, nowMs: 3000);
        var slow = _watch.DeadlineMs;
        for (var i = 2; i < 8; i++)
        {
            _watch.Answered(i, nowMs: 3000 + i);
            _watch.Asked(i + 1, nowMs: 3000 + i);
        }

        Assert.That((slow, _watch.DeadlineMs), Is.EqualTo((9000, 4007)));
    }

    [Test]
    public void Ten_slow_writes_in_a_row_are_a_slow_disk_until_ten_others_follow()
    {
        var news = new List<(int Write, bool IsSlow)>();
        for (var write = 1; write <= 40; write++)
        {
            _watch.Asked(write, nowMs: write * 1000);
            var tookMs = write is 5 or > 15 and <= 30 ? 100 : 99;
            if (_watch.Answered(write, (write * 1000) + tookMs))
                news.Add((write, _watch.IsSlow));
        }

        Assert.That(news, Is.EqualTo([(25, true), (40, false)]));
    }

    [Test]
    public void What_is_all_on_disk_waits_for_nothing()
    {
        _watch.Asked(1, nowMs: 0);
        _watch.Asked(2, nowMs: 0);
        _watch.Answered(2, nowMs: 10);

        Assert.That(_watch.DeadlineMs, Is.EqualTo(long.MaxValue));
    }

    [Test]
    public void A_full_disk_answers_and_what_waited_for_space_has_a_new_patience_then()
    {
        _watch.Asked(1, nowMs: 0);
        _watch.SpaceIs(DiskHealth.Full, nowMs: 10);
        Assert.That(_watch.HealthAt(5000), Is.EqualTo(DiskHealth.Full));

        _watch.SpaceIs(DiskHealth.Well, nowMs: 5000);

        Assert.That(_watch.HealthAt(5999), Is.EqualTo(DiskHealth.Well));
        Assert.That(_watch.HealthAt(6000), Is.EqualTo(DiskHealth.Stalled));
    }
}
