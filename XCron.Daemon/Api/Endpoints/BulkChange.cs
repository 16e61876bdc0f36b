using XCron.Daemon.Api.Responses;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Endpoints;

/// <summary>
/// One call of changeTasks. It writes one small log entry after another, so claims and results pass between them. It is
/// not atomic, but can be repeated.
/// </summary>
internal sealed class BulkChange(ApiServices services, TaskFilter filter, BulkAction action, bool isDryRun)
{
    private const int MaxSteps = 500;
    private const int MaxShown = 20;

    private readonly List<(TaskId Id, string Name, TaskCommand Command)> _steps = [];
    private readonly List<MatchedTask> _changedTasks = [];
    private readonly List<MatchedTask> _refusedTasks = [];

    // Tasks with followers are deleted last, and only if all their followers were.
    private readonly HashSet<TaskId> _predecessors = [];
    private readonly HashSet<TaskId> _deletedFollowers = [];
    private AuditNotes? _audit;
    private long _changed;
    private long _unchanged;
    private long _refused;

    /// <summary>Returns the error at which it stopped, or null.</summary>
    /// <param name="audit">Gets the action and the tasks that change, or null.</param>
    public async Task<ApiError?> RunAsync(AuditNotes? audit)
    {
        _audit = isDryRun ? null : audit;
        audit?.Purpose = $"action {action.ToString().ToLowerInvariant()}";
        var error = await ChangeAsync(Matches()) ?? await ChangeAsync(Predecessors());
        if (action == BulkAction.Delete && !isDryRun && (error is null || _changed > 0))
            await services.AwaitRecalls(CancellationToken.None);
        return error is null || _changed == 0 ? error : error with
        {
            Message = $"{_changed} tasks were changed; repeat the call for the others. It stopped at: {error.Message}",
        };
    }

    public ChangeTasksResponse ToResponse() => new()
    {
        DryRun = isDryRun,
        Changed = _changed,
        Unchanged = _unchanged,
        Refused = _refused,
        Tasks = _changedTasks,
        Errors = _refusedTasks,
    };

    private IEnumerable<TaskRecord> Matches()
    {
        using var scan = new TaskScan(services.Tasks);
        while (NextMatch(scan) is { } task)
        {
            if (action == BulkAction.Delete && !task.Followers.IsEmpty)
                _predecessors.Add(task.Id);
            else
                yield return task;
        }
    }

    private TaskRecord? NextMatch(TaskScan scan)
    {
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (filter.Matches(task))
                return task.ToRecord(queue: null);
        }

        return null;
    }

    /// <summary>Each comes after its followers. Those that keep a follower come last.</summary>
    private IEnumerable<TaskRecord> Predecessors()
    {
        foreach (var first in _predecessors.Order().ToArray())
        {
            for (var id = first; _predecessors.Contains(id) && services.Tasks.Find(id) is { } task && IsFree(task);)
            {
                _predecessors.Remove(id);
                yield return task;
                id = task.Predecessor;
            }
        }

        foreach (var task in _predecessors.Order().Select(services.Tasks.Find).OfType<TaskRecord>())
            yield return task;
    }

    private bool IsFree(TaskRecord task) => task.Followers.All(_deletedFollowers.Contains);

    private async Task<ApiError?> ChangeAsync(IEnumerable<TaskRecord> tasks)
    {
        foreach (var task in tasks)
        {
            Add(task);
            if (_steps.Count == MaxSteps && await WriteAsync() is { } error)
                return error;
        }

        return _steps.Count == 0 ? null : await WriteAsync();
    }

    private void Add(TaskRecord task)
    {
        var code = action switch
        {
            BulkAction.Pause => task.Phase != TaskPhase.Paused && task.CanPause ? ResultCode.Ok : ResultCode.Unchanged,
            BulkAction.Resume => task.Phase == TaskPhase.Paused ? ResultCode.Ok : ResultCode.Unchanged,
            BulkAction.Delete => !IsFree(task) ? ResultCode.HasFollowers
                : task.FindJobAtWork(services.Tasks.Version) is not null ? ResultCode.JobAtWork
                : ResultCode.Ok,
        };
        if (code == ResultCode.Ok && action == BulkAction.Delete && task.IsFollower)
            _deletedFollowers.Add(task.Id);
        var name = EncodedDefinition.NameOf(task.Definition);
        if (code != ResultCode.Ok || isDryRun)
            Count(task.Id, name, code);
        else
            _steps.Add((task.Id, name, CommandFor(task)));
    }

    private TaskCommand CommandFor(TaskRecord task) => action switch
    {
        BulkAction.Pause => new() { Pause = new PauseTask { TaskId = task.Id.Value } },
        BulkAction.Resume => new() { Resume = TaskResume.Make(task, services) },
        BulkAction.Delete => new() { Delete = new DeleteTask { TaskId = task.Id.Value } },
    };

    private async Task<ApiError?> WriteAsync()
    {
        var outcome = await services.Replica.ProposeAsync(
            TaskCommands.EncodeBatch(new Batch { Steps = { _steps.Select(static step => step.Command) } }));
        if (outcome is not ProposeOutcome.Applied applied)
            return WriteOutcome.Of(outcome);
        foreach (var (step, answer) in _steps.Zip(CreateAnswers.Decode(applied.Result.Data.Span)))
            Count(step.Id, step.Name, answer.Code);
        _steps.Clear();
        return null;
    }

    private void Count(TaskId id, string name, int code)
    {
        if (code == ResultCode.Ok)
        {
            _audit?.AddTask(id, name);
            if (++_changed <= MaxShown)
                _changedTasks.Add(Shown());
        }
        else if (code is ResultCode.HasFollowers or ResultCode.JobAtWork or ResultCode.Changed)
        {
            if (++_refused > MaxShown)
                return;
            var why = ChainRefusal.OfTask(code, new TaskKey(id, null), services.Tasks) ?? ChangeRefusal.Restless;
            _refusedTasks.Add(Shown() with { Message = why.Message });
        }
        else
        {
            _unchanged++;
        }

        MatchedTask Shown() => new() { TaskId = id.ToString(), Name = ResponseValue.OrNull(name) };
    }
}

internal enum BulkAction
{
    Pause,
    Resume,
    Delete,
}
