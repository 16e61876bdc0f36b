using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Client.Tests;

/// <summary>The calls that manage tasks, against a real server. Nobody receives the callbacks.</summary>
[Parallelizable]
[Category("Slow")]
[Category("EndToEnd")]
internal sealed class ManagementTests
{
    private const string Yearly = "0 0 1 1 *";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    /// <summary>It has every option, although no server would take them together.</summary>
    private static readonly XCronTaskOptions AllOptions = new()
    {
        Title = "t", Replace = true, Timeout = Hour, MaxAttempts = 1, MinBackoff = Hour, MaxBackoff = Hour,
        Deadline = Hour, TimeZone = "UTC", Misfire = XCronMisfire.Skip, Overlap = XCronOverlap.Skip, Queue = "q",
        Headers = new Dictionary<string, string>(), Tags = new Dictionary<string, string>(), JobTimeout = Hour,
        JobHeartbeat = Hour, Expect = new { }, KeepRuns = 1, Calendar = "c", DayOff = XCronDayOff.Next,
        WorkingDays = [1], DoneWithin = Hour, OnlyLatest = true, Alert = false, Jitter = Hour,
        StartAt = DateTimeOffset.UnixEpoch, EndAt = DateTimeOffset.UnixEpoch, MaxRuns = 1, Paused = true, Set = "s",
        Method = HttpMethod.Put, Text = "x", OkStatus = [302], InOrder = true, Needs = ["n"], MustReport = true,
        RunIfPast = true, RetryFor = Hour, RenamedFrom = "r",
    };

    private readonly WarningLog _log = new();
    private DaemonProcess _server = null!;
    private ServiceProvider _services = null!;

    private IXCronClient Client => _services.GetRequiredService<IXCronClient>();

    [OneTimeSetUp]
    public async Task Start()
    {
        var directory = Directory.CreateTempSubdirectory("xcron-client-").FullName;
        _server = new DaemonProcess(directory, Ports.Free(), "--max_request_bytes", "65536");
        _server.Start();
        _services = ServicesFor(_server, services => services.AddLogging(logging => logging.AddProvider(_log)));
        await _server.WaitUntilReadyAsync();
    }

    [OneTimeTearDown]
    public async Task Stop()
    {
        await _services.DisposeAsync();
        await _server.DisposeAsync();
        _log.Dispose();
        Directory.Delete(_server.Directory, recursive: true);
    }

    [Test]
    public async Task The_client_has_every_field_of_a_task_in_the_OpenAPI_document()
    {
        var document = JsonNode.Parse((await _server.GetAsync("/openapi/v2.json")).GetRawText())!;
        var request = document["paths"]!["/xcron/createTasks"]!["post"]!["requestBody"]!["content"]!;
        var schema = Resolve(request["application/json"]!["schema"]!)["properties"]!["tasks"]!["items"]!;
        var fields = new TaskFields("http://shop", System.Text.Json.JsonSerializerOptions.Web);

        var withBody = XCronTask.Cron("a", Yearly, "/", new { }, new() { MaxAttempts = 1 });
        var sent = PathsOf(fields.ToCreate(XCronTask.Cron("a", Yearly, "/", options: AllOptions)), null)
            .Union(PathsOf(fields.ToCreate(withBody), null));

        Assert.That(sent, Is.EquivalentTo(PathsOf(schema, "properties")).And.Contain("callback.url"));

        JsonNode Resolve(JsonNode node) => node["$ref"] is { } reference
            ? document["components"]!["schemas"]![reference.ToString().Split('/')[^1]]!
            : node;

        IEnumerable<string> PathsOf(JsonNode node, string? inner) =>
            from field in (inner is null ? node : Resolve(node)[inner]) as JsonObject ?? []
            from path in PathsOf(field.Value!, inner).Select(path => $"{field.Key}.{path}").DefaultIfEmpty(field.Key)
            select path;
    }

