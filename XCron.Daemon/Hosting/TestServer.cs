using System.Globalization;
using System.Net;
using System.Net.Sockets;
using XCron.Daemon.Hosting.Configuration;

namespace XCron.Daemon.Hosting;

/// <summary>
/// What "xcron test-server" sets up for its node: free ports of the loopback, and a folder that is deleted at the end.
/// </summary>
internal sealed class TestServer : IDisposable
{
    private static readonly ConfigurationKey[] Ports = [Settings.HttpPort, Settings.MonitorPort, Settings.PeerPort];

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("xcron-test-");
    private readonly List<Socket> _reservations = [];

    /// <summary>
    /// Replaces the file and the variables of xcron, which may be those of a real node. Options still override them.
    /// </summary>
    public ProcessEnvironment Prepare(ProcessEnvironment environment)
    {
        var variables = environment.Environment
            .Where(static variable => !variable.Key.StartsWith(EnvironmentSettings.Prefix, StringComparison.Ordinal))
            .ToDictionary();
        var emptyFile = Path.Combine(_folder.FullName, ConfigurationFile.DefaultName);
        File.WriteAllText(emptyFile, "");
        variables[EnvironmentSettings.FileVariable] = emptyFile;
        variables[Settings.RaftDir.Variable] = Path.Combine(_folder.FullName, "data");
        variables[Settings.Env.Variable] = "test";
        variables[Settings.Bind.Variable] = IPAddress.Loopback.ToString();
        foreach (var port in Ports)
            variables[port.Variable] = ReservePort().ToString(CultureInfo.InvariantCulture);

        // Linux lets the node listen on a port that is only bound, and meanwhile offers it to no other test server.
        if (!OperatingSystem.IsLinux())
            ReleasePorts();
        return environment with { Arguments = [.. environment.Arguments.Skip(1)], Environment = variables };
    }

    /// <summary>Runs the node. Its URL is all that standard output gets, so that a test can read it.</summary>
    public static Task<int> RunAsync(ConfigurationOutcome.Run run, CancellationToken stop)
    {
        var output = Console.Out;
        Console.SetOut(Console.Error);
        return Daemon.RunAsync(run, whenReady: url => output.Write($"{url.TrimEnd('/')}\n"), stop);
    }

    public void Dispose()
    {
        ReleasePorts();
        _folder.Delete(recursive: true);
    }

    private int ReservePort()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _reservations.Add(socket);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, port: 0));
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
    }

    private void ReleasePorts() => _reservations.ForEach(static socket => socket.Dispose());
}
