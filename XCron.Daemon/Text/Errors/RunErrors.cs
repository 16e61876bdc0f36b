using System.Globalization;
using System.Text;

namespace XCron.Daemon.Text.Errors;

/// <summary>
/// The errors that xcron stores with a run. The state has only the English text. To translate a stored error or find
/// its kind, xcron matches the text against these patterns. So never reword an English text: add an entry, and list it
/// in <see cref="Added"/>.
/// </summary>
internal static class RunErrors
{
    public static readonly RunError JobFailed = new("job_failed", "the job failed", "作业报告失败");

    public static readonly RunError JobFailedWith = new("job_failed", "the job failed: *", "作业报告失败：{0}");

    public static readonly RunError RetryAfterCut =
        new(null, "#; Retry-After was cut short", "{0}；Retry-After 已被缩短");

    public static readonly RunError LostContact =
        new(null, "#; contact was lost after * s", "{0}；{1} 秒后失去联系");

    public static readonly RunError ConnectionRefused = new("connection_refused", "connection refused", "连接被拒绝");

    public static readonly RunError ConnectionReset = new("connection_reset", "connection reset", "连接被重置");

    public static readonly RunError ConnectionClosed =
        new("connection_closed", "connection closed before the response", "连接在响应之前关闭");

    public static readonly RunError ConnectTimeout = new("timeout", "connecting timed out", "连接超时");

    public static readonly RunError ConnectTimeoutAfter =
        new("timeout", "connecting timed out after * s", "连接超时（{0} 秒）");

    public static readonly RunError Timeout = new("timeout", "timed out after * s", "请求超时（{0} 秒）");

    public static readonly RunError HostNotFound = new("dns", "host not found", "找不到主机");

    public static readonly RunError HostNotResolved = new("dns", "host name could not be resolved", "无法解析主机名");

    public static readonly RunError HostUnreachable = new("unreachable", "host unreachable", "主机不可达");

    public static readonly RunError NetworkUnreachable = new("unreachable", "network unreachable", "网络不可达");

    public static readonly RunError ConnectionDenied =
        new("not_allowed", "this machine does not allow the connection", "本机不允许此连接");

    public static readonly RunError NeverSent =
        new("deadline", "its service could not take it before its deadline", "直到 deadline，服务都无法接收这次执行");

    public static readonly RunError ClosedAtOnce =
        new("connection_closed", "the connection was closed at once", "连接立即被关闭");

    public static readonly RunError AddressDenied =
        new("not_allowed", "address * is not allowed", "不允许访问地址 {0}");

    public static readonly RunError NoAddress = new("dns", "host * has no address", "主机 {0} 没有地址");

    public static readonly RunError NoTunnel =
        new("proxy", "proxy: no tunnel to *: *", "代理：无法建立到 {0} 的隧道：{1}");

    public static readonly RunError Proxy = new("proxy", "proxy: #", "代理：{0}");

    public static readonly RunError NoPort =
        new("node", "this node has no local port left to connect from", "本节点没有可用的本地端口");

    public static readonly RunError NoDescriptor =
        new("node", "this node has no file descriptor left (see ulimit -n)", "本节点的文件描述符已用尽（见 ulimit -n）");

    public static readonly RunError NoSocketMemory =
        new("node", "this node has no memory for sockets", "本节点没有可供套接字使用的内存");

    public static readonly RunError TooManyLookups =
        new("node", "this node is already waiting for * DNS lookups", "本节点已有 {0} 个 DNS 查询在等待");

    public static readonly RunError NoLookupThread =
        new("node", "this node cannot start a thread for a DNS lookup", "本节点无法为 DNS 查询启动线程");

    public static readonly RunError UnreadableTask =
        new("other", "the task's definition cannot be read: *", "无法读取任务的定义：{0}");

    public static readonly RunError NotHttp = new("bad_response", "the response is not HTTP", "响应不是 HTTP");

    public static readonly RunError HeadersTooLong =
        new("bad_response", "the response headers are too long", "响应头过长");

    public static readonly RunError NotJson =
        new("expect", "the response is not JSON; expected the fields of expect", "响应不是 JSON，无法满足 expect");

    public static readonly RunError JobSilent = new(
        "job_silent", "silent since *; a report was due within * s (async.heartbeat)",
        "自 {0} 起没有报告，应在 {1} 秒内报告（async.heartbeat）");

    public static readonly RunError JobTimeout =
        new("job_timeout", "no final report within * s (async.timeout)", "{0} 秒内没有最终报告（async.timeout）");

    public static readonly RunError MayHaveBeenSent =
        new("in_doubt", "may have been sent: #; not sent again*", "可能已发出：{0}，不再发送{1}");

    /// <summary>What is left of <see cref="MayHaveBeenSent"/> if it was too long to be stored whole.</summary>
    public static readonly RunError MayHaveBeenSentCut = new("in_doubt", "may have been sent: #", "可能已发出：{0}");

    public static readonly RunError NodeLost =
        new("in_doubt", "its node was lost before the outcome was recorded", "节点在记录结果之前失联");

    public static readonly RunError NotBearer =
        new("token", "its token_type is not Bearer", "token_type 不是 Bearer");

    public static readonly RunError BadToken =
        new("token", "its access_token cannot stand in a header", "access_token 不能放入请求头");

