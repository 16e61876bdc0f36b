using System.Text;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Api.Operations.Tasks;

/// <summary>
/// The filter of the calls that list or change many tasks. A property that is null matches any task. The filter reads
/// only the needed fields of an encoded definition, because it may have to check very many tasks.
/// </summary>
internal sealed record TaskFilter
{
    private const int MaxPartChars = 256;

    private const string StateIs = "state";
    private const string TagIs = "tag";
    private const string NameBegins = "name_prefix";
    private const string UrlBegins = "url_prefix";
    private const string Contains = "q";
    private const string LastRun = "last_run";
    private const string QueueIs = "queue";
    private const string CalendarIs = "calendar";
    private const string SetIs = "set";
    private const string PausedByIs = "paused_by";
    private const string PauseTimeIs = "pause_time";

    // The protobuf tags of the fields that the filter reads. The last three are about the tags that users give a task.
    private const uint TypeTag = (TaskDefinition.TypeFieldNumber << 3) | WireTag.Varint;
    private const uint NameTag = (TaskDefinition.NameFieldNumber << 3) | WireTag.Bytes;
    private const uint UrlTag = (TaskDefinition.UrlFieldNumber << 3) | WireTag.Bytes;
    private const uint TagsTag = (TaskDefinition.TagsFieldNumber << 3) | WireTag.Bytes;
    private const uint TagKeyTag = (Tag.KeyFieldNumber << 3) | WireTag.Bytes;
    private const uint TagValueTag = (Tag.ValueFieldNumber << 3) | WireTag.Bytes;

    /// <summary>
    /// Up to this size, a quick check first looks for <see cref="Part"/> in all bytes of a definition. A longer
    /// definition is mostly the body, which the filter need not search.
    /// </summary>
    private const int MaxBytesSearchedWhole = 1024;

    // Whether Part has no colon. Such a part cannot match across the name and the value of a tag.
    private readonly bool _isPlainPart;

    /// <summary>The query parameters of a filter.</summary>
    public static readonly IReadOnlyList<Field> Fields =
    [
        new(StateIs, FieldType.Text, FieldRefusals.AnyOf(Wording.List(TaskWords.StateFilters)))
        {
            Choices = TaskWords.StateFilters,
            Doc = "retrying: tasks with a run that waits for another attempt; their own state is running or waiting.",
        },
        KindFilter.TypeField,
        new(TagIs, FieldType.Text, FieldRefusals.Tag)
        {
            IsRepeated = true,
            Doc = "If given several times: only tasks that have all of these tags.",
        },
        new(NameBegins, TextKind.Name),
        new(UrlBegins, FieldType.Text, FieldRefusals.UrlPrefix),
        new(Contains, FieldType.Text, FieldRefusals.Characters(MaxPartChars))
        {
            Doc = "A part of the name, the title, callback.url or a tag. The case of A to Z does not matter.",
        },
        new(LastRun, FieldType.Text, Wording.Same("\"failed\""))
        {
            Choices = ["failed"],
            Doc = "Only tasks whose last run failed.",
        },
        new(QueueIs, TextKind.Name) { Doc = "Only tasks in this queue." },
        new(CalendarIs, TextKind.Name) { Doc = "Only tasks with this calendar." },
        new(SetIs, TextKind.Name) { Doc = "Only tasks of this set of apply." },
        new(PausedByIs, FieldType.Text, FieldRefusals.PausedBy)
        {
            Doc = "Only tasks that are paused by this key or address, by restore, or by http_410.",
        },
        new(PauseTimeIs, FieldType.Text, FieldRefusals.PauseTime)
        {
            Doc = "Only tasks that were paused at exactly this time. All tasks that one call pauses have the same.",
        },
        KindFilter.FamilyField,
        KindFilter.MatchField,
    ];

    public string? State { get; init; }

    public TaskType? Type { get; init; }

    public byte[]? NamePrefix { get; init; }

    public byte[]? UrlPrefix { get; init; }

    /// <summary>A part of the name, the title, the URL or a tag ("team:payments"). Case does not matter.</summary>
    public byte[]? Part
    {
        get;
        init
        {
            field = value;
            _isPlainPart = value is not null && !value.Contains((byte)':');
        }
    }

