namespace XCron.Daemon.Text.Errors;

/// <summary>Why a node refuses a caller, or cannot serve a call.</summary>
internal static class NodeRefusals
{
    /// <summary>A part of the refusals of a write. An import replaces it, because it makes many writes.</summary>
    public static readonly Wording NothingWritten = new("nothing was written", "没有写入任何内容");

    public static readonly Wording ThisCall = new("this call", "此操作");

    public static Wording LacksRole(object? role, object? what, object? needed) =>
        new("your role is {0}; {1} needs the role {2}", "你的角色是 {0}，{1}需要 {2} 角色", role, what, needed);

    public static readonly Wording NoKey = Wording.Marked(
        "the API key is missing or wrong; send it in the header \"Authorization: Bearer KEY\" or \"X-Api-Key: KEY\"",
        "API 密钥缺失或有误⟦，请通过请求头 \"Authorization: Bearer KEY\" 或 \"X-Api-Key: KEY\" 发送⟧");

    public static Wording NoRole(object? name) => new(
        "{0} is signed in, but no entry of [auth.oidc] roles fits",
        "{0} 已登录，但 [auth.oidc] roles 中没有匹配的角色",
        name);

    public static Wording TokenRefused(object? why) => new("the token is refused, because {0}", "令牌被拒绝：{0}", why);

    public static Wording AddressNotTrusted(object? address) => new(
        "this request comes from {0}, and without API keys a node serves only its own machine and its cluster. "
        + "Configure [auth] api_keys, or add the address to [auth] trusted_networks. For the host of a container, add "
        + "\"gateway\"",
        "请求来自 {0}，而未配置密钥时，节点只为本机和所在集群提供服务。请配置 [auth] api_keys，"
        + "或把该地址加入 [auth] trusted_networks。如果是容器的宿主机，请加入 \"gateway\"",
        address);

    public static readonly Wording ForwardedForUnknown = new(
        "a proxy has forwarded this request, and its headers do not say clearly for which address. Configure [auth] "
        + "api_keys, or let the proxy send X-Forwarded-For, and add its clients to [auth] trusted_networks",
        "该请求由代理转发，但请求头没有明确说明它来自哪个地址。请配置 [auth] api_keys，"
        + "或让代理发送 X-Forwarded-For，并把客户端加入 [auth] trusted_networks");

    public static readonly Wording CallbackWithoutKey = new(
        "this request is a callback of xcron, and the API serves one only with a key. Configure [auth] api_keys, and "
        + "give the task a key in the header X-Api-Key",
        "该请求是 xcron 的回调，API 只接受带密钥的回调。请配置 [auth] api_keys，并在任务的请求头 X-Api-Key 中提供密钥");

    public static readonly Wording KeysMissing = new(
        "this node has no API keys although other members do, so it accepts calls only from its own machine. Copy "
        + "[auth] from the configuration of another node",
        "本节点没有 API 密钥，而其他成员有，因此它只接受本机的调用。请从其他节点的配置中复制 [auth]");

    public static readonly Wording KeysNotCompared = new(
        "this node is starting, and does not know yet whether the other members have API keys. Nothing was written",
        "本节点正在启动，尚不知道其他成员是否有 API 密钥。没有写入任何内容");

    public static readonly Wording NotJwt = new("it is not a signed JWT", "它不是已签名的 JWT");

    public static Wording WrongAlgorithm(object? algorithms) =>
        new("its algorithm must be one of {0}", "算法应为 {0} 之一", algorithms);

    public static Wording WrongIssuer(object? issuer) => new("its issuer is not {0}", "签发者不是 {0}", issuer);

    public static readonly Wording NotValidYet = new("it is not valid yet", "尚未生效");

    public static readonly Wording Expired = new("it has expired, or has no end", "已过期，或没有有效期");

    public static Wording WrongAudience(object? audience) => new("its audience is not {0}", "受众不是 {0}", audience);

    public static readonly Wording WrongSignature = new("its signature is wrong", "签名有误");

    public static readonly Wording IssuerUnreachable = new(
        "its signing key is unknown, and this node cannot ask the issuer now",
        "签名密钥未知，且本节点暂时无法询问签发者");

