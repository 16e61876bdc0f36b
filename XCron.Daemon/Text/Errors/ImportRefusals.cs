namespace XCron.Daemon.Text.Errors;

/// <summary>Why an import or one of its lines is refused, and what an import warns about.</summary>
internal static class ImportRefusals
{
    public static readonly Wording OneDryRun = new(
        "this node is already checking an import, and has memory for only one; try again",
        "本节点正在检查另一次导入，而内存只够检查一次，请重试");

    public static Wording CannotReplace(object? task, object? why) => new(
        "\"{0}\" cannot be replaced, and the tasks linked to it stay as they are: {1}",
        "不能替换 \"{0}\"，与它相连的任务也保持不变：{1}",
        task, why);

    public static readonly Wording TooManyDebts = new(
        "it has more outstanding runs than it can list; dismiss the oldest first",
        "它逾期未完成的执行多得无法一一列出，请先忽略最早的");

    public static Wording WithRunsOfBoth(object? why) =>
        new("with the runs of both, {0}", "合并两者的执行后，{0}", why);

    public static Wording NameStillNeeded(object? name, object? task) => new(
        "it is called \"{0}\" here, and task {1} follows or needs that name; delete that task first",
        "它在这里名为 \"{0}\"，而任务 {1} 跟随或依赖这个名称。请先删除那个任务",
        name, task);

    public static Wording ReplacesRenamed(object? task, object? replaced) => new(
        "\"{0}\" replaces \"{1}\", which is the same task under another name. Before you resume it, apply its set "
        + "again or restart the application that declares it.",
        "\"{0}\" 替换了 \"{1}\"，两者是名称不同的同一个任务。恢复它之前，请重新应用它的任务集，或重启声明它的应用。",
        task, replaced);

    public static Wording MayLackMakeUps(object? task) => new(
        "\"{0}\" has had runs by hand, and no longer remembers all its runs. If one made up a time from before the "
        + "task was declared again, dismiss that time before you resume the task.",
        "\"{0}\" 有过手动执行，且已不再保留全部执行记录。如果其中某次补做了重新声明任务之前的时间，"
        + "请在恢复任务前忽略那个时间。",
        task);

    public static Wording BadValues(object? line) => new(
        "«{0}.before» and {0}.after must be strings that contain a JSON object",
        "«{0}.before» 和 {0}.after 必须是含有 JSON 对象的字符串",
        line);

    public static readonly Wording Cycle = new(
        "the task runs after itself, directly or through others; a chain must have no cycle",
        "任务直接或间接地跟随它自己，任务链不能形成循环");

    public static Wording NotFailed(object? run) =>
        new("«{0}.status» must be failed", "«{0}.status» 必须是 failed", run);

    public static readonly Wording MayLackOthers = new(
        "the task was not imported, because the file is cut off and may lack tasks of its chain or jobs of its queue",
        "没有导入该任务，因为文件被截断，可能缺少它的任务链中的任务或它的队列中的作业");

    public static readonly Wording LacksJob = new(
        "the task was not imported, because the line of a job that holds a slot of its queue was refused",
        "没有导入该任务，因为占用其队列名额的一个作业所在的行被拒绝了");

    public static readonly Wording LacksFollowers = new(
        "Other tasks ran after this one, but the file has none of them.",
        "此任务原有后续任务，但文件中一个也没有。");

    public static readonly Wording AllRestored = new(
        "All tasks are restored. If status still says that tasks are lost, use xcron accept-loss.",
        "所有任务都已恢复。如果状态仍显示有任务丢失，请使用 xcron accept-loss。");

    public static readonly Wording DamagedGzip = new(
        "the file is damaged: it is named as gzip, but is cut off or not valid gzip",
        "文件已损坏：它标明为 gzip，但被截断或不是有效的 gzip");

    public static readonly Wording DamagedUtf16 = new(
        "the file is damaged: it begins like UTF-16, but is not valid UTF-16",
        "文件已损坏：它以 UTF-16 开头，但不是有效的 UTF-16");

