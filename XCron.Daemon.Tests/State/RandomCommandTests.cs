using System.Text;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.Tests.State;

/// <summary>The state under random logs: equal logs, equal bytes, whatever happens between.</summary>
internal sealed class RandomCommandTests
{
    private const int CommandCount = 5000;

    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 4 })]
    [Category("Slow")]
    public async Task Equal_logs_give_equal_snapshots_also_over_a_restore_and_in_batches(int seed)
    {
        var log = new List<byte[]>();
        var first = new SchedulerState();
        var checker = new StateChecker($"seed {seed}");
        first.Observe(checker);
        var source = new CommandSource(seed, first);
        var second = new SchedulerState();
        var restoreAt = new Random(seed).Next(CommandCount);
        for (var i = 0; i < CommandCount; i++)
        {
            var command = source.Next();
            log.Add(command);
            var firstResult = StateFixture.Apply(first, i + 1, command);
            var secondResult = StateFixture.Apply(second, i + 1, command);
            Assert.That(secondResult.Code, Is.EqualTo(firstResult.Code), $"seed {seed}, command {i}");
            Assert.That(
                secondResult.Data.Span.SequenceEqual(firstResult.Data.Span), Is.True, $"seed {seed}, command {i}");
            if (i == restoreAt)
                second = await StateFixture.Restored(await StateFixture.SnapshotOf(second));
            if (i % 500 != 0)
                continue;
            checker.CheckAgainst(first);
            RequireThatScansMissNoMatch(second, $"seed {seed}, command {i}");
        }

        checker.CheckAgainst(first);
        var snapshot = await StateFixture.SnapshotOf(first);
        var replayed = Replay(log, seed);
        using (Assert.EnterMultipleScope())
        {
            Assert.That(await StateFixture.SnapshotOf(second), Is.EqualTo(snapshot), $"restored, seed {seed}");
            Assert.That(await StateFixture.SnapshotOf(replayed), Is.EqualTo(snapshot), $"replayed, seed {seed}");
            Assert.That(replayed.StateHash(), Is.EqualTo(first.StateHash()), $"seed {seed}");
            Assert.That(replayed.Counters, Is.EqualTo(first.Counters), $"seed {seed}");

            // The log is worth its name: enough of everything has happened.
            Assert.That(checker.RunsOverCount, Is.GreaterThan(500), $"seed {seed}");
            Assert.That(first.Counters.Retries, Is.GreaterThan(50), $"seed {seed}");
            Assert.That(first.Counters.Reclaims, Is.GreaterThan(30), $"seed {seed}");
            Assert.That(checker.MostOpen, Is.GreaterThan(2), $"seed {seed}");
            Assert.That(checker.RunsByHand, Is.GreaterThan(20), $"seed {seed}");
            Assert.That(checker.Updates, Is.GreaterThan(20), $"seed {seed}");
            Assert.That(checker.Imports, Is.GreaterThan(2), $"seed {seed}");
            Assert.That(checker.Pauses, Is.GreaterThan(20), $"seed {seed}");
            Assert.That(checker.Resumes, Is.GreaterThan(20), $"seed {seed}");
        }

        TestContext.Out.WriteLine(first.Counters);
    }

    [Test]
    [Category("Slow")]
    public async Task A_capture_stays_as_it_was_while_applying_goes_on([Range(11, 13)] int seed)
    {
        var random = new Random(seed);
        var state = new SchedulerState();
        var source = new CommandSource(seed, state);
        var open = new List<(ISnapshotView View, byte[] Expected)>();
        for (var i = 0; i < CommandCount / 2; i++)
        {
            StateFixture.Apply(state, i + 1, source.Next());
            if (i % 100 == 0)
                open.Add((state.Capture(), await StateFixture.SnapshotOf(state)));
            if (open.Count > random.Next(1, 6))
            {
                // Not always the oldest first, and now and then one is given up without being written.
                var (view, expected) = open[random.Next(open.Count)];
                open.RemoveAll(pair => pair.View == view);
                if (random.Next(5) != 0)
                    Assert.That(await StateFixture.BytesOf(view), Is.EqualTo(expected), $"seed {seed}, command {i}");
                view.Dispose();
            }
        }
    }

    [Test]
    [Category("Slow")]
    public async Task A_capture_is_written_by_another_thread_and_read_by_many_while_applying_goes_on()
    {
        const int Seed = 21;
        var state = new SchedulerState();
        var source = new CommandSource(Seed, state);
        var commands = 0;
        for (; commands < 1000; commands++)
            StateFixture.Apply(state, commands + 1, source.Next());
        var expected = await StateFixture.SnapshotOf(state);
        using var over = new CancellationTokenSource();
        var readers = Enumerable.Range(0, 2).Select(i => Task.Run(() => Read(state, i, over.Token))).ToArray();

        for (var round = 0; round < 10; round++)
        {
            using var view = state.Capture();
            var writing = Task.Run(() => StateFixture.BytesOf(view));
            for (var i = 0; i < 200; i++)
                StateFixture.Apply(state, ++commands, source.Next());
            Assert.That(await writing, Is.EqualTo(expected), $"seed {Seed}, round {round}");
            expected = await StateFixture.SnapshotOf(state);
        }

        await over.CancelAsync();
        Assert.That(await Task.WhenAll(readers), Has.All.Positive);
    }

    private static void RequireThatScansMissNoMatch(SchedulerState state, string because)
    {
        TaskFilter[] filters =
        [
            .. TaskWords.StateFilters.Select(static one => new TaskFilter { State = one, Time = TimeProvider.System }),
            .. state.Queues.All.Select(static queue => new TaskFilter { Queue = Encoding.UTF8.GetBytes(queue.Name) }),
            new() { Queue = [] },
            new() { HasFailed = true },
        ];
        foreach (var filter in filters)
            Assert.That(Matches(filter.Scan(state), filter), Is.EqualTo(Matches(new(state), filter)), because);

        static List<TaskId> Matches(TaskScan scan, TaskFilter filter)
        {
            using var _ = scan;
            var found = new List<TaskId>();
            while (scan.MoveNext())
            {
                if (filter.Matches(new TaskFrame(scan.Frame)))
                    found.Add(TaskFrame.IdOf(scan.Frame));
            }

            return found;
        }
    }

    private static long Read(SchedulerState state, int number, CancellationToken over)
    {
        var random = new Random(number);
        var reads = 0L;
        do
        {
            using var scan = new TaskScan(state, new TaskId(random.Next(1000)));
            for (var count = random.Next(300); count > 0 && scan.MoveNext(); count--)
            {
                // May have changed or gone since, but is never another task's.
                var id = new TaskFrame(scan.Frame).ToRecord(queue: null).Id;
                if (state.Find(id) is { } now && now.Id != id)
                    throw new AssertionException($"{id} found {now.Id}");
                reads++;
            }

            var name = $"name-{random.Next(60)}";
            var named = state.FindByName(name);
            if (named is not null && named.Definition.Name != name)
                throw new AssertionException($"{name} found {named.Id}");
            if (state.Ownership.Owners.Length != ShardId.Count || state.Counters.Running < 0)
                throw new AssertionException("owners or counters");
            reads++;
        }
        while (!over.IsCancellationRequested);

        return reads;
    }

    private static SchedulerState Replay(List<byte[]> log, int seed)
    {
        var random = new Random(seed);
        var state = new SchedulerState();
        for (var done = 0; done < log.Count;)
        {
            var count = Math.Min(log.Count - done, random.Next(1, 50));
            var batch = new LogEntry[count];
            for (var i = 0; i < count; i++)
            {
                var index = new LogIndex(done + i + 1);
                batch[i] = new LogEntry(index, new Term(1), EntryKind.Command, log[done + i]);
            }

            state.Apply(batch, new ApplyResult[count]);
            done += count;
        }

        return state;
    }
}
