using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The service that does long jobs. It starts one worker for each token. Workers are slow, die, lose their response,
/// and report late, twice and out of order, to one node after the other.
/// </summary>
internal sealed class SimulatedWorkers(SimulationWorld world)
{
    public const string Host = "jobs";

    /// <summary>A worker reports once in each unit of time. See <see cref="SimulatedTimeouts.JobUnitMs"/>.</summary>
    public const int HeartbeatUnits = 8;

    public const int TimeoutUnits = 24;

    /// <summary>More than the longest storm takes, because the checker expects a worker to keep reporting.</summary>
    private const int MaxFinalReports = 300;

    private readonly SimulatedClient _client = new(world);

    private Random Random => world.Random;

    private long UnitMs => world.Timeouts.JobUnitMs;

    /// <summary>Takes a request. Returns the status, 0 if the response is lost, and how long it takes.</summary>
    public (int Status, int DelayMs) Take(TargetCall call)
    {
        if (!world.History.Workers.Exists(worker => worker.Call.Token == call.Token && worker.IsAtWork(call.StartMs)))
        {
            if (Random.Next(10) == 0)
                return (Random.Next(2) == 0 ? 200 : 503, Random.Next(1, 20));
            Start(call);
        }

        // The first report overtakes a slow response.
        return (Random.Next(4) == 0 ? 0 : 202, Random.Next(4) == 0 ? Random.Next(3000) : Random.Next(1, 20));
    }

    private void Start(TargetCall call)
    {
        var kind = Random.Next(10) switch
        {
            0 => WorkerKind.Dying,
            1 => WorkerKind.Late,
            2 => WorkerKind.Slow,
            _ => WorkerKind.Steady,
        };
        var units = kind switch
        {
            WorkerKind.Steady or WorkerKind.Dying => Random.Next(TimeoutUnits / 2),
            WorkerKind.Late => Random.Next(HeartbeatUnits - 1, TimeoutUnits + 5),
            WorkerKind.Slow => Random.Next(TimeoutUnits - 2, TimeoutUnits + 5),
        };
        var worker = new Worker(call, kind, world.History.NowMs + (units * UnitMs));
        world.History.Workers.Add(worker);
        var node = Random.Next(world.Machines.Count);
        world.Agenda.After(Random.NextInt64(1, UnitMs), () => Work(worker, node));
    }

    private void Work(Worker worker, int node)
    {
        if (worker.IsAtWork(world.History.NowMs))
        {
            if (worker.Kind != WorkerKind.Late)
                node = Report(worker, node, "\"running\",\"progress\":0.5", times: Random.Next(20) == 0 ? 6 : 1);
            world.Agenda.After(UnitMs, () => Work(worker, node + 1));
        }
        else if (worker.Kind != WorkerKind.Dying)
        {
            var hasFailed = worker.WasStopped || Random.Next(4) == 0;
            var failure = Random.Next(3) == 0 ? "\"failed\",\"retry\":false" : "\"failed\"";
            Finish(worker, node, hasFailed ? failure : "\"ok\"", 1);
        }
    }

    /// <summary>Repeats the final report until a node has answered it.</summary>
    private void Finish(Worker worker, int node, string status, int tries)
    {
        if (worker.AnsweredMs != long.MaxValue || tries > MaxFinalReports)
            return;
        node = Report(worker, node, status, times: 1);
        world.Agenda.After(UnitMs, () => Finish(worker, node + 1, status, tries + 1));
    }

    /// <summary>Reports to the first node from this one on that runs, and returns its number.</summary>
    private int Report(Worker worker, int node, string status, int times)
    {
        // A long message makes its task grow after it was accepted.
        var message = worker.Call.Story == SetTask.Story ? $",\"message\":\"{new string('m', 1000)}\"" : "";
        var trace = $",\"worker\":\"pod-{worker.Call.Attempt}\",\"log\":\"{world.History.NowMs}\"";
        var body = $$"""{"token":"{{worker.Call.Token}}","status":{{status}}{{message}}{{trace}}}""";
        var machines = world.Machines;
        for (var last = node + machines.Count; node < last; node++)
        {
            if (machines[node % machines.Count] is not { IsRunning: true } machine)
                continue;
            for (var i = 0; i < times; i++)
                _client.AskOf(machine, "reportRun", 0, body, ended => Answered(worker, status, ended));
            break;
        }

        // A copy arrives much later, when nobody waits for its response.
        if (Random.Next(10) == 0)
            world.Agenda.After(Random.NextInt64(10 * UnitMs), () => _client.Ask("reportRun", 0, body, static _ => { }));
        return node;
    }

    private void Answered(Worker worker, string status, ClientOperation ended)
    {
        if (ended.Code is not (ApiCode.Ok or ApiCode.NoSuchTask or ApiCode.Conflict))
            return;

        var nowMs = world.History.NowMs;
        if (status.Contains("running", StringComparison.Ordinal))
        {
            if (ended.IsStop && worker.IsAtWork(nowMs))
                (worker.EndMs, worker.WasStopped) = (nowMs, true);
            return;
        }

        worker.AnsweredMs = Math.Min(worker.AnsweredMs, nowMs);
        worker.HasSucceeded |= ended.IsAcknowledged && status == "\"ok\"";
    }
}

/// <summary>What one worker did.</summary>
/// <param name="Call">The request that started it.</param>
/// <param name="Kind">How it behaves.</param>
/// <param name="EndMs">When its work ends.</param>
internal sealed record Worker(TargetCall Call, WorkerKind Kind, long EndMs)
{
    /// <summary>When its work ends, or when it was told to stop.</summary>
    public long EndMs { get; set; } = EndMs;

    public bool WasStopped { get; set; }

    /// <summary>When its final report was answered.</summary>
    public long AnsweredMs { get; set; } = long.MaxValue;

    /// <summary>Whether its "ok" was acknowledged.</summary>
    public bool HasSucceeded { get; set; }

    public bool IsAtWork(long atMs) => Call.StartMs <= atMs && atMs < EndMs;

    public override string ToString() => $"{Kind} worker for {EndMs - Call.StartMs} ms of {Call}";
}

internal enum WorkerKind
{
    /// <summary>Reports regularly, and ends in time.</summary>
    Steady,

    /// <summary>Reports regularly, and ends at about the timeout.</summary>
    Slow,

    /// <summary>Sends only its final report, often after its run has failed.</summary>
    Late,

    /// <summary>Never sends a final report.</summary>
    Dying,
}
