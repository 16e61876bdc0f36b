using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Api.Pauses;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Api;
using XCron.Daemon.Tests.Node.Firing;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>
/// The API, the state and the firing of one node on a manual clock, with a service whose responses a test chooses.
/// Unlike a real node, it also works below the floor. So a test can get data that the old rules of the state have made.
/// </summary>
internal sealed class JobWorld : IDisposable
{
    /// <summary>A full minute.</summary>
    public const long StartMs = 1_800_000_000_000;

    private readonly MemoryLog _log;
    private readonly MemoryReplica _replica;
    private readonly MemoryProposer _proposer;
    private readonly RecentRuns _runs;
    private readonly ApiEndpoints _api;
    private readonly PauseEnd _pauses;
    private SteppedNode _node;
    private ulong _nodes;

    public JobWorld(
        ClusterVersion version = ClusterVersions.Newest, int maxRequestBytes = ApiSettings.DefaultMaxRequestBytes,
        Func<ApiParts, ApiParts>? adapt = null)
    {
        _log = new MemoryLog(version);
        _replica = new MemoryReplica(_log);
        _proposer = new MemoryProposer(_log, _replica);
        _runs = new RecentRuns(_replica.Tasks) { Time = Clock };
        _replica.Observe(_runs);
        var parts = new ApiHost(maxRequestBytes).Parts;
        parts = adapt?.Invoke(parts) ?? parts;
        parts = parts with
        {
            State = parts.State with
            {
                Replica = _proposer,
                Tasks = _replica.Tasks,
                Time = Clock,
            },
            Runs = _runs,
            Problems = parts.Problems with
            {
                Tasks = _replica.Tasks, Runs = _runs, Time = Clock, Zone = parts.Settings.DefaultZone,
                FailedRetention = parts.Settings.FailedRetention, LateAfter = parts.Settings.ReadLateAfter,
            },
            Observers = parts.Observers with
            {
                NoteOutage = () => _node!.Timing.Outage.EndsNow(),
                ReportDefect = static (_, _, exception) => Assert.Fail(exception.ToString()),
            },
        };
        Parts = parts;
        (_api, _pauses) = (new ApiEndpoints(parts), new PauseEnd(parts.State, parts.Settings, static () => true));
        _node = StartNode();
    }

    public ManualClock Clock { get; } = new(StartMs);

    public ApiParts Parts { get; }

    public ITaskReader Tasks => _log.Tasks;

    public SchedulerState State => (SchedulerState)_log.Tasks;

    /// <summary>If false, no connection to the service can be made.</summary>
    public bool IsReachable { get; set; } = true;

    /// <summary>Those of the service. Without any, it is as if behind a proxy.</summary>
    public IPAddress[] Addresses { get; init; } = [];

    /// <summary>The login name that calls claim.</summary>
    public string User { get; set; } = "";

    public MemoryProposer Replica => _proposer;

    /// <summary>The session that owns all shards.</summary>
    public OwnerSession Self => _node.Self;

    public MemoryLog Log => _log;

    public int LogLength => _log.Entries.Count;

    public MemoryProposer Proposer => _proposer;

    public ReportThrottle Reports => _api.Reports;

    public List<Call> Calls { get; } = [];

    /// <summary>The status for a call, or null if its response is lost. By default 202.</summary>
    public Func<Call, Task<HttpStatusCode?>> Respond { get; set; } = Always(HttpStatusCode.Accepted);

    /// <summary>The body of the response to a call.</summary>
    public Func<Call, HttpContent> Content { get; set; } = static call => new StringContent($"I got {call.Token}");

    /// <summary>What each response has in Retry-After, or null.</summary>
    public int? RetryAfterSeconds { get; set; }

    public static Func<Call, Task<HttpStatusCode?>> Always(HttpStatusCode? status) => _ => Task.FromResult(status);

    /// <summary>Lets the time of a slow call pass. Nothing else happens meanwhile.</summary>
    public Func<Call, Task<HttpStatusCode?>> After(int seconds, HttpStatusCode? status) => _ =>
    {
        Clock.Advance(seconds * 1000L);
        return Task.FromResult(status);
    };

    public Task<ApiAnswer> PostAsync(string call, string body) => SendAsync("POST", call, body);

    public Task HandleAsync(HttpContext context) => _api.HandleAsync(context);

    public async Task<JsonElement> GetAsync(string call) => DataOf(await SendAsync("GET", call, null));

    /// <summary>Makes a call that must succeed, and lets the node act on it.</summary>
    public async Task<JsonElement> DoAsync(string call, string body)
    {
        var data = DataOf(await PostAsync(call, body));
        await StepAsync();
        return data;
    }

    /// <summary>The callback goes to a path with the name of the task. A format with "+" runs once.</summary>
    public Task<JsonElement> CreateAsync(string name, string format, string options = "") =>
        DoAsync("createTask", TaskOf(name, format, options));

    public static string TaskOf(string name, string format, string options = "") => $$"""
        {"type": {{(format[0] == '+' ? 2 : 1)}}, "name": "{{name}}", "format": "{{format}}",
         "callback": {"url": "http://shop.test/{{name}}"} {{(options.Length == 0 ? "" : ",")}} {{options}} }
        """;

    public Task<ApiAnswer> ReportAsync(Call call, string status, string more = "") =>
        PostAsync("reportRun", $$"""{"token": "{{call.Token}}", "status": "{{status}}" {{more}} }""");

    /// <summary>Makes a report that must succeed. Returns whether the worker is told to stop.</summary>
    public async Task<bool> StopsAsync(Call call, string status, string more = "")
    {
        var stops = DataOf(await ReportAsync(call, status, more)).GetProperty("stop").GetBoolean();
        await StepAsync();
        return stops;
    }

