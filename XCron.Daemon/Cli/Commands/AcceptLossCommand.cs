using System.CommandLine;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class AcceptLossCommand
{
    private static readonly Argument<string> Cluster =
        new("CLUSTER") { Description = "The lost cluster, as xcron status names it" };

    public static readonly CliCommand Command =
        new("accept-loss", "Say that the tasks of a lost cluster are not needed", RunAsync)
    {
        Takes = [Cluster],
        Remarks = "It ends the problem that a new cluster has found the backups of an earlier one. It deletes nothing, "
            + "and the backups can still be restored.",
        Examples = ["xcron accept-loss 5f2c81d0"],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var id = cli.Get(Cluster)!;
        var body = new JsonObject { ["cluster"] = id };
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would accept the loss of cluster {id}.", body);
        var reply =
            await cli.Api.SendAsync<AcceptLossResponse>(ApiRequest.Post("acceptLoss", body, isRepeatable: true));
        cli.Report($"Accepted the loss of cluster {id}. Its backups stay where they are.", reply.Json);
        return ExitCode.Ok;
    }
}
