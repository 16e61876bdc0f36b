using XCron.Raft.Storage;
using XCron.Raft.Tests.Simulation;

namespace XCron.Raft.Tests.Storage;

internal sealed class SeatFileTests
{
    private static readonly SeatNotes Notes = new()
    {
        Address = "a:1", Index = new LogIndex(7), Asked = ["b:1", "节点:2"], IsTrusted = true,
        Loss = SeatLoss.Retired, Cause = "It has moved.",
    };

    [Test]
    public void Notes_are_read_as_they_were_written_and_any_damage_makes_them_empty()
    {
        var disk = new SimulatedDisk();
        SeatFile.Save(disk, Notes);

        var read = SeatFile.Load(disk);
        Assert.That(read with { Asked = Notes.Asked }, Is.EqualTo(Notes));
        Assert.That(read.Asked, Is.EqualTo(Notes.Asked));
        for (var offset = 0; offset < disk.ReadAll(SeatFile.Name).Length; offset++)
        {
            var damaged = disk.Fork();
            damaged.FlipBit(SeatFile.Name, offset);
            Assert.That(SeatFile.Load(damaged), Is.EqualTo(new SeatNotes()), $"byte {offset}");
        }
    }
}
