namespace bench.Raft;

/// <summary>Runs several writers. Each makes its next proposal when the previous one is complete.</summary>
internal static class ClosedLoop
{
    public const int EntryBytes = 250;

    // Latencies are counted in steps. A list of them would add 20 MB to the memory that is measured.
    private const int Steps = 200_000;
    private static readonly TimeSpan Step = TimeSpan.FromMicroseconds(5);

    // Wait until the JIT has optimized everything. After 3 s, it still used a third of the processor time.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan Measured = TimeSpan.FromSeconds(4);

    /// <param name="count">The number of writers.</param>
    /// <param name="propose">Completes when the proposal is applied, and throws if it is not.</param>
    public static async Task<Measurement> RunAsync(int count, Func<ReadOnlyMemory<byte>, ValueTask> propose)
    {
        var start = TimeProvider.System.GetTimestamp();
        var counts = new int[Steps];
        var writers = new Task[count];
        for (var i = 0; i < writers.Length; i++)
            writers[i] = Task.Run(() => WriteAsync(propose, start, counts));
        await Task.Delay(WarmUp, TimeProvider.System);
        var usedBefore = Cost.SoFar;
        await Task.WhenAll(writers);
        var (used, all) = (Cost.SoFar - usedBefore, counts.Sum());
        return new Measurement(all / Measured.TotalSeconds, At(0.5), At(0.99), used / all);

        TimeSpan At(double share)
        {
            var faster = 0;
            return Step * (1 + Array.FindIndex(counts, inStep => (faster += inStep) >= share * all));
        }
    }

    private static async Task WriteAsync(Func<ReadOnlyMemory<byte>, ValueTask> propose, long start, int[] counts)
    {
        while (true)
        {
            var begun = TimeProvider.System.GetTimestamp();
            await propose(new byte[EntryBytes]);
            var ended = TimeProvider.System.GetTimestamp();
            var elapsed = TimeProvider.System.GetElapsedTime(start, ended);
            if (elapsed > WarmUp + Measured)
                return;
            var steps = (int)(TimeProvider.System.GetElapsedTime(begun, ended) / Step);
            if (elapsed > WarmUp)
                Interlocked.Increment(ref counts[Math.Min(steps, Steps - 1)]);
        }
    }
}
