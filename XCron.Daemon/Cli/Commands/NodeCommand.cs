using System.CommandLine;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Commands;

internal static class NodeCommand
{
    public const string ArgumentName = "NODE";

    private static readonly Argument<string> Node = new(ArgumentName)
    {
        Description = "Its address in \"xcron node list\". The port is optional",
    };

    private static readonly Argument<string> Address = new("ADDRESS")
    {
        Description = "The host and the peer port of the node, such as 10.0.0.4:8899",
    };

    /// <summary>A removal waits for the node's open calls, and drain_timeout can be an hour.</summary>
    private static readonly TimeSpan RemovalTimeout = TimeSpan.FromMinutes(62);

    public static readonly CliCommand Command = new("node", "List, add, drain and remove nodes, or choose the leader")
    {
        Takes =
        [
            new CliCommand("list", "List the nodes with their roles and their work", ListAsync),
            new CliCommand("add", "Admit a running node that the cluster refuses", AddAsync)
            {
                Takes = [Address],
                Remarks = "Start the node with join first. It gets a copy of all tasks. Most nodes join by themselves, "
                    + "and need no such command.",
            },
            new CliCommand("drain", "Move the work of a node to the others", cli => DrainAsync(cli, isDrained: true))
            {
                Takes = [Node],
                Remarks = "The node finishes the callbacks that it has begun, and keeps its vote. Until you resume "
                    + "it, it sends only if no other node can, also after a restart.",
            },
            new CliCommand("resume", "Give a drained node work again", cli => DrainAsync(cli, isDrained: false))
            {
                Takes = [Node],
            },
            new CliCommand("remove", "Remove a node from the cluster for good", RemoveAsync) { Takes = [Node] },
            new CliCommand("lead", "Make a node the leader", LeadAsync) { Takes = [Node] },
        ],
        Examples = ["xcron node list", "xcron node drain 10.0.0.2:8899 --note 'new kernel'"],
    };

    public static async Task<IEnumerable<string>> HostsAsync(Invocation cli, TimeSpan timeout)
    {
        var reply = await cli.Api.SendAsync<ClusterResponse>(ApiRequest.Get("cluster") with { Timeout = timeout });
        return reply.Data.Members.Select(static member => member.Host);
    }

    private static async Task<int> ListAsync(Invocation cli)
    {
        var reply = await cli.Api.SendAsync<ClusterResponse>(ApiRequest.Get("cluster"));
        var table = new Table("NODE", "ROLE", "STATE", "SHARDS", "LAG", new("VERSION", MinCells: 7), "ID", "CLUSTER");

        // A script expects only rows, so in a pipe each row has the cluster's id. A terminal has no room for that.
        // There the column stays empty, which hides it, and the id follows below the table.
        var cluster = reply.Data.ClusterId;
        var isPipe = cli.Terminal.Width is null;
        foreach (var member in reply.Data.Members)
        {
            table.Add(
                member.Host,
                member.Role,
                Words.Join(", ", member.Up ? "up" : "down", member.Drained == true ? "drained" : null),
                Words.Number(member.Shards),
                member.Lag is { } lag ? Words.Number(lag) : Words.Nothing,
                member.Version ?? Words.Nothing,
                member.Id,
                isPipe ? cluster : null);
        }

        if (cli.IsJson)
        {
            cli.Terminal.Json(reply.Json);
            return ExitCode.Ok;
        }

        table.WriteTo(cli.Terminal);
        if (!isPipe && cluster is not null)
            cli.Terminal.Line(Styled.Dim($"cluster {cluster}"));
        return ExitCode.Ok;
    }

    private static async Task<int> AddAsync(Invocation cli)
    {
        var host = cli.Get(Address)!;
        var body = new JsonObject { ["host"] = host };
        return cli.IsDryRun
            ? cli.ReportDryRun($"Would add the node {host}.", body)
            : await SendAsync(cli, "addPeer", body, $"Added the node {host}.");
    }

    private static async Task<int> DrainAsync(Invocation cli, bool isDrained)
    {
        var host = (await FindAsync(cli)).Host;
        var body = new JsonObject { ["host"] = host, ["drained"] = isDrained };
        return cli.IsDryRun
            ? cli.ReportDryRun($"Would {(isDrained ? "drain" : "resume")} the node {host}.", body)
            : await SendAsync(cli, "drainPeer", body, $"{(isDrained ? "Drained" : "Resumed")} the node {host}.");
    }

    private static async Task<int> LeadAsync(Invocation cli)
    {
        var host = (await FindAsync(cli)).Host;
        var body = new JsonObject { ["host"] = host };
        return cli.IsDryRun
            ? cli.ReportDryRun($"Would make the node {host} the leader.", body)
            : await SendAsync(cli, "transferLeader", body, $"The node {host} is the leader.");
    }

    private static async Task<int> RemoveAsync(Invocation cli)
    {
        var member = await FindAsync(cli);
        var body = new JsonObject { ["host"] = member.Host };
        var subject = $"the node {member.Host}";
        if (cli.IsDryRun)
            return cli.ReportDryRun($"Would remove {subject}.", body);
        await cli.ConfirmAsync(
            $"Remove {subject}, which is {(member.Up ? "up" : "down")}, for good?",
            subject,
            isUnchanged: async () =>
            {
                var now = await FindAsync(cli);
                return now.Id == member.Id && now.Up == member.Up;
            });
        return await SendAsync(cli, "removePeer", body, $"Removed {subject}.");
    }

    private static async Task<int> SendAsync(Invocation cli, string call, JsonObject body, string done)
    {
        // A second removal would be refused, although the first one has worked.
        var isRemoval = call == "removePeer";
        var request = ApiRequest.Post(call, body, isRepeatable: !isRemoval);
        if (isRemoval)
            request = request with { Timeout = RemovalTimeout };
        cli.Report(done, (await cli.Api.SendAsync<MemberChangeResponse>(request)).Json);
        return ExitCode.Ok;
    }

    private static async Task<MemberResponse> FindAsync(Invocation cli)
    {
        var written = cli.Get(Node)!;
        var members = (await cli.Api.SendAsync<ClusterResponse>(ApiRequest.Get("cluster"))).Data.Members.ToList();
        var found = members.FindAll(member => Is(member.Host) || Is(MachineOf(member.Host)));
        if (found is [var only])
            return only;

        var hosts = members.ConvertAll(static member => member.Host);
        var all = $"the nodes are {string.Join(", ", hosts)}";
        throw new CommandException(ExitCode.Failed, Explain());

        string Explain()
        {
            if (found.Count > 1)
                return $"several nodes are at \"{written}\", so add the port; {all}";
            if (members.Find(member => Is(member.HttpHost)) is { } meant)
                return $"\"{written}\" is an address for clients; did you mean \"{meant.Host}\"?";
            if (hosts.FindAll(host => MachineOf(host) == MachineOf(written)) is [var alone])
                return Mistakes.Ask($"there is no node at the port of \"{written}\"", alone);
            return Mistakes.Suggest($"there is no node \"{written}\"; {all}", written, hosts);
        }

        static string MachineOf(string address) => address[..Math.Max(0, address.LastIndexOf(':'))];

        bool Is(string? address) => written.Equals(address, StringComparison.OrdinalIgnoreCase);
    }
}
