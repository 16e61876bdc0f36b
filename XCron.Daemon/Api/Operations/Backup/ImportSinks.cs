using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Store;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>Where an import writes: to the log, or in a dry run to a copy of the state.</summary>
internal interface IImportSink
{
    /// <summary>The queues, including those that were written.</summary>
    QueueTable Queues { get; }

    CalendarTable Calendars { get; }

    /// <summary>
    /// The memory of what a dry run has written to its copy. 0 for a real import, whose tasks the state counts.
    /// </summary>
    long UncountedBytes { get; }

    /// <summary>Returns a <see cref="ResultCode"/> for each item, or no codes and the error.</summary>
    Task<(IReadOnlyList<int> Codes, ApiError? Error)> WriteAsync(Restore command);

    /// <summary>Makes the lists of all runs show the history that was written.</summary>
    Task ShowHistoryAsync();

    TaskRecord? Find(TaskId id);

    TaskRecord? FindByName(string name);

    /// <summary>The warnings of a task that was just written.</summary>
    Wording[] WarningsOf(TaskRecordMessage task);
}

/// <summary>Writes to the log.</summary>
internal sealed class LogSink(StateAccess state, WarningLog warningLog) : IImportSink
{
    public QueueTable Queues => state.Tasks.Queues;

    public CalendarTable Calendars => state.Tasks.Calendars;

    public long UncountedBytes => 0;

    public async Task<(IReadOnlyList<int> Codes, ApiError? Error)> WriteAsync(Restore command)
    {
        var outcome = await state.Replica.ProposeAsync(TaskCommands.EncodeRestore(command));
        return outcome is ProposeOutcome.Applied applied
            ? (TaskCommands.DecodeImported(applied.Result.Data.Span), null)
            : ([], WriteOutcome.Of(outcome));
    }

    /// <summary>If this fails, the history is still stored. A node then shows it after its next start.</summary>
    public async Task ShowHistoryAsync() =>
        await state.Replica.ProposeAsync(TaskCommands.EncodeRestore(new Restore { ShowsHistory = true }));

    public TaskRecord? Find(TaskId id) => state.Tasks.Find(id);

    public TaskRecord? FindByName(string name) => state.Tasks.FindByName(name);

    public Wording[] WarningsOf(TaskRecordMessage task) =>
        warningLog.Report(new TaskId(task.TaskId), task.Definition.Span);
}

/// <summary>
/// Applies the items to a copy, by the rules of the log. So it finds what the real import would refuse. It needs the
/// memory that the real import would need, and stops at the same limit.
/// </summary>
internal sealed class DryRunSink : IImportSink
{
    private readonly RestoreTrial _trial;

    public DryRunSink(StateAccess state)
    {
        _trial = new RestoreTrial(state.Tasks);
        using var view = state.Tasks.View();
        _trial.Load(view.Header);
    }

    public QueueTable Queues => _trial.Tables.Queues;

    public CalendarTable Calendars => _trial.Tables.Calendars;

    public long UncountedBytes => _trial.Tables.TaskBytes - _trial.CopiedBytes;

    public Task<(IReadOnlyList<int> Codes, ApiError? Error)> WriteAsync(Restore command) =>
        Task.FromResult<(IReadOnlyList<int>, ApiError?)>((_trial.Apply(command), null));

    public Task ShowHistoryAsync() => Task.CompletedTask;

    public TaskRecord? Find(TaskId id) => _trial.Find(id);

    public TaskRecord? FindByName(string name) => _trial.FindByName(name);

    public Wording[] WarningsOf(TaskRecordMessage task) => TaskWarnings.Of(task.Definition.Span);
}
