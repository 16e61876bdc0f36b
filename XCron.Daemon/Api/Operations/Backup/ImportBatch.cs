using System.Diagnostics;
using System.Text;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Planning;
using XCron.Daemon.State;
using XCron.Daemon.State.Accounts;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Backup;

/// <summary>Collects the items of one log entry, writes them, and reports the result of each.</summary>
internal sealed class ImportBatch(ApiSettings settings, MemoryBudget budget, IImportTarget target, ImportReport report)
    : IDisposable
{
    private const int MaxItems = 256;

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

    /// <summary>Gets the tasks that are created.</summary>
    public required ImportedNeeds Needs { get; init; }

    public required Namesakes Namesakes { get; init; }

    /// <summary>Whether all spare memory may be used: for a backup, and for tasks that get a pause.</summary>
    public bool MayExceed { get; set; }

    /// <summary>Whether a queue or a calendar that exists with other content stays without an error.</summary>
    public bool KeepsDeclared { get; init; }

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
    public static ApiError? RefuseSize(Restore command) => command.CalculateSize() is var bytes && bytes > MaxItemBytes
        ? new(ApiCode.TooLarge, $"the chain and its runs have {bytes} bytes; must have at most {MaxItemBytes}")
        : null;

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

        var growthBytes = GrowthOf(item);
        if (_items.Count == MaxItems || _bytes + bytes > settings.MaxRequestBytes
            || _growthBytes + growthBytes > MaxGrowthBytes)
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
            var codes = await SendAsync(new Restore { Items = { _items } }, _lines[0].Number);
            for (var index = 0; index < codes.Count; index++)
                Count(codes[index], _items[index], _lines[index].Kind, _lines[index].Number);
        }

        _items.Clear();
        _lines.Clear();
        _bytes = 0;
        _growthBytes = 0;
        HasQueues = false;
    }

    /// <summary>Writes one log entry, and returns the code of each item. Without codes, the import stops.</summary>
    public async Task<IReadOnlyList<int>> SendAsync(Restore command, long line)
    {
        // Any import that has begun gets a little, because pages fill in another order than in the first node.
        var spareBytes = MayExceed ? SpareBytes(budget) : _hasWritten ? budget.MaxTaskBytes() / 20 : 0;
        var (codes, error) = _memory.Add(command.Items.Sum(GrowthOf), target.UncountedBytes - spareBytes) is { } full
            ? ([], full)
            : await target.WriteAsync(command);
        _memory.ReleaseAll();
        _hasWritten = true;
        _hasHistory |= command.Items.Any(static item => item is { Failure: not null } or { Task.LastRun: not null });
        if (error is not null)
            report.Stop(line, error);
        return codes;
    }

    /// <summary>Reports the result of an item.</summary>
    public void Count(int code, RestoreItem item, ILineKind kind, long line)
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
        else if (code == ResultCode.NameTaken && item.Task is null && KeepsDeclared)
            Keep(kind, item, line);
        else if (code != ResultCode.IdTaken && item.Task is not null)
            Reject(code, item, line);
        else
            report.Reject(line, ErrorOf(code, item));

        // If the id is taken, the task is usually there, and was edited.
        if (code is not (ResultCode.Ok or ResultCode.Unchanged or ResultCode.IdTaken) && item.Task is { } refused)
            _queuesOfRefusedJobs.UnionWith(RestoredTask.QueuesOfJobs(refused));
    }

    public async Task EndAsync()
    {
        await WriteAsync();
        if (_hasHistory && _hasCreated)
            await target.ShowHistoryAsync();
        _hasCreated = false;
    }

    public void Dispose() => _memory.Dispose();

    private static long GrowthOf(RestoreItem item) =>
        item.CalculateSize() + (item.Task is { } task ? TaskGrowth.WithTask(task.Definition.Span) : 0);

    private static ApiError ErrorOf(int code, RestoreItem item) => code switch
    {
        ResultCode.IdTaken => new(
            ApiCode.Conflict,
            $"task_id {item.Task.TaskId} belongs to a task with different content; an import does not overwrite tasks",
            ApiReason.IdTaken),
        ResultCode.NameTaken when item.Task is { } task => new(
            ApiCode.Conflict,
            $"name \"{task.Definition.View.Name}\" belongs to another task; must be free",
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
            $"task.queue is \"{Encoding.UTF8.GetString(item.Task.Definition.View.Queue)}\", which "
            + "does not exist; create it with setQueue first"),
        ResultCode.TooManyQueues => new(
            ApiCode.Conflict,
            $"the queue \"{item.Queue.Name}\" does not fit: there are already {QueueTable.Most}, which is the limit",
            ApiReason.LimitReached),
        ResultCode.FollowerMissing => new(
            ApiCode.Conflict,
            $"\"{item.Task.Definition.View.Name}\" was not imported, because the line of a task "
            + "that runs after it was refused; correct or remove that line, and import the file again"),
        ResultCode.ChainRefused => new(
            ApiCode.Conflict,
            $"\"{item.Task.Definition.View.Name}\" was not imported, because another line of its "
            + "chain was refused"),
        ResultCode.RunGoingOn => new(
            ApiCode.Conflict,
            $"\"{item.Task.Definition.View.Name}\" was not imported, because a task that its "
            + "chain replaces is running; pause that task, and wait for its run or cancel it",
            ApiReason.RunInProgress),
        ResultCode.InBackfill => new(
            ApiCode.Conflict,
            $"\"{item.Task.Definition.View.Name}\" was not imported, because a task that its "
            + "chain replaces is in a backfill; wait for that backfill, or cancel it",
            ApiReason.BackfillInProgress),
        ResultCode.Changed => new(
            ApiCode.Conflict,
            $"\"{item.Task.Definition.View.Name}\" was not imported, because its chain keeps "
            + "changing; pause the chain, and import the file again",
            ApiReason.ConcurrentChange),
        _ => StateErrors.OfDefinition(code, item.Task is { } task ? task.Definition.Span : [])
            ?? throw new UnreachableException($"The state machine answered an import with code {code}."),
    };

    private void Keep(ILineKind kind, RestoreItem item, long line)
    {
        report.CountUnchanged(kind);
        var name = item.Queue?.Name ?? item.Calendar.Name;
        report.Warn(line, [$"The {kind.Key} \"{name}\" differs from the one in the file, and stays as it is."]);
    }

    /// <summary>Says what is lost with the line, because a person may decide to go on without it.</summary>
    private void Reject(int code, RestoreItem item, long line)
    {
        var namesake = Namesakes.Find(item.Task);
        var record = RestoredTask.RecordOf(item.Task, null, target.Queues);
        if (record is { IsWatched: true, NextDueMs: not 0 }
            && record.Definition.Type == TaskType.Periodic)
        {
            var due = new ScheduleCache().FindDueTimes(record, target.Calendars);
            record = DebtRules.Name(record, DebtPlanner.Name(record, due, namesake?.CreateTimeMs ?? NowMs));
        }

        var account = TaskAccount.WithoutFailureLog(record);
        var unsettled = record.IsWatched ? account.DebtCount : account.Unsettled.Count(static time => time.HasFailed);
        var isReplaceable = code == ResultCode.NameTaken && namesake is not null;
        var error = isReplaceable && namesake!.Definition.Name != record.Definition.Name
            ? Namesakes.RefuseRenamed(item.Task, namesake)
            : ErrorOf(code, item);
        report.Reject(line, error, isReplaceable, unsettled);
    }

    /// <summary>The bytes are different, but this may only be the case of the header names.</summary>
    private bool IsThere(TaskRecordMessage task) =>
        target.Find(new TaskId(task.TaskId)) is { } known && SameDefinition.Is(task.Definition.Span, known.Definition);
}
