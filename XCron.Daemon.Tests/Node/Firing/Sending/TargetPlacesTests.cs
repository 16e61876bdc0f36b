using System.Text;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.Firing.Sending;
using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Node.Firing.Sending;

internal sealed class TargetPlacesTests
{
    private static readonly long[] TurnByTurn = [1, 11, 2, 12, 3, 13];

    [Test]
    public void One_target_is_served_in_order()
    {
        var places = new TargetPlaces(maxInFlight: 16, maxPerTarget: 8);
        for (var id = 1; id <= 4; id++)
            places.Add(Target("a"), Ticket(id));

        Assert.That(TakeAll(places).Select(taken => taken.Id), Is.EqualTo(Enumerable.Range(1, 4)));
    }

    [Test]
    public void Targets_take_turns()
    {
        var places = new TargetPlaces(maxInFlight: 16, maxPerTarget: 8);
        for (var id = 1; id <= 3; id++)
            places.Add(Target("a"), Ticket(id));
        for (var id = 11; id <= 13; id++)
            places.Add(Target("b"), Ticket(id));

        Assert.That(TakeAll(places).Select(taken => taken.Id), Is.EqualTo(TurnByTurn));
    }

    [Test]
    public void One_target_has_no_more_than_its_share_in_flight()
    {
        var places = new TargetPlaces(maxInFlight: 256, maxPerTarget: 64);
        for (var id = 1; id <= 1000; id++)
            places.Add(Target("a"), Ticket(id));

        Assert.That(TakeAll(places), Has.Count.EqualTo(64));
    }

    [Test]
    public void However_many_targets_are_stuck_there_is_a_place_for_another()
    {
        var places = new TargetPlaces(maxInFlight: 256, maxPerTarget: 64);
        for (var host = 0; host < 60; host++)
        {
            for (var id = 1; id <= 100; id++)
                places.Add(Target($"stuck{host}"), Ticket(id));
            TakeAll(places);
        }

        places.Add(Target("alive"), Ticket(9999));

        Assert.That(TakeAll(places).Select(taken => taken.Id), Does.Contain(9999L));
    }

    [Test]
    public void Names_of_targets_differ_by_more_than_case()
    {
        var places = new TargetPlaces(maxInFlight: 256, maxPerTarget: 64);
        places.Add(Target("Target.test:80"), Ticket(1));
        places.Add(Target("target.TEST:80"), Ticket(2));

        Assert.That(places.Targets, Is.EqualTo(1));
    }

    [Test]
    [Category("Slow")]
    public void Nothing_is_lost_or_kept_under_random_use([Range(1, 5)] int seed)
    {
        var random = new Random(seed);
        var places = new TargetPlaces(maxInFlight: 20, maxPerTarget: 6);
        var inFlight = new List<(long Id, CallbackTarget Target)>();
        var taken = new List<long>();
        for (var id = 1; id <= 1500; id++)
        {
            places.Add(Target($"host{random.Next(12)}"), Ticket(id));
            if (random.Next(3) == 0)
                Serve();
        }

        while (places.Waiting + places.InFlight > 0)
            Serve();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(taken, Is.EquivalentTo(Enumerable.Range(1, 1500)), $"seed {seed}");
            Assert.That(places.Targets, Is.Zero, $"seed {seed}");
        }

        void Serve()
        {
            var more = TakeAll(places);
            inFlight.AddRange(more);
            taken.AddRange(more.Select(one => one.Id));
            Assert.That(places.InFlight, Is.EqualTo(inFlight.Count).And.AtMost(20), $"seed {seed}");
            Assert.That(inFlight.GroupBy(one => one.Target).All(of => of.Count() <= 6), $"seed {seed}");
            var done = inFlight[random.Next(inFlight.Count)];
            inFlight.Remove(done);
            places.Done(done.Target, default);
        }
    }

    private static TargetId Target(string host) => TargetId.OfUrl(Encoding.UTF8.GetBytes($"http://user@{host}/path"));

    private static AttemptTicket Ticket(long id) => new(new TaskId(id), 1, 1, 1);

    private static List<(long Id, CallbackTarget Target)> TakeAll(TargetPlaces places)
    {
        var all = new List<(long Id, CallbackTarget Target)>();
        while (places.TryTake(out var ticket, out var target))
            all.Add((ticket.Task.Value, target));
        return all;
    }
}
