namespace XCron.Daemon.Text.Errors;

/// <summary>Why an action on tasks, runs, queues or calendars is not possible now.</summary>
internal static class ActionRefusals
{
    public static readonly Wording UnseenTasks = new("tasks that this key does not see", "此密钥看不到的任务");

    public static readonly Wording KeptChanging = new(
        "the task kept changing during this call; nothing was written, try again",
        "任务在此期间不断变化，没有写入任何内容，请重试");

    public static readonly Wording NoOwner = new(
        "no running node owns the task at the moment; nothing was written, try again",
        "目前没有节点负责这个任务，没有写入任何内容，请重试");

    public static readonly Wording NothingToPause =
        new("the task has no future run, so it cannot be paused", "任务以后不会再执行，无法暂停");

    public static Wording HasYetToRun(object? time, object? task) => new(
        "the task has yet to run at its own time, {0}, so a run now would do its work twice. To send its own run now, "
        + "call updateTask with the format \"+0s\" (xcron update {1} --schedule +0s), and resume the task if it is "
        + "paused. For a second run, add \"extra\": true (--extra)",
        "任务还会在 {0} 按时执行，现在再执行会把同一件事做两遍。要立即发送它自己的那次执行，请调用 updateTask 并把 format 设为 "
        + "\"+0s\"（xcron update {1} --schedule +0s）；任务已暂停时还需恢复它。确实要多执行一次，请加上 \"extra\": true（--extra）",
        time, task);

    public static Wording NeedsLaterStep(object? task, object? needed) => new(
        "{0} needs {1}, but their branches of the chain need each other, and a backfill sends one branch after the "
        + "other; link these tasks with @after instead",
        "{0} 依赖 {1}，但任务链中它们所在的分支互相依赖，而补跑是逐个分支发送的。请改用 @after 连接这些任务",
        task, needed);

    public static readonly Wording NotPaused = new("the task is not paused", "任务没有暂停");

    public static readonly Wording NothingToDismiss = new(
        "the task has no done_within, follows no task that has it, and has no failed run for this time, so there "
        + "is nothing to dismiss. To dismiss consecutive skipped runs, use until with the last of them",
        "任务没有完成时限，这个时间也没有失败的执行，无需忽略。一起跳过的多次执行只能一起忽略");

    public static readonly Wording EarlierRunOpen = new(
        "the task is in order, and an earlier run is unresolved; wait for it, or retry or dismiss the next_repair of "
        + "queryTask",
        "任务按顺序执行，而之前的执行尚未成功。请等待，或先重试、忽略那次执行");

    public static readonly Wording Settled = new(
        "this run has succeeded, was dismissed or is no longer needed; nothing was sent",
        "这次执行已成功、已忽略或不再需要，没有发送");

    public static readonly Wording BodyForgotten = new(
        "this run had a body of its own, and the task has forgotten the run or its body, or has the method GET "
        + "now; nothing was sent. To do its work, call runTask with that body",
        "这次执行自带的请求体已不再保留，或任务已改用 GET，没有发送。请用原来的请求体立即执行一次");

    public static readonly Wording TakesNoBody = Wording.Marked(
        "«body» or text is given, but the task is a one-time task or has the method GET; leave it out, or create a "
        + "task for this work",
        "一次性任务和使用 GET 的任务不能另带请求体。请去掉请求体，或另建一个任务");

    public static readonly Wording RunInProgress =
        new("a run of the task is in progress; wait until it has ended", "任务正在执行中，请等它结束");

    public static Wording StillRetrying(object? run) => new(
        "xcron is still trying to send the run of this task (retry.for), so another run could do its work twice; "
        + "to send the next attempt now, call retryRun (xcron retry {0})",
        "任务仍在重试中，再执行一次可能造成重复。要马上发送下一次尝试，请使用“立即尝试”（xcron retry {0}）",
        run);

    public static Wording RetryWaits(object? run) => new(
        "a run of this task waits for its retry, so another run could do its work twice. To send the next attempt "
        + "now, call retryRun (xcron retry {0}). For a second run, add \"extra\": true (--extra)",
        "任务有一次执行正在等待重试，再执行一次可能造成重复。要马上发送下一次尝试，请使用“立即尝试”（xcron retry {0}）。"
        + "确实要多执行一次，请加上 \"extra\": true（--extra）",
        run);

    public static readonly Wording WaitsForService = new(
        "the run of this task is due, and xcron sends it as soon as its service and its queue take it; another run "
        + "would do its work twice",
        "执行已到期，服务和队列一有空就会发送，再执行一次会造成重复");

