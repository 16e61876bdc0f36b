using System.Net;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.Upgrades;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Prometheus takes a counter that falls for a reset, and then counts all its events again.</summary>
[Category("Slow")]
[Category("Release")]
[Category("EndToEnd")]
internal sealed class ClusterCounterTests : DaemonFixture
{
    [Test]
    public async Task The_failed_runs_of_a_node_never_fall([Values] bool losesDisk)
    {
        Receiver.Answer = static _ => HttpStatusCode.BadRequest;
        await Daemons.StartThreeAsync();
        var node = Daemons[2];
        await node.CallAsync("createTask", $$"""
            {"type":2,"format":"+1s","retry":{"max_attempts":1},"callback":{"url":"{{Receiver.Url}}"} }
            """);
        await Eventually.HoldsAsync(async () => await FailedAsync(node) == "1", () => node.Output);
        foreach (var daemon in Daemons.All)
            await daemon.KillAsync();
        if (losesDisk)
            DaemonGroup.ReplaceFiles(node.Directory, from: null);

        // Without a majority, the node cannot catch up.
        node.Start();
        await node.WaitUntilLiveAsync();
        await Eventually.HoldsAsync(
            async () => losesDisk || (await MetricsAsync(node)).Contains("xcron_up_to_date", StringComparison.Ordinal),
            () => node.Output);
        HashSet<string> seen = [await FailedAsync(node)];
        Daemons[0].Start();
        Daemons[1].Start();
        await Eventually.HoldsAsync(
            async () =>
            {
                seen.Add(await FailedAsync(node));
                return seen.Contains("1");
            },
            () => node.Output);

        Assert.That(seen, Is.EquivalentTo(["", "1"]));
    }

    /// <summary>Empty if the node leaves the counter out.</summary>
    private static async Task<string> FailedAsync(DaemonProcess node) =>
        Regex.Match(await MetricsAsync(node), "xcron_runs_total\\{status=\"failed\"} ([0-9]+)").Groups[1].Value;

    private static async Task<string> MetricsAsync(DaemonProcess node)
    {
        using var client = new HttpClient();
        return await client.GetStringAsync(new Uri($"http://{node.Host}:{node.Ports.Monitor}/metrics"));
    }
}
