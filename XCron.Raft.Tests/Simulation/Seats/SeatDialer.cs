using XCron.Raft.Cluster;
using XCron.Raft.Cluster.Wire;

namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>The calls of one process outside the log. They reach whoever listens where the address leads.</summary>
internal sealed class SeatDialer(SeatProcess self, SeatWorld world) : IMemberDialer
{
    public Task<IdentifyReply> IdentifyAsync(
        string address, IdentifyRequest request, CancellationToken cancellationToken) =>
        CallAsync(address, there => Task.FromResult(there.Host.Answer(request)), cancellationToken);

    public Task<MemberReply> ChangeMembersAsync(
        string address, MemberRequest request, CancellationToken cancellationToken) => CallAsync(
        self.Host.Identity.Addresses.Of(address),
        there => self.Raft is { } raft
            && KnownMembership.StrangerOf(there.Host.Identity.Reply(), raft.Membership, null) is { } stranger
            ? throw PeerCallException.OfStranger(address, stranger)
            : there.Host.AnswerAsync(request.Clone(), CancellationToken.None),
        cancellationToken);

    private async Task<T> CallAsync<T>(
        string address, Func<SeatProcess, Task<T>> answer, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();

        // Completes in the caller's context, since that is where it is awaited.
        var answered = new TaskCompletionSource<T>();
        using var registration = cancellationToken.UnsafeRegister(
            static (state, token) => ((TaskCompletionSource<T>)state!).TrySetCanceled(token), answered);
        var machine = world.Resolve(address, self.Machine);
        if (machine is null)
            throw new PeerCallException($"{address}: no such host", refused: false);

        world.Carry(self.Machine, machine, () =>
        {
            if (machine.Process is { Listens: true } there)
                there.Run(() => AnswerAsync(there));
            else
                Fail(new PeerCallException($"{address}: nobody listens", refused: false));
        });
        return await answered.Task;

        async Task AnswerAsync(SeatProcess there)
        {
            try
            {
                var reply = await answer(there);
                world.Carry(machine, self.Machine, () => answered.TrySetResult(reply));
            }
            catch (PeerCallException failure)
            {
                Fail(failure);
            }
        }

        void Fail(Exception failure) => world.Carry(machine, self.Machine, () => answered.TrySetException(failure));
    }
}
