namespace XCron.Daemon.Text.Errors;

/// <summary>What a change does that its author may not expect.</summary>
internal static class ChangeWarnings
{
    public static readonly Wording NotInJournal =
        new("the change was made, but it could not be written to the journal", "修改已生效，但未能写入变更记录");

    public static Wording KeepsSending(object? host) =>
        new("{0} keeps sending until another node can take its work", "在其他节点接手之前，{0} 会继续发送", host);

    public static Wording QueueOutOfReach(int slots, int reach, object? remedy) => new(
        "max_concurrent is {0}, but a node sends only {1} requests at once to one host. {2} Long jobs that a worker "
        + "has accepted are not limited by this.",
        "并发上限是 {0}，但一个节点对同一主机最多同时发送 {1} 个请求。{2}已被接受的长任务不受此限制。",
        slots, reach, remedy);

    public static Wording NeedsSettings(object? settings) =>
        new("To reach it, set {0} under [callback] on each node.", "要达到该上限，请在每个节点的 [callback] 下设置 {0}。", settings);

    public static readonly Wording NoSettingAllows = new("No setting allows that many.", "任何配置都无法达到这个数量。");

    public static readonly Wording AForm = new("a form", "表单");

    public static Wording OtherContentType(object? type) => new(
        "The callback's Content-Type says that it is {0}, but callback.body is sent as JSON. To send {0}, write it "
        + "into callback.text.",
        "Content-Type 声明的是{0}，但请求体会按 JSON 发送。要发送{0}，请改用文本请求体。",
        type);

    public static readonly Wording NoHeartbeat = new("async has no heartbeat", "长任务没有设置心跳");

    public static readonly Wording HeartbeatTooLong =
        new("async.heartbeat is longer than async.timeout", "心跳间隔比长任务的时限还长");

    public static Wording SilentJob(object? cause, decimal seconds) => new(
        "{0}, so a worker that dies is noticed only after async.timeout, {1}. Set a shorter async.heartbeat, and "
        + "let the worker report more often than that.",
        "{0}，执行器崩溃后要过 {1}才会被发现。请设置更短的心跳间隔，并让执行器更频繁地报告。",
        cause, Lengths.Of(seconds));

    public static Wording StepTooLong(object? step, object? field, object? size, object? interval) => new(
        "The step in the {1} field is {0}, and must be at most {2}. With a longer step, only the first value counts. "
        + "For such an interval, write \"{3}\".",
        "{1}字段只有 {2} 个值，容不下步长 {0}，所以只有第一个值生效。要按这个间隔执行，请写“{3}”。",
        step, field, size, interval);

    public static Wording MonthsLackDay(object? day, object? format) => new(
        "Some months have no day {0}, and the task skips that run. To run on the last day of such a month, write "
        + "\"{1}\".",
        "有些月份没有 {0} 日，任务会跳过这次执行。要在这些月份的最后一天执行，请写“{1}”。",
        day, format);

    public static Wording DayAndLastDay(object? day, object? format) => new(
        "In a longer month, the task runs on day {0} and again on the last day. To run on the last day only if the "
        + "month has no day {0}, write \"{1}\".",
        "在较长的月份，任务会在 {0} 日执行，并在最后一天再执行一次。若只想在没有 {0} 日的月份改为最后一天执行，请写“{1}”。",
        day, format);

    public static Wording SomeRefused(object? refused, object? all, object? first, object? why) => new(
        "xcron has refused {0} of {1} tasks; results has each cause. The first is tasks[{2}]: {3}",
        "{1} 个任务中有 {0} 个被拒绝，原因见 results。第一个是 tasks[{2}]：{3}",
        refused, all, first, why);

    public static Wording NotShown(object? count) =>
        new("Warnings that are not shown: {0}.", "另有 {0} 条警告未显示。", count);

    public static readonly Wording HasFinished = new(
        "The task with this name has already finished, so nothing will run. For another run, call runTask, use "
        + "another name, or send a new time with \"if_exists\": \"replace\".",
        "同名任务已经结束，不会再执行。如需再执行，请使用“立即执行”，或换一个名称。");

    public static Wording DatesAfterEnd(object? through, object? count) => new(
        "Dates after through ({0:O}) have no effect; off and on have {1}.",
        "有 {1} 个日期晚于日历的截止日期（{0:O}），不会生效。",
        through, count);

