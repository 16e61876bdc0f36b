using System.IO.Pipelines;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Api.Http;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.Api.Operations.Memory;
using XCron.Daemon.Api.Operations.Runs;
using XCron.Daemon.Api.Operations.Warnings;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Cluster;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.Node.Problems;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Text.Errors;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api;

/// <summary>The API without a server: requests go in as contexts.</summary>
internal sealed class ApiHost
{
    private readonly List<AlertDestination> _alertTargets = [];

    /// <param name="maxRequestBytes">As in the configuration.</param>
    /// <param name="state">The real state, instead of one that a test may fill.</param>
    /// <param name="keys">Those that open it; none by default.</param>
    /// <param name="audit">Hears who changed what; null: nobody does.</param>
    public ApiHost(
        int maxRequestBytes = ApiSettings.DefaultMaxRequestBytes, SchedulerState? state = null, ApiKeys? keys = null,
        List<string>? audit = null)
    {
        Replica = new InMemoryReplica(state is null ? Tasks.Apply : new AppliedLog(state).Apply);
        ITaskReader tasks = state is null ? Tasks : state;
        var runs = new RecentRuns(tasks);
        state?.Observe(runs);
        var settings = new ApiSettings
        {
            RefuseTarget = static target => target.Host == "169.254.169.254" ? "169.254.0.0/16 is denied" : null,
            DefaultTimezone = "Asia/Shanghai",
            Version = "0.2.0",
            CompletedRetention = TimeSpan.FromHours(24),
            MaxRequestBytes = maxRequestBytes,
            RequestTimeout = TimeSpan.Zero,
        };
        Parts = new ApiParts
        {
            State = new StateAccess
            {
                Replica = Replica,
                Tasks = tasks,
                Time = Time,
                RaiseVersion = static _ => Task.FromResult<MemberOutcome>(new MemberOutcome.Done()),
                AwaitSendBarrier = _ =>
                {
                    SendBarriers++;
                    return Task.CompletedTask;
                },
            },
            Settings = settings,
            Budget = new MemoryBudget
            {
                RefuseGrowth = more => NoMemory ?? (tasks.TaskBytes + more < MaxTaskBytes ? null : Full),
                MaxTaskBytes = () => MaxTaskBytes,
                MaxMessageBytes = static () => ReportRules.MaxMessageBytes,
            },
            Runs = runs,
            Cluster = Cluster,
            Problems = new ProblemScope
            {
                Tasks = tasks,
                Runs = runs,
                Time = Time,
                Zone = settings.DefaultZone,
                Slots = settings.Slots,
                FailedRetention = settings.FailedRetention,
                LateAfter = settings.ReadLateAfter,
                MemoryLimitBytes = () => MaxTaskBytes,
                NameOfAddress = hash => _alertTargets.Find(target => target.Hash == hash)?.Name,
            },
            ChangeMembers = static (_, _, _) => Task.FromResult<MemberOutcome>(new MemberOutcome.Done()),
            Sender = new TestSender
            {
                TestOnAllNodes = static (_, _) => Task.FromResult<(string, CallbackTest)[]>([]),
                TestCallback = static (_, _) =>
                    Task.FromResult(new CallbackTest(false, 0, "this node does not send", TimeSpan.Zero, "")),
                AlertTargets = () => _alertTargets,
            },
            Rates = () => Rates,
            Keys = keys ?? ApiKeys.Off,
            Keyless = new KeylessAccess(new AddressTrust([], Time), Time, NullLogger.Instance),
            TimeSettled = Task.CompletedTask,
            RefuseAll = static () => null,
            Observers = new ApiObservers
            {
                Audit = audit is null ? null : new AuditTrail(keys ?? ApiKeys.Off, new Listener<AuditTrail>(audit)),
                Warnings = new WarningLog((task, _) => Warned.Add(task)),
                ReportDefect = (id, path, exception) => Defects.Add((id, path, exception)),
                NoteOutage = static () => { },
                RequestFinished = static (_, _) => { },
            },
        };
        Endpoints = new ApiEndpoints(Parts);
    }

    public FixedTime Time { get; } = new();

    public InMemoryTasks Tasks { get; } = new();

    public FixedCluster Cluster { get; } = new();

    public InMemoryReplica Replica { get; }

    public ApiParts Parts { get; }

    public ApiEndpoints Endpoints { get; }

    public RateStats? Rates { get; set; }

    /// <summary>What creates are refused with.</summary>
    public ApiError? NoMemory { get; set; }

    public long MaxTaskBytes { get; set; } = long.MaxValue;

    private static ApiError Full => new(ApiCode.Overloaded, NodeRefusals.MemoryFull(false, 2, 1, "this node"));

    /// <summary>Whose catching up was waited for.</summary>
    /// <summary>How often an answer waited until nobody starts an attempt of a deleted task.</summary>
    public int SendBarriers { get; private set; }

    public List<(Guid RequestId, string Path, Exception Exception)> Defects { get; } = [];

    /// <summary>The task of each warning in the log.</summary>
    public List<TaskId> Warned { get; } = [];

