using System.Diagnostics;
using System.Text;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Commands;
using XCron.Daemon.Tasks.Encodings;
using XCron.Daemon.Tasks.Rules;
using XCron.Daemon.Tasks.Store;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Operations.Backup;

/// <summary>Collects the items of one log entry, writes them, and reports the result of each.</summary>
internal sealed class ImportBatch(ApiSettings settings, MemoryBudget budget, IImportTarget target, ImportReport report)
    : IDisposable
{
    private const int MaxItems = 256;

    /// <summary>The memory is checked before each entry, so tasks can exceed their limit by this much.</summary>
    private const int MaxGrowthBytes = 1024 * 1024;

    /// <summary>Leaves room for the tags and lengths around an item, and for the author.</summary>
    private static readonly int MaxItemBytes = new RaftOptions().MaxEntryBytes - ApiLimits.MaxAuthorBytes;

    private readonly List<RestoreItem> _items = [];
    private readonly List<(ILineKind Kind, long Number)> _lines = [];
    private readonly MemoryReservation _memory = new(budget);
    private readonly HashSet<string> _queuesOfRefusedJobs = new(StringComparer.Ordinal);
    private int _bytes;
    private long _growthBytes;
    private bool _hasWritten;
    private bool _hasHistory;
    private bool _hasCreated;

    /// <summary>Gets the tasks that are created.</summary>
    public required ImportedNeeds Needs { get; init; }

    /// <summary>Whether a queue is among the items that are not written yet.</summary>
    public bool HasQueues { get; private set; }

    /// <summary>
    /// How far an import that has begun may exceed the limit of task memory. Otherwise the backup of a full node would
    /// not fit into an equal one.
    /// </summary>
    public static long SpareBytes(MemoryBudget budget) => budget.MaxTaskBytes() / 20;

    /// <summary>Whether the task needs a slot in a queue that lacks one of its long jobs.</summary>
    public bool HasRefusedJobOf(TaskRecordMessage task) =>
        target.Queues.Of(task.Definition.Span) is { Limits.MaxConcurrent: > 0 } queue
        && _queuesOfRefusedJobs.Contains(queue.Name) && !RestoredTask.QueuesOfJobs(task).Any();

    /// <summary>Returns the error if the item can never be written, or null.</summary>
    public async ValueTask<ApiError?> AddAsync(ILineKind kind, RestoreItem item, long line)
    {
        var bytes = item.CalculateSize();
        if (bytes > MaxItemBytes)
        {
            return new ApiError(
                ApiCode.TooLarge,
                $"the task and its runs have {bytes} bytes; must have at most {MaxItemBytes}, so remove body_text from "
                + "some of its open_runs");
        }

        var growthBytes = bytes + (item.Task is { } task ? TaskGrowth.WithTask(task.Definition.Span) : 0);
        if (_items.Count == MaxItems || _bytes + bytes > settings.MaxRequestBytes
            || _growthBytes + growthBytes > MaxGrowthBytes)
            await WriteAsync();
        _items.Add(item);
        _lines.Add((kind, line));
        _bytes += bytes;
        _growthBytes += growthBytes;
        HasQueues |= item.Queue is not null;
        _hasHistory |= item is { Failure: not null } or { Task.LastRun: not null };
        return null;
    }

    /// <summary>Writes what was collected. If that fails, the import stops.</summary>
    public async Task WriteAsync()
    {
        if (_items.Count > 0 && !report.HasStopped)
        {
            var (codes, error) =
                _memory.Add(_growthBytes, target.UncountedBytes - (_hasWritten ? SpareBytes(budget) : 0)) is { } full
                    ? ([], full)
                    : await target.WriteAsync(_items);
            _memory.ReleaseAll();
            _hasWritten = true;
            if (error is not null)
                report.Stop(_lines[0].Number, error);
            for (var index = 0; index < codes.Count; index++)
                Count(codes[index], _items[index], _lines[index].Kind, _lines[index].Number);
        }

        _items.Clear();
        _lines.Clear();
        (_bytes, _growthBytes, HasQueues) = (0, 0, false);
    }

    public async Task EndAsync()
    {
        await WriteAsync();
        if (_hasHistory && _hasCreated)
            await target.ShowHistoryAsync();
        _hasCreated = false;
    }

    public void Dispose() => _memory.Dispose();

    private static ApiError ErrorOf(int code, RestoreItem item) => code switch
    {
        ResultCode.IdTaken => new(
            ApiCode.Conflict,
            $"task_id {item.Task.TaskId} belongs to a task with different content; an import does not overwrite tasks",
            ApiReason.IdTaken),
        ResultCode.NameTaken when item.Task is { } task => new(
            ApiCode.Conflict,
            $"name \"{EncodedDefinition.NameOf(task.Definition.Span)}\" belongs to another task; must be free",
            ApiReason.NameTaken),
        ResultCode.NameTaken when item.Calendar is { } calendar => new(
            ApiCode.Conflict,
            $"the calendar \"{calendar.Name}\" exists with other dates; an import does not overwrite calendars",
            ApiReason.NameTaken),
        ResultCode.NameTaken => new(
            ApiCode.Conflict,
            $"the queue \"{item.Queue.Name}\" exists with other settings; an import does not overwrite queues",
            ApiReason.NameTaken),
        ResultCode.NoSuchQueue => ApiError.BadRequest(
            $"task.queue is \"{Encoding.UTF8.GetString(EncodedDefinition.QueueOf(item.Task.Definition.Span))}\", which "
            + "does not exist; create it with setQueue first"),
        ResultCode.TooManyQueues => new(
            ApiCode.Conflict,
            $"the queue \"{item.Queue.Name}\" does not fit: there are already {QueueTable.Most}, which is the limit",
            ApiReason.LimitReached),
        ResultCode.FollowerMissing => new(
            ApiCode.Conflict,
            $"\"{EncodedDefinition.NameOf(item.Task.Definition.Span)}\" was not imported, because the line of a task "
            + "that runs after it was refused; correct or remove that line, and import the file again"),
        _ => StateErrors.OfDefinition(code, item.Task is { } task ? task.Definition.Span : [])
            ?? throw new UnreachableException($"The state machine answered an import with code {code}."),
    };

    private void Count(int code, RestoreItem item, ILineKind kind, long line)
    {
        _hasCreated |= code == ResultCode.Ok;
        if (code == ResultCode.Ok && item.Task is { } task)
        {
            report.Warn(line, target.WarningsOf(task));
            Needs.NoteCreated(task);
        }

        if (code == ResultCode.Ok)
            report.CountCreated(kind, item);
        else if (code == ResultCode.Unchanged || (code == ResultCode.IdTaken && IsThere(item.Task)))
            report.CountUnchanged(kind);
        else
            report.Reject(line, ErrorOf(code, item));

        // If the id is taken, the task is usually there, and was edited.
        if (code is not (ResultCode.Ok or ResultCode.Unchanged or ResultCode.IdTaken) && item.Task is { } refused)
            _queuesOfRefusedJobs.UnionWith(RestoredTask.QueuesOfJobs(refused));
    }

    /// <summary>The bytes are different, but this may only be the case of the header names.</summary>
    private bool IsThere(TaskRecordMessage task) =>
        target.Find(new TaskId(task.TaskId)) is { } known && SameDefinition.Is(task.Definition.Span, known.Definition);
}