    public static Wording CalendarEnds(object? name, object? through) => new(
        "The calendar \"{0}\" has dates only through {1:O}. After that, only its weekdays count, so later runs can "
        + "change when you extend it.",
        "日历 \"{0}\" 只排到 {1:O}。之后只按星期计算，所以补充日历后，之后的执行可能变化。",
        name, through);

    public static Wording CalendarEnded(object? through) => new(
        "through is {0:O}, which has passed, so only weekdays count.",
        "截止日期 {0:O} 已经过去，现在只按星期计算。",
        through);

    public static Wording ChangesPastDay(object? date) => new(
        "This changes {0:O}, which has passed. A run that now falls on a past day counts as late, and the misfire "
        + "of its task decides. A task with in_order sends it.",
        "这会修改已经过去的 {0:O}。因此落在过去的执行算作迟到，按任务对迟到执行的设置处理；"
        + "按顺序执行的任务会发送它。",
        date);

    public static Wording RunsAt(bool mayBeMore, object? count, bool isOne, object? times, bool isCut) => new(
        "{0}{1} {2} ({3}{4})",
        "{0}{1} {2}（{3}{4}）",
        mayBeMore ? new Wording("at least ", "至少 ") : Wording.None,
        count,
        isOne ? new Wording("run", "次执行") : new Wording("runs", "次执行"),
        times,
        isCut ? new Wording(" and later ones", " 等") : Wording.None);

    public static Wording EndsDebt(object? task) => new(
        "1 run of {0} is unresolved. After this change, done_within no longer reports it.",
        "{0} 有 1 次执行未解决，修改后不再报告它逾期。",
        task);

    public static Wording EndsDebts(object? count, object? task) => new(
        "{0} runs of {1} are unresolved. After this change, done_within no longer reports them.",
        "{1} 有 {0} 次执行未解决，修改后不再报告它们逾期。",
        count, task);

    public static readonly Wording TheseTasks = new("these tasks", "这些任务");

    public static Wording ResumeDoesNotRetry(object? runs, object? task, bool isOne, bool isInOrder) => new(
        "The resume does not retry {0} of {1}, which xcron has given up. Retry or dismiss {2}{3}.",
        "恢复不会重试 {1} 已放弃的 {0}。请重试或忽略{2}{3}。",
        runs,
        task,
        isOne ? new Wording("it", "它") : new Wording("them", "它们"),
        isInOrder ? new Wording(", or later runs keep waiting", "，否则之后的执行会一直等待") : Wording.None);

    public static Wording ResumeSends(object? task, object? runs, object? wait) => new(
        "After the resume, {0} sends {1}, oldest first.{2}",
        "恢复后，{0} 会从最早的开始发送 {1}。{2}",
        task, runs, wait);

    public static readonly Wording WaitsFirst =
        new(" It first waits for another run.", "在此之前，它要先等待另一次执行。");

    public static Wording OrderWaits(object? runs) => new(
        "With in_order, later runs wait until a person retries or dismisses {0} that did not succeed.",
        "按顺序执行后，必须先重试或忽略未成功的 {0}，之后的执行才会继续。",
        runs);

    public static Wording OrderSends(object? runs) =>
        new("With in_order, the task also sends {0}.", "按顺序执行后，任务还会发送 {0}。", runs);

    public static Wording NoRunBeforeEnd(DateTimeOffset end, object? zone) => new(
        "The task has finished: its end_at, {0:yyyy-MM-dd HH:mm} {1}, leaves no further run. Change end_at to go on.",
        "任务已结束：end_at 是 {0:yyyy-MM-dd HH:mm} {1}，不会再有新的执行。如需继续，请修改 end_at。",
        end, zone);

    public static readonly Wording SkipsAfterEnd = new("late runs are skipped after end_at", "结束时间已过，全部跳过");

    public static readonly Wording SendsNone = new("\"skip\" sends none of them", "全部跳过");

    public static readonly Wording SendsAll = new(
        "\"fire_all\" sends up to the latest 1000, even if an earlier one fails",
        "最多发送最近的 1000 次，即使之前的失败也继续");

    public static readonly Wording SendsLatest =
        new("\"fire_once\" sends only the latest, and skips the others", "只发送最近一次，其余跳过");

