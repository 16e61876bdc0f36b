using System.Net;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Cli;

/// <summary>
/// The tasks of two teams, their service, and people who act without asking status. The service recognises a run id,
/// and counts how often each order and each night is done.
/// </summary>
internal sealed class AdvisedShop(JobWorld world, Random random)
{
    public static readonly string[] Teams = ["east/", "west/"];

    private const long HourMs = 3_600_000;
    private const string Twice = """ "retry": {"max_attempts": 2, "min_backoff": 1, "max_backoff": 1} """;

    /// <summary>So status names every task of a family.</summary>
    private const int MaxOfJob = 20;

    private readonly string _kindOfId = RandomIds.Kinds[random.Next(RandomIds.Kinds.Length)];
    private readonly List<JobWorld.Call> _accepted = [];
    private bool _isDown = true;

    /// <summary>The work, and the run id or the person that has done it.</summary>
    public HashSet<(string Work, string By)> Done { get; } = [];

    /// <summary>Of the one-time tasks, by name.</summary>
    public Dictionary<string, long> DueMs { get; } = [];

    public List<string> Story { get; } = [];

    public async Task OpenAsync()
    {
        world.Respond = call => Task.FromResult<HttpStatusCode?>(Serve(call));
        foreach (var team in Teams)
        {
            const string Watched = $""" "timezone": "UTC", "done_within": 3600, {Twice}""";
            var kind = OneOf("", "", ", \"in_order\": true", ", \"deadline\": 7200");
            var length = OneOf("", """, "async": {"timeout": 86400}""");
            await world.CreateAsync($"{team}night", "0 4 * * *", Watched + kind + length);
            await world.CreateAsync($"{team}report", $"@after {team}night", Twice);
            await world.CreateAsync(
                $"{team}close", "0 6 * * *", $"""{Watched}, "in_order": true, "needs": ["{team}night"]""");
        }
    }

    public async Task ActAsync()
    {
        var (team, order) = (OneOf(Teams), OneOf([.. DueMs.Keys, "none"]));
        _isDown ^= random.Next(3) == 0;
        await (random.Next(8) switch
        {
            0 => CreateAsync($"{team}order/", "/cancel", OneOf(Twice, """ "retry": {"for": "3h"} """)),
            1 => CreateAsync($"{team}price/", "", OneOf("", "\"deadline\": 600,") + """ "retry": {"for": "1h"} """),
            2 => PostAsync("pauseTask", $$"""{"name": "{{order}}"{{OneOf("", ", \"note\": \"wrong\"")}}}"""),
            3 => PostAsync("changeTasks", $$"""{"action": "pause", "name_prefix": "{{team}}price/"}"""),
            4 => DoNightByHandAsync($"{team}night"),
            _ => world.PassHoursAsync(random.Next(1, 16)),
        });
        await SettleAsync();
    }

    /// <summary>The node sends what is due, and the workers report.</summary>
    public async Task SettleAsync()
    {
        await world.PassAsync(1.5);
        foreach (var call in _accepted.ToArray())
        {
            _accepted.Remove(call);
            await world.ReportAsync(call, "ok");
        }

        await world.PassAsync(0.25);
    }

    private string WorkOf(string task, long timeMs) =>
        DueMs.ContainsKey(task) ? task : $"{task} of day {(timeMs - (4 * HourMs)) / (24 * HourMs)}";

    private HttpStatusCode Serve(JobWorld.Call call)
    {
        var work = WorkOf(call.Task, (long)(decimal.Parse(call.Time, null) * 1000));
        if (_isDown && !Done.Contains((work, call.RunId)))
            return HttpStatusCode.InternalServerError;

        Story.Add($"  {work} is done by {call.RunId}");
        Done.Add((work, call.RunId));
        _accepted.AddRange(call.Token is null ? [] : [call]);
        return call.Token is null ? HttpStatusCode.OK : HttpStatusCode.Accepted;
    }

    private async Task CreateAsync(string beginning, string end, string options)
    {
        var room = MaxOfJob - DueMs.Keys.Count(name => name.StartsWith(beginning, StringComparison.Ordinal));
        for (var left = Math.Min(room, random.Next(1, 10)); left > 0; left--)
        {
            var name = beginning + RandomIds.Of(_kindOfId, random) + end;
            var seconds = OneOf(1, 1, 7200, 100_000);
            DueMs[name] = world.Clock.NowMs + (seconds * 1000L);
            await world.CreateAsync(name, $"+{seconds}s", options);
        }
    }

    /// <summary>If tonight has failed, a person runs the task, or pauses it and books the night.</summary>
    private async Task DoNightByHandAsync(string task)
    {
        var work = WorkOf(task, world.Clock.NowMs);
        var hasFailed = world.CallsOf(task).Exists(call => WorkOf(task, JobWorld.StartMs + call.AtMs) == work);
        if (!hasFailed || Done.Any(done => done.Work == work))
            return;

        if (!_isDown && await world.StateAsync(task) == "scheduled")
        {
            await PostAsync("runTask", $$"""{"name": "{{task}}"}""");
            return;
        }

        await PostAsync("pauseTask", $$"""{"name": "{{task}}", "note": "booked by hand"}""");
        Done.Add((work, "a person"));
    }

    private async Task PostAsync(string call, string body) =>
        Story.Add($"{call} {body}: {(await world.PostAsync(call, body)).Code}");

    private T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];
}
