using System.Globalization;
using System.Text.Json;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Orders with retry.for, and a shop that is in one kind of trouble after another, and always fails some orders.
/// An operator pauses, retries, dismisses and restores. After the faults, a person only resumes what is paused.
/// </summary>
internal sealed class OutageWorkload(SimulationPlan plan, SimulationWorld world)
{
    public const int Orders = 400;
    public const long ShortForMs = 10_000;
    public const long DeadlineMs = 8000;
    public const long TimeoutMs = 2000;
    public const int QueueSlots = 3;

    private const int Meddlings = 80;
    private const int Workers = 3;
    private const int WorkMs = 300;

    /// <summary>A retry on a single node whose clock is an hour ahead waits for that hour.</summary>
    private const long MaxCatchUpMs = 4_500_000;

    private readonly SimulatedClient _client = new(world);
    private readonly ModelService.Take _refusing = ModelService.Workers(Workers, static () => WorkMs);
    private readonly ModelService.Take _queueing = ModelService.Queue(Workers, WorkMs);
    private bool _isRestoring;

    public List<(ShopMood Mood, long FromMs, long ToMs)> Moods { get; } = [];

    /// <summary>The orders whose create was acknowledged.</summary>
    public HashSet<int> Created { get; } = [];

    /// <summary>What happened between these times is not in the backup that was restored.</summary>
    public (long FromMs, long ToMs) Lost { get; private set; } = (long.MaxValue, 0);

    /// <summary>The tasks as they were listed last.</summary>
    public Dictionary<string, JsonElement> Listed { get; private set; } = [];

    private Random Random => world.Random;

    private long NowMs => world.History.NowMs;

    private long EndMs => world.History.StartMs + plan.LengthMs;

    public static OrderKind KindOf(int order) => (OrderKind)Math.Min(order % 10, (int)OrderKind.Plain);

    public static string NameOf(int order) => $"order/{order}";

    public static int OrderOf(string name) => int.Parse(name.Split('/')[1], CultureInfo.InvariantCulture);

    public void Begin()
    {
        world.Target.Shop = Respond;
        for (var fromMs = NowMs + Random.Next(20_000); fromMs < EndMs; fromMs = Moods[^1].ToMs + Random.Next(15_000))
        {
            var mood = (ShopMood)Random.Next(1, Enum.GetValues<ShopMood>().Length);
            Moods.Add((mood, fromMs, Math.Min(EndMs, fromMs + Random.Next(5000, 90_000))));
        }

        foreach (var (_, fromMs, toMs) in Moods.Where(static one => one.Mood == ShopMood.Unreachable))
            world.Agenda.After(fromMs - NowMs, () => world.Target.Refuse("shop1.test", toMs - fromMs));

        _client.Insist("setQueue", 0, $$"""{"name":"q","max_concurrent":{{QueueSlots}}}""", () =>
        {
            foreach (var order in Enumerable.Range(1, Orders))
                Later(3000, () => _client.Insist("createTask", order, TaskOf(order), () => Created.Add(order)));
        });
        for (var i = 0; i < Meddlings; i++)
            Later(plan.LengthMs, Meddle);
        if (plan.Seed % 3 == 0)
            world.Agenda.After(Random.NextInt64(plan.LengthMs / 3, plan.LengthMs * 2 / 3), BackUp);
    }

    public void CatchUp(SimulationTurns turns)
    {
        do
        {
            Listed = [];
            Ask("changeTasks", 0, """{"action":"resume","name_prefix":"order/","all_pauses":true}""");
            Ask("setQueue", 0, """{"name":"q","paused":false}""");
            Ask("listTasks?limit=1000", 0, "", data => Listed = data.GetProperty("tasks").EnumerateArray()
                .ToDictionary(static task => task.GetProperty("name").GetString()!));
            turns.GoOn(5000);
        }
        while ((_isRestoring || Listed.Count == 0 || !Listed.Values.All(HasEnded)) && NowMs < EndMs + MaxCatchUpMs);
    }

    public static bool HasEnded(JsonElement task) => task.GetProperty("state").GetString() is
        "completed" or "failed" or "expired";

    private string TaskOf(int order)
    {
        var options = KindOf(order) switch
        {
            OrderKind.Price => """ "retry":{"max_attempts":100,"max_backoff":5}""",
            OrderKind.Short or OrderKind.Poison or OrderKind.Stuck => $$""" "retry":{"for":{{ShortForMs / 1000}}}""",
            OrderKind.Sale => $$""" "retry":{"for":"24h"},"deadline":{{DeadlineMs / 1000}}""",
            OrderKind.Queued => """ "retry":{"for":"24h"},"queue":"q" """,
            OrderKind.Plain => """ "retry":{"for":"24h"}""",
        };
        var path = KindOf(order) == OrderKind.Price ? "price" : "cancel";

        // A fifth of the orders comes in a burst.
        var inSeconds = order > Orders * 4 / 5 ? 25 + (plan.Seed % 100) : Random.Next(1, 130);
        return $$$"""
            {"type":2,"name":"{{{NameOf(order)}}}","format":"+{{{inSeconds}}}s",{{{options}}},
             "callback":{"url":"http://shop1.test/{{{path}}}/{{{order}}}","timeout":{{{TimeoutMs / 1000}}} }}
            """;
    }

