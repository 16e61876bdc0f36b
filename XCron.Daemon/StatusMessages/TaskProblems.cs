using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using static XCron.Daemon.StatusMessages.FindingMessages;

namespace XCron.Daemon.StatusMessages;

/// <summary>
/// Declares the problems and notices of tasks, runs, queues and calendars. A kind stands below those that can cause it.
/// A finder can also name a cause in <see cref="Finding.CausedBy"/>, where only the tasks show it.
/// </summary>
internal static class TaskProblems
{
    /// <summary>The kind that the alert about one failing task has.</summary>
    public const string TaskFailingName = "task_failing";

    private const string TasksFailingName = "tasks_failing";
    private const string RunsOutstandingName = "runs_outstanding";

    private static readonly List<ProblemKind> Declared = [];

    /// <summary>With the queue as name, and the count of waiting runs.</summary>
    public static readonly ProblemKind QueuePaused = Declare(new("queue_paused", static (found, _) => Say(
            $"Queue {found.Name} is paused", $"队列 {found.Name} 已暂停",
            new($"{InWords.Count(found.Count, "run is", "runs are")} waiting.", $"{found.Count} 次执行正在等待。"))
        .Advise(
            NextActions.ResumeQueue, "Resume it when its service is ready.", "服务就绪后请恢复队列。",
            CommandLines.ResumeQueue(found.Name!)))
    {
        EndTitle = static found => new($"Queue {found.Name} is no longer paused", $"队列 {found.Name} 已不再暂停"),
        Page = static _ => "queues",
        CountsRuns = true,
    });

    /// <summary>With waits_for, and the tasks that wait. For a family, the tasks are those that block.</summary>
    public static readonly ProblemKind TimesWaiting = Declare(new("times_waiting", static (found, _) => found.IsOfMany
        ? PeriodicFamilyMessages.OfBlocking(found)
        : RunMessages.Of(found.WaitsFor!, LabelsOf(found)))
    {
        Page = static found => PageOfFamily(found, state: null),
        Subject = static found =>
            found.IsOfMany ? found.Name ?? "" : $"{found.WaitsFor!.TaskId} {found.WaitsFor.Name}",
        Causes =
        [
            new(QueuePaused, static (cause, found) =>
                cause.Kind == found.CausedBy && cause.Name == found.WaitsFor!.Queue),
        ],

        // The alerts of some tasks do not tell of a whole family.
        IsCoveredBy = static (found, alert) => IsOfFamily(alert, found.WaitsFor!.Name) || (!found.IsOfMany
            && (IsOfTask(alert, found.WaitsFor.TaskId) || found.Tasks!.Any(task => IsOfTask(alert, task.TaskId)))),
    });

    /// <summary>With backfill, its first task as tasks, and the count of times that are left.</summary>
    public static readonly ProblemKind BackfillStopped = Declare(new("backfill_stopped", static (found, _) =>
        found.IsOfMany ? PeriodicFamilyMessages.OfStoppedBackfills(found) : BackfillMessages.Of(found.Backfill!))
    {
        Page = static found => PageOfFamily(found, state: null),
        Subject = static found => found.IsOfMany ? found.Name ?? "" : found.Backfill!.TaskId,
        IsCoveredBy = static (found, alert) => !found.IsOfMany && IsOfTask(alert, found.Backfill!.Run?.TaskId),
    });

    public static readonly ProblemKind NeedsBroken = Declare(new("needs_broken", static (found, _) => Say(
            "Tasks do not run, because their needs cannot be met", "有任务因依赖无法满足而不会执行",
            Wording.Sentences(
                NamesOf(found, beforeDetail: new("needs ", "依赖 ")),
                new(
                    "A needed task is missing, has no done_within, or is in a cycle.",
                    "所依赖的任务不存在、没有 done_within，或形成了循环。")))
        .Advise(NextActions.CreateTask, "Restore that task, or change needs.", "请恢复该任务，或修改 needs。")));

    public static readonly ProblemKind PredecessorMissing = Declare(new("predecessor_missing", static (found, _) =>
        Say("Tasks do not run, because their predecessor is missing", "有任务因缺少前置任务而不会执行", NamesOf(found))
            .Advise(NextActions.CreateTask, "Create or restore it.", "请创建或恢复前置任务。")));

