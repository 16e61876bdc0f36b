namespace XCron.Daemon.Text.Errors;

/// <summary>Why a schedule, a time or a time zone is refused.</summary>
internal static class ScheduleRefusals
{
    public static readonly Wording OneTime = new(
        "a unix timestamp in seconds with exactly 10 digits, a date and time such as "
        + "\"2030-12-24T08:00:00+08:00\", or a delay such as \"+30m\", \"+1h30m\" or \"PT45S\" (units d, h, m, s in "
        + "this order, each at most once)",
        "10 位的 Unix 秒数、日期和时间（如 2030-12-24T08:00:00+08:00），或延迟（如 +30m、+1h30m）");

    public static readonly Wording TooFarAway =
        new("is too far away; must be by the unix time 9999999999, in the year 2286", "太遥远，不能晚于 2286 年");

    public static Wording WithinRetention(long seconds) => new(
        "even with if_past it must be within completed_retention, {0}, because its task may have run and "
        + "been removed",
        "即使设置了 if_past，也不能超过 completed_retention（{0}），因为该任务可能已执行并被清除",
        Lengths.Of(seconds));

    public static Wording NotInThePast(object? seconds) => new(
        "must not be more than {0} seconds in the past⟦, except in a create with \"if_past\": \"run\"⟧",
        "最多只能比现在早 {0} 秒⟦，除非创建时带上 \"if_past\": \"run\"⟧",
        seconds);

    public static Wording Past(object? time, long secondsAgo, object? rule, object? now) => new(
        "«format» ⟦is {0}, which ⟧was {1} ago; {2}⟦ (now is {3})⟧",
        "«format»⟦（{0}）⟧已经过去 {1}，{2}⟦（现在是 {3}）⟧",
        time, Lengths.Of(secondsAgo), rule, now);

    public static Wording OfExpression(object? what) => new("expression {0}.", "表达式{0}。", what);

    public static Wording Range(object? min, object? max) => new("{0} to {1}", "{0} 到 {1}", min, max);

    public static Wording RangeOrNames(object? min, object? max, object? first, object? last) =>
        new("{0} to {1} or {2} to {3}", "{0} 到 {1} 或 {2} 到 {3}", min, max, first, last);

    public static Wording MisplacedQuestionMark(object? text, object? dialect) => new(
        "has {0}, but {1} takes ? only as a whole day field; write *",
        "是 {0}，但 {1} 只允许 ? 单独用于日或星期，请改为 *",
        text, dialect);

    public static readonly Wording BeforeLastExample =
        new("L-3 for three days before the last one", "L-3 表示最后一天的前三天");

    public static readonly Wording NthExample = new("fri#3 for the third Friday", "fri#3 表示第三个周五");

    public static Wording WrongSignNumber(object? text, object? min, object? max, object? example) => new(
        "has {0}, where the number after the sign must be {1} to {2}, such as {3}",
        "是 {0}，符号后的数字应为 {1} 到 {2}，例如 {3}",
        text, min, max, example);

    public static Wording OutOfRange(object? text, object? range, object? hint) =>
        new("has {0}, which is out of range; must be {1}{2}", "中的 {0} 超出范围，应为 {1}{2}", text, range, hint);

    public static readonly Wording YearIsSeventh =
        new("; a year is the seventh field, so write the second first", "；年是第七个字段，请在最前面写上秒");

    public static readonly Wording TakesNoNames = new("takes no names", "只接受数字");

    public static Wording TakesNames(object? names) =>
        new("has three-letter names only: {0}", "只接受三个字母的缩写：{0}", names);

    public static Wording JenkinsHash(object? text) => new(
        "has {0}: the H of Jenkins is not supported; write a value, or * before a step, and spread the runs with "
        + "the option «jitter»",
        "是 {0}：不支持 Jenkins 的 H。请写具体的值或 *，并用 «jitter» 错开执行",
        text);

    public static readonly Wording LastWithoutDay = new(
        "has 'L' without a day; write friL for the last Friday of the month, or sat for every Saturday",
        "中的 L 缺少星期。每月最后一个周五写作 friL，每个周六写作 sat");

