using System.Globalization;
using System.Text.Json;
using XCron.Daemon.State.Store;
using static XCron.Daemon.Tests.Simulation.HurriedShop;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// A person who types any action of status, sometimes twice and sometimes a day later. In between, that person uses
/// every repair, and changes hours, days of the month, zones and calendars. <see cref="HurriedChecker"/> judges.
/// </summary>
internal sealed class HurriedOperator(SimulationPlan plan, SimulationWorld world)
{
    private const int Meddlings = 200;
    private const int OfEachKind = 5;
    private const int MaxRounds = 80;

    private static readonly string[] KindsOfTasks =
        ["tasks_failing", "runs_outstanding", "runs_unresolved", "times_waiting", "backfill_stopped", "runs_retrying"];

    private readonly SimulatedClient _client = new(world);
    private readonly HurriedShop _shop = new(plan, world);

    /// <summary>The due time of each one-time task.</summary>
    public Dictionary<int, long> DueMs { get; } = [];

    /// <summary>The calls that name one task, each with that task as its node had it at the answer.</summary>
    public Dictionary<ClientOperation, TaskRecord?> Seen { get; } = new(ReferenceEqualityComparer.Instance);

    public List<string> Backups { get; } = [];

    /// <summary>The problems of tasks in the latest status.</summary>
    public List<JsonElement> Problems { get; private set; } = [];

    public int Advised { get; private set; }

    public HurriedNights Nights => field ??= new(world, _shop, Restore);

    private Random Random => world.Random;

    private History History => world.History;

    public void Begin()
    {
        _shop.Open();
        Nights.Begin(plan.LengthMs);
        _client.Insist("setCalendar", Month, NewCalendar(), () =>
        {
            _client.Insist("createTask", Night, _shop.Periodic(Night), static () => { });
            _client.Insist("createTask", Month, _shop.Periodic(Month), static () => { });
        });
        foreach (var kind in (int[])[Payout, Sale, InsistentSale, Order])
        {
            foreach (var story in Enumerable.Range(kind, OfEachKind))
                Create(story, History.NowMs + DayMs + Random.NextInt64(plan.LengthMs - (3 * DayMs)));
        }

        for (var count = 0; count < Meddlings; count++)
            world.Agenda.After(Random.NextInt64(plan.LengthMs), Meddle);

        // Chance alone rarely puts these steps in a row.
        foreach (var reaction in (Action<long>[])[RepairAndForget, MoveToLaterHour])
            world.Agenda.After(Random.NextInt64(plan.LengthMs - (5 * DayMs)), () => LetNightFail(reaction));
    }

    /// <summary>The service works, and the person does only what status says.</summary>
    public void CatchUp(SimulationTurns turns)
    {
        _shop.IsDown = false;
        _shop.IsSettleDown = false;
        for (var round = 0; round < MaxRounds && (round == 0 || Problems.Count > 0); round++)
        {
            turns.GoOn(HourMs / 6);
            ReadStatus(Type);
            turns.GoOn(HourMs / 6);
        }
    }

    private static string Seconds(long timeMs) => (timeMs / 1000m).ToString(CultureInfo.InvariantCulture);

    private static bool Has(JsonElement value, string name, out JsonElement field) =>
        value.TryGetProperty(name, out field) && field.ValueKind != JsonValueKind.Null;

    private void Create(int story, long dueMs) =>
        _client.Insist("createTask", story, OneTime(story, DueMs[story] = dueMs / 1000 * 1000), () =>
        {
            if (KindOf(story) != Payout)
                return;

            foreach (var follower in (int[])[story - Payout + Receipt, story - Payout + Refund])
                _client.Insist("createTask", follower, Follower(follower, story), static () => { });
            world.Agenda.After(Math.Max(0, dueMs + HourMs - History.NowMs), () => PayByHand(story));
        });

    private void Meddle()
    {
        var (periodic, once) = (Random.Next(3) == 0 ? Month : Night, DueMs.Keys.ElementAt(Random.Next(DueMs.Count)));
        var past = History.Calls.Where(call => call.Story == periodic).Select(static call => call.ScheduledMs)
            .Distinct().OrderBy(_ => Random.Next()).Take(1).ToList();
        Action[] choices =
        [
            () => _shop.IsDown = Random.Next(5) < 2,
            () => _shop.IsDown = Random.Next(5) < 2,
            () => ReadStatus(TypeInAHurry),
            () => ReadStatus(TypeInAHurry),
            () => Edit(periodic),
            () => past.ForEach(timeMs => Call("runTask", periodic, $"\"scheduled_time\":{Seconds(timeMs)}")),
            () => past.ForEach(timeMs => Call("retryRun", periodic, $"\"scheduled_time\":{Seconds(timeMs)}")),
            () => Backfill(periodic),
            () => RepairMany(periodic),
            () => RepairOrder(once),
            () => (Random.Next(3) == 0 ? BackUp : (Action)Restore)(),
        ];
        choices[Random.Next(choices.Length)]();
    }

