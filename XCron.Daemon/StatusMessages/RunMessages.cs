using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.StatusMessages;

/// <summary>The words for a run that has not succeeded. <c>RunReports</c> has decided what to do about it.</summary>
internal static class RunMessages
{
    // Each text of a service has its own limit, so that a long one does not push the others out of a chat message.
    private const int MaxErrorBytes = 300;
    private const int MaxAnswerBytes = 200;

    private const int MaxNamedWaiters = 3;

    public static TaskTime WithWords(this TaskTime run, Language language, string[]? waiters = null)
    {
        var message = Of(run, waiters);
        return run with
        {
            Message = message.In(language),
            Parts = message.PartsIn(language, run),
            Next = message.NextIn(language),
            Actions = ActionMessages.Describe(run.Actions, run, language),
        };
    }

    /// <param name="run">If it has no cause, the message only says that it has not succeeded.</param>
    /// <param name="waiters">The tasks whose runs it blocks, if they are known.</param>
    /// <param name="label">Takes the place of the task's name.</param>
    public static Message Of(TaskTime run, string[]? waiters = null, Wording? label = null)
    {
        var zone = ZoneCatalog.TryFind(run.Timezone ?? "", out var found) ? found : Zone.Utc;
        var body = Wording.Sentences(
            StateOf(run, zone, BlockedBy(run, waiters ?? [])),
            run.OwnBody ? new("It had its own body.", "这次执行自带请求体。") : null,
            run.FormerBody ? new("It still sends the body from before the update.", "它发送的仍是修改之前的请求体。") : null,
            PauseOf(run),
            EndOfPause(run.PausedUntil, zone),
            WorkOf(run),
            run.Cause is RunCauses.Failed or RunCauses.Retrying ? LostContactMessages.Of(run.Error) : null,

            // A chat cuts the end of a long message, so the texts of the service come after the cautions.
            LastFailureOf(run));
        return new(TitleOf(run, label ?? LabelOf(run)), body)
        {
            Answer = AnswerOf(run.Answer),
            HasStoppedRetrying = run is { Next.Action: NextActions.Retry, Cause: RunCauses.Failed, FormerBody: false },
            Advice = AdviceOf(run, zone),
            Next = run.Next,
        };
    }

    /// <summary>Null for a pause without an end.</summary>
    public static Wording? EndOfPause(Moment? until, Zone zone) =>
        until is { } end && InWords.TimeInZone(end.UnixMs, zone) is var time
            ? new($"The pause ends on {time.English}.", $"暂停将在 {time.Chinese}结束。")
            : null;

    /// <summary>An error after the word "failed", which the stored error of a long job would repeat.</summary>
    public static string AfterFailed(string error) => StoredErrors.Read(error) switch
    {
        (var entry, _) when entry == RunErrors.JobFailed => "the job gave no reason",
        (var entry, [var message]) when entry == RunErrors.JobFailedWith => $"the job reported: {message}",
        _ => error,
    };

    private static bool TitleShowsError(TaskTime run) =>
        run.Cause is RunCauses.Failed or RunCauses.Retrying or RunCauses.Skipped;

    private static Wording? LastFailureOf(TaskTime run)
    {
        var hasFailed = run.Failures > 0;
        if (!hasFailed || run.Error is null || TitleShowsError(run))
            return null;
        var last = ErrorOf(run.Error, MaxErrorBytes);
        return new($"Its last attempt failed: {last.English}.", $"上一次尝试失败：{last.Chinese}。");
    }

    private static Wording LabelOf(TaskTime run) => run switch
    {
        { Name: { } name } => Wording.Same(name),
        { TaskId: { } id } => new($"Task {id}", $"任务 {id}"),
        _ => new("Another team's task", "其他团队的任务"),
    };

