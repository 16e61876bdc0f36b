namespace XCron.Daemon.Text.Errors;

/// <summary>
/// Why a mail server or a chat has not taken an alert. The state has only the English text, as for
/// <see cref="RunErrors"/>, so never reword one.
/// </summary>
internal static class AlertErrors
{
    public static readonly RunError NoResponse = new("other", "no response within * s", "{0} 秒内没有响应");

    public static readonly RunError LoginRefused =
        new("other", "the user or the password is refused: *", "用户名或密码被拒绝：{0}");

    public static readonly RunError BadCertificate =
        new("other", "the server's certificate is not accepted: #", "服务器的证书不被接受：{0}");

    public static readonly RunError HandshakeFailed = new(
        "other", "the TLS handshake failed; use smtps for port 465, and smtp for others",
        "TLS 握手失败；465 端口请使用 smtps，其他端口请使用 smtp");

    public static readonly RunError RefusedWithoutReason =
        new("other", "refused with * *: no reason given", "被拒绝（{0} {1}），没有说明原因");

    public static readonly RunError Refused = new("other", "refused with * *: *", "被拒绝（{0} {1}）：{2}");

    public static readonly RunError ForeignAnswer = new("other", "the answer has no *: *", "响应中没有 {0}：{1}");

    /// <summary>The first match counts.</summary>
    public static readonly RunError[] All =
        [NoResponse, LoginRefused, BadCertificate, HandshakeFailed, RefusedWithoutReason, Refused, ForeignAnswer];
}
