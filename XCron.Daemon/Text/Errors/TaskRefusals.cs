namespace XCron.Daemon.Text.Errors;

/// <summary>Why the options of a task do not fit each other, or what is stored.</summary>
internal static class TaskRefusals
{
    public static readonly Wording RunsOnce = new("runs only once", "只执行一次");

    public static readonly Wording BelongsToNoSet = new("belongs to no set", "不属于任何任务集");

    public static readonly Wording RunsEvenIfLate = new("always runs, even if late", "即使迟到也会执行");

    public static readonly Wording RunsOnAnyDay = new("runs at its time on any day", "不区分工作日和休息日");

    public static readonly Wording HasOneRun =
        new("has only one run, and its failure sends an alert", "只执行一次，失败时就会告警");

    public static readonly Wording NeedsNoZone = Wording.Marked(
        "«timezone» is given, but a one-time task has no time zone unless its format is a date and time without an "
        + "offset; leave it out",
        "请清除 «timezone»：一次性任务只有在时间不带偏移时才需要时区");

    public static Wording TwoZones(object? given, object? named) => new(
        "«timezone» is {0}, but «format» has the time zone {1}; leave «timezone» out, or use the same one",
        "«timezone» 是 {0}，但 «format» 中的时区是 {1}。请只保留一个，或使两者一致",
        given, named);

    public static Wording NotForOneTime(object? path, object? why) =>
        new("«{0}» is given, but a one-time task {1}; leave it out", "一次性任务{1}，请清除 «{0}»", path, why);

    public static readonly Wording FollowerHasDoneWithin = Wording.Marked(
        "a task with @after has the «done_within» of its chain; set it on the first task of the chain",
        "后续任务沿用任务链的 «done_within»，请在第一个任务上设置");

    public static readonly Wording DelayHasNoTimes = new(
        "a task with @delay has no fixed times; remove it, or use @every",
        "@delay 任务没有固定的时间。请清除此项，或改用 @every");

    public static Wording NoDoneWithin(object? why) =>
        new("«done_within» is set, but {0}", "不能设置 «done_within»：{0}", why);

    public static Wording OnlyReportsCount(object? path) => new(
        "«{0}» is set, but with «async.must_report» only a report makes a run a success; remove one of them",
        "«{0}» 与 «async.must_report» 冲突：此时只有报告才算成功。请去掉其中一个",
        path);

    public static Wording EndHasPassed(object? end, object? now) => new(
        "«end_at» ⟦is {0}, which ⟧has passed; must be later than now⟦, {1}⟧",
        "«end_at»⟦（{0}）⟧已经过去，应晚于现在⟦（{1}）⟧",
        end, now);

    public static Wording StartAfterEnd(object? start, object? end) => new(
        "«start_at» ⟦is {0}; ⟧must be before «end_at»⟦, {1}⟧",
        "«start_at»⟦（{0}）⟧应早于 «end_at»⟦（{1}）⟧",
        start, end);

    public static Wording NotBeforeEnd(object? end) => new(
        "«format»: the expression does not fire between now and «end_at»⟦ ({0})⟧",
        "«format»：从现在到 «end_at»⟦（{0}）⟧，表达式不会触发",
        end);

    public static readonly Wording OnWorkingDays =
        new(" on the working days of its calendar", "（只计日历中的工作日）");

    public static readonly Wording UseLaterEnd = Wording.Marked("; use a later «end_at»", "。请推迟 «end_at»");

    public static Wording GetWithBody(object? path) => new(
        "«{0}» is given, but a GET request has no body; leave one of them out",
        "GET 请求不能带 «{0}»。请清空它，或换一种请求方法",
        path);

    public static readonly Wording GetWithContentHeader = Wording.Marked(
        "«callback.headers» has a Content- header, but a GET request has no body",
        "«callback.headers» 含有 Content- 开头的项，但 GET 请求没有请求体");

    public static readonly Wording SetWithoutName =
        Wording.Marked("set is given, but «name» is not; give the task a name", "任务集中的任务必须有 «name»");

    public static readonly Wording NeedsWithoutOrder = Wording.Marked(
        "«needs» is set, but «in_order» is not; set «in_order» to true, or remove «needs»",
        "«needs» 需要同时开启 «in_order»");

    public static readonly Wording NeedsItself = Wording.Marked(
        "«needs» has the task's own name; remove it, because «in_order» already waits for its earlier times",
        "«needs» 不能包含任务自己，«in_order» 已经会等待之前的执行");

    public static Wording NoOrder(object? why) => new("«in_order» is set, but {0}", "不能开启 «in_order»：{0}", why);

