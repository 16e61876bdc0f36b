using XCron.Daemon.Tests.Simulation.Crowds;
using XCron.Daemon.Tests.Simulation.Gateways;
using XCron.Daemon.Tests.Upgrades;

namespace XCron.Daemon.Tests.Tools;

/// <summary>Commands that use the parts of the tests, and run for longer than a test may.</summary>
internal static class Program
{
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
            case ["grid", _] or ["grid", _, _]:
                GridCommand.Run(seed: args[1], pattern: args.ElementAtOrDefault(2) ?? "");
                return 0;
            case ["crowds", var first, var count]:
                return SeedsCommand.Run(CrowdStory.Judge, first, count);
            case ["fuzz", .. var options] when FuzzCommand.Parse(options) is { } command:
                return await command.RunAsync();
            case ["screenshots", var address, var folder]:
                return await ScreenshotCommand.RunAsync(address, folder);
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
                await Console.Error.WriteLineAsync(GridCommand.Usage);
                await Console.Error.WriteLineAsync(FuzzCommand.Usage);
                await Console.Error.WriteLineAsync(ScreenshotCommand.Usage);
                await Console.Error.WriteLineAsync(RecordCommand.Usage);
                await Console.Error.WriteLineAsync(RecordLogsCommand.Usage);
                await Console.Error.WriteLineAsync(UpgradeCommand.Usage);
                return 2;
        }
    }
}
