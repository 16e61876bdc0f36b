using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using OpenTelemetry.Exporter;
using XCron.Daemon.Hosting;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Node.Diagnostics;

/// <summary>What Prometheus reads, through the real exporter.</summary>
[NonParallelizable]
internal sealed class DaemonMetricsTests
{
    [Test]
    public async Task What_stations_report_is_exported_with_unit_and_tags()
    {
        using var metrics = new DaemonMetrics();
        await using var exporter = new Exporter();

        metrics.CallbackFinished("ok", 0.02);
        metrics.CallbackFinished("timeout", 30);
        metrics.Lateness(0.0015);
        metrics.Lateness(59);
        metrics.ObserveRuns(() => [("ok", 2), ("failed", 1)]);
        metrics.RequestFinished("/xcron/createTask", 200);
        metrics.RequestFinished("/xcron/createTask", 200);
        metrics.RequestFinished("/xcron/createTask", 400);

        var text = await exporter.ScrapeAsync();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(text, Does.Contain("xcron_callback_duration_seconds_count{outcome=\"ok\"} 1\n"));
            Assert.That(text, Does.Contain("xcron_callback_duration_seconds_bucket{outcome=\"ok\",le=\"0.01\"} 0"));
            Assert.That(text, Does.Contain("xcron_callback_duration_seconds_bucket{outcome=\"ok\",le=\"0.025\"} 1"));
            Assert.That(text, Does.Contain("xcron_callback_duration_seconds_bucket{outcome=\"timeout\",le=\"30\"} 1"));
            Assert.That(text, Does.Contain("xcron_run_lateness_seconds_bucket{le=\"0.001\"} 0"));
            Assert.That(text, Does.Contain("xcron_run_lateness_seconds_bucket{le=\"0.002\"} 1"));
            Assert.That(text, Does.Contain("xcron_run_lateness_seconds_bucket{le=\"60\"} 2"));
            Assert.That(text, Does.Contain("xcron_runs_total{status=\"ok\"} 2"));
            Assert.That(text, Does.Contain("xcron_runs_total{status=\"failed\"} 1"));
            Assert.That(text, Does.Contain("xcron_requests_total{code=\"200\",path=\"/xcron/createTask\"} 2"));
            Assert.That(text, Does.Contain("xcron_requests_total{code=\"400\",path=\"/xcron/createTask\"} 1"));
            Assert.That(text, Does.Contain("dotnet_process_memory_working_set_bytes"));
            Assert.That(text, Does.Match("target_info\\{.*deployment_environment_name=\"test\""));
        }
    }

    [Test]
    public async Task Watched_tasks_are_exported_by_name_while_they_exist()
    {
        const string Watched = """ "done_within": 2, "keep_runs": 2, "retry": {"max_attempts": 1} """;
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.OK) };
        using var metrics = new DaemonMetrics();
        await using var exporter = new Exporter();
        MeterWiring.Observe(metrics, new WatchedStats(world.Tasks));
        await world.CreateAsync("pay", DebtWorld.Every10, Watched);
        await world.CreateAsync("plain", DebtWorld.Every10);
        Assert.That(await LinesAsync(), Is.EqualTo(["outstanding{name=\"pay\"} 0"]));

        await world.PassAsync(15);
        world.Respond = JobWorld.Always(HttpStatusCode.BadRequest);
        await world.PassAsync(10);
        Assert.That(await LinesAsync(), Is.EqualTo(
            ["last_success_timestamp_seconds{name=\"pay\"} 1800000010", "outstanding{name=\"pay\"} 1"]));
        await world.PassAsync(10);
        Assert.That(await LinesAsync(), Does.Contain("last_success_timestamp_seconds{name=\"pay\"} 0"));

        await world.DoAsync("deleteTask", """{"name": "pay"}""");
        Assert.That(await LinesAsync(), Is.Empty);

        async Task<IEnumerable<string>> LinesAsync() => (await exporter.ScrapeAsync()).Split('\n')
            .Where(static line => line.StartsWith("xcron_task_", StringComparison.Ordinal))
            .Select(static line => line["xcron_task_".Length..]).Order(StringComparer.Ordinal);
    }

    [Test]
    public async Task The_counters_of_the_cluster_are_left_out_while_the_node_is_behind()
    {
        using var metrics = new DaemonMetrics();
        await using var exporter = new Exporter();
        var counters = new StateCounters { RunsFailed = 10, Retries = 3, Reclaims = 2 };
        MeterWiring.Observe(metrics, () => counters);

        var before = await exporter.ScrapeAsync();
        counters = null;
        var behind = await exporter.ScrapeAsync();
        counters = new StateCounters { RunsFailed = 11 };
        var after = await exporter.ScrapeAsync();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(before, Does.Contain("xcron_retries_total 3").And.Contain("xcron_reclaims_total 2"));
            Assert.That(behind, Does.Not.Match("(?m)^xcron_(runs|retries|reclaims)_total"));
            Assert.That(after, Does.Contain("xcron_runs_total{status=\"failed\"} 11"));
        }
    }

    [Test]
    public async Task Names_that_come_and_go_do_not_use_up_the_series_of_a_metric()
    {
        using var metrics = new DaemonMetrics();
        await using var exporter = new Exporter();
        var (round, text) = (0, "");
        metrics.ObserveByTag("xcron.task.outstanding", "{run}", "A test.", "name", () =>
            Enumerable.Range(0, WatchedStats.MaxTasks).Select(task => ($"{round}/{task}", 1L)));

        for (; round < 4; round++)
            text = await exporter.ScrapeAsync();

        Assert.That(text.Split('\n'), Has.Exactly(1000).Contains("name=\"3/"));
    }

    [Test]
    public async Task What_is_observed_is_read_at_each_scrape_and_the_unknown_is_left_out()
    {
        using var metrics = new DaemonMetrics();
        await using var exporter = new Exporter();
        var waiting = 3L;
        metrics.ObserveQueue("callbacks", () => waiting);
        metrics.ObserveQueue("commands", () => 0);
        metrics.ObserveTasks(() => [("scheduled", 5), ("paused", 1)]);
        metrics.ObserveMachine(() => new MachineFigures { CpuShare = 0.25, DiskFreeBytes = 9 });
        metrics.ObserveGauge("xcron.scheduler.tick.age", "s", "Since the wheel last turned.", () => (double?)0.5);
        metrics.ObserveTotal("xcron.reclaims", "{run}", "Runs claimed again.", () => 6);
        waiting = 4;

        var text = await exporter.ScrapeAsync();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(text, Does.Contain("xcron_queue_depth{queue=\"callbacks\"} 4"));
            Assert.That(text, Does.Contain("xcron_queue_depth{queue=\"commands\"} 0"));
            Assert.That(text, Does.Contain("xcron_tasks{state=\"scheduled\"} 5"));
            Assert.That(text, Does.Contain("xcron_tasks{state=\"paused\"} 1"));
            Assert.That(text, Does.Contain("xcron_machine_cpu_utilization 0.25"));
            Assert.That(text, Does.Contain("xcron_machine_disk_free_bytes 9"));
            Assert.That(text, Does.Not.Contain("xcron_machine_memory"));
            Assert.That(text, Does.Contain("xcron_scheduler_tick_age_seconds 0.5"));
            Assert.That(text, Does.Contain("xcron_reclaims_total 6"));
        }
    }

    [Test]
    public void Every_instrument_has_a_unit_and_a_description()
    {
        var instruments = new List<Instrument>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == DaemonMetrics.MeterName)
                instruments.Add(instrument);
        };
        listener.Start();

        using var metrics = new DaemonMetrics();
        metrics.ObserveMachine(() => new MachineFigures());
        metrics.ObserveTasks(() => []);

        Assert.That(instruments, Has.Count.AtLeast(12));
        Assert.That(instruments.Where(instrument => instrument.Unit is null or ""), Is.Empty);
        Assert.That(instruments.Where(instrument => instrument.Description is null or ""), Is.Empty);
    }

    [Test]
    public void Request_series_stay_bounded()
    {
        var counter = new RequestCounter();
        for (var code = 0; code < 2000; code++)
            counter.Count("/xcron/createTask", code);

        var series = counter.Observe().ToList();

        Assert.That(series, Has.Count.EqualTo(1001));
        Assert.That(series.Sum(each => each.Value), Is.EqualTo(2000));
    }

    /// <summary>The monitor port's pipeline without a network.</summary>
    private sealed class Exporter : IAsyncDisposable
    {
        private const int MonitorPort = 9910;

        private readonly ServiceProvider _services;
        private readonly RequestDelegate _pipeline;

        public Exporter()
        {
            var builder = Host.CreateEmptyApplicationBuilder(null);
            TelemetryExport.Add(builder, "test", "10.0.0.1:8899");
            builder.Services.ConfigureAll<PrometheusAspNetCoreOptions>(
                static options => options.ScrapeResponseCacheDurationMilliseconds = 0);
            _services = builder.Services.BuildServiceProvider();
            TelemetryExport.Start(_services);
            var app = new ApplicationBuilder(_services);
            MonitorEndpoints.Map(app, MonitorPort, 8000, () => null, () => null);
            _pipeline = app.Build();
        }

        public async Task<string> ScrapeAsync()
        {
            using var body = new MemoryStream();
            var context = new DefaultHttpContext { RequestServices = _services };
            context.Connection.LocalPort = MonitorPort;
            context.Request.Method = "GET";
            context.Request.Path = "/metrics";
            context.Response.Body = body;
            await _pipeline(context);
            Assert.That(context.Response.StatusCode, Is.EqualTo(200));
            
            // The exporter writes an empty set of labels in some versions and nothing in others; both mean the same.
            return Encoding.UTF8.GetString(body.ToArray()).Replace("{}", "");
        }

        public ValueTask DisposeAsync() => _services.DisposeAsync();
    }
}