    public static readonly Wording NearestWithoutDay = new(
        "has 'W' without a day; write 15W for the weekday nearest the 15th, or mon-fri as day-of-week",
        "中的 W 缺少日期。离 15 日最近的工作日写作 15W，周一到周五请在星期字段写 mon-fri");

    public static Wording UnknownName(object? text, object? range, object? names) =>
        new("has {0}; must be {1}; this field {2}", "不能是 {0}，应为 {1}；该字段{2}", text, range, names);

    public static Wording NoStep(object? text) => new(
        "has {0}, where a step must be a number after the slash, such as */5",
        "是 {0}，斜杠后的步长应为数字，如 */5",
        text);

    public static Wording StepOfZero(object? text) =>
        new("has {0}, a step of 0; must be 1 or more, or left out with its slash", "是 {0}，步长不能为 0", text);

    public static Wording BackwardRange(object? name, object? text, object? range, object? forward) => new(
        "{0} field {1} never fires: the range {2} runs backwards; write {3}.",
        "{0}字段 {1} 永远不会触发：范围 {2} 写反了，请改为 {3}。",
        name, text, range, forward);

    public static Wording NoValue(object? text, object? range) =>
        new("has {0}, where a value is missing; must be {1}, or *", "是 {0}，缺少一个值，应为 {1} 或 *", text, range);

    public static Wording RandomTime(object? text) => new(
        "has {0}: random times (~) are not supported; use a value, or the option «jitter»",
        "是 {0}：不支持随机时间（~）。请写具体的值，或使用 «jitter»",
        text);

    public static Wording NotAscii(object? text, object? character, object? range) => new(
        "has {0}, where U+{1:X4} is not ASCII; must be *, or {2}",
        "是 {0}，其中 U+{1:X4} 不是半角字符，应为 * 或 {2}",
        text, character, range);

    public static Wording Unreadable(object? text, object? rest, object? range) => new(
        "has {0}, where {1} cannot be read; must be *, {2}, ranges such as a-b, steps such as */n or a-b/n, or a "
        + "list of these with commas",
        "是 {0}，其中 {1} 无法识别。可以写 *、{2}、范围（a-b）、步长（*/n 或 a-b/n），或用逗号分隔的列表",
        text, rest, range);

    public static Wording OfField(object? name, object? what) => new("{0} field {1}.", "{0}字段{1}。", name, what);

    public static readonly Wording Macros = new(
        "@yearly, @annually, @monthly, @weekly, @daily, @midnight, @hourly, @every, @delay, @after and @manual",
        "@yearly、@annually、@monthly、@weekly、@daily、@midnight、@hourly、@every、@delay、@after、@manual");

    public static Wording TooLong(object? length, object? max) =>
        new("is {0} characters long; must be at most {1}", "有 {0} 个字符，最多允许 {1} 个", length, max);

    public static Wording NoExpression(object? fields, object? macros) => new(
        "is empty; must be five fields ({0}), six (second first), or one of {1}",
        "为空。请写五个字段（{0}）、六个字段（秒在最前），或 {1} 之一",
        fields, macros);

    public static Wording NearZone(object? zone) => new(", perhaps {0}", "，也许是 {0}", zone);

    public static Wording OrZone(object? zones, object? other) => new("{0} or {1}", "{0} 或 {1}", zones, other);

    public static readonly Wording ZoneExample = new(", such as Asia/Shanghai or UTC", "，如 Asia/Shanghai 或 UTC");

    public static Wording UnknownZone(object? zone, object? hint) => new(
        "«timezone» {0} is not known on this machine; must be an IANA time zone{1}.",
        "找不到 «timezone» {0}。请填写标准的时区名称{1}。",
        zone, hint);

    public static Wording WrongAfter(object? text) => new(
        "has {0} after @after; must be a task's name, alone or with fails or ends",
        "中 @after 之后是 {0}，应为任务名称，后面可以加 fails 或 ends",
        text);

