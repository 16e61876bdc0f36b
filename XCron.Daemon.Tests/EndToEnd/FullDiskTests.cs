using System.Text.Json;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>A real daemon whose file system has no block left.</summary>
[Category("EndToEnd")]
[Category("Slow")]
[Category("Release")]
[Category("Root")]
internal sealed class FullDiskTests : DaemonFixture
{
    private const int Orders = 20;

    private static readonly string[] SmallSegments = ["--raft.segment_bytes", $"{1024 * 1024}"];

    private DaemonProcess _node = null!;
    private SmallDisk _disk = null!;

    [TearDown]
    public async Task UnmountAsync()
    {
        await _node.KillAsync();
        await _disk.UnmountAsync();
    }

    [Test]
    public async Task Orders_that_are_paid_can_be_taken_back_callbacks_go_on_and_all_of_it_outlives_a_kill()
    {
        await StartAsync(Daemons.Add(SmallSegments));
        var reclaimAt = (NowMs / 1000) + 12;
        var paid = new List<string>();
        for (var i = 0; i < Orders; i++)
            paid.Add(await _node.CreateOneShotAsync(reclaimAt, Receiver.Url + "/reclaim"));
        var paused = await _node.CreateOneShotAsync(reclaimAt, Receiver.Url + "/paused");
        await _node.CreateOneShotAsync(reclaimAt, Receiver.Url + "/unpaid");

        _disk.Fill();
        var refusal = await CreateUntilRefusedAsync();
        foreach (var id in paid)
            Assert.That(Code(await _node.PostAsync("/xcron/deleteTask", Named(id))), Is.Zero);
        Assert.That(Code(await _node.PostAsync("/xcron/pauseTask", Named(paused))), Is.Zero);
        await _node.KillAsync();
        _node.Start();
        await _node.WaitUntilReadyAsync();
        await Receiver.WaitForAsync(1);

        _disk.Free();
        await Eventually.HoldsAsync(
            async () => Code(await _node.PostAsync("/xcron/createTask", Large())) == 0, () => _node.Output);
        Assert.That(Code(refusal), Is.EqualTo(1052), refusal.ToString());
        Assert.That(Receiver.Callbacks.Select(static call => call.Path), Is.EqualTo(["/unpaid"]), _node.Output);
    }

    /// <summary>After its reserve, it follows 8 MiB of the log in memory. 130 large tasks are more than that.</summary>
    [Test]
    public async Task A_follower_that_uses_up_its_reserve_during_slow_callbacks_records_them(
        [Values(25, 130)] int large)
    {
        var first = await Daemons.StartOneAsync();
        await Daemons.StartOneAsync(["--peer.join", first.Address]);
        await StartAsync(Daemons.Add([.. SmallSegments, "--peer.join", first.Address]));
        Receiver.Delay = TimeSpan.FromSeconds(large > 100 ? 12 : 8);
        var dueAt = (NowMs / 1000) + 2;
        for (var i = 0; i < Orders; i++)
            await first.CreateOneShotAsync(dueAt, Receiver.Url);
        await Eventually.HoldsAsync(() => Task.FromResult(Receiver.Callbacks.Count == Orders), () => first.Output);

        _disk.Fill();
        for (var i = 0; i < large; i++)
            Assert.That(Code(await first.PostAsync("/xcron/createTask", Large())), Is.Zero);
        for (var i = 0; i < 100; i++)
            await first.CreateOneShotAsync(dueAt + 3600, Receiver.Url);
        await Eventually.HoldsAsync(
            async () => (await first.GetAsync("/xcron/listTasks?state=completed"))
                .GetProperty("data").GetProperty("tasks").GetArrayLength() == Orders,
            () => first.Output);

        Assert.That(await _node.ReadinessAsync(), Does.Contain("the log cannot be written"));
        Assert.That(Receiver.Callbacks, Has.Count.EqualTo(Orders), first.Output);
        await Eventually.HoldsAsync(
            () => Task.FromResult(_node.Output.Contains("This node is not ready: the log cannot be written")),
            () => _node.Output);
    }

    private async Task StartAsync(DaemonProcess node)
    {
        (_node, _disk) = (node, new SmallDisk(node.Directory));
        if (!await _disk.TryMountAsync())
            Assert.Ignore("only root may mount a file system");
        _node.Start();
        await _node.WaitUntilReadyAsync();
    }

    private async Task<JsonElement> CreateUntilRefusedAsync()
    {
        for (var i = 0; i < 100; i++)
        {
            var answer = await _node.PostAsync("/xcron/createTask", Large());
            if (Code(answer) != 0)
                return answer;
        }

        throw new AssertionException("a full disk takes 10 MB of tasks");
    }

    private static string Large()
    {
        var callback = $$$"""{"url":"http://127.0.0.1:9/","body":{"x":"{{{new string('x', 100_000)}}}"}}""";
        return $$"""{"type":2,"format":"+30d","callback":{{callback}}}""";
    }

    private static string Named(string id) => $$"""{"task_id":"{{id}}"}""";

    private static int Code(JsonElement answer) => answer.GetProperty("code").GetInt32();
}
