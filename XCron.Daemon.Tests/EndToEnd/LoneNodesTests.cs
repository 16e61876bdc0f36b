namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Three nodes that first started alone, and then get peer_hosts.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
internal sealed class LoneNodesTests : DaemonFixture
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Test]
    public async Task Two_with_data_say_how_to_merge_and_when_one_is_left_the_others_join_it()
    {
        var (first, second, empty) = (Daemons.Add(), Daemons.Add(), Daemons.Add());
        await ForAllAsync(static node => StartAsync(node));
        var kept = await first.CreateOneShotAsync((NowMs / 1000) + 3600, Receiver.Url);
        await second.PostAsync("/xcron/createTask", Create("second"));
        await ForAllAsync(static node => node.KillAsync());
        foreach (var node in Daemons.All)
        {
            node.Environment["XCRON_PEER__PEER_HOSTS"] = $"{first.Address},{second.Address},{empty.Address}";
            node.Start();
        }

        await ForAllAsync(static node => Eventually.HoldsAsync(
            async () => (await node.ReadinessAsync()).Contains("recover --rejoin", StringComparison.Ordinal),
            () => node.Output));
        await ForAllAsync(async node => Assert.That(
            $"{await node.PostAsync("/xcron/createTask", Create("new"))}", Does.Contain("1050").And.Contain("merge")));
        await Receiver.WaitForAsync(Receiver.Callbacks.Count + 1);

        using var client = new HttpClient();
        var saved = await client.GetStringAsync(new Uri($"{second.HttpAddress}/xcron/export"));
        await second.StopAsync(Limit);
        await second.RunAsync("recover", "--rejoin", "--yes");
        await StartAsync(second);
        await ForAllAsync(static node => node.WaitUntilReadyAsync());
        await first.UntilMembersAsync(static members => members.Count(static member => member.IsVoter) == 3);
        var import = await empty.PostAsync("/xcron/import?paused=false", saved);

        Assert.That(import.GetProperty("data").GetProperty("created").GetInt32(), Is.EqualTo(1), $"{import}");
        await ForAllAsync(node => node.AssertHasTasksAsync([kept]));
    }

    private static Task StartAsync(DaemonProcess node)
    {
        node.Start();
        return node.WaitUntilReadyAsync();
    }

    private string Create(string name) =>
        $$"""{"type":1,"format":"@every 1s","name":"{{name}}","callback":{"url":"{{Receiver.Url}}"} }""";

    private Task ForAllAsync(Func<DaemonProcess, Task> act) => Task.WhenAll(Daemons.All.Select(act));
}
