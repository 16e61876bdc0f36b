using XCron.Daemon.Hosting;

namespace XCron.Daemon.Tests.Hosting;

internal sealed class RestingMemoryTests
{
    private const long Busy = RestingMemory.BusyBytes + 1;
    private const long Quiet = RestingMemory.BusyBytes / 4;

    private FakeHeap _heap = null!;
    private RestingMemory _memory = null!;
    private bool _isRunDueSoon;

    [SetUp]
    public void Start()
    {
        _heap = new FakeHeap();
        _isRunDueSoon = false;
        _memory = new RestingMemory(_heap, () => _isRunDueSoon);
    }

    [Test]
    public async Task The_heap_is_compacted_once_after_the_start_and_once_after_each_burst() => Assert.That(
        await TurnsAsync(Quiet, Quiet, Busy, Busy, Quiet, Quiet),
        Is.EqualTo((string[])["newest all", "newest", "", "", "newest all", "newest"]));

    [Test]
    public async Task The_compaction_waits_until_no_run_is_due_soon()
    {
        _isRunDueSoon = true;
        Assert.That(await TurnsAsync(Busy, Quiet, Quiet), Has.None.Contains("all"));

        _isRunDueSoon = false;
        Assert.That(await TurnsAsync(Quiet), Has.One.Contains("all"));
    }

    [Test]
    public async Task A_large_heap_is_compacted_only_when_it_has_become_small()
    {
        _heap.UsedBytes = RestingMemory.MaxCompactedBytes + 1;
        Assert.That(await TurnsAsync(Busy, Quiet, Quiet), Has.None.Contains("all"));

        _heap.UsedBytes = RestingMemory.MaxCompactedBytes;
        Assert.That(await TurnsAsync(Quiet), Has.One.Contains("all"));
    }

    /// <summary>Returns what is collected after each interval.</summary>
    private async Task<List<string>> TurnsAsync(params long[] allocatedBytes)
    {
        List<string> turns = [];
        foreach (var bytes in allocatedBytes)
        {
            _heap.AllocatedBytes += bytes;
            _heap.Collected.Clear();
            await _memory.RunOnceAsync();
            turns.Add(string.Join(' ', _heap.Collected));
        }

        return turns;
    }

    private sealed class FakeHeap : RestingMemory.IHeap
    {
        public long AllocatedBytes { get; set; }

        public long UsedBytes { get; set; }

        public List<string> Collected { get; } = [];

        public void CollectNewest() => Collected.Add("newest");

        public void Compact() => Collected.Add("all");
    }
}