    public static readonly Wording StillDue = new(
        "the schedule has yet to send this run, as set by misfire or in_order; if the task is paused, this happens "
        + "after you resume it",
        "这次执行还会按计划发送；如果任务已暂停，会在恢复之后发送");

    public static readonly Wording RunIsOver = new(
        "this run has already ended, so it cannot be cancelled; listRuns shows its result",
        "这次执行已经结束，无法取消");

    public static readonly Wording NothingToRetry = new(
        "the task has no run with this id, has skipped it, or has forgotten it (keep_runs); nothing was changed. "
        + "To send it again, call retryRun with name and scheduled_time",
        "这次执行不存在、已跳过或已不再保留，没有做任何修改。请按任务名称和计划时间重试");

    public static readonly Wording NoSuchRun = new(
        "the task has no run with this id, or has forgotten it; nothing was changed",
        "这次执行不存在或已不再保留，没有做任何修改");

    public static readonly Wording RunNotKept = new(
        "only runs that the task remembers (keep_runs) can be repeated, and this is none of them. It may already "
        + "have been repeated; only if you know that it was not, call runTask with its scheduled_time",
        "只能重做仍保留着的执行。这次执行可能已经重做过；如果确定没有，请按它的计划时间执行");

    public static Wording TooManyRuns(object? max) =>
        new("the task has {0} runs in progress, which is the limit", "任务已有 {0} 次执行未结束，达到了上限", max);

    public static Wording HasFollowers(object? followers) => new(
        "other tasks run after this one, so it cannot be deleted or renamed: {0}; delete them or change their "
        + "format first",
        "任务还有后续任务，不能删除或改名：{0}。请先删除它们，或修改它们的计划",
        followers);

    public static Wording JobAtWork(object? run) => new(
        "a worker has {0} or may have it, so the task cannot be deleted; wait for its report or call cancelRun. A "
        + "second cancelRun ends the run without waiting for the worker",
        "执行器可能正在处理{0}，不能删除任务。请等待它报告，或取消执行；再取消一次则不再等待执行器",
        run);

    public static Wording NoSuchQueue(object? name) => new("there is no queue named {0}", "没有名为 {0} 的队列", name);

    public static readonly Wording RestlessQueue = new(
        "the queue kept changing during this call; nothing was written, try again",
        "队列在此期间不断变化，没有写入任何内容，请重试");

    public static readonly Wording ChangingLimits = new("changing the limits of a queue", "修改队列的限制");

    public static readonly Wording QueueWithoutPause = new("setQueue without paused", "不带 paused 设置队列");

    public static Wording CreatingQueue(object? name) =>
        new("creating the queue \"{0}\", which does not exist,", "队列“{0}”不存在，创建它", name);

    public static Wording QueueInUse(object? name, object? tasks) => new(
        "the queue \"{0}\" still has {1} tasks, including finished ones; move them to another queue or delete them "
        + "first",
        "队列 \"{0}\" 中还有 {1} 个任务（含已结束的）。请先把它们移到其他队列或删除",
        name, tasks);

    public static Wording QueueUsedBy(object? name, object? tasks) =>
        new("the queue \"{0}\" is still used by {1}", "队列 \"{0}\" 仍被{1}使用", name, tasks);

    public static Wording NoSuchCalendar(object? name) =>
        new("there is no calendar named {0}", "没有名为 {0} 的日历", name);

    public static readonly Wording TooManyHolidayBytes = new(
        "the files have more than 4 MiB together; load them one by one", "这些文件合计超过 4 MiB，请逐个载入");

    public static Wording CalendarInUse(object? name, object? tasks) => new(
        "the calendar \"{0}\" still has {1} tasks, including finished ones; change or delete them first, see "
        + "listTasks?calendar={0}",
        "日历 \"{0}\" 仍被 {1} 个任务使用（含已结束的）。请先修改或删除它们",
        name, tasks);

    public static readonly Wording InBackfill = Wording.Marked(
        "a backfill of this chain has not ended; wait for it, or end it⟦ with \"cancel\": true. queryTask shows it⟧",
        "这条任务链的补跑尚未结束。请等待，或取消补跑");

    public static Wording TooManyQueues(object? max) => new(
        "there are already {0} queues, which is the limit; delete one first",
        "已有 {0} 个队列，达到了上限。请先删除一个",
        max);

    public static Wording TooManyCalendars(object? max) => new(
        "there are already {0} calendars, which is the limit; delete one first",
        "已有 {0} 个日历，达到了上限。请先删除一个",
        max);

    public static Wording AndMore(object? count) => new(" and {0} more", "，以及另外 {0} 个", count);

