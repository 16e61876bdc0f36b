using System.Buffers.Binary;
using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Api.Http;

/// <summary>
/// Gives each request a UUID of version 7, which sorts by time. Its other bits count up from a random number, because
/// new random bits would cost a system call each time. So an id is unique, but it is no secret. Thread-safe.
/// </summary>
internal sealed class RequestIds(TimeProvider time)
{
    private const ulong Version = 7UL << 12;
    private const ulong Variant = 1UL << 63;

    private readonly ulong _process = RandomBits.Next() & 0xfff;
    private ulong _count = RandomBits.Next();

    public Guid Next()
    {
        Span<byte> id = stackalloc byte[16];
        var nowMs = (ulong)time.GetUtcNow().ToUnixTimeMilliseconds();
        BinaryPrimitives.WriteUInt64BigEndian(id, (nowMs << 16) | Version | _process);
        BinaryPrimitives.WriteUInt64BigEndian(id[8..], Variant | (Interlocked.Increment(ref _count) & (~0UL >> 2)));
        return new Guid(id, bigEndian: true);
    }
}
