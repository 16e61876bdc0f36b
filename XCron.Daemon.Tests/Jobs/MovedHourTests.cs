using System.Globalization;
using System.Net;
using XCron.Daemon.Tests.Api;
using static XCron.Daemon.Tests.Jobs.DayWorld;

namespace XCron.Daemon.Tests.Jobs;

/// <summary>A task with done_within gets other hours on day 1, and that day keeps its number of runs.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[Parallelizable(ParallelScope.All)]
internal sealed class MovedHourTests : IDisposable
{
    private const string InOrder = ", \"in_order\": true";
    private const string WithCalendar = ", \"calendar\": \"all\"";

    private readonly JobWorld _world = new() { Respond = JobWorld.Always(HttpStatusCode.OK) };

    private static IEnumerable<TestCaseData> Moves =>
        from move in new (string From, string To, int At, string Sent)[]
        {
            ("8", "18", 12, "8"), ("18", "6", 12, "18"), ("18", "15", 12, "15"), ("8", "6", 12, "8"),
            ("11,20", "12,21", 11, "11 21"), ("11,20", "10,19", 10, "11 19"), ("11,20", "10,19", 19, "11 20"),
            ("11,20", "12,21", 20, "11 20"), ("11,20", "8,9", 12, "11 20"), ("11,20", "14,22", 9, "14 22"),
            ("8", "12,20", 10, "8 20"), ("11,20", "22", 21, "11 20"), ("11,20", "6", 9, "11"),
        }
        from options in (string[])["", InOrder, WithCalendar, InOrder + WithCalendar]
        select new TestCaseData(move.From, move.To, move.At, options, move.Sent);

    public void Dispose() => _world.Dispose();

    [TestCaseSource(nameof(Moves))]
    public async Task The_day_keeps_its_runs(string from, string to, int at, string options, string sent)
    {
        await BeginAsync(from, options, at);

        var answer = await MoveAsync("updateTask", to, options);
        await _world.PassHoursAsync(47 - at);

        using var _ = Assert.EnterMultipleScope();
        Assert.That(answer.Text, Does.Contain("\"code\":0").And.Not.Contain("second time"));
        Assert.That((HoursOf(day: 1), HoursOf(day: 2)), Is.EqualTo((sent, to.Replace(',', ' '))));
        Assert.That(await _world.OutstandingAsync(), Is.Empty);
    }

    [Test]
    public async Task Every_call_moves_it_and_a_second_move_counts_the_runs_of_the_first(
        [Values("updateTask", "createTask", "apply")] string call, [Values("", InOrder)] string options)
    {
        await BeginAsync("11,20", options, at: 12);

        foreach (var hours in (string[])["8,9", "14,22", "13,21"])
            Assert.That((await MoveAsync(call, hours, options)).Code, Is.Zero);
        await _world.PassHoursAsync(11);

        Assert.That(HoursOf(day: 1), Is.EqualTo("11 21"));
    }

    [Test]
    public async Task Other_weekdays_do_not_repeat_today()
    {
        await BeginAsync("8", "", at: 12);

        await _world.OnJobAsync("updateTask", """ "format": "0 18 * * SAT,SUN" """);
        await _world.PassHoursAsync(35);

        Assert.That((HoursOf(day: 1), HoursOf(day: 2)), Is.EqualTo(("8", "18")));
    }

    [Test]
    public async Task A_task_that_is_behind_keeps_today_and_still_owes_yesterday([Values("", WithCalendar)] string more)
    {
        await BeginAsync("18", more, at: 12);
        await _world.OnJobAsync("pauseTask");
        await _world.PassHoursAsync(24);

        await MoveAsync("updateTask", "6", more);
        await _world.OnJobAsync("resumeTask");
        await _world.PassHoursAsync(24);

        Assert.That((HoursOf(day: 1), HoursOf(day: 2), HoursOf(day: 3)), Is.EqualTo(("", "18", "6")));
        Assert.That(await _world.OutstandingAsync(), Is.EqualTo($"job {34 * 3600} skipped"));
    }

    [Test]
    public async Task Runs_whose_new_hours_have_all_passed_are_sent_at_once([Values("", WithCalendar)] string more)
    {
        await BeginAsync("11,20", InOrder + more, at: 10);

        await MoveAsync("updateTask", "8,9", InOrder + more);
        await _world.PassHoursAsync(13);

        Assert.That(HoursOf(day: 1), Is.EqualTo("8 9"));
    }

    [Test]
    public async Task Runs_that_would_come_before_an_earlier_one_are_refused_with_the_choice()
    {
        await BeginAsync("11,15,20", InOrder, at: 12);

        var refused = await MoveAsync("apply", "8,9,10", InOrder);
        var chosen = await MoveAsync("apply", "8,9,10", $"{InOrder}, \"start_at\": \"2027-01-17 00:00\"");

        Assert.That(refused.Message, Does.Contain("start_at to \"2027-01-17 00:00\""));
        Assert.That(chosen.Code, Is.Zero, chosen.Text);
    }

    private async Task BeginAsync(string hours, string options, int at)
    {
        await _world.DoAsync(
            "setCalendar", """{"name": "all", "weekdays": ["mon", "tue", "wed", "thu", "fri", "sat", "sun"]}""");
        await MoveAsync("apply", hours, options);
        await _world.PassHoursAsync(16 + at);
    }

    private async Task<ApiAnswer> MoveAsync(string call, string hours, string options)
    {
        var replaces = call == "createTask" ? ", \"if_exists\": \"replace\"" : "";
        var task = JobWorld.TaskOf("job", $"0 {hours} * * *", Watched + options + replaces);
        var answer = await _world.PostAsync(call, call == "apply" ? SetOf(task) : task);
        await _world.PassAsync(1);
        return answer;
    }

    private string HoursOf(int day) => string.Join(
        ' ',
        from call in _world.Calls
        where call.DayOf() == day
        select (long.Parse(call.Time, CultureInfo.InvariantCulture) - On(day)) / 3600);
}