    /// <summary>The runs of a task, newest first.</summary>
    public async Task<JsonElement[]> RunsAsync(string name) =>
        [.. (await GetAsync($"listRuns?name={name}&limit=1000")).GetProperty("runs").EnumerateArray()];

    /// <summary>The statuses of the runs of a task, newest first and with spaces between them.</summary>
    public async Task<string> StatusesAsync(string name) =>
        string.Join(' ', (await RunsAsync(name)).Select(static run => run.GetProperty("status").GetString()));

    public async Task<string?> StateAsync(string name) =>
        (await GetAsync($"queryTask?name={name}")).GetProperty("state").GetString();

    /// <summary>The problems and notices of status, without those of the cluster that the test host makes up.</summary>
    public async Task<JsonElement[]> FindingsAsync()
    {
        var status = await GetAsync("status");
        return
        [
            .. status.GetProperty("problems").EnumerateArray().Concat(status.GetProperty("notices").EnumerateArray())
                .Where(static found => found.GetProperty("kind").GetString() is not ("clock_wrong" or "node_down")),
        ];
    }

    public List<Call> CallsOf(string name) => Calls.FindAll(call => call.Task == name);

    public Task StepWithoutWatchAsync() => _node.FollowAndStepAsync(6);

    public async Task StepAsync()
    {
        await _pauses.RunOnceAsync();
        await StepWithoutWatchAsync();
        await new DebtMonitor(_replica.Tasks, _proposer, _node.Self, Clock).RunOnceAsync(CancellationToken.None);
        _replica.Follow();
    }

    /// <summary>Lets time pass while the node works.</summary>
    public async Task PassAsync(double seconds)
    {
        const long StepMs = 250;
        for (var leftMs = (long)(seconds * 1000); leftMs > 0; leftMs -= StepMs)
        {
            Clock.Advance(Math.Min(StepMs, leftMs));
            await StepAsync();
        }
    }

    /// <summary>Waits until the lists of all runs show what was imported.</summary>
    public Task SeededAsync() => _runs.Seeded;

    /// <summary>Rebuilds the lists of all runs from the state, as after a start from a snapshot.</summary>
    public Task ReloadRunsAsync()
    {
        _runs.StateReplaced();
        return _runs.Seeded;
    }

    /// <summary>The node sends what is due, and has not recorded a result yet.</summary>
    public async Task SendAndHangAsync()
    {
        await _node.FollowAndClaimAsync();
        await _node.SendAsync();
    }

    /// <summary>The node sends what is due, and dies before it records a result.</summary>
    public async Task SendAndDieAsync()
    {
        await SendAndHangAsync();
        await RestartAsync(downSeconds: 0);
    }

    public Task RestartAsync(int downSeconds)
    {
        Clock.Advance(downSeconds * 1000L);
        _node = StartNode();
        return StepAsync();
    }

    public async Task<string> BackupAsync(string call = "backup")
    {
        var context = ApiHost.Request("GET", $"/xcron/{call}", (string?)null);
        await _api.HandleAsync(context);
        await context.Response.CompleteAsync();
        return System.Text.Encoding.UTF8.GetString(((MemoryStream)context.Response.Body).ToArray());
    }

    public async Task RaiseToAsync(ClusterVersion version) =>
        await _proposer.ProposeAsync(TaskCommands.EncodeRaise(version));

    public void Dispose() => _node.Dispose();

    private static JsonElement DataOf(ApiAnswer answer)
    {
        Assert.That(answer.Code, Is.Zero, answer.Text);
        return answer.Data;
    }

    private async Task<ApiAnswer> SendAsync(string method, string call, string? body)
    {
        var context = ApiHost.Request(method, $"/xcron/{call}", body);
        context.Request.Headers[ApiLimits.UserHeader] = User;
        await _api.HandleAsync(context);
        return await ApiHost.ReadAsync(context);
    }

    private SteppedNode StartNode()
    {
        var node = new SteppedNode(_nodes += 2, _replica, _proposer, Clock, seed: 1, new FakeTarget(ServeAsync));
        _log.AssignAll(node.Self);
        _replica.Follow();
        return node;
    }

    private async Task<HttpResponseMessage> ServeAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (!IsReachable)
            throw new HttpRequestException(HttpRequestError.ConnectionError);
        var address = (((AttemptRequest)request).Preference?.Order(Addresses) ?? Addresses).FirstOrDefault();
        Assert.That(CallbackStream.PassesLastCheck(address));
        var call = new Call(
            request.RequestUri!.AbsolutePath[1..], HeaderOf("Run-Id")!, HeaderOf("Scheduled-Time")!,
            HeaderOf("Report-Token"), HeaderOf("After-Run-Id"), Clock.NowMs - StartMs, HeaderOf("Heartbeat"))
        {
            Address = address,
            Body = request.Content is null ? "" : await request.Content.ReadAsStringAsync(cancellationToken),
        };
        Calls.Add(call);
        return await Respond(call) is { } status
            ? new HttpResponseMessage(status)
            {
                Content = Content(call),
                Headers = { RetryAfter = RetryAfterSeconds is { } wait ? new(TimeSpan.FromSeconds(wait)) : null },
            }
            : throw new HttpRequestException(HttpRequestError.ResponseEnded);

        string? HeaderOf(string name) =>
            request.Headers.TryGetValues($"X-Xcron-{name}", out var values) ? values.Single() : null;
    }

    /// <summary>A callback as the service saw it, this many milliseconds after the start.</summary>
    internal sealed record Call(
        string Task, string RunId, string Time, string? Token, string? AfterRunId, long AtMs, string? Heartbeat)
    {
        public string Body { get; init; } = "";

        public IPAddress? Address { get; init; }
    }
}
