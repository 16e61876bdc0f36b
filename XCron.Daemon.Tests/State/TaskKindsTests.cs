using Google.Protobuf;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.State;

internal sealed class TaskKindsTests
{
    private const int Count = 600;

    [Test]
    public void Orders_are_grouped_after_many_names_of_their_own_have_taken_all_numbers([Values] bool areNamesGone)
    {
        var fixture = new StateFixture();
        var shard = ShardId.Of(new TaskId(1));
        long[] ids =
            [.. Enumerable.InfiniteSequence(1L, 1L).Where(id => ShardId.Of(new(id)) == shard).Take(2 * Count)];
        foreach (var id in ids[..Count])
            fixture.Create(id, TaskType.OneShot, name: $"user/a{id % 1_000_000}/remind");
        Group();
        foreach (var id in areNamesGone ? ids[..Count] : [])
            fixture.Apply(new TaskCommand { Delete = new() { TaskId = id } }.ToByteArray());

        foreach (var id in ids[Count..])
            fixture.Create(id, TaskType.OneShot, name: $"order/{id}/cancel");
        var found = Enumerable.Range(0, 3).Select(_ => Group()).ToArray();

        Assert.That(found[^1].Counts, Has.One.EqualTo(Count));
        Assert.That(found.Select(static one => one.Counts.Sum() + one.Others.Count), Has.All.EqualTo(
            areNamesGone ? Count : 2 * Count));

        AlikeTasks Group()
        {
            var alike = new AlikeTasks(fromMs: 0, stepMs: 3_600_000);
            Assert.That(fixture.State.TryGroupAlike(shard, new ScanFilter(), alike), Is.True);
            return alike;
        }
    }
}
