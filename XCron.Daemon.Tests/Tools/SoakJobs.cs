using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.AspNetCore.Http;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// Chains of long jobs, and their workers: some are slow, die, lose their response, or report late, twice and out of
/// order. They report to one node after the other. Thread-safe.
/// </summary>
internal sealed class SoakJobs(SoakClient client, int seed, CancellationToken stop)
{
    public const string Path = "/job";

    private const string Queue = "soak-jobs";
    private const int Steps = 3;
    private const int Slots = 2;
    private const int HeartbeatSeconds = 10;
    private const double ChainEverySeconds = 40;

    private readonly ConcurrentQueue<string[]> _chains = new();
    private readonly ConcurrentQueue<JobCall> _calls = new();
    private readonly ConcurrentQueue<Task> _working = new();
    private readonly ConcurrentDictionary<string, JobRun[]> _runs = new();
    private readonly Lock _gate = new();

    // Guarded by _gate.
    private readonly List<JobWorker> _workers = [];
    private readonly Random _random = new(seed);

    // Interlocked: all workers take their next node from it.

    public async Task RunAsync(string receiverUrl, TimeSpan howLong)
    {
        await client.InsistAsync("setQueue", $$"""{"name":"{{Queue}}","max_concurrent":{{Slots}}}""");
        var endMs = SoakTime.NowMs + howLong.TotalMilliseconds;
        for (var chain = 0; SoakTime.NowMs < endMs; chain++)
        {
            string[] names = [.. Enumerable.Range(0, Steps).Select(step => $"chain-{chain}/step-{step}")];
            for (var step = 0; step < Steps; step++)
            {
                var when = step == 0
                    ? "\"format\":\"@every 5s\",\"max_runs\":4,\"paused\":true"
                    : $"\"format\":\"@after {names[step - 1]}\",\"queue\":\"{Queue}\"";
                await client.InsistAsync("createTask", $$"""
                    {"type":1,"name":"{{names[step]}}",{{when}},"callback":{"url":"{{receiverUrl}}{{Path}}"},
                     "async":{"timeout":600,"heartbeat":{{HeartbeatSeconds}} },"retry":{"max_attempts":3} }
                    """);
            }

            // A repeated resume finds the task running, which is a conflict.
            await client.InsistAsync("resumeTask", $$"""{"name":"{{names[0]}}"}""", orCode: 1040);
            _chains.Enqueue(names);
            await SoakTime.Delay(Math.Clamp((endMs - SoakTime.NowMs) / 1000, 0, ChainEverySeconds), stop);
        }
    }

    /// <summary>Starts a worker, unless one is at work with this token.</summary>
    public void Receive(HttpContext context, long atMs)
    {
        var headers = context.Request.Headers;
        var call = new JobCall(
            headers["X-Xcron-Task-Name"].ToString(), headers["X-Xcron-Run-Id"].ToString(),
            headers["X-Xcron-Report-Token"].ToString(), atMs);
        _calls.Enqueue(call);
        lock (_gate)
        {
            if (!_workers.Exists(worker => worker.Call.Token == call.Token && atMs < worker.EndMs))
            {
                var kind = _random.Next(12);
                var seconds = kind is 0 or 1 ? HeartbeatSeconds + _random.Next(1, 5) : _random.Next(4);
                var worker = new JobWorker(call) { IsSteady = kind is not (1 or 2), EndMs = atMs + (seconds * 1000) };
                _workers.Add(worker);
                _working.Enqueue(WorkAsync(worker, kind == 2 ? null : _random.Next(6) == 0 ? "failed" : "ok"));
            }

            context.Response.StatusCode = StatusCodes.Status202Accepted;
            if (_random.Next(5) == 0)
                context.Abort();
        }
    }

    /// <summary>Waits until all chains and workers have ended, or the time is over.</summary>
    public async Task SettleAsync(TimeSpan atMost)
    {
        var endMs = SoakTime.NowMs + atMost.TotalMilliseconds;
        while (!await ReadRunsAsync() && SoakTime.NowMs < endMs)
            await SoakTime.Delay(1, stop);
    }

    /// <summary>A sentence for each broken promise.</summary>
    public List<string> Check(IReadOnlyCollection<FaultWindow> windows)
    {
        lock (_gate)
            return new SoakJobChecker(_calls, _workers, _runs, windows).Check(_chains, Slots);
    }

    public override string ToString() => $"chains {_chains.Count}, calls {_calls.Count}, workers {_working.Count}, "
        + string.Join(", ", _runs.Values.SelectMany(static runs => runs).CountBy(static run => run.Status)
            .Select(static count => $"{count.Key} {count.Value}"));

    /// <summary>Returns whether nothing was left to do, and nothing has happened during the reading.</summary>
    private async Task<bool> ReadRunsAsync()
    {
        var calls = _calls.Count;
        var isStill = _working.All(static work => work.IsCompleted);
        foreach (var names in _chains)
        {
            var first = await client.GetAsync($"queryTask?name={names[0]}");
            isStill &= first.Ending == Ending.Done
                && first.Data.GetProperty("state").GetString() is "completed" or "failed";
            foreach (var name in names)
            {
                var answer = await client.GetAsync($"listRuns?name={name}");
                if (answer.Ending != Ending.Done)
                    return false;
                _runs[name] = [.. answer.Data.GetProperty("runs").EnumerateArray().Select(static run => new JobRun(
                    run.GetProperty("run_id").GetString() ?? "",
                    (long)(decimal.Parse($"{run.GetProperty("scheduled_time")}", CultureInfo.InvariantCulture) * 1000),
                    run.GetProperty("status").GetString()!))];
                isStill &= !Array.Exists(_runs[name], static run => run.IsOpen);
            }
        }

        return isStill && calls == _calls.Count;
    }

    /// <param name="worker">The worker.</param>
    /// <param name="outcome">Its final report. Null if it dies.</param>
    private async Task WorkAsync(JobWorker worker, string? outcome)
    {
        // Reports do not wait for each other, so that a paused node cannot make the worker silent.
        List<Task> reports = [];
        await SoakTime.Delay(0.5, stop);
        while (SoakTime.NowMs < worker.EndMs)
        {
            if (worker.IsSteady)
                reports.Add(ReportAsync(worker, "running"));
            await SoakTime.Delay(1, stop);
        }

        if (outcome is not null)
        {
            while (!await ReportAsync(worker, outcome))
                await SoakTime.Delay(0.3, stop);
            reports.AddRange([ReportAsync(worker, "running"), ReportAsync(worker, outcome)]);
        }

        await Task.WhenAll(reports);
    }

    /// <summary>Returns whether a node has judged the report.</summary>
    private async Task<bool> ReportAsync(JobWorker worker, string status)
    {
        var report = $$"""{"token":"{{worker.Call.Token}}","status":"{{status}}"}""";
        var answer = await client.PostAsync("reportRun", report);
        if (answer.Ending != Ending.Done)
            return answer.Code is 1030 or 1040;

        var nowMs = SoakTime.NowMs;
        lock (_gate)
        {
            worker.HasSucceeded |= status == "ok";
            if (status == "running" && answer.Data.GetProperty("stop").GetBoolean())
                worker.WasStopped |= nowMs < worker.EndMs;
            else if (status == "running")
                worker.AcceptedMs = Math.Min(worker.AcceptedMs, nowMs);
        }

        return true;
    }
}
