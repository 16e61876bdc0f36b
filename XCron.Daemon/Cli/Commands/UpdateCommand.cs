using System.CommandLine;
using System.Text.Json.Nodes;
using XCron.Daemon.Basics.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class UpdateCommand
{
    private static readonly Argument<string[]> Tasks =
        new(TaskLookup.ArgumentName) { Description = "Names or ids", Arity = ArgumentArity.OneOrMore };

    private static readonly Option<bool> Rewind =
        Options.Switch("--rewind", "Forget the runs that a wrong clock has sent early, and plan from now");

    public static readonly CliCommand Command = new("update", "Change tasks", RunAsync)
    {
        Takes = [Tasks, Rewind],
        Remarks = "After --rewind, the early runs are sent again at their times, with the same ids. The service must "
            + "forget these ids first.",
        Examples = ["xcron update pay/settle --rewind"],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        if (!cli.Get(Rewind))
            throw CommandException.Usage("there is nothing to change; use --rewind, or xcron apply for other changes");
        foreach (var name in cli.Get(Tasks)!)
        {
            var task = (await cli.Api.FindTaskAsync(name)).Data;
            var body = new JsonObject { ["task_id"] = task.TaskId, ["rewind"] = true };
            if (cli.IsDryRun)
            {
                cli.ReportDryRun($"Would rewind {task.Label}.", body);
                continue;
            }

            await cli.ConfirmAsync($"Has the service of {task.Label} forgotten the ids of the early runs?");
            var reply =
                await cli.Api.SendAsync<ChangeResponse>(ApiRequest.Post("updateTask", body, isRepeatable: true));
            cli.Report($"{task.Label} is planned from now.", reply.Json);
        }

        return ExitCode.Ok;
    }
}
