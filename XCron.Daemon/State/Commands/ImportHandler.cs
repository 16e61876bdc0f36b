using Google.Protobuf;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies the import command of 0.2, which carries only a part of a task's state. It converts each task, and
/// <see cref="RestoreHandler"/> adds it. Old logs have this command, and nodes propose it while the cluster has the
/// version 0.2. So its rules must not change.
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
    /// Converts an item of a backup for this command. Null if the command would refuse it or lose a part.
    /// </summary>
    public static ImportTask? TaskOf(RestoreItem item)
    {
        if (item.Task is not { } whole || !IsAllowed(whole))
            return null;
        var task = new ImportTask
        {
            TaskId = whole.TaskId,
            CreateTimeMs = whole.CreateTimeMs,
            Definition = whole.Definition,
            Paused = whole.Phase == (int)TaskPhase.Paused,
            NextDueMs = whole.NextDueMs,
            NextDelayMs = whole.NextDelayMs,
            QueuedDueMs = whole.QueuedDueMs,
            RunSequence = whole.RunSequence,
            RunCount = whole.RunCount,
            FailCount = whole.FailCount,
            RunsByHand = whole.RunsByHand,
            OpenRuns = { RestoredTask.OpenRunsOf(whole).Select(RunOf) },
        };

        // Converting the task back shows whether anything was lost.
        return MessageOf(task).Equals(whole) ? task : null;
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

    private static ImportRun RunOf(OpenRunMessage message)
    {
        var run = new ImportRun
        {
            Sequence = message.Sequence,
            ScheduledMs = message.ScheduledMs,
            DelayMs = message.DelayMs,
            Attempt = message.Attempt,
            Failures = message.Failures,
            RetryAtMs = message.RetryAtMs,
            ByHand = message.ByHand,
        };
        if (message.HasBody)
            run.Body = message.Body;
        return run;
    }
}
