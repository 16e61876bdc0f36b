using System.Collections;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

/// <summary>The generated classes are the model. A field of tasks.proto that the codec lacks fails here.</summary>
internal sealed class RecordCodecTests
{
    [Test]
    public void Every_field_is_read_and_written_as_the_generated_classes_do_it([Range(1, 4)] int seed)
    {
        var random = new Random(seed);
        for (var round = 0; round < 200; round++)
        {
            var message = RecordOf(random, share: round == 0 ? 1 : random.NextDouble());
            using var expected = new MemoryStream();
            message.WriteDelimitedTo(expected);

            var frame = TaskFrame.ToBytes(RecordCodec.Read(message.ToByteArray(), queue: null));

            Assert.That(Convert.ToHexString(frame), Is.EqualTo(Convert.ToHexString(expected.ToArray())));
        }
    }

    [Test]
    [Category("Slow")]
    public void A_frame_is_measured_in_any_room_that_is_too_small()
    {
        var record = RecordCodec.Read(RecordOf(new Random(1), share: 1).ToByteArray(), queue: null);
        var room = TaskFrame.ToBytes(record);

        var lengths = Enumerable.Range(0, room.Length)
            .Select(bytes => RecordCodec.WriteFrame(record, room.AsSpan(..bytes)));

        Assert.That(lengths.Distinct(), Is.EqualTo([room.Length]));
    }

    [TestCase(new byte[] { 0x08, 1, 0xf8, 0x07, 1 }, "Field 127 of a task")]
    [TestCase(new byte[] { 0x20, 1, 0x08, 1 }, "Field 1 of a task")]
    [TestCase(new byte[] { 0x6a, 3, 0xf8, 0x07, 1 }, "Field 127 of an open run")]
    [TestCase(new byte[] { 0x72, 3, 0xf8, 0x07, 1 }, "Field 127 of a finished run")]
    [TestCase(new byte[] { 0x28, 99 }, "unknown phase 99")]
    [TestCase(new byte[] { 0x72, 2, 0x20, 99 }, "unknown status 99")]
    [TestCase(new byte[] { 0x1a, 5, 1 }, "before the end")]
    public void What_this_version_cannot_have_written_is_refused(byte[] message, string error) =>
        Assert.That(
            () => RecordCodec.Read(message, queue: null),
            Throws.TypeOf<InvalidDataException>().With.Message.Contains(error));

    private static TaskRecordMessage RecordOf(Random random, double share)
    {
        var message = (TaskRecordMessage)Fill(TaskRecordMessage.Descriptor, random, share);
        if (message.OpenRun is null)
            message.MoreRuns.Clear();
        foreach (var run in message.MoreRuns.Append(message.OpenRun).Where(run => run?.Job is not null))
        {
            // A job has a token. Only a worker can be stopping, and then no session has the run.
            run!.Job.Secrets = ByteString.CopyFrom(random.GetItems<byte>([0, 1, 0xff], 16 * random.Next(1, 4)));
            run.Job.Stopping &= run.Job.AcceptedMs != 0;
            run.ClaimedBy = run.Job.AcceptedMs != 0 ? null : run.ClaimedBy;
        }

        // Only the last backfill has times, and its numbers fit them.
        foreach (var backfill in message.Backfill?.Backfills ?? [])
            backfill.Times.Clear();
        if (message.Backfill?.Backfills is [.., { Steps.Count: > 0 } active])
        {
            active.Times.Add(random.NextInt64(1, long.MaxValue));
            (active.Total, active.Done, active.Step) = (3, 2, 1);
        }

        if (message.Backfill?.CalculateSize() == 0)
            message.Backfill = null;
        if (message.Ledger is { } ledger)
        {
            // Three numbers make a debt, and the last has its state, status and work.
            ledger.Debts.Insert(0, random.NextInt64());
            ledger.Debts.AddRange(ledger.Debts.Count == 1 ? [-5, 0] : []);
            ledger.Debts[2] = random.Next(3) | (random.Next(4) << 2) | (random.Next(5) << 4);
        }

        // Three numbers make an unresolved time, and the last has its two flags and its work.
        if (message.UnresolvedTimes is not null)
            message.UnresolvedTimes = new() { Numbers = { random.NextInt64(), random.Next(), random.Next(5 << 2) } };
        return message;
    }

    /// <summary>Sets this share of the fields. A session has all of them, or else it would be no session.</summary>
    private static IMessage Fill(MessageDescriptor descriptor, Random random, double share)
    {
        var message = descriptor.Parser.ParseFrom([]);
        foreach (var field in descriptor.Fields.InFieldNumberOrder())
        {
            if (random.NextDouble() >= share && descriptor != Session.Descriptor)
                continue;
            if (!field.IsRepeated)
                field.Accessor.SetValue(message, ValueOf(field, random, share));
            for (var i = 0; field.IsRepeated && i < 2; i++)
                ((IList)field.Accessor.GetValue(message)).Add(ValueOf(field, random, share));
        }

        return message;
    }

    private static object ValueOf(FieldDescriptor field, Random random, double share) => field.FieldType switch
    {
        FieldType.Int32 when field.Name is "phase" or "status" or "work" or "marks" => random.Next(1, 3),
        FieldType.Int64 when field.Name is "next_delay_ms" => (long)random.Next(),
        FieldType.Int32 => random.Next(int.MinValue, int.MaxValue) >> random.Next(31),
        FieldType.Double => random.NextDouble(),
        FieldType.Int64 or FieldType.SInt64 or FieldType.SFixed64 =>
            random.NextInt64(long.MinValue, long.MaxValue) >> random.Next(63),
        FieldType.UInt64 or FieldType.Fixed64 => ((ulong)random.NextInt64() << 1) | 1,
        FieldType.Bool => true,
        FieldType.String => string.Concat(Enumerable.Repeat("a支😀", random.Next(30))),
        FieldType.Bytes => ByteString.CopyFrom(random.GetItems<byte>([0, 1, 0xff], random.Next(3) * random.Next(200))),
        FieldType.Message => Fill(field.MessageType, random, share),
        _ => throw new NotSupportedException($"Add a value for {field.FullName}."),
    };
}
