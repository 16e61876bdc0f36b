using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.Soak;

/// <summary>The faults that change the members. After each, the same three servers are the voters again.</summary>
internal sealed class MemberActions(SoakCluster cluster, SoakApi api, FaultLog log, FaultActions actions)
{
    // The log before the second newest snapshot is cut, and the first new one may have begun before the fault.
    private const int SnapshotsToMiss = 3;
    private const int BallastBytes = 200_000;

    // How long the others need to notice that a node is gone, and to send its callbacks again.
    private const double TakeOverSeconds = 5;

    private IEnumerable<ServerNode> Running => cluster.All.Where(static node => node.ProcessId != 0);

    public async Task MoveAsync(int index, bool missesSnapshots, CancellationToken stop)
    {
        var end = log.Begin(FaultKind.Move, index, missesSnapshots ? "misses snapshots" : "");
        await actions.EndAsync(index);
        await cluster.MoveAsync(index);
        if (missesSnapshots)
            await WriteSnapshotsAsync(Running.First(), stop);
        await actions.StartVoterAsync(index, stop);
        end();
    }

    /// <summary>The spare plays the one that must give way: the original after a move, and otherwise the copy.
    /// </summary>
    public async Task CopyAsync(int index, bool moves, CancellationToken stop)
    {
        var end = log.Begin(FaultKind.Copy, index, moves ? "the original returns" : "beside the original");
        var (spare, former) = (cluster.Spare, IPEndPoint.Parse(cluster.Addresses[index]));
        await actions.EndAsync(index);
        spare.CopyFrom(cluster.Nodes[index]);
        spare.Joins = true;
        if (moves)
            await cluster.MoveAsync(index);
        await cluster.MoveAsync(spare.Index, moves ? former.Port : null);
        await actions.StartVoterAsync(index, stop);

        var reason = moves ? $"has moved to {cluster.Addresses[index]}" : $"still answers at {former}";
        if (!await spare.GivesUpAsync(reason))
            throw new SoakFinding($"a second process of node{index} did not exit with \"{reason}\"");
        end();
    }

    /// <summary>
    /// The spare keeps the copy. The node returns only when both others have all that it has confirmed, because
    /// otherwise a revert may lose changes. It replaces itself if the leader knows that it had more.
    /// </summary>
    public async Task RevertAsync(int index, double ageSeconds, CancellationToken stop)
    {
        var end = log.Begin(FaultKind.Revert, index, $"by {ageSeconds:0.0} s");
        var node = cluster.Nodes[index];
        await actions.EndAsync(index);
        cluster.Spare.CopyFrom(node);
        await actions.StartVoterAsync(index, stop);
        await SoakTime.Delay(ageSeconds, stop);

        var killed = log.Begin(FaultKind.Kill, index, "to be reverted");
        await node.KillAsync();
        await SoakTime.Delay(TakeOverSeconds, stop);
        await AllCaughtUpAsync(stop);
        killed();

        node.CopyFrom(cluster.Spare);
        await actions.StartVoterAsync(index, stop);
        foreach (var folder in Directory.GetDirectories(node.DataFolder, "damaged-*"))
            Directory.Delete(folder, recursive: true);
        end();
    }

    public async Task RejoinAsync(int index, CancellationToken stop)
    {
        var end = log.Begin(FaultKind.Rejoin, index, "");
        await RemoveAsync(cluster.Nodes[index], stop);
        await JoinAsync(cluster.Nodes[index], stop);
        end();
    }

    /// <summary>If the node is needed, another one dies before it is back, so there is no majority without it.
    /// </summary>
    public async Task KeepAwayAsync(int index, bool isNeeded, CancellationToken stop)
    {
        var end = log.Begin(FaultKind.Absence, index, isNeeded ? "needed for a majority" : "");
        var (spare, other) = (cluster.Spare, (index + 1) % cluster.Nodes.Length);

        // Only the kills excuse a repeated callback, not the whole absence.
        var killed = log.Begin(FaultKind.Kill, index, "for long");
        await cluster.Nodes[index].KillAsync();
        await SoakTime.Delay(TakeOverSeconds, stop);
        killed();
        await JoinAsync(spare, stop);
        await WriteSnapshotsAsync(spare, stop);
        await ChangeAsync("transferLeader", spare, static (view, host) => HostIs(view, "leader", host), stop);
        if (isNeeded)
        {
            killed = log.Begin(FaultKind.Kill, other, $"until node{index} is back");
            await cluster.Nodes[other].KillAsync();
        }

        await actions.StartVoterAsync(index, stop);
        await AllCaughtUpAsync(stop);
        if (isNeeded)
        {
            await actions.StartVoterAsync(other, stop);
            killed();
        }

        await RemoveAsync(spare, stop);
        end();
    }