    /// <summary>Keeps the service down for up to a day, until a night has failed. The reaction gets its time.</summary>
    private void LetNightFail(Action<long> reaction)
    {
        var sinceMs = History.NowMs;
        Look();

        void Look()
        {
            var failed = History.Calls.Find(call => call is { Story: Night, IsOk: false } && call.ScheduledMs > sinceMs
                && call.StartMs < History.NowMs - HourMs);
            _shop.IsDown = failed is null;
            if (failed is not null)
                reaction(failed.ScheduledMs);
            else if (History.NowMs < sinceMs + DayMs + (2 * HourMs))
                world.Agenda.After(HourMs / 2, Look);
        }
    }

    private void RepairAndForget(long failedMs)
    {
        Ask("runFailed", -1, $"{{\"since\":{failedMs / 1000},\"url_prefix\":\"http://shop1.test/0\"}}");
        world.Agenda.After(3 * DayMs, () => Call("runTask", Night, $"\"scheduled_time\":{Seconds(failedMs)}"));
    }

    private void MoveToLaterHour(long failedMs)
    {
        Call("updateTask", Night, "\"format\":\"30 22 * * *\"");
        var nextDayMs = ((failedMs / DayMs) + 1) * DayMs;
        world.Agenda.After(Math.Max(0, nextDayMs - History.NowMs), () => ReadStatus(Type));
    }

    private void Edit(int story)
    {
        var schedule = $"\"format\":\"0 {Random.Next(9, 23)} {(story == Month ? Random.Next(1, 8) : "*")} * *\"";
        switch (Random.Next(6))
        {
            case 0:
                Call("updateTask", story, $"\"timezone\":\"{(Random.Next(2) == 0 ? "UTC" : "Asia/Shanghai")}\"");
                break;
            case 1:
                Ask("setCalendar", Month, NewCalendar());
                break;
            default:
                Call("updateTask", story, schedule);
                break;
        }
    }

    /// <summary>Days or months before the task began, and some after that.</summary>
    private void Backfill(int story)
    {
        var unitMs = story == Month ? 31 * DayMs : DayMs;
        var sinceMs = History.StartMs - (Random.Next(1, 4) * unitMs);
        Call("backfill", story, $"\"since\":{sinceMs / 1000},\"until\":{(sinceMs + (3 * unitMs)) / 1000}");
    }

    private void RepairMany(int story)
    {
        string[] prefixes = ["night", "month", "payout/", "price/", "sale/"];
        var (prefix, sinceS) = (prefixes[Random.Next(prefixes.Length)], (History.NowMs - (3 * DayMs)) / 1000);
        var (call, body) = Random.Next(6) switch
        {
            0 => ("runFailed", $"\"since\":{sinceS},\"url_prefix\":\"http://shop1.test/0\""),
            1 => ("runFailed", $"\"since\":{sinceS},\"same_id\":true"),
            2 => ("retryRun", $"\"name\":\"{NameOf(story)}\",\"all\":true"),
            3 => ("changeTasks", "\"action\":\"dismiss\",\"name_prefix\":\"price/\",\"state\":\"retrying\""),
            _ => ("changeTasks", $"\"action\":\"retry\",\"name_prefix\":\"{prefix}\""),
        };
        Ask(call, -1, $"{{{body}}}");
    }

    private void RepairOrder(int story)
    {
        var time = $"\"scheduled_time\":{Seconds(DueMs[story])}";
        if (KindOf(story) == Order && Random.Next(2) == 0)
            Call("runTask", story, "");
        else if (Random.Next(3) == 0)
            Call("dismissRun", story, time);
        else
            Retry(story, $"\"name\":\"{NameOf(story)}\",{time}");
    }

    private void PayByHand(int story) =>
        Call("dismissRun", story, $"\"scheduled_time\":{Seconds(DueMs[story])},\"followers\":\"run\"");

    private void BackUp() => _client.Download("backup", Backups.Add);

    private void Restore()
    {
        if (Backups.Count > 0)
            Ask("import", -1, Backups[Random.Next(Backups.Count)]);
    }

    private void ReadStatus(Action<JsonElement> follow) => _client.Ask("status?", -1, "", status =>
    {
        if (!status.IsAcknowledged)
            return;

        Problems =
        [
            .. status.Data.GetProperty("problems").EnumerateArray()
                .Where(static found => KindsOfTasks.Contains(found.GetProperty("kind").GetString())),
        ];
        foreach (var found in Problems)
            world.Agenda.After(0, () => follow(found));
    });

