namespace XCron.Daemon.Text.Errors;

/// <summary>Why the value of one field is refused, and what the field takes.</summary>
internal static class FieldRefusals
{
    public static Wording TooDeep(object? path, object? depth, object? expected) => new(
        "«{0}» is nested deeper than {1}; must be {2}",
        "«{0}» 的嵌套超过 {1} 层。请填写：{2}",
        path, depth, expected);

    public static Wording Wrong(object? path, object? value, object? expected) =>
        new("«{0}» is {1}; must be {2}", "«{0}» 不能是 {1}。请填写：{2}", path, value, expected);

    public static Wording WrongEntry(object? path, object? name, object? why) =>
        new("«{0}» has \"{1}\": {2}", "«{0}» 中的 \"{1}\" 有误：{2}", path, name, why);

    public static readonly Wording AnObject = new("an object", "对象");

    public static readonly Wording AString = new("a string", "字符串");

    public static readonly Wording AnArray = new("an array", "数组");

    public static Wording Missing(object? path, object? expected) =>
        new("⟦field \"⟧«{0}»⟦\"⟧ is missing; must be {1}", "缺少 «{0}»。请填写：{1}", path, expected);

    public static Wording MissingParameter(object? name, object? expected) => new(
        "⟦query parameter \"⟧«{0}»⟦\"⟧ is missing; must be {1}",
        "缺少⟦查询参数⟧ «{0}»。请填写：{1}",
        name, expected);

    public static readonly Wording NoOffset = new(
        "has no offset; add one such as Z or +08:00, or a time zone such as [Asia/Shanghai]",
        "缺少时区。请加上 Z、+08:00 这样的偏移，或 [Asia/Shanghai] 这样的时区");

    public static Wording WrongValue(object? path, object? value) =>
        new("«{0}» is {1}", "«{0}» 不能是 {1}", path, value);

    public static Wording At(object? place, object? text) => new("{0}: {1}", "{0}：{1}", place, text);

    public static Wording MustBe(object? value, object? expected) =>
        new("{0}; must be {1}", "{0}。请填写：{1}", value, expected);

    public static Wording Which(object? value, object? problem) => new("{0}, which {1}", "{0}：{1}", value, problem);

    public static readonly Wording Time = new(
        "unix seconds such as \"1581823751\" or \"1581823751.042\", a date and time such as "
        + "\"2030-12-24T08:00:00+08:00\", or a time from now such as \"+30m\" or \"-1h\"",
        "Unix 秒数（如 1581823751）、日期和时间（如 2030-12-24T08:00:00+08:00），或相对时间（如 +30m、-1h）");

    public static readonly Wording TimeOutOfRange =
        new("is out of range; must be from 1970 to the unix time 9999999999", "超出范围，应在 1970 年到 2286 年之间");

    public static Wording NotSeconds(object? unit, object? meant) =>
        new("looks like {0}; must be seconds, so send \"{1}\"", "单位应为秒，请改为 \"{1}\"", unit, meant);

    public static readonly Wording NoTimeOfDay = new(
        "has no time of day; must be a date and time such as \"2030-12-24T08:00+08:00\"",
        "只有日期。请同时给出时间，如 2030-12-24T08:00+08:00");

    public static readonly Wording DayOrMonthFirst = new(
        "could have the day or the month first; write the date as year-month-day",
        "无法区分月和日。请按“年-月-日”书写");

    public static readonly Wording NoSuchTime = new(
        "does not exist; must be a date and time such as \"2030-12-24T08:00+08:00\"",
        "这个时间不存在。请写成 2030-12-24T08:00+08:00 的形式");

    public static Wording AmbiguousZone(object? zone) => new(
        "has {0} as its zone, and that can mean several; use an offset instead",
        "{0} 可能指多个时区，请改用偏移",
        zone);

    public static Wording ImpossibleOffset(object? maxHours) =>
        new("has an impossible offset; must be at most {0} hours", "时区偏移不能超过 {0} 小时", maxHours);

    public static Wording OtherOffset(object? zone) => new(
        "has an offset that {0} does not have at that time; give only one of the two",
        "{0} 在该时刻不是这个偏移，请只保留其中一个",
        zone);

