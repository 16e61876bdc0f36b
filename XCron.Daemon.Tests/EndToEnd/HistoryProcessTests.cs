using System.Text.Json;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>The history of real daemons, which write a snapshot every few hundred orders.</summary>
[Category("EndToEnd")]
[NonParallelizable]
[Category("Slow")]
internal sealed class HistoryProcessTests : DaemonFixture
{
    private const int Batch = 200;

    private static readonly string[] Snapshots =
        ["--raft.snapshot_log_bytes", "1048576", "--raft.segment_bytes", "1048576", "--max_request_bytes", "262144"];

    private int _orders;

    [SetUp]
    public void Reset() => _orders = 0;

    [Test]
    public async Task Each_order_has_one_row_although_the_node_is_killed_again_and_again()
    {
        var node = await Daemons.StartOneAsync(Snapshots);
        for (var kills = 0; kills < 5; kills++)
        {
            await CreateAsync(node, batches: 3 + kills);
            await node.KillAsync();
            node.Start();
            await node.WaitUntilReadyAsync();
        }

        await ExpectAllAsync(node);
        Assert.That(Directory.GetFiles(node.Directory, "snapshot-*"), Is.Not.Empty);
    }

    [Test]
    public async Task Replacing_all_three_nodes_in_turn_loses_no_row()
    {
        await Daemons.StartThreeAsync(static _ => Snapshots);
        await CreateAsync(Daemons[0], batches: 25);
        await ExpectAllAsync(Daemons[0]);

        foreach (var node in Daemons.All)
        {
            await node.KillAsync();
            Directory.Delete(node.Directory, recursive: true);
            Directory.CreateDirectory(node.Directory);
            node.Start();
            await node.WaitUntilReadyAsync();
            await node.UntilMembersAsync(static members => members.Length == 3
                && members.All(static member => member is { IsVoter: true, IsUp: true }));
            await Eventually.HoldsAsync(
                async () => !$"{await node.GetAsync("/xcron/status")}".Contains("history_", StringComparison.Ordinal),
                () => node.Output);
        }

        foreach (var node in Daemons.All)
            await ExpectAllAsync(node);
    }

    private async Task CreateAsync(DaemonProcess node, int batches)
    {
        for (var batch = 0; batch < batches; batch++, _orders += Batch)
        {
            var tasks = Enumerable.Range(_orders, Batch).Select(order => $$$"""
                {"type": 2, "name": "order/{{{order}}}", "format": "+0s",
                 "callback": {"url": "{{{Receiver.Url}}}", "text": "{{{new string('x', 900)}}}"}}
                """);
            var answer = await node.PostAsync("/xcron/createTasks", $"{{\"tasks\": [{string.Join(',', tasks)}]}}");
            Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, $"{answer}");
        }
    }

    private async Task ExpectAllAsync(DaemonProcess node)
    {
        var pages = new List<JsonElement>();
        await Eventually.HoldsAsync(
            async () =>
            {
                pages.Clear();
                for (var cursor = ""; cursor is not null; cursor = pages[^1].GetProperty("next_cursor").GetString())
                {
                    var next = cursor == "" ? "" : $"&cursor={cursor}";
                    pages.Add((await node.GetAsync($"/xcron/listHistory?limit=1000{next}")).GetProperty("data"));
                }

                return Names().Count() >= _orders;
            },
            () => $"{Names().Count()} of {_orders}\n{node.Output}");

        Assert.That(Names().Order(), Is.EqualTo(Enumerable.Range(0, _orders).Select(one => $"order/{one}").Order()));
        Assert.That(pages.Select(static page => page.GetProperty("complete").GetBoolean()), Is.All.True);

        IEnumerable<string?> Names() => pages.SelectMany(static page => page.GetProperty("runs").EnumerateArray())
            .Select(static row => row.GetProperty("name").GetString());
    }
}
