namespace XCron.Daemon.Text.Errors;

/// <summary>What a retry, a dismissal or a backfill does or leaves out.</summary>
internal static class RunWarnings
{
    public static readonly Wording WasDismissed = new(
        "This time was dismissed, so its work may have been done in another way.",
        "这次执行已忽略，工作可能已通过其他方式完成。");

    public static readonly Wording PredecessorOpen = new(
        "The task before this one has not succeeded for this time. Its success would start this one.",
        "前置任务的这次执行还没有成功，它成功后会启动此任务。");

    public static readonly Wording NoLongerKept = new(
        "The task has forgotten this run (keep_runs). It may have succeeded or have been dismissed.",
        "这次执行已不再保留，它可能已成功或已忽略。");

    public static readonly Wording NotNeeded = new(
        "This run is not needed. It may have succeeded, or have been dismissed.",
        "不需要这次执行，它可能已成功或已忽略。");

    public static readonly Wording NotOwed =
        new("This time has had no run, and the task does not owe it.", "这个时间没有执行过，也不需要执行。");

    public static Wording PastDeadline(object? time) =>
        new("The deadline of this run passed at {0}.", "这次执行的最晚开始时间 {0} 已过。", time);

    public static Wording MayWorkUntil(object? time) => new(
        "The last attempt has lost contact, and the service may still be working on it until {0}. This attempt is "
            + "sent at once.",
        "上一次尝试失去了联系，服务在 {0} 之前可能仍在处理。这次尝试会立即发出。", time);

    public static readonly Wording PausedByPerson = new(
        "A person has paused the task. If the work is done by hand, this run does it a second time.",
        "有人暂停了任务。如果工作已手工完成，这次执行会造成重复。");

    public static readonly Wording PredecessorRepaired = new(
        "This run follows a failure that has been retried or dismissed since. It may no longer be wanted.",
        "触发这次执行的失败此后已被重试或忽略，可能不再需要它。");

    public static Wording RunByHand(object? time) => new(
        "A run by hand has succeeded since, at {0}. The work could be done twice.",
        "之后在 {0} 有一次手动执行已成功，工作可能重复。",
        time);

    public static Wording DayIsDismissed(object? time) => new(
        "Another run of this day was dismissed, that of {0}. Its work may have been done in another way.",
        "当天 {0} 的另一次执行已忽略，工作可能已通过其他方式完成。",
        time);

    public static Wording DismissesTimely(object? runs, object? count) => new(
        "Not all of these runs are past a deadline. This also dismisses {0} that a retry can still send, such as the "
        + "end of a sale.",
        "这些执行并非都已过最晚开始时间。其中 {1} 次仍可重试（例如结束促销），也会一并忽略。",
        runs, count);

    public static Wording DayHasOtherRun(object? time) => new(
        "This day has another run, at {0}. Both together would do its work twice.",
        "当天在 {0} 另有一次执行，两次都执行会造成重复。",
        time);

    public static Wording RunsNearby(object? times) => new(
        "The schedule has changed, and these runs nearby may be for the same period: {0}. The work could be done "
        + "twice.",
        "计划已经修改，附近这些执行可能属于同一周期：{0}。工作可能重复。",
        times);

    public static readonly Wording NewIds = new(
        "The runs have new ids, so the service cannot tell what it has already done. same_id keeps them.",
        "这些执行使用新的 ID，服务无法识别已经做过的工作。same_id 可以保留原 ID。");

    public static readonly Wording RepeatsAll = new(
        "The runs get new ids, so the service does their work again, also where it was done.",
        "这些执行会使用新的 ID，服务会把工作再做一遍，包括已经做过的。");

    public static Wording SomeAreRepetitions(object? count) => new(
        "Already repeated or started by hand before: {0} of these runs.", "其中 {0} 次执行此前已被重做或手动发起过。", count);

    public static Wording SomeMayBeDone(object? runs, object? count) => new(
        "The service may already have done {0}. A retry keeps the run id, by which the service can tell.",
        "其中 {1} 次执行，服务可能已经做完。重试保留原来的执行 ID，服务可以据此识别。",
        runs, count);

    public static readonly Wording NewId = new(
        "The service cannot recognise a run with a new id, so it may do the work twice. A retry keeps the id.",
        "服务无法识别使用新 ID 的执行，同一件事可能会做两遍。重试会保留原来的 ID。");