    /// <summary>Whether to return only tasks whose last run failed.</summary>
    public bool HasFailed { get; init; }

    /// <summary>The task must have all of these tags.</summary>
    public IReadOnlyList<TextPair> Tags { get; init; } = [];

    /// <summary>The queue in UTF-8, or empty for the default queue.</summary>
    public byte[]? Queue { get; init; }

    public string? Calendar { get; init; }

    public byte[]? Set { get; init; }

    public string? PausedBy { get; init; }

    public long? PauseTimeMs { get; init; }

    public byte[]? InFamily { get; init; }

    /// <summary>A <see cref="NamePattern"/>.</summary>
    public byte[]? Match { get; init; }

    /// <summary>The clock, which is required to filter by state: a task that is due can count as waiting.</summary>
    public TimeProvider? Time { get; init; }

    /// <summary>Whether it selects by nothing but the name, the type, the state and the last run.</summary>
    public bool IsOnlyByNameAndState =>
        !NeedsPause && !(this with { Type = null, NamePrefix = null, InFamily = null, Match = null }).NeedsDefinition;

    /// <summary>What the index can check of this filter.</summary>
    public ScanFilter ScanFilter => new()
    {
        Traits = Traits,
        Queue = Queue is null ? null : ScanKeys.HashOfQueue(Encoding.UTF8.GetString(Queue)),
        DueByMs = State == TaskStates.Waiting ? NowMs : long.MaxValue,
    };

    /// <summary>The names that can match, or null for all.</summary>
    public NameRange? PossibleNames =>
        NamePrefix is null ? NameRange.OfPattern(Match ?? InFamily) : NameRange.Of(NamePrefix);

    /// <summary>The traits that all matching tasks have. Only periodic tasks have a calendar or a set.</summary>
    private TaskTraits Traits =>
        (Type == TaskType.Periodic || Calendar is not null || Set is not null ? TaskTraits.Periodic : TaskTraits.None)
        | (State == "paused" || NeedsPause ? TaskTraits.Paused : TaskTraits.None)
        | (HasFailed || State is "running" or "failed" or TaskWords.Retrying or TaskWords.Expired
            ? TaskTraits.Troubled
            : TaskTraits.None);

    private long NowMs => Time!.GetUtcNow().ToUnixTimeMilliseconds();

    private bool NeedsPause => PausedBy is not null || PauseTimeMs is not null;

    private bool NeedsDefinition => Type is not null || Queue is not null || NamePrefix is not null ||
        UrlPrefix is not null || Part is not null || Tags.Count > 0 || Calendar is not null || Set is not null ||
        InFamily is not null || Match is not null;

    /// <summary>Reads the parameters. Returns the error, or null.</summary>
    public static ApiError? Read(QueryValues values, TimeProvider time, out TaskFilter? filter)
    {
        filter = null;
        if (values[StateIs] is { } state && !TaskWords.StateFilters.Contains(state))
            return values.Refuse(StateIs, state);
        if (KindFilter.Read(values, out var type, out var family, out var match) is { } error)
            return error;
        if (values[Contains] is { Length: 0 or > MaxPartChars } part)
            return values.Refuse(Contains, part);
        if (values[LastRun] is { } lastRun and not "failed")
            return values.Refuse(LastRun, lastRun);
        foreach (var field in (ReadOnlySpan<string>)[NameBegins, QueueIs, CalendarIs, SetIs])
        {
            if (values[field] is { } given && !Names.IsName(Encoding.UTF8.GetBytes(given)))
                return values.Refuse(field, given);
        }

        long? pauseTimeMs = null;
        if (values[PauseTimeIs] is { } pauseTime)
        {
            var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
            if (TimeParser.Read(PauseTimeIs, Encoding.UTF8.GetBytes(pauseTime), nowMs, null, out var ms) is { } wrong)
                return wrong;
            pauseTimeMs = ms;
        }

        var tags = new List<TextPair>();
        foreach (var tag in values.All(TagIs).Distinct(StringComparer.Ordinal))
        {
            // The name of a tag has no colon, but its value can have one.
            var colon = tag.IndexOf(':', StringComparison.Ordinal);
            if (colon < 1)
                return values.Refuse(TagIs, tag);
            tags.Add(new TextPair(Encoding.UTF8.GetBytes(tag[..colon]), Encoding.UTF8.GetBytes(tag[(colon + 1)..])));
        }

        filter = new TaskFilter
        {
            State = values[StateIs],
            Type = type,
            InFamily = family is null ? null : Encoding.UTF8.GetBytes(family),
            Match = match is null ? null : Encoding.UTF8.GetBytes(match),
            NamePrefix = values[NameBegins] is { } name ? Encoding.UTF8.GetBytes(name) : null,
            UrlPrefix = values[UrlBegins] is { } url ? Encoding.UTF8.GetBytes(url) : null,
            Part = values[Contains] is { } text ? Encoding.UTF8.GetBytes(text) : null,
            HasFailed = values[LastRun] is not null,
            Queue = values[QueueIs] switch
            {
                null => null,
                TaskQueue.Default => [],
                var named => Encoding.UTF8.GetBytes(named),
            },
            Calendar = values[CalendarIs],
            Set = values[SetIs] is { } set ? Encoding.UTF8.GetBytes(set) : null,
            PausedBy = values[PausedByIs],
            PauseTimeMs = pauseTimeMs,
            Time = time,
            Tags = tags,
        };
        return null;
    }

