using XCron.Daemon.Node.Firing.Pacing;

namespace XCron.Daemon.Tests.Node.Firing.Pacing;

/// <summary>One test for each row of the table in docs/internals/pace.md.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class EndpointPaceTests
{
    private const int TimeoutMs = 30_000;

    private readonly EndpointPace _pace = new(maxAtOnce: 64);
    private double _nowMs;
    private long _runs;

    [Test]
    public void A_new_endpoint_limits_nothing()
    {
        for (var i = 0; i < 64; i++)
            _pace.Begin(isPaced: true, _nowMs);

        Assert.That((_pace.State, _pace.WaitMs(_nowMs)), Is.EqualTo((PaceState.Healthy, 0.0)));
    }

    [Test]
    public void Twenty_runs_that_fail_in_a_row_make_the_others_wait(
        [Values(ReplyKind.Failure, ReplyKind.Refusal, ReplyKind.Timeout)] ReplyKind kind)
    {
        Send(kind, 19);
        var before = _pace.State;
        Send(kind);

        Assert.That(before, Is.Not.EqualTo(PaceState.Down));
        Assert.That((_pace.State, _pace.WaitMs(_nowMs)), Is.EqualTo((PaceState.Down, EndpointPace.TrialEveryMs)));
    }

    [Test]
    public void A_few_runs_that_fail_again_and_again_make_nobody_wait()
    {
        for (var i = 0; i < 100; i++)
            _pace.End(_pace.Begin(isPaced: true, _nowMs), new Reply(ReplyKind.Failure, i % 19, TimeoutMs), ++_nowMs);

        Assert.That(_pace.State, Is.EqualTo(PaceState.Healthy));
    }

    [Test]
    public void Only_a_paced_request_counts_as_the_trial()
    {
        Send(ReplyKind.Refusal, 20);
        _nowMs += EndpointPace.TrialEveryMs;

        _pace.Begin(isPaced: false, _nowMs);
        var before = _pace.WaitMs(_nowMs);
        _pace.Begin(isPaced: true, _nowMs);

        Assert.That((before, _pace.WaitMs(_nowMs)), Is.EqualTo((0.0, EndpointPace.TrialEveryMs)));
    }

    [Test]
    public void One_success_ends_the_wait_and_the_requests_at_once_grow_from_a_few()
    {
        Send(ReplyKind.Refusal, 20);
        Send(ReplyKind.Success);

        var rounds = new List<int>();
        while (_pace.State == PaceState.Limited && rounds.Count < 10)
        {
            var begun = new List<PacedRequest>();
            while (_pace.WaitMs(_nowMs) == 0)
                begun.Add(_pace.Begin(isPaced: true, _nowMs));
            _nowMs += 50;
            begun.ForEach(request => _pace.End(request, new Reply(ReplyKind.Success, 0, TimeoutMs), _nowMs));
            rounds.Add(begun.Count);
        }

        Assert.That(rounds, Is.EqualTo([5, 10, 20, 40]));
    }

    [TestCase(ReplyKind.Failure, 0, PaceState.Healthy)]
    [TestCase(ReplyKind.Failure, EndpointPace.TrustedForMs, PaceState.Down)]
    [TestCase(ReplyKind.Refusal, 0, PaceState.Down)]
    public void Shortly_after_a_success_only_overload_counts(ReplyKind kind, int laterMs, PaceState expected)
    {
        Send(ReplyKind.Success);
        _nowMs += laterMs;

        Send(kind, 100);

        Assert.That(_pace.State, Is.EqualTo(expected));
    }

    [Test]
    public void Trials_that_still_hang_when_the_service_is_back_neither_block_nor_count()
    {
        Send(ReplyKind.Timeout, 20);
        var hanging = Enumerable.Range(0, 30).Select(_ => _pace.Begin(isPaced: true, _nowMs += 1000)).ToList();
        Send(ReplyKind.Success);
        var waitMs = _pace.WaitMs(_nowMs);

        hanging.ForEach(request => _pace.End(request, new Reply(ReplyKind.Timeout, ++_runs, TimeoutMs), _nowMs));

        Assert.That((waitMs, _pace.State, _pace.WaitMs(_nowMs)), Is.EqualTo((0.0, PaceState.Limited, 0.0)));
    }

    [Test]
    public void An_endpoint_hangs_until_a_success_long_after_its_last_timeout()
    {
        Send(ReplyKind.Timeout);
        Send(ReplyKind.Success);
        var soon = _pace.Hangs;
        _nowMs += 2 * TimeoutMs;
        var idle = _pace.Hangs;
        Send(ReplyKind.Success);

        Assert.That((soon, idle, _pace.Hangs), Is.EqualTo((true, true, false)));
    }

    [Test]
    public void A_rare_refusal_limits_nothing()
    {
        for (var i = 0; i < 100; i++)
        {
            Send(ReplyKind.Success, 200);
            Send(ReplyKind.Refusal);
            Assert.That(_pace.State, Is.EqualTo(PaceState.Healthy));
        }
    }

    private void Send(ReplyKind kind, int count = 1)
    {
        for (var i = 0; i < count; i++)
            _pace.End(_pace.Begin(isPaced: true, _nowMs), new Reply(kind, ++_runs, TimeoutMs), _nowMs += 10);
    }
}
