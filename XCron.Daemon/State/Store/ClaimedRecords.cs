using System.Runtime.CompilerServices;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.State.Store;

/// <summary>
/// A small cache in each shard, with the decoded records of tasks whose attempts are in progress. An attempt reads its
/// task three times within milliseconds, and in a burst each of these reads would miss the processor's cache. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// Invariant: a cached record equals the record in the shard's pages. All shards together cache at most 8 MiB.
/// </remarks>
internal sealed class ClaimedRecords
{
    private const int MaxRecords = 32;
    private const int MaxRecordBytes = 512;

    // Both arrays have the same order. The ids are separate, so that a search reads no record. The arrays are inline,
    // because following a reference would cost a cache miss.
    private int _count;
    private Slots<long> _ids;
    private Slots<TaskRecord?> _records;

    public TaskRecord? Find(TaskId id) => SlotOf(id) is >= 0 and var slot ? _records[slot] : null;

    /// <summary>
    /// Must be called for each change of a task. It drops the old record. It caches the new record if that is small,
    /// has exactly one claimed run, and is not watched.
    /// </summary>
    public void Put(TaskRecord record)
    {
        Remove(record.Id);
        if (record is { Runs.Count: 1, Run.State: RunState.Claimed, Ledger: null }
            && _count < MaxRecords && record.EstimateBytes() <= MaxRecordBytes)
        {
            _ids[_count] = record.Id.Value;
            _records[_count] = record;
            _count++;
        }
    }

    /// <summary>Drops the record if it is cached. The last record moves into the gap.</summary>
    public void Remove(TaskId id)
    {
        if (SlotOf(id) is not (>= 0 and var slot))
            return;
        _count--;
        _ids[slot] = _ids[_count];
        _records[slot] = _records[_count];
        _records[_count] = null;
    }

    /// <summary>The index of the task in both arrays, or -1.</summary>
    private int SlotOf(TaskId id) => _ids[.._count].IndexOf(id.Value);

    [InlineArray(MaxRecords)]
    private struct Slots<T>
    {
        private T _first;
    }
}
