namespace XCron.Daemon.Text.Errors;

/// <summary>Why the report of a long job is refused, or what was cut or dropped from it.</summary>
internal static class ReportRefusals
{
    public static Wording NoToken(object? expected) => new(
        "«token» is not one that xcron made; must be {0}, unchanged",
        "«token» 不是 xcron 生成的。请原样填写：{0}",
        expected);

    public static readonly Wording UnknownToken = new(
        "no run has this token: it is wrong, or its task was deleted or has forgotten the run; stop reporting",
        "没有执行使用此令牌：令牌有误，或任务已删除，或已不再保留这次执行。请停止报告");

    public static readonly Wording AlreadyOk = new(
        "this run has already succeeded, so it cannot fail; nothing was changed",
        "这次执行已经成功，不能再报告失败，没有做任何修改");

    public static readonly Wording IgnoredQuery = new(
        "ignored: the query parameters; put the fields into the JSON body",
        "已忽略查询参数，请把字段写在 JSON 请求体中");

    public static readonly Wording NotUtf8 = new(
        "the body is not valid UTF-8; the invalid bytes were replaced",
        "请求体不是有效的 UTF-8，无效的字节已被替换");

    public static readonly Wording NotWhole =
        new("the body is not JSON to its end; the rest was ignored", "请求体的后一部分不是 JSON，已被忽略");

    public static Wording LastValueCounts(object? error) =>
        new("{0}; the last valid value counts", "{0}，以最后一个有效值为准", error);

    public static Wording Ignored(object? error) => new("ignored: {0}", "已忽略：{0}", error);

    public static Wording IgnoredValue(object? name, object? expected) =>
        new("ignored: {0} is not {1}", "已忽略 {0}，它应为：{1}", name, expected);

    public static Wording Cut(object? name, object? bytes, object? maxBytes, object? why) => new(
        "cut: {0} has {1} bytes; must have at most {2}{3}",
        "已截断：{0} 有 {1} 字节，{3}最多允许 {2} 字节",
        name, bytes, maxBytes, why);

    public static readonly Wording WhileMemoryIsShort = new(" while the memory for tasks is short", "任务内存不足时");

    public static Wording HalfPair(object? name) =>
        new("{0} has half of a surrogate pair, which was replaced", "{0} 含有不完整的代理对，已被替换", name);
}
