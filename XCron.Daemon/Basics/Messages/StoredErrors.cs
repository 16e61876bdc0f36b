using System.Text.RegularExpressions;

namespace XCron.Daemon.Basics.Messages;

/// <summary>
/// Translates the errors that xcron itself writes, which are stored in English. What a service or a worker wrote stays
/// as it is, and so does an error that is not listed here. Nothing depends on the result but its readers.
/// </summary>
internal static class StoredErrors
{
    /// <summary>A * stands for any text, and a # for text that is translated too. The first match counts.</summary>
    private static readonly (string Pattern, Regex English, bool[] IsOwn, string Chinese)[] Errors = Compile(
    [
        ("attempt *, at * %: #", "第 {0} 次尝试，进度 {1}%：{2}"),
        ("attempt *: #", "第 {0} 次尝试：{1}"),
        ("the job failed", "作业报告失败"),
        ("the job failed: *", "作业报告失败：{0}"),
        ("connection refused", "连接被拒绝"),
        ("connection reset", "连接被重置"),
        ("connection closed before the response", "连接在响应之前关闭"),
        ("connecting timed out", "连接超时"),
        ("connecting timed out after * s", "连接超时（{0} 秒）"),
        ("timed out after * s", "请求超时（{0} 秒）"),
        ("host not found", "找不到主机"),
        ("host name could not be resolved", "无法解析主机名"),
        ("host unreachable", "主机不可达"),
        ("network unreachable", "网络不可达"),
        ("this machine does not allow the connection", "本机不允许此连接"),
        ("#; Retry-After was cut to retry.max_backoff", "{0}；Retry-After 已缩短为 retry.max_backoff"),
        ("#; Retry-After ends after the last retry", "{0}；Retry-After 超出了允许重试的时间"),
        ("its service could not take it before its deadline", "直到 deadline，服务都无法接收这次执行"),
        ("HTTP *; redirects are not followed*", "HTTP {0}，不跟随重定向{1}"),
        ("HTTP * instead of 202, and no report (async.must_report)*", "收到 HTTP {0} 而不是 202，且没有报告，响应可能来自登录过滤器或代理"),
        ("the connection was closed at once", "连接立即被关闭"),
        ("address * is not allowed", "不允许访问地址 {0}"),
        ("* is not allowed by [callback] allow and deny", "[callback] allow 和 deny 不允许访问 {0}"),
        ("host * has no address", "主机 {0} 没有地址"),
        ("proxy: no tunnel to *: *", "代理：无法建立到 {0} 的隧道：{1}"),
        ("proxy: #", "代理：{0}"),
        ("this node has no local port left to connect from", "本节点没有可用的本地端口"),
        ("this node has no file descriptor left (see ulimit -n)", "本节点的文件描述符已用尽（见 ulimit -n）"),
        ("this node has no memory for sockets", "本节点没有可供套接字使用的内存"),
        ("this node is already waiting for * DNS lookups", "本节点已有 {0} 个 DNS 查询在等待"),
        ("this node cannot start a thread for a DNS lookup", "本节点无法为 DNS 查询启动线程"),
        ("the task's definition cannot be read: *", "无法读取任务的定义：{0}"),
        ("the response is not HTTP", "响应不是 HTTP"),
        ("the response headers are too long", "响应头过长"),
        ("the response is not JSON; expected the fields of expect", "响应不是 JSON，无法满足 expect"),
        ("silent since *; a report was due within * s (async.heartbeat)", "自 {0} 起没有报告，应在 {1} 秒内报告（async.heartbeat）"),
        ("no final report within * s (async.timeout)", "{0} 秒内没有最终报告（async.timeout）"),
        ("may have been sent: #; not sent again*", "可能已发出：{0}，不再发送{1}"),
        ("its node was lost before the outcome was recorded", "节点在记录结果之前失联"),
        ("the node stopped before the end of the response", "节点在响应结束之前停止"),
        ("the connection broke before the end of the response", "连接在响应结束之前中断"),
        ("#, so expect cannot be checked", "{0}，无法检查 expect"),
        ("the response is cut off", "响应被截断"),
        ("the response has a value that cannot be compared", "响应中有无法比较的值"),
        ("the response is compressed in a form that xcron cannot read", "响应使用了 xcron 无法读取的压缩格式"),
        ("the response has more than * bytes", "响应超过 {0} 字节"),
        ("the response has no access_token", "响应中没有 access_token"),
        ("its token_type is not Bearer", "token_type 不是 Bearer"),
        ("its access_token cannot stand in a header", "access_token 不能放入请求头"),
        ("client_secret_file cannot be read: *", "无法读取 client_secret_file：{0}"),
        ("client_secret_file must have one line of at most * characters", "client_secret_file 只能有一行，最多 {0} 个字符"),
        ("not started: its backfill was cancelled after *", "未开始：前一步已重做，随后补跑被取消"),
        ("not started: * earlier runs are still waiting, because *", "未开始：任务已暂停或繁忙，之前的 {0} 次执行仍在等待"),
        ("no token from *: #", "无法从 {0} 取得令牌：{1}"),
        ("no response within the callback's timeout", "在回调的超时时间内没有响应"),
        ("TLS: #", "TLS：{0}"),
        ("the target's certificate is not accepted: #", "对方的证书不被接受：{0}"),
        ("it expired at *", "已于 {0} 过期"),
        ("it is not valid before *", "在 {0} 之前无效"),
        ("its authority is unknown*: * is n*", "颁发机构 {1} 不受信任，或证书链不完整"),
        ("it is for *, not for *", "它签发给 {0}，而不是 {1}"),
        ("the target does not respond with TLS", "对方没有使用 TLS"),
        ("the target closed the connection during the handshake", "对方在握手时关闭了连接"),
        ("the target requires a client certificate; see *", "对方要求客户端证书，见 {0}"),
        ("the target does not support any TLS version *", "对方不支持本机允许的任何 TLS 版本"),
        ("the target rejected the handshake: *", "对方拒绝握手：没有共同的版本或加密套件，或要求客户端证书"),
        ("the handshake failed: *", "握手失败：{0}"),
        ("#; * due times up to now", "{0}，共 {1} 次执行"),
        ("#; * due times", "{0}，共 {1} 次执行"),
        ("no node could run it in time (misfire skip)", "没有节点能及时执行（misfire skip）"),
        ("the previous run had not ended (overlap)", "上一次执行尚未结束（overlap）"),
        ("it could not start before its deadline", "未能在 deadline 之前开始"),
        ("it could not start before end_at", "未能在 end_at 之前开始"),
        ("the calendar moved it to before a run that has already started", "日历把它移到了已开始的执行之前"),
        ("a later time was due before it could start (misfire)", "开始之前，下一次执行已到期（misfire）"),
        ("the task was paused", "任务当时已暂停"),
        ("it was dismissed", "这次执行已被忽略"),
        ("* was skipped", "{0} 已被跳过"),
        ("* was cancelled", "{0} 已被取消"),
        ("the schedule was changed before it could start", "开始之前，计划已被修改"),
        ("the oldest is * s late", "最久的已迟到 {0} 秒"),
        ("* % are free", "剩余 {0}%"),
        ("* % of the limit", "已用上限的 {0}%"),
        ("* % of the limit, most of it for #", "已用上限的 {0}%，占用最多的是 {1}"),
        ("*tasks without a name*", "{0}未命名的任务{1}"),
        ("the disk hangs: *", "磁盘没有响应，日志写入无法完成"),
        ("the disk is full, or there is no file descriptor left, *", "磁盘已满或文件描述符已用尽，回调由其他节点发送"),
        ("the log reaches this node late or not at all, *", "日志无法及时到达本节点，因此它不能发送回调"),
        ("this node's clock differs from those of most other nodes, *", "本节点的时钟与多数节点不同，或尚未完成比较"),
        ("this node owns no shards: *", "本节点没有分片：它刚刚启动、过慢，或无法发送回调"),
        ("it writes nothing to the log", "它没有向日志写入任何内容"),
        ("no answer", "没有应答"),
        ("* is missing; expected *", "缺少 {0}，应为 {1}"),
        ("the response is *; expected *", "响应是 {0}，应为 {1}"),
        ("* is *; expected *", "{0} 是 {1}，应为 {2}"),
    ]);

    /// <summary>The English patterns. A test looks for their words in the code that writes the errors.</summary>
    public static IEnumerable<string> Patterns => Errors.Select(static error => error.Pattern);

    public static string InChinese(string error)
    {
        foreach (var (_, english, isOwn, chinese) in Errors)
        {
            if (english.Match(error) is not { Success: true } match)
                continue;
            object[] parts = [.. isOwn.Select((own, index) => Translate(match.Groups[index + 1].Value, own))];
            return string.Format(System.Globalization.CultureInfo.InvariantCulture, chinese, parts);
        }

        return error;

        static string Translate(string text, bool isOwn) => isOwn ? InChinese(text) : text;
    }

    private static (string, Regex, bool[], string)[] Compile((string English, string Chinese)[] errors) =>
    [
        .. errors.Select(static error => (
            error.English,
            new Regex(
                $"^{string.Join("(.*?)", error.English.Split('*', '#').Select(Regex.Escape))}$",
                RegexOptions.Singleline | RegexOptions.CultureInvariant),
            error.English.Where(static letter => letter is '*' or '#').Select(static mark => mark == '#').ToArray(),
            error.Chinese)),
    ];
}
