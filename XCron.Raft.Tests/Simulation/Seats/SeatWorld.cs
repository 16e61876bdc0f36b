namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>The machines of one simulation, the network and the names between them, and the time.</summary>
internal sealed class SeatWorld
{
    private const int MaxTurnsInInstant = 100_000;

    private readonly List<SeatMachine> _machines = [];
    private readonly List<SeatMachine> _clones = [];
    private readonly Dictionary<(SeatMachine, SeatMachine), long> _cutUntilMs = [];
    private readonly Dictionary<(SeatMachine From, SeatMachine To), long> _narrowUntilMs = [];
    private readonly Dictionary<string, (SeatMachine Machine, long UntilMs)> _staleNames = [];
    private int _lastAddress;

    public SeatWorld(SeatPlan plan)
    {
        (Plan, Random, Agenda) = (plan, new Random(plan.Seed), new Agenda(Time));
        Witness = new SeatWitness(this);
    }

    public SeatPlan Plan { get; }

    public Random Random { get; }

    public VirtualTime Time { get; } = new();

    public Agenda Agenda { get; }

    public SeatWitness Witness { get; }

    public IReadOnlyList<SeatMachine> Machines => _machines;

    /// <summary>Machines that state the address of another one. That address does not lead to them.</summary>
    public IReadOnlyList<SeatMachine> Clones => _clones;

    public long NowMs => Time.NowMs;

    /// <summary>What people and faults have done, for the message of a failure.</summary>
    public List<string> Story { get; } = [];

    public bool HasStaleNames => _staleNames.Values.Any(name => name.UntilMs > NowMs);

    public NodeId NewId() => new((ulong)Random.Next(1, int.MaxValue));

    public void Tell(string what) => Story.Add($"{NowMs,7} {what}");

    /// <summary>A machine with an empty disk, by default at a new address. It does not run yet.</summary>
    public SeatMachine Build(string? address = null)
    {
        var machine = new SeatMachine(address ?? $"m{++_lastAddress}:1", this);
        _machines.Add(machine);
        return machine;
    }

    /// <summary>A machine with a copy of another one's disk and configuration. It does not run yet.</summary>
    public SeatMachine Clone(SeatMachine original)
    {
        var clone = new SeatMachine(original.Address, this)
        {
            RealAddress = $"clone{++_lastAddress}:1", Disk = original.Disk.Fork(), Peers = original.Peers,
            Join = original.Join,
        };
        clone.Kill();
        _clones.Add(clone);
        return clone;
    }

    public void Scrap(SeatMachine machine)
    {
        machine.Kill();
        _machines.Remove(machine);
        _clones.Remove(machine);
    }

    /// <param name="address">The name.</param>
    /// <param name="caller">On a clone, its own name leads to itself, as a line in /etc/hosts makes it do.</param>
    public SeatMachine? Resolve(string address, SeatMachine? caller) =>
        caller is { IsClone: true } && caller.Address == address ? caller : Resolve(address);

    public SeatMachine? Resolve(string address) =>
        _staleNames.TryGetValue(address, out var name) && name.UntilMs > NowMs
            ? name.Machine
            : _machines.Find(machine => machine.Address == address) ?? _clones.Find(one => one.RealAddress == address);

    /// <summary>For a while, the name leads to another machine.</summary>
    public void Mislead(string address, SeatMachine to, long forMs) => _staleNames[address] = (to, NowMs + forMs);

    public void Cut(SeatMachine one, SeatMachine other, long forMs) =>
        _cutUntilMs[(one, other)] = _cutUntilMs[(other, one)] = NowMs + forMs;

    public bool IsCut(SeatMachine one, SeatMachine other) => _cutUntilMs.GetValueOrDefault((one, other)) > NowMs;

    /// <summary>For a while, large packets vanish in this direction.</summary>
    public void Narrow(SeatMachine from, SeatMachine to, long forMs) => _narrowUntilMs[(from, to)] = NowMs + forMs;

    public bool IsNarrow(SeatMachine from, SeatMachine to) => _narrowUntilMs.GetValueOrDefault((from, to)) > NowMs;

    public void Heal()
    {
        _narrowUntilMs.Clear();
        _cutUntilMs.Clear();
        _staleNames.Clear();
    }

    public void Carry(SeatMachine from, SeatMachine to, Action arrive)
    {
        if (!IsCut(from, to))
            Agenda.After(Random.Next(Plan.MaxDelayMs + 1), arrive);
    }

    public void GoOn(long ms) => GoOnUntil(static () => false, ms);

    /// <returns>Whether it came to hold in time.</returns>
    public bool GoOnUntil(Func<bool> holds, long atMostMs)
    {
        for (var endMs = NowMs + atMostMs; ;)
        {
            DoInstant();
            if (holds())
                return true;
            if (NowMs >= endMs)
                return false;

            var nextMs = Math.Min(endMs, Agenda.NextDueMs);
            foreach (var machine in _machines.Concat(_clones))
                nextMs = Math.Min(nextMs, machine.NextDueMs);
            Time.Advance(Math.Max(1, nextMs - NowMs));
        }
    }

    private void DoInstant()
    {
        for (var (turns, did) = (0, true); did; turns++)
        {
            SeatWitness.Require(turns < MaxTurnsInInstant, "an instant does not end");
            did = Agenda.DoDue();
            for (var i = 0; i < _machines.Count; i++)
                did |= _machines[i].NextDueMs <= NowMs && _machines[i].Turn();
            foreach (var clone in _clones)
                did |= clone.NextDueMs <= NowMs && clone.Turn();
        }
    }
}
