using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using XCron.Client.Testing;

namespace XCron.Client.Tests;

/// <summary>An application without a server, as users test theirs.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable]
internal sealed class TestingTests : IDisposable
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly WarningLog _log = new();
    private WebApplication _application = null!;
    private HttpClient _http = null!;
    private int _failures;

    private FakeXCronClient Fake => _application.Services.GetRequiredService<FakeXCronClient>();

    private XCronCaller Caller => _application.Services.GetRequiredService<XCronCaller>();

    [SetUp]
    public async Task Start()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders().AddProvider(_log);
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddXCron();
        builder.Services.AddFakeXCron();
        _application = builder.Build();
        _application.MapPost("/orders/{id}", static (string id, IXCronClient xcron) =>
            xcron.ScheduleAfterAsync($"order/{id}", Hour, "/jobs/cancel", new Order(id, 12.50m)));
        _application.Use(async (context, next) =>
        {
            try
            {
                await next(context);
            }
            catch (AggregateException)
            {
                _failures++;
                throw;
            }
        });
        _application.MapPost("/fail", static string () => throw new IOException("secret"));
        var jobs = _application.MapXCron("/jobs");
        jobs.MapPost("/fail", static (XCronRun run) =>
        {
            foreach (var merchant in Enumerable.Range(1, 500))
                run.Log($"merchant {merchant}");
            throw new AggregateException(new IOException("no bank"));
        });
        jobs.MapPost("/cancel", static (Order order, XCronRun run) => $"{order.Amount} {run.TaskName} {run.Id}");
        jobs.MapPut("/later", static ([FromHeader(Name = "X-Wait")] int seconds) =>
            XCronOutcome.TryAgainAfter(TimeSpan.FromSeconds(seconds)));
        jobs.MapPost("/settle", static async (XCronRun run, CancellationToken stop) =>
        {
            await Task.Delay(run.Attempt == 1 ? TimeSpan.Zero : Hour, TimeProvider.System, stop);
            return XCronOutcome.GiveUp($"closed on {run.ScheduledTime.Year}");
        }).AsLongJob();
        jobs.MapPost("/export", ExportAsync).AsLongJob();
        jobs.MapPost("/export-later", (CancellationToken stop) => Task.FromResult(ExportAsync(stop))).AsLongJob();
        jobs.MapPost("/export-result", (CancellationToken stop) => Results.Ok(new { Rows = ExportAsync(stop) }))
            .AsLongJob();
        jobs.MapPost("/count/{count}", async (int count, CancellationToken stop) =>
        {
            await _stop.CancelAsync();
            await Task.Delay(Hour, TimeProvider.System, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return count == 0 ? XCronOutcome.Done : Results.Ok(Enumerable.Range(0, count).ToArray());
        }).AsLongJob();
        jobs.MapPost("/pay", static (Order order) => order.Id).AsJob("pay", options: new() { MaxAttempts = 7 });
        jobs.MapPost("/book", static (XCronRun run) => run.IsTest ? "tested" : "booked").AsLongJob().AcceptTests();
        jobs.MapGroup("/tried").AcceptTests().MapPost("/a", static (XCronRun run) => $"{run.IsTest}");
        await _application.StartAsync();
        _http = new HttpClient { BaseAddress = new Uri(_application.Urls.Single()) };
    }

    [TearDown]
    public async Task Stop()
    {
        _http.Dispose();
        await _application.DisposeAsync();
    }

    [Test]
    public async Task What_the_application_schedules_is_recorded_and_reaches_its_handler()
    {
        using var ordered = await _http.PostAsync(new Uri("/orders/7", UriKind.Relative), null);
        var task = Fake.Tasks["order/7"];

        var result = await Caller.CallAsync(_http, task, new() { Id = "9-1" });

        Assert.That((task.Delay, task.Body), Is.EqualTo(((TimeSpan?)Hour, (object)new Order("7", 12.50m))));
        Assert.That(result, Is.EqualTo(new XCronCallResult(IsOk: true, MayRetry: false, "12.50 order/7 9-1")));
    }

    [TestCase(true, "tested")]
    [TestCase(false, "booked")]
    public async Task A_job_sees_whether_it_is_tested_and_nobody_blames_its_task(bool isTest, string message)
    {
        var task = XCronTask.After("book", Hour, "/jobs/book", null, new() { JobTimeout = Hour, MustReport = true });

        var result = await Caller.CallAsync(_http, task, new() { IsTest = isTest });

        Assert.That(result, Is.EqualTo(new XCronCallResult(IsOk: true, MayRetry: false, message)));
        Assert.That(_log.Warnings, Has.None.Contain("JobTimeout"));
    }

    [TestCase("/jobs/tried/a", "True")]
    [TestCase("/jobs/fail", XCronCallbacks.TestAnswer)]
    public async Task A_test_reaches_only_a_group_that_accepts_tests(string path, string message)
    {
        var result = await Caller.CallAsync(_http, XCronTask.After("a", Hour, path), new() { IsTest = true });

        Assert.That(result, Is.EqualTo(new XCronCallResult(IsOk: true, MayRetry: false, message)));
    }

    [Test]
    public async Task The_fake_has_the_jobs_and_the_tasks_that_name_them()
    {
        await Fake.ScheduleAfterAsync("pay/1", Hour, "pay", new Order("1", 1));
        await Fake.RunWithBodyAsync("pay", new Order("2", 1));

        var named = await Caller.CallAsync(_http, Fake.Tasks["pay/1"]);
        var own = await Caller.CallAsync(_http, Fake.Tasks["pay"], new() { Body = Fake.Calls[^1].Body });

        Assert.That((named.Message, own.Message, Fake.Tasks["pay/1"].Options.MaxAttempts), Is.EqualTo(("1", "2", 7)));
    }

    [Test]
    public async Task RetryFor_replaces_the_attempts_of_a_job()
    {
        await Fake.ScheduleAfterAsync("pay/1", Hour, "pay", new Order("1", 1), new() { RetryFor = Hour });

        var retry = (await Fake.QueryAsync("pay/1"))!.Json.GetProperty("retry").EnumerateObject()
            .Where(static field => field.Value.ValueKind != System.Text.Json.JsonValueKind.Null);

        Assert.That(retry.Select(static field => $"{field}"), Is.EqualTo(["\"for\":3600"]));
    }

    [Test]
    public async Task The_fake_selects_the_runs_that_are_retrying()
    {
        Fake.Runs = [new() { Id = "1" }, new() { Id = "2", NextAttemptTime = DateTimeOffset.UnixEpoch }];

        var runs = await Fake.ListRunsAsync(new() { Status = XCronRunStatus.Retrying }).ToListAsync();

        Assert.That(runs.Single().Id, Is.EqualTo("2"));
    }

    [Test]
    public async Task A_short_handler_does_not_settle_a_task_that_must_report()
    {
        var options = new XCronTaskOptions { JobTimeout = Hour };

        var result = await Caller.CallAsync(_http, XCronTask.Manual("a", "/jobs/cancel", new Order("1", 1), options));

        Assert.That((result.IsOk, result.MayRetry), Is.EqualTo((false, false)));
        Assert.That(result.Message, Does.Contain("must report"));
    }

    [Test]
    public async Task A_short_handler_answers_with_its_cause_after_the_middleware_has_seen_it()
    {
        var result = await Caller.CallAsync(_http, XCronTask.Manual("a", "/jobs/fail"));
        var seen = _failures;
        using var unsigned = await _http.PostAsync(new Uri("/jobs/fail", UriKind.Relative), null);
        using var other = await _http.PostAsync(new Uri("/fail", UriKind.Relative), null);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((result.IsOk, result.MayRetry, seen), Is.EqualTo((false, true, 1)));
        Assert.That(result.Message, Does.StartWith("IOException: no bank").And.EndWith("\nmerchant 500"));
        Assert.That(result.Message, Does.Contain($"\nworker: {Environment.MachineName}/{Environment.ProcessId}"));
        Assert.That(await unsigned.Content.ReadAsStringAsync(), Does.StartWith("webhook-timestamp"));
        Assert.That(((int)other.StatusCode, await other.Content.ReadAsStringAsync()), Is.EqualTo((500, "")));
    }

    [Test]
    public async Task A_call_has_the_method_and_the_headers_of_its_task()
    {
        var headers = new Dictionary<string, string> { ["X-Wait"] = "90" };
        var options = new XCronTaskOptions { Method = HttpMethod.Put, Headers = headers };
        var task = XCronTask.After("a", Hour, "/jobs/later", options: options);

        var result = await Caller.CallAsync(_http, task);

        Assert.That((result.IsOk, result.MayRetry, result.RetryAfter?.TotalSeconds), Is.EqualTo((false, true, 90d)));
    }

    [Test]
    public async Task A_long_job_is_followed_to_its_end_and_can_be_stopped()
    {
        var task = XCronTask.Cron("settle", "0 1 * * *", "/jobs/settle", options: new() { JobTimeout = Hour });
        var epoch = DateTimeOffset.UnixEpoch;

        var ended = await Caller.CallAsync(_http, task, new() { Id = "1", ScheduledTime = epoch });
        var again = await Caller.CallAsync(_http, task, new() { Id = "1", ScheduledTime = epoch.AddYears(1) });
        var stopped = await Caller.CallAsync(_http, task, new() { Attempt = 2, Stop = new(canceled: true) });

        Assert.That(ended, Is.EqualTo(new XCronCallResult(IsOk: false, MayRetry: false, "closed on 1970")));
        Assert.That(stopped, Is.EqualTo(new XCronCallResult(IsOk: false, MayRetry: true, "xcron told it to stop")));
        Assert.That(again.Message, Is.EqualTo("closed on 1971"));
    }

    [TestCase("/jobs/export")]
    [TestCase("/jobs/export-later")]
    [TestCase("/jobs/export-result")]
    public async Task A_job_that_is_stopped_while_it_yields_its_result_has_not_succeeded(string path)
    {
        var task = XCronTask.Cron("export", "0 1 * * *", path, options: new() { JobTimeout = Hour });

        var result = await Caller.CallAsync(_http, task, new() { Stop = _stop.Token });

        Assert.That((result.IsOk, result.MayRetry), Is.EqualTo((false, true)));
    }

    [Test]
    public async Task A_job_that_returns_after_a_stop_succeeds_only_if_it_says_so([Values(0, 100_000)] int items)
    {
        var task = XCronTask.Cron("count", "0 1 * * *", $"/jobs/count/{items}", options: new() { JobTimeout = Hour });

        var result = await Caller.CallAsync(_http, task, new() { Stop = _stop.Token });

        Assert.That(result.IsOk, Is.EqualTo(items == 0));
    }

    [Test]
    public async Task The_fake_follows_the_rules_for_names()
    {
        var first = await Fake.ScheduleAsync(XCronTask.After("a", Hour, "/a", new Order("1", 1)));
        var same = await Fake.ScheduleAsync(XCronTask.After("a", Hour, "/a", new Order("1", 1)));
        var other = await Fake.ScheduleManyAsync([XCronTask.After("a", Hour, "/a", new Order("1", 2))]);
        var moved = await Fake.ScheduleAsync(XCronTask.After("a", 2 * Hour, "/a", options: new() { Replace = true }));
        await Fake.PauseAsync("a");
        var paused = await Fake.ListAsync(new() { State = XCronTaskState.Paused }).SingleAsync();
        await Fake.DeleteAsync("a");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((same.IsExisting, moved.IsReplaced), Is.EqualTo((true, true)));
        Assert.That(other[0].Error?.Reason, Is.EqualTo("name_taken"));
        Assert.That((paused.Id, paused.Schedule), Is.EqualTo((first.TaskId, "+7200s")));
        Assert.That(Fake.Tasks.Keys, Is.EqualTo(["pay"]));
        Assert.That(Fake.Calls[^2], Is.EqualTo(new XCronRecordedCall("Pause", "a")));
        Assert.That(() => Fake.PauseAsync("a"), Throws.TypeOf<XCronException>().With.Property("Code").EqualTo(1030));
        Assert.That(() => Fake.ScheduleAfterAsync("a@b.c", Hour, "/a"), Throws.TypeOf<XCronException>());
    }

    [Test]
    public async Task The_fake_prunes_only_its_set_and_can_fail()
    {
        XCronTask[] tasks = [XCronTask.Cron("a", "@daily", "/a"), XCronTask.Cron("b", "@daily", "/b")];
        await Fake.ScheduleCronAsync("other", "@daily", "/c");
        await Fake.ApplyAsync(new() { Name = "set", Tasks = tasks });

        var applied = await Fake.ApplyAsync(new() { Name = "set", Tasks = tasks[..1], Prune = true });
        Fake.Failure = new XCronException("no server", code: null, reason: null);

        Assert.That(applied.Changes.Select(static change => change.Action + change.Name), Is.EqualTo(["deleteb"]));
        await Assert.ThatAsync(() => Fake.DeleteAsync("a"), Throws.Exception.SameAs(Fake.Failure));
        Assert.That(Fake.Tasks.Keys, Is.EquivalentTo(["pay", "a", "other"]));
    }

    [Test]
    public async Task The_fake_renames_a_task_and_keeps_its_id()
    {
        await Fake.ApplyAsync(new() { Name = "set", Tasks = [XCronTask.Cron("a", "@daily", "/a")] });
        var id = (await Fake.QueryAsync("a"))!.Id;

        var renamed = XCronTask.Cron("b", "@daily", "/a", options: new() { RenamedFrom = "a" });
        await Fake.ApplyAsync(new() { Name = "set", Tasks = [renamed], Prune = true });

        Assert.That(((await Fake.QueryAsync("b"))!.Id, Fake.Tasks.ContainsKey("a")), Is.EqualTo((id, false)));
    }

    [Test]
    public void The_real_client_cannot_be_taken_by_mistake() => Assert.That(
        _application.Services.GetRequiredService<XCronClient>,
        Throws.InvalidOperationException.With.Message.Contains(nameof(IXCronClient)));

    public void Dispose()
    {
        _stop.Dispose();
        _log.Dispose();
    }

    private async IAsyncEnumerable<int> ExportAsync([EnumeratorCancellation] CancellationToken stop)
    {
        yield return 1;
        await _stop.CancelAsync();
        await Task.Delay(Hour, TimeProvider.System, stop);
    }
}
