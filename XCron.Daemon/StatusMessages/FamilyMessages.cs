using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.StatusMessages;

/// <summary>
/// The words for families: tasks whose names differ only in an id, such as order/*/cancel.
/// </summary>
internal static class FamilyMessages
{
    /// <summary>The title when a finding ends. It must claim no success: the runs may have failed for good.</summary>
    public static Wording TitleOfEnd(Finding found, string english, string chinese) =>
        new($"Runs of {NameOf(found).English} {english}", $"{NameOf(found).Chinese}的执行{chinese}");

    /// <summary>
    /// If all failures have one cause, the latest is the example. It also has the advice, unless all may be retried at
    /// once.
    /// </summary>
    public static Message OfFailed(Finding found)
    {
        var title = TitleOfFailed(found);
        if (CauseMessages.OfSeveral(found) is { } causes)
        {
            return new Message(title, causes).Advise(
                NextActions.Inspect,
                "xcron has stopped retrying. Look at each cause before you retry or dismiss all of them.",
                "xcron 已停止重试。全部重试或全部忽略之前，请逐一查看各个原因。",
                LookAt(found, "failed"));
        }

        var error = PlainText.Of(found.Error ?? "").TrimEnd('.');
        var latest = found.Run is null ? new Message(Wording.None, Wording.None) : RunMessages.Of(found.Run);
        var message = latest with
        {
            Title = error.Length == 0 ? title
                : new(
                    $"{title.English}: {RunMessages.AfterFailed(error)}",
                    $"{title.Chinese}：{StoredErrors.InChinese(error)}"),
            Body = found.Run is null ? Wording.None
                : Wording.Sentences(
                    AlertMessages.Latest(latest.Title).WithFullStop(), latest.Body, BacklogMessages.OfMissed(found)),
        };
        if (CommandOf(found, OtherActions.RetryAll) is not { } command)
            return message;
        if (found.Actions!.Any(static step => step.Filter is { IncludeUnknown: true }))
        {
            return message.Advise(
                NextActions.Verify,
                "The service may have done some of them. Ask it, and dismiss those. Then retry the others, or all if "
                    + $"the service recognises a run id: {command}",
                $"服务可能已经做完其中一些。请先向服务核实并忽略它们，再重试其余的；如果服务能识别执行 ID，也可以全部重试：{command}",
                LookAt(found, "failed"));
        }

        message = message.Advise(
            NextActions.Retry, "When the service works again, retry all of them.", "服务恢复后，请重试全部任务。", command);
        return message with { HasStoppedRetrying = true };
    }

    public static Wording TitleOfFailed(Finding found) =>
        AlertMessages.OfFamily(
            NotificationKind.Failed, PlainText.Of(found.Match ?? found.Family!), found.Count, found.More);

    private static string? CommandOf(Finding found, string action) =>
        found.Actions?.FirstOrDefault(step => step.Action == action)?.Command;

    /// <summary>A command that only shows the tasks.</summary>
    private static string LookAt(Finding found, string state)
    {
        if (OnlyTaskOf(found) is { } only)
            return CommandLines.ForTasks("get", [only]);
        if (found.Match is null && found.Family is null)
            return $"xcron list --state {state} --type once";
        var match = found.MatchSelectsSame ? found.Match ?? found.Family : found.Match;
        return CommandLines.ForFamily("list", new() { Family = found.Family, Match = match, State = state });
    }

    public static Wording NameOf(Finding found) =>
        (found.Name ?? OnlyTaskOf(found)?.TaskId) is { } name
            ? new(PlainText.Of(name), $"{PlainText.Of(name)} ")
            : new("further tasks", "其他任务");

    /// <summary>Null also for <see cref="Finding.Rest"/>, which counts what other findings had no place for.</summary>
    private static FoundTask? OnlyTaskOf(Finding found) =>
        !found.Rest && found.Tasks?.ToArray() is [var only] ? only : null;

    /// <summary>Such as "60 runs of order/*/cancel", followed by what they do.</summary>
    public static Wording TitleOf(Finding found, string single, string several, string chinese) => new(
        $"{(found.More ? "At least " : "")}{InWords.Count(found.Count, "run", "runs")} of {NameOf(found).English} "
            + (found.Count == 1 ? single : several),
        $"{NameOf(found).Chinese}的{(found.More ? "至少" : "")} {found.Count} 次执行{chinese}");

