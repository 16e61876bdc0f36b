using System.Net;
using System.Text.Json;
using XCron.Daemon.Tests.Api;
using static XCron.Daemon.Tests.Api.Operations.Apply.ApplyCalls;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>The world starts on Friday, 2027-01-15, at 08:00 UTC.</summary>
[WithAndWithoutType]
internal sealed class ChangeWarningsTests
{
    private const string Watched = """ "done_within": 5, "timezone": "UTC" """;
    private const string Once = """ "retry": {"max_attempts": 1} """;

    // "a!" has done_within, "b<a" follows the successes of a, and "b<a ends" all its ends.
    [TestCase("new!,a<new,b<a", "")]
    [TestCase("new!,mid<new,a<mid,b<a", "")]
    [TestCase("b!,a<b", "")]
    [TestCase("a,new!,b<new", "a")]
    [TestCase("new,a<new,b<a", "a b")]
    [TestCase("a,b<a", "a b")]
    [TestCase("a!,b<a ends", "b")]
    [TestCase("a!,mid<a,b<mid", "")]
    [TestCase("a!,b!", "")]
    [TestCase("b!", "a")]
    public async Task Apply_warns_of_exactly_the_debts_that_it_ends(string file, string losers)
    {
        foreach (var items in (IEnumerable<string>[])[Items(file), Items(file).Reverse()])
        {
            using var world = await OwingChainAsync();

            var planned = await world.DoAsync("apply", Request(""" "prune": true, "dry_run": true """, items));
            var applied = await world.DoAsync("apply", Request(""" "prune": true """, items));

            Assert.That(WarningsOf(planned), Is.EqualTo(WarningsOf(applied)));
            await ExpectLosersAsync(world, applied, losers);
        }
    }

    [TestCase("updateTask", """{"name": "a", "done_within": null}""", "a b")]
    [TestCase("updateTask", """{"name": "a", "done_within": 7}""", "")]
    [TestCase("updateTask", """{"name": "b", "format": "*/10 * * * * *"}""", "b")]
    [TestCase("deleteTask", """{"name": "b"}""", "b")]
    [TestCase("createTask", """ "if_exists": "replace" """, "a b")]
    public async Task Other_calls_warn_too(string call, string body, string losers)
    {
        using var world = await OwingChainAsync();

        var data = await world.DoAsync(call, call == "createTask" ? JobWorld.TaskOf("a", Every10, body) : body);

        await ExpectLosersAsync(world, data, losers);
    }

    [TestCase("changeTasks", """{"action": "delete", "state": "paused", "dry_run": true}""", "3 runs of these")]
    [TestCase("changeTasks", """{"action": "delete", "state": "paused"}""", "3 runs of these")]
    [TestCase("updateTask", """{"name": "job", "only_latest": true}""", "2 runs of job")]
    [TestCase("setCalendar", """{"name": "cn", "off": ["2027-01-15"]}""", "3 runs of job")]
    [TestCase("setCalendar", """{"name": "cn", "off": ["2027-01-18"]}""", "^$")]
    [TestCase("setCalendar", """{"name": "cn", "weekdays": ["fri"]}""", "job runs less than half as often")]
    [TestCase("apply", """{"set":"s","tasks":[],"calendars":[{"name":"cn","off":["2027-01-15"]}]}""", "cn: 3 runs")]
    public async Task The_times_of_a_pause_are_counted(string call, string body, string warning)
    {
        using var world = new JobWorld();
        await world.DoAsync("setCalendar", """{"name": "cn"}""");
        await world.CreateAsync("job", Every10, $""" {Watched}, "paused": true, "calendar": "cn" """);
        await world.RestartAsync(downSeconds: 36);

        Assert.That(WarningsOf(await world.DoAsync(call, body)), Does.Match(warning));
    }

    [TestCase("0 1 * * *", "0 0 1 * *", "less than half as often.* 365 to 12,")]
    [TestCase("@every 1h", "@every 3h", "less than half as often")]
    [TestCase("@every 7h", "@every 14h", "^$")]
    [TestCase("0 1 * * *", "0 1 * * 1-5", "^$")]
    [TestCase("0 1 1 * *", "0 1 1 */2 *", "^$")]
    [TestCase("1 8 * * *", "0 9 * * *", "a second time on 2027-01-15, at 2027-01-15 09:00:00")]
    [TestCase("1 8 * * *", "0 7 * * *", "^$")]
    [TestCase("0 9 * * *", "0 10 * * *", "^$")]
    [TestCase("1 * * * *", "5 * * * *", "^$")]
    public async Task A_new_schedule_is_compared_with_the_old_one(string before, string after, string warning)
    {
        using var world = new JobWorld();
        await world.ApplyAsync("", Item("job", before, Watched));
        await world.RestartAsync(downSeconds: 61);

        var asFollower = await world.DoAsync(
            "apply", Request("\"dry_run\": true", Item("job", "@after new"), Item("new", after, Watched)));
        var updated = await world.OnJobAsync("updateTask", $"\"format\": \"{after}\"");

        // A new hour of the task itself gives the day no second run.
        Assert.That(WarningsOf(asFollower), Does.Match(warning));
        Assert.That(WarningsOf(updated), Does.Match(warning.Contains("a second time") ? "^$" : warning));
    }

