using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class WhoAmICommand
{
    public static readonly CliCommand Command = new("whoami", "Say what your key or token is and may do", RunAsync)
    {
        Remarks = "Each node has its own list of keys. To check one node, give only its address.",
        Examples = ["xcron whoami", "xcron whoami --url 10.0.0.2", "xcron whoami --json | jq .role"],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var reply = await cli.Api.SendAsync<WhoAmIResponse>(ApiRequest.Get("whoami"));
        if (cli.IsJson)
            cli.Terminal.Json(reply.Json);
        else
            cli.Terminal.Pairs([.. FactsOf(cli, reply.Data).Select(fact => (Styled.Dim(fact.Name), fact.Text))]);
        return ExitCode.Ok;
    }

    private static IEnumerable<(string Name, Styled Text)> FactsOf(Invocation cli, WhoAmIResponse me)
    {
        yield return ("url", cli.Api.Node);
        yield return me.Name is not null ? ("name", me.Name)
            : me.Keys ? ("label", me.Label ?? Words.Nothing)
            : ("key", "not needed: this node has no API keys");
        yield return ("role", me.Role);
        if (me.Prefix is not null)
            yield return ("prefix", me.Prefix);
        yield return ("may", RightsOf(me));
    }

    private static string RightsOf(WhoAmIResponse me) => (me.Role, me.Prefix) switch
    {
        ("read", null) => "see all tasks, runs, queues, calendars and nodes, but not the values of headers",
        ("read", var prefix) => $"see the tasks, runs and queues of {prefix} and all calendars, but not the values of "
            + "headers",
        ("operate", var prefix) => $"see {(prefix is null ? "all tasks" : $"the tasks of {prefix}")}, pause and resume "
            + "them, and retry, dismiss and cancel their runs; not change or delete them",
        ("write", null) => "see, change, run and back up all tasks, queues and calendars, and test alerts; not restore "
            + "or change the members of the cluster",
        (_, null) => "do everything, also restore and change the members of the cluster",
        (_, var prefix) => $"see, change, run and export the tasks and queues of {prefix}, test its alert addresses, "
            + "and see all calendars",
    };
}
