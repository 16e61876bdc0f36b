using XCron.Raft.Cluster.Wire;
using XCron.Raft.Storage;

namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>
/// A cluster from its empty disks on: it forms, grows, and is moved and copied under faults. Then the faults end, and
/// an operator does only what the nodes' messages say. In the end, each seat must have one ready process that has all
/// writes. That cluster then meets one of the <see cref="GreyFailures"/>.
/// </summary>
internal sealed class SeatSimulation
{
    private const int FaultsMs = 60_000;
    private const int OperatorMs = 15_000;
    private const int OperatorVisits = 12;

    private readonly SeatFaults _faults;

    public SeatSimulation(SeatPlan plan)
    {
        World = new SeatWorld(plan);
        (_faults, Clients) = (new SeatFaults(World), new SeatClients(World));
        var machines = Enumerable.Range(0, plan.Voters + plan.Learners).Select(_ => World.Build()).ToArray();
        string[] voters = [.. machines.Take(plan.Voters).Select(static machine => machine.Address)];
        foreach (var (place, machine) in machines.Index())
        {
            machine.StaysLearner = place >= plan.Voters;
            if (plan.Grows ? place > 0 : machine.StaysLearner)
                machine.Join = [voters[0]];
            else if (!plan.Grows && voters.Length > 1)
                machine.Peers = voters;
            machine.StartsAtMs = World.Random.Next(1000);
        }
    }

    public SeatWorld World { get; }

    public SeatClients Clients { get; }

    private Membership? Members => World.Witness.Committed.Membership;

    /// <exception cref="InvalidOperationException">A promise was broken. The message has the story.</exception>
    public void Run()
    {
        try
        {
            Clients.Begin();
            for (var endMs = FaultsMs; World.NowMs < endMs; _faults.Strike())
                World.GoOn(World.Random.Next(1, World.Plan.FaultGapMs));
            Settle();
            if (World.Witness.IsSafe && Members is { Voters.Length: >= 3 })
                new GreyFailures(World, Clients).Try(Seated());
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException(
                $"{failure.Message}\n{World.Plan}\n{string.Join('\n', World.Story)}\n"
                + string.Join('\n', World.Machines.Concat(World.Clones)),
                failure);
        }
    }

    /// <summary>Ends all faults and starts every machine. The cluster must come to rest with all writes.</summary>
    public void Settle()
    {
        World.Tell("the faults end");
        World.Heal();
        if (World.Clones.Any(static clone => clone.Process?.Host.Exclusion == Exclusion.Unreached))
            World.Witness.Count(SeatEvent.CloneWaits);
        foreach (var machine in World.Machines)
        {
            (machine.PausedUntilMs, machine.SlowFlush) = (0, default);
            machine.Start();
        }

        // After a revert, it is enough that every node has ended in words or still runs.
        if (!World.Witness.IsSafe)
        {
            World.GoOn(OperatorMs);
            return;
        }

        for (var visits = 0; !World.GoOnUntil(IsAtRest, OperatorMs) || !CanAllWrite(); visits++)
        {
            SeatWitness.Require(visits < OperatorVisits, "the cluster does not come to rest");
            foreach (var machine in _faults.Ours)
                Attend(machine);
            StopNamedClones();
        }

        long[] acknowledged = [.. Clients.Acknowledged];
        World.GoOn(OperatorMs / 5);

        // After a change of the leader, entries can meet a connection that an earlier fault still blocks.
        World.GoOnUntil(() => Seated().All(one => acknowledged.All(one.Process!.State.Holds)), SeatTransport.BlockedMs);
        foreach (var machine in Seated())
        {
            var lost = acknowledged.Count(id => !machine.Process!.State.Holds(id));
            SeatWitness.Require(lost == 0, $"{machine.Address} lacks {lost} of {acknowledged.Length} writes");
            SeatWitness.Require(machine.Process!.State.HasNoDoubles, $"{machine.Address} has applied a write twice");
        }
    }

    private SeatMachine[] Seated() =>
        [.. World.Machines.Where(machine => machine.Process is { } one && IsSeated(one.Id, machine.Address))];

    private bool IsMember(SeatMachine machine) => Members?.Find(machine.Id) is not null;

    private bool IsSeated(NodeId id, string address) => Members?.Find(id)?.Address == address;

    /// <summary>Every member is ready, and every other process of ours has ended or waits before its start.</summary>
    private bool IsAtRest() => Members is { Outgoing.IsEmpty: true } members && Seated() is var seated
        && seated.Length == members.Members.Length && Array.TrueForAll(seated, static machine => machine.IsReady)
        && _faults.Ours.Except(seated).All(machine => IsMember(machine) && machine.Process?.Raft is null);

    private bool CanAllWrite()
    {
        var (seated, written) = (Seated(), 0);
        foreach (var process in seated.Select(static machine => machine.Process!))
        {
            process.Run(async () =>
            {
                var isWritten = await Clients.WriteAsync(process);
                written += isWritten ? 1 : 0;
            });
        }

        return World.GoOnUntil(() => written == seated.Length, OperatorMs / 3) && IsAtRest();
    }

    private void Attend(SeatMachine machine)
    {
        if (machine.Process is not { } process || Members is not { } members)
            return;

        var ghosts = members.Members.Where(member => World.Machines.All(other => other.Id != member.Id)).ToArray();
        if (process.Cluster is { } cluster && cluster != World.Witness.Main)
        {
            World.Tell($"{machine.Address} is told to rejoin");
            machine.Recover(static recovery => recovery.Leave());
            (machine.Peers, machine.Join) = ([], [.. _faults.Ours.Where(IsMember).Select(other => other.Address)]);
            machine.Start();
        }
        else if (ghosts.Length > 0 && process.WhyNotReady?.Contains("TrustMove", StringComparison.Ordinal) == true
            && World.Machines.Count(other => other.Id == machine.Id && other.Notes.Loss == SeatLoss.None) == 1)
        {
            World.Tell($"{machine.Address} is trusted");
            World.Witness.Count(SeatEvent.MoveTrusted);
            machine.Recover(static recovery => recovery.TrustMove());
            machine.Start();
        }
        else if (!machine.IsReady && !KnowsAnybody(process))
        {
            World.Tell($"{machine.Address} gets the present addresses");
            machine.Kill();
            _faults.Configure(machine, listsPeers: IsMember(machine));
            machine.Start();
        }
        else if (process.Raft is { IsLeader: true } && ghosts is [var ghost, ..]
            && World.Resolve(ghost.Address) is null)
        {
            World.Tell($"{ghost.Address} is removed");
            process.Run(() => process.Host.ChangeAsync(MemberRequest.Types.Action.Remove, ghost.Address, default));
        }
    }

    /// <summary>A clone keeps a moved node from starting, because it looks like the original.</summary>
    private void StopNamedClones()
    {
        var named = World.Machines.SelectMany(static machine => machine.Process?.Host.Claims.Lasting ?? []);
        foreach (var clone in named.Select(claim => World.Resolve(claim.From)).Intersect(World.Clones).ToArray())
        {
            World.Tell($"{clone!.RealAddress} is stopped");
            World.Scrap(clone);
        }
    }

    /// <summary>Whether the node runs, and knows the address of another node of its cluster.</summary>
    private bool KnowsAnybody(SeatProcess process) => process.Raft is { } raft
        && raft.Membership.Members.Select(static member => member.Address)
            .Concat(process.Machine.Peers).Concat(process.Machine.Join).Select(World.Resolve)
            .Any(other => other?.Process is { } there && there.Id != process.Id && there.Cluster == process.Cluster);
}
