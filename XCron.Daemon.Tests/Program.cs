using System.Runtime.CompilerServices;
using XCron.Daemon.State.Machine;
using XCron.Daemon.Tests.Fuzzing;
using XCron.Daemon.Tests.Manual;
using XCron.Daemon.Tests.Simulation;
using XCron.Daemon.Tests.Simulation.AlertDays;
using XCron.Daemon.Tests.Simulation.Crowds;
using XCron.Daemon.Tests.Simulation.Gateways;
using XCron.Daemon.Tests.Soak;
using XCron.Daemon.Tests.Upgrades;
using XCron.Daemon.Tests.WebConsole;

[assembly: XCron.Raft.Tests.ShortFailures]

// Classes run side by side, on more threads than there are processors, because tests of real processes mostly wait.
[assembly: Parallelizable(ParallelScope.Fixtures)]
[assembly: LevelOfParallelism(4)]

namespace XCron.Daemon.Tests;

/// <summary>The tests' own commands, which run for longer than a test may.</summary>
internal static class Program
{
    /// <summary>Runs before any test or command.</summary>
    [ModuleInitializer]
    public static void CheckInvariants() => StateInvariants.AreChecked = true;

    public static async Task<int> Main(string[] args)
    {
        switch (args)
        {
            case ["soak", .. var options]:
                return await SoakCommand.RunAsync(options);
            case ["simulate", .. var options] when SimulateCommand.Parse(options) is { } command:
                return command.Run();
            case ["alert-days", .. var options] when AlertDaysCommand.Parse(options) is { } command:
                return command.Run();
            case ["gateways", var first, var count]:
                return SeedsCommand.Run(GatewayStory.Judge, first, count);
            case ["crowds", var first, var count]:
                return SeedsCommand.Run(CrowdStory.Judge, first, count);
            case ["fuzz", .. var options] when FuzzCommand.Parse(options) is { } command:
                return await command.RunAsync();
            case ["screenshots", var address, var folder]:
                return await ScreenshotCommand.RunAsync(address, folder);
            case ["reference"]:
                Reference.WriteAll();
                return 0;
            case ["record"] or ["record", _]:
                await RecordCommand.RunAsync(args.ElementAtOrDefault(1));
                return 0;
            case ["record-logs", var name, var server]:
                await RecordLogsCommand.RunAsync(name, server);
                return 0;
            case ["upgrade", var oldServer]:
                await UpgradeCommand.RunAsync(await Release.OfServerAsync(oldServer));
                return 0;
            default:
                await Console.Error.WriteLineAsync(SoakOptions.Usage);
                await Console.Error.WriteLineAsync(SimulateCommand.Usage);
                await Console.Error.WriteLineAsync(AlertDaysCommand.Usage);
                await Console.Error.WriteLineAsync(SeedsCommand.Usage);
                await Console.Error.WriteLineAsync(FuzzCommand.Usage);
                await Console.Error.WriteLineAsync(ScreenshotCommand.Usage);
                await Console.Error.WriteLineAsync(Reference.Usage);
                await Console.Error.WriteLineAsync(RecordCommand.Usage);
                await Console.Error.WriteLineAsync(RecordLogsCommand.Usage);
                await Console.Error.WriteLineAsync(UpgradeCommand.Usage);
                return 2;
        }
    }
}