    private static Wording TitleOf(TaskTime run, Wording label)
    {
        Wording what = run.Cause switch
        {
            RunCauses.Missing => new("is missing, or has no done_within", "不存在，或没有 done_within"),
            RunCauses.Paused => new("is paused", "已暂停"),
            RunCauses.Failed => new("failed", "执行失败"),
            RunCauses.Retrying => new("is retrying", "重试中"),
            RunCauses.Skipped => new("was skipped", "已跳过"),
            RunCauses.Cancelled => new("was cancelled", "已取消"),
            _ when run.Outstanding => new("is outstanding", "已逾期"),
            RunCauses.Running when run.Waiting > 0 => new("is still running, and blocks other runs", "仍在执行，阻塞了其他执行"),
            RunCauses.Running => new("is still running", "仍在执行"),
            _ when run.Waiting > 0 => new("is waiting, and blocks other runs", "等待中，阻塞了其他执行"),
            _ => new("is waiting", "等待中"),
        };
        var error = run.Error is null ? Wording.None : ErrorOf(run.Error, MaxErrorBytes);
        var hasResponded = StoredErrors.CauseOf(run.Error)?.Entry.Kind is "http" or "no_report";
        var from = run.Host is null ? Wording.None
            : new($" {(hasResponded ? "from" : "at")} {run.Host}", $"（{run.Host}）");
        return run.Error is null || !TitleShowsError(run)
            ? new($"{label.English} {what.English}", $"{label.Chinese} {what.Chinese}")
            : new(
                $"{label.English} {what.English}: {error.English}{from.English}",
                $"{label.Chinese} {what.Chinese}：{error.Chinese}{from.Chinese}");
    }

    private static Wording StateOf(TaskTime run, Zone zone, Wording blocks)
    {
        var time = InWords.TimeInZone(run.ScheduledTime.UnixMs, zone);
        Wording state = run.Cause switch
        {
            RunCauses.Missing => new("is needed", "被其他任务依赖"),
            RunCauses.Paused => new("is waiting for the resume", "正在等待任务恢复"),
            RunCauses.Queue when run.Queue is { } queue => new($"is waiting in the queue {queue}", $"正在队列 {queue} 中等待"),
            RunCauses.Queue => new("is waiting in its queue", "正在队列中等待"),
            RunCauses.EarlierRun => new("is waiting for an earlier run", "正在等待之前的执行"),
            RunCauses.Needs => new("is waiting for a task that it needs", "正在等待所依赖的任务"),
            RunCauses.Running => new("has no result yet", "还没有结果"),
            RunCauses.Retrying when run.Failures > 1 =>
                new($"has had {run.Failures} failed attempts", $"已有 {run.Failures} 次尝试失败"),
            RunCauses.Retrying => new("has had a failed attempt", "有一次尝试失败"),
            RunCauses.Failed when run.Failures > 1 => new($"has failed {run.Failures} times", $"已失败 {run.Failures} 次"),
            RunCauses.Failed => new("has failed", "已失败"),
            null or RunCauses.Skipped or RunCauses.Cancelled => new("has not succeeded", "没有成功"),
            _ => new("has not begun", "还没有开始"),
        };
        var heard = run.HeardTime is { } last ? InWords.Time(last.UnixMs, zone) : null;
        return Wording.Sentences(
            new(
                $"The run of {time.English} {state.English}{blocks.English}.",
                $"{time.Chinese}的执行{state.Chinese}{blocks.Chinese}。"),
            heard is null
                ? null
                : new($"Its worker was last heard on {heard.English}.", $"执行器最后一次报告是在 {heard.Chinese}。"));
    }

    private static Wording BlockedBy(TaskTime run, string[] waiters)
    {
        if (run.Waiting == 0)
            return run.Blocks ? new(", and will block later runs", "，将阻塞之后的执行") : Wording.None;
        if (waiters is [] || (waiters is [var only] && only == (run.Name ?? run.TaskId)))
            return new(
                $", and blocks {InWords.Count(run.Waiting, "later run", "later runs")}", $"，阻塞了之后的 {run.Waiting} 次执行");

        var named = waiters.Take(MaxNamedWaiters).ToArray();
        var hasMore = waiters.Length > MaxNamedWaiters;
        return new(
            $", and blocks {InWords.Count(run.Waiting, "run", "runs")} of "
                + $"{string.Join(", ", named)}{(hasMore ? " and more" : "")}",
            $"，阻塞了 {string.Join("、", named)} {(hasMore ? "等任务" : "")}的 {run.Waiting} 次执行");
    }

