using System.Globalization;

namespace XCron.Daemon.Text.Errors;

/// <summary>
/// Reads the errors that xcron itself has stored, which are English. What a service or a worker wrote stays as it is,
/// and so does an unknown error. It also translates why a node is not ready. No other code looks into the text of an
/// error. The applier must not use this, because new patterns would change old logs.
/// </summary>
internal static class StoredErrors
{
    private const string Other = "other";

    /// <summary>
    /// The patterns of what releases have stored. The first match counts. Each has a kind, an English and a Chinese
    /// text. A * stands for a value, and a # for another error. The kind is null if the text only adds to the error at
    /// its #. A test keeps the English texts and their order from changing, also those that <see cref="RunErrors"/>
    /// declares. A new error belongs in <see cref="RunErrors.Added"/>.
    /// </summary>
    public static readonly RunError[] Frozen =
    [
        new(null, "attempt *, at * %: #", "第 {0} 次尝试，进度 {1}%：{2}"),
        new(null, "attempt *: #", "第 {0} 次尝试：{1}"),
        RunErrors.JobFailed,
        RunErrors.JobFailedWith,
        RunErrors.ConnectionRefused,
        RunErrors.ConnectionReset,
        RunErrors.ConnectionClosed,
        RunErrors.ConnectTimeout,
        RunErrors.ConnectTimeoutAfter,
        RunErrors.Timeout,
        RunErrors.HostNotFound,
        RunErrors.HostNotResolved,
        RunErrors.HostUnreachable,
        RunErrors.NetworkUnreachable,
        RunErrors.ConnectionDenied,
        new(null, "#; Retry-After was cut to retry.max_backoff", "{0}；Retry-After 已缩短为 retry.max_backoff"),
        new(null, "#; Retry-After ends after the last retry", "{0}；Retry-After 超出了允许重试的时间"),
        RunErrors.NeverSent,
        new("http", "HTTP *; redirects are not followed*", "HTTP {0}，不跟随重定向{1}"),
        new("no_report", "HTTP * instead of 202, and no report (async.must_report)*",
            "收到 HTTP {0} 而不是 202，且没有报告，响应可能来自登录页或代理。如果是作业自己响应的，请让它报告结果，"
                + "或先响应 202 再报告，或把 async.must_report 设为 false"),
        RunErrors.ClosedAtOnce,
        RunErrors.AddressDenied,
        new("not_allowed", "* is not allowed by [callback] allow and deny", "[callback] allow 和 deny 不允许访问 {0}"),
        RunErrors.NoAddress,
        RunErrors.NoTunnel,
        RunErrors.Proxy,
        RunErrors.NoPort,
        RunErrors.NoDescriptor,
        RunErrors.NoSocketMemory,
        RunErrors.TooManyLookups,
        RunErrors.NoLookupThread,
        RunErrors.UnreadableTask,
        RunErrors.NotHttp,
        RunErrors.HeadersTooLong,
        RunErrors.NotJson,
        RunErrors.JobSilent,
        RunErrors.JobTimeout,
        RunErrors.MayHaveBeenSent,
        RunErrors.NodeLost,
        new("in_doubt", "the node stopped before the end of the response", "节点在响应结束之前停止"),
        new("in_doubt", "the connection broke before the end of the response", "连接在响应结束之前中断"),
        new("expect", "#, so expect cannot be checked", "{0}，无法检查 expect"),
        new("bad_response", "the response is cut off", "响应被截断"),
        new("bad_response", "the response has a value that cannot be compared", "响应中有无法比较的值"),
        new("bad_response", "the response is compressed in a form that xcron cannot read", "响应使用了 xcron 无法读取的压缩格式"),
        new("bad_response", "the response has more than * bytes", "响应超过 {0} 字节"),
        new("token", "the response has no access_token", "响应中没有 access_token"),
        RunErrors.NotBearer,
        RunErrors.BadToken,
        RunErrors.UnreadableSecret,
        RunErrors.BadSecret,
        new("not_started", "not started: its backfill was cancelled after *", "未开始：前一步已重做，随后补跑被取消"),
        new("not_started", "not started: * earlier runs are still waiting, because *", "未开始：任务已暂停或繁忙，之前的 {0} 次执行仍在等待"),
        RunErrors.NoToken,
        RunErrors.NoResponse,
        RunErrors.Tls,
        new("tls", "the target's certificate is not accepted: #", "对方的证书不被接受：{0}"),
        new("tls", "it expired at *", "已于 {0} 过期"),
        new("tls", "it is not valid before *", "在 {0} 之前无效"),
        new("tls", "its authority is unknown*: * is n*", "颁发机构 {1} 不受信任，或证书链不完整"),
        new("tls", "it is for *, not for *", "它签发给 {0}，而不是 {1}"),
        new("tls", "the target does not respond with TLS", "对方没有使用 TLS"),
        new("tls", "the target closed the connection during the handshake", "对方在握手时关闭了连接"),
        new("tls", "the target requires a client certificate; see *", "对方要求客户端证书，见 {0}"),
        new("tls", "the target does not support any TLS version *", "对方不支持本机允许的任何 TLS 版本"),
        new("tls", "the target rejected the handshake: *", "对方拒绝握手：没有共同的版本或加密套件，或要求客户端证书"),
        RunErrors.HandshakeFailed,
        new(null, "#; * due times up to now", "{0}，共 {1} 次执行"),
        new(null, "#; * due times", "{0}，共 {1} 次执行"),
        RunErrors.Misfire,
        RunErrors.Overlap,
        RunErrors.Deadline,
        RunErrors.EndAt,
        RunErrors.Calendar,
        RunErrors.Superseded,
        RunErrors.Paused,
        RunErrors.Dismissed,
        new("predecessor", "* was skipped", "{0} 已被跳过"),
        new("predecessor", "* was cancelled", "{0} 已被取消"),
        RunErrors.NewSchedule,
        new("other", "the disk hangs: *", "磁盘没有响应，日志写入无法完成"),
        new("other", "the disk is full, or there is no file descriptor left, *", "磁盘已满或文件描述符已用尽，回调由其他节点发送"),
        new("other", "the log reaches this node late or not at all, *", "日志无法及时到达本节点，因此它不能发送回调"),
        new("other", "this node's clock differs from those of most other nodes, *", "本节点的时钟与多数节点不同，或尚未完成比较"),
        new("other", "this node owns no shards: *", "本节点没有分片：它刚刚启动、过慢，或无法发送回调"),
        new("other", "it writes nothing to the log", "它没有向日志写入任何内容"),
        new("other", "no answer", "没有应答"),
        RunErrors.FieldMissing,
        new("expect", "the response is *; expected *", "响应是 {0}，应为 {1}"),
        RunErrors.FieldDiffers,
    ];

