using System.Diagnostics;
using XCron.Raft.Runtime;

namespace XCron.Raft.Tests.Runtime;

/// <summary>When the reader of an inbox wakes, and when it is left to sleep.</summary>
internal sealed class InboxTests
{
    private const int SleepMs = 30;

    [Test]
    public void Fewer_patient_items_than_the_reader_asked_for_do_not_end_its_sleep()
    {
        var inbox = new Inbox<int>(10);
        inbox.TryPost(1, isPatient: true);

        var began = Stopwatch.GetTimestamp();
        inbox.Wait(SleepMs, patientToWake: 2);

        Assert.That(Stopwatch.GetElapsedTime(began).TotalMilliseconds, Is.GreaterThanOrEqualTo(SleepMs - 1));
    }

    [Test]
    [CancelAfter(10_000)]
    public void Enough_patient_items_or_any_other_item_end_it([Values] bool whileAsleep, [Values] bool isPatient)
    {
        var inbox = new Inbox<int>(10);
        var poster = new Thread(() => inbox.TryPost(1, isPatient: isPatient));
        poster.Start();
        if (!whileAsleep)
            poster.Join();

        inbox.Wait(Timeout.Infinite, patientToWake: isPatient ? 1 : 2);

        var items = new List<int>();
        inbox.Take(ref items);
        Assert.That(items, Has.Count.EqualTo(1));
        poster.Join();
    }

    [Test]
    [CancelAfter(10_000)]
    public void A_wake_and_a_close_end_it_too()
    {
        var inbox = new Inbox<int>(10);

        inbox.Wake();
        inbox.Wait(Timeout.Infinite, patientToWake: 2);
        inbox.Close();
        var none = new List<int>();
        inbox.Take(ref none);
        inbox.Wait(Timeout.Infinite, patientToWake: 2);

        Assert.That(inbox.TryPost(1), Is.False);
    }

    [Test]
    [CancelAfter(30_000)]
    public async Task Posters_and_the_thread_work_in_turns_and_lose_no_job(CancellationToken token)
    {
        const int Jobs = 20_000;
        var executor = new SummingExecutor();
        executor.Start(static failure => Assert.Fail(failure.ToString()));

        await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Task.Run(() =>
        {
            for (var job = 0; job < Jobs; job++)
                Assert.That(executor.Post(1));
        }, token)));
        while (executor.Sum < 3 * Jobs || !executor.HasWorkedOnPoster)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(1), TimeProvider.System, token);
            executor.Post(0);
        }

        await executor.StopAsync();

        Assert.That((executor.Sum, executor.Overlaps), Is.EqualTo((3 * Jobs, 0)));
    }

    [Test]
    [CancelAfter(30_000)]
    public async Task A_failure_in_a_borrowed_turn_ends_the_station_and_not_the_poster(CancellationToken token)
    {
        var failed = new TaskCompletionSource<Exception>();
        var executor = new SummingExecutor { FailsOnPoster = true };
        executor.Start(failed.SetResult);

        while (executor.Post(0))
            await Task.Delay(TimeSpan.FromMilliseconds(1), TimeProvider.System, token);

        Assert.That(await failed.Task, Is.TypeOf<InvalidOperationException>());
    }

    private sealed class SummingExecutor()
        : SingleThreadExecutor<int>("sums", 1 << 20, new LoopClock(TimeProvider.System))
    {
        private int _working;

        public int Sum { get; private set; }

        public int Overlaps { get; private set; }

        public bool HasWorkedOnPoster { get; private set; }

        public bool FailsOnPoster { get; init; }

        /// <summary>So that the thread sometimes wakes during the turn of a poster.</summary>
        public override int SleepMs => 2;

        public bool Post(int job) => TryPostAndWork(job);

        protected override void Work(List<int> batch)
        {
            var isOnPoster = Thread.CurrentThread.Name != "xcron-raft sums";
            if (isOnPoster && FailsOnPoster)
                throw new InvalidOperationException();
            Overlaps += Interlocked.Increment(ref _working) - 1;
            HasWorkedOnPoster |= isOnPoster;
            Sum += batch.Sum();
            Thread.Yield();
            Interlocked.Decrement(ref _working);
        }
    }
}
