using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;
using Google.Protobuf;
using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Encodings;

/// <summary>
/// Reads single fields of a task's definition from its protobuf bytes, without decoding the whole TaskDefinition. Each
/// property searches the bytes for its field. A missing field is 0 or empty. A property may throw
/// <see cref="InvalidDataException"/> if the bytes are invalid, but the definitions in the state have passed
/// <see cref="TryRead"/>.
/// </summary>
internal readonly ref struct EncodedDefinition(ReadOnlySpan<byte> bytes)
{
    /// <summary>How many runs a task remembers unless it has keep_runs.</summary>
    public const int DefaultKeptRuns = 20;

    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    /// <summary>Whether there is no definition, as before a create and after a delete.</summary>
    public bool IsEmpty => Bytes.IsEmpty;

    /// <summary>
    /// A create reads the type a dozen times. It is the first field, so the first two bytes usually have it: its tag,
    /// and a value of one byte.
    /// </summary>
    public TaskType Type
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => Bytes is [(byte)DefinitionTag.Type, < 0x80 and var type, ..]
            ? (TaskType)type
            : (TaskType)NumberAt(DefinitionTag.Type);
    }

    /// <summary>Empty if the task has none.</summary>
    public string Name => Encoding.UTF8.GetString(Utf8Name);

    /// <inheritdoc cref="Name"/>
    public ReadOnlySpan<byte> Utf8Name => BytesAt(DefinitionTag.Name);

    public string Format => Encoding.UTF8.GetString(Utf8Format);

    public ReadOnlySpan<byte> Utf8Format => BytesAt(DefinitionTag.Format);

    /// <summary>Empty if the task has none.</summary>
    public string Title => Encoding.UTF8.GetString(BytesAt(DefinitionTag.Title));

    /// <summary>
    /// The name of the task's set in UTF-8. Empty if the task belongs to no set. A one-time task never does.
    /// </summary>
    public ReadOnlySpan<byte> Set => Type == TaskType.OneShot ? [] : BytesAt(DefinitionTag.Set);

    public Overlap Overlap => (Overlap)NumberAt(DefinitionTag.Overlap);

    /// <summary>The name of the queue in UTF-8. Empty for the default queue.</summary>
    public ReadOnlySpan<byte> Queue => BytesAt(DefinitionTag.Queue);

    /// <summary>Empty if there is none.</summary>
    public ReadOnlySpan<byte> Body => BytesAt(DefinitionTag.Body);

    /// <summary>Empty if there is none.</summary>
    public ReadOnlySpan<byte> Expect => BytesAt(DefinitionTag.Expect);

    /// <summary>Whether max_attempts is 1. An attempt that may have been sent is then never repeated.</summary>
    public bool IsSentAtMostOnce => MaxAttempts == 1;

    /// <summary>0 for a task with retry.for.</summary>
    public int MaxAttempts => NumberAt(DefinitionTag.MaxAttempts);

    public long TimeoutMs => LongAt(DefinitionTag.TimeoutMs);

    public long MinBackoffMs => LongAt(DefinitionTag.MinBackoffMs);

    /// <summary>The option retry.for. 0 for a task whose retries end after max_attempts.</summary>
    public long RetryForMs => LongAt(DefinitionTag.RetryForMs);

    /// <summary>
    /// Whether it is a one-time task with retry.for. Only the retries of such tasks use the node's budget, and their
    /// time can end while they wait for it.
    /// </summary>
    public bool RetriesForTime => Type == TaskType.OneShot && RetryForMs != 0;

    /// <summary>How late a run may start. 0 means no limit.</summary>
    public long DeadlineMs => LongAt(DefinitionTag.DeadlineMs);

    /// <summary>Whether to send no alerts when the task fails.</summary>
    public bool IsWithoutAlert => NumberAt(DefinitionTag.NoAlert) != 0;

    public bool IsAsync => NumberAt(DefinitionTag.AsyncTimeoutMs) != 0;

    /// <summary>The limits of a long job; 0 for a task without async.</summary>
    public (long TimeoutMs, long HeartbeatMs) AsyncLimits =>
        (NumberAt(DefinitionTag.AsyncTimeoutMs), NumberAt(DefinitionTag.AsyncHeartbeatMs));

    /// <summary>How many runs the task remembers.</summary>
    public int KeptRuns => NumberAt(DefinitionTag.KeepRuns) is > 0 and var kept ? kept : DefaultKeptRuns;

    /// <summary>Whether the task is created paused.</summary>
    public bool IsPaused => NumberAt(DefinitionTag.Paused) != 0;

    public bool IsInOrder => Type == TaskType.Periodic && NumberAt(DefinitionTag.InOrder) != 0;

    /// <summary>The names of the tasks that its runs wait for.</summary>
    public string[] Needs =>
        Type == TaskType.Periodic && BytesAt(DefinitionTag.Needs) is [_, ..] names
            ? Encoding.UTF8.GetString(names).Split(' ')
            : [];

    public WatchSpec Watch => Type == TaskType.OneShot
        ? default
        : new(LongAt(DefinitionTag.DoneWithinMs), NumberAt(DefinitionTag.OnlyLatest) != 0);

    /// <summary>Null unless the format is @after.</summary>
    public AfterSchedule? After => FormatWith("@after"u8) is { } format ? ScheduleParser.ReadAfter(format) : null;

    /// <summary>The delay in milliseconds; 0 unless the format is @delay.</summary>
    public long DelayMs => FormatWith("@delay"u8) is { } format ? ScheduleParser.ReadDelayMs(format) : 0;

    /// <summary>Whether the format is @manual. Such a task has no due times, and never finishes.</summary>
    public bool IsManual => FormatWith("@manual"u8) is { } format && ScheduleParser.IsManual(format);

    /// <summary>Null for a task without a calendar. A one-time task never has one.</summary>
    public CalendarSpec? Calendar =>
        Type != TaskType.OneShot && BytesAt(DefinitionTag.Calendar) is [_, ..] name
            ? new CalendarSpec(
                Encoding.UTF8.GetString(name),
                HasChosenSkip ? DayOff.Skip : (DayOff)NumberAt(DefinitionTag.DayOff),
                Find(DefinitionTag.WorkingDays) is { AtEnd: false } days ? (long)days.ReadVarint() : 0)
            : null;

    public bool HasChosenSkip => NumberAt(DefinitionTag.DayOff) == CalendarSpec.ChosenSkip;

    public ScheduleSpec Spec
    {
        get
        {
            var spec = new ScheduleSpec(TaskType.Unspecified, "", "", Misfire.FireOnce);
            var reader = new WireReader(Bytes);
            while (!reader.AtEnd)
            {
                switch (reader.ReadTag())
                {
                    case DefinitionTag.Type:
                        spec.Type = (TaskType)(int)reader.ReadVarint();
                        break;
                    case DefinitionTag.Format:
                        spec.Format = Encoding.UTF8.GetString(reader.ReadBytes());
                        break;
                    case DefinitionTag.Timezone:
                        spec.Timezone = Encoding.UTF8.GetString(reader.ReadBytes());
                        break;
                    case DefinitionTag.Misfire:
                        spec.Misfire = (Misfire)(int)reader.ReadVarint();
                        break;
                    case DefinitionTag.DeadlineMs:
                        spec.DeadlineMs = (long)reader.ReadVarint();
                        break;
                    case DefinitionTag.Overlap:
                        spec.Overlap = (Overlap)(int)reader.ReadVarint();
                        break;
                    case DefinitionTag.JitterMs:
                        spec.JitterMs = (long)reader.ReadVarint();
                        break;
                    case DefinitionTag.StartAtMs:
                        spec.StartAtMs = (long)reader.ReadVarint();
                        break;
                    case DefinitionTag.EndAtMs:
                        spec.EndAtMs = (long)reader.ReadVarint();
                        break;
                    case DefinitionTag.MaxRuns:
                        spec.MaxRuns = (long)reader.ReadVarint();
                        break;
                    case DefinitionTag.AsyncTimeoutMs:
                        spec.IsAsync = reader.ReadVarint() != 0;
                        break;
                    case var tag:
                        reader.Skip(tag);
                        break;
                }
            }

            return spec;
        }
    }

    /// <summary>In UTF-8; empty for one-time tasks.</summary>
    public ReadOnlySpan<byte> Timezone => Type == TaskType.OneShot ? [] : BytesAt(DefinitionTag.Timezone);

    /// <summary>The callback URL; empty if there is none.</summary>
    public string Url => Encoding.UTF8.GetString(Utf8Url);

    public ReadOnlySpan<byte> Utf8Url => BytesAt(DefinitionTag.Url);

    /// <summary>
    /// Writes the <see cref="Family"/> of a task into the buffer. It comes from the task's name, or from its URL if it
    /// has no name.
    /// </summary>
    public ReadOnlySpan<byte> WriteFamily(Span<byte> buffer) =>
        Utf8Name is [_, ..] name ? Family.Of(name, [], buffer) : Family.Of([], Utf8Url, buffer);

    public bool IsInFamily(ReadOnlySpan<byte> family, TaskType type = TaskType.OneShot) =>
        Type == type && WriteFamily(stackalloc byte[Family.MaxBytes]).SequenceEqual(family);

    /// <summary>Whether it is a task of this type that matches a <see cref="NamePattern"/>.</summary>
    public bool HasPattern(ReadOnlySpan<byte> pattern, TaskType type = TaskType.OneShot) =>
        Type == type && NamePattern.Matches(pattern, Utf8Name is [_, ..] name ? name : Utf8Url);

    public static implicit operator EncodedDefinition(ReadOnlySpan<byte> bytes) => new(bytes);

    public static implicit operator EncodedDefinition(byte[]? bytes) => new(bytes);

    public static implicit operator EncodedDefinition(ByteString bytes) => new(bytes.Span);

    /// <summary>
    /// Decodes the whole definition. The body is not copied, so the array must not change afterwards.
    /// </summary>
    public static TaskDefinition Decode(byte[] definition)
    {
        try
        {
            var body = new EncodedDefinition(definition).Body;

            // The body is a slice of the array, so Overlaps gives its offset. It is false if the body is empty.
            if (!definition.AsSpan().Overlaps(body, out var start))
                return TaskDefinition.Parser.ParseFrom(definition);

            // Parse the fields before and after the body, and let the body refer to the array. SizeOfBytes includes the
            // tag and the length that precede the body.
            var end = start + body.Length;
            var before = definition.AsSpan(..(end - WireWriter.SizeOfBytes(body.Length)));
            var decoded = TaskDefinition.Parser.ParseFrom(before);
            decoded.Body = UnsafeByteOperations.UnsafeWrap(definition.AsMemory(start..end));
            decoded.MergeFrom(definition.AsSpan(end));
            return decoded;
        }
        catch (InvalidProtocolBufferException exception)
        {
            throw new InvalidDataException($"No TaskDefinition: {exception.Message}", exception);
        }
    }

    /// <summary>Returns false if the bytes are not a definition.</summary>
    /// <param name="type">The type. A newer version may have written one that this version does not know.</param>
    /// <param name="name">The name in UTF-8; empty if there is none.</param>
    /// <param name="isPaused">Whether to create the task paused.</param>
    public bool TryRead(out TaskType type, out ReadOnlySpan<byte> name, out bool isPaused)
    {
        type = TaskType.Unspecified;
        isPaused = false;
        name = default;
        try
        {
            ReadHead(ref type, ref name, ref isPaused);
            return Utf8.IsValid(name);
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    public override string ToString() => Name;

    /// <summary>Returns the format if it has this word after its first @. Creates no text for other formats.</summary>
    private string? FormatWith(ReadOnlySpan<byte> word)
    {
        var format = BytesAt(DefinitionTag.Format);
        var rest = format[Math.Max(0, format.IndexOf((byte)'@'))..];
        return rest.Length >= word.Length && Ascii.EqualsIgnoreCase(rest[..word.Length], word)
            ? Encoding.UTF8.GetString(format)
            : null;
    }

    private void ReadHead(ref TaskType type, ref ReadOnlySpan<byte> name, ref bool isPaused)
    {
        for (var reader = new WireReader(Bytes); !reader.AtEnd;)
        {
            var tag = reader.ReadTag();
            if (tag == DefinitionTag.Type)
                type = (TaskType)(int)reader.ReadVarint();
            else if (tag == DefinitionTag.Name)
                name = reader.ReadBytes();
            else if (tag == DefinitionTag.Paused)
                isPaused = reader.ReadVarint() != 0;
            else
                reader.Skip(tag);
        }
    }

    private ReadOnlySpan<byte> BytesAt(uint tag) =>
        Find(tag) is { AtEnd: false } value ? value.ReadBytes() : [];

    private int NumberAt(uint tag) => (int)LongAt(tag);

    private long LongAt(uint tag) => Find(tag) is { AtEnd: false } value ? (long)value.ReadVarint() : 0;

    /// <summary>Returns a reader at the value of a field, or at the end if the definition does not have it.</summary>
    private WireReader Find(uint wanted)
    {
        if (SurelyLacks(wanted))
            return default;

        var reader = new WireReader(Bytes);
        while (!reader.AtEnd && reader.ReadTag() is var tag && tag != wanted)
            reader.Skip(tag);
        return reader;
    }

    /// <summary>
    /// A quick check that the definition does not have a field. False means that it may have the field.
    /// </summary>
    /// <remarks>
    /// Most questions are about options that the task does not have. The tags of these options have two bytes. A search
    /// for these bytes is faster than reading all fields, unless it has to pass a large body. Most definitions do not
    /// even contain the first byte, so the search begins with that byte alone.
    /// </remarks>
    private bool SurelyLacks(uint tag)
    {
        const int MaxSearchedBytes = 1024;
        if (tag < 0x80 || Bytes.Length > MaxSearchedBytes)
            return false;

        // The tag is a varint. Its first byte has the low seven bits and the flag 0x80, and its second has the rest.
        var first = Bytes.IndexOf((byte)(tag | 0x80));
        return first < 0 || Bytes[first..].IndexOf([(byte)(tag | 0x80), (byte)(tag >> 7)]) < 0;
    }
}

/// <summary>Lets a caller read the encoded definition in a command or another message, as <c>bytes.View</c>.</summary>
internal static class DefinitionViews
{
    extension(ByteString definition)
    {
        public EncodedDefinition View => definition;
    }

    extension(ReadOnlyMemory<byte> definition)
    {
        public EncodedDefinition View => definition.Span;
    }
}

/// <summary>The parts of a task's definition that decide when it runs.</summary>
internal record struct ScheduleSpec(TaskType Type, string Format, string Timezone, Misfire Misfire)
{
    public Overlap Overlap { get; set; }

    /// <summary>A run is skipped if it cannot start within this time. 0 means no limit.</summary>
    public long DeadlineMs { get; set; }

    public long JitterMs { get; set; }

    public long StartAtMs { get; set; }

    public long EndAtMs { get; set; }

    /// <summary>0 for no limit.</summary>
    public long MaxRuns { get; set; }

    /// <summary>Whether its runs are long jobs.</summary>
    public bool IsAsync { get; set; }
}

/// <summary>The options done_within, which is 0 for a task that is not watched, and only_latest.</summary>
internal record struct WatchSpec(long WithinMs, bool OnlyLatest);

/// <summary>The tags of an encoded TaskDefinition's fields that are read in place.</summary>
internal static class DefinitionTag
{
    public const uint Type = (TaskDefinition.TypeFieldNumber << 3) | WireTag.Varint;
    public const uint Format = (TaskDefinition.FormatFieldNumber << 3) | WireTag.Bytes;
    public const uint Timezone = (TaskDefinition.TimezoneFieldNumber << 3) | WireTag.Bytes;
    public const uint Name = (TaskDefinition.NameFieldNumber << 3) | WireTag.Bytes;
    public const uint Title = (TaskDefinition.TitleFieldNumber << 3) | WireTag.Bytes;
    public const uint Set = (TaskDefinition.SetFieldNumber << 3) | WireTag.Bytes;
    public const uint Url = (TaskDefinition.UrlFieldNumber << 3) | WireTag.Bytes;
    public const uint Body = (TaskDefinition.BodyFieldNumber << 3) | WireTag.Bytes;
    public const uint Expect = (TaskDefinition.ExpectFieldNumber << 3) | WireTag.Bytes;
    public const uint TimeoutMs = (TaskDefinition.TimeoutMsFieldNumber << 3) | WireTag.Varint;
    public const uint MaxAttempts = (TaskDefinition.MaxAttemptsFieldNumber << 3) | WireTag.Varint;
    public const uint MinBackoffMs = (TaskDefinition.MinBackoffMsFieldNumber << 3) | WireTag.Varint;
    public const uint RetryForMs = (TaskDefinition.RetryForMsFieldNumber << 3) | WireTag.Varint;
    public const uint Misfire = (TaskDefinition.MisfireFieldNumber << 3) | WireTag.Varint;
    public const uint DeadlineMs = (TaskDefinition.DeadlineMsFieldNumber << 3) | WireTag.Varint;
    public const uint Overlap = (TaskDefinition.OverlapFieldNumber << 3) | WireTag.Varint;
    public const uint JitterMs = (TaskDefinition.JitterMsFieldNumber << 3) | WireTag.Varint;
    public const uint StartAtMs = (TaskDefinition.StartAtMsFieldNumber << 3) | WireTag.Varint;
    public const uint EndAtMs = (TaskDefinition.EndAtMsFieldNumber << 3) | WireTag.Varint;
    public const uint MaxRuns = (TaskDefinition.MaxRunsFieldNumber << 3) | WireTag.Varint;
    public const uint Paused = (TaskDefinition.PausedFieldNumber << 3) | WireTag.Varint;
    public const uint NoAlert = (TaskDefinition.NoAlertFieldNumber << 3) | WireTag.Varint;
    public const uint AsyncTimeoutMs = (TaskDefinition.AsyncTimeoutMsFieldNumber << 3) | WireTag.Varint;
    public const uint AsyncHeartbeatMs = (TaskDefinition.AsyncHeartbeatMsFieldNumber << 3) | WireTag.Varint;
    public const uint KeepRuns = (TaskDefinition.KeepRunsFieldNumber << 3) | WireTag.Varint;
    public const uint Calendar = (TaskDefinition.CalendarFieldNumber << 3) | WireTag.Bytes;
    public const uint DayOff = (TaskDefinition.DayOffFieldNumber << 3) | WireTag.Varint;
    public const uint WorkingDays = (TaskDefinition.WorkingDaysFieldNumber << 3) | WireTag.Varint;
    public const uint DoneWithinMs = (TaskDefinition.DoneWithinMsFieldNumber << 3) | WireTag.Varint;
    public const uint OnlyLatest = (TaskDefinition.OnlyLatestFieldNumber << 3) | WireTag.Varint;
    public const uint InOrder = (TaskDefinition.InOrderFieldNumber << 3) | WireTag.Varint;
    public const uint Needs = (TaskDefinition.NeedsFieldNumber << 3) | WireTag.Bytes;
    public const uint Queue = (TaskDefinition.QueueFieldNumber << 3) | WireTag.Bytes;
}
