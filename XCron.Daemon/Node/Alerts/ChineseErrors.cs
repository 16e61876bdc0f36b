using System.Text.RegularExpressions;

namespace XCron.Daemon.Node.Alerts;

/// <summary>
/// Translates the errors that xcron itself writes, which are stored in English. What a service or a worker wrote stays
/// as it is, and so does an error that is not listed here. Nothing depends on the result but its readers.
/// </summary>
internal static class ChineseErrors
{
    /// <summary>A * stands for any text, and a # for text that is translated too. The first match counts.</summary>
    private static readonly (Regex English, bool[] IsOwn, string Chinese)[] Errors = Compile(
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
        ("HTTP *; redirects are not followed*", "HTTP {0}，不跟随重定向{1}"),
        ("the response is not HTTP", "响应不是 HTTP"),
        ("the response headers are too long", "响应头过长"),
        ("the response is not JSON; expected the fields of expect", "响应不是 JSON，无法满足 expect"),
        ("silent since *; a report was due within * s (async.heartbeat)", "自 {0} 起没有报告，应在 {1} 秒内报告（async.heartbeat）"),
        ("no final report within * s (async.timeout)", "{0} 秒内没有最终报告（async.timeout）"),
        ("may have been sent: #; not sent again*", "可能已发出：{0}，不再发送{1}"),
        ("its node was lost before the outcome was recorded", "节点在记录结果之前失联"),
        ("the node stopped before the end of the response", "节点在响应结束之前停止"),
        ("the connection broke before the end of the response", "连接在响应结束之前中断"),
        ("the response is cut off, so expect cannot be checked", "响应被截断，无法检查 expect"),
        ("the response has a value that cannot be compared, so expect cannot be checked", "响应中有无法比较的值，无法检查 expect"),
        ("not started: * earlier runs are still waiting, because *", "未开始：任务已暂停或繁忙，之前的 {0} 次执行仍在等待"),
        ("no token from *: #", "无法从 {0} 取得令牌：{1}"),
        ("no response within the callback's timeout", "在回调的超时时间内没有响应"),
        ("TLS: #", "TLS：{0}"),
        ("the target requires a client certificate; see *", "对方要求客户端证书，见 {0}"),
        ("the target does not support any TLS version *", "对方不支持本机允许的任何 TLS 版本"),
        ("the target rejected the handshake: *", "对方拒绝握手：没有共同的版本或加密套件，或要求客户端证书"),
        ("the handshake failed: *", "握手失败：{0}"),
        ("#; * due times up to now", "{0}，共 {1} 个计划时间"),
        ("#; * due times", "{0}，共 {1} 个计划时间"),
        ("no node could run it in time (misfire skip)", "没有节点能及时执行（misfire skip）"),
        ("the previous run had not ended (overlap)", "上一次执行尚未结束（overlap）"),
        ("it could not start before its deadline", "未能在 deadline 之前开始"),
        ("it could not start before end_at", "未能在 end_at 之前开始"),
        ("the calendar moved it to before a run that has already started", "日历把它移到了已开始的执行之前"),
        ("a later time was due before it could start (misfire)", "开始之前，更晚的计划时间已到（misfire）"),
        ("the task was paused", "任务当时已暂停"),
        ("it was dismissed", "该时间已被忽略"),
        ("the schedule was changed before it could start", "开始之前，计划已被修改"),
        ("* is missing; expected *", "缺少 {0}，应为 {1}"),
        ("the response is *; expected *", "响应是 {0}，应为 {1}"),
        ("* is *; expected *", "{0} 是 {1}，应为 {2}"),
    ]);

    public static string Of(string error)
    {
        foreach (var (english, isOwn, chinese) in Errors)
        {
            if (english.Match(error) is not { Success: true } match)
                continue;
            object[] parts = [.. isOwn.Select((own, index) => Translate(match.Groups[index + 1].Value, own))];
            return string.Format(System.Globalization.CultureInfo.InvariantCulture, chinese, parts);
        }

        return error;

        static string Translate(string text, bool isOwn) => isOwn ? Of(text) : text;
    }

    private static (Regex, bool[], string)[] Compile((string English, string Chinese)[] errors) =>
    [
        .. errors.Select(static error => (
            new Regex(
                $"^{string.Join("(.*?)", error.English.Split('*', '#').Select(Regex.Escape))}$",
                RegexOptions.Singleline | RegexOptions.CultureInvariant),
            error.English.Where(static letter => letter is '*' or '#').Select(static mark => mark == '#').ToArray(),
            error.Chinese)),
    ];
}
