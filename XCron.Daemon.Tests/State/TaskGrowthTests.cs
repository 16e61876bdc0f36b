using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.State;

/// <summary>What is counted for a task when it is created against what it takes after its runs.</summary>
internal sealed class TaskGrowthTests
{
    private const int Count = 20_000;
    private const long StartMs = 1_700_000_000_000;
    private static readonly OwnerSession Self = new(new NodeId(1), 11);

    [TestCase(false, 1)]
    [TestCase(true, 1)]
    [TestCase(true, EncodedDefinition.DefaultKeptRuns, Category = "Release")]
    [Category("Slow")]
    public void Tasks_never_take_more_than_is_counted_for_them_however_often_they_run(bool isPeriodic, int runs)
    {
        var log = new SchedulerState();
        using var inbox = new TimingInbox(Self);
        var attempts = Sample.Inbox(TimeProvider.System);
        var loop = new TimingLoop(
            log, Self, new FiringOptions(), inbox, new DueTaskBuffer(), attempts.Load, attempts,
            new ManualClock(StartMs), NullLogger.Instance);
        Apply(log, Sessions.Renew(Self));
        var withoutTasks = ReachableBytes.From(log) - log.TaskBytes;
        for (var id = 1; id <= Count; id++)
            Create(log, new TaskId((long)id << 22), isPeriodic);
        while (loop.RunOnce() == 0)
        {
            // As long as there is more to arm.
        }

        var counted = log.TaskBytes;
        for (var id = 1; id <= Count; id++)
            Run(log, new TaskId((long)id << 22), isPeriodic, runs);

        var taken = ReachableBytes.From(loop) - withoutTasks;

        Assert.That(log.TaskBytes, Is.LessThanOrEqualTo(counted));
        Assert.That(taken, Is.LessThanOrEqualTo(counted));
        if (!isPeriodic || runs == EncodedDefinition.DefaultKeptRuns)
            Assert.That(taken, Is.GreaterThan(counted / 3), "not much more is counted than it can take");
    }

    [Test]
    [Category("Slow")]
    public void An_outage_fits_into_what_is_counted_for_the_tasks([Values] bool isPeriodic)
    {
        var log = new SchedulerState();
        Apply(log, Sessions.Renew(Self));
        for (var id = 1; id <= Count; id++)
            Create(log, new TaskId((long)id << 22), isPeriodic);
        var counted = log.TaskBytes;

        // The service first hangs behind its gateway, and then the gateway is gone too.
        for (var attempt = 1; attempt <= 4; attempt++)
        {
            for (var id = 1; id <= Count; id++)
                Fail(log, new TaskId((long)id << 22), attempt);
        }

        Assert.That(log.Counters.Retrying, Is.EqualTo(Count));
        Assert.That(log.TaskBytes / Count, Is.LessThanOrEqualTo(counted / Count).And.GreaterThan(counted / Count / 2));
    }

    private static void Fail(SchedulerState log, TaskId id, int attempt)
    {
        var record = log.Find(id)!;
        var nowMs = StartMs + 60_000 + (attempt * 2000);
        var claim = new ClaimRun { TaskId = id.Value, Revision = record.Revision, Action = ClaimAction.Retry };
        if (attempt == 1)
        {
            claim.Action = ClaimAction.Start;
            claim.ScheduledMs = record.NextDueMs;
            claim.NextDueMs = record.Definition.Type == TaskType.Periodic ? record.NextDueMs + 86_400_000 : 0;
        }
        else
        {
            claim.RunSequence = record.RunSequence;
        }

        Apply(log, TaskCommands.EncodeClaims(Self, nowMs, [claim]));
        var finish = new FinishAttempt
        {
            TaskId = id.Value, RunSequence = log.Find(id)!.RunSequence, Attempt = attempt,
            Outcome = AttemptOutcome.Failed, StartMs = nowMs, EndMs = nowMs + 12, RetryAtMs = nowMs + 1000,
            EarliestRetryMs = nowMs + 12, Address = "10.20.30.40", HttpStatus = attempt == 1 ? 504 : 0,
            BusyUntilMs = attempt == 1 ? nowMs + 500 : 0,
            Error = attempt == 1 ? "HTTP 504, contact lost after 60 s" : "connection refused",
            Work = (int)(attempt == 1 ? Work.Unknown : Work.NotStarted),
        };
        Apply(log, TaskCommands.EncodeFinish(Self, [finish]));
    }

    private static void Create(SchedulerState log, TaskId id, bool isPeriodic)
    {
        var definition = isPeriodic ? Sample.Periodic("* * * * *") : Sample.OneShot();
        definition.Name = $"payment-{id}";
        Apply(log, StateFixture.PutCommand(id.Value, definition.ToByteArray(), StartMs + 60_000, StartMs));
    }

    private static void Run(SchedulerState log, TaskId id, bool isPeriodic, int runs)
    {
        for (var run = 1; run <= runs; run++)
        {
            var record = log.Find(id)!;
            var start = new ClaimRun { TaskId = id.Value, Revision = record.Revision, Action = ClaimAction.Start };
            start.ScheduledMs = record.NextDueMs;
            start.NextDueMs = isPeriodic ? record.NextDueMs + 60_000 : 0;
            Apply(log, TaskCommands.EncodeClaims(Self, record.NextDueMs, [start]));
            var sequence = log.Find(id)!.RunSequence;
            var finish = new FinishAttempt { TaskId = id.Value, RunSequence = sequence, Attempt = 1, HttpStatus = 200 };
            finish.Outcome = AttemptOutcome.Succeeded;
            (finish.StartMs, finish.EndMs, finish.ExpireAtMs) = (StartMs, StartMs + 12, StartMs + 86_400_000);
            Apply(log, TaskCommands.EncodeFinish(Self, [finish]));
        }
    }

    private static void Apply(SchedulerState state, byte[] command)
    {
        var entry = new LogEntry(new LogIndex(1), new Term(1), EntryKind.Command, command);
        state.Apply([entry], new ApplyResult[1]);
    }
}