    public static readonly RunError UnreadableSecret =
        new("token", "client_secret_file cannot be read: *", "无法读取 client_secret_file：{0}");

    public static readonly RunError BadSecret = new(
        "token", "client_secret_file must have one line of at most * characters",
        "client_secret_file 只能有一行，最多 {0} 个字符");

    public static readonly RunError NoToken = new("token", "no token from *: #", "无法从 {0} 取得令牌：{1}");

    public static readonly RunError NoResponse =
        new("timeout", "no response within the callback's timeout", "在回调的超时时间内没有响应");

    public static readonly RunError Tls = new("tls", "TLS: #", "TLS：{0}");

    public static readonly RunError HandshakeFailed = new("tls", "the handshake failed: *", "握手失败：{0}");

    public static readonly RunError Misfire =
        new("misfire", "no node could run it in time (misfire skip)", "没有节点能及时执行（misfire skip）");

    public static readonly RunError Overlap =
        new("overlap", "the previous run had not ended (overlap)", "上一次执行尚未结束（overlap）");

    public static readonly RunError Deadline =
        new("deadline", "it could not start before its deadline", "未能在 deadline 之前开始");

    public static readonly RunError EndAt =
        new("end_at", "it could not start before end_at", "未能在 end_at 之前开始");

    public static readonly RunError Calendar =
        new("calendar", "the calendar moved it to before a run that has already started", "日历把它移到了已开始的执行之前");

    public static readonly RunError Superseded =
        new("misfire", "a later time was due before it could start (misfire)", "开始之前，下一次执行已到期（misfire）");

    public static readonly RunError Paused = new("paused", "the task was paused", "任务当时已暂停");

    public static readonly RunError Dismissed = new("dismissed", "it was dismissed", "这次执行已被忽略");

    public static readonly RunError NewSchedule =
        new("schedule_changed", "the schedule was changed before it could start", "开始之前，计划已被修改");

    public static readonly RunError FieldMissing =
        new("expect", "* is missing; expected *", "缺少 {0}，应为 {1}");

    public static readonly RunError FieldDiffers =
        new("expect", "* is *; expected *", "{0} 是 {1}，应为 {2}");

    public static readonly RunError BeforeRestore =
        new("restore", "its predecessor ran between the backup and the restore", "它的前置任务在备份之后、恢复之前执行过");

    public static readonly RunError HttpStatus = new("http", "HTTP *", "HTTP {0}");

    public static readonly RunError HungUp = new(
        "in_doubt", "xcron hung up after * s (callback.timeout), before the end of the response",
        "{0} 秒后（callback.timeout）响应仍未结束，xcron 已断开连接");

    /// <summary>Only release 0.11 has stored this.</summary>
    public static readonly RunError NodeStopped = new(
        "node", "the node stopped before the response (drain_timeout)", "节点在收到响应之前停止（drain_timeout）");

    // These two are about nodes, and no run has them.
    public static readonly RunError OwnCertificateExpired = new("tls", "its own certificate has expired", "它自己的证书已过期");

    public static readonly RunError StoppingTooLong =
        new("other", "stopping takes longer than drain_timeout", "停止的时间已超过 drain_timeout");

    /// <summary>The entries that are not in the frozen list of patterns. They are tried after that list.</summary>
    public static readonly RunError[] Added =
    [
        RetryAfterCut, LostContact, BeforeRestore, HttpStatus, HungUp, NodeStopped, OwnCertificateExpired,
        StoppingTooLong, MayHaveBeenSentCut,
    ];
}

/// <summary>One kind of stored error, in both languages.</summary>
/// <param name="Kind">The error_kind of the API. Null if the text only adds to the error at its #.</param>
/// <param name="English">A * stands for a value, and a # for another error.</param>
/// <param name="Chinese">Has the values by position, such as {0}.</param>
internal sealed record RunError(string? Kind, string English, string Chinese)
{
    private readonly string[] _words = English.Split('*', '#');

    /// <summary>The * or # of each value.</summary>
    public string Marks { get; } = string.Concat(English.Where(static letter => letter is '*' or '#'));

    /// <summary>The text to store.</summary>
    public string With(params ReadOnlySpan<object> values)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(values.Length, Marks.Length);
        var text = new StringBuilder(_words[0]);
        for (var index = 0; index < values.Length; index++)
            text.Append(CultureInfo.InvariantCulture, $"{values[index]}{_words[index + 1]}");
        return text.ToString();
    }

    /// <summary>The values of a stored text, each as short as possible. Null if the text is another error.</summary>
    public string[]? Read(ReadOnlySpan<char> text)
    {
        if (Marks.Length == 0)
            return text.SequenceEqual(English) ? [] : null;
        if (!text.StartsWith(_words[0]) || !text[_words[0].Length..].EndsWith(_words[^1]))
            return null;

        text = text[_words[0].Length..^_words[^1].Length];
        var values = new string[Marks.Length];
        for (var index = 1; index < values.Length; index++)
        {
            var end = text.IndexOf(_words[index]);
            if (end < 0)
                return null;
            values[index - 1] = text[..end].ToString();
            text = text[(end + _words[index].Length)..];
        }

        values[^1] = text.ToString();
        return values;
    }
}