    public static readonly ProblemKind RestoreUnfinished = Declare(new("restore_unfinished", WordsOfRestore)
    {
        EndTitle = static _ => new("No task is paused by a restore any more", "恢复备份时暂停的任务均已处理"),
        Page = static _ => "tasks?state=paused&paused_by=restore",
        IsAllCaution = static _ => true,
        Subject = static _ => null,
    });

    /// <summary>With the first task of each chain.</summary>
    public static readonly ProblemKind AheadOfClock = Declare(new("ahead_of_clock", static (found, _) => Say(
            "Tasks have run ahead of the clock", "有任务的执行超前于时钟",
            Wording.Sentences(
                NamesOf(found),
                new(
                    "A clock was ahead, and they sent runs early. Now they send nothing until that day has come.",
                    "时钟曾经超前，这些任务提前发送了执行；在那一天到来之前，它们不会再发送。")))
        .Advise(
            NextActions.Rewind,
            "First check that the clock is right now. Then make the service forget the ids of the early runs, and "
                + "rewind the tasks.",
            "请先确认现在的时钟是正确的，再让服务忘记这些提前执行的 id，然后回拨任务。",
            CommandLines.Rewind(found.Tasks!.Take(Findings.MaxNamedTasks))))
    {
        EndTitle = static _ => new("No task is ahead of the clock any more", "已没有任务超前于时钟"),
        IsAllCaution = static _ => true,
        Subject = static _ => null,
    });

    /// <summary>With the calendar as name, and its last date as detail. Since is when it has expired.</summary>
    public static readonly ProblemKind CalendarEnding = Declare(new("calendar_ending", WordsOfCalendar)
    {
        EndTitle = static found =>
            new($"Calendar {found.Name} was extended, or is no longer used", $"日历 {found.Name} 已延长或不再被使用"),
        Page = static found => $"calendars?name={Uri.EscapeDataString(found.Name!)}",
        BeginsAfter = TimeSpan.Zero,
        EndsAfter = TimeSpan.Zero,
        NeedsNotification = static (found, reported) => found.Detail != reported.Detail
            || (found.Expired && !reported.Expired && reported.Since?.UnixMs < found.Since?.UnixMs),
    });

    /// <summary>For one task or one family. If all may be retried at once, their names begin with the detail.</summary>
    public static readonly ProblemKind TasksFailing = Declare(OfFailures(TasksFailingName, WordsOfFailure) with
    {
        EndTitle = static found => TitleOfEnd(found, "is no longer failing", "are no longer failing", "已不再失败"),
        Page = static found => PageOfFamily(found, "last_run_failed", rest: "failures?days=30"),
    });

    /// <summary>For one task or one family, with run, and the count of times.</summary>
    public static readonly ProblemKind RunsOutstanding = Declare(OfFailures(
        RunsOutstandingName, WordsOfOutstanding) with
    {
        EndTitle = static found =>
            TitleOfEnd(found, "is no longer outstanding", "are no longer outstanding", "已不再逾期"),
        Page = static found => PageOfFamily(found, state: null, rest: "runs?status=outstanding"),
        Causes =
        [
            new(QueuePaused, static (cause, found) =>
                cause.Kind == found.CausedBy && (found.Rest || cause.Name == found.Run!.Queue)),
        ],
    });

    /// <summary>
    /// For one task or one family, with run, and the count of times. For one task, each is the work of a whole day, and
    /// so needs a notification.
    /// </summary>
    public static readonly ProblemKind RunsUnresolved = Declare(new("runs_unresolved", WordsOfUnresolved)
    {
        EndTitle = static found => new(
            "The unresolved runs of {0} have succeeded, were dismissed, or are older than failed_retention",
            "{0} 未解决的执行已成功、已忽略，或已超过 failed_retention", found.Name ?? LabelsOf(found)[0]),
        Page = static found => found.Rest ? null : PageOfFamily(found, state: null),
        Subject = static found => found.IsOfMany ? found.Name ?? "" : found.Tasks!.First().TaskId,
        NeedsNotification = static (found, reported) => !found.IsOfMany && found.Count > reported.Count,
    });

    /// <summary>With causes, endpoint, and the last error as detail.</summary>
    public static readonly ProblemKind RunsRetrying = Declare(OfRuns("runs_retrying", FamilyMessages.OfRetrying) with
    {
        EndTitle = static found => FamilyMessages.TitleOfEnd(found, "are no longer retrying", "已不在重试"),
        Page = static found => PageOfFamily(found, "retrying"),
        NeedsNotification = static (found, reported) =>
            HasFurtherService(found, reported) || NeedsOtherMend(found, reported),
    });

