using System.Net;
using System.Text.RegularExpressions;
using XCron.Daemon.Schedules;
using XCron.Daemon.StatusMessages;
using XCron.Daemon.Tests.Jobs;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Cli;

/// <summary>
/// Each advised command that changes something is typed as it is printed, twice, and again a day later. It must help
/// the first time, and pay no day twice. The node has a manual clock, and its task is due at 04:00.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed partial class AdvisedCommandTests : IDisposable
{
    private const string Nightly = "0 4 * * *";

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task Retry_of_a_failed_night()
    {
        await _world.CreateAsync("job", Nightly, Watched);
        await FailAsync(() => _world.PassHoursAsync(24));

        await FollowStatusAsync("xcron retry ", "1 2");
    }

    [Test]
    public async Task Retry_of_a_skipped_night()
    {
        await _world.CreateAsync("job", Nightly, $"{Watched}, \"misfire\": \"skip\"");
        await _world.RestartAsync(downSeconds: 86_400);
        await _world.PassAsync(130);

        await FollowStatusAsync("xcron retry job --at", "1 2");
    }

    [Test]
    public async Task Retry_of_failed_orders()
    {
        await FailAsync(async () =>
        {
            foreach (var order in Enumerable.Range(1, 3))
                await _world.CreateAsync($"order/{order}", "+1s", """ "retry": {"max_attempts": 1} """);
            await _world.PassAsync(2);
        });

        await TypeAsync(CommandLines.ForFamily("retry", new() { Match = "order/*", LastRun = "failed" }));

        Assert.That(_world.Calls.Select(static call => call.Task), Is.EquivalentTo(["order/1", "order/2", "order/3"]));
    }

    [Test]
    public async Task Retry_of_a_plain_night_that_is_unresolved()
    {
        await _world.CreateAsync("job", Nightly, """ "timezone": "UTC" """);
        await FailAsync(() => _world.PassHoursAsync(24));
        await _world.PassHoursAsync(24);

        await FollowStatusAsync("xcron retry ", "2 1 3");
    }

    [TestCase("\"paused\": true", "resume_all", 3)]
    [TestCase("\"queue\": \"bank\", \"deadline\": 60", "dismiss_all", 0)]
    public async Task The_action_for_orders_that_were_not_sent(string options, string action, int calls)
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": true}""");
        foreach (var order in Enumerable.Range(1, 3))
            await _world.CreateAsync($"order/{order}", "+1s", options);
        await _world.PassHoursAsync(2);
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": false}""");
        await _world.PassAsync(3);

        var step = (await _world.FindingsAsync()).Single().GetProperty("actions").EnumerateArray()
            .Single(one => one.GetProperty("action").GetString() == action);
        await TypeAsync(step.GetProperty("command").GetString()!);

        Assert.That(_world.Calls, Has.Count.EqualTo(calls));
        Assert.That(await _world.FindingsAsync(), Is.Empty);
    }

    [Test]
    public async Task Resume_of_a_task()
    {
        await _world.CreateAsync("job", Nightly, Watched);
        await _world.OnJobAsync("pauseTask");
        await _world.PassHoursAsync(24);

        await FollowStatusAsync("xcron resume job", "1 2");
    }

    [Test]
    public async Task Resume_of_a_queue()
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": true}""");
        await _world.CreateAsync("job", Nightly, $"{Watched}, \"queue\": \"bank\"");
        await _world.PassHoursAsync(24);

        await FollowStatusAsync("xcron queue resume", "1 2");
    }

    [Test]
    public async Task Restore_and_its_resume()
    {
        using var lost = new JobWorld();
        await lost.CreateAsync("job", Nightly, Watched);
        var folder = Directory.CreateTempSubdirectory("xcron-advice-");
        var file = Path.Join(folder.FullName, "backup.jsonl");
        await File.WriteAllTextAsync(file, await lost.BackupAsync());
        await _world.PassAsync(1);
        await _world.CreateAsync("job", Nightly, Watched);
        await _world.PassHoursAsync(24);

        await TypeAsync(CommandLines.Restore(file));
        await FollowStatusAsync("xcron resume --paused-by", "1 2 3");
        await TypeAsync(CommandLines.Restore(file));
        folder.Delete(recursive: true);

        Assert.That(_world.DaysOf(), Is.EqualTo("1 2 3 4"), "a late restore pauses and repeats nothing");
    }

    [Test]
    public async Task Backfill_from_a_start_in_the_past()
    {
        var created = await _world.CreateAsync("job", Nightly, $"{Watched}, \"start_at\": {On(-2)}");

        await TypeAsync(Advised().Match(created.GetProperty("warnings")[0].GetString()!).Value);

        Assert.That(_world.DaysOf(), Is.EqualTo("-2 -1 0 1"));
    }

    [Test]
    public async Task Backfill_that_has_stopped([Values] bool again)
    {
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": true}""");
        await _world.CreateAsync("job", Nightly, $"{Watched}, \"queue\": \"bank\"");
        var more = again ? ", \"again\": true" : "";
        var plan = (await _world.BackfillAsync(-3, -2, $"{more}, \"dry_run\": true")).GetProperty("plan");
        await _world.BackfillAsync(-3, -2, $"{more}, \"plan\": \"{plan}\"");
        await _world.OnJobAsync("pauseTask");
        var command = await AdviceAsync("xcron backfill");
        await _world.DoAsync("setQueue", """{"name": "bank", "paused": false}""");
        await _world.OnJobAsync("resumeTask");

        await TypeAsync(command);

        Assert.That(_world.DaysOf(), Is.EqualTo("-3 -2 1"));
    }

    [Test]
    public async Task Repetition_of_a_day_with_its_steps()
    {
        await _world.CreateAsync("job", Nightly, Watched);
        await _world.PassHoursAsync(24);
        var command = CommandLines.RepeatDays("job", On(1, 4) * 1000, On(1, 4) * 1000, Zone.Utc);

        var planned = await TypeAsync(command);
        await TypeAsync(command.Replace("--dry-run", PlanOption().Match(planned).Value, StringComparison.Ordinal));

        Assert.That(_world.DaysOf(), Is.EqualTo("1 2 1 3"));
    }

    [Test]
    public async Task Rewind_after_a_clock_that_was_ahead()
    {
        await _world.CreateAsync("job", Nightly, Watched);
        _world.Clock.Set(On(30, 4) * 1000);
        await _world.PassAsync(3);
        _world.Clock.Set(On(0, 9) * 1000);
        await _world.PassAsync(3);
        _world.Calls.Clear();

        await TypeAsync(await AdviceAsync("xcron update"));
        await _world.PassHoursAsync(24);

        Assert.That(_world.DaysOf(), Is.EqualTo("1 2"));
    }

    [GeneratedRegex("xcron [a-z]+ .*")]
    private static partial Regex Advised();

    [GeneratedRegex(@"--plan [\w-]+")]
    private static partial Regex PlanOption();

    private async Task FailAsync(Func<Task> action)
    {
        (var healthy, _world.Respond) = (_world.Respond, JobWorld.Always(HttpStatusCode.InternalServerError));
        await action();
        _world.Respond = healthy;
        _world.Calls.Clear();
    }

    private async Task<string> AdviceAsync(string beginning)
    {
        var findings = await _world.FindingsAsync();
        var command = findings
            .Select(static one => one.TryGetProperty("next", out var next) && next.TryGetProperty("command", out var it)
                ? it.GetString()!
                : "")
            .FirstOrDefault(one => one.StartsWith(beginning, StringComparison.Ordinal));
        Assert.That(command, Is.Not.Null, string.Concat(findings));
        return command;
    }

    private async Task FollowStatusAsync(string beginning, string days)
    {
        await TypeAsync(await AdviceAsync(beginning));

        Assert.That(_world.DaysOf(), Is.EqualTo(days));
        Assert.That(await _world.FindingsAsync(), Is.Empty);
    }

    /// <summary>Types the command three times, and says yes to every question. Returns the last output.</summary>
    private async Task<string> TypeAsync(string command)
    {
        await using var desk = new Desk(_world);
        var first = await desk.TypeAsync(command);
        Assert.That(first.Exit, Is.Zero, $"{command}: {first.Errors}");
        await _world.PassAsync(3);
        await desk.TypeAsync(command);
        await _world.PassHoursAsync(24);
        var last = await desk.TypeAsync(command);
        await _world.PassAsync(3);
        return last.Output + last.Errors;
    }
}
