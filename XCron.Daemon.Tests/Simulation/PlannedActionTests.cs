using System.Text.Json;
using XCron.Daemon.State;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Somebody plans an action in a shop whose service fails. Others change tasks while the question is open, and the
/// leader dies. The action then goes to another node, twice. It must touch nothing that its plan has not counted, and
/// all that was counted and left alone since.
/// </summary>
[Category("Slow")]
internal sealed class PlannedActionTests
{
    private const int Tasks = 14;
    private const string Failing = "failing1";
    private const string Filter = "\"name_prefix\":\"shop/\"";

    [Test]
    public void An_action_for_many_tasks_does_what_its_plan_said(
        [Values("pause", "resume", "delete")] string action, [Range(1, 5)] int seed)
    {
        var shop = new Shop(seed);
        if (action == "resume")
            shop.Do("changeTasks", $"\"action\":\"pause\",{Filter}");
        var request = $"\"action\":\"{action}\",{Filter}";
        var plan = shop.Do("changeTasks", $"{request},\"dry_run\":true");
        var counted = plan.GetProperty("tasks").EnumerateArray().Select(NameOf).ToList();

        var disturbed = shop.Disturb(createsPaused: action == "resume");
        var before = shop.Phases();
        shop.CarryOut("changeTasks", request, plan);
        var after = shop.Phases();

        var touched = before.Where(task => after.GetValueOrDefault(task.Key) != task.Value).Select(task => task.Key);
        using var _ = Assert.EnterMultipleScope();
        Assert.That(counted, Has.Count.EqualTo(plan.GetProperty("changed").GetInt32()).And.Count.GreaterThan(3));
        Assert.That(touched, Is.SubsetOf(counted.Except(shop.Edited)));
        Assert.That(touched, Is.SupersetOf(counted.Except(disturbed)));
    }

    [Test]
    public void An_action_for_many_runs_does_what_its_plan_said(
        [Values("retry", "dismiss", "repeat", "all")] string action, [Range(1, 5)] int seed)
    {
        var shop = new Shop(seed);
        var (call, request) = action switch
        {
            "retry" => ("changeTasks", $"\"action\":\"retry\",{Filter}"),
            "dismiss" => ("changeTasks", $"\"action\":\"dismiss\",\"until\":\"+0s\",{Filter}"),
            "repeat" => ("runFailed", "\"url_prefix\":\"http://failing\""),
            _ => ("retryRun", "\"name\":\"shop/0\",\"all\":true"),
        };
        var plan = shop.Do(call, $"{request},\"dry_run\":true");
        var counted = RunsOf(plan);

        var disturbed = shop.Disturb(createsPaused: false);
        var touched = shop.Watch(() => shop.CarryOut(call, request, plan));

        using var _ = Assert.EnterMultipleScope();
        Assert.That(counted, Is.Not.Empty);
        Assert.That(touched, Is.Unique.And.SubsetOf(counted.Where(run => !shop.Edited.Contains(run.Name))));
        Assert.That(touched.Intersect(shop.Repaired), Is.Empty);
        Assert.That(touched, Is.SupersetOf(counted.Where(run => !disturbed.Contains(run.Name))));
    }

    [Test]
    public void An_action_for_one_run_happens_once_and_only_as_it_was_planned(
        [Values("retryRun", "dismissRun", "runTask")] string call, [Range(1, 5)] int seed)
    {
        var shop = new Shop(seed);
        var plans = Enumerable.Range(0, Tasks).Select(static number => $"shop/{number}")
            .Where(name => shop.FailuresOf(name).Count > 0)
            .Select(name => (Name: name, TimeMs: shop.FailuresOf(name)[^1]))
            .Select(run => $"{Shop.FieldsOf(run)}{(call == "runTask" ? ",\"repeat\":true" : "")}")
            .ToDictionary(static request => request, request => shop.Do(call, $"{request},\"dry_run\":true"));
        var counted = plans.Values.SelectMany(RunsOf).ToList();

        var disturbed = shop.Disturb(createsPaused: false);
        var touched = shop.Watch(() =>
        {
            foreach (var (request, plan) in plans)
                shop.CarryOut(call, request, plan);
        });

