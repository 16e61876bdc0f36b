using XCron.Daemon.Node.Firing.Pacing;

namespace XCron.Daemon.Tests.Node.Firing.Pacing;

/// <summary>Nodes that send a backlog to a service as fast as their paces allow, in virtual time.</summary>
internal sealed class ModelBacklog(ModelService.Take service, int orders, int nodes, long timeoutMs, Random random)
{
    public const int MaxPerHost = 64;

    /// <summary>A node needs this long for each request.</summary>
    private const double SendMs = 0.05;

    private readonly PriorityQueue<Action, double> _agenda = new();
    private double _nowMs;
    private long _runs;

    /// <summary>The start of each request, and whether it has succeeded.</summary>
    public List<(double StartMs, bool IsOk)> Requests { get; } = [];

    /// <summary>Returns when the last order has succeeded.</summary>
    public double Run()
    {
        for (var node = 0; node < nodes; node++)
            Send(new Sender { Left = orders / nodes });
        while (_agenda.TryDequeue(out var next, out var atMs))
        {
            _nowMs = atMs;
            next();
        }

        return _nowMs;
    }

    private void Send(Sender node)
    {
        var waitMs = node.Pace.WaitMs(_nowMs);
        var places = node.Pace.Hangs ? MaxPerHost / 2 : MaxPerHost;
        if (node.IsWaiting || node.Left == 0 || node.Pace.InFlight >= places || double.IsInfinity(waitMs))
            return;

        // Timers are a little late.
        node.IsWaiting = true;
        _agenda.Enqueue(
            () =>
            {
                node.IsWaiting = false;
                if (node.Pace.WaitMs(_nowMs) == 0)
                    Begin(node);
                Send(node);
            },
            _nowMs + (waitMs == 0 ? SendMs : Math.Ceiling(waitMs) + (2 * random.NextDouble())));
    }

    private void Begin(Sender node)
    {
        node.Left--;
        var (request, run) = (node.Pace.Begin(isPaced: true, _nowMs), _runs++);
        var (isServed, endMs) = service(_nowMs);
        var kind = endMs - _nowMs > timeoutMs ? ReplyKind.Timeout : isServed ? ReplyKind.Success : ReplyKind.Refusal;
        Requests.Add((_nowMs, kind == ReplyKind.Success));
        _agenda.Enqueue(
            () =>
            {
                node.Pace.End(request, new Reply(kind, run, timeoutMs), _nowMs);
                node.Left += kind == ReplyKind.Success ? 0 : 1;
                Send(node);
            },
            Math.Min(endMs, _nowMs + timeoutMs) + 0.1);
    }

    private sealed class Sender
    {
        public EndpointPace Pace { get; } = new(MaxPerHost);

        public int Left { get; set; }

        public bool IsWaiting { get; set; }
    }
}
