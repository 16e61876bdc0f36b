using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>The checks of memory must be able to fail, and must measure what the runtime allocates.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[NonParallelizable]
internal sealed class StateCheckerTests
{
    private const long LimitBytes = 1_000_000;

    private static readonly MemoryStats Right =
        new(CountedBytes: 900_000, ReservedBytes: 500_000, HeldBytes: 400_000);

    private readonly History _history = new(new VirtualTime());
    private readonly FreeTimes _quiet = new();

    [Test]
    public void The_size_of_objects_is_about_what_the_runtime_allocates()
    {
        var before = GC.GetAllocatedBytesForCurrentThread();
        var items = new (string Text, List<long> Numbers, byte[] Shared)[100];
        var shared = new byte[5000];
        for (var i = 0; i < items.Length; i++)
            items[i] = (new string('x', 1000), new List<long>(100), shared);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.That(HeapSize.Of(items), Is.EqualTo(allocated).Within(2).Percent);
    }

    [Test]
    public void More_pages_than_after_a_recount_are_right_if_they_are_counted()
    {
        _history.Samples.Add(new StateSample(1, new MemoryStats(1_200_000, 500_000, 700_000), Right));

        Assert.That(Judge(), Is.Empty);
    }

    [Test]
    public void Memory_that_only_the_reserve_for_later_runs_covers_is_found()
    {
        var figures = Right with { HeldBytes = 500_000 };
        _history.Samples.Add(new StateSample(1, figures, figures));

        Assert.That(Judge(), Has.Exactly(1).Contains("more memory than is counted"));
    }

    [Test]
    public void A_count_that_has_drifted_is_found([Values(800_000, 1_000_000)] long countedBytes)
    {
        _history.Samples.Add(new StateSample(1, Right with { CountedBytes = countedBytes }, Right));

        Assert.That(Judge(), Has.Exactly(1).Contains("differs from a recount"));
    }

    [Test]
    public void A_field_that_the_older_release_does_not_know_is_found()
    {
        _history.Samples.Add(new StateSample(1, Right, Right) { UnknownFields = ["new_field"] });

        Assert.That(Judge(), Has.Exactly(1).Contains("new_field"));
    }

    [TestCase(900_000, 1_100_000, false, 0)]
    [TestCase(900_000, 2_000_000, false, 1)]
    [TestCase(900_000, 2_000_000, true, 0)]
    [TestCase(0, 2_000_000, true, 1)]
    public void Growth_far_over_the_limit_is_found(long beforeBytes, long afterBytes, bool hasFault, int wrongs)
    {
        _quiet.Take(0, hasFault ? 200 : 0);
        _history.Censuses.Add(new Census(100, Cause.Import, [])
        {
            BytesBefore = beforeBytes, BytesAfter = afterBytes,
        });

        Assert.That(Judge(), Has.Count.EqualTo(wrongs).And.All.Contains("took the memory"));
    }

    private List<string> Judge()
    {
        List<string> wrongs = [];
        new StateChecks(_history, _quiet, wrongs.Add).Check(LimitBytes);
        return wrongs;
    }
}