    private (int Status, int DelayMs) Respond(TargetCall call)
    {
        var mood = Moods.Find(one => one.FromMs <= NowMs && NowMs < one.ToMs).Mood;
        var isOfRefusedTenant = call.Story / 10 % 3 == 0;
        return (KindOf(call.Story), mood) switch
        {
            (OrderKind.Price, _) => (200, Random.Next(1, 20)),
            (_, ShopMood.Hanging) => (0, 0),
            (_, ShopMood.Down) => (503, 1),
            (OrderKind.Stuck, _) => (0, 0),
            (OrderKind.Poison, _) => (500, Random.Next(1, 20)),
            (_, ShopMood.RefusesTenant or ShopMood.AllAtOnce) when isOfRefusedTenant => (429, 1),
            (_, ShopMood.Flaky or ShopMood.AllAtOnce) when Random.Next(3) == 0 => (502, 1),
            (_, ShopMood.Full or ShopMood.AllAtOnce) => ResponseOf(_refusing),
            (_, ShopMood.Queueing) => ResponseOf(_queueing),
            _ => (200, Random.Next(1, 50)),
        };
    }

    private (int Status, int DelayMs) ResponseOf(ModelService.Take service)
    {
        var (isServed, endMs) = service(NowMs);
        return (isServed ? 200 : 503, (int)Math.Ceiling(endMs - NowMs));
    }

    private void Meddle()
    {
        var failed = world.History.Calls.FindAll(static call => !call.IsOk);
        if (_isRestoring || failed.Count == 0)
            return;

        var call = failed[^Random.Next(1, Math.Min(40, failed.Count) + 1)];
        var key = $"\"name\":\"{NameOf(call.Story)}\"";
        switch (Random.Next(10))
        {
            case 0 or 1:
                Ask("pauseTask", call.Story, $"{{{key}}}");
                world.Agenda.After(Random.Next(1000, 30_000), () => Ask("resumeTask", call.Story, $"{{{key}}}"));
                break;
            case 2:
                Ask("dismissRun", call.Story, $$"""{{{key}},"scheduled_time":"{{call.ScheduledMs / 1000m:0.000}}"}""");
                break;
            case 3:
                Ask("retryRun", call.Story, $$"""{"run_id":"{{call.Task}}-{{call.Run}}","unless_settled":true}""");
                break;
            case 4:
                Ask("setQueue", 0, $$"""{"name":"q","paused":{{(Random.Next(3) == 0 ? "true" : "false")}}}""");
                break;
            default:
                Ask("status?", 0, "");
                break;
        }
    }

    /// <summary>Makes a backup, loses all orders a little later, and restores them.</summary>
    private void BackUp()
    {
        if (Lost.ToMs != 0 || NowMs > EndMs)
            return;

        world.Agenda.After(1001, BackUp);
        var askedMs = NowMs;
        if (Created.Count < Orders)
            return;
        _client.Download("backup", text =>
        {
            if (Lost.ToMs != 0 || !text.Contains(NameOf(Orders), StringComparison.Ordinal))
                return;
            (_isRestoring, Lost) = (true, (askedMs, long.MaxValue));
            Later(10_000, () => Delete(text));
        });
    }

    private void Delete(string backup)
    {
        var isGone = false;
        Ask("changeTasks", 0, """{"action":"delete","name_prefix":"order/"}""");
        Ask("listTasks?limit=1", 0, "", data => isGone = data.GetProperty("tasks").GetArrayLength() == 0);
        world.Agenda.After(2000, () => (isGone ? (Action<string>)Restore : Delete)(backup));
    }

    private void Restore(string backup) =>
        _client.Insist("import", 0, backup, () => (_isRestoring, Lost) = (false, (Lost.FromMs, NowMs)));

    private void Ask(string call, int order, string body, Action<JsonElement>? then = null) =>
        _client.Ask(call, order, body, answer =>
        {
            if (answer.IsAcknowledged && then is not null)
                world.Agenda.After(0, () => then(answer.Data));
        });

    private void Later(long atMostMs, Action action) => world.Agenda.After(Random.NextInt64(atMostMs), action);
}

internal enum ShopMood
{
    Healthy,
    Down,
    Unreachable,
    Hanging,

    /// <summary>It refuses what its workers cannot take at once.</summary>
    Full,
    Queueing,
    RefusesTenant,
    Flaky,

    /// <summary>It is full and flaky, and refuses a tenant.</summary>
    AllAtOnce,
}

internal enum OrderKind
{
    /// <summary>It counts its attempts, and calls a path that works whenever the shop can be reached.</summary>
    Price,
    Short,

    /// <summary>Like a short one, but the shop always answers it with 500.</summary>
    Poison,

    /// <summary>Like a short one, but the shop never answers it.</summary>
    Stuck,

    /// <summary>It has a deadline.</summary>
    Sale,
    Queued,
    Plain,
}