    [Test]
    public async Task Options_reach_the_server_and_are_reset_when_they_are_left_out()
    {
        var options = new XCronTaskOptions
        {
            DoneWithin = Hour, OnlyLatest = true, Alert = false, Jitter = TimeSpan.FromSeconds(1.5), MaxRuns = 9,
            StartAt = DateTimeOffset.FromUnixTimeMilliseconds(4_102_444_800_500), Method = HttpMethod.Put,
            EndAt = DateTimeOffset.FromUnixTimeSeconds(4_202_444_800), Text = "a=1", OkStatus = [302],
        };
        string[] stored =
        [
            "\"PUT\"", "\"jitter\":1.5", "\"4102444800.500\"", "\"4202444800\"", "s\":9", "t\":false",
            "\"done_within\":3600", "\"only_latest\":true", "\"text\":\"a=1\"", "[302]",
        ];

        await Client.ScheduleCronAsync("options", Yearly, "/a", new Order("1", 2));
        var updated = await Client.ScheduleAsync(XCronTask.Cron("options", Yearly, "/a", options: options));
        var full = await JsonAsync();
        await Client.ScheduleCronAsync("options", Yearly, "/a");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(updated.IsReplaced);
        Assert.That(stored.Where(full.Contains), Is.EqualTo(stored), full);
        Assert.That(stored.Append("amount").Where((await JsonAsync()).Contains), Is.Empty);

        async Task<string> JsonAsync() => (await Client.QueryAsync("options"))!.Json.GetRawText();
    }

    [Test]
    public async Task The_options_of_0_5_reach_the_server_and_must_report_is_kept()
    {
        var past = TimeProvider.System.GetUtcNow() - Hour;

        await Client.ScheduleAtAsync("past", past, "/a", options: new() { RunIfPast = true, Expect = "OK" });
        await Client.ScheduleCronAsync("manual", "@manual", "/a", null, new() { JobTimeout = Hour });
        var strict = (await Client.QueryAsync("manual"))!;
        await Client.ScheduleAsync(
            XCronTask.Manual("manual", "/a", null, new() { JobTimeout = Hour, MustReport = false }));
        await Client.ScheduleAsync(XCronTask.Manual("manual", "/b", null, new() { JobTimeout = Hour }));
        var late = await UntilAsync(new() { TaskName = "past" }, static run => run.Attempt > 0);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(late.ScheduledTime, Is.InRange(past, past.AddSeconds(1)));
        Assert.That((await Client.QueryAsync("past"))!.Json.GetRawText(), Does.Contain("\"expect\":\"OK\""));
        Assert.That(strict.Json.GetProperty("async").Is("must_report"));
        Assert.That((await Client.QueryAsync("manual"))!.Json.GetProperty("async").Is("must_report"), Is.False);
    }

    [Test]
    public async Task Warnings_are_returned_and_logged()
    {
        var job = new XCronTaskOptions { JobTimeout = Hour };

        var scheduled = await Client.ScheduleAsync(XCronTask.Cron("warned/a", Yearly, "/a", options: job));
        await Client.ScheduleCronAsync("warned/b", Yearly, "/a", options: job);

        Assert.That(scheduled.Warnings.Single(), Does.Contain("heartbeat"));
        Assert.That(_log.Warnings, Has.One.Contains($"warned/a: {scheduled.Warnings[0]}"));
        Assert.That(_log.Warnings, Has.One.Contains($"warned/b: {scheduled.Warnings[0]}"));
    }

