using Google.Protobuf;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Compatibility.Version01;

/// <summary>
/// Converts the tasks in a data directory of version 0.1. What is committed becomes a snapshot of cluster version 0.2,
/// and each later command becomes a ReplaceTasks with its effect. The result depends only on the log, so all nodes
/// agree. For the same reason it must never change: nodes of one cluster may be converted by different versions.
/// </summary>
internal sealed class TaskConverter : IDataConverter
{
    private const uint SnapshotFormat = 1;

    // In the header of a snapshot, this stands for a shard without an owner.
    private const int NoOwner = -1;

    private readonly OldState _state = new();

    public void Restore(Stream snapshot) => _state.Restore(snapshot);

    public void Apply(ReadOnlySpan<byte> command) => _state.Apply(command);

    public void WriteSnapshot(Stream destination)
    {
        // No session is alive, so the new owners treat the attempts that were in progress like those of a lost node.
        new SnapshotHeader
        {
            Format = SnapshotFormat,
            Owners = { Enumerable.Repeat(NoOwner, OldState.ShardCount) },
            TaskCount = _state.Tasks.Count,
            Counters = { _state.Counters },
            Alerts = new(),
        }.WriteDelimitedTo(destination);
        foreach (var id in _state.Tasks.Keys.OrderBy(OldState.ShardOf).ThenBy(static id => id))
            RecordOf(_state.Tasks[id]).WriteDelimitedTo(destination);
    }

    public ReadOnlyMemory<byte> Convert(ReadOnlySpan<byte> command)
    {
        _state.Apply(command);
        var replace = new ReplaceTasks { Counters = { _state.Counters } };
        foreach (var changes in _state.Changes.GroupBy(static change => change.TaskId))
        {
            if (!_state.Tasks.TryGetValue(changes.Key, out var old))
            {
                replace.Removed.Add(changes.Key);
                continue;
            }

            // ConvertedTasksHandler takes the history and an unchanged definition from the record that it has.
            var record = RecordOf(old);
            record.LastRun = null;
            record.EarlierRuns = ByteString.Empty;
            if (!changes.Any(static change => change.HasNewDefinition))
                record.Definition = ByteString.Empty;
            replace.Tasks.Add(
                new ReplaceTask { Record = record, Ended = { changes.SelectMany(static change => change.Ended) } });
        }

        return new TaskCommand { Replace = replace }.ToByteArray();
    }

    private static TaskRecordMessage RecordOf(TaskRecordMessage old)
    {
        var record = old.Clone();

        // The same number of runs must count towards max_runs. Version 0.1 computed it as run_sequence minus
        // runs_by_hand. Today it is the ended and open runs, minus runs_by_hand. So runs_by_hand gets the value that
        // gives the same result, within the limits of a valid record.
        var countedRuns = old.RunSequence - old.RunsByHand;
        var allRuns = old.RunCount + old.MoreRuns.Count;
        var openByHand = old.MoreRuns.Count(static run => run.ByHand);
        record.RunsByHand = Math.Clamp(allRuns - countedRuns, min: openByHand, max: old.RunSequence);

        // Today's message has the first open run in a field of its own.
        if (record.MoreRuns is [var first, ..])
        {
            record.OpenRun = first;
            record.MoreRuns.RemoveAt(0);
        }

        return record;
    }
}