    /// <summary>Of a test message the first refuses, the second takes it, and further ones have had too many.</summary>
    public void AddAlertDestination(string name, ulong hash, string prefix = "")
    {
        var test = _alertTargets.Count switch
        {
            0 => new CallbackTest(false, 500, "HTTP 500", TimeSpan.FromMilliseconds(200), "no"),
            1 => new CallbackTest(true, 200, "", TimeSpan.FromMilliseconds(200), ""),
            _ => null,
        };
        var limit = NamePrefix.TryParse(prefix, out var parsed) ? parsed : null;
        _alertTargets.Add(new AlertDestination(name, hash, limit, _ => Task.FromResult(test)));
    }

    public Task<ApiAnswer> PostAsync(string path, string body) => SendAsync(Request("POST", path, body));

    public Task<ApiAnswer> GetAsync(string path) => SendAsync(Request("GET", path));

    /// <summary>A state whose creates get the ids 1001, 1002, …</summary>
    public static SchedulerState NewState(ClusterVersion version = ClusterVersions.Newest) =>
        new(new TaskIdSequence { SinceMs = long.MaxValue / 2 }.After(1000), version);

    public static DefaultHttpContext Request(string method, string target, string? body = null) =>
        Request(method, target, body is null ? null : Encoding.UTF8.GetBytes(body));

    public static DefaultHttpContext Request(string method, string target, byte[]? body)
    {
        var query = target.IndexOf('?');
        var context = new DefaultHttpContext();
        context.Request.Method = method;
        context.Request.Host = new HostString("xcron.test", 8000);
        context.Request.Path = query < 0 ? target : target[..query];
        context.Request.QueryString = new QueryString(query < 0 ? null : target[query..]);
        context.Response.Body = new MemoryStream();
        if (body is null)
            return context;
        body = WithAndWithoutTypeAttribute.Adapt(context.Request.Path, body);
        context.Request.Body = new MemoryStream(body);
        context.Request.ContentLength = body.Length;
        return context;
    }

    /// <summary>A body that comes in pieces and without a length.</summary>
    public static DefaultHttpContext ChunkedRequest(
        string target, byte[] body, int pieceBytes, Exception? endsWith = null)
    {
        var context = Request("POST", target, (byte[]?)null);
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0, minimumSegmentSize: 16));
        foreach (var piece in WithAndWithoutTypeAttribute.Adapt(context.Request.Path, body).Chunk(pieceBytes))
        {
            piece.CopyTo(pipe.Writer.GetMemory(pieceBytes));
            pipe.Writer.Advance(piece.Length);
        }

        pipe.Writer.Complete(endsWith);
        context.Features.Set<IRequestBodyPipeFeature>(new BodyPipe(pipe.Reader));
        return context;
    }

    public async Task<ApiAnswer> SendAsync(DefaultHttpContext context)
    {
        await Endpoints.HandleAsync(context);
        return await ReadAsync(context);
    }

    public static async Task<ApiAnswer> ReadAsync(DefaultHttpContext context)
    {
        await context.Response.CompleteAsync();
        var text = Encoding.UTF8.GetString(((MemoryStream)context.Response.Body).ToArray());
        var headers = context.Response.Headers.ToDictionary(header => header.Key, header => header.Value.ToString());
        var answer = new ApiAnswer(context.Response.StatusCode, headers, text);
        AssertEnvelope(answer);
        AnswerSchemas.Check(context.Request.Path, answer);
        return answer;
    }

    /// <summary>The one task of the last command proposed.</summary>
    public CreateTask LastCreated() => TaskCommand.Parser.ParseFrom(Replica.Proposed[^1]).Create.Tasks.Single();

    public TaskDefinition LastDefinition() => TaskDefinition.Parser.ParseFrom(LastCreated().Definition);

    /// <summary>What holds of every answer there is.</summary>
    private static void AssertEnvelope(ApiAnswer answer)
    {
        var names = answer.Envelope.EnumerateObject().Select(property => property.Name).ToArray();
        var uuid = answer.Envelope.GetProperty("uuid").GetString();
        using (Assert.EnterMultipleScope())
        {
            string[] first = answer.Code == 0 ? ["uuid", "code", "data"] : ["uuid", "code", "reason", "message"];
            Assert.That(names.Take(first.Length), Is.EqualTo(first));
            Assert.That(
                string.Concat(names.Skip(first.Length)),
                first.Contains("message") ? Does.Match("^(field)?(form_message)?(data)?$") : Is.Empty);
            Assert.That(answer.Status == 200, Is.EqualTo(answer.Code == 0), "status 200 where code is 0");
            Assert.That(Guid.TryParseExact(uuid, "D", out _), "uuid");
            Assert.That(answer.Headers["X-Request-Id"], Is.EqualTo(uuid));
            Assert.That(answer.Headers["Content-Type"], Is.EqualTo("application/json"));
            var length = Encoding.UTF8.GetByteCount(answer.Text);
            Assert.That(answer.Headers["Content-Length"], Is.EqualTo(length.ToString()));
            Assert.That(answer.Headers.ContainsKey("Retry-After"), Is.EqualTo(answer.Code is 1050 or 1051));
        }
    }

    private sealed class BodyPipe(PipeReader reader) : IRequestBodyPipeFeature
    {
        public PipeReader Reader => reader;
    }
}
