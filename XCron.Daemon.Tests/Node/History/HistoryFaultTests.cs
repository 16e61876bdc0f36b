using XCron.Daemon.Node.History;
using XCron.Daemon.Tests.Node.Firing;
using static XCron.Daemon.Tests.Node.History.HistoryNode;

namespace XCron.Daemon.Tests.Node.History;

/// <summary>Files that are locked, damaged or gone, and disks that are full. Each file has 30 rows.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class HistoryFaultTests : IDisposable
{
    private static readonly HistoryOptions Options = new() { MaxFileRows = 30 };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("xcron-history-");
    private readonly ManualClock _clock = new(1_800_000_000_000);
    private readonly SqliteStore _store;

    public HistoryFaultTests() => _store = new SqliteStore(_folder.FullName);

    public void Dispose()
    {
        _store.Dispose();
        _folder.Delete(recursive: true);
    }

    [Test]
    public async Task While_somebody_locks_the_newest_file_the_rows_go_into_another()
    {
        var node = await StartAsync(lastRow: 10);
        using (var person = new SqliteDatabase(PathOf(node, 0)))
        {
            person.Execute("BEGIN EXCLUSIVE");
            await node.WorkAsync(11, 20);
            await node.ExpectAsync(Numbers(1, 20), isWhole: true, "history_failing");
        }

        await node.RunOnceAsync();

        await node.ExpectAsync(Numbers(1, 20), isWhole: true);
    }

    [Test]
    [Category("Slow")]
    public async Task A_read_that_somebody_keeps_open_costs_no_rows()
    {
        var node = new HistoryNode(_store, _clock, new() { MaxBytes = 4_000_000, MaxFileRows = 5000 });
        node.Apply(1, 5000);
        await node.RunOnceAsync();
        await node.WorkAsync(5001, 5010);
        using var person = new SqliteDatabase(PathOf(node, 0));
        person.Execute("BEGIN; SELECT count(*) FROM rows");

        await node.WorkAsync(5011, 9000);

        await node.ExpectAsync(Numbers(1, 9000), isWhole: true);
    }

    [Test]
    public async Task Rows_that_are_dropped_before_the_first_file_give_a_notice()
    {
        var node = new HistoryNode(_store, _clock, new());

        node.Apply(1, 13_000, message: new string('x', 1000));
        await node.RunOnceAsync();

        Assert.That(node.Trouble, Is.EqualTo("history_gap"));
    }

    [Test]
    public async Task A_locked_older_file_is_missed_only_for_that_time([Values] bool restarts)
    {
        var node = await StartAsync();
        using (var person = new SqliteDatabase(PathOf(node, 1)))
        {
            person.Execute("BEGIN EXCLUSIVE");
            node = restarts ? await RestartAsync() : node;
            await node.RunOnceAsync();
            await node.ExpectAsync(
                [.. Numbers(1, 30), .. Numbers(61, 90)], isWhole: false, restarts ? "history_failing" : null);
        }

        await node.RunOnceAsync();

        await node.ExpectAsync(Numbers(1, 90), isWhole: true);
    }

    [Test]
    public async Task A_damaged_file_is_a_gap_until_another_node_has_filled_it(
        [Values("gone", "empty", "cut", "text", "page", "row", "table")] string damage, [Values] bool restarts)
    {
        var node = await StartAsync();
        Damage(PathOf(node, 1), damage);
        node = restarts ? await RestartAsync() : node;

        var first = await node.ReadAsync();
        await node.RunOnceAsync();
        await node.ExpectAsync([.. Numbers(1, 30), .. Numbers(61, 90)], isWhole: false, "history_gap");
        using var memory = new MemoryHistoryStore();
        node.Peers.Add(new HistoryNode(memory, _clock, Options));
        await node.Peers[0]!.WorkAsync(1, 90);
        await node.Copier.RunOnceAsync(default);

        Assert.That(first.IsWhole, Is.False);
        await node.ExpectAsync(Numbers(1, 90), isWhole: true);
    }

    [Test]
    public async Task The_history_goes_on_after_somebody_has_deleted_its_folder()
    {
        var node = await StartAsync();

        _folder.Delete(recursive: true);
        await node.WorkAsync(91, 100);

        await node.ExpectAsync(Numbers(91, 100), isWhole: false, "history_gap");
    }

    [Test]
    public async Task A_copy_of_a_file_doubles_no_row()
    {
        var node = await StartAsync();

        File.Copy(PathOf(node, 1), Path.Join(_folder.FullName, "copy.sqlite"));
        await node.RunOnceAsync();

        await node.ExpectAsync(Numbers(1, 90), isWhole: true);
    }

    [Test]
    public async Task Rows_wait_while_the_disk_is_full()
    {
        using var store = new MemoryHistoryStore();
        var node = new HistoryNode(store, _clock, Options);
        await node.WorkAsync(1, 10);

        store.IsFull = static () => true;
        await node.WorkAsync(11, 12_000);
        await node.ExpectAsync(Numbers(1, 10), isWhole: false, "history_failing");
        store.IsFull = static () => false;
        await node.RunOnceAsync();

        await node.ExpectAsync(Numbers(1, 12_000), isWhole: true);
    }

    [Test]
    public async Task The_history_shrinks_before_the_disk_is_nearly_full()
    {
        using var store = new MemoryHistoryStore { Disk = (1_000_000, 200_000) };
        var node = new HistoryNode(store, _clock, new());

        await node.WorkAsync(1, 5000);

        Assert.That(store.MeasureDisk().FreeBytes, Is.GreaterThan(120_000));
        Assert.That((store.Rows.Last().TaskId, node.Trouble), Is.EqualTo((5000, "history_failing")));
    }

    [Test]
    public async Task A_power_failure_keeps_the_rows_before_a_snapshot()
    {
        using var store = new MemoryHistoryStore();
        var failed = new HistoryNode(store, _clock, new());
        failed.Apply(1, 20);
        await failed.Writer.SyncAsync(default);
        await failed.WorkAsync(21, 30);

        store.LosePower();
        var node = new HistoryNode(store, _clock, new());
        node.Restore(20);
        node.Apply(21, 30);

        await node.ExpectAsync(Numbers(1, 30), isWhole: true);
    }

    [Test]
    public async Task A_snapshot_that_ends_with_an_entry_of_raft_leaves_no_gap()
    {
        using var store = new MemoryHistoryStore();
        var failed = new HistoryNode(store, _clock, new());
        failed.Apply(1, 20);
        failed.Writer.Recorder.SnapshotBegins(new(21), new(2));
        await failed.Writer.SyncAsync(default);

        store.LosePower();
        var node = new HistoryNode(store, _clock, new());
        node.Restore(21, term: 2);
        node.Apply(23, 30, term: 3);

        await node.ExpectAsync([.. Numbers(1, 20), .. Numbers(23, 30)], isWhole: true);
    }

    [Test]
    public async Task The_view_has_the_columns_of_the_manual()
    {
        using var database = new SqliteDatabase(PathOf(await StartAsync(), 2));

        Assert.That(
            database.ReadNumbers(
                "SELECT count(*) FROM history WHERE name = 'order/10' AND status = 'failed' AND run_id = '10-1' "
                + "AND end_time LIKE '2027-01-15 08:00:%'"),
            Is.EqualTo([1]));
    }

    private static void Damage(string path, string how)
    {
        var bytes = File.ReadAllBytes(path);
        if (how is "row" or "table")
        {
            using var database = new SqliteDatabase(path);
            database.Execute(how == "row" ? "UPDATE rows SET status = 77 WHERE task_id = 40" : "DROP TABLE rows");
        }
        else if (how == "gone")
        {
            File.Delete(path);
        }
        else
        {
            // The rows begin on the third page.
            bytes.AsSpan(2 * 4096, how == "page" ? 100 : 0).Fill(0xEE);
            File.WriteAllBytes(
                path, how switch { "empty" => [], "cut" => bytes[..9000], "text" => [.. "no database"u8], _ => bytes });
        }
    }

    /// <summary>0 is the newest.</summary>
    private string PathOf(HistoryNode node, int age) =>
        Path.Join(_folder.FullName, node.Writer.Coverage.Files[age].Name);

    private async Task<HistoryNode> StartAsync(int lastRow = 90)
    {
        var node = new HistoryNode(_store, _clock, Options);
        await node.WorkAsync(1, lastRow);
        return node;
    }

    private async Task<HistoryNode> RestartAsync()
    {
        _store.Dispose();
        var node = new HistoryNode(_store, _clock, Options);
        node.Restore(90);
        await node.RunOnceAsync();
        return node;
    }
}