    public static Wording OrderAfterFailure(object? name) => new(
        "only a follower of successes can be in order; remove it, or use the format \"@after {0}\"",
        "只有在 {0} 成功之后执行的后续任务才能按顺序执行",
        name);

    public static readonly Wording OrderUnwatched = Wording.Marked(
        "«done_within» is not, so nobody would hear that the task is stuck; set «done_within», such as \"5h\"",
        "没有 «done_within»，任务卡住时不会有人知道。请先设置它，如 5h");

    public static readonly Wording OrderWithMisfire = Wording.Marked(
        "«misfire» \"skip\" drops missed times; remove «misfire»",
        "«misfire» 设为跳过会丢弃错过的执行，请改用其他选项");

    public static readonly Wording OrderWithOverlap = Wording.Marked(
        "«overlap» is not \"queue\"; remove «overlap», or set it to \"queue\"",
        "«overlap» 必须设为排队等待⟦（queue）⟧");

    public static readonly Wording OrderWithDeadline =
        Wording.Marked("«deadline» drops late times; remove «deadline»", "«deadline» 会丢弃迟到的执行，请清除它");

    public static readonly Wording OrderWithOnlyLatest = Wording.Marked(
        "«only_latest» gives up earlier times; remove «only_latest»",
        "«only_latest» 只要求最近一次成功，会放弃之前的执行");

    public static Wording NotForFollower(object? path) => new(
        "«{0}» is given, but a task with @after has no times of its own, and its runs wait while it is paused or "
        + "busy; leave it out",
        "请清除 «{0}»：后续任务没有自己的执行时间，暂停或繁忙时执行会等待",
        path);

    public static Wording IsSet(object? path) => new("«{0}» is set", "设置了 «{0}»", path);

    public static readonly Wording OverlapSkips = Wording.Marked("«overlap» is \"skip\"", "«overlap» 设为了跳过");

    public static Wording NotForManual(object? what) =>
        new("{0}, but a task with @manual has no schedule; remove it", "{0}，但手动任务没有计划，请清除此项", what);

    public static Wording RetryForWithCount(object? path) => new(
        "«retry.for» and «{0}» are both given; with «retry.for», xcron chooses the attempts and the waits itself, "
        + "so leave one of them out",
        "«retry.for» 不能与 «{0}» 同时设置：前者由 xcron 自行决定尝试次数和间隔",
        path);

    public static Wording NameHasRun(object? task) => new(
        "«name» belongs to task {0}, which has finished, so nothing would run. For another run, send "
        + "\"if_exists\": \"replace\", or use another name",
        "«name» 已被任务 {0} 使用，该任务已经结束，不会再执行。如需再次执行，请加上 \"if_exists\": \"replace\"，或换一个名称",
        task);

    public static Wording ZonesDiffer(object? zone, object? member) => new(
        "«timezone» is not given, and the nodes have different default zones: this one has {0}, and {1} has another. "
        + "Set «timezone», or give all nodes the same default_timezone",
        "没有指定 «timezone»，而各节点的默认时区不同：本节点是 {0}，{1} 则不是。请设置 «timezone»，或为所有节点配置相同的 default_timezone",
        zone, member);

    public static Wording DropsMonth(object? calendar, DateOnly month, bool canMove) => canMove
        ? new(
            "«day_off» is not given, and the calendar \"{0}\" would drop all runs of {1:yyyy-MM}. To move such runs to "
            + "a working day, set it to \"next\" or \"previous\". If they are not needed, set it to \"skip\"",
            "没有指定 «day_off»，日历 \"{0}\" 会跳过 {1:yyyy-MM} 的全部执行。要把它们移到工作日，请设为 \"next\"（顺延）或 "
            + "\"previous\"（提前）。如果不需要它们，请设为 \"skip\"",
            calendar, month)
        : new(
            "«day_off» is not given, and the calendar \"{0}\" would drop all runs of {1:yyyy-MM}. If they are not "
            + "needed, set it to \"skip\". To move them, use a single cron expression with \"next\" or \"previous\"",
            "没有指定 «day_off»，日历 \"{0}\" 会跳过 {1:yyyy-MM} 的全部执行。如果不需要它们，请设为 \"skip\"。"
            + "要移动它们，请改用单个 cron 表达式，并选择 \"next\" 或 \"previous\"",
            calendar, month);

    public static Wording BackoffsReversed(object? max, object? min) => new(
        "«retry.max_backoff» is {0}; must not be less than «retry.min_backoff», {1}",
        "«retry.max_backoff»（{0} 秒）不能小于 «retry.min_backoff»（{1} 秒）",
        max, min);