    /// <summary>
    /// All patterns, with RetryAfterCut moved to the front. It adds to another error, whose own pattern could otherwise
    /// match the whole text.
    /// </summary>
    private static readonly RunError[] All =
    [
        .. Frozen.Concat(RunErrors.Added).OrderBy(static error => error != RunErrors.RetryAfterCut), .. AlertErrors.All,
    ];

    /// <summary>The entry whose pattern a stored error has, and its values. Null if the error is unknown.</summary>
    public static (RunError Entry, string[] Values)? Read(string? error)
    {
        foreach (var entry in All)
        {
            if (entry.Read(error) is { } values)
                return (entry, values);
        }

        return null;
    }

    /// <summary>
    /// Like <see cref="Read"/>, but without the texts that only add to an error. So "attempt 2: HTTP 500" gives the
    /// entry for HTTP, with the value 500.
    /// </summary>
    public static (RunError Entry, string[] Values)? CauseOf(string? error) => Read(error) switch
    {
        ({ Kind: null } around, var values) => CauseOf(values[around.Marks.IndexOf('#')]),
        var found => found,
    };

    /// <summary>The values of a text that adds to an error, wherever it stands among such texts. Or null.</summary>
    public static string[]? Find(string? error, RunError addition) => Read(error) switch
    {
        var (entry, values) when entry == addition => values,
        ({ Kind: null } around, var values) => Find(values[around.Marks.IndexOf('#')], addition),
        _ => null,
    };

    public static bool Is(string? error, RunError entry) => CauseOf(error)?.Entry == entry;

    /// <summary>A stable word without the values, such as timeout or http_500. Null if there is no error.</summary>
    public static string? KindOf(string? error) => string.IsNullOrEmpty(error) ? null : CauseOf(error) switch
    {
        null => Other,
        ({ Kind: "http" }, var values) => int.TryParse(values[0], CultureInfo.InvariantCulture, out var status)
            ? $"http_{status}"
            : Other,
        var (entry, _) => entry.Kind,
    };

    /// <summary>
    /// The same for errors that people take for one cause. That is their kind, unless a service or a worker has given
    /// a reason. "order 17 not found" and "order 18 not found" are then one cause, but the codes 1001 and 2002 are two.
    /// </summary>
    public static string? GroupOf(string? error)
    {
        var kind = KindOf(error);
        if (kind is not (Other or "expect" or "job_failed"))
            return kind;
        var reasons = CauseOf(error)?.Values ?? [error!];
        return $"{kind} {string.Join(' ', reasons.Select(WithoutIds))}";

        static string WithoutIds(string reason) => int.TryParse(reason, CultureInfo.InvariantCulture, out _)
            ? reason
            : string.Concat(reason.Where(static sign => !char.IsAsciiDigit(sign)));
    }

    public static string InChinese(string error)
    {
        if (Read(error) is not var (entry, values))
            return error;
        object[] parts = [.. values.Select((value, index) => entry.Marks[index] == '#' ? InChinese(value) : value)];
        return string.Format(CultureInfo.InvariantCulture, entry.Chinese, parts);
    }
}
