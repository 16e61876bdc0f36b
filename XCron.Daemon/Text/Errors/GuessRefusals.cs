namespace XCron.Daemon.Text.Errors;

/// <summary>What to write in place of a field, a format or a path that somebody has guessed.</summary>
internal static class GuessRefusals
{
    public static Wording UnknownField(object? path, object? advice) =>
        new("unknown field \"«{0}»\"{1}", "未知字段 \"«{0}»\"{1}", path, advice);

    public static Wording UnknownParameter(object? name, object? advice) =>
        new("unknown query parameter \"«{0}»\"{1}", "未知的查询参数 \"«{0}»\"{1}", name, advice);

    public static Wording Then(object? advice) => new("; {0}", "，{0}", advice);

    public static Wording Also(object? first, object? second) => new("{0}. Also: {1}", "{0}。另外：{1}", first, second);

    public static Wording AlsoAfterSentence(object? first, object? second) =>
        new("{0} Also: {1}", "{0}另外：{1}", first, second);

    public static Wording Known(object? names) => new("known are {0}", "可用的有 {0}", names);

    public static Wording DidYouMean(object? name) => new("did you mean \"{0}\"?", "是否想写 \"{0}\"？", name);

    public static Wording Write(object? form) => new("write {0}", "请写 {0}", form);

    public static Wording Outside(object? advice, object? parent) =>
        new("{0} outside of {1}", "{0}（放在 {1} 之外）", advice, parent);

    public static Wording WithValue(object? advice, object? expected) =>
        new("{0} with {1}", "{0}，值为：{1}", advice, expected);

    public static Wording Because(object? advice, object? reason) => new("{0} ({1})", "{0}（{1}）", advice, reason);

    public static readonly Wording Unwrap =
        new("leave it out, and write its fields one level higher", "请去掉这一层，把其中的字段写到上一层");

    public static readonly Wording CountsFirstAttempt = new("the first attempt counts too", "第一次尝试也计算在内");

    public static readonly Wording DelayWithUnit =
        new("a delay and its unit, such as \"+30s\" or \"+500ms\"", "带单位的延迟，如 \"+30s\" 或 \"+500ms\"");

    public static readonly Wording IntervalWithUnit =
        new("an interval and its unit, such as \"@every 30s\"", "带单位的间隔，如 \"@every 30s\"");

    public static readonly Wording DurationWithUnit =
        new("a duration and its unit, such as \"30s\" or \"500ms\"", "带单位的时长，如 \"30s\" 或 \"500ms\"");

    public static readonly Wording AfterName = new("\"@after NAME\", in the later task", "\"@after 名称\"，写在后执行的任务中");

    public static readonly Wording NoPriorities = new(
        "xcron has no priorities, so leave it out; give urgent work a queue of its own",
        "xcron 没有优先级，请删除此项；紧急的工作可以使用单独的队列");

    public static readonly Wording NoCommands = new(
        "xcron runs no commands or code, so leave it out; it calls your service at callback.url",
        "xcron 不执行命令或代码，请删除此项；它通过 callback.url 调用你的服务");

    public static readonly Wording NotNeeded = new("xcron has no such option, so leave it out", "xcron 没有这个选项，请删除");

    public static readonly Wording LimitsAreInQueues = new(
        "a queue has such limits, so set max_concurrent or max_per_second with setQueue, and name it in \"queue\"",
        "这类限制属于队列。请用 setQueue 设置 max_concurrent 或 max_per_second，并在 \"queue\" 中填写队列名称");

    public static readonly Wording RetriesAreInTasks =
        new("a queue has no retries; give each task \"retry\"", "队列没有重试设置，请在各任务中填写 \"retry\"");

    public static readonly Wording AlertsAreInSettings = new(
        "the server's setting alerts.to says where alerts go, so leave it out",
        "告警的接收方由服务器的配置项 alerts.to 决定，请删除此项");

    public static readonly Wording NoDefaults =
        new("there are no defaults, so write these fields into each task", "没有默认值一节，请把这些字段写在每个任务中");

    public static readonly Wording CredentialsAreHeaders = new(
        "send credentials in callback.headers, such as the header Authorization",
        "请把凭据写在 callback.headers 中，如请求头 Authorization");

    public static readonly Wording Every2xxSucceeds = new(
        "every 2xx is a success, so leave it out; list other statuses in callback.ok_status",
        "所有 2xx 都算成功，请删除此项；其他状态码请写在 callback.ok_status 中");

    public static readonly Wording UsePause = new("use pauseTask or resumeTask", "请使用 pauseTask 或 resumeTask");

    public static readonly Wording UseCursor = new(
        "pages have no numbers; write cursor= with the data.next_cursor of the previous page",
        "分页不使用页码。请写 cursor=，值为上一页的 data.next_cursor");

    public static Wording NeitherFormat(object? format) => new(
        "«format» is {0}; must be a schedule such as \"0 8 * * *\" (daily at 08:00) or \"@every 5m\", or one time "
        + "such as \"+30m\" or \"2030-12-24T08:00:00+08:00\"",
        "«format» 不能是 {0}。请填写周期，如 \"0 8 * * *\"（每天 08:00）、\"@every 5m\"；"
        + "或一个时间，如 \"+30m\"、\"2030-12-24T08:00:00+08:00\"",
        format);

    public static Wording MeantFormat(object? format, object? meant) => new(
        "«format» is {0}; write ⟦\"format\": ⟧\"{1}\"", "«format» 不能是 {0}，请写 ⟦\"format\": ⟧\"{1}\"", format, meant);

    public static Wording OneTimeAsSchedule(object? format) => new(
        "«format» is {0}, which is one time; a periodic task needs a schedule such as \"0 8 * * *\"⟦. For one run, use "
        + "createTask without type⟧",
        "«format»（{0}）只是一个时间。周期任务需要 \"0 8 * * *\" 这样的周期⟦。只执行一次的任务请用 createTask 创建，并省略 type⟧",
        format);

    public static Wording RunsOnlyOnce(object? delay) => new(
        "This task runs only once, in {0}. To repeat it, write \"@every {0}\".",
        "该任务只在 {0} 后执行一次。如需重复执行，请写 \"@every {0}\"。",
        delay);

    public static Wording NoSuchPath(object? advice) =>
        new("this path does not exist; {0}", "该路径不存在，{0}", advice);

    public static Wording UseCall(object? method, object? path) => new("use {0} {1}", "请使用 {0} {1}", method, path);

    public static Wording WithFields(object? names) => new(" with the JSON fields {0}", "，JSON 字段有 {0}", names);

    public static Wording WithParameters(object? names) =>
        new(" with the query parameters {0}", "，查询参数有 {0}", names);

    public static Wording AllPaths(object? prefix, object? names) =>
        new("paths under {0} are {1}", "{0} 之下的路径有 {1}", prefix, names);

    public static Wording OnMonitorPort(object? path, object? port) =>
        new("use GET {0} on port {1} (monitor_port)", "请使用端口 {1}（monitor_port）上的 GET {0}", path, port);

    public static Wording UseManual(object? manual, object? openApi) => new(
        "open {0} in a browser, or use GET {1}", "请在浏览器中打开 {0}，或使用 GET {1}", manual, openApi);

    public static Wording UseConsole(object? path) =>
        new("open {0} in a browser for the console", "控制台请在浏览器中打开 {0}", path);
}