    /// <summary>Every running node must apply what any of them has applied by now.</summary>
    public async Task AllCaughtUpAsync(CancellationToken stop)
    {
        var goal = (await Task.WhenAll(Running.Select(node => AppliedAsync(node, stop)))).Max();
        foreach (var node in Running)
        {
            await actions.UntilAsync(
                async () => await AppliedAsync(node, stop) >= Math.Max(goal, 1) ? null : $"has not applied {goal}",
                $"node{node.Index}",
                stop);
        }
    }

    private static bool HostIs(JsonElement owner, string field, string host) =>
        owner.GetProperty(field).GetString() == host;

    private static IEnumerable<JsonElement> MembersAt(JsonElement view, string host) =>
        view.GetProperty("members").EnumerateArray().Where(member => HostIs(member, "host", host));

    private static IEnumerable<string> SnapshotsOf(ServerNode node) =>
        Directory.EnumerateFiles(node.DataFolder, "snapshot-*").Where(static file => !Path.HasExtension(file));

    private async Task<long> AppliedAsync(ServerNode node, CancellationToken stop) =>
        await api.GetAsync(node.Ports.Http, "/xcron/cluster", stop) is { Ending: Ending.Done } view
            ? MembersAt(view.Data, cluster.Addresses[node.Index])
                .Select(static member => member.GetProperty("applied_index").GetInt64()).FirstOrDefault()
            : 0;

    private async Task JoinAsync(ServerNode node, CancellationToken stop)
    {
        node.Wipe();
        node.Joins = true;
        await cluster.MoveAsync(node.Index);
        await actions.StartVoterAsync(node.Index, stop);
    }

    private async Task RemoveAsync(ServerNode node, CancellationToken stop)
    {
        await ChangeAsync("removePeer", node, static (view, host) => !MembersAt(view, host).Any(), stop);
        await actions.EndAsync(node.Index);
    }

    /// <summary>Repeats a call about a node until another node's view of the cluster shows its effect.</summary>
    private Task ChangeAsync(
        string call, ServerNode about, Func<JsonElement, string, bool> isDone, CancellationToken stop)
    {
        var (port, host) = (Running.First(node => node != about).Ports.Http, cluster.Addresses[about.Index]);
        return actions.UntilAsync(WhyNotAsync, $"{call} of node{about.Index}", stop);

        async Task<string?> WhyNotAsync()
        {
            var answer = await api.PostAsync(port, $"/xcron/{call}", $$"""{"host":"{{host}}"}""", stop);
            var view = await api.GetAsync(port, "/xcron/cluster", stop);
            return view.Ending == Ending.Done && isDone(view.Data, host) ? null : answer.ToString();
        }
    }

    /// <summary>Fills the log with a large task that is deleted long before it is due.</summary>
    private Task WriteSnapshotsAsync(ServerNode node, CancellationToken stop)
    {
        var seen = SnapshotsOf(node).ToHashSet();
        var goal = seen.Count + SnapshotsToMiss;
        var task = $$"""
            {"name":"ballast", "type":2, "format":"+1000h",
             "callback":{"url":"{{node.AlertsTo}}", "text":"{{new string('x', BallastBytes)}}"} }
            """;
        return actions.UntilAsync(WhyNotAsync, $"a snapshot of node{node.Index}", stop);

        async Task<string?> WhyNotAsync()
        {
            var created = await api.PostAsync(node.Ports.Http, "/xcron/createTask", task, stop);
            await api.PostAsync(node.Ports.Http, "/xcron/deleteTask", """{"name":"ballast"}""", stop);
            seen.UnionWith(SnapshotsOf(node));
            return seen.Count >= goal ? null : $"the last create got {created}";
        }
    }
}
