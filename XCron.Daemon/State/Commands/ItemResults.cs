using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Writes and reads the results of a create or a batch, one <see cref="ItemResult"/> for each task or item. The bytes
/// are a CreateTasksResult of protobuf. Every create needs them, so the generated classes are not used.
/// </summary>
internal static class ItemResults
{
    // An answer is one ItemResult. The message repeats this field for each.
    private const int AnswerField = 1;
    private const uint AnswerTag = (AnswerField << 3) | WireTag.Bytes;

    // The fields within an answer.
    private const int CodeField = 1;
    private const int IdField = 2;
    private const int ExistingField = 3;
    private const uint CodeTag = (CodeField << 3) | WireTag.Varint;
    private const uint IdTag = (IdField << 3) | WireTag.Varint;
    private const uint ExistingTag = (ExistingField << 3) | WireTag.Varint;

    public static byte[] Encode(ReadOnlySpan<ItemResult> answers)
    {
        var totalBytes = 0;
        foreach (var answer in answers)
            totalBytes += WireWriter.SizeOfBytes(SizeOf(answer));

        var encoded = new byte[totalBytes];
        var writer = new WireWriter(encoded);
        foreach (var answer in answers)
        {
            writer.WriteLength(AnswerField, SizeOf(answer));
            writer.WriteNumber(CodeField, (ulong)answer.Code);
            writer.WriteNumber(IdField, (ulong)answer.Id.Value);
            writer.WriteNumber(ExistingField, answer.Existing ? 1UL : 0);
        }

        return encoded;
    }

    /// <summary>Reads the answers in the order of the tasks.</summary>
    /// <exception cref="InvalidDataException">The bytes are no CreateTasksResult.</exception>
    public static ItemResult[] Decode(ReadOnlySpan<byte> encoded)
    {
        var answers = new List<ItemResult>();
        var reader = new WireReader(encoded);
        while (!reader.AtEnd)
            answers.Add(ReadNext(ref reader));
        return [.. answers];
    }

    /// <summary>Reads the answer to a command with a single task.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a CreateTasksResult with one task.</exception>
    public static ItemResult DecodeSingle(ReadOnlySpan<byte> encoded)
    {
        var reader = new WireReader(encoded);
        var answer = ReadNext(ref reader);
        return reader.AtEnd ? answer : throw new InvalidDataException("There is more than one answer.");
    }

    private static ItemResult ReadNext(ref WireReader outer)
    {
        var tag = outer.ReadTag();
        if (tag != AnswerTag)
            throw new InvalidDataException($"A CreateTasksResult has no field {tag >> 3}.");

        var code = 0;
        var id = 0L;
        var existing = false;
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

    private static int SizeOf(ItemResult answer) =>
        WireWriter.SizeOfNumber((ulong)answer.Code)
        + WireWriter.SizeOfNumber((ulong)answer.Id.Value)
        + WireWriter.SizeOfNumber(answer.Existing ? 1UL : 0);
}

/// <summary>The result of creating one task, or of one item of a batch.</summary>
/// <param name="Code">A <see cref="ResultCode"/>.</param>
/// <param name="Id">The id of the new task, or of an existing task with the same name.</param>
/// <param name="Existing">Whether the same task already existed under this name, or the repair was made before.</param>
internal readonly record struct ItemResult(int Code, TaskId Id, bool Existing)
{
    /// <summary>A result that has only a code, and names no task.</summary>
    public static ItemResult Of(int code) => new(code, Id: default, Existing: false);

    /// <summary>For a retry, a run by hand or a dismissal.</summary>
    public static ItemResult OfRepair(TaskCommand repair, ApplyResult result)
    {
        var wasMade = result.Code == ResultCode.Ok && (repair.Dismiss is null
            ? ChangeResult.Decode(result.Data.Span).Existing
            : DismissResult.Parser.ParseFrom(result.Data.Span).Dismissed == 0);
        return new((int)result.Code, Id: default, wasMade);
    }
}
