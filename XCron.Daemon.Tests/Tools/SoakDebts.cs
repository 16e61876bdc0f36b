using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using XCron.Daemon.Contract;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// Watched tasks with a follower each, and their operators. An operator creates a task, pauses it, changes it in one
/// way, retries and dismisses some of its times, judges it, deletes it, and starts again. Thread-safe.
/// </summary>
internal sealed class SoakDebts(SoakClient client, FaultLog faults, int seed, CancellationToken stop)
{
    public const string Path = "/watched";

    private const string Queue = "soak-watched";
    private const int WithinSeconds = 3;
    private const int MaxAttempts = 2;

    /// <summary>Faults go on while a task is judged, so what is wrong must stay wrong for this long.</summary>
    private const long PatienceMs = 180_000;

    private static readonly string[] Misfires = ["fire_once", "skip", "fire_all"];
    private static readonly string[] Overlaps = ["skip", "allow", "queue"];

    private readonly ConcurrentDictionary<string, ConcurrentQueue<WatchedCall>> _calls = new();
    private readonly ConcurrentDictionary<string, int> _counts = new();
    private readonly ConcurrentQueue<string> _findings = new();

    // From when the service fails every run of a task.
    private readonly ConcurrentDictionary<string, long> _brokenMs = new();

    // Interlocked: all operators take their next node from it.

    private enum Change
    {
        Schedule,
        Calendar,
        SetOption,
        RemoveOption,
        OnlyLatest,
    }

    /// <summary>A sentence for each broken promise.</summary>
    public IEnumerable<string> Findings => _findings;

    public async Task RunAsync(string receiverUrl, TimeSpan howLong)
    {
        var endMs = SoakTime.NowMs + howLong.TotalMilliseconds;
        await InsistAsync("setQueue", $$"""{"name":"{{Queue}}","max_concurrent":1}""");
        await InsistAsync("setCalendar", Calendar(isOff: false));
        await Task.WhenAll(Enum.GetValues<Change>().Select(async change =>
        {
            var random = new Random((seed * 10) + (int)change);
            for (var round = 0; SoakTime.NowMs < endMs && _findings.IsEmpty; round++)
                await OperateAsync($"watched-{(int)change}-{round}/", change, receiverUrl, random);
        }));
    }

    /// <summary>Some times fail until somebody retries them.</summary>
    public void Receive(HttpContext context)
    {
        var headers = context.Request.Headers;
        var (task, scheduledMs) = (headers["X-Xcron-Task-Name"].ToString(), MsOf(headers["X-Xcron-Scheduled-Time"]!));
        var attempt = int.Parse(headers["X-Xcron-Attempt"]!, CultureInfo.InvariantCulture);
        var failsEvery = task.EndsWith("first", StringComparison.Ordinal) ? 5 : 7;
        var isOk = (scheduledMs / 1000 % failsEvery != 0 || attempt > MaxAttempts)
            && scheduledMs < _brokenMs.GetValueOrDefault(task, long.MaxValue);
        _calls.GetValueOrDefault(task[..(task.IndexOf('/') + 1)])
            ?.Enqueue(new WatchedCall(task, headers["X-Xcron-Run-Id"].ToString(), scheduledMs, isOk));
        context.Response.StatusCode = isOk ? StatusCodes.Status200OK : StatusCodes.Status500InternalServerError;
    }

    public override string ToString() =>
        string.Join(", ", _counts.OrderBy(static count => count.Key).Select(static one => $"{one.Key} {one.Value}"));

    private static long MsOf(string time) => (long)(decimal.Parse(time, CultureInfo.InvariantCulture) * 1000);

    private static string Calendar(bool isOff)
    {
        var today = DateTime.UnixEpoch.AddMilliseconds(SoakTime.NowMs);
        var off = isOff ? today.ToString("\\\"yyyy-MM-dd\\\"", CultureInfo.InvariantCulture) : "";
        return $$"""{"name":"soak","weekdays":["mon","tue","wed","thu","fri","sat","sun"],"off":[{{off}}]}""";
    }

    private static string Text(JsonElement item, string field) =>
        item.TryGetProperty(field, out var value) ? value.ToString() : "";