    public static readonly Wording MonthsOrYears = new(
        "counts months or years, whose length varies; use days such as \"P30D\", or \"PT30M\" for minutes",
        "月和年的长度不固定。请按天书写，如 P30D；30 分钟写作 PT30M");

    public static readonly Wording ClockOrDelay = new(
        "could be a time of day or a delay; write a date and time, or a delay such as \"+1d2h30m\"",
        "无法区分是时刻还是延迟。请写出日期和时间，或 +1d2h30m 这样的延迟");

    public static readonly Wording TaskId = new(
        "a task's id: a string of decimal digits such as \"289057701458138645\"",
        "任务的数字编号，如 289057701458138645");

    public static readonly Wording Name =
        new("1 to 128 characters of A-Za-z0-9._:/-", "1 到 128 个字符，只能用英文字母、数字和 . _ : / -");

    public static readonly Wording Title = new(
        "one line of at most 200 characters, without control characters",
        "一行文字，最多 200 个字符，不含控制字符");

    public static readonly Wording Format = Wording.Marked(
        "⟦a string: ⟧a cron expression, or for one run a unix timestamp, a date and time, or a delay",
        "周期任务的 cron 表达式，或一次性任务的时间");

    public static readonly Wording Url = new("an absolute http or https URL", "以 http:// 或 https:// 开头的完整地址");

    public static readonly Wording Timezone =
        Wording.Marked("⟦a string, ⟧an IANA time zone such as \"Europe/Berlin\"", "时区名称，如 Asia/Shanghai");

    public static readonly Wording CalendarName = new("the name of a calendar", "日历的名称");

    public static readonly Wording QueueName = new("the name of a queue", "队列的名称");

    public static readonly Wording NotBelowMinBackoff =
        Wording.Marked(" and not less than «min_backoff»", "，且不小于 «min_backoff»");

    public static Wording OneOf(object? others, object? last) =>
        new("\"{0}\" or \"{1}\"", "\"{0}\" 或 \"{1}\"", others, last);

    public static readonly Wording Flag = new("true or false", "true 或 false");

    public static Wording WholeNumber(object? min, object? max) =>
        new("an integer, {0} to {1}", "{0} 到 {1} 的整数", min, max);

    public static Wording Seconds(decimal min, decimal max, Wording? remark) => new(
        "⟦a number of seconds, {0} to {1} (⟧{2} to {3}⟦)⟧{4}", "{2}到 {3}⟦（{0} 到 {1} 秒）⟧{4}",
        min, max, Lengths.Of(min), Lengths.Of(max), remark);

    public static readonly Wording TaskType = new("1 (periodic) or 2 (once)", "1（周期任务）或 2（一次性任务）");

    public static readonly Wording NoHeaderName = new("is not an HTTP header name", "不是有效的请求头名称");

    public static readonly Wording HeaderOfConnection =
        new("belongs to the connection and cannot be set", "它由连接决定，不能设置");

    public static readonly Wording HeaderOfXcron = new("is set by xcron itself", "它由 xcron 自动设置");

    public static Wording HeaderTooLong(object? bytes, object? maxBytes) =>
        new("its value has {0} bytes; must be at most {1}", "值有 {0} 字节，最多允许 {1} 字节", bytes, maxBytes);

    public static readonly Wording HeaderNotAscii =
        new("its value must be printable ASCII in one line", "值只能是一行英文字母、数字和符号");

    public static Wording TooManyEntries(object? max) => new("is more than the {0} allowed", "最多允许 {0} 项", max);

    public static readonly Wording EntryTwice = new("is given twice", "出现了两次");

    public static Wording TagName(object? maxBytes) =>
        new("a tag's name must be 1 to {0} bytes without a colon", "标签名应为 1 到 {0} 字节，且不含冒号", maxBytes);

    public static Wording TagValue(object? maxBytes) =>
        new("its value must be at most {0} bytes in one line", "值只能有一行，最多 {0} 字节", maxBytes);

    public static Wording WrongUrl(object? url, object? why, object? expected) =>
        new("«callback.url»{0} {1}; must be {2}", "«callback.url»{0} {1}。请填写：{2}", url, why, expected);

