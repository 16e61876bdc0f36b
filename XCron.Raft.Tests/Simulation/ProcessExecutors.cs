using XCron.Raft.Runtime;

namespace XCron.Raft.Tests.Simulation;

/// <summary>
/// Turns the executors of a process's node when they have work or are due. The writer and the applier take a batch at
/// once, and finish it later. So a write that comes during a flush waits for that one, and then for its own.
/// </summary>
internal sealed class ProcessExecutors
{
    private const long Idle = long.MaxValue;

    private readonly NodeAssembly _node;
    private readonly MachineClock _clock;
    private readonly VirtualTime _time;
    private readonly Random _random;
    private long _loopDueMs;
    private long _writerDueMs;

    // When each will finish what it has begun.
    private long _writtenMs = Idle;
    private long _appliedMs = Idle;
    private long _backgroundMs = Idle;

    public ProcessExecutors(
        NodeAssembly node, ProcessContext context, MachineClock clock, VirtualTime time, Random random)
    {
        (_node, _clock, _time, _random) = (node, clock, time, random);
        Threads = new Interleaving(
            random, () => WatchLoop(TurnLoop), TurnWriter, TurnApplier, TurnReader, TurnBackground, context.Drain);
    }

    public required Func<int> DiskLatencyMs { get; init; }

    /// <summary>Gets each turn of the loop, and must run it.</summary>
    public Func<Func<bool>, bool> WatchLoop { get; init; } = static turn => turn();

    public Interleaving Threads { get; }

    public BackgroundWork Background { get; } = new();

    public bool HasWork => _node.Loop.Waiting > 0 || _node.Parts.Reader.Waiting > 0
        || (_node.Parts.Writer.Waiting > 0 && _writtenMs == Idle)
        || (_node.Parts.Applier.Waiting > 0 && _appliedMs == Idle)
        || (Background.HasWork && _backgroundMs == Idle);

    public long NextDueMs => Math.Min(Math.Min(_loopDueMs, WriterMs), Math.Min(_appliedMs, _backgroundMs));

    private long WriterMs => _writtenMs == Idle ? _writerDueMs : _writtenMs;

    /// <summary>To be called as the process.</summary>
    public bool Turn()
    {
        var did = false;
        for (var thread = 0; thread < Threads.Count; thread++)
            did |= Threads.Turn(thread);
        return did;
    }

    private bool TurnLoop()
    {
        if (_node.Loop.Waiting == 0 && _time.NowMs < _loopDueMs)
            return false;

        _node.Loop.RunOnce();
        _loopDueMs = TrueMsAfter(_node.Loop.SleepMs);
        return true;
    }

    private bool TurnWriter()
    {
        var writer = _node.Parts.Writer;
        if (_writtenMs == Idle && writer.Waiting > 0 && writer.TakeBatch())
            _writtenMs = _time.NowMs + DiskLatencyMs();
        if (_time.NowMs < WriterMs)
            return false;

        writer.RunOnce();
        (_writtenMs, _writerDueMs) = (Idle, TrueMsAfter(writer.SleepMs == 0 ? 1 : writer.SleepMs));
        return true;
    }

    private bool TurnApplier()
    {
        var applier = _node.Parts.Applier;
        if (_appliedMs == Idle && applier.Waiting > 0 && applier.TakeBatch())
            _appliedMs = NowOrSoonMs(maxMs: 4);
        if (_time.NowMs < _appliedMs)
            return false;

        applier.RunOnce();
        _appliedMs = Idle;
        return true;
    }

    private bool TurnReader()
    {
        if (_node.Parts.Reader.Waiting == 0)
            return false;

        _node.Parts.Reader.RunOnce();
        return true;
    }

    /// <summary>The state goes on changing between the capture of a snapshot and its write.</summary>
    private bool TurnBackground()
    {
        if (_backgroundMs == Idle && Background.HasWork)
            _backgroundMs = NowOrSoonMs(maxMs: 200);
        if (_time.NowMs < _backgroundMs)
            return false;

        _backgroundMs = Idle;
        return Background.RunOne();
    }

    private long NowOrSoonMs(int maxMs) => _time.NowMs + (_random.Next(4) == 0 ? _random.Next(maxMs) : 0);

    private long TrueMsAfter(int sleepMs) => sleepMs == Timeout.Infinite
        ? long.MaxValue
        : Math.Max(_time.NowMs, _clock.TrueMsOf(_clock.MonotonicMs + sleepMs));
}
