using Google.Protobuf;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Tests.State;

/// <summary>The commands of <see cref="CommandSource"/> for a few tasks, with every option that a task has.</summary>
internal sealed class RichCommands(int seed, SchedulerState state)
{
    /// <summary>With few tasks, each has a long life, and a backup after every command is cheap.</summary>
    private const int MaxTasks = 12;

    public static readonly byte[] SetCalendar = TaskCommands.EncodeCalendar(new CalendarMessage
    {
        Name = "cn", Weekdays = 0b010_1111, Off = { 739_000, 739_001 }, On = { 739_005 }, Through = 740_000,
    });

    /// <summary>What the log needs before the random commands.</summary>
    public static readonly byte[][] Beginning =
    [
        Sessions.Renew(new OwnerSession(new NodeId(1), 11)),
        TaskCommands.EncodeQueue(new SetQueue { Name = "queue-0", MaxConcurrent = 2, MaxPerSecond = 0.25 }),
        SetCalendar,
    ];

    private readonly CommandSource _source = new(seed, state);
    private readonly Random _random = new(seed);
    private int _count;

    /// <summary>Returns null in place of a create if there are enough tasks.</summary>
    public TaskCommand? Next()
    {
        var (command, number) = (TaskCommand.Parser.ParseFrom(_source.Next()), _count++);
        if (command.Create is not null && StateFixture.AllOf(state).Count >= MaxTasks)
            return null;

        command = RandomDebts.Enrich(RandomJobs.Enrich(Enrich(command, _random), state, _random), state, _random);
        command = InBatch(command, number);
        if (command is { Pause: not null } or { Batch: not null } && number % 2 == 0)
            command.Author = new Author { TimeMs = number + 1, By = "ops", User = "王", Note = "why", Call = number };
        return command;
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
        if (command.Run is { ScheduledMs: 0, Again: "" } extra && extra.NowMs % 2 == 0)
            extra.Body = ByteString.CopyFromUtf8("{\"商户\":\n7}");
        if (command.SetQueue is { } queue && random.Next(4) == 0)
            queue.Paused = true;
        foreach (var attempt in command.Finish?.Attempts ?? [])
        {
            attempt.Answer = attempt.Outcome == AttemptOutcome.Failed ? "<p>\"忙\" 😀\0\n" : "done";
            attempt.Work = attempt.Outcome == AttemptOutcome.Failed ? 1 + (Math.Abs(attempt.HttpStatus) % 4) : 0;
            attempt.Address = attempt.Outcome == AttemptOutcome.Failed ? "fd00::1" : "";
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
