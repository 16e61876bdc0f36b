using System.Net;
using XCron.Daemon.Api.Operations.Backup;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Tables;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>Long jobs and chains in backups and exports.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class RestoredJobsTests : IDisposable
{
    private readonly JobWorld _old = new();
    private readonly JobWorld _new = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    [TestCase("backup")]
    [TestCase("export")]
    public async Task An_accepted_run_keeps_its_token_and_its_chain_and_the_import_counts_as_an_outage(string call)
    {
        await _old.CreateAsync("settle", "+1s", """ "async": {"timeout": 20, "heartbeat": 10} """);
        await _old.CreateAsync("check", "@after settle");
        await _old.CreateAsync("send", "@after check");
        await _old.PassAsync(1);
        await _new.PassAsync(30);

        await _new.DoAsync("import?paused=false", await _old.BackupAsync(call));
        await _new.PassAsync(9);
        await _new.StopsAsync(_old.Calls[0], "ok");
        await _new.PassAsync(1);

        Assert.That(_new.Calls.Select(static sent => sent.Task), Is.EqualTo(["check", "send"]));
        Assert.That(_new.Tasks.Counters.RunsFailed, Is.Zero);
    }

    [Test]
    public async Task A_finished_task_with_followers_is_imported_from_an_export_and_does_not_run_again()
    {
        _old.Respond = JobWorld.Always(HttpStatusCode.OK);
        await _old.CreateAsync("settle", "+1s");
        await _old.CreateAsync("check", "@after settle");
        await _old.PassAsync(2);

        await _new.DoAsync("import?paused=false", await _old.BackupAsync("export"));
        await _new.PassAsync(3);

        Assert.That((await _new.StateAsync("settle"), _new.Calls.Count), Is.EqualTo(("completed", 0)));
        Assert.That(_new.Tasks.FindByName("settle")!.Followers, Is.EqualTo([_new.Tasks.FindByName("check")!.Id]));
    }

    [TestCase("cut", "cut off")]
    [TestCase("cycle", "no cycle")]
    [TestCase("alone", "no task has this name")]
    public async Task No_part_of_a_broken_chain_is_imported_and_a_dry_run_says_so(string fault, string why)
    {
        await _old.CreateAsync("settle", "@every 1s");
        await _old.CreateAsync("check", "@after settle");
        await _old.CreateAsync("send", "@after check");
        var lines = (await _old.BackupAsync(fault == "cut" ? "backup" : "export")).TrimEnd().Split('\n');
        var file = string.Join('\n', fault switch
        {
            "cut" => lines[..^1],
            "cycle" => lines.Select(static line => line.Replace("@every 1s", "@after send")),
            _ => lines.Where(static line => line.Contains("@after check")),
        });

        var (dry, real) = (await _new.PostAsync(
            "import?paused=false&dry_run=true", file), await _new.PostAsync("import?paused=false", file));

        Assert.That(new[] { dry.Text, real.Text }, Has.All.Contain(why));
        Assert.That(_new.Tasks.Counters.Created, Is.Zero);
    }

    [TestCase("")]
    [TestCase("+1s")]
    [TestCase("@after settle")]
    public async Task A_job_keeps_the_slot_of_its_queue_wherever_its_line_is(string follower)
    {
        const string InQueue = """ "queue": "bank", "async": {"timeout": 500} """;
        await _old.DoAsync("setQueue", """{"name": "bank", "max_concurrent": 1}""");
        await _old.CreateAsync("settle", "+1s", InQueue);
        await _old.PassAsync(1);
        await _old.CreateAsync("waits", "+1s", InQueue);
        if (follower.Length > 0)
        {
            await _old.CreateAsync("check", follower, InQueue);
            await _old.DoAsync("runTask", """{"name": "check", "extra": true}""");
        }

        var filler = Enumerable.Range(0, (2 * ImportBatch.MaxItems) - 2).Select(n => JobWorld.TaskOf($"t{n}", "+1h"));
        foreach (var chunk in filler.Chunk(500))
            await _old.DoAsync("createTasks", $$"""{"tasks": [{{string.Join(',', chunk)}}]}""");
        await _old.PassAsync(2);
        await _new.PassAsync(3);
        var lines = (await _old.BackupAsync()).TrimEnd().Split('\n');
        var tasks = lines[2..^1].OrderBy(static line => line.Contains("/settle\"") ? 2 : line.Contains("bank") ? 0 : 1);
        var slots = new SlotMonitor(_new.State);
        _new.State.Observe(slots);

        await _new.DoAsync("import?paused=false", string.Join('\n', [.. lines[..2], .. tasks, lines[^1]]));
        await _new.PassAsync(2);

        Assert.That(slots.HadFreeSlotAndWaitingRun, Is.False);
        Assert.That(_new.Calls, Is.Empty);
    }

    [Test]
    public async Task No_job_starts_in_the_slot_of_one_whose_line_is_refused()
    {
        const string InQueue = """ "queue": "bank", "async": {"timeout": 500} """;
        await _old.DoAsync("setQueue", """{"name": "bank", "max_concurrent": 1}""");
        await _old.CreateAsync("settle", "+1s", InQueue);
        await _old.CreateAsync("waits", "+2s", InQueue);
        await _old.PassAsync(3);
        await _new.PassAsync(3);
        await _new.CreateAsync("settle", "+1h");

        var import = await _new.PostAsync("import?paused=false", await _old.BackupAsync());
        await _new.PassAsync(2);

        Assert.That(import.Text, Does.Contain("a job that holds a slot of its queue was refused"));
        Assert.That(_new.Calls, Is.Empty);
    }

    public void Dispose()
    {
        _old.Dispose();
        _new.Dispose();
    }

    /// <summary>Looks at the queue between the log entries of an import, where its owner could claim a run.</summary>
    private sealed class SlotMonitor(SchedulerState state) : IStateObserver
    {
        public bool HadFreeSlotAndWaitingRun { get; private set; }

        public void Restoring() =>
            HadFreeSlotAndWaitingRun |= state.Queues.Find("bank") is { Tasks: > 0, Running: 0 };
    }
}
