using System.Globalization;
using System.Net;
using Google.Protobuf;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Store;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>All of firing on one node, orders with retry.for, and a shop whose responses a test chooses.</summary>
internal sealed class ShopFiring : IDisposable
{
    /// <summary>In place of a status: no response ever comes.</summary>
    public const int Hangs = -1;

    public const long DayMs = 86_400_000;

    private readonly Dictionary<long, long> _dueMs = [];
    private readonly Dictionary<long, List<Call>> _callsOf = [];
    private readonly FiringOptions _options;
    private readonly long _startMs;

    public ShopFiring(FiringOptions? options = null)
    {
        Firing = new VirtualFiring(_options = options ?? new(), AnswerAsync);
        _startMs = Firing.NowMs + 3000;
        Firing.GoOn(TimeSpan.FromSeconds(3));
    }

    public VirtualFiring Firing { get; private set; }

    /// <summary>In the order in which they began. All times are milliseconds since the start of the test.</summary>
    public List<Call> Calls { get; } = [];

    public Func<Call, (int Status, int AfterMs)> Respond { get; set; } = static _ => (200, 10);

    /// <summary>What each response has in Retry-After, or null.</summary>
    public string? RetryAfter { get; set; }

    private long NowMs => Firing.NowMs - _startMs;

    public void Dispose() => Firing.Dispose();

    public List<long> Create(int count, Func<int, long> dueMs, Action<TaskDefinition>? change = null)
    {
        var ids = Enumerable.Range(_dueMs.Count + 1, count).Select(static id => (long)id).ToList();
        foreach (var (index, id) in ids.Index())
        {
            var task = Sample.OneShot($"http://shop/orders/{id}/cancel?key={id}");
            task.RetryForMs = DayMs;
            change?.Invoke(task);
            Firing.Log.Create(id, _startMs + (_dueMs[id] = dueMs(index)), task);
            _callsOf[id] = [];
        }

        return ids;
    }

    public void SetQueue(SetQueue queue) => Firing.Log.Apply(TaskCommands.EncodeQueue(queue));

    public void Serve(ModelService.Take service) => Respond = call => ResponseOf(service, call);

    public static (int Status, int AfterMs) ResponseOf(ModelService.Take service, Call call)
    {
        var (isServed, endMs) = service(call.AtMs);
        return (isServed ? 200 : 503, (int)Math.Ceiling(endMs - call.AtMs));
    }

    /// <summary>
    /// Accepts a long job, whose worker reports later. The status is what a handler would have responded: 200 succeeds,
    /// 410 gives up, and <see cref="Hangs"/> stays silent.
    /// </summary>
    public (int Status, int AfterMs) Accept(Call call, int status, int afterMs)
    {
        var secret = ByteString.CopyFrom(Find(call.Task).Run!.Job!.NewestSecret);
        if (status != Hangs)
            Firing.Agenda.After(afterMs, Report);
        return (202, 1);

        void Report() => Firing.Log.Apply(TaskCommands.EncodeReport(new ReportRun
        {
            TaskId = call.Task, Secret = secret, Status = status == 200 ? ReportStatus.Ok : ReportStatus.Failed,
            NoRetry = status == 410, NowMs = Firing.NowMs, ExpireAtMs = Firing.NowMs + DayMs,
        }));
    }

    /// <summary>Returns the second at which so many runs have succeeded, or the limit.</summary>
    public int GoOnUntilDone(int runs, int maxSeconds)
    {
        while (Firing.Log.Tasks.Counters.RunsOk < runs && NowMs < maxSeconds * 1000L)
            GoOnTo(NowMs + 1000);
        return (int)(NowMs / 1000);
    }

    public void GoOnTo(long atMs) => Firing.GoOn(TimeSpan.FromMilliseconds(atMs - NowMs));

    public void ReplaceNode(long downMs)
    {
        using var former = Firing;
        Firing = new VirtualFiring(_options, AnswerAsync, former, downMs);
    }

    public TaskRecord Find(long id) => Firing.Log.Tasks.Find(new TaskId(id))!;

    public TaskPhase PhaseOf(long id) => Find(id).Phase;

    public List<Call> CallsOf(long id) => _callsOf[id];

    public long LatenessOf(long id) => (CallsOf(id).FirstOrDefault()?.AtMs ?? int.MaxValue) - _dueMs[id];

    public List<Call> RetriesBetween(long fromMs, long toMs) =>
        Calls.FindAll(call => call.Number > 1 && fromMs <= call.AtMs && call.AtMs < toMs);

    private Task<HttpResponseMessage> AnswerAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var task = long.Parse(request.Headers.GetValues("X-Xcron-Task-Id").Single(), CultureInfo.InvariantCulture);
        var call = new Call(task, CallsOf(task).Count + 1, request.RequestUri!.PathAndQuery, NowMs);
        Calls.Add(call);
        CallsOf(task).Add(call);
        var (status, afterMs) = Respond(call);
        var answer = new TaskCompletionSource<HttpResponseMessage>();
        cancellationToken.Register(() => answer.TrySetCanceled(cancellationToken));
        if (status == Hangs)
            return answer.Task;

        var response = new HttpResponseMessage((HttpStatusCode)status);
        if (RetryAfter is not null)
            response.Headers.TryAddWithoutValidation("Retry-After", RetryAfter);
        Firing.Agenda.After(afterMs, () => answer.TrySetResult(response));
        return answer.Task;
    }

    /// <param name="Task">Its order.</param>
    /// <param name="Number">1 for the first request of that order.</param>
    /// <param name="Path">With the query.</param>
    /// <param name="AtMs">When it began.</param>
    internal sealed record Call(long Task, int Number, string Path, long AtMs);
}
