using System.Text;
using System.Threading.Channels;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Raft;
using XCron.Raft.Tests.Cluster;

namespace XCron.Daemon.Tests.Api;

/// <summary>The stream of changes, half a second a turn by a clock that the test moves.</summary>
[CancelAfter(20_000)]
internal sealed class EventFeedTests
{
    private static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(500);

    private readonly ManualTime _time = new();
    private RunningHost _running = null!;
    private EventFeed _feed = null!;

    [SetUp]
    public void SetUp()
    {
        _running = new RunningHost();
        var parts = _running.Host.Parts;
        _feed = new ApiEndpoints(parts with { State = parts.State with { Time = _time } }).Events;
        _running.State.Observe(_feed);
    }

    [TearDown]
    public async Task TearDownAsync()
    {
        var stopping = _feed.StopAsync();
        // The feed can still be on its way to its next delay.
        while (!stopping.IsCompleted)
        {
            _time.Advance(Turn);
            await Task.Yield();
        }
        await stopping;
    }

    [Test]
    public async Task Each_reader_is_told_the_newest_state_once_a_turn(CancellationToken token)
    {
        var task = await _running.CreateAsync("settle");
        var first = await OpenAsync(token);
        var second = _feed.TryOpen()!;
        _running.Run(task);
        _running.Start(task);

        var events = await RunOnceAsync(first, token);

        using (Assert.EnterMultipleScope())
        {
            Assert.That(EventsIn(await second.ReadAsync(token)), Is.EqualTo(events));
            Assert.That(
                events.Where(told => told.Name is "run" or "task").Select(told => told.Name),
                Is.EqualTo((string[])["run", "run", "task"]));
            Assert.That(events[0].Data, Does.Contain($"{task}-1800003600000").And.Contain("\"status\":\"ok\""));
            Assert.That(events[1].Data, Does.Contain($"{task}-1800007200000").And.Contain("\"status\":\"running\""));
            Assert.That(events[2].Data, Is.EqualTo(
                $$"""{"task_id":"{{task}}","name":"settle","state":"running","next_run_time":"1800010800"}"""));
        }
    }

    [Test]
    public async Task A_task_that_is_gone_has_no_state(CancellationToken token)
    {
        var task = await _running.CreateAsync("settle");
        var reader = await OpenAsync(token);
        await _running.Host.PostAsync("/xcron/deleteTask", """{"name":"settle"}""");

        var events = await RunOnceAsync(reader, token);

        Assert.That(events[0], Is.EqualTo(
            ("task", $$"""{"task_id":"{{task}}","state":null,"next_run_time":null}""")));
    }

    [Test]
    public async Task A_filter_is_that_of_the_lists(CancellationToken token)
    {
        var (pay, report) = (await _running.CreateAsync("pay"), await _running.CreateAsync("report"));
        var reader = _feed.TryOpen(new TaskFilter { Part = "PAY"u8.ToArray() })!;
        await reader.ReadAsync(token);
        for (var run = 0; run < 100; run++)
            _running.Run(report);
        _running.Run(pay);

        var events = await RunOnceAsync(reader, token);

        Assert.That(events.Select(static told => told.Name), Is.EqualTo((string[])["run", "task"]));
        Assert.That(events.Select(static told => told.Data), Has.All.Contain("\"name\":\"pay\""));
    }

    [Test]
    public async Task The_cluster_is_told_at_first_and_when_it_changes_and_stats_each_second(CancellationToken token)
    {
        var reader = _feed.TryOpen()!;
        var names = new List<string>(EventsIn(await reader.ReadAsync(token)).Select(static told => told.Name));
        await PassAsync();
        names.AddRange((await RunOnceAsync(reader, token)).Select(static told => told.Name));
        await PassAsync();
        await _time.TimerOf(Turn);
        _running.Host.Cluster.Leader = NodeId.None;
        names.AddRange((await RunOnceAsync(reader, token)).Select(static told => told.Name));

        Assert.That(names, Is.EqualTo((string[])["cluster", "stats", "stats", "cluster", "stats"]));
    }

    [TestCase(100, "{}")]
    [TestCase(1000, """{"wait":3}""")]
    public async Task Many_changes_end_with_a_reset_that_asks_to_wait_if_the_node_is_busy(
        int runs, string data, CancellationToken token)
    {
        var task = await _running.CreateAsync("settle");
        var reader = await OpenAsync(token);
        for (var run = 0; run < runs; run++)
            _running.Run(task);

        Assert.That((await RunOnceAsync(reader, token))[^1], Is.EqualTo(("reset", data)));
    }

    [Test]
    public async Task A_slow_reader_is_told_to_load_anew(CancellationToken token)
    {
        var reader = await OpenAsync(token);
        for (var turn = 0; turn < 50; turn++)
            await PassAsync();

        var text = new StringBuilder();
        while (reader.TryRead(out var message))
            text.Append(Encoding.UTF8.GetString(message.Span));

        Assert.That(text.ToString(), Does.StartWith("event: reset\ndata: {}\n\n"));
        await PassAsync();
        Assert.That((await RunOnceAsync(reader, token)).Select(told => told.Name), Does.Not.Contain("reset"));
    }

    [Test]
    public async Task A_stop_ends_each_stream_at_once_and_no_new_one_begins(CancellationToken token)
    {
        var reader = await OpenAsync(token);

        _ = _feed.StopAsync();

        Assert.That(await reader.WaitToReadAsync(token), Is.False);
        Assert.That(_feed.TryOpen(), Is.Null);
    }

    [Test]
    public void There_are_so_many_readers_and_no_more_until_one_leaves()
    {
        var readers = Enumerable.Range(0, EventFeed.MaxReaders).Select(_ => _feed.TryOpen()!).ToArray();
        var refused = _feed.TryOpen();
        _feed.Close(readers[7]);

        Assert.That(readers, Has.None.Null);
        Assert.That(refused, Is.Null);
        Assert.That(_feed.TryOpen(), Is.Not.Null);
    }

    /// <summary>Opens a stream and passes over what it begins with.</summary>
    private async Task<ChannelReader<ReadOnlyMemory<byte>>> OpenAsync(CancellationToken token)
    {
        var reader = _feed.TryOpen()!;
        await reader.ReadAsync(token);
        return reader;
    }

    private async Task PassAsync()
    {
        await _time.TimerOf(Turn);
        _time.Advance(Turn);
    }

    private async Task<(string Name, string Data)[]> RunOnceAsync(
        ChannelReader<ReadOnlyMemory<byte>> reader, CancellationToken token)
    {
        await PassAsync();
        return EventsIn(await reader.ReadAsync(token));
    }

    private static (string Name, string Data)[] EventsIn(ReadOnlyMemory<byte> message) =>
    [
        .. Encoding.UTF8.GetString(message.Span).Split("\n\n", StringSplitOptions.RemoveEmptyEntries)
            .Select(static told => told.Split('\n'))
            .Select(static lines => (lines[0]["event: ".Length..], lines[1]["data: ".Length..])),
    ];
}
