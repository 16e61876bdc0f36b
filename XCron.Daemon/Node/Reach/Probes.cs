using System.Collections.Immutable;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.State.Tables;
using XCron.Proto.Cluster;
using XCron.Raft;

namespace XCron.Daemon.Node.Reach;

/// <summary>
/// Finds out which nodes reach a service, and answers that question for the others. The result of one probe is an
/// error text. The text is empty if the node reaches the service, and null if there is no clear answer. Thread-safe.
/// </summary>
/// <param name="probe">See <see cref="CallbackSender.ProbeAsync"/>.</param>
/// <param name="second">The unit of all waits. A simulation stretches it.</param>
internal sealed class Probes(
    NodeId self,
    IRaftAccess raft,
    ITaskReader tasks,
    IPeerDialer dialer,
    SharedSecrets secrets,
    Func<Service, TimeSpan, CancellationToken, Task<string?>> probe,
    TimeSpan second,
    TimeProvider time)
{
    private const int MaxAtOnce = 512;
    private const int Confirmations = 6;

    private int _underWay;

    /// <summary>Raised when an attempt of another node has failed, and this node reaches its service.</summary>
    public event Action<Service>? ReachedForOther;

    /// <summary>How long a probe may take.</summary>
    private TimeSpan Limit => second * 1.5;

    /// <summary>All nodes probe once, at the same moment.</summary>
    /// <param name="hasFailed">An attempt of this node has just failed, so its own probe gets little time.</param>
    public async Task<Sample> TakeAsync(Service service, bool hasFailed, CancellationToken stopping)
    {
        var request = new ProbeRequest
        {
            SharedSecret = secrets.Presented,
            Origin = service.Origin,
            NamePrefix = service.NamePrefix,
            UsesToken = service.UsesToken,
            HasFailed = hasFailed,
        };
        Member[] members = [.. LiveOthers()];

        // The last result is that of this node.
        var errors = await Task.WhenAll(members.Select(member => AskAsync(member, request, stopping))
            .Append(ProbeAsync(service, hasFailed ? Limit / 5 : Limit, stopping)));
        IEnumerable<(NodeId Node, string? Error)> results =
            members.Select(static member => member.Id).Append(self).Zip(errors);
        return new Sample(
            Reaching: [.. from result in results where result.Error is "" select result.Node],
            Missing: [.. from result in results where result.Error is { Length: > 0 } select result.Node],
            OwnError: errors[^1] ?? "");
    }

    /// <summary>
    /// Takes more samples, and keeps what all of them say. So a service that comes and goes for all nodes, or refuses
    /// connections at random, is held against no node.
    /// </summary>
    public async Task<Sample> ConfirmAsync(Service service, Sample first, CancellationToken stopping)
    {
        var samples = await Task.WhenAll(Enumerable.Range(0, Confirmations).Select(async index =>
        {
            await Task.Delay(second * 0.15 * index, time, stopping);
            return await TakeAsync(service, hasFailed: false, stopping);
        }));
        return samples.Aggregate(first, static (all, next) =>
            new Sample(all.Reaching.Intersect(next.Reaching), all.Missing.Intersect(next.Missing), next.OwnError));
    }

    public async Task<ProbeReply> AnswerAsync(ProbeRequest request, CancellationToken cancellationToken)
    {
        var service = new Service(request.Origin, request.NamePrefix, request.UsesToken);
        var error = await ProbeAsync(service, Limit, cancellationToken);
        if (request.HasFailed && error is "")
            ReachedForOther?.Invoke(service);
        return error is null ? new ProbeReply() : new ProbeReply { Error = error };
    }

    private IEnumerable<Member> LiveOthers() =>
        raft.Membership.Members.Where(member => member.Id != self && tasks.Ownership.Find(member.Id) is not null);

    private async Task<string?> ProbeAsync(Service service, TimeSpan limit, CancellationToken stopping)
    {
        try
        {
            return Interlocked.Increment(ref _underWay) > MaxAtOnce ? null : await probe(service, limit, stopping);
        }
        finally
        {
            Interlocked.Decrement(ref _underWay);
        }
    }

    private async Task<string?> AskAsync(Member member, ProbeRequest request, CancellationToken stopping)
    {
        using var late = new CancellationTokenSource(Limit + second, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stopping);
        try
        {
            var reply = await dialer.ProbeServiceAsync(member.Address, request, either.Token);
            return reply.HasError ? reply.Error : null;
        }
        catch (Exception failure) when (failure is PeerCallException or OperationCanceledException)
        {
            return null;
        }
    }
}

/// <summary>Which nodes reach a service. A node that gave no clear answer is in neither set.</summary>
/// <param name="Reaching">The nodes whose probe has succeeded.</param>
/// <param name="Missing">The nodes that miss the service: their probe has failed.</param>
/// <param name="OwnError">Why the probe of this node has failed, or empty.</param>
internal sealed record Sample(ImmutableHashSet<NodeId> Reaching, ImmutableHashSet<NodeId> Missing, string OwnError)
{
    public static Sample None { get; } = new([], [], "");

    /// <summary>The nodes that are at fault: none, if the service is down for all.</summary>
    public ImmutableHashSet<NodeId> AtFault => Reaching.IsEmpty ? [] : Missing;
}
