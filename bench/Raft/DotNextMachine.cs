using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace bench.Raft;

/// <summary>A state machine for DotNext.Net.Cluster that ignores all entries.</summary>
/// <param name="location">The folder of its snapshots.</param>
/// <param name="takesSnapshots">
/// The log keeps a file open for each hundred entries or so. Without snapshots, a long run has too many open files.
/// </param>
internal sealed class DotNextMachine(DirectoryInfo location, bool takesSnapshots = false) : SimpleStateMachine(location)
{
    private const int EntriesPerSnapshot = 100_000;

    protected override ValueTask RestoreAsync(FileInfo snapshotFile, CancellationToken token) =>
        ValueTask.CompletedTask;

    protected override ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token) =>
        ValueTask.CompletedTask;

    protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token) =>
        new(takesSnapshots && entry.Index % EntriesPerSnapshot == 0);
}
