using System.Net;
using System.Text.Json;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>One real daemon, seen from outside.</summary>
[Category("EndToEnd")]
[NonParallelizable]
internal sealed class OneNodeTests : DaemonFixture
{
    private DaemonProcess _daemon = null!;

    [SetUp]
    public async Task StartAsync() => _daemon = await Daemons.StartOneAsync();

    [Test]
    [Category("Slow")]
    public async Task A_stream_of_events_ends_at_once_when_the_node_stops_while_a_callback_is_waited_for()
    {
        Receiver.Delay = TimeSpan.FromSeconds(4);
        using var client = new HttpClient();
        await using var stream = await client.GetStreamAsync($"{_daemon.HttpAddress}/xcron/events");
        using var events = new StreamReader(stream);
        await _daemon.CreateOneShotAsync(NowMs / 1000, $"{Receiver.Url}/pay");
        while (await events.ReadLineAsync() is { } line && line != "event: run")
        {
        }

        await _daemon.SignalAsync("TERM");
        while (await events.ReadLineAsync() is not null)
        {
        }

        Assert.That(_daemon.IsRunning, Is.True, "the callback goes on");
        Assert.That(await _daemon.WaitForExitAsync(TimeSpan.FromSeconds(20)), Is.Zero, _daemon.Output);
    }

    [Test]
    [Category("Slow")]
    [Category("Smoke")]
    public async Task A_one_shot_goes_out_at_its_second_byte_for_byte_with_the_headers()
    {
        const string Body = """{"b":1.0,"a":"é漢\u0041","n":12345678901234567890}""";
        var due = NowMs / 1000 + 2;

        var id = await _daemon.CreateOneShotAsync(due, $"{Receiver.Url}/pay", Body);
        var callback = (await Receiver.WaitForAsync(1)).Single();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(callback.Body, Is.EqualTo(Body));
            Assert.That(callback.Path, Is.EqualTo("/pay"));
            Assert.That(callback.Method, Is.EqualTo("POST"));
            Assert.That(callback.ReceivedMs, Is.InRange(due * 1000, due * 1000 + 1000), "at its second, never before");
            Assert.That(callback.TaskId, Is.EqualTo(id));
            Assert.That(callback.Headers["Content-Type"], Is.EqualTo("application/json"));
            Assert.That(callback.Headers["User-Agent"], Does.StartWith("xcron/"));
            Assert.That(callback.Headers["X-Xcron-Attempt"], Is.EqualTo("1"));
            Assert.That(callback.Headers["X-Xcron-Scheduled-Time"], Is.EqualTo($"{due}"));
            Assert.That(callback.Headers["webhook-id"], Is.EqualTo(callback.RunId));
            Assert.That(callback.Headers, Contains.Key("traceparent").And.ContainKey("webhook-timestamp"));
        }

