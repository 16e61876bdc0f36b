using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Real daemons whose every fsync takes long: runs are late by about that, none is lost or doubled.</summary>
[Category("EndToEnd")]
[Parallelizable(ParallelScope.None | ParallelScope.Children)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Category("Slow")]
[Category("Release")]
internal sealed class SlowDiskTests : DaemonFixture
{
    private const int FlushMs = 600;
    private const int Tasks = 40;

    private readonly List<SlowDisk> _disks = [];
    private DirectoryInfo _folder = null!;

    [SetUp]
    public void MakeFolder()
    {
        if (!SlowDisk.IsAvailable)
            Assert.Ignore("there is no C compiler");
        _folder = Directory.CreateTempSubdirectory("xcron-disks-");
    }

    [TearDown]
    public void DeleteFolder() => _folder?.Delete(recursive: true);

    [TestCase(1)]
    [TestCase(3)]
    public async Task Where_each_flush_takes_long_runs_are_late_by_about_that(int nodes)
    {
        await StartAsync(nodes);
        foreach (var disk in _disks)
            disk.Set(FlushMs);

        var firstDue = NowMs / 1000 + 5;
        var callback = $$"""{"url":"{{Receiver.Url}}"}""";
        var tasks = Enumerable.Range(0, Tasks).Select(i =>
            $$"""
            {"type":2,"format":"{{firstDue + (i / 4)}}","name":"{{i}}","retry":{"max_attempts":{{1 + (i % 2)}}},
             "callback":{{callback}}}
            """);
        var create = $$"""{"tasks":[{{string.Join(',', tasks)}}]}""";
        await Eventually.HoldsAsync(
            async () => (await Daemons[0].PostAsync("/xcron/createTasks", create)).GetProperty("code").GetInt32() == 0,
            () => Daemons[0].Output);
        await Receiver.WaitForAsync(Tasks);

        var late = Receiver.Callbacks
            .Select(static call => call.ReceivedMs - (call.ScheduledSeconds * 1000)).Order().ToArray();
        TestContext.Out.WriteLine($"late by {string.Join(' ', late)} ms");
        using (Assert.EnterMultipleScope())
        {
            Assert.That(Receiver.Callbacks.Select(static call => call.RunId), Is.Unique);
            Assert.That(late[0], Is.Not.Negative);

            // A claim waits for the flush under way, and for its own.
            Assert.That(late[Tasks / 2], Is.LessThan((2 * FlushMs) + 500));
            Assert.That(late[^1], Is.LessThan((2 * FlushMs) + 3000), Daemons[0].Output);
        }
    }

    [TestCase(1)]
    [TestCase(3)]
    public async Task Flushes_that_outlast_the_request_timeout_are_a_problem_on_every_node(int nodes)
    {
        await StartAsync(nodes);
        foreach (var disk in _disks)
            disk.Set(3500);
        var create = $$"""{"callback":{"url":"{{Receiver.Url}}"},"type":2,"format":"+1h"}""";
        for (var i = 0; i < 5; i++)
        {
            var answer = await Daemons[0].PostAsync("/xcron/createTask", create);
            Assert.That(answer.GetProperty("code").GetInt32(), Is.EqualTo(1050));
        }

        await AllSayAsync(static status => status.Contains("writes_failing", StringComparison.Ordinal));
        foreach (var disk in _disks)
            disk.Set(0);
        await AllSayAsync(static status => status.Contains("\"ok\":true", StringComparison.Ordinal));
    }

    private async Task AllSayAsync(Func<string, bool> holds)
    {
        foreach (var daemon in Daemons.All)
        {
            var status = "";
            await Eventually.HoldsAsync(
                async () => holds(status = (await daemon.GetAsync("/xcron/status")).GetRawText()), () => status);
        }
    }

    private async Task StartAsync(int nodes)
    {
        if (nodes == 3)
        {
            await Daemons.StartThreeAsync(prepare: Prepare);
            return;
        }

        await Daemons.StartOneAsync(prepare: daemon => Prepare(daemon, 0));
    }

    private void Prepare(DaemonProcess daemon, int place)
    {
        _disks.Add(new SlowDisk(Path.Combine(_folder.FullName, $"disk{place}")));
        _disks[place].AddTo(daemon.Environment);
    }
}
