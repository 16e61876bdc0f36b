using System.Collections.Concurrent;
using Microsoft.AspNetCore.Http;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Soak;

/// <summary>
/// A queue with limits whose tasks are due in bursts, and which is paused from time to time. The service behind it
/// records the calls. Thread-safe.
/// </summary>
internal sealed class SoakQueue
{
    public const string Path = "/queued";

    /// <summary>How long the service takes to answer.</summary>
    private const double AnswerSeconds = 0.2;

    /// <summary>One call in 25 takes longer than other nodes need to take over from its sender.</summary>
    private const double SlowAnswerSeconds = 5;

    private const string Name = "soak";
    private const int PerSecond = 10;
    private const int AtOnce = 5;
    private const int Burst = 80;
    private const double EverySeconds = 12;

    private readonly ConcurrentQueue<QueueCall> _calls = new();
    private readonly ConcurrentDictionary<string, bool> _created = new();
    private readonly ConcurrentQueue<(long FromMs, long ToMs)> _pauses = new();

    /// <summary>Creates the queue and its tasks, and pauses it after each second burst.</summary>
    public async Task RunAsync(SoakClient client, string receiverUrl, TimeSpan howLong, CancellationToken stop)
    {
        await SetAsync(client, $"\"max_per_second\":{PerSecond},\"max_concurrent\":{AtOnce}");
        var endMs = SoakTime.NowMs + howLong.TotalMilliseconds;
        for (var i = 0; SoakTime.NowMs < endMs && !stop.IsCancellationRequested; i++)
        {
            var task = $"{{\"type\":2,\"format\":\"+2s\",\"queue\":\"{Name}\",\"retry\":{{\"max_attempts\":20}},"
                + $"\"callback\":{{\"url\":\"{receiverUrl}{Path}\"}}}}";
            var tasks = string.Join(',', Enumerable.Repeat(task, Burst));
            var answer = await client.PostAsync("createTasks", $"{{\"tasks\":[{tasks}]}}");
            if (answer.Ending == Ending.Done)
            {
                // While the memory is full, single tasks are refused.
                foreach (var result in answer.Data.GetProperty("results").EnumerateArray())
                {
                    if (result.GetProperty("code").GetInt32() != ApiCode.Overloaded)
                        _created[result.GetProperty("task_id").GetString()!] = true;
                }
            }

            await SoakTime.Delay(EverySeconds / 2, stop);
            if (i % 2 == 1)
                await PauseAsync(client, stop);
            await SoakTime.Delay(EverySeconds / 2, stop);
        }
    }

    /// <summary>Records a request. Ends when it can be answered.</summary>
    public async Task ReceiveAsync(IHeaderDictionary headers, long atMs, CancellationToken aborted)
    {
        try
        {
            await SoakTime.Delay(atMs % 25 == 0 ? SlowAnswerSeconds : AnswerSeconds, aborted);
        }
        finally
        {
            _calls.Enqueue(new QueueCall(
                headers["X-Xcron-Task-Id"].ToString(), headers["X-Xcron-Run-Id"].ToString(), atMs, SoakTime.NowMs));
        }
    }

    /// <summary>Waits until each task was called, or the time is over.</summary>
    public async Task SettleAsync(TimeSpan atMost, CancellationToken stop)
    {
        var endMs = SoakTime.NowMs + atMost.TotalMilliseconds;
        while (SoakTime.NowMs < endMs && Checker.Held(_created.Keys).Length > 0)
            await SoakTime.Delay(0.5, stop);
    }

    /// <summary>A sentence for each broken promise.</summary>
    public List<string> Check() => Checker.Check(_created.Keys, _pauses);

    public override string ToString() => $"{Checker}, pauses {_pauses.Count}";

    private QueueChecker Checker => new(_calls, PerSecond, AtOnce);

    private async Task PauseAsync(SoakClient client, CancellationToken stop)
    {
        await SetAsync(client, "\"paused\":true");
        var fromMs = SoakTime.NowMs;
        await SoakTime.Delay(EverySeconds / 4, stop);
        _pauses.Enqueue((fromMs, SoakTime.NowMs));
        await SetAsync(client, "\"paused\":false");
    }

    private static Task<SoakAnswer> SetAsync(SoakClient client, string what) =>
        client.InsistAsync("setQueue", $"{{\"name\":\"{Name}\",{what}}}");
}

/// <summary>A call of a task in the queue.</summary>
internal sealed record QueueCall(string TaskId, string RunId, long FromMs, long ToMs);

/// <summary>
/// Checks the calls of a queue: its limits are kept, no call begins in a pause, and every task is called. Pure.
/// </summary>
internal sealed class QueueChecker(IEnumerable<QueueCall> calls, int perSecond, int atOnce)
{
    private const long WindowMs = 10_000;
    private const double RateSlack = 1.05;

    private readonly QueueCall[] _calls = [.. calls.OrderBy(static call => call.FromMs)];

    public List<string> Check(IEnumerable<string> created, IEnumerable<(long FromMs, long ToMs)> pauses)
    {
        List<string> findings = [];
        if (Held(created) is { Length: > 0 } held)
            findings.Add($"{held.Length} tasks of the queue were never called, for example {held[0]}");
        if (MostAtOnce() is var most && most > atOnce)
            findings.Add($"{most} runs of the queue were in progress at once; max_concurrent is {atOnce}");
        if (MostInWindow() is var inWindow && inWindow > perSecond * WindowMs / 1000 * RateSlack)
            findings.Add($"{inWindow} callbacks of the queue within {WindowMs} ms; max_per_second is {perSecond}");
        foreach (var (fromMs, toMs) in pauses)
        {
            if (Array.Find(_calls, call => call.FromMs > fromMs && call.FromMs < toMs) is { } call)
                findings.Add($"{call.TaskId} was called {call.FromMs - fromMs} ms after its queue was paused");
        }

        return findings;
    }

    public string[] Held(IEnumerable<string> created) =>
        [.. created.Except(_calls.Select(static call => call.TaskId))];

    public override string ToString() =>
        $"calls {_calls.Length}, at once {MostAtOnce()}, in 10 s {MostInWindow()}";

    private int MostAtOnce()
    {
        var (most, inProgress) = (0, new List<QueueCall>());
        foreach (var call in _calls)
        {
            inProgress.RemoveAll(other => other.ToMs <= call.FromMs);
            inProgress.Add(call);
            most = Math.Max(most, inProgress.Count);
        }

        return most;
    }

    private int MostInWindow()
    {
        var (most, first) = (0, 0);
        for (var last = 0; last < _calls.Length; last++)
        {
            while (_calls[last].FromMs - _calls[first].FromMs >= WindowMs)
                first++;
            most = Math.Max(most, last - first + 1);
        }

        return most;
    }
}