    /// <summary>With endpoint, and the limit as detail.</summary>
    public static readonly ProblemKind RunsWaiting = Declare(OfRuns("runs_waiting", FamilyMessages.OfWaiting) with
    {
        EndTitle = static found => FamilyMessages.TitleOfEnd(found, "are no longer late", "已不再迟到"),
    });

    /// <summary>With restore or queue as detail, if that has paused them.</summary>
    public static readonly ProblemKind RunsPaused = Declare(OfRuns("runs_paused", FamilyMessages.OfPaused) with
    {
        EndTitle = static found => FamilyMessages.TitleOfEnd(found, "no longer wait in a pause", "已不再因暂停而等待"),
        Page = static found => PageOfFamily(found, "paused"),
        IsAllCaution = static found =>
            found.PausedWithOthers || found.RunningOut || found.Detail == TaskWords.PausedByRestore || HasNotes(found),
    });

    public static readonly ProblemKind RunsExpired = Declare(OfRuns("runs_expired", FamilyMessages.OfExpired) with
    {
        EndTitle = static found =>
            FamilyMessages.TitleOfEnd(found, "that expired were dismissed, sent or removed", "过期后已被忽略、补发或移除"),
        Page = static found => PageOfFamily(found, "expired"),
        Subject = static found => found.FamilyKey ?? "",
    });

    public static readonly ProblemKind RetryFailed =
        Declare(OfRuns("retry_failed", FamilyMessages.OfFailedRetry) with { EndsQuietly = true });

    /// <summary>
    /// With the queue as name, until, at_risk, and the limit as detail. If its runs will miss their deadline, no other
    /// problem says that a higher limit could still save them.
    /// </summary>
    public static readonly ProblemKind QueueBacklog = Declare(OfRuns("queue_backlog", BacklogMessages.Of) with
    {
        EndTitle = BacklogMessages.TitleOfEnd,
        Page = static _ => "queues",
        Causes = [new(ClusterProblems.RunsLate, static (_, found) => !found.RunningOut)],
        IsCoveredBy = static (found, alert) => !found.RunningOut && alert.Is(ClusterProblems.Outage)
            && alert.Since?.UnixMs <= found.Since?.UnixMs && found.Since?.UnixMs <= alert.Until?.UnixMs,
        NeedsNotification = static (found, reported) => found.RunningOut && !reported.RunningOut,
    });

    /// <summary>With since, until, and the latest tasks.</summary>
    public static readonly ProblemKind FailuresDropped =
        Declare(new("failures_dropped", FamilyMessages.OfDropped) { Page = static _ => "failures?days=30" });

    /// <summary>With until if all pauses have an end.</summary>
    public static readonly ProblemKind TasksPaused = Declare(new("tasks_paused", static (found, zone) => Say(
        "Tasks are paused", "有任务已暂停", Wording.Sentences(NamesOf(found), RunMessages.EndOfPause(found.Until, zone))))
    {
        Page = static _ => "tasks?state=paused&type=1",
        IsAllCaution = HasNotes,
    });

    /// <summary>With until, unless the first task waits for a long job.</summary>
    public static readonly ProblemKind TasksHeldBack = Declare(new("tasks_held_back", LostContactMessages.OfHeldBack));

    public static IReadOnlyList<ProblemKind> All => Declared;

    private static ProblemKind Declare(ProblemKind kind)
    {
        Declared.Add(kind);
        return kind;
    }

    /// <summary>
    /// A kind that counts incomplete runs. They become a problem only after some time, so their alert does not wait
    /// again. The wait for the all-clear bridges a takeover, which hides such runs briefly.
    /// </summary>
    private static ProblemKind OfRuns(string name, Func<Finding, Zone, Message> words) => new(name, words)
    {
        Page = static found => PageOfFamily(found, state: null),
        BeginsAfter = TimeSpan.Zero,
        EndsAfter = TimeSpan.FromSeconds(10),
        CountsRuns = true,
    };

    /// <summary>
    /// A kind whose incidents the applier begins, as far as it has room for them. A finding begins one for the others.
    /// It waits for two turns of the reconciler, because a search can run while the applier stores a failure.
    /// </summary>
    private static ProblemKind OfFailures(string name, Func<Finding, Zone, Message> words) => new(name, words)
    {
        Subject = static found => found.FamilyKey ?? found.Name ?? (found.Rest ? "" : found.Tasks!.First().TaskId),
        BeginsAfter = TimeSpan.FromSeconds(1),
        EndsAfter = TimeSpan.FromSeconds(10),
        AlertsDespiteCause = true,
    };

