using XCron.Raft.Storage;

namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>A machine at one address. People change its disk and its configuration; a supervisor restarts it.</summary>
internal sealed class SeatMachine(string address, SeatWorld world)
{
    private const int RestartMs = 2000;

    public string Address { get; } = address;

    /// <summary>The name that really leads to this machine. Only that of a clone is not its address.</summary>
    public string RealAddress { get; init; } = address;

    public bool IsClone => RealAddress != Address;

    /// <summary>How long each flush takes, and until when.</summary>
    public (int Ms, long UntilMs) SlowFlush { get; set; }

    public SimulatedDisk Disk { get; set; } = new();

    public string[] Peers { get; set; } = [];

    public string[] Join { get; set; } = [];

    public bool StaysLearner { get; set; }

    /// <summary>Null while none runs.</summary>
    public SeatProcess? Process { get; private set; }

    /// <summary>Its process is frozen until then.</summary>
    public long PausedUntilMs { get; set; }

    /// <summary>When the supervisor starts the next process.</summary>
    public long StartsAtMs { get; set; } = long.MaxValue;

    /// <summary>Why its last process has ended by itself, or null.</summary>
    public Exception? Exit { get; private set; }

    /// <summary>The id in its directory, or none if that is empty.</summary>
    public NodeId Id => IdentityFile.TryLoad(Disk, isExpected: false)?.Node ?? NodeId.None;

    /// <summary>Whether its directory belongs to a cluster.</summary>
    public bool IsBound => IdentityFile.TryLoad(Disk, isExpected: false) is { IsFormed: true };

    public SeatNotes Notes => SeatFile.Load(Disk);

    public bool IsAwake => Process is not null && PausedUntilMs <= world.NowMs;

    public bool IsReady => Process is { WhyNotReady: null };

    public long NextDueMs => Process is { } process ? Math.Max(PausedUntilMs, process.NextDueMs) : StartsAtMs;

    public void Start()
    {
        (StartsAtMs, Exit) = (long.MaxValue, null);
        Process ??= new SeatProcess(this, world);
    }

    /// <summary>Ends the process. The supervisor starts no new one.</summary>
    public void Kill(bool losesPower = false)
    {
        Process?.Die();
        (Process, PausedUntilMs, StartsAtMs) = (null, 0, long.MaxValue);
        if (losesPower)
            Disk.Crash(world.Random);
        else
            Disk.Kill();
    }

    /// <summary>Runs a step of the recovery on the stopped machine.</summary>
    public void Recover(Func<RaftRecovery, RecoveryOutcome> step)
    {
        Kill();
        var before = Id;
        using var recovery = new RaftRecovery(Address, Disk, directoryLock: null);
        if (step(recovery) is RecoveryOutcome.Refused refused)
            throw new InvalidOperationException(refused.Why);

        // The product draws a new id from the system, which no seed could repeat.
        if (IdentityFile.TryLoad(Disk, isExpected: true) is { } identity && identity.Node != before)
            IdentityFile.Save(Disk, identity with { Node = world.NewId() });
    }

    public bool Turn()
    {
        if (Process is null && StartsAtMs <= world.NowMs)
            Start();
        if (!IsAwake)
            return false;

        var process = Process!;
        var did = process.Turn();
        if (process.Exit is { } exit)
        {
            Kill();
            (Exit, StartsAtMs) = (exit, world.NowMs + RestartMs);
            world.Witness.Exited(this, exit);
        }
        else if (process.NewDirectory is { } step)
        {
            Recover(step);
            Start();
        }

        return did;
    }

    public override string ToString() =>
        $"{RealAddress} as {Id}: {(Process is null ? $"down {Exit?.Message}" : Process.WhyNotReady ?? "ready")}";
}
