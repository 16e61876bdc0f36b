using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Tests.Platform.Timing;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Cluster;

/// <summary>Which time node 1 uses, depending on what the other members say.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class ClusterTimeTests
{
    private const int Hour = 3600;

    private readonly SteadyTimeTests.SetClock _own = new();
    private readonly ClusterTime _time;

    public ClusterTimeTests() => _time = new ClusterTime(_own);

    private DateTimeOffset TrueTime => SteadyTimeTests.Noon + _own.Elapsed;

    private double ErrorSeconds => (_time.GetUtcNow() - TrueTime).TotalSeconds;

    [TestCase(Hour, 0)]
    [TestCase(-Hour, 0)]
    [TestCase(1, 1)]
    public void A_large_jump_of_the_own_clock_has_no_effect_even_before_the_next_renewal(int jump, int error)
    {
        Hear([0, 0]);

        _own.Step = TimeSpan.FromSeconds(jump);

        Assert.That(ErrorSeconds, Is.EqualTo(error));
    }

    [TestCase(new[] { Hour }, 0)]
    [TestCase(new[] { Hour, 0 }, 0)]
    [TestCase(new[] { Hour, -Hour }, 0)]
    [TestCase(new[] { Hour, Hour, 0 }, 0)]
    [TestCase(new[] { Hour, 2 * Hour }, Hour)]
    [TestCase(new[] { -Hour, -Hour, -Hour, 0 }, -Hour)]
    public void Only_a_majority_overrules_the_own_clock(int[] others, int error)
    {
        Hear(others);

        Assert.That(ErrorSeconds, Is.EqualTo(error));
    }

    [TestCase(new int[0], -Hour, false)]
    [TestCase(new[] { 0 }, -Hour, true)]
    [TestCase(new[] { 0 }, -5, false)]
    [TestCase(new[] { -Hour }, -Hour, false)]
    [TestCase(new[] { 0, -Hour }, -Hour, false)]
    [TestCase(new[] { 0, 0 }, -Hour, false)]
    public void A_jump_is_disputed_at_once_if_nobody_shares_or_overrules_it(int[] others, int jump, bool isDisputed)
    {
        Hear(others);

        _own.Step = TimeSpan.FromSeconds(jump);

        Assert.That(_time.IsDisputed, Is.EqualTo(isDisputed));
    }

    [Test]
    public void One_delayed_renewal_of_each_node_changes_nothing()
    {
        Hear([0, 0]);
        Hear([-20, -20]);

        Assert.That(ErrorSeconds, Is.Zero);
    }

    [Test]
    public void While_the_others_doubt_their_jump_both_the_old_and_the_new_time_are_possible([Values(0, Hour)] int own)
    {
        Hear([0, 0]);
        _own.Step = TimeSpan.FromSeconds(own);
        for (var second = 0; second < 6; second++)
            Hear([Hour, Hour], isTrusted: false);

        Assert.That(ErrorSeconds, Is.EqualTo(own));
    }

    [Test]
    public void A_slow_renewal_does_not_move_the_time_of_an_overruled_node_ahead()
    {
        _own.Step = TimeSpan.FromHours(1);

        Hear([0, 0], age: TimeSpan.FromSeconds(30));

        Assert.That(ErrorSeconds, Is.Zero);
    }

    [Test]
    public void Removed_members_do_not_count()
    {
        Hear([Hour, Hour]);
        Hear([Hour]);

        Assert.That(ErrorSeconds, Is.Zero);
    }

    /// <summary>The cluster has these other members, each with the error of its clock. Then a second passes.</summary>
    private void Hear(int[] errorsSeconds, bool isTrusted = true, TimeSpan age = default)
    {
        for (var i = 0; i < errorsSeconds.Length; i++)
            _time.Heard(new NodeId((ulong)i + 2), TrueTime.AddSeconds(errorsSeconds[i]), age, isTrusted);
        var members = Enumerable.Range(1, errorsSeconds.Length + 1)
            .Select(static id => new Member(new NodeId((ulong)id), $"node{id}:1"));
        _time.Agree(new Membership(Guid.NewGuid(), members));
        _own.Elapsed += TimeSpan.FromSeconds(1);
    }
}
