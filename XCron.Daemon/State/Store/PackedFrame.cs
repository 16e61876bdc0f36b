using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Store;

/// <summary>
/// The shorter form of a <see cref="TaskFrame"/> that the store uses for a task in a named queue. It has the number of
/// the queue instead of its name, and is never longer than the frame of the same task without a queue. With the name, a
/// million tasks in a hundred queues took 5 % more memory in "bench scale". A packed frame never leaves the store, so
/// snapshots have the names.
/// </summary>
/// <remarks>
/// <code>
/// frame:  length | tag id | tag create time | tag length (front, queue field, back) | other fields
/// packed: length | number | id | create time | length front | length back | other fields
/// </code>
/// Front and back are the fields of the definition before and after the queue. The three tags that are left out make
/// room for the number, which has two bytes, and for the length of the back, which is short.
/// </remarks>
internal readonly ref struct PackedFrame
{
    /// <summary>
    /// Added to the queue's number, so that its first byte differs from the tag with which a frame begins.
    /// <see cref="IsPacked"/> relies on that.
    /// </summary>
    private const int QueueNumberOffset = 0x80;

    private readonly TaskQueue _queue;

    // Both stay encoded, because most frames are only copied.
    private readonly ReadOnlySpan<byte> _id;
    private readonly ReadOnlySpan<byte> _createTimeMs;

    private readonly ReadOnlySpan<byte> _front;
    private readonly ReadOnlySpan<byte> _back;
    private readonly ReadOnlySpan<byte> _otherFields;

    /// <summary>Takes a frame apart. Its definition must name the queue.</summary>
    /// <exception cref="InvalidDataException">The frame is not encoded as this version does it.</exception>
    public PackedFrame(ReadOnlySpan<byte> frame, TaskQueue queue)
    {
        _queue = queue;
        var fields = new WireReader(TaskFrame.MessageOf(frame));
        _id = fields.TryReadTag(TaskFrame.IdTag) ? fields.ReadEncodedVarint() : Zero;
        _createTimeMs = fields.TryReadTag(TaskFrame.CreateTimeTag) ? fields.ReadEncodedVarint() : Zero;
        var definition = fields.TryReadTag(TaskFrame.DefinitionTag) ? fields.ReadBytes() : [];
        _otherFields = fields.Rest;

        // Any occurrence will do, even in the body, because the same bytes are put back at the same position.
        var start = definition.LastIndexOf(queue.EncodedField);
        if (start < 0)
            throw new InvalidDataException($"The frame of task {Decode(_id)} does not name its queue {queue.Name}.");
        _front = definition[..start];
        _back = definition[(start + queue.EncodedField.Length)..];
    }

    /// <summary>Reads a packed frame.</summary>
    public PackedFrame(ReadOnlySpan<byte> packed, QueueTable queues)
    {
        var parts = new WireReader(TaskFrame.MessageOf(packed));
        _queue = queues[(int)parts.ReadVarint() - QueueNumberOffset];
        _id = parts.ReadEncodedVarint();
        _createTimeMs = parts.ReadEncodedVarint();
        _front = parts.ReadBytes();
        _back = parts.ReadBytes();
        _otherFields = parts.Rest;
    }

    public int PackedBytes => WithLength(PackedMessageBytes);

    public int FrameBytes => WithLength(MessageBytes);

    /// <summary>The encoded number 0. A frame leaves out a field with this value, but a packed frame has it.</summary>
    private static ReadOnlySpan<byte> Zero => [0];

    private int PackedMessageBytes =>
        WireWriter.SizeOfVarint((ulong)(QueueNumberOffset + _queue.Number)) + _id.Length + _createTimeMs.Length
        + WithLength(_front.Length) + WithLength(_back.Length) + _otherFields.Length;

    private int MessageBytes =>
        SizeOfField(_id) + SizeOfField(_createTimeMs) + WireWriter.SizeOfBytes(DefinitionBytes) + _otherFields.Length;

    private int DefinitionBytes => _front.Length + _queue.EncodedField.Length + _back.Length;

    /// <summary>Whether these bytes of a page are a packed frame. Otherwise, they are a frame.</summary>
    public static bool IsPacked(ReadOnlySpan<byte> stored) => TaskFrame.MessageOf(stored) is [>= QueueNumberOffset, ..];

    /// <summary>Reads only the id. This also works for outdated frames, whose queue may have been deleted.</summary>
    public static TaskId IdOf(ReadOnlySpan<byte> packed)
    {
        var parts = new WireReader(TaskFrame.MessageOf(packed));
        parts.ReadVarint();
        return new TaskId((long)parts.ReadVarint());
    }

    /// <inheritdoc cref="TaskFrame.IsNew"/>
    public bool IsNew()
    {
        Span<byte> frame = stackalloc byte[FrameBytes];
        WriteFrame(frame);
        return new TaskFrame(frame).IsNew;
    }

    public byte[] ToDefinition() => [.. _front, .. _queue.EncodedField, .. _back];

    /// <summary>
    /// Decodes the parts directly. Writing the frame first made each run in "bench scale" 2 % more expensive.
    /// </summary>
    public TaskRecord ToRecord() => RecordCodec.Read(
        new TaskId(Decode(_id)), Decode(_createTimeMs), ToDefinition(), _queue, new FieldReader(_otherFields));

    public void WritePacked(Span<byte> destination)
    {
        var writer = new WireWriter(destination);
        writer.WriteVarint((ulong)PackedMessageBytes);
        writer.WriteVarint((ulong)(QueueNumberOffset + _queue.Number));
        writer.Write(_id);
        writer.Write(_createTimeMs);
        writer.WriteVarint((ulong)_front.Length);
        writer.Write(_front);
        writer.WriteVarint((ulong)_back.Length);
        writer.Write(_back);
        writer.Write(_otherFields);
    }

    /// <summary>Writes the original frame.</summary>
    public void WriteFrame(Span<byte> destination)
    {
        var writer = new WireWriter(destination);
        writer.WriteVarint((ulong)MessageBytes);
        WriteField(ref writer, TaskFrame.IdTag, _id);
        WriteField(ref writer, TaskFrame.CreateTimeTag, _createTimeMs);
        writer.WriteLength(TaskRecordMessage.DefinitionFieldNumber, DefinitionBytes);
        writer.Write(_front);
        writer.Write(_queue.EncodedField);
        writer.Write(_back);
        writer.Write(_otherFields);
    }

    private static long Decode(ReadOnlySpan<byte> number) => (long)new WireReader(number).ReadVarint();

    private static int SizeOfField(ReadOnlySpan<byte> number) => number is [0] ? 0 : 1 + number.Length;

    private static void WriteField(ref WireWriter writer, uint tag, scoped ReadOnlySpan<byte> number)
    {
        if (number is [0])
            return;
        writer.WriteVarint(tag);
        writer.Write(number);
    }

    private static int WithLength(int bytes) => WireWriter.SizeOfVarint((ulong)bytes) + bytes;
}
