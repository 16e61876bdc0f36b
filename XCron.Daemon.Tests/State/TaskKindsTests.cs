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
        var store = new TaskStore(maxKinds: 250);
        for (var id = 1; id <= Count; id++)
            store.Put(TaskOf(id, $"user/a{id}/remind"));
        Group(store);
        for (var id = 1; areNamesGone && id <= Count; id++)
            store.Remove(new TaskId(id));

        for (var id = Count + 1; id <= 2 * Count; id++)
            store.Put(TaskOf(id, $"order/{id}/cancel"));
        var found = Enumerable.Range(0, 3).Select(_ => Group(store)).ToArray();

        Assert.That(found[^1].Groups.Select(static group => group.Count), Has.One.EqualTo(Count));
        Assert.That(
            found.Select(static one => one.Groups.Sum(static group => group.Count) + one.Others.Count),
            Has.All.EqualTo(areNamesGone ? Count : 2 * Count));
    }

    [Test]
    public void The_tasks_of_thousands_of_families_are_grouped_across_the_shards()
    {
        const int Families = 3000;
        var store = new TaskStore();
        for (var id = 1; id <= 5 * Families; id++)
            store.Put(TaskOf(id, $"t{id % Families}/{id}"));

        var found = Group(store);

        Assert.That(found.Groups.Select(static group => group.Count), Is.EqualTo(Enumerable.Repeat(5, Families)));
    }

    [Test]
    public void A_count_keeps_its_families_apart_if_another_count_gives_a_number_away_meanwhile()
    {
        var store = new TaskStore(maxKinds: 1);
        var last = new ShardId(ShardId.Count - 1);
        store.Put(TaskOf(IdsIn(new ShardId(0)).First(), "old/1"));
        var slow = NewCount();
        store.GroupAlike(new ShardId(0), new ScanFilter(), slow);

        foreach (var id in IdsIn(last).Take(2))
            store.Put(TaskOf(id, $"new/{id}"));
        Group(store);
        store.GroupAlike(last, new ScanFilter(), slow);

        Assert.That(
            slow.Groups.Select(static group => (group.Sample.Definition.Name[..3], group.Count)),
            Is.EqualTo([("old", 1), ("new", 2)]));
    }

    private static IEnumerable<long> IdsIn(ShardId shard) =>
        Enumerable.InfiniteSequence(1L, 1L).Where(id => ShardId.Of(new(id)) == shard);

    private static AlikeTasks NewCount() => new(fromMs: 0, stepMs: 3_600_000, static _ => true);

    private static AlikeTasks Group(TaskStore store)
    {
        var alike = NewCount();
        for (var shard = 0; shard < ShardId.Count; shard++)
            store.GroupAlike(new ShardId(shard), new ScanFilter(), alike);
        return alike;
    }

    private static TaskRecord TaskOf(long id, string name) => new()
    {
        Id = new TaskId(id),
        CreateTimeMs = 1,
        DefinitionBytes = StateFixture.Definition(TaskType.OneShot, name),
        Revision = 1,
        Phase = TaskPhase.Scheduled,
        NextDueMs = 1000 + id,
    };
}
