using System.Diagnostics;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Soak;

/// <summary>
/// One server as a process: started, killed, paused, ended. What it prints goes to a file. Used by one caller at a
/// time, but for <see cref="ProcessId"/> and <see cref="EndedByItself"/>.
/// </summary>
internal sealed class ServerNode : IAsyncDisposable
{
    /// <summary>What a server says where its end cut something off.</summary>
    private const string CutOffLine = "unrecorded results. The next owner sends them again";

    /// <summary>How many files a server may have open where that is no fault.</summary>
    public const int MostFiles = 4096;

    private static readonly TimeSpan EndLimit = TimeSpan.FromSeconds(90);

    private readonly ServerCommand _command;
    private readonly StreamWriter _output;
    private readonly Lock _outputGate = new();
    private Process? _process;
    private volatile bool _isEndWanted;
    private volatile int _processId;
    private volatile string _awaitedText = CutOffLine;
    private volatile bool _hasSaidIt;

    public ServerNode(int index, Ports ports, string folder, ServerCommand command)
    {
        Index = index;
        Ports = ports;
        _command = command;
        Folder = folder;
        DataFolder = Path.Combine(folder, $"node{index}");
        Clock = new SkewedClock(Path.Combine(folder, $"clock{index}"));
        Disk = new SlowDisk(Path.Combine(folder, $"disk{index}"));
        Directory.CreateDirectory(DataFolder);
        _output = new StreamWriter(Path.Combine(folder, $"node{index}.log")) { AutoFlush = true };
    }

    public int Index { get; }

    public Ports Ports { get; }

    public string Folder { get; }

    public string DataFolder { get; }

    public SkewedClock Clock { get; }

    public SlowDisk Disk { get; }

    /// <summary>Whether the process that runs goes by <see cref="Clock"/>.</summary>
    public bool IsClockOurs { get; private set; }

    /// <summary>Whether its next process may hold few tasks, in a small heap.</summary>
    public bool HasLittleMemory { get; set; }

    /// <summary>Where its next process sends alerts; empty: nowhere.</summary>
    public string AlertsTo { get; set; } = "";

    /// <summary>Whether its next process is configured with <c>join</c> in place of <c>peer_hosts</c>.</summary>
    public bool Joins { get; set; }

    /// <summary>0: none runs.</summary>
    public int ProcessId => _processId;

    /// <summary>Whether the last process that was asked to end had to cut callbacks or their results off.</summary>
    public bool WasCutOff => _hasSaidIt;

    /// <summary>Why, where the process ended though nobody asked it to.</summary>
    public string? EndedByItself { get; private set; }

    /// <param name="withClock">Whether its clock can be set wrong.</param>
    public void Start(bool withClock) => Start(withClock, lastWords: null);

    /// <summary>Starts a process that must not run. Returns whether it has exited with 1, and given this reason.
    /// </summary>
    public async Task<bool> GivesUpAsync(string reason)
    {
        Start(withClock: false, reason);
        return await ExitCodeAsync(_process!) == 1 && _hasSaidIt;
    }

    public void Wipe()
    {
        Array.ForEach(Directory.GetDirectories(DataFolder), static folder => Directory.Delete(folder, recursive: true));
        Array.ForEach(Directory.GetFiles(DataFolder), File.Delete);
    }

    public void CopyFrom(ServerNode original)
    {
        Wipe();
        foreach (var file in Directory.GetFiles(original.DataFolder, "*", SearchOption.AllDirectories))
        {
            var copy = new FileInfo(Path.Combine(DataFolder, Path.GetRelativePath(original.DataFolder, file)));
            copy.Directory!.Create();
            File.Copy(file, copy.FullName);
        }
    }

    /// <summary>kill -9; also one that is paused.</summary>
    public async Task KillAsync()
    {
        if (_process is null)
            return;

        _isEndWanted = true;
        _process.Kill();
        await EndAsync();
    }