    public static Wording TooLargeWithRuns(object? bytes, object? maxBytes) => new(
        "the task and the bodies that its open runs keep would have {0} bytes; must have at most {1} to fit into a "
        + "restore, so wait until runs have ended, or cancel them",
        "任务连同未结束执行的请求体将有 {0} 字节，最多允许 {1} 字节。请等待这些执行结束，或取消它们",
        bytes, maxBytes);

    public static Wording TooLarge(object? bytes, object? maxBytes, object? requestBytes, object? extraBytes) => new(
        "the task with its callback and options has {0} bytes; must have at most {1}, which is max_request_bytes "
        + "({2}) plus {3}",
        "任务共有 {0} 字节，最多允许 {1} 字节，即 max_request_bytes（{2}）加 {3}",
        bytes, maxBytes, requestBytes, extraBytes);

    public static readonly Wording NothingToChange =
        Wording.Marked(
            "the request has no field to change⟦; must have at least one besides task_id or name⟧",
            "没有要修改的内容");

    public static Wording OtherType(object? type, object? stored) => new(
        "«type» and format are those of a task of type {0}; must be of type {1}, because you cannot change the type "
        + "of a task",
        "不能修改任务的类型⟦（从 {1} 改为 {0}）⟧",
        type, stored);

    public static Wording MaxRunsReached(object? maxRuns, object? runs) => new(
        "«max_runs» is {0}; must be more than the {1} runs so far",
        "«max_runs» 是 {0}，应大于已执行的 {1} 次",
        maxRuns, runs);

    public static Wording NameOfOtherContent(object? task) => new(
        "«name» belongs to task {0}, which has different content; choose another name⟦, or send the same content. "
        + "To change that task, add \"if_exists\": \"replace\"⟧",
        "«name» 已被任务 {0} 使用，请换一个名称⟦。要修改那个任务，请加上 \"if_exists\": \"replace\"⟧",
        task);

    public static Wording HasBacklog(object? path, object? runs) => new(
        "«{0}» cannot change like this now, because the task is in order and has yet to do {1}; let it catch up, "
        + "or dismiss these runs with skip",
        "现在不能这样修改 «{0}»：任务按顺序执行，还有 {1}未完成。请等它补完，或忽略这些执行",
        path, runs);

    public static Wording WrongLink(bool follows, object? other, object? problem, object? advice) => new(
        "{0} {1}, which {2}; {3}",
        "{0} {1} {2}。请{3}",
        follows
            ? Wording.Marked("«in_order» is set, but «format» follows", "已开启 «in_order»，但 «format» 中的前置任务")
            : Wording.Marked("«needs» has", "«needs» 中的"),
        other,
        problem,
        advice);

    public static Wording BreaksLink(object? task, object? verb, object? other, object? problem, object? link) => new(
        "{0} {1} {2}, which after this change {3}; first remove {4}",
        "{0} {1} {2}，而修改后它{3}。请先{4}",
        task, verb, other, problem, link);

    public static readonly Wording OrderOfFollower = new("in_order from that follower", "关闭那个后续任务的按顺序执行");

    public static readonly Wording NameInNeeds = new("the name from its needs", "解除这个依赖");

    public static Wording BrokenLink(
        object? task, object? verb, object? other, object? problem, object? effect, object? advice) => new(
        "{0} {1} {2}, which {3}. {4}{5}.",
        "{0} {1} {2}，而它{3}。{4}{5}。",
        task, verb, other, problem, effect, advice);

    public static readonly Wording RunsWait = new("Its runs wait until you ", "执行会一直等待，请");

    public static readonly Wording ToCorrect = new("To correct this, ", "请");

    public static readonly Wording UnseenTask = new("a task that this key does not see", "此密钥看不到的任务");

    public static readonly Wording FollowsInOrder = new("has in_order and follows", "按顺序执行，且跟随");

    public static readonly Wording DependsOn = new("needs", "依赖");

    public static readonly Wording NotInOrder = new("is not in order", "没有按顺序执行");

    public static readonly Wording DoesNotExist = new("does not exist", "不存在");

    public static readonly Wording ChainBroken = new("runs after a task that does not exist", "的前置任务不存在");

    public static readonly Wording Unwatched = Wording.Marked("has no «done_within»", "没有设置 «done_within»");

    public static readonly Wording HasOnlyLatest =
        Wording.Marked("has «only_latest», so not each of its runs must succeed", "的 «only_latest» 只要求最近一次成功");

    public static readonly Wording MovesToNextDay = Wording.Marked(
        "runs with «day_off» \"next\", so a day can move past the run that needs it",
        "的 «day_off» 设为顺延，可能被移到依赖它的执行之后");

