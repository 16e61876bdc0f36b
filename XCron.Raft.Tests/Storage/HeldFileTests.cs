using XCron.Raft.Storage;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Storage;

/// <summary>On Windows, a file cannot be renamed or deleted while a copy tool or a virus scanner reads it.</summary>
internal sealed class HeldFileTests
{
    [Test]
    public void The_log_goes_on_without_a_gap_whichever_files_are_held([Range(1, 20)] int seed)
    {
        var (disk, random) = (new SimulatedDisk(), new Random(seed));
        var log = Sample.Open(disk);
        for (var index = 1; index <= 300; index++)
        {
            if (index % 25 == 1)
                disk.Held = [.. disk.List().Order(StringComparer.Ordinal).Where(_ => random.Next(2) == 0).Take(5)];
            log.Write(Sample.Entry(index, payloadBytes: random.Next(10) == 0 ? 5000 : 700));
            log.PrepareSpare();
            if (index % 10 == 0)
                log.CompactTo(new(index - 5));
        }

        log.Dispose();
        disk.Crash(random);
        using var reopened = Sample.Open(disk, snapshot: Sample.Mark(295, 1));
        disk.Held = [];
        reopened.CompactTo(new(295));

        Assert.That(reopened.Recovery.Entries, Has.Count.EqualTo(5));
        Assert.That(disk.Segments(), Has.Length.LessThan(8));
    }

    [Test]
    public void A_held_snapshot_keeps_no_other_and_is_deleted_later()
    {
        var disk = new SimulatedDisk();
        var store = new SnapshotStore(disk, Sample.Identity);
        foreach (var index in (int[])[1, 2, 3])
            Sample.WriteSnapshot(store, Sample.Mark(index, 1), []);
        var names = disk.List().Order(StringComparer.Ordinal).ToArray();
        disk.Held = [names[0]];

        store.DeleteOlderThan(Sample.Mark(3, 1));
        Assert.That(disk.List(), Is.EquivalentTo([names[0], names[2]]));

        disk.Held = [];
        store.DeleteOlderThan(Sample.Mark(3, 1));
        Assert.That(disk.List(), Is.EqualTo([names[2]]));
    }
}
