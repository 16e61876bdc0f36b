using XCron.Daemon.Platform.Timing;

namespace XCron.Daemon.Tests.Platform.Timing;

/// <summary>What time it is while somebody sets the machine's clock.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SteadyTimeTests
{
    public static readonly DateTimeOffset Noon = new(2026, 12, 17, 12, 0, 0, TimeSpan.Zero);

    private readonly SetClock _machine = new();
    private readonly SteadyTime _time;

    public SteadyTimeTests() => _time = new SteadyTime(_machine);

    [Test]
    public void An_hour_ahead_for_six_seconds_is_never_seen()
    {
        _machine.Step = TimeSpan.FromHours(1);
        for (var second = 1; second <= 6; second++)
            Assert.That(After(1), Is.EqualTo(Noon.AddSeconds(second)));
        _machine.Step = TimeSpan.Zero;

        Assert.That(After(1), Is.EqualTo(Noon.AddSeconds(7)));
    }

    [Test]
    public void A_step_that_lasts_is_believed_and_so_is_the_next()
    {
        _machine.Step = TimeSpan.FromHours(1);
        After(0);
        var before = After(9.9);
        var after = After(0.1);
        _machine.Step = TimeSpan.FromHours(2);
        var next = After(1);

        Assert.That(
            (before, after, next),
            Is.EqualTo((Noon.AddSeconds(9.9), Noon.AddSeconds(3610), Noon.AddSeconds(3611))));
    }

    [Test]
    public void Steps_backward_and_small_ones_are_believed_at_once()
    {
        _machine.Step = TimeSpan.FromSeconds(9);
        var small = After(1);
        _machine.Step = TimeSpan.FromSeconds(18);
        var second = After(1);
        _machine.Step = TimeSpan.FromHours(-1);
        var back = After(1);

        Assert.That(
            (small, second, back), Is.EqualTo((Noon.AddSeconds(10), Noon.AddSeconds(20), Noon.AddSeconds(-3597))));
    }

    [Test]
    public void After_an_hour_behind_for_six_seconds_the_right_time_is_believed_at_once()
    {
        _machine.Step = TimeSpan.FromHours(-1);
        After(1);
        _machine.Step = TimeSpan.Zero;

        Assert.That(After(6), Is.EqualTo(Noon.AddSeconds(7)));
    }

    [Test]
    public void A_second_step_does_not_inherit_how_long_the_first_has_lasted()
    {
        _machine.Step = TimeSpan.FromMinutes(1);
        After(0);
        _machine.Step = TimeSpan.FromHours(1);
        After(6);

        Assert.That((After(9), After(1)), Is.EqualTo((Noon.AddSeconds(15), Noon.AddSeconds(3616))));
    }

    [Test]
    public void A_step_back_to_a_time_that_was_just_corrected_has_to_last_again()
    {
        _machine.Step = TimeSpan.FromHours(1);
        After(0);
        After(10);
        _machine.Step = TimeSpan.Zero;
        After(1);
        _machine.Step = TimeSpan.FromHours(1);

        Assert.That(After(1), Is.EqualTo(Noon.AddSeconds(12)));
    }

    private DateTimeOffset After(double seconds)
    {
        _machine.Elapsed += TimeSpan.FromSeconds(seconds);
        return _time.GetUtcNow();
    }

    internal sealed class SetClock : TimeProvider
    {
        public TimeSpan Elapsed { get; set; }

        public TimeSpan Step { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override DateTimeOffset GetUtcNow() => Noon + Elapsed + Step;

        public override long GetTimestamp() => Elapsed.Ticks;
    }
}
