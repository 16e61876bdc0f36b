namespace XCron.Raft.Tests.Simulation.Seats;

/// <summary>Write to and read from any process that runs, whether or not it is ready.</summary>
internal sealed class SeatClients(SeatWorld world)
{
    private const int MaxGapMs = 150;

    private readonly List<long> _acknowledged = [];
    private long _lastId;

    /// <summary>The writes that the main cluster has acknowledged.</summary>
    public IReadOnlyList<long> Acknowledged => _acknowledged;

    public void Begin()
    {
        var machine = world.Random.GetItems<SeatMachine>([.. world.Machines, .. world.Clones], 1)[0];

        // A second cluster often stays empty for a while.
        if (machine.Process is { Raft: not null, Host.Fitness.AgainstProposals: null } process
            && (process.Cluster == world.Witness.Main || world.Random.Next(8) == 0))
            process.Run(world.Random.Next(3) == 0 ? () => ReadAsync(process) : () => WriteAnyAsync(process));
        world.Agenda.After(world.Random.Next(1, MaxGapMs), Begin);
    }

    /// <returns>Whether it was acknowledged.</returns>
    public async Task<bool> WriteAsync(SeatProcess process, bool isLarge = false)
    {
        var (id, raft) = (++_lastId, process.Node!);
        var command = new KeyValueCommand(id, Key: 0, id, Expected: null).Encode(isLarge ? Packets.MaxBytes : 0);
        if (await raft.ProposeAsync(command, ProposalUrgency.Ordinary) is not ProposeOutcome.Applied)
            return false;

        SeatWitness.Require(!process.Machine.IsClone, $"{process.Machine.RealAddress} acknowledges a write");
        var members = process.Core!.Log.LastCommitted.Membership;
        SeatWitness.Require(
            members.Find(process.Id) is not { } own || own.Address == process.Machine.Address
                || members.Members.Length == 1 || process.Transport.Origin!.IsTrusted || HasHeldSeat(process),
            $"{process.Machine.Address} has written before its move was committed");
        if (process.Cluster == world.Witness.Main)
            _acknowledged.Add(id);
        return true;
    }

    /// <summary>A copy may have taken its seat while the write was on its way.</summary>
    private static bool HasHeldSeat(SeatProcess process) => process.Host.Seat.Notes.Asked.IsEmpty;

    private Task<bool> WriteAnyAsync(SeatProcess process) => WriteAsync(process, isLarge: world.Random.Next(20) == 0);

    private async Task ReadAsync(SeatProcess process)
    {
        var (newest, checkQuorum) = (_acknowledged.LastOrDefault(), world.Witness.ReadBegins(process));
        if (!await process.Raft!.ReadBarrierAsync(CancellationToken.None))
            return;

        checkQuorum();
        var isPromised = world.Witness.IsSafe && process.Cluster == world.Witness.Main && newest > 0;
        SeatWitness.Require(
            !isPromised || process.State.Holds(newest),
            $"{process.Machine.Address} reads a state without the acknowledged write {newest}");
    }
}
