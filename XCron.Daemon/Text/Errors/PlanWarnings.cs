namespace XCron.Daemon.Text.Errors;

/// <summary>What defaults do to a task, and what changes do to the queues and calendars that sets share.</summary>
internal static class PlanWarnings
{
    public static readonly Wording Queue = new("queue", "队列");

    public static readonly Wording Calendar = new("calendar", "日历");

    public static readonly Wording ChooseDayOff = new(
        "To move such runs to a working day, set day_off to \"next\" or \"previous\". If they are not needed, write "
        + "\"skip\".",
        "要把这些执行移到工作日，请把 day_off 设为 \"next\"（顺延）或 \"previous\"（提前）。如果不需要它们，请写明 \"skip\"。");

    public static readonly Wording MoveWithDayOff = new(
        "To move such runs to a working day, set the task's day_off to \"next\" or \"previous\".",
        "要把这些执行移到工作日，请把任务的 day_off 设为 \"next\"（顺延）或 \"previous\"（提前）。");

    public static readonly Wording CannotMove = new(
        "This schedule allows only day_off \"skip\". To move such runs, use a single cron expression, with \"next\" or "
        + "\"previous\".",
        "这个时间规则的 day_off 只能是 \"skip\"。要移动这些执行，请改用单个 cron 表达式，并选择 \"next\" 或 \"previous\"。");

    public static Wording DropsPeriods(object? calendar, object? dates, bool hasMore, object? advice) => new(
        "The task does not run every day, and the calendar \"{0}\" drops its runs of {1}{2}. {3}",
        "这个任务不是每天执行，而日历 \"{0}\" 会跳过它在 {1}{2} 的执行。{3}",
        calendar, dates, hasMore ? new Wording(" and later ones", " 等日期") : Wording.None, advice);

    public static Wording DeclaredBy(object? set, object? kind) => new(
        "The set {0} has declared this {1}. Change its file too, or its next apply undoes this.",
        "任务集 {0} 声明过这个{1}。请同时修改它的文件，否则它的下一次 apply 会撤销这次修改。",
        set, kind);

    public static Wording MayBeDeclaredBy(object? set, object? kind) => new(
        "Tasks of the set {0} use this {1}. xcron cannot know whether the set's file declares it. If so, change the "
        + "file too, or its next apply undoes this.",
        "任务集 {0} 的任务使用这个{1}。xcron 无法知道它的文件是否声明了这个{1}。如果是，请同时修改文件，否则它的下一次 apply 会撤销这次修改。",
        set, kind);

    public static Wording UndoesChange(object? kind, object? by) => new(
        "This undoes the latest change of the {0}, which {1} has made.",
        "这会撤销 {1} 对这个{0}所做的最近一次修改。",
        kind, by);

    public static Wording ReopensDay(DateOnly day, object? task) => new(
        "This reopens {0:O}, which was a day off. So {1} sends its run of that day at once.",
        "这会把休息日 {0:O} 改回工作日，{1} 会立即发送当天的执行。",
        day, task);

    public static Wording MovesRunToPast(DateOnly day, object? task) => new(
        "This moves a run of {1} to {0:O}, where its time has passed. So it is sent at once.",
        "这会把 {1} 的一次执行移到 {0:O}，时间已经过去，所以会立即发送。",
        day, task);
}