    public static readonly Wording UrlWithFragment = Wording.Marked(
        "«callback.url» has a \"#\", and nothing from there on would be sent. Write it as %23, or remove that part",
        "«callback.url» 含有 \"#\"，它及其后的内容不会被发送。请把它写成 %23，或删除这一部分");

    public static Wording UrlNotAllowed(object? why) => new(
        "xcron may not call the target of «callback.url»: {0}",
        "服务器配置（[callback] allow 和 deny）不允许访问 «callback.url» 指向的目标",
        why);

    public static readonly Wording UrlEmpty = new("is empty", "为空");

    public static Wording UrlTooLong(object? bytes, object? maxBytes) =>
        new("has {0} bytes, more than the {1} allowed", "有 {0} 字节，超过了上限 {1} 字节", bytes, maxBytes);

    public static readonly Wording UrlWithSpace =
        new("contains a space, a control character or a backslash", "含有空格、控制字符或反斜杠");

    public static readonly Wording UrlWithoutScheme = new("does not begin with http:// or https://", "的协议不受支持");

    public static readonly Wording UrlUnreadable = new("cannot be read", "无法解析");

    public static readonly Wording UrlWithPortZero = new("has port 0", "的端口是 0");

    public static readonly Wording UrlWithUser = new(
        "contains a user name, which xcron would not send (use the header Authorization)",
        "含有用户名，xcron 不会发送它（请改用请求头 Authorization）");

    public static Wording Body(object? maxDepth) =>
        new("⟦a JSON ⟧object or array, at most {0} levels deep", "⟦JSON ⟧对象或数组，最多嵌套 {0} 层", maxDepth);

    public static Wording Expect(object? maxDepth, object? maxBytes) => new(
        "⟦a JSON ⟧object, at most {0} levels deep, or a string of at most {1} bytes without white space around it",
        "最多嵌套 {0} 层的字段值，或最多 {1} 字节、首尾没有空白的文本",
        maxDepth, maxBytes);

    public static Wording Needs(object? max) =>
        new("⟦an array with ⟧the names of up to {0} tasks", "最多 {0} 个任务的名称⟦（数组）⟧", max);

    public static Wording OkStatus(object? min, object? max) =>
        new("⟦an array such as [302, 409], with ⟧statuses from {0} to {1}", "{0} 到 {1} 的状态码⟦（数组）⟧", min, max);

    public static Wording WorkingDays(object? positions) =>
        new("⟦an array such as [1, -1], with ⟧{0}", "{0}⟦（数组）⟧", positions);

    public static Wording Positions(object? max) => new(
        "1 to {0} from the first working day, or -1 to -{0} from the last",
        "1 到 {0}（从第一个工作日数起），或 -1 到 -{0}（从最后一个倒数）",
        max);

    public static Wording Empty(object? path, object? expected) =>
        new("«{0}» is empty; must be {1}", "«{0}» 不能为空。请填写：{1}", path, expected);

    public static readonly Wording Expression = new("a crontab expression", "cron 表达式");

    public static Wording WorkingDayList(object? positions) =>
        new("a list such as 1,-1, with {0}", "{0}，用逗号分隔", positions);

    public static Wording Count(object? max) => new("an integer, 1 to {0}", "1 到 {0} 的整数", max);

    public static Wording Number(object? min, object? max) => new("a number, {0} to {1}", "{0} 到 {1} 的数", min, max);

    public static Wording DefaultQueue(object? name) => new(
        "«name» is \"{0}\", the queue of all tasks without a queue, which you cannot change; must be another name",
        "«name» 不能是 \"{0}\"：这是默认队列，不能修改。请换一个名称",
        name);

    public static Wording Dates(object? firstYear, object? lastYear) => new(
        "⟦an array of ⟧dates such as \"2026-10-01\", from {0} to {1}",
        "{0} 年到 {1} 年之间的日期⟦数组⟧，如 2026-10-01",
        firstYear, lastYear);

    public static readonly Wording Date = new("a date such as \"2026-12-31\"", "日期，如 2026-12-31");

    public static Wording Note(object? max) => new("a string of at most {0} characters", "最多 {0} 个字符", max);