    private static WatchedRow RowOf(JsonElement row) => new(
        Text(row, "run_id"),
        MsOf(Text(row, "scheduled_time")),
        MsOf(Text(row, Text(row, "missed_until").Length > 0 ? "missed_until" : "scheduled_time")),
        Text(row, "status"),
        Text(row, "work"),
        row.TryGetProperty("attempt", out var attempt) ? attempt.GetInt32() : 0);

    private async Task OperateAsync(string prefix, Change change, string receiverUrl, Random random)
    {
        _calls[prefix] = [];
        var key = $"\"name\":\"{prefix}first\"";
        var story = await CreateAsync(prefix, change, receiverUrl, random);
        await SoakTime.Delay(random.Next(2, 8), stop);
        var isPaused = random.Next(3) > 0;
        if (isPaused)
            await InsistAsync("pauseTask", $"{{{key}}}");
        await SoakTime.Delay(random.Next(2, 8), stop);
        story = await ChangeAsync(story, prefix, change);
        await SoakTime.Delay(random.Next(2, 8), stop);
        await InsistAsync("resumeTask", $"{{{key}}}");
        await SoakTime.Delay(random.Next(4, 10), stop);
        story = story with { Dismissed = await SettleSomeAsync(prefix, mayDismiss: !story.OnlyLatest, random) };
        await JudgeAsync(prefix, story with { UntilMs = SoakTime.NowMs }, change);
        await InsistAsync("changeTasks", $$"""{"action":"delete","name_prefix":"{{prefix}}"}""");
        _calls.TryRemove(prefix, out _);
    }

    /// <summary>The first task starts paused, so that its follower is there for all its runs.</summary>
    private async Task<WatchedStory> CreateAsync(string prefix, Change change, string receiverUrl, Random random)
    {
        var common = $$"""
            "type":1,"keep_runs":1000,"callback":{"url":"{{receiverUrl}}{{Path}}"},
            "retry":{"max_attempts":{{MaxAttempts}},"min_backoff":0.2,"max_backoff":0.2}
            """;

        // A calendar can drop a time that waits for an open run.
        var overlap = Overlaps[random.Next(change == Change.Calendar ? 2 : Overlaps.Length)];
        var options = (change == Change.SetOption ? "" : $",\"done_within\":{WithinSeconds}")
            + (change == Change.OnlyLatest ? ",\"only_latest\":true" : "")
            + (change == Change.Calendar ? ",\"calendar\":\"soak\"" : "")
            + (random.Next(3) == 0 ? $",\"queue\":\"{Queue}\"" : "");
        var created = await InsistAsync("createTask", $$"""
            {"name":"{{prefix}}first","format":"*/2 * * * * *","timezone":"UTC","paused":true,"overlap":"{{overlap}}",
            "misfire":"{{Misfires[random.Next(Misfires.Length)]}}",{{common}}{{options}}}
            """);
        await InsistAsync("createTask", $$"""{"name":"{{prefix}}next","format":"@after {{prefix}}first",{{common}}}""");
        await InsistAsync("resumeTask", $$"""{"name":"{{prefix}}first"}""");
        return new WatchedStory
        {
            Created = created, Watched = created, OnlyLatest = change == Change.OnlyLatest, UntilMs = 0,
        };
    }

    private async Task<WatchedStory> ChangeAsync(WatchedStory story, string prefix, Change change)
    {
        Task<Between> Update(string fields) => InsistAsync("updateTask", $$"""{"name":"{{prefix}}first",{{fields}}}""");

        switch (change)
        {
            case Change.Schedule:
                return story with { Edited = await Update("\"format\":\"*/3 * * * * *\"") };
            case Change.SetOption:
                return story with { Watched = await Update($"\"done_within\":{WithinSeconds}") };
            case Change.RemoveOption:
                await Update("\"done_within\":null");
                return story with { IsUnwatched = true };
            case Change.Calendar:
                // Once today is a working day again, the times in between count as missed.
                await InsistAsync("setCalendar", Calendar(isOff: true));
                await SoakTime.Delay(2 * WithinSeconds, stop);
                await InsistAsync("setCalendar", Calendar(isOff: false));
                return story;
            default:
                _brokenMs[$"{prefix}first"] = SoakTime.NowMs;
                return story;
        }
    }

