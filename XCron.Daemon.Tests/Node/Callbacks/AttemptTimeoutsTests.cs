using XCron.Daemon.Node.Callbacks;

namespace XCron.Daemon.Tests.Node.Callbacks;

/// <summary>On the real clock, because .NET can reset only its own timers.</summary>
[CancelAfter(30_000)]
internal sealed class AttemptTimeoutsTests
{
    private static readonly TimeSpan Long = TimeSpan.FromHours(1);
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(1);

    [Test]
    public void The_next_attempt_gets_the_same_token_without_what_was_tied_to_it()
    {
        var timeouts = new AttemptTimeouts(TimeProvider.System);
        using var firstStop = new CancellationTokenSource();
        using var secondStop = new CancellationTokenSource();
        var first = timeouts.Begin(Long, firstStop.Token);
        var (token, calls) = (first.Token, 0);
        token.Register(() => calls++);
        first.Dispose();

        using var second = timeouts.Begin(Long, secondStop.Token);
        firstStop.Cancel();
        Assert.That((second.Token, second.Token.IsCancellationRequested), Is.EqualTo((token, false)));

        secondStop.Cancel();
        Assert.That((second.Token.IsCancellationRequested, calls), Is.EqualTo((true, 0)));
    }

    [Test]
    public async Task A_token_that_is_used_again_has_the_new_limit_and_is_not_lent_after_it(CancellationToken token)
    {
        var timeouts = new AttemptTimeouts(TimeProvider.System);
        timeouts.Begin(Long, CancellationToken.None).Dispose();

        using (var late = timeouts.Begin(Short, CancellationToken.None))
        {
            var cancelled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            late.Token.Register(cancelled.SetResult);
            await cancelled.Task.WaitAsync(token);
        }

        using var next = timeouts.Begin(Long, CancellationToken.None);
        Assert.That(next.Token.IsCancellationRequested, Is.False);
    }

    [Test]
    public void A_limit_that_ends_as_its_attempt_does_never_cancels_the_next_one()
    {
        var timeouts = new AttemptTimeouts(TimeProvider.System);
        var cancelled = 0;
        for (var round = 0; round < 2000; round++)
        {
            timeouts.Begin(TimeSpan.Zero, CancellationToken.None).Dispose();
            using var next = timeouts.Begin(Long, CancellationToken.None);
            Thread.SpinWait(500);
            cancelled += next.Token.IsCancellationRequested ? 1 : 0;
        }

        Assert.That(cancelled, Is.Zero);
    }

    [Test]
    public void Attempts_at_the_same_time_have_their_own_tokens()
    {
        var timeouts = new AttemptTimeouts(TimeProvider.System);
        timeouts.Begin(Long, CancellationToken.None).Dispose();

        using var first = timeouts.Begin(Long, CancellationToken.None);
        using var stopped = timeouts.Begin(Long, new CancellationToken(canceled: true));

        Assert.That(
            (first.Token.IsCancellationRequested, stopped.Token.IsCancellationRequested), Is.EqualTo((false, true)));
    }
}
