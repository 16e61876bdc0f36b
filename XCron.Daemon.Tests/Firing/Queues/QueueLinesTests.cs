using XCron.Daemon.Firing.Claiming;
using XCron.Daemon.Firing.Sending;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Commands;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Firing.Queues;

internal sealed class QueueLinesTests
{
    [Test]
    public void Tasks_take_their_turns_like_in_a_sorted_list_however_often_they_leave([Range(1, 5)] int seed)
    {
        var (random, log, clock) = (new Random(seed), new MemoryLog(), new ManualClock(1_700_000_000_000));
        log.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = "q" }));
        var lines = new QueueLines(log.Tasks, new OwnerSession(new NodeId(1), 1), new AttemptInbox(clock), clock);
        var dueById = new Dictionary<long, long>();

        for (var step = 0; step < 20_000; step++)
        {
            var (id, choice) = (random.Next(1, 50), random.Next(1000));
            if (choice < 600)
            {
                // Few different times, so that a task often comes back to the position that it has left.
                lines.Wait(id, log.Tasks.Queues.Find("q")!, needsPlace: true, dueById[id] = random.Next(3));
            }
            else if (choice < 995)
            {
                lines.Leave(id);
                dueById.Remove(id);
            }
            else
            {
                var (turns, room) = (new List<long>(), random.Next(1, 40));
                var first = dueById.Keys.OrderBy(task => (dueById[task], task)).Take(room).ToList();
                lines.TakeTurns(room, (task, line) =>
                {
                    turns.Add(task);
                    lines.Released(task, line);
                });
                Assert.That(turns, Is.EqualTo(first), $"step {step}");
                first.ForEach(task => dueById.Remove(task));
            }

            Assert.That(lines.Count, Is.EqualTo(dueById.Count));
        }
    }
}
