using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Three chains of three steps: in order, watched, and plain. An operator backfills, repeats, cancels, pauses with an
/// end, does steps by hand, and restores. After the faults, a person does only what status advises.
/// </summary>
internal sealed class BackfillWorkload(SimulationPlan plan, SimulationWorld world)
{
    public const int Steps = 3;

    private const int Meddlings = 120;
    private const long EveryMs = 10_000;

    /// <summary>A retry on a single node whose clock is an hour ahead waits for that hour.</summary>
    private const long MaxCatchUpMs = 4_500_000;

    private static readonly string[] Hosts = ["ok", "ok", "flaky", "flaky", "gone"];
    private static readonly string[] Options = ["\"done_within\":30,\"in_order\":true,", "\"done_within\":30,", ""];

    private readonly SimulatedClient _client = new(world);
    private bool _isRestoring;
    private bool _hasBackup;

    /// <summary>Each real call of backfill, with the dry run that it follows.</summary>
    public List<(int Chain, JsonElement Plan, ClientOperation Call)> Started { get; } = [];

    /// <summary>Backfills that were accepted between these times are not in the backup that was restored.</summary>
    public (long FromMs, long ToMs) Lost { get; private set; }

    /// <summary>What has not ended although the person has followed all advice.</summary>
    public List<string> Stuck { get; } = [];

    private Random Random => world.Random;

    private long NowMs => world.History.NowMs;

    private long EndMs => world.History.StartMs + plan.LengthMs;

    public static string NameOf(int chain, int step) => $"days/{chain}/{step}";

    public void Begin()
    {
        var tasks = from chain in Enumerable.Range(0, Options.Length)
                    from step in Enumerable.Range(0, Steps)
                    select TaskOf(chain, step);
        _client.Insist("apply", 0, $$"""{"set":"days","tasks":[{{string.Join(',', tasks)}}]}""", static () => { });
        for (var i = 0; i < Meddlings; i++)
            Later(plan.LengthMs, Meddle);
        if (plan.Seed % 3 == 0)
            world.Agenda.After(Random.NextInt64(plan.LengthMs / 3, plan.LengthMs * 2 / 3), BackUp);
    }

    public void CatchUp(SimulationTurns turns)
    {
        do
        {
            Stuck.Clear();
            Stuck.Add("no list of the tasks");
            Attend(mayDismiss: false);
            Ask("listTasks?limit=100", "", data =>
            {
                Stuck.Clear();
                Stuck.AddRange(
                    data.GetProperty("tasks").EnumerateArray().Where(IsWaiting)
                        .Select(
                            static task => $"stuck: {TextAt(task, "name")} {TextAt(task, "paused_until")} "
                                + $"{TextAt(task, "backfill")}"));
            });
            turns.GoOn(EveryMs / 2);
        }
        while ((_isRestoring || Stuck.Count > 0) && NowMs < EndMs + MaxCatchUpMs);
    }

    private static string? TextAt(JsonElement json, params string[] path)
    {
        foreach (var name in path)
        {
            if (!json.TryGetProperty(name, out json))
                return null;
        }

        return json.ToString();
    }

    private static bool IsWaiting(JsonElement task) =>
        TextAt(task, "backfill", "state") is "running" or "stopped" || TextAt(task, "paused_until") is not null;

    private string TaskOf(int chain, int step) => $$$"""
        {"name":"{{{NameOf(chain, step)}}}",{{{(step == 0 ? Options[chain] : chain == 0 ? "\"in_order\":true," : "")}}}
         "format":"{{{(step == 0 ? "*/10 * * * * *" : $"@after {NameOf(chain, step - 1)}")}}}",
         "keep_runs":{{{Any([1, 5, 100])}}},"retry":{"max_attempts":2,"min_backoff":1,"max_backoff":2},
         "callback":{"url":"http://{{{Any(Hosts)}}}1.test/{{{(chain * Steps) + step}}}"}}
        """;

    private void Meddle()
    {
        var chain = Random.Next(Options.Length);
        var key = $"\"name\":\"{NameOf(chain, Random.Next(Steps))}\"";
        switch (_isRestoring ? -1 : Random.Next(23))
        {
            case >= 0 and < 7:
                Backfill(chain, again: Random.Next(2) == 0);
                break;
            case 7:
                _client.Ask("backfill", chain, $"{{{key},\"cancel\":true}}", static _ => { });
                break;
            case 8 or 9:
                Ask("pauseTask", $"{{{key},\"until\":\"+{Random.Next(1, 25)}s\"}}");
                break;
            case 10:
                Ask("retryRun", $"{{{key},\"all\":true}}");
                break;
            case 11:
                world.Target.Refuse("flaky1.test", Random.NextInt64(2 * EveryMs));
                break;
            case >= 20:
                Ask($"queryTask?name={NameOf(chain, 0)}", "", DoByHand);
                break;
            case > 11:
                Attend(mayDismiss: true);
                break;
        }
    }

