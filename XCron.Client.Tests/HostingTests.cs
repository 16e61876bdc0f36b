using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using XCron.Client.Testing;

namespace XCron.Client.Tests;

/// <summary>The settings of an application, and its start and stop. No server is needed.</summary>
[Parallelizable(ParallelScope.All)]
internal sealed partial class HostingTests
{
    [TestCase("XCron:Servers", "http://p1,http://p2", "http://p1 http://p2")]
    [TestCase("XCron:Servers:0", "http://p1", "http://p1")]
    [TestCase("XCron:Servers:2", "http://d3", "http://d1 http://d2 http://d3")]
    [TestCase("XCron:Worker", "w", "http://d1 http://d2")]
    public void The_last_source_that_begins_the_servers_replaces_them(string key, string value, string expected)
    {
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection([new("XCron:Servers:0", "http://d1"), new("XCron:Servers:1", "http://d2")])
            .AddInMemoryCollection([new(key, value)]).Build();
        using var services = new ServiceCollection().AddSingleton<IConfiguration>(configuration).AddXCron().Services
            .BuildServiceProvider();

        Assert.That(services.GetRequiredService<IOptions<XCronOptions>>().Value.Servers, Is.EqualTo(expected.Split()));
    }

    [Test]
    public async Task Switched_off_it_needs_no_setting_and_the_command_in_the_log_calls_a_job()
    {
        using var log = new WarningLog();
        await using var application = Build(builder =>
        {
            builder.Logging.AddProvider(log);
            builder.Configuration["XCron:Enabled"] = "false";
            builder.Services.AddXCron();
        });
        application.MapXCron("/jobs")
            .MapPost("/pay", static (Order order, XCronRun run) => $"{run.TaskName} {order.Id}")
            .AsJob("pay", "0 1 * * *");
        await application.StartAsync();
        var command = Command().Match(log.Warnings.Single());
        using var http = new HttpClient();
        using var body = new StringContent("""{"id": "7"}""", null, "application/json");

        using var refused = await http.PostAsync(new Uri(command.Groups["url"].Value), body);
        http.DefaultRequestHeaders.Add(command.Groups["name"].Value, command.Groups["key"].Value);
        using var response = await http.PostAsync(new Uri(command.Groups["url"].Value), body);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(((int)refused.StatusCode, await response.Content.ReadAsStringAsync()), Is.EqualTo((401, "pay 7")));
        var xcron = application.Services.GetRequiredService<IXCronClient>();
        await xcron.ScheduleAfterAsync("pay/1", TimeSpan.Zero, "pay");
        Assert.That(log.Warnings.Last(), Does.EndWith("createTask pay/1 is not sent."));
        Assert.That(await xcron.ScheduleManyAsync([XCronTask.Manual("a", "/a")]), Has.Count.EqualTo(1));
        Assert.That(await xcron.QueryAsync("pay/1"), Is.Null);
        Assert.That(await xcron.ListAsync().ToListAsync(), Is.Empty);
        var remote = new DefaultHttpContext { Connection = { RemoteIpAddress = new([192, 0, 2, 1]) } };
        remote.Request.Headers[command.Groups["name"].Value] = command.Groups["key"].Value;
        Assert.That(
            await application.Services.GetRequiredService<LocalCalls>().FindFaultAsync(remote.Request),
            Does.Contain("from this machine"));
    }

    [Test]
    public async Task A_job_ends_before_the_hosted_services_stop_and_a_stop_after_the_dispose_is_harmless()
    {
        var mailer = new Mailer();
        var (working, mayEnd) = (new TaskCompletionSource(), new TaskCompletionSource());
        var application = Build(builder => builder.Services.AddFakeXCron().AddSingleton<IHostedService>(mailer));
        application.MapXCron("/jobs").MapPost("/mail", async () =>
        {
            working.SetResult();
            await mayEnd.Task;
            return mailer.HasStopped ? "lost" : "sent";
        }).AsJob("mail");
        await application.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri(application.Urls.Single()) };
        var call = application.Services.GetRequiredService<XCronCaller>()
            .CallAsync(http, application.Services.GetRequiredService<FakeXCronClient>().Tasks["mail"]);
        await working.Task;
        var own = application.Services.GetServices<IHostedService>().OfType<IHostedLifecycleService>().ToList();

        var stopping = application.StopAsync();
        await Task.Delay(TimeSpan.FromMilliseconds(200), TimeProvider.System);
        mayEnd.SetResult();
        await stopping;
        await application.DisposeAsync();

        Assert.That((await call).Message, Is.EqualTo("sent"));
        foreach (var service in own)
        {
            await Assert.ThatAsync(() => service.StoppingAsync(CancellationToken.None), Throws.Nothing);
            await Assert.ThatAsync(() => service.StopAsync(CancellationToken.None), Throws.Nothing);
        }
    }

    [Test]
    public async Task With_the_fake_a_job_does_not_wait_for_its_retry_and_the_outbox_needs_no_database()
    {
        var outcome = XCronOutcome.TryAgainAfter(TimeSpan.FromHours(1), "closed");
        await using var application = Build(static builder =>
            builder.Services.AddFakeXCron().AddXCronOutbox(static _ => throw new IOException("no database")));
        application.MapXCron("/jobs").MapPost("/later", () => outcome).AsJob("later");
        await application.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri(application.Urls.Single()) };

        await application.Services.GetRequiredService<XCronOutbox>()
            .ScheduleAsync(null!, XCronTask.After("one", TimeSpan.Zero, "later"));
        var result = await application.Services.GetRequiredService<XCronCaller>()
            .CallAsync(http, application.Services.GetRequiredService<FakeXCronClient>().Tasks["one"]);

        Assert.That(
            (result.IsOk, result.MayRetry, result.Message, result.RetryAfter),
            Is.EqualTo((outcome.IsOk, outcome.MayRetry, outcome.Message, outcome.RetryAfter))
                .And.EqualTo((false, true, "closed", (TimeSpan?)TimeSpan.FromHours(1))));
    }

    private static WebApplication Build(Action<WebApplicationBuilder> configure)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        configure(builder);
        return builder.Build();
    }

    [GeneratedRegex(@"curl (?<url>\S+) -H '(?<name>\S+): (?<key>\w+)' -H 'Content-Type: application/json' -d '\{\}'$")]
    private static partial Regex Command();

    private sealed class Mailer : IHostedService
    {
        public bool HasStopped { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.FromResult(HasStopped = true);
    }
}
