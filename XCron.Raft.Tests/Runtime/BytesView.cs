namespace XCron.Raft.Tests.Runtime;

/// <summary>A snapshot that was serialized when it was captured.</summary>
internal sealed class BytesView(byte[] bytes) : ISnapshotView
{
    public ValueTask WriteAsync(Stream destination, CancellationToken cancellationToken) =>
        destination.WriteAsync(bytes, cancellationToken);

    public void Dispose()
    {
    }
}