    /// <summary>The step that has the turn may have failed, wait for an attempt, or have one under way.</summary>
    private void DoByHand(JsonElement task)
    {
        if (TextAt(task, "backfill", "scheduled_time") is { } time && TextAt(task, "backfill", "step") is { } step)
            Ask("dismissRun", $$"""{"name":"{{step}}","scheduled_time":"{{time}}","followers":"run"}""");
    }

    private void Backfill(int chain, bool again)
    {
        var untilMs = (again ? NowMs : world.History.StartMs) - Random.NextInt64(12 * EveryMs);
        var body = new JsonObject
        {
            ["name"] = NameOf(chain, 0),
            ["since"] = UnixTime.Format(untilMs - Random.NextInt64(EveryMs, 6 * EveryMs)),
            ["until"] = UnixTime.Format(untilMs),
            ["again"] = again,
        };
        Ask("backfill", $"{body.ToJsonString()[..^1]},\"dry_run\":true}}", planned =>
        {
            // A client that has lost the answer sends the request again.
            body["plan"] = TextAt(planned, "plan");
            for (var sends = body["plan"] is null ? 0 : Random.Next(1, 3); sends > 0; sends--)
            {
                Later(sends == 1 ? 100 : 3 * EveryMs, () =>
                {
                    if (_client.Ask("backfill", chain, body.ToJsonString(), static _ => { }) is { } call)
                        Started.Add((chain, planned, call));
                });
            }
        });
    }

    private void Attend(bool mayDismiss) => Ask("status?", "", status =>
    {
        foreach (var problem in status.GetProperty("problems").EnumerateArray())
        {
            var command = TextAt(problem, "next", "command")?.Split(' ');
            if (TextAt(problem, "next", "action") == "continue_backfill")
            {
                Continue(problem.GetProperty("backfill"));
            }
            else if (mayDismiss && Random.Next(4) == 0
                && TextAt(problem, "backfill", "run", "scheduled_time") is { } time)
            {
                Ask(
                    "dismissRun",
                    $$"""{"name":"{{TextAt(problem, "backfill", "step")}}","scheduled_time":"{{time}}"}""");
            }
            else if (command is [_, "retry", var run])
            {
                Ask("retryRun", $$"""{"run_id":"{{run}}"}""");
            }
            else if (command is [_, "resume", ..])
            {
                Ask("changeTasks", """{"action":"resume","paused_by":"http_410"}""");
            }
        }
    });

    private void Continue(JsonElement backfill)
    {
        var body = new JsonObject { ["again"] = TextAt(backfill, "again") is not null };
        foreach (var field in (string[])["name", "since", "until"])
            body[field] = TextAt(backfill, field);
        Ask("backfill", $"{body.ToJsonString()[..^1]},\"dry_run\":true}}", planned =>
        {
            // If it has ended meanwhile, the person sees that the plan is a new one.
            body["plan"] = TextAt(planned, "plan");
            if (TextAt(planned, "backfill") is not null)
                Ask("backfill", body.ToJsonString());
        });
    }

    /// <summary>Makes a backup, loses all tasks a little later, and restores them.</summary>
    private void BackUp()
    {
        if (_hasBackup || NowMs > EndMs)
            return;
        world.Agenda.After(1001, BackUp);
        var askedMs = NowMs;
        _client.Download("backup", text =>
        {
            if (_hasBackup || !text.Contains(NameOf(0, 0), StringComparison.Ordinal))
                return;
            (_hasBackup, _isRestoring, Lost) = (true, true, (askedMs, long.MaxValue));
            Later(EveryMs, () => Delete(text));
        });
    }

    private void Delete(string backup)
    {
        var isGone = false;
        foreach (var chain in Enumerable.Range(0, Options.Length))
            _client.Ask("backfill", chain, $$"""{"name":"{{NameOf(chain, 0)}}","cancel":true}""", static _ => { });
        Ask("changeTasks", """{"action":"delete","name_prefix":"days/"}""");
        Ask("listTasks?limit=1", "", data => isGone = data.GetProperty("tasks").GetArrayLength() == 0);
        world.Agenda.After(EveryMs / 5, () => (isGone ? (Action<string>)Restore : Delete)(backup));
    }

    private void Restore(string backup) =>
        _client.Insist("import", 0, backup, () => (_isRestoring, Lost) = (false, (Lost.FromMs, NowMs)));

    private void Ask(string call, string body, Action<JsonElement>? then = null) => _client.Ask(call, 0, body, answer =>
    {
        if (answer.IsAcknowledged && then is not null)
            world.Agenda.After(0, () => then(answer.Data));
    });

    private void Later(long atMostMs, Action action) => world.Agenda.After(Random.NextInt64(atMostMs), action);

    private T Any<T>(T[] items) => items[Random.Next(items.Length)];
}
