using System.Net;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>An apply that gives a job another name, and does not say so.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class UnstatedRenameTests : IDisposable
{
    private const string Nightly = "0 4 * * *";
    private const string Utc = """ "timezone": "UTC" """;
    private const string InOrder = """ "timezone": "UTC", "done_within": 3600, "in_order": true """;

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task Old_and_new_instances_rename_one_task_to_and_fro([Values] bool prunes)
    {
        await _world.DoAsync("apply", Set(prunes, Job("old")));
        var id = _world.Tasks.FindByName("old")!.Id;

        var plan = await _world.DoAsync("apply", Set(prunes, Job("new")).Insert(1, "\"dry_run\": true, "));
        foreach (var name in (string[])["new", "old", "new", "newest", "old"])
        {
            await _world.DoAsync("apply", Set(prunes, Job(name)));
            await _world.PassHoursAsync(24);
            Assert.That((_world.Tasks.FindByName(name)?.Id, _world.Tasks.Counters.Tasks), Is.EqualTo((id, 1)));
        }

        var change = plan.GetProperty("changes").EnumerateArray().Single();
        Assert.That($"{change.GetProperty("after").GetProperty("name")}", Is.EqualTo("new"));
        Assert.That($"{plan.GetProperty("warnings")}", Does.Contain("is renamed"));
        Assert.That(_world.DaysOf(), Is.EqualTo("1 2 3 4 5"));
    }

    [Test]
    public async Task A_whole_chain_is_renamed_and_a_task_that_needs_it_gets_the_new_name()
    {
        await _world.DoAsync("apply", ChainOf("a/"));
        await _world.CreateAsync("month", "0 9 1 * *", $"{InOrder}, \"needs\": [\"a/third\"]");
        var id = _world.Tasks.FindByName("a/third")!.Id;

        await _world.DoAsync("apply", ChainOf("b/"));
        await _world.PassHoursAsync(24);

        using var _ = Assert.EnterMultipleScope();
        Assert.That((_world.Tasks.FindByName("b/third")?.Id, _world.Tasks.Counters.Tasks), Is.EqualTo((id, 4)));
        Assert.That(_world.Tasks.FindByName("month")!.Definition.Needs, Is.EqualTo(["b/third"]));
        Assert.That(_world.Calls.Select(static call => call.Task), Is.EqualTo(["job", "next", "next"]));

        static string ChainOf(string prefix) => Set(
            prunes: false, Declared($"{prefix}third", "next", $"@after {prefix}second"),
            Declared($"{prefix}second", "next", $"@after {prefix}first"), Job($"{prefix}first", Watched));
    }

    [TestCase("'timeout': 30", "", "'timeout': 90", "", "new")]
    [TestCase("'body': {'a': 'b'}", "", "'body': { 'a':'\\u0062' }", "", "new")]
    [TestCase("'headers': {'Shop': '1'}", "", "'headers': {'shop': '1'}, 'method': 'POST'", "", "new")]
    [TestCase("'body': {}", ", 'timezone': 'Asia/Tokyo'", "'timeout': 5", ", 'title': 'New'", "new")]
    [TestCase("'body': {}", ", 'start_at': '+1h'", "'body': {}", ", 'start_at': '+1h'", "new")]
    [TestCase("'body': {'a': 1}", "", "'body': {'a': 2}", "", "old new")]
    [TestCase("'headers': {'Shop': '1'}", "", "'headers': {'Shop': '2'}", "", "old new")]
    [TestCase("'body': {}", ", 'timezone': 'Asia/Tokyo'", "'body': {}", ", 'timezone': 'Europe/Berlin'", "old")]
    [TestCase("'body': {}", ", 'end_at': '+9d'", "'body': {}", ", 'start_at': '+9d'", "old")]
    public async Task Only_the_times_and_the_request_are_compared(
        string oldCallback, string oldOptions, string newCallback, string newOptions, string tasks)
    {
        await _world.DoAsync("apply", SetWith("old", oldCallback, oldOptions));
        await _world.PassAsync(5);

        var answer = await _world.PostAsync("apply", SetWith("new", newCallback, newOptions));

        Assert.That(Names(), Is.EqualTo(tasks));
        Assert.That(answer.Text.Contains("rename_unclear"), Is.EqualTo(tasks == "old"));

        static string SetWith(string name, string callback, string options) => Set(prunes: false, $$"""
            {'name': '{{name}}', 'format': '{{Nightly}}', 'callback': {'url': 'http://shop.test/job', {{callback}} }
             {{options}} }
            """.Replace('\'', '"'));
    }

    [TestCase("renamed_from", "new", "1 2")]
    [TestCase("xcron delete old", "new", "1 2")]
    [TestCase("declare both", "old new", "1 1 2 2")]
    public async Task A_new_name_with_a_new_hour_is_refused_until_a_person_chooses(
        string choice, string tasks, string days)
    {
        await _world.DoAsync("apply", Set(prunes: false, Job("old")));

        await RefuseAndChooseAsync(prunes: false, "0 5 * * *", choice);
        await _world.PassHoursAsync(48);

        Assert.That((Names(), _world.DaysOf()), Is.EqualTo((tasks, days)));
    }

    [Test]
    public async Task A_paused_task_is_neither_renamed_nor_replaced_by_a_guess(
        [Values] bool prunes,
        [Values(Nightly, "0 5 * * *")] string format,
        [Values("renamed_from", "xcron delete old", "declare both")] string choice)
    {
        await _world.DoAsync("apply", Set(prunes, Job("old")));
        await _world.DoAsync("pauseTask", """{"name": "old"}""");

        await RefuseAndChooseAsync(prunes, format, choice);
        await _world.PassHoursAsync(48);

        Assert.That(Names(), Is.EqualTo(choice == "declare both" ? "old new" : "new"));
        Assert.That(_world.DaysOf(), Is.EqualTo(choice == "renamed_from" ? "" : "1 2"));
    }

    [TestCase(true, Nightly, "new")]
    [TestCase(false, "@manual", "old new")]
    public async Task An_old_task_that_will_not_run_holds_back_no_new_one(bool prunes, string format, string tasks)
    {
        await _world.DoAsync("apply", Set(prunes, Declared("old", "job", format, Utc)));

        await _world.DoAsync("apply", Set(prunes, Declared("new", "job", "0 5 * * *", Utc)));
        await _world.PassHoursAsync(48);

        Assert.That((Names(), _world.DaysOf()), Is.EqualTo((tasks, "1 2")));
    }

    [Test]
    public async Task A_renamed_task_holds_back_no_second_task_with_its_callback()
    {
        await _world.DoAsync("apply", Set(prunes: false, Job("old")));

        await _world.DoAsync("apply", Set(prunes: false, Declared("noon", "job", "0 12 * * *", Utc), Job("new")));

        Assert.That(Names(), Is.EqualTo("new noon"));
    }

    [TestCase("a b", "c")]
    [TestCase("a", "c d")]
    [TestCase("a b", "c d")]
    public async Task Several_that_look_alike_are_refused_unless_the_old_ones_are_pruned(string lost, string gained)
    {
        await _world.DoAsync("apply", Set(prunes: false, [.. lost.Split(' ').Select(static name => Job(name))]));
        string[] tasks = [.. gained.Split(' ').Select(static name => Job(name))];

        var refused = await _world.PostAsync("apply", Set(prunes: false, tasks));
        await _world.DoAsync("apply", Set(prunes: true, tasks));

        Assert.That(refused.Reason, Is.EqualTo("rename_unclear"));
        Assert.That(refused.Message, Does.Contain("renamed_from"));
        Assert.That(_world.Tasks.Counters.Tasks, Is.EqualTo(tasks.Length));
    }

    [Test]
    public async Task A_stated_rename_decides_between_two_that_look_alike()
    {
        await _world.DoAsync("apply", Set(prunes: false, Job("a"), Job("b")));
        var ids = (_world.Tasks.FindByName("a")!.Id, _world.Tasks.FindByName("b")!.Id);

        await _world.DoAsync("apply", Set(prunes: false, Job("c"), Job("d", $"{Utc}, \"renamed_from\": \"a\"")));

        Assert.That((_world.Tasks.FindByName("d")!.Id, _world.Tasks.FindByName("c")!.Id), Is.EqualTo(ids));
    }

    private static string Job(string name, string options = Utc) => Declared(name, "job", Nightly, options);

    private static string Set(bool prunes, params string[] tasks) =>
        $$"""{"set": "pay", "prune": {{(prunes ? "true" : "false")}}, "tasks": [{{string.Join(',', tasks)}}]}""";

    /// <summary>Oldest first.</summary>
    private string Names() => string.Join(
        ' ', _world.Tasks.Sets.Of("pay").Order().Select(id => _world.Tasks.Find(id)!.Definition.Name));

    /// <summary>Declares "new" in place of "old", and follows one piece of advice of the refusal.</summary>
    private async Task RefuseAndChooseAsync(bool prunes, string format, string choice)
    {
        var task = Declared("new", "job", format, Utc);
        var refused = await _world.PostAsync("apply", Set(prunes, task));
        Assert.That((refused.Code, refused.Reason, Names()), Is.EqualTo((1040, "rename_unclear", "old")));
        Assert.That(refused.Message, Does.Contain(choice));

        if (choice == "xcron delete old")
            await _world.DoAsync("deleteTask", """{"name": "old"}""");
        await _world.DoAsync("apply", choice switch
        {
            "renamed_from" => Set(prunes, Declared("new", "job", format, $"{Utc}, \"renamed_from\": \"old\"")),
            "declare both" => Set(prunes, Job("old"), task),
            _ => Set(prunes, task),
        });
    }
}
