namespace XCron.Raft.Tests.Package;

// The README's program has no guard of its own. Whatever happens to its directories, every write that any process
// confirms must be in the cluster afterwards.
internal sealed partial class PackageTests
{
    private static readonly TimeSpan Hammering = TimeSpan.FromSeconds(8);

    [Test]
    [CancelAfter(300_000)]
    public async Task A_wiped_first_node_confirms_no_write(CancellationToken cancellation)
    {
        using var nodes = new ServiceProcesses(Service, cancellation);
        nodes.Start(0, "Peers", 0);
        Array.ForEach([1, 2], node => nodes.Start(node, "Join", 0));
        await nodes.UntilLoggedAsync("is now a voting member", times: 2);
        await nodes.KillAsync(0);
        await nodes.PutAsync(1, "colour", "blue");
        Directory.Delete(nodes.DirectoryOf(0), recursive: true);

        nodes.Start(0, "Peers", 0);

        Assert.That(await nodes.HammerAsync(0, Hammering), Is.Empty);
        await nodes.UntilLoggedAsync("belongs to a second cluster");
    }

    [Test]
    [CancelAfter(300_000)]
    public async Task Nodes_whose_directories_are_deleted_stop(CancellationToken cancellation)
    {
        using var nodes = await ClusterAsync(cancellation);
        var leader = await nodes.LeaderAsync();

        Array.ForEach([leader, (leader + 1) % 3], node => Directory.Delete(nodes.DirectoryOf(node), recursive: true));

        Assert.That((await nodes.ExitAsync(leader), await nodes.ExitAsync((leader + 1) % 3)), Is.EqualTo((1, 1)));
        Assert.That(await nodes.HammerAsync((leader + 2) % 3, Hammering / 2), Is.Empty);
    }

    [Test]
    [CancelAfter(300_000)]
    public async Task A_copy_of_a_directory_confirms_no_write_beside_its_original(CancellationToken cancellation)
    {
        using var nodes = await ClusterAsync(cancellation);
        await nodes.KillAsync(0);
        Copy(nodes.DirectoryOf(0), nodes.DirectoryOf(3));
        nodes.Start(0);
        await nodes.PutAsync(0, "size", "large");

        nodes.Start(3, "Join", 1);

        Assert.That(await nodes.HammerAsync(3, Hammering), Is.Empty);
        Assert.That(await nodes.ExitAsync(3), Is.EqualTo(1));
        Assert.That(await nodes.GetAsync(0, "size"), Is.EqualTo("large"));
    }

    [Test]
    [CancelAfter(300_000)]
    public async Task A_disk_that_goes_back_loses_no_write(CancellationToken cancellation)
    {
        using var nodes = await ClusterAsync(cancellation);
        await nodes.KillAsync(0);
        Copy(nodes.DirectoryOf(0), nodes.DirectoryOf(3));
        nodes.Start(0);
        await nodes.PutAsync(0, "size", "large");
        await nodes.KillAsync(0);
        Directory.Delete(nodes.DirectoryOf(0), recursive: true);
        Directory.Move(nodes.DirectoryOf(3), nodes.DirectoryOf(0));

        nodes.Start(0);
        var confirmed = await nodes.HammerAsync(0, Hammering);
        await nodes.KillAsync(0);

        Assert.That(await nodes.GetAsync(1, "size"), Is.EqualTo("large"));
        foreach (var key in confirmed)
            Assert.That(await nodes.GetAsync(2, key), Is.EqualTo(key));
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in Directory.GetFiles(from))
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
    }

    private async Task<ServiceProcesses> ClusterAsync(CancellationToken cancellation)
    {
        var nodes = new ServiceProcesses(Service, cancellation);
        for (var node = 0; node < 3; node++)
            nodes.Start(node);
        for (var node = 0; node < 3; node++)
            await nodes.PutAsync(node, "colour", "blue");
        return nodes;
    }
}
