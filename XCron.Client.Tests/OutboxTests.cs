using System.Collections.Concurrent;
using System.Globalization;
using System.Transactions;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Client.Tests;

/// <summary>The outbox on a real database, beside a real server.</summary>
[TestFixture("sqlite")]
[TestFixture("postgresql", Category = "Release,Slow,EndToEnd")]
[TestFixture("mariadb", Category = "Release,Slow,EndToEnd")]
[TestFixture("mysql", Category = "Release,Slow,EndToEnd")]
[Parallelizable]
internal sealed class OutboxTests(string kind)
{
    private const string Empty = "The outbox is empty.";

    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private DaemonProcess _server = null!;
    private OutboxDatabase _db = null!;
    private int _port;

    [OneTimeSetUp]
    public async Task Start()
    {
        _server = await Shop.StartServerAsync();
        _db = new OutboxDatabase(kind, _port = FreePorts.Take(1)[0]);
        await _db.CreateAsync();
    }

    [OneTimeTearDown]
    public async Task Stop()
    {
        await _db.DisposeAsync();
        await _server.DisposeAsync();
        Directory.Delete(_server.Directory, recursive: true);
    }

    [TearDown]
    public Task Clear() => _db.RunAsync("DELETE FROM xcron_outbox");

    [Test]
    public async Task A_commit_makes_the_task_with_the_time_of_its_insert_and_a_rollback_makes_none()
    {
        await using var shop = NewShop("pay");
        shop.Jobs.MapPost("/a", shop.Receive).AsJob("pay/job");
        var late =
            XCronTask.At("pay/late", TimeProvider.System.GetUtcNow() - Hour, "pay/job", new Order("订单🧾", 1.50m));
        var before = TimeProvider.System.GetUtcNow();
        await ScheduleAsync(shop, late, XCronTask.After("pay/1", Hour, "pay/job"));
        var after = TimeProvider.System.GetUtcNow();
        await _db.InTransactionAsync(
            transaction => shop.Outbox.ScheduleAsync(transaction, XCronTask.After("pay/undone", Hour, "pay/job")),
            commits: false);

        await shop.StartAsync(HealthStatus.Healthy, "declared");
        await UntilRowsAsync();
        await shop.RunOfAsync("pay/late", XCronRunStatus.Ok);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(await NamesAsync(shop, "pay/"), Is.EquivalentTo(["pay/job", "pay/1", "pay/late"]));
        Assert.That(
            (await shop.Client.QueryAsync("pay/1"))!.NextRunTime - Hour, Is.InRange(before, after.AddSeconds(1)));
        var body = (await shop.Client.QueryAsync("pay/late"))!.Json.GetProperty("callback").GetProperty("body");
        Assert.That($"{body.GetProperty("id")} {body.GetProperty("amount")}", Is.EqualTo("订单🧾 1.50"));
    }

    [TestCase("0.7.0")]
    [TestCase("0.8.0")]
    [TestCase("0.9.0")]
    [TestCase("0.10.0")]
    [TestCase("0.11.0")]
    [TestCase("0.12.0")]
    public async Task The_rows_that_a_release_has_left_are_sent_and_its_table_takes_new_ones(string release)
    {
        await using var old = new OutboxDatabase(kind, FreePorts.Take(1)[0]);
        await old.CreateAsRecordedAsync(release);
        var set = $"old-{release}";
        await using var shop = new Shop(_server, set, add: services => services.AddXCronOutbox(_ => old.Connect()));
        shop.Jobs.MapPost("/a", shop.Receive).AsJob($"{set}/job");

        // xcron refuses a task that was due over a day ago, so the rows move to the present. 0.7 wrote a fixed time.
        var now = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds();
        await old.RunAsync($"UPDATE xcron_outbox SET created = {now * 1000}, name = REPLACE(name, 'old/', '{set}/')");
        (string, string)[] changes = [("1798831451", $"{now}"), ("old/", $"{set}/"), ("http://shop.example", shop.Url)];
        foreach (var (recorded, present) in changes)
            await old.RunAsync($"UPDATE xcron_outbox SET task = REPLACE(task, '{recorded}', '{present}')");
        await old.InTransactionAsync(
            transaction => shop.Outbox.ScheduleAsync(transaction, XCronTask.After($"{set}/new", Hour, "/a")));

        await shop.StartAsync(HealthStatus.Healthy, "declared");
        await Shop.EventuallyAsync(
            () => old.RunAsync("SELECT name FROM xcron_outbox"),
            static rows => rows.Count == 0,
            static rows => string.Join(' ', rows));
        await shop.RunOfAsync($"{set}/due", XCronRunStatus.Ok);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(
            await NamesAsync(shop, $"{set}/"),
            Is.EquivalentTo([$"{set}/job", $"{set}/due", $"{set}/replaced", $"{set}/new"]));
        var replaced = (await shop.Client.QueryAsync($"{set}/replaced"))!;
        Assert.That(replaced.Url, Is.EqualTo($"{shop.Url}/second"));
        Assert.That(replaced.NextRunTime?.Year, Is.EqualTo(2099));
        Assert.That($"{replaced.Json.GetProperty("callback").GetProperty("body").GetProperty("id")}", Is.EqualTo("42"));
    }