    public static Wording WrongName(object? name, object? expected) =>
        new("«name» is {0}; must be {1}", "«name» 不能是 {0}。请填写：{1}", name, expected);

    public static Wording WrongTaskId(object? id, object? expected) =>
        new("«task_id» is {0}; must be {1}", "«task_id» 不能是 {0}。请填写：{1}", id, expected);

    public static Wording OwnBody(object? maxBytes) =>
        new("a JSON object or array of at most {0} bytes", "最多 {0} 字节的 JSON 对象或数组", maxBytes);

    public static Wording OwnBodyTooLarge(object? path, object? bytes, object? maxBytes) => new(
        "«{0}» has {1} bytes⟦ as JSON⟧; must have at most {2}",
        "«{0}» 有 {1} 字节，最多允许 {2} 字节",
        path, bytes, maxBytes);

    public static readonly Wording Host = new(
        "host:port at which the other nodes reach the node, such as \"10.0.0.1:8899\"",
        "其他节点访问该节点所用的“主机:端口”，如 10.0.0.1:8899");

    public static Wording WrongHost(object? host, object? expected) =>
        new("«host» is {0}; must be {1}", "«host» 不能是 {0}。请填写：{1}", host, expected);

    public static Wording DefaultFirst(object? first, object? other) =>
        new("\"{0}\" (the default) or \"{1}\"", "\"{0}\"（默认）或 \"{1}\"", first, other);

    public static Wording DefaultLast(object? other, object? last) =>
        new("\"{0}\" or \"{1}\" (the default)", "\"{0}\" 或 \"{1}\"（默认）", other, last);

    public static readonly Wording Plan = new("16 hex digits", "16 位十六进制数字");

    public static Wording AnyOf(object? words) => new("one of {0}", "{0} 之一", words);

    public static Wording SpacedIds(object? max) =>
        new("at most {0} ids with spaces between them", "最多 {0} 个编号，用空格分隔", max);

    public static Wording SpacedNames(object? max) =>
        new("at most {0} names with spaces between them", "最多 {0} 个名称，用空格分隔", max);

    public static Wording Gaps(object? max) => new(
        "at most {0} of PREFIX=MILLISECONDS with spaces between them",
        "最多 {0} 个 PREFIX=MILLISECONDS，用空格分隔",
        max);

    public static Wording BodyText(object? maxDepth) => new(
        "a string that holds a JSON object, array or string, nested at most {0} deep",
        "含有 JSON 对象、数组或字符串的字符串，最多嵌套 {0} 层",
        maxDepth);

    public static readonly Wording Task =
        new("an object with the fields of createTask", "含有 createTask 各字段的对象");

    public static Wording OtherQueue(object? name) =>
        new("the name of a queue other than \"{0}\"", "队列的名称，不能是 \"{0}\"", name);

    public static readonly Wording IpAddress = new("an IP address", "IP 地址");

    public static readonly Wording NodeId = new("a node's id in hex", "十六进制的节点编号");

    public static Wording Secrets(object? digits) =>
        new("{0} hex digits for each token", "每个令牌 {0} 位十六进制数字", digits);

    public static readonly Wording RunId = new("the id of a run", "执行 ID");

    public static readonly Wording Author = new("the by of a change", "某次修改的 by");

    public static readonly Wording Cursor =
        new("the data.next_cursor of the previous page", "上一页的 data.next_cursor");

    public static readonly Wording CursorInOrder =
        new("the data.next_cursor of the previous page, with the same order", "相同排序下，上一页的 data.next_cursor");

    public static readonly Wording LostCluster =
        new("the name of the problem data_lost in status", "状态中 data_lost 问题的 name");

    public static readonly Wording AlertAddress = new(
        "an integer, the position of an address in [alerts] to, starting at 1",
        "整数，即地址在 [alerts] to 中的位置，从 1 开始");

    public static Wording CountWithDefault(object? max, object? byDefault) =>
        new("an integer, 1 to {0} (default {1})", "1 到 {0} 的整数（默认 {1}）", max, byDefault);

    public static Wording EndOfSteps(object? max) =>
        new("a time later than from, by at most {0} steps", "晚于 from 的时间，最多相隔 {0} 个 step", max);

