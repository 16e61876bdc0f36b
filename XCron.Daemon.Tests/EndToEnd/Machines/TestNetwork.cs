using System.Diagnostics;

namespace XCron.Daemon.Tests.EndToEnd.Machines;

/// <summary>
/// Machines in network namespaces of their own, on one bridge. The bridge is in a namespace too, so no packet leaves
/// the test. All machines share a file of host names, and have no working DNS server. Needs root.
/// </summary>
internal sealed class TestNetwork : IAsyncDisposable
{
    private readonly DirectoryInfo _etc = Directory.CreateTempSubdirectory("xcron-net-");
    private readonly List<string> _namespaces = [];

    /// <summary>The folder with the files that replace those in /etc.</summary>
    public string Etc => _etc.FullName;

    private string Hub => $"{_etc.Name}-hub";

    /// <summary>Skips the test if namespaces cannot be made here.</summary>
    public static async Task<TestNetwork> CreateAsync()
    {
        if (!OperatingSystem.IsLinux() || (await RunAsync("sh", "-c", "unshare --net --mount ip link")).Code != 0)
            Assert.Ignore("needs iproute2, and root with the right to make namespaces");

        var network = new TestNetwork();
        await network.SetNamesAsync();
        await File.WriteAllTextAsync(Path.Join(network.Etc, "resolv.conf"), "nameserver 127.0.0.1\n");
        await File.WriteAllTextAsync(Path.Join(network.Etc, "nsswitch.conf"), "hosts: files dns\n");
        await network.AddNamespaceAsync(network.Hub);
        await IpAsync($"-n {network.Hub} link add hub up type bridge");
        return network;
    }

    /// <returns>The exit code, and what the program has printed.</returns>
    public static async Task<(int Code, string Output)> RunAsync(params string[] command)
    {
        using var process = Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        var errors = process.StandardError.ReadToEndAsync();
        var output = await process.StandardOutput.ReadToEndAsync() + await errors;
        await process.WaitForExitAsync();
        return (process.ExitCode, output);
    }

    public static async Task IpAsync(string arguments)
    {
        var (code, output) = await RunAsync(["ip", .. arguments.Split(' ')]);
        Assert.That(code, Is.Zero, $"ip {arguments}: {output}");
    }

    /// <summary>Adds the machine 10.77.0.NUMBER.</summary>
    public async Task<TestMachine> AddAsync(int number)
    {
        var machine = new TestMachine(this, $"{_etc.Name}-{number}", $"10.77.0.{number}");
        await AddNamespaceAsync(machine.Namespace);
        await IpAsync($"-n {Hub} link add to{number} type veth peer name eth0 netns {machine.Namespace}");
        await IpAsync($"-n {Hub} link set to{number} master hub up");
        await IpAsync($"-n {machine.Namespace} address add {machine.Ip}/24 dev eth0");
        await IpAsync($"-n {machine.Namespace} link set eth0 up");
        return machine;
    }

    /// <summary>For any other name, DNS is down.</summary>
    /// <param name="lines">Such as "10.77.0.1 node1".</param>
    public Task SetNamesAsync(params string[] lines) =>
        File.WriteAllLinesAsync(Path.Join(Etc, "hosts"), ["127.0.0.1 localhost", .. lines]);

    public async ValueTask DisposeAsync()
    {
        foreach (var name in _namespaces)
            await IpAsync($"netns delete {name}");
        _etc.Delete(recursive: true);
    }

    private async Task AddNamespaceAsync(string name)
    {
        await IpAsync($"netns add {name}");
        _namespaces.Add(name);
        await IpAsync($"-n {name} link set lo up");
    }
}
