using XCron.Raft.Storage;
using XCron.Raft.Tests.Core;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Storage;

/// <summary>What a log returns and applies when it is opened, and how it fits the snapshot.</summary>
internal sealed class LogReplayTests
{
    [TestCase(0, new long[] { 1, 2, 3, 4 })]
    [TestCase(1, new long[] { 2, 3, 4 })]
    public void Committed_entries_after_the_snapshot_are_applied_once_and_the_others_returned(
        long snapshot, long[] expected)
    {
        var disk = new SimulatedDisk();
        using (var log = Sample.Open(disk))
        {
            Write(log, Sample.Entries(1, 3), commit: 2);
            Write(log, Sample.Entries(4, 1), commit: 2);
            Write(log, Sample.Entries(5, 2), commit: 4);
        }

        var batches = new List<LogEntry[]>();
        using var opened = Sample.Open(
            disk, snapshot: snapshot == 0 ? null : Sample.Mark(snapshot, 1), apply: batches.Add);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(batches, Has.None.Empty);
            Assert.That(IndexesOf(batches.SelectMany(batch => batch)), Is.EqualTo(expected));
            Assert.That(opened.Recovery.Applied.Value, Is.EqualTo(4));
            Assert.That(IndexesOf(opened.Recovery.Entries), Is.EqualTo([5L, 6]));
        }
    }

    // The core needs them to know the term of each entry, and the members.
    [Test]
    public void Of_the_applied_entries_all_configurations_and_the_first_of_each_term_are_kept()
    {
        var disk = new SimulatedDisk();
        var configuration = Make.Configuration(3, 1, Sample.Membership);
        using (var log = Sample.Open(disk))
            Write(log, [.. Sample.Entries(1, 2), configuration, .. Sample.Entries(4, 2, term: 2)], commit: 5);

        using var opened = Sample.Open(disk, apply: static _ => { });

        Assert.That(IndexesOf(opened.Recovery.Landmarks), Is.EqualTo([1L, 3, 4]));
        Assert.That(Make.IsSame(opened.Recovery.Landmarks[1], configuration));
    }

    [Test]
    public void Truncated_entries_cannot_be_read_after_a_restart([Values(1, 3)] long snapshot)
    {
        var disk = new SimulatedDisk();
        using (var log = Sample.Open(disk))
        {
            log.Write(Sample.Entries(1, 3));
            log.Append(null, new(2), Sample.Entries(2, 2, term: 2), null, LogIndex.Zero);
            log.Flush();
        }

        using var opened = Sample.Open(disk, snapshot: Sample.Mark(snapshot, term: snapshot == 1 ? 1 : 2));

        Assert.That(opened.Read(new(1), 1000).Select(entry => entry.Term.Value), Is.EqualTo([1L, 2, 2]));
    }

    [Test]
    public void Entries_that_an_installed_snapshot_has_replaced_do_not_come_back()
    {
        var disk = new SimulatedDisk();
        var snapshot = Sample.Mark(3, 2);
        using (var log = Sample.Open(disk))
        {
            log.Write(Sample.Entries(1, 5));
            log.Append(snapshot, null, [], null, snapshot.Index);
            log.Flush();
        }

        using var opened = Sample.Open(disk, snapshot: snapshot);

        Assert.That(opened.Recovery.Entries, Is.Empty);
        Assert.That(opened.Read(new(1), 1000), Is.Empty);
    }

    [Test]
    public void Entries_after_a_snapshot_that_contradicts_the_log_are_not_returned()
    {
        using var log = Sample.Open(WithFiveEntries(commit: 2), snapshot: Sample.Mark(3, 2));

        Assert.That((log.Recovery.WasReset, log.Recovery.Entries.Count), Is.EqualTo((true, 0)));
    }

    [Test]
    public void A_log_that_ends_with_the_snapshot_is_kept_and_committed_up_to_there()
    {
        using var log = Sample.Open(WithFiveEntries(commit: 2), snapshot: Sample.Mark(5, 1));

        Assert.That((log.Recovery.WasReset, log.Recovery.Commit.Value), Is.EqualTo((false, 5L)));
    }

    [Test]
    public void A_snapshot_that_contradicts_a_committed_entry_is_damage([Values] bool logBeginsThere)
    {
        var disk = WithFiveEntries(commit: 3);
        if (logBeginsThere)
            Sample.Open(disk, snapshot: Sample.Mark(9, 1)).Dispose();

        Assert.That(
            () => Sample.Open(disk, snapshot: Sample.Mark(logBeginsThere ? 9 : 3, 2)),
            Throws.TypeOf<LogDamagedException>());
    }

    [Test]
    public void No_power_failure_takes_away_an_entry_that_was_applied_after_a_kill([Range(1, 20)] int seed)
    {
        var disk = new SimulatedDisk();
        using (var log = Sample.Open(disk))
        {
            Write(log, Sample.Entries(1, 2), commit: 2);
            disk.CrashAtOperation = disk.Operations + 2; // between the write and its sync
            Assert.That(() => Write(log, Sample.Entries(3, 2), commit: 4), Throws.TypeOf<SimulatedDiskCrash>());
        }

        disk.Kill();
        using var opened = Sample.Open(disk, apply: applied =>
        {
            var failed = disk.Fork();
            failed.Crash(new Random(seed));
            using var later = Sample.Open(failed);
            Assert.That(later.LastIndex, Is.AtLeast(applied[^1].Index));
        });

        Assert.That(opened.Recovery.Applied.Value, Is.EqualTo(4));
    }

    private static SimulatedDisk WithFiveEntries(long commit)
    {
        var disk = new SimulatedDisk();
        using var log = Sample.Open(disk);
        Write(log, Sample.Entries(1, 5), commit);
        return disk;
    }

    private static void Write(WriteAheadLog log, LogEntry[] entries, long commit)
    {
        log.Append(null, null, entries, null, new(commit));
        log.Flush();
    }

    private static long[] IndexesOf(IEnumerable<LogEntry> entries) => [.. entries.Select(entry => entry.Index.Value)];
}
