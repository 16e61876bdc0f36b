using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.Platform.Timing;

namespace XCron.Daemon.Tests.Node.Firing.Claiming;

internal sealed class ReadyQueuesTests
{
    [Test]
    [Category("Slow")]
    public void Tasks_take_their_turns_like_in_sorted_lists_however_often_they_leave([Range(1, 5)] int seed)
    {
        var (random, entries, nowMs) = (new Random(seed), new WheelEntries(), 0L);
        var readyQueues = new ReadyQueues(entries, new Endpoints(maxPerHost: 64, TimeProvider.System));
        var model = new Dictionary<long, (ReadyKey Key, long DueMs)>();

        for (var step = 0; step < 20_000; step++)
        {
            var (id, choice) = (random.Next(1, 200), random.Next(100));
            readyQueues.Remove(id);
            model.Remove(id);
            if (choice < 80)
            {
                // Few different times, so that a task often comes back to the position that it has left.
                var key = new ReadyKey(null, new(new TargetId((ulong)random.Next(1, 4)), 0), true, ReadyKind.Plain);
                model[id] = (key, nowMs + random.Next(-3, 4));
                var chosen = readyQueues.Find(key) ?? readyQueues.TryOpen(key, lane: null, maxCount: 3)!;
                readyQueues.Add(chosen, id, model[id].DueMs);
            }
            else if (choice < 83)
            {
                readyQueues.Advance(nowMs += random.Next(3));
            }
            else if (readyQueues.Ring.ElementAtOrDefault(random.Next(4)) is { Due: > 0 } ready)
            {
                var own = model.Where(task => task.Value.Key == ready.Key && task.Value.DueMs <= nowMs)
                    .Select(static task => (task.Value.DueMs, task.Key));
                var first = own.Min();
                Assert.That(readyQueues.BeginTurn(ready), Is.EqualTo((first.Key, first.DueMs)), $"step {step}");
                readyQueues.EndTurn(ready);
                model.Remove(first.Key);
            }

            var due = model.Values.Count(task => task.DueMs <= nowMs);
            Assert.That(
                (readyQueues.Count, entries.Count, readyQueues.DueCount, readyQueues.Ring.Sum(static one => one.Due)),
                Is.EqualTo((model.Count, model.Count, due, due)));
        }
    }
}
