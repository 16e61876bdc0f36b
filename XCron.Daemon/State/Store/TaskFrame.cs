using System.Runtime.CompilerServices;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Store;

/// <summary>
/// A view of a <em>frame</em>, which is one task as bytes: a length and a TaskRecordMessage. The store, snapshots and
/// scans all use this format. The view reads only the fields by which readers choose tasks, because most readers skip
/// most tasks. Its properties mean the same as those of <see cref="TaskRecord"/>. <see cref="RecordCodec"/> writes and
/// decodes whole tasks.
/// </summary>
internal readonly ref struct TaskFrame
{
    public const uint IdTag = (TaskRecordMessage.TaskIdFieldNumber << 3) | WireTag.Varint;
    public const uint CreateTimeTag = (TaskRecordMessage.CreateTimeMsFieldNumber << 3) | WireTag.Varint;
    public const uint DefinitionTag = (TaskRecordMessage.DefinitionFieldNumber << 3) | WireTag.Bytes;

    private const uint RevisionTag = (TaskRecordMessage.RevisionFieldNumber << 3) | WireTag.Varint;
    private const uint PhaseTag = (TaskRecordMessage.PhaseFieldNumber << 3) | WireTag.Varint;
    private const uint NextDueTag = (TaskRecordMessage.NextDueMsFieldNumber << 3) | WireTag.Varint;
    private const uint QueuedDueTag = (TaskRecordMessage.QueuedDueMsFieldNumber << 3) | WireTag.Varint;
    private const uint ExpireAtTag = (TaskRecordMessage.ExpireAtMsFieldNumber << 3) | WireTag.Varint;
    private const uint FailCountTag = (TaskRecordMessage.FailCountFieldNumber << 3) | WireTag.Varint;
    private const uint OpenRunTag = (TaskRecordMessage.OpenRunFieldNumber << 3) | WireTag.Bytes;
    private const uint FollowersTag = (TaskRecordMessage.FollowersFieldNumber << 3) | WireTag.Bytes;
    private const uint KeptUntilTag = (TaskRecordMessage.KeptUntilMsFieldNumber << 3) | WireTag.Varint;
    private const uint NextDelayTag = (TaskRecordMessage.NextDelayMsFieldNumber << 3) | WireTag.Varint;

    private readonly ReadOnlySpan<byte> _message;

    /// <param name="frames">One or more frames. Reads the first one.</param>
    /// <exception cref="InvalidDataException">The bytes end too early.</exception>
    public TaskFrame(ReadOnlySpan<byte> frames)
    {
        _message = MessageOf(frames);
        var reader = new WireReader(_message);

        // A new task has only the fields of the first seven cases. Any other field shows that the task is not new.
        while (!reader.AtEnd)
        {
            switch (reader.ReadTag())
            {
                case IdTag:
                    Id = new TaskId((long)reader.ReadVarint());
                    break;
                case CreateTimeTag:
                    CreateTimeMs = (long)reader.ReadVarint();
                    break;
                case DefinitionTag:
                    Definition = reader.ReadBytes();
                    break;
                case RevisionTag:
                    Revision = (long)reader.ReadVarint();
                    break;
                case PhaseTag:
                    Phase = (TaskPhase)(int)reader.ReadVarint();
                    break;
                case NextDueTag:
                    NextDueMs = (long)reader.ReadVarint();
                    break;
                case NextDelayTag:
                    NextDelayMs = (long)reader.ReadVarint();
                    break;
                case QueuedDueTag:
                    QueuedDueMs = (long)reader.ReadVarint();
                    IsNew = false;
                    break;
                case ExpireAtTag:
                    ExpireAtMs = (long)reader.ReadVarint();
                    IsNew = false;
                    break;
                case FailCountTag:
                    FailCount = (long)reader.ReadVarint();
                    IsNew = false;
                    break;
                case OpenRunTag:
                    IsRunning = true;
                    reader.ReadBytes();
                    IsNew = false;
                    break;
                case FollowersTag:
                    HasFollowers = true;
                    reader.ReadBytes();
                    IsNew = false;
                    break;
                case KeptUntilTag:
                    IsKeptFailure = reader.ReadVarint() != 0;
                    IsNew = false;
                    break;
                case var other:
                    reader.Skip(other);
                    IsNew = false;
                    break;
            }
        }
    }

    public int MessageBytes => _message.Length;

    public TaskId Id { get; }

    public EncodedDefinition Definition { get; }

    public long CreateTimeMs { get; }

    public long Revision { get; }

    public TaskPhase Phase { get; }

    public long NextDueMs { get; init; }

    public long NextDelayMs { get; }

    public long NextRunMs => NextDueMs == 0 ? 0 : NextDueMs + NextDelayMs;

    public long QueuedDueMs { get; }

    public long ExpireAtMs { get; }

    public long FailCount { get; }

    /// <summary>
    /// False if the task surely has no failed run. FailCount alone is not enough, because it leaves out a failed run
    /// while that run is open again.
    /// </summary>
    public bool MayHaveFailed => FailCount > 0 || IsRunning;

    /// <summary>Whether the task is new: it has no runs and no skipped due times, and is not finished.</summary>
    public bool IsNew { get; } = true;

    public bool HasFollowers { get; }

    /// <summary>Whether it has a <see cref="TaskRecord.KeptUntilMs"/>.</summary>
    public bool IsKeptFailure { get; }

    /// <summary>Whether a run is open.</summary>
    public bool IsRunning { get; }

    /// <summary>
    /// Whether this is a new task, encoded as this version does it. All others must be checked by a strict parser.
    /// The lengths are compared, because a frame is longer if it has a field twice, for example.
    /// </summary>
    public bool IsCanonicalNew =>
        IsNew && Phase is >= TaskPhase.Scheduled and <= TaskPhase.Expired && NextDelayMs is >= 0 and <= int.MaxValue
        && SizeOfNew(Id, CreateTimeMs, Definition.Bytes.Length, Revision, Phase, NextDueMs, NextDelayMs)
        == _message.Length;

    /// <summary>
    /// No run of the task is due before this time, paused or not. It is 0 if a run is open or waits, and
    /// <see cref="long.MaxValue"/> if the task has no next due time.
    /// </summary>
    public long EarliestRunMs => EarliestRunOf(IsRunning || QueuedDueMs != 0, NextDueMs);

    /// <inheritdoc cref="EarliestRunMs"/>
    public static long EarliestRunOf(TaskRecord record) =>
        EarliestRunOf(!record.Runs.IsEmpty || record.QueuedDueMs != 0, record.NextDueMs);

    /// <summary>The length of the first frame, including its prefix.</summary>
    public static int LengthOf(ReadOnlySpan<byte> frames)
    {
        var message = MessageOf(frames);
        return WireWriter.SizeOfVarint((ulong)message.Length) + message.Length;
    }

    /// <summary>The message in the first frame.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ReadOnlySpan<byte> MessageOf(ReadOnlySpan<byte> frames)
    {
        var length = 0;
        for (var prefix = 0; ; prefix++)
        {
            length |= (frames[prefix] & 0x7f) << (7 * prefix);
            if (frames[prefix] < 0x80)
                return frames.Slice(prefix + 1, length);
        }
    }

    /// <summary>Reads only the id, which is the first field. It follows a tag of one byte.</summary>
    public static TaskId IdOf(ReadOnlySpan<byte> frames)
    {
        var reader = new WireReader(MessageOf(frames)[1..]);
        return new TaskId((long)reader.ReadVarint());
    }

    /// <param name="queue">The queue that the definition names. Callers that only read the runs pass null.</param>
    public TaskRecord ToRecord(TaskQueue? queue) => RecordCodec.Read(_message, queue);

    public static byte[] ToBytes(TaskRecord record)
    {
        // With an empty destination, WriteFrame only returns the length.
        var frame = new byte[RecordCodec.WriteFrame(record, [])];
        RecordCodec.WriteFrame(record, frame);
        return frame;
    }

    private static long EarliestRunOf(bool hasRun, long nextDueMs)
    {
        if (hasRun)
            return 0;
        return nextDueMs == 0 ? long.MaxValue : nextDueMs;
    }

    /// <summary>The length of the message that this version writes for a new task with these fields.</summary>
    private static int SizeOfNew(
        TaskId id, long createTimeMs, int definition, long revision, TaskPhase phase, long nextDueMs,
        long nextDelayMs) =>
        WireWriter.SizeOfNumber((ulong)id.Value) + WireWriter.SizeOfNumber((ulong)createTimeMs)
        + (definition == 0 ? 0 : WireWriter.SizeOfBytes(definition)) + WireWriter.SizeOfNumber((ulong)revision)
        + WireWriter.SizeOfNumber((ulong)phase) + WireWriter.SizeOfNumber((ulong)nextDueMs)
        + WireWriter.SizeOfNumber(TaskRecordMessage.NextDelayMsFieldNumber, (ulong)nextDelayMs);
}
