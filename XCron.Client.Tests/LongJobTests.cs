using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using StandardWebhooks;

namespace XCron.Client.Tests;

/// <summary>These tests play xcron, so that they decide which callback and which response comes when.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class LongJobTests
{
    private const string Body = """{"id":"7","amount":1}""";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);
    private static readonly string Secret = CallbackSignatureTests.NewSecret(3);

    private readonly Channel<Work> _started = Channel.CreateBounded<Work>(100);
    private readonly Channel<JsonNode> _reports = Channel.CreateBounded<JsonNode>(1000);

    /// <summary>The response to the reports with a token or to a host, if it is not "go on".</summary>
    private readonly ConcurrentDictionary<string, Func<CancellationToken, Task<string>>> _responses = [];

    private WebApplication _application = null!;

    [SetUp]
    public async Task Start()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddHttpContextAccessor().AddScoped<Ledger>();
        builder.Services.AddXCron(options =>
        {
            options.Servers = ["http://one.test", "http://two.test"];
            options.SigningSecrets = [Secret];
        }).ConfigurePrimaryHttpMessageHandler(() => new PlayedServer(RespondAsync));
        _application = builder.Build();
        _application.MapXCron("/jobs").MapPost("/{bank}", SettleAsync).AsLongJob();
        await _application.StartAsync();
    }

    [TearDown]
    public async Task Stop() => await _application.DisposeAsync();

    [Test]
    public async Task The_handler_works_after_the_response_with_its_request_and_its_services()
    {
        var work = await StartAsync("A");

        work.Run.ReportProgress(1.4, new string('支', 400));
        work.Run.ReportProgress(double.NaN);
        var running = await NextAsync(report => report["progress"] is not null);
        var wasDisposed = work.Ledger.IsDisposed;
        work.End(Results.Text("1200 orders"));

        using (Assert.EnterMultipleScope())
        {
            Assert.That(await OutcomeAsync(), Is.EqualTo("A ok 1200 orders"));
            Assert.That((work.Bank, work.Order.Id, work.Ledger.Path), Is.EqualTo(("icbc", "7", "/jobs/icbc")));
            Assert.That((wasDisposed, work.Ledger.IsDisposed), Is.EqualTo((false, true)));
            Assert.That($"{running["progress"]} {running["message"]}", Is.EqualTo($"1 {new string('支', 341)}"));
        }
    }

    [TestCase("throws", "A failed InvalidOperationException: no bank true")]
    [TestCase("gives up", "A failed closed false")]
    [TestCase("later", "A failed HTTP 503 true")]
    public async Task A_failure_is_reported_with_its_reason(string how, string outcome)
    {
        var work = await StartAsync("A");

        work.End(how switch
        {
            "gives up" => XCronOutcome.GiveUp("closed"),
            "later" => XCronOutcome.TryAgainAfter(TimeSpan.FromSeconds(1)),
            _ => null,
        });

        Assert.That(await OutcomeAsync(), Is.EqualTo(outcome));
    }

    [Test]
    public async Task A_handler_that_works_goes_on_with_the_newest_token()
    {
        var work = await StartAsync("A");

        await CallAsync("A", attempt: 2);
        await CallAsync("C", attempt: 4);
        await CallAsync("B", attempt: 3);
        await NextAsync(report => $"{report["token"]}" == "C");
        work.End(XCronOutcome.Done);

        Assert.That((await OutcomeAsync(), _started.Reader.Count), Is.EqualTo(("C ok", 0)));
    }

    [TestCase("A", true, "A ok")]
    [TestCase("B", true, "B ok")]
    [TestCase("A", false, "A failed HTTP 500 true")]
    public async Task A_run_that_comes_again_after_its_end_has_its_outcome(string token, bool isOk, string outcome)
    {
        (await StartAsync("A")).End(Results.StatusCode(isOk ? 200 : 500));
        await OutcomeAsync();

        await CallAsync(token, attempt: 2);

        Assert.That((await OutcomeAsync(), _started.Reader.Count), Is.EqualTo((outcome, 0)));
    }

    [Test]
    public async Task A_new_token_after_a_failure_starts_the_handler_again()
    {
        (await StartAsync("A")).End(null);
        await OutcomeAsync();

        var second = await StartAsync("B", attempt: 2);
        second.End(XCronOutcome.Done);

        Assert.That((await OutcomeAsync(), second.Run.Attempt), Is.EqualTo(("B ok", 2)));
    }

    [TestCase("""{"code":0,"data":{"stop":true}}""")]
    [TestCase("""{"code":1030,"message":"no run has this token"}""")]
    public async Task A_retry_waits_until_the_handler_that_was_stopped_has_ended(string stop)
    {
        var first = await StartAsync("A");

        _responses["A"] = _ => Task.FromResult(stop);
        await first.Cancelled.WaitAsync(Limit);
        await CallAsync("B", attempt: 2);
        await NextAsync(report => $"{report["token"]}" == "B");
        var startedMeanwhile = _started.Reader.Count;
        first.End(null);
        var second = await NextWorkAsync();

        Assert.That((startedMeanwhile, second.Run.Attempt, second.Cancelled.IsCompleted), Is.EqualTo((0, 2, false)));
    }

    [Test]
    public async Task The_outcome_is_offered_until_a_server_takes_it()
    {
        var work = await StartAsync("A");
        _responses["one.test"] = async hangs =>
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, hangs);
            return "";
        };
        _responses["two.test"] = _ => throw new HttpRequestException("Connection refused");

        work.End(XCronOutcome.Done);
        for (var refused = 0; refused < 3; refused++)
            await OutcomeAsync();
        _responses.TryRemove("two.test", out _);

        await _application.StopAsync().WaitAsync(Limit / 2);
        Assert.That(await OutcomeAsync(), Is.EqualTo("A ok"));
    }

    [TestCase("404 page not found")]
    [TestCase("""{"code":404,"message":"no route"}""")]
    [TestCase("""{"code":0,"data":{}}""")]
    [TestCase("""{"code":0,"data":null}""")]
    public async Task What_a_proxy_says_stops_no_job_and_the_next_server_is_asked(string foreign)
    {
        _responses["one.test"] = _ => Task.FromResult(foreign);
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _responses["two.test"] = _ =>
        {
            asked.TrySetResult();
            return Task.FromResult("""{"code":0,"data":{"stop":false}}""");
        };

        var work = await StartAsync("A");
        await asked.Task.WaitAsync(Limit);
        var wasStopped = work.Cancelled.IsCompleted;
        work.End(XCronOutcome.Done);

        Assert.That((wasStopped, await OutcomeAsync()), Is.EqualTo((false, "A ok")));
    }

    [Test]
    public async Task An_application_that_stops_cancels_its_jobs_and_waits_for_their_reports()
    {
        var work = await StartAsync("A");

        var stopping = _application.StopAsync();
        await work.Cancelled.WaitAsync(Limit);
        work.End(null);
        await stopping;

        Assert.That(await OutcomeAsync(), Is.EqualTo("A failed the application is stopping true"));
    }

    [Test]
    public async Task Without_a_token_the_handler_runs_within_the_request()
    {
        var response = SendAsync(token: null, attempt: 1, Secret);

        (await NextWorkAsync()).End(XCronOutcome.GiveUp("closed"));

        Assert.That((await response, _reports.Reader.Count), Is.EqualTo((HttpStatusCode.UnprocessableEntity, 0)));
    }

    [Test]
    public async Task A_callback_with_a_wrong_signature_starts_no_job()
    {
        var status = await SendAsync("A", attempt: 1, CallbackSignatureTests.NewSecret(4));
        await _application.StopAsync();

        Assert.That((status, _reports.Reader.Count), Is.EqualTo((HttpStatusCode.Unauthorized, 0)));
    }

    [Test]
    public async Task A_long_job_outside_the_group_is_refused()
    {
        await using var application = WebApplication.CreateSlimBuilder().Build();
        application.MapPost("/settle", static () => "done").AsLongJob();

        Assert.That(
            () => ((IEndpointRouteBuilder)application).DataSources.Single().Endpoints,
            Throws.InvalidOperationException.With.Message.Contains("MapXCron"));
    }

    private async Task<IResult> SettleAsync(
        string bank, Order order, XCronRun run, Ledger ledger, CancellationToken stop)
    {
        var work = new Work(bank, order, run, ledger, Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, stop)
            .ContinueWith(static _ => { }, TaskScheduler.Default));
        _started.Writer.TryWrite(work);
        var result = await work.Ended;
        stop.ThrowIfCancellationRequested();
        return result ?? throw new InvalidOperationException("no bank");
    }

    private async Task<string> RespondAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var report = JsonNode.Parse(await request.Content!.ReadAsStringAsync(cancellationToken))!;
        var respond = _responses.GetValueOrDefault($"{report["token"]}")
            ?? _responses.GetValueOrDefault(request.RequestUri!.Host);
        _reports.Writer.TryWrite(report);
        return respond is null ? """{"code":0,"data":{"stop":false}}""" : await respond(cancellationToken);
    }

    private async Task<Work> StartAsync(string token, int attempt = 1)
    {
        await CallAsync(token, attempt);
        return await NextWorkAsync();
    }

    private async Task CallAsync(string token, int attempt) =>
        Assert.That(await SendAsync(token, attempt, Secret), Is.EqualTo(HttpStatusCode.Accepted));

    private async Task<HttpStatusCode> SendAsync(string? token, int attempt, string secret)
    {
        var now = TimeProvider.System.GetUtcNow();
        using var client = new HttpClient();
        using var body = new StringContent(Body, Encoding.UTF8, "application/json");
        var signature = new StandardWebhook(secret).Sign("1-1", now, Body);
        client.DefaultRequestHeaders.Add("webhook-id", "1-1");
        client.DefaultRequestHeaders.Add("webhook-timestamp", $"{now.ToUnixTimeSeconds()}");
        client.DefaultRequestHeaders.Add("webhook-signature", signature);
        client.DefaultRequestHeaders.Add("X-Xcron-Attempt", $"{attempt}");
        client.DefaultRequestHeaders.Add("X-Xcron-Heartbeat", "1");
        client.DefaultRequestHeaders.Add("X-Xcron-Report-Token", token);
        using var response = await client.PostAsync(new Uri($"{_application.Urls.Single()}/jobs/icbc"), body);
        return response.StatusCode;
    }

    private Task<Work> NextWorkAsync() => _started.Reader.ReadAsync().AsTask().WaitAsync(Limit);

    private async Task<JsonNode> NextAsync(Func<JsonNode, bool> matches)
    {
        using var limit = new CancellationTokenSource(Limit);
        return await _reports.Reader.ReadAllAsync(limit.Token).FirstAsync(matches, limit.Token);
    }

    /// <summary>The values of the next final report.</summary>
    private async Task<string> OutcomeAsync()
    {
        var report = await NextAsync(static report => $"{report["status"]}" != "running");
        return string.Join(' ', report.AsObject().Select(static field => $"{field.Value}")).TrimEnd();
    }

    /// <summary>A call of the handler, which goes on until the test ends it.</summary>
    private sealed record Work(string Bank, Order Order, XCronRun Run, Ledger Ledger, Task Cancelled)
    {
        private readonly TaskCompletionSource<IResult?> _end = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<IResult?> Ended => _end.Task;

        /// <summary>With null, the handler throws.</summary>
        public void End(IResult? result) => _end.SetResult(result);
    }

    internal sealed class Ledger(IHttpContextAccessor accessor) : IDisposable
    {
        public string Path { get; } = accessor.HttpContext!.Request.Path;

        public bool IsDisposed { get; private set; }

        public void Dispose() => IsDisposed = true;
    }
}
