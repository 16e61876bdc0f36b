using System.Globalization;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Chains of watched tasks with all settings, and operators who pause, edit, dismiss, retry, make up, cancel and
/// restore them, and change their calendar.
/// </summary>
internal sealed class DebtWorkload(SimulationPlan plan, SimulationWorld world)
{
    private const int Chains = 6;
    private const int Meddlings = 220;
    private const int Repairs = 100;
    private const int Audits = 120;

    private readonly SimulatedClient _client = new(world);
    private readonly List<WatchedChain> _chains = [];
    private readonly DebtAuditor _auditor = new(world);

    private Random Random => world.Random;

    private long UnitMs => plan.IsLong ? 3_600_000 : 1000;

    private long NowMs => world.History.NowMs;

    public void Begin()
    {
        _client.Insist("setQueue", 0, Queue(isPaused: false), () => _client.Insist("setCalendar", 0, Calendar(), () =>
        {
            for (var number = 0; number < Chains; number++)
                Later(plan.LengthMs / 8, new WatchedChain(number, plan, world), chain => Create(chain, 0));
        }));
        for (var i = 0; i < Meddlings; i++)
            world.Agenda.After(Random.NextInt64(plan.LengthMs * 95 / 100), Meddle);
        BeginRepairs();
        var auditedMs = plan.LengthMs + (world.Timeouts.RecoveryMs * 3 / 2);
        foreach (var audit in Enumerable.Range(1, Audits))
            world.Agenda.After(auditedMs * audit / Audits, () => Audit(withFlood: audit % 10 == 0));
        world.Agenda.After(Random.NextInt64(plan.LengthMs / 3, plan.LengthMs * 8 / 10), () => BackUp(tries: 1));

        // Whatever is still held back must get its run or its row.
        world.Agenda.After(plan.LengthMs + (world.Timeouts.RecoveryMs / 2), () =>
        {
            Ask("setQueue", Queue(isPaused: false));
            ChangeAll("resume", WatchedChain.AllPrefix);
        });
    }

    private static string Queue(bool isPaused) =>
        $$"""{"name":"{{WatchedChain.Queue}}","max_concurrent":1,"paused":{{(isPaused ? "true" : "false")}}}""";

    private static string Time(long unixMs) => $"\"{UnixTime.Format(unixMs)}\"";

    private void Create(WatchedChain chain, int index)
    {
        var body = index > 0 ? chain.Followers[index - 1] : chain.Body();
        _client.Insist("createTask", 0, body, () =>
        {
            if (index < chain.Followers.Count)
                world.Agenda.After(1, () => Create(chain, index + 1));
            else
                _chains.Add(chain);
        });
    }

    private void BeginRepairs()
    {
        var onCall = new RepairOperator(world, UnitMs);
        world.Alerts!.Reader = onCall.Read;
        world.Agenda.After(plan.LengthMs, () => world.Alerts.Reader = null);
        for (var i = 0; i < Repairs; i++)
        {
            world.Agenda.After(Random.NextInt64(plan.LengthMs * 95 / 100), () =>
            {
                if (_chains.Count > 0)
                    onCall.Attend(Latest(Any(Any(_chains).Names)));
            });
        }
    }

    /// <summary>The list of the flood is long, so it is read less often.</summary>
    private void Audit(bool withFlood) =>
        _auditor.Audit(_chains.Where(chain => withFlood || !chain.IsFlood).SelectMany(static chain => chain.Names));

    private void Meddle()
    {
        if (_chains.Count == 0)
            return;
        var chain = Any(_chains);
        var task = Latest(Random.Next(2) == 0 ? chain.Name : Any(chain.Names));
        var key = $"\"name\":\"{task.Name}\"";
        switch (Random.Next(24))
        {
            case 0 or 1 when !chain.IsFlood:
                Ask("pauseTask", $"{{{key}}}");
                Later(60 * UnitMs, key, key => Ask("resumeTask", $"{{{key}}}"));
                break;
            case 2 when !chain.IsFlood:
                ChangeAll("pause", chain.Name);
                Later(60 * UnitMs, chain.Name, prefix => ChangeAll("resume", prefix));
                break;
            case 3 or 4 or 5 when !chain.IsFlood:
                chain.Edit();
                Update(chain);
                break;
            case 6:
                _client.Ask("setCalendar", 0, Calendar(), _ => Later(UnitMs / 4, false, Audit));
                break;
            case 7 when Random.Next(3) == 0:
                Ask("setQueue", Queue(isPaused: true));
                Later(30 * UnitMs, Queue(isPaused: false), body => Ask("setQueue", body));
                break;
            case 7:
                world.Target.Refuse(Any(WatchedChain.Hosts) + ".test", Random.NextInt64(30 * UnitMs));
                break;
            case 8 or 9:
                _auditor.Audit([task.Name]);
                break;
            default:
                Settle(task, key, mayEndAll: !chain.IsFlood || Random.Next(8) == 0);
                break;
        }
    }

