using System.Collections.Concurrent;
using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Client.Tests;

/// <summary>Applications that declare their jobs, beside a real server.</summary>
[Parallelizable(ParallelScope.All)]
[Category("Slow")]
[Category("EndToEnd")]
internal sealed class JobTests
{
    private const string Yearly = "0 0 1 1 *";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly string Secret = Shop.Secret;

    private DaemonProcess _server = null!;

    [OneTimeSetUp]
    public async Task Start()
    {
        var directory = Directory.CreateTempSubdirectory("xcron-client-").FullName;
        _server = new DaemonProcess(
            directory, Ports.Free(), ["--callback.signing_secrets", Secret, "--log_url", "http://logs.test/{run_id}"]);
        _server.Start();
        await _server.WaitUntilReadyAsync();
    }

    [OneTimeTearDown]
    public async Task Stop()
    {
        await _server.DisposeAsync();
        Directory.Delete(_server.Directory, recursive: true);
    }

    [Test]
    public async Task A_job_is_declared_with_its_defaults_and_its_failure_shows_where_and_why()
    {
        await using var shop = new Shop(_server, "pay");
        var options = new XCronTaskOptions { TimeZone = "Asia/Shanghai", DoneWithin = 5 * Hour, InOrder = true };
        shop.Jobs.MapPost("/settle", static () => "settled").AsJob("pay/settle", Yearly, options);
        shop.Jobs.MapPut("/对账", shop.Receive).AsJob("pay/check", "@after pay/redo");
        shop.Jobs.MapPost("/redo", static (Order order, XCronRun run) =>
        {
            run.Log($"merchant {order.Id}");
            return order.Id == "7" ? "done" : throw new AggregateException(new IOException("no bank"));
        }).AsJob("pay/redo", options: new() { MaxAttempts = 1 });
        await shop.StartAsync(HealthStatus.Healthy, "The set pay is declared.");

        var settle = (await shop.Client.QueryAsync("pay/settle"))!.Json.GetRawText();
        var started = await shop.Client.RunWithBodyAsync("pay/redo", new Order("8", 1));
        var failed = await shop.RunOfAsync("pay/redo", XCronRunStatus.Failed);
        await shop.Client.RunWithBodyAsync("pay/redo", new Order("7", 1));
        await shop.RunOfAsync("pay/check", XCronRunStatus.Ok);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(settle, Does.Contain("""async":{"timeout":7200,"heartbeat":60,"must_report":true}""")
            .And.Contain("""max_attempts":30,"min_backoff":10""").And.Contain("""in_order":true"""));
        Assert.That((failed.Message, failed.Worker), Is.EqualTo(("IOException: no bank", "w")));
        Assert.That(failed.HasOwnBody);
        Assert.That(failed.Log, Does.StartWith("merchant 8\nIOException: no bank").And.Contain(nameof(JobTests)));
        Assert.That(failed.LogUrl, Is.EqualTo($"http://logs.test/{started.RunId}"));
    }

    [Test]
    public async Task A_task_that_names_a_job_gets_its_callback_but_not_its_schedule()
    {
        var taskSet = new XCronTaskSet { Name = "mail", Queues = [new() { Name = "mail/q" }] };
        await using var shop = new Shop(_server, "mail", add: services => services.DeclareXCron(taskSet));
        shop.Application.MapGroup("/api").MapXCron("/v1").MapPost("/send", shop.Receive)
            .AsJob("mail/send", Yearly, new() { Queue = "mail/q", DoneWithin = Hour, MaxAttempts = 9 });
        await shop.StartAsync(HealthStatus.Healthy, "declared");

        await shop.Client.ScheduleAfterAsync("mail/1", TimeSpan.Zero, "mail/send", null, new() { MaxAttempts = 3 });
        await shop.RunOfAsync("mail/1", XCronRunStatus.Ok);

        Assert.That(
            (await shop.Client.QueryAsync("mail/1"))!.Json.GetRawText(),
            Does.Contain("/api/v1/send").And.Contain("mail/q").And.Contain("""max_attempts":3,"min_backoff":10""")
                .And.Contain("must_report").And.Not.Contain("done_within"));
        await Assert.ThatAsync(
            () => shop.Client.ScheduleAfterAsync("mail/2", Hour, "mail/sned"),
            Throws.ArgumentException.With.Message.Contains("name of a job: mail/send"));
    }

