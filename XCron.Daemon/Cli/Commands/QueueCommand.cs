using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class QueueCommand
{
    private static readonly Argument<string> Name = new("QUEUE");

    public static readonly CliCommand Command = new("queue", "List, pause and resume queues")
    {
        Takes =
        [
            new CliCommand("list", "List the queues with their limits and runs", ListAsync),
            new CliCommand("pause", "Let the due runs of a queue wait", cli => SetAsync(cli, true)) { Takes = [Name] },
            new CliCommand("resume", "End the pause of a queue", cli => SetAsync(cli, false)) { Takes = [Name] },
        ],
        Examples = ["xcron queue list", "xcron queue pause sms"],
    };

    private static async Task<int> ListAsync(Invocation cli)
    {
        var reply = await cli.Api.SendAsync<QueueListResponse>(ApiRequest.Get("listQueues"));
        var table = new Table(
            new("NAME", MinCells: 12), "STATE", "TASKS", "WAITING", "RUNNING", "RETRYING", "FAILING", "AT ONCE",
            "PER SECOND", "BACKLOG ENDS");

        // Without the last column, the table fits 80 cells. A pipe always gets it.
        var showsEnd = cli.Terminal.Width is null || reply.Data.Queues.Any(static one => one.ExpectedEnd is not null);
        var noEnd = showsEnd ? Words.Nothing : default;
        foreach (var queue in reply.Data.Queues)
        {
            table.Add(
                queue.Name,
                Words.Status(queue.Paused ? "paused" : "active"),
                Words.Number(queue.Tasks),
                Words.Number(queue.Waiting),
                Words.Number(queue.Running),
                queue.Retrying is { } retrying ? Words.Number(retrying) : Words.Nothing,
                Words.Number(queue.Failed),
                queue.MaxConcurrent?.ToString(CultureInfo.InvariantCulture) ?? Words.Nothing,
                queue.MaxPerSecond?.ToString(CultureInfo.InvariantCulture) ?? Words.Nothing,
                queue.ExpectedEnd is { } end ? cli.Times.Relative(end) : noEnd);
        }

        if (cli.IsJson)
            cli.Terminal.Json(reply.Json);
        else if (table.IsEmpty)
            cli.Terminal.Note("There are no queues.");
        else
            table.WriteTo(cli.Terminal);
        return ExitCode.Ok;
    }

    private static async Task<int> SetAsync(Invocation cli, bool isPaused)
    {
        // setQueue would create a queue whose name is misspelt.
        var name = cli.Get(Name)!;
        var queues = (await cli.Api.SendAsync<QueueListResponse>(ApiRequest.Get("listQueues"))).Data.Queues;
        if (!queues.Any(queue => queue.Name == name))
        {
            var names = queues.Select(queue => queue.Name);
            throw new CommandException(ExitCode.Failed, Mistakes.Suggest($"there is no queue \"{name}\"", name, names));
        }

        var body = new JsonObject { ["name"] = name, ["paused"] = isPaused };
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would {(isPaused ? "pause" : "resume")} the queue {name}.", body);
        var reply = await cli.Api.SendAsync<QueueResponse>(ApiRequest.Post("setQueue", body, isRepeatable: true));
        cli.Report($"{(isPaused ? "Paused" : "Resumed")} the queue {name}.", reply.Json);
        return ExitCode.Ok;
    }
}
