using System.Net;
using Google.Protobuf;
using XCron.Daemon.Tests.Node.Diagnostics.Otlp;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.EndToEnd;

/// <summary>What a collector of traces, metrics and logs gets from real processes.</summary>
[Category("EndToEnd")]
internal sealed class TelemetryTests : DaemonFixture
{
    private const int Internal = 1;
    private const int Client = 3;
    private const int Warning = 13;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private Collector _collector = null!;

    [SetUp]
    public async Task StartCollectorAsync() => _collector = await Collector.StartAsync();

    [TearDown]
    public async Task StopCollectorAsync() => await _collector.DisposeAsync();

    [Test]
    [Category("Slow")]
    public async Task Attempts_of_two_nodes_hang_under_one_run_and_each_callback_under_its_attempt()
    {
        Receiver.Answer = _ => Receiver.Callbacks.Count == 1 ? HttpStatusCode.InternalServerError : HttpStatusCode.OK;
        await Daemons.StartThreeAsync(prepare: (daemon, _) => Export(daemon));
        var created = await Daemons[0].PostAsync("/xcron/createTask", $$"""
            {"type":2,"format":"{{NowMs / 1000}}","name":"settle","retry":{"min_backoff":2},
             "callback":{"url":"{{Receiver.Url}}/pay?token=secret"} }
            """);
        Assert.That(created.GetProperty("code").GetInt32(), Is.Zero, created.ToString());
        await Receiver.WaitForAsync(1);
        var task = (await Daemons[0].GetAsync("/xcron/queryTask?name=settle")).GetProperty("data");
        await Daemons.All.Single(daemon => daemon.Address == $"{task.GetProperty("owner")}").StopAsync(Limit);
        var callbacks = await Receiver.WaitForAsync(2);

        var spans = await _collector.SpansAsync(3, Limit);

        var run = spans.Single(static span => span.Kind == Internal);
        var attempts = spans.Where(static span => span.Kind == Client).OrderBy(static span => span.StartTimeUnixNano);
        using (Assert.EnterMultipleScope())
        {
            Assert.That((run.Name, run.ParentSpanId.IsEmpty), Is.EqualTo(("run", true)));
            Assert.That(Text(run, "xcron.task.name"), Is.EqualTo("settle"));
            Assert.That(Text(run, "xcron.run.status"), Is.EqualTo("ok"));
            Assert.That(Number(run, "xcron.run.attempts"), Is.EqualTo(2));
            Assert.That(attempts.Select(static span => span.ParentSpanId), Is.All.EqualTo(run.SpanId));
            Assert.That(spans.Select(static span => span.TraceId), Is.All.EqualTo(run.TraceId));
            Assert.That(
                callbacks.Select(static callback => callback.Headers["traceparent"]),
                Is.EqualTo(attempts.Select(static span => $"00-{Hex(span.TraceId)}-{Hex(span.SpanId)}-01")));
            Assert.That(attempts.Select(static span => span.Name), Is.All.EqualTo("POST"));
            Assert.That(
                attempts.Select(static span => Number(span, "http.response.status_code")), Is.EqualTo([500, 200]));
            Assert.That(attempts.Select(static span => span.Status?.Code ?? 0), Is.EqualTo([2, 0]));
            Assert.That(attempts.Select(static span => Text(span, "error.type")), Is.EqualTo(["500", null]));
            Assert.That(
                attempts.Select(static span => Text(span, "url.full")), Is.All.EqualTo($"{Receiver.Url}/pay?*"));
        }
    }

    [Test]
    [Category("Slow")]
    public async Task A_run_that_failed_for_good_is_a_warning_that_leads_to_its_trace_and_metrics_come_too()
    {
        Receiver.Answer = static _ => HttpStatusCode.BadGateway;
        var daemon = await Daemons.StartOneAsync(prepare: Export);
        await daemon.PostAsync("/xcron/createTask", $$"""
            {"type":2,"format":"{{NowMs / 1000}}","name":"settle","retry":{"max_attempts":1},
             "callback":{"url":"{{Receiver.Url}}/pay"} }
            """);

        var run = (await _collector.SpansAsync(2, Limit)).Single(static span => span.Kind == Internal);
        await Eventually.HoldsAsync(
            () => Task.FromResult(_collector.Metrics.Contains("xcron.raft.term")), () => daemon.Output);
        await daemon.StopAsync(Limit);

        var log = _collector.Logs.Single(static log => log.SeverityNumber == Warning
            && log.Body.StringValue.Contains("failed for good", StringComparison.Ordinal));
        using (Assert.EnterMultipleScope())
        {
            Assert.That(log.Body.StringValue, Does.EndWith("failed for good after attempt 1: HTTP 502 at 127.0.0.1"));
            Assert.That((log.TraceId, log.SpanId), Is.EqualTo((run.TraceId, run.SpanId)));
            Assert.That(run.Status.Code, Is.EqualTo(2));
            Assert.That(_collector.Metrics, Does.Contain("xcron.run.lateness"));
        }
    }