    public static readonly Wording NotText = new(
        "the line is not text in UTF-8. gzip needs the header Content-Encoding: gzip, and UTF-16 a byte order mark",
        "该行不是 UTF-8 文本。gzip 需要请求头 Content-Encoding: gzip，UTF-16 需要字节顺序标记");

    public static readonly Wording LineCutOff =
        new("the file is cut off in this line, which is not JSON", "文件在这一行被截断，该行不是 JSON");

    public static Wording LineTooLong(object? maxBytes, object? requestBytes) => new(
        "the line is too long; must have at most {0} bytes, which follows from max_request_bytes ({1})",
        "该行过长，最多允许 {0} 字节，这由 max_request_bytes（{1}）决定",
        maxBytes, requestBytes);

    public static readonly Wording NewestBackup = new("a backup of this release", "本版本的备份");

    public static Wording NewerVersion(object? version, object? max) => new(
        "the backup has version {0}; must be at most {1}, so use the release of xcron that wrote it, or a later one",
        "备份的版本是 {0}，最高只支持 {1}。请使用写出它的 xcron 版本，或更新的版本",
        version, max);

    public static readonly Wording FirstLineMissing =
        new("this is the last line of a backup, but its first line is missing", "这是备份的最后一行，但缺少它的第一行");

    public static Wording OtherCount(object? written, object? kind, object? found) => new(
        "the backup was written with {0} {1}, but has {2}; lines were lost or added",
        "备份写出时有 {0} 个 {1}，现在却有 {2} 个，有行丢失或被添加",
        written, kind, found);

    public static Wording SavedError(object? error) => new(
        "this is not a backup or an export, but the error that xcron returned when the file was saved; save it again "
        + "with curl --fail: {0}",
        "这不是备份或导出文件，而是保存文件时 xcron 返回的错误。请用 curl --fail 重新保存：{0}",
        error);

    public static Wording ChainTooLarge(object? bytes, object? maxBytes) => new(
        "the chain and its runs have {0} bytes; must have at most {1}",
        "任务链连同其执行共有 {0} 字节，最多允许 {1} 字节",
        bytes, maxBytes);

    public static Wording TaskTooLarge(object? bytes, object? maxBytes) => new(
        "the task and its runs have {0} bytes; must have at most {1}, so remove body_text from some of its open_runs",
        "任务连同其执行共有 {0} 字节，最多允许 {1} 字节。请从部分 open_runs 中去掉 body_text",
        bytes, maxBytes);

    public static Wording IdTaken(object? id) => new(
        "«task_id» {0} belongs to a task with different content; an import does not overwrite tasks",
        "«task_id» {0} 属于一个内容不同的任务，导入不会覆盖任务",
        id);

    public static Wording NameTaken(object? name) =>
        new("«name» \"{0}\" belongs to another task; must be free", "«name» \"{0}\" 已被另一个任务使用", name);

    public static Wording CalendarDiffers(object? name) => new(
        "the calendar \"{0}\" exists with other dates; an import does not overwrite calendars",
        "日历 \"{0}\" 已存在，且日期不同，导入不会覆盖日历",
        name);

    public static Wording QueueDiffers(object? name) => new(
        "the queue \"{0}\" exists with other settings; an import does not overwrite queues",
        "队列 \"{0}\" 已存在，且设置不同，导入不会覆盖队列",
        name);

    public static Wording UnknownQueue(object? name) => new(
        "«task.queue» is \"{0}\", which does not exist; create it with setQueue first",
        "«task.queue» \"{0}\" 不存在，请先用 setQueue 创建它",
        name);

    public static Wording TooManyQueues(object? name, object? max) => new(
        "the queue \"{0}\" does not fit: there are already {1}, which is the limit",
        "无法加入队列 \"{0}\"：已有 {1} 个队列，达到了上限",
        name, max);

