using Grpc.Core;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Tests.Cluster;

/// <summary>Peers in memory, of whose answers a test decides.</summary>
internal sealed class InMemoryDialer : IMemberDialer
{
    /// <summary>Who answers when asked who it is; those missing cannot be reached.</summary>
    public Dictionary<string, Func<IdentifyReply>> Identities { get; } = [];

    /// <summary>What is answered when a change of the cluster is asked for; by default nobody can be reached.</summary>
    public Func<string, MemberRequest, Task<MemberReply>> ChangeMembers { get; set; } =
        static (address, _) => throw Down(address);

    public Task<IdentifyReply> IdentifyAsync(
        string address, IdentifyRequest request, CancellationToken cancellationToken) => CallAsync(
        address,
        () => Identities.TryGetValue(address, out var identity) ? Task.FromResult(identity()) : throw Down(address),
        cancellationToken);

    public Task<MemberReply> ChangeMembersAsync(
        string address, MemberRequest request, CancellationToken cancellationToken) =>
        CallAsync(address, () => ChangeMembers(address, request.Clone()), cancellationToken);

    private static PeerCallException Down(string address) => new($"{address}: down", refused: false);

    private static async Task<T> CallAsync<T>(string address, Func<Task<T>> answer, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        await Task.Yield();
        try
        {
            return await answer().WaitAsync(cancellationToken);
        }
        catch (RpcException failure)
        {
            throw PeerCallException.Of(address, failure);
        }
    }
}
