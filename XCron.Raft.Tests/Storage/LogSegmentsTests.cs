using XCron.Raft.Storage;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Storage;

/// <summary>What the writer's thread can do in the middle of a read. Two segments have one entry each.</summary>
internal sealed class LogSegmentsTests
{
    private LogSegments _segments = null!;

    [SetUp]
    public void SetUp()
    {
        _segments = new LogSegments();
        for (var index = 1; index <= 2; index++)
        {
            _segments.Add(new LogSegment(new SimulatedDisk().Create("log"), $"log-{index}", default, seed: 0));
            Write(new(index), truncates: false);
        }
    }

    [TearDown]
    public void TearDown() => _segments.Dispose();

    [Test]
    public void A_segment_is_not_removed_while_it_is_being_read()
    {
        var piece = _segments.Pin(new(1), cuts: null)!.Value;

        var duringRead = _segments.TakeOldestBefore(new(2));
        _segments.Unpin(piece.Segment);

        Assert.That(duringRead, Is.Null);
        Assert.That(_segments.TakeOldestBefore(new(2)), Is.SameAs(piece.Segment));
    }

    // Otherwise, one read could return entries of two different logs.
    [Test]
    public void A_read_does_not_continue_after_a_truncation([Values] bool truncates)
    {
        var piece = _segments.Pin(new(1), cuts: null)!.Value;

        Write(new(truncates ? 2 : 3), truncates);

        Assert.That(_segments.Pin(new(2), piece.Cuts) is null, Is.EqualTo(truncates));
    }

    private void Write(LogIndex index, bool truncates)
    {
        var extent = new BatchExtent();
        if (truncates)
            extent.OnTruncate(index);
        extent.OnEntry(index);
        _segments.Advance(extent, _segments.Active.Position, _segments.Active.Position + 100);
    }
}