    public static readonly Wording WaitsInTurn =
        new("waits for it in turn, in a cycle of needs and @after", "反过来又在等待，形成了循环");

    public static readonly Wording OtherCalendar = new(
        "uses a different calendar. So a run on a day off does not wait for the next working day",
        "使用了不同的日历，休息日的执行不会等到下一个工作日");

    public static readonly Wording OrderBoth = Wording.Marked(
        "set «in_order» on the predecessor too, or remove it from the follower",
        "为前置任务也开启 «in_order»，或在后续任务上关闭它");

    public static readonly Wording CreateNeeded =
        Wording.Marked("create or restore the missing task, or change «needs»", "创建或恢复缺少的任务，或修改 «needs»");

    public static readonly Wording WatchNeeded = Wording.Marked(
        "set «done_within» on it, or on the first task of its chain of successes",
        "为它或其任务链的第一个任务设置 «done_within»");

    public static readonly Wording RemoveOnlyLatest = Wording.Marked(
        "remove «only_latest» from it, or from the first task of its chain",
        "修改它或其任务链第一个任务的 «only_latest»");

    public static readonly Wording DoNotMoveLater =
        Wording.Marked("use «day_off» \"skip\" or \"previous\" there", "把它的 «day_off» 改为跳过或提前");

    public static readonly Wording RemoveLink = new("remove one of these links", "去掉其中一个依赖");

    public static readonly Wording UseSameCalendar = Wording.Marked(
        "use the same calendar, with «day_off» \"next\" on the task that waits",
        "使用同一个日历，并把等待方的 «day_off» 设为顺延");

    public static Wording NameTaken(object? task) =>
        new("«name» belongs to task {0}; choose another name", "«name» 已被任务 {0} 使用，请换一个名称", task);

    public static Wording UnknownQueue(object? name) => new(
        "«queue» is {0}, which does not exist; create it⟦ with setQueue⟧, or leave the field out",
        "«queue» {0} 不存在。请先创建它，或留空",
        name);

    public static readonly Wording MayHaveRun = Wording.Marked(
        "«format» is past, and finished tasks of that time were removed before completed_retention was over, for "
        + "example because memory was low, so this one may have run; if it has not, create it with \"+0s\"",
        "«format» 已经过去，而那时结束的任务已被提前清除，所以此任务可能执行过。如果确定没有，请用 \"+0s\" 创建");

    public static Wording NoPredecessor(object? name) => new(
        "«format» follows {0}, but no task has this name; create that task first",
        "«format»：没有名为 {0} 的任务，请先创建它",
        name);

    public static Wording Cycle(object? name) => new(
        "«format» follows {0}, which is this task or runs after it; a chain must have no cycle",
        "«format»：{0} 是此任务本身或它的后续任务，任务链不能形成循环",
        name);

    public static Wording TooManyFollowers(object? name, object? max) =>
        new("{0} already has {1} followers, which is the limit", "{0} 已有 {1} 个后续任务，达到了上限", name, max);

    public static readonly Wording OrderTooEarly = Wording.Marked(
        "«in_order» cannot be switched on yet, because the task has yet to send a run that is dismissed or from "
        + "before «done_within»; set it after that run. If the task is paused, resume it first",
        "暂时不能开启 «in_order»：任务还要发送一次已忽略的、或设置 «done_within» 之前的执行。请在那之后开启；"
        + "若任务已暂停，请先恢复");

    public static readonly Wording BodyStillNeeded = Wording.Marked(
        "«callback.method» cannot become GET while a run with a body of its own is open; wait until that run has "
        + "ended, or cancel it",
        "还有自带请求体的执行未结束，«callback.method» 不能改为 GET。请等它结束，或取消它");

    public static Wording UnknownCalendar(object? name) => new(
        "«calendar» is {0}, which does not exist; create it⟦ with setCalendar⟧ first",
        "«calendar» {0} 不存在，请先创建它",
        name);

    public static readonly Wording PassedWithoutRun = new("has passed without a run", "时间已过，且没有执行");

    public static Wording HasCome(object? run, bool isRunning) => new(
        "has come: run {0} {1}",
        "执行 {0} {1}",
        run, isRunning ? new Wording("has started", "已开始") : new Wording("has ended", "已结束"));

    public static Wording TimeIsOverInRun(object? why) => new(
        "you can no longer change the time of this one-time task, because it {0}; nothing was changed. For a later "
        + "time, delete the task and create it again⟦. With retry.for, retryRun sends its next attempt now⟧",
        "不能再修改这个一次性任务的时间：{0}。如需推迟，请删除任务后重新创建⟦。有 retry.for 时，retryRun 会马上发送下一次尝试⟧",
        why);

