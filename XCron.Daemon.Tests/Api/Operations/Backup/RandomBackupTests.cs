using System.Net;
using Google.Protobuf;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State.Commands;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Jobs;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api.Operations.Backup;

/// <summary>Each state that random commands or calls reach is backed up and restored, and the two are equal.</summary>
[Category("Slow")]
internal sealed class RandomBackupTests
{
    private const int Seeds = 15;
    private const int SeedsWithoutOrder = 10;
    private const int CommandCount = 500;
    private const int CallCount = 500;

    /// <summary>Random commands make too few failures to fill their log, and no items of these kinds.</summary>
    private static readonly byte[] RareItems = TaskCommands.EncodeRestore(new Restore
    {
        Items =
        {
            new RestoreItem
            {
                Failure = new()
                {
                    Failed = new() { TaskId = 1, Run = new() { Status = (int)RunStatus.Failed, EndMs = 2 } },
                    ForgottenUntilMs = 1,
                },
            },
            new RestoreItem
            {
                Task = new()
                {
                    TaskId = 77,
                    CreateTimeMs = 1000,
                    Definition = new TaskDefinition(Tests.Node.Firing.Sample.Periodic("@daily"))
                    {
                        AsyncTimeoutMs = 60_000, AsyncMustReport = true,
                    }.ToByteString(),
                    NextDueMs = 1_900_022_400_000,
                    TakenTimes = { new TimeRange { FirstMs = 1000, LastMs = 2000 } },
                    FormerName = "old",
                    UnresolvedTimes = new() { Numbers = { 7000, 500, 0b1111, 1000, 0, 0 } },
                    SettledTimes = new()
                    {
                        Done = { new EvenTimes { FirstMs = 3000, StepMs = 1000, More = 2 } },
                        Dismissed = { new EvenTimes { FirstMs = 6000 } },
                        Extra = { new EvenTimes { FirstMs = 6500 } },
                        Forgotten = { new TimeRange { FirstMs = 1000, LastMs = 2000 } },
                    },
                },
            },
        },
    });

    [Test]
    public Task A_restored_state_equals_the_old_one() => RunAsync(seed: 1, new StoredState());

    [Test]
    public async Task An_order_is_restored_while_it_retries_and_while_its_failure_is_kept()
    {
        var stored = new StoredState();

        await FailOrderAsync(stored);

        Assert.That(stored.NeverSet, Has.None.EndsWith("retry_for_ms").And.None.EndsWith("kept_until_ms"));
    }

    [Test]
    public async Task A_backfill_is_restored_with_its_turn_and_the_runs_that_it_leaves_out()
    {
        var stored = new StoredState();

        await FailBackfillAsync(stored);

        Assert.That(stored.NeverSet, Has.No.Member("Backfill.step").And.No.Member("BackfillStep.left_out"));
    }

    [Test]
    public async Task A_task_is_restored_while_it_waits_after_a_lost_contact()
    {
        var stored = new StoredState();

        await LoseContactAsync(stored);

        Assert.That(
            stored.NeverSet,
            Has.None.EndsWith("busy_until_ms").And.None.EndsWith("lost_contact").And.None.EndsWith("last_try"));
    }

    [Test]
    [Category("Release")]
    public async Task A_restored_state_equals_the_old_one_in_every_stored_field()
    {
        var stored = new StoredState();
        await FailOrderAsync(stored);
        await FailBackfillAsync(stored);
        await LoseContactAsync(stored);
        var replayed = Environment.GetEnvironmentVariable("XCRON_SEED");
        foreach (var seed in int.TryParse(replayed, out var one) ? [one] : Enumerable.Range(1, Seeds))
        {
            await RunAsync(seed, stored);
            await RunCallsAsync(seed, stored);
        }

        Assert.That(
            replayed is null ? stored.NeverSet : [],
            Is.Empty,
            "No state had these fields. Let the random commands set them, or list them in StoredState.LeftOut.");
    }

    /// <summary>No random story leaves a failed order alone for more than a day.</summary>
    private static async Task FailOrderAsync(StoredState stored)
    {
        using var world = new JobWorld { Respond = JobWorld.Always(HttpStatusCode.InternalServerError) };
        await world.CreateAsync("order", "+0s", """ "retry": {"for": 10} """);
        foreach (var seconds in (int[])[1, 5, 60, 90_000, 60])
        {
            world.Clock.Advance(seconds * 1000L);
            await world.PassAsync(2);
            await AssertIsRestoredAsync(new ApiHost(state: world.State), world.State, stored, $"after {seconds} s");
        }
    }

    /// <summary>No random story has slow calls.</summary>
    private static async Task LoseContactAsync(StoredState stored)
    {
        using var world = new JobWorld();
        world.Respond = world.After(seconds: 15, HttpStatusCode.GatewayTimeout);
        await world.CreateAsync("job", "* * * * *");
        await world.PassAsync(130);
        await AssertIsRestoredAsync(new ApiHost(state: world.State), world.State, stored, "while it is busy");

        world.Clock.Advance(600_000);
        await world.SendAndHangAsync();
        await AssertIsRestoredAsync(new ApiHost(state: world.State), world.State, stored, "during its last try");
    }

