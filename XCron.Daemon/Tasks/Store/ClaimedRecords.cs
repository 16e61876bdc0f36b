using XCron.Daemon.Tasks.Runs;

namespace XCron.Daemon.Tasks.Store;

/// <summary>
/// The decoded records of some tasks of a shard whose attempts are in progress. An attempt reads its task three times
/// within milliseconds, and in a burst each of these reads would miss the processor's cache. Not thread-safe.
/// </summary>
/// <remarks>Invariant: a record that is here is the one in the pages. All shards together hold at most 8 MiB.</remarks>
internal sealed class ClaimedRecords
{
    private const int MaxRecords = 32;
    private const int MaxRecordBytes = 512;

    // In the same order. The ids are apart, so that a search touches no record.
    private readonly List<long> _ids = [];
    private readonly List<TaskRecord> _records = [];

    public TaskRecord? Find(TaskId id) => _ids.IndexOf(id.Value) is >= 0 and var slot ? _records[slot] : null;

    /// <summary>Call this for each change of a task.</summary>
    public void Put(TaskRecord record)
    {
        Remove(record.Id);
        if (record is { Runs.Count: 1, Run.State: RunState.Claimed, Ledger: null }
            && _ids.Count < MaxRecords && record.EstimateBytes() <= MaxRecordBytes)
        {
            _ids.Add(record.Id.Value);
            _records.Add(record);
        }
    }

    public void Remove(TaskId id)
    {
        if (_ids.IndexOf(id.Value) is not (>= 0 and var slot))
            return;
        (_ids[slot], _records[slot]) = (_ids[^1], _records[^1]);
        _ids.RemoveAt(_ids.Count - 1);
        _records.RemoveAt(_records.Count - 1);
    }
}
