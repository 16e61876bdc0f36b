using Microsoft.Extensions.Logging;
using XCron.Raft.Storage;

namespace XCron.Raft.Runtime;

/// <summary>
/// Empties a state machine that has kept its state but cannot say what it has applied. A snapshot replaces the whole
/// state. Until there is one, the node would apply the log on top of the old state. So the first start remembers what
/// the state machine captures, and later starts restore that if it captures anything else.
/// </summary>
/// <remarks>
/// A program that never gets to a snapshot may have stubs for Capture and RestoreAsync, or may have changed its format.
/// So an exception from the state machine is logged and does not fail the start.
/// </remarks>
internal static class EmptyState
{
    /// <summary>Call this before the node is built.</summary>
    public static async Task EnsureAsync(
        IDisk disk,
        LogIdentity identity,
        IStateMachine stateMachine,
        ILogger logger,
        CancellationToken cancellationToken)
    {
        if (stateMachine is IPersistentStateMachine || new SnapshotStore(disk, identity).Latest is not null)
            return;

        if (!disk.List().Any(static name => LogSegment.IsName(name, out _)))
        {
            var first = await CaptureAsync(stateMachine, logger, cancellationToken).ConfigureAwait(false);
            EmptyStateFile.Save(disk, first);
            return;
        }

        if (!disk.Exists(EmptyStateFile.Name))
            return;
        if (EmptyStateFile.Load(disk) is not { } empty)
        {
            RaftTrace.EmptyStateDamaged(logger, EmptyStateFile.Name);
            return;
        }

        var now = await CaptureAsync(stateMachine, logger, cancellationToken).ConfigureAwait(false);
        if (now is null || !now.AsSpan().SequenceEqual(empty))
            await RestoreAsync(stateMachine, empty, logger, cancellationToken).ConfigureAwait(false);
    }

    /// <returns>Null if the state machine throws, or writes too much.</returns>
    private static async Task<byte[]?> CaptureAsync(
        IStateMachine stateMachine, ILogger logger, CancellationToken cancellationToken)
    {
        try
        {
            using var view = stateMachine.Capture();
            using var content = new BoundedMemoryStream();
            await view.WriteAsync(new BorrowedStream(content), cancellationToken).ConfigureAwait(false);
            return content.ToArray();
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            RaftTrace.StateNotCaptured(logger, failure.Message);
            return null;
        }
    }

    private static async Task RestoreAsync(
        IStateMachine stateMachine, byte[] empty, ILogger logger, CancellationToken cancellationToken)
    {
        try
        {
            using var content = new MemoryStream(empty, writable: false);
            await stateMachine.RestoreAsync(content, cancellationToken).ConfigureAwait(false);
            RaftTrace.StateEmptied(logger);
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            RaftTrace.StateNotEmptied(logger, failure);
        }
    }

    private sealed class BoundedMemoryStream : MemoryStream
    {
        public override int Capacity
        {
            get => base.Capacity;
            set => base.Capacity = value <= EmptyStateFile.MaxBytes
                ? value
                : throw new IOException("The state is too large to be an empty one.");
        }
    }
}
