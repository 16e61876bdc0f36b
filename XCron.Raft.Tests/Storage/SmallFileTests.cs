using XCron.Raft.Cluster;
using XCron.Raft.Storage;
using XCron.Raft.Tests.Cluster;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Storage;

/// <summary>Each small file of a directory is durable when the call that writes it returns.</summary>
internal sealed class SmallFileTests
{
    [Test]
    public void A_verdict_survives_a_power_failure()
    {
        var disk = new SimulatedDisk();

        VerdictFile.Save(disk, "The evidence.");

        Assert.That(disk.AfterPowerFailures().Select(VerdictFile.Load), Is.All.EndsWith("The evidence."));
    }

    [Test]
    public void An_empty_state_survives_a_power_failure()
    {
        var disk = new SimulatedDisk();

        EmptyStateFile.Save(disk, [1, 2, 3]);

        Assert.That(disk.AfterPowerFailures().Select(EmptyStateFile.Load), Is.All.EqualTo(new byte[] { 1, 2, 3 }));
    }

    [Test]
    public void The_notes_of_a_seat_survive_a_power_failure()
    {
        var disk = new SimulatedDisk();

        SeatFile.Save(disk, new() { Loss = SeatLoss.Retired });

        Assert.That(
            disk.AfterPowerFailures().Select(static after => SeatFile.Load(after).Loss),
            Is.All.EqualTo(SeatLoss.Retired));
    }

    [Test]
    public void The_mark_of_a_member_survives_a_power_failure()
    {
        var disk = new SimulatedDisk();

        new AdmissionMarker(disk, Traces.None).TrySet();

        Assert.That(
            disk.AfterPowerFailures().Select(static after => new AdmissionMarker(after, Traces.None).IsSet),
            Is.All.True);
    }
}
