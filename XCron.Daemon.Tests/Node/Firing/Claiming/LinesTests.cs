using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Claiming;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.Platform.Timing;

namespace XCron.Daemon.Tests.Node.Firing.Claiming;

internal sealed class LinesTests
{
    [Test]
    [Category("Slow")]
    public void Tasks_take_their_turns_like_in_sorted_lists_however_often_they_leave([Range(1, 5)] int seed)
    {
        var (random, entries, nowMs) = (new Random(seed), new WheelEntries(), 0L);
        var lines = new Lines(entries, new Endpoints(maxPerHost: 64, TimeProvider.System));
        var model = new Dictionary<long, (LineKey Line, long DueMs)>();

        for (var step = 0; step < 20_000; step++)
        {
            var (id, choice) = (random.Next(1, 200), random.Next(100));
            lines.Remove(id);
            model.Remove(id);
            if (choice < 80)
            {
                // Few different times, so that a task often comes back to the position that it has left.
                var key = new LineKey(null, new(new TargetId((ulong)random.Next(1, 4)), 0), true, LineKind.Plain);
                model[id] = (key, nowMs + random.Next(-3, 4));
                lines.Add(lines.Find(key) ?? lines.TryOpen(key, lane: null, maxLines: 3)!, id, model[id].DueMs);
            }
            else if (choice < 83)
            {
                lines.Advance(nowMs += random.Next(3));
            }
            else if (lines.Ring.ElementAtOrDefault(random.Next(4)) is { Due: > 0 } line)
            {
                var own = model.Where(task => task.Value.Line == line.Key && task.Value.DueMs <= nowMs)
                    .Select(static task => (task.Value.DueMs, task.Key));
                var first = own.Min();
                Assert.That(lines.BeginTurn(line), Is.EqualTo((first.Key, first.DueMs)), $"step {step}");
                lines.EndTurn(line);
                model.Remove(first.Key);
            }

            var due = model.Values.Count(task => task.DueMs <= nowMs);
            Assert.That(
                (lines.Count, entries.Count, lines.DueCount, lines.Ring.Sum(static one => one.Due)),
                Is.EqualTo((model.Count, model.Count, due, due)));
        }
    }
}
