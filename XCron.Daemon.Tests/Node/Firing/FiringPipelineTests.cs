using System.Collections.Concurrent;
using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Pipeline;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft;

namespace XCron.Daemon.Tests.Node.Firing;

/// <summary>The whole pipeline with its loops running, on the real clock; nothing waits for time to pass.</summary>
[CancelAfter(30_000)]
internal sealed class FiringPipelineTests
{
    private static readonly OwnerSession Self = new(new NodeId(1), 11);
    private static readonly long NowMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();

    [TestCase(3000)]
    [TestCase(50_000)]
    [Category("Slow")]
    public async Task All_that_is_due_at_once_is_sent_once_and_recorded(int count, CancellationToken token)
    {
        var sent = new ConcurrentDictionary<string, int>();
        var metrics = new CountingMetrics();
        var log = new MemoryLog();
        var watch = new Finished(count);
        var target = new FakeTarget((request, _) =>
        {
            sent.AddOrUpdate(request.Headers.GetValues("X-Xcron-Run-Id").Single(), 1, static (_, n) => n + 1);
            return Task.FromResult(new HttpResponseMessage(HttpStatusCode.OK));
        });
        await using var pipeline = NewPipeline(log, metrics, target);
        log.Observe(watch);
        log.AssignAll(Self);
        for (var id = 1; id <= count; id++)
            log.Create(id, NowMs, Sample.OneShot($"http://host{id % 10}.test/"));

        pipeline.StartLoops();
        pipeline.StartTiming();
        await watch.All.Task.WaitAsync(token);
        await pipeline.StopAsync(token);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(sent, Has.Count.EqualTo(count));
            Assert.That(sent.Values, Is.All.EqualTo(1));
            Assert.That(pipeline.Figures.ResultsWaiting, Is.Zero);
            Assert.That(pipeline.Failure.IsCompleted, Is.False);
            Assert.That(metrics.Attempts, Is.EqualTo(count));
            Assert.That(metrics.MinLateness, Is.GreaterThanOrEqualTo(0));
        }
    }

    [Test]
    public async Task Stuck_targets_delay_no_other(CancellationToken token)
    {
        const int Alive = 50;
        var log = new MemoryLog();
        var watch = new Finished(Alive);
        var target = new FakeTarget(async (request, cancellation) =>
        {
            if (request.RequestUri!.Host.StartsWith("stuck", StringComparison.Ordinal))
                await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellation);
            return new HttpResponseMessage(HttpStatusCode.OK);
        });
        await using var pipeline = NewPipeline(log, new CountingMetrics(), target);
        log.Observe(watch);
        log.AssignAll(Self);
        for (var id = 1; id <= 2000; id++)
            log.Create(id, NowMs, Sample.OneShot($"http://stuck{id % 8}.test/"));
        for (var id = 3001; id <= 3000 + Alive; id++)
            log.Create(id, NowMs, Sample.OneShot("http://alive.test/"));

        pipeline.StartLoops();
        pipeline.StartTiming();
        await watch.All.Task.WaitAsync(token);

        await FiguresShowAsync(pipeline, static figures => figures.AttemptsWaiting + figures.Overdue > 1000);
    }

    [Test]
    public async Task Ten_thousand_runs_at_one_slow_target_hold_its_share_of_places_and_no_more(CancellationToken token)
    {
        const int Slow = 10_000;
        const int Alive = 200;
        var log = new MemoryLog();
        var watch = new Finished(Alive);
        var atOnce = 0;
        var most = 0;
        var target = new FakeTarget(async (request, cancellation) =>
        {
            if (request.RequestUri!.Host == "slow.test")
            {
                InterlockedMax(ref most, Interlocked.Increment(ref atOnce));
                await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellation);
            }

            return new HttpResponseMessage(HttpStatusCode.OK);
        });
        await using var pipeline = NewPipeline(log, new CountingMetrics(), target);
        log.Observe(watch);
        log.AssignAll(Self);
        for (var id = 1; id <= Slow; id++)
            log.Create(id, NowMs, Sample.OneShot("http://slow.test/"));
        for (var id = Slow + 1; id <= Slow + Alive; id++)
            log.Create(id, NowMs, Sample.OneShot("http://alive.test/"));

        pipeline.StartLoops();
        pipeline.StartTiming();
        await watch.All.Task.WaitAsync(token);

        // The rest is not claimed.
        await FiguresShowAsync(pipeline, static figures => figures.Overdue > Slow - 1000);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(most, Is.InRange(1, new FiringOptions().MaxPerHost));
            Assert.That(pipeline.Figures.AttemptsWaiting, Is.AtMost(2 * new FiringOptions().MaxPerHost));
        }
    }

    [Test]
    public async Task A_stop_cuts_off_what_hangs_and_leaves_it_to_the_next_owner(CancellationToken token)
    {
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var log = new MemoryLog();
        var target = new FakeTarget(async (_, cancellation) =>
        {
            started.TrySetResult();
            await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellation);
            return new HttpResponseMessage(HttpStatusCode.OK);
        });
        await using var pipeline = NewPipeline(log, new CountingMetrics(), target);
        log.AssignAll(Self);
        var id = log.Create(7, NowMs, Sample.OneShot());

        pipeline.StartLoops();
        pipeline.StartTiming();
        await started.Task.WaitAsync(token);
        await pipeline.StopAsync(new CancellationToken(canceled: true));

        var run = log.Tasks.Find(id)!.Run!;
        using (Assert.EnterMultipleScope())
        {
            Assert.That(run.ClaimedBy, Is.EqualTo(Self));
            Assert.That(run.Failures, Is.Zero);
            Assert.That(pipeline.Failure.IsCompleted, Is.False);
        }
    }

    private static void InterlockedMax(ref int most, int value)
    {
        // The other side is every call at the same time.
        for (var seen = Volatile.Read(ref most); seen < value;)
            seen = Interlocked.CompareExchange(ref most, value, seen) == seen ? value : Volatile.Read(ref most);
    }

    /// <summary>The timing loop shows its figures at the end of a turn. Its runs can end before that.</summary>
    private static Task FiguresShowAsync(FiringPipeline pipeline, Func<FiringStats, bool> holds) =>
        Eventually.HoldsAsync(() => Task.FromResult(holds(pipeline.Figures)), () => $"{pipeline.Figures}");

    private static FiringPipeline NewPipeline(MemoryLog log, IFiringMetrics metrics, FakeTarget target)
    {
        var pipeline = new FiringPipeline(
            log.Tasks, new LockedReplica(log), static () => true, Self, new FiringOptions(), TimeProvider.System,
            metrics, NullLogger.Instance, seed: 1, target);
        log.Observe(pipeline);
        return pipeline;
    }

    /// <summary>The applier is one thread at a time, as in a node.</summary>
    private sealed class LockedReplica(MemoryLog log) : IReplica
    {
        private readonly Lock _applier = new();

        public ValueTask<ProposeOutcome> ProposeAsync(ReadOnlyMemory<byte> command)
        {
            lock (_applier)
                return ValueTask.FromResult<ProposeOutcome>(log.Apply(command));
        }

        public ValueTask<bool> ReadBarrierAsync(CancellationToken cancellationToken) => ValueTask.FromResult(true);
    }

    private sealed class Finished(int count) : IStateObserver
    {
        private int _left = count;

        public TaskCompletionSource All { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public void TaskChanged(TaskId id, TaskRecord? record)
        {
            if (record is { Phase: TaskPhase.Completed, Run: null } && --_left == 0)
                All.TrySetResult();
        }
    }
}