    private static Wording TitleOfEnd(Finding found, string single, string several, string chinese)
    {
        var name = FamilyMessages.NameOf(found);
        return found.IsOfMany
            ? new($"The tasks of {name.English} {several}", $"{name.Chinese}的任务{chinese}")
            : new($"{name.English} {single}", $"{name.Chinese}{chinese}");
    }

    /// <summary>
    /// A family can call many services, such as one for each customer. So after the first few, a further one needs a
    /// notification only if it has as many runs as the alert.
    /// </summary>
    private static bool HasFurtherService(Finding found, Finding reported)
    {
        const int FewServices = 3;
        var known = (reported.Causes ?? []).Select(static cause => cause.Endpoint).Append(reported.Endpoint)
            .OfType<string>().Select(EndpointUrl.OriginOf).ToHashSet();

        // An incident of 0.10 has no causes, so it may not name all of its services.
        var areFew = known.Count < FewServices && reported is { Causes: not null, OtherCauses: 0 };
        return (found.ProblemCauses ?? found.Causes ?? []).Any(cause => cause.Endpoint is { } endpoint
            && !known.Contains(EndpointUrl.OriginOf(endpoint)) && (areFew || cause.Count >= reported.Count));
    }

    /// <summary>
    /// An outage can hide that a job is too long for its gateway or its timeout. If a family has both causes, its
    /// example changes all the time, which needs no notification.
    /// </summary>
    private static bool NeedsOtherMend(Finding found, Finding reported)
    {
        if (LostContactMessages.LimitOf(found.Detail) is not { } limit)
            return false;
        if (LostContactMessages.LimitOf(reported.Detail) is not { } reportedLimit)
            return true;
        return limit != reportedLimit
            && !(reported.Causes ?? []).Any(cause => LostContactMessages.LimitOf(cause.Error) == limit);
    }

    /// <summary>The detail of a paused task is the note of its pause.</summary>
    private static bool HasNotes(Finding found) => found.Tasks?.Any(static task => task.Detail is not null) == true;

    private static bool IsOfTask(Finding alert, string? taskId) =>
        alert is { Kind: TaskFailingName or TasksFailingName or RunsOutstandingName, IsOfMany: false }
        && alert.Tasks!.First().TaskId == taskId;

    private static bool IsOfFamily(Finding alert, string? taskName) =>
        alert.Kind is TasksFailingName or RunsOutstandingName && alert.Covers(taskName);

    /// <summary>The list of the tasks in this state. Null for a single task, which has a page of its own.</summary>
    /// <param name="rest">The page for a finding that only counts what others have no place for.</param>
    private static string? PageOfFamily(Finding found, string? state, string? rest = null)
    {
        if ((found.Match ?? found.Family) is { } name)
        {
            return $"tasks?{(found.Match is null ? "family" : "match")}={Uri.EscapeDataString(name)}&state={state}"
                + (found.Type is { } type ? $"&type={type}" : "");
        }

        return found.Rest ? rest ?? $"tasks?state={state}" : null;
    }

    private static Message WordsOfRestore(Finding found, Zone zone) => found.Detail == Findings.OnlyOneTime
        ? Say("One-time tasks are still paused by a restore", "恢复备份之后，有一次性任务仍处于暂停", NamesOf(found)).Advise(
            NextActions.Inspect,
            "Delete those that were done or called off since the backup. Then resume the others with "
                + $"{CommandLines.ResumeAllRestored}.",
            $"请删除备份之后已完成或已取消的任务，再用 {CommandLines.ResumeAllRestored} 恢复其余任务。",
            CommandLines.ListRestored)
        : Say("Tasks are still paused by a restore", "恢复备份之后，有任务仍处于暂停", NamesOf(found)).Advise(
            NextActions.Resume,
            "Resume all periodic tasks. The resume first lists the runs that may have been sent since the backup: "
                + "dismiss those that succeeded. One-time tasks stay paused.",
            "请恢复所有周期任务。恢复之前会先列出备份之后可能已经发送的执行，请忽略其中已成功的。一次性任务会保持暂停。",
            CommandLines.ResumeRestored);

