using System.Data.Common;
using Microsoft.AspNetCore.Builder;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Client.Tests;

/// <summary>Callbacks that come while the outbox still has rows of their tasks.</summary>
[Parallelizable]
internal sealed class PendingChangesTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private DaemonProcess _server = null!;
    private OutboxDatabase _db = null!;

    [SetUp]
    public async Task Start()
    {
        (_server, _db) = (await Shop.StartServerAsync(), new OutboxDatabase("sqlite", port: 0));
        await _db.CreateAsync();
    }

    [TearDown]
    public async Task Stop()
    {
        await _server.DisposeAsync();
        await _db.DisposeAsync();
        Directory.Delete(_server.Directory, recursive: true);
    }

    [Test]
    [Category("Slow")]
    [Category("EndToEnd")]
    public async Task After_an_outage_no_row_is_refused_and_only_the_orders_that_have_expired_reach_the_job()
    {
        await using var shop = NewShop(_db.Connect);
        shop.Jobs.MapPost("/a", shop.Receive).AsJob("job");
        await shop.StartAsync(HealthStatus.Healthy, "declared");
        var names = Enumerable.Range(0, 1000).Select(static number => $"order/{number}").ToArray();
        var (paid, postponed, expired) = (names[..800], names[800..900], names[900..]);

        // The relay may cancel a run just as its retry begins. That run then ends only when its heartbeat is overdue.
        var held = new XCronTaskOptions { Queue = "held", RetryFor = Hour, JobHeartbeat = TimeSpan.FromSeconds(15) };

        // The paused queue stands for the outage, and so do the claims of an instance that has died.
        await _server.PostAsync("/xcron/setQueue", """{"name": "held", "paused": true}""");
        await shop.Client.ScheduleManyAsync(
            names.Select(name => XCronTask.After(name, TimeSpan.Zero, "job", options: held)));
        var replace = new XCronTaskOptions { Replace = true };
        await _db.InTransactionAsync(async open =>
        {
            foreach (var name in paid)
                await shop.Outbox.DeleteAsync(open, name);
            foreach (var name in postponed)
                await shop.Outbox.ScheduleAsync(open, XCronTask.After(name, Hour, "job", options: replace));
            await OutboxDatabase.RunAsync(
                open.Connection!, open, "UPDATE xcron_outbox SET created = created - 30000, next_try = created + 1e6");
        });
        await _server.PostAsync("/xcron/setQueue", """{"name": "held", "paused": false}""");
        await UntilRunsAsync("status=retrying&limit=1000", "the outbox has a new time for this task");
        await _db.RunAsync("UPDATE xcron_outbox SET next_try = 0");
        await Shop.EventuallyAsync(
            () => _db.RunAsync("SELECT name || ' ' || COALESCE(error, '') FROM xcron_outbox"),
            rows => rows.Count == 0 && shop.Received.Count >= expired.Length,
            static rows => string.Join(' ', rows.Take(5)));

        var left = await shop.Client.ListAsync(new() { NamePrefix = "order/" }).ToListAsync();
        using var _ = Assert.EnterMultipleScope();
        Assert.That(shop.Received, Is.EquivalentTo(expired));
        Assert.That(shop.Log.Warnings, Has.None.Contains("refused"));
        Assert.That(left.Select(static task => task.Name), Is.EquivalentTo(postponed.Concat(expired)));
        Assert.That(left.Count(static task => task.NextRunTime is not null), Is.EqualTo(postponed.Length));
        Assert.That(
            (await _server.GetAsync("/xcron/status")).GetProperty("data").GetProperty("problems").GetRawText(),
            Does.Not.Contain("order/"));
    }

    [Test]
    public async Task An_unsigned_request_reads_no_database_and_keeps_its_body()
    {
        await using var shop = NewShop(static () => new HangingConnection());
        shop.Application.MapPost("/echo", static (Stream body) => new StreamReader(body).ReadToEndAsync());
        await shop.Application.StartAsync();
        using var client = new HttpClient();
        using var content = new StringContent("text");
        content.Headers.Add("X-Xcron-Task-Name", "order/1");
        content.Headers.Add("webhook-timestamp", $"{TimeProvider.System.GetUtcNow().ToUnixTimeSeconds()}");

        using var response = await client.PostAsync(new Uri($"{shop.Url}/echo"), content);

        Assert.That(await response.Content.ReadAsStringAsync(), Is.EqualTo("text"));
    }

    [Test]
    [Category("Slow")]
    [Category("EndToEnd")]
    public async Task A_database_that_hangs_is_reported_and_left_out()
    {
        await using var shop = NewShop(static () => new HangingConnection(), _db.Connect);
        shop.Jobs.MapPost("/a", shop.Receive);
        await shop.Application.StartAsync();

        await shop.Client.ScheduleAfterAsync("order/1", TimeSpan.Zero, "/jobs/a");
        await shop.RunOfAsync("order/1", XCronRunStatus.Ok);

        await shop.UntilAsync(HealthStatus.Degraded, "the database does not respond");
        Assert.That(shop.Received, Is.EqualTo(["order/1"]));
    }

    private Shop NewShop(params Func<DbConnection>[] databases) => new(
        _server, "shop", add: services => Array.ForEach(databases, one => services.AddXCronOutbox(_ => one())));

    private Task<string> UntilRunsAsync(string query, string text) => Shop.EventuallyAsync(
        async () => (await _server.GetAsync($"/xcron/listRuns?{query}")).GetRawText(),
        runs => runs.Contains(text),
        static runs => runs);

    private sealed class HangingConnection : SqliteConnection
    {
        public override Task OpenAsync(CancellationToken cancellationToken) =>
            Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken);
    }
}