    public static Message OfRetrying(Finding found, Zone zone)
    {
        var command = CommandLines.ForFinding("runs --status retrying", found);
        var since = InWords.TimeInZone(found.Since!.Value.UnixMs, zone);
        var message = new Message(
            TitleOf(found, "is retrying", "are retrying", "在重试中"),
            Wording.Sentences(
                new($"The trouble began on {since.English}.", $"问题开始于 {since.Chinese}。"),
                CauseMessages.OfSeveral(found) ?? LastAttemptOf(found),
                found.UrlChanged ? null : LostContactMessages.Of(found.Detail)))
        {
            Answer = found.UrlChanged ? null : RunMessages.AnswerOf(found.Answer),
        };
        if (CommandOf(found, OtherActions.TryNow) is { } tryNow)
        {
            if (found.Until is { } until)
                return LostContactMessages.AdviseWait(message, InWords.TimeInZone(until.UnixMs, zone), tryNow, command);
            return message.Advise(
                NextActions.FixService,
                "xcron keeps trying. Check that service. When it works again, you can send the next attempt at once.",
                "xcron 会继续尝试。请检查该服务；服务恢复后，可以立即发送下一次尝试。", tryNow);
        }

        if (found.CatchingUp)
        {
            return message.Advise(
                NextActions.Wait, "Most calls to that service succeed now, and xcron keeps trying these runs.",
                "对该服务的调用现在多数成功，xcron 会继续尝试这些执行。", command);
        }

        Wording next = found.Sparing && !found.ServiceWorks
            ? new(
                "xcron is sparing the service, and speeds up as retries succeed.",
                "xcron 正在放慢重试以保护服务，重试成功后会加快。")
            : new("xcron keeps trying, as far as the retry of each task allows.", "xcron 会在每个任务的 retry 允许的范围内继续尝试。");
        Wording advice = found switch
        {
            { UrlChanged: true } => new("The next attempt shows whether the new URL works.", "下一次尝试将表明新的 URL 是否可用。"),
            { ServiceWorks: true } => new(
                "Most other calls to that service succeed, so check what is wrong with these runs, and how much time "
                    + "they have left.",
                "对该服务的其他调用多数成功，请检查这些执行本身的问题，以及它们还剩多少时间。"),
            { Causes.Count: > 1 } => new("Check each cause.", "请逐一检查各个原因。"),
            _ => new("Check that service.", "请检查该服务。"),
        };
        return message.Advise(
            found.UrlChanged ? NextActions.Wait : NextActions.FixService, $"{next.English} {advice.English}",
            $"{next.Chinese}{advice.Chinese}", command);
    }

    private static Wording? LastAttemptOf(Finding found)
    {
        var endpoint = PlainText.Of(found.Endpoint ?? "");
        var error = PlainText.Of(found.Detail ?? "").TrimEnd('.');
        if (endpoint.Length == 0)
            return null;
        if (error.Length == 0)
            return new($"They wait for {endpoint}.", $"它们在等待 {endpoint}。");

        var inChinese = StoredErrors.InChinese(error);
        error = RunMessages.AfterFailed(error);
        return found.UrlChanged
            ? new(
                $"The last attempt went to an earlier URL, and failed: {error}. The next goes to {endpoint}.",
                $"最近一次尝试发往之前的 URL，结果失败：{inChinese}。下一次将发往 {endpoint}。")
            : new($"The last attempt at {endpoint} failed: {error}.", $"对 {endpoint} 的最近一次尝试失败：{inChinese}。");
    }

    public static Message OfWaiting(Finding found, Zone zone)
    {
        var names = FindingMessages.NamesOf(found);
        var message =
            new Message(TitleOf(found, "is late, and not sent yet", "are late, and not sent yet", "已迟到，尚未发出"), names);
        var endpoint = PlainText.Of(found.Endpoint ?? "");
        return found.Detail == Findings.OfHost
            ? message.Advise(
                NextActions.FixService,
                $"They wait for other requests to the host of {endpoint} (max_per_host). Check whether that service "
                    + "is slow. If it can take more requests at once, use a queue with a higher max_concurrent.",
                $"它们在等待发往 {endpoint} 所在主机的其他请求（max_per_host）。请检查该服务是否变慢。"
                    + "如果它还能同时处理更多请求，请使用 max_concurrent 更高的队列。")
            : message.Advise(
                NextActions.AskOwner,
                "They are sent when their node has caught up. The operator of xcron sees the cause in runs_late.",
                "所在节点追上进度后就会发送。xcron 的运维人员可以在 runs_late 中看到原因。");
    }

    public static Message OfPaused(Finding found, Zone zone)
    {
        var names = FindingMessages.NamesOf(found);
        if (found.Detail == Findings.OfQueue)
        {
            return new Message(TitleOf(found, "waits in a paused queue", "wait in a paused queue", "在已暂停的队列中等待"), names)
                .Advise(
                    NextActions.AskOwner,
                    "Nothing is sent until the queue is resumed. It is outside your prefix, so ask its owner.",
                    "队列恢复之前不会发送。该队列不在你的前缀之内，请联系其负责人。");
        }

        var message = new Message(
            TitleOf(found, "is due, but paused", "are due, but paused", "已到期，但任务处于暂停"),
            Wording.Sentences(names, RunMessages.EndOfPause(found.Until, zone)));
        if (found is { Until: not null, RunningOut: false })
        {
            return message.Advise(
                NextActions.Wait, "xcron sends them when the pause ends.", "暂停结束后，xcron 会发送这些执行。");
        }

        var atRisk = InWords.Count(found.AtRisk, "run", "runs");
        Wording next = found switch
        {
            { AtRisk: > 0, Until: not null } => new(
                $"The pause outlasts the deadline of {atRisk}, which xcron will then not send.",
                $"有 {found.AtRisk} 次执行的最晚开始时间早于暂停结束，届时 xcron 不会发送。"),
            { AtRisk: > 0 } => new(
                $"The deadline of {atRisk} is near or has passed, and xcron sends no run after its deadline.",
                $"有 {found.AtRisk} 次执行已接近或超过最晚开始时间，超过之后 xcron 不会发送。"),
            { RunningOut: true } => new(
                "They have waited for a long time, and go on waiting until their tasks are resumed.",
                "它们已等待很久。任务恢复之前，它们会一直等待。"),
            _ => new("They wait until their tasks are resumed.", "任务恢复之前，它们会一直等待。"),
        };
        var (action, advice, command) = AdviceForPaused(found, zone);
        return message.Advise(action, $"{next.English} {advice.English}", $"{next.Chinese}{advice.Chinese}", command);
    }

