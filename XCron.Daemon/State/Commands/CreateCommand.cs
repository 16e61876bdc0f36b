using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Reads the tasks of an encoded create command for <see cref="CreateTasksHandler"/>. Every create passes here, so it
/// reads the protobuf bytes directly and copies no definition. The generated TaskCommand reads the same bytes.
/// </summary>
internal readonly ref struct CreateCommand
{
    // A tag of protobuf is the number of a field, followed by three bits for its wire type. The first tag is that of
    // the create within TaskCommand, and the second is that of each task within the create.
    private const uint CommandTag = (1 << 3) | WireTag.Bytes;
    private const uint TaskTag = (1 << 3) | WireTag.Bytes;

    // The fields of a CreateTask.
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

        // Only the author may follow.
        Author = RestParser.Parse(outer.Rest) is { KindCase: TaskCommand.KindOneofCase.None, Author: { } author }
            ? author
            : throw new InvalidDataException("A second command follows the one that creates tasks.");
    }

    public Author? Author { get; }

    /// <summary>
    /// Whether the state would store an author. It stores none for one-time tasks, unless they are paused.
    /// </summary>
    public bool NeedsAuthor()
    {
        foreach (var entry in this)
        {
            if (entry.Definition is { Type: TaskType.Periodic } or { IsPaused: true })
                return true;
        }

        return false;
    }

    /// <summary>Counts the tasks without reading them.</summary>
    /// <exception cref="InvalidDataException">The command is damaged.</exception>
    public int CountTasks()
    {
        var count = 0;
        for (var tasks = new WireReader(_body); !tasks.AtEnd; count++)
            tasks.Skip(tasks.ReadTag());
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
            var tag = _reader.ReadTag();
            if (tag != TaskTag)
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

    /// <summary>0 if the task has no due time.</summary>
    public long FirstDueMs;

    /// <summary>The most by which jitter delays the first run.</summary>
    public long MostDelayMs;

    public EncodedDefinition Definition;
    public CalendarPlan? Plan;

    /// <summary>The name before an apply renamed the task. Only <see cref="BatchHandler"/> sets it.</summary>
    public string? FormerName;
}
