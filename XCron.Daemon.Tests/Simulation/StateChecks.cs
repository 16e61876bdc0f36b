using XCron.Daemon.State;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Whether counted memory covers real memory and stays near its limit, and older releases can read the state.
/// </summary>
internal sealed class StateChecks(History history, FreeTimes quiet, Action<string> wrong)
{
    /// <summary>The product counts a shard's pages and indexes, but not the objects around them.</summary>
    private const long MaxUncountedBytes = 256 * ShardId.Count;

    /// <summary>Several requests can pass the check together, and nodes differ in their half-empty pages.</summary>
    private const double FarOver = 1.5;

    /// <summary>Less can be a new page for a pause or a delete, which are never refused.</summary>
    private const long MinGrowthBytes = 64 * 1024;

    public void Check(long limitBytes)
    {
        foreach (var sample in history.Samples)
        {
            if (Math.Max(sample.Live.UncountedBytes, sample.Recounted.UncountedBytes) > MaxUncountedBytes)
                wrong($"tasks hold more memory than is counted: {sample}");
            if (Math.Abs(sample.Live.UncountedBytes - sample.Recounted.UncountedBytes) > MaxUncountedBytes)
                wrong($"the counted memory differs from a recount: {sample}");
            if (sample.UnknownFields.Count > 0)
                wrong($"an older release cannot read the snapshot at {sample.AtMs}: {sample.UnknownFields[0]}");
        }

        foreach (var census in history.Censuses.Where(static census => census.BytesAfter > census.BytesBefore))
        {
            // In a storm, a node can judge a request by an old state. Even then, the request alone must fit.
            var bytes = census.BytesAfter - (quiet.IsFree(census.AtMs, census.AtMs) ? 0 : census.BytesBefore);
            if (bytes > limitBytes * FarOver && census.BytesAfter - census.BytesBefore > MinGrowthBytes)
            {
                wrong($"{census} took the memory from {census.BytesBefore} to {census.BytesAfter} bytes; the limit is "
                    + $"{limitBytes}");
            }
        }
    }
}
