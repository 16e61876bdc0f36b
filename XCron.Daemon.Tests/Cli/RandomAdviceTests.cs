using System.Text.Json.Nodes;
using XCron.Daemon.Tests.Jobs;

namespace XCron.Daemon.Tests.Cli;

/// <summary>
/// People type the commands of status, with a plan and without. With even seeds they take only the next step, and with
/// odd ones any action. The node stands still during a command, so the API shows exactly what it has changed.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
[Category("Slow")]
internal sealed class RandomAdviceTests : IDisposable
{
    private const long LateMs = 120_000;

    private static readonly string[] Compared =
        ["state", "paused", "last_run", "current_run", "outstanding", "next_attempt_time", "run_count"];

    private readonly JobWorld _world = new();
    private readonly List<string> _wrongs = [];

    private static IEnumerable<int> Seeds => Enumerable.Range(
        1, int.TryParse(Environment.GetEnvironmentVariable("XCRON_SEEDS"), out var asked) ? asked : 12);

    public void Dispose() => _world.Dispose();

    [TestCaseSource(nameof(Seeds))]
    public async Task Advice_does_no_harm(int seed)
    {
        var (random, takesOnlyNext) = (new Random(seed), seed % 2 == 0);
        var shop = new AdvisedShop(_world, random);
        await using Desk all = new(_world), east = new(_world, "east/"), west = new(_world, "west/");
        await shop.OpenAsync();

        for (var step = 0; step < 40 && _wrongs.Count == 0; step++)
        {
            await shop.ActAsync();
            var desk = ((Desk[])[all, east, west])[random.Next(3)];
            var (status, before) = (await desk.StatusAsync(), await ReadTasksAsync());
            CheckOverdue(shop, desk, status, before);
            var offers =
                status.SelectMany(item => CommandsOf(item, takesOnlyNext).Select(text => (item, text))).ToList();
            if (offers.Count == 0 || random.Next(3) == 0)
                continue;

            var ((found, command), logLength) = (offers[random.Next(offers.Count)], _world.LogLength);
            var outcome = await desk.TypeAsync(command, seesPlan: random.Next(2) == 0);
            shop.Story.Add($"{found["message"]}\n$ {command}\n{outcome.Errors}{outcome.Output}");
            Require(_world.LogLength > logLength, $"{command} was refused, or did nothing");
            Require(!takesOnlyNext || !command.Contains(" dismiss "), $"the next step loses work: {command}");
            var after = await ReadTasksAsync();
            CheckChanges(found, command, before, after);
            CheckWholePauses(desk, command, before, after);
            await shop.SettleAsync();
        }

        foreach (var (work, count) in takesOnlyNext ? shop.Done.CountBy(static done => done.Work) : [])
            Require(count == 1, $"{work} is done {count} times");
        Assert.That(_wrongs, Is.Empty, string.Join('\n', [.. _wrongs, .. shop.Story.TakeLast(12)]));
        Assert.That(shop.Story, Is.Not.Empty);
    }

    /// <summary>Those that change something.</summary>
    private static IEnumerable<string> CommandsOf(JsonNode found, bool onlyNext) =>
        from step in (onlyNext ? [] : found["actions"]?.AsArray().ToArray() ?? []).Append(found["next"])
        let command = $"{step?["command"]}"
        where command.Split(' ') is [_, "retry" or "dismiss" or "resume", ..]
        select command;

    private static IEnumerable<string> NamesOf(JsonNode found) =>
        (found["tasks"]?.AsArray() ?? []).Append(found["waits_for"]).Select(static task => $"{task?["name"]}");

    /// <summary>When a person has paused the task, or null.</summary>
    private static string? PauseOf(JsonNode task) =>
        $"{task["paused_by"]}" is "restore" or "http_410" ? null : task["pause_time"]?.ToString();

    private async Task<Dictionary<string, JsonNode>> ReadTasksAsync() =>
        JsonNode.Parse($"{await _world.GetAsync("listTasks?limit=1000")}")!["tasks"]!.AsArray()
            .ToDictionary(static task => $"{task!["name"]}", static task => task!);

    /// <summary>
    /// This includes the end of a pause. A follower changes with the step before it. Only the command for a whole pause
    /// may reach further, to the tasks that were paused together with a counted one.
    /// </summary>
    private void CheckChanges(
        JsonNode found, string command, Dictionary<string, JsonNode> before, Dictionary<string, JsonNode> after)
    {
        string[] named = [.. NamesOf(found).Where(before.ContainsKey)];
        if (command.Contains(" --pause-time "))
        {
            var pauses = named.Select(name => PauseOf(before[name])).OfType<string>().ToHashSet();
            named = [.. before.Keys.Where(name => pauses.Contains(PauseOf(before[name]) ?? ""))];
        }

        foreach (var (name, task) in after)
        {
            var isSame = Array.TrueForAll(Compared, field => JsonNode.DeepEquals(task[field], before[name][field]));
            var isCounted = named.Any(one => one == name || $"{task["format"]}" == $"@after {one}");
            Require(isSame || isCounted, $"an action of {found["kind"]} {found["name"]} has changed {name}");
        }
    }

    /// <summary>No advice ends half of a pause.</summary>
    private void CheckWholePauses(
        Desk desk, string command, Dictionary<string, JsonNode> before, Dictionary<string, JsonNode> after)
    {
        var ended = after.Where(static task => PauseOf(task.Value) is null).Select(task => PauseOf(before[task.Key]))
            .OfType<string>().ToHashSet();
        foreach (var (name, task) in after.Where(one => one.Key.StartsWith(desk.Team, StringComparison.Ordinal)))
            Require(!ended.Contains(PauseOf(task) ?? ""), $"{command} has left {name} paused");
    }

    private void CheckOverdue(AdvisedShop shop, Desk desk, JsonNode[] status, Dictionary<string, JsonNode> tasks)
    {
        var named = status.SelectMany(NamesOf).ToHashSet();
        var hasRest = Array.Exists(status, static found => found["rest"] is not null);
        foreach (var (name, task) in tasks.Where(one => one.Key.StartsWith(desk.Team, StringComparison.Ordinal)))
        {
            var isOverdue = shop.DueMs.TryGetValue(name, out var dueMs)
                ? dueMs < _world.Clock.NowMs - LateMs && !shop.Done.Any(done => done.Work == name)
                    && task["last_run"]?["dismissed"] is null && $"{task["state"]}" != "running"
                : task["outstanding"]?.GetValue<int>() > 0;
            Require(!isOverdue || hasRest || named.Contains(name), $"\"{desk.Team}\" does not see {name}: {task}");
        }
    }

    private void Require(bool isTrue, string wrong) => _wrongs.AddRange(isTrue ? [] : [wrong]);
}
