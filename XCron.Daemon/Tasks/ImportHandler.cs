using Google.Protobuf;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tasks;

/// <summary>
/// Imports tasks with their existing ids. Each task has its own answer. Importing the same task again changes nothing.
/// A different task with the same id or name is rejected, because an import never overwrites tasks.
/// </summary>
internal static class ImportHandler
{
    public static ApplyResult Apply(StateTables tables, ImportTasks command)
    {
        var result = new ImportTasksResult();
        foreach (var task in command.Tasks)
            result.Codes.Add(Import(tables, task));
        return new ApplyResult(ResultCode.Ok, result.ToByteArray());
    }

    private static int Import(StateTables tables, ImportTask task)
    {
        var id = new TaskId(task.TaskId);
        var isReadable = EncodedDefinition.TryRead(task.Definition.Span, out var type, out var name, out _);
        if (task.TaskId <= 0 || !isReadable || type == TaskType.Unspecified || !HasPlace(task))
            return ResultCode.Invalid;

        // As with a create, a newer version would accept it.
        if (type is not (TaskType.Periodic or TaskType.OneShot))
            throw new InvalidDataException($"Task {id} is of the type {(int)type}, unknown to this version.");
        if (tables.Tasks.Find(id) is { } known)
            return task.Definition.Span.SequenceEqual(known.Definition) ? ResultCode.Unchanged : ResultCode.IdTaken;
        if (name.Length > 0 && tables.Names.Find(name) is not null)
            return ResultCode.NameTaken;
        if (!tables.Queues.TryFind(task.Definition.Span, out var queue))
            return ResultCode.NoSuchQueue;

        tables.Create(RecordOf(task, queue), name);
        return ResultCode.Ok;
    }

    /// <summary>Whether the fields about the schedule are consistent.</summary>
    private static bool HasPlace(ImportTask task) =>
        task.NextDueMs >= 0 && task.QueuedDueMs >= 0 && task.NextDelayMs is >= 0 and <= int.MaxValue
        && (task.NextDueMs != 0 || task.QueuedDueMs != 0 || task.OpenRuns.Count > 0)
        && task.RunsByHand >= 0 && task.RunsByHand <= task.RunSequence && ImportedRuns.Refusal(task) is null;

    private static TaskRecord RecordOf(ImportTask task, TaskQueue? queue) => new()
    {
        Id = new TaskId(task.TaskId),
        CreateTimeMs = task.CreateTimeMs,
        Definition = task.Definition.ToByteArray(),
        Queue = queue,
        Revision = 1,
        Phase = task.Paused ? TaskPhase.Paused : TaskPhase.Scheduled,
        NextDueMs = task.NextDueMs,
        NextDelayMs = (int)task.NextDelayMs,
        QueuedDueMs = task.QueuedDueMs,
        Runs = ImportedRuns.Of(task),
        RunSequence = task.RunSequence,
        RunCount = task.RunCount,
        FailCount = task.FailCount,
        History = RunHistory.Of(null, [], task.RunsByHand),
    };
}

/// <summary>
/// The open runs of an imported task. They keep their numbers: receivers identify a run by its id, so the same number
/// must never be used for another due time. Pure functions.
/// </summary>
internal static class ImportedRuns
{
    /// <summary>Returns an error if the open runs of an import are invalid, or null.</summary>
    public static string? Refusal(ImportTask task)
    {
        if (task.OpenRuns.Count > OpenRuns.Most)
            return $"open_runs has {task.OpenRuns.Count} runs; must be at most {OpenRuns.Most}";

        var (known, byHand) = (new HashSet<long>(), 0);
        foreach (var run in task.OpenRuns)
        {
            if (run.Sequence <= 0 || run.Sequence > task.RunSequence)
                return $"open_runs has run {run.Sequence}; must be from 1 to run_sequence ({task.RunSequence})";
            if (!known.Add(run.Sequence))
                return $"open_runs has run {run.Sequence} twice";
            var isNew = run is { Attempt: 0, ByHand: true, RetryAtMs: > 0 };
            if (run.ScheduledMs <= 0 || (run.Attempt <= 0 && !isNew) || run.DelayMs < 0 || run.RetryAtMs < 0)
                return $"open_runs has run {run.Sequence} with a time or an attempt that no run has";
            if (run.Failures < 0 || run.Failures > run.Attempt)
                return $"failures of run {run.Sequence} is {run.Failures}; must be at most attempt ({run.Attempt})";
            if (run.RetryAtMs != 0 && task.QueuedDueMs != 0)
                return $"run {run.Sequence} has a retry_time; must have none where there is a queued_time";
            byHand += run.ByHand ? 1 : 0;
        }

        return byHand <= task.RunsByHand
            ? null
            : $"open_runs has {byHand} runs by hand; must be at most runs_by_hand ({task.RunsByHand})";
    }

    public static OpenRuns? Of(ImportTask task)
    {
        var runs = new OpenRun[task.OpenRuns.Count];
        for (var place = 0; place < runs.Length; place++)
        {
            var run = task.OpenRuns[place];
            runs[place] = new OpenRun
            {
                Sequence = run.Sequence,
                ScheduledMs = run.ScheduledMs,
                DelayMs = run.DelayMs,
                IsByHand = run.ByHand,
                Attempt = run.Attempt,
                Failures = run.Failures,
                ClaimedBy = run.RetryAtMs == 0 ? OwnerSession.Returned : OwnerSession.None,
                RetryAtMs = run.RetryAtMs,
                Body = run.HasBody ? run.Body.ToByteArray() : null,
            };
        }

        return OpenRuns.Of(runs);
    }
}
