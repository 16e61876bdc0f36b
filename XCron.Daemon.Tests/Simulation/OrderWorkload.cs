using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Chains with in_order and needs, and operators who do all that they can to them until the faults end. After that, a
/// person acts only where xcron says that it needs one.
/// </summary>
internal sealed class OrderWorkload(SimulationPlan plan, SimulationWorld world)
{
    /// <summary>Marks the queries of the person who stays after the faults.</summary>
    public const int PersonStory = 1;

    private const int Chains = 4;
    private const int Meddlings = 150;
    private const long UnitMs = 1000;
    private const long MaxCatchUpMs = 1200 * UnitMs;

    private readonly SimulatedClient _client = new(world);
    private readonly RepairOperator _onCall = new(world, UnitMs);
    private readonly List<OrderedChain> _chains = [];
    private bool _isRestoring;

    private Random Random => world.Random;

    private long NowMs => world.History.NowMs;

    private long EndMs => world.History.StartMs + plan.LengthMs;

    private IEnumerable<DebtView> Tasks =>
        _chains.SelectMany(static chain => chain.Names).Select(Find).OfType<DebtView>();

    public void Begin()
    {
        _client.Insist("setQueue", 0, Queue(isPaused: false), () => _client.Insist("setCalendar", 0, Calendar(), Add));
        for (var i = 0; i < Meddlings; i++)
            Later(plan.LengthMs, Meddle);
        if (plan.Seed % 3 == 0)
            world.Agenda.After(Random.NextInt64(plan.LengthMs / 2, plan.LengthMs * 3 / 4), BackUp);
        if (plan.MaxTaskMemoryBytes == MemoryWorkload.LimitBytes)
            new MemoryWorkload(plan, world, _client, new SetWorkload(plan, world, _client)).Begin();
    }

    /// <summary>Ends all pauses, and waits until the tasks in order seem to have no time left of the faults.</summary>
    public void CatchUp(SimulationTurns turns)
    {
        // Each timeout doubles a run's wait, so no time would be enough for a service that goes on hanging at random.
        world.Target.Hangs = false;
        Ask("setQueue", Queue(isPaused: false));
        do
        {
            if (Tasks.Any(static task => task.Pause is not null))
                ChangeAll("resume");
            turns.GoOn(UnitMs);
            foreach (var task in Tasks.Where(IsBehind))
                Attend(task.Name, PersonStory);
            turns.GoOn(UnitMs);
        }
        while ((_isRestoring || Tasks.Any(IsBehind)) && NowMs < EndMs + MaxCatchUpMs);
    }

    private static string Queue(bool isPaused) =>
        $$"""{"name":"{{WatchedChain.Queue}}","max_concurrent":2,"paused":{{(isPaused ? "true" : "false")}}}""";

    private static string Time(long unixMs) => $"\"{UnixTime.Format(unixMs)}\"";

    private bool IsBehind(DebtView task) => task.Definition.InOrder
        && task.Owed.Append(task.NextDueMs).Any(timeMs => timeMs != 0 && timeMs <= EndMs);

    private void Add()
    {
        if (_chains.Count == Chains || NowMs > EndMs)
            return;
        var chain = new OrderedChain(_chains, world);
        _client.Insist("apply", 0, chain.Body(true), () =>
        {
            _chains.Add(chain);
            world.Agenda.After(1, Add);
        });
    }

    private void Meddle()
    {
        if (_chains.Count == 0 || _isRestoring)
            return;
        var chain = Any(_chains);
        if (Find(Random.Next(2) == 0 ? chain.Name : Any(chain.Names)) is not { } task)
            return;

        var key = $"\"name\":\"{task.Name}\"";
        switch (Random.Next(30))
        {
            case 0 or 1:
                Ask("pauseTask", $"{{{key}}}");
                Later(25 * UnitMs, () => Ask("resumeTask", $"{{{key}}}"));
                break;
            case 2:
                Ask("setCalendar", Calendar());
                break;
            case 3 when Random.Next(2) == 0:
                Ask("setQueue", Queue(isPaused: true));
                Later(15 * UnitMs, () => Ask("setQueue", Queue(isPaused: false)));
                break;
            case 3 or 4:
                world.Target.Refuse(Any(OrderedChain.Hosts) + ".test", Random.NextInt64(30 * UnitMs));
                break;
            case 5 when !chain.IsFixed:
                Switch(chain, isInOrder: false);
                Later(25 * UnitMs, () => Switch(chain, isInOrder: true));
                break;
            case 6 or 7 or 8:
                Ask("updateTask", $"{{{key},{AnyEdit(chain, task)}}}");
                break;
            case 9:
                _onCall.Attend(task);
                break;
            case < 20:
                Attend(task.Name, story: 0);
                break;
            default:
                Settle(task, Find(chain.Name) ?? task, key);
                break;
        }
    }

    private string AnyEdit(OrderedChain chain, DebtView task) => Random.Next(7) switch
    {
        0 when task.Depth == 0 && !chain.IsFixed => $"\"format\":\"{chain.AnyFormat()}\"",
        1 when task.Depth == 0 && !chain.IsFixed => $"\"end_at\":{Time(EndMs + (Random.Next(2, 9) * MaxCatchUpMs))}",
        2 when task.Depth == 0 => $"\"done_within\":{Random.Next(2, 60)}",
        3 when task.Depth == 0 => $"\"jitter\":{Random.Next(3)}",
        4 when task.Definition.InOrder => $"\"needs\":{chain.AnyNeeds().ToJsonString()}",
        5 when task.Definition.InOrder => "\"needs\":null",
        _ => Random.Next(3) == 0 ? $"\"queue\":\"{WatchedChain.Queue}\"" : "\"queue\":null",
    };

