namespace XCron.Raft.Tests.Runtime;

/// <summary>Adds up the first bytes of its commands. A test that starts it twice has a state on disk.</summary>
internal class SumMachine : IStateMachine
{
    public long Sum { get; private set; }

    public LogIndex Applied { get; set; }

    public int Restores { get; private set; }

    public bool StoresIndex { get; set; } = true;

    public bool CanCapture { get; set; } = true;

    public bool CanRestore { get; set; } = true;

    public void Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results)
    {
        foreach (var entry in batch)
            Sum += entry.Payload.Span[0];
        if (StoresIndex)
            Applied = batch[^1].Index;
    }

    public ISnapshotView Capture() => CanCapture ? new View(Sum, Applied) : throw new NotSupportedException();

    public ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken)
    {
        if (!CanRestore)
            throw new NotSupportedException();

        Restores++;
        using var reader = new BinaryReader(snapshot);
        Sum = reader.ReadInt64();
        if (StoresIndex)
            Applied = new LogIndex(reader.ReadInt64());
        return ValueTask.CompletedTask;
    }

    private sealed class View(long sum, LogIndex applied) : ISnapshotView
    {
        public ValueTask WriteAsync(Stream destination, CancellationToken cancellationToken)
        {
            destination.Write(BitConverter.GetBytes(sum));
            destination.Write(BitConverter.GetBytes(applied.Value));
            return ValueTask.CompletedTask;
        }

        public void Dispose()
        {
        }
    }
}

/// <summary>The same, and says what it has applied.</summary>
internal sealed class PersistentSumMachine : SumMachine, IPersistentStateMachine;
