namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>Lets a cluster that works half work, and checks where its leadership goes.</summary>
internal sealed class GreyFailures(SeatWorld world, SeatClients clients)
{
    private const int LastsMs = 20_000;

    /// <summary>The followers may have to wait for the end of connections that earlier faults have blocked.</summary>
    private const int GivesWayMs = 15_000;

    /// <param name="members">One running machine for each member. At least three vote.</param>
    public void Try(SeatMachine[] members)
    {
        switch (world.Random.Next(5))
        {
            case 0:
                SlowDisksEverywhere(members);
                break;
            case 1:
                NarrowLinksEverywhere(members);
                break;
            case var kind:
                NarrowLinksAtLeader(members, isInward: kind != 2, isOutward: kind != 3);
                break;
        }
    }

    /// <summary>Another node must take over, and keep the leadership.</summary>
    public void NarrowLinksAtLeader(SeatMachine[] members, bool isInward, bool isOutward)
    {
        var (old, term) = (LeaderOf(members), TermOf(members));
        world.Tell($"large packets vanish at the leader: inward {isInward}, outward {isOutward}");
        foreach (var other in members)
        {
            world.Narrow(other, old, isInward ? 2 * LastsMs : 0);
            world.Narrow(old, other, isOutward ? 2 * LastsMs : 0);
        }

        var writer = Array.Find(members, one => one != old && one.Process!.Raft!.Membership.IsVoter(one.Id))!;
        SeatWitness.Require(WritesWithin(writer, GivesWayMs), "no large write succeeds");
        WriteFor(writer, LastsMs / 2);
        SeatWitness.Require(LeaderOf(members) != old, "the leader that cannot replicate leads again");
        SeatWitness.Require(TermOf(members).Value <= term.Value + 2, "the leadership does not come to rest");
    }

    public void NarrowLinksEverywhere(SeatMachine[] members) => Stays(members, "large packets vanish", machine =>
    {
        foreach (var other in members)
            world.Narrow(machine, other, LastsMs);
    });

    public void SlowDisksEverywhere(SeatMachine[] members) =>
        Stays(members, "a flush takes 3.5 s", machine => machine.SlowFlush = (3500, world.NowMs + LastsMs));

    private static Term TermOf(SeatMachine[] members) => members.Max(static one => one.Process!.Raft!.Term);

    private static SeatMachine LeaderOf(SeatMachine[] members) =>
        members.SingleOrDefault(static one => one.Process!.Raft!.IsLeader)
        ?? throw new InvalidOperationException("nobody leads");

    private void Stays(SeatMachine[] members, string fault, Action<SeatMachine> strike)
    {
        var term = TermOf(members);
        world.Tell($"{fault} everywhere");
        Array.ForEach(members, strike);

        // At the end, the nodes recover at different times, and one of them may then be the better leader.
        WriteFor(members[0], LastsMs - 4000);
        SeatWitness.Require(TermOf(members) == term, $"the leader changes although {fault} everywhere");
        SeatWitness.Require(WritesWithin(members[0], LastsMs), "no large write succeeds afterwards");
    }

    private void WriteFor(SeatMachine machine, int ms)
    {
        for (var endMs = world.NowMs + ms; world.NowMs < endMs; world.GoOn(500))
            machine.Process!.Run(() => clients.WriteAsync(machine.Process, isLarge: true));
    }

    private bool WritesWithin(SeatMachine machine, int ms)
    {
        var isWritten = false;
        for (var endMs = world.NowMs + ms; !isWritten && world.NowMs < endMs; world.GoOn(500))
            machine.Process!.Run(WriteAsync);
        return isWritten;

        async Task WriteAsync()
        {
            if (await clients.WriteAsync(machine.Process!, isLarge: true))
                isWritten = true;
        }
    }
}
