using System.Text;
using Google.Protobuf;
using XCron.Daemon.Api.Operations.Requests;
using XCron.Daemon.Api.Operations.Tasks;
using XCron.Daemon.Contract;
using XCron.Daemon.Node.Overview;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.Tests.Node.Firing;
using XCron.Daemon.Tests.State;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Api;

/// <summary>The pages that the indexes find, against sorting all tasks.</summary>
internal sealed class IndexedSearchTests
{
    // So many that the shards use their order of names.
    private const int Tasks = 16_000;

    private static readonly string[] Beginnings = ["a/", "a/b/", "ab", "order/", "order/7", "http://x/", "z"];

    private InMemoryTasks _tasks = null!;
    private Dictionary<long, TaskRecord> _model = null!;
    private Random _random = null!;
    private TaskQueue?[] _queues = null!;

    [SetUp]
    public void SetUp()
    {
        _tasks = new();
        _model = [];
        _random = new Random(1);
        _queues = [null, null, _tasks.Queues.Add("mail", new()), _tasks.Queues.Add("bank", new())];
        Change(Tasks * 2);
    }

    [Test]
    public void Each_order_and_filter_gives_the_pages_of_a_sorted_list_while_tasks_come_and_go()
    {
        var found = 0;
        for (var round = 0; round < 60; round++)
        {
            // Few changes are sorted into the order of names. After many, it is built anew.
            Change(round % 10 == 9 ? Tasks / 4 : _random.Next(300));
            var (order, filter) = ((TaskOrder)(1 + (round % 5)), NewFilter());
            var team = _random.Next(5) == 0 && NamePrefix.TryParse("a/", out var prefix) ? prefix : null;
            var expected = _model.Values
                .Where(task => filter.Matches(task) && team?.Covers(task.Definition.Name) != false)
                .OrderBy(task => TaskCursor.Of(new(TaskFrame.ToBytes(task)), order, new byte[TaskCursor.MaxNameBytes]))
                .Select(static task => task.Id).ToArray();

            var listed = List(team is null ? _tasks : new GuardedTasks(_tasks, team), filter, order, expected.Length);

            Assert.That(listed.SequenceEqual(expected), $"round {round}: {listed.Count} of {expected.Length}");
            found += listed.Count;
        }

        Assert.That(found, Is.GreaterThan(5 * Tasks));
    }

    [Test]
    public void A_census_reads_few_tasks_and_counts_what_reading_all_would()
    {
        var (read, counted) = (0, 0);
        for (var round = 0; round < 40; round++)
        {
            Change(_random.Next(1000));
            var time = new ManualClock(_random.Next(200_000));
            var filter = new TaskFilter
            {
                State = Pick([null, null, "scheduled", "paused", "waiting"]),
                NamePrefix = Sometimes(Pick(Beginnings)),
                Match = Sometimes(Pick(["a/*", "order/*", "order/1*", "order/*1", "http://x/*", "*/b/*", "*"])),
                InFamily = _random.Next(8) == 0 ? Pick(["order/*"u8.ToArray(), "*"u8.ToArray()]) : null,
                Time = time,
            };
            var (fromMs, stepMs) = (_random.Next(1_000_000), Pick([10_000, 400_500, 5_000_000]));
            var (expected, found) = (new SortedList<string, (int, long)>(), new SortedList<string, (int, long)>());
            foreach (var task in _model.Values.Where(filter.Matches))
                Add(expected, new(TaskFrame.ToBytes(task)), 1);

            new TaskCensus(_tasks, time, filter, fromMs, stepMs).Take(long.MaxValue, Count, CancellationToken.None);

            Assert.That(found.SequenceEqual(expected), $"round {round}");

            void Count(in TaskFrame task, int count)
            {
                Add(found, task, count);
                read++;
                counted += count;
            }

            // For each group, the number of its tasks and their first run.
            void Add(SortedList<string, (int Tasks, long FirstMs)> groups, in TaskFrame task, int count)
            {
                var group = $"{Family.Of(task.Definition.Name, task.Definition.Url)} {task.Definition.Type} "
                    + $"{TaskStates.Of(task, time.GetUtcNow().ToUnixTimeMilliseconds())} "
                    + $"{Math.Floor((double)(task.NextDueMs - fromMs) / stepMs)}";
                var (tasks, firstMs) = groups.GetValueOrDefault(group, (0, long.MaxValue));
                groups[group] = (tasks + count, Math.Min(firstMs, task.NextRunMs));
            }
        }

        Assert.That(read, Is.LessThan(counted / 2));
    }