    public static readonly Wording Reboot = new(
        "has @reboot, which xcron does not support because a cluster does not reboot; use times",
        "不能使用 @reboot，因为集群不会整体重启。请指定时间");

    public static Wording UnknownMacro(object? macro, object? macros) =>
        new("has the unknown macro {0}; must be one of {1}", "中的 {0} 无法识别，应为 {1} 之一", macro, macros);

    public static Wording TextAfterMacro(object? text, object? macro) =>
        new("has {0} after {1}; must be only the macro", "中 {1} 之后多了 {0}，请删除", text, macro);

    public static readonly Wording AtRunsOnce = new(
        "has at(), which runs once; use type 2 with the date and time as its format",
        "中的 at() 只执行一次，请改为创建一次性任务");

    public static Wording UnknownWrapper(object? wrapper) => new(
        "has the unknown wrapper {0}; must be quartz() for Quartz and xxl-job, spring(), or cron() or rate() for "
        + "AWS",
        "中的 {0} 无法识别，应为 quartz()（Quartz 和 xxl-job）、spring()，或 AWS 的 cron()、rate()",
        wrapper);

    public static Wording NotClosed(object? wrapper) =>
        new("begins with {0}( and must end with a closing parenthesis", "以 {0}( 开头，但缺少右括号", wrapper);

    public static readonly Wording WrappedManual =
        new("has @manual in spring(); write it without the wrapper", "中的 @manual 不能放在 spring() 里");

    public static readonly Wording HasCommand = Wording.Marked(
        "has a command after its five fields; leave it out, and let «callback.url» start the work",
        "的五个字段之后带有命令。请删除命令，改由 «callback.url» 启动工作");

    public static Wording InYear(object? year) => new(" in year {0}", "、年为 {0}", year);

    public static Wording NoSuchDay(
        object? zone, object? day, object? month, object? weekday, object? year, object? minute, object? hour) => new(
        "expression never fires: in {0} no day with day-of-month {1}, month {2} and day-of-week {3}{4} has the "
        + "time minute {5} hour {6}; give days and times that exist.",
        "表达式永远不会触发：在 {0}，不存在日为 {1}、月为 {2}、星期为 {3}{4} 的 {6} 时 {5} 分。"
        + "请填写存在的日期和时间。",
        zone, day, month, weekday, year, minute, hour);

    public static readonly Wording FiveFields = new("minute hour day-of-month month day-of-week", "分 时 日 月 星期");

    public static Wording NeedsQuestionMark(object? day, object? weekday, object? dialect) => new(
        "has day-of-month {0} and day-of-week {1}, but in {2} exactly one of them must be ?; write ? for the one "
        + "that does not matter, or use spring() if both must match",
        "的日是 {0}，星期是 {1}，但 {2} 要求其中恰好一个是 ?。请把无关的那个写成 ?；若两者都要满足，请用 spring()",
        day, weekday, dialect);

    public static Wording HasFields(object? counted, object? count) => new("has {0}", "有 {1} 个字段", counted, count);

    public static Wording WrongFieldCount(object? found, object? fields) => new(
        "{0}; must be five ({1}), six with the second before them, or seven with the year after those",
        "{0}，应为五个（{1}）、六个（最前面加秒）或七个（最后再加年）",
        found, fields);

    public static Wording WithYear(object? fields) => new("{0} year", "{0} 年", fields);

    public static Wording WithSecond(object? fields) => new("second {0}", "秒 {0}", fields);

    public static readonly Wording OrSeven = new(", or seven with the year", "，或加上年共七个");

    public static readonly Wording WithoutWrapper =
        new("; write the five fields of a crontab without a wrapper", "；五个字段的表达式请直接书写，不加括号");

    public static Wording WrongWrappedCount(
        object? found, object? wrapper, object? fields, object? year, object? hint) => new(
        "{0} in {1}(); must be six ({2}){3}{4}",
        "在 {1}() 中{0}，应为六个（{2}）{3}{4}",
        found, wrapper, fields, year, hint);

