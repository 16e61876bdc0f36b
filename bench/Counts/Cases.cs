using System.Text;
using XCron.Daemon.State.Machine;
using XCron.Daemon.State.Snapshots;

namespace bench.Counts;

/// <summary>What is counted. Each case fails unless all its tasks have had their result.</summary>
internal static class Cases
{
    public const int BatchTasks = 1000;

    /// <summary>In a real node, about so many new tasks wake the timing loop.</summary>
    private const int TasksInTurn = 250;

    private const string Callback = """ "callback":{"url":"http://shop.test/cancel","body":{"order":1234567}} """;
    private const string Later = """ "type":2,"format":"1900000000" """;
    private const string Past = """ "type":1,"format":"1581823751" """;
    private const string Cron = """ "type":1,"format":"0 0 9 * * 1-5","timezone":"Asia/Shanghai" """;

    /// <summary>Prepares a node for so many tasks, and returns the work that is counted.</summary>
    public delegate Action Preparation(OneThreadNode node, int tasks);

    public static (string Name, int Tasks, Preparation Prepare)[] All { get; } =
    [
        ("a create", 4000, static (node, tasks) => Creates(node, "/xcron/createTask", TaskOf(Later), tasks, tasks)),
        ("a refused create", 2000, Refusals),
        ("a create in a batch", 20_000, static (node, tasks) => Batches(node, tasks, Later)),
        ("a create in a batch, with cron", 20_000, static (node, tasks) => Batches(node, tasks, Cron)),
        ("a run, from due to recorded", 10_000, Runs),
        ("an order that fails once", 2000, Orders),
        ("a task in a snapshot, at a start", 50_000, Restore),
    ];

    private static string TaskOf(string schedule) => $$"""{{{schedule}},{{Callback}}}""";

    private static Action Batches(OneThreadNode node, int tasks, string schedule)
    {
        var batch = $$"""{"tasks":[{{string.Join(',', Enumerable.Repeat(TaskOf(schedule), BatchTasks))}}]}""";
        return Creates(node, "/xcron/createTasks", batch, tasks / BatchTasks, tasks);
    }

    private static Action Creates(OneThreadNode node, string path, string json, int calls, int tasks)
    {
        var (body, expected) = (Encoding.UTF8.GetBytes(json), node.State.Counters.Created + tasks);
        return () =>
        {
            for (var call = 1; call <= calls; call++)
            {
                Require(node.Call(path, body) == StatusCodes.Status200OK, "A create was refused.");
                if (call * (tasks / calls) % TasksInTurn == 0)
                    node.RunTimingOnce();
            }

            Require(node.State.Counters.Created == expected, "Not all tasks were created.");
        };
    }

    private static Action Refusals(OneThreadNode node, int tasks)
    {
        var body = Encoding.UTF8.GetBytes(TaskOf(Past));
        return () =>
        {
            for (var call = 0; call < tasks; call++)
                Require(node.Call("/xcron/createTask", body) == StatusCodes.Status400BadRequest, "It was not refused.");
        };
    }

    private static Action Runs(OneThreadNode node, int tasks)
    {
        var expected = node.State.Counters.RunsOk + tasks;
        Batches(node, tasks, $""" "type":2,"format":"{node.Now.ToUnixTimeSeconds() + 1}" """)();
        node.Advance(TimeSpan.FromSeconds(1));
        return () =>
        {
            node.RunUntil(() => node.State.Counters.RunsOk == expected);
            node.WriteHistory();
        };
    }

    /// <summary>Creates named tasks with the default retry.for. Each fails once, and then succeeds.</summary>
    private static Action Orders(OneThreadNode node, int tasks)
    {
        var first = node.State.Counters.RunsOk;
        var due = node.Now.ToUnixTimeSeconds() + 1;
        byte[][] bodies =
        [
            .. Enumerable.Range(0, tasks).Select(order => Encoding.UTF8.GetBytes($$$"""
                {"name":"order/{{{first + order}}}/cancel","format":"{{{due}}}",
                 "callback":{"url":"http://shop.test{{{OneThreadNode.FailsOnce}}}","body":{"order":1234567} } }
                """)),
        ];
        return () =>
        {
            foreach (var body in bodies)
                Require(node.Call("/xcron/createTask", body) == StatusCodes.Status200OK, "A create was refused.");
            node.Advance(TimeSpan.FromSeconds(1));
            node.RunUntil(() => node.State.Counters.RunsOk == first + tasks);
            node.WriteHistory();
        };
    }

    private static Action Restore(OneThreadNode node, int tasks)
    {
        Batches(node, tasks - (int)node.State.Counters.Tasks, Later)();
        var (snapshot, state) = (new MemoryStream(), new SchedulerState());
        using var view = (SnapshotView)node.State.Capture();
        foreach (var chunk in view.Chunks())
            snapshot.Write(chunk.Span);
        snapshot.Position = 0;
        return () =>
        {
            IAsyncResult restoring = Task.Run(() => state.RestoreAsync(snapshot, CancellationToken.None).AsTask());
            restoring.AsyncWaitHandle.WaitOne();
            Require(state.Counters.Tasks == tasks, "Not all tasks were restored.");
        };
    }

    private static void Require(bool holds, string otherwise)
    {
        if (!holds)
            throw new InvalidOperationException(otherwise);
    }
}