    public static Wording? PauseOf(TaskTime run)
    {
        if (run.PausedBy is null)
            return null;

        var who = Cut(run.PausedBy, MaxAnswerBytes);
        var note = Cut(run.PauseNote ?? "", MaxAnswerBytes);
        return note.Length == 0
            ? new($"The task was paused by {who}.", $"任务由 {who} 暂停。")
            : new($"The task was paused by {who}: \"{note}\".", $"任务由 {who} 暂停：“{note}”。");
    }

    /// <summary>Why xcron advises no retry. Null if there is no such reason.</summary>
    public static Wording? CautionOf(TaskTime run) => run.Caution switch
    {
        Cautions.DayIsDone => new("Its day has succeeded at another hour.", "当天已在其他钟点执行成功。"),
        Cautions.DayHasOtherRun => new("Its day has a run at another hour.", "当天在其他钟点另有一次执行。"),
        Cautions.RunIsNearby => new(
            "The schedule has changed, and a later run may be for the same period.", "计划已经修改，之后的一次执行可能属于同一周期。"),
        Cautions.PastDeadline => new("Its deadline has passed, so xcron will not send it.", "已过最晚开始时间，xcron 不会再发送。"),
        Cautions.PausedByPerson =>
            new("A person has paused the task, and may be doing the work by hand.", "有人暂停了任务，可能正在手工处理。"),
        Cautions.RunByHand =>
            new("A run by hand has succeeded since, and may have done the work.", "之后有一次手动执行已成功，工作可能已经完成。"),
        Cautions.DayIsDismissed => new("A person has dismissed another run of that day.", "有人忽略了当天的另一次执行。"),
        Cautions.PredecessorRepaired => new(
            "A person has retried or dismissed the failure of its predecessor.", "有人已重试或忽略了前置任务的那次失败。"),
        Cautions.BodyForgotten =>
            new("Its body is forgotten, so only a new run can do the work.", "它的请求体已不再保留，只能另起一次执行。"),
        _ => null,
    };

    public static Wording? WorkOf(TaskTime run)
    {
        var detail = run.WorkDetail is { } own && ErrorOf(own, MaxErrorBytes) is var error
            ? new($" ({error.English})", $"（{error.Chinese}）")
            : Wording.None;
        return run.Work switch
        {
            null => null,
            "not_started" => new("No attempt reached the service.", "请求没有到达服务。"),
            "failed" => new(
                $"Your service may have partially processed this run{detail.English}.",
                $"服务可能已完成一部分{detail.Chinese}。"),
            _ => new($"The service may have done the work{detail.English}.", $"服务可能已经做完{detail.Chinese}。"),
        };
    }

