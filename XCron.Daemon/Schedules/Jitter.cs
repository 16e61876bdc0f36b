namespace XCron.Daemon.Schedules;

/// <summary>Pseudorandom delays. The delay for a task and a due time is always the same, on every node.</summary>
internal static class Jitter
{
    /// <param name="mostMs">The longest delay.</param>
    /// <returns>A value from 0 to <paramref name="mostMs"/>, uniformly distributed.</returns>
    public static long DelayMs(long taskId, long dueMs, long mostMs)
    {
        if (mostMs <= 0)
            return 0;
        var drawn = Mix(Mix((ulong)taskId) ^ (ulong)dueMs);
        return (long)Math.BigMul(drawn, (ulong)mostMs + 1, out _);
    }

    /// <summary>Mixes all bits (the finalizer of SplitMix64; Steele, Lea and Flood, OOPSLA 2014).</summary>
    private static ulong Mix(ulong value)
    {
        value += 0x9e3779b97f4a7c15UL;
        value = (value ^ (value >> 30)) * 0xbf58476d1ce4e5b9UL;
        value = (value ^ (value >> 27)) * 0x94d049bb133111ebUL;
        return value ^ (value >> 31);
    }
}