        using var _ = Assert.EnterMultipleScope();
        Assert.That(counted, Has.Count.EqualTo(plans.Count).And.Count.GreaterThan(3));
        Assert.That(touched, Is.Unique.And.SubsetOf(counted.Where(run => !shop.Edited.Contains(run.Name))));
        Assert.That(touched.Intersect(shop.Repaired), Is.Empty);
        Assert.That(touched, Is.SupersetOf(counted.Where(run => !disturbed.Contains(run.Name))));
    }

    private static string NameOf(JsonElement item) => item.GetProperty("name").GetString()!;

    private static List<(string Name, long TimeMs)> RunsOf(JsonElement plan) =>
    [
        .. from run in plan.GetProperty("preview").GetProperty("runs").EnumerateArray()
           where !run.TryGetProperty("left_out", out _)
           let seconds = decimal.Parse(run.GetProperty("scheduled_time").GetString()!, provider: null)
           select (NameOf(run), (long)(seconds * 1000)),
    ];

    /// <summary>Tasks with even numbers are periodic, and fail when somebody runs them. The rest are orders.</summary>
    private sealed class Shop
    {
        private readonly SimulatedCluster _cluster;
        private readonly Random _random;
        private readonly Dictionary<string, TaskId> _ids = [];

        public Shop(int seed)
        {
            (_cluster, _random) = (SimulatedCluster.Form(seed), new Random(seed));
            for (var number = 0; number < Tasks; number++)
                Create(number, isPaused: false);
        }

        /// <summary>The tasks that somebody else has edited, replaced, paused or resumed since the plan.</summary>
        public HashSet<string> Edited { get; } = [];

        /// <summary>The runs that somebody else has retried or dismissed since the plan.</summary>
        public List<(string Name, long TimeMs)> Repaired { get; } = [];

        private SchedulerState State => _cluster.Leader.Process!.State;

        public static string FieldsOf((string Name, long TimeMs) run) =>
            FormattableString.Invariant($"\"name\":\"{run.Name}\",\"scheduled_time\":\"{run.TimeMs / 1000m:F3}\"");

        public JsonElement Do(string call, string fields)
        {
            var operation = Ask(call, fields);
            Assert.That(operation.Code, Is.Zero, $"{call} {fields}: {operation.Text}");
            return operation.Data;
        }

        /// <summary>Sends the action twice, as after a lost response. It may be refused, but not as invalid.</summary>
        public void CarryOut(string call, string fields, JsonElement plan)
        {
            for (var sent = 0; sent < 2; sent++)
            {
                var operation = Ask(call, $"{fields},\"plan\":\"{plan.GetProperty("plan")}\"");
                Assert.That(operation.Code, Is.AnyOf(0, 1030, 1040), operation.Text);
            }
        }

        /// <summary>Changes about half of the tasks, adds two, and kills the leader.</summary>
        /// <returns>The names that it has touched in any way.</returns>
        public HashSet<string> Disturb(bool createsPaused)
        {
            HashSet<string> names = [];
            foreach (var number in Enumerable.Range(0, Tasks).Where(_ => _random.Next(2) == 0))
            {
                names.Add($"shop/{number}");
                Change(number, createsPaused);
            }

            Create(Tasks, createsPaused);
            Create(Tasks + 1, createsPaused);
            _cluster.Kill(_cluster.Leader);
            _cluster.GoOnUntilElected();
            _cluster.GoOn(_cluster.World.Timeouts.RecoveryMs);
            return names;
        }

        /// <summary>Null for a task that is gone.</summary>
        public Dictionary<string, TaskPhase?> Phases() =>
            _ids.ToDictionary(static task => task.Key, task => State.Find(task.Value)?.Phase);

        public List<long> FailuresOf(string name) => TimesOf(name, TimeStatus.Failed);

        /// <summary>Returns each call that the service gets, and each time that is dismissed.</summary>
        public List<(string Name, long TimeMs)> Watch(Action action)
        {
            var (calls, dismissed) = (_cluster.History.Calls.Count, Dismissed());
            action();
            _cluster.GoOn(20_000);
            var sent = _cluster.History.Calls.Skip(calls)
                .Select(call => (_ids.Single(task => task.Value == call.Task).Key, call.ScheduledMs));
            return [.. sent, .. Dismissed().Except(dismissed)];

            List<(string, long)> Dismissed() =>
                [.. _ids.Keys.SelectMany(name => TimesOf(name, TimeStatus.Dismissed).Select(time => (name, time)))];
        }

        private List<long> TimesOf(string name, TimeStatus status) => State.Find(_ids[name]) is { } task
            ? [.. State.ViewOf(task).Times.Where(time => State.ViewOf(task).At(time).Status == status)]
            : [];

        private void Change(int number, bool createsPaused)
        {
            var name = $"shop/{number}";
            var named = $"\"name\":\"{name}\"";
            var isPeriodic = number % 2 == 0;
            var task = State.Find(_ids[name])!;
            switch (_random.Next(6))
            {
                case 0 when !task.IsFinished:
                    Do("updateTask", $"{named},\"title\":\"edited\"");
                    Edited.Add(name);
                    break;
                case 1 when !task.IsFinished:
                    Do(task.Phase == TaskPhase.Paused ? "resumeTask" : "pauseTask", named);
                    Edited.Add(name);
                    break;
                case 2 when isPeriodic:
                    Do("runTask", named);
                    break;
                case 3 or 4 when FailuresOf(name) is [.., var timeMs]:
                    Do(_random.Next(2) == 0 ? "retryRun" : "dismissRun", FieldsOf((name, timeMs)));
                    Repaired.Add((name, timeMs));
                    break;
                default:
                    Do("deleteTask", named);
                    Create(number, createsPaused);
                    Edited.Add(name);
                    break;
            }
        }

        private void Create(int number, bool isPaused)
        {
            var name = $"shop/{number}";
            var more = $$""","name":"{{name}}","retry":{"max_attempts":1},"paused":{{(isPaused ? "true" : "false")}}""";
            var isPeriodic = number % 2 == 0;
            var format = isPeriodic ? "0 0 29 2 *" : _random.Next(3) == 0 ? "+1h" : "+1s";
            var create = _cluster.Create(format, isPeriodic ? 1 : 2, more, Failing);
            _cluster.GoOn(3000);
            Assert.That(create.Code, Is.Zero, create.Text);
            _ids[name] = create.TaskId;
            for (var runs = isPeriodic ? _random.Next(1, 4) : 0; runs > 0; runs--)
                Do("runTask", $"\"name\":\"{name}\"");
        }

        private ClientOperation Ask(string call, string fields)
        {
            var operation = _cluster.Ask(call, -1, $"{{{fields}}}");
            _cluster.GoOnUntil(() => operation.Code is not null, 30_000);
            _cluster.GoOn(1500);
            return operation;
        }
    }
}
