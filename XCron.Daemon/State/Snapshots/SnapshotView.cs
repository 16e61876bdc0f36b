using System.Buffers;
using XCron.Daemon.State.Tables;
using XCron.Raft;

namespace XCron.Daemon.State.Snapshots;

/// <summary>
/// Writes a snapshot. The applier's thread creates the view, which freezes the state of that moment. Another thread
/// then writes the header and the tasks, shard by shard, while the applier goes on.
/// </summary>
internal sealed class SnapshotView(StateTables tables) : ISnapshotView
{
    private const int ChunkBytes = 64 * 1024;

    private readonly StateView _state = StateView.Of(tables);

    /// <summary>
    /// Awaited just before the snapshot is complete. This is the last chance to save what follows from the commands
    /// that the snapshot covers, because a restart will not apply them again.
    /// </summary>
    public Func<CancellationToken, Task>? BeforeEnd { get; init; }

    public async ValueTask WriteAsync(Stream destination, CancellationToken cancellationToken)
    {
        foreach (var chunk in Chunks())
            await destination.WriteAsync(chunk, cancellationToken);
        await (BeforeEnd?.Invoke(cancellationToken) ?? Task.CompletedTask);
    }

    /// <summary>
    /// The bytes of the snapshot in pieces. Each piece is valid until the next one is requested. Can be called only
    /// once.
    /// </summary>
    public IEnumerable<ReadOnlyMemory<byte>> Chunks()
    {
        var chunk = new ArrayBufferWriter<byte>(ChunkBytes);
        SnapshotFormat.Write(_state.Header, chunk);
        for (var shard = 0; shard < ShardId.Count; shard++)
        {
            using var frozen = _state.Tasks.Take(new ShardId(shard));
            for (var task = 0; task < frozen.Count; task++)
            {
                var stored = frozen[task];
                chunk.Advance(stored.CopyTo(chunk.GetSpan(stored.FrameBytes)));
                if (chunk.WrittenCount < ChunkBytes)
                    continue;

                yield return chunk.WrittenMemory;
                chunk.ResetWrittenCount();
            }
        }

        if (chunk.WrittenCount > 0)
            yield return chunk.WrittenMemory;
    }

    public void Dispose() => _state.Dispose();
}
