using XCron.Daemon.Api.Http;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Text;

namespace XCron.Daemon.Tests.Api;

internal sealed class RequestIdsTests
{
    [Test]
    public void Ids_of_one_millisecond_differ_within_a_process_and_between_processes()
    {
        var clock = new ManualClock(1_800_000_000_000);
        var processes = Enumerable.Range(0, 100).Select(_ => new RequestIds(clock));

        var ids = processes.SelectMany(static one => Enumerable.Range(0, 100).Select(_ => one.Next())).ToHashSet();

        Assert.That(ids, Has.Count.EqualTo(10_000));
        Assert.That(ids.Select(static id => (id.Version, id.Variant >> 2)).Distinct(), Is.EqualTo(new[] { (7, 2) }));
    }

    [Test]
    public void An_id_begins_with_its_time()
    {
        var clock = new ManualClock(1_800_000_000_123);

        var (id, usual) = (new RequestIds(clock).Next(), Guid.CreateVersion7(clock.GetUtcNow()));

        Assert.That($"{id}", Does.StartWith($"{usual}"[..15]));
    }

    [Test]
    public void An_id_is_written_as_usual()
    {
        var ids = Enumerable.Range(0, 200).Select(static _ => Guid.NewGuid()).Append(Guid.AllBitsSet).ToArray();

        Assert.That(ids.Select(HexText.Of), Is.EqualTo(ids.Select(static id => id.ToString())));
    }
}
