using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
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
            await mails.TurnAsync(isListed ? [server] : [], default);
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
}
