namespace XCron.Daemon.Text.Errors;

/// <summary>Why a request cannot be read, or why its fields do not fit each other.</summary>
internal static class RequestRefusals
{
    public static Wording WrongMethod(object? given, object? method, object? inputs) => new(
        "the method is {0}; for this path it must be {1}{2}",
        "请求方法是 {0}，而该路径只接受 {1}{2}",
        given, method, inputs);

    public static Wording ParameterTwice(object? name) =>
        new("query parameter \"«{0}»\" is given twice", "查询参数 \"«{0}»\" 出现了两次", name);

    public static Wording ParameterTooOften(object? name, object? max) => new(
        "query parameter \"«{0}»\" is given more than {1} times",
        "查询参数 \"«{0}»\" 出现了 {1} 次以上",
        name, max);

    public static readonly Wording QueryBesideBody = new(
        "this call takes no query parameters; put the fields into the JSON body",
        "此操作不接受查询参数，请把字段写在 JSON 请求体中");

    public static readonly Wording NoParameters = new("this call takes no query parameters", "此操作不接受查询参数");

    public static Wording BodyUnreadable(object? why) =>
        new("the body could not be read: {0}", "无法读取请求体：{0}", why);

    public static Wording BothMissing(object? first, object? second) => new(
        "«{0}» and «{1}» are both missing; one of them is required",
        "缺少 «{0}» 或 «{1}»，必须给出其中一个",
        first, second);

    public static Wording UseOnlyOne(object? first, object? second) => new(
        "«{0}» and «{1}» are both given; use only one of them",
        "«{0}» 和 «{1}» 不能同时给出，请只保留一个",
        first, second);

    public static Wording LeaveOneOut(object? first, object? second) => new(
        "«{0}» and «{1}» are both given; leave one of them out",
        "«{0}» 和 «{1}» 不能同时给出，请去掉一个",
        first, second);

    public static readonly Wording AgainWithoutPlan = Wording.Marked(
        "«plan» is missing; again does the work a second time, so first make a dry run, and send its plan",
        "缺少 «plan»。again 会把工作再做一遍，所以请先试运行，再发送它返回的 plan");

    public static readonly Wording RunIdWithTask =
        Wording.Marked("«run_id» is given, so leave out task_id and name", "已给出 «run_id»，请去掉 task_id 和 name");

    public static readonly Wording RunIdWithStatus = Wording.Marked(
        "«run_id» is given, so leave out task_id, name and status",
        "已给出 «run_id»，请去掉 task_id、name 和 status");

    public static readonly Wording UnsettledWithoutTask = Wording.Marked(
        "«status» is unsettled, so task_id or name is required",
        "«status» 是 unsettled 时，必须给出 task_id 或 name");

    public static Wording EndedWithStatus(object? status) => new(
        "«ended_since» is given, but status is {0}; leave one of them out",
        "给出了 «ended_since»，但 status 是 {0}。请去掉其中一个",
        status);

    public static readonly Wording RunIdWithTime = Wording.Marked(
        "«run_id» is given, so task_id, name, scheduled_time and all must be left out",
        "已给出 «run_id»，请去掉 task_id、name、scheduled_time 和 all");

    public static readonly Wording AllWithAttempt =
        Wording.Marked("«all» is true, so attempt must be left out", "«all» 为 true 时，请去掉 attempt");

    public static readonly Wording RunMissing = Wording.Marked(
        "«run_id» is missing; give it, or task_id or name with a scheduled_time or all",
        "缺少 «run_id»。请给出它，或给出 task_id 或 name，再加上 scheduled_time 或 all");

    public static Wording NoFilter(object? filters) =>
        new("the request has no filter; must have at least one of {0}", "请求没有筛选条件，至少需要 {0} 之一", filters);

    public static readonly Wording BodyWithTime = Wording.Marked(
        "«body» or text is given, so scheduled_time and again must be left out; such a run is always a new one",
        "给出了 «body» 或 text 时，请去掉 scheduled_time 和 again：这样的执行总是新的");

