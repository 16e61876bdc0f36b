using Google.Protobuf;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.Node.Firing.Throttling;
using XCron.Daemon.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Node.Firing.Sending;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class TargetSlotsTests
{
    private static readonly long[] TurnByTurn = [1, 11, 2, 12, 3, 13];

    private readonly Endpoints _endpoints = new(maxPerHost: 64, TimeProvider.System);

    [Test]
    public void One_target_is_served_in_order()
    {
        var slots = new TargetSlots(new(MaxConcurrent: 16, MaxPerHost: 8, Spare: 0), _endpoints);
        for (var id = 1; id <= 4; id++)
            slots.Add(Ticket(id, "a"));

        Assert.That(TakeAll(slots).Select(taken => taken.Id), Is.EqualTo(Enumerable.Range(1, 4)));
    }

    [Test]
    public void Targets_take_turns()
    {
        var slots = new TargetSlots(new(MaxConcurrent: 16, MaxPerHost: 8, Spare: 0), _endpoints);
        for (var id = 1; id <= 3; id++)
            slots.Add(Ticket(id, "a"));
        for (var id = 11; id <= 13; id++)
            slots.Add(Ticket(id, "b"));

        Assert.That(TakeAll(slots).Select(taken => taken.Id), Is.EqualTo(TurnByTurn));
    }

    [Test]
    public void One_target_has_no_more_than_its_share_in_flight()
    {
        var slots = new TargetSlots(new(MaxConcurrent: 256, MaxPerHost: 64, Spare: 0), _endpoints);
        for (var id = 1; id <= 1000; id++)
            slots.Add(Ticket(id, "a"));

        Assert.That(TakeAll(slots), Has.Count.EqualTo(64));
    }

    [Test]
    public void However_many_targets_are_stuck_there_is_a_place_for_another()
    {
        var slots = new TargetSlots(new(MaxConcurrent: 256, MaxPerHost: 64, Spare: 0), _endpoints);
        for (var host = 0; host < 60; host++)
        {
            for (var id = 1; id <= 100; id++)
                slots.Add(Ticket(id, $"stuck{host}"));
            TakeAll(slots);
        }

        slots.Add(Ticket(9999, "alive"));

        Assert.That(TakeAll(slots).Select(taken => taken.Id), Does.Contain(9999L));
    }

    [Test]
    public void Names_of_targets_differ_by_more_than_case()
    {
        var slots = new TargetSlots(new(MaxConcurrent: 256, MaxPerHost: 64, Spare: 0), _endpoints);
        slots.Add(Ticket(1, "Target.test:80"));
        slots.Add(Ticket(2, "target.TEST:80"));

        Assert.That(slots.Targets, Is.EqualTo(1));
    }

    [Test]
    public void A_callback_costs_the_same_however_many_targets_wait([Values(500, 5000)] int hosts, [Values] bool queue)
    {
        const int Callbacks = 200;
        var slots = new TargetSlots(new(MaxConcurrent: 256, MaxPerHost: 64, Spare: 1000), _endpoints);
        for (var id = 1; id <= hosts; id++)
            slots.Add(Ticket(id, $"host{id}"));
        var inFlight = TakeAll(slots);
        var turnsBefore = slots.Turns;

        List<long> served = [];
        foreach (var done in inFlight.Take(Callbacks))
        {
            slots.Done(done.Target, done.Ticket);
            served.AddRange(TakeAll(slots).Select(taken => taken.Id));
            if (!queue)
                continue;
            slots.Add(Ticket(9999, "queued") with { QueueSlots = 10 });
            var queued = TakeAll(slots).Single();
            slots.Done(queued.Target, queued.Ticket);
        }

        using (Assert.EnterMultipleScope())
        {
            Assert.That(slots.Turns - turnsBefore, Is.EqualTo(queue ? 2 * Callbacks : Callbacks));
            Assert.That(served, Is.EqualTo(Enumerable.Range(257, Callbacks)));
        }
    }

    [Test]
    public void Targets_take_turns_at_the_further_slots_and_the_others_keep_their_order()
    {
        var slots = new TargetSlots(new(MaxConcurrent: 256, MaxPerHost: 64, Spare: 1000), _endpoints);
        for (var id = 1001; id <= 1257; id++)
            slots.Add(Ticket(id, $"host{id}"));
        var first = TakeAll(slots)[0];
        foreach (var id in TurnByTurn)
            slots.Add(Ticket(id, id < 10 ? "a" : "b") with { QueueSlots = 10 });
        slots.Add(Ticket(2000, "late"));

        var queued = TakeAll(slots);
        slots.Done(first.Target, first.Ticket);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(queued.Select(taken => taken.Id), Is.EqualTo(TurnByTurn));
            Assert.That(TakeAll(slots).Single().Id, Is.EqualTo(1257));
        }
    }

    [Test]
    [Category("Slow")]
    public void Nothing_is_lost_or_kept_under_random_use([Range(1, 5)] int seed)
    {
        var random = new Random(seed);
        var slots = new TargetSlots(new(MaxConcurrent: 20, MaxPerHost: 6, Spare: 0), _endpoints);
        var inFlight = new List<(long Id, CallbackTarget Target, AttemptTicket Ticket)>();
        var taken = new List<long>();
        for (var id = 1; id <= 1500; id++)
        {
            slots.Add(Ticket(id, $"host{random.Next(12)}"));
            if (random.Next(3) == 0)
                Serve();
        }

        while (slots.Waiting + slots.InFlight > 0)
            Serve();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(taken, Is.EquivalentTo(Enumerable.Range(1, 1500)), $"seed {seed}");
            Assert.That(slots.Targets, Is.Zero, $"seed {seed}");
        }

        void Serve()
        {
            var more = TakeAll(slots);
            inFlight.AddRange(more);
            taken.AddRange(more.Select(one => one.Id));
            Assert.That(slots.InFlight, Is.EqualTo(inFlight.Count).And.AtMost(20), $"seed {seed}");
            Assert.That(inFlight.GroupBy(one => one.Target).All(of => of.Count() <= 6), $"seed {seed}");
            var done = inFlight[random.Next(inFlight.Count)];
            inFlight.Remove(done);
            slots.Done(done.Target, done.Ticket);
        }
    }

    private AttemptTicket Ticket(long id, string host, string path = "path")
    {
        var definition = new TaskDefinition { Url = $"http://user@{host}/{path}" }.ToByteArray();
        return new(new TaskId(id), 1, 1, 1) { Lane = _endpoints.Open(id, definition, LaneKind.Plain, queue: "") };
    }

    private static List<(long Id, CallbackTarget Target, AttemptTicket Ticket)> TakeAll(TargetSlots slots)
    {
        var all = new List<(long Id, CallbackTarget Target, AttemptTicket Ticket)>();
        while (slots.TryTake(out var ticket, out var target))
            all.Add((ticket.Task.Value, target, ticket));
        return all;
    }
}
