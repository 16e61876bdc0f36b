using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using XCron.Daemon.Hosting;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Node.Tls;
using XCron.Daemon.State.Machine;

namespace bench.Counts;

/// <summary>
/// The daemon's whole <see cref="Scheduler"/> on the calling thread, so that it does the same work each time. It has no
/// web server, no log and no HTTP client.
/// </summary>
internal sealed class OneThreadNode : SynchronizationContext, IDisposable
{
    /// <summary>At this path, the first attempt of each run fails.</summary>
    public const string FailsOnce = "/fails-once";

    private static readonly DateTimeOffset Start = new(2027, 1, 4, 12, 0, 0, TimeSpan.Zero);

    private readonly Queue<(SendOrPostCallback Work, object? State)> _posted = new();
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("xcron-counts-");
    private readonly SteppedClock _clock = new(Start);
    private readonly BareExchange _exchange = new();
    private readonly DaemonMetrics _metrics = new();
    private readonly WillingService _service = new();
    private readonly InlineHistory _history;
    private readonly Scheduler _scheduler;

    public OneThreadNode()
    {
        SetSynchronizationContext(this);
        var (options, log) = (new XCronOptions { Self = "127.0.0.1:8899" }, new InstantLog());
        _scheduler = new Scheduler(options, new SchedulerEnvironment
        {
            Raft = log,
            Dialer = log,
            CheckPeer = static _ => default,
            Peer = PartOptions.Peer(options),
            Clock = _clock,
            Incarnation = 1,
            Random = new Random(1),
            CallbackTls = new CallbackTls(new(), NullLoggerFactory.Instance, _clock),
            HistoryStore = _history = new InlineHistory(_folder.FullName),
            Loggers = NullLoggerFactory.Instance,
            FiringMetrics = new FiringMeters(_metrics),
            Machine = static () => new(),
            RequestFinished = _metrics.RequestFinished,
            Targets = _service,
            Start = StartLaterAsync,
        });
        log.State = _scheduler.State;
        _scheduler.Start(CancellationToken.None);
        RunUntil(() => _scheduler.ApiParts.TimeSettled.IsCompleted && _scheduler.Readiness.ReasonNotReady() is null);
    }

    public DateTimeOffset Now => _clock.GetUtcNow();

    public SchedulerState State => _scheduler.State;

    /// <summary>Makes a call of the API, and returns the status of its response.</summary>
    public int Call(string path, byte[] body)
    {
        var context = _exchange.Begin(path, body);
        return _scheduler.Api.HandleAsync(context).IsCompletedSuccessfully
            ? context.Response.StatusCode
            : throw new InvalidOperationException($"{path} has not responded at once.");
    }

    public void Advance(TimeSpan step) => _clock.Advance(step);

    /// <summary>Lets the timing loop take in the new tasks.</summary>
    public void RunTimingOnce() => _scheduler.Firing.RunTimingOnce();

    /// <summary>Runs all loops. Time passes only while they have nothing to do.</summary>
    public void RunUntil(Func<bool> isDone)
    {
        var limit = Now.AddMinutes(1);
        while (!isDone())
        {
            if (Now > limit)
                throw new TimeoutException($"The node is stuck: {_scheduler.Firing.Figures}");
            if (_scheduler.Firing.RunTimingOnce() > 0 && _posted.Count == 0)
                _clock.Advance(TimeSpan.FromMilliseconds(1));
            for (var count = _posted.Count; count > 0 && _posted.TryDequeue(out var next); count--)
                next.Work(next.State);
        }
    }

    /// <summary>Returns when the history has written its rows.</summary>
    public void WriteHistory()
    {
        var writing = _scheduler.State.BeforeSnapshotEnds!(CancellationToken.None);
        RunUntil(() => writing.IsCompleted);
    }

    public override void Post(SendOrPostCallback d, object? state) => _posted.Enqueue((d, state));

    public void Dispose()
    {
        _service.Dispose();
        _metrics.Dispose();
        _history.Dispose();
        _folder.Delete(recursive: true);
    }

    private static async Task StartLaterAsync(Func<Task> work)
    {
        await Task.Yield();
        await work();
    }

    private sealed class WillingService : HttpMessageHandler
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            await Task.Yield();
            var fails = request.RequestUri!.AbsolutePath == FailsOnce
                && request.Headers.NonValidated["X-Xcron-Attempt"].ToString() == "1";
            return new HttpResponseMessage(fails ? HttpStatusCode.InternalServerError : HttpStatusCode.OK);
        }
    }
}