    public static Wording MisfireDecides(object? runs, object? effect) => new(
        "Without in_order, misfire decides about {0}: {1}.",
        "不再按顺序执行后，{0}按迟到处理：{1}。",
        runs, effect);

    public static Wording EndsUnsent(object? runs, object? task) => new(
        "This change ends {0} that {1} has not sent and will not send.",
        "修改后，{1} 尚未发送的 {0}将不再发送。",
        runs, task);

    public static Wording AlsoSends(object? task, object? runs) =>
        new("After this change, {0} also sends {1}.", "修改后，{0} 还会发送 {1}。", task, runs);

    public static readonly Wording AlreadyPaused = new(
        "The task was paused already, without an end, so until does not apply. It stays paused until you resume it.",
        "任务此前已无限期暂停，结束时间不会生效。它会一直暂停，直到你恢复它。");

    public static Wording PausedForLonger(object? until) => new(
        "The task is already paused until {0}, and that later end stays. For an earlier end, resume the task first.",
        "任务此前已暂停到 {0}，保留这个较晚的结束时间。要提前结束，请先恢复任务。",
        until);

    public static Wording PauseIsExtended(object? until) => new(
        "The task was already paused until {0}, and no longer resumes then. That pause keeps its author and its note.",
        "任务此前已暂停到 {0}，现在届时不会再自动恢复。该暂停保留原来的操作者和备注。",
        until);

    public static Wording MayHaveBeenSent(bool mayBeMore, object? runs) => new(
        "The cluster of the backup may have sent {0}{1} after the backup. Dismiss those that have succeeded before you "
        + "resume, or they can be sent again with the same ids.",
        "备份所属的集群可能在备份之后发送过{0} {1}。请在恢复任务之前忽略其中已成功的，否则它们可能以相同的 ID 再次发送。",
        mayBeMore ? new Wording("at least ", "至少") : Wording.None, runs);

    public static Wording DifferentPauses(object? pauses) => new(
        "This ends different pauses: {0}. To end only one, add its time as pause_time (--pause-time).",
        "这会结束几个不同的暂停：{0}。只结束其中一个，请把它的时间作为 pause_time（--pause-time）。",
        pauses);

    public static Wording PausedBy(object? count, object? who, object? time, object? note) =>
        new("{0} paused by {1}{2}{3}", "{1} 暂停了 {0} 个任务{2}{3}", count, who, time, note);

    public static readonly Wording AllAreSent = new("All are sent", "全部发送");

    public static readonly Wording SomeAreSent =
        new("The option misfire decides which are sent", "按迟到执行的设置处理");

    public static Wording PauseHoldsBack(object? runs, object? fate) => new(
        "The pause holds back {0}. {1} when it ends. Each becomes outstanding after done_within. If they are not "
        + "needed, dismiss them with until.",
        "暂停会推迟 {0}，暂停结束后{1}。超过完成时限的会变为逾期；如果不需要，请忽略它们。",
        runs, fate);

    public static Wording StartHasPassed(object? advice) => new(
        "start_at has passed, but a new task sends nothing from before now, and done_within does not report it. {0}",
        "开始时间已经过去，但新任务不会发送此前的执行，也不会报告它们逾期。{0}",
        advice);

    public static readonly Wording BackfillNeedsCron =
        new("backfill can send past runs only for a cron expression.", "只有 cron 表达式的任务才能补跑。");

    public static Wording BackfillWith(object? command) =>
        new("To send those runs: {0}", "要补跑这些执行：{0}", command);

    public static Wording RunsBeforeNeeded(object? task, object? needed, object? ownTime, object? neededTime) => new(
        "After this change, {0} no longer waits for the run of {1} on its own day. It runs at {2}, and {1} only at "
        + "{3}.",
        "修改后，{0} 不再等待 {1} 当天的执行：它在 {2} 执行，而 {1} 要到 {3} 才执行。",
        task, needed, ownTime, neededTime);

    public static Wording EndsWaiting(object? runs, object? task) =>
        new("This ends {0} that {1} has yet to send.", "{1} 尚未发送的 {0}将不再发送。", runs, task);

    public static Wording RunFor(object? run, object? time) => new("{0} for {1}", "{0}（{1}）", run, time);

