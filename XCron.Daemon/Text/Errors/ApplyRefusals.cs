namespace XCron.Daemon.Text.Errors;

/// <summary>Why an apply or one of its items is refused, and what an apply warns about.</summary>
internal static class ApplyRefusals
{
    public static Wording TooLarge(object? maxBytes) => new(
        "the request or its changes are larger than {0} bytes, the limit of apply; nothing was changed, so split the "
        + "tasks into several sets",
        "请求或它带来的修改超过了 apply 的上限（{0} 字节）。没有做任何修改，请把任务分成多个任务集",
        maxBytes);

    public static readonly Wording KeptChanging = new(
        "the tasks kept changing during this call; nothing was changed, try again",
        "任务在此期间不断变化，没有做任何修改，请重试");

    public static readonly Wording Outdated = new(
        "the cluster has changed since this plan was made, or the request has; nothing was changed, so look at a new "
        + "plan",
        "生成此计划之后，集群或请求已有变化。没有做任何修改，请查看新的计划");

    public static Wording OtherEnv(object? asked, object? own) => new(
        "«env» is \"{0}\", but this node has env = \"{1}\"; nothing was changed, so check the address of the cluster",
        "«env» 是“{0}”，但此节点的 env 是“{1}”。没有做任何修改，请检查集群的地址",
        asked, own);

    public static Wording NoObject(object? item) =>
        new("the item is {0}; must be an object", "该项是 {0}，应为对象", item);

    public static Wording NameTwice(object? kind, object? index) =>
        new("«name» is also that of {0}s[{1}]", "«name» 与 {0}s[{1}] 的名称相同", kind, index);

    public static readonly Wording StaysPaused = new(
        "The queue is paused, and stays so. To resume it, set paused to false.",
        "队列已暂停，并将保持暂停。如需恢复，请把 paused 设为 false。");

    public static readonly Wording DryRunOfCalendar = Wording.Marked(
        "«dry_run» is given for one calendar; must be given for the whole request",
        "«dry_run» 不能用于单个日历，只能用于整个请求");

    public static Wording NothingChanged(object? item, object? error, object? more) =>
        new("{0}: {1}. Nothing was changed{2}", "{0}：{1}。没有做任何修改{2}", item, error, more);

    public static Wording MoreErrors(object? count) =>
        new("; data.errors has this error and {0} more", "。data.errors 中有这个错误和另外 {0} 个", count);

    public static Wording FirstErrors(object? shown, object? all) =>
        new("; data.errors has the first {0} of {1} errors", "。共有 {1} 个错误，data.errors 中是前 {0} 个", shown, all);

    public static Wording RenamedBack(object? task) => new(
        "{0} had this name before, so it is renamed back. It keeps its id and its days. To get a new task instead, "
        + "delete it first.",
        "{0} 以前用过这个名称，因此会改回原名，并保留它的编号和执行记录。如需新任务，请先删除它。",
        task);

    public static Wording BelongsTo(object? path, object? task) =>
        new("«{0}» belongs to {1}", "«{0}» 属于{1}", path, task);

    public static readonly Wording OneTimeTask = new(
        "a one-time task; choose another name, or delete that task",
        "一个一次性任务。请换一个名称，或删除那个任务");

    public static readonly Wording TaskOfNoSet = new(
        "a task of no set; to take it over, apply with adopt",
        "一个不在任何任务集中的任务。如需接管，请使用 adopt");

    public static Wording TaskOfOtherSet(object? set) => new(
        "a task of the set {0}; choose another name, or change its set with updateTask",
        "任务集 {0} 中的任务。请换一个名称，或用 updateTask 修改它的任务集",
        set);

    public static Wording UsesOldName(object? oldName, object? newName) => new(
        "«format» or needs has {0}, which the request renames; write {1} there",
        "«format» 或 needs 中有 {0}，而本请求会给它改名。请在那里写 {1}",
        oldName, newName);

    public static readonly Wording HeadersIgnored = new(
        "The values of headers were not compared, because that needs the role write.",
        "没有比较请求头的值，因为这需要 write 角色。");

    public static readonly Wording HasFinished = new(
        "The task has finished and does not run. Change end_at or max_runs to go on.",
        "任务已结束，不会再执行。如需继续，请修改 end_at 或 max_runs。");

