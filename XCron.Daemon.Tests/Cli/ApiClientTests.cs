using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Cli;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Tests.EndToEnd;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Text;
using XCron.Raft;
using XCron.Raft.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

/// <summary>When a call goes to the next node. One server plays all nodes; the path says how each fails.</summary>
[Category("EndToEnd")]
internal sealed class ApiClientTests
{
    private const string FirstLine = "{\"format\":\"xcron-backup\",\"version\":1}\n";
    private const string LastLine = "{\"end\":true,\"tasks\":0}\n";

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);
    private static readonly Terminal Silent = new(Stream.Null, Stream.Null, Stream.Null, TimeProvider.System);

    private readonly ConcurrentQueue<string> _asked = [];
    private readonly TaskCompletionSource _longCall = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private WebApplication _server = null!;
    private volatile bool _hasBegun;
    private volatile bool _isAskedWho;

    [OneTimeSetUp]
    public async Task StartAsync()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        _server = builder.Build();
        _server.Run(RespondAsync);
        await _server.StartAsync();
    }

    [SetUp]
    public void Forget()
    {
        _asked.Clear();
        _hasBegun = _isAskedWho = false;
    }

    [OneTimeTearDown]
    public async Task StopAsync() => await _server.DisposeAsync();

    [Test]
    public async Task A_token_that_one_node_cannot_check_goes_to_the_next()
    {
        var token = KeySource.Find(null, static _ => "a.signed.token", Stream.Null);
        using var api = new ApiClient(
            SettingsOf("keyless", "well") with { ApiKey = token }, Silent, new ManualClock(0), CancellationToken.None);

        await api.SendAsync<RawJson>(ApiRequest.Post("runTask", new JsonObject(), isRepeatable: false));

        Assert.That(_asked, Is.EqualTo(["keyless", "well"]));
    }

    [Test]
    public void The_size_limit_of_a_proxy_is_named()
    {
        using var api = Connect("narrow");

        var error = Assert.CatchAsync<CommandException>(
            () => api.SendAsync<RawJson>(ApiRequest.Post("runTask", new JsonObject(), isRepeatable: false)));

        Assert.That(error.Message, Does.Contain("a proxy").And.Contain("too large"));
        Assert.That(error.Details, Has.One.Contains("client_max_body_size"));
    }

    [TestCase("down", false)]
    [TestCase("leaderless", false)]
    [TestCase("reworded", false)]
    [TestCase("unconfirmed", true)]
    [TestCase("dying", true)]
    [TestCase("proxy", true)]
    public async Task A_change_goes_to_the_next_node_if_that_is_safe_and_the_client_stays_there(
        string node, bool isRepeatable)
    {
        using var api = Connect(node, "well");

        await api.SendAsync<RawJson>(ApiRequest.Post("runTask", new JsonObject(), isRepeatable));
        await api.SendAsync<RawJson>(ApiRequest.Get("stats"));

        string[] expected = node == "down" ? ["well", "well"] : [node, "well", "well"];
        Assert.That(_asked, Is.EqualTo(expected));
    }

    [TestCase("unconfirmed")]
    [TestCase("dying")]
    [TestCase("proxy")]
    public async Task A_change_that_may_have_been_made_is_not_sent_again(string node)
    {
        // The change then uses an open connection, after whose end HTTP clients like to try again by themselves.
        using var api = Connect(node, "well");
        await api.SendAsync<RawJson>(ApiRequest.Get("whoami"));

        var error = Assert.CatchAsync<CommandException>(
            () => api.SendAsync<RawJson>(ApiRequest.Post("runTask", new JsonObject(), isRepeatable: false)));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(error!.Exit, Is.EqualTo(ExitCode.Unavailable));
        Assert.That(error.Message, Does.Contain("the outcome is unknown"));
        Assert.That(_asked, Is.EqualTo(new[] { node }));
    }

    [Test]
    public async Task A_run_with_a_body_goes_to_no_second_node()
    {
        var shell = new FakeShell($"{AddressOf("dying")}/dying,{AddressOf("well")}/well") { Time = new ManualClock(0) };

        var outcome = await shell.RunAsync("run", "7", "--body", "{}");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((outcome.Exit, _asked.Count), Is.EqualTo((ExitCode.Unavailable, 1)));
        Assert.That(outcome.Errors, Does.Contain("the outcome is unknown"));
    }

    [Test]
    public void A_change_that_was_partly_written_is_not_sent_again_whatever_the_message_says()
    {
        using var api = Connect("halfway", "well");

        var error = Assert.CatchAsync<ApiException>(
            () => api.SendAsync<RawJson>(ApiRequest.Post("runFailed", new JsonObject(), isRepeatable: false)));

        Assert.That(error!.Envelope.Reason, Is.EqualTo("partly_written"));
        Assert.That(_asked.Single(), Is.EqualTo("halfway"));
    }

    [TestCase("east", "west")]
    [TestCase("down", "west", "east")]
    public void A_call_does_not_fail_over_between_two_clusters(params string[] nodes)
    {
        using var api = Connect(nodes);

        var error = Assert.CatchAsync<CommandException>(() => api.SendAsync<RawJson>(ApiRequest.Get("stats")));

        Assert.That(error!.Message, Does.Contain("different clusters"));
        Assert.That(error.Details, Has.Some.EndsWith("/east: cluster east").And.Some.EndsWith("/west: cluster west"));
        Assert.That(_asked, Does.Not.Contain("west"));
    }

    [Test]
    public void If_no_node_works_the_error_names_each()
    {
        using var api = Connect("down", "proxy");

        var error = Assert.CatchAsync<CommandException>(() => api.OpenAsync(ApiRequest.Get("backup")));

        Assert.That(error!.Exit, Is.EqualTo(ExitCode.Unavailable));
        Assert.That(error.Details, Has.Some.Contain("/down: ").And.Some.Contain("not from xcron (HTTP 502)"));
    }

    [Test]
    public async Task A_change_passes_over_a_silent_node_after_a_second()
    {
        var clock = new ManualClock(0);
        using var api = new ApiClient(SettingsOf("frozen", "well"), Silent, clock, CancellationToken.None);
        var call = api.SendAsync<RawJson>(ApiRequest.Post("runTask", new JsonObject(), isRepeatable: false));
        await clock.TimerWithinAsync(1000).WaitAsync(Limit);

        clock.Advance(1000);

        await call.WaitAsync(Limit);
        Assert.That((_asked.Single(), api.Node), Is.EqualTo(("well", $"{AddressOf("well")}/well")));
    }

    [TestCase("slow")]
    [TestCase("slow", "down")]
    [TestCase("down", "slow")]
    public async Task A_node_that_is_too_slow_to_say_who_it_is_still_gets_the_call(params string[] nodes)
    {
        var clock = new ManualClock(0);
        using var api = new ApiClient(SettingsOf(nodes), Silent, clock, CancellationToken.None);
        var call = api.SendAsync<RawJson>(
            ApiRequest.Post("runTask", new JsonObject(), isRepeatable: false) with { Timeout = TimeSpan.FromDays(1) });

        await Eventually.HoldsAsync(
            () =>
            {
                if (_isAskedWho)
                {
                    _isAskedWho = false;
                    clock.Advance(2000);
                }

                return Task.FromResult(call.IsCompleted);
            },
            () => "the call still waits");

        await call;
        Assert.That(_asked.Single(), Is.EqualTo("slow"));
    }

    [Test]
    public void A_node_that_never_responds_is_given_up()
    {
        using var api = new ApiClient(SettingsOf("frozen"), Silent, TimeProvider.System, CancellationToken.None);
        var request = ApiRequest.Get("stats") with { Timeout = TimeSpan.FromMilliseconds(100) };

        var error = Assert.CatchAsync<CommandException>(() => api.SendAsync<RawJson>(request));

        Assert.That(error!.Details, Has.Some.Contain("no response within 0.1 s"));
    }

    [Test]
    public void A_repeatable_change_that_no_node_confirms_has_an_unknown_outcome()
    {
        using var api = Connect("dying", "leaderless");

        var error = Assert.CatchAsync<CommandException>(
            () => api.SendAsync<RawJson>(ApiRequest.Post("apply", new JsonObject(), isRepeatable: true)));

        Assert.That(error!.Message, Does.Contain("the outcome is unknown"));
        Assert.That(error.Details, Has.Some.Contain("--dry-run"));
    }

    [Test]
    public async Task Ctrl_C_during_a_change_says_that_the_outcome_is_unknown([Values] bool isDryRun)
    {
        using var interrupt = new CancellationTokenSource();
        using var errors = new MemoryStream();
        var terminal = new Terminal(Stream.Null, Stream.Null, errors, TimeProvider.System);
        using var api = new ApiClient(SettingsOf("busy"), terminal, TimeProvider.System, interrupt.Token);
        var call = api.SendAsync<RawJson>(ApiRequest.Post("apply", new JsonObject { ["dry_run"] = isDryRun }, true));
        await UntilAskedAsync();

        await interrupt.CancelAsync();

        Assert.CatchAsync<OperationCanceledException>(() => call);
        Assert.That(
            Encoding.UTF8.GetString(errors.ToArray()),
            isDryRun ? Is.Empty : Does.Contain("the outcome is unknown").And.Contain("--dry-run"));
    }

    [Test]
    public async Task An_upload_without_end_leaves_a_node_that_has_stopped_reading()
    {
        var clock = new ManualClock(0);
        using var api = new ApiClient(SettingsOf("deaf", "well"), Silent, clock, CancellationToken.None);
        var piece = new ReadOnlyMemory<byte>(new byte[64 * 1024]);
        var bodies = new Queue<int>([int.MaxValue, 1]);
        var call = api.SendAsync<RawJson>(new ApiRequest("import")
        {
            Body = () => AsyncEnumerable.Repeat(piece, bodies.Dequeue()),
            IsRepeatable = true,
            Timeout = TimeSpan.FromDays(1000),
        });
        await UntilAskedAsync();

        await PassUntilAsync(clock, () => bodies.Count == 0);

        await call;
        Assert.That(api.Node, Does.EndWith("/well"));
    }

    [Test]
    public async Task A_backup_that_falls_silent_comes_from_the_next_node()
    {
        var (clock, folder) = (new ManualClock(0), Directory.CreateTempSubdirectory("xcron-frozen-"));
        var shell = new FakeShell(string.Join(',', SettingsOf("halting", "whole").Nodes)) { Time = clock, Width = 200 };
        using var command = shell.Start("backup", Path.Combine(folder.FullName, "x.jsonl"));
        await Eventually.HoldsAsync(() => Task.FromResult(command.Errors.Length > 0), () => "it shows no progress");

        await PassUntilAsync(clock, () => command.Errors.Contains("trying the next node", StringComparison.Ordinal));

        var outcome = await command.EndAsync();
        var saved = folder.GetFiles().Select(file => File.ReadAllText(file.FullName)).ToList();
        folder.Delete(recursive: true);
        Assert.That(outcome.Exit, Is.Zero, outcome.Errors);
        Assert.That(saved, Is.EqualTo(new[] { FirstLine + LastLine }));
    }

    [Test]
    public async Task The_proxy_of_XCRON_PROXY_gets_every_call_with_its_password()
    {
        var proxy = _server.Urls.Single().Replace("//", "//me:p%40ss@", StringComparison.Ordinal);
        var settings = new ConnectionSettings([$"{AddressOf("down")}/well"], null)
        {
            Proxy = ConnectionSettings.ReadProxy(null, name => name == "XCRON_PROXY" ? proxy : null),
        };
        using var api = new ApiClient(settings, Silent, TimeProvider.System, CancellationToken.None);

        await api.SendAsync<RawJson>(ApiRequest.Post("runTask", new JsonObject(), isRepeatable: false));

        Assert.That(_asked, Is.EqualTo(new[] { $"Basic {Convert.ToBase64String("me:p@ss"u8)}", "well" }));
    }

    [Test]
    public async Task A_task_whose_next_run_moves_to_a_later_page_is_listed_once()
    {
        using var api = Connect("well");

        var tasks = await api.ListTasks([("order", "next_run")]).ReadAsync().ToListAsync();

        Assert.That(tasks.Select(static task => task.Data.TaskId), Is.EqualTo(new[] { "1", "2", "3" }));
    }

    [Test]
    public async Task A_long_call_shows_its_progress_and_outlasts_its_timeout_while_it_moves_on()
    {
        var (clock, errors) = (new ManualClock(0), new MemoryStream());
        var terminal = new Terminal(Stream.Null, Stream.Null, errors, clock) { ErrorWidth = 80 };
        using var api = new ApiClient(SettingsOf("long"), terminal, clock, CancellationToken.None);
        var request = ApiRequest.Post("changeTasks", new JsonObject(), isRepeatable: false);

        var call = api.SendAsync<ProgressResponse>(request with { Tasks = 20, Timeout = TimeSpan.FromSeconds(4) });
        await clock.TimerWithinAsync(1000);
        for (var tasks = 1; tasks <= 10; tasks++)
        {
            // The clock moves only after the last figure was shown, so a busy machine is no silence.
            var shown = $" {tasks} task";
            clock.Advance(1000);
            await Eventually.HoldsAsync(() => Task.FromResult(Text().Contains(shown)), Text);
        }

        _longCall.SetResult();

        Assert.That((await call).Data.Tasks, Is.EqualTo(10));
        Assert.That(Text(), Does.Contain("50%  Went through 10 tasks"));

        string Text() => Encoding.UTF8.GetString(errors.ToArray());
    }

    /// <summary>Each question finds the call one task further.</summary>
    private async Task RespondToLongCallAsync(HttpContext context, Guid id)
    {
        if (context.Request.Headers.ContainsKey(ProgressResponse.Header))
            await _longCall.Task;
        else if (context.Request.Query.ContainsKey("id"))
            _asked.Enqueue("long");
        await ResponseWriter.DataAsync(context, id, new ProgressResponse { Tasks = _asked.Count });
    }

    /// <summary>The task 1 is on both pages.</summary>
    private static Task ListTasksAsync(HttpContext context, Guid id)
    {
        var isFirst = !context.Request.Query.ContainsKey("cursor");
        var tasks = (isFirst ? "12" : "31").Select(static task =>
            $$"""
            {"task_id": "{{task}}", "type": 1, "format": "* * * * *", "state": "scheduled", "create_time": "1",
             "next_run_time": null, "run_count": 0, "fail_count": 0, "last_run": null, "owner": null, "runs": [],
             "description": "", "recent": []}
            """);
        context.Response.ContentType = "application/json";
        return context.Response.WriteAsync(
            $$"""
            {"uuid": "{{id}}", "code": 0, "message": "",
             "data": {"tasks": [{{string.Join(',', tasks)}}], "next_cursor": {{(isFirst ? "\"next\"" : "null")}} } }
            """,
            context.RequestAborted);
    }

    /// <summary>The clock stands still afterwards, so the next node has all the time that it needs.</summary>
    private static async Task PassUntilAsync(ManualClock clock, Func<bool> isOver) => await Eventually.HoldsAsync(
        () =>
        {
            if (!isOver())
                clock.Advance(2500);
            return Task.FromResult(isOver());
        },
        () => "it still waits for the first node");

    /// <summary>A task without runs.</summary>
    private static Task ShowTaskAsync(HttpContext context, Guid id)
    {
        context.Response.ContentType = "application/json";
        return context.Response.WriteAsync(
            $$"""
            {"uuid": "{{id}}", "code": 0, "message": "", "data": {"task_id": "7",
             "type": 1, "format": "@daily", "state": "scheduled", "create_time": "1", "next_run_time": null,
             "run_count": 0, "fail_count": 0, "last_run": null, "owner": null, "runs": [],
             "description": "", "recent": [], "complete": true, "next_cursor": null} }
            """,
            context.RequestAborted);
    }

    private Task UntilAskedAsync() =>
        Eventually.HoldsAsync(() => Task.FromResult(!_asked.IsEmpty), () => "no request has come");

    /// <summary>The clock stands still, so a busy machine does not change the order of the nodes.</summary>
    private ApiClient Connect(params string[] nodes) =>
        new(SettingsOf(nodes), Silent, new ManualClock(0), CancellationToken.None);

    private ConnectionSettings SettingsOf(params string[] nodes) =>
        new([.. nodes.Select(node => $"{AddressOf(node)}/{node}")], null);

    private string AddressOf(string node) =>
        node == "down" ? $"http://127.0.0.1:{FreePorts.Take(1)[0]}" : _server.Urls.Single();

    private async Task RespondAsync(HttpContext context)
    {
        var (path, id) = (context.Request.Path.Value!.Split('/'), Guid.NewGuid());
        if (path[1] == "long" || context.Request.Query.ContainsKey("order"))
        {
            await (path[1] == "long" ? RespondToLongCallAsync(context, id) : ListTasksAsync(context, id));
            return;
        }

        if (path[^1] is "queryTask" or "listRuns")
        {
            await ShowTaskAsync(context, id);
            return;
        }

        if (path is [_, "east" or "west", .., "whoami"])
        {
            await ResponseWriter.DataAsync(
                context, id, new WhoAmIResponse { Role = "admin", Keys = false, ClusterId = path[1] });
            return;
        }

        if (path[^1] == "runTask"
            && await JsonNode.ParseAsync(context.Request.Body) is JsonObject body && body.ContainsKey("dry_run"))
        {
            var plan = new ChangeResponse { TaskId = "7", Running = false, Plan = "token" };
            await ResponseWriter.DataAsync(context, id, plan);
            return;
        }

        if (path[1] != "deaf")
            await context.Request.Body.CopyToAsync(Stream.Null, context.RequestAborted);
        if (context.Request.Headers.ProxyAuthorization is [{ } login])
            _asked.Enqueue(login);
        if (path[^1] != "whoami")
            _hasBegun = true;
        if (path is [_, "slow", .., "whoami"])
            _isAskedWho = true;
        var isFrozen = path is [_, "frozen", ..] or [_, "slow", .., "whoami"]
            || (_hasBegun && path[1] is "deaf" or "halting");
        if ((!isFrozen && path[^1] != "whoami") || path[^1] == "import")
            _asked.Enqueue(path[1]);
        switch (path[^1] != "whoami" ? path[1] : isFrozen ? "frozen" : "well")
        {
            case "whole" or "halting":
                await ResponseWriter.BeginLinesAsync(context, id);
                await context.Response.WriteAsync(isFrozen ? FirstLine : FirstLine + LastLine, context.RequestAborted);
                if (isFrozen)
                    goto case "frozen";
                break;
            case "well" or "west" or "slow":
                await ResponseWriter.DataAsync(context, id, new ReportResponse { Stop = false });
                break;
            case "leaderless" or "east":
                await ResponseWriter.ErrorAsync(context, id, WriteOutcome.NoMajority);
                break;
            case "unconfirmed":
                await ResponseWriter.ErrorAsync(context, id, WriteOutcome.Of(new ProposeOutcome.Unknown())!);
                break;
            case "keyless":
                await context.Response.WriteAsJsonAsync(new { uuid = id, code = ApiCode.NoKey, message = "no issuer" });
                break;
            case "reworded":
                await ResponseWriter.ErrorAsync(
                    context, id, WriteOutcome.NoMajority with { Text = Wording.Same("other words") });
                break;
            case "halfway":
                await ResponseWriter.ErrorAsync(context, id, WriteOutcome.NoMajority.AfterEarlierWrites());
                break;
            case "narrow":
                context.Response.StatusCode = StatusCodes.Status413PayloadTooLarge;
                break;
            case "proxy":
                context.Response.StatusCode = StatusCodes.Status502BadGateway;
                break;
            case "frozen":
            case "deaf" or "busy":
                using (var end = CancellationTokenSource.CreateLinkedTokenSource(
                    context.RequestAborted, _server.Lifetime.ApplicationStopping))
                {
                    await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, end.Token);
                }

                break;
            default:
                context.Abort();
                break;
        }
    }
}