    [Test]
    public async Task Many_tasks_are_scheduled_listed_and_changed_whatever_the_limits_of_a_request()
    {
        var tags = new Dictionary<string, string> { ["team"] = "支付 & co", ["kind"] = "order" };
        await Client.ScheduleCronAsync("many/cron", Yearly, "/a");
        var tasks = Enumerable.Range(0, 1100)
            .Select(number => XCronTask.After($"many/{number}", Hour, "/a", options: new() { Tags = tags })).ToList();
        tasks[7] = XCronTask.Cron("many/wrong", "61 * * * *", "/a");
        tasks[8] = XCronTask.Cron("many/cron", "0 0 2 1 *", "/a");
        tasks[9] = XCronTask.After("many/large", Hour, "/a", new { Text = new string('x', 70_000) });
        var filter = new XCronTaskFilter { NamePrefix = "many/", Tags = tags };

        var results = await Client.ScheduleManyAsync(tasks);
        var counted = await Client.ChangeManyAsync(XCronAction.Delete, filter, dryRun: true);
        var paused = await Client.ChangeManyAsync(XCronAction.Pause, filter);
        var listed = await Client.ListAsync(filter with { State = XCronTaskState.Paused }).ToListAsync();

        using var _ = Assert.EnterMultipleScope();
        Assert.That(results.Select(static result => result.Name), Is.EqualTo(tasks.Select(static task => task.Name)));
        Assert.That(
            results.Select(static result => result.Error?.Reason).OfType<string>(),
            Is.EqualTo(["invalid_schedule", "too_large"]));
        Assert.That((await Client.QueryAsync("many/cron"))!.Schedule, Is.EqualTo("0 0 2 1 *"));
        Assert.That((counted.Changed, paused.Changed), Is.EqualTo((1097, 1097)));
        Assert.That(listed.Select(static task => task.Name), Is.Unique.And.Exactly(1097).Items);
    }

    [Test]
    public async Task An_apply_makes_the_cluster_match_and_names_all_wrong_items()
    {
        var options = new XCronTaskOptions { Queue = "set/q", Calendar = "set/c", DayOff = XCronDayOff.Skip };
        var settle = XCronTask.Cron("set/settle", Yearly, "/a", options: options);
        var taskSet = new XCronTaskSet
        {
            Name = "set",
            Prune = true,
            Tasks = [XCronTask.Cron("set/report", "@after set/settle", "/a"), settle],
            Queues = [new() { Name = "set/q", MaxConcurrent = 2 }],
            Calendars = [new() { Name = "set/c" }],
        };

        var first = await Client.ApplyAsync(taskSet);
        var second = await Client.ApplyAsync(taskSet);
        var planned = await Client.ApplyAsync(taskSet with { Tasks = [settle], DryRun = true });
        var refusal = Assert.CatchAsync<XCronException>(() => Client.ApplyAsync(taskSet with
        {
            Tasks = [XCronTask.Cron("set/x", "61 * * * *", "/a"), XCronTask.Cron("set/y", "0 25 * * *", "/a")],
        }));

        using var _ = Assert.EnterMultipleScope();
        Assert.That((first.Changes.Count, second.Changes.Count), Is.EqualTo((4, 0)));
        Assert.That(planned.Changes.Single(), Has.Property("Action").EqualTo("delete"));
        Assert.That(await Client.QueryAsync("set/report"), Is.Not.Null);
        Assert.That(refusal!.Message, Does.Contain("set/x: ").And.Contain("set/y: "));
    }

    [Test]
    public async Task A_failed_run_is_listed_retried_and_repeated()
    {
        var time = DateTimeOffset.FromUnixTimeMilliseconds(1_700_000_000_250);
        await Client.ScheduleCronAsync("runs", Yearly, "/a", options: new() { MaxAttempts = 1 });

        var started = await Client.RunAsync("runs", time, note: "make-up");
        var failed = await UntilAsync(new() { TaskName = "runs", Status = XCronRunStatus.Failed }, static _ => true);
        var again = await Client.RunAsync("runs", time);
        var retried = await Client.RetryRunAsync(failed.Id!, failed.Attempt);
        await UntilAsync(new() { TaskName = "runs", Since = time }, static run => run is { Attempt: 2, EndTime: { } });
        var repeated = await Client.RepeatRunAsync(failed.Id!);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((failed.Id, failed.ScheduledTime, failed.TaskName), Is.EqualTo((started.RunId, time, "runs")));
        Assert.That((again, retried), Is.EqualTo((started with { IsExisting = true }, started)));
        Assert.That(repeated.RunId, Is.Not.EqualTo(started.RunId));
        Assert.That((await Client.QueryAsync("runs"))!.OpenFailure?.Error, Is.Not.Null.And.Not.Empty);
        Assert.That(await Client.QueryAsync("nobody"), Is.Null);
    }

