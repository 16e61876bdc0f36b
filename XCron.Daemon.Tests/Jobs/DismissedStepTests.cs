using System.Net;
using System.Text.Json;
using XCron.Daemon.State;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>The watched chain a, b, c, d runs each day at 09:00. Its step b fails, and a person dismisses it.</summary>
internal sealed class DismissedStepTests
{
    private const string Once = """ "retry": {"max_attempts": 1} """;

    private static readonly string FirstDay = $"\"scheduled_time\": {On(0, 9)}";

    [TestCase("retryRun", ExpectedResult = "c d")]
    [TestCase("dismissRun", ExpectedResult = "")]
    public async Task<string> Each_later_step_waits_for_a_person(string call)
    {
        using var world = await ChainAsync();
        await world.PassHoursAsync(1);

        var plan = await CallAsync(world, "dismissRun", "b", $"{FirstDay}, \"dry_run\": true");
        var answer = await CallAsync(world, "dismissRun", "b", FirstDay);
        await world.PassHoursAsync(2);
        Assert.That($"{answer.GetProperty("warnings")}", Does.Contain("must still do each dismissed run: c."));
        Assert.That($"{plan.GetProperty("warnings")}", Is.EqualTo($"{answer.GetProperty("warnings")}"));
        Assert.That(await world.OutstandingAsync(), Is.EqualTo("c 3600 skipped"));
        Assert.That((await world.FindingsAsync()).Single().GetProperty("name").GetString(), Is.EqualTo("c"));

        await CallAsync(world, call, "c", FirstDay);
        await world.PassHoursAsync(2);
        Assert.That(await world.OutstandingAsync(), Is.EqualTo(call == "retryRun" ? "" : "d 3600 skipped"));
        return string.Join(' ', world.Calls.Skip(2).Select(static one => one.Task));
    }

    [TestCase("run", ExpectedResult = "a b c d")]
    [TestCase("dismiss", ExpectedResult = "a b")]
    public async Task<string> A_word_about_the_followers_leaves_nothing_open(string followers)
    {
        using var world = await ChainAsync();
        await world.PassHoursAsync(3);

        await CallAsync(world, "dismissRun", "b", $"{FirstDay}, \"followers\": \"{followers}\"");
        await world.PassHoursAsync(2);

        Assert.That(await world.FindingsAsync(), Is.Empty);
        return string.Join(' ', world.Calls.Select(static one => one.Task));
    }

    [Test]
    public async Task A_step_that_goes_on_late_gets_its_whole_time()
    {
        using var world = await ChainAsync();
        await world.PassHoursAsync(3);
        await CallAsync(world, "pauseTask", "c", "");

        await CallAsync(world, "dismissRun", "b", $"{FirstDay}, \"followers\": \"run\"");
        await world.PassAsync(2);

        Assert.That(await world.OutstandingAsync(), Is.Empty);
    }

    [TestCase("", ExpectedResult = "c 3600 skipped, c 90000 skipped")]
    [TestCase(""", "followers": "dismiss" """, ExpectedResult = "")]
    public async Task<string> A_dismissal_of_coming_days_reaches_the_next_step_with_each_day(string followers)
    {
        using var world = await ChainAsync();
        await world.PassHoursAsync(1);

        await CallAsync(world, "dismissRun", "b", $"\"until\": {On(2)} {followers}");
        await world.PassHoursAsync(26);

        return await world.OutstandingAsync();
    }

    [Test]
    public async Task A_dismissed_day_that_succeeds_all_the_same_leaves_nothing_open([Values("a", "b")] string step)
    {
        using var world = await ChainAsync();
        world.Respond = JobWorld.Always(HttpStatusCode.OK);

        await CallAsync(world, "dismissRun", step, $"\"until\": {On(1)}");
        await world.PassHoursAsync(3);

        Assert.That(await world.FindingsAsync(), Is.Empty);
        Assert.That(world.Calls, Has.Count.EqualTo(4));
    }

    [TestCase(ClusterVersions.Newest, ExpectedResult = "a b b")]
    [TestCase(ClusterVersion.V011, ExpectedResult = "a b b c d")]
    public async Task<string> A_step_done_by_hand_is_not_sent_when_the_step_before_succeeds(ClusterVersion version)
    {
        using var world = await ChainAsync(version);
        await world.PassHoursAsync(1);
        await CallAsync(world, "dismissRun", "b", FirstDay);
        await CallAsync(world, "dismissRun", "c", $"{FirstDay}, \"followers\": \"dismiss\"");
        world.Respond = JobWorld.Always(HttpStatusCode.OK);

        var plan = await CallAsync(world, "retryRun", "b", $"{FirstDay}, \"dry_run\": true");
        await CallAsync(world, "retryRun", "b", FirstDay);
        await world.PassHoursAsync(2);

        Assert.That(await world.FindingsAsync(), Is.Empty);
        Assert.That(
            $"{plan}".Contains("These steps can follow b: c", StringComparison.Ordinal),
            Is.EqualTo(world.Calls.Any(static one => one.Task == "c")),
            $"{plan}");
        return string.Join(' ', world.Calls.Select(static one => one.Task));
    }

    [Test]
    public async Task In_a_log_from_before_0_11_the_next_step_owes_nothing()
    {
        using var world = await ChainAsync(ClusterVersion.V09);
        await world.PassHoursAsync(1);

        await CallAsync(world, "dismissRun", "b", FirstDay);
        await world.PassHoursAsync(2);

        Assert.That(await world.OutstandingAsync(), Is.Empty);
    }

    private static Task<JsonElement> CallAsync(JobWorld world, string call, string name, string fields) =>
        world.DoAsync(call, $$"""{"name": "{{name}}"{{(fields.Length == 0 ? "" : ",")}} {{fields}} }""");

    private static async Task<JobWorld> ChainAsync(ClusterVersion version = ClusterVersions.Newest)
    {
        var world = new JobWorld(version)
        {
            Respond = static call =>
                JobWorld.Always(call.Task == "b" ? HttpStatusCode.InternalServerError : HttpStatusCode.OK)(call),
        };
        await world.CreateAsync("a", "0 9 * * *", Watched);
        await world.CreateAsync("b", "@after a", Once);
        await world.CreateAsync("c", "@after b", Once);
        await world.CreateAsync("d", "@after c", Once);
        return world;
    }
}
