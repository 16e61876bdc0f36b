using System.Net;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Jobs;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RevisionTests : IDisposable
{
    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    public void Dispose() => _world.Dispose();

    [Test]
    public async Task Runs_a_pause_and_a_restart_are_no_edits()
    {
        await _world.CreateAsync("task", "* * * * * *");
        var revision = await RevisionAsync();

        await _world.PassAsync(3);
        await _world.DoAsync("pauseTask", """{"name": "task"}""");
        await _world.RestartAsync(1);

        Assert.That(await UpdateAsync(revision, """ "title": "mine" """), Is.Zero);
        Assert.That(await RevisionAsync(), Is.Not.EqualTo(revision));
    }

    [TestCase("@daily", """ "title": "theirs" """)]
    [TestCase("@daily", """ "callback": {"headers": {"X-Key": "new"}} """)]
    [TestCase("+30m", """ "format": "+30m" """)]
    public async Task An_update_is_refused_after_an_edit(string format, string edit)
    {
        await _world.CreateAsync("task", format);
        var revision = await RevisionAsync();
        await _world.PassAsync(1);
        await _world.DoAsync("updateTask", $$"""{"name": "task", {{edit}} }""");
        var edited = await RevisionAsync();

        int[] codes =
        [
            await UpdateAsync(revision, """ "title": "mine" """),
            await UpdateAsync(revision, """ "title": "mine", "dry_run": true """),
            await UpdateAsync(revision, """ "rewind": true """),
            await UpdateAsync("", """ "title": "mine" """),
        ];

        Assert.That(codes, Has.All.EqualTo(ApiCode.Conflict));
        Assert.That(await RevisionAsync(), Is.EqualTo(edited));
    }

    [Test]
    public async Task Another_task_with_the_same_name_and_fields_has_another_revision()
    {
        await _world.CreateAsync("task", "@daily");
        var revision = await RevisionAsync();

        await _world.DoAsync("deleteTask", """{"name": "task"}""");
        await _world.CreateAsync("task", "@daily");

        Assert.That(await UpdateAsync(revision, """ "title": "mine" """), Is.EqualTo(ApiCode.Conflict));
    }

    [Test]
    public async Task Of_updates_with_the_same_revision_exactly_one_is_made()
    {
        await _world.CreateAsync("task", "@daily");
        var revision = await RevisionAsync();

        var codes = await Task.WhenAll(
            Enumerable.Range(0, 10).Select(number => UpdateAsync(revision, $"\"title\": \"{number}\"")));

        Assert.That(codes, Has.One.Zero.And.Exactly(9).EqualTo(ApiCode.Conflict));
    }

    private async Task<string> RevisionAsync() =>
        (await _world.GetAsync("queryTask?name=task")).GetProperty("revision").GetString()!;

    private async Task<int> UpdateAsync(string revision, string fields) =>
        (await _world.PostAsync("updateTask", $$"""{"name": "task", "if_revision": "{{revision}}", {{fields}} }"""))
        .Code;
}