    public static readonly Wording HasSucceeded =
        new("This run has succeeded, so its work would be done twice.", "这次执行已经成功，同一件事会做两遍。");

    public static Wording HasLaterRuns(object? time) =>
        new("There are later runs than the failed one of {0}.", "在 {0} 的失败执行之后还有别的执行。", time);

    public static Wording WasNotDue(object? task, object? time, object? nearest) => new(
        "{0} was not due at {1}, so this run gets an id that the service has not seen{2}.",
        "{0} 在 {1} 没有计划执行，因此这次执行的 ID 是服务没有见过的{2}。",
        task, time, nearest);

    public static Wording RetriesNothing(object? time, bool hasOwnBody, object? task) => new(
        "The run for {0} has failed, and this does not retry it.{1} To retry it: xcron retry {2}",
        "{0} 的执行已经失败，这不是重试它。{1}要重试它：xcron retry {2}",
        time,
        hasOwnBody
            ? Wording.None
            : new Wording(" If you retry that run too, the work is done twice.", "如果那次也重试，同一件事会做两遍。"),
        task);

    public static Wording FollowersKeepResults(object? followers, object? command) => new(
        "Its followers keep their old results: {0}. To repeat a day with all its steps: {1}",
        "后续任务仍保留原来的结果：{0}。要重做一天的所有步骤：{1}",
        followers, command);

    public static Wording LeftOutLater(object? runs, object? count) => new(
        "Left out: {0} from after the task began. xcron retry --all sends those that are owed, and again repeats "
        + "all.",
        "已排除任务开始之后的 {1} 次执行。其中未完成的可以用 xcron retry --all 发送，选择重做则全部再执行一次。",
        runs, count);

    public static Wording LeftOutComing(object? runs, object? count) =>
        new("Left out: {0} that the schedule has yet to send.", "已排除还会按计划发送的 {1} 次执行。", runs, count);

    public static Wording NeverOwed(object? runs) => new(
        "These have had no run and are not owed: {0}. xcron retry --at sends one.",
        "有 {0}没有发生，也不需要补。可以用 xcron retry --at 单独发送。",
        runs);

    public static Wording LeftOutEarly(object? runs) =>
        new("Left out: {0} for which an earlier step is unresolved.", "已排除前面步骤尚未成功的 {0}。", runs);

    public static Wording LeftOutDismissed(object? runs) => new(
        "Dismissed steps and those after them are left out, in {0}.",
        "在 {0}中，已忽略的步骤及其后续步骤已排除。",
        runs);

    public static Wording LeftOutDone(object? runs) =>
        new("Steps that have succeeded are left out, in {0}.", "在 {0}中，已成功的步骤已排除。", runs);

    public static Wording LeftOutOtherHour(object? runs) => new(
        "Steps that have a run at another hour of the day are left out, in {0}. Retry it.",
        "在 {0}中，当天其他钟点已有执行的步骤已排除，请重试那次执行。",
        runs);

    public static Wording LeftOutForgotten(object? runs) => new(
        "It is unknown whether steps were done, because xcron has forgotten it, in {0}. They and the steps after "
        + "them are left out. Ask the service, and then use again, or xcron retry --at.",
        "在 {0}中，有些步骤的记录已不再保留，无法确定是否完成，它们及其后续步骤已排除。请先向服务核实，再选择重做，"
        + "或使用 xcron retry --at。",
        runs);

    public static Wording IgnoresLimits(object? tasks) => new(
        "A backfill ignores start_at and deadline. This concerns {0}.",
        "补跑不受开始时间和最晚开始时间的限制。涉及：{0}。",
        tasks);

    /// <param name="needed">Null if the key does not see that task.</param>
    public static Wording WaitsForNeed(object? step, string? needed, object? time) => new(
        "The backfill waits at {0}, which needs the run of {1} for {2}. It goes on by itself when that run has "
        + "succeeded or is dismissed.",
        "补跑在 {0} 处等待，因为它依赖 {1} 在 {2} 的执行。那次执行成功或被忽略之后，补跑会自动继续。",
        step, needed is null ? new Wording("another team's task", "其他团队的任务") : Wording.Same(needed), time);

    public static Wording SendsPaused(object? tasks) =>
        new("The backfill also sends the runs of paused tasks: {0}.", "补跑也会发送已暂停任务的执行：{0}。", tasks);