    [TestCase("updateTask")]
    [TestCase("createTask")]
    [TestCase("apply")]
    public async Task A_dry_run_warns_that_a_later_hour_runs_a_plain_daily_task_twice(string call)
    {
        const string Utc = "\"timezone\": \"UTC\"";
        const string DryRun = "\"dry_run\": true";
        using var world = new JobWorld();
        await world.ApplyAsync("", Item("job", "0 9 * * *", Utc));
        await world.PassHoursAsync(2);

        var plan = await world.DoAsync(call, call switch
        {
            "updateTask" => $$"""{"name": "job", "format": "0 11 * * *", {{DryRun}} }""",
            "createTask" => JobWorld.TaskOf("job", "0 11 * * *", $"{Utc}, {DryRun}, \"if_exists\": \"replace\""),
            _ => Request(DryRun, Item("job", "0 11 * * *", Utc)),
        });
        await world.PassHoursAsync(2);

        Assert.That(WarningsOf(plan), Does.Contain("a second time on 2027-01-15, at 2027-01-15 11:00:00"));
        Assert.That(world.DaysOf(), Is.EqualTo("0"));
    }

    [Test]
    public async Task A_follower_that_gets_a_schedule_names_the_runs_that_it_will_still_send()
    {
        using var world = new JobWorld();
        await world.CreateAsync("first", Every10);
        await world.CreateAsync("job", "@after first", "\"paused\": true");
        await world.RestartAsync(downSeconds: 10);

        var data = await world.OnJobAsync("updateTask", """ "format": "0 1 * * *" """);
        await world.OnJobAsync("resumeTask");

        Assert.That(WarningsOf(data), Does.Contain($"is resumed: {world.CallsOf("job").Single().RunId} for 2027"));
    }

    [TestCase("0 9 25 * *", "0 9 5 * *", "has no run in 2027-01.*would have run at 2027-01-25")]
    [TestCase("0 18 * * *", "0 6 * * *", "has no run on 2027-01-15.*would have run at 2027-01-15")]
    [TestCase("0 9 25 * *", "0 9 20 * *", "^$")]
    public async Task A_period_that_loses_its_run_is_named_also_without_done_within(
        string from, string to, string warning)
    {
        using var world = new JobWorld();
        await world.CreateAsync("job", from, """ "timezone": "UTC" """);

        Assert.That(WarningsOf(await world.OnJobAsync("updateTask", $""" "format": "{to}" """)), Does.Match(warning));
    }

    [TestCase("0 9 20 * *", "^$")]
    [TestCase("0 9 5 * *", "has no run in 2027-01")]
    public async Task A_waiting_run_that_the_new_schedule_skips_does_not_count_as_done(string to, string warning)
    {
        using var world = new JobWorld();
        await world.DoAsync("setQueue", """{"name": "held", "paused": true}""");
        await world.CreateAsync("job", "1 8 15 * *", """ "timezone": "UTC", "queue": "held" """);
        await world.RestartAsync(downSeconds: 90);

        Assert.That(WarningsOf(await world.OnJobAsync("updateTask", $""" "format": "{to}" """)), Does.Match(warning));
    }

    private static IEnumerable<string> Items(string file) => file.Split(',').Select(static task =>
        task.Split('<') is [var name, var earlier]
            ? Item(name, $"@after {earlier}", Once)
            : Item(task.TrimEnd('!'), Every10, task[^1] == '!' ? $"{Watched}, {Once}" : Once));

    /// <summary>Both a and its follower b have one outstanding time.</summary>
    private static async Task<JobWorld> OwingChainAsync()
    {
        var world = new JobWorld();
        world.Respond = call =>
            JobWorld.Always(world.Calls.Count == 1 ? HttpStatusCode.OK : HttpStatusCode.BadGateway)(call);
        await world.DoAsync("apply", Request("", Items("a!,b<a")));
        foreach (var seconds in (int[])[10, 10, 6])
            await world.RestartAsync(seconds);
        Assert.That(await world.OutstandingAsync(), Is.EqualTo("b 10 failed, a 20 failed"));
        return world;
    }

    private static async Task ExpectLosersAsync(JobWorld world, JsonElement data, string losers)
    {
        string[] names = ["a", "b"];
        var owing = (await world.OutstandingRowsAsync()).Select(static row => row.GetProperty("name").ToString());
        var warned = names.Where(name => WarningsOf(data).Contains($"1 run of {name} ", StringComparison.Ordinal));
        Assert.That((string.Join(' ', names.Except(owing)), string.Join(' ', warned)), Is.EqualTo((losers, losers)));
    }

    private static string WarningsOf(JsonElement data) =>
        data.TryGetProperty("warnings", out var warnings) ? string.Join(' ', warnings.EnumerateArray()) : "";
}