    /// <summary>A scan of the tasks that may match. The caller still checks each of them.</summary>
    public TaskScan Scan(ITaskReader tasks, TaskId after = default) =>
        new(tasks, after) { Filter = ScanFilter, Names = PossibleNames };

    /// <summary>Whether its filters by name match either all tasks of a kind, or none.</summary>
    public bool IsSameFor(TaskKind kind)
    {
        if (NamePrefix is null && Match is null)
            return true;
        var family = Encoding.UTF8.GetBytes(kind.Family);
        var firstId = family.IndexOf((byte)'*');
        var reachesId = kind.IsNamed && firstId >= 0 && NamePrefix?.Length > firstId
            && NamePrefix.StartsWith(family.AsSpan(0, firstId));
        return !reachesId && (Match is null || NamePattern.MatchesFamily(Match, family) is not null);
    }

    public bool Matches(TaskRecord task) =>
        (State is null || HasState(task)) &&
        (!HasFailed || task.HasFailed) &&
        (!NeedsPause || Matches(task.Pause)) &&
        (!NeedsDefinition || Matches(task.Definition));

    public bool Matches(in TaskFrame task) => (State is null || HasState(task)) && MatchesInAnyState(task);

    public bool MatchesInAnyState(in TaskFrame task) =>
        (!HasFailed || (task.MayHaveFailed && task.ToRecord(queue: null).HasFailed)) &&
        (!NeedsPause || (task.Phase == TaskPhase.Paused && Matches(task.ToRecord(queue: null).Pause))) &&
        (!NeedsDefinition || Matches(task.Definition));

    private bool HasState(TaskRecord task) => State == TaskWords.Retrying
        ? !task.HasOnlyHeldRuns && task.Runs.Any(static run => run.NextAttemptMs != 0)
        : TaskStates.Of(task, NowMs) == State;

    private bool HasState(in TaskFrame task) =>
        task.IsRunning ? HasState(task.ToRecord(queue: null)) : TaskStates.Of(task, NowMs) == State;

    private bool Matches(PauseMessage? pause) => pause is not null
        && (PausedBy is null || pause.By == PausedBy)
        && (PauseTimeMs is null || pause.TimeMs == PauseTimeMs);

