using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.Contract.Input;

/// <summary>
/// Limits the memory of requests and responses while clients send or read them. The limit applies to all clients
/// together. When it is reached, further requests are rejected. Thread-safe.
/// </summary>
internal static class ClientMemory
{
    private const int ShareOfMemory = 16;
    private const long MinBytes = 8 * 1024 * 1024;

    private static readonly long Available = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public static readonly long MaxBytes = Math.Max(MinBytes, Available / ShareOfMemory);

    /// <summary>
    /// Smaller responses are not counted. The server buffers this many bytes for every connection: 64 KiB, or less if
    /// 4000 connections would use more than a quarter of the memory.
    /// </summary>
    public static readonly int UncountedBytes = (int)Math.Clamp(Available / 16_000, 4 * 1024, 64 * 1024);

    private static long _held;

    public static ApiError Refusal { get; } = new(ApiCode.Overloaded, NodeRefusals.ClientMemoryFull(MaxBytes));

    /// <summary>Reserves memory. The caller must release it.</summary>
    public static bool TryHold(long bytes)
    {
        if (Interlocked.Add(ref _held, bytes) <= MaxBytes)
            return true;

        Release(bytes);
        return false;
    }

    /// <summary>Reserves memory even beyond the limit.</summary>
    public static void Hold(long bytes) => Interlocked.Add(ref _held, bytes);

    public static void Release(long bytes) => Hold(-bytes);
}