    public static readonly Wording UnseenDependent = new(
        "a renamed task is followed or needed by a task that has no name, or that this key does not see; give that "
        + "task a name, or use a key that sees it",
        "改名的任务被另一个任务跟随或依赖，而那个任务没有名称，或此密钥看不到它。请给它一个名称，或使用能看到它的密钥");

    public static readonly Wording FollowsRenamed = new(
        "It follows or needs a renamed task. Declare it with the new name.",
        "它跟随或依赖一个已改名的任务，请在声明中使用新名称。");

    public static Wording MayBeRename(object? task, object? dropped) => new(
        "This creates {0}, and no longer declares {1}. If that is the same job, give it renamed_from. A new task has "
        + "other run ids, so a day can be done twice.",
        "这会创建 {0}，且不再声明 {1}。如果它们是同一个作业，请加上 renamed_from。新任务的执行 ID 不同，"
        + "同一天的工作可能做两遍。",
        task, dropped);

    public static Wording BothWouldRun(object? tasks, object? first) => new(
        "this new task has the same callback as {0}, which the request no longer declares, so both would run. If it is "
        + "the same job, give it renamed_from with the old name. If it is another job, declare both, or first delete "
        + "the old task: xcron delete {1}",
        "这个新任务的回调与请求不再声明的 {0} 相同，两者都会执行。如果是同一个作业，请加上 renamed_from 并写明旧名称。"
        + "如果是另一个作业，请同时声明两者，或先删除旧任务：xcron delete {1}",
        tasks, first);

    public static Wording MayRenamePaused(object? task) => new(
        "this new task has the same callback as {0}, which is paused and which the request no longer declares. If it "
        + "is the same job, give it renamed_from with the old name, and it stays paused. If it is another job, declare "
        + "both, or first delete the old task: xcron delete {0}",
        "这个新任务的回调与 {0} 相同，而后者已暂停，且请求不再声明它。如果是同一个作业，请加上 renamed_from 并写明旧名称，"
        + "它会保持暂停。如果是另一个作业，请同时声明两者，或先删除旧任务：xcron delete {0}",
        task);

    public static Wording PrunesAll(object? set) => new(
        "«prune» would delete every task of the set {0}, because the request has no tasks; nothing was changed. To "
        + "delete them on purpose, call changeTasks with the action delete and this set, or run: "
        + "xcron delete --set {0}",
        "请求中没有任务，«prune» 会删除任务集 {0} 的全部任务。没有做任何修改。如果确实要删除，请调用 changeTasks，"
        + "action 为 delete 并指定这个 set，或运行：xcron delete --set {0}",
        set);

    public static Wording PrunedHasFollowers(object? followers) => new(
        "prune would delete this task, but other tasks run after it: {0}; list it, or change their format",
        "prune 会删除此任务，但它还有后续任务：{0}。请列出它，或修改它们的 format",
        followers);

    public static Wording OldNameDeclared(object? name) => new(
        "«renamed_from» is {0}, which the request declares too; leave one out",
        "«renamed_from» 是 {0}，但请求也声明了这个名称。请去掉其中一个",
        name);

    public static Wording BothNamesTaken(object? name) => new(
        "«renamed_from» is {0}, but both names have a task; delete one of them",
        "«renamed_from» 是 {0}，但两个名称都已有任务。请删除其中一个",
        name);

    public static Wording TakenOverTwice(object? name) => new(
        "«renamed_from» is {0}, which another task of the request takes over already",
        "«renamed_from» 是 {0}，但请求中的另一个任务已经接管了它",
        name);

    public static readonly Wording NotPeriodic = Wording.Marked(
        "«type» is 2, or format is a timestamp; apply takes only periodic tasks, so use createTask for this one",
        "«type» 是 2，或 format 是一个时间。apply 只接受周期任务，请用 createTask 创建此任务");

    public static Wording OtherSet(object? given, object? set) => new(
        "«set» is {0}; must be the set of the request, {1}, or be left out",
        "«set» 是 {0}，应为请求的任务集 {1}，或者留空",
        given, set);

    public static Wording OtherCalendar(object? prefix) => new(
        "This differs from the stored calendar, which a key that is limited to \"{0}\" cannot change. The tasks "
        + "follow the stored one. Remove the calendar from the file.",
        "它与已保存的日历不同，而仅限于 \"{0}\" 的密钥不能修改日历。任务会使用已保存的日历。请从文件中去掉该日历。",
        prefix);
}