    /// <summary>Retries, makes up or dismisses some outstanding times, and returns the dismissed ones.</summary>
    private async Task<List<long>> SettleSomeAsync(string prefix, bool mayDismiss, Random random)
    {
        List<long> dismissed = [];
        foreach (var row in (await ListAsync($"{prefix}first&status=outstanding") ?? []).Take(10))
        {
            var time = $$"""{"name":"{{prefix}}first","scheduled_time":"{{row.ScheduledMs / 1000}}"}""";
            if (row.Status == "failed" && random.Next(4) > 0)
            {
                await RetryAsync(row);
            }
            else if (random.Next(3) == 0 && mayDismiss && row.ScheduledMs < SoakTime.NowMs)
            {
                await InsistAsync("dismissRun", time);
                dismissed.Add(row.ScheduledMs);
            }
            else if (random.Next(2) == 0 && row.Status == "skipped")
            {
                await client.PostAsync("runTask", time);
            }
        }

        return dismissed;
    }

    private async Task RetryAsync(WatchedRow row)
    {
        var retry = $$"""{"run_id":"{{row.RunId}}","attempt":{{row.Attempt}}}""";
        var answer = await client.PostAsync("retryRun", retry);
        if (answer.Ending != Ending.Done)
            return;
        Count("retries", 1);
        if (Text(answer.Data, "run_id") != row.RunId)
            _findings.Enqueue($"the retry of {row.RunId} has the id {Text(answer.Data, "run_id")}");
    }

    private async Task JudgeAsync(string prefix, WatchedStory story, Change change)
    {
        List<string> findings = [$"{prefix} cannot be read"];
        await SoakTime.Delay(WithinSeconds + 2, stop);
        for (var endMs = SoakTime.NowMs + PatienceMs; SoakTime.NowMs < endMs; await SoakTime.Delay(2, stop))
        {
            if (await LookAsync($"{prefix}first") is not { } first || await LookAsync($"{prefix}next") is not { } next)
                continue;
            var checker = new SoakDebtChecker(story, [.. _calls[prefix]]);
            findings = checker.Check(first, next);
            if (findings.Count == 0)
            {
                Count("tasks", 1);
                Count("due times", checker.DueTimes().Count());
                Count("outstanding", first.Outstanding.Length + next.Outstanding.Length);
                Count("dismissed", story.Dismissed.Count);
                return;
            }

            // A pause or a day off whose outcome was unknown can have been written late.
            await InsistAsync("resumeTask", $$"""{"name":"{{prefix}}first"}""");
            if (change == Change.Calendar)
                await InsistAsync("setCalendar", Calendar(isOff: false));
        }

        findings.ForEach(_findings.Enqueue);
    }

    private async Task<WatchedSight?> LookAsync(string name)
    {
        if (await ListAsync(name) is not { } rows || await ListAsync($"{name}&status=outstanding") is not { } owed
            || await client.GetAsync("listAlerts") is not { Ending: Ending.Done } alerts)
            return null;
        var hasIncident = alerts.Data.GetProperty("incidents").EnumerateArray()
            .Any(incident => Text(incident, "kind") == "runs_outstanding" && Text(incident, "name") == name);
        return new WatchedSight(name, rows, [.. owed.Select(static row => row.ScheduledMs)], hasIncident);
    }

    private async Task<WatchedRow[]?> ListAsync(string query) =>
        await client.GetAsync($"listRuns?limit=1000&name={query}") is { Ending: Ending.Done } list
            ? [.. list.Data.GetProperty("runs").EnumerateArray().Select(RowOf)]
            : null;

    /// <summary>Returns when it took effect, by the clock of any node. A repeated call can be a conflict.</summary>
    private async Task<Between> InsistAsync(string call, string json)
    {
        var fromMs = SoakTime.NowMs;

        // A node whose clock is behind takes the time of a dismissal for a future one.
        await client.InsistAsync(
            call, json, orCode: call is "pauseTask" or "resumeTask" ? ApiCode.Conflict : 0,
            passingCode: call == "dismissRun" ? ApiCode.BadRequest : 0);
        var toMs = SoakTime.NowMs;
        var slackMs = 1000 + faults.Windows.Where(window => window.Touches(fromMs - PatienceMs, toMs))
            .Select(static window => Math.Abs(window.AheadMs)).DefaultIfEmpty().Max();
        return new Between(fromMs - slackMs, toMs + slackMs);
    }

    private void Count(string what, int count) => _counts.AddOrUpdate(what, count, (_, sum) => sum + count);
}
