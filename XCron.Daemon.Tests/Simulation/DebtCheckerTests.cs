using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.State.Runs;
using XCron.Proto.Tasks;
using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// The checks of debts must be able to fail. Each test changes one thing in a right history: a chain whose first task
/// fails twice, is paused over two due times, and then has one time retried and one dismissed.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DebtCheckerTests
{
    private const string First = "pay";
    private const string Follower = "pay/next";
    private const long EveryMs = 10_000;

    private static readonly Lazy<(SimulatedCluster Cluster, AlertCall[] Alerts)> Right = new(Simulate);

    private readonly History _history = new(new VirtualTime());
    private readonly List<AlertCall> _alerts = [.. Right.Value.Alerts];

    public DebtCheckerTests()
    {
        var right = Right.Value.Cluster.History;
        _history.Steps.AddRange(right.Steps);
        _history.Calls.AddRange(right.Calls);
        _history.Operations.AddRange(right.Operations);
        _history.EndMs = right.EndMs;
    }

    private static long RetriedMs => Right.Value.Cluster.History.Calls[0].ScheduledMs;

    private static long DismissedMs => RetriedMs + EveryMs;

    private static long MissedMs => RetriedMs + (2 * EveryMs);

    private static long RetryMs =>
        Right.Value.Cluster.History.Steps.Find(static step => step.Command.Retry is not null)!.AtMs;

    [Test]
    public void The_right_history_is_accepted()
    {
        var report = Judge();

        Assert.That(report.Wrongs, Is.Empty);
        Assert.That(
            report.Debts.Keys,
            Is.SupersetOf(["outstanding", "retries", "dismissed", "paid late", "times in rows", "debts of followers"]));
    }

    [Test]
    public void A_paused_time_that_never_becomes_a_debt_is_found()
    {
        ChangeLists(First, static runs => runs.Where(static run => run.TimeMs != MissedMs));

        AssertFinds("has missed the deadline");
    }

    [Test]
    public void A_follower_that_does_not_inherit_its_debt_is_found()
    {
        ChangeLists(Follower, static _ => []);

        AssertFinds("has missed the deadline");
    }

    [Test]
    public void An_outstanding_time_that_disappears_is_found_also_in_a_storm()
    {
        _history.Troubles.Add(new Trouble("storm", default, 0, _history.EndMs));
        ChangeLists(First, static _ => [], fromMs: RetryMs);

        AssertFinds("has lost the outstanding time");
    }

    [Test]
    public void A_debt_that_outlives_its_success_is_found()
    {
        ChangeLists(First, static runs => runs.Append(Listed(RetriedMs)), fromMs: RetryMs);

        AssertFinds("it has succeeded");
    }

    [Test]
    public void A_debt_that_outlives_its_dismissal_is_found()
    {
        ChangeLists(First, static runs => runs.Append(Listed(DismissedMs)), fromMs: RetryMs);

        AssertFinds("it was dismissed");
    }

    [Test]
    public void A_debt_for_a_time_that_the_schedule_does_not_have_is_found()
    {
        ChangeLists(First, static runs => runs.Append(Listed(RetriedMs - 1000)), fromMs: RetryMs);

        AssertFinds("it is no due time");
    }

    [Test]
    public void A_time_that_is_outstanding_before_its_deadline_is_found()
    {
        ChangeLists(First, static runs => runs.Append(Listed(MissedMs)));

        AssertFinds("its deadline has not come");
    }

    [Test]
    public void A_wrong_deadline_is_found()
    {
        ChangeLists(First, static runs => runs.Select(static run => run with { DeadlineMs = run.DeadlineMs + 1 }));

        AssertFinds("its deadline is");
    }

    [Test]
    public void A_debt_on_a_day_off_is_found()
    {
        _history.Steps.Insert(0, _history.Steps[0] with
        {
            Command = new TaskCommand { SetCalendar = new CalendarMessage { Name = "closed" } }, Tasks = [],
        });
        Change(First, static task => task with { Definition = new(task.Definition) { Calendar = "closed" } });

        AssertFinds("not due");
    }

    [Test]
    public void An_outstanding_time_without_an_incident_is_found()
    {
        Change(First, static task => task with { Incident = null });

        AssertFinds("its incident has 0");
    }

    [Test]
    public void An_incident_of_which_nobody_hears_is_found()
    {
        _alerts.Clear();

        AssertFinds("nobody was told");
    }

    [Test]
    public void Missed_times_without_a_row_are_found()
    {
        Change(First, static task => task with { Rows = Array.FindAll(task.Rows, static row => row.Missed == 0) });

        AssertFinds("without a run or a row");
    }

    [Test]
    public void A_row_with_a_wrong_number_of_missed_times_is_found()
    {
        ChangeRows(static row => row.Missed == 0 ? row : row with { Missed = row.Missed + 1 });

        AssertFinds("has missed 3");
    }

    [Test]
    public void A_follower_without_the_row_for_missed_times_is_found()
    {
        Change(Follower, static task => task with { Rows = Array.FindAll(task.Rows, static row => row.Missed == 0) });

        AssertFinds("lacks the row");
    }

    [Test]
    public void A_row_that_is_forgotten_before_keep_runs_is_found()
    {
        Change(First, static task => task with { Rows = [.. task.Rows.Take(2)] });

        AssertFinds("before keep_runs");
    }

    [Test]
    public void Not_started_is_found_for_a_run_that_its_service_saw()
    {
        ChangeRows(static row => row.Status == RunStatus.Failed ? row with { Work = Work.NotStarted } : row);

        AssertFinds("says not_started of run");
    }

    [Test]
    public void Not_started_is_found_for_a_debt_whose_run_its_service_saw()
    {
        Change(First, static task =>
            WithDebts(task, task.Debts.Select(static debt => debt with { Work = Work.NotStarted })));

        AssertFinds("says not_started of its debt");
    }

    [Test]
    public void A_retry_under_another_id_is_found()
    {
        Change(
            First,
            static task => task with { Open = Array.ConvertAll(task.Open, static run => run with { Sequence = 7 }) },
            from: static step => step.Command.Retry is not null);

        AssertFinds("has changed the id");
    }

    [Test]
    public void A_request_with_another_id_is_found()
    {
        var retried = _history.Calls.FindLastIndex(static call => call.ScheduledMs == RetriedMs && call.Attempt == 2);
        _history.Calls[retried] = _history.Calls[retried] with { Run = 7 };

        AssertFinds("saw an id");
    }

    [Test]
    public void A_second_id_that_nobody_has_asked_for_is_found()
    {
        _history.Calls.Add(_history.Calls[0] with { Run = 7 });

        AssertFinds("a second id");
    }

    [Test]
    public void A_history_of_which_too_little_can_be_judged_is_refused()
    {
        // Each time is then near an edit of the schedule.
        var edits = 0;
        Change(First, task => task with
        {
            Definition = new(task.Definition) { Format = ++edits % 2 == 0 ? "*/10 * * * * *" : "0/10 * * * * *" },
        });

        AssertFinds("due times are left open");
    }

    [Test]
    public void A_restore_that_loses_debts_is_found()
    {
        var last = _history.Steps.FindLast(static step => step.Tasks is [{ Name: First }, ..])!;
        _history.Steps.Add(last with
        {
            AtMs = _history.EndMs,
            Command = new TaskCommand { Restore = new() },
            Tasks = [WithDebts(last.Tasks[0], []) with { Incident = null }],
        });

        AssertFinds("was restored as");
    }

    [Test]
    public void A_pause_that_is_not_in_the_journal_is_found()
    {
        var pause = _history.Steps.FindIndex(static step => step.Command.Pause is not null);
        _history.Steps[pause] = _history.Steps[pause] with { Journaled = [] };

        AssertFinds("the journal has no entry");
    }

    private static (SimulatedCluster, AlertCall[]) Simulate()
    {
        var cluster = SimulatedCluster.Form(1, nodes: 1, startMs: 0, isWatched: true);
        var hook = new AlertHook(cluster.World);
        hook.Begin();
        cluster.GoOn(21_000);
        var auditor = new DebtAuditor(cluster.World);
        for (var second = 1; second < 80; second++)
            cluster.World.Agenda.After((second * 1000) + 100, () => auditor.Audit([First, Follower]));
        const string Options = ",\"keep_runs\":30,\"retry\":{\"max_attempts\":1}";
        var task = cluster.Create(
            "*/10 * * * * *", 1, $",\"name\":\"{First}\",\"timezone\":\"UTC\",\"done_within\":3{Options}", "failing0");
        cluster.GoOn(1000);
        cluster.Create($"@after {First}", 1, $",\"name\":\"{Follower}\"{Options}", "failing0");
        cluster.GoOn(15_000);
        Ask("pauseTask", "", 30_000);
        var firstMs = cluster.History.Calls[0].ScheduledMs;
        Ask("updateTask", ",\"callback\":{\"url\":\"http://ok0.test/1\"}", 500);
        Ask("resumeTask", "", 500);
        cluster.Ask("retryRun", 0, $$"""{"run_id":"{{RunId.Format(task.TaskId, firstMs)}}"}""");
        cluster.GoOn(1000);
        Ask("dismissRun", $",\"scheduled_time\":\"{UnixTime.Format(firstMs + EveryMs)}\"", 30_000);
        cluster.History.EndMs = cluster.NowMs;
        return (cluster, [.. hook.Calls]);

        void Ask(string call, string more, long thenMs)
        {
            cluster.Ask(call, 0, $"{{\"name\":\"{First}\"{more}}}");
            cluster.GoOn(thenMs);
        }
    }

    private static DebtView WithDebts(DebtView task, IEnumerable<Debt> debts) => task with { Debts = [.. debts] };

    private static ListedRun Listed(long timeMs) => new(timeMs, timeMs + 3000, timeMs, 1);

    /// <summary>Changes what the API has answered about outstanding runs.</summary>
    private void ChangeLists(string name, Func<ListedRun[], IEnumerable<ListedRun>> change, long fromMs = 0)
    {
        foreach (var audit in DebtAuditor.AuditsOf(_history, name).Where(audit => audit.AskedMs > fromMs).ToList())
        {
            var index = _history.Operations.FindIndex(
                asked => asked.InvokedMs == audit.AskedMs && asked.Call == DebtAuditor.ListOutstanding + name);
            var rows = change(audit.Runs).Select(static run => $$"""
                {"scheduled_time":{{UnixTime.Format(run.TimeMs)}},
                "outstanding_since":{{UnixTime.Format(run.DeadlineMs)}} }
                """);
            var data = JsonElement.Parse($$"""{"runs":[{{string.Join(',', rows)}}],"next_cursor":null}""");
            _history.Operations[index] = _history.Operations[index] with { Code = 0, Data = data };
        }
    }

    private void Change(string name, Func<DebtView, DebtView> change, Predicate<DebtStep>? from = null)
    {
        var steps = _history.Steps;
        for (var i = from is null ? 0 : steps.FindIndex(from); i < steps.Count; i++)
        {
            var tasks = Array.ConvertAll(steps[i].Tasks, task => task.Name == name ? change(task) : task);
            steps[i] = steps[i] with { Tasks = tasks };
        }
    }

    private void ChangeRows(Converter<FinishedRun, FinishedRun> change) =>
        Change(First, task => task with { Rows = Array.ConvertAll(task.Rows, change) });

    private SimulationReport Judge()
    {
        var world = Right.Value.Cluster.World;
        return new DebtChecker(_history, world.Plan, world.Timeouts, _alerts).Judge();
    }

    private void AssertFinds(string what) => Assert.That(Judge().Wrongs, Has.Some.Contains(what));
}
