using XCron.Raft.Storage;

namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>
/// What people and networks do to a cluster. Fewer than half of the voters exist twice or have lost their disks at any
/// time, because no rule survives more.
/// </summary>
internal sealed class SeatFaults(SeatWorld world)
{
    private const int MaxMachines = 12;
    private const int MaxOutageMs = 8000;

    // Copies of directories as they were at some time, and where each machine's directory was before.
    private readonly List<(NodeId Id, string Address, SimulatedDisk Disk)> _saved = [];
    private readonly Dictionary<NodeId, string> _lastAddress = [];

    /// <summary>A machine with a cluster of its own, or null.</summary>
    public SeatMachine? Stranger { get; private set; }

    public SeatMachine[] Ours => [.. world.Machines.Where(machine => machine != Stranger)];

    private Random Random => world.Random;

    private Membership? Members => world.Witness.Committed.Membership;

    /// <summary>The voters for which no machine has a directory.</summary>
    private int Lost => Members!.Voters.Count(voter => world.Machines.All(machine => machine.Id != voter));

    /// <summary>The voters with two directories. An original that is known to be left behind does not count.</summary>
    private NodeId[] Doubled =>
    [
        .. Members!.Voters.Where(voter => world.Machines.Count(one => one.Id == voter && MayCount(one)) > 1),
    ];

    public void Strike()
    {
        var machine = Pick(Ours);
        Action<SeatMachine>[] faults =
        [
            Crash, Crash, Crash, Freeze, Freeze, Partition, Partition, CutLink, SwapNames, Meet, Save, SaveAll,
            Copy, Copy, Copy, Copy, Move, Move, MoveMany, Wipe, WipeFirst, Grow, Revert, Revert, RevertOthers,
            MoveInJointChange, Clone, Clone, Narrow, SlowDown, RevertLeader, RevertLeader,
        ];
        Pick(faults)(machine);
    }

    /// <summary>Gives a machine a configuration that names the present addresses.</summary>
    public void Configure(SeatMachine machine, bool listsPeers)
    {
        string[] all = [.. Ours.Select(static other => other.Address)];
        var hasPeers = (listsPeers && machine.IsBound) || all.Length == 1;
        (machine.Peers, machine.Join) = (hasPeers ? all : [], hasPeers ? [] : all);
    }

    private bool MayCount(SeatMachine machine) => machine.Notes is { Loss: SeatLoss.None } notes
        && (IsSeated(machine) || !notes.Asked.IsEmpty || notes.Address != machine.Address);

    private T Pick<T>(IReadOnlyList<T> items) => items[Random.Next(items.Count)];

    private int OutageMs() => Random.Next(1, MaxOutageMs);

    private bool IsSeated(SeatMachine machine) => Members?.Find(machine.Id)?.Address == machine.Address;

    private bool IsOnlyDirectory(SeatMachine machine) => world.Machines.Count(other => other.Id == machine.Id) == 1;

    private void Crash(SeatMachine machine)
    {
        world.Tell($"{machine.Address} crashes");
        machine.Kill(losesPower: Random.Next(3) == 0);
        machine.StartsAtMs = world.NowMs + OutageMs();
    }

    private void Freeze(SeatMachine machine)
    {
        world.Tell($"{machine.Address} freezes");
        machine.PausedUntilMs = world.NowMs + OutageMs();
    }

    /// <summary>The leader dies, and the others wake up in one instant. So they campaign in one term.</summary>
    private void FreezeAll()
    {
        var untilMs = world.NowMs + MaxOutageMs / 2;
        world.Tell("all freeze");
        foreach (var machine in Ours)
        {
            if (machine.Process?.Raft is { IsLeader: true })
                Crash(machine);
            else
                machine.PausedUntilMs = untilMs;
        }

        world.GoOn(MaxOutageMs / 2 + Random.Next(1000));
    }

