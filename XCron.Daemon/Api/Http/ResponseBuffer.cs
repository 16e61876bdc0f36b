using System.Buffers;
using XCron.Daemon.Contract.Input;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// The bytes of one response, in parts so that growing copies nothing. Each part is reserved in
/// <see cref="ClientMemory"/> before it is used.
/// </summary>
/// <param name="mayRefuse">Whether to throw <see cref="InsufficientMemoryException"/> at the limit.</param>
internal sealed class ResponseBuffer(bool mayRefuse) : IBufferWriter<byte>, IDisposable
{
    private const int FirstPartBytes = 4096;
    private const int LargestStepBytes = 512 * 1024;

    private readonly List<ReadOnlyMemory<byte>> _full = [];
    private readonly byte[] _first = ArrayPool<byte>.Shared.Rent(FirstPartBytes);
    private byte[]? _latest;
    private int _size = FirstPartBytes;
    private int _written;
    private int _held;

    private byte[] Bytes => _latest ?? _first;

    /// <summary>The parts are valid until this buffer is disposed.</summary>
    public ReadOnlyMemory<byte>[] ToParts() => [.. _full, Bytes.AsMemory(0, _written)];

    public void Advance(int count) => _written += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_written + Math.Max(1, sizeHint) > Bytes.Length)
            AddPart(sizeHint + Math.Min(_size, LargestStepBytes));
        return Bytes.AsMemory(_written);
    }

    public void Dispose()
    {
        ClientMemory.Release(_held);
        ArrayPool<byte>.Shared.Return(_first);
    }

    private void AddPart(int bytes)
    {
        // The first bytes of a response are not counted, so a small response is never refused.
        var more = Math.Max(0, _size + bytes - (2 * ClientMemory.UncountedBytes)) - _held;
        if (!mayRefuse)
            ClientMemory.Hold(more);
        else if (more > 0 && !ClientMemory.TryHold(more))
            throw new InsufficientMemoryException(ClientMemory.Refusal.Message);
        _held += more;
        _full.Add(Bytes.AsMemory(0, _written));
        _latest = new byte[bytes];
        _written = 0;
        _size = _size + bytes;
    }
}