    public static Wording Run(object? id) => new("run {0}", "执行 {0}", id);

    public static readonly Wording ARun = new("a run", "一次执行");

    public static Wording NoSuchTask(object? id) => new("there is no task {0}", "任务 {0} 不存在", id);

    public static Wording NoSuchName(object? name) =>
        new("there is no task named \"{0}\"", "没有名为 \"{0}\" 的任务", name);

    public static readonly Wording MayBeDone = new(
        "this run may have been sent and done; to repeat it anyway, select it by error or id",
        "这次执行可能已经发出并完成。仍要重做，请按错误或执行 ID 选中它");

    public static readonly Wording Forgotten = new(
        "it is unknown whether this run has succeeded, because the task has forgotten it; nothing was sent. Ask the "
        + "service, and then repeat the call without unless_settled",
        "这次执行已不再保留，无法确定是否完成，没有发送。请先向服务核实，再去掉 unless_settled 重试");

    public static Wording OnlyByName(object? why) =>
        new("{0} Nothing was sent; to send it anyway, retry it by name", "{0}没有发送；如仍要发送，请单独重试它", why);

    public static Wording DayIsDone(object? time) => new(
        "this day has succeeded at another hour, {0}; nothing was sent. Dismiss this run⟦, or call runTask with again "
        + "to do the work a second time⟧",
        "当天已在其他钟点执行成功：{0}，没有发送。请忽略这次执行⟦，或用 runTask 的 again 再做一次⟧",
        time);

    public static readonly Wording NeedlessRun = new("a run that needs no repair", "发起无需修复的执行");

    public static Wording RetryWithNewIds(object? option) =>
        new("runFailed without {0}", "不带 {0} 的批量重试", option);

    public static readonly Wording EarlierStepOpen = new(
        "the task is in order, and an earlier step has not succeeded for this time; its success starts this one. "
        + "If you did that step by hand, dismiss it with \"followers\": \"run\"",
        "任务按顺序执行，而前面的步骤尚未成功；它成功后会启动这一步。如果已手工完成那一步，"
        + "请忽略它并选择继续执行后续任务");

    public static Wording TimeToCome(object? time, object? now) =>
        new("«scheduled_time» is {0}; must not be later than now, {1}", "计划时间（{0}）不能晚于现在（{1}）", time, now);

    public static Wording NotScheduled(object? time, object? nearest) => new(
        "«scheduled_time» is {0}, which is not a scheduled time of the task; nothing was changed{1}",
        "{0} 不是该任务的计划时间，没有做任何修改{1}",
        time, nearest);

    public static Wording Nearest(object? times, object? list) =>
        new(". Nearest: {0}", "。最接近的是：{1}", times, list);

    public static Wording SomeDone(object? count, bool areDismissed, object? error) => new(
        "{0} runs were {1}; repeat the call for the others. It stopped at: {2}",
        "已{1} {0} 次执行，其余的请再操作一次。中断原因：{2}",
        count, areDismissed ? new Wording("dismissed", "忽略") : new Wording("started", "启动"), error);

    public static readonly Wording NoPlanOfCall = Wording.Marked(
        "«plan» is not from a dry run of this action; send it whole and unchanged",
        "«plan» 不是这个操作的试运行返回的，请完整、原样地发送它");

    public static readonly Wording PlanIsOutdated = new(
        "the run or its task has changed since it was shown; nothing was done, so try again",
        "这次执行或它的任务在显示之后有变化，没有做任何处理，请重新操作");

    public static Wording DifferentPauses(object? pauses) => new(
        "these tasks have different pauses, and nothing was resumed: {0}. To end one of them, add its time as "
        + "pause_time (--pause-time). To end all, add \"all_pauses\": true (--all-pauses)",
        "这些任务的暂停各不相同，没有恢复任何任务：{0}。只结束其中一个，请把它的时间作为 pause_time（--pause-time）；"
        + "要全部结束，请加上 \"all_pauses\": true（--all-pauses）",
        pauses);

    public static readonly Wording NoFailureToRepeat = new(
        "the task remembers no failed run that has not been repeated or dismissed. To repeat a run that has "
        + "succeeded, give its scheduled_time (--at). For a range, use the action repeat of changeTasks (--since)",
        "任务没有保留尚未重新执行或忽略的失败执行。要重做已成功的执行，请给出它的 scheduled_time（--at）；"
        + "要重做一段时间内的执行，请使用 changeTasks 的 repeat 操作（--since）");