    private void Partition(SeatMachine machine)
    {
        var (side, forMs) = (Ours.Where(other => other == machine || Random.Next(3) == 0).ToArray(), OutageMs());
        world.Tell($"{string.Join(' ', side.Select(static one => one.Address))} are cut off for {forMs} ms");
        foreach (var one in side)
        {
            foreach (var other in world.Machines.Except(side))
                world.Cut(one, other, forMs);
        }
    }

    private void CutLink(SeatMachine machine)
    {
        if (Pick(Ours) is var other && other != machine)
            world.Cut(machine, other, OutageMs());
    }

    private void Narrow(SeatMachine machine)
    {
        var (isInward, isOutward, forMs) = (Random.Next(3) > 0, Random.Next(3) > 0, 2 * OutageMs());
        world.Tell($"large packets vanish at {machine.Address} for {forMs} ms");
        foreach (var other in Ours)
        {
            world.Narrow(other, machine, isInward ? forMs : 0);
            world.Narrow(machine, other, isOutward ? forMs : 0);
        }
    }

    private void SlowDown(SeatMachine machine)
    {
        var slow = (Random.Next(300, 4000), world.NowMs + OutageMs());
        foreach (var one in Ours.Where(one => one == machine || Random.Next(2) == 0))
        {
            world.Tell($"{one.Address} flushes slowly");
            one.SlowFlush = slow;
        }
    }

    /// <summary>
    /// Starts a clone of a machine, with the same address in its configuration. Often it reaches only some nodes, and
    /// these do not reach the original. One of them may know the clone by its real address.
    /// </summary>
    private void Clone(SeatMachine original)
    {
        if (!IsSeated(original) || original.Process?.Raft is not { LastCommitted.Membership.Voters.Length: >= 2 })
            return;

        Array.ForEach([.. world.Clones], world.Scrap);
        var (clone, forMs) = (world.Clone(original), 2 * OutageMs());
        world.Tell($"{clone.RealAddress} is a clone of {original.Address}");
        clone.StartsAtMs = world.NowMs + Random.Next(500);
        var side = Array.FindAll(Ours, one => one != original && Random.Next(2) == 0);
        foreach (var other in Ours.Except(side))
            Array.ForEach([.. side, clone], one => world.Cut(one, other, forMs));
        if (side is [{ Join.Length: > 0, IsBound: true } told, ..] && Random.Next(2) == 0)
        {
            told.Join = [.. told.Join, clone.RealAddress];
            Crash(told);
        }
    }

    private void SwapNames(SeatMachine machine)
    {
        var (other, forMs) = (Pick(Ours), OutageMs());
        world.Tell($"{machine.Address} and {other.Address} lead to each other for {forMs} ms");
        world.Mislead(machine.Address, other, forMs);
        world.Mislead(other.Address, machine, forMs);
        Crash(machine);
    }

    /// <summary>A name leads to another cluster. A node with join would take that for the one that is meant.</summary>
    private void Meet(SeatMachine machine)
    {
        if (Members is null || Array.Exists(Ours, one => Members.Find(one.Id) is null && one.Peers.Length == 0))
            return;

        if (Stranger is null)
            (Stranger = world.Build()).Start();
        world.Tell($"{machine.Address} leads to a stranger");
        world.Mislead(machine.Address, Stranger, OutageMs());
        Crash(machine);
    }

    private void Save(SeatMachine machine)
    {
        // A copy from the time before the cluster had three voters would be half of its own voters.
        if (IsSeated(machine) && machine.Process?.Raft is { LastCommitted.Membership.Voters.Length: >= 3 })
            _saved.Add((machine.Id, machine.Address, machine.Disk.Fork()));
    }

    private void SaveAll(SeatMachine _) => Array.ForEach(Ours, Save);

