using System.IO.Pipelines;
using System.Net;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Runs;
using XCron.Daemon.Tests.Jobs;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Node.Callbacks;

/// <summary>A script has sent its status, and prints while it works.</summary>
[CancelAfter(20_000)]
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class OpenResponseTests
{
    private const int TimeoutMs = 30_000;

    private readonly ManualClock _clock = new(1_800_000_000_000);

    // A write ends only when the sender has read it, or has hung up.
    private readonly Pipe _script = new(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));

    [Test]
    public async Task An_attempt_lasts_until_its_response_ends(
        [Values(200, 202, 500)] int status, [Values("", "{}")] string expect, CancellationToken token)
    {
        using var sender = Sender(status);
        var sending = SendAsync(sender, expect, job: null, token);

        for (var step = 0; step < 10; step++)
        {
            Assert.That(await PrintAsync(20_000, token), "the script is still heard");
            _clock.Advance(2000);
        }

        var hasEndedEarly = sending.IsCompleted;
        await _script.Writer.CompleteAsync();
        var answer = await sending;

        var isTooLarge = expect.Length > 0 && status < 300;
        Assert.That(
            (hasEndedEarly, answer.IsOk, answer.IsFinal, answer.HasHungUp),
            Is.EqualTo((false, status < 300 && !isTooLarge, isTooLarge, false)));
    }

    [TestCase(200, "", false, true)]
    [TestCase(202, "", false, true, Description = "without a long job")]
    [TestCase(409, "{}", true, false)]
    [TestCase(500, "", false, false)]
    [TestCase(200, "{}", false, true)]
    public async Task At_the_timeout_xcron_hangs_up_and_says_so(
        int status, string expect, bool isOk, bool isFinal, CancellationToken token)
    {
        using var sender = Sender(status);
        var sending = SendAsync(sender, expect, job: null, token);
        await PrintAsync(1, token);

        _clock.Advance(TimeoutMs);

        var answer = await sending;
        Assert.That((answer.IsOk, answer.IsFinal, answer.HasHungUp), Is.EqualTo((isOk, isFinal, true)));
        Assert.That(answer.Error.StartsWith("may have been sent: xcron hung up after 30 s "), Is.EqualTo(isFinal));
        Assert.That(answer.WarnsOfHangUp, Is.EqualTo(!isFinal));
        Assert.That(await PrintAsync(1, token), Is.False);
    }

    [TestCase(200, "", "may have been sent: the node stopped before the end of the response; not sent again")]
    [TestCase(500, "", "HTTP 500")]
    [TestCase(200, "{}", "", Description = "no result, so the attempt is made again")]
    public async Task A_node_that_stops_within_a_response_records_no_success(
        int status, string expect, string error, CancellationToken token)
    {
        using var sender = Sender(status);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(token);
        var sending = SendAsync(sender, expect, job: null, stop.Token);
        await PrintAsync(1, token);

        await stop.CancelAsync();

        var answer = await sending;
        Assert.That((answer.IsOk, answer.Error, answer.IsCutOff), Is.EqualTo((false, error, error.Length == 0)));
    }

    [Test]
    public async Task A_status_in_ok_status_decides_even_if_its_response_does_not_end(
        [Values(302, 409)] int status, [Values("", "{}")] string expect, [Values] bool stops, CancellationToken token)
    {
        using var sender = Sender(status);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(token);
        var sending = SendAsync(sender, expect, job: null, stop.Token);
        await PrintAsync(1, token);

        await (stops ? stop.CancelAsync() : _script.Writer.CompleteAsync(new IOException("reset")).AsTask());

        Assert.That(await sending, Is.EqualTo(new CallbackAnswer { IsOk = true, HttpStatus = status }));
    }

    [Test]
    public async Task An_alert_has_arrived_even_if_its_response_breaks_off(CancellationToken token)
    {
        using var sender = Sender(200);
        await _script.Writer.CompleteAsync(new IOException("reset"));

        var answer = await sender.SendAsync(new Notice(new Uri("http://ops.test/"), "{}"u8.ToArray(), "id"), token);

        Assert.That(answer, Is.EqualTo(new CallbackAnswer { IsOk = true, HttpStatus = 200 }));
    }

    [Test]
    public async Task The_202_of_a_long_job_counts_at_once_and_its_rest_is_still_read(CancellationToken token)
    {
        using var sender = Sender(202);
        var job = new LongJob
        {
            Secrets = ByteString.CopyFrom(new byte[ReportToken.SecretBytes]),
            TimeoutMs = 1,
            HeartbeatMs = 0,
            NodeId = 1,
        };

        var answer = await SendAsync(sender, expect: "{}", job, token);
        _clock.Advance(TimeoutMs - 1);
        var isHeardBefore = await PrintAsync(1, token);
        _clock.Advance(1);
        await answer.Rest!.WaitAsync(token);

        Assert.That((answer.IsOk, isHeardBefore, await PrintAsync(1, token)), Is.EqualTo((true, true, false)));
    }

    [Test]
    public async Task A_run_and_its_follower_wait_for_the_end_of_the_response(CancellationToken token)
    {
        using var world = await ChainAsync(HttpStatusCode.OK, options: "");

        var running = world.DoAsync("runTask", """{"name": "script"}""");
        await PrintAsync(1, token);
        world.Clock.Advance(5000);
        await PrintAsync(1, token);
        var meanwhile = (await world.StatusesAsync("script"), world.CallsOf("next").Count);
        await _script.Writer.CompleteAsync();
        await running;

        Assert.That(meanwhile, Is.EqualTo(("running", 0)));
        Assert.That((await world.StatusesAsync("script"), world.CallsOf("next").Count), Is.EqualTo(("ok", 1)));
    }

    [TestCase(HttpStatusCode.OK, "", "failed")]
    [TestCase(HttpStatusCode.OK, """ "async": {"timeout": 600}""", "failed")]
    [TestCase(HttpStatusCode.Accepted, """ "async": {"timeout": 600}""", "running")]
    public async Task A_run_whose_2xx_breaks_off_is_not_sent_again(HttpStatusCode status, string options, string left)
    {
        using var world = await ChainAsync(status, options);
        await _script.Writer.CompleteAsync(new IOException("reset"));

        await world.DoAsync("runTask", """{"name": "script"}""");
        await world.PassAsync(5);
        await world.DoAsync("runFailed", """{"since": "-1h"}""");

        Assert.That((await world.StatusesAsync("script"), world.Calls.Count), Is.EqualTo((left, 1)));
    }

    [Test]
    public async Task A_run_whose_2xx_is_cut_off_fails_and_is_not_sent_again(CancellationToken token)
    {
        using var world = await ChainAsync(HttpStatusCode.OK, options: "");

        var running = world.DoAsync("runTask", """{"name": "script"}""");
        await PrintAsync(1, token);
        world.Clock.Advance(600_000);
        await running;
        await world.PassAsync(5);
        await world.DoAsync("runFailed", """{"since": "-1h"}""");

        var run = (await world.RunsAsync("script")).Single();
        Assert.That(
            (run.GetProperty("status").GetString(), run.GetProperty("error_kind").GetString(), world.Calls.Count),
            Is.EqualTo(("failed", "in_doubt", 1)));
    }

    private async Task<JobWorld> ChainAsync(HttpStatusCode status, string options)
    {
        var world = new JobWorld
        {
            Respond = JobWorld.Always(status),
            Content = call => new StreamContent(call.Task == "script" ? _script.Reader.AsStream() : Stream.Null),
        };
        await world.CreateAsync("script", "@yearly", options);
        await world.CreateAsync("next", "@after script");
        return world;
    }

    /// <summary>Returns false if the sender has hung up.</summary>
    private async Task<bool> PrintAsync(int bytes, CancellationToken token) =>
        !(await _script.Writer.WriteAsync(new byte[bytes], token)).IsCompleted;

    private CallbackSender Sender(int status) => new(
        new FakeTarget((_, _) => Task.FromResult(new HttpResponseMessage((HttpStatusCode)status)
        {
            Content = new StreamContent(_script.Reader.AsStream()),
        })),
        new SenderOptions(), _clock, NullLogger.Instance);

    private static Task<CallbackAnswer> SendAsync(
        CallbackSender sender, string expect, LongJob? job, CancellationToken stopping)
    {
        var definition = Sample.OneShot("http://shop.test/");
        (definition.TimeoutMs, definition.Expect) = (TimeoutMs, ByteString.CopyFromUtf8(expect));
        definition.OkStatus = ByteString.CopyFrom(302 - OkStatuses.First, 409 - OkStatuses.First);
        var record = TestRuns.TaskWith(TestRuns.Claimed(1, 1, 1) with { Job = job });
        return sender.SendAsync(record, definition, "00-1-2-01", new(static () => true), stopping).AsTask();
    }
}