    [Test]
    public async Task The_rows_of_a_name_keep_their_order_with_two_instances_and_lost_responses()
    {
        await using var one = NewShop(set: null, new LosesResponses());
        await using var two = NewShop(set: null, new LosesResponses());
        var names = Enumerable.Range(0, 300).Select(static number => $"line/{number}").ToArray();
        await _db.InTransactionAsync(async transaction =>
        {
            foreach (var (number, name) in names.Index())
            {
                await one.Outbox.ScheduleAsync(transaction, XCronTask.After(name, Hour, "/first"));
                await one.Outbox.DeleteAsync(transaction, name);
                await one.Outbox.ScheduleAsync(transaction, XCronTask.After(name, Hour, "/second"));
                await (number % 2 == 0
                    ? one.Outbox.DeleteAsync(transaction, name)
                    : one.Outbox.ScheduleAsync(
                        transaction, XCronTask.After(name, Hour, "/last", options: new() { Replace = true })));
            }
        });

        await Task.WhenAll(one.Application.StartAsync(), two.Application.StartAsync());
        await UntilRowsAsync();

        var tasks = await one.Client.ListAsync(new() { NamePrefix = "line/" }).ToListAsync();
        Assert.That(tasks.Select(static task => task.Name), Is.EquivalentTo(names.Where((_, at) => at % 2 == 1)));
        Assert.That(tasks.Select(static task => task.Url), Is.All.EndsWith("/last"));
    }

    [Test]
    public async Task A_refused_row_stays_with_its_error_and_holds_back_only_its_name()
    {
        await using var shop = NewShop(set: null);
        await ScheduleAsync(
            shop,
            XCronTask.After("no/queue", Hour, "/a", options: new() { Queue = "later" }),
            XCronTask.After("no/room", Hour, "/a", new Order(new string('x', 300_000), 1)),
            XCronTask.After("no/job", Hour, "nobody/has"));
        await _db.RunAsync("INSERT INTO xcron_outbox (name, task, created) VALUES ('no/json', '[', 0)");
        await ScheduleAsync(
            shop,
            XCronTask.After("no/queue", Hour, "/b", options: new() { Replace = true }),
            XCronTask.After("no/fault", Hour, "/a"));

        await shop.StartAsync(HealthStatus.Degraded, "xcron has refused 4, such as row");
        await UntilRowsAsync("no/queue", "no/room", "no/job", "no/json", "no/queue");
        Assert.That(await NamesAsync(shop, "no/"), Is.EqualTo(["no/fault"]));
        Assert.That((await _db.RunAsync("SELECT error FROM xcron_outbox ORDER BY id"))[0], Does.Contain("later"));

        await shop.Client.SetQueueAsync(new() { Name = "later" });
        await _db.RunAsync("UPDATE xcron_outbox SET next_try = 0");
        await UntilRowsAsync("no/room", "no/job", "no/json");
        Assert.That((await shop.Client.QueryAsync("no/queue"))!.Url, Does.EndWith("/b"));
    }