    private static (string Action, Wording Text, string Command) AdviceForPaused(Finding found, Zone zone)
    {
        var look = LookAt(found, "paused");
        if (found.Detail == TaskWords.PausedByRestore)
        {
            return (NextActions.Inspect, new(
                "A restore has paused them. Delete those that were done since the backup, and resume the others.",
                "它们是恢复备份时暂停的。请删除备份之后已完成的任务，再恢复其余任务。"), look);
        }

        // The detail of a paused task is the note of its pause. Somebody should read it before resuming the task. A
        // pause with an end is planned too.
        var hasReason = found.Until is not null || found.Tasks?.Any(static task => task.Detail is not null) == true;
        if (found.PausedWithOthers)
        {
            Wording together = new(
                "The same pause covers other tasks, such as those that are not due yet. Resume them together, when "
                    + "their service is ready.",
                "同一次暂停还包括其他任务，例如尚未到期的任务。服务就绪后请一起恢复。");
            if (found.PauseTime is not { } pause)
                return (NextActions.Inspect, together, "xcron list --state paused");
            return hasReason
                ? (NextActions.Inspect, together, CommandLines.ForPause("list", pause.UnixMs, zone))
                : (NextActions.Resume, together, CommandLines.ForPause("resume", pause.UnixMs, zone));
        }

        if (hasReason || CommandOf(found, OtherActions.ResumeAll) is not { } resume)
        {
            return (NextActions.Inspect, new(
                "Look at why each was paused, and resume those that are wanted.",
                "请查看各自暂停的原因，再恢复仍然需要的任务。"), look);
        }

        return (NextActions.Resume, new("Resume them when their service is ready.", "服务就绪后请恢复这些任务。"), resume);
    }

    public static Message OfExpired(Finding found, Zone zone)
    {
        var names = FindingMessages.NamesOf(found);
        var title = TitleOf(found, "has expired at its deadline", "have expired at their deadline", "错过了最晚开始时间");
        var run = found.Run is null ? null : RunMessages.Of(found.Run);
        var body = Wording.Sentences(BacklogMessages.OfMissed(found), run?.Body ?? names);
        return new Message(title, body) { Answer = run?.Answer }.Advise(
            NextActions.Inspect,
            "xcron sends no expired run. Check what that means for your business.",
            "xcron 不会再发送。请确认对业务的影响。",
            found is { Rest: false, Type: null }
                ? LookAt(found, TaskWords.Expired)
                : CommandLines.ForFinding("runs --status skipped", found));
    }

    public static Message OfFailedRetry(Finding found, Zone zone)
    {
        var names = FindingMessages.NamesOf(found);
        var run = found.Run is null ? null : RunMessages.Of(found.Run);
        var title = TitleOf(
            found, "was dismissed, and its retry has failed", "were dismissed, and their retries have failed",
            "已忽略，之后的重试失败了");
        var body = run is null ? names : Wording.Sentences(run.Title.WithFullStop(), run.Body);
        return new Message(title, body) { Answer = run?.Answer }
            .Advise(
                NextActions.Inspect,
                "It stays dismissed, so this is shown only for a day. If the work is needed, retry it again.",
                "它仍处于已忽略状态，因此这条提示只显示一天。如果工作仍需完成，请再次重试。",
                found.Run?.Next?.Command ?? "xcron runs --status dismissed");
    }

    public static Message OfDropped(Finding found, Zone zone)
    {
        var names = FindingMessages.NamesOf(found);
        var last = InWords.TimeInZone(found.Until!.Value.UnixMs, zone);
        var least = found.More ? new("At least ", "至少 ") : Wording.None;
        return new Message(
                new(
                    $"{least.English}{InWords.Count(found.Count, "failed task was", "failed tasks were")} removed",
                    $"{least.Chinese}{found.Count} 个失败的任务已被移除"),
                Wording.Sentences(
                    new(
                        "Nobody had retried or dismissed them. failed_retention had passed, or their name, queue or "
                            + $"memory was needed. The last was removed on {last.English}.",
                        "没有人重试或忽略它们。移除的原因是 failed_retention 已过，或它们的名称、队列或内存被占用。"
                            + $"最近一次移除发生在 {last.Chinese}。"),
                    names))
            .Advise(
                NextActions.Verify, "Check whether their work still has to be done.", "请确认这些工作是否仍需完成。",
                "xcron runs --status failed");
    }
}