    /// <summary>SIGTERM; the exit code, or null: it did not end and was killed.</summary>
    public async Task<int?> StopAsync()
    {
        if (_process is not { } process)
            return 0;

        _isEndWanted = true;
        await SignalAsync("TERM");
        return await ExitCodeAsync(process);
    }

    /// <summary>
    /// Whether its code was compiled ahead. A just-in-time runtime aborts where it can open no file for a new thread.
    /// </summary>
    public bool IsNative() =>
        !File.ReadAllText($"/proc/{_processId}/maps").Contains("doublemapper", StringComparison.Ordinal);

    /// <summary>What it has open stays open.</summary>
    public async Task LimitFilesAsync(int most)
    {
        using var limit = Process.Start("prlimit", ["--pid", $"{_processId}", $"--nofile={most}:"]);
        await limit.WaitForExitAsync();
    }

    public async Task SignalAsync(string signal)
    {
        // For the id 0, kill would signal this tool and its whole process group.
        var processId = _processId;
        if (processId == 0)
            return;

        using var kill = Process.Start("kill", [$"-{signal}", $"{processId}"]);
        await kill.WaitForExitAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        lock (_outputGate)
            _output.Dispose();
    }

    private void Start(bool withClock, string? lastWords)
    {
        var command = Capabilities.Without([_command.Program, .. _command.ArgumentsOf(this)]);
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Folder,
        };
        // The configuration of whoever runs the soak is not the one to be tried.
        var ours = start.Environment.Keys.Where(name => name.StartsWith("XCRON_", StringComparison.Ordinal));
        foreach (var name in ours.ToArray())
            start.Environment.Remove(name);
        IsClockOurs = withClock && SkewedClock.IsAvailable;
        if (IsClockOurs)
            Clock.AddTo(start.Environment);
        if (SlowDisk.IsAvailable)
            Disk.AddTo(start.Environment);
        if (AlertsTo.Length > 0)
            start.Environment["XCRON_ALERTS__TO"] = AlertsTo;
        if (HasLittleMemory)
        {
            start.Environment["XCRON_MAX_TASK_MEMORY_BYTES"] = "100000";
            start.Environment["DOTNET_GCHeapHardLimit"] = "8000000"; // 128 MiB, in hex
        }

        _isEndWanted = lastWords is not null;
        _awaitedText = lastWords ?? CutOffLine;
        _hasSaidIt = false;
        var process = new Process { StartInfo = start, EnableRaisingEvents = true };
        process.OutputDataReceived += (_, line) => Keep(line.Data);
        process.ErrorDataReceived += (_, line) => Keep(line.Data);
        process.Exited += (_, _) => Ended(process);
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        _process = process;
        _processId = process.Id;
        Keep($"--- process {process.Id}{(IsClockOurs ? ", with a clock of ours" : "")}");
    }

    /// <summary>Null if it did not end in time, and was killed.</summary>
    private async Task<int?> ExitCodeAsync(Process process)
    {
        using var limit = new CancellationTokenSource(EndLimit);
        try
        {
            await process.WaitForExitAsync(limit.Token);
            var code = process.ExitCode;
            await EndAsync();
            return code;
        }
        catch (OperationCanceledException)
        {
            await KillAsync();
            return null;
        }
    }

    private async Task EndAsync()
    {
        await _process!.WaitForExitAsync();
        _process.Dispose();
        _process = null;
        _processId = 0;
    }

    private void Ended(Process process)
    {
        if (!_isEndWanted)
            EndedByItself = $"node{Index} ended by itself with exit code {process.ExitCode}";
    }

    private void Keep(string? line)
    {
        lock (_outputGate)
        {
            if (line?.Contains(_awaitedText, StringComparison.Ordinal) == true)
                _hasSaidIt = true;
            if (line is not null && _output.BaseStream.CanWrite)
                _output.WriteLine(line);
        }
    }
}
