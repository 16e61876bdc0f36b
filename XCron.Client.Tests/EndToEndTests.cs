using System.Diagnostics;
using System.Net;
using System.Text;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Client.Tests;

/// <summary>An application of these tests beside a real server.</summary>
[Parallelizable]
internal sealed class EndToEndTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly Channel<(Order Order, XCronRun Run)> _calls = Channel.CreateBounded<(Order, XCronRun)>(100);
    private readonly TaskCompletionSource _nightEnds = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _firstAttemptAt;
    private DaemonProcess _server = null!;
    private WebApplication _application = null!;

    private XCronClient Client => _application.Services.GetRequiredService<XCronClient>();

    [OneTimeSetUp]
    public async Task Start()
    {
        var secret = CallbackSignatureTests.NewSecret(7);
        var directory = Directory.CreateTempSubdirectory("xcron-client-").FullName;
        _server = new DaemonProcess(directory, Ports.Free(), "--callback.signing_secrets", secret);
        _server.Start();

        var port = FreePorts.Take(1)[0];
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls($"http://127.0.0.1:{port}");
        builder.Services.AddXCron(options =>
        {
            // Nobody listens on the first one.
            options.Servers = [$"http://127.0.0.1:{FreePorts.Take(1)[0]}", _server.HttpAddress];
            options.CallbackUrl = $"http://127.0.0.1:{port}/";
            options.SigningSecrets = [secret];
        }).AddHttpMessageHandler(static () => new LossyLine());
        _application = builder.Build();
        var jobs = _application.MapXCron("/jobs");
        jobs.MapPost("/pay", (Order order, XCronRun run) =>
        {
            if (run.Attempt == 1)
                _firstAttemptAt = Stopwatch.GetTimestamp();
            _calls.Writer.TryWrite((order, run));
            return order.Id switch
            {
                "later" when run.Attempt == 1 => XCronOutcome.TryAgainAfter(TimeSpan.FromSeconds(2)),
                "never" => XCronOutcome.GiveUp("the card is closed"),
                "throws" when run.Attempt == 1 => throw new InvalidOperationException("for the test"),
                _ => XCronOutcome.Done,
            };
        });
        jobs.MapPost("/settle", async (Order order, XCronRun run, CancellationToken stop) =>
        {
            run.ReportProgress(0.5, order.Id);
            _calls.Writer.TryWrite((order, run));
            await (order.Id == "night" ? _nightEnds : new TaskCompletionSource()).Task.WaitAsync(stop);
            return "settled";
        }).AsLongJob();
        await _application.StartAsync();
        await _server.WaitUntilReadyAsync();
    }

    [OneTimeTearDown]
    public async Task Stop()
    {
        await _application.DisposeAsync();
        await _server.DisposeAsync();
        Directory.Delete(_server.Directory, recursive: true);
    }

    [Test]
    public async Task A_handler_gets_the_body_and_the_run()
    {
        var order = new Order("订单/1", 12.50m);
        var time = TimeProvider.System.GetUtcNow().AddSeconds(1);

        var task = await Client.ScheduleAtAsync("order/1", time, "/jobs/pay", order);
        var (got, run) = await NextCallAsync();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(got, Is.EqualTo(order));
            Assert.That(run.Id, Is.EqualTo($"{task}-1"));
            Assert.That(run.TaskName, Is.EqualTo("order/1"));
            Assert.That(run.Attempt, Is.EqualTo(1));
            Assert.That(run.ScheduledTime, Is.InRange(time, time.AddSeconds(1)));
        }
    }

    [Test]
    public async Task A_repeated_schedule_makes_no_second_task_and_a_different_one_is_refused()
    {
        var first = await Client.ScheduleAfterAsync("order/2", TimeSpan.FromHours(1), "/jobs/pay", new Order("2", 1));
        var second = await Client.ScheduleAfterAsync("order/2", TimeSpan.FromHours(1), "/jobs/pay", new Order("2", 1));

        Assert.That(second, Is.EqualTo(first));
        Assert.That(
            () => Client.ScheduleAfterAsync("order/2", TimeSpan.FromHours(1), "/jobs/pay", new Order("2", 99)),
            Throws.TypeOf<XCronException>()
                .With.Property("Code").EqualTo(1040).And.Property("Reason").EqualTo("name_taken")
                .And.Message.Contains($"name belongs to task {first}"));
    }

    [Test]
    public async Task A_call_whose_answer_was_lost_is_repeated_and_has_its_effect_once()
    {
        LossyLine.AnswersToLose = 1;
        var task = await Client.ScheduleAfterAsync("lost", TimeSpan.FromHours(1), "/jobs/pay");
        var known = (await _server.GetAsync("/xcron/queryTask?name=lost")).GetProperty("data").GetProperty("task_id");
        LossyLine.AnswersToLose = 1;
        await Client.DeleteAsync("lost");

        Assert.That(task, Is.EqualTo(known.GetString()));
        Assert.That(LossyLine.AnswersToLose, Is.Zero);
    }

    [Test]
    public async Task A_crontab_line_that_is_scheduled_again_is_brought_up_to_date()
    {
        var former = new XCronTaskOptions
        {
            Timeout = TimeSpan.FromSeconds(1.5),
            MaxAttempts = 8,
            MinBackoff = TimeSpan.FromSeconds(2),
            MaxBackoff = TimeSpan.FromMinutes(1),
            Deadline = TimeSpan.FromHours(1),
            TimeZone = "Asia/Shanghai",
            Misfire = XCronMisfire.FireAll,
            Overlap = XCronOverlap.Allow,
            Queue = "pay",
            Headers = new Dictionary<string, string> { ["X-Shop"] = "1" },
            Tags = new Dictionary<string, string> { ["team"] = "payments" },
            JobTimeout = TimeSpan.FromHours(2),
            JobHeartbeat = TimeSpan.FromMinutes(1),
            Expect = new { Code = 0 },
            KeepRuns = 400,
        };

        await _server.PostAsync("/xcron/setQueue", """{"name":"pay"}""");
        await Client.ScheduleCronAsync("settlement", "0 1 * * *", "/jobs/pay", new Order("night", 0), former);
        var before = await QueryAsync("settlement");
        await Client.ScheduleCronAsync("settlement", "0 2 * * *", "/jobs/pay");
        await Client.ScheduleCronAsync("plain", "0 2 * * *", "/jobs/pay");
        var after = await QueryAsync("settlement");
        var plain = await QueryAsync("plain");

        Assert.That(before, Does.Contain(
            """
            "body":{"id":"night","amount":0},"headers":{"X-Shop":"1"},"timeout":1.5,"expect":{"code":0}},
            "name":"settlement","timezone":"Asia/Shanghai","misfire":"fire_all","overlap":"allow","deadline":3600,
            "queue":"pay","retry":{"max_attempts":8,"min_backoff":2,"max_backoff":60},
            "async":{"timeout":7200,"heartbeat":60,"must_report":false},"keep_runs":400,"tags":{"team":"payments"},
            """.ReplaceLineEndings("")));
        Assert.That(after, Is.EqualTo(plain.Replace("plain", "settlement")));
    }

    [Test]
    public async Task A_task_follows_a_calendar_until_its_options_leave_it_out()
    {
        var calendar = new XCronCalendar
        {
            Name = "bank",
            Weekdays = [DayOfWeek.Monday, DayOfWeek.Sunday],
            Off = [new(2030, 1, 7)],
            On = [new(2030, 1, 5)],
            Through = new(2030, 12, 31),
        };
        await Client.SetCalendarAsync(calendar);
        var listed = await Client.ListCalendarsAsync();

        await Client.ScheduleCronAsync("payroll", "0 9 25 * *", "/jobs/pay", options: new()
        {
            Title = "发工资", Calendar = "bank", DayOff = XCronDayOff.Previous,
        });
        var moved = await QueryAsync("payroll");
        await Client.ScheduleCronAsync(
            "payroll", "0 9 * * *", "/jobs/pay", options: new() { Calendar = "bank", WorkingDays = [1, -1] });
        var picked = await QueryAsync("payroll");
        await Client.ScheduleCronAsync("payroll", "0 9 25 * *", "/jobs/pay");
        await Client.DeleteCalendarAsync("bank");
        await Client.DeleteCalendarAsync("bank");

        Assert.That(listed.Single(), Is.EqualTo(calendar).UsingPropertiesComparer());
        Assert.That(moved, Does.Contain("\"title\":\"发工资\"").And.Contain("\"day_off\":\"previous\""));
        Assert.That(picked, Does.Contain("\"calendar\":\"bank\",\"working_days\":[").And.Not.Contain("title"));
        Assert.That(await Client.ListCalendarsAsync(), Is.Empty);
    }

    [Test]
    public async Task Replace_moves_a_task_and_with_a_delay_is_not_repeated()
    {
        var replace = new XCronTaskOptions { Replace = true };
        var first = await Client.ScheduleAfterAsync("cart", TimeSpan.FromHours(1), "/jobs/pay");
        var second = await Client.ScheduleAfterAsync("cart", TimeSpan.FromHours(2), "/jobs/pay", options: replace);

        LossyLine.AnswersToLose = 1;
        await Assert.ThatAsync(
            () => Client.ScheduleAfterAsync("cart", TimeSpan.FromHours(3), "/jobs/pay", options: replace),
            Throws.TypeOf<XCronException>());

        Assert.That(second, Is.EqualTo(first));
        Assert.That(await QueryAsync("cart"), Does.Contain("+10800s"));
    }

    [Test]
    public async Task An_outcome_decides_whether_and_when_the_run_is_tried_again()
    {
        await Client.ScheduleAfterAsync("later", TimeSpan.Zero, "/jobs/pay", new Order("later", 0));
        await NextCallAsync();
        var later = await NextCallAsync();
        var wait = Stopwatch.GetElapsedTime(_firstAttemptAt);
        await Client.ScheduleAfterAsync("throws", TimeSpan.Zero, "/jobs/pay", new Order("throws", 0));
        var first = await NextCallAsync();
        var second = await NextCallAsync();
        await Client.ScheduleAfterAsync("never", TimeSpan.Zero, "/jobs/pay", new Order("never", 0));
        await NextCallAsync();

        using (Assert.EnterMultipleScope())
        {
            Assert.That(later.Run.Attempt, Is.EqualTo(2));
            Assert.That(wait, Is.GreaterThan(TimeSpan.FromSeconds(1.9)));
            Assert.That(second.Run.Attempt, Is.EqualTo(2));
            Assert.That(second.Run.Id, Is.EqualTo(first.Run.Id));
            Assert.That(await StateAsync("later"), Is.EqualTo("completed"));
            Assert.That(await StateAsync("throws"), Is.EqualTo("completed"));
            Assert.That(await StateAsync("never"), Is.EqualTo("failed"));
        }

        var run = (await _server.GetAsync("/xcron/listRuns?name=never")).GetProperty("data").GetProperty("runs")[0];
        Assert.That(run.GetProperty("attempt").GetInt32(), Is.EqualTo(1));
        Assert.That(run.GetProperty("answer").GetString(), Is.EqualTo("the card is closed"));
    }

    [Test]
    [Category("Slow")]
    [Category("EndToEnd")]
    public async Task A_long_job_ends_while_the_server_is_dead_and_its_follower_runs_after_the_restart()
    {
        var job = new XCronTaskOptions { JobTimeout = TimeSpan.FromHours(1), JobHeartbeat = TimeSpan.FromSeconds(30) };
        await Client.ScheduleAfterAsync("night", TimeSpan.Zero, "/jobs/settle", new Order("night", 0), job);
        await Client.ScheduleCronAsync("morning", "@after night", "/jobs/pay", new Order("morning", 0));
        var night = await NextCallAsync();
        await UntilShownAsync("night", """progress":0.5,"message":"night""");

        await _server.KillAsync();
        _nightEnds.SetResult();
        _server.Start();
        await _server.WaitUntilReadyAsync();
        var morning = await NextCallAsync();

        Assert.That((morning.Run.AfterRunId, morning.Run.TaskName), Is.EqualTo((night.Run.Id, "morning")));
        Assert.That(morning.Run.ScheduledTime, Is.EqualTo(night.Run.ScheduledTime));
        await UntilShownAsync("night", """message":"settled""");
    }

    [Test]
    public async Task A_cancel_stops_the_handler_and_is_not_repeated_if_its_answer_is_lost()
    {
        var job = new XCronTaskOptions { JobTimeout = TimeSpan.FromHours(1), JobHeartbeat = TimeSpan.FromSeconds(6) };
        await Client.ScheduleAfterAsync("export", TimeSpan.Zero, "/jobs/settle", new Order("export", 0), job);
        var (_, run) = await NextCallAsync();

        LossyLine.AnswersToLose = 1;
        Assert.That(() => Client.CancelRunAsync(run.Id), Throws.TypeOf<XCronException>().With.Property("Code").Null);

        // Only a run that has kept its slot takes this last report.
        await UntilShownAsync("export", "xcron told it to stop");
        Assert.That(await QueryAsync("export"), Does.Contain("""status":"cancelled"""));
    }

    [Test]
    public async Task A_periodic_task_can_count_from_the_end_of_its_previous_run()
    {
        await Client.ScheduleCronAsync("poll", "@delay 1h", "/jobs/pay");

        Assert.That(await QueryAsync("poll"), Does.Contain("after the previous run has ended"));
    }

    [Test]
    public async Task A_deleted_task_is_gone_and_may_be_deleted_again()
    {
        await Client.ScheduleAfterAsync("order/3", TimeSpan.FromHours(1), "/jobs/pay");

        await Client.DeleteAsync("order/3");
        await Client.DeleteAsync("order/3");

        var answer = await _server.GetAsync("/xcron/queryTask?name=order/3");
        Assert.That(answer.GetProperty("code").GetInt32(), Is.EqualTo(1030));
    }

    [Test]
    public async Task Who_does_not_sign_never_reaches_the_handler()
    {
        using var stranger = new HttpClient();
        using var body = new StringContent("""{"id":"4","amount":0}""", Encoding.UTF8, "application/json");

        using var answer = await stranger.PostAsync(new Uri($"{_application.Urls.Single()}/jobs/pay"), body);

        Assert.That(answer.StatusCode, Is.EqualTo(HttpStatusCode.Unauthorized));
        Assert.That(_calls.Reader.TryRead(out _), Is.False);
    }

    [Test]
    public async Task Where_no_server_answers_the_call_ends_and_says_so()
    {
        var nobody = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        var services = new ServiceCollection();
        services.AddSingleton<IConfiguration>(new ConfigurationBuilder().AddInMemoryCollection(
            [new("XCron:Servers:0", nobody), new("XCron:Timeout", "00:00:01.2")]).Build());
        services.AddXCron();
        await using var provider = services.BuildServiceProvider();
        var client = provider.GetRequiredService<XCronClient>();

        Assert.That(
            () => client.DeleteAsync("order/5"),
            Throws.TypeOf<XCronException>().With.Property("Code").Null.And.Message.Contains(nobody));
    }

    [Test]
    public async Task A_schedule_that_needs_the_upgrade_fails_with_that_error()
    {
        var calls = 0;
        var services = new ServiceCollection();
        services.AddSingleton<IConfiguration>(new ConfigurationBuilder().Build());
        services.AddXCron(static options => options.Servers = ["http://mixed.test"])
            .ConfigurePrimaryHttpMessageHandler(() => new PlayedServer((_, _) => RespondAsync()));
        await using var provider = services.BuildServiceProvider();
        var client = provider.GetRequiredService<XCronClient>();

        var error = Assert.CatchAsync<XCronException>(
            () => client.ScheduleCronAsync("new", "@delay 10s", "http://shop.test/"));

        Assert.That((error!.Code, error.Reason, calls), Is.EqualTo(((int?)1040, "upgrade_pending", 1)));
        Assert.That(error.Message, Does.StartWith("needs xcron"));

        Task<string> RespondAsync()
        {
            calls++;
            return Task.FromResult("""{"code":1040,"reason":"upgrade_pending","message":"needs xcron 0.11"}""");
        }
    }

    [Test]
    public void Wrong_options_are_named()
    {
        var services = new ServiceCollection();
        services.AddSingleton<IConfiguration>(new ConfigurationBuilder().Build());
        services.AddXCron(options =>
        {
            options.Servers = ["127.0.0.1:8000"];
            options.SigningSecrets = ["secret"];
        });
        using var provider = services.BuildServiceProvider();

        Assert.That(
            provider.GetRequiredService<XCronClient>,
            Throws.TypeOf<OptionsValidationException>()
                .With.Message.Contains("XCron:Servers has '127.0.0.1:8000'")
                .And.Message.Contains("XCron:SigningSecrets"));
    }

    [Test]
    public async Task Callbacks_cannot_be_received_without_a_secret()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Services.AddXCron(options => options.Servers = ["http://127.0.0.1:8000"]);
        await using var application = builder.Build();

        Assert.That(
            () => application.MapXCron("/jobs"),
            Throws.InvalidOperationException.With.Message.StartsWith("XCron:SigningSecrets is empty"));
    }

    private async Task<(Order Order, XCronRun Run)> NextCallAsync()
    {
        using var limit = new CancellationTokenSource(Limit);
        return await _calls.Reader.ReadAsync(limit.Token);
    }

    /// <summary>The definition of a task.</summary>
    private async Task<string> QueryAsync(string name)
    {
        var task = (await _server.GetAsync($"/xcron/queryTask?name={name}")).GetProperty("data");
        string[] own = ["task_id", "create_time", "next_run_time", "due_time", "revision"];
        return string.Join(',', task.EnumerateObject().Where(field => !own.Contains(field.Name)));
    }

    private async Task UntilShownAsync(string name, string text)
    {
        using var limit = new CancellationTokenSource(Limit);
        while (!(await QueryAsync(name)).Contains(text))
            await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System, limit.Token);
    }

    /// <summary>How its run ended.</summary>
    private async Task<string?> StateAsync(string name)
    {
        using var limit = new CancellationTokenSource(Limit);
        while (true)
        {
            var task = (await _server.GetAsync($"/xcron/queryTask?name={name}")).GetProperty("data");
            if (task.GetProperty("state").GetString() is not "running" and var state)
                return state;
            await Task.Delay(TimeSpan.FromMilliseconds(20), TimeProvider.System, limit.Token);
        }
    }
}

/// <summary>Loses answers after the server has done what was asked.</summary>
internal sealed class LossyLine : DelegatingHandler
{
    public static int AnswersToLose { get; set; }

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var answer = await base.SendAsync(request, cancellationToken);
        if (AnswersToLose == 0 || request.RequestUri!.AbsolutePath == "/xcron/reportRun")
            return answer;
        AnswersToLose--;
        answer.Dispose();
        throw new HttpRequestException("The answer was lost.");
    }
}

internal sealed record Order(string Id, decimal Amount);
