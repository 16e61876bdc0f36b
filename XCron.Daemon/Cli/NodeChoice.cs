using System.Net.Sockets;
using System.Text.Json;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli;

/// <summary>
/// Chooses the next node for a call, by asking nodes who they are. That changes nothing, so it can ask several at once,
/// and pass over a silent one. It also keeps a command from failing over from one cluster to another. A node that has
/// lost its disk can form a second cluster, and then one list of addresses has both.
/// </summary>
internal sealed class NodeChoice(IReadOnlyList<string> nodes, HttpClient[] clients, TimeProvider time)
{
    /// <summary>How long a node can be silent before one that has responded is preferred.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(1);

    /// <summary>If no node responds in this time, the call itself tries the first one with all its time.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly string?[] _clusters = new string?[nodes.Count];

    // The node that was chosen last. Null before the first choice.
    private int? _lastChosen;

    /// <summary>
    /// Empty unless the nodes have named different clusters. Then it has a line for each node, with its cluster.
    /// </summary>
    public string[] Conflict => _clusters.OfType<string>().Distinct().Count() > 1
        ? [.. from one in nodes.Zip(_clusters) where one.Second is not null select $"{one.First}: cluster {one.Second}"]
        : [];

    /// <summary>Call this before each use of a node. Before a failover, it asks all the others.</summary>
    /// <param name="untried">The indexes of the nodes that the call has not used yet, the preferred one first.</param>
    /// <returns>The first of them that has responded, or else the first.</returns>
    public async Task<int> ChooseAsync(List<int> untried, CancellationToken cancellationToken)
    {
        if (nodes.Count == 1 || untried[0] == _lastChosen)
            return untried[0];

        using var chosen = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var responds = new bool[nodes.Count];
        var questions = new List<Task>();

        // For the first choice, the preferred node is asked alone. If it responds in time, no other node is asked.
        var isFirstChoice = _lastChosen is null;
        if (isFirstChoice)
            await AskWithHeadStartAsync([untried[0]]);

        // Otherwise, and in a failover, all nodes are asked at once, except the one that was just asked and the one
        // that was chosen last.
        if (!responds[untried[0]])
            await AskWithHeadStartAsync(untried.Skip(isFirstChoice ? 1 : 0).Where(index => index != _lastChosen));

        // If none has responded within the head start, wait for the first that does, or until all have failed.
        while (questions.FindAll(static one => !one.IsCompleted) is [_, ..] open && !responds.Contains(true))
            await Task.WhenAny(open);

        await chosen.CancelAsync();
        await Task.WhenAll(questions);
        _lastChosen = untried.FirstOrDefault(index => responds[index], untried[0]);
        return _lastChosen.Value;

        async Task AskWithHeadStartAsync(IEnumerable<int> asked)
        {
            Task[] answers = [.. asked.Select(async index => responds[index] = await AskAsync(index, chosen.Token))];
            questions.AddRange(answers);
            await Task.WhenAll(answers).WaitAsync(HeadStart, time, chosen.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns whether the node has responded. A refusal is a response too.</summary>
    private async Task<bool> AskAsync(int index, CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(Patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            using var response = await clients[index].GetAsync(new Uri($"{nodes[index]}/xcron/whoami"), either.Token);
            var bytes = await response.Content.ReadAsByteArrayAsync(either.Token);
            var envelope = JsonSerializer.Deserialize(bytes, ResponseJson.TypeOf<Envelope>());
            if (response.IsSuccessStatusCode)
                _clusters[index] = envelope?.DataAs<WhoAmIResponse>()?.ClusterId;
            return true;
        }
        catch (Exception error) when (error is HttpRequestException or SocketException or IOException
            or JsonException or OperationCanceledException)
        {
            // If the call gets to this node, it finds out what is wrong.
            return false;
        }
    }
}
