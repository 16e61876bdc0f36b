using XCron.Daemon.Schedules;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>Creates tasks. Each has its own answer. The code of the result is the first one that is not 0.</summary>
internal static class CreateTasksHandler
{
    private const int AnswersOnStack = 16;

    public static ApplyResult Apply(StateTables tables, CreateCommand command)
    {
        var tasks = command.Check();
        var answers = tasks <= AnswersOnStack ? stackalloc StepResult[AnswersOnStack] : new StepResult[tasks];
        var count = 0;
        var code = ResultCode.Ok;
        foreach (var entry in command)
        {
            var answer = Create(tables, entry);
            answers[count++] = answer;
            if (code == ResultCode.Ok)
                code = answer.Code;
        }

        return new ApplyResult(code, StepResults.Encode(answers[..count]));
    }

    public static StepResult Create(StateTables tables, CreateEntry entry, bool isChecked = false)
    {
        if (!entry.Definition.TryRead(out var type, out var name, out var isPaused)
            || type == TaskType.Unspecified || entry.MostDelayMs is < 0 or > int.MaxValue)
            return new(ResultCode.Invalid, default, false);

        // A newer version would create this task. So stop, as for an unknown command.
        if (type is not (TaskType.Periodic or TaskType.OneShot))
            throw new InvalidDataException($"This version does not know the task type {(int)type}.");

        var holder = name.Length > 0 && tables.Names.Find(name) is { } holderId ? tables.Tasks.Find(holderId) : null;
        if (holder is { GivesWay: false })
        {
            var isSame = holder.Definition.Bytes.SequenceEqual(entry.Definition.Bytes);
            return new(isSame ? ResultCode.Ok : ResultCode.NameTaken, holder.Id, isSame);
        }

        if (Refuse(tables, entry, isChecked ? null : tables.Order, out var links) is not ResultCode.Ok and var code)
            return new(code, default, false);

        tables.Displace(holder, entry.CreateTimeMs);
        var (queue, plan, predecessor) = links;
        var hasFuture = entry.FirstDueMs != 0 || predecessor != default || entry.Definition.IsManual;
        var id = tables.NewId(entry.CreateTimeMs);
        var record = new TaskRecord
        {
            Id = id,
            CreateTimeMs = entry.CreateTimeMs,
            DefinitionBytes = entry.Definition.Bytes.ToArray(),
            Queue = queue,
            Revision = 1,
            Phase = !hasFuture ? TaskPhase.Completed : isPaused ? TaskPhase.Paused : TaskPhase.Scheduled,
            Links = predecessor == default ? null : new ChainLinks(predecessor, []),
            Plan = plan,
            FormerName = entry.FormerName ?? "",
            Pause = isPaused && hasFuture ? tables.Changes.Pause : null,
            NextDueMs = entry.FirstDueMs,
            NextDelayMs = (int)Jitter.DelayMs(id.Value, entry.FirstDueMs, entry.MostDelayMs),
        };
        tables.Create(record, name);
        tables.Changes.Note(ChangeAction.Create, record);
        return new(ResultCode.Ok, id, false);
    }

    /// <summary>Judges a task with a free name. Without an order, it was checked as part of a batch.</summary>
    /// <returns>A <see cref="ResultCode"/>.</returns>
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
        var linking = new Linking(state).FindPredecessor(entry.Definition, default, out links.Predecessor);
        return linking == ResultCode.Ok && order?.Refuses(null, entry.Definition) == true
            ? ResultCode.BreaksOrder
            : linking;
    }
}
