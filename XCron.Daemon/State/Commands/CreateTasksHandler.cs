using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies a command that creates tasks. Each task succeeds or fails by itself, and has its own
/// <see cref="ItemResult"/>. The code of the whole result is that of the first task that was refused, or Ok.
/// </summary>
internal static class CreateTasksHandler
{
    private const int AnswersOnStack = 16;

    public static ApplyResult Apply(StateTables tables, CreateCommand command)
    {
        var tasks = command.CountTasks();
        var answers = tasks <= AnswersOnStack ? stackalloc ItemResult[AnswersOnStack] : new ItemResult[tasks];
        var count = 0;
        var code = ResultCode.Ok;
        foreach (var entry in command)
        {
            var answer = Create(tables, entry);
            answers[count++] = answer;
            if (code == ResultCode.Ok)
                code = answer.Code;
        }

        return new ApplyResult(code, ItemResults.Encode(answers[..count]));
    }

    /// <summary>
    /// Creates one task. <paramref name="isChecked"/> says that <see cref="BatchHandler"/> has checked it with its
    /// batch.
    /// </summary>
    public static ItemResult Create(StateTables tables, CreateEntry entry, bool isChecked = false)
    {
        if (!entry.Definition.TryRead(out var type, out var name, out var isPaused))
            return ItemResult.Of(ResultCode.Invalid);
        if (type == TaskType.Unspecified || entry.MostDelayMs is < 0 or > int.MaxValue)
            return ItemResult.Of(ResultCode.Invalid);

        // A newer version would create this task. So stop, as for an unknown command.
        if (type is not (TaskType.Periodic or TaskType.OneShot))
            throw new InvalidDataException($"This version does not know the task type {(int)type}.");

        // If a task has the name already, the same definition means a repeated request, and another one is refused.
        // Only an old failed one-time task is evicted: it is removed, so that its name becomes free.
        var holder = name.Length > 0 && tables.Names.Find(name) is { } holderId ? tables.Tasks.Find(holderId) : null;
        if (holder is { IsEvictable: false })
        {
            var isSame = holder.Definition.Bytes.SequenceEqual(entry.Definition.Bytes);
            return new(isSame ? ResultCode.Ok : ResultCode.NameTaken, holder.Id, Existing: isSame);
        }

        var code = Refuse(tables, entry, isChecked ? null : tables.Order, out var links);
        if (code != ResultCode.Ok)
            return ItemResult.Of(code);

        tables.Displace(holder, entry.CreateTimeMs);
        var (queue, plan, predecessor) = links;

        // A task can run later if it has a due time, follows another task, or waits for a person (@manual).
        var hasFuture = entry.FirstDueMs != 0 || predecessor != default || entry.Definition.IsManual;
        var phaseWithFuture = isPaused ? TaskPhase.Paused : TaskPhase.Scheduled;
        var id = tables.NewId(entry.CreateTimeMs);
        var record = new TaskRecord
        {
            Id = id,
            CreateTimeMs = entry.CreateTimeMs,
            DefinitionBytes = entry.Definition.Bytes.ToArray(),
            Queue = queue,
            Revision = 1,
            Phase = hasFuture ? phaseWithFuture : TaskPhase.Completed,
            Links = predecessor == default ? null : new ChainLinks(predecessor, []),
            Plan = plan,
            FormerName = entry.FormerName ?? "",
            Pause = isPaused && hasFuture ? tables.Changes.Pause : null,
            NextDueMs = entry.FirstDueMs,
            NextDelayMs = (int)Jitter.DelayMs(id.Value, entry.FirstDueMs, entry.MostDelayMs),
        };
        tables.Create(record, name);
        tables.Changes.Note(ChangeAction.Create, record);
        return new(ResultCode.Ok, id, Existing: false);
    }

    /// <summary>
    /// Checks a task whose name is free, and finds its queue, calendar plan and predecessor. Returns a
    /// <see cref="ResultCode"/>. <paramref name="order"/> is null for an item of a batch. The check of the whole batch
    /// has then covered in_order, needs, and whether the task may have run before and been removed
    /// (<see cref="SweptTimes"/>).
    /// </summary>
    public static int Refuse(
        ITaskLookup state, CreateEntry entry, Order? order,
        out (TaskQueue? Queue, CalendarPlan? Plan, TaskId Predecessor) links)
    {
        links = default;
        if (order is not null && SweptTimes.MayHaveRun(state, entry.Definition, entry.FirstDueMs, entry.CreateTimeMs))
            return ResultCode.MayHaveRun;
        if (!state.Queues.TryFind(entry.Definition, out links.Queue))
            return ResultCode.NoSuchQueue;
        if (!state.Calendars.TryPlan(entry.Definition, entry.Plan, out links.Plan))
            return ResultCode.NoSuchCalendar;
        var linking = new LinkCheck(state).FindPredecessor(entry.Definition, default, out links.Predecessor);
        if (linking != ResultCode.Ok)
            return linking;
        var breaksOrder = order is not null && order.Refuses(before: null, entry.Definition);
        return breaksOrder ? ResultCode.BreaksOrder : ResultCode.Ok;
    }
}