    public static Wording IntervalUnreadable(object? advice) => new("cannot be read; {0}", "无法识别。{0}", advice);

    public static Wording IntervalMissing(object? advice) => new("is missing; {0}", "为空。{0}", advice);

    public static readonly Wording RateUnreadable = new(
        "cannot be read; write a whole number and minutes, hours or days, such as rate(5 minutes), or use @every "
        + "for other units",
        "无法识别。请写整数加 minutes、hours 或 days，如 rate(5 minutes)；其他单位请用 @every");

    public static readonly Wording IntervalNotWhole =
        new("is not a whole number of milliseconds; must be one", "必须是整数毫秒");

    public static readonly Wording IntervalOutOfRange =
        new("is out of range; must be at least 1s and at most 876000h (100 years)", "超出范围，应在 1 秒到 100 年之间");

    public static Wording IntervalAdvice(object? macro) => new(
        "write numbers with the units w, d, h, m, s or ms, such as {0} 1h30m, or a cron expression for months and "
        + "years",
        "请写数字加单位 w、d、h、m、s 或 ms，如 {0} 1h30m；按月或按年请用 cron 表达式",
        macro);

    public static Wording OfInterval(object? text, object? macro, object? what) =>
        new("expression: the interval {0} of {1} {2}.", "{1} 的间隔 {0} {2}。", text, macro, what);

    public static Wording TooManyParts(object? count, object? max) =>
        new("has {0} parts with ; between; must be at most {1}", "被分号分成了 {0} 段，最多允许 {1} 段", count, max);

    public static readonly Wording EmptyPart =
        new("is empty; write ; only between two expressions", "为空，分号只能写在两个表达式之间");

    public static readonly Wording PartWithZone = new(
        "has a time zone of its own; write one before the first expression, for all of them",
        "带有自己的时区。时区只能写在第一个表达式之前，对所有表达式生效");

    public static Wording PartNotCron(object? text) => new(
        "is {0}; must be a cron expression, because no others can be joined",
        "是 {0}，但只有 cron 表达式可以用分号连接",
        text);

    public static Wording AlsoCheck(object? parts) => new(" Also check {0}.", "其他各段也请检查。", parts);

    public static Wording AmbiguousPart(object? part, object? cause, object? more) =>
        new("{0}: {1}{2}", "{0}：{1}{2}", part, cause, more);

    public static Wording Part(object? number, object? count) =>
        new("part {0} of {1}", "第 {0} 段（共 {1} 段）", number, count);

    public static readonly Wording AwsOrder = new("has the minute first and the year last", "分在最前，年在最后");

    public static Wording OfFormat(object? what) => new("«format»: {0}", "«format»：{0}", what);

    public static Wording OwnReading(object? meaning, object? format) => new(
        "xcron reads it as '{0}'; to confirm that, write {1}.",
        "xcron 把它理解为“{0}”；如果确实如此，请写 {1}。",
        meaning, format);

    public static Wording OtherReading(object? meaning, object? dialect, object? format) =>
        new("For '{0}', as in {1}, write {2}.", "若要像 {1} 那样表示“{0}”，请写 {2}。", meaning, dialect, format);

    public static Wording FromAws(object? order) =>
        new("expression is in the format of AWS, which {0}.", "表达式是 AWS 的格式（{0}）。", order);

    public static Wording ProbablyAws(bool isHour, object? order) => new(
        "has ? as the {0}, so it is probably from AWS, which {1} and is written cron(...)",
        "的{0}是 ?，可能来自 AWS（{1}），应写成 cron(...)",
        isHour ? new Wording("hour", "小时") : new Wording("month", "月份"), order);

    public static readonly Wording NumberedWeekday = new(
        "has a weekday as a number, and 2 is Tuesday in cron and Spring but Monday in Quartz and xxl-job",
        "用数字表示星期，而 2 在 cron 和 Spring 中是周二，在 Quartz 和 xxl-job 中是周一");

    public static readonly Wording Ambiguous =
        new("means different things in different schedulers", "在不同的调度器中含义不同");