    public static readonly Wording UnknownSigningKey = new(
        "its signing key is unknown; if the issuer has just changed it, try again in a minute",
        "签名密钥未知。如果签发者刚更换了密钥，请一分钟后再试");

    public static readonly Wording NoSubject = new("it has no claim sub", "缺少 sub 声明");

    public static Wording WholeCluster(object? prefix) => new(
        "this call is about the whole cluster, and the key is limited to names that begin with \"{0}\"",
        "此操作涉及整个集群，而密钥仅限于以 \"{0}\" 开头的名称",
        prefix);

    public static Wording SharedCalendar(object? prefix) => new(
        "the calendar does not exist, but all teams share calendars, and the key is limited to \"{0}\"; create it "
        + "with a key without a prefix",
        "日历不存在。日历由所有团队共用，而密钥仅限于 \"{0}\"，请用不限前缀的密钥创建",
        prefix);

    public static Wording OutsidePrefix(object? path, object? name, object? prefix) => new(
        "«{0}» is {1}; must begin with \"{2}\", the prefix of the key",
        "«{0}» 必须以密钥的前缀 \"{2}\" 开头",
        path, name, prefix);

    public static Wording RequestTooLarge(object? maxBytes) =>
        new("the request is larger than max_request_bytes ({0})", "请求超过了 max_request_bytes（{0} 字节）", maxBytes);

    public static readonly Wording NoLeader = new(
        "no leader within request_timeout, or this node was removed from its cluster (its /readyz says which); "
        + "{0}, try again or use another node",
        "集群没有领导者，或本节点已被移出集群（见 /readyz）。{0}，请重试或改用其他节点",
        NothingWritten);

    public static readonly Wording Stopping =
        new("the node is stopping; {0}, try again", "节点正在停止，{0}，请重试", NothingWritten);

    public static readonly Wording Unconfirmed = new(
        "no majority confirmed the change within request_timeout; the outcome is unknown: the change may be "
        + "written now or later. Check before you try again, or repeat a create with the same name",
        "多数节点未能及时确认，结果未知：修改可能已经写入，也可能稍后写入。请先检查再重试");

    public static readonly Wording Overloaded = new(
        "too many changes are waiting to be written; {0}, try again",
        "等待写入的修改过多，{0}，请重试",
        NothingWritten);

    public static readonly Wording DiskFull = new(
        "the disk is full, or the node cannot open more files; {0}",
        "磁盘已满，或节点无法打开更多文件，{0}",
        NothingWritten);

    public static Wording MemoryFull(bool isForecast, long bytes, long maxBytes, object? node) => new(
        "tasks {0} {1} bytes of memory; must be below {2}, the max_task_memory_bytes of {3}; {4}. "
        + "Delete tasks, or give that node more memory",
        "任务{0} {1} 字节内存，而 {3} 的上限（max_task_memory_bytes）是 {2}。请删除一些任务，或增加该节点的内存",
        isForecast ? new Wording("would use", "将占用") : new Wording("use", "已占用"), bytes, maxBytes, node,
        NothingWritten);

    public static readonly Wording TooLargeForLog =
        new("the change is too large for the log; {0}", "修改过大，无法写入日志", NothingWritten);

    public static readonly Wording NoMajority = new(
        "no leader or no majority within request_timeout; {0}, try again",
        "领导者或多数节点未能及时响应，{0}，请重试",
        NothingWritten);

    public static Wording BelowFloor(object? obstacle) => new(
        "this node waits for the upgrade of the others: {0}. Nothing was written",
        "此节点在等待其他节点升级⟦（{0}）⟧，没有写入任何内容",
        obstacle);

    public static Wording UpgradePending(object? what, object? version, object? obstacle) => new(
        "{0} needs xcron {1} on every node, but {2}",
        "{0}要求所有节点都已升级到 xcron {1}⟦（{2}）⟧",
        what, version, obstacle);

    public static readonly Wording LeaderSilent = new(
        "no leader responded within request_timeout; the outcome is unknown, and you can safely repeat the call",
        "领导者未能及时响应，结果未知，可以放心重试");

    public static readonly Wording MemberChangeUnconfirmed = new(
        "the leader has not confirmed the change; the outcome is unknown. GET /xcron/cluster shows the result, and "
        + "you can safely repeat the call",
        "领导者尚未确认，结果未知。请查看集群状态，也可以放心重试");

