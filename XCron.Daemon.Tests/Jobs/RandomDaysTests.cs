using System.Net;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>
/// A person moves, renames and repairs a daily chain at random, and never asks for a day again. The service counts
/// business days: each must be paid at most once, and in the end none from before the task may be missing.
/// </summary>
[Parallelizable(ParallelScope.All)]
internal sealed class RandomDaysTests
{
    private const int FirstDay = -12;
    private const string Twice = """ "retry": {"max_attempts": 2, "min_backoff": 1, "max_backoff": 1} """;

    private static IEnumerable<int> Seeds => Enumerable.Range(
        1, int.TryParse(Environment.GetEnvironmentVariable("XCRON_SEEDS"), out var asked) ? asked : 30);

    [TestCaseSource(nameof(Seeds))]
    [Category("Slow")]
    public async Task No_day_is_paid_twice(int seed)
    {
        var (random, story, paid) = (new Random(seed), new List<string>(), new List<JobWorld.Call>());
        var (name, former, hour, weekdays, calendar, isDown) = ("job", "", 4, "*", "", false);
        var options = """ "timezone": "UTC", "done_within": 3600, "keep_runs": 1, """ + Twice
            + (seed % 2 == 0 ? "" : ", \"in_order\": true");
        using var world = new JobWorld();
        world.Respond = call =>
        {
            var fails = isDown && random.Next(2) == 0;
            paid.AddRange(fails ? [] : [call]);
            story.Add($"  {call.Task} {call.DayOf()} {call.RunId} {(fails ? "fails" : "ok")}");
            return Task.FromResult<HttpStatusCode?>(fails ? HttpStatusCode.BadGateway : HttpStatusCode.OK);
        };
        await ChangeCalendarAsync();
        await DeclareAsync();

        for (var step = 0; step < 40; step++)
        {
            var day = random.Next(FirstDay, (int)((world.Clock.NowMs / 1000) - On(0)) / 86_400);
            var time = $"\"scheduled_time\": {On(day, hour)}";
            var isScheduled = weekdays == "*" && calendar == "";
            await (random.Next(12) switch
            {
                0 => DeclareAsync(() => hour = random.Next(1, 8)),
                1 => DeclareAsync(() => weekdays = weekdays == "*" ? "1-5" : "*"),
                2 => DeclareAsync(() => calendar = calendar == "" ? ", \"calendar\": \"bank\"" : ""),
                3 => DeclareAsync(() => (former, name) = (name, $"job{step}")),
                4 when former != "" => DeclareAsync(() => (former, name) = ("", former)),
                5 => ChangeCalendarAsync(),
                6 or 7 => OnTaskAsync("backfill", Days(Math.Min(day, -1) - 2, Math.Min(day, -1))),
                8 when isScheduled => OnTaskAsync("runTask", time),
                9 when isScheduled => OnTaskAsync("retryRun", $"{time}, \"unless_settled\": true"),
                10 => OnTaskAsync("backfill", "\"cancel\": true"),
                _ => world.PassHoursAsync(24),
            });
            await world.PassAsync(2);
            isDown = random.Next(5) == 0;
        }

        isDown = false;
        await OnTaskAsync("backfill", "\"cancel\": true");
        await world.PassHoursAsync(24);
        await DeclareAsync(() => (weekdays, calendar) = ("*", ""));
        await OnTaskAsync("backfill", Days(FirstDay, -1));
        await world.PassAsync(15);

        // A backfill leaves a day that has failed at another hour to a retry.
        foreach (var (step, day) in ((string[])[name, "next"]).SelectMany(
            static step => Enumerable.Range(FirstDay, -FirstDay).Select(day => (step, day))))
        {
            await CallAsync(
                "retryRun", $$"""{"name": "{{step}}", "scheduled_time": {{On(day, hour)}}, "unless_settled": true}""");
            await world.PassAsync(1);
        }

        using var _ = Assert.EnterMultipleScope();
        var days = paid.ConvertAll(static call => $"{call.Task} {call.DayOf()}");
        var why = string.Join('\n', story);
        Assert.That(days, Is.Unique, why);
        Assert.That(
            days, Is.SupersetOf(Enumerable.Range(FirstDay, -FirstDay).SelectMany(
                static day => (string[])[$"job {day}", $"next {day}"])), why);

        Task OnTaskAsync(string call, string fields) => CallAsync(call, $$"""{"name": "{{name}}", {{fields}} }""");

        Task ChangeCalendarAsync() => world.DoAsync(
            "setCalendar", $$"""{"name": "bank", "off": ["2027-01-{{random.Next(3, 28):00}}"]}""");

        // A refused declaration, as during a backfill, leaves the task as it was.
        async Task DeclareAsync(Action? change = null)
        {
            var before = (name, former, hour, weekdays, calendar);
            change?.Invoke();
            var from = former == "" ? "" : $", \"renamed_from\": \"{former}\"";
            var first = Declared(name, "job", $"0 {hour} * * {weekdays}", options + calendar + from);
            if (!await CallAsync("apply", SetOf(first, Declared("next", "next", $"@after {name}", "\"keep_runs\": 1"))))
                (name, former, hour, weekdays, calendar) = before;
        }

        async Task<bool> CallAsync(string call, string body)
        {
            var answer = await world.PostAsync(call, body);
            story.Add($"{call} {body.ReplaceLineEndings("")}: {(answer.Code == 0 ? "" : answer.Message)}");
            await world.StepAsync();
            return answer.Code == 0;
        }
    }
}