    public static readonly Wording Step =
        new("an integer, a multiple of 10, 10 to 604800", "10 到 604800 的整数，且是 10 的倍数");

    public static readonly Wording PlanOfDryRun = new("the plan of a dry run", "试运行返回的 plan");

    public static readonly Wording ListedRunId = new("the id of a run, as listRuns shows it", "listRuns 显示的执行 ID");

    public static readonly Wording UrlWithoutQuery =
        new("the beginning of callback.url, without the query", "callback.url 的开头，不含查询参数");

    public static readonly Wording NamePrefix = new("the beginning of the task's name", "任务名称的开头");

    public static readonly Wording RunIdWithExample =
        new("the id of a run, such as 289057701458138645-1", "执行 ID，如 289057701458138645-1");

    public static readonly Wording UrlPrefix =
        new("the beginning of callback.url, as it was given", "callback.url 的开头，写法与创建时相同");

    public static readonly Wording ReportToken =
        new("the header X-Xcron-Report-Token of the callback", "回调的请求头 X-Xcron-Report-Token");

    public static Wording Bytes(object? max) => new("a string of at most {0} bytes", "最多 {0} 字节的字符串", max);

    public static readonly Wording Attempt = new("an integer, 1 or more", "不小于 1 的整数");

    public static readonly Wording ListedError =
        new("the error of a run, as listRuns shows it", "listRuns 显示的执行错误");

    public static Wording RunIds(object? max) =>
        new("an array of 1 to {0} run ids, as listRuns shows them", "数组，含有 1 到 {0} 个 listRuns 显示的 run_id", max);

    public static readonly Wording RunOfTask = new(
        "the run_id of one of the task's runs, such as \"289057701458138645-1\"",
        "该任务某次执行的 run_id，如 \"289057701458138645-1\"");

    public static Wording Characters(object? max) => new("1 to {0} characters", "1 到 {0} 个字符", max);

    public static readonly Wording Action = new(
        "\"pause\", \"resume\", \"delete\", \"retry\", \"dismiss\" or \"repeat\"",
        "\"pause\"、\"resume\"、\"delete\"、\"retry\"、\"dismiss\" 或 \"repeat\"");

    public static Wording TaskIds(object? max) => new(
        "an array of at most {0} ids, or of elements from list_ids",
        "数组，最多含有 {0} 个任务编号或 list_ids 返回的元素",
        max);

    public static Wording Texts(object? max, object? each) =>
        new("an array of at most {0} texts, each {1}", "最多 {0} 个文本的数组，每个都是：{1}", max, each);

    public static Wording TooManyElements(object? path, object? expected) =>
        new("«{0}» has too many elements; must be {1}", "«{0}» 的元素过多。请填写：{1}", path, expected);

    public static Wording Tasks(object? max) => new("an array of at most {0} tasks", "最多 {0} 个任务的数组", max);

    public static readonly Wording Order = new(
        "one of id (the default), next_run, name, last_failure, slowdown",
        "id（默认）、next_run、name、last_failure、slowdown 之一");

    public static readonly Wording Tag =
        new("a tag's name and value such as team:payments", "标签的名称和值，如 team:payments");

    public static readonly Wording Revision = new("the revision from queryTask", "queryTask 返回的 revision");

    public static readonly Wording PausedBy =
        new("the paused_by of a task, such as restore", "任务的 paused_by，如 restore");

    public static readonly Wording PauseTime = new("the pause_time of a task", "任务的 pause_time");

    public static Wording Twice(object? path) =>
        new("field \"«{0}»\" is given twice", "字段 \"«{0}»\" 出现了两次", path);

    public static Wording FromZero(object? max) => new("an integer, from 0 to {0}", "0 到 {0} 的整数", max);

    public static readonly Wording UnixSeconds =
        new("unix seconds such as 1581823751.042", "Unix 秒数，如 1581823751.042");

    public static Wording UnixTimes(object? max) =>
        new("an array of at most {0} times in unix seconds", "最多 {0} 个时间（Unix 秒数）的数组", max);

    public static Wording SecondsFromZero(object? max) =>
        new("a number of seconds, from 0 to {0}", "0 到 {0} 的秒数", max);