    public static Wording NotAMember(object? host, object? members) =>
        new("{0} is not a member; the members are {1}", "{0} 不是集群成员。现有成员：{1}", host, members);

    public static Wording NotLost(object? lost) =>
        new("this is no lost cluster; status names {0}", "这不是状态中报告数据丢失的集群", lost);

    public static readonly Wording NoConnections = new(
        "this node has no free file descriptor or memory for another connection; nothing was written, try again",
        "本节点的文件描述符或内存不足，无法接受新连接。没有写入任何内容，请重试");

    public static readonly Wording NoMemoryForResponse = new(
        "this node has not enough memory for the response; try again, or request less at once",
        "本节点内存不足，无法响应。请重试，或减少一次请求的数量");

    public static readonly Wording ClockJumps = new(
        "this node's clock keeps jumping, so it does not know the time; nothing was written, try again",
        "本节点的时钟不断跳变，无法确定当前时间，请重试或改用其他节点");

    public static readonly Wording ClockUnconfirmed = new(
        "this node has not caught up with a majority that confirms its clock since it started (its /readyz says "
        + "why); nothing was written, try again",
        "本节点启动后尚未与多数节点同步并确认时钟（见 /readyz），请重试或改用其他节点");

    public static readonly Wording Defect =
        new("a bug in xcron; find this uuid in the log", "xcron 内部错误，请在日志中查找此响应的 uuid");

    public static readonly Wording NoFreshRead = Wording.Marked(
        "no leader or no majority responded within request_timeout; with consistency=stale the node answers from "
        + "its own memory",
        "领导者或多数节点未能及时响应⟦；使用 consistency=stale 可读取本节点的数据⟧");

    public static Wording HistoryBusy(object? max) => new(
        "the history is busy or slow: a node runs {0} searches at once; try again, or ask another node",
        "历史查询繁忙：每个节点最多同时进行 {0} 个查询。请重试，或缩小范围",
        max);

    public static readonly Wording NoAccessToken =
        new("it is a refresh token or a logout token; send the access token", "它是刷新令牌或登出令牌，请发送访问令牌");

    public static readonly Wording CrossSite = new(
        "a browser sent this request from another site; such requests must have the content type application/json",
        "浏览器从其他网站发来了该请求，这类请求的内容类型必须是 application/json");

    public static Wording UnknownHostName(object? host) => new(
        "a browser sent this request to the host name {0}, which is not known to belong to this node; add the name to "
        + "[auth] allowed_hosts, or configure [auth] api_keys",
        "浏览器把该请求发往了主机名 {0}，而无法确认它属于本节点。请把它加入 [auth] allowed_hosts，"
        + "或配置 [auth] api_keys",
        host);

    public static Wording TooManyReaders(object? max) => new(
        "this node is stopping, or it already has {0} readers of events with this API key, which is the limit",
        "本节点正在停止，或此密钥已有 {0} 个事件读取者，达到了上限",
        max);

    public static Wording OtherCluster(object? header) => new(
        "this node is not in the cluster that {0} names, so nothing was written; give the client only addresses of "
        + "one cluster, and restart it",
        "本节点不属于 {0} 指定的集群，没有写入任何内容。请只给客户端配置同一个集群的地址，然后重启它",
        header);

    public static readonly Wording ClusterUnknown = new(
        "this node is starting and does not know its cluster yet, so nothing was written; try again",
        "本节点正在启动，尚不知道自己属于哪个集群。没有写入任何内容，请重试");

    public static Wording TooManyExports(object? max, bool isBackup) => new(
        "this node is already writing {0} {1}, which is the limit",
        "本节点已在写出 {0} 个{1}，达到了上限",
        max, isBackup ? new Wording("backups", "备份") : new Wording("exports", "导出文件"));

    public static Wording ClientMemoryFull(object? maxBytes) => new(
        "the current requests and responses use {0} bytes of memory, which is the limit; {1}, try again",
        "当前的请求和响应已占用 {0} 字节内存，达到了上限。{1}，请重试",
        maxBytes, NothingWritten);

    public static Wording Undecided(object? why) =>
        new("{0}. Nothing was written", "本节点尚未确定自己属于哪个集群（{0}），没有写入任何内容", why);
}