    public static Wording ChainRunsStay(bool isPaused, object? runs) => new(
        "The waiting runs from its chain will still be sent{0}: {1}. To drop a run, cancel it.",
        "任务链中等待的执行仍会{0}发送：{1}。如不需要，请取消。",
        isPaused ? new Wording(" when the task is resumed", "在任务恢复后") : Wording.None, runs);

    public static Wording KeepsOldBody(object? time, object? run) => new(
        "The run of {0} has begun, and its attempts keep sending the old body. To send the new one: xcron retry {1}",
        "{0} 的执行已经开始，它的各次尝试仍发送旧的请求体。要发送新的：xcron retry {1}",
        time, run);

    public static readonly Wording OtherFollowers = new("other followers", "其他后续任务");

    public static Wording InYear(DateOnly day) => new("in {0:yyyy}", "{0:yyyy} 年", day);

    public static Wording InMonth(DateOnly day) => new("in {0:yyyy-MM}", "{0:yyyy-MM} 这个月", day);

    public static Wording InWeek(DateOnly day) => new("in the week of {0:yyyy-MM-dd}", "{0:yyyy-MM-dd} 这一周", day);

    public static Wording OnDay(DateOnly day) => new("on {0:yyyy-MM-dd}", "{0:yyyy-MM-dd} 这一天", day);

    public static Wording PauseKeepsEnd(object? until) => new(
        "Somebody had paused this task until {0}, so it resumes by itself then. To prevent that, pause it again.",
        "有人曾把这个任务暂停到 {0}，届时它会自动恢复。要阻止它，请再次暂停。",
        until);

    public static Wording Renamed(object? task) => new(
        "The request no longer declares {0}, which has the same schedule and callback. So that task is renamed, and "
        + "keeps its id and its runs. To get a new task instead, delete it first.",
        "请求不再声明 {0}，而它的时间安排和回调与此相同，所以它被改名，并保留 ID 和执行记录。如果要新建任务，请先删除它。",
        task);

    public static Wording Gap(object? task, object? period) => new(
        "After this change, {0} has no run {1}, and no alert will report that.",
        "修改后，{0} 在 {1}没有执行，也不会有告警。",
        task, period);

    public static Wording GapAtOldTime(object? gap, object? time) =>
        new("{0} It would have run at {1}.", "{0}它原本会在 {1} 执行。", gap, time);

    public static Wording GapAtPastTime(object? gap, object? time) =>
        new("{0} Its time, {1}, has passed.", "{0}新的时间 {1} 已经过去。", gap, time);

    public static Wording SecondRun(
        object? task, object? period, object? time, object? earlier, object? nextDay) => new(
        "After this change, {0} runs a second time {1}, at {2} and with another run id. It has had its run of {3}. "
        + "To avoid that, set start_at to \"{4:O} 00:00\".",
        "修改后，{0} 在 {1}会于 {2} 以新的执行 ID 再执行一次，而它已在 {3} 执行过。要避免重复，"
        + "请把开始时间设为 {4:O} 00:00。",
        task, period, time, earlier, nextDay);

    public static Wording Rarer(object? task, object? before, object? after) => new(
        "After this change, {0} runs less than half as often. Its runs in a year fall from about {1} to {2}, and "
        + "done_within reports only times that are due.",
        "修改后，{0} 的执行次数不到原来的一半，从每年约 {1} 次降到 {2} 次。少掉的执行不会报告逾期。",
        task, before, after);

    public static Wording MoreOften(object? task, object? before, object? after) => new(
        "After this change, {0} runs much more often, and several times a day. Its runs in a year rise from about "
        + "{1} to {2}. Each has its own run id.",
        "修改后，{0} 每天会执行多次，从每年约 {1} 次增加到 {2} 次，每次都有自己的执行 ID。",
        task, before, after);

    public static Wording DismissalLost(object? time, object? task) => new(
        "The run of {0} is dismissed, and {1} no longer has that time. The new times are not dismissed.",
        "{0} 的执行已忽略，但 {1} 不再有这个时间，新的时间没有被忽略。",
        time, task);

    public static Wording OtherCharset(object? charset) => new(
        "The callback's Content-Type says {0}, but xcron sends every body as UTF-8. Write charset=UTF-8, or use only "
            + "ASCII, such as &#26085; in XML.",
        "Content-Type 声明的是 {0}，但 xcron 总是按 UTF-8 发送请求体。请改为 charset=UTF-8，或只使用 ASCII（如 XML 的 &#26085;）。",
        charset);