    [Test]
    public async Task Rows_wait_through_an_outage_which_the_health_check_shows()
    {
        var nobody = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        await using (var cutOff = new Shop(
            _server, set: null, options => (options.Servers, options.Timeout) = ([nobody], TimeSpan.FromSeconds(1)),
            services => services.AddXCronOutbox(_ => _db.Connect())))
        {
            await ScheduleAsync(cutOff, XCronTask.After("out/1", Hour, "/a"));
            await cutOff.StartAsync(HealthStatus.Degraded, $"It cannot be sent: {nobody}");
            await cutOff.Application.StopAsync();
        }

        Assert.That(await _db.RunAsync("SELECT name FROM xcron_outbox WHERE error IS NULL"), Is.EqualTo(["out/1"]));
        await _db.RunAsync("UPDATE xcron_outbox SET next_try = 0");
        await using var shop = NewShop(set: null);
        await shop.Application.StartAsync();
        await UntilRowsAsync();

        Assert.That(await NamesAsync(shop, "out/"), Is.EqualTo(["out/1"]));
    }

    [Test]
    public async Task The_row_of_another_pass_is_left_to_it_until_its_lease_has_ended()
    {
        await using var shop = NewShop(set: null);
        await ScheduleAsync(shop, XCronTask.After("held/1", Hour, "/a"));
        await using var connection = _db.Connect();
        await connection.OpenAsync();
        var dead = new OutboxTable(connection, TimeProvider.System);
        var row = (await dead.ClaimAsync(false, null, default)).Single();
        await _db.InTransactionAsync(transaction => shop.Outbox.DeleteAsync(transaction, "held/1"));

        var meanwhile = await new OutboxTable(connection, TimeProvider.System).ClaimAsync(false, null, default);
        await _db.RunAsync("UPDATE xcron_outbox SET next_try = next_try - 30000");
        var afterwards = await new OutboxTable(connection, TimeProvider.System).ClaimAsync(false, null, default);
        await dead.RemoveAsync([row.Id]);

        Assert.That(meanwhile, Is.Empty);
        Assert.That(afterwards.Select(static one => one.Id), Is.EqualTo([row.Id]));
        Assert.That(await _db.RunAsync("SELECT name FROM xcron_outbox"), Has.Count.EqualTo(2));
    }

    [Test]
    public async Task A_checkout_that_has_not_ended_holds_back_no_other()
    {
        if (kind == "sqlite")
            Assert.Ignore("SQLite has one writer at a time.");
        await using var shop = NewShop(set: null);
        await _db.InTransactionAsync(async open =>
        {
            await shop.Outbox.ScheduleAsync(open, XCronTask.After("slow", Hour, "/a"));
            await ScheduleAsync(
                shop, [.. Enumerable.Range(0, 400).Select(static at => XCronTask.After($"quick/{at}", Hour, "/a"))]);
            await shop.Application.StartAsync();
            await UntilRowsAsync();
        });

        await UntilRowsAsync();
        Assert.That(await shop.Client.QueryAsync("slow"), Is.Not.Null);
    }

    [Test]
    public async Task The_rows_of_an_instance_that_is_switched_off_are_sent_only_by_its_own_application()
    {
        await using var off = new Shop(
            _server, "off", static options => (options.Enabled, options.CallbackUrl) = (false, null),
            services => services.AddXCronOutbox(_ => _db.Connect()));
        await ScheduleAsync(off, XCronTask.After("off/1", Hour, "/a"));
        await using var other = NewShop("other");
        await ScheduleAsync(other, XCronTask.After("other/1", Hour, "/a"));
        await other.Application.StartAsync();
        await UntilRowsAsync("off/1");

        await using var shop = NewShop("off");
        await shop.Application.StartAsync();
        await UntilRowsAsync();

        Assert.That((await shop.Client.QueryAsync("off/1"))!.Url, Is.EqualTo($"{shop.Url}/a"));
    }