    public static Wording FollowerRefused(object? task) => new(
        "\"{0}\" was not imported, because the line of a task that runs after it was refused; correct or remove that "
        + "line, and import the file again",
        "没有导入 \"{0}\"，因为它的一个后续任务所在的行被拒绝了。请改正或删除那一行，再重新导入",
        task);

    public static Wording ChainRefused(object? task) => new(
        "\"{0}\" was not imported, because another line of its chain was refused",
        "没有导入 \"{0}\"，因为它的任务链中有另一行被拒绝了",
        task);

    public static Wording ReplacedIsRunning(object? task) => new(
        "\"{0}\" was not imported, because a task that its chain replaces is running; pause that task, and wait for "
        + "its run or cancel it",
        "没有导入 \"{0}\"，因为它的任务链要替换的一个任务正在执行。请暂停那个任务，再等待或取消它的执行",
        task);

    public static Wording ReplacedInBackfill(object? task) => new(
        "\"{0}\" was not imported, because a task that its chain replaces is in a backfill; wait for that backfill, "
        + "or cancel it",
        "没有导入 \"{0}\"，因为它的任务链要替换的一个任务正在补跑。请等待或取消补跑",
        task);

    public static Wording ChainKeptChanging(object? task) => new(
        "\"{0}\" was not imported, because its chain keeps changing; pause the chain, and import the file again",
        "没有导入 \"{0}\"，因为它的任务链不断变化。请暂停任务链，再重新导入",
        task);

    public static Wording StaysAsItIs(bool isQueue, object? name) => new(
        "The {0} \"{1}\" differs from the one in the file, and stays as it is.",
        "{0} \"{1}\" 与文件中的不同，将保持不变。",
        isQueue ? new Wording("queue", "队列") : new Wording("calendar", "日历"), name);

    public static Wording CutOff(object? line) => new(
        "the backup is cut off after line {0}: its last line is missing",
        "备份在第 {0} 行之后被截断，缺少最后一行",
        line);

    public static Wording ImportWholeFile(object? cause, object? progress) =>
        new("{0}; before that, {1}; import the whole file", "{0}。在此之前，{1}。请导入完整的文件", cause, progress);

    public static Wording Imported(object? created, object? unchanged, object? failed) => new(
        "{0} tasks were created, {1} were unchanged and {2} failed",
        "已创建 {0} 个任务，{1} 个没有变化，{2} 个失败",
        created, unchanged, failed);

    public static Wording WouldImport(object? created, object? unchanged, object? failed) => new(
        "{0} tasks would be created, {1} unchanged and {2} refused",
        "将创建 {0} 个任务，{1} 个没有变化，{2} 个被拒绝",
        created, unchanged, failed);

    public static readonly Wording EmptyFile =
        new("The file is empty, so nothing was imported.", "文件是空的，没有导入任何内容。");

    public static Wording Stopped(bool isDryRun, object? line, object? progress, object? cause) => new(
        "the import {0} at line {1}: {3}; before that, {2}; you can repeat the import",
        "导入{0}在第 {1} 行：{3}。在此之前，{2}。可以重新导入",
        isDryRun ? new Wording("would stop", "将停止") : new Wording("stopped", "已停止"), line, progress, cause);

    public static readonly Wording RestNotWritten = new("the rest was not written", "其余的没有写入");

    public static Wording LinesRejected(object? failed, object? lines, object? line, object? error) => new(
        "{0} of {1} lines were rejected; the first is line {2}: {3}; see data for the others",
        "{1} 行中有 {0} 行被拒绝。首先是第 {2} 行：{3}。其余的见 data",
        failed, lines, line, error);

    public static Wording BadBody(object? path, object? why, object? expected) =>
        new("«{0}» {1}; must be {2}", "«{0}» {1}。请填写：{2}", path, why, expected);

    public static readonly Wording NoBody = new("does not hold a body", "不含有效的请求体");

    public static Wording BodyTooDeep(object? maxDepth) =>
        new("is nested deeper than {0}", "的嵌套超过 {0} 层", maxDepth);

