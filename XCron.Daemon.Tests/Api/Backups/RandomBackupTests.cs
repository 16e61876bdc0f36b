using Google.Protobuf;
using XCron.Daemon.Tasks;
using XCron.Daemon.Tasks.Commands;
using XCron.Daemon.Tasks.Machine;
using XCron.Daemon.Tasks.Runs;
using XCron.Daemon.Tasks.Tables;
using XCron.Daemon.Tests.Tasks;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.Api.Backups;

/// <summary>Every state that random commands reach is backed up and restored, and the two states are equal.</summary>
[Category("Slow")]
internal sealed class RandomBackupTests
{
    private const int Seeds = 12;
    private const int CommandCount = 500;

    /// <summary>With few tasks, each has a long life, and a backup after every command is cheap.</summary>
    private const int MaxTasks = 12;

    private static readonly byte[] SetCalendar = TaskCommands.EncodeCalendar(new CalendarMessage
    {
        Name = "cn", Weekdays = 0b010_1111, Off = { 739_000, 739_001 }, On = { 739_005 }, Through = 740_000,
    });

    /// <summary>Random commands make too few failures to fill their log.</summary>
    private static readonly byte[] ForgetFailures = TaskCommands.EncodeRestore(new Restore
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
        },
    });

    [Test]
    public async Task A_restored_state_equals_the_old_one_in_every_stored_field()
    {
        var stored = new StoredState();
        var replayed = Environment.GetEnvironmentVariable("XCRON_SEED");
        foreach (var seed in int.TryParse(replayed, out var one) ? [one] : Enumerable.Range(1, Seeds))
            await RunAsync(seed, stored);

        Assert.That(
            replayed is null ? stored.NeverSet : [],
            Is.Empty,
            "No state had these fields. Let the random commands set them, or list them in StoredState.LeftOut.");
    }

    private static async Task RunAsync(int seed, StoredState stored)
    {
        var (state, random) = (new SchedulerState(), new Random(seed));
        var (host, log, source) = (new ApiHost(state: state), new AppliedLog(state), new CommandSource(seed, state));
        log.Apply(Sessions.Renew(new OwnerSession(new NodeId(1), 11)));
        log.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = "queue-0", MaxConcurrent = 2, MaxPerSecond = 0.25 }));
        log.Apply(SetCalendar);
        if (seed % 2 == 0)
            log.Apply(ForgetFailures);
        var last = "";
        for (var i = 0; i < CommandCount; i++)
        {
            var command = TaskCommand.Parser.ParseFrom(source.Next());
            if (command.Create is not null && StateFixture.AllOf(state).Count >= MaxTasks)
                continue;
            command = RandomDebts.Enrich(RandomJobs.Enrich(Enrich(command, random), state, random), state, random);
            command = InBatch(command, i);
            if (command is { Pause: not null } or { Batch: not null } && i % 2 == 0)
                command.Author = new Author { TimeMs = i + 1, By = "ops", User = "王", Note = "why", Call = i };
            log.Apply(command.ToByteArray());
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

    private static async Task AssertIsRestoredAsync(ApiHost host, SchedulerState state, StoredState stored, string when)
    {
        var restored = new SchedulerState();
        var backup = await host.SaveAsync("backup");

        var import = await new ApiHost(state: restored).PostAsync("/xcron/import", backup);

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
        log.Apply(SetCalendar);
        foreach (var queue in state.Queues.All)
            log.Apply(TaskCommands.EncodeQueue(new SetQueue { Name = queue.Name }));
        var export = await host.SaveAsync("export");

        var import = await new ApiHost(state: imported).PostAsync("/xcron/import", export);

        Assert.That(import.Code, Is.Zero, () => $"{when}: {import.Text}\n{export}");
        Assert.That(RunsOf(imported), Is.EqualTo(RunsOf(state)), when);

        static IEnumerable<(long, long, int, long, bool)> RunsOf(SchedulerState state) =>
            from task in StateFixture.AllOf(state)
            from run in RestoredTask.OpenRunsOf(SnapshotFormat.MessageOf(task))
            select (task.Id.Value, run.Sequence, run.Attempt, run.RetryAtMs, run.Unsent);
    }

    /// <summary>Makes some of the commands that can be steps into batches.</summary>
    private static TaskCommand InBatch(TaskCommand command, int number) => number % 3 == 0
        && command is { Create.Tasks.Count: 1 } or { Update: not null } or { Delete: not null } or { Pause: not null }
            or { Resume: not null } or { SetQueue: not null }
            ? new TaskCommand { Batch = new Batch { Atomic = command.Delete is null, Steps = { command } } }
            : command;

    /// <summary>Adds values that <see cref="CommandSource"/> does not use.</summary>
    private static TaskCommand Enrich(TaskCommand command, Random random)
    {
        while (command.Create?.Tasks.Count > 2)
            command.Create.Tasks.RemoveAt(0);
        foreach (var task in command.Create?.Tasks ?? [])
        {
            task.Definition = WithOptions(task.Definition, random);
            task.Plan = new CalendarPlan
            {
                CalendarHash = 1, UsedMark = 2, UsedMs = 3, QueuedMark = 4, StartMs = 5, FirstMark = 6,
            };
        }

        foreach (var task in command.Import?.Tasks ?? [])
            task.Definition = WithOptions(task.Definition, random);
        if (command.Update is { } update)
            update.Definition = WithOptions(update.Definition, random);
        if (command.Run is { } run)
            run.Waits = random.Next(2) == 0;
        if (command.SetQueue is { } queue && random.Next(4) == 0)
            queue.Paused = true;
        foreach (var attempt in command.Finish?.Attempts ?? [])
        {
            attempt.Answer = attempt.Outcome == AttemptOutcome.Failed ? "<p>\"忙\" 😀\0\n" : "";
            attempt.Work = attempt.Outcome == AttemptOutcome.Failed ? 1 + (Math.Abs(attempt.HttpStatus) % 4) : 0;
            attempt.HungUp = attempt.HttpStatus % 3 == 0;
            if (random.Next(10) == 0)
                attempt.Outcome = AttemptOutcome.Returned;
        }

        return command;
    }

    /// <summary>Makes a definition that the API could have stored. A new option of a task needs a value here.</summary>
    private static ByteString WithOptions(ByteString encoded, Random random)
    {
        var task = TaskDefinition.Parser.ParseFrom(encoded);
        T Any<T>(params T[] values) => values[random.Next(values.Length)];
        (task.TimeoutMs, task.MinBackoffMs, task.MaxBackoffMs) = (Any(100, 30_000), Any(100, 1250), 7001);
        (task.DeadlineMs, task.JitterMs, task.NoAlert) = (Any(0, 900_500), Any(0, 1, 60_000), Any(false, true));
        (task.MaxAttempts, task.Method) = (Math.Max(1, task.MaxAttempts), Any("", "PUT"));
        if (random.Next(3) == 0)
        {
            task.Body = ByteString.CopyFromUtf8(
                Any("{}", "{ \"é\\u0041\":\r\n1.50 }", "{\"n\":12345678901234567890}", "[1,\n2]", "\"a=\\n\""));
            task.Expect = ByteString.CopyFromUtf8(Any("", "{\"code\":0}"));
            task.Headers.Add(new Header { Name = "Authorization", Value = "\"x\"" });
            task.Tags.Add(new Tag { Key = "团队", Value = "pay" });
            task.Title = Any("每日结算 \"😀\"", string.Concat(Enumerable.Repeat("👨‍👩‍👧", 200)));
        }

        if (task.Type == TaskType.OneShot)
        {
            (task.Format, task.Timezone) = Any(("+30m", ""), ("1000000000", ""), ("2020-07-01T08:00", "Asia/Tokyo"));
            task.Overlap = default;
        }
        else
        {
            (task.Format, task.Timezone) = (Any("@every 90s", "0 1 * * *"), Any("UTC", "Europe/Berlin"));
            (task.StartAtMs, task.EndAtMs) = (Any(0, 500), Any(0, 9_000_000_000_000));
            (task.MaxRuns, task.Misfire) = (Any(0, 3), Any(Enum.GetValues<Misfire>()));

            (task.DoneWithinMs, task.OnlyLatest) = Any((0, false), (1000, false), (3_600_000, false), (1500, true));
            task.Set = task.Name.Length == 0 ? "" : Any("", "pay");

            // The random claims know no calendar, so such a task never runs.
            var hasCalendar = task.Format[0] != '@' && random.Next(4) == 0;
            (task.Calendar, task.DayOff, task.WorkingDays) = hasCalendar ? Any(("cn", 1, 0), ("cn", 0, 5)) : ("", 0, 0);
        }

        task.KeepRuns = Any(0, 0, 1, 30);
        task.OkStatus = Any(ByteString.Empty, ByteString.CopyFrom(0, 109, 199));
        (task.AsyncTimeoutMs, task.AsyncHeartbeatMs) = Any((0, 0), (0, 0), (1000, 0), (60_000, 1000));
        return task.ToByteString();
    }
}
