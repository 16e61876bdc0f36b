using System.Globalization;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// A person moves, renames and repairs a daily chain of two steps, and never asks for a day again. The service counts
/// business days: each must be paid under exactly one run id, unless a change has warned of a second run that day.
/// </summary>
internal sealed class DaysWorkload(SimulationPlan plan, SimulationWorld world)
{
    private const int Meddlings = 90;
    private const int PastDays = 8;
    private const int MaxRounds = 12;
    private const long HourMs = 3_600_000;
    private const long DayMs = 24 * HourMs;

    private static readonly string[] Names = ["days/old", "days/new"];

    private readonly SimulatedClient _client = new(world);
    private readonly long _firstDay = (world.History.StartMs / DayMs) - PastDays;
    private readonly long _lastDay = ((world.History.StartMs + plan.LengthMs) / DayMs) - 1;
    private Declaration _declared = new(Names[0], Hour: 4, HasWeekends: true, HasCalendar: false);
    private int _renames;
    private bool _isDown;

    private Random Random => world.Random;

    private History History => world.History;

    private IEnumerable<(int Step, long Day)> Unpaid =>
        (from day in Enumerable.Range(0, (int)(_lastDay - _firstDay + 1))
         from step in Enumerable.Range(0, 2)
         select (step, _firstDay + day)).Except(History.Calls.Where(static call => call.IsOk).Select(DayOf));

    public void Begin()
    {
        world.Target.Shop = _ => (_isDown && Random.Next(2) == 0 ? 502 : 200, Random.Next(1, 50));
        _client.Insist("setCalendar", 0, NewCalendar(), () => _client.Insist("apply", 0, SetOf(_declared), () =>
        {
            for (var i = 0; i < Meddlings; i++)
                world.Agenda.After(Random.NextInt64(plan.LengthMs), Meddle);
        }));
    }

    /// <summary>The person names every day, also the paid ones. 0.6 may have forgotten those.</summary>
    public void CatchUp(SimulationTurns turns)
    {
        _isDown = false;
        for (var round = 0; round < MaxRounds && (round == 0 || Unpaid.Any()); round++)
        {
            Do(() => OnTask("backfill", "\"cancel\":true"));
            Do(() => Declare(_declared with { HasWeekends = true, HasCalendar = false }));
            Do(() => Backfill(_firstDay, _firstDay + PastDays));
            foreach (var name in (string[])[_declared.Name, "days/next"])
            {
                for (var day = _firstDay; day <= _lastDay; day++)
                    Do(() => Retry(name, day, unlessSettled: false));
            }
        }

        void Do(Action action)
        {
            action();
            turns.GoOn(world.Timeouts.Heartbeat.Ticks / TimeSpan.TicksPerMillisecond);
        }
    }

    public SimulationReport Judge() => new()
    {
        Wrongs =
        [
            .. History.Operations.Where(static call => call.Code is 1099).Select(static call => $"a defect: {call}"),
            .. History.Calls.Where(static call => call.IsOk).GroupBy(DayOf)
                .Where(static calls => calls.DistinctBy(static call => (call.Task, call.Run)).Count() > 1)
                .Where(calls => !History.Operations.Exists(call => MayHaveWarned(call, calls.Key.Day)))
                .Select(static calls => $"paid twice: {string.Join("; ", calls)}"),
            .. Unpaid.Select(static one => $"step {one.Step} was not paid for {DateOf(one.Day)}"),
        ],
        Sent = History.Calls.Count,
        Operations = History.Operations.Count,
        Debts = new Dictionary<string, int>
        {
            ["renames"] = _renames,
            ["hours"] = History.Calls.DistinctBy(static call => call.ScheduledMs % DayMs).Count() - 1,
            ["failed attempts"] = History.Calls.Count(static call => call.Status == 502),
        },
    };

    private static (int Step, long Day) DayOf(TargetCall call) => (call.Story, call.ScheduledMs / DayMs);