    [Test]
    public async Task A_late_create_is_not_sent_if_its_task_was_deleted_or_was_moved_in_time()
    {
        await using var shop = NewShop(set: null);
        shop.Jobs.MapPost("/a", shop.Receive);
        var (due, later) = (TimeProvider.System.GetUtcNow() - Hour, new XCronTaskOptions { Replace = true });
        await ScheduleAsync(
            shop,
            XCronTask.At("late/moved", due, "/jobs/a"),
            XCronTask.After("late/moved", 3 * Hour, "/jobs/a", options: later),
            XCronTask.At("late/paid", due, "/jobs/a"),
            XCronTask.At("late/unpaid", due, "/jobs/a"));
        await DeleteAsync(shop, "late/paid");
        await _db.RunAsync("UPDATE xcron_outbox SET created = created - 7200000");

        await shop.Application.StartAsync();
        await UntilRowsAsync();
        await shop.RunOfAsync("late/unpaid", XCronRunStatus.Ok);

        var history = await _server.GetAsync("/xcron/listHistory?name=late/paid");
        using var _ = Assert.EnterMultipleScope();
        Assert.That(shop.Received, Is.EqualTo(["late/unpaid"]));
        Assert.That(await NamesAsync(shop, "late/"), Is.EquivalentTo(["late/moved", "late/unpaid"]));
        Assert.That(history.GetRawText(), Does.Not.Contain("late/paid"), "xcron has never had the task");
    }

    [Test]
    public async Task A_callback_that_overtakes_its_delete_reaches_no_handler([Values] bool isJob)
    {
        var name = $"overtaken/{isJob}";
        await using var shop = NewShop($"overtaken-{isJob}");
        shop.Jobs.MapPost("/a", shop.Receive);
        shop.Jobs.MapPost("/b", shop.Receive).AsJob($"{name}/job");
        await shop.Client.ScheduleAfterAsync(name, Hour, isJob ? $"{name}/job" : "/jobs/a");

        // An instance that has died holds the row.
        await DeleteAsync(shop, name);
        await using var connection = _db.Connect();
        await connection.OpenAsync();
        await new OutboxTable(connection, TimeProvider.System).ClaimAsync(false, null, default);
        await shop.Application.StartAsync();
        await shop.Client.RunExtraAsync(name);
        await Shop.EventuallyAsync(
            async () => (await _server.GetAsync($"/xcron/listRuns?name={name}")).GetRawText(),
            static runs => runs.Contains("the outbox has a delete of this task"),
            static runs => runs);
        await _db.RunAsync("UPDATE xcron_outbox SET next_try = 0");
        await UntilRowsAsync();

        Assert.That(shop.Received, Is.Empty);
        Assert.That(await shop.Client.QueryAsync(name), Is.Null);
    }

    [Test]
    public async Task A_second_schedule_of_a_name_has_the_result_of_a_direct_call()
    {
        await using var shop = NewShop(set: null);
        await ScheduleAsync(
            shop,
            XCronTask.After("twice/same", Hour, "/a"),
            XCronTask.After("twice/shorter", Hour, "/a"),
            XCronTask.After("twice/other", Hour, "/a"),
            XCronTask.Cron("twice/cron", "0 1 * * *", "/a"));
        await _db.RunAsync("UPDATE xcron_outbox SET created = created - 2000");
        var before = TimeProvider.System.GetUtcNow();
        await ScheduleAsync(
            shop,
            XCronTask.After("twice/same", Hour, "/a"),
            XCronTask.After("twice/shorter", Hour / 2, "/a"),
            XCronTask.After("twice/other", Hour, "/b"),
            XCronTask.Cron("twice/cron", "0 2 * * *", "/a"));

        await shop.StartAsync(HealthStatus.Degraded, "xcron has refused 2, such as row");
        await UntilRowsAsync("twice/shorter", "twice/other");
        Assert.That((await shop.Client.QueryAsync("twice/same"))!.NextRunTime - Hour, Is.LessThan(before));
        Assert.That((await shop.Client.QueryAsync("twice/cron"))!.Schedule, Is.EqualTo("0 2 * * *"));

        // A refused row holds up no delete, and is not sent when its name is free.
        await DeleteAsync(shop, "twice/shorter");
        await shop.Client.DeleteAsync("twice/other");
        await UntilRowsAsync("twice/other");
        await _db.RunAsync("UPDATE xcron_outbox SET next_try = 0");
        await ScheduleAsync(shop, XCronTask.After("twice/other", Hour, "/c"));
        await UntilRowsAsync("twice/other");
        Assert.That(await shop.Client.QueryAsync("twice/shorter"), Is.Null);
        Assert.That((await shop.Client.QueryAsync("twice/other"))!.Url, Does.EndWith("/c"));
    }

