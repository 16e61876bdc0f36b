using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>What a change in bulk has left out, and how to reach it.</summary>
internal static class LeftOutWarnings
{
    public static Wording OfOtherFamilies(long count, string family) => new(
        "Left out, because xcron does not recognise their ids: {0}. To reach them, use the filter match (--match) "
        + "with {2} in place of family.",
        "xcron 无法识别另外 {1} 个任务的 ID，已排除。要包含它们，请把筛选条件 family 换成 match（--match），值仍为 {2}。",
        InWords.Count(count, "task", "tasks"), count, family);

    public static Wording OfUncountedTasks(long count) => new(
        "Left alone: {0} that the plan did not count. To reach them, repeat the action.",
        "计划之外的 {1} 个任务未作处理。如需处理，请再操作一次。",
        InWords.Count(count, "task", "tasks"), count);

    public static Wording Of(string reason, long count)
    {
        var runs = InWords.Count(count, "run", "runs");
        return reason switch
        {
            LeftOutRuns.Dismissed => new(
                "Left out, because dismissed: {0}. To send one, retry it by name.",
                "已排除已忽略的 {1} 次执行。如要发送，请单独重试。",
                runs, count),
            LeftOutRuns.Paused => new(
                "Left out, because a pause holds them: {0}. Resume their tasks.",
                "已排除因暂停而等待的 {1} 次执行。请恢复这些任务。",
                runs, count),
            LeftOutRuns.Retrying => new(
                "Left out, because xcron is still trying them: {0}. To dismiss them, add the filter state=retrying "
                + "(--state retrying).",
                "已排除仍在重试的 {1} 次执行。要忽略它们，请加上筛选条件 state=retrying。",
                runs, count),
            LeftOutRuns.Periodic => new(
                "Left out: {0}. To dismiss their runs too, add until (--until).",
                "已排除 {1} 个周期任务。要一并忽略它们的执行，请加上 until。",
                InWords.Count(count, "periodic task", "periodic tasks"), count),
            LeftOutRuns.Expired => new(
                "Left out, because they have expired at their deadline: {0}. To send them late, use the filter "
                + "state=expired (--state expired).",
                "已排除因错过最晚开始时间而过期的 {1} 次执行。仍要补发，请使用筛选条件 state=expired（--state expired）。",
                runs, count),
            LeftOutRuns.Forgotten => new(
                "Runs of that time may be missing, because xcron has forgotten them: {0}. To repeat whole days, use "
                + "xcron backfill --again.",
                "{1} 个任务已不再保留这段时间内较早的执行，它们不会被重做。要重做整天，请使用 xcron backfill --again。",
                InWords.Count(count, "task", "tasks"), count),
            LeftOutRuns.NotShown => new(
                "Left out, because they have failed or changed since the plan: {0}. To reach them, repeat the action.",
                "已排除在计划之后失败或发生变化的 {1} 次执行。如需处理，请再操作一次。",
                runs, count),
            LeftOutRuns.NoRoom => new(
                "Left out, because their tasks have no room for more open runs: {0}. Try again when some have ended.",
                "任务的未结束执行已达上限，已排除 {1} 次执行。请等一些执行结束后再试。",
                runs, count),
            Cautions.PastDeadline => new(
                "Left out, because their deadline has passed: {0}. Retry or dismiss each by name.",
                "已排除已过最晚开始时间的 {1} 次执行。请单独重试或忽略。",
                runs, count),
            Cautions.DayIsDone or Cautions.DayHasOtherRun => new(
                "Left out, because their day has a run at another hour: {0}. Look at each.",
                "已排除当天其他钟点另有执行的 {1} 次执行。请逐一查看。",
                runs, count),
            Cautions.PausedByPerson or Cautions.RunByHand or Cautions.DayIsDismissed
                or Cautions.PredecessorRepaired => new(
                "Left out, because a person may have dealt with them: {0}. Status says how. Retry or dismiss each by "
                + "name.",
                "已排除可能已有人处理的 {1} 次执行，详情见 status。请单独重试或忽略。",
                runs, count),
            Cautions.InDoubt => new(
                "Left out, because their work may be done: {0}. Ask the service. To retry them all, add "
                + "include_unknown (--include-unknown) to a retry by a filter.",
                "已排除可能已经完成的 {1} 次执行。请先向服务核实。要全部重试，请在按筛选条件重试时加上 include_unknown（--include-unknown）。",
                runs, count),
            _ => new(
                "Left out, because their work may be done: {0}. Ask the service, and retry or dismiss each by name.",
                "已排除可能已经完成的 {1} 次执行。请先向服务核实，再单独重试或忽略。",
                runs, count),
        };
    }
}
