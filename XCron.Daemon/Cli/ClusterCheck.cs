using System.Text.Json;
using XCron.Daemon.Basics.Contract;

namespace XCron.Daemon.Cli;

/// <summary>
/// Keeps a command from failing over from one cluster to another. A node that has lost its disk can form a second
/// cluster, and then one list of addresses has both. Nodes before 0.6 do not say to which cluster they belong.
/// </summary>
internal sealed class ClusterCheck(IReadOnlyList<string> nodes, HttpClient[] clients, TimeProvider time)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private readonly string?[] _clusters = new string?[nodes.Count];
    private int? _used;

    /// <summary>Call this before each use of a node. Before a failover, it asks all the others.</summary>
    /// <returns>The cluster of each node that has answered. Empty if it is always the same.</returns>
    public async Task<string[]> FindConflictAsync(int index, CancellationToken cancellationToken)
    {
        var all = Enumerable.Range(0, nodes.Count);
        if (nodes.Count > 1 && index != _used)
        {
            var asked = _used is null ? [index] : all.Where(other => other != _used && _clusters[other] is null);
            await Task.WhenAll(asked.Select(other => AskAsync(other, cancellationToken)));
            _used = index;
        }

        return _clusters.OfType<string>().Distinct().Count() > 1
            ? [.. all.Where(one => _clusters[one] is not null).Select(one => $"{nodes[one]}: cluster {_clusters[one]}")]
            : [];
    }

    private async Task AskAsync(int index, CancellationToken cancellationToken)
    {
        using var late = new CancellationTokenSource(Patience, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellationToken);
        try
        {
            var bytes = await clients[index].GetByteArrayAsync(new Uri($"{nodes[index]}/xcron/whoami"), either.Token);
            var envelope = JsonSerializer.Deserialize(bytes, ResponseJson.TypeOf<Envelope>());
            _clusters[index] = envelope?.DataAs<WhoAmIResponse>()?.ClusterId;
        }
        catch (Exception error) when (
            error is HttpRequestException or IOException or JsonException or OperationCanceledException)
        {
            // The call itself finds out what is wrong with the node.
        }
    }
}