    /// <summary>What an operator does about a time or a run, whether or not that makes sense.</summary>
    private void Settle(DebtView task, DebtView first, string key)
    {
        long[] times =
        [
            .. task.Owed.Take(3), .. first.Owed.Take(3), .. task.Rows.Take(1).Select(static row => row.ScheduledMs),
            first.NextDueMs == 0 ? NowMs : first.NextDueMs,
        ];
        var time = $"{key},\"scheduled_time\":{Time(Any(times))}";
        var skip = task.Definition.InOrder && Random.Next(4) > 0 ? ",\"skip\":true" : "";
        switch (Random.Next(10))
        {
            case < 3:
                Ask("dismissRun", $"{{{time}{skip}}}");
                break;
            case 3:
                var untilMs = Random.Next(2) == 0 ? Any(times) : NowMs + Random.NextInt64(-20 * UnitMs, 20 * UnitMs);
                Ask("dismissRun", $"{{{key},\"until\":{Time(untilMs)}{skip}}}");
                break;
            case 4 or 5:
                Ask("runTask", $"{{{Any([key, time])}}}");
                break;
            case 6 or 7:
                Cancel(task);
                break;
            default:
                Ask("retryRun", $"{{{time}}}");
                break;
        }
    }

    /// <summary>Repairs the time that holds a task back, if xcron says that it has given up.</summary>
    private void Attend(string name, int story) => _client.Ask($"queryTask?name={name}", story, "", answer =>
    {
        if (OrderChecker.RepairIn(answer) is not var (holder, timeMs))
            return;
        var body = $$"""{"name":"{{holder}}","scheduled_time":{{Time(timeMs)}},"unless_settled":true}""";
        world.Agenda.After(0, () => Ask("retryRun", body));
    });

    /// <summary>Makes a backup, deletes all chains a little later, and restores them.</summary>
    private void BackUp()
    {
        if (world.History.Backups.Count > 0 || NowMs > EndMs)
            return;
        world.Agenda.After(UnitMs + 1, BackUp);
        var askedMs = NowMs;
        _client.Download("backup", text =>
        {
            // The checker must know which state the backup has.
            if (_chains.Count < Chains || world.History.Backups.Count > 0 || world.History.Steps[^1].AtMs >= askedMs)
                return;
            var lines = text.Split('\n').Where(static line => line.Contains("\"task\":")
                && !line.Contains("{\"failed_run\"") && line.Contains($"\"name\":\"{OrderedChain.AllPrefix}"));
            world.History.Backups.Add(new(OrderedChain.AllPrefix, NowMs - 1, string.Join('\n', lines)));
            _isRestoring = true;
            Later(5 * UnitMs, Delete);
        });
    }

    private void Delete()
    {
        foreach (var task in Tasks)
            Cancel(task);
        if (Tasks.Any())
            ChangeAll("delete", () => world.Agenda.After(UnitMs / 2, Delete));
        else
            Later(15 * UnitMs, Restore);
    }

    private void Restore() =>
        _client.Insist(Any(["import", "import?paused=true"]), 0, world.History.Backups[0].Lines, () =>
        {
            _isRestoring = false;
            Later(10 * UnitMs, () => ChangeAll("resume"));
        });

    /// <summary>The simulation passes midnight. Each of its two days is a working day or not.</summary>
    private string Calendar()
    {
        var off = ((long[])[world.History.StartMs, EndMs]).Where(_ => Random.Next(4) == 0).Select(static timeMs =>
            DateTime.UnixEpoch.AddMilliseconds(timeMs).ToString("\\\"yyyy-MM-dd\\\"", CultureInfo.InvariantCulture));
        return $$"""
            {"name":"{{WatchedChain.Calendar}}","weekdays":["mon","tue","wed","thu","fri","sat","sun"],
            "off":[{{string.Join(',', off)}}]}
            """;
    }

    private void Switch(OrderedChain chain, bool isInOrder)
    {
        if (!_isRestoring)
            Ask("apply", chain.Body(isInOrder));
    }

    private void Cancel(DebtView task)
    {
        if (task.Open.Length > 0)
            Ask("cancelRun", $"{{\"run_id\":\"{RunId.Format(task.Id, Any(task.Open).Sequence)}\"}}");
    }

    private DebtView? Find(string name) => world.Witness.Debts!.Find(name);

    private void ChangeAll(string action, Action? next = null)
    {
        var pauses = action == "resume" ? ",\"all_pauses\":true" : "";
        var body = $$"""{"action":"{{action}}","name_prefix":"{{OrderedChain.AllPrefix}}"{{pauses}}}""";
        _client.AskOnce("changeTasks", 0, body, next);
    }

    private void Ask(string call, string body) => _client.Ask(call, 0, body, static _ => { });

    private void Later(long atMostMs, Action action) => world.Agenda.After(Random.NextInt64(atMostMs), action);

    private T Any<T>(IReadOnlyList<T> items) => items[Random.Next(items.Count)];
}
