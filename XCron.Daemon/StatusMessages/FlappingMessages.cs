using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>What chats and mail say about a flapping task.</summary>
internal static class FlappingMessages
{
    public static Wording LatestHasSucceeded { get; } = new("The latest run has succeeded.", "最近一次执行已成功。");

    /// <summary>Such as "a has a failure that comes and goes".</summary>
    public static Wording Title(Trend trend, Wording[] tasks) => trend switch
    {
        Trend.Fails => AlertMessages.Of(NotificationKind.StillFailing, tasks),
        Trend.Succeeds => AlertMessages.Of(NotificationKind.Recovered, tasks),
        Trend.Flapping when tasks is [var only] =>
            new($"{only.English} has a failure that comes and goes", $"{only.Chinese} 时好时坏"),
        Trend.Flapping => new(
            $"{tasks[0].English} and {tasks.Length - 1} more have failures that come and go",
            $"{tasks[0].Chinese} 等 {tasks.Length} 个任务时好时坏"),
    };

    public static Wording LastRuns(Trend trend, int runs, int failures) => trend switch
    {
        Trend.Fails => new($"Its last {runs} runs have failed.", $"最近 {runs} 次执行均已失败。"),
        Trend.Succeeds => new($"Its last {runs} runs have succeeded.", $"最近 {runs} 次执行均已成功。"),
        Trend.Flapping => new(
            $"{failures} of its last {runs} runs {(failures == 1 ? "has" : "have")} failed. "
                + "It sends no further message until it has settled, for at most a day.",
            $"最近 {runs} 次执行中有 {failures} 次失败。在它稳定之前不再单独发送消息，最长一天。"),
    };
}

/// <summary>What has become of a task that has begun to fail several times.</summary>
internal enum Trend
{
    Flapping,
    Fails,
    Succeeds,
}
