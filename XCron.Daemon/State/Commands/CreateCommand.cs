using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// The encoded TaskCommand that creates tasks, read in place: every create passes here. The generated classes read the
/// same bytes.
/// </summary>
internal readonly ref struct CreateCommand
{
    private const uint CommandTag = (1 << 3) | WireTag.Bytes;
    private const uint TaskTag = (1 << 3) | WireTag.Bytes;
    private const uint CreateTimeTag = (1 << 3) | WireTag.Varint;
    private const uint FirstDueTag = (2 << 3) | WireTag.Varint;
    private const uint DefinitionTag = (3 << 3) | WireTag.Bytes;
    private const uint MostDelayTag = (4 << 3) | WireTag.Varint;
    private const uint PlanTag = (5 << 3) | WireTag.Bytes;

    private static readonly StrictParser<TaskCommand> RestParser = new(TaskCommand.Parser);
    private static readonly StrictParser<CalendarPlan> PlanParser = new(CalendarPlan.Parser);

    private readonly ReadOnlySpan<byte> _body;

    /// <exception cref="InvalidDataException">The command is damaged or from a newer version.</exception>
    public CreateCommand(ReadOnlySpan<byte> command)
    {
        var outer = new WireReader(command);
        if (outer.ReadTag() != CommandTag)
            throw new InvalidDataException("The command is not the one that creates tasks.");

        _body = outer.ReadBytes();
        if (outer.AtEnd)
            return;
        Author = RestParser.Parse(outer.Rest) is { KindCase: TaskCommand.KindOneofCase.None, Author: { } author }
            ? author
            : throw new InvalidDataException("A second command follows the one that creates tasks.");
    }

    public Author? Author { get; }

    /// <summary>Whether an author would leave a trace. One-time tasks have none, unless they are paused.</summary>
    public bool NeedsAuthor()
    {
        foreach (var entry in this)
        {
            if (entry.Definition is { Type: TaskType.Periodic } or { IsPaused: true })
                return true;
        }

        return false;
    }

    /// <summary>Reads all tasks, so that nothing is applied if one is invalid. Returns their number.</summary>
    /// <exception cref="InvalidDataException">The command is damaged or from a newer version.</exception>
    public int Check()
    {
        var count = 0;
        for (var tasks = GetEnumerator(); tasks.MoveNext();)
            count++;
        return count;
    }

    /// <summary>Whether this is the command that creates tasks.</summary>
    public static bool Is(ReadOnlySpan<byte> command) => !command.IsEmpty && command[0] == CommandTag;

    public Enumerator GetEnumerator() => new(_body);

    private static CreateEntry ReadTask(ReadOnlySpan<byte> task)
    {
        var entry = default(CreateEntry);
        var reader = new WireReader(task);
        while (!reader.AtEnd)
        {
            switch (reader.ReadTag())
            {
                case CreateTimeTag:
                    entry.CreateTimeMs = (long)reader.ReadVarint();
                    break;
                case FirstDueTag:
                    entry.FirstDueMs = (long)reader.ReadVarint();
                    break;
                case DefinitionTag:
                    entry.Definition = reader.ReadBytes();
                    break;
                case MostDelayTag:
                    entry.MostDelayMs = (long)reader.ReadVarint();
                    break;
                case PlanTag:
                    entry.Plan = PlanParser.Parse(reader.ReadBytes());
                    break;
                case var tag:
                    throw Unknown(tag);
            }
        }

        return entry;
    }

    // As in StrictParser: if unknown fields of a newer version were skipped, this replica would differ from the others.
    private static InvalidDataException Unknown(uint tag) =>
        new($"Field {tag >> 3} of the command that creates tasks is not known to this version.");

    internal ref struct Enumerator(ReadOnlySpan<byte> body)
    {
        private WireReader _reader = new(body);

        public CreateEntry Current { get; private set; }

        public bool MoveNext()
        {
            if (_reader.AtEnd)
                return false;
            if (_reader.ReadTag() is not TaskTag and var tag)
                throw Unknown(tag);
            Current = ReadTask(_reader.ReadBytes());
            return true;
        }
    }
}