    [Test]
    public async Task A_list_that_must_be_complete_fails_if_runs_are_forgotten()
    {
        await Client.ScheduleCronAsync("short", "* * * * * *", "/a", options: new() { MaxAttempts = 1, KeepRuns = 1 });
        var filter = new XCronRunFilter { TaskName = "short", Status = XCronRunStatus.Failed };
        var first = await UntilAsync(filter, static _ => true);
        await UntilAsync(filter, run => run.ScheduledTime > first.ScheduledTime);

        Assert.That(first.Work, Is.EqualTo(XCronWork.NotStarted));
        await Assert.ThatAsync(
            async () => await Client.ListRunsAsync(filter with { RequireComplete = true }).ToListAsync(),
            Throws.TypeOf<XCronException>().With.Property("Reason").EqualTo("runs_forgotten"));
        Assert.That(await Client.ListHistoryAsync(filter with { RequireComplete = true }).CountAsync(), Is.AtLeast(2));
    }

    [Test]
    public async Task The_history_has_a_task_that_is_gone()
    {
        await Client.ScheduleAfterAsync("paid", Hour, "/a");
        await Client.WithNote("paid").DeleteAsync("paid");

        var row = await Client.ListHistoryAsync(new() { TaskName = "paid" }).SingleAsync();

        Assert.That((row.Status, row.Note, row.By is null), Is.EqualTo((XCronRunStatus.Deleted, "paid", false)));
    }

    [Test]
    public async Task A_task_names_the_time_that_it_needs_and_its_times_can_be_skipped()
    {
        var options = new XCronTaskOptions { DoneWithin = Hour, InOrder = true, MaxAttempts = 1 };
        await Client.ScheduleCronAsync("days", "* * * * * *", "/a", options: options);
        options = new() { DoneWithin = Hour, InOrder = true, Needs = ["days"] };
        await Client.ScheduleCronAsync("month", "* * * * * *", "/a", options: options);
        var failed = await UntilAsync(new() { TaskName = "days", Status = XCronRunStatus.Failed }, static _ => true);
        var waiting = await UntilAsync(
            new() { TaskName = "month", Status = XCronRunStatus.Waiting },
            static run => run.WaitsFor?.TaskName == "days");

        var root = (await Client.QueryAsync("month"))!.NextRepair!;

        Assert.That((root.TaskName, root.ScheduledTime), Is.EqualTo(("days", failed.ScheduledTime)));
        Assert.That((root.Cause, root.NeedsPerson, root.Waiting > 0), Is.EqualTo(("failed", true, true)));
        await Assert.ThatAsync(
            () => Client.DismissAsync("month", waiting.ScheduledTime),
            Throws.TypeOf<XCronException>().With.Property("Reason").EqualTo("skip_required"));
        Assert.That((await Client.SkipAsync("month", waiting.ScheduledTime)).Dismissed, Is.EqualTo(1));
        await Client.SkipUntilAsync("month", waiting.ScheduledTime + Hour);
        Assert.That((await Client.QueryAsync("month"))!.NextRepair, Is.Null);
    }

    [Test]
    public async Task The_times_of_a_pause_become_outstanding_and_are_dismissed()
    {
        var options = new XCronTaskOptions { DoneWithin = TimeSpan.FromSeconds(1) };
        await Client.ScheduleCronAsync("catches-up", "* * * * * *", "/a", options: new() { Paused = true });
        await Client.ScheduleCronAsync("owes", "* * * * * *", "/a", options: options);
        await Client.PauseAsync("owes", note: "银行维护");
        var owed = await UntilAsync(
            new() { TaskName = "owes", Status = XCronRunStatus.Outstanding }, static run => run.Id is null);

        var one = await Client.DismissAsync("owes", owed.ScheduledTime);
        var dismissedUpTo = TimeProvider.System.GetUtcNow();
        var all = await Client.DismissUntilAsync("owes", owed.ScheduledTime + Hour);
        var note = (await Client.QueryAsync("owes"))!.Json.GetProperty("pause_note").GetString();
        var resumed = await Client.ResumeAsync("owes");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(owed.OutstandingSince, Is.EqualTo(owed.ScheduledTime + options.DoneWithin));
        Assert.That((one.Dismissed, all.Outstanding, note), Is.EqualTo((1, 0, "银行维护")));
        Assert.That(resumed.RunsNow, Is.Null.Or.GreaterThan(dismissedUpTo), "only a later second can be due");
        Assert.That((await Client.ResumeAsync("catches-up")).RunsNow, Is.GreaterThan(owed.ScheduledTime));
        Assert.That(await Client.ResumeAsync("owes"), Is.EqualTo(new XCronResumed(0, null)));
    }