    public static Wording TimeIsOver(object? why) => new(
        "you can no longer change the time of this one-time task, because it {0}; nothing was changed⟦. To run it "
        + "again, call runTask⟧",
        "不能再修改这个一次性任务的时间：{0}。如需再执行一次，请使用“立即执行”⟦（runTask）⟧",
        why);

    public static readonly Wording NeededCameLater = new(
        "a task that this one needs or follows was created or changed only after it; send this one again, and list "
        + "each task after those that it needs",
        "此任务依赖或跟随的任务在它之后才被创建或修改。请重新发送此任务，并把每个任务排在它依赖的任务之后");

    public static Wording ReplacedIsRunning(object? task) => new(
        "a run of task {0}, which has this name, is in progress, so the task cannot be replaced; nothing was changed. "
        + "Wait until the run has ended, or call cancelRun",
        "使用此名称的任务 {0} 正在执行，不能替换，没有做任何修改。请等待执行结束，或调用 cancelRun",
        task);

    public static readonly Wording RewindOfFollower = Wording.Marked(
        "«rewind» is true, but the task runs after another one; rewind the first task of its chain",
        "«rewind» 不能用于后续任务，请对任务链的第一个任务使用它");

    public static readonly Wording RewindWithWrongClock = Wording.Marked(
        "«rewind» is true, but the clock of this node is years behind; correct the clock instead",
        "不能使用 «rewind»：本节点的时钟落后了数年，请先校正时钟");

    public static readonly Wording OtherRevision = Wording.Marked(
        "«if_revision» is not the revision of the task, which has changed since; read it again with queryTask",
        "«if_revision» 不是任务当前的 revision，任务在读取之后已被修改；请用 queryTask 重新读取");

    public static readonly Wording RewindNotAlone = Wording.Marked(
        "«rewind» is true; must be the only field besides task_id or name",
        "«rewind» 为 true 时，除 task_id 或 name 外不能有其他字段");

    public static readonly Wording PeriodicIfPast = Wording.Marked(
        "«if_past» is \"run\", but a periodic task begins with its next run; leave it out, and use runTask with "
        + "scheduled_time for a past one",
        "«if_past» 是 \"run\"，但周期任务从下一次执行开始。请去掉它；要补做过去的执行，"
        + "请用带 scheduled_time 的 runTask");

    public static readonly Wording RenameOutsideApply = Wording.Marked(
        "«renamed_from» is given, but only apply takes it; use apply, or rename with updateTask",
        "只有 apply 接受 «renamed_from»。请使用 apply，或用 updateTask 改名");

    public static readonly Wording ReplaceWithoutName = Wording.Marked(
        "«if_exists» is \"replace\", but «name» is not given",
        "«if_exists» 是 \"replace\"，但没有给出 «name»");

    public static Wording NotInUpdate(object? path, object? advice) =>
        new("an update cannot change «{0}»; {1}", "修改任务时不能更改 «{0}»：{1}", path, advice);

    public static readonly Wording OptionOfCreate = new("it is an option of a create", "它是创建时的选项");

    public static readonly Wording OptionOfApply = new(
        "it is an option of apply; to rename a task here, send its task_id and the new name",
        "它是 apply 的选项。要在这里改名，请发送任务的 task_id 和新名称");

    public static Wording CannotReset(object? path, object? expected) => new(
        "«{0}» is null; must be {1}. In an update, null resets a field, so leave out the fields that you do not want "
        + "to change",
        "«{0}» 不能是 null。请填写：{1}。修改任务时，null 表示恢复默认值，所以不想修改的字段请不要发送",
        path, expected);

    public static Wording OrderOfOneTime(object? path) => new(
        "«{0}» is set, but a one-time task has only one run; remove it, or use type 1 with a cron expression, "
        + "done_within, in_order and max_runs 1",
        "一次性任务只执行一次，不能设置 «{0}»。请清除它，或改用周期任务，并设置 done_within、in_order，"
        + "把 max_runs 设为 1",
        path);

    public static readonly Wording DryRunOfItem = Wording.Marked(
        "«dry_run» is given for one task; must be given for the whole request, if that call takes it",
        "«dry_run» 不能用于单个任务。如果该操作支持它，请用于整个请求");

    public static Wording TooLargeWithBodies(object? bytes, object? maxBytes) => new(
        "the task and the bodies that it keeps for its runs would have {0} bytes; must have at most {1} to fit into a "
        + "restore",
        "任务连同为其执行保留的请求体将有 {0} 字节，最多允许 {1} 字节，否则无法恢复",
        bytes, maxBytes);
}