/// <summary>One task of a <see cref="CreateCommand"/>. The definition refers to the bytes of the command.</summary>
internal ref struct CreateEntry
{
    public long CreateTimeMs;
    public long FirstDueMs;

    /// <summary>The most by which jitter delays the first run.</summary>
    public long MostDelayMs;

    public EncodedDefinition Definition;
    public CalendarPlan? Plan;
    public string? FormerName;
}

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

/// <summary>
/// Writes and reads a CreateTasksResult without the generated classes, because this is needed for every create.
/// </summary>
internal static class StepResults
{
    private const uint AnswerTag = (1 << 3) | WireTag.Bytes;
    private const uint CodeTag = (1 << 3) | WireTag.Varint;
    private const uint IdTag = (2 << 3) | WireTag.Varint;
    private const uint ExistingTag = (3 << 3) | WireTag.Varint;

    public static byte[] Encode(ReadOnlySpan<StepResult> answers)
    {
        var totalBytes = 0;
        foreach (var answer in answers)
            totalBytes += WireWriter.SizeOfBytes(SizeOf(answer));

        var encoded = new byte[totalBytes];
        var writer = new WireWriter(encoded);
        foreach (var answer in answers)
        {
            writer.WriteLength(1, SizeOf(answer));
            writer.WriteNumber(1, (ulong)answer.Code);
            writer.WriteNumber(2, (ulong)answer.Id.Value);
            writer.WriteNumber(3, answer.Existing ? 1UL : 0);
        }

        return encoded;
    }

    /// <summary>Reads the answers in the order of the tasks.</summary>
    /// <exception cref="InvalidDataException">The bytes are no CreateTasksResult.</exception>
    public static StepResult[] Decode(ReadOnlySpan<byte> encoded)
    {
        var answers = new List<StepResult>();
        var reader = new WireReader(encoded);
        while (!reader.AtEnd)
            answers.Add(ReadNext(ref reader));
        return [.. answers];
    }

    /// <summary>Reads the answer to a command with a single task.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a CreateTasksResult with one task.</exception>
    public static StepResult DecodeSingle(ReadOnlySpan<byte> encoded)
    {
        var reader = new WireReader(encoded);
        var answer = ReadNext(ref reader);
        return reader.AtEnd ? answer : throw new InvalidDataException("There is more than one answer.");
    }

    private static StepResult ReadNext(ref WireReader outer)
    {
        var tag = outer.ReadTag();
        if (tag != AnswerTag)
            throw new InvalidDataException($"A CreateTasksResult has no field {tag >> 3}.");

        var (code, id, existing) = (0, 0L, false);
        var reader = new WireReader(outer.ReadBytes());
        while (!reader.AtEnd)
        {
            switch (reader.ReadTag())
            {
                case CodeTag:
                    code = (int)reader.ReadVarint();
                    break;
                case IdTag:
                    id = (long)reader.ReadVarint();
                    break;
                case ExistingTag:
                    existing = reader.ReadVarint() != 0;
                    break;
                case var unknown:
                    reader.Skip(unknown);
                    break;
            }
        }

        return new(code, new TaskId(id), existing);
    }

    private static int SizeOf(StepResult answer) =>
        WireWriter.SizeOfNumber((ulong)answer.Code)
        + WireWriter.SizeOfNumber((ulong)answer.Id.Value)
        + WireWriter.SizeOfNumber(answer.Existing ? 1UL : 0);
}

/// <summary>The result of creating one task.</summary>
/// <param name="Code">A <see cref="ResultCode"/>.</param>
/// <param name="Id">The id of the new task, or of an existing task with the same name.</param>
/// <param name="Existing">Whether the same task already existed under this name.</param>
internal readonly record struct StepResult(int Code, TaskId Id, bool Existing);
