using System.Globalization;
using System.Text.Json;
using XCron.Daemon.Schedules;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Daemon.Text;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Planning.Repairs;

/// <summary>
/// Says why a due time has not succeeded, for the API and for alerts. The cause changes with the task, so it is
/// computed and not stored.
/// </summary>
internal static class DebtCauses
{
    /// <summary>How many of the oldest times a description names, beside the newest.</summary>
    private const int MaxNamed = 4;

    /// <summary>
    /// Like <see cref="Of"/>, but also knows the blocking times of a task with in_order. If Tuesday waits because
    /// Monday has failed, the cause for Tuesday is <see cref="DebtCause.EarlierRun"/>.
    /// </summary>
    public static DebtCause CauseOf(this Order order, TaskRecord task, Debt debt)
    {
        var cause = Of(task, debt);
        var mayBeHeld = cause is DebtCause.Late or DebtCause.Queue or DebtCause.Retrying;
        if (mayBeHeld && order.BlockingTimeOf(task, debt.ScheduledMs) is { } blocking)
            return blocking.IsNeed ? DebtCause.Needs : DebtCause.EarlierRun;
        if (cause != DebtCause.Late || !task.IsInOrder)
            return cause;

        // With in_order, an extra run, which is for a time outside the schedule, goes first. While that run is being
        // retried, this time waits for it, even between its attempts.
        var nextRun = order.NextStart(task).Run;
        var waitsForExtraRun = nextRun is { IsRetrying: true } && nextRun.ScheduledMs != debt.ScheduledMs;
        return waitsForExtraRun ? DebtCause.EarlierRun : cause;
    }

    public static DebtCause Of(TaskRecord task, Debt debt)
    {
        var isPaused = task.Phase == TaskPhase.Paused;
        if (task.Runs.FindAt(debt.ScheduledMs) is { } run)
            return run.IsHeldBy(isPaused) ? DebtCause.Paused : OfOpenRun(task, run);

        return debt.Status switch
        {
            RunStatus.Failed => DebtCause.Failed,
            RunStatus.Skipped => DebtCause.Skipped,
            RunStatus.Cancelled => DebtCause.Cancelled,
            _ when isPaused => DebtCause.Paused,
            _ when debt.ScheduledMs < task.BusyUntilMs => DebtCause.EarlierRun,
            _ => OfWaiting(task, own: null),
        };
    }

    /// <summary>
    /// Since when a call, open or lost, keeps later runs from starting. <see cref="long.MaxValue"/> if no run is kept
    /// waiting.
    /// </summary>
    public static long HeldBackSinceMs(TaskRecord task, long nowMs)
    {
        OpenRun[] runs = [.. task.Runs];
        var isBusy = LostContact.IsBusy(task, nowMs);
        if (!isBusy && OfWaiting(task, own: null) != DebtCause.EarlierRun)
            return long.MaxValue;

        // The cause EarlierRun means that at least one run is under way.
        var beganMs = isBusy
            ? LostContact.BusySinceMs(task)
            : runs.Where(static run => run.IsUnderWay).Min(static run => run.ScheduledMs + run.DelayMs);

        // The earliest of these counts: the queued time, the next run, and the open runs that have not begun. With
        // overlap = skip nothing waits, so the times that were skipped since the run began count too.
        long[] times =
        [
            task.QueuedDueMs, task.NextRunMs,
            .. runs.Where(static run => run.State == RunState.NotBegun).Select(static run => run.RetryAtMs),
            .. new RecordRunsView(task).Rows
                .TakeWhile(run => run.Status == RunStatus.Skipped && run.ScheduledMs > beganMs)
                .Select(static run => run.ScheduledMs),
        ];
        return times.Where(static timeMs => timeMs != 0).DefaultIfEmpty(long.MaxValue).Min();
    }

    /// <summary>The word in the API and in webhooks.</summary>
    public static string Name(this DebtCause cause) => JsonNamingPolicy.SnakeCaseLower.ConvertName(cause.ToString());

    /// <summary>
    /// The outstanding times of a task with their causes, for the field detail. Empty if it has none.
    /// </summary>
    public static Wording Describe(TaskRecord task, Func<TaskRecord, Debt, DebtCause> causeOf, Zone zone)
    {
        if (task.Ledger is not { } ledger)
            return Wording.None;
        Debt[] debts = [.. ledger.Outstanding];
        Debt[] named = debts.Length > MaxNamed + 1 ? [.. debts[..MaxNamed], debts[^1]] : debts;
        var groups = named.GroupBy(debt => causeOf(task, debt)).Select(group =>
        {
            var times = string.Join(", ", group.Select(debt => Format(debt.ScheduledMs, zone)));
            return new Wording("{0} ({1})", "{0}（{1}）", times, InWords(group.Key));
        });
        var text = Wording.Join("; ", "；", groups);
        var more = ledger.CountOutstanding().Count - named.Length;
        return more <= 0 ? text : new("{0}; and {1} more", "{0}；另有 {1} 次", text, more);
    }

    public static string Format(long unixMs, Zone zone) =>
        zone.ToLocal(unixMs).ToString("yyyy-MM-dd HH:mm:ss zzz", CultureInfo.InvariantCulture);

    private static DebtCause OfOpenRun(TaskRecord task, OpenRun run) => run.State switch
    {
        RunState.NotBegun or RunState.Requeued => OfWaiting(task, run),
        RunState.Claimed => run.Failures > 0 ? DebtCause.Retrying : DebtCause.Running,
        RunState.AwaitingRetry => DebtCause.Retrying,
        RunState.Accepted => DebtCause.Running,
        RunState.Stopping => DebtCause.Cancelled,
    };

    /// <summary>Why a time has not started, although no pause holds it back.</summary>
    /// <param name="task">The task that owes the time.</param>
    /// <param name="own">The open run of the time, or null if it has none yet.</param>
    private static DebtCause OfWaiting(TaskRecord task, OpenRun? own)
    {
        var othersUnderWay = task.Runs.CountUnderWay() - (own is { IsUnderWay: true } ? 1 : 0);
        var maxUnderWay = task.Definition.Overlap == Overlap.Allow ? OpenRuns.MaxCount : 1;
        if (othersUnderWay >= maxUnderWay)
            return DebtCause.EarlierRun;
        return task.Queue is { Limits.AreNone: false } ? DebtCause.Queue : DebtCause.Late;
    }

    private static Wording InWords(DebtCause cause) => cause switch
    {
        DebtCause.Paused => new("the task is paused", "任务已暂停"),
        DebtCause.Queue => new("waiting for its queue", "等待队列"),
        DebtCause.EarlierRun => new("waiting for an earlier run", "等待之前的执行"),
        DebtCause.Needs => new("waiting for a task that it needs", "等待所依赖的任务"),
        DebtCause.Running => new("still running", "执行中"),
        DebtCause.Retrying => new("still retrying", "重试中"),
        DebtCause.Failed => new("failed", "失败"),
        DebtCause.Skipped => new("skipped", "已跳过"),
        DebtCause.Cancelled => new("cancelled", "已取消"),
        DebtCause.Late => new("no node has started it yet", "尚无节点开始执行"),
    };
}

/// <summary>Why a due time has not succeeded. <c>DebtCauses.InWords</c> explains each value.</summary>
internal enum DebtCause
{
    Paused,
    Queue,
    EarlierRun,
    Needs,
    Running,
    Retrying,
    Failed,
    Skipped,
    Cancelled,
    Late,
}