    private static Wording AdviceOf(TaskTime run, Zone zone)
    {
        var retryTime = run.RetryTime is { } retry ? InWords.Time(retry.UnixMs, zone) : null;
        var giveUpTime = run.GiveUpTime is { } giveUp ? InWords.Time(giveUp.UnixMs, zone) : null;
        var waitsForEndOfPause = run is { Cause: RunCauses.Paused, PausedUntil: not null };
        return run.Next?.Action switch
        {
            NextActions.Resume when run.SharedPauseTime is not null => new(
                "The same pause covers other tasks, so resume them together. If the work was done by hand, dismiss the "
                    + "run first.",
                "同一次暂停还包括其他任务，请一起恢复。如果已经手工完成，请先忽略这次执行。"),
            NextActions.Resume => new(
                "Resume the task. If the work was done by hand, dismiss the run first.", "请恢复任务。如果已经手工完成，请先忽略这次执行。"),
            NextActions.ResumeQueue => new("The queue is paused. Resume it.", "队列已暂停，请恢复队列。"),
            NextActions.Retry when run.FormerBody =>
                new("Retry the run to send the current body.", "请重试这次执行，以发送当前的请求体。"),
            NextActions.Retry when run.Cause != RunCauses.Failed =>
                new("xcron will not send it. Retry it, or dismiss it.", "xcron 不会再发送，请重试或忽略。"),
            NextActions.Retry when run.Work is "unknown" or "in_doubt" =>
                new("Ask the service what it did, and then retry or dismiss the run.", "请先向服务核实，再重试或忽略。"),
            NextActions.Retry => new("Fix the service, and then retry the run.", "请修复服务，然后重试。"),
            NextActions.Verify when run.Caution == Cautions.RunIsNearby => new(
                "The schedule has changed, and a later run may be for the same period. If it is, dismiss this run. If "
                    + "not, retry it.",
                "计划已经修改，之后的一次执行可能属于同一周期。如果是，请忽略这次执行；否则请重试。"),
            NextActions.Inspect when CautionOf(run) is { } caution => Wording.Sentences(
                caution, new("Look at the run, and decide whether its work is still needed.", "请查看这次执行，判断工作是否仍需完成。")),
            NextActions.Inspect when waitsForEndOfPause && run is { Outstanding: false, NeedsPerson: false } =>
                new("xcron sends it when the pause ends.", "暂停结束后，xcron 会发送这次执行。"),
            NextActions.Inspect when waitsForEndOfPause => new(
                "xcron sends it after the pause, which is too late for done_within. If it cannot wait, ask the person "
                    + "who has paused the task.",
                "xcron 会在暂停结束后发送，但那时已超过 done_within。如果不能等，请联系暂停任务的人。"),
            NextActions.Verify => new(
                "Ask the service whether it did the work. If it did, dismiss the run. If not, retry it.",
                "请先向服务核实：已完成则忽略，未完成则重试。"),
            NextActions.FixService => Wording.Sentences(
                retryTime is null
                    ? new("xcron is retrying.", "xcron 正在重试。")
                    : new($"xcron retries on {retryTime.English}.", $"xcron 将在 {retryTime.Chinese} 重试。"),
                new("Fix the service.", "请修复服务。"),
                run.Blocks ? new("After a success, it catches up.", "成功之后会追上进度。") : null),
            NextActions.Wait => new("Nothing is late, so there is nothing to do.", "目前没有逾期，无需处理。"),
            NextActions.CheckWorker when run.Cause == RunCauses.Cancelled => new(
                "Its worker may still be at work. If it has stopped, cancel the run again, and then retry it.",
                "执行器可能仍在工作。如果它已停止，请再取消一次，然后重试。"),
            NextActions.CheckWorker => Wording.Sentences(
                new(
                    "Check that the service is still at work. If it is not, cancel the run and retry it.",
                    "请确认服务仍在工作；如果不是，请取消这次执行再重试。"),
                giveUpTime is null
                    ? null
                    : new(
                        $"If you do nothing, xcron waits until {giveUpTime.English}.",
                        $"如果不处理，xcron 会一直等到 {giveUpTime.Chinese}。")),
            NextActions.CreateTask =>
                new("Create or restore that task, or take it out of needs.", "请创建或恢复该任务，或把它从 needs 中去掉。"),
            NextActions.AskOwner => new("Ask the owner of that task.", "请联系该任务的负责人。"),
            NextActions.Inspect => new("Look at what it is waiting for.", "请查看它在等待什么。"),
            _ => Wording.None,
        };
    }

    /// <summary>The beginning of a response as plain words, or null.</summary>
    public static string? AnswerOf(string? body) => ResponseValue.OrNull(Cut(PageWords.Of(body ?? ""), MaxAnswerBytes));

    public static Wording ErrorOf(string error, int maxBytes) =>
        new(Cut(AfterFailed(error), maxBytes), Cut(StoredErrors.InChinese(error), maxBytes));

    private static string Cut(string text, int maxBytes) => Utf8Text.CutVisibly(PlainText.Of(text), maxBytes);
}
