using XCron.Daemon.Basics.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>The models of the checkers must not blame the product for what it does right.</summary>
internal sealed class CheckerModelTests
{
    private const long DayMs = 86_400_000;

    /// <summary>2027-01-15 00:00 UTC.</summary>
    private const long FridayMs = 1_799_971_200_000;

    [Test]
    public void A_time_that_has_moved_to_a_run_is_not_expected_again_when_its_day_becomes_a_working_day()
    {
        var definition = new TaskDefinition { Format = "@daily", Timezone = "UTC", DayOff = (int)DayOff.Previous };
        var (everyDay, withoutSaturday) =
            (new CalendarMessage { Weekdays = 127 }, new CalendarMessage { Weekdays = 63 });
        var task = new DebtView(new TaskId(1), definition) { EditedMs = FridayMs - 1000, NextDueMs = FridayMs };
        var model = new DebtModel(new ExpectedTimes(FridayMs - 60_000, FridayMs + (3 * DayMs)), predecessor: null);
        model.Define(task, StepAt(FridayMs - 1000), everyDay);
        model.View = task;
        model.Show(FridayMs, FridayMs, isFromSchedule: true);

        model.ChangeCalendar(withoutSaturday, StepAt(FridayMs + 1000));
        model.Show(FridayMs, FridayMs, isFromSchedule: true);
        model.ChangeCalendar(everyDay, StepAt(FridayMs + 2000));
        model.GoOnTo(FridayMs + (2 * DayMs));

        Assert.That(model.Times.Keys, Is.EqualTo([FridayMs, FridayMs + (2 * DayMs)]));

        static DebtStep StepAt(long atMs) => new(atMs, new TaskCommand(), []) { ClockMs = atMs };
    }

    [TestCase(-1000, ExpectedResult = true)]
    [TestCase(0, ExpectedResult = false)]
    public bool A_forgotten_run_may_be_granted_again_only_if_it_was_early(long firstGrantAfterMs)
    {
        var run = new OpenRun { State = RunState.Claimed, Sequence = 1, ScheduledMs = FridayMs, Attempt = 1 };
        var running = TestRuns.TaskWith(run);
        var (chronicle, idle) = (new TaskChronicle(running.Id, story: 0), running with { Runs = default });

        chronicle.Add(new LogEvent(FridayMs + firstGrantAfterMs, LogKind.Claim, running.Id, idle, running));
        chronicle.Add(new LogEvent(FridayMs + 1000, LogKind.Claim, running.Id, idle, running));

        return chronicle.Rewound.Contains(run.Sequence);
    }
}
