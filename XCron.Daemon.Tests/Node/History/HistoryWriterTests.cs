using XCron.Daemon.Node.History;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.History;
using static XCron.Daemon.Tests.Node.History.HistoryNode;

namespace XCron.Daemon.Tests.Node.History;

/// <summary>What the files have after restarts, gaps and time. SQLite and the simulation's store must agree.</summary>
[TestFixture(true)]
[TestFixture(false)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class HistoryWriterTests(bool isSqlite) : IDisposable
{
    private const long HourMs = 3_600_000;
    private const long DayMs = 24 * HourMs;

    private static readonly HistoryOptions SmallFiles = new() { MaxFileRows = 30 };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("xcron-history-");
    private readonly Dictionary<int, IHistoryStore> _stores = [];
    private readonly ManualClock _clock = new(1_800_000_000_000);

    public void Dispose()
    {
        foreach (var store in _stores.Values)
            store.Dispose();
        _folder.Delete(recursive: true);
    }

    [Test]
    public async Task A_start_that_applies_the_log_again_neither_loses_nor_doubles_a_row(
        [Values(0, 45, 100)] int snapshot)
    {
        var killed = Start();
        await killed.WorkAsync(1, 100);
        killed.Apply(101, 105);

        var node = Start();
        if (snapshot > 0)
            node.Restore(snapshot);
        node.Apply(snapshot + 1, 110);

        await node.ExpectAsync(Numbers(1, 110), isWhole: true);
    }

    [Test]
    public async Task Pages_of_any_size_have_each_row_once([Values(1, 7, 30)] int limit)
    {
        var node = Start();
        await node.WorkAsync(1, 100);

        var all = await node.ReadAsync(limit: limit);
        var failed = await node.ReadAsync(new() { Status = HistoryStatus.Failed }, limit);
        var named = await node.ReadAsync(new() { Name = "order/7", TaskId = 99 }, limit);

        Assert.That(all.Rows.Select(static row => row.TaskId), Is.EqualTo(Numbers(1, 100)));
        Assert.That(failed.Rows.Select(static row => row.TaskId), Is.EqualTo(Numbers(1, 10).Select(n => n * 10)));
        Assert.That(named.Rows.Select(static row => row.TaskId), Is.EqualTo([7, 99]));
    }

    [Test]
    public async Task After_a_recovery_the_indexes_of_the_lost_entries_get_rows_again()
    {
        await Start().WorkAsync(1, 25);

        var node = Start();
        node.Apply(1, 10);
        node.Apply(11, 40, term: 1 << 20);

        await node.ExpectAsync([.. Numbers(1, 25), .. Numbers(11, 40)], isWhole: true);
    }

    [Test]
    public async Task A_history_that_is_ahead_of_the_log_hides_no_new_row()
    {
        var later = Start();
        later.Apply(1, 20, term: 9);
        await later.RunOnceAsync();

        var node = Start();
        node.Restore(5, term: 2);
        node.Writer.Recorder.SessionRenewed(new(Self, new()));
        node.Apply(6, 8, term: 3);
        await node.RunOnceAsync();

        await node.ExpectAsync(Numbers(6, 8), isWhole: false, "history_gap");
    }

    [Test]
    public async Task The_files_of_another_cluster_are_not_used()
    {
        await Start().WorkAsync(1, 50);

        var node = new HistoryNode(_stores[0], _clock, SmallFiles, Guid.NewGuid());
        await node.WorkAsync(1, 5);

        await node.ExpectAsync(Numbers(1, 5), isWhole: true);
    }

    [Test]
    [Category("Slow")]
    public async Task Rows_that_wait_too_long_leave_a_gap_which_another_node_fills()
    {
        const int Last = 14_000;
        var (node, other, message) = (Start(0, new()), Start(1, new()), new string('x', 1000));
        await node.WorkAsync(1, 10);
        node.Apply(11, Last, message: message);
        other.Apply(1, 10);
        other.Apply(11, Last / 2, message: message);
        await other.RunOnceAsync();
        other.Apply((Last / 2) + 1, Last, message: message);
        var (rows, isWhole) = await node.ReadAsync();
        Assert.That((rows.Count < Last, isWhole, node.Trouble), Is.EqualTo((true, false, "history_gap")));

        node.Peers.Add(other);
        await node.Copier.RunOnceAsync(default);

        await node.ExpectAsync(Numbers(1, Last), isWhole: true);
    }

    [Test]
    public async Task A_new_node_has_its_notice_before_its_files_show_the_gap([Values] bool hasOpenedFiles)
    {
        var node = Start();
        node.Peers.Add(null);
        if (hasOpenedFiles)
            await node.RunOnceAsync();

        node.Restore(100);

        Assert.That(node.Trouble, Is.EqualTo("history_copying"));
    }

    [Test]
    public async Task A_new_node_has_a_notice_until_it_has_what_any_other_node_has()
    {
        var (node, late, first) = (Start(0), Start(1), Start(2));
        await first.WorkAsync(1, 120);
        late.Restore(60);
        await late.WorkAsync(61, 120);
        node.Restore(100);
        await node.WorkAsync(101, 120);
        node.Peers.AddRange([late, null]);

        await node.Copier.RunOnceAsync(default);
        await node.ExpectAsync(Numbers(61, 120), isWhole: false, "history_copying");
        node.Peers[1] = first;
        await node.Copier.RunOnceAsync(default);

        await node.ExpectAsync(Numbers(1, 120), isWhole: true);
    }

    [Test]
    public async Task What_no_node_has_ever_had_gives_no_notice()
    {
        var (node, other) = (Start(0), Start(1));
        foreach (var upgraded in (HistoryNode[])[node, other])
        {
            upgraded.Restore(60);
            await upgraded.WorkAsync(61, 70);
        }

        node.Peers.Add(other);
        await node.Copier.RunOnceAsync(default);

        await node.ExpectAsync(Numbers(61, 70), isWhole: false);
    }

    [Test]
    public async Task An_entry_with_more_rows_than_one_message_holds_is_copied_whole()
    {
        var (node, other) = (Start(0, new()), Start(1, new()));
        other.Apply(1, 2, rowsInEntry: 3000);
        node.Restore(1);
        node.Apply(2, 2, rowsInEntry: 3000);
        node.Peers.Add(other);
        await node.RunOnceAsync();

        await node.Copier.RunOnceAsync(default);

        Assert.That((await node.ReadAsync()).Rows, Has.Count.EqualTo(6000).And.EqualTo((await other.ReadAsync()).Rows));
    }

    [Test]
    public async Task Rows_expire_after_keep_and_are_neither_copied_nor_applied_again()
    {
        var options = new HistoryOptions { Keep = TimeSpan.FromDays(8) };
        var (node, other) = (Start(0, options), Start(1));
        other.Apply(1, 400);
        await node.WorkAsync(1, 400, turnMs: DayMs / 2);

        node = Start(0, options);
        node.Peers.Add(other);
        node.Apply(1, 400);
        await node.RunOnceAsync();
        await node.Copier.RunOnceAsync(default);

        var (rows, isWhole) = await node.ReadAsync();
        Assert.That(_clock.NowMs - rows[0].EndedMs, Is.InRange(8 * DayMs, 9 * DayMs));
        Assert.That((rows[^1].TaskId, isWhole, node.Trouble), Is.EqualTo((400, false, (string?)null)));
    }

    [Test]
    [Category("Slow")]
    public async Task A_clock_that_is_a_year_ahead_removes_a_day_in_an_hour()
    {
        var node = Start(0, new());
        await node.WorkAsync(1, 400, turnMs: DayMs / 2);
        node = Start(0, new());
        node.Restore(400);

        _clock.Set(_clock.NowMs + (365 * DayMs));
        await node.WorkAsync(401, 430, turnMs: HourMs);
        var left = (await node.ReadAsync()).Rows.Count;
        _clock.Set(_clock.NowMs - (365 * DayMs));
        await node.WorkAsync(431, 1200, turnMs: DayMs / 2);

        Assert.That(left, Is.InRange(430 - (3 * 20), 429), "a day has 20 rows");
        Assert.That((await node.ReadAsync()).Rows[0].TaskId, Is.GreaterThan(430), "its rows expire like others");
    }

    [Test]
    public async Task A_clock_that_was_behind_for_a_moment_removes_nothing()
    {
        var node = Start(0, new());
        await node.WorkAsync(1, 30, turnMs: DayMs);

        _clock.Set(_clock.NowMs - (60 * DayMs));
        await node.WorkAsync(31, 40);
        _clock.Set(_clock.NowMs + (60 * DayMs));
        await node.WorkAsync(41, 100, turnMs: HourMs);

        await node.ExpectAsync(Numbers(1, 100), isWhole: true);
        var files = node.Writer.Coverage.Files;
        Assert.That(files[^4].Span.SinceMs, Is.AtLeast(files[^3].Span.UntilMs), "it holds when the others are gone");
    }

    [Test]
    public async Task A_start_takes_the_rows_of_a_lost_first_file_from_the_log()
    {
        var damaged = Start();
        await damaged.WorkAsync(1, 70);
        _stores[0].Delete(damaged.Writer.Coverage.Files[^1].Name);

        var node = Start();
        node.Apply(1, 71);

        await node.ExpectAsync(Numbers(1, 71), isWhole: true);
    }

    [Test]
    [Category("Slow")]
    [Category("Release")]
    public async Task The_files_stay_within_max_bytes_and_keep_the_newest_rows()
    {
        const int MaxBytes = 4_000_000;
        var node = Start(0, new() { MaxBytes = MaxBytes });
        for (var first = 1; first < 80_000; first += 2000)
        {
            node.Apply(first, first + 1999, message: "some text of a worker, which takes a part of the space");
            await node.RunOnceAsync();
            Assert.That(_stores[0].List().Sum(static file => file.Bytes), Is.AtMost(MaxBytes));
        }

        var (rows, isWhole) = await node.ReadAsync();
        Assert.That(rows.Select(static row => row.TaskId), Is.EqualTo(Numbers(80_001 - rows.Count, 80_000)));
        Assert.That((rows.Count > 10_000, isWhole, node.Trouble),
            Is.EqualTo((true, false, "history_short")));
    }

    [Test]
    [Category("Slow")]
    public async Task A_new_node_copies_what_fits_and_both_say_how_far_back_they_reach([Values(9, 12, 15)] int turns)
    {
        var options = new HistoryOptions { MaxBytes = 1_000_000 };
        var (node, full) = (Start(0, options), Start(1, options));
        for (var turn = 0; turn < turns * 10; turn++)
        {
            full.Apply((turn * 150) + 1, (turn + 1) * 150, message: new string('x', 100));
            _clock.Advance(1000);
            await full.RunOnceAsync();
        }

        node.Restore((turns * 1500) - 1);
        node.Apply(turns * 1500, turns * 1500);
        node.Peers.Add(full);
        for (var turn = 0; turn < 20; turn++)
        {
            await node.RunOnceAsync();
            await node.Copier.RunOnceAsync(default);
        }

        var (copied, kept) = ((await node.ReadAsync()).Rows.Count, (await full.ReadAsync()).Rows.Count);

        // Only whole files expire, so two nodes can differ by one. Here, a full history has six or more.
        int[] files = [.. full.Writer.Coverage.Files.Select(static file => file.Rows)];
        Assert.That(files.Max(), Is.AtMost(kept / 6), string.Join(' ', files));
        Assert.That(copied, Is.AtLeast(kept - files.Max()), $"of {kept}");
        Assert.That((string?[])[node.Trouble, full.Trouble], Is.All.EqualTo("history_short"));
        Assert.That(node.Writer.Reach, Is.LessThan(TimeSpan.FromSeconds(turns * 10)));
    }

    [Test]
    public async Task A_keep_of_minutes_is_a_notice()
    {
        var node = Start(0, new() { Keep = TimeSpan.FromMinutes(6) });

        await node.WorkAsync(1, 10);

        Assert.That(node.Trouble, Is.EqualTo("history_short"));
    }

    [TestCase("ER/7", ExpectedResult = 11)]
    [TestCase("00", ExpectedResult = 1)]
    [TestCase("r_7", ExpectedResult = 0)]
    [TestCase("%", ExpectedResult = 0)]
    [TestCase("\\", ExpectedResult = 0)]
    public async Task<int> A_part_of_a_name_is_found_in_any_case_and_is_no_pattern(string part)
    {
        var node = Start();
        await node.WorkAsync(1, 100);

        return (await node.ReadAsync(new() { Part = part })).Rows.Count;
    }

    private HistoryNode Start(int machine = 0, HistoryOptions? options = null)
    {
        _stores.GetValueOrDefault(machine)?.Dispose();
        _stores.TryAdd(
            machine, isSqlite ? new SqliteStore(Path.Join(_folder.FullName, $"{machine}")) : new MemoryHistoryStore());
        return new HistoryNode(_stores[machine], _clock, options ?? SmallFiles);
    }
}
