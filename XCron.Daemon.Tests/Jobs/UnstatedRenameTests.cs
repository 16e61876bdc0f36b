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

    [TestCase("'timeout': 30", "", "'timeout': 90", "", true)]
    [TestCase("'body': {'a': 'b'}", "", "'body': { 'a':'\\u0062' }", "", true)]
    [TestCase("'headers': {'Shop': '1'}", "", "'headers': {'shop': '1'}, 'method': 'POST'", "", true)]
    [TestCase("'body': {}", ", 'timezone': 'Asia/Tokyo'", "'timeout': 5", ", 'title': 'New'", true)]
    [TestCase("'body': {}", ", 'start_at': '+1h'", "'body': {}", ", 'start_at': '+1h'", true)]
    [TestCase("'body': {'a': 1}", "", "'body': {'a': 2}", "", false)]
    [TestCase("'headers': {'Shop': '1'}", "", "'headers': {'Shop': '2'}", "", false)]
    [TestCase("'body': {}", ", 'timezone': 'Asia/Tokyo'", "'body': {}", ", 'timezone': 'Europe/Berlin'", false)]
    [TestCase("'body': {}", ", 'end_at': '+9d'", "'body': {}", ", 'start_at': '+9d'", false)]
    public async Task Only_the_times_and_the_request_are_compared(
        string oldCallback, string oldOptions, string newCallback, string newOptions, bool isRename)
    {
        await _world.DoAsync("apply", SetWith("old", oldCallback, oldOptions));
        await _world.PassAsync(5);

        await _world.DoAsync("apply", SetWith("new", newCallback, newOptions));

        Assert.That(_world.Tasks.Counters.Tasks, Is.EqualTo(isRename ? 1 : 2));

        static string SetWith(string name, string callback, string options) => Set(prunes: false, $$"""
            {'name': '{{name}}', 'format': '{{Nightly}}', 'callback': {'url': 'http://shop.test/job', {{callback}} }
             {{options}} }
            """.Replace('\'', '"'));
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
}
