using System.Buffers;
using Google.Protobuf;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The format of a snapshot: a SnapshotHeader and then all records, sorted by shard and id. Each message is preceded by
/// its length. Nothing depends on the order of a hash table, so equal states have equal bytes.
/// </summary>
internal static class SnapshotFormat
{
    public const uint Version = 1;

    public static void Write(IMessage message, IBufferWriter<byte> destination)
    {
        const int MaxLengthBytes = 5;
        var length = new WireWriter(destination.GetSpan(MaxLengthBytes));
        length.WriteVarint((ulong)message.CalculateSize());
        destination.Advance(length.Written);
        message.WriteTo(destination);
    }

    public static SnapshotHeader HeaderOf(
        OwnerTable owners, ReadOnlySpan<long> counters, QueueTable queues, int taskCount)
    {
        var header = new SnapshotHeader { Format = Version, TaskCount = taskCount };
        owners.Current.WriteTo(header);

        // A MapField is written in the order in which its elements were inserted.
        for (var i = 0; i < counters.Length; i++)
        {
            if (i < CounterNames.CountOf02 || counters[i] != 0)
                header.Counters.Add(CounterNames.All[i], counters[i]);
        }

        header.Queues.Add(queues.All.Select(QueueFormat.MessageOf));
        return header;
    }

    /// <summary>
    /// Both conversions go through the bytes of <see cref="RecordCodec"/>, which alone knows the fields.
    /// </summary>
    public static TaskRecordMessage MessageOf(TaskRecord record)
    {
        // Most records fit, and so are encoded only once.
        Span<byte> frame = stackalloc byte[1024];
        var length = RecordCodec.WriteFrame(record, frame);
        return TaskRecordMessage.Parser.ParseFrom(
            TaskFrame.MessageOf(length <= frame.Length ? frame[..length] : TaskFrame.ToBytes(record)));
    }

    public static TaskRecord RecordOf(TaskRecordMessage message, TaskQueue? queue) =>
        RecordCodec.Read(message.ToByteArray(), queue);
}
