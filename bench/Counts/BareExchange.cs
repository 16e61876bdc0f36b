using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Http.Features;

namespace bench.Counts;

/// <summary>Stands in for the web server. It gives a request its body, and drops that of the response.</summary>
internal sealed class BareExchange : PipeWriter, IRequestBodyPipeFeature, IHttpResponseBodyFeature
{
    private readonly DefaultHttpContext _context = new();
    private readonly byte[] _buffer = new byte[64 * 1024];

    public BareExchange()
    {
        _context.Features.Set<IRequestBodyPipeFeature>(this);
        _context.Features.Set<IHttpResponseBodyFeature>(this);
        _context.Request.Method = HttpMethods.Post;
    }

    public PipeReader Reader { get; private set; } = PipeReader.Create(ReadOnlySequence<byte>.Empty);

    public Stream Stream => Stream.Null;

    public PipeWriter Writer => this;

    public HttpContext Begin(string path, byte[] body)
    {
        _context.Request.Path = new PathString(path);
        Reader = PipeReader.Create(new ReadOnlySequence<byte>(body));
        return _context;
    }

    public override Memory<byte> GetMemory(int sizeHint = 0) => _buffer;

    public override Span<byte> GetSpan(int sizeHint = 0) => _buffer;

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) => default;

    public Task StartAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task CompleteAsync() => Task.CompletedTask;

    public override void Advance(int bytes)
    {
    }

    public override void CancelPendingFlush() => throw new NotSupportedException();

    public override void Complete(Exception? exception = null) => throw new NotSupportedException();

    public void DisableBuffering() => throw new NotSupportedException();

    public Task SendFileAsync(string path, long offset, long? count, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException();
}
