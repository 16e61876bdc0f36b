using System.Diagnostics;
using System.Globalization;
using bench.Harness;

namespace bench.BullMq;

/// <summary>A new Redis that flushes each write, and the processes of bullmq.mjs that use it.</summary>
internal sealed class BullMqSide : IDisposable
{
    private static readonly string Packages = Path.Join(AppContext.BaseDirectory, "bullmq");
    private static readonly string Script = Path.Join(Packages, "bullmq.mjs");

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("xcron-redis-");
    private readonly string _port = $"{ServerProcess.FreePorts(1)[0]}";
    private readonly Stack<Process> _processes = [];

    public static async Task InstallAsync()
    {
        using var npm = Process.Start(
            "npm", ["install", "--silent", "--prefix", Packages, "bullmq@6.9.0", "ioredis@5.8.2"]);
        await npm.WaitForExitAsync();
        if (npm.ExitCode != 0)
            throw new IOException("npm could not install BullMQ.");
    }

    public async Task StartRedisAsync()
    {
        var log = Start(
            "redis-server", "--bind", "127.0.0.1", "--port", _port, "--dir", _data.FullName, "--save", "",
            "--appendonly", "yes", "--appendfsync", "always", "--auto-aof-rewrite-percentage", "0");
        while (await log.ReadLineAsync() is { } line)
        {
            if (line.Contains("Ready to accept", StringComparison.Ordinal))
                return;
        }

        throw new IOException("Redis has not started.");
    }

    /// <summary>Returns the jobs per second.</summary>
    public async Task<double> CreateAsync(params string[] arguments) =>
        double.Parse(await RunAsync(arguments), CultureInfo.InvariantCulture);

    public async Task<string> RunAsync(params string[] arguments) =>
        await Start("node", [Script, _port, .. arguments]).ReadLineAsync()
        ?? throw new IOException("bullmq.mjs has failed.");

    public void Dispose()
    {
        while (_processes.TryPop(out var process))
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        _data.Delete(recursive: true);
    }

    private StreamReader Start(string program, params string[] arguments)
    {
        _processes.Push(Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!);
        return _processes.Peek().StandardOutput;
    }
}