    public static Wording WrongWorkingDay(object? day, object? max) => new(
        "«working_days» has {0}; must have 1 to {1}, or -1 to -{1} from the end",
        "«working_days» 不能包含 {0}，应为 1 到 {1}，或倒数的 -1 到 -{1}",
        day, max);

    public static readonly Wording DayOffWithWorkingDays = Wording.Marked(
        "«day_off» is given, but «working_days» never names a day off; leave one of them out",
        "«day_off» 不能与 «working_days» 同时设置，因为后者不会落在休息日");

    public static readonly Wording DaysLimitedTwice = Wording.Marked(
        "«working_days» is given, but «format» also limits the days; write * as day-of-month and day-of-week",
        "已设置 «working_days»，但 «format» 也限定了日期。请把日和星期都写成 *");

    public static readonly Wording PartsWithOtherDays = Wording.Marked(
        "«day_off» moves runs, but the expressions of «format» have different days; give them the same days, or "
        + "use one task for each",
        "«day_off» 会移动执行，但 «format» 中各表达式的日期不同。请使用相同的日期，或分成多个任务");

    public static readonly Wording IntervalOnlySkips = new(
        "an interval can only skip days off; use a cron expression to move runs or to count working days",
        "固定间隔只能跳过休息日。要移动执行或按工作日计数，请用 cron 表达式");

    public static readonly Wording CalendarWithoutTimes = Wording.Marked(
        "«calendar» is given, but «format» has no times of its own; leave it out",
        "不能设置 «calendar»，因为 «format» 没有自己的执行时间");

    public static Wording NeedsCalendar(object? path) => new(
        "«{0}» is set, but «calendar» is not; give the name of a «calendar», or remove «{0}»",
        "«{0}» 需要 «calendar»。请选择日历，或清除此项",
        path);

    public static readonly Wording NeverAgain =
        Wording.Marked("«format»: the expression never fires again", "«format»：表达式不会再触发");

    public static readonly Wording NotAfterToday = Wording.Marked(
        "«format»: today has had its run, and the expression does not fire between tomorrow and «end_at»; use a "
        + "later «end_at»",
        "«format»：今天已经执行过，而从明天到 «end_at» 表达式不会触发。请推迟结束时间");

    public static Wording LosesRunsOfToday(object? tomorrow) => new(
        "«format» cannot get these hours now, because today still has runs to come, and their new hours lie before a "
        + "run that it has had; change it after today's last run, or set «start_at» to \"{0:O} 00:00\" to drop them",
        "现在不能把 «format» 改为这些钟点：今天还有执行，而它们的新钟点早于今天已有的一次执行。请在今天最后一次执行之后修改，"
        + "或把 «start_at» 设为 {0:O} 00:00 以放弃这些执行",
        tomorrow);

    public static Wording DismissedAtOldHour(object? until) => new(
        "«format» cannot get another hour now, because runs up to {0} are dismissed, and would be sent at the new "
        + "hour; change it after that time",
        "现在不能修改 «format» 的钟点：{0} 及之前的执行已忽略，修改后会在新的钟点发送。请在该时间之后修改",
        until);

    public static Wording OffAndOn(object? date) =>
        new("{0:O} is in both off and on; must be in only one of them", "{0:O} 不能既是休息日又是工作日", date);

    public static readonly Wording NoWorkingDay = Wording.Marked(
        "the calendar has no working day; give weekdays⟦, or dates in on that are not after through⟧",
        "日历中没有工作日。请选择每周的工作日，或在截止日期之前指定工作日");

    public static Wording TooManyYears(object? first, object? last, object? maxYears) => new(
        "«off» and on have dates from {0:O} to {1:O}; must be within {2} calendar years, so leave out the past ones",
        "日期从 {0:O} 到 {1:O}，跨度不能超过 {2} 年，请去掉过去的日期",
        first, last, maxYears);

    public static readonly Wording HasLineBreak = new(
        "has a line break; write it on one line, and join several expressions with ;", "含有换行。请写成一行，多个表达式用分号连接");
}