    [Test]
    public async Task A_job_can_be_named_before_the_start_and_a_short_handler_shows_its_cause()
    {
        await using var shop = new Shop(_server, "early");
        shop.Jobs.MapPost("/a", shop.Receive).AsJob("early/job");
        shop.Jobs.MapPost("/short", static string () => throw new IOException("no bank"));

        await shop.Client.ScheduleManyAsync([XCronTask.After("early/1", Hour, "early/job")]);
        await shop.StartAsync(HealthStatus.Healthy, "declared");
        await shop.Client.ScheduleAfterAsync("early/2", TimeSpan.Zero, "/jobs/short", null, new() { MaxAttempts = 1 });

        Assert.That((await shop.Client.QueryAsync("early/1"))!.Url, Does.EndWith("/jobs/a"));
        Assert.That((await shop.RunOfAsync("early/2", XCronRunStatus.Failed)).Answer, Does.Contain("no bank"));
    }

    [Test]
    public async Task An_application_starts_without_xcron_and_declares_when_it_is_back()
    {
        var nobody = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        await using var shop = new Shop(
            _server, set: null, options => (options.Servers, options.Timeout) = ([nobody], TimeSpan.FromSeconds(1)));
        shop.Jobs.MapPost("/a", shop.Receive).AsJob("a", Yearly);

        await shop.StartAsync(HealthStatus.Degraded, $"is pending: {nobody}");
        var settings = shop.Application.Services.GetRequiredService<IOptions<XCronOptions>>().Value;
        (settings.Timeout, settings.Servers) = (Limit, [_server.HttpAddress]);

        await shop.UntilAsync(HealthStatus.Healthy, $"The set {shop.Application.Environment.ApplicationName} is");
        Assert.That(await shop.Client.QueryAsync("a"), Is.Not.Null);
    }

    [Test]
    public async Task A_refusal_is_unhealthy_until_its_cause_is_gone()
    {
        await using var shop = new Shop(_server, "refused");
        shop.Jobs.MapPost("/a", shop.Receive).AsJob("refused/a", Yearly, new() { Queue = "refused/q" });

        await shop.StartAsync(HealthStatus.Unhealthy, "refused/q");
        await shop.Client.SetQueueAsync(new() { Name = "refused/q" });

        await shop.UntilAsync(HealthStatus.Healthy, "declared");
    }

    [Test]
    public async Task A_wrong_manual_job_is_refused()
    {
        await using var shop = new Shop(_server, "wrong");
        shop.Jobs.MapPost("/a", shop.Receive).AsJob("wrong/a", options: new() { OkStatus = [302], MustReport = true });

        await shop.StartAsync(HealthStatus.Unhealthy, "ok_status");
    }

    [Test]
    public async Task An_old_instance_that_restarts_deletes_nothing_and_the_new_one_shows_what_it_has_done()
    {
        await using var current = new Shop(_server, "roll");
        current.Jobs.MapPost("/a", current.Receive).AsJob("roll/a", Yearly);
        current.Jobs.MapPost("/b", current.Receive).AsJob("roll/new", Yearly);
        await current.StartAsync(HealthStatus.Healthy, "declared");
        await using var old = new Shop(_server, "roll");
        old.Jobs.MapPost("/a", old.Receive).AsJob("roll/a", "0 0 2 1 *");
        old.Jobs.MapPost("/b", old.Receive).AsJob("roll/old", Yearly);

        await old.StartAsync(HealthStatus.Degraded, "xcron delete roll/new");
        await current.UntilAsync(HealthStatus.Degraded, "xcron delete roll/old");
        await current.UntilAsync(HealthStatus.Degraded, "has changed roll/a (");

        Assert.That(current.Log.Warnings, Has.Some.Contains("xcron delete roll/old"));
        Assert.That((await current.Client.QueryAsync("roll/a"))!.Schedule, Is.EqualTo("0 0 2 1 *"));
        await current.Client.DeleteAsync("roll/new");
        await current.UntilAsync(HealthStatus.Degraded, "roll/new (missing)");
    }

