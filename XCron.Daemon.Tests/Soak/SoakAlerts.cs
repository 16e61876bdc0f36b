using System.Collections.Concurrent;
using System.Text.Json;

namespace XCron.Daemon.Tests.Soak;

/// <summary>
/// Tasks that fail for good, and the hook that gets the alerts: each failure must arrive, and a second time only if
/// there was a fault in between. Thread-safe.
/// </summary>
internal sealed class SoakAlerts
{
    public const string BrokenPath = "/broken";
    public const string HookPath = "/alerts";

    private const double EverySeconds = 4;
    private const long SoonMs = 60_000;

    private readonly ConcurrentDictionary<string, long> _called = new();
    private readonly ConcurrentQueue<(string TaskId, long AtMs)> _told = new();

    // A message lists 100 incidents and only counts the others: one entry for each of those.
    private readonly ConcurrentQueue<long> _countedAtMs = new();

    /// <summary>Creates such tasks for so long, by each node in turn.</summary>
    public static async Task CreateAsync(
        SoakClient client, string receiverUrl, TimeSpan howLong, CancellationToken stop)
    {
        const string Task = "\"type\":2,\"format\":\"+2s\",\"retry\":{\"max_attempts\":1}";
        var endMs = SoakTime.NowMs + howLong.TotalMilliseconds;
        while (SoakTime.NowMs < endMs && !stop.IsCancellationRequested)
        {
            var json = $"{{{Task},\"callback\":{{\"url\":\"{receiverUrl}{BrokenPath}\"}}}}";
            await client.PostAsync("createTask", json);
            await SoakTime.Delay(EverySeconds, stop);
        }
    }

    /// <summary>The task was called, and was answered with a failure.</summary>
    public void Failed(string taskId, long atMs) => _called.TryAdd(taskId, atMs);

    public void Told(JsonElement message, long atMs)
    {
        foreach (var incident in message.GetProperty("incidents").EnumerateArray())
        {
            if (incident.TryGetProperty("task_id", out var task))
                _told.Enqueue((task.GetString()!, atMs));
        }

        for (var more = message.GetProperty("more").GetInt32(); more > 0; more--)
            _countedAtMs.Enqueue(atMs);
    }

    /// <summary>Waits until an alert has come for each failure, or the time is over.</summary>
    public async Task SettleAsync(TimeSpan atMost, CancellationToken stop)
    {
        var endMs = SoakTime.NowMs + atMost.TotalMilliseconds;
        while (SoakTime.NowMs < endMs && _called.Keys.Except(_told.Select(static told => told.TaskId)).Any())
            await SoakTime.Delay(0.5, stop);
    }

    /// <summary>A sentence for each thing that must not be.</summary>
    public IEnumerable<string> Check(IReadOnlyCollection<FaultWindow> windows)
    {
        var told = _told.ToLookup(static told => told.TaskId, static told => told.AtMs);
        var counted = _countedAtMs.ToList();
        foreach (var (task, failedMs) in _called)
        {
            long[] times = [.. told[task].Order()];
            if (times.Length == 0 && !counted.Remove(counted.Find(atMs => atMs - failedMs is >= 0 and < SoonMs)))
                yield return $"{task} failed for good, and nobody was told";
            for (var i = 1; i < times.Length; i++)
            {
                // If the sender died, or was cut off, before it could record the alert, another node sends it again.
                if (!SoakChecker.IsExcused(windows, times[i - 1], times[i]))
                    yield return $"{task} was told of again after {times[i] - times[i - 1]} ms, with no fault between";
            }
        }
    }

    public override string ToString() =>
        $"failures {_called.Count}, told {_told.Count}, only counted {_countedAtMs.Count}";
}
