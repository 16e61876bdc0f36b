using Google.Protobuf;
using XCron.Daemon.Node.History;
using XCron.Proto.History;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Node.History;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SqliteNameOrderTests : IDisposable
{
    private static readonly HistoryQuery[] Searches =
    [
        new() { NamePrefix = "pay/" }, new() { NamePrefix = "order/777/" }, new() { NamePrefix = "none/" },
        new() { Type = TaskType.Periodic }, new() { Team = "pay/" }, new() { Match = "order/777/*" },
        new() { NamePrefix = "pay/", Status = HistoryStatus.Ok }, new() { Queue = "bank" },
        new() { NamePrefix = "order/19", Status = HistoryStatus.Failed },
    ];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("xcron-history-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Test]
    public void A_search_by_prefix_type_or_queue_costs_about_the_same_in_ten_times_as_many_rows()
    {
        var small = Seal(Shop(2000));
        var large = Seal(Shop(20_000));

        using var _ = Assert.EnterMultipleScope();
        foreach (var query in Searches)
            Assert.That(Search(large, query).Steps, Is.LessThan(1.5 * Search(small, query).Steps), $"{query}");

        static IEnumerable<HistoryRow> Shop(int rows) => Enumerable.Range(0, rows).Select(static row => row < 5
            ? new HistoryRow { Type = (int)TaskType.Periodic, Name = "pay/settle", Queue = "bank" }
            : new HistoryRow { Type = (int)TaskType.OneShot, Name = $"order/{row}/cancel" });
    }

    [Test]
    public void Random_searches_find_the_same_rows_as_a_plain_filter([Values] bool isOfOlderRelease)
    {
        var random = new Random(1);
        string[] parts = ["a", "b", "/", "中", "😀", "%", new string('x', 61)];
        var rows = Enumerable.Range(0, 6000)
            .Select(_ => new HistoryRow { Type = random.Next(8) == 0 ? 1 : 2, Name = Text(5), Url = "a" + Text(3) })
            .ToArray();
        var file = Seal(rows);
        if (isOfOlderRelease)
        {
            using var database = new SqliteDatabase(Path.Join(_folder.FullName, file.Name));
            database.Execute("DROP TABLE name_order");
        }

        for (var search = 0; search < 100; search++)
        {
            var type = random.Next(3);
            var prefix = Text(4);
            var query = new HistoryQuery { Type = type == 0 ? null : (TaskType)type, NamePrefix = prefix };
            var expected = rows.Where(row => type == 0 || row.Type == type)
                .Where(row => row.Name.StartsWith(prefix, StringComparison.Ordinal));

            Assert.That(Search(file, query).Tasks, Is.EqualTo(expected.Select(row => row.TaskId).Reverse()), prefix);
        }

        string Text(int maxParts) => string.Concat(random.GetItems(parts, random.Next(maxParts + 1)));
    }

    private HistoryFile Seal(IEnumerable<HistoryRow> rows)
    {
        using var bytes = new MemoryStream();
        var entry = 0;
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
        {
            foreach (var row in rows)
            {
                entry++;
                row.MergeFrom(
                    new HistoryRow { Term = 1, Entry = entry, Ordinal = 1, TaskId = entry, Status = HistoryStatus.Ok });
                output.WriteTag(1, WireFormat.WireType.LengthDelimited);
                output.WriteMessage(row);
            }
        }

        using var store = new SqliteStore(_folder.FullName);
        var span = new HistorySpan(default, new Position(1, entry, 1), 0, 0, 0);
        return store.Seal(store.Create(HistoryNode.Cluster, new HistoryChunk(span, bytes.ToArray())));
    }

    private (long[] Tasks, long Steps) Search(HistoryFile file, HistoryQuery query)
    {
        using var database = new SqliteDatabase(Path.Join(_folder.FullName, file.Name));
        long[] tasks = [.. SqliteRows.Select(database, file, query).Where(query.Matches).Select(row => row.TaskId)];
        return (tasks, database.Steps);
    }
}
