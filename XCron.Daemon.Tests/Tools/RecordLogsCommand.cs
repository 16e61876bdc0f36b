using System.IO.Compression;
using System.Runtime.Loader;
using Google.Protobuf;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.Jobs;
using XCron.Daemon.Tests.State;
using XCron.Daemon.Tests.Upgrades;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// Makes random logs, and records what the state machine of a release makes of them. Some logs come from calls of the
/// API. The others also have commands that are stale or make no sense.
/// </summary>
internal static class RecordLogsCommand
{
    public const string Usage = "record-logs NAME DLL  records random logs with the XCron.Daemon.dll of a release";

    private const int Seeds = 12;
    private const int Steps = 900;

    public static async Task RunAsync(string name, string server)
    {
        // The release shares XCron.Raft with this build, so its state is an IStateMachine here too.
        var context = new AssemblyLoadContext(name);
        context.LoadFromAssemblyPath(Path.GetFullPath(Path.Combine(server, "..", "XCron.Proto.dll")));
        var layers = Directory.GetFiles(Path.GetFullPath(Path.Combine(server, "..")), "XCron.Daemon*.dll")
            .Select(context.LoadFromAssemblyPath).ToList();
        var types = layers.SelectMany(static layer => layer.GetTypes()).ToList();
        var machine = types.Single(static type => type.Name == nameof(SchedulerState));
        var versions = Enum.GetValues(types.Single(static type => type.Name == nameof(ClusterVersion)));
        var newest = (ClusterVersion)(versions.Length - 1);

        var path = Path.Combine(RecordCommand.Folder, $"logs-{name}.zip");
        await using var archive = await ZipFile.OpenAsync(path, ZipArchiveMode.Create);
        for (var seed = 1; seed <= Seeds; seed++)
        {
            await WriteAsync($"calls-{seed}.txt", await OfCallsAsync(seed, newest));
            if (seed % 2 == 0)
                await WriteAsync($"commands-{seed}.txt", OfCommands(seed, newest));
        }

        async Task WriteAsync(string file, IEnumerable<byte[]> log)
        {
            var state = (IStateMachine)Activator.CreateInstance(machine, null, versions.GetValue(0))!;
            await using var lines = new StreamWriter(
                await archive.CreateEntry(file, CompressionLevel.SmallestSize).OpenAsync());
            foreach (var (index, command) in log.Index())
                await lines.WriteAsync($"{await RecordedLog.ApplyAsync(state, index + 1, command)}\n");
        }
    }

    /// <summary>Every fourth log spends its first half at the floor. The others have the newest at once.</summary>
    private static ClusterVersion VersionAt(int step, int seed, ClusterVersion newest) =>
        seed % 4 == 0 && step < Steps / 2 ? ClusterVersions.Floor : newest;

    private static async Task<IEnumerable<byte[]>> OfCallsAsync(int seed, ClusterVersion newest)
    {
        using var world = new JobWorld(ClusterVersion.V02);
        var user = new RandomUser(world, seed);
        for (var step = 0; step < Steps; step++)
        {
            if (VersionAt(step, seed, newest) is var version && version > world.Tasks.Version)
                await world.RaiseToAsync(version);
            await user.ActAsync();
        }

        return world.Log.Entries.Select(static entry => entry.Payload.ToArray());
    }

    private static List<byte[]> OfCommands(int seed, ClusterVersion newest)
    {
        var (state, log) = (new SchedulerState(version: ClusterVersion.V02), new List<byte[]>());
        var (source, random) = (new RichCommands(seed, state), new Random(seed));
        for (var step = 0; step < Steps; step++)
        {
            if (VersionAt(step, seed, newest) is var version && version > state.Version)
                Append(TaskCommands.EncodeRaise(version));
            var command = step < RichCommands.Beginning.Length
                ? TaskCommand.Parser.ParseFrom(RichCommands.Beginning[step])
                : source.Next() ?? new TaskCommand();
            if (seed > Seeds / 2)
                command = RandomOrder.Enrich(command, state, random);
            if (state.Version == ClusterVersions.Floor)
                ReleasedFields.OfFloor.RemoveUnknown(command);
            if (command.KindCase != TaskCommand.KindOneofCase.None)
                Append(command.ToByteArray());
        }

        return log;

        void Append(byte[] command)
        {
            log.Add(command);
            StateFixture.Apply(state, log.Count, command);
        }
    }
}