    /// <summary>Starts a copy at a new address. The original stays, and may run again or go on running.</summary>
    private void Copy(SeatMachine original)
    {
        var id = original.Id;
        var mayDouble = Members is { Outgoing.IsEmpty: true } members && IsSeated(original) && Lost == 0
            && world.Machines.Count < MaxMachines
            && (!members.IsVoter(id) ? original.StaysLearner : 2 * Doubled.Union([id]).Count() < members.Voters.Length);
        if (!mayDouble)
            return;

        var older = _saved.FindAll(saved => saved.Id == id);
        var (isOld, isLive) = (older.Count > 0 && Random.Next(3) == 0, Random.Next(3) == 0);
        if (!isLive)
            Crash(original);
        var copy = world.Build();
        world.Tell($"{copy.Address} is {(isOld ? "an old" : "a")} copy of {original.Address}");
        (copy.Disk, copy.StaysLearner) = ((isOld ? Pick(older).Disk : original.Disk).Fork(), original.StaysLearner);
        copy.Kill();
        Configure(copy, listsPeers: Random.Next(2) == 0);
        copy.StartsAtMs = world.NowMs + Random.Next(500);
        if (Random.Next(4) > 0)
            world.Cut(copy, original, 4 * MaxOutageMs);
        switch (Random.Next(4))
        {
            case 0:
                MisleadToOriginal(copy, original);
                return;
            case 1 when isLive && world.GoOnUntil(() => copy.Process?.Raft is not null, MaxOutageMs):
                FreezeAll();
                return;
        }

        if (Random.Next(2) == 0)
            CutLink(original);
        if (Random.Next(2) == 0)
            Crash(Pick(Ours));
    }

    /// <summary>As soon as a leader has the move, the new name leads to the old machine.</summary>
    private void MisleadToOriginal(SeatMachine copy, SeatMachine original)
    {
        original.Kill();
        original.StartsAtMs = world.NowMs + MaxOutageMs;
        if (!LeaderComesToHave(members => members.Members.Any(member => member.Address == copy.Address)))
            return;

        world.Tell($"{copy.Address} leads to {original.Address}");
        world.Mislead(copy.Address, original, OutageMs());
        Crash(copy);
        original.Start();
    }

    /// <summary>Voters move while the leader changes the voters.</summary>
    private void MoveInJointChange(SeatMachine machine)
    {
        var before = world.Story.Count;
        Pick<Action<SeatMachine>>([Grow, Wipe])(machine);
        if (world.Story.Count == before || !LeaderComesToHave(static members => !members.Outgoing.IsEmpty))
            return;

        var moving = Array.FindAll(Ours, one => one.Process?.Raft is { IsLeader: false } && Random.Next(2) == 0);
        Array.ForEach(moving, Move);
    }

    private bool LeaderComesToHave(Func<Membership, bool> holds) => world.GoOnUntil(
        () => world.Machines.Any(one => one.Process?.Raft is { IsLeader: true } raft && holds(raft.Membership)),
        MaxOutageMs);

    /// <summary>Moves the only directory of a node to a new address, or back to its last one.</summary>
    private void Move(SeatMachine machine)
    {
        if (Members?.Find(machine.Id) is null || !IsOnlyDirectory(machine) || world.HasStaleNames
            || (Members.Members.Length == 1 && Ours.Length > 1))
            return;

        var back = _lastAddress.GetValueOrDefault(machine.Id);
        var next = Relocate(machine, Random.Next(3) == 0 && Ours.All(one => one.Address != back) ? back : null);
        Configure(next, listsPeers: Random.Next(2) == 0);
    }

    /// <summary>Some nodes move at once, to new addresses or to each other's.</summary>
    private void MoveMany(SeatMachine first)
    {
        if (Members is null
            || Ours.Any(one => Members.Find(one.Id) is null || !IsOnlyDirectory(one) || !one.IsBound))
            return;

        var areAll = Random.Next(2) == 0;
        var moving = Array.FindAll(Ours, machine => areAll || machine == first || Random.Next(2) == 0);
        var rotates = moving.Length > 1 && Random.Next(3) == 0;
        var moved = moving.Select((one, i) => Relocate(one, rotates ? moving[(i + 1) % moving.Length].Address : null));
        foreach (var machine in moved.ToArray())
            Configure(machine, listsPeers: true);
    }

