using System.Net.Sockets;
using System.Text.Json;
using XCron.Daemon.State;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Upgrades;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// A rolling upgrade from a released build to this one, with real processes, while tasks are created and called.
/// </summary>
internal static class UpgradeCommand
{
    public const string Usage =
        "upgrade SERVER        upgrades three nodes under load from the previous release's xcron_server, and back";

    private const int Clients = 4;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(90);

    public static async Task RunAsync(Release old)
    {
        await UpgradeUnderLoadAsync(old);
        await WayBack.CheckAsync(old);
        Console.WriteLine($"{old} works with the data and the files that this version wrote before the switch");
    }

    private static async Task UpgradeUnderLoadAsync(Release old)
    {
        await using var receiver = await CallbackReceiver.StartAsync();
        await using var daemons = new DaemonGroup();
        await daemons.StartThreeAsync(
            static _ => UpgradeSteps.SmallLog, (daemon, _) => daemon.Program = old.Program);
        await daemons[0].WaitForVersionAsync(old.Version);
        await using var orders = await WaitingOrders.BeginAsync(daemons[0]);
        var application = new StartingApplication(daemons);
        await application.BeginAsync();
        using var end = new CancellationTokenSource();
        var starting = application.KeepStartingAsync(end.Token);
        var creating = Task.WhenAll(
            Enumerable.Range(0, Clients).Select(client => CreateAsync(daemons, client, receiver.Url, end.Token)));

        await UpgradeAsync(daemons, old);

        await end.CancelAsync();
        var ids = (await creating).SelectMany(static ids => ids).Order().ToArray();
        await receiver.WaitForAsync(ids.Length, Limit);
        Assert.That(receiver.Callbacks.Select(static callback => callback.TaskId).Order(), Is.EqualTo(ids));
        Console.WriteLine($"{ids.Length} tasks were created meanwhile, and each was called once");
        var starts = await starting;
        await application.FinishAsync();
        Console.WriteLine($"an application has sent its unchanged apply {starts} times, and no task has moved");
        await orders.FinishAsync(daemons[0]);
        await RefuseOldNodesAsync(daemons, old);
    }

    private static async Task UpgradeAsync(DaemonGroup daemons, Release old)
    {
        var (first, second, third) = (daemons[0], daemons[1], daemons[2]);
        var runsOld = $"runs {old.Version.Name()}";
        await first.RestartAsync(DaemonProcess.ThisVersion);
        await ExpectNoSwitchAsync(first, old, "one node is upgraded", $"{second.Address} {runsOld}");
        await second.RestartAsync(DaemonProcess.ThisVersion);

        await third.StopAsync(Limit);
        await ExpectNoSwitchAsync(first, old, "the last old node is down", $"{third.Address} does not respond");
        for (var snapshots = 0; snapshots < 4; snapshots++)
            await first.WriteSnapshotAsync();
        await third.StartAsync(old.Program);
        await first.RestartAsync(old.Program);
        await third.RestartAsync(DaemonProcess.ThisVersion);
        await ExpectNoSwitchAsync(third, old, $"{old} has read the new snapshots", $"{first.Address} {runsOld}");

        await first.RestartAsync(DaemonProcess.ThisVersion);
        foreach (var daemon in daemons.All)
            await daemon.WaitForVersionAsync(ClusterVersions.Newest);

        Console.WriteLine($"all nodes are upgraded, and each has the cluster version {ClusterVersions.Newest.Name()}");
    }

    private static async Task RefuseOldNodesAsync(DaemonGroup daemons, Release old)
    {
        var joiner = daemons.Add("--peer.join", daemons[1].Address);
        joiner.Program = old.Program;
        joiner.Start();
        await Eventually.HoldsAsync(
            () => Task.FromResult(joiner.Output.Contains("upgrade the node first", StringComparison.Ordinal)),
            () => joiner.Output);
        Assert.That(await daemons[1].MembersAsync(), Has.Length.EqualTo(3));
        Console.WriteLine($"a new node of {old} cannot join");

        await daemons[0].StopAsync(Limit);
        daemons[0].Program = old.Program;
        daemons[0].Start();
        Assert.That(await daemons[0].WaitForExitAsync(Limit), Is.EqualTo(1), daemons[0].Output);
        await daemons[0].StartAsync(DaemonProcess.ThisVersion);
        Console.WriteLine($"a member that goes back to {old} exits, and is ready again with this version");
    }

    private static async Task ExpectNoSwitchAsync(DaemonProcess daemon, Release old, string when, string obstacle)
    {
        // On a loaded machine, a node may take longer to answer than the other one waits.
        await Eventually.HoldsAsync(
            () => Task.FromResult(daemon.Output.Contains(obstacle, StringComparison.Ordinal)), () => daemon.Output);
        Assert.That(await daemon.VersionAsync(), Is.EqualTo(old.Version.Name()));
        Console.WriteLine($"{when}: the cluster version stays {old.Version.Name()}, because {obstacle}");
    }

    /// <summary>Up to fifty a second, on any node that answers. A repeat under its name makes no second one.</summary>
    private static async Task<List<string>> CreateAsync(
        DaemonGroup daemons, int client, string url, CancellationToken end)
    {
        var ids = new List<string>();
        for (var number = 0; !end.IsCancellationRequested; number++)
        {
            var due = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() + 2;
            var create = $$"""
                {"type":2,"format":"{{due}}","name":"{{client}}-{{number}}","callback":{"url":"{{url}}"} }
                """;
            for (var tries = 0; ids.Count == number; tries++)
            {
                if (await TryCreateAsync(daemons[(number + tries) % 3], create) is { } id)
                    ids.Add(id);
            }

            await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System, CancellationToken.None);
        }

        return ids;
    }

    private static async Task<string?> TryCreateAsync(DaemonProcess daemon, string create)
    {
        try
        {
            var answer = await daemon.PostAsync("/xcron/createTask", create);
            return answer.TryGetProperty("data", out var data) ? data.GetProperty("task_id").GetString() : null;
        }
        catch (Exception gone) when (
            gone is HttpRequestException or SocketException or TaskCanceledException or JsonException)
        {
            return null; // this node is being upgraded
        }
    }
}