    /// <summary>Random calls rarely make a backfill leave out a step that an earlier one has done.</summary>
    private static async Task FailBackfillAsync(StoredState stored)
    {
        using var world = new JobWorld();
        world.Respond = static sent =>
            Task.FromResult<HttpStatusCode?>(sent.Task == "job" ? HttpStatusCode.OK : HttpStatusCode.BadGateway);
        await world.CreateAsync("job", "* * * * *");
        await world.CreateAsync("second", "@after job");
        var range = $"\"since\": {DebtWorld.At(-120)}, \"until\": {DebtWorld.At(0)}";
        foreach (var fields in (string[])[range, "\"cancel\": true", range])
        {
            await world.OnJobAsync("backfill", fields);
            await world.PassAsync(2);
            await AssertIsRestoredAsync(new ApiHost(state: world.State), world.State, stored, $"after {fields}");
        }
    }

    private static async Task RunAsync(int seed, StoredState stored)
    {
        var state = new SchedulerState();
        var (host, log, source) = (new ApiHost(state: state), new AppliedLog(state), new RichCommands(seed, state));
        foreach (var command in RichCommands.Beginning)
            log.Apply(command);
        if (seed % 2 == 0)
            log.Apply(RareItems);
        var (last, random) = ("", new Random(seed));
        for (var i = 0; i < CommandCount; i++)
        {
            if (source.Next() is not { } command)
                continue;

            log.Apply((seed > SeedsWithoutOrder ? RandomOrder.Enrich(command, state, random) : command).ToByteArray());
            if (state.StateHash() is var hash && hash == last)
                continue;
            last = hash;
            await AssertIsRestoredAsync(host, state, stored, $"seed {seed}, command {i}");
            if (i % 10 == 0)
                await AssertPausedRestoreIsRestoredAsync(host, stored, $"seed {seed}, command {i}, paused");
            if (i % 5 == 0)
                await AssertExportIsImportedAsync(host, state, $"seed {seed}, command {i}");
        }
    }

    private static async Task RunCallsAsync(int seed, StoredState stored)
    {
        // After a restore, the log of failures knows more than the tasks, and the next restore tells them.
        using var world = new JobWorld();
        var (host, user) = (new ApiHost(state: world.State), new RandomUser(world, seed) { Restores = false });
        for (var i = 0; i < CallCount; i++)
        {
            await user.ActAsync();
            await AssertIsRestoredAsync(host, world.State, stored, $"seed {seed}, call {i}");
        }
    }

    private static async Task AssertIsRestoredAsync(ApiHost host, SchedulerState state, StoredState stored, string when)
    {
        var restored = new SchedulerState();
        var backup = await host.SaveAsync("backup");

        var import = await new ApiHost(state: restored).PostAsync("/xcron/import?paused=false", backup);

        Assert.That(import.Code, Is.Zero, () => $"{when}: {import.Text}\n{backup}");
        var (before, after) = (await stored.OfAsync(state), await stored.OfAsync(restored));
        Assert.That(after, Has.Count.EqualTo(before.Count), when);
        foreach (var (old, now) in before.Zip(after).Where(static pair => !pair.First.Equals(pair.Second)))
            Assert.Fail($"{when}:\n{old}\nwas restored as\n{now}");
    }

    private static async Task AssertPausedRestoreIsRestoredAsync(ApiHost host, StoredState stored, string when)
    {
        var paused = new SchedulerState();
        var pausedHost = new ApiHost(state: paused);

        var import = await pausedHost.PostAsync("/xcron/import?paused=true", await host.SaveAsync("backup"));

        Assert.That(import.Code, Is.Zero, () => $"{when}: {import.Text}");
        await AssertIsRestoredAsync(pausedHost, paused, stored, when);
    }

    private static async Task AssertExportIsImportedAsync(ApiHost host, SchedulerState state, string when)
    {
        var imported = new SchedulerState();
        var log = new AppliedLog(imported);
        log.Apply(RichCommands.SetCalendar);
        foreach (var queue in state.Queues.All)
            log.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = queue.Name }));
        var export = await host.SaveAsync("export");

        var import = await new ApiHost(state: imported).PostAsync("/xcron/import?paused=false", export);

        Assert.That(import.Code, Is.Zero, () => $"{when}: {import.Text}\n{export}");
        Assert.That(RunsOf(imported), Is.EqualTo(RunsOf(state)), when);

        static IEnumerable<(long, long, int, long, bool)> RunsOf(SchedulerState state) =>
            from task in StateFixture.AllOf(state)
            from run in RestoredTask.OpenRunsOf(SnapshotFormat.MessageOf(task))
            select (task.Id.Value, run.Sequence, run.Attempt, run.RetryAtMs, run.Unsent);
    }
}
