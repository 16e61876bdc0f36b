namespace XCron.Daemon.Tests.Simulation;

/// <summary>Services of a fixed capacity. Each says for a request at a time how it ends, and when.</summary>
internal static class ModelService
{
    public delegate (bool IsServed, double EndMs) Take(double nowMs);

    private const double RefusalMs = 0.5;

    /// <summary>Refuses a request while all its workers are busy.</summary>
    public static Take Workers(int count, Func<double> workMs)
    {
        var freeAtMs = new double[count];
        return nowMs => Array.FindIndex(freeAtMs, atMs => atMs <= nowMs) is >= 0 and var free
            ? (true, freeAtMs[free] = nowMs + workMs())
            : (false, nowMs + RefusalMs);
    }

    /// <summary>Queues all requests, and also works on those that have timed out.</summary>
    public static Take Queue(int workers, double workMs)
    {
        var freeAtMs = new double[workers];
        return nowMs =>
        {
            var first = Array.IndexOf(freeAtMs, freeAtMs.Min());
            return (true, freeAtMs[first] = Math.Max(nowMs, freeAtMs[first]) + workMs);
        };
    }

    public static Take TokenBucket(double perSecond, double burst, double workMs)
    {
        var (tokens, lastMs) = (burst, 0.0);
        return nowMs =>
        {
            (tokens, lastMs) = (Math.Min(burst, tokens + ((nowMs - lastMs) * perSecond / 1000)), nowMs);
            if (tokens < 1)
                return (false, nowMs + RefusalMs);
            tokens--;
            return (true, nowMs + workMs);
        };
    }

    /// <summary>Takes so many requests in each second of the clock, and refuses the rest.</summary>
    public static Take FixedWindow(int perSecond, double workMs)
    {
        var (second, count) = (0L, 0);
        return nowMs =>
        {
            (second, count) = ((long)(nowMs / 1000), (long)(nowMs / 1000) == second ? count + 1 : 1);
            return count <= perSecond ? (true, nowMs + workMs) : (false, nowMs + RefusalMs);
        };
    }

    public static Take DownUntil(double backMs, Take service) =>
        nowMs => nowMs < backMs ? (false, nowMs + RefusalMs) : service(nowMs);
}
