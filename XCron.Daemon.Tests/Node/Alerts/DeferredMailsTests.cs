using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Node.Alerts;

internal sealed class DeferredMailsTests
{
    [TestCase(3, true, 3)]
    [TestCase(100, true, 12)]
    [TestCase(100, false, 0)]
    public async Task Only_the_full_mailbox_is_tried_again_and_not_for_ever(int refusals, bool isListed, int retries)
    {
        var (server, account) = MailAccount.Parse("smtp://mail.test?from=x@a.test&to=full@a.test,ops@a.test")!.Value;
        var (clock, sent) = (new ManualClock(0), new List<string>());
        var mails = new DeferredMails(SendAsync, clock);

        await mails.SendAsync(new Notice(server, default, "1") { Mail = new(account, "", "", "") }, default);
        for (var minute = 0; minute < 120; minute++)
        {
            clock.Advance(60_000);
            await mails.RunOnceAsync(isListed ? [server] : [], default);
        }

        Assert.That(sent, Is.EqualTo(Enumerable.Repeat("full@a.test", retries).Prepend("full@a.test ops@a.test")));

        Task<CallbackAnswer> SendAsync(Notice notice, CancellationToken stopping)
        {
            sent.Add(string.Join(' ', notice.Mail!.Recipients));
            if (sent.Count == 1)
                notice.Mail.Deferred!(["full@a.test"]);
            return Task.FromResult(new CallbackAnswer { IsOk = sent.Count == 1 || sent.Count > refusals });
        }
    }

    [Test]
    public async Task A_node_sends_the_mail_again_by_itself_and_keeps_watching_while_the_server_hangs()
    {
        using var stopping = new CancellationTokenSource();
        var (clock, log, looks) = (new SkippingClock(), new MemoryLog(), 0);
        var retried = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var figures = new SetCluster(new(1)) { OnCheck = () => Interlocked.Increment(ref looks) };
        Assert.That(AlertAddress.TryParse("smtp://mail.test?from=x@a.test&to=full@a.test,ops@a.test", out var address));
        var self = new OwnerSession(new(1), 1);
        log.AssignAll(self);
        var executor = new AlertLoop(
            log.Tasks, new MemoryProposer(log), self, new AlertOptions { To = [address!] }, figures, SendAsync, clock,
            NullLogger.Instance);

        await executor.TestAsync(address!, stopping.Token);
        var running = executor.RunAsync(TimeSpan.FromMilliseconds(1), stopping.Token);
        await ThreeLooksAsync();
        Assert.That(retried.Task.IsCompleted, Is.False, "five minutes have not passed");
        clock.Skip(TimeSpan.FromMinutes(5));
        await retried.Task.WaitAsync(Eventually.Limit);
        await ThreeLooksAsync();
        await stopping.CancelAsync();
        await running;

        Task ThreeLooksAsync()
        {
            var enough = Volatile.Read(ref looks) + 3;
            return Eventually.HoldsAsync(() => Task.FromResult(Volatile.Read(ref looks) >= enough), () => $"{looks}");
        }

        async Task<CallbackAnswer> SendAsync(Notice notice, CancellationToken cancellationToken)
        {
            if (notice.Mail!.Recipients is not ["full@a.test"])
                notice.Mail.Deferred!(["full@a.test"]);
            else if (retried.TrySetResult())
                await Task.Delay(Timeout.InfiniteTimeSpan, clock, cancellationToken);
            return new CallbackAnswer { IsOk = true };
        }
    }

    /// <summary>Its timers are real, but time passes only in <see cref="Skip"/>.</summary>
    private sealed class SkippingClock : TimeProvider
    {
        private long _ticks;

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Interlocked.Read(ref _ticks);

        public void Skip(TimeSpan time) => Interlocked.Add(ref _ticks, time.Ticks);
    }
}
