using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

internal sealed class RetryTimeTests
{
    private const long End = 1_700_000_000_000;
    private static readonly CallbackAnswer Failed = new() { IsOk = false, HttpStatus = 500 };
    private readonly Random _random = new(7);

    [TestCase(0, 1000)]
    [TestCase(1, 2000)]
    [TestCase(2, 4000)]
    [TestCase(3, 8000)]
    public void With_max_attempts_the_wait_doubles_within_a_fifth(int failures, double expectedMs)
    {
        for (var i = 0; i < 200; i++)
        {
            var waitMs = RetryAtMs(Sample.OneShot(), Record(failures), Failed) - End;

            Assert.That(waitMs, Is.InRange((expectedMs * 0.8) - 1, expectedMs * 1.2));
        }
    }

    [TestCase(90, 10_000, 8_000)]
    [TestCase(3, 8_500, 6_400)]
    [TestCase(0, 1_000, 800)]
    public void The_wait_varies_and_is_never_longer_than_max_backoff(int failures, long maxMs, long leastMs)
    {
        var definition = Sample.OneShot();
        (definition.MaxAttempts, definition.MaxBackoffMs) = (100, maxMs);

        var waitsMs = Enumerable.Range(0, 200)
            .Select(_ => RetryAtMs(definition, Record(failures), Failed) - End).ToHashSet();

        Assert.That(waitsMs, Has.Count.GreaterThan(100).And.All.InRange(leastMs, maxMs));
    }

    [Test]
    public void The_last_attempt_is_not_followed_by_another()
    {
        Assert.That(RetryAtMs(Sample.OneShot(), Record(failures: 4), Failed), Is.Zero);
    }

    [Test]
    public void Retry_after_is_the_least_wait()
    {
        var answer = Failed with { RetryAfterMs = 90_000 };

        var waitMs = RetryAtMs(Sample.OneShot(), Record(0), answer) - End;

        Assert.That(waitMs, Is.EqualTo(90_000));
    }

    [Test]
    public void Retry_after_counts_up_to_the_longest_wait()
    {
        var answer = Failed with { RetryAfterMs = 86_400_000 };

        var waitMs = RetryAtMs(Sample.OneShot(), Record(0), answer) - End;

        Assert.That(waitMs, Is.EqualTo(300_000));
    }

    [TestCase(500, false)]
    [TestCase(5000, true)]
    public void A_retry_comes_only_before_the_next_due_time(long nextDueInMs, bool isRetried)
    {
        var record = Record(0) with { NextDueMs = End + nextDueInMs };

        var retryAtMs = RetryAtMs(Sample.Periodic("* * * * *"), record, Failed);

        Assert.That(retryAtMs != 0, Is.EqualTo(isRetried));
    }

    [Test]
    public void A_due_time_that_waits_already_leaves_no_room_for_a_retry()
    {
        var record = Record(0) with { QueuedDueMs = End - 1, NextDueMs = End + 86_400_000 };

        Assert.That(RetryAtMs(Sample.Periodic("* * * * *"), record, Failed), Is.Zero);
    }

    [Test]
    public void The_next_due_time_of_a_paused_task_or_one_that_jitter_moves_ends_no_retry()
    {
        var record = Record(0) with { NextDueMs = End + 100 };
        var definition = Sample.Periodic("* * * * *");

        using (Assert.EnterMultipleScope())
        {
            Assert.That(RetryAtMs(definition, record, Failed), Is.Zero);
            Assert.That(RetryAtMs(definition, record with { Phase = TaskPhase.Paused }, Failed), Is.Not.Zero);
            Assert.That(RetryAtMs(definition, record with { NextDelayMs = 60_000 }, Failed), Is.Not.Zero);
        }
    }

    private long RetryAtMs(TaskDefinition definition, TaskRecord record, CallbackAnswer answer) =>
        RetryTime.Of(
            definition, record, record.Run!, new(End - 10, End, answer.RetryAfterMs), _random.NextDouble(),
            ClusterVersions.Newest);

    private static TaskRecord Record(int failures) => new()
    {
        Id = new TaskId(5),
        CreateTimeMs = 1,
        DefinitionBytes = [],
        Revision = 1,
        Phase = TaskPhase.Scheduled,
        Run = TestRuns.Claimed(1, End, failures + 1) with { Failures = failures },
    };
}