    [TestCase("OTEL_EXPORTER_OTLP_ENDPOINT= OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=URL", true, false, false)]
    [TestCase("OTEL_METRICS_EXPORTER=none OTEL_BSP_MAX_QUEUE_SIZE=100 OTEL_BSP_EXPORT_TIMEOUT=-5", true, false, true)]
    [TestCase("OTEL_TRACES_SAMPLER=parentbased_traceidratio OTEL_TRACES_SAMPLER_ARG=0", false, true, true)]
    [TestCase("OTEL_SDK_DISABLED=true", false, false, false)]
    [Category("Slow")]
    public async Task The_standard_variables_choose_what_is_exported(
        string variables, bool hasSpans, bool hasMetrics, bool hasLogs)
    {
        var daemon = await Daemons.StartOneAsync(prepare: daemon =>
        {
            Export(daemon);
            foreach (var variable in variables.Replace("URL", _collector.Url).Split(' '))
                daemon.Environment[variable.Split('=')[0]] = variable.Split('=')[1];
        });
        await daemon.CreateOneShotAsync(NowMs / 1000, $"{Receiver.Url}/pay");
        await Receiver.WaitForAsync(1);
        using var client = new HttpClient();
        var prometheus = await client.GetStringAsync(new Uri($"http://127.0.0.1:{daemon.Ports.Monitor}/metrics"));

        // A node exports the rest when it stops.
        await daemon.StopAsync(Limit);

        var spans = await _collector.SpansAsync(0, Limit);
        Assert.That(
            (spans.Length > 0, !_collector.Metrics.IsEmpty, !_collector.Logs.IsEmpty),
            Is.EqualTo((hasSpans, hasMetrics, hasLogs)));
        Assert.That(prometheus, Does.Contain("xcron_raft_term"));
        Assert.That(daemon.Output, Does.Not.Contain("could not be sent"));
    }

    /// <summary>Most metrics have room for only a few series. The library would add up the others in one.</summary>
    [Test]
    public async Task Each_of_many_queues_has_its_own_series()
    {
        const int Queues = 50;
        var daemon = await Daemons.StartOneAsync();
        using var client = new HttpClient();
        for (var queue = 0; queue < Queues; queue++)
        {
            using var body = new StringContent($$"""{"name": "queue{{queue}}", "max_concurrent": 1}""");
            using var answer = await client.PostAsync(new Uri($"{daemon.HttpAddress}/xcron/setQueue"), body);
            answer.EnsureSuccessStatusCode();
        }

        var prometheus = await client.GetStringAsync(new Uri($"http://127.0.0.1:{daemon.Ports.Monitor}/metrics"));

        Assert.That(prometheus.Split("xcron_run_waiting{queue=\"queue"), Has.Length.EqualTo(Queues + 1));
        Assert.That(prometheus, Does.Not.Contain("otel_metric_overflow"));
    }

    [Test]
    [Category("Slow")]
    public async Task A_collector_that_is_not_there_delays_nothing_and_is_told_of()
    {
        var daemon = await Daemons.StartOneAsync(prepare: daemon =>
        {
            Export(daemon);
            daemon.Environment["OTEL_EXPORTER_OTLP_ENDPOINT"] = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        });
        await daemon.CreateOneShotAsync(NowMs / 1000, $"{Receiver.Url}/pay");
        await Receiver.WaitForAsync(1);

        await Eventually.HoldsAsync(
            () => Task.FromResult(daemon.Output.Contains("could not be sent to the")), () => daemon.Output);

        Assert.That(await daemon.StopAsync(TimeSpan.FromSeconds(15)), Is.Zero);
    }

    private void Export(DaemonProcess daemon)
    {
        daemon.Environment["OTEL_EXPORTER_OTLP_ENDPOINT"] = _collector.Url;
        daemon.Environment["OTEL_EXPORTER_OTLP_HEADERS"] = "x-key=a%2Cb";
        daemon.Environment["OTEL_BSP_SCHEDULE_DELAY"] = "100";
        daemon.Environment["OTEL_BLRP_SCHEDULE_DELAY"] = "100";
        daemon.Environment["OTEL_METRIC_EXPORT_INTERVAL"] = "500";
    }

    private static string Hex(ByteString id) => Convert.ToHexStringLower(id.Span);

    private static string? Text(Span span, string key) => Find(span, key)?.StringValue;

    private static long? Number(Span span, string key) => Find(span, key)?.IntValue;

    private static AnyValue? Find(Span span, string key) =>
        span.Attributes.FirstOrDefault(attribute => attribute.Key == key)?.Value;
}
