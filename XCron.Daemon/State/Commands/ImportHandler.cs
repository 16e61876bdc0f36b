using Google.Protobuf;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies the import command of 0.2, which carries only a part of a task's state. It converts each task, and
/// <see cref="RestoreHandler"/> adds it. Old logs have this command, so its rules must not change.
/// </summary>
internal static class ImportHandler
{
    public static ApplyResult Apply(StateTables tables, ImportTasks command)
    {
        var result = new ImportTasksResult();
        foreach (var task in command.Tasks.Select(MessageOf))
            result.Codes.Add(IsAllowed(task) ? RestoreHandler.Restore(tables, task) : ResultCode.Invalid);
        return new ApplyResult(ResultCode.Ok, result.ToByteArray());
    }

    /// <summary>
    /// 0.2 imports no finished task, and no task that has both a queued due time and a waiting retry.
    /// </summary>
    private static bool IsAllowed(TaskRecordMessage task)
    {
        if (!RestoredTask.HasWork(task))
            return false;
        return task.QueuedDueMs == 0
            || Array.TrueForAll(RestoredTask.OpenRunsOf(task), static run => run.RetryAtMs == 0);
    }

    private static TaskRecordMessage MessageOf(ImportTask task)
    {
        var message = new TaskRecordMessage
        {
            TaskId = task.TaskId,
            CreateTimeMs = task.CreateTimeMs,
            Definition = task.Definition,
            Phase = (int)(task.Paused ? TaskPhase.Paused : TaskPhase.Scheduled),
            NextDueMs = task.NextDueMs,
            NextDelayMs = task.NextDelayMs,
            QueuedDueMs = task.QueuedDueMs,
            RunSequence = task.RunSequence,
            RunCount = task.RunCount,
            FailCount = task.FailCount,
            RunsByHand = task.RunsByHand,
        };
        RestoredTask.SetOpenRuns(message, [.. task.OpenRuns.Select(MessageOf)]);
        return message;
    }

    private static OpenRunMessage MessageOf(ImportRun run)
    {
        var message = new OpenRunMessage
        {
            Sequence = run.Sequence,
            ScheduledMs = run.ScheduledMs,
            DelayMs = run.DelayMs,
            Attempt = run.Attempt,
            Failures = run.Failures,
            RetryAtMs = run.RetryAtMs,
            ByHand = run.ByHand,
        };
        if (run.HasBody)
            message.Body = run.Body;
        return message;
    }
}
