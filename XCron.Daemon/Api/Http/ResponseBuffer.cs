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

    private readonly List<ReadOnlyMemory<byte>> _fullParts = [];
    private readonly byte[] _first = ArrayPool<byte>.Shared.Rent(FirstPartBytes);

    // The part that is being written. Null as long as that is the first part.
    private byte[]? _latest;
    private int _totalBytes = FirstPartBytes;
    private int _writtenInPart;
    private int _heldBytes;

    private byte[] Bytes => _latest ?? _first;

    /// <summary>The parts are valid until this buffer is disposed.</summary>
    public ReadOnlyMemory<byte>[] ToParts() => [.. _fullParts, Bytes.AsMemory(0, _writtenInPart)];

    public void Advance(int count) => _writtenInPart += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        // A new part is about as large as all earlier parts together, up to LargestStepBytes.
        if (_writtenInPart + Math.Max(1, sizeHint) > Bytes.Length)
            AddPart(sizeHint + Math.Min(_totalBytes, LargestStepBytes));
        return Bytes.AsMemory(_writtenInPart);
    }

    public void Dispose()
    {
        ClientMemory.Release(_heldBytes);
        ArrayPool<byte>.Shared.Return(_first);
    }

    private void AddPart(int bytes)
    {
        // The first bytes of a response are not counted, so a small response is never refused.
        var more = Math.Max(0, _totalBytes + bytes - (2 * ClientMemory.UncountedBytes)) - _heldBytes;
        if (!mayRefuse)
            ClientMemory.Hold(more);
        else if (more > 0 && !ClientMemory.TryHold(more))
            throw new InsufficientMemoryException(ClientMemory.Refusal.Message);
        _heldBytes += more;
        _fullParts.Add(Bytes.AsMemory(0, _writtenInPart));
        _latest = new byte[bytes];
        _writtenInPart = 0;
        _totalBytes = _totalBytes + bytes;
    }
}
