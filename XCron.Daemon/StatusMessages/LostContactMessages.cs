using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.StatusMessages;

/// <summary>The words for an attempt that has lost contact with its service: the likely cause, and its mend.</summary>
internal static class LostContactMessages
{
    /// <summary>What has ended the attempt: a gateway or the timeout. Null if the error is of another kind.</summary>
    public static string? LimitOf(string? error) =>
        StoredErrors.Find(error, RunErrors.LostContact) is [_, _] ? "gateway"
        : StoredErrors.Is(error, RunErrors.Timeout) ? "timeout"
        : null;

    /// <summary>Null if the error is of another kind.</summary>
    public static Wording? Of(string? error)
    {
        if (StoredErrors.Find(error, RunErrors.LostContact) is [_, var seconds])
        {
            return new(
                $"Either the service failed after {seconds} s, or a gateway gave up and the job may still be running. "
                    + "If it happens again after the same time, raise the gateway's timeout, or use a long job.",
                $"可能是服务在 {seconds} 秒后出了故障，也可能是网关放弃了等待，而作业仍在执行。"
                    + "如果再次在相同的时长后发生，请调大网关的超时时间，或改用长任务。");
        }

        if (StoredErrors.Is(error, RunErrors.Timeout))
        {
            return new(
                "The job may still be running. If it needs more time, raise callback.timeout, or use a long job.",
                "作业可能仍在执行。如果它需要更多时间，请调大 callback.timeout，或改用长任务。");
        }

        return null;
    }

    /// <summary>The retry is only named in the text, because nobody should send it without looking.</summary>
    /// <param name="next">When the next attempt comes.</param>
    /// <param name="look">A command that only shows something.</param>
    public static Message AdviseWait(Message message, Wording next, string retry, string look) => message.Advise(
        NextActions.FixService,
        $"The next attempt comes on {next.English}, because the service may still be working. Check that service. If "
            + $"the job has ended, you can send the attempt at once: {retry}",
        $"服务可能仍在处理，所以下一次尝试在 {next.Chinese}。请检查该服务；如果作业已经结束，可以立即发送：{retry}", look);

    /// <summary>For tasks_held_back. Its time and its action are those of the first task.</summary>
    public static Message OfHeldBack(Finding found, Zone zone)
    {
        var message = new Message(
            new("Tasks are waiting for an earlier run", "有任务正在等待之前的执行"), FindingMessages.NamesOf(found));
        if (found.Until is not { } until || found.Tasks?.FirstOrDefault() is not { } first)
            return message;

        var target = CommandLines.TargetOf(first.Name, first.TaskId);
        var time = InWords.TimeInZone(until.UnixMs, zone);
        return found.Actions is [{ Command: { } retry }]
            ? message.Advise(
                NextActions.Inspect,
                $"{target} has lost contact with its service, and starts nothing before {time.English}. If the job "
                    + $"has ended, you can end the wait: {retry}",
                $"{target} 与服务失去了联系，在 {time.Chinese}之前不会开始任何执行。如果作业已经结束，可以立即结束等待：{retry}",
                CommandLines.Show(target))
            : message.Advise(
                NextActions.Inspect,
                $"The call of {target} is open, and times out on {time.English}. If it hangs, stop the job. Then use "
                    + $"\"xcron cancel {target}\", and \"xcron retry\" if that run is still needed.",
                $"{target} 的调用尚未结束，将在 {time.Chinese}超时。如果它已卡住，请先停止作业，再执行“xcron cancel {target}”；"
                    + "如果仍需要这次执行，再使用“xcron retry”。",
                CommandLines.Show(target));
    }
}