    private bool Matches(EncodedDefinition definition)
    {
        // Most definitions do not contain the part at all. This check is faster than finding each field first.
        if (_isPlainPart && definition.Bytes.Length <= MaxBytesSearchedWhole && !TextPart.Has(definition.Bytes, Part))
            return false;
        if (Calendar is not null && definition.Calendar?.Name != Calendar)
            return false;
        if (Set is not null && !definition.Set.SequenceEqual(Set))
            return false;
        if (InFamily is not null && !definition.IsInFamily(InFamily, Type ?? TaskType.OneShot))
            return false;
        if (Match is not null && !definition.HasPattern(Match, Type ?? TaskType.OneShot))
            return false;

        var type = TaskType.Unspecified;
        ReadOnlySpan<byte> name = default;
        ReadOnlySpan<byte> url = default;
        ReadOnlySpan<byte> queue = default;
        var tagsFound = 0;
        var hasPart = Part is null;
        var reader = new WireReader(definition.Bytes);
        while (!reader.AtEnd)
        {
            switch (reader.ReadTag())
            {
                case TypeTag:
                    type = (TaskType)reader.ReadVarint();
                    break;
                case NameTag:
                    name = reader.ReadBytes();
                    break;
                case UrlTag:
                    url = reader.ReadBytes();
                    break;
                case DefinitionTag.Queue:
                    queue = reader.ReadBytes();
                    break;
                case DefinitionTag.Title when !hasPart:
                    hasPart = TextPart.Has(reader.ReadBytes(), Part);
                    break;
                case TagsTag:
                    var tag = reader.ReadBytes();
                    tagsFound += IsAsked(tag) ? 1 : 0;
                    hasPart = hasPart || HasPart(tag);
                    break;
                case var other:
                    reader.Skip(other);
                    break;
            }
        }

        return (Type is null || Type == type)
            && (Queue is null || queue.SequenceEqual(Queue))
            && (NamePrefix is null || name.StartsWith(NamePrefix))
            && (UrlPrefix is null || url.StartsWith(UrlPrefix))
            && tagsFound == Tags.Count
            && (hasPart || TextPart.Has(name, Part) || TextPart.Has(url, Part));
    }

    private bool IsAsked(ReadOnlySpan<byte> tag)
    {
        if (Tags.Count == 0)
            return false;
        ReadKeyAndValue(tag, out var key, out var value);
        foreach (var asked in Tags)
        {
            if (key.SequenceEqual(asked.Name) && value.SequenceEqual(asked.Value))
                return true;
        }

        return false;
    }

    private bool HasPart(ReadOnlySpan<byte> tag)
    {
        ReadKeyAndValue(tag, out var key, out var value);
        if (TextPart.Has(key, Part) || TextPart.Has(value, Part))
            return true;

        // A part such as "am:pay" matches the end of the name and the beginning of the value in team:payments.
        var colon = Part.AsSpan().IndexOf((byte)':');
        return colon >= 0 && TextPart.Ends(key, Part.AsSpan(0, colon)) &&
            TextPart.Begins(value, Part.AsSpan(colon + 1));
    }

    private static void ReadKeyAndValue(
        ReadOnlySpan<byte> tag, out ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
    {
        key = default;
        value = default;
        var reader = new WireReader(tag);
        while (!reader.AtEnd)
        {
            var field = reader.ReadTag();
            if (field == TagKeyTag)
                key = reader.ReadBytes();
            else if (field == TagValueTag)
                value = reader.ReadBytes();
            else
                reader.Skip(field);
        }
    }
}

/// <summary>
/// Searches a UTF-8 text for a part, ignoring the case of the letters A to Z. Searches over many tasks spend most of
/// their time here.
/// </summary>
internal static class TextPart
{
    private const byte CaseBit = 0x20;

    public static bool Has(ReadOnlySpan<byte> text, ReadOnlySpan<byte> part)
    {
        if (part.IsEmpty)
            return true;
        var (lower, upper) = IsLetter(part[0]) ? ((byte)(part[0] | CaseBit), (byte)(part[0] & ~CaseBit))
            : (part[0], part[0]);
        while (text.Length >= part.Length)
        {
            var start = text[..(text.Length - part.Length + 1)].IndexOfAny(lower, upper);
            if (start < 0)
                return false;
            if (Begins(text[start..], part))
                return true;
            text = text[(start + 1)..];
        }

        return false;
    }

    public static bool Begins(ReadOnlySpan<byte> text, ReadOnlySpan<byte> part)
    {
        if (text.Length < part.Length)
            return false;
        for (var i = 0; i < part.Length; i++)
        {
            if (text[i] != part[i] && !((text[i] ^ part[i]) == CaseBit && IsLetter(part[i])))
                return false;
        }

        return true;
    }

    public static bool Ends(ReadOnlySpan<byte> text, ReadOnlySpan<byte> part) =>
        text.Length >= part.Length && Begins(text[(text.Length - part.Length)..], part);

    private static bool IsLetter(byte letter) => (letter | CaseBit) is >= (byte)'a' and <= (byte)'z';
}
