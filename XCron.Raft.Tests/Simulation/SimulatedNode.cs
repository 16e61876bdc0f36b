using Microsoft.Extensions.Logging.Abstractions;
using XCron.Raft.Runtime;

namespace XCron.Raft.Tests.Simulation;

/// <summary>
/// A machine of the simulated cluster: its disk outlives its process. The process is the real node, assembled without
/// threads; the simulation turns its executors.
/// </summary>
internal sealed class SimulatedNode(
    NodeId id,
    Membership initial,
    SimulationPlan plan,
    VirtualTime time,
    Func<SimulatedNode, SimulatedTransport> newTransport,
    Random random)
{
    private readonly bool _isPersistent = plan.PersistentStates > 0 && random.NextDouble() < plan.PersistentStates;
    private Interleaving _threads = new(random);

    public NodeId Id => id;

    public string Address => $"node{id.Value}:1";

    /// <summary>The transport of its latest process.</summary>
    public SimulatedTransport? Transport { get; set; }

    /// <summary>The applier gets no turn while this is set.</summary>
    public bool ApplyHangs { get; set; }

    public SimulatedDisk Disk { get; } = new() { TearsAnywhere = plan.Disk.TearsAnywhere };

    public SimulatedClock Clock { get; } = new(time);

    /// <summary>What a restart must not have forgotten.</summary>
    public NodePromises Promises { get; } = new();

    /// <summary>Null while the process is down.</summary>
    public NodeAssembly? Process { get; private set; }

    /// <summary>What the application of its latest process calls. Begin anything that waits in the context.</summary>
    public RaftNode Raft { get; private set; } = null!;

    public ProcessContext Context { get; private set; } = new();

    public KeyValueMachine Machine { get; private set; } = new();

    /// <summary>The state that a persistent state machine starts with. Null: it is empty.</summary>
    public byte[]? Database { get; set; }

    /// <summary>Turns nothing while set: a process that is stopped by a signal, or starved.</summary>
    public long PausedUntilMs { get; set; }

    /// <summary>How many processes it has had.</summary>
    public int Lives { get; private set; }

    /// <summary>Told of every command applied, and of every failure that ends a process.</summary>
    public required INodeWatch Watch { get; init; }

    /// <summary>How often the writer gets its turn, 0 to 1: a slow disk lets others be durable first; 0: it stalls.
    /// </summary>
    public double DiskSpeed { get; set; } = 1;

    /// <summary>Something on the disk was damaged since it was last read whole.</summary>
    public bool IsDiskSuspect { get; set; }

    /// <summary>What this machine last knew of its cluster; also while it is down.</summary>
    public (Term Term, LogIndex MembershipIndex) LastKnown { get; private set; }

    public bool IsRunning => Process is not null && PausedUntilMs <= time.NowMs;

    /// <summary>Whether this process, and no later one, is still there.</summary>
    public bool IsInLife(int life) => Lives == life && Process is not null;

    public ValueTask<ProposeOutcome> ProposeAsync(byte[] command, Term? term, ProposalUrgency urgency = default) =>
        term is { } bound ? Raft.ProposeAsync(command, bound, urgency) : Raft.ProposeAsync(command, urgency);

    /// <summary>Starts a process.</summary>
    /// <returns>Why it is not there: it refuses its disk, or died at once; null where it runs.</returns>
    public Exception? Start()
    {
        Lives++;
        Transport = newTransport(this);
        Machine = _isPersistent ? new PersistentKeyValueMachine { OnApplied = Tell }
            : plan.HasDigests ? new DigestKeyValueMachine { OnApplied = Tell }
            : new KeyValueMachine { OnApplied = Tell };
        if (Database is not null)
            Machine.Load(new MemoryStream(Database));
        try
        {
            var (options, background) = (Options(), new BackgroundWork());
            var building = NodeAssembly.BuildAsync(
                Disk, initial, id, options, Machine, Transport, background.Add, NullLogger.Instance, default);
            if (!building.IsCompleted)
                throw new InvalidOperationException("A simulated start has nothing to wait for.");

            Process = building.Result;
            (Raft, Context) = (RaftNode.WithoutThreads(Process, options), new ProcessContext());
            _threads = new Interleaving(
                random, TurnLoop, TurnWriter, TurnApplier, TurnReader, background.RunOne, TurnCallers);
            Disk.Meanwhile = Machine.Meanwhile = _threads.Meanwhile;
            return null;
        }
        catch (SimulatedDiskCrash death)
        {
            Crash();
            return death;
        }
        catch (Exception refusal) when (refusal is IOException or StateMismatchException)
        {
            Kill();
            return refusal;
        }

        void Tell(LogEntry entry, ulong hash) => Watch.Applied(this, entry, hash);
    }

    /// <summary>The process is gone and, with the power, what was not synced.</summary>
    public void Crash()
    {
        var synced = Database;
        End();
        Disk.Crash(random);
        if (_isPersistent)
            Database = random.Next(6) switch { 0 => null, 1 or 2 => synced, _ => Database };
    }

    /// <summary>The process is gone, and the machine goes on, if it can.</summary>
    public void Kill()
    {
        var wasThere = Process is not null;
        End();
        if (Disk.NeedsRestart)
            Disk.Crash(random);
        else
            Disk.Kill();
        if (wasThere)
            Watch.Exited(this);
    }

    /// <summary>Turns each thread, in a random order and not always.</summary>
    public void Turn()
    {
        var first = random.Next(_threads.Count);
        for (var i = 0; i < _threads.Count && IsRunning; i++)
        {
            if (random.Next(4) != 0)
                Guard(() => _threads.Turn((first + i) % _threads.Count));
        }
    }

    /// <summary>
    /// Does something of the process's. An error of the disk that nothing handles ends the process, as it ends a real
    /// node; a crash in the middle of the disk's work is one.
    /// </summary>
    public void Guard(Action work)
    {
        try
        {
            work();
        }
        catch (SimulatedDiskCrash)
        {
            Watch.Died(this, null);
            Crash();
        }
        catch (IOException failure)
        {
            Watch.Died(this, failure);
            Kill();
        }
    }

    /// <summary>To be called after every step.</summary>
    public void Remember()
    {
        if (Process?.Loop.Core is not { } core)
            return;

        LastKnown = (core.Term, core.Log.MembershipIndex);
        Promises.Follow(core);
    }

    private RaftOptions Options() => new()
    {
        ElectionTimeout = TimeSpan.FromMilliseconds(plan.ElectionMs),
        HeartbeatInterval = TimeSpan.FromMilliseconds(plan.ElectionMs / 10),
        RequestTimeout = TimeSpan.FromSeconds(2),
        DigestInterval = TimeSpan.FromMilliseconds(plan.ElectionMs),
        SegmentBytes = plan.SegmentBytes,
        SnapshotLogBytes = plan.SnapshotLogBytes,
        CachedLogBytes = plan.CachedLogBytes,
        MaxUncommittedBytes = plan.MaxUncommittedBytes,
        TimeProvider = Clock,
        Seed = random.Next(),
    };

    private void End()
    {
        Remember();
        if (Machine is PersistentKeyValueMachine persistent)
            Database = persistent.Save();
        Process = null;
        Transport?.Die();
        Context.Die();
        Clock.Timers.Clear();
    }

    private bool TurnLoop() => Turn(Process!.Loop, finishes: true);

    private bool TurnWriter() => Turn(Process!.Parts.Writer, random.NextDouble() < DiskSpeed && IsQuick());

    private bool TurnApplier() => Turn(Process!.Parts.Applier, !ApplyHangs && IsQuick());

    private bool TurnReader()
    {
        if (Process!.Parts.Reader.Waiting > 0)
            Watch.ReadsFromDisk(this);
        return Turn(Process.Parts.Reader, IsQuick());
    }

    private bool TurnCallers()
    {
        var did = false;
        Context.Do(() => did = Clock.Timers.FireDue() | Context.Drain());
        return did;
    }

    private bool IsQuick() => random.Next(3) != 0;

    /// <summary>An executor that does not finish keeps its batch, and later jobs wait for the next one.</summary>
    private static bool Turn<TJob>(SingleThreadExecutor<TJob> executor, bool finishes)
    {
        var hasWork = executor.TakeBatch();
        if (finishes)
            executor.RunOnce();
        return hasWork;
    }
}

/// <summary>Who is told of what happens in a simulated process.</summary>
internal interface INodeWatch
{
    void Applied(SimulatedNode node, LogEntry entry, ulong hash);

    /// <summary>Entries that memory no longer holds are read for a peer.</summary>
    void ReadsFromDisk(SimulatedNode node);

    /// <summary>The process has ended and the machine goes on: it refuses connections.</summary>
    void Exited(SimulatedNode node);

    /// <summary>The process ended by an error of its disk; null: in the middle of the disk's work.</summary>
    void Died(SimulatedNode node, IOException? failure);
}
