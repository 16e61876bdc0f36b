using System.Buffers;
using XCron.Daemon.Basics.Formats.Input;

namespace XCron.Daemon.Api.Http;

/// <summary>The bytes of one response. Each part is reserved in <see cref="ClientMemory"/> before it is used.</summary>
/// <param name="mayRefuse">Whether to throw <see cref="InsufficientMemoryException"/> at the limit.</param>
internal sealed class ResponseBuffer(bool mayRefuse) : IBufferWriter<byte>, IDisposable
{
    private const int LargestStepBytes = 512 * 1024;

    private byte[] _bytes = new byte[512];
    private int _written;
    private int _held;

    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, _written);

    public void Advance(int count) => _written += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        var needed = _written + Math.Max(1, sizeHint);
        if (needed > _bytes.Length)
            Grow(Math.Max(needed, _bytes.Length + Math.Min(_bytes.Length, LargestStepBytes)));
        return _bytes.AsMemory(_written);
    }

    public void Dispose() => ClientMemory.Release(_held);

    private void Grow(int size)
    {
        var more = Math.Max(0, size - (2 * ClientMemory.UncountedBytes)) - _held;
        if (!mayRefuse)
            ClientMemory.Hold(more);
        else if (more > 0 && !ClientMemory.TryHold(more))
            throw new InsufficientMemoryException(ClientMemory.Refusal.Message);
        _held += more;
        Array.Resize(ref _bytes, size);
    }
}
