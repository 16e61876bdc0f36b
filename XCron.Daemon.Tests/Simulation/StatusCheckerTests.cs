using System.Text.Json;
using XCron.Raft;
using XCron.Raft.Tests.Simulation;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Node 2 has this problem or none after 65 s, while node 1 gets creates or runs are due.</summary>
internal sealed class StatusCheckerTests
{
    [TestCase("", -1, ExpectedResult = "1 judged, 1 wrong")]
    [TestCase("tasks_failing", -1, ExpectedResult = "1 judged, 1 wrong")]
    [TestCase("writes_failing", -1, ExpectedResult = "1 judged, 0 wrong")]
    [TestCase("", 30, ExpectedResult = "0 judged, 0 wrong")]
    [TestCase("", 70, ExpectedResult = "0 judged, 0 wrong")]
    public string Status_may_be_all_right_only_if_a_create_has_succeeded(string problem, int succeedsAt)
    {
        var history = HistoryWith(problem);
        for (var second = 0; second <= 70; second += 10)
            Add(history, "createTask", StatusWorkload.CreateStory, 1, second).Code = second == succeedsAt ? 0 : 1050;

        return Judge(history);
    }

    [TestCase(0, ExpectedResult = "0 judged, 0 wrong")]
    [TestCase(1050, ExpectedResult = "1 judged, 1 wrong")]
    [TestCase(1000, ExpectedResult = "1 judged, 1 wrong")]
    public string The_create_of_another_client_counts_if_it_succeeds(int code)
    {
        var history = HistoryWith("");
        for (var second = 0; second <= 60; second += 10)
            Add(history, "createTask", StatusWorkload.CreateStory, 1, second).Code = 1050;
        Add(history, "createTask", story: 1, 1, 64).Code = code;
        Add(history, "createTask", StatusWorkload.CreateStory, 1, 70).Code = 1050;

        return Judge(history);
    }

    [TestCase("", 80, ExpectedResult = "1 judged, 1 wrong")]
    [TestCase("runs_late", 80, ExpectedResult = "1 judged, 0 wrong")]
    [TestCase("", 60, ExpectedResult = "0 judged, 0 wrong")]
    public string Status_may_be_all_right_only_if_a_run_was_sent(string problem, int nextSentAt)
    {
        var history = HistoryWith(problem);
        history.Calls.AddRange([CallAt(0), CallAt(nextSentAt)]);

        return Judge(history);

        static TargetCall CallAt(int second) => new()
        {
            StartMs = second * 1000L, Sender = default, AheadMs = 0, Story = StatusWorkload.RunStories[0],
            Task = default, Run = second, Attempt = 1, ScheduledMs = second * 1000L,
        };
    }

    private static History HistoryWith(string problem)
    {
        var history = new History(new VirtualTime()) { EndMs = 90_000 };
        var status = Add(history, "status?", 0, 2, 65);
        (status.Code, status.Data) = (0, JsonElement.Parse(problem == ""
            ? """{"ok":true,"problems":[]}"""
            : $$"""{"ok":false,"problems":[{"kind":"{{problem}}"}]}"""));
        return history;
    }

    private static ClientOperation Add(History history, string call, int story, ulong node, int second)
    {
        history.Operations.Add(new()
        {
            InvokedMs = second * 1000L, EndedMs = (second * 1000L) + 10, Call = call, Story = story,
            Node = new NodeId(node), NodeWallMs = 0, Body = "",
        });
        return history.Operations[^1];
    }

    private static string Judge(History history)
    {
        List<string> wrongs = [];
        var checks = new StatusChecks(history, wrongs.Add);
        checks.Check();
        return $"{checks.Counts.Values.Sum()} judged, {wrongs.Count} wrong";
    }
}