    /// <summary>What an operator does about a time or a run, whether or not that makes sense.</summary>
    private void Settle(DebtView task, string key, bool mayEndAll)
    {
        long[] times =
        [
            .. task.Debts.Select(static debt => debt.ScheduledMs), task.NextDueMs, task.QueuedMs,
            .. task.Rows.Take(2).Select(static row => row.LastScheduledMs),
        ];
        var timeMs = Array.FindAll(times, timeMs => timeMs > 0 && timeMs <= NowMs) is [_, ..] past ? Any(past) : NowMs;
        var failed = Array.FindAll(task.Rows, static row => row.Status is RunStatus.Failed or RunStatus.Cancelled);
        var row = failed.Length > 0 && Random.Next(6) > 0 ? Any(failed) : task.Rows.FirstOrDefault();
        var runId = RunId.Format(task.Id, Math.Max(1, row?.Sequence ?? 0));
        switch (Random.Next(14))
        {
            case 0 or 1:
                Ask("dismissRun", $"{{{key},\"scheduled_time\":{Time(timeMs)}}}");
                break;
            case 2 when mayEndAll:
                var untilMs = Random.Next(2) == 0 ? timeMs : NowMs + Random.NextInt64(-10 * UnitMs, 40 * UnitMs);
                Ask("dismissRun", $"{{{key},\"until\":{Time(untilMs)}}}");
                break;
            case 3 or 4 or 5:
                Ask("runTask", $"{{{key},\"scheduled_time\":{Time(timeMs)}}}");
                break;
            case 6:
                Ask("runTask", Random.Next(2) == 0 ? $"{{{key}}}" : $"{{{key},\"again\":\"{runId}\"}}");
                break;
            case 7 when task.Open.Length > 0:
                Ask("cancelRun", $"{{\"run_id\":\"{RunId.Format(task.Id, Any(task.Open).Sequence)}\"}}");
                break;
            case > 7 when row is not null:
                var attempt = Random.Next(2) == 0 ? "" : $",\"attempt\":{Math.Max(1, row.Attempt)}";
                var retry = $"{{\"run_id\":\"{runId}\"{attempt}}}";
                Ask("retryRun", retry);
                if (Random.Next(3) == 0)
                    Later(3 * UnitMs, retry, body => Ask("retryRun", body));
                break;
        }
    }

    private void Update(WatchedChain chain)
    {
        // During a restore, an apply would give the name to a new task. The restore would refuse the old one.
        var isBeingRestored = world.History.BackupOf(chain.Name) is not null && Latest(chain.Name).IsGone;
        if (Random.Next(3) == 0 && !isBeingRestored)
            Ask("apply", $$"""{"set":"{{chain.Name}}","adopt":true,"tasks":[{{chain.Body()}}]}""");
        else
            Ask("updateTask", chain.Changes());
    }

    /// <summary>Makes a backup, deletes one chain some time later, and restores that chain.</summary>
    private void BackUp(int tries)
    {
        const int MaxTries = 10;
        if (_chains.Count == 0 || tries > MaxTries)
            return;
        var (chain, askedMs) = (Any(_chains), NowMs);
        _client.Download("backup", text =>
        {
            // The checker must know which state the backup has.
            if (world.History.Steps.Exists(step => step.AtMs >= askedMs
                && Array.Exists(step.Tasks, task => chain.Names.Contains(task.Name))))
            {
                world.Agenda.After(UnitMs / 3, () => BackUp(tries + 1));
                return;
            }

            var lines = text.Split('\n').Where(line => line.Contains("\"task\":", StringComparison.Ordinal)
                && !line.StartsWith("{\"failed_run\"", StringComparison.Ordinal)
                && line.Contains($"\"name\":\"{chain.Name}", StringComparison.Ordinal));

            // A step can still follow in this millisecond, and the backup does not have it.
            var backup = new ChainBackup(chain.Name, NowMs - 1, string.Join('\n', lines));
            Later(20 * UnitMs, backup, backup => _client.AskOnce(
                "changeTasks", 0, $$"""{"action":"delete","name_prefix":"{{chain.Name}}"}""",
                () => Later(20 * UnitMs, backup, backup => Restore(chain, backup))));
        });
    }

