using Google.Protobuf;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Snapshots;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Compatibility.Version01;

/// <summary>
/// Applies ReplaceTasks, the command into which <see cref="TaskConverter"/> turns a log entry of version 0.1. It sets
/// tasks to the states that 0.1 would have given them. Other nodes may get the same states from a snapshot instead. So
/// this must change nothing else: no incident, no entry in the log of failures, and no last id.
/// </summary>
internal static class ConvertedTasksHandler
{
    public static ApplyResult Apply(StateTables tables, ReplaceTasks command)
    {
        foreach (var id in command.Removed)
            Remove(tables, id);

        foreach (var task in command.Tasks)
        {
            var before = Remove(tables, task.Record.TaskId);
            var after = RecordOf(task, before);
            tables.Create(after, after.Definition.Utf8Name);
            foreach (var run in task.Ended)
                tables.Observers.RunEnded(before ?? after, FinishedRunCodec.RunOf(run)!);
        }

        tables.Counters.Load(SnapshotLoader.CountersOf(command.Counters));
        return new ApplyResult(ResultCode.Ok);
    }

    private static TaskRecord? Remove(StateTables tables, long id)
    {
        var record = tables.Tasks.Find(new TaskId(id));
        if (record is not null)
            tables.Sweep(record);
        return record;
    }

    /// <summary>
    /// The command leaves out the history and an unchanged definition. Both come from the former record.
    /// </summary>
    private static TaskRecord RecordOf(ReplaceTask task, TaskRecord? before)
    {
        var history = before?.History;
        foreach (var run in task.Ended)
            history = RunHistory.Add(history, FinishedRunCodec.RunOf(run)!);

        var message = task.Record;
        if (message.Definition.IsEmpty)
            message.Definition = ByteString.CopyFrom(before!.DefinitionBytes);
        if (history?.Last is { } last)
        {
            message.LastRun = FinishedRunCodec.MessageOf(last);
            message.EarlierRuns = ByteString.CopyFrom(history.Earlier.Span);
        }

        return SnapshotFormat.RecordOf(message, queue: null);
    }
}