    [Test]
    public void The_pages_of_due_runs_have_each_one_time_task_once_and_in_order()
    {
        using var coming = new UpcomingRuns(_tasks, new ManualClock(0));
        for (var round = 0; round < 10; round++)
        {
            Change(_random.Next(300));
            var sinceMs = Pick([0, 300_000, 300_001]);
            var expected = _model.Values
                .Where(task => task is { Definition.Type: TaskType.OneShot, Phase: TaskPhase.Scheduled }
                    && task.NextDueMs >= sinceMs)
                .Select(static task => RunCursor.OfDue(task.NextDueMs, task.Id)).Order().ToArray();

            List<RunCursor> listed = [];
            var query = new DueQuery
            {
                SinceMs = sinceMs, UntilMs = long.MaxValue, Tasks = new() { Type = TaskType.OneShot }, MaxRuns = 1500,
            };
            while (coming.Find(query) is [.., var last] page && listed.Count <= expected.Length)
            {
                listed.AddRange(page.Select(static run => run.Cursor));
                query = query with { After = last.Cursor };
            }

            Assert.That(listed.SequenceEqual(expected), $"round {round}: {listed.Count} of {expected.Length}");
        }
    }

    [Test]
    public void A_late_page_among_equal_times_reads_few_tasks()
    {
        foreach (var task in _model.Values)
            _tasks.Put(task with { Phase = TaskPhase.Scheduled, NextDueMs = 5001, NextDelayMs = 0 });
        var read = 0;
        var window = new RunWindow();
        window.BeginAfter(5001, new TaskId(_model.Keys.OrderDescending().ElementAt(100)));

        using var scan = new TaskScan(_tasks) { Filter = new() { Window = window } };
        while (scan.MoveNext())
            read++;

        Assert.That(read, Is.EqualTo(100));
    }

    private List<TaskId> List(ITaskReader tasks, TaskFilter filter, TaskOrder order, int expected)
    {
        var listed = new List<TaskId>();
        var after = default(TaskCursor?);
        do
        {
            var search = new TaskSearch(tasks, filter, order, after, limit: 1 + _random.Next(1 + (expected / 3)));
            var page = order == TaskOrder.Id ? search.ReadById(hasTime: null) : search.ReadInOrder(hasTime: null);
            listed.AddRange(page.Tasks.Select(static task => task.Id));
            after = page.Next;
        }
        while (after is not null && listed.Count <= expected);
        return listed;
    }

    private TaskFilter NewFilter() => new()
    {
        NamePrefix = Sometimes(Pick(Beginnings)),
        Match = Sometimes(Pick(["a/*", "order/1*", "http://x/*", "*/b/*"])),
        Queue = Sometimes(Pick(["", "mail"])),
        State = _random.Next(4) == 0 ? Pick(["paused", "failed", "scheduled"]) : null,
        Type = _random.Next(8) == 0 ? TaskType.Periodic : null,
        Time = TimeProvider.System,
    };

    /// <summary>Creates, renames and deletes tasks.</summary>
    private void Change(int count)
    {
        for (var i = 0; i < count; i++)
        {
            var id = new TaskId(1 + _random.Next(Tasks * 2));
            if (_random.Next(5) == 0 && _model.Remove(id.Value))
                _tasks.Apply(new TaskCommand { Delete = new() { TaskId = id.Value } }.ToByteArray());
            else
                _tasks.Put(_model[id.Value] = NewTask(id));
        }
    }

    private TaskRecord NewTask(TaskId id)
    {
        var queue = Pick(_queues);
        var phase = _random.Next(10) == 0 ? Pick([TaskPhase.Paused, TaskPhase.Failed]) : TaskPhase.Scheduled;
        var type = _random.Next(10) == 0 ? TaskType.Periodic : TaskType.OneShot;
        var name = _random.Next(6) == 0 ? "" : $"{Pick(Beginnings)}{_random.Next()}";
        var failure = new FinishedRun
        {
            Sequence = 1,
            ScheduledMs = 1,
            Attempt = 1,
            Status = RunStatus.Failed,
            EndMs = 1 + _random.Next(100),
        };
        return new()
        {
            Id = id,
            CreateTimeMs = 1,
            DefinitionBytes = StateFixture.Definition(type, name, url: $"http://x/{id}", queue: queue?.Name ?? ""),
            Queue = queue,
            Revision = 1,
            Phase = phase,
            NextDueMs = phase == TaskPhase.Failed ? 0 : (1000 * Pick([1 + _random.Next(999), 300])) + Pick([0, 1, 999]),
            NextDelayMs = phase != TaskPhase.Failed && _random.Next(20) == 0 ? _random.Next(50_000) : 0,
            FailCount = phase == TaskPhase.Failed ? 1 : 0,
            KeptFailure = phase == TaskPhase.Failed ? failure : null,
        };
    }

    private byte[]? Sometimes(string text) => _random.Next(4) == 0 ? Encoding.UTF8.GetBytes(text) : null;

    private T Pick<T>(T[] choices) => choices[_random.Next(choices.Length)];
}
