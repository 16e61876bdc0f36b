using System.Net;
using System.Text.RegularExpressions;
using XCron.Daemon.Tests.Jobs;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Cli.Backups;

/// <summary>A person follows status and the manual to the letter. The calls of both clusters are the judge.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed partial class RestoreAdviceTests : IDisposable
{
    private readonly JobWorld _old = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };
    private readonly JobWorld _new = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };
    private readonly string _folder = Directory.CreateTempSubdirectory("xcron-move-").FullName;

    private IEnumerable<JobWorld.Call> Calls => _old.Calls.Concat(_new.Calls);

    public void Dispose()
    {
        _old.Dispose();
        _new.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Test]
    public async Task Nights_that_succeeded_since_the_backup_are_listed_and_dismissed_and_not_sent_again(
        [Values] bool isInBulk, [Values("", """, "misfire": "fire_all" """)] string options)
    {
        await LoseTwoNightsAsync(options);
        await using var desk = new Desk(_new);
        var resume = $"{(await desk.StatusAsync()).Single()["next"]!["command"]}";

        var plan = (await desk.TypeAsync($"{resume} --dry-run")).Output;
        var listed = ListedRun().Matches(plan);
        var dismissals = isInBulk
            ? [AdviceIn(plan, "To dismiss all").Replace("TIME", listed[^1].Groups["time"].Value)]
            : listed.Select(run => AdviceIn(plan, "To dismiss one")
                .Replace("TASK", run.Groups["task"].Value).Replace("TIME", run.Groups["time"].Value));
        foreach (var command in dismissals.Append(resume))
            await TypeAsync(desk, command);
        await _new.PassHoursAsync(24);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(listed.Select(static run => run.Groups["task"].Value), Is.EqualTo(["job", "job"]), plan);
        Assert.That((_old.DaysOf(), _new.DaysOf(), _new.DaysOf("next")), Is.EqualTo(("1 2", "3", "3")));
        Assert.That(await desk.StatusAsync(), Is.Empty);
    }

    [Test]
    public async Task The_nights_of_a_watched_chain_are_dismissed_in_all_steps(
        [Values("", """, "in_order": true """)] string options)
    {
        await LoseTwoNightsAsync($", \"done_within\": 3600 {options}");
        await using var desk = new Desk(_new);

        var plan = (await desk.TypeAsync("xcron resume job --dry-run")).Output;
        foreach (Match run in ListedRun().Matches(plan))
            await TypeAsync(desk, $"xcron dismiss job --at {run.Groups["time"]} --chain");
        await TypeAsync(desk, "xcron resume --paused-by restore");
        await _new.PassHoursAsync(24);

        Assert.That((_new.DaysOf(), _new.DaysOf("next")), Is.EqualTo(("3", "3")), plan);
        Assert.That(await desk.StatusAsync(), Is.Empty);
    }

    [Test]
    public async Task A_dismissal_without_a_time_means_the_only_run_that_waits()
    {
        await LoseTwoNightsAsync("");
        await using var desk = new Desk(_new);

        var unclear = await desk.TypeAsync("xcron dismiss job");
        await TypeAsync(desk, $"xcron dismiss job --at {On(1, hour: 4)}");
        await TypeAsync(desk, "xcron dismiss job");
        await TypeAsync(desk, "xcron resume job");
        await _new.PassAsync(5);

        Assert.That(unclear.Errors, Does.Contain("has 2 waiting runs"));
        Assert.That(_new.Calls, Is.Empty);
    }

    /// <summary>Each command takes some seconds, in which the clusters that are up go on working.</summary>
    [Test]
    public async Task A_move_sends_every_run_once_and_keeps_every_pause([Values(5, 100)] int secondsToRestore)
    {
        const int Orders = 60;
        await _old.CreateAsync("sync", "*/2 * * * * *", """ "misfire": "fire_all" """);
        await _old.CreateAsync("next", "@after sync", """ "overlap": "queue" """);
        foreach (var order in Enumerable.Range(1, Orders))
            await _old.CreateAsync($"order/{order}", $"+{order * 7}s");
        foreach (var (name, until) in new[] { ("soon", 20), ("later", 500), ("stopped", 0) })
        {
            await _old.CreateAsync(name, "+10s");
            var end = until == 0 ? "" : $", \"until\": {DebtWorld.At(until)}";
            await _old.DoAsync("pauseTask", $$"""{"name": "{{name}}" {{end}} }""");
        }

        _old.Respond = JobWorld.Always(HttpStatusCode.Accepted);
        await _old.CreateAsync("in-call", "+1s", """ "async": {"timeout": 300} """);
        await PassAsync(1, _old, _new);
        _old.Respond = JobWorld.Always(HttpStatusCode.InternalServerError);
        await _old.CreateAsync("retrying", "+1s", """ "retry": {"min_backoff": 30, "max_backoff": 30} """);
        await PassAsync(1, _old, _new);
        var failed = _old.Calls.RemoveAll(static call => call.AtMs > 1500);
        _old.Respond = JobWorld.Always(HttpStatusCode.OK);
        await using var oldDesk = new Desk(_old);
        await using var newDesk = new Desk(_new);

        var waits = 0;
        foreach (var line in MoveSteps())
        {
            var command = line[..line.IndexOf(" --url", StringComparison.Ordinal)]
                .Replace("xcron.jsonl", Path.Combine(_folder, "xcron.jsonl"));
            var isOld = line.Contains("//old");
            await (isOld ? PassAsync(3, _old, _new) : PassAsync(secondsToRestore * 2, _new));
            while ((await TypeAsync(isOld ? oldDesk : newDesk, command)).Contains("running") && waits++ == 0)
                await _old.StopsAsync(_old.CallsOf("in-call")[0], "ok");
        }

        await PassAsync(600 - (int)((_new.Clock.NowMs - JobWorld.StartMs) / 1000), _new);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((failed > 0, waits), Is.EqualTo((true, 1)));
        Assert.That(Calls.Select(static call => $"{call.Task} {call.Time}"), Is.Unique);
        Assert.That(Calls.Count(static call => call.Task.StartsWith("order/")), Is.EqualTo(Orders));
        Assert.That(Calls.Count(static call => call.Task == "sync"), Is.EqualTo(300));
        Assert.That(Calls.Count(static call => call.Task == "next"), Is.EqualTo(300));
        Assert.That(_new.Calls.Select(static call => call.Task), Is.SupersetOf(["soon", "later", "retrying"]));
        Assert.That(_new.CallsOf("later")[0].AtMs, Is.GreaterThanOrEqualTo(500_000));
        Assert.That(await _new.StateAsync("stopped"), Is.EqualTo("paused"));
    }

    /// <summary>The commands of "Moving to a new cluster".</summary>
    internal static IEnumerable<string> MoveSteps() =>
        from line in File.ReadLines(Path.Combine(Repository.Root, "docs/operate/backup.md"))
        where line.Contains("--url http://old") || line.Contains("--url http://new")
        select line.Trim();

    private static async Task PassAsync(int seconds, params JobWorld[] worlds)
    {
        foreach (var world in worlds)
            await world.PassAsync(seconds);
    }

    private static async Task<string> TypeAsync(Desk desk, string command)
    {
        var outcome = await desk.TypeAsync(command);
        Assert.That(outcome.Exit, Is.Zero, $"{command}: {outcome.Errors}");
        return outcome.Output;
    }

    private static string AdviceIn(string plan, string start) =>
        plan.Split('\n').Single(line => line.StartsWith(start)).Split(": ")[1];

    [GeneratedRegex(@"(?m)^  (?<task>\S+)  (?<time>\d{4}-\S+)$")]
    private static partial Regex ListedRun();

    /// <summary>The backup is from day 0. The cluster sends the nights of the days 1 and 2, and is then lost.</summary>
    private async Task LoseTwoNightsAsync(string options)
    {
        await _old.CreateAsync("job", "0 4 * * *", $"\"timezone\": \"UTC\" {options}");
        await _old.CreateAsync("next", "@after job");
        foreach (var other in Enumerable.Range(1, 30))
            await _old.CreateAsync($"other/{other}", "@yearly");
        var backup = await _old.BackupAsync();
        await _old.PassHoursAsync(48);
        await _new.RestartAsync(downSeconds: 48 * 3600);
        await _new.DoAsync("import", backup);
    }
}