    public static readonly Wording TwoBodies = Wording.Marked(
        "«body_text» and a body in task.callback are both given; use only one of them",
        "«body_text» 和 task.callback 中的请求体不能同时给出，请只保留一个");

    public static readonly Wording BadExpect = Wording.Marked(
        "«expect_text» must hold a JSON object, and task.callback must then have no expect",
        "«expect_text» 必须含有 JSON 对象，且此时 task.callback 不能有 expect");

    public static readonly Wording NoIfExists = Wording.Marked(
        "«task.if_exists» is given, but an import replaces no tasks",
        "不能给出 «task.if_exists»，因为导入不会替换任务");

    public static readonly Wording Reformatted = new(
        "The file was reformatted. The bodies of callbacks were imported without white space, and the tool may have "
        + "rewritten their numbers. A backup keeps the exact bytes.",
        "文件被重新排版过。回调的请求体导入时去掉了空白，其中的数字也可能被工具改写。备份则会保留原始字节。");

    public static Wording HasOtherName(object? task, object? name) => new(
        "\"{0}\" exists under the name \"{1}\", and both would run; restore with replace, or delete that task",
        "\"{0}\" 已以名称 \"{1}\" 存在，两者都会执行。请在恢复时使用 replace，或删除那个任务",
        task, name);

    public static Wording DoneTooEarly(
        object? task, object? times, object? awaited, object? time, object? command) => new(
        "{0} has already done {1}, but the restore makes {2} of {3} due, which should have come first. When that is "
        + "done, repeat the later work if it depends on it: {4}",
        "{0} 已完成 {1}，但恢复之后，本应在先的 {2} 在 {3} 的执行又到期了。等它完成后，如果之后的工作依赖它，请重做："
        + "{4}",
        task, times, awaited, time, command);

    public static readonly Wording DebtsWithoutLedger =
        Wording.Marked("«debts» is given, but ledger is not", "给出了 «debts»，却没有 ledger");

    public static readonly Wording KeptUntilIgnored = new(
        "kept_until is ignored for tasks whose state is not failed.",
        "对于 state 不是 failed 的任务，kept_until 会被忽略。");

    public static readonly Wording HeldIgnored = new(
        "held is ignored for the open runs of tasks whose state is not paused.",
        "对于 state 不是 paused 的任务，未结束执行的 held 会被忽略。");

    public static readonly Wording ImpossibleTime = new("the task has a time that no task has", "任务含有不可能的时间");

    public static Wording TooManyByHand(object? max) =>
        new("«runs_by_hand» must be at most run_sequence ({0})", "«runs_by_hand» 不能大于 run_sequence（{0}）", max);

    public static readonly Wording FinishedWithWork = new(
        "the task is finished; must have no due_time, queued_time or open_runs",
        "任务已结束，不能有 due_time、queued_time 或 open_runs");

    public static readonly Wording HeldWithoutPause = Wording.Marked(
        "«open_runs» has a run that is held; state must be paused",
        "«open_runs» 中有被暂停拦住的执行，state 必须是 paused");

    public static readonly Wording KeptWithoutFailure =
        Wording.Marked("«kept_until» is given; state must be failed", "给出了 «kept_until»，state 必须是 failed");

    public static Wording BadTakenTimes(object? max) => new(
        "«taken_times» must be sorted, must not overlap, and must be at most {0}",
        "«taken_times» 必须有序、互不重叠，且最多 {0} 项",
        max);

    public static Wording UnresolvedTooEarly(object? version) =>
        new("«unresolved_times» needs the cluster version {0}", "«unresolved_times» 需要集群版本 {0}", version);

    public static Wording TooManyTimes(object? count, object? max) =>
        new("«debts» has {0} times; must be at most {1}", "«debts» 有 {0} 个时间，最多允许 {1} 个", count, max);

    public static readonly Wording UnsortedDebts = Wording.Marked(
        "«debts» must be sorted by scheduled_time, and have each time once",
        "«debts» 必须按 scheduled_time 排序，且每个时间只出现一次");

