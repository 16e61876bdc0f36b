using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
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
    private readonly ConcurrentDictionary<string, string> _answers = [];
    private readonly ConcurrentDictionary<string, TaskCompletionSource> _asked = [];

    private WebApplication _application = null!;

    // What the steps of a scenario have begun.
    private Work _work = null!;
    private Task<HttpStatusCode> _response = null!;
    private Task _stopping = null!;

    private static IEnumerable<TestCaseData> Scenarios =>
        from scenario in File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "long-job-scenarios.txt"))
            .ReplaceLineEndings("\n").Split("\n= ").Skip(1)
        let lines = scenario.Split('\n', StringSplitOptions.RemoveEmptyEntries)
        select new TestCaseData([lines[1..]]).SetName(lines[0].Replace(' ', '_'));

    [SetUp]
    public async Task Start()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddHttpContextAccessor().AddScoped<Ledger>();
        builder.Services.Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(6));
        builder.Services.AddXCron(options =>
        {
            options.Servers = ["http://one.test", "http://two.test"];
            options.SigningSecrets = [Secret];
            options.Worker = "shop-1";
        }).ConfigurePrimaryHttpMessageHandler(() => new PlayedServer(RespondAsync));
        _application = builder.Build();
        _application.MapXCron("/jobs").MapPost("/{bank}", SettleAsync).AsLongJob();
        await _application.StartAsync();
    }

    [TearDown]
    public async Task Stop() => await _application.DisposeAsync();

    [TestCaseSource(nameof(Scenarios))]
    public async Task Scenario(string[] steps)
    {
        foreach (var step in steps)
        {
            await TestContext.Out.WriteLineAsync(step);
            await DoAsync(step.Split(' ')).WaitAsync(Limit);
        }
    }

    [Test]
    public async Task The_handler_works_after_the_response_with_its_request_and_its_services()
    {
        await Scenario(["call A 1", "started 1"]);
        var wasDisposed = _work.Ledger.IsDisposed;

        await Scenario(["end ok", "outcome A ok"]);

        using (Assert.EnterMultipleScope())
        {
            Assert.That((_work.Bank, _work.Order.Id, _work.Ledger.Path), Is.EqualTo(("icbc", "7", "/jobs/icbc")));
            Assert.That((wasDisposed, _work.Ledger.IsDisposed), Is.EqualTo((false, true)));
        }
    }

    [Test]
    public async Task The_response_stays_open_while_a_short_job_works_and_ends_before_a_long_one()
    {
        var clock = Stopwatch.StartNew();
        var response = SendAsync("A", "1", Secret, HttpCompletionOption.ResponseContentRead);
        await Scenario(["started 1", "running A"]);

        Assert.That(await response.WaitAsync(Limit), Is.EqualTo(HttpStatusCode.Accepted));
        Assert.That(clock.Elapsed, Is.GreaterThan(TimeSpan.FromSeconds(4)));
        await Scenario(["working", "end ok", "outcome A ok"]);
    }

    [Test]
    public async Task Reports_have_the_worker_and_new_lines_and_a_failure_has_its_root_cause()
    {
        await Scenario(["call A 1", "started 1"]);
        foreach (var merchant in Enumerable.Range(1, 1000))
            _work.Run.Log($"商户 {merchant}");
        var running = await NextAsync(static report => $"{report["log"]}".EndsWith("1000", StringComparison.Ordinal));
        var unchanged = await NextAsync(static _ => true);

        await Scenario(["end wrapped no bank"]);
        var failed = await NextAsync(static report => $"{report["status"]}" == "failed");

        using var _ = Assert.EnterMultipleScope();
        Assert.That($"{running["worker"]} {running["status"]} {failed["worker"]}", Is.EqualTo("shop-1 running shop-1"));
        Assert.That(unchanged["log"], Is.Null);
        Assert.That($"{failed["message"]}", Is.EqualTo("IOException: no bank (wrapped in FormatException: day 7)"));
        Assert.That($"{failed["log"]}", Does.Match("(?s)^商户 .*商户 1000\nIOException: no bank\n.*CallBank"));
        Assert.That(
            new[] { running, failed }.Select(static report => Encoding.UTF8.GetByteCount($"{report["log"]}")),
            Is.All.InRange(8100, 8192));
    }

    [Test]
    public async Task The_reason_to_try_again_is_shown_during_the_wait_and_after_it()
    {
        await Scenario(["call A 1", "started 1", "end much-later bank is closed"]);

        await NextAsync(static report => $"{report["status"]} {report["message"]}" == "running bank is closed");

        await Scenario(["stop", "outcome A retry bank is closed"]);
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

    private static TargetInvocationException Wrapped(string message)
    {
        var root = Assert.Throws<IOException>(CallBank);
        return new TargetInvocationException(new AggregateException(new FormatException("day 7", root)));

        [MethodImpl(MethodImplOptions.NoInlining)]
        void CallBank() => throw new IOException(message);
    }

    private static string TextOf(string[] words) => words is [var word] && word.Split('*') is [var part, var times]
        ? string.Concat(Enumerable.Repeat(part, int.Parse(times, CultureInfo.InvariantCulture)))
        : string.Join(' ', words);

    private static async Task<string> AnswerAsync(string how, CancellationToken cancellationToken)
    {
        if (how == "hang")
            await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, cancellationToken);
        return how switch
        {
            "break" => throw new HttpRequestException("Connection reset"),
            "usual" => """{"code":0,"data":{"stop":false}}""",
            _ => how,
        };
    }

    /// <summary>long-job-scenarios.txt explains the steps.</summary>
    private async Task DoAsync(string[] step)
    {
        switch (step)
        {
            case ["call", var token, var attempt]:
                Assert.That(await SendAsync(token, attempt, Secret), Is.EqualTo(HttpStatusCode.Accepted));
                break;
            case ["forged", var token]:
                var status = await SendAsync(token, "1", CallbackSignatureTests.NewSecret(4));
                Assert.That(status, Is.EqualTo(HttpStatusCode.Unauthorized));
                break;
            case ["failures", var count]:
                foreach (var next in Enumerable.Range(1, int.Parse(count, CultureInfo.InvariantCulture)))
                    await Scenario([$"call T{next} {next}", $"started {next}", "end throw", $"outcome T{next} retry"]);
                break;
            case ["plain"]:
                _response = SendAsync(token: null, "1", Secret);
                break;
            case ["response", var expected]:
                Assert.That($"{await _response:D}", Is.EqualTo(expected));
                break;
            case ["started", var attempt]:
                _work = await _started.Reader.ReadAsync();
                Assert.That(($"{_work.Run.Attempt}", _work.Stop.IsCancellationRequested), Is.EqualTo((attempt, false)));
                break;
            case ["idle"]:
                Assert.That(_started.Reader.Count, Is.Zero);
                break;
            case ["progress", var share, .. var text]:
                var message = text is [] ? null : TextOf(text);
                _work.Run.ReportProgress(double.Parse(share, CultureInfo.InvariantCulture), message);
                break;
            case ["end", var how, .. var text]:
                _work.End.SetResult((how, TextOf(text)));
                break;
            case ["cancelled"]:
                await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, _work.Stop)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                break;
            case ["working"]:
                Assert.That(_work.Stop.IsCancellationRequested, Is.False);
                break;
            case ["answer", var key, .. var how]:
                _answers[key] = string.Join(' ', how);
                break;
            case ["asked", var node]:
                await AskedOf(node).Task;
                break;
            case ["running", var token, .. var rest]:
                await NextAsync(report => $"{report["token"]} {report["status"]}" == $"{token} running"
                    && (rest is [] || $"{report["progress"]} {report["message"]}" == $"{rest[0]} {TextOf(rest[1..])}"));
                break;
            case ["outcome" or "reported", var token, var how, .. var text]:
                var outcome = await NextAsync(report =>
                    $"{report["status"]}" != "running" && (step[0] == "outcome" || $"{report["token"]}" == token));
                var kind = (bool?)outcome["retry"] switch { null => "ok", true => "retry", false => "final" };
                Assert.That(
                    $"{outcome["token"]} {outcome["status"]} {kind}",
                    Is.EqualTo($"{token} {(how == "ok" ? "ok" : "failed")} {how}"));
                Assert.That($"{outcome["message"]}", Does.Contain(TextOf(text)));
                break;
            case ["silent"]:
                Assert.That(_reports.Reader.Count, Is.Zero);
                break;
            case ["stop"]:
                _stopping = _application.StopAsync();
                break;
            case ["stopped"]:
                await _stopping.WaitAsync(Limit / 2);
                break;
            default:
                throw new ArgumentException($"unknown step {step[0]}", nameof(step));
        }
    }

    private async Task<IResult> SettleAsync(
        string bank, Order order, XCronRun run, Ledger ledger, CancellationToken stop)
    {
        var work = new Work(bank, order, run, ledger, stop);
        _started.Writer.TryWrite(work);
        var (how, text) = await work.End.Task;
        if (how == "quietly")
            return Results.Empty;
        if (!how.EndsWith("anyway", StringComparison.Ordinal))
            stop.ThrowIfCancellationRequested();
        return how switch
        {
            "throw" => throw new InvalidOperationException(text),
            "wrapped" => throw Wrapped(text),
            "much-later" => XCronOutcome.TryAgainAfter(TimeSpan.FromHours(1), text),
            "give-up" or "give-up-anyway" => XCronOutcome.GiveUp(text),
            "later" => XCronOutcome.TryAgainAfter(TimeSpan.FromSeconds(1), text),
            _ => text.Length == 0 ? XCronOutcome.Done : Results.Text(text),
        };
    }

    private async Task<string> RespondAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var report = JsonNode.Parse(await request.Content!.ReadAsStringAsync(cancellationToken))!;
        var node = request.RequestUri!.Host.Split('.')[0];
        var how = _answers.GetValueOrDefault($"{report["token"]}") ?? _answers.GetValueOrDefault(node, "usual");
        _reports.Writer.TryWrite(report);
        AskedOf(node).TrySetResult();
        return await AnswerAsync(how, cancellationToken);
    }

    private TaskCompletionSource AskedOf(string node) =>
        _asked.GetOrAdd(node, static _ => new(TaskCreationOptions.RunContinuationsAsynchronously));

    private async Task<HttpStatusCode> SendAsync(
        string? token, string attempt, string secret,
        HttpCompletionOption until = HttpCompletionOption.ResponseHeadersRead)
    {
        var now = TimeProvider.System.GetUtcNow();
        using var client = new HttpClient();
        using var body = new StringContent(Body, Encoding.UTF8, "application/json");
        var signature = new StandardWebhook(secret).Sign("1-1", now, Body);
        client.DefaultRequestHeaders.Add("webhook-id", "1-1");
        client.DefaultRequestHeaders.Add("webhook-timestamp", $"{now.ToUnixTimeSeconds()}");
        client.DefaultRequestHeaders.Add("webhook-signature", signature);
        client.DefaultRequestHeaders.Add("X-Xcron-Attempt", attempt);
        client.DefaultRequestHeaders.Add("X-Xcron-Heartbeat", "1");
        client.DefaultRequestHeaders.Add("X-Xcron-Report-Token", token);
        var url = new Uri($"{_application.Urls.Single()}/jobs/icbc");
        var head = new FullSignature(null).HeadsOf(
            "POST", url.Authority, url.PathAndQuery,
            client.DefaultRequestHeaders.ToDictionary(static one => one.Key, static one => one.Value.Single())).First();
        client.DefaultRequestHeaders.Add(
            FullSignature.Header,
            new CallbackSignature([secret], TimeProvider.System).Sign([.. head, .. Encoding.UTF8.GetBytes(Body)]));
        using var request = new HttpRequestMessage(HttpMethod.Post, url);
        request.Content = body;
        using var response = await client.SendAsync(request, until);
        return response.StatusCode;
    }

    private async Task<JsonNode> NextAsync(Func<JsonNode, bool> matches)
    {
        using var limit = new CancellationTokenSource(Limit);
        return await _reports.Reader.ReadAllAsync(limit.Token).FirstAsync(matches, limit.Token);
    }

    /// <summary>A call of the handler, which goes on until the test ends it.</summary>
    private sealed record Work(string Bank, Order Order, XCronRun Run, Ledger Ledger, CancellationToken Stop)
    {
        public TaskCompletionSource<(string How, string Text)> End { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    internal sealed class Ledger(IHttpContextAccessor accessor) : IDisposable
    {
        public string Path { get; } = accessor.HttpContext!.Request.Path;

        public bool IsDisposed { get; private set; }

        public void Dispose() => IsDisposed = true;
    }
}
