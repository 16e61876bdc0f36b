using System.Diagnostics;
using System.Text;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.State;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>
/// Collects items of an import until they fill a log entry, writes that entry, and puts the result of each item into
/// the <see cref="ImportReport"/>. An item is the content of one line: a task, a queue, a calendar, a failed run or an
/// entry of the journal.
/// </summary>
internal sealed class ImportBatch(ApiSettings settings, MemoryBudget budget, IImportSink sink, ImportReport report)
    : IDisposable
{
    public const int MaxItems = 1024;

    /// <summary>The memory is checked before each entry, so tasks can exceed their limit by this much.</summary>
    private const int MaxGrowthBytes = 1024 * 1024;

    /// <summary>Leaves room for the tags and lengths around an item, and for the author.</summary>
    private const int MaxItemBytes = ApiLimits.MaxEntryBytes - ApiLimits.MaxAuthorBytes;

    private readonly List<RestoreItem> _items = [];
    private readonly List<(ILineKind Kind, long Number)> _lines = [];
    private readonly MemoryReservation _memory = new(budget);
    private readonly HashSet<string> _queuesOfRefusedJobs = new(StringComparer.Ordinal);
    private int _bytes;
    private long _growthBytes;
    private bool _hasWritten;
    private bool _hasHistory;
    private bool _hasCreated;

    /// <summary>Is notified of each task that is created.</summary>
    public required ImportedNeeds Needs { get; init; }

    public required ImportConflicts ImportConflicts { get; init; }

    /// <summary>
    /// Whether the import may use all of <see cref="SpareBytes"/>. That is so for a backup, and if the tasks get a
    /// pause.
    /// </summary>
    public bool MayUseAllSpareMemory { get; set; }

    /// <summary>
    /// Whether a queue or a calendar that exists with other content gets only a warning, and not an error.
    /// </summary>
    public bool AcceptsDifferences { get; init; }

    /// <summary>The time of the import.</summary>
    public required long NowMs { get; init; }

    /// <summary>Whether a queue is among the items that are not written yet.</summary>
    public bool HasQueues { get; private set; }

    /// <summary>
    /// How far a restore may exceed the limit of task memory, so that the backup of a full node fits into an equal one.
    /// That node can be above its limit, a pause makes each task larger, and each shard can need one more page.
    /// </summary>
    public static long SpareBytes(MemoryBudget budget) =>
        (budget.MaxTaskBytes() / 4) + Math.Min(budget.MaxTaskBytes() / 4, MaxGrowthBytes);

    /// <summary>The error if tasks that are written together do not fit into a log entry, or null.</summary>
    public static ApiError? RefuseSize(Restore command)
    {
        var bytes = command.CalculateSize();
        return bytes > MaxItemBytes
            ? new(ApiCode.TooLarge, ImportRefusals.ChainTooLarge(bytes, MaxItemBytes))
            : null;
    }

    /// <summary>
    /// Whether the task needs a slot in a queue of which a long job was refused. The worker of that job may still be
    /// busy, but the queue does not count its slot. False for a task whose own long job already holds a slot.
    /// </summary>
    public bool NeedsSlotOfRefusedJob(TaskRecordMessage task) =>
        sink.Queues.Of(task.Definition.Span) is { Limits.MaxConcurrent: > 0 } queue
        && _queuesOfRefusedJobs.Contains(queue.Name) && !RestoredTask.QueuesOfJobs(task).Any();

    /// <summary>Returns the error if the item can never be written, or null.</summary>
    public async ValueTask<ApiError?> AddAsync(ILineKind kind, RestoreItem item, long line)
    {
        var bytes = item.CalculateSize();
        if (bytes > MaxItemBytes)
            return new ApiError(ApiCode.TooLarge, ImportRefusals.TaskTooLarge(bytes, MaxItemBytes));

        var growthBytes = GrowthOf(item, bytes);
        var isFull = _items.Count == MaxItems || _bytes + bytes > settings.MaxRequestBytes
            || _growthBytes + growthBytes > MaxGrowthBytes;
        if (isFull)
            await WriteAsync();
        _items.Add(item);
        _lines.Add((kind, line));
        _bytes += bytes;
        _growthBytes += growthBytes;
        HasQueues |= item.Queue is not null;
        return null;
    }

    /// <summary>Writes what was collected. If that fails, the import stops.</summary>
    public async Task WriteAsync()
    {
        if (_items.Count > 0 && !report.HasStopped)
        {
            var codes = await SendAsync(new Restore { Items = { _items } }, _lines[0].Number, _growthBytes);
            for (var index = 0; index < codes.Count; index++)
                ReportResult(codes[index], _items[index], _lines[index].Kind, _lines[index].Number);
        }

        _items.Clear();
        _lines.Clear();
        _bytes = 0;
        _growthBytes = 0;
        HasQueues = false;
    }

    /// <summary>Writes one log entry, and returns the code of each item. Without codes, the import stops.</summary>
    public Task<IReadOnlyList<int>> SendAsync(Restore command, long line) =>
        SendAsync(command, line, command.Items.Sum(static item => GrowthOf(item, item.CalculateSize())));

    /// <summary>Puts the <see cref="ResultCode"/> of an item into the report.</summary>
    public void ReportResult(int code, RestoreItem item, ILineKind kind, long line)
    {
        switch (code)
        {
            case ResultCode.Ok:
                ReportCreated(kind, item, line);
                break;
            case ResultCode.Unchanged:
            case ResultCode.IdTaken when ExistsWithSameDefinition(item.Task):
                report.CountUnchanged(kind);
                break;

            // A task with this id exists, and is usually the same task after an edit. So unlike the other refusals
            // below, this one reports no lost times and no refused job.
            case ResultCode.IdTaken:
                report.Reject(line, ErrorOf(code, item));
                break;
            case ResultCode.NameTaken when item.Task is null && AcceptsDifferences: // a queue or a calendar
                ReportDifference(kind, item, line);
                break;
            case var _ when item.Task is not null:
                RejectTask(code, item, line);
                _queuesOfRefusedJobs.UnionWith(RestoredTask.QueuesOfJobs(item.Task));
                break;
            default:
                report.Reject(line, ErrorOf(code, item));
                break;
        }
    }

    /// <summary>Writes the remaining items, and then makes the lists of runs show the imported history.</summary>
    public async Task EndAsync()
    {
        await WriteAsync();
        if (_hasHistory && _hasCreated)
            await sink.ShowHistoryAsync();
        _hasCreated = false;
    }

    public void Dispose() => _memory.Dispose();

    private static long GrowthOf(RestoreItem item, int encodedBytes) =>
        encodedBytes + (item.Task is { } task ? TaskGrowth.WithTask(task.Definition.Span) : 0);

    private static ApiError ErrorOf(int code, RestoreItem item) => code switch
    {
        ResultCode.IdTaken => new(ApiCode.Conflict, ImportRefusals.IdTaken(item.Task.TaskId), ApiReason.IdTaken),
        ResultCode.NameTaken when item.Task is { } task => new(
            ApiCode.Conflict,
            ImportRefusals.NameTaken(task.Definition.View.Name),
            ApiReason.NameTaken),
        ResultCode.NameTaken when item.Calendar is { } calendar => new(
            ApiCode.Conflict,
            ImportRefusals.CalendarDiffers(calendar.Name),
            ApiReason.NameTaken),
        ResultCode.NameTaken => new(
            ApiCode.Conflict,
            ImportRefusals.QueueDiffers(item.Queue.Name),
            ApiReason.NameTaken),
        ResultCode.NoSuchQueue => ApiError.BadRequest(
            ImportRefusals.UnknownQueue(Encoding.UTF8.GetString(item.Task.Definition.View.Queue))),
        ResultCode.TooManyQueues => new(
            ApiCode.Conflict,
            ImportRefusals.TooManyQueues(item.Queue.Name, QueueTable.MaxQueues),
            ApiReason.LimitReached),
        ResultCode.FollowerMissing => new(
            ApiCode.Conflict,
            ImportRefusals.FollowerRefused(item.Task.Definition.View.Name)),
        ResultCode.ChainRefused => new(ApiCode.Conflict, ImportRefusals.ChainRefused(item.Task.Definition.View.Name)),
        ResultCode.RunGoingOn => new(
            ApiCode.Conflict,
            ImportRefusals.ReplacedIsRunning(item.Task.Definition.View.Name),
            ApiReason.RunInProgress),
        ResultCode.InBackfill => new(
            ApiCode.Conflict,
            ImportRefusals.ReplacedInBackfill(item.Task.Definition.View.Name),
            ApiReason.BackfillInProgress),
        ResultCode.Changed => new(
            ApiCode.Conflict,
            ImportRefusals.ChainKeptChanging(item.Task.Definition.View.Name),
            ApiReason.ConcurrentChange),
        _ => StateErrors.ErrorWithoutState(code, item.Task is { } task ? task.Definition.Span : [])
            ?? throw new UnreachableException($"The state machine answered an import with code {code}."),
    };

    private async Task<IReadOnlyList<int>> SendAsync(Restore command, long line, long growthBytes)
    {
        var spareBytes = AllowedSpareBytes();

        // What a dry run has written counts as used. Subtracting the spare bytes allows that much above the limit.
        var error = _memory.Add(growthBytes, assumedBytes: sink.UncountedBytes - spareBytes);
        IReadOnlyList<int> codes = [];
        if (error is null)
            (codes, error) = await sink.WriteAsync(command);
        _memory.ReleaseAll();
        _hasWritten = true;
        _hasHistory |= command.Items.Any(static item => item is { Failure: not null } or { Task.LastRun: not null });
        if (error is not null)
            report.Stop(line, error);
        return codes;
    }

    private long AllowedSpareBytes()
    {
        if (MayUseAllSpareMemory)
            return SpareBytes(budget);

        // The same tasks can need a little more memory here than on the node that wrote the file, because they fill the
        // pages in another order. So an import that has begun may exceed the limit by 5%.
        return _hasWritten ? budget.MaxTaskBytes() / 20 : 0;
    }

    private void ReportCreated(ILineKind kind, RestoreItem item, long line)
    {
        _hasCreated = true;
        if (item.Task is { } task)
        {
            report.Warn(line, sink.WarningsOf(task));
            Needs.NoteCreated(task);
        }

        report.CountCreated(kind, item);
    }

    private void ReportDifference(ILineKind kind, RestoreItem item, long line)
    {
        report.CountUnchanged(kind);
        var name = item.Queue?.Name ?? item.Calendar.Name;
        report.Warn(line, [ImportRefusals.StaysAsItIs(isQueue: item.Queue is not null, name)]);
    }

    /// <summary>
    /// Rejects the line of a task, and says how many unsettled times are lost with it. A person may decide to go on
    /// without the task.
    /// </summary>
    private void RejectTask(int code, RestoreItem item, long line)
    {
        var conflicting = ImportConflicts.Find(item.Task);
        var record = RestoredTask.RecordOf(item.Task, queue: null, sink.Queues);
        if (record is { IsWatched: true, NextDueMs: not 0 } && record.Definition.Type == TaskType.Periodic)
        {
            // The task also owes the times since the backup. If the backup is from Monday, and its conflicting task was
            // created on Thursday, these are the times until Thursday. Without a conflicting task, they are those until
            // now.
            var due = new ScheduleCache().FindDueTimes(record, sink.Calendars);
            record = DebtRules.AddDebts(record, DebtPlanner.Register(record, due, conflicting?.CreateTimeMs ?? NowMs));
        }

        var view = TaskRunsView.WithoutFailureLog(record);
        var unsettled = record.IsWatched ? view.DebtCount : view.Unsettled.Count(static time => time.HasFailed);
        var isReplaceable = code == ResultCode.NameTaken && conflicting is not null;
        var error = isReplaceable && conflicting!.Definition.Name != record.Definition.Name
            ? ImportConflicts.RefuseRenamed(item.Task, conflicting)
            : ErrorOf(code, item);
        report.Reject(line, error, isReplaceable, unsettled);
    }

    /// <summary>
    /// The log has found other bytes under this id, but they may differ only in the case of header names.
    /// </summary>
    private bool ExistsWithSameDefinition(TaskRecordMessage task) =>
        sink.Find(new TaskId(task.TaskId)) is { } known && SameDefinition.Is(task.Definition.Span, known.Definition);
}
