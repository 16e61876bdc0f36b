using XCron.Daemon.Cli;
using XCron.Daemon.Tests.Cli;
using XCron.Daemon.Tests.Upgrades;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Copies of directories, originals that start again, and empty disks, with real processes.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class SeatTests : DaemonFixture
{
    private const int Tasks = 20;

    [Test]
    [Category("Release")]
    public async Task An_original_that_starts_again_retires_and_can_rejoin()
    {
        var (a, b, original) = await StartThreeAsync();
        await original.StopAsync(Eventually.Limit);
        var copy = Daemons.AddCopyOf(original.Directory);
        copy.Start();
        await copy.WaitUntilReadyAsync();
        await b.KillAsync();
        var ids = await CreateAsync(a);

        await a.SignalAsync("STOP");
        await copy.SignalAsync("STOP");
        b.Start();
        original.Start();
        Assert.That(await original.WaitForExitAsync(Eventually.Limit), Is.EqualTo(1));
        Assert.That(original.Output, Does.Contain($"has moved to {copy.Address}").And.Contain("recover --rejoin"));
        await b.KillAsync();
        original.Start();
        Assert.That(await original.WaitForExitAsync(Eventually.Limit), Is.EqualTo(1), "without anybody to ask");

        await a.SignalAsync("CONT");
        await copy.SignalAsync("CONT");
        b.Start();
        Assert.That((await original.RunAsync("recover", "--rejoin", "--yes")).Code, Is.Zero);
        original.Start();
        await original.WaitUntilReadyAsync();
        await original.AssertHasTasksAsync(ids);
    }

    [Test]
    [Category("Release")]
    public async Task An_old_copy_beside_a_node_that_is_behind_loses_nothing()
    {
        var (a, b, original) = await StartThreeAsync();
        var copy = Daemons.AddCopyOf(await SaveAsync(original));
        await b.KillAsync();
        var ids = await CreateAsync(a);
        await a.KillAsync();
        await original.KillAsync();

        b.Start();
        copy.Start();
        await b.UntilStatusSaysAsync("no leader", $"It waits for {a.Address}.");

        a.Start();
        await copy.WaitUntilReadyAsync();
        await copy.AssertHasTasksAsync(ids);
    }

    [Test]
    [Category("Release")]
    public async Task A_first_node_with_an_empty_disk_is_no_second_cluster_in_silence()
    {
        var first = await Daemons.StartOneAsync();
        DaemonProcess[] others = [Daemons.Add("--peer.join", first.Address), Daemons.Add("--peer.join", first.Address)];
        Array.ForEach(others, static other => other.Start());
        await first.UntilMembersAsync(static members => members.Count(static one => one.IsVoter && one.IsUp) == 3);
        var ids = await CreateAsync(first);
        await others[0].UntilStatusSaysAsync($"{first.Address} would form a second cluster", "join = [");

        await first.KillAsync();
        DaemonGroup.ReplaceFiles(first.Directory, from: null);
        first.Start();

        await first.UntilStatusSaysAsync("1 problem", "There are two clusters", "recover --rejoin");
        await others[0].UntilStatusSaysAsync("of another cluster", "can lose 0");
        var both = new FakeShell($"{first.HttpAddress},{others[0].HttpAddress}");
        var create = await both.RunAsync("create", "x", "@daily", "http://127.0.0.1:9/");
        Assert.That(create.Exit, Is.EqualTo(ExitCode.Unavailable));
        Assert.That(create.Errors, Does.Contain("different clusters"));
        Assert.That(await first.ReadinessAsync(), Does.Contain("second cluster"));

        // A client would believe that the task is gone, and the real cluster would still send it.
        var delete = await first.PostAsync("/xcron/deleteTask", $$"""{"task_id": "{{ids[0]}}"}""");
        Assert.That($"{delete}", Does.Contain("\"code\":1050").And.Contain("second cluster"));

        await first.KillAsync();
        Assert.That((await first.RunAsync("recover", "--rejoin", "--yes")).Code, Is.Zero);
        first.Environment["XCRON_PEER__JOIN"] = others[0].Address;
        first.Start();
        await first.UntilStatusSaysAsync("Everything is all right", "can lose 1");
        await first.AssertHasTasksAsync(ids);
    }

    [Test]
    public async Task A_reverted_node_replaces_itself()
    {
        var (a, _, c) = await StartThreeAsync();
        var (old, id) = (await SaveAsync(c), await IdOfAsync(a, c));
        var ids = await CreateAsync(c);
        await c.KillAsync();

        DaemonGroup.ReplaceFiles(c.Directory, old);
        c.Start();

        await a.UntilMembersAsync(members => members.All(one => one.Id != id && one.IsVoter) && members.Length == 3);
        await c.WaitUntilReadyAsync();
        await c.AssertHasTasksAsync(ids);
        Assert.That(c.Output, Does.Contain("older copy").And.Not.Contain("invariant").And.Not.Contain("   at XCron"));
    }

    [Test]
    [Category("Release")]
    public async Task A_former_leader_keeps_lost_changes_and_status_says_how_to_save_them()
    {
        var (a, b, c) = await StartThreeAsync();
        var old = await SaveAsync(c);
        await b.KillAsync();
        var ids = await CreateAsync(a);
        await a.KillAsync();
        await c.KillAsync();
        DaemonGroup.ReplaceFiles(c.Directory, old);
        b.Start();
        c.Start();
        await b.WaitUntilReadyAsync();

        a.Start();

        foreach (var asked in (DaemonProcess[])[b, a])
            await asked.UntilStatusSaysAsync($"{a.Address} is not ready", "this node may hold changes", "To save them");
        Assert.That(a.Output, Does.Not.Contain("invariant").And.Not.Contain("   at XCron"));
        var drill = Daemons.Add();
        DaemonGroup.ReplaceFiles(drill.Directory, await SaveAsync(a));
        Assert.That((await drill.RunAsync("recover", "--force-new-cluster", "--yes")).Code, Is.Zero);
        drill.Start();
        await drill.WaitUntilReadyAsync();
        await drill.AssertHasTasksAsync(ids);
        Assert.That(await b.HasTaskAsync(ids[0]), Is.False);

        await b.UntilStatusSaysAsync($"{a.Address} may have changes");
        await a.KillAsync();
        Assert.That(await b.UntilStatusSaysAsync("Keep its machine"), Does.Not.Contain("remove it"));
    }

    [Test]
    [Category("Release")]
    public async Task The_old_volume_of_a_replaced_node_says_how_to_rejoin()
    {
        var (a, b, c) = await StartThreeAsync();
        var (old, id) = (await SaveAsync(c), await IdOfAsync(a, c));
        await c.KillAsync();
        DaemonGroup.ReplaceFiles(c.Directory, from: null);
        c.Start();
        await a.UntilMembersAsync(members => members.All(one => one.Id != id && one.IsVoter) && members.Length == 3);

        // For some seconds, the leader that has removed a node still sends to it, and would find it gone back in time.
        var next = (await Daemons.LeaderAsync(a)).Leader == a ? b : a;
        await next.CallAsync("transferLeader", $$"""{"host":"{{next.Address}}"}""");
        await c.KillAsync();

        DaemonGroup.ReplaceFiles(c.Directory, old);
        c.Start();

        var said = await c.UntilStatusSaysAsync("1 problem", "removed or replaced", "recover --rejoin");
        Assert.That(said, Does.Not.Contain("No task runs"));
    }

    [Test]
    [Category("Release")]
    public async Task Status_names_a_clone()
    {
        var (a, _, original) = await StartThreeAsync();
        await original.StopAsync(Eventually.Limit);
        var clone = Daemons.AddCopyOf(original.Directory, self: original.Address);

        clone.Start();

        await a.UntilStatusSaysAsync($"claims to be node {original.Address}", "can lose 0");
        var said = await clone.UntilStatusSaysAsync("If this machine is a clone");
        Assert.That(said, Does.Not.Contain("No task runs"));
    }

    private static async Task<string[]> CreateAsync(DaemonProcess daemon)
    {
        var ids = new string[Tasks];
        for (var i = 0; i < ids.Length; i++)
            ids[i] = await daemon.CreateOneShotAsync((NowMs / 1000) + 3600, "http://127.0.0.1:9/");
        return ids;
    }

    private static async Task<string> IdOfAsync(DaemonProcess asked, DaemonProcess member) =>
        (await asked.MembersAsync()).Single(one => one.Host == member.Address).Id;

    /// <summary>The first is the leader.</summary>
    private async Task<(DaemonProcess A, DaemonProcess B, DaemonProcess C)> StartThreeAsync()
    {
        await Daemons.StartThreeAsync();
        var (leader, _) = await Daemons.LeaderAsync(Daemons[0]);
        var others = Daemons.All.Where(daemon => daemon != leader).ToArray();
        return (leader, others[0], others[1]);
    }

    /// <summary>Copies the directory of a running node at one moment, and returns the copy.</summary>
    private async Task<string> SaveAsync(DaemonProcess daemon)
    {
        var saved = Daemons.Add().Directory;
        await daemon.SignalAsync("STOP");
        foreach (var file in Directory.GetFiles(daemon.Directory).Where(file => Path.GetFileName(file) != "lock"))
            File.Copy(file, Path.Combine(saved, Path.GetFileName(file)));
        await daemon.SignalAsync("CONT");
        return saved;
    }
}
