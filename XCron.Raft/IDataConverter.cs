namespace XCron.Raft;

/// <summary>
/// Converts the commands and snapshots of an application that has changed their format since it used version 0.1 of
/// this library; see <see cref="RaftDirectory.Upgrade"/>. It rebuilds the old state, and the methods are called in the
/// order in which they are declared.
/// </summary>
/// <remarks>
/// Each node of a cluster converts on its own, and they differ in which entries they know to be committed. So the same
/// command can reach <see cref="Apply"/> on one node and <see cref="Convert"/> on another. Both must lead to the same
/// new state.
/// </remarks>
public interface IDataConverter
{
    /// <summary>Reads the newest old snapshot. Not called if there is none.</summary>
    void Restore(Stream snapshot);

    /// <summary>Applies an old command that is committed.</summary>
    void Apply(ReadOnlySpan<byte> command);

    /// <summary>Writes the state as a new snapshot. Not called if nothing is committed.</summary>
    void WriteSnapshot(Stream destination);

    /// <summary>
    /// Applies an old command that is not known to be committed, and returns a new command with the same effect, of at
    /// most 8 MiB. The cluster decides later whether it counts. The result is copied, so you can reuse its memory.
    /// </summary>
    ReadOnlyMemory<byte> Convert(ReadOnlySpan<byte> command);
}