    public static Wording Objects(object? max) => new("an array of at most {0} objects", "最多 {0} 个对象的数组", max);

    public static Wording PeriodicTasks(object? max) =>
        new("an array of at most {0} periodic tasks with names", "最多 {0} 个有名称的周期任务的数组", max);

    public static Wording Queues(object? max) => new("an array of at most {0} queues", "最多 {0} 个队列的数组", max);

    public static Wording Calendars(object? max) =>
        new("an array of at most {0} calendars", "最多 {0} 个日历的数组", max);

    public static readonly Wording PlanOfRequest =
        new("the plan that a dry run of this request has returned", "试运行此请求时返回的 plan");

    public static Wording Weekdays(object? names) => new("an array of \"{0}\"", "由 \"{0}\" 组成的数组", names);

    public static readonly Wording Callback = new("an object with at least url", "至少含有 url 的对象");

    public static readonly Wording Retry = new(
        "an object of for, or of max_attempts, min_backoff and max_backoff",
        "含有 for，或含有 max_attempts、min_backoff 和 max_backoff 的对象");

    public static readonly Wording Async =
        new("an object of timeout, heartbeat and must_report", "含有 timeout、heartbeat 和 must_report 的对象");

    public static readonly Wording FileName = new("the name of the file", "文件名");

    public static readonly Wording FileContent = new("the bytes of the file in Base64", "文件内容的 Base64 编码");

    public static readonly Wording DayChoices = new(
        "an array of \"off\", \"on\", \"skip\" or \"\"", "由 \"off\"、\"on\"、\"skip\" 或 \"\" 组成的数组");

    public static readonly Wording EncodingName = new("a name such as gbk or big5", "编码名称，如 gbk 或 big5");

    public static readonly Wording CalendarObject = new("a calendar as an object", "表示日历的对象");

    public static readonly Wording HolidayFiles = new(
        "an array of yearly files of holiday-cn, each an object with year and days",
        "holiday-cn 年度文件的数组，每个文件是含有 year 和 days 的对象");

    public static readonly Wording Holidays =
        new("an array of objects with date and isOffDay", "含有 date 和 isOffDay 的对象的数组");

    public static readonly Wording Holiday = new("a date such as \"2026-10-01\"", "日期，如 2026-10-01");

    public static Wording HolidayTwice(object? date) => new(
        "«holiday_cn» has {0:O} twice in one file; must be either off or not",
        "«holiday_cn» 的一个文件中，{0:O} 出现了两次。它只能是休息日或工作日之一",
        date);

    public static Wording TwiceInDay(object? path) =>
        new("«{0}» is given twice in one day; remove one", "«{0}» 在同一天中出现了两次，请去掉一个", path);

    public static Wording StrayHoliday(object? date, object? year) => new(
        "«holiday_cn» has {0:O} in the file of {1}; must be near that year",
        "«holiday_cn» 中 {1} 年的文件含有 {0:O}，日期应在该年前后",
        date, year);

    public static Wording YearTwice(object? year) => new(
        "«holiday_cn» has two files of {0}; must have one for each year",
        "«holiday_cn» 有两个 {0} 年的文件，每年只能有一个",
        year);

    public static Wording Strings(object? max) =>
        new("an object of at most {0} strings", "最多含有 {0} 个字符串的对象", max);

    public static Wording EntryNoString(object? value) =>
        new("is {0}; must be a string", "值是 {0}，应为字符串", value);

    public static readonly Wording Family = new(
        "a family as listFamilies shows it, such as order/*/cancel",
        "listFamilies 显示的任务族，如 order/*/cancel");

    public static readonly Wording NamePattern = new(
        "a pattern of 1 to 128 characters such as order/*/cancel, where * is any text without a /",
        "1 到 128 个字符的模式，如 order/*/cancel，其中 * 代表不含 / 的任意文本");

    public static readonly Wording TimeOfOption = new(
        "a time such as \"2026-12-24 08:00\", 2026-12-24, yesterday, 08:00 (today) or 2h (ago)",
        "时间，如 \"2026-12-24 08:00\"、2026-12-24、yesterday、08:00（今天）或 2h（之前）");
}