    public static readonly Wording BadOlderDebts = Wording.Marked(
        "«ledger.older_count» needs ledger.older_until and a first debt that is not dismissed",
        "«ledger.older_count» 需要 ledger.older_until，且 debts 的第一项不能是已忽略的");

    public static Wording BadOwnBodies(object? max) => new(
        "«own_bodies» must have each scheduled_time once, and at most {0}",
        "«own_bodies» 中每个 scheduled_time 只能出现一次，且最多 {0} 项",
        max);

    public static Wording BadOwnBody(object? bytes, object? maxBytes) => new(
        "«own_bodies.body_text» has {0} bytes; must have 1 to {1}",
        "«own_bodies.body_text» 有 {0} 字节，应为 1 到 {1} 字节",
        bytes, maxBytes);

    public static readonly Wording BadOwnFailure = Wording.Marked(
        "«own_bodies.failure» must be a failed run with own_body and the same scheduled_time",
        "«own_bodies.failure» 必须是带有 own_body、且 scheduled_time 相同的失败执行");

    public static Wording OwnBodyMissing(object? run) => new(
        "run {0} has own_body; «own_bodies» must have its scheduled_time",
        "执行 {0} 带有 own_body，«own_bodies» 中必须有它的 scheduled_time",
        run);

    public static Wording TooManyOfBackfill(object? count) => new(
        "«open_runs» has {0} runs of a backfill; must be at most 1",
        "«open_runs» 中有 {0} 次补跑的执行，最多允许 1 次",
        count);

    public static Wording TooManyRuns(object? count, object? max) => new(
        "«open_runs» has {0} runs; must be at most {1}",
        "«open_runs» 中有 {0} 次执行，最多允许 {1} 次",
        count, max);

    public static Wording BadSequence(object? run, object? max) => new(
        "«open_runs» has run {0}; must be from 1 to run_sequence ({1})",
        "«open_runs» 中有执行 {0}，其序号应在 1 到 run_sequence（{1}）之间",
        run, max);

    public static Wording RunTwice(object? run) =>
        new("«open_runs» has run {0} twice", "«open_runs» 中的执行 {0} 出现了两次", run);

    public static Wording TooManyOpenByHand(object? count, object? max) => new(
        "«open_runs» has {0} runs by hand; must be at most runs_by_hand ({1})",
        "«open_runs» 中有 {0} 次手动执行，不能多于 runs_by_hand（{1}）",
        count, max);

    public static Wording ImpossibleRun(object? run) => new(
        "«open_runs» has run {0} with a time or an attempt that no run has",
        "«open_runs» 中的执行 {0} 含有不可能的时间或尝试次数",
        run);

    public static Wording TooManyFailures(object? run, object? failures, object? max) => new(
        "failures of run {0} is {1}; must be at most attempt ({2})",
        "执行 {0} 的 failures 是 {1}，不能大于 attempt（{2}）",
        run, failures, max);

    public static Wording ImpossibleJob(object? run) => new(
        "the job of run {0} has an accept_time; must not be revoked, or stop and be retried",
        "执行 {0} 的作业有 accept_time，因此不能已被撤销，也不能既在停止又要重试",
        run);

    public static Wording TooManyBackfills(object? max) => new(
        "«backfill.all» must have at most {0} elements, and only the last can have times",
        "«backfill.all» 最多允许 {0} 项，且只有最后一项可以有 times",
        max);

    public static readonly Wording BadBackfill = Wording.Marked(
        "the last of «backfill.all» must have sorted times that fit total and done, and a step among its steps",
        "«backfill.all» 最后一项的 times 必须有序并与 total 和 done 相符，step 必须是它的步骤之一");

    public static readonly Wording BadSettledTimes = Wording.Marked(
        "each list of «settled_times» must be sorted and must not overlap, and a row has step and more or neither",
        "«settled_times» 的每个列表必须有序、互不重叠，且每一行的 step 和 more 要么都有，要么都没有");
}