    public static readonly Wording RunIdsWithOtherAction = Wording.Marked(
        "«run_ids» is only for the actions retry and dismiss",
        "«run_ids» 只能用于 retry 和 dismiss");

    public static readonly Wording IdsWithoutDryRun = Wording.Marked(
        "«list_ids» is true, so dry_run must be true too",
        "«list_ids» 为 true 时，dry_run 也必须为 true");

    public static readonly Wording UntilWithOtherAction = Wording.Marked(
        "«until» is given, so action must be \"pause\", \"dismiss\" or \"repeat\"",
        "给出了 «until» 时，action 必须是 \"pause\"、\"dismiss\" 或 \"repeat\"");

    public static Wording OnlyForAction(object? field, object? action) =>
        new("«{0}» is only for the action {1}", "«{0}» 只能用于 {1}", field, action);

    public static readonly Wording RepeatWithoutSince = Wording.Marked(
        "the action repeat needs «since», the first scheduled time to repeat",
        "repeat 操作需要 «since»，即要重做的第一个计划时间");

    public static readonly Wording RepeatWithoutPlan = Wording.Marked(
        "the action repeat does work a second time, so it needs the «plan» of a dry run",
        "repeat 操作会把工作再做一遍，因此需要带上试运行返回的 «plan»");

    public static readonly Wording DamagedGzip = new(
        "Content-Encoding is gzip, but the body is damaged, cut off, or not in gzip",
        "Content-Encoding 是 gzip，但请求体已损坏、被截断，或者不是 gzip 格式");

    public static readonly Wording NotText = new(
        "the body is not text in UTF-8. gzip needs the header Content-Encoding: gzip, and UTF-16 a byte order mark",
        "请求体不是 UTF-8 文本。gzip 需要请求头 Content-Encoding: gzip，UTF-16 需要字节顺序标记");

    public static Wording WrongEncoding(object? encoding) => new(
        "Content-Encoding is {0}; must be gzip, or none",
        "Content-Encoding 是 {0}，应为 gzip，或者不设置",
        encoding);

    public static Wording UnpackedTooLarge(object? maxBytes) => new(
        "the unpacked request is larger than max_request_bytes ({0})",
        "解压后的请求超过了 max_request_bytes（{0} 字节）",
        maxBytes);

    public static readonly Wording NotUtf16 = new(
        "the body begins like UTF-16, but is not valid UTF-16; send it in UTF-8",
        "请求体以 UTF-16 开头，但不是有效的 UTF-16。请使用 UTF-8 发送");

    public static readonly Wording EmptyBody =
        new("the body is empty; must be a JSON object", "请求体为空，应为 JSON 对象");

    public static Wording NotUtf8(object? position) =>
        new("the body is not valid UTF-8 at byte {0}", "请求体的第 {0} 个字节不是有效的 UTF-8", position);

    public static Wording NoObject(object? body) =>
        new("the body is {0}; must be a JSON object", "请求体是 {0}，应为 JSON 对象", body);

    public static readonly Wording LostQuotes = new(
        "the body is not JSON, because a shell seems to have changed its quotes. Windows PowerShell and cmd do that "
        + "to curl. Use Invoke-RestMethod, or put the body into a file and send it with -d \"@FILE\"",
        "请求体不是 JSON，它的引号似乎被 shell 改动了。在 Windows PowerShell 和 cmd 中使用 curl 时会这样。"
        + "请使用 Invoke-RestMethod，或把请求体写入文件，再用 -d \"@FILE\" 发送");

    public static Wording NotJson(object? line, object? position, object? why) => new(
        "the body is not JSON at line {0}, byte {1}: {2}",
        "请求体不是 JSON，错误在第 {0} 行第 {1} 个字节：{2}",
        line, position, why);

    public static Wording HalfPair(object? text) => new(
        "\"{0}\" has half of a surrogate pair, which is not text",
        "\"{0}\" 含有不完整的代理对，不是有效的文本",
        text);
}
