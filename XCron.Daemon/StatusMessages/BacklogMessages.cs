using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>The words for runs that wait for their queue, or have waited for too long.</summary>
internal static class BacklogMessages
{
    public static Message Of(Finding found, Zone zone)
    {
        var name = found.Name;
        var runs = InWords.Count(found.Count, "run waits", "runs wait");
        Wording title = found switch
        {
            { RunningOut: true, AtRisk: > 0, Stalled: true } => new(
                $"{runs} in queue {name}, and {InWords.Count(found.AtRisk, "may miss its", "may miss their")} deadline",
                $"队列 {name} 中有 {found.Count} 次执行在等待，其中 {found.AtRisk} 次可能错过最晚开始时间"),
            { RunningOut: true, AtRisk: > 0 } => new(
                $"{runs} in queue {name}, and about {InWords.Count(found.AtRisk, "will miss its", "will miss their")} "
                    + "deadline",
                $"队列 {name} 中有 {found.Count} 次执行在等待，其中约 {found.AtRisk} 次将错过最晚开始时间"),
            _ => new($"{runs} in queue {name}", $"队列 {name} 中有 {found.Count} 次执行在等待"),
        };
        var since = InWords.Time(found.Since!.Value.UnixMs, zone);

        // The finding still says that time is running out, but the latest forecast has no run at risk.
        Wording? improved = found is { RunningOut: true, AtRisk: 0 }
            ? new("Until just now, some were expected to miss their deadline.", "此前预计有部分执行会错过最晚开始时间。")
            : null;
        var body = Wording.Sentences(
            new($"The oldest has waited since {since.English}.", $"最早的一次从 {since.Chinese} 开始等待。"), improved);

        var advice = Wording.Sentences(ForecastOf(found, zone), RemedyOf(found));
        var action = found.RunningOut || found.Detail == Findings.OfHost ? NextActions.Configure : NextActions.Wait;
        return new Message(title, body).Advise(action, advice.English, advice.Chinese, "xcron queue list");
    }

    /// <summary>The title when the backlog has ended. Runs that have expired get a separate finding.</summary>
    public static Wording TitleOfEnd(Finding found) => found.RunningOut
        ? new(
            $"No further runs are expected to miss their deadline in queue {found.Name}",
            $"队列 {found.Name} 中预计不会再有执行错过最晚开始时间")
        : new($"Runs of queue {found.Name} no longer wait for their host", $"队列 {found.Name} 的执行已不再等待目标主机");

    /// <summary>Null unless runs in a queue were not sent before their deadline.</summary>
    public static Wording? OfMissed(Finding found) => found.Queue is not { } queue ? null : new(
        $"They were in queue {queue}. Check whether it was paused, or its limits are too low.",
        $"它们属于队列 {queue}，请检查该队列是否曾被暂停，或限制是否过低。");

    private static Wording ForecastOf(Finding found, Zone zone)
    {
        if (found.Stalled)
        {
            return new(
                "All slots of the queue are taken, and xcron cannot tell when one will be free. Check the runs in "
                    + "progress.",
                "队列的并发名额已全部占用，xcron 无法估计何时会空出。请检查正在进行的执行。");
        }

        if (found.Until is not { } until)
            return new("xcron cannot tell yet when the last one will be sent.", "xcron 暂时无法估计积压何时结束。");
        var end = InWords.TimeInZone(until.UnixMs, zone);
        return new($"At the recent rate, sending them takes until {end.English}.", $"按最近的速度，积压将持续到 {end.Chinese}。");
    }

    private static Wording RemedyOf(Finding found) => found.Detail == Findings.OfHost
        ? new(
            "The limit is the node's, not the queue's. If the service can take more, raise max_per_host and "
                + "max_concurrent under [callback].",
            "限制来自节点而不是队列。如果服务还能承受更多请求，请调高 [callback] 下的 max_per_host 和 max_concurrent。")
        : new(
            $"The limit is the queue's {found.Detail}. Raise it if the service can take more.",
            $"限制来自队列的 {found.Detail}。如果服务还能承受更多请求，请调高它。");
}
