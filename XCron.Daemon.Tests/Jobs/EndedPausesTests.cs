using System.Net;
using System.Text.Json;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.State;
using XCron.Proto.Tasks;
using static XCron.Daemon.Tests.Jobs.DebtWorld;

namespace XCron.Daemon.Tests.Jobs;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class EndedPausesTests : IDisposable
{
    private const string Plan = """{"action": "resume", "name_prefix": "shop/", "dry_run": true}""";

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task The_plan_of_a_resume_tells_pauses_apart_and_each_can_be_ended_alone()
    {
        foreach (var name in (string[])["shop/a", "shop/b", "shop/c"])
            await _world.CreateAsync(name, "@yearly");
        await _world.DoAsync("pauseTask", """{"name": "shop/b", "note": "do not resume"}""");
        await _world.DoAsync("changeTasks", """{"action": "pause", "name_prefix": "shop/", "note": "unpaid"}""");

        var plan = await _world.DoAsync("changeTasks", Plan);
        var first = plan.GetProperty("pauses")[0].GetProperty("plan");
        var done = await _world.DoAsync("changeTasks", $$"""{"action": "resume", "plan": "{{first}}"}""");

        using var _ = Assert.EnterMultipleScope();
        Assert.That(PausesOf(plan), Is.EqualTo(["2 unpaid", "1 do not resume"]));
        Assert.That(plan.GetProperty("warnings").ToString(), Does.Contain("do not resume"));
        Assert.That(done.ToString(), Does.Not.Contain("warnings"));
        Assert.That(PausesOf(await _world.DoAsync("changeTasks", Plan)), Is.EqualTo(["1 do not resume"]));
    }

    [Test]
    public async Task A_filter_ends_no_pause_until_the_caller_has_chosen(
        [Values] bool choosesAll, [Values("", "do not resume")] string note)
    {
        foreach (var name in (string[])["shop/a", "shop/b", "shop/c"])
            await _world.CreateAsync(name, "@yearly");
        var more = note == "" ? "" : $", \"note\": \"{note}\"";
        await _world.DoAsync("pauseTask", $$"""{"name": "shop/b" {{more}} }""");
        await _world.PassAsync(1);
        await _world.DoAsync("changeTasks", """{"action": "pause", "name_prefix": "shop/"}""");
        var plan = await _world.DoAsync("changeTasks", Plan);
        var choice = choosesAll
            ? "\"all_pauses\": true"
            : $"\"pause_time\": \"{plan.GetProperty("pauses")[0].GetProperty("pause_time")}\"";

        var refused = await _world.PostAsync("changeTasks", """{"action": "resume", "name_prefix": "shop/"}""");
        var pausedThen = _world.Tasks.Counters.Paused;
        await _world.DoAsync("changeTasks", $$"""{"action": "resume", "name_prefix": "shop/", {{choice}} }""");

        using var _ = Assert.EnterMultipleScope();
        Assert.That((refused.Reason, pausedThen), Is.EqualTo(("different_pauses", 3)));
        Assert.That(plan.GetProperty("preview").GetProperty("confirm")[0].GetString(), Is.EqualTo("different_pauses"));
        Assert.That(_world.Tasks.Counters.Paused, Is.EqualTo(choosesAll ? 0 : 1));
    }

    [Test]
    public async Task Beyond_twenty_pauses_the_others_are_counted_together()
    {
        for (var number = 0; number < 25; number++)
        {
            await _world.CreateAsync($"shop/{number}", "@yearly");
            await _world.DoAsync("pauseTask", $$"""{"name": "shop/{{number}}", "note": "{{number}}"}""");
        }

        var pauses = PausesOf(await _world.DoAsync("changeTasks", Plan));

        Assert.That(pauses, Has.Length.EqualTo(21).And.Contain("5 "));
    }

    [TestCase(100, 50, 100, "that later end stays")]
    [TestCase(100, 200, 200, "no longer resumes then")]
    [TestCase(100, 0, 0, "no longer resumes then")]
    [TestCase(0, 100, 0, "without an end")]
    public async Task A_second_pause_keeps_the_author_the_note_and_the_later_end(
        int first, int second, int end, string warning)
    {
        string[] names = ["one", "bulk"];
        _world.User = "li";
        foreach (var name in names)
        {
            await _world.CreateAsync(name, Every10);
            await _world.DoAsync("pauseTask", $$"""{"name": "{{name}}", "note": "until June" {{Until(first)}} }""");
        }

        await _world.PassAsync(1);
        _world.User = "bo";
        JsonElement[] answers =
        [
            await _world.DoAsync("pauseTask", $$"""{"name": "one", "note": "deploy" {{Until(second)}} }"""),
            await _world.DoAsync("changeTasks", $$"""{"action": "pause", "name_prefix": "bulk" {{Until(second)}} }"""),
        ];
        var pauses = Array.ConvertAll(names, name => _world.Tasks.FindByName(name)!.Pause!);
        await _world.PassAsync(210);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(answers.Select(static answer => $"{answer}"), Has.All.Contain(warning));
        Assert.That(
            pauses.Select(static pause => (pause.User, pause.Note, pause.TimeMs)),
            Is.All.EqualTo(("li", "until June", JobWorld.StartMs)));
        Assert.That(names.Select(FirstCallSecond), Is.All.EqualTo(end));

        static string Until(int seconds) => seconds == 0 ? "" : $", \"until\": {At(seconds)}";

        long FirstCallSecond(string name) => _world.CallsOf(name) is [var call, ..] ? call.AtMs / 1000 : 0;
    }

    [Test]
    public async Task Neither_the_former_end_nor_an_earlier_plan_ends_a_pause_that_was_extended_meanwhile()
    {
        await _world.CreateAsync("job", Every10);
        await _world.OnJobAsync("pauseTask", $"\"until\": {At(5)}");
        var plan = await _world.DoAsync("changeTasks", Plan.Replace("shop/", "job"));
        var atEnd = TaskResume.Make(_world.Tasks.FindByName("job")!, _world.Parts.State, _world.Parts.Settings);

        await _world.OnJobAsync("pauseTask");
        var batch = new Batch { Steps = { new TaskCommand { Resume = atEnd.Command } } };
        await _world.Proposer.ProposeAsync(new TaskCommand { Batch = batch }.ToByteArray());
        await _world.DoAsync("changeTasks", $$"""{"action": "resume", "plan": "{{plan.GetProperty("plan")}}"}""");
        await _world.PassAsync(20);

        Assert.That(_world.Calls, Is.Empty);
    }

    [Test]
    public async Task In_a_log_from_before_0_12_a_second_pause_replaces_one_with_an_end()
    {
        using var world = new JobWorld(ClusterVersion.V011);
        await world.CreateAsync("job", Every10);
        await world.OnJobAsync("pauseTask", $"\"note\": \"first\", \"until\": {At(100)}");

        await world.OnJobAsync("pauseTask", $"\"note\": \"second\", \"until\": {At(50)}");

        var pause = world.Tasks.FindByName("job")!.Pause!;
        Assert.That((pause.Note, pause.UntilMs), Is.EqualTo(("second", JobWorld.StartMs + 50_000)));
    }

    private static string[] PausesOf(JsonElement response) =>
    [
        .. from pause in response.GetProperty("pauses").EnumerateArray()
           select $"{pause.GetProperty("count")} {(pause.TryGetProperty("pause_note", out var note) ? note : "")}",
    ];
}