    private void Restore(WatchedChain chain, ChainBackup backup)
    {
        if (!chain.Names.TrueForAll(name => Latest(name).IsGone && !HasSettledFailure(name, backup.TakenMs)))
            return;
        world.History.Backups.Add(backup);
        var call = plan.Seed % 3 != 0 ? "import?paused=true" : "import";
        _client.Insist(call, 0, backup.Lines, static () => { });
    }

    /// <summary>
    /// Whether a failure of the backup may have been repaired or dismissed since. A restore keeps that, but the checker
    /// forgets all that came after the backup.
    /// </summary>
    private bool HasSettledFailure(string name, long takenMs)
    {
        var views = world.History.Steps.SelectMany(static step => step.Tasks, static (step, task) => (step, task))
            .Where(one => one.task.Name == name).ToLookup(one => one.step.AtMs > takenMs);
        var failed = views[false].SelectMany(static one => one.task.Rows).Where(static row => row.IsFailure)
            .Select(static row => row.ScheduledMs).ToHashSet();
        failed.ExceptWith(views[false].TakeLast(1).SelectMany(static one => SettledTimesOf(one.task)));
        return failed.Count > 0 && views[true].Any(one =>
            one.step.Command.Dismiss is not null || failed.Overlaps(SettledTimesOf(one.task)));

        static IEnumerable<long> SettledTimesOf(DebtView task) => task.Rows.GroupBy(static row => row.ScheduledMs)
            .Where(static rows => rows.All(static row => row.Status == RunStatus.Ok || row.IsDismissed)
                || rows.First().Status == RunStatus.Ok)
            .Select(static rows => rows.Key);
    }

    /// <summary>In a short simulation, today is a working day or not. In a long one, the days around it.</summary>
    private string Calendar()
    {
        var today = DateOnly.FromDateTime(DateTime.UnixEpoch.AddMilliseconds(NowMs));
        var isOff = Random.Next(3) == 0;
        var days = Enumerable.Range(-3, 10).Where(day => plan.IsLong ? Random.Next(4) == 0 : isOff && day < 2)
            .Select(day => today.AddDays(day).ToString("\\\"yyyy-MM-dd\\\"", CultureInfo.InvariantCulture));
        var weekend = plan.IsLong ? "" : ",\"sat\",\"sun\"";
        return $$"""
            {"name":"{{WatchedChain.Calendar}}","weekdays":["mon","tue","wed","thu","fri"{{weekend}}],
            "off":[{{string.Join(',', days)}}]}
            """;
    }

    /// <summary>The operators know what the log has, so that they can aim at debts and failures.</summary>
    private DebtView Latest(string name) => world.History.Steps
        .FindLast(step => Array.Exists(step.Tasks, task => task.Name == name))!.Tasks.Last(task => task.Name == name);

    private void ChangeAll(string action, string prefix) =>
        Ask("changeTasks", $$"""{"action":"{{action}}","name_prefix":"{{prefix}}"}""");

    private void Ask(string call, string body) => _client.Ask(call, 0, body, static _ => { });

    private void Later<T>(long atMostMs, T argument, Action<T> action) =>
        world.Agenda.After(Random.NextInt64(atMostMs), () => action(argument));

    private T Any<T>(IReadOnlyList<T> items) => items[Random.Next(items.Count)];
}

/// <summary>The lines of one chain in a backup.</summary>
/// <param name="Prefix">Of the names of its tasks.</param>
/// <param name="TakenMs">The backup has all log entries about the chain up to this time, and no later one.</param>
/// <param name="Lines">For an import.</param>
internal sealed record ChainBackup(string Prefix, long TakenMs, string Lines);