    private static Message WordsOfCalendar(Finding found, Zone zone)
    {
        var name = found.Name;
        var last = found.Detail;
        Wording consequence = (found.Expired, found.StopsTasks) switch
        {
            (true, true) => new("Its tasks have stopped, because it has no weekdays.", "它没有每周固定的工作日，使用它的任务已经停止。"),
            (true, _) => new("Its tasks now run on holidays too.", "使用它的任务现在在节假日也会执行。"),
            (false, true) => new("After that, its tasks stop, because it has no weekdays.", "它没有每周固定的工作日，此后使用它的任务会停止。"),
            (false, false) => new("After that, its tasks also run on holidays.", "此后使用它的任务在节假日也会执行。"),
            (false, null) => new(
                "After that, its tasks also run on holidays. If it has no weekdays, they stop.",
                "此后使用它的任务在节假日也会执行。如果它没有每周固定的工作日，这些任务会停止。"),
        };
        var message = found.Expired
            ? Say(
                $"Calendar {name} has run out", $"日历 {name} 已到期",
                Wording.Sentences(new($"Its last date was {last}.", $"它的最后一天是 {last}。"), consequence))
            : Say($"Calendar {name} has dates only through {last}", $"日历 {name} 的日期只到 {last}", consequence);
        return message.Advise(NextActions.Configure, "Add the next dates.", "请补充之后的日期。");
    }

    private static Message WordsOfFailure(Finding found, Zone zone)
    {
        if ((found.Family ?? found.Match) is not null)
            return found.Type is null ? FamilyMessages.OfFailed(found) : PeriodicFamilyMessages.OfFailing(found);
        if (found.Run is not null)
            return RunMessages.Of(found.Run, label: LabelOf(found));

        // Rest means that other findings list the first ones: "5 further tasks are failing".
        var further = found.Rest ? "further " : "";
        return Say(
                $"{InWords.Count(found.Count, $"{further}task is", $"{further}tasks are")} failing",
                $"{(found.Rest ? "另有 " : "")}{found.Count} 个任务正在失败",
                found.Tasks?.Any() == true ? NamesOf(found) : null)
            .Advise(NextActions.Inspect, "The list says why.", "原因见列表。", "xcron list --failing");
    }

    private static Message WordsOfOutstanding(Finding found, Zone zone) => found switch
    {
        { Rest: true } => Say(
                $"{InWords.Count(found.Count, "further run is", "further runs are")} outstanding",
                $"另有 {found.Count} 次执行已逾期")
            .Advise(NextActions.Inspect, "The list says why.", "原因见列表。", "xcron runs --status outstanding"),
        { IsOfMany: true } => PeriodicFamilyMessages.OfOutstanding(found),
        _ => WordsOfTimes(found, new("outstanding", "已逾期")),
    };

    private static Message WordsOfUnresolved(Finding found, Zone zone) => found switch
    {
        { Rest: true } => Say(
                $"{InWords.Count(found.Count, "further run is", "further runs are")} unresolved",
                $"另有 {found.Count} 次执行未解决",
                NamesOf(found with { More = found.Tasks?.Count() > Findings.MaxNamedTasks, Count = 0 }))
            .Advise(
                NextActions.Inspect, "Look at what a retry of all would send.", "请先查看全部重试会发送哪些执行。",
                "xcron retry --type periodic --dry-run"),
        { IsOfMany: true } => PeriodicFamilyMessages.OfUnresolved(found),
        _ => WordsOfTimes(found, new("unresolved", "未解决")),
    };

    /// <summary>Describes a task by the run to repair first. The title counts its runs in this state.</summary>
    private static Message WordsOfTimes(Finding found, Wording state)
    {
        var label = LabelOf(found);
        var run = RunMessages.Of(found.Run!, label: label);
        var count = new Wording(
            $"{InWords.Count(found.Count, "run", "runs")} of {label.English} {(found.Count == 1 ? "is" : "are")} "
                + state.English,
            $"{label.Chinese} 的 {found.Count} 次执行{state.Chinese}");
        var titleSaysWhy = found.Run!.Cause is RunCauses.Paused or RunCauses.Failed or RunCauses.Retrying
            or RunCauses.Skipped or RunCauses.Cancelled;
        return run with
        {
            Title = count,
            Body = Wording.Sentences(titleSaysWhy ? run.Title.WithFullStop() : null, run.Body),
        };
    }

    private static Wording LabelOf(Finding found) => found.Tasks?.FirstOrDefault() is { Title: { } title } task
        ? AlertMessages.Task(task.Name ?? task.TaskId, 0, PlainText.Of(title))
        : Wording.Same(found.Run!.Name ?? found.Run.TaskId!);
}
