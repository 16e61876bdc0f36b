using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.State;
using XCron.Daemon.Tests.Upgrades;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>What a look at the whole state of one node has found.</summary>
/// <param name="AtMs">When it was taken.</param>
/// <param name="Live">The memory of the state.</param>
/// <param name="Recounted">The memory of a new state that has loaded its snapshot.</param>
internal sealed record StateSample(long AtMs, MemoryStats Live, MemoryStats Recounted)
{
    /// <summary>What the snapshot has that the release of the cluster version would stop at.</summary>
    public IReadOnlyList<string> UnknownFields { get; init; } = [];

    public static StateSample Of(SchedulerState state, long atMs)
    {
        var taken = TakeAsync(state, atMs);
        if (taken.IsCompleted)
            return taken.Result;
        throw new InvalidOperationException("A snapshot in memory has nothing to wait for.");
    }

    private static async ValueTask<StateSample> TakeAsync(SchedulerState state, long atMs)
    {
        var snapshot = await StateFixture.SnapshotOf(state);
        var loaded = new SchedulerState();
        using var stream = new MemoryStream(snapshot);
        await loaded.RestoreAsync(stream, CancellationToken.None);
        return new StateSample(atMs, MemoryStats.Of(state), MemoryStats.Of(loaded))
        {
            UnknownFields = state.Version > ClusterVersions.Floor ? [] : ReleasedFields.OfFloor.UnknownIn(snapshot),
        };
    }
}

/// <summary>The memory of the tasks of a state, beyond that of an empty state.</summary>
/// <param name="CountedBytes">What the product counts.</param>
/// <param name="ReservedBytes">The part of it for later runs, which covers nothing that is there.</param>
/// <param name="HeldBytes">The size of the pages, indexes and objects in the store.</param>
internal sealed record MemoryStats(long CountedBytes, long ReservedBytes, long HeldBytes)
{
    private static readonly long EmptyBytes = StoreBytesOf(new SchedulerState());

    /// <summary>This hardly depends on how the tasks are spread over pages.</summary>
    public long UncountedBytes => HeldBytes + ReservedBytes - CountedBytes;

    public static MemoryStats Of(SchedulerState state) =>
        new(state.TaskBytes, Census.RecordsOf(state).Sum(TaskGrowth.Of), StoreBytesOf(state) - EmptyBytes);

    /// <summary>A freeze refers to the store. Other freezes keep old pages only while a snapshot is written.</summary>
    private static long StoreBytesOf(SchedulerState state)
    {
        using var frozen = state.Freeze();
        return HeapSize.Of(frozen, skipped: typeof(FrozenTasks[]));
    }
}
