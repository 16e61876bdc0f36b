using System.Diagnostics;
using System.Text.Json;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>Nodes that are stopped while callbacks of seconds are under way.</summary>
[Category("EndToEnd")]
[Category("Slow")]
internal sealed class DrainTests : DaemonFixture
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Test]
    public async Task In_a_rolling_restart_with_callbacks_of_nine_seconds_each_payment_is_called_once()
    {
        const int Payments = 30;
        await Daemons.StartThreeAsync();
        Receiver.Delay = TimeSpan.FromSeconds(9);
        var first = (NowMs / 1000) + 3;
        var ids = new List<string>();
        for (var i = 0; i < Payments; i++)
            ids.Add(await CreateAsync(Daemons[i % 3], first + (i / 2), maxAttempts: (i % 2) + 1));
        await Receiver.WaitForAsync(3);

        foreach (var daemon in Daemons.All)
        {
            Assert.That(await daemon.StopAsync(Limit), Is.Zero);
            daemon.Start();
            await daemon.WaitUntilReadyAsync();
        }

        await Eventually.HoldsAsync(
            async () => (await StatesAsync(ids)).All(static state => state == "completed"), () => "not all are made");
        Assert.That(Receiver.Callbacks.Select(static callback => callback.TaskId), Is.EquivalentTo(ids));
    }

    [Test]
    [Category("Release")]
    public async Task A_running_node_is_removed_only_after_its_callback_has_ended()
    {
        await Daemons.StartThreeAsync();
        var id = await CallAsync(Daemons[0], TimeSpan.FromSeconds(5));
        var runs = (await Daemons[0].GetAsync($"/xcron/listRuns?task_id={id}")).GetProperty("data").GetProperty("runs");
        var sender = runs[0].GetProperty("node").GetString();
        var other = Daemons.All.First(daemon => daemon.Address != sender);

        var removal = await other.PostAsync("/xcron/removePeer", $$"""{"host":"{{sender}}"}""");

        var task = await other.GetAsync($"/xcron/queryTask?task_id={id}&consistency=stale");
        Assert.That(removal.GetProperty("code").GetInt32(), Is.Zero, removal.ToString());
        Assert.That(task.GetProperty("data").GetProperty("state").GetString(), Is.EqualTo("completed"));
    }

    [Test]
    [Category("Release")]
    public async Task All_nodes_stopped_at_once_record_what_is_under_way()
    {
        await Daemons.StartThreeAsync();
        Receiver.Delay = TimeSpan.FromSeconds(4);
        var ids = new List<string>();
        for (var i = 0; i < 12; i++)
            ids.Add(await CreateAsync(Daemons[i % 3], (NowMs / 1000) + 2, maxAttempts: 3));
        await Receiver.WaitForAsync(12);

        await Task.WhenAll(Daemons.All.Select(static daemon => daemon.StopAsync(Limit)));
        foreach (var daemon in Daemons.All)
            daemon.Start();
        foreach (var daemon in Daemons.All)
            await daemon.WaitUntilReadyAsync();

        Assert.That(await StatesAsync(ids), Is.All.EqualTo("completed"));
        Assert.That(Receiver.Callbacks, Has.Count.EqualTo(12));
    }

    [Test]
    [Category("Release")]
    public async Task Idle_nodes_that_are_stopped_first_keep_the_majority_until_the_last_one_has_recorded_its_callback()
    {
        await Daemons.StartThreeAsync();
        var id = await CallAsync(Daemons[0], TimeSpan.FromSeconds(5));
        var runs = (await Daemons[0].GetAsync($"/xcron/listRuns?task_id={id}")).GetProperty("data").GetProperty("runs");
        var sender = Daemons.All.Single(daemon => daemon.Address == runs[0].GetProperty("node").GetString());

        foreach (var idle in Daemons.All.Except([sender]))
            await idle.StopAsync(Limit);

        var task = await sender.GetAsync($"/xcron/queryTask?task_id={id}&consistency=stale");
        Assert.That(task.GetProperty("data").GetProperty("state").GetString(), Is.EqualTo("completed"));
    }

    [Test]
    public async Task A_run_that_fails_while_the_only_node_stops_is_in_its_log()
    {
        var daemon = await Daemons.StartOneAsync();
        Receiver.Answer = static _ => System.Net.HttpStatusCode.BadGateway;
        await CallAsync(daemon, TimeSpan.FromSeconds(1));

        await daemon.StopAsync(Limit);

        Assert.That(daemon.Output, Does.Contain("failed for good"));
    }

    [Test]
    public async Task One_node_serves_while_it_waits_for_a_callback_and_ends_when_that_has()
    {
        var daemon = await Daemons.StartOneAsync();
        var id = await CallAsync(daemon, TimeSpan.FromSeconds(12));
        var start = Stopwatch.GetTimestamp();

        var stopping = daemon.StopAsync(Limit);
        await Eventually.HoldsAsync(
            async () => await daemon.ReadinessAsync() == "stopping\n", () => "it does not say that it stops");
        var query = await daemon.GetAsync($"/xcron/queryTask?task_id={id}");
        var code = await stopping;
        var took = Stopwatch.GetElapsedTime(start);
        daemon.Start();
        await daemon.WaitUntilReadyAsync();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(query.GetProperty("data").GetProperty("state").GetString(), Is.EqualTo("running"));
            Assert.That((code, took.TotalSeconds), Is.GreaterThan((0, 9.0)).And.LessThan((0, 25.0)));
            Assert.That(await StatesAsync([id]), Is.EqualTo(["completed"]));
            Assert.That(Receiver.Callbacks, Has.Count.EqualTo(1));
        }
    }

    [TestCase("TERM")]
    [TestCase("KILL")]
    [Category("Release")]
    public async Task What_is_sent_at_most_once_and_is_cut_off_has_failed_and_is_not_sent_again(string signal)
    {
        var daemon = await Daemons.StartOneAsync();
        var id = await CallAsync(daemon, TimeSpan.FromSeconds(40));
        var start = Stopwatch.GetTimestamp();

        await daemon.SignalAsync(signal);
        if (signal == "TERM")
        {
            await Task.Delay(TimeSpan.FromSeconds(1), TimeProvider.System);
            Assert.That(daemon.IsRunning, "it waits for the callback");
            await daemon.SignalAsync(signal);
        }

        await daemon.WaitForExitAsync(Limit);
        Assert.That(Stopwatch.GetElapsedTime(start).TotalSeconds, Is.LessThan(20), "the second one ends it at once");
        await daemon.KillAsync();
        daemon.Start();
        await daemon.WaitUntilReadyAsync();
        await Eventually.HoldsAsync(
            async () => (await StatesAsync([id])).Single() == "failed", () => $"{daemon.Output}");

        var run = (await daemon.GetAsync($"/xcron/queryTask?task_id={id}")).GetProperty("data").GetProperty("last_run");
        Assert.That(run.GetProperty("error").GetString(), Does.StartWith("may have been sent"));
        var again = (await daemon.PostAsync("/xcron/runFailed", """{"since":"1"}""")).GetProperty("data");
        Assert.That(again.GetProperty("refused").GetInt32(), Is.EqualTo(1), "not by runFailed either");
        Assert.That(Receiver.Callbacks, Has.Count.EqualTo(1));
    }

    /// <summary>A callback that takes so long, once it is under way.</summary>
    private async Task<string> CallAsync(DaemonProcess daemon, TimeSpan takes)
    {
        Receiver.Delay = takes;
        var id = await CreateAsync(daemon, (NowMs / 1000) + 1, maxAttempts: 1);
        await Eventually.HoldsAsync(() => Task.FromResult(Receiver.Callbacks.Count == 1), () => "no callback came");
        return id;
    }

    private async Task<string> CreateAsync(DaemonProcess daemon, long due, int maxAttempts)
    {
        var answer = await daemon.PostAsync("/xcron/createTask", $$"""
            {"type":2,"format":"{{due}}","retry":{"max_attempts":{{maxAttempts}} },
             "callback":{"url":"{{Receiver.Url}}","timeout":60} }
            """);
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());
        return answer.GetProperty("data").GetProperty("task_id").GetString()!;
    }

    private async Task<string[]> StatesAsync(IEnumerable<string> ids)
    {
        var states = new List<string>();
        foreach (var id in ids)
        {
            var answer = await Daemons[0].GetAsync($"/xcron/queryTask?task_id={id}");
            states.Add(answer.TryGetProperty("data", out JsonElement data)
                ? data.GetProperty("state").GetString()!
                : answer.ToString());
        }

        return [.. states];
    }
}
