using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>What only alerts say: summaries, and that something has ended.</summary>
internal static class AlertMessages
{
    public static Wording TestSummary { get; } = new("a test message", "测试消息");

    public static Wording Test { get; } = new("Alerts arrive here.", "告警会发送到这里。");

    public static Wording Refused { get; } =
        new("this address refused an alert; see xcron status", "此地址拒收了一条告警，请查看 xcron status");

    public static Wording SucceedsAgain { get; } = new("It succeeds again.", "现已恢复。");

    public static Wording Next(string command) => new($" Next: {command}", $"下一步：{command}");

    public static Wording More(int count) => new($"and {count} more", $"另有 {count} 条");

    public static Wording NotShown(int count) => new($"incidents that are not shown: {count}", $"有 {count} 条未显示");

    public static Wording Task(string name, ulong id, string title = "")
    {
        var task = name.Length > 0 ? Wording.Same(name) : new($"task {id}", $"任务 {id}");
        return title.Length == 0 ? task : new($"{title} ({task.English})", $"{title}（{task.Chinese}）");
    }

    /// <summary>Such as "a, b and 3 more failed".</summary>
    public static Wording Of(NotificationKind notification, Wording[] tasks)
    {
        Wording names = tasks switch
        {
            [var only] => only,
            [var one, var two] => new($"{one.English} and {two.English}", $"{one.Chinese} 和 {two.Chinese}"),
            [var one, var two, var three] =>
                new(
                    $"{one.English}, {two.English} and {three.English}",
                    $"{one.Chinese}、{two.Chinese} 和 {three.Chinese}"),
            _ => new(
                $"{tasks[0].English}, {tasks[1].English} and {tasks.Length - 2} more",
                $"{tasks[0].Chinese}、{tasks[1].Chinese} 等 {tasks.Length} 个任务"),
        };
        return Of(notification, names, isOne: tasks.Length == 1);
    }

    /// <summary>Such as "37 tasks of order/*/cancel failed".</summary>
    public static Wording OfFamily(NotificationKind notification, string family, long tasks, bool mayBeMore = false)
    {
        var names = new Wording(
            $"{(mayBeMore ? "At least " : "")}{InWords.Count(tasks, "task", "tasks")} of {family}",
            $"{family} 的{(mayBeMore ? "至少" : "")} {tasks} 个任务");
        return Of(notification, names, isOne: false);
    }

    public static Wording Latest(Wording example) => new($"The latest: {example.English}", $"最近一个：{example.Chinese}");

    private static Wording Of(NotificationKind notification, Wording names, bool isOne)
    {
        var (single, several, chinese) = notification switch
        {
            NotificationKind.Outstanding => ("is outstanding", "are outstanding", "已逾期"),
            NotificationKind.Failed => ("failed", "failed", "执行失败"),
            NotificationKind.Retrying => ("is retrying", "are retrying", "重试中"),
            NotificationKind.StillFailing => ("is still failing", "are still failing", "仍在失败"),
            NotificationKind.Recovered => ("succeeds again", "succeed again", "已恢复"),
            NotificationKind.Dismissed =>
                ("has had its failure dismissed", "have had their failures dismissed", "的失败已忽略"),
            NotificationKind.CaughtUp => ("has caught up", "have caught up", "已追上进度"),
            NotificationKind.NothingOutstanding => ("is no longer outstanding", "are no longer outstanding", "已不再逾期"),
        };
        return new($"{names.English} {(isOne ? single : several)}", $"{names.Chinese} {chinese}");
    }

    /// <summary>The parts of a summary. They continue a line, so a title loses its capital.</summary>
    public static Wording Summary(IEnumerable<Wording> ofTasks, IEnumerable<Wording> titles) => Wording.JoinNonEmpty(
        new(", ", "，"),
        ofTasks.Concat(titles.Select(static title =>
            new Wording(char.ToLowerInvariant(title.English[0]) + title.English[1..], title.Chinese))));

    public static Wording WasDismissed(Wording time) =>
        new($"The run of {time.English} was dismissed.", $"{time.Chinese}的执行已被忽略。");

    public static Wording WasOutstanding(Wording time) =>
        new($"The run of {time.English} was outstanding.", $"{time.Chinese}的执行曾经逾期。");

    public static Wording FailedSince(long runs, Wording time) =>
        new(
            $"{InWords.Count(runs, "run has", "runs have")} failed since {time.English}.",
            $"自 {time.Chinese}起共有 {runs} 次执行失败。");

    public static Wording? StillUnresolved(long runs) =>
        runs == 0 ? null : new($"{InWords.Count(runs, "run is", "runs are")} still unresolved.", $"仍有 {runs} 次执行未解决。");

    public static Wording? OutstandingInAll(long runs) =>
        runs < 2 ? null : new($"{runs} runs of this task are outstanding.", $"该任务共有 {runs} 次执行已逾期。");

    /// <summary>For an incident from before 0.12: too many tasks have failed for each to have one.</summary>
    public static Message OfFurtherTasks(long outstanding, long failedRuns)
    {
        var failed = InWords.Count(failedRuns, "run", "runs");
        Wording title = (outstanding, failedRuns) switch
        {
            (0, 0) => new("Further tasks may have failed", "其他任务可能也已失败"),
            (0, _) => new($"Further tasks failed ({failed})", $"其他任务执行失败（{failedRuns} 次）"),
            (_, 0) => new($"Further tasks are outstanding ({outstanding})", $"其他任务已逾期（{outstanding} 个）"),
            _ => new(
                $"Further tasks are outstanding ({outstanding}) or failed ({failed})",
                $"其他任务已逾期（{outstanding} 个）或执行失败（{failedRuns} 次）"),
        };
        return new Message(title, new("Too many fail to name them all.", "失败的任务太多，无法逐一列出。"))
            .Advise(NextActions.Inspect, "The list has them all.", "完整内容见列表。", "xcron list --failing");
    }
}

/// <summary>A summary has them in this order.</summary>
internal enum NotificationKind
{
    Outstanding,
    Failed,
    Retrying,
    StillFailing,
    Recovered,
    Dismissed,
    CaughtUp,
    NothingOutstanding,
}