    [Test]
    public async Task Long_after_its_task_has_run_a_row_is_a_repeat_and_a_new_delay_is_refused([Values] bool replaces)
    {
        var name = $"long-ago/{replaces}";
        await using var shop = NewShop(set: null);
        shop.Jobs.MapPost("/a", shop.Receive);
        var task = XCronTask.After(name, TimeSpan.Zero, "/jobs/a", options: new() { Replace = replaces });
        await ScheduleAsync(shop, task);
        await _db.RunAsync("UPDATE xcron_outbox SET created = created - 18000000");
        await _db.RunAsync("CREATE TABLE sent AS SELECT * FROM xcron_outbox");
        await shop.Application.StartAsync();
        await UntilRowsAsync();
        await shop.RunOfAsync(name, XCronRunStatus.Ok);

        // A relay has died before it could remove the row.
        await _db.RunAsync("INSERT INTO xcron_outbox (name, task, created) SELECT name, task, created FROM sent");
        await _db.RunAsync("DROP TABLE sent");
        await UntilRowsAsync();
        if (!replaces)
        {
            await ScheduleAsync(shop, task, XCronTask.After($"{name}/next", Hour, "/jobs/a"));
            await shop.UntilAsync(HealthStatus.Degraded, "xcron has refused 1");
            await UntilRowsAsync(name);
        }

        Assert.That((await shop.Client.QueryAsync(name))!.State, Is.EqualTo(XCronTaskState.Completed));
        Assert.That(shop.Received, Is.EqualTo([name]));
    }

    [Test]
    public async Task Each_database_needs_a_relay_and_one_without_is_reported()
    {
        await using var second = new OutboxDatabase("sqlite", port: 0);
        await second.CreateAsync();
        await using var forgetful = NewShop(set: null);
        await forgetful.StartAsync(HealthStatus.Healthy, Empty);

        await second.InTransactionAsync(
            transaction => forgetful.Outbox.ScheduleAsync(transaction, XCronTask.After("second/1", Hour, "/a")));
        await forgetful.UntilAsync(HealthStatus.Degraded, "No relay has seen the rows that were written to");
        await UntilLoggedAsync(forgetful, "Call AddXCronOutbox for each database.");

        await using var shop = new Shop(
            _server, set: null,
            add: services => services.AddXCronOutbox(_ => _db.Connect()).AddXCronOutbox(_ => second.Connect()));
        await ScheduleAsync(shop, XCronTask.After("second/2", Hour, "/a"));
        await shop.StartAsync(HealthStatus.Healthy, $"Database 1: {Empty} Database 2: {Empty}");
        Assert.That(await NamesAsync(shop, "second/"), Is.EquivalentTo(["second/1", "second/2"]));
    }

    [Test]
    public async Task A_schema_of_a_tenant_is_reported_only_if_it_has_its_own_table()
    {
        if (kind != "postgresql")
            Assert.Ignore("Only PostgreSQL has a search path.");
        await _db.RunAsync("CREATE SCHEMA sharing; CREATE SCHEMA own");
        await _db.RunAsync("CREATE TABLE own.xcron_outbox (LIKE xcron_outbox INCLUDING ALL)");
        await using var shop = NewShop(set: null);
        await shop.StartAsync(HealthStatus.Healthy, Empty);

        foreach (var schema in (string[])["sharing", "own"])
        {
            await _db.InTransactionAsync(
                async open =>
                {
                    await OutboxDatabase.RunAsync(open.Connection!, open, $"SET LOCAL search_path = {schema}, public");
                    await shop.Outbox.DeleteAsync(open, "tenant");
                },
                commits: schema == "own");
        }

        var health = await shop.UntilAsync(HealthStatus.Degraded, "(schema own)");
        Assert.That(health.Description, Does.Not.Contain("sharing"));
    }

    [Test]
    public async Task Any_sequence_of_calls_ends_as_with_direct_calls_and_a_refusal_is_reported([Range(1, 2)] int seed)
    {
        await using var shop = NewShop(set: null);
        await shop.Application.StartAsync();

        await new OutboxSequences(shop, _db, seed).CheckAsync();
    }

