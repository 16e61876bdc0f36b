namespace XCron.Daemon.Hosting;

/// <summary>
/// Gives memory back while the node rests. By itself, .NET collects only when it has allocated enough. So a node would
/// keep the memory of a burst for hours, and would fill an area as large as the processor's cache with garbage. A busy
/// node is left alone, because rare collections are faster.
/// </summary>
/// <param name="isRunDueSoon">A compaction stops all threads, so it must not come right before a run.</param>
internal sealed class RestingMemory(RestingMemory.IHeap heap, Func<bool> isRunDueSoon)
{
    /// <summary>A node that allocates more in one interval is busy. An idle one allocates a quarter of it.</summary>
    public const long BusyBytes = 4 << 20;

    /// <summary>A larger heap is not compacted, because that would stop the node for too long.</summary>
    public const long MaxCompactedBytes = 64 << 20;

    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private long _allocatedBefore;

    // The start counts as work.
    private bool _hasWorked = true;

    internal interface IHeap
    {
        /// <summary>All that the process has allocated since its start.</summary>
        long AllocatedBytes { get; }

        /// <summary>The objects that have not been collected yet.</summary>
        long UsedBytes { get; }

        /// <summary>Collects only the newest objects, which is quick.</summary>
        void CollectNewest();

        /// <summary>Collects all objects, and returns the free memory to the system.</summary>
        void Compact();
    }

    /// <summary>Call this once in each <see cref="Interval"/>.</summary>
    public Task RunOnceAsync()
    {
        var allocated = heap.AllocatedBytes;
        var isBusy = allocated - _allocatedBefore > BusyBytes;
        _allocatedBefore = allocated;
        if (isBusy)
            _hasWorked = true;
        else
            Rest();
        return Task.CompletedTask;
    }

    private void Rest()
    {
        heap.CollectNewest();
        if (!_hasWorked || isRunDueSoon() || heap.UsedBytes > MaxCompactedBytes)
            return;
        heap.Compact();
        _hasWorked = false;
    }

    internal sealed class OwnHeap : IHeap
    {
        public long AllocatedBytes => GC.GetTotalAllocatedBytes();

        public long UsedBytes => GC.GetTotalMemory(forceFullCollection: false);

        // If .NET decides to collect more than that, it may do so in the background.
        public void CollectNewest() => GC.Collect(0, GCCollectionMode.Forced, blocking: false);

        public void Compact() =>
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
    }
}
