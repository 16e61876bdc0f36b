using XCron.Daemon.Contract;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Commands;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Store;
using XCron.Daemon.Tasks.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Operations.Backup;

/// <summary>Where an import writes.</summary>
internal interface IImportTarget
{
    /// <summary>The queues, including those that were written.</summary>
    QueueTable Queues { get; }

    /// <summary>The memory of what was written, if the state does not count it.</summary>
    long UncountedBytes { get; }

    /// <summary>Returns a <see cref="ResultCode"/> for each item, or no codes and the error.</summary>
    Task<(IReadOnlyList<int> Codes, ApiError? Error)> WriteAsync(IReadOnlyList<RestoreItem> items);

    /// <summary>Makes the lists of all runs show the history that was written.</summary>
    Task ShowHistoryAsync();

    TaskRecord? Find(TaskId id);

    /// <summary>The warnings of a task that was just written.</summary>
    string[] WarningsOf(TaskRecordMessage task);
}

/// <summary>Writes to the log.</summary>
internal sealed class ClusterTarget(StateAccess state, WarningLog warningLog) : IImportTarget
{
    public QueueTable Queues => state.Tasks.Queues;

    public long UncountedBytes => 0;

    public async Task<(IReadOnlyList<int> Codes, ApiError? Error)> WriteAsync(IReadOnlyList<RestoreItem> items)
    {
        // The version never falls, and the import lets only such items pass that the version at that time can take.
        var outcome = await state.Replica.ProposeAsync(state.Tasks.Version.Has(Rule.Backups)
            ? TaskCommands.EncodeRestore(new Restore { Items = { items } })
            : TaskCommands.EncodeImport(items.Select(static item => ImportHandler.TaskOf(item)!)));
        return outcome is ProposeOutcome.Applied applied
            ? (TaskCommands.DecodeImported(applied.Result.Data.Span), null)
            : ([], WriteOutcome.Of(outcome));
    }

    /// <summary>If this fails, the history is still stored. A node then shows it after its next start.</summary>
    public async Task ShowHistoryAsync() =>
        await state.Replica.ProposeAsync(TaskCommands.EncodeRestore(new Restore { ShowsHistory = true }));

    public TaskRecord? Find(TaskId id) => state.Tasks.Find(id);

    public string[] WarningsOf(TaskRecordMessage task) =>
        warningLog.Report(new TaskId(task.TaskId), task.Definition.Span);
}

/// <summary>
/// Applies the items to tables of its own, by the rules of the log. So it finds what the real import would refuse. It
/// needs the memory that the real import would need, and stops at the same limit.
/// </summary>
internal sealed class DryRunTarget : IImportTarget
{
    private readonly StateAccess _state;
    private readonly StateTables _tables;
    private readonly long _emptyBytes;

    public DryRunTarget(StateAccess state)
    {
        _state = state;
        _tables = new(new StateObservers(), new TaskIdSequence()) { Version = state.Tasks.Version };

        // The tasks are too many to copy, so they are looked up in the real state.
        using var view = state.Tasks.View();
        foreach (var kind in BackupFormat.Kinds.Except([TaskLineKind.Instance]))
            RestoreHandler.Restore(_tables, [.. kind.ItemsOf(view)]);
        _emptyBytes = _tables.TaskBytes;
    }

    public QueueTable Queues => _tables.Queues;

    public long UncountedBytes => _tables.TaskBytes - _emptyBytes;

    public Task<(IReadOnlyList<int> Codes, ApiError? Error)> WriteAsync(IReadOnlyList<RestoreItem> items) =>
        Task.FromResult<(IReadOnlyList<int>, ApiError?)>((Restore(items), null));

    public Task ShowHistoryAsync() => Task.CompletedTask;

    public TaskRecord? Find(TaskId id) => _state.Tasks.Find(id) ?? _tables.Tasks.Find(id);

    public string[] WarningsOf(TaskRecordMessage task) => TaskWarnings.Of(task.Definition.Span);

    private int[] Restore(IReadOnlyList<RestoreItem> items)
    {
        var conflicts = items.Select(item => item.Task is { } task ? ConflictOf(task) : null).ToArray();
        var codes = new Queue<int>(
            RestoreHandler.Restore(_tables, items.Where((_, i) => conflicts[i] is null).Select(WithoutRealFollowers)));
        return Array.ConvertAll(conflicts, conflict => conflict ?? codes.Dequeue());
    }

    private int? ConflictOf(TaskRecordMessage task)
    {
        if (_state.Tasks.Find(new TaskId(task.TaskId)) is not null)
            return ResultCode.IdTaken;
        var name = EncodedDefinition.NameOf(task.Definition.Span);
        return name.Length > 0 && _state.Tasks.FindByName(name) is not null ? ResultCode.NameTaken : null;
    }

    /// <summary>Followers that already wait in the real state are not in the tables here.</summary>
    private RestoreItem WithoutRealFollowers(RestoreItem item)
    {
        if (item.Task is not { Followers.Count: > 0 } task)
            return item;
        var name = EncodedDefinition.NameOf(task.Definition.Span);
        long[] others = [.. task.Followers.Where(id => !_state.Tasks.Unlinked.Contains(name, new TaskId(id)))];
        task.Followers.Clear();
        task.Followers.Add(others);
        return item;
    }
}