        var task = await UntilRunAsync(id);
        Assert.That(task.GetProperty("state").GetString(), Is.EqualTo("completed"));
        Assert.That(task.GetProperty("last_run").GetProperty("status").GetString(), Is.EqualTo("ok"));
    }

    [Test]
    [Category("Slow")]
    public async Task A_log_that_nobody_reads_holds_up_nothing()
    {
        var unread = Daemons.Add("--log.level", "trace");
        unread.Start(isRead: false);
        await unread.WaitUntilReadyAsync();

        // Some 15 lines each, of which a pipe and the queue before it hold a few thousand.
        for (var i = 0; i < 2000; i++)
            await unread.GetAsync("/xcron/stats");

        Assert.That(await unread.ReadinessAsync(), Does.StartWith("ok"));
    }

    [Test]
    [Category("Slow")]
    [Category("Smoke")]
    public async Task After_kill_9_every_acknowledged_task_is_there_and_runs_and_no_recorded_run_is_sent_again()
    {
        var early = await _daemon.CreateOneShotAsync(NowMs / 1000, $"{Receiver.Url}/early");
        await UntilRunAsync(early);
        var due = NowMs / 1000 + 4;
        var ids = new List<string>();
        for (var i = 0; i < 50; i++)
            ids.Add(await _daemon.CreateOneShotAsync(i % 2 == 0 ? due : due + 3600, $"{Receiver.Url}/{i}"));

        await _daemon.KillAsync();
        while (NowMs < due * 1000 + 500)
            await Task.Delay(TimeSpan.FromMilliseconds(50), TimeProvider.System);
        _daemon.Start();
        await _daemon.WaitUntilReadyAsync();
        await Receiver.WaitForAsync(26);

        foreach (var id in ids)
        {
            var answer = await _daemon.GetAsync($"/xcron/queryTask?task_id={id}");
            Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, $"task {id} survived");
        }

        var sent = Receiver.Callbacks.Select(callback => callback.TaskId).ToList();
        Assert.That(sent, Is.EquivalentTo(ids.Where((_, i) => i % 2 == 0).Append(early)), "each due run once");
    }

    [Test]
    public async Task A_failed_attempt_is_repeated_under_the_same_run_id()
    {
        Receiver.Answer = callback => callback.Headers["X-Xcron-Attempt"] == "3"
            ? HttpStatusCode.OK
            : HttpStatusCode.InternalServerError;

        var answer = await _daemon.PostAsync(
            "/xcron/createTask",
            $$"""
            {"type":2,"format":"+1s","callback":{"url":"{{Receiver.Url}}"},
             "retry":{"max_attempts":4,"min_backoff":0.1,"max_backoff":1} }
            """);
        var id = answer.GetProperty("data").GetProperty("task_id").GetString();
        await Receiver.WaitForAsync(3);
        var task = await UntilRunAsync(id);

        Assert.That(Receiver.Callbacks.Select(callback => callback.RunId).Distinct().Count(), Is.EqualTo(1));
        Assert.That(
            Receiver.Callbacks.Select(callback => callback.Headers["X-Xcron-Attempt"]), Is.EqualTo(["1", "2", "3"]));
        Assert.That(task.GetProperty("fail_count").GetInt32(), Is.Zero);
    }

    [Test]
    [Category("Slow")]
    public async Task Nothing_is_sent_after_an_acknowledged_delete()
    {
        var due = NowMs / 1000 + 4;
        var kept = await _daemon.CreateOneShotAsync(due, Receiver.Url);
        var deleted = await _daemon.CreateOneShotAsync(due, Receiver.Url);

        var answer = await _daemon.PostAsync("/xcron/deleteTask", $$"""{"task_id":"{{deleted}}"}""");
        var gone = await _daemon.GetAsync($"/xcron/queryTask?task_id={deleted}");
        await UntilRunAsync(kept);

        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero);
        Assert.That(gone.GetProperty("code").GetInt32(), Is.EqualTo(1030));
        Assert.That(Receiver.Callbacks.Select(callback => callback.TaskId), Is.EqualTo([kept]));
    }

    [Test]
    [Category("Slow")]
    [Category("Smoke")]
    public async Task A_crontab_task_with_seconds_runs_again_and_again_on_the_grid()
    {
        var answer = await _daemon.PostAsync(
            "/xcron/createTask",
            $$"""{"type":1,"format":"*/1 * * * * *","name":"tick","callback":{"url":"{{Receiver.Url}}"} }""");
        Assert.That(answer.GetProperty("code").GetInt32(), Is.Zero, answer.ToString());

        var callbacks = await Receiver.WaitForAsync(3);

        var times = callbacks.Select(callback => callback.ScheduledSeconds).Take(3).ToArray();
        Assert.That(times, Is.EqualTo([times[0], times[0] + 1, times[0] + 2]));
        Assert.That(callbacks.Select(callback => callback.RunId), Is.Unique);
        Assert.That(callbacks.All(callback => callback.ReceivedMs >= 1000 * callback.ScheduledSeconds));
    }

    [Test]
    public async Task A_SIGTERM_ends_it_in_good_order()
    {
        var code = await _daemon.StopAsync(TimeSpan.FromSeconds(15));

        Assert.That(code, Is.Zero, _daemon.Output);
    }

    // The simulations give each process its own session. Only a real process shows that the daemon does so too.
    [Test]
    [Category("Slow")]
    public async Task A_callback_that_kill_9_has_cut_off_is_sent_again_as_the_next_attempt()
    {
        Receiver.Delay = TimeSpan.FromHours(1);
        var id = await _daemon.CreateOneShotAsync(NowMs / 1000, Receiver.Url);
        await Eventually.HoldsAsync(() => Task.FromResult(Receiver.Callbacks.Count > 0), () => "no callback came");

        await _daemon.KillAsync();
        Receiver.Delay = TimeSpan.Zero;
        _daemon.Start();
        await _daemon.WaitUntilReadyAsync();
        await UntilRunAsync(id);

        Assert.That(
            Receiver.Callbacks.Take(2).Select(static callback => callback.Headers["X-Xcron-Attempt"]),
            Is.EqualTo(["1", "2"]));
    }

    private async Task<JsonElement> UntilRunAsync(string? taskId)
    {
        var path = $"/xcron/queryTask?task_id={taskId}";
        JsonElement data = default;
        await Eventually.HoldsAsync(
            async () => (await _daemon.GetAsync(path)).TryGetProperty("data", out data)
                && data.GetProperty("run_count").GetInt32() == 1,
            () => $"{path} stays {data}");
        return data;
    }
}