    public static Wording NoRunToRepeat(object? time, bool hasSucceeded) => new(
        "the task remembers no run for {0}. {1}",
        "任务没有保留 {0} 的执行。{1}",
        time,
        hasSucceeded
            ? new Wording(
                "That run has succeeded. To repeat its day, use xcron backfill --again",
                "那次执行已经成功。要重做这一天，请使用 xcron backfill --again")
            : new Wording("Without repeat (--again), it gets one", "不加 repeat（--again）就会为它执行一次"));

    public static Wording TooManyMatch(object? max) => new(
        "this node lists at most {0} tasks, and more match; use narrower filters",
        "符合条件的任务超过 {0} 个，请缩小筛选范围",
        max);

    public static readonly Wording ChangedMeanwhile = new(
        "the task was edited, paused or resumed after it was shown, so it was left alone",
        "任务在显示之后被修改、暂停或恢复过，因此未作处理");

    public static readonly Wording IsGone =
        new("the task was deleted or replaced after it was shown", "任务在显示之后被删除或替换了");

    public static Wording SomeChanged(object? count, object? error) => new(
        "{0} tasks were changed; repeat the call for the others. It stopped at: {1}",
        "已修改 {0} 个任务，其余的请再操作一次。中断原因：{1}",
        count, error);

    public static readonly Wording Deleting = new("the action delete", "删除");

    public static readonly Wording Repeating = new("the action repeat", "重做");

    public static Wording PauseEndHasPassed(object? time) => new(
        "«until» ⟦is {0}, which ⟧has passed; must be later than now⟦, such as \"+2h\"⟧",
        "暂停的结束时间⟦（«until»：{0}）⟧已经过去，应晚于现在",
        time);

    public static Wording TooManyLeftOut(object? max) => new(
        "the range has more than {0} runs that are left out; use a shorter one",
        "范围内被排除的执行超过 {0} 次，请缩小范围",
        max);

    public static Wording TooManySteps(object? max) =>
        new("the chain has more than {0} steps, which is the limit of a backfill", "任务链超过 {0} 步，无法补跑", max);

    public static Wording ChainHas(object? tasks) =>
        new("the chain has {0}; use a key that sees all its steps", "任务链中有{0}，请使用能看到所有步骤的密钥", tasks);

    public static readonly Wording IsOneTime =
        new("is a one-time task; use retryRun or runTask", "是一次性任务，请使用“重试”或“立即执行”");

    public static readonly Wording PredecessorMissing =
        new("follows a task that is missing; restore that task first", "的前置任务不存在，请先恢复它");

    public static readonly Wording HasNoCron = new(
        "has no cron expression, so its past times are not known; use runTask with scheduled_time",
        "没有 cron 表达式，无法得知过去的执行时间。请指定计划时间来执行");

    public static readonly Wording OneRunIsEnough =
        new("has only_latest, so one run makes up for all; use runTask", "只要求最近一次成功，立即执行一次即可");

    public static readonly Wording WouldSkip = new(
        "has overlap \"skip\", so a backfill would make it skip runs; set \"queue\"",
        "在执行重叠时会跳过，补跑会使它漏掉执行。请改为排队等待");

    public static Wording NoBackfill(object? task, object? why) =>
        new("backfill is not possible, because {0} {1}", "无法补跑：{0} {1}", task, why);

    public static Wording ZoneMissing(object? zone) =>
        new("this node does not have the time zone {0}", "本节点没有时区 {0}", zone);

    public static Wording TooManyTimes(object? count, object? max) => new(
        "the range has {0} times; must have at most {1}, so split it",
        "范围内有 {0} 次执行，最多允许 {1} 次，请分批补跑",
        count, max);

    public static readonly Wording NothingToBackfill = new(
        "the range has no past time that a backfill can send; nothing was started.",
        "范围内没有可以补跑的执行。");

    public static Wording OpenRunInRange(object? task) => new(
        "{0} has an open run in this range; wait until it has ended, or cancel it",
        "{0} 在此范围内还有未结束的执行。请等它结束，或取消它",
        task);

    public static Wording ChainWaits(object? task, bool isInRange) => new(
        "the chain is in order, and {0} has {1}; wait for it, or retry or dismiss it",
        "任务链按顺序执行，而 {0} {1}。请等待，或先重试、忽略它",
        task,
        isInRange
            ? new Wording("an open run in this range", "在此范围内还有未结束的执行")
            : new Wording("an earlier run that is unresolved", "之前的执行尚未成功"));

    public static Wording StepMayBeDone(object? task, object? time) => new(
        "{0} may have done the run of {1}, and has max_attempts 1; ask the service, and then retry or dismiss that "
        + "run",
        "{0} 可能已完成 {1} 的执行，且只允许尝试一次。请先向服务核实，再重试或忽略它",
        task, time);