    private SeatMachine Relocate(SeatMachine machine, string? address)
    {
        world.Scrap(machine);
        var next = world.Build(address);
        world.Tell($"{machine.Address} moves to {next.Address}");
        _lastAddress[machine.Id] = machine.Address;
        (next.Disk, next.StaysLearner) = (machine.Disk, machine.StaysLearner);
        next.StartsAtMs = world.NowMs + Random.Next(2000);
        return next;
    }

    /// <summary>The machine gets an empty disk, and keeps its configuration.</summary>
    private void Wipe(SeatMachine machine)
    {
        var mayLose = Members is { Outgoing.IsEmpty: true } members && IsSeated(machine) && IsOnlyDirectory(machine)
            && Doubled.Length == 0 && !world.HasStaleNames && 2 * (Lost + 1) < members.Voters.Length
            && Ours.All(one => members.Find(one.Id) is not null);
        if (!mayLose)
            return;

        Crash(machine);
        world.Tell($"{machine.Address} has an empty disk");
        world.Witness.Count(SeatEvent.DiskReplaced);
        machine.Disk = new SimulatedDisk();
    }

    /// <summary>The first node of a cluster that has grown may know no other address.</summary>
    private void WipeFirst(SeatMachine otherwise) =>
        Wipe(Array.Find(Ours, static machine => machine.Peers.Length + machine.Join.Length == 0) ?? otherwise);

    private void Grow(SeatMachine known)
    {
        if (!IsSeated(known) || Members!.Members.Length >= 6 || world.HasStaleNames || Lost > 0
            || world.Machines.Count >= MaxMachines)
            return;

        var machine = world.Build();
        world.Tell($"{machine.Address} joins");
        machine.Join = [known.Address];
        machine.Start();
    }

    /// <summary>All go back in time while one is down, which then has the only copy of some changes.</summary>
    private void RevertOthers(SeatMachine machine)
    {
        if (!world.Plan.HasReverts)
            return;

        Crash(machine);
        foreach (var other in Ours.Where(other => other != machine))
            Revert(other);
    }

    /// <summary>
    /// A minority is down. The leader goes back to the time before the next election, and wins it with that minority.
    /// The others come back later, with another history of the same term.
    /// </summary>
    private void RevertLeader(SeatMachine _)
    {
        if (!world.Plan.HasReverts || Array.Find(Ours, static one => one.Process?.Raft is { IsLeader: true })
                is not { Process.Raft: { Membership.Voters.Length: >= 3 and var voters } raft } leader)
            return;

        var others = Array.FindAll(Ours, one => one != leader);
        Random.Shuffle(others);
        var (down, old) = (others.Take((voters - 1) / 2).ToArray(), leader.Disk.Fork());
        world.Tell($"{leader.Address} hands over while {down.Length} are down");
        Array.ForEach(down, static one => one.Kill());
        world.GoOn(Random.Next(1500));
        leader.Process?.Run(() => raft.TransferLeadershipAsync(NodeId.None, CancellationToken.None));
        world.GoOn(Random.Next(2000));
        foreach (var one in others)
        {
            one.Kill();
            one.StartsAtMs = world.NowMs + (down.Contains(one) ? 0 : 2 * OutageMs());
        }

        Revert(leader, old);
    }

    /// <summary>The machine goes back to a snapshot of its disk.</summary>
    private void Revert(SeatMachine machine)
    {
        var older = _saved.FindAll(saved => saved.Address == machine.Address);
        if (world.Plan.HasReverts && older.Count > 0)
            Revert(machine, Pick(older).Disk.Fork());
    }

    private void Revert(SeatMachine machine, SimulatedDisk old)
    {
        world.Tell($"{machine.Address} is reverted");
        world.Witness.IsSafe = false;
        machine.Kill();
        machine.Disk = old;
        machine.Kill();
        machine.StartsAtMs = world.NowMs + Random.Next(1000);
    }
}
