using System.Text.Json.Nodes;
using XCron.Daemon.Platform;

namespace XCron.Daemon.Cli;

internal static class VersionCommand
{
    public static readonly CliCommand Command = new("version", "Print the version of this program", RunAsync)
    {
        Remarks = "It asks no node. \"xcron node list\" shows the versions of the nodes.",
        Examples = ["xcron version"],
    };

    private static Task<int> RunAsync(Invocation cli)
    {
        if (cli.IsJson)
            cli.Terminal.Json(new JsonObject { ["version"] = DaemonVersion.Full }.ToJsonString());
        else
            cli.Terminal.Line($"xcron {DaemonVersion.Full}");
        return Task.FromResult(ExitCode.Ok);
    }
}