    private static string DateOf(long day) =>
        DateTime.UnixEpoch.AddDays(day).ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);

    private static bool MayHaveWarned(ClientOperation call, long day)
    {
        if (call.Call is not ("apply" or "setCalendar"))
            return false;
        var warning = $"a second time on {DateOf(day)}";
        return call.IsInDoubt
            ? day - (call.InvokedMs / DayMs) is 0 or 1
            : call.IsAcknowledged && $"{call.Data}".Contains(warning, StringComparison.Ordinal);
    }

    private void Meddle()
    {
        if (History.NowMs > History.StartMs + plan.LengthMs)
            return;

        _isDown = Random.Next(4) == 0;
        var day = Random.NextInt64(_firstDay, History.NowMs / DayMs);
        switch (Random.Next(10))
        {
            case 0 or 1:
                var hour = Random.Next(1, 23);
                Declare(_declared with { Hour = hour, HasCalendar = _declared.HasCalendar ^ (hour % 4 == 0) });
                break;
            case 2:
                Declare(Random.Next(2) == 0
                    ? _declared with { HasWeekends = !_declared.HasWeekends }
                    : _declared with { HasCalendar = !_declared.HasCalendar });
                break;
            case 3:
                Declare(_declared with { Name = Names[Random.Next(2)] });
                break;
            case 4:
                _client.Ask("setCalendar", 0, NewCalendar(), static _ => { });
                break;
            case 5 or 6:
                Backfill(Math.Max(_firstDay, day - 2), day);
                break;
            case 7 or 8:
                Retry(_declared.Name, day, unlessSettled: Random.Next(2) == 0);
                break;
            default:
                OnTask("backfill", "\"cancel\":true");
                break;
        }
    }

    private void Declare(Declaration wanted) => _client.Ask("apply", 0, SetOf(wanted), answer =>
    {
        _renames += answer.IsAcknowledged && wanted.Name != _declared.Name ? 1 : 0;
        _declared = answer.IsAcknowledged ? wanted : _declared;
    });

    private void Backfill(long firstDay, long lastDay) =>
        OnTask("backfill", $"\"since\":{firstDay * DayMs / 1000},\"until\":{(lastDay + 1) * DayMs / 1000}");

    private void Retry(string name, long day, bool unlessSettled) => _client.Ask(
        "retryRun", 0,
        $$"""{"name":"{{name}}","scheduled_time":{{((day * DayMs) + (_declared.Hour * HourMs)) / 1000}},"""
        + (unlessSettled ? "\"unless_settled\":true}" : "\"unless_settled\":false}"),
        static _ => { });

    private void OnTask(string call, string fields) =>
        _client.Ask(call, 0, $$"""{"name":"{{_declared.Name}}",{{fields}}}""", static _ => { });

    private string NewCalendar() =>
        $$"""{"name":"bank","off":["{{DateOf(Random.NextInt64(_firstDay, _lastDay + 1))}}"]}""";

    private string SetOf(Declaration task)
    {
        const string Common = """ "type":1,"keep_runs":1,"retry":{"max_attempts":2}""";
        var more = (task.Name == Names[1] ? $"\"renamed_from\":\"{Names[0]}\"," : "")
            + (task.HasCalendar ? "\"calendar\":\"bank\"," : "") + (plan.Seed % 2 == 0 ? "" : "\"in_order\":true,");
        return $$$"""
            {"set":"days","prune":true,"tasks":[
             {"name":"{{{task.Name}}}","format":"0 {{{task.Hour}}} * * {{{(task.HasWeekends ? "*" : "1-5")}}}",
              "timezone":"UTC","done_within":7200,{{{more}}}{{{Common}}},"callback":{"url":"http://shop1.test/0"}},
             {"name":"days/next","format":"@after {{{task.Name}}}",{{{Common}}},
              "callback":{"url":"http://shop1.test/1"}}]}
            """;
    }

    private sealed record Declaration(string Name, int Hour, bool HasWeekends, bool HasCalendar);
}