    public static readonly Wording OtherPlan = Wording.Marked(
        "«plan» is not that of this request, or the chain has changed since its dry run; nothing was started. Make a "
        + "new dry run, with exact times as since and until",
        "补跑计划与请求不符，或任务链在预览之后有变化，没有启动补跑。请重新预览");

    public static Wording RangeMissing(bool isStart) => new(
        "«{0}» is missing; give since and until, or cancel",
        "缺少补跑的{0}时间",
        isStart ? new Wording("since", "开始") : new Wording("until", "结束"));

    public static Wording RangeReversed(object? time) => new(
        "«until» ⟦is {0}; ⟧must be later than «since», because it is not included",
        "结束时间⟦（«until»：{0}）⟧应晚于开始时间⟦（«since»）⟧",
        time);

    public static readonly Wording StepMissing = new(
        "a step of this backfill is missing; restore it, or cancel the backfill",
        "补跑的某个步骤已不存在。请恢复它，或取消补跑");

    public static readonly Wording NotInBackfill =
        new("the task is no step of a backfill, so there is nothing to cancel", "任务没有在补跑，无需取消");

    public static readonly Wording FollowersNeedPastTime = Wording.Marked(
        "«followers» is \"run\", so scheduled_time must be given, and must have passed",
        "要继续执行后续任务，必须指定一个已经过去的计划时间");

    public static readonly Wording RunningFollowers = new("\"followers\": \"run\"", "继续执行后续任务");

    public static Wording TooManyToDismiss(object? max) => new(
        "the chain has more than {0} steps, which is the limit of followers",
        "任务链超过 {0} 步，无法一并忽略",
        max);

    public static Wording SomeDismissed(object? task, object? error) => new(
        "the steps before {0} are dismissed; repeat the call for the others. It stopped at: {1}",
        "{0} 之前的步骤已忽略，其余的请再操作一次。中断原因：{1}",
        task, error);

    public static Wording NotDueYet(object? time, object? advice) =>
        new("«scheduled_time» is {0}, which has not come yet; {1}", "计划时间（{0}）还没有到。{1}", time, advice);

    public static readonly Wording DismissUntil =
        new("to dismiss future runs, use until", "要忽略将来的执行，请指定截止时间");

    public static readonly Wording PauseInstead =
        new("the task has no done_within, so pause it to leave out a run", "任务没有完成时限，要略过执行请暂停任务");

    public static Wording TooManyListed(object? max) => new(
        "the task lists {0} runs, which is the limit; use until",
        "任务已记录 {0} 次执行，达到了上限。请按截止时间一并忽略",
        max);

    public static readonly Wording SkipWithoutOrder = Wording.Marked(
        "«skip» is true, but without in_order the time would still be sent; leave skip out",
        "任务没有按顺序执行，这次执行仍会发送，无法跳过");

    public static Wording AttemptInProgress(object? run) => new(
        "run {0} has an attempt in progress; pause the task and wait for the end of that attempt, or cancel the run",
        "{0} 正在执行中。请暂停任务并等待这次尝试结束，或取消执行",
        run);

    public static readonly Wording NeverAttempted = new(
        "this would dismiss a run that has had no attempt, so that it is never sent; to do that, add \"skip\": true",
        "这次执行还没有尝试过，忽略后将永远不会发送。如果确实需要，请选择跳过（skip）");

    public static Wording TooManyTests(object? max) => new(
        "this node is already sending {0} test callbacks for this API key, which is the limit",
        "本节点正在为此密钥发送 {0} 个测试回调，达到了上限",
        max);

    public static readonly Wording TooManyTestAlerts = new(
        "this address can take 10 test messages per minute; try again later",
        "每个地址每分钟最多发送 10 条测试消息，请稍后再试");

    public static readonly Wording NoAlertAddress =
        new("no alert address is configured; add one to [alerts] to", "没有配置告警地址，请在 [alerts] to 中添加");

    public static Wording NoAlertAddressFor(object? prefix) => new(
        "no alert address is limited to {0}; add one that ends with #prefix={0} to [alerts] to",
        "没有专属于 {0} 的告警地址，请在 [alerts] to 中添加以 #prefix={0} 结尾的地址",
        prefix);

    public static Wording NoSuchAddress(object? address, object? max, object? prefix) => new(
        "«address» is {0}; must be 1 to {1}, a position {2}",
        "«address» 是 {0}，应为 1 到 {1}，即在{2}中的位置",
        address, max,
        prefix is null
            ? new Wording("in [alerts] to", " [alerts] to ")
            : new Wording("among the addresses for {0}", " {0} 的地址", prefix));
}