    [Test]
    public async Task The_note_of_a_client_reaches_the_journal_unless_the_call_has_its_own()
    {
        var noted = Client.WithNote("moved");
        await noted.SetCalendarAsync(new XCronCalendar { Name = "noted/days" });
        await noted.DeleteCalendarAsync("noted/days");
        await noted.ScheduleCronAsync("noted/task", Yearly, "/a", options: new() { MaxAttempts = 100 });
        await noted.CancelRunAsync((await noted.RunAsync("noted/task")).RunId);
        await noted.PauseAsync("noted/task", note: "its own");
        await Client.ResumeAsync("noted/task");
        await noted.DeleteAsync("noted/task");

        var journal = await _server.GetAsync("/xcron/listChanges?name_prefix=noted/");

        Assert.That(
            JsonObject.Create(journal)!["data"]!["changes"]!.AsArray().Reverse()
                .Select(static change => $"{change!["action"]}: {change["note"]}"),
            Is.EqualTo([
                "create: moved", "delete: moved", "create: moved", "run: moved", "cancel: moved", "pause: its own",
                "resume: ", "delete: moved",
            ]));
    }

    [Test]
    public async Task A_queue_keeps_its_pause_and_a_misspelt_one_is_not_created()
    {
        var queue = new XCronQueue { Name = "bank", MaxPerSecond = 0.5 };
        await Client.SetQueueAsync(queue with { MaxConcurrent = 3 });
        await Client.PauseQueueAsync("bank");
        await Client.SetQueueAsync(queue);
        var paused = await FindAsync("bank");
        await Client.ResumeQueueAsync("bank");
        var resumed = await FindAsync("bank");
        await Client.DeleteQueueAsync("bank");

        Assert.That((paused!.Queue, paused.IsPaused, resumed!.IsPaused), Is.EqualTo((queue, true, false)));
        await Assert.ThatAsync(() => Client.PauseQueueAsync("bank"), Throws.TypeOf<XCronException>());
        Assert.That(await FindAsync("bank"), Is.Null);

        async Task<XCronStoredQueue?> FindAsync(string name) =>
            (await Client.ListQueuesAsync()).FirstOrDefault(stored => stored.Queue.Name == name);
    }

    [TestCase(true)]
    [TestCase(false)]
    public async Task The_standard_resilience_handler_repeats_no_call_that_must_not_be_repeated(bool isForAllClients)
    {
        var requests = 0;
        await using var provider = ServicesFor(_server, services =>
        {
            var own = services.AddXCron().ConfigurePrimaryHttpMessageHandler(() => new PlayedServer((_, _) =>
            {
                requests++;
                throw new HttpRequestException("lost", null, HttpStatusCode.BadGateway);
            }));
            if (isForAllClients)
                services.ConfigureHttpClientDefaults(static http => http.AddStandardResilienceHandler());
            else
                own.AddStandardResilienceHandler();
        });
        var client = provider.GetRequiredService<IXCronClient>();
        var replacing = XCronTask.After("cart", Hour, "/a", options: new() { Replace = true });
        Func<Task>[] calls =
        [
            () => client.CancelRunAsync("1-1"), () => client.ScheduleAsync(replacing),
            () => client.ScheduleManyAsync([replacing]), () => client.RunAsync("a"), () => client.RetryRunAsync("1-1"),
            () => client.RunWithBodyAsync("a", "text"),
        ];

        foreach (var call in calls)
            await Assert.ThatAsync(() => call(), Throws.TypeOf<XCronException>());

        Assert.That(requests, Is.EqualTo(calls.Length));
    }

