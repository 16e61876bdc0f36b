using System.Buffers;
using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Definitions;

/// <summary>
/// Encodes the command of a create directly from the bytes of the request. The result equals that of the generated
/// types, which a test checks.
/// </summary>
internal static class CreateCommandEncoder
{
    /// <summary>A whole command that creates one task.</summary>
    /// <param name="definition">The encoded definition, in the command.</param>
    public static byte[] EncodeOne(in TaskDraft task, long nowMs, out ReadOnlySpan<byte> definition)
    {
        var definitionBytes = task.EncodedBytes;
        var taskBytes = TaskBytes(definitionBytes, in task, nowMs);
        var createBytes = WireWriter.SizeOfBytes(taskBytes);
        var command = new byte[WireWriter.SizeOfBytes(createBytes)];
        var writer = new WireWriter(command);
        writer.WriteLength(TaskCommand.CreateFieldNumber, createBytes);
        var definitionStart = WriteTask(ref writer, taskBytes, definitionBytes, in task, nowMs);
        definition = command.AsSpan(definitionStart, definitionBytes);
        return command;
    }

    /// <summary>Adds one task to those of a command to be finished by <see cref="EncodeBatch"/>.</summary>
    /// <returns>The encoded definition, in the buffer.</returns>
    public static ReadOnlySpan<byte> Append(IBufferWriter<byte> tasks, in TaskDraft task, long nowMs)
    {
        var definitionBytes = task.EncodedBytes;
        var taskBytes = TaskBytes(definitionBytes, in task, nowMs);
        var fieldBytes = WireWriter.SizeOfBytes(taskBytes);
        var room = tasks.GetSpan(fieldBytes);
        var writer = new WireWriter(room);
        var definitionStart = WriteTask(ref writer, taskBytes, definitionBytes, in task, nowMs);
        tasks.Advance(fieldBytes);
        return room.Slice(definitionStart, definitionBytes);
    }

    /// <summary>A whole command that creates the tasks appended, in an array from this pool.</summary>
    public static ArraySegment<byte> EncodeBatch(ReadOnlySpan<byte> tasks, ArrayPool<byte> pool)
    {
        var commandBytes = WireWriter.SizeOfBytes(tasks.Length);
        var command = new ArraySegment<byte>(pool.Rent(commandBytes), 0, commandBytes);
        new WireWriter(command).WriteBytes(TaskCommand.CreateFieldNumber, tasks);
        return command;
    }

    private static int TaskBytes(int definitionBytes, in TaskDraft task, long nowMs) =>
        NumberBytes(nowMs) + NumberBytes(task.FirstDueMs) + WireWriter.SizeOfBytes(definitionBytes)
        + NumberBytes(task.MostDelayMs) + (task.Plan is { } plan ? WireWriter.SizeOfBytes(plan.CalculateSize()) : 0);

    /// <returns>Where the definition begins.</returns>
    private static int WriteTask(
        ref WireWriter writer, int taskBytes, int definitionBytes, in TaskDraft task, long nowMs)
    {
        writer.WriteLength(CreateTasks.TasksFieldNumber, taskBytes);
        writer.WriteNumber(CreateTask.CreateTimeMsFieldNumber, (ulong)nowMs);
        writer.WriteNumber(CreateTask.FirstDueMsFieldNumber, (ulong)task.FirstDueMs);
        writer.WriteLength(CreateTask.DefinitionFieldNumber, definitionBytes);
        var definitionStart = writer.Written;
        task.Encode(ref writer);
        writer.WriteNumber(CreateTask.MostDelayMsFieldNumber, (ulong)task.MostDelayMs);
        if (task.Plan is { } plan)
            writer.WriteBytes(CreateTask.PlanFieldNumber, plan.ToByteArray());
        return definitionStart;
    }

    private static int NumberBytes(long value) => WireWriter.SizeOfNumber((ulong)value);
}
