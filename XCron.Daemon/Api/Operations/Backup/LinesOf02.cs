using System.Text;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning.Compatibility;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Commands;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Knows which lines xcron 0.2 can import. While the cluster version is 0.2, an export has only such lines, and an
/// import writes no others.
/// </summary>
internal static class LinesOf02
{
    private const long MsPerSecond = 1000;

    /// <summary>Whether 0.2 would accept the item.</summary>
    public static bool Include(RestoreItem item) =>
        ImportHandler.TaskOf(item) is { } task && ReleasedCommands.Of02.Understands(TaskCommands.EncodeImport([task]))
        && WasValidAtCreate(item.Task);

    /// <summary>Changes a task of an export into the nearest one that 0.2 takes. No run is lost or added.</summary>
    public static void Adapt(TaskRecordMessage task)
    {
        // 0.2 does not know the field unsent.
        var runs = RestoredTask.OpenRunsOf(task);
        foreach (var run in runs)
            run.Unsent = false;

        // 0.2 refuses a queued due time beside a run that waits for a retry. So that time becomes the next due time.
        if (task.QueuedDueMs != 0 && Array.Exists(runs, static run => run.RetryAtMs != 0))
        {
            task.NextDueMs = task.QueuedDueMs;
            task.QueuedDueMs = 0;
        }

        var fields = TaskDraft.Decode(task.Definition.Memory);
        if (!fields.IsOneShot)
            return;
        var isAccepted = !TextsOf02.IsNewFormat(fields.Text(TaskFields.Format)) && WasValidAtCreate(task);
        if (isAccepted)
            return;

        // Nodes of 0.3 store new forms of times, also before the cluster has their version. The format becomes a plain
        // timestamp in whole seconds, and the line keeps the exact time as its due_time.
        var dueMs = Math.Min(Math.Max(task.NextDueMs, task.CreateTimeMs), UnixTime.LastMs);
        fields.Set(TaskFields.Format, Encoding.UTF8.GetBytes(UnixTime.Format(dueMs - (dueMs % MsPerSecond))));
        fields.Reset(TaskFields.Timezone);
        task.Definition = UnsafeByteOperations.UnsafeWrap(fields.Encode());
    }

    /// <summary>0.2 checks a line like a create at its create_time, so its times must not have passed then.</summary>
    private static bool WasValidAtCreate(TaskRecordMessage task)
    {
        var fields = TaskDraft.Decode(task.Definition.Memory);
        if (!fields.IsOneShot)
            return !fields.IsSet(TaskFields.EndAt) || fields.Number(TaskFields.EndAt) > task.CreateTimeMs;
        var format = fields.Bytes(TaskFields.Format);
        return OneShotTime.Read(format, fields.Bytes(TaskFields.Timezone), task.CreateTimeMs, out _) is null;
    }
}