    private void TypeInAHurry(JsonElement found)
    {
        long[][] delays = [[0], [0], [0, HourMs / 6], [DayMs], [0, DayMs]];
        JsonElement[] steps = Has(found, "actions", out var actions) ? [.. actions.EnumerateArray()] : [];
        var place = Random.Next(2 * steps.Length);
        foreach (var delayMs in delays[Random.Next(delays.Length)])
            world.Agenda.After(delayMs, place < steps.Length ? () => Type(found, steps[place]) : () => Type(found));
    }

    private void Type(JsonElement found)
    {
        if (!Has(found, "next", out var next))
            return;

        Assert.That(next.GetProperty("action").GetString(), Is.Not.EqualTo("dismiss"), $"{found}");
        Type(found, next);
    }

    /// <summary>Makes the calls that the command line makes for the command of a step.</summary>
    private void Type(JsonElement found, JsonElement next)
    {
        if (!Has(next, "command", out var command))
            return;

        Advised++;
        var run = Has(found, "run", out var own) ? own
            : Has(found, "waits_for", out var blocker) ? blocker
            : Has(found, "backfill", out var backfill) && Has(backfill, "run", out var step) ? step
            : found;
        var name = Has(run, "name", out var text) ? text.GetString() : "";
        var story = Enumerable.Range(0, Order + OfEachKind).FirstOrDefault(one => NameOf(one) == name, -1);
        switch (command.GetString()!.Split(' ')[1..])
        {
            case [("retry" or "dismiss") and var action, ("--family" or "--match") and var filter, var tasks, ..]:
                ChangeFailed(action, $"\"{filter[2..]}\":\"{tasks.Trim('\'')}\"");
                break;
            case ["retry", _, "--all"]:
                Call("retryRun", story, "\"all\":true");
                break;
            case ["retry", var id]:
                Retry(story, $"\"run_id\":\"{id}\"");
                break;
            case ["retry", _, "--at", var time]:
                Retry(story, $"\"name\":\"{name}\",\"scheduled_time\":\"{time}\"");
                break;
            case ["dismiss", _, "--at", var time, .. var more]:
                Call("dismissRun", story, $"\"scheduled_time\":\"{time}\",\"skip\":{(more is [] ? "false" : "true")}");
                break;
            case ["backfill", ..]:
                Call("backfill", story, "\"cancel\":true");
                break;
            case ["get", _] when Has(run, "caution", out _):
                AskService(story, run.GetProperty("scheduled_time").GetString()!);
                break;
        }
    }

    /// <summary>With --yes, or with a plan that is confirmed up to an hour later.</summary>
    private void ChangeFailed(string action, string tasks)
    {
        var fields = $"\"action\":\"{action}\",{tasks},\"last_run\":\"failed\"";
        if (Random.Next(2) == 0)
        {
            Ask("changeTasks", -1, $"{{{fields}}}");
            return;
        }

        _client.Ask("changeTasks", -1, $"{{{fields},\"dry_run\":true,\"list_ids\":true}}", shown =>
        {
            if (!shown.IsAcknowledged)
                return;

            var body = $"{{\"action\":\"{action}\",\"task_ids\":{shown.Data.GetProperty("task_ids")}}}";
            world.Agenda.After(Random.NextInt64(HourMs), () => Ask("changeTasks", -1, body));
        });
    }

    private void AskService(int story, string time)
    {
        var period = PeriodOf(story, (long)(decimal.Parse(time, CultureInfo.InvariantCulture) * 1000));
        var paid = History.Calls.Where(call => call.IsOk && call.Story == story);
        var isUnwanted = KindOf(story) is Sale or InsistentSale or Refund;
        if (isUnwanted || paid.Any(call => PeriodOf(story, call.ScheduledMs) == period))
            Call("dismissRun", story, $"\"scheduled_time\":{time}");
        else
            Retry(story, $"\"name\":\"{NameOf(story)}\",\"scheduled_time\":{time}");
    }

    /// <summary>The person says yes to any question.</summary>
    private void Retry(int story, string fields) => Ask("retryRun", story, $"{{{fields}}}");

    private void Call(string call, int story, string fields) =>
        Ask(call, story, $"{{\"name\":\"{NameOf(story)}\"{(fields.Length == 0 ? "" : ",")}{fields}}}");

    private void Ask(string call, int story, string body) => _client.Ask(call, story, body, answer =>
    {
        var node = world.Machines.FirstOrDefault(machine => machine.Process?.Session == answer.Process);
        Seen[answer] = story < 0 ? null : node?.Process!.State.FindByName(NameOf(story));
    });

    /// <summary>One day off, among the first of the next month.</summary>
    private string NewCalendar()
    {
        var month = PeriodOf(Month, History.StartMs + (7 * DayMs));
        return $$"""
            {"name":"bank","weekdays":["mon","tue","wed","thu","fri","sat","sun"],
             "off":["{{month}}-0{{Random.Next(1, 8)}}"]}
            """;
    }
}