    public static Wording BackoffTooLong(object? backoff, object? interval) => new(
        "retry.min_backoff is {0} s, but the task runs every {1} s. Retries end when the next run is due, so a failed "
            + "run usually gets none. Use a shorter backoff, or in_order.",
        "首次重试要等待 {0} 秒，而任务每 {1} 秒执行一次。下一次执行到期时重试即结束，所以失败的执行通常不会重试。请缩短等待，或改为按顺序执行。",
        backoff, interval);

    public static Wording PausedFollower(object? predecessor) => new(
        "This follower is paused, so {0} does not start it. Its runs wait, and a resume sends them. It needs no pause "
            + "to run only after {0}.",
        "这个后续任务已暂停，{0} 不会启动它。它的执行会等待，恢复后一并发送。后续任务本来就只在 {0} 之后执行，无需暂停。",
        predecessor);

    public static Wording OldBodyUntilEnd(object? run) => new(
        "Run {0} has begun, and all its attempts send the old body. To send the new one, cancel the run and retry it.",
        "执行 {0} 已经开始，它的各次尝试都发送旧的请求体。要发送新的，请先取消这次执行，再重试。",
        run);

    public static Wording OldBodyInProgress(object? run) => new(
        "An attempt of run {0} is in progress with the old body. If it succeeds, the new body is not sent.",
        "执行 {0} 有一次使用旧请求体的尝试正在进行。如果它成功，新的请求体就不会发送。",
        run);

    public static Wording OldBodyMayBeDone(object? run) => new(
        "The service may have done run {0} with the old body. The next attempt has the same id, so the service may "
        + "ignore it.",
        "服务可能已用旧的请求体完成了执行 {0}。下一次尝试的 ID 不变，服务可能会忽略它。",
        run);

    public static readonly Wording NotRunAgain = new(
        "The task has finished, and its time and body are as before, so it does not run again. To send it, retry it "
        + "or give it a new time.",
        "任务已经结束，时间和请求体都没有变，因此不会再执行。如需发送，请重试，或给它一个新的时间。");

    public static readonly Wording HasBegun = new(
        "The run of the task with this name has already begun, so this call adds no run. For a later run, use another "
            + "name.",
        "同名任务已经开始执行，这次调用不会再增加执行。如需稍后再执行，请换一个名称。");

    public static Wording StartsAgain(object? task, long runs) => new(
        "{0} had finished after {1} {2}. The replace starts it from the beginning, with new run ids. To only change "
        + "it, use updateTask or xcron update.",
        "{0} 在执行 {1} 次后已经结束。替换会让它从头开始，并使用新的执行 ID。如果只想修改它，"
        + "请使用 updateTask 或 xcron update。",
        task, runs, runs == 1 ? "run" : "runs");

    public static Wording ReplaceEnds(object? fields) => new(
        "The replace ends what the request does not have: {0}. To change only some fields, use updateTask or xcron "
        + "update.",
        "替换会去掉请求中没有的内容：{0}。如果只想修改部分字段，请使用 updateTask 或 xcron update。",
        fields);

    public static Wording ReplaceChangesZone(object? before, object? after) =>
        new("The replace changes timezone from {0} to {1}.", "替换会把 timezone 从 {0} 改为 {1}。", before, after);

    public static readonly Wording Rewound = new(
        "The runs that were sent early are sent again at their times, with the same ids. The service must forget "
        + "these ids first, or it will take the runs for repetitions and do nothing.",
        "提前发送过的执行会在各自的时间以相同的 ID 再次发送。服务必须先清除这些 ID，"
        + "否则会把它们当作重复请求而不做处理。");

    public static readonly Wording NotRewound = new(
        "Nothing was rewound: the task does not wait beyond its next run.",
        "无需回退：任务等待的时间没有超过它的下一次执行。");

    public static Wording YearWithoutHolidays(object? year) => new(
        "holiday_cn has no days for {0}, so that year has no holidays.",
        "holiday_cn 中没有 {0} 年的日期，因此该年没有节假日。",
        year);

    public static readonly Wording NoYearPublished = new(
        "No year in holiday_cn is published yet, so the files add no holidays.",
        "holiday_cn 中的年份都尚未公布，因此这些文件不会添加节假日。");
}