    [Test]
    public async Task A_relay_names_the_step_that_it_cannot_do_before_any_order_needs_it()
    {
        await using var broken = new OutboxDatabase("sqlite", port: 0);
        await broken.CreateAsync();
        foreach (var (statement, step) in (ValueTuple<string, string>[])
            [("INSERT", "write a row"), ("UPDATE", "claim rows"), ("DELETE", "remove rows")])
        {
            await broken.RunAsync(
                $"CREATE TRIGGER t BEFORE {statement} ON xcron_outbox BEGIN SELECT RAISE(FAIL, 'no'); END");
            await using var shop =
                new Shop(_server, set: null, add: services => services.AddXCronOutbox(_ => broken.Connect()));

            await shop.StartAsync(HealthStatus.Degraded, $"It fails its check: the relay cannot {step}: ");
            await UntilLoggedAsync(shop, step);
            await broken.RunAsync("DROP TRIGGER t");
        }
    }

    [Test]
    public async Task A_row_in_a_TransactionScope_is_stored_only_if_the_scope_completes()
    {
        if (kind == "sqlite")
            Assert.Ignore("The driver of SQLite knows no TransactionScope.");
        await using var shop = NewShop(set: null);
        foreach (var (name, isOpenBefore) in (ValueTuple<string, bool>[])[("kept", false), ("undone", true)])
        {
            await using var connection = _db.Connect();
            await (isOpenBefore ? connection.OpenAsync() : Task.CompletedTask);
            using var scope = new TransactionScope(TransactionScopeAsyncFlowOption.Enabled);
            await shop.Outbox.ScheduleInScopeAsync(connection, XCronTask.After(name, Hour, "/a"));
            await shop.Outbox.DeleteInScopeAsync(connection, name);
            if (name == "kept")
                scope.Complete();
        }

        await using var outside = _db.Connect();
        Assert.That(await _db.RunAsync("SELECT name FROM xcron_outbox"), Is.EqualTo(["kept", "kept"]));
        Assert.That(() => shop.Outbox.DeleteInScopeAsync(outside, "a"), Throws.InvalidOperationException);
    }

    [Test]
    public async Task A_relay_works_behind_a_proxy_that_sends_reads_to_a_standby()
    {
        if (kind != "postgresql")
            Assert.Ignore("The proxy is pgpool.");
        var ports = FreePorts.Take(3);
        await using var proxy = new OutboxDatabase("pgpool", ports[0], _port, ports[1], ports[2]);
        await proxy.StartAsync();
        Assert.That(await proxy.RunAsync("SHOW transaction_read_only"), Is.EqualTo(["on"]));
        await using var shop =
            new Shop(_server, set: null, add: services => services.AddXCronOutbox(_ => proxy.Connect()));
        await shop.Application.StartAsync();

        await ScheduleAsync(shop, XCronTask.After("proxy/1", Hour, "/a"));
        await UntilRowsAsync();

        Assert.That(await NamesAsync(shop, "proxy/"), Is.EqualTo(["proxy/1"]));
        await shop.UntilAsync(HealthStatus.Healthy, Empty);
    }

    [Test]
    public async Task A_relay_works_without_autocommit()
    {
        if (kind is not ("mariadb" or "mysql"))
            Assert.Ignore("Only MySQL has this setting.");
        await using var shop = new Shop(_server, set: null, add: services => services.AddXCronOutbox(_ =>
        {
            var connection = OutboxDatabase.Connect(kind, _db.ConnectionString + ";Connection Reset=false");
            connection.Open();
            using var command = OutboxTable.CommandOf(connection, transaction: null, "SET autocommit = 0");
            command.ExecuteNonQuery();
            return connection;
        }));
        await shop.StartAsync(HealthStatus.Healthy, Empty);

        await ScheduleAsync(shop, XCronTask.After("manual/1", Hour, "/a"));
        await UntilRowsAsync();

        Assert.That(await NamesAsync(shop, "manual/"), Is.EqualTo(["manual/1"]));
    }