    [Test]
    public async Task A_page_of_a_proxy_leads_to_the_next_server()
    {
        await using var provider = ServicesFor(_server, static services => services
            .AddXCron(static options => options.Servers = ["http://proxy.test", "http://node.test"])
            .ConfigurePrimaryHttpMessageHandler(static () => new PlayedServer(static (request, _) => Task.FromResult(
                request.RequestUri!.Host == "proxy.test" ? "not found" : """{"code":0,"data":{"task_id":"7"}}"""))));

        var id = await provider.GetRequiredService<IXCronClient>().ScheduleAfterAsync("a", Hour, "/a");

        Assert.That(id, Is.EqualTo("7"));
    }

    [Test]
    public async Task A_server_that_dies_right_after_the_connect_leads_to_the_next_one()
    {
        await using var provider = ServicesFor(_server, static services => services
            .AddXCron(static options => options.Servers = ["http://dying.test", "http://node.test"])
            .ConfigurePrimaryHttpMessageHandler(static () => new PlayedServer(static (request, _) =>
                request.RequestUri!.Host == "dying.test"
                    ? throw new SocketException((int)SocketError.NotConnected)
                    : Task.FromResult("""{"code":0,"data":{"task_id":"7"}}"""))));

        var id = await provider.GetRequiredService<IXCronClient>().ScheduleAfterAsync("a", Hour, "/a");

        Assert.That(id, Is.EqualTo("7"));
    }

    [Test]
    public async Task An_attempt_that_may_have_had_an_effect_decides_the_error()
    {
        var requests = 0;
        await using var provider = ServicesFor(_server, services => services
            .AddXCron(static options => options.Timeout = TimeSpan.FromSeconds(3))
            .ConfigurePrimaryHttpMessageHandler(() => new PlayedServer((_, _) => throw (++requests == 1
                ? new HttpRequestException("lost")
                : new HttpRequestException(HttpRequestError.ConnectionError, "refused")))));

        await Assert.ThatAsync(
            () => provider.GetRequiredService<IXCronClient>().DeleteAsync("a"),
            Throws.TypeOf<XCronException>().With.Message.EndsWith("lost"));
    }

    [TestCase("012", Category = "Release")]
    public async Task A_task_is_updated_on_the_server_of_the_previous_release(string release)
    {
        if (Environment.GetEnvironmentVariable($"XCRON_TEST_SERVER_{release}") is not { Length: > 0 } program)
        {
            Assert.Ignore($"XCRON_TEST_SERVER_{release} is not set");
            return;
        }

        await using var old = new DaemonProcess(Path.Combine(_server.Directory, release), Ports.Free())
        {
            Program = program.EndsWith(".dll", StringComparison.Ordinal) ? ["dotnet", program] : [program],
        };
        old.Start();
        await old.WaitUntilReadyAsync();
        await using var provider = ServicesFor(old, static _ => { });
        var client = provider.GetRequiredService<IXCronClient>();

        await client.ScheduleCronAsync("old", "0 1 * * *", "/a", new Order("1", 2), new() { Deadline = Hour });
        await client.ScheduleAsync(XCronTask.Cron("old", Yearly, "/a"));

        var task = await client.ListAsync().SingleAsync();
        Assert.That(task.Schedule, Is.EqualTo(Yearly));
        Assert.That(task.Json.GetRawText(), Does.Not.Contain("deadline").And.Not.Contain("amount"));
    }

    private static ServiceProvider ServicesFor(DaemonProcess server, Action<IServiceCollection> add)
    {
        var services = new ServiceCollection();
        services.AddSingleton<IConfiguration>(new ConfigurationBuilder().Build());
        services.AddXCron(options =>
        {
            options.Servers = [server.HttpAddress];
            options.CallbackUrl = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        });
        add(services);
        return services.BuildServiceProvider();
    }

    private async Task<XCronStoredRun> UntilAsync(XCronRunFilter filter, Func<XCronStoredRun, bool> matches)
    {
        using var limit = new CancellationTokenSource(Limit);
        while (true)
        {
            if (await Client.ListRunsAsync(filter).FirstOrDefaultAsync(matches, limit.Token) is { } run)
                return run;
            await Task.Delay(TimeSpan.FromMilliseconds(50), TimeProvider.System, limit.Token);
        }
    }
}
