using System.Net.Sockets;
using Grpc.Core;
using XCron.Daemon.Node.Cluster;
using XCron.Proto.Cluster;
using XCron.Proto.History;
using XCron.Raft;
using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Calls from one process to others over the simulated network: what is lost is not answered, until the caller has
/// waited long enough.
/// </summary>
internal sealed class SimulatedDialer(NodeId self, SimulationWorld world) : IPeerDialer, IMemberDialer
{
    /// <summary>That of the calling process; null in quarantine.</summary>
    public MembershipHost? Host { get; set; }

    public Task<NodeDescription> IdentifyAsync(string address, CancellationToken cancellationToken) =>
        Host!.IdentifyAsync(address, cancellationToken);

    public Task<IdentifyReply> IdentifyAsync(
        string address, IdentifyRequest request, CancellationToken cancellationToken) =>
        CallAsync(address, IdentifyAsync, cancellationToken);

    public Task<ProbeReply> ProbeServiceAsync(
        string address, ProbeRequest request, CancellationToken cancellationToken) =>
        CallAsync(
            address, there => there.Scheduler.PeerRequests.ProbeServiceAsync(request, CancellationToken.None),
            cancellationToken);

    public Task<TestReply> TestCallbackAsync(
        string address, TestRequest request, CancellationToken cancellationToken) =>
        CallAsync(
            address, there => there.Scheduler.PeerRequests.TestCallbackAsync(request, CancellationToken.None),
            cancellationToken);

    public Task<CopyReply> CopyHistoryAsync(string address, CopyRequest request, CancellationToken cancellationToken) =>
        CallAsync(
            address, there => there.Scheduler.PeerRequests.CopyHistoryAsync(request, CancellationToken.None),
            cancellationToken);

    public Task<MemberReply> ChangeMembersAsync(
        string address, MemberRequest request, CancellationToken cancellationToken) =>
        CallAsync(
            address, there => there.Raft.Members.AnswerAsync(request, CancellationToken.None), cancellationToken);

    /// <summary>All nodes ask all the time, so this takes no time and no chance.</summary>
    public Task<StatusReply> StatusAsync(string address, StatusRequest request, CancellationToken cancellationToken) =>
        world.MachineAt(address) is { IsRunning: true, Process: { } there, Id: var id }
            && !world.Network.IsCut(self, id) && !world.Network.IsCut(id, self)
            ? StatusAsync(there, request)
            : Task.FromException<StatusReply>(Unreachable(address));

    private static Task<StatusReply> StatusAsync(SchedulerProcess there, StatusRequest request) =>
        there.Scheduler.Cluster.Status(request, null!);

    private static Task<IdentifyReply> IdentifyAsync(SchedulerProcess there)
    {
        var reply = there.Raft.Members.Identity.Reply();
        reply.Version = (uint)there.Machine.Release;
        return Task.FromResult(reply);
    }

    private async Task<T> CallAsync<T>(
        string address, Func<SchedulerProcess, Task<T>> answer, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (world.MachineAt(address) is not { } machine)
            throw Unreachable(address);

        // Completes in the caller's context, since that is where it is awaited.
        var answered = new TaskCompletionSource<T>();
        using var registration = cancellationToken.UnsafeRegister(
            static (state, token) => ((TaskCompletionSource<T>)state!).TrySetCanceled(token), answered);
        world.Network.TryCarry(self, machine.Id, () =>
        {
            if (machine.Process is { } there)
                there.Context.Post(static state => ((Action)state!)(), (Action)(() => _ = AnswerAsync(there)));
            else
                world.Network.TryCarry(machine.Id, self, () => answered.TrySetException(Unreachable(address)));
        });
        return await answered.Task;

        async Task AnswerAsync(SchedulerProcess there)
        {
            try
            {
                var reply = await answer(there);
                world.Network.TryCarry(machine.Id, self, () => answered.TrySetResult(reply));
            }
            catch (Exception thrown) when (thrown is PeerCallException or RpcException)
            {
                var failure = thrown is RpcException refusal ? PeerCallException.Of(address, refusal) : thrown;
                world.Network.TryCarry(machine.Id, self, () => answered.TrySetException(failure));
            }
        }
    }

    private static PeerCallException Unreachable(string address) =>
        new($"{address}: nobody listens", refused: false, new SocketException((int)SocketError.ConnectionRefused));
}