    [Test]
    public async Task A_pass_reads_few_rows_of_a_backlog_if_the_statistics_are_those_of_an_empty_table()
    {
        if (kind != "mariadb")
            Assert.Ignore("The test uses the counters of MariaDB.");
        await using var db = new OutboxDatabase(kind, FreePorts.Take(1)[0]);
        await db.CreateAsync();
        await db.RunAsync("ALTER TABLE xcron_outbox STATS_AUTO_RECALC = 0");
        await db.RunAsync(
            "INSERT INTO xcron_outbox (name, task, created) SELECT seq DIV 2, '{}', 0 FROM seq_1_to_9000");
        await using var connection = db.Connect();
        await connection.OpenAsync();
        var table = new OutboxTable(connection, TimeProvider.System);

        // The first pass makes the database guess how many rows share a name. It keeps that as the backlog shrinks.
        await table.ClaimAsync(refusedFirst: true, application: null, CancellationToken.None);
        await db.RunAsync("DELETE FROM xcron_outbox WHERE id <= 5000");
        var rows = await table.ClaimAsync(refusedFirst: true, application: null, CancellationToken.None);

        var reads = await OutboxDatabase.RunAsync(
            connection,
            transaction: null,
            "SELECT SUM(variable_value) FROM information_schema.session_status "
            + "WHERE variable_name LIKE 'Handler_read%'");
        Assert.That(rows, Has.Count.EqualTo(500));
        Assert.That(double.Parse(reads[0]!, CultureInfo.InvariantCulture), Is.InRange(1000, 100_000));
    }

    [Test]
    public async Task A_row_can_name_the_job_of_another_application()
    {
        await using var worker = new Shop(_server, "far");
        worker.Jobs.MapPut("/a", worker.Receive).AsJob("far/job");
        await worker.StartAsync(HealthStatus.Healthy, "declared");
        await using var checkout = NewShop(set: null);
        await checkout.StartAsync(HealthStatus.Healthy, Empty);

        await ScheduleAsync(
            checkout,
            XCronTask.After("far/1", TimeSpan.Zero, "far/job", options: new() { RetryFor = Hour }),
            XCronTask.After("far/2", Hour, "far/job"));
        await UntilRowsAsync();
        await worker.RunOfAsync("far/1", XCronRunStatus.Ok);

        Assert.That(
            (await worker.Client.QueryAsync("far/1"))!.Json.GetRawText(),
            Does.Contain("must_report").And.Contain("""{"for":3600}"""));
        Assert.That((await worker.Client.QueryAsync("far/2"))!.Json.GetRawText(), Does.Contain("""{"for":86400}"""));
    }

    private static ValueTask<List<string?>> NamesAsync(Shop shop, string prefix) =>
        shop.Client.ListAsync(new() { NamePrefix = prefix }).Select(static task => task.Name).ToListAsync();

    private static Task<string[]> UntilLoggedAsync(Shop shop, string text) => Shop.EventuallyAsync(
        () => Task.FromResult(shop.Log.Warnings.ToArray()),
        lines => lines.Count(line => line.StartsWith("The outbox has a problem") && line.Contains(text)) == 1,
        static lines => string.Join('\n', lines));

    private Task DeleteAsync(Shop shop, string name) =>
        _db.InTransactionAsync(transaction => shop.Outbox.DeleteAsync(transaction, name));

    private Shop NewShop(string? set, DelegatingHandler? line = null) => new(_server, set, add: services =>
    {
        services.AddXCronOutbox(_ => _db.Connect());
        if (line is not null)
            services.AddHttpClient(nameof(XCronClient)).AddHttpMessageHandler(() => line);
    });

    private Task ScheduleAsync(Shop shop, params XCronTask[] tasks) => _db.InTransactionAsync(async transaction =>
    {
        foreach (var task in tasks)
            await shop.Outbox.ScheduleAsync(transaction, task);
    });

    private Task<List<string?>> UntilRowsAsync(params string[] names) => Shop.EventuallyAsync(
        () => _db.RunAsync("SELECT name FROM xcron_outbox ORDER BY id"),
        rows => rows.SequenceEqual(names),
        static rows => string.Join(' ', rows.Take(20)));

    /// <summary>The first response of each call is lost after the call has had its effect.</summary>
    private sealed class LosesResponses : DelegatingHandler
    {
        private readonly ConcurrentDictionary<string, bool> _seen = [];

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var response = await base.SendAsync(request, cancellationToken);
            return _seen.TryAdd(request.RequestUri!.AbsolutePath, true)
                ? throw new HttpRequestException("Connection reset")
                : response;
        }
    }
}
