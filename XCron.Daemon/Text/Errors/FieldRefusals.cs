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
}