    [Test]
    public async Task An_application_without_jobs_names_its_leftovers_and_never_prunes_them([Values] bool prunes)
    {
        var set = $"gone/{prunes}";
        await using var shop = new Shop(_server, set, options => options.Prune = prunes);
        await shop.Client.ApplyAsync(new() { Name = set, Tasks = [XCronTask.Cron(set, Yearly, "/a")] });

        await shop.StartAsync(HealthStatus.Degraded, prunes ? $"xcron delete --set {set}" : $"xcron delete {set}");
        Assert.That(await shop.Client.QueryAsync(set), Is.Not.Null);
        await shop.Client.DeleteAsync(set);

        await shop.UntilAsync(HealthStatus.Healthy, "is declared");
    }

    [Test]
    public async Task An_unclear_rename_is_degraded_with_its_new_queue_until_a_person_decides([Values] bool prunes)
    {
        var set = new XCronTaskSet { Name = $"unclear/{prunes}", Queues = [new() { Name = $"unclear/{prunes}" }] };
        var (old, next) = ($"{set.Name}/old", $"{set.Name}/new");
        await using var shop = new Shop(
            _server, set.Name, options => options.Prune = prunes, services => services.DeclareXCron(set));
        shop.Jobs.MapPost("/a", shop.Receive).AsJob(next, Yearly);
        await shop.Client.ApplyAsync(new() { Name = set.Name, Tasks = [XCronTask.Cron(old, "0 0 2 1 *", "/jobs/a")] });
        if (prunes)
            await shop.Client.PauseAsync(old);

        await shop.StartAsync(HealthStatus.Degraded, $"xcron delete {old}");
        Assert.That(await shop.Client.QueryAsync(next), Is.Null);
        Assert.That((await shop.Client.ListQueuesAsync()).Select(static one => one.Queue.Name), Has.Member(set.Name));
        await shop.Client.DeleteAsync(old);

        await shop.UntilAsync(HealthStatus.Healthy, "is declared");
        Assert.That((await shop.Client.QueryAsync(next))?.State, Is.EqualTo(XCronTaskState.Scheduled));
    }

    [Test]
    public async Task A_renamed_job_keeps_its_task()
    {
        await using var shop = new Shop(_server, "moved");
        shop.Jobs.MapPost("/a", shop.Receive).AsJob("moved/new", Yearly, new() { RenamedFrom = "moved/old" });
        await shop.Client.ApplyAsync(new() { Name = "moved", Tasks = [XCronTask.Cron("moved/old", Yearly, "/a")] });
        var id = (await shop.Client.QueryAsync("moved/old"))!.Id;

        await shop.StartAsync(HealthStatus.Healthy, "declared");

        Assert.That((await shop.Client.QueryAsync("moved/new"))?.Id, Is.EqualTo(id));
    }

    [Test]
    public async Task A_leftover_that_cannot_be_pruned_yet_holds_back_no_job()
    {
        await using var shop = new Shop(_server, "held", static options => options.Prune = true);
        shop.Jobs.MapPost("/a", shop.Receive).AsJob("held/new", Yearly);
        await shop.Client.ApplyAsync(new() { Name = "held", Tasks = [XCronTask.Cron("held/old", Yearly, "/a")] });
        await shop.Client.ScheduleCronAsync("held/follower", "@after held/old", "/a");

        await shop.StartAsync(HealthStatus.Degraded, "held/follower");
        Assert.That(await shop.Client.QueryAsync("held/new"), Is.Not.Null);
        await shop.Client.DeleteAsync("held/follower");

        await shop.UntilAsync(HealthStatus.Healthy, "declared");
        Assert.That(await shop.Client.QueryAsync("held/old"), Is.Null);
    }

    [TestCase("login", "answered by something else (HTTP 200)")]
    [TestCase("secret", "the same secret in [callback] signing_secrets")]
    [TestCase("base", "must have the application's base path")]
    public async Task A_callback_that_would_not_arrive_is_named_and_runs_no_job(string mistake, string mend)
    {
        await using var shop = new Shop(_server, $"check/{mistake}", options =>
        {
            options.SigningSecrets = mistake == "secret" ? [CallbackSignatureTests.NewSecret(12)] : [Secret];
            options.CallbackUrl += mistake == "base" ? "/shop" : "";
        });
        var isLocked = mistake == "login";
        shop.Application.Use((context, next) => isLocked ? context.Response.WriteAsync("Sign in") : next(context));
        shop.Jobs.MapPost("/{**all}", shop.Receive);
        shop.Application.MapXCron("/jobs").MapPost("/a", shop.Receive).AsJob($"check/{mistake}", Yearly);

        await shop.StartAsync(HealthStatus.Degraded, mend);
        isLocked = false;
        if (mistake == "login")
            await shop.UntilAsync(HealthStatus.Healthy, "declared");

        Assert.That(shop.Log.Warnings, Has.Some.Contains(mend));
        Assert.That(shop.Received, Is.Empty);
    }

