using System.Globalization;
using System.Net;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Raft;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The users' services. A host's name says how it behaves; what arrives is entered in the history with the sender's
/// clock beside it.
/// </summary>
internal sealed class SimulatedTarget(SimulationWorld world)
{
    /// <summary>In place of a status: the connection is closed without a response.</summary>
    public const int Reset = -1;

    private readonly Dictionary<string, long> _refusingUntilMs = [];
    private readonly Dictionary<(string Host, NodeId Node), (long UntilMs, bool IsSilent)> _firewalls = [];
    private readonly SimulatedWorkers _workers = new(world);

    /// <summary>How many probes the nodes have made.</summary>
    public int Probes { get; private set; }

    /// <summary>The hosts that refuse half of all connections, at random.</summary>
    public HashSet<string> Erratic { get; } = [];

    /// <summary>Whether the hosts "silent" leave half of all requests without a response.</summary>
    public bool Hangs { get; set; } = true;

    /// <summary>How the host "shop" responds: the status, 0 for none ever, and how long it takes.</summary>
    public Func<TargetCall, (int Status, int DelayMs)> Shop { get; set; } = static _ => (200, 1);

    public HttpMessageHandler DoorOf(SchedulerProcess process) =>
        new FakeTarget((request, cancellationToken) => AnswerAsync(process, request, cancellationToken));

    /// <summary>The host takes no connection for so long.</summary>
    public void Refuse(string host, long ms) => _refusingUntilMs[host] = world.Time.NowMs + ms;

    /// <summary>The same for one node. A silent firewall lets the connection wait for its timeout.</summary>
    public void Block(string host, NodeId node, long ms, bool isSilent = false) =>
        _firewalls[(host, node)] = (world.Time.NowMs + ms, isSilent);

    private Task<HttpResponseMessage> ConnectAsync(bool isRefused, bool isSilent, CancellationToken cancellationToken)
    {
        const int TimeoutMs = 15_000;
        var connected = new TaskCompletionSource<HttpResponseMessage>();
        cancellationToken.Register(() => connected.TrySetCanceled(cancellationToken));
        world.Agenda.After(isSilent ? TimeoutMs : 1, () => _ = isRefused
            ? connected.TrySetException(new HttpRequestException("connection refused"))
            : connected.TrySetResult(new HttpResponseMessage()));
        return connected.Task;
    }

    private Task<HttpResponseMessage> AnswerAsync(
        SchedulerProcess process, HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.RequestUri!.Host == AlertHook.Host)
            return world.Alerts!.AnswerAsync(process, request.RequestUri, BodyOf(request));

        var host = request.RequestUri.Host.Split('.')[0].TrimEnd('0', '1', '2', '3', '4', '5', '6', '7', '8', '9');
        var firewall = _firewalls.GetValueOrDefault((request.RequestUri.Host, process.Session.Node));
        var isBlocked = firewall.UntilMs > world.Time.NowMs;
        var isRefused = isBlocked || _refusingUntilMs.GetValueOrDefault(request.RequestUri.Host) > world.Time.NowMs
            || (Erratic.Contains(request.RequestUri.Host) && world.Random.Next(2) == 0);
        if (request is ConnectionProbe)
        {
            Probes++;
            return ConnectAsync(isRefused, isBlocked && firewall.IsSilent, cancellationToken);
        }

        // This is how the sender knows that its request may have arrived.
        var isJob = host == SimulatedWorkers.Host;
        if (!isRefused && !CallbackStream.PassesLastCheck())
            return Task.FromException<HttpResponseMessage>(new WithheldException());
        var call = Enter(process, request, isRefused);

        // Goes on in the sender's context, since that is where it is awaited.
        var answered = new TaskCompletionSource<HttpResponseMessage>();
        if (isRefused)
            return ConnectAsync(isRefused, isBlocked && firewall.IsSilent, cancellationToken);

        var (status, delayMs) = isJob ? _workers.Take(call) : host == "shop" ? Shop(call) : Behave(host, call.Attempt);
        cancellationToken.Register(() =>
        {
            if (!answered.Task.IsCompleted)
                call.HungUpMs = world.History.NowMs;
            answered.TrySetCanceled(cancellationToken);
        });
        if (status is 0 or Reset)
        {
            // The connection breaks, or stays silent.
            if (status == Reset || (isJob && world.Random.Next(3) > 0))
                world.Agenda.After(delayMs, () => answered.TrySetException(new HttpRequestException("reset")));
            return answered.Task;
        }

        world.Agenda.After(delayMs, () =>
        {
            if (answered.Task.IsCompleted)
                return;
            call.AnsweredMs = world.History.NowMs;
            call.Status = status;
            var response = new HttpResponseMessage((HttpStatusCode)status);
            if (call.RetryAfterSeconds > 0)
                response.Headers.TryAddWithoutValidation("Retry-After", $"{call.RetryAfterSeconds}");
            else if (status == 429)
                response.Headers.TryAddWithoutValidation("Retry-After", "7");
            answered.TrySetResult(response);
        });
        return answered.Task;
    }

    private TargetCall Enter(SchedulerProcess process, HttpRequestMessage request, bool isRefused)
    {
        string One(string name) => request.Headers.GetValues(name).Single();

        var run = One("X-Xcron-Run-Id").Split('-');
        var call = new TargetCall
        {
            StartMs = world.History.NowMs,
            Sender = process.Session,
            AheadMs = process.MayBeAheadMs,
            Story = int.Parse(request.RequestUri!.AbsolutePath.Split('/')[^1], CultureInfo.InvariantCulture),
            Task = new TaskId(long.Parse(One("X-Xcron-Task-Id"), CultureInfo.InvariantCulture)),
            Run = long.Parse(run[1], CultureInfo.InvariantCulture),
            Attempt = int.Parse(One("X-Xcron-Attempt"), CultureInfo.InvariantCulture),
            ScheduledMs = (long)decimal.Round(
                decimal.Parse(One("X-Xcron-Scheduled-Time"), CultureInfo.InvariantCulture) * 1000),
            IsRefused = isRefused,
            Body = BodyOf(request),
            Token = request.Headers.TryGetValues("X-Xcron-Report-Token", out var token) ? token.Single() : "",
        };
        world.History.Calls.Add(call);
        return call;
    }

    private static string BodyOf(HttpRequestMessage request)
    {
        using var reader = new StreamReader(request.Content!.ReadAsStream());
        return reader.ReadToEnd();
    }

    /// <summary>The status, 0 for none ever, and how long it takes.</summary>
    private (int Status, int DelayMs) Behave(string host, int attempt)
    {
        var random = world.Random;
        var quickMs = random.Next(1, 20);
        return host switch
        {
            "ok" => (200, quickMs),
            "flaky" => (random.Next(3) == 0 ? 500 : 204, quickMs),
            "failing" => (500, quickMs),
            "slow" => (200, random.Next(500, 8000)),
            "silent" => random.Next(2) == 0 && Hangs ? (0, 0) : (200, quickMs),
            "busy" => (attempt == 1 && random.Next(2) == 0 ? 429 : 200, quickMs),
            "gone" => (random.Next(12) == 0 ? 410 : 200, quickMs),
            "moved" => (random.Next(4) == 0 ? 302 : 200, quickMs),
            _ => throw new NotSupportedException($"No behaviour is known of {host}."),
        };
    }
}
