using System.Net;

namespace XCron.Daemon.Cli;

/// <summary>A body that knows whether sending has begun. Until then, no node can have acted on it.</summary>
internal sealed class WatchedBody : HttpContent
{
    /// <summary>Small enough that a slow line does not look like a silent node.</summary>
    private const int MaxWriteBytes = 64 * 1024;

    private readonly IAsyncEnumerable<ReadOnlyMemory<byte>> _pieces;
    private readonly NodeMonitor _watch;

    public WatchedBody(IAsyncEnumerable<ReadOnlyMemory<byte>> pieces, NodeMonitor watch)
    {
        _pieces = pieces;
        _watch = watch;
        Headers.ContentType = new("application/json");
    }

    public bool HasBegun { get; private set; }

    protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
        SerializeToStreamAsync(stream, context, CancellationToken.None);

    protected override async Task SerializeToStreamAsync(
        Stream stream, TransportContext? context, CancellationToken cancellationToken)
    {
        // HttpClient must not repeat a request by itself.
        if (HasBegun)
            throw new IOException("the connection was closed");
        HasBegun = true;
        await foreach (var piece in _pieces.WithCancellation(cancellationToken))
        {
            for (var start = 0; start < piece.Length; start += MaxWriteBytes)
            {
                await stream.WriteAsync(piece[start..Math.Min(piece.Length, start + MaxWriteBytes)], cancellationToken);
                _watch.NoteProgress();
            }
        }
    }

    protected override bool TryComputeLength(out long length)
    {
        length = 0;
        return false;
    }
}
