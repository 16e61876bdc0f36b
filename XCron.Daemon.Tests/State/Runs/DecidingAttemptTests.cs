using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State.Runs;

internal sealed class DecidingAttemptTests
{
    /// <summary>
    /// An attempt times out, and its run ends while it waits for the retry. A person retries the run, and that attempt
    /// cannot connect. The log of failures puts the result into the header of each snapshot.
    /// </summary>
    [Test]
    public void A_run_that_has_ended_in_a_wait_and_fails_again_can_be_read_from_a_snapshot()
    {
        var timedOut = new FinishedRun
        {
            Sequence = 1, ScheduledMs = 1000, Attempt = 1, Status = RunStatus.Failed, Work = Work.Unknown,
            StartMs = 1000, EndMs = 25_000, WaitedMs = 22_000,

            // A backup can give a last attempt any field of a run.
            Missed = 2, MissedUntilMs = 2000, IsUrlChanged = true, Flags = RunFlags.Extra, HasHungUp = true,
        };
        var reopened = new OpenRun
        {
            State = RunState.Claimed, Sequence = 1, ScheduledMs = 1000, Attempt = 2, Work = Work.Unknown,
            LastAttempt = timedOut,
        };
        var refused = timedOut with { Attempt = 2, Work = Work.NotStarted, EndMs = 30_000, WaitedMs = 0 };

        var stored = FinishedRunCodec.MessageOf(WorkRules.End(reopened, refused)).ToByteArray();

        var read = new StrictParser<FinishedRunMessage>(FinishedRunMessage.Parser).Parse(stored);
        Assert.That((read.DecidingAttempt.Attempt, read.DecidingAttempt.EndMs), Is.EqualTo((1, 3000L)));
    }
}