    public static readonly Wording RangeForgotten = new(
        "The chain has forgotten runs of this range. Some may have been dismissed.",
        "此范围内有些执行已不再保留，其中可能有已忽略的。");

    public static Wording ExtraRun(object? runs) => new(
        "There was an extra run on the day of {0}. It may have done that work.",
        "有 {0}的当天另有一次额外执行，工作可能已经完成。",
        runs);

    public static Wording RepeatedBefore(object? time) => new(
        "A backfill has already repeated runs of this range, at {0}.",
        "{0} 的补跑已经重做过此范围内的执行。",
        time);

    public static Wording NeederIsDone(object? task, object? runs) => new(
        "{0} needs this chain, and has already done {1}. The backfill does not repeat it.",
        "{0} 依赖这条任务链，且已完成 {1}，补跑不会重做它。",
        task, runs);

    public static readonly Wording LaterStep = new("a later step", "后续步骤");

    public static Wording LeavesIncomplete(object? runs, object? progress) =>
        new("The backfill leaves {0} undone.{1}", "补跑还剩 {0}未完成。{1}", runs, progress);

    public static Wording PassedSteps(object? step) =>
        new(" The first of them has passed the steps before {0}.", "其中第一次已完成 {0} 之前的步骤。", step);

    public static Wording AttemptGoesOn(object? step) => new(
        "An attempt of {0} is in progress. It goes on, but starts no further step.",
        "{0} 正在执行中。这次尝试会继续，但不会启动后续步骤。",
        step);

    public static readonly Wording StepOfOtherTeam = new(
        "A later step belongs to another team, so it is not dismissed. It still has to do these times. Ask its "
        + "owner to retry or dismiss them.",
        "有一个后续步骤属于其他团队，没有被忽略。它仍须完成这些执行。请联系其负责人重试或忽略。");

    public static readonly Wording NothingDismissed = new(
        "Nothing was dismissed: this run has succeeded or was already dismissed, or the task has no run at this time.",
        "没有忽略任何执行：这次执行已成功或已忽略，或任务在这个时间没有执行。");

    public static Wording NextStepOwes(object? steps) => new(
        "The next step must still do each dismissed run: {0}. Retry it there, or dismiss the time again, "
        + "with its followers.",
        "下一步仍须完成每次被忽略的执行：{0}。请再操作一次，选择启动或一并忽略后续任务。",
        steps);

    public static Wording OnlyCounted(object? until) => new(
        "Nothing was dismissed. The runs up to {0} are only counted, and end together: set until to that time or a "
        + "later one.",
        "没有忽略任何执行。{0} 及之前的执行只有计数，只能一起忽略：请把截止时间设为该时间或更晚。",
        until);

    public static readonly Wording MayStillWork = new(
        "An attempt is in progress, and may still do the work. No further attempt follows.",
        "有一次尝试正在进行，仍可能完成工作。之后不再尝试。");

    public static readonly Wording FutureNotDismissed = new(
        "The task has no done_within, so future runs are not dismissed.",
        "任务没有完成时限，将来的执行不会被忽略。");

    public static Wording StillSent(bool isPaused) => new(
        "The schedule will still send a dismissed run{0}, as set by misfire. To stop that, pause the task, and set "
        + "misfire \"skip\" before the resume.",
        "按迟到执行的设置，已忽略的执行仍会{0}发送。要阻止它，请暂停任务，并在恢复前把迟到的执行设为跳过。",
        isPaused ? new Wording(" after the resume", "在恢复后") : Wording.None);

    public static readonly Wording HungUp = new(
        "xcron hung up, because the response was still open at the timeout; this may have ended the work",
        "超时的时候响应仍未结束，xcron 已断开连接，工作可能因此中断");

    public static Wording SecondId(object? run) => new(
        "Run {0} was retrying. This run has another id, so the service cannot tell that it is the same work.",
        "执行 {0} 此前在重试中。这次执行使用另一个 ID，服务无法识别它们是同一件事。",
        run);

    public static Wording RowsMissing(object? why) => new("Rows may be missing: {0}.", "可能缺少部分记录：{0}。", why);

    public static readonly Wording QueryIsNotKept = new(
        "url_prefix has a query, so it finds nothing. The history keeps no queries, because they can have secrets. "
        + "End the prefix before the \"?\".",
        "url_prefix 含有查询参数，因此找不到任何记录。查询参数可能含有密钥，所以历史记录不保存它们。"
        + "请让前缀在 \"?\" 之前结束。");
}
