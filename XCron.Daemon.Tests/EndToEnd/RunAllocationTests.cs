using System.Globalization;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>A real process counts its allocations, with those of the log and of the HTTP client.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class RunAllocationTests : DaemonFixture
{
    private const int BatchTasks = 1000;
    private const int Runs = 5 * BatchTasks;

    /// <summary>Longer than a request may take, so that no task is created after its time.</summary>
    private static readonly TimeSpan Lead = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The budgets leave some room, because the sizes of the batches depend on the load. Each task has exactly one due
    /// time while its queue is paused. Further times would be skipped, which costs more.
    /// </summary>
    [TestCase("""  "type":2,"format":"+1s"  """, 10_500)]
    [TestCase("""  "type":1,"format":"DUE * * *","timezone":"Asia/Shanghai","max_runs":1  """, 14_000)]
    public async Task A_run_keeps_its_budget_of_allocations(string schedule, int budgetBytes)
    {
        var time = TimeProvider.System;
        var node = await Daemons.StartOneAsync();
        await node.PostAsync("/xcron/setQueue", """{"name":"q","paused":true}""");
        var due = time.GetUtcNow();
        for (var created = 0; created < Runs; created += BatchTasks)
        {
            due = (time.GetUtcNow() + Lead).ToOffset(TimeSpan.FromHours(8));
            var own = schedule.Replace("DUE", $"{due.Second} {due.Minute} {due.Hour}", StringComparison.Ordinal);
            var task = $$"""{{{own}},"queue":"q","callback":{"url":"{{Receiver.Url}}"} }""";
            await node.PostAsync(
                "/xcron/createTasks", $$"""{"tasks":[{{string.Join(',', Enumerable.Repeat(task, BatchTasks))}}]}""");
        }

        await Eventually.HoldsAsync(() => Task.FromResult(time.GetUtcNow() > due), () => node.Output);
        var before = await AllocatedAsync(node, after: await AllocatedAsync(node, after: 0));

        await node.PostAsync("/xcron/setQueue", """{"name":"q","paused":false}""");
        await Receiver.WaitForAsync(Runs);

        var after = await AllocatedAsync(node, after: await AllocatedAsync(node, after: 0));
        Assert.That((after - before) / Runs, Is.AtMost(budgetBytes));
    }

    /// <summary>The node caches its metrics. A figure that is higher than an earlier one is from after that.</summary>
    private static async Task<double> AllocatedAsync(DaemonProcess node, double after)
    {
        using var client = new HttpClient();
        var bytes = 0.0;
        await Eventually.HoldsAsync(
            async () =>
            {
                var metrics = await client.GetStringAsync(new Uri($"http://127.0.0.1:{node.Ports.Monitor}/metrics"));
                var line = metrics.Split('\n')
                    .Single(static line => line.StartsWith("dotnet_gc_heap_total_allocated", StringComparison.Ordinal));
                return (bytes = double.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture)) > after;
            },
            () => node.Output);
        return bytes;
    }
}