    [Test]
    public async Task Tasks_move_to_another_address_only_if_a_callback_arrives_there()
    {
        await using var real = new Shop(_server, "move");
        await using var laptop = new Shop(
            _server, "move", static options => options.CallbackUrl = $"http://127.0.0.1:{FreePorts.Take(1)[0]}");
        await using var next = new Shop(_server, "move");
        foreach (var shop in (Shop[])[real, laptop, next])
            shop.Jobs.MapPost("/a", shop.Receive).AsJob("move/a", Yearly);
        await real.StartAsync(HealthStatus.Healthy, "declared");

        await laptop.StartAsync(HealthStatus.Degraded, "is not declared. move/a calls another address");
        Assert.That((await real.Client.QueryAsync("move/a"))!.Url, Does.StartWith(real.Application.Urls.Single()));
        await next.StartAsync(HealthStatus.Healthy, "declared");

        await real.UntilAsync(HealthStatus.Degraded, "This instance gets no runs");
    }

    [Test]
    public async Task Another_process_names_a_job_which_has_a_log_scope_and_a_span()
    {
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "XCron.Client",
            Sample = static (ref _) => ActivitySamplingResult.AllData,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await using var worker = new Shop(_server, "far");
        await using var checkout = new Shop(_server, set: null, static options => options.CallbackUrl = null);
        var traceParent = "";
        worker.Jobs.MapPut("/a", string (HttpRequest request) =>
        {
            traceParent = request.Headers.TraceParent!;
            throw new IOException($"no bank for {worker.Log.Scopes}");
        }).AsJob("far/job", options: new() { MaxAttempts = 1 });
        await worker.StartAsync(HealthStatus.Healthy, "declared");

        await checkout.Client.ScheduleAfterAsync("far/1", TimeSpan.Zero, "far/job");
        var run = await worker.RunOfAsync("far/1", XCronRunStatus.Failed);

        var span = spans.Single(span => Equals(span.GetTagItem("xcron.run.id"), run.Id));
        using var _ = Assert.EnterMultipleScope();
        Assert.That(run.Message, Does.EndWith($"Run {run.Id} of far/1"));
        Assert.That((span.Status, span.Events.Single().Name), Is.EqualTo((ActivityStatusCode.Error, "exception")));
        Assert.That(traceParent, Does.Contain($"{span.TraceId}"));
    }

    [Test]
    public async Task The_fake_and_the_server_agree_about_schedules()
    {
        await using var shop = new Shop(_server, set: null);
        var lines = (await File.ReadAllLinesAsync(Path.Join(AppContext.BaseDirectory, "cron-lines.txt")))[1..];
        var tasks = lines.Select(static (line, at) =>
            XCronTask.Cron($"line/{at}", line[3..], "/a", options: new() { Paused = true })).ToList();

        foreach (var client in (IXCronClient[])[shop.Client, new Testing.FakeXCronClient()])
        {
            var results = await client.ScheduleManyAsync(tasks);
            Assert.That(
                results.Zip(lines, static (result, line) => (result.Error is null ? "ok" : "no") + line[2..]),
                Is.EqualTo(lines));
        }
    }

    [TestCase("/b", "a", true, "/jobs/a and /jobs/b are both named a")]
    [TestCase("/b/{id}", "b", true, "must have no parameters")]
    [TestCase("/b", "b", false, "XCron:CallbackUrl is not set")]
    public async Task A_mistake_stops_the_start(string route, string name, bool hasUrl, string expected)
    {
        await using var shop = new Shop(_server, "x", options => options.CallbackUrl = hasUrl ? "http://a.test" : null);
        shop.Jobs.MapPost("/a", shop.Receive).AsJob("a");
        shop.Jobs.MapPost(route, shop.Receive).AsJob(name);

        await Assert.ThatAsync(
            () => shop.Application.StartAsync(), Throws.InvalidOperationException.With.Message.Contains(expected));
    }
}
