namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>What a seed decides before its simulation begins.</summary>
internal sealed record SeatPlan
{
    public required int Seed { get; init; }

    public int Voters { get; init; } = 3;

    public int Learners { get; init; }

    /// <summary>Whether the first node starts alone and the others join. Otherwise all have a list of peers.</summary>
    public bool Grows { get; init; }

    /// <summary>Whether the nodes have a secret.</summary>
    public bool IsGuarded { get; init; }

    /// <summary>
    /// Whether directories go back in time at their own address. Acknowledged writes can then be lost, but no node may
    /// mix two histories, or drop what it has applied.
    /// </summary>
    public bool HasReverts { get; init; }

    /// <summary>Whether the nodes compare digests. They must never find a difference.</summary>
    public bool HasDigests { get; init; }

    public int MaxDelayMs { get; init; } = 5;

    public long SnapshotLogBytes { get; init; } = 1 << 20;

    /// <summary>The longest time between two faults.</summary>
    public int FaultGapMs { get; init; } = 2000;

    public static SeatPlan Draw(int seed)
    {
        var random = new Random(seed);
        return new SeatPlan
        {
            Seed = seed,
            Voters = random.GetItems([1, 2, 3, 3, 3, 3, 4, 5, 5, 5], 1)[0],
            Learners = random.GetItems([0, 0, 1, 2], 1)[0],
            Grows = random.Next(3) == 0,
            IsGuarded = random.Next(2) == 0,
            HasReverts = random.Next(3) == 0,
            MaxDelayMs = random.GetItems([2, 10, 60], 1)[0],
            SnapshotLogBytes = random.GetItems([4 << 10, 1 << 20], 1)[0],
            FaultGapMs = random.GetItems([800, 2000, 5000], 1)[0],
            HasDigests = random.Next(3) == 0,
        };
    }
}

/// <summary>What the simulations must come across, or they prove too little.</summary>
internal enum SeatEvent
{
    MoveCommitted,
    MovedNodeLeads,
    MovedVoterInJointChange,
    ElectedByEveryVoter,
    TwoProcessesOfOneNode,
    OriginalRetired,
    CopyStopped,
    OldCopyRefused,
    MoveTrusted,
    DiskReplaced,
    SecondClusterNoticed,
    StrangerRefused,
    Outdated,
    Vouched,
    Diverged,
    TermWithTwoLeaders,
    CloneWaits,
    LeaderGaveWay,
}
