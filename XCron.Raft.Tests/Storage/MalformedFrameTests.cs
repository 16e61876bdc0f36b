using XCron.Raft.Storage;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Storage;

/// <summary>Frames with valid checksums and a content that the log never writes, as a bug could leave them.</summary>
internal sealed class MalformedFrameTests
{
    private static readonly string Segment = LogSegment.NameFor(1);

    private static readonly byte[] Position = Record(RecordKind.Position, 0, 0);

    private static readonly Dictionary<string, byte[]> MalformedRecords = new()
    {
        ["UnknownKind"] = [99],
        ["CutNumber"] = Record(RecordKind.Commit, 0)[..^1],
        ["CutEntryHead"] = Entry(1, payloadBytes: 0)[..3],
        ["CutPayload"] = Entry(1, payloadBytes: 1),
        ["NegativeLength"] = Entry(1, payloadBytes: -1),
        ["GapBeforeEntry"] = Entry(2, payloadBytes: 0),
        ["PositionInBatch"] = Position,
    };

    private static IEnumerable<string> Malformations => MalformedRecords.Keys;

    [Test]
    public void A_well_formed_batch_is_read()
    {
        var disk = WithFrames((FrameKind.Opening, 1, Position), (FrameKind.Batch, 1, Entry(1, payloadBytes: 0)));

        using var log = Sample.Open(disk);

        Assert.That(log.Recovery.Entries, Has.Count.EqualTo(1));
    }

    [TestCaseSource(nameof(Malformations))]
    public void A_malformed_record_is_damage(string name) =>
        AssertDamaged((FrameKind.Opening, 1, Position), (FrameKind.Batch, 1, MalformedRecords[name]));

    [Test]
    public void A_batch_with_another_number_of_records_than_its_head_says_is_damage() =>
        AssertDamaged((FrameKind.Opening, 1, Position), (FrameKind.Batch, 2, Entry(1, payloadBytes: 0)));

    [Test]
    public void A_segment_has_one_opening_and_begins_with_it()
    {
        AssertDamaged((FrameKind.Batch, 1, Entry(1, payloadBytes: 0)));
        AssertDamaged((FrameKind.Opening, 1, Position), (FrameKind.Opening, 1, Position));
    }

    [Test]
    public void An_opening_without_a_position_is_damage() =>
        AssertDamaged((FrameKind.Opening, 1, Record(RecordKind.Commit, 0)));

    private static void AssertDamaged(params (FrameKind Kind, int Records, byte[] Body)[] frames) =>
        Assert.That(() => Sample.Open(WithFrames(frames)), Throws.TypeOf<LogDamagedException>());

    private static byte[] Record(RecordKind kind, params long[] numbers) =>
        [(byte)kind, .. numbers.SelectMany(BitConverter.GetBytes)];

    /// <summary>An entry of term 1 that claims to have this payload, but has none.</summary>
    private static byte[] Entry(long index, int payloadBytes) =>
    [
        (byte)RecordKind.Entry, (byte)EntryKind.Command, .. BitConverter.GetBytes(payloadBytes),
        .. new[] { index, 1, 0, 0, 0 }.SelectMany(BitConverter.GetBytes),
    ];

    private static SimulatedDisk WithFrames(params (FrameKind Kind, int Records, byte[] Body)[] frames)
    {
        var bytes = new byte[4096];
        var seed = new SegmentHeader
        {
            Identity = Sample.Identity, FirstSequence = 1, FileBytes = bytes.Length, SealedBytes = 0, Recycled = false,
        }.Encode(bytes);
        var (offset, sequence, chain) = (SegmentHeader.Bytes, 0L, seed);
        foreach (var (kind, records, body) in frames)
        {
            var header = new FrameHeader
            {
                BodyBytes = body.Length,
                DurableUpTo = sequence,
                Sequence = ++sequence,
                Previous = chain,
                Kind = kind,
                Records = records,
            };
            body.CopyTo(bytes, offset + FrameHeader.Bytes);
            chain = header.Seal(bytes.AsSpan(offset), seed);
            offset += (int)header.FrameBytes;
        }

        var disk = new SimulatedDisk();
        disk.Put(Segment, bytes);
        return disk;
    }
}
