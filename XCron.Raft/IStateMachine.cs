namespace XCron.Raft;

/// <summary>
/// The application's state, built from the commands in the log. The node calls all methods from one thread at a time,
/// in the order of the log. During the life of a process, each index is applied exactly once. If a method throws, the
/// node stops, because it must not skip a command.
/// </summary>
/// <remarks>
/// The state must be empty at each start, because the node applies the log again. A state that outlives the process,
/// for example in a database, must implement <see cref="IPersistentStateMachine"/>.
/// </remarks>
public interface IStateMachine
{
    /// <summary>
    /// Applies committed commands in order. Must be deterministic: do not use clocks, random numbers or the
    /// environment, and do not depend on where a batch ends. For a bad command, return a result and do not throw,
    /// because an exception would stop every node.
    /// </summary>
    /// <param name="batch">At least one command. The indexes rise and can have gaps. You can keep a payload, but must
    /// not change it. A payload can keep up to 1 MiB of neighbouring data in memory, so copy it if you keep it for a
    /// long time.</param>
    /// <param name="results">One element for each command, which you have to set.</param>
    void Apply(ReadOnlySpan<LogEntry> batch, Span<ApplyResult> results);

    /// <summary>
    /// Returns a view of the current state that later commands do not change. Must be fast, because no command is
    /// applied in the meantime. Another thread writes the view to disk and then disposes it.
    /// </summary>
    ISnapshotView Capture();

    /// <summary>
    /// Replaces the whole state with the content of a snapshot. If this throws because the snapshot is damaged, it can
    /// be called again with an older one.
    /// </summary>
    /// <param name="snapshot">The bytes that a view has written. If they are damaged, reading them throws. You may
    /// dispose the stream, and need not read to its end.</param>
    /// <param name="cancellationToken">Cancelled when the node stops.</param>
    ValueTask RestoreAsync(Stream snapshot, CancellationToken cancellationToken);

    /// <summary>
    /// Says which entry will be the last one in the snapshot that a node is about to capture. It can be later than the
    /// last command, because Raft has entries of its own. By default, it does nothing.
    /// </summary>
    void SnapshotBegins(LogIndex index, Term term)
    {
    }

    /// <summary>
    /// Says which entry was the last one in the snapshot that a node has just restored. Implement this if you derive
    /// something from each command, and must know which commands you have missed. By default, it does nothing.
    /// </summary>
    void SnapshotRestored(LogIndex index, Term term)
    {
    }
}

/// <summary>A view of the state at one moment, which is written to disk as a snapshot.</summary>
public interface ISnapshotView : IDisposable
{
    /// <summary>Writes the state. Equal states must write equal bytes. Called once, on a thread of the node.</summary>
    /// <param name="destination">The destination, which is not seekable. You may dispose it. Flush or dispose your own
    /// writers before you return.</param>
    /// <param name="cancellationToken">Cancelled when the node stops.</param>
    ValueTask WriteAsync(Stream destination, CancellationToken cancellationToken);
}

/// <summary>The result of one command.</summary>
/// <param name="Code">A number whose meaning the application defines. 0 usually means success.</param>
/// <param name="Data">Further data, or empty. The proposer gets this very memory, and reads it while later commands
/// are applied. So it must never change: do not return a buffer that you reuse, or a part of a mutable state.</param>
public readonly record struct ApplyResult(long Code, ReadOnlyMemory<byte> Data = default);
