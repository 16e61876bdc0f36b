using System.Net;
using XCron.Daemon.Api.Access;
using XCron.Daemon.Api.Operations;
using XCron.Daemon.BackupStores;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.Node.History;
using XCron.Daemon.Text;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>
/// All settings, in the order of the file. A setting is declared only here: this table is the source for reading and
/// checking it, for its help, and for xcron.toml. Code gets its value from <see cref="XCronOptions.Get"/>.
/// </summary>
internal static class Settings
{
    private const long MiB = 1024 * 1024;

    private static readonly List<ConfigurationKey> Declared = [];

    // These parts have defaults of their own.
    private static readonly AlertOptions Alerts = new();
    private static readonly BackupOptions Backup = new();
    private static readonly OidcOptions Oidc = new("", "");

    private static readonly string[] MetadataNetworks =
    [
        "169.254.0.0/24", "169.254.128.0/17", "fe80::/10", "100.100.100.200/32", "fd00:ec2::254/128",
        "fd20:ce::254/128",
    ];

    public static readonly TypedKey<string> Env = Add("env", "product", ValueKinds.Text(0, 64),
        "A label that distinguishes this installation from others in logs, metrics and alerts. A tasks file that names "
        + "another env is refused.");

    public static readonly TypedKey<int> HttpPort = Add("http_port", 8000, Port(),
        "The port of the API and the console.");

    public static readonly TypedKey<int> MonitorPort = Add("monitor_port", 9910, Port(),
        "The port of /metrics (Prometheus), /livez and /readyz.");

    public static readonly TypedKey<int> PeerPort = Add("peer_port", 8899, Port(),
        "The port on which the other nodes reach this one.");

    public static readonly TypedKey<IPAddress> Bind = Add("bind", IPAddress.Any, ValueKinds.Address(),
        "The address on which all three ports listen. \"0.0.0.0\" means all IPv4 addresses of the machine, and \"::\" "
        + "means all addresses.");

    public static readonly TypedKey<string> PathPrefix = Add("path_prefix", "", ValueKinds.Prefix(),
        "The path under which a reverse proxy offers the API and the console. Needed only if the proxy does not send "
        + "it in the header X-Forwarded-Prefix.");

    public static readonly TypedKey<string> LogUrl = Add("log_url", "", ValueKinds.OptionalLogUrl(),
        "A link from each run to the logs of your services, for example in Kibana or Grafana. xcron fills in the id of "
        + "the run, the name of its task, and the times between which it ran. Everybody who can read runs sees the "
        + "link. Empty: no links.");

    public static readonly TypedKey<bool> TaskMetrics = Add("task_metrics", false, ValueKinds.Flag(),
        "Whether /metrics has the last success and the outstanding runs of up to 1000 tasks with done_within. "
        + "monitor_port needs no key, so everybody who reaches it then sees these names.");

    public static readonly TypedKey<string> RaftDir = Add("raft_dir", "./data/", ValueKinds.Text(1, 1024),
        "The directory for all data of this node. Relative paths start at the working directory. Each node needs its "
        + "own directory.");

    public static readonly TypedKey<string> DefaultTimezone = Add("default_timezone", "", ValueKinds.TimeZoneName(),
        "The time zone of periodic tasks without a timezone, such as \"Asia/Shanghai\". Empty: the time zone of the "
        + "machine. An existing task always keeps its zone. While the nodes differ in this zone, a new task that "
        + "needs one must name it.");

    public static readonly TypedKey<TimeSpan> RequestTimeout = Add(
        "request_timeout", TimeSpan.FromSeconds(3), ValueKinds.Seconds(0.1m, 60),
        "How many seconds a request waits for a leader and a majority. After that it fails with error 1050.");

    public static readonly TypedKey<int> MaxRequestBytes = Add(
        "max_request_bytes", 256 * 1024, ValueKinds.WholeNumber(1024, 4 * (int)MiB),
        "The size of the largest request body. At most a quarter of [raft] segment_bytes.");

    public static readonly TypedKey<long> MaxTaskMemoryBytes = Add(
        "max_task_memory_bytes", 0, ValueKinds.WholeNumber(0, 1024 * 1024 * MiB),
        "How much memory all tasks may use. When it is used up, creates fail with error 1051. Every node holds all "
        + "tasks, so the lowest limit in the cluster applies. 0: up to two fifths of the memory that the process may "
        + "use. In a container, .NET may use three quarters of the limit, so tasks get 30% of that limit.");

    public static readonly TypedKey<TimeSpan> OwnerTimeout = Add(
        "owner_timeout", TimeSpan.FromSeconds(2), ValueKinds.Seconds(0.2m, 60),
        "How many seconds a node can be silent before other nodes take over its tasks. With a shorter time, runs are "
        + "less late after a crash, but tasks also move after short pauses. At least [raft] election_timeout_ms.");

    public static readonly TypedKey<TimeSpan> CompletedRetention = Add(
        "completed_retention", TimeSpan.FromDays(1), ValueKinds.Seconds(0, 31_536_000),
        "How many seconds you can query a finished task before it is removed.");

    public static readonly TypedKey<TimeSpan> FailedRetention = Add(
        "failed_retention", TimeSpan.FromDays(14), ValueKinds.Retention(maxDays: 365),
        "How long a failed one-time task stays if nobody retries or dismisses it. After completed_retention, "
        + "it is removed as soon as its name, its queue or its memory is needed. Also how long a failed or missed "
        + "run of a daily or rarer task is a problem.");

    public static readonly TypedKey<TimeSpan> MisfireThreshold = Add(
        "misfire_threshold", TimeSpan.FromMinutes(1), ValueKinds.Seconds(1, 86_400),
        "How many seconds late a run may start before it counts as missed. Tasks with misfire = skip drop missed runs. "
        + "Must be longer than owner_timeout, so that no runs are dropped when a node dies.");

    public static readonly TypedKey<TimeSpan> DrainTimeout = Add(
        "drain_timeout", TimeSpan.FromMinutes(10), ValueKinds.Seconds(0, 3600),
        "How many seconds a node that is stopped (SIGTERM) waits for the callbacks that were open at the signal. It "
        + "exits as soon as they have finished. Callbacks that take longer are aborted and sent again. If no other "
        + "node stays, it goes on sending meanwhile, and gives those later callbacks up to 70 s more. The service "
        + "manager should wait 90 s longer: TimeoutStopSec in systemd, terminationGracePeriodSeconds in Kubernetes.");

    public static readonly TypedKey<TimeSpan> ShutdownDelay = Add(
        "shutdown_delay", TimeSpan.Zero, ValueKinds.Seconds(0, 3600),
        "How many seconds a node that is stopped keeps serving after /readyz has turned, so that a load balancer can "
        + "notice. Use more than its health check needs for that, such as 5. The delay runs within drain_timeout.");

    public static readonly TypedKey<IReadOnlyList<string>> PeerHosts = Add("peer.peer_hosts", [], ValueKinds.Hosts(),
        "All nodes of a new cluster, with their peer ports. Use the same list on every node: [\"10.0.0.1:8899\", "
        + "\"10.0.0.2:8899\", \"10.0.0.3:8899\"]. Empty: a single node.");

    public static readonly TypedKey<IReadOnlyList<string>> Join = Add("peer.join", [], ValueKinds.Hosts(),
        "For a new node that joins an existing cluster: some nodes of that cluster. Leave peer_hosts empty. The node "
        + "first copies the data, and becomes a voting member when it has caught up. After that, this setting is "
        + "ignored. Empty: the node does not join a cluster.");

    public static readonly TypedKey<bool> Learner = Add("peer.learner", false, ValueKinds.Flag(),
        "Whether a node that joins stays a learner. It serves clients and sends callbacks, but gets no vote. A node "
        + "that already has a vote keeps it.");

    public static readonly TypedKey<string> Self = Add("peer.self", "", ValueKinds.OptionalHost(),
        "The address at which the other nodes reach this one. Needed only if xcron cannot detect which address in "
        + "peer_hosts belongs to this machine. Empty: xcron detects it.");

    public static readonly TypedKey<IReadOnlyList<string>> SharedSecret = Add(
        "peer.shared_secret", [], ValueKinds.Passwords(),
        "A password that all nodes of the cluster share. To replace it, first give all nodes a list of the old and the "
        + "new one, and then only the new one. Keep it in a file that only xcron can read, or in the environment "
        + "(XCRON_PEER__SHARED_SECRET). Empty: nodes know each other by their addresses, and an admin adds a new one "
        + "with xcron node add.",
        isSecret: true, isReloadable: true);

    public static readonly TypedKey<string> SharedSecretFile = Add("peer.shared_secret_file", "", FilePath(),
        "In place of shared_secret: a file with that password, or with the old and the new one on two lines. A change "
        + "of its content applies within 10 s. Empty: no such file.");

    public static readonly TypedKey<TimeSpan> ElectionTimeout = Add(
        "raft.election_timeout_ms", TimeSpan.FromMilliseconds(1000), ValueKinds.Milliseconds(50, 60_000),
        "How many milliseconds the leader can be silent before the other nodes elect a new one. Each node waits a "
        + "random time between this value and twice this value. At least ten heartbeats, so that a few lost ones do "
        + "not cause an election.");

    public static readonly TypedKey<TimeSpan> HeartbeatInterval = Add(
        "raft.heartbeat_interval_ms", TimeSpan.FromMilliseconds(100), ValueKinds.Milliseconds(5, 6_000),
        "Milliseconds between two heartbeats of the leader.");

    public static readonly TypedKey<int> SegmentBytes = Add(
        "raft.segment_bytes", 16 * 1024 * 1024, ValueKinds.WholeNumber((int)MiB, 1024 * (int)MiB),
        "The size of one log file. Files have their full size from the beginning and are reused.");

    public static readonly TypedKey<long> SnapshotLogBytes = Add(
        "raft.snapshot_log_bytes", 64 * 1024 * 1024, ValueKinds.WholeNumber(MiB, 1024 * 1024 * MiB),
        "How much log is written between two snapshots. A higher value needs more disk space and makes restarts "
        + "slower. A lower value causes more snapshots.");

    public static readonly TypedKey<int> MaxConcurrent = Add(
        "callback.max_concurrent", SlotLimits.DefaultConcurrent, ValueKinds.WholeNumber(1, SlotWarnings.MaxSetting),
        "How many callbacks this node sends at the same time. One host gets at most three eighths of them. With the "
        + "default, queues that have a max_concurrent share up to 1,000 more.");

    public static readonly TypedKey<int> MaxPerHost = Add(
        "callback.max_per_host", SlotLimits.DefaultPerHost, ValueKinds.WholeNumber(1, SlotWarnings.MaxSetting),
        "How many of these callbacks go to the same host and port. This way, a slow service does not delay callbacks "
        + "to others. With the default, a queue with a higher max_concurrent gets that many. At most max_concurrent. "
        + "A callback counts for both limits only in its first 30 s. To limit longer work, use a queue.");

    public static readonly TypedKey<TimeSpan> DefaultRetryFor = Add(
        "callback.default_retry_for", ApiSettings.UsualRetryFor, ValueKinds.SecondsOrZero(1, 2_592_000),
        "The retry.for of new one-time tasks without retry: xcron keeps trying for so long, and throttles retries to "
        + "a service that is down. 0 means 24 hours too.");

    public static readonly TypedKey<bool> HandOver = Add("callback.hand_over", true, ValueKinds.Flag(),
        "Whether this node gives its work to others if it cannot reach a service that they reach.");

    public static readonly TypedKey<IReadOnlyList<IPNetwork>> Allow = Add("callback.allow", [], ValueKinds.Networks(),
        "Networks that callbacks may reach, such as [\"10.0.0.0/8\"]. xcron checks the IP address that it connects to, "
        + "not the host name. Empty: all networks.");

    public static readonly TypedKey<IReadOnlyList<IPNetwork>> Deny = Add(
        "callback.deny", [.. MetadataNetworks.Select(IPNetwork.Parse)], ValueKinds.Networks(),
        "Networks that callbacks may not reach. If allow and deny both contain an address, the smaller network "
        + "decides. The default blocks the metadata services of clouds. Other link-local addresses are blocked unless "
        + "allow names them, except for 169.254.1.2, which is the host of a Podman container.");

    public static readonly TypedKey<string> Proxy = Add("callback.proxy", "", ValueKinds.OptionalProxy(),
        "The HTTP proxy for callbacks and alerts to proxy_hosts, such as \"http://proxy:3128\" or "
        + "\"http://USER:PASSWORD@proxy:3128\". xcron ignores HTTP_PROXY and similar variables. Empty: no proxy.",
        isSecret: true);

    public static readonly TypedKey<IReadOnlyList<HostPattern>> ProxyHosts = Add(
        "callback.proxy_hosts", [], ValueKinds.HostPatterns(),
        "The hosts that are reached through the proxy, such as [\"hooks.slack.com\", \"*.example.com\"]. No other "
        + "host uses it. allow and deny apply to these hosts too, if this machine can resolve their names.");

    public static readonly TypedKey<IReadOnlyList<SigningSecret>> SigningSecrets = Add(
        "callback.signing_secrets", [], ValueKinds.SigningSecrets(),
        "Secrets for signing callbacks (Standard Webhooks). Use the same on every node. To replace a secret, list the "
        + "old and the new one until all receivers know the new one. Empty: callbacks are not signed. Keep them in a "
        + "file that only xcron can read, or in the environment (XCRON_CALLBACK__SIGNING_SECRETS).",
        isSecret: true, isReloadable: true);

    public static readonly TypedKey<string> TargetCa = Add("callback.ca", "", FilePath(),
        "A PEM file with the root certificate of your own certificate authority, for https services. xcron also trusts "
        + "the root certificates of the machine. When this file or one of the next two changes, new connections use "
        + "the new one. Empty: only the root certificates of the machine.");

    public static readonly TypedKey<string> ClientCert = Add("callback.client_cert", "", FilePath(),
        "A PEM file with the client certificate for services that require one, followed by its chain. xcron sends it "
        + "to every service that asks for it. Empty: no client certificate. For OAuth tokens, or a certificate for "
        + "only one service, add a [[callback.credentials]] at the end of this file; see docs/guides/credentials.md.");

    public static readonly TypedKey<string> ClientKey = Add("callback.client_key", "", FilePath(),
        "A PEM file with the key of client_cert, without a passphrase. Only xcron should be able to read it.");

    public static readonly TypedKey<IReadOnlyList<AlertAddress>> AlertsTo = Add(
        "alerts.to", Alerts.To, ValueKinds.AlertAddresses(),
        "Where to send a message when a task fails, runs are late, a node is down or a disk is nearly full, and when "
        + "the problem is over. Use the same addresses on every node. An address such as "
        + "\"https://ops.example.com/hook\" gets JSON, signed like a callback. For a chat, put \"slack+\", "
        + "\"teams+\", \"telegram+\", \"dingtalk+\", \"feishu+\" or \"wecom+\" in front of the URL. For mail, write "
        + "\"smtp://USER:PASSWORD@HOST:587?from=ADDRESS&to=ADDRESS\", or smtps for TLS from the start. If DingTalk "
        + "or Feishu requires signatures, add &secret=SECRET or ?secret=SECRET. An address that ends with "
        + "\"#prefix=pay/\" gets only the alerts of tasks whose names begin with pay/. The rules of [callback] "
        + "also apply here. Empty: no messages. Keep the addresses in a file that only xcron can read, or in the "
        + "environment (XCRON_ALERTS__TO).",
        isSecret: true, isReloadable: true);

    public static readonly TypedKey<TimeSpan> LateAfter = Add(
        "alerts.late_after", Alerts.LateAfter, ValueKinds.Seconds(1, 86_400),
        "After how many seconds a due run that has not started counts as late.",
        isReloadable: true);

    public static readonly TypedKey<TimeSpan> RemindAfter = Add(
        "alerts.remind_after", Alerts.RemindAfter, ValueKinds.Seconds(0, 31 * 86_400),
        "After how many seconds an incident that is still open is sent again. 0: never.",
        isReloadable: true);

    public static readonly TypedKey<string> HeartbeatUrl = Add(
        "alerts.heartbeat_url", Alerts.HeartbeatUrl, ValueKinds.OptionalUrl(),
        "A URL that one node requests each minute while the cluster can write, so that a service such as Healthchecks "
        + "or Uptime Kuma can tell you when xcron is gone. Use the same URL on every node. Empty: no requests.",
        isSecret: true, isReloadable: true);

    public static readonly TypedKey<string> ConsoleUrl = Add(
        "alerts.console_url", Alerts.ConsoleUrl, ValueKinds.OptionalUrl(),
        "The URL of the console, for links in messages. Empty: no links.");

    public static readonly TypedKey<Language> AlertLanguage = Add(
        "alerts.language", Alerts.Language, ValueKinds.LanguageCode(),
        "The language of messages: \"en\" for English or \"zh\" for Chinese.",
        isReloadable: true);

    public static readonly TypedKey<TimeSpan> HistoryKeep = Add(
        "history.keep", new HistoryOptions().Keep, ValueKinds.Retention(maxDays: 3660),
        "How long this node keeps the history of runs, deletes and dismissals. 0: it has no history.");

    public static readonly TypedKey<long> HistoryMaxBytes = Add(
        "history.max_bytes", new HistoryOptions().MaxBytes, ValueKinds.WholeNumber(64 * 1024, 1024 * 1024 * MiB),
        "How much of the disk the history may take. Beyond this, the oldest rows are deleted. A row takes up to about "
        + "200 bytes.");

    public static readonly TypedKey<string> BackupTo = Add("backup.to", Backup.To, ValueKinds.BackupStore(),
        "Where this node writes backups by itself. They contain the secrets in the headers of callbacks. A bucket "
        + "needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or s3_credential_chain. AWS also needs "
        + "AWS_REGION. Empty: no backups.");

    public static readonly TypedKey<TimeSpan> BackupEvery = Add(
        "backup.every", Backup.Every, ValueKinds.Seconds(1, 31 * 86_400),
        "Seconds between two backups of this node.");

    public static readonly TypedKey<int> BackupKeep = Add("backup.keep", Backup.Keep, ValueKinds.WholeNumber(1, 10_000),
        "How many of its own backups this node keeps. It never deletes those of another node or cluster.");

    public static readonly TypedKey<string> S3Endpoint = Add(
        "backup.s3_endpoint", Backup.S3Endpoint, ValueKinds.OptionalEndpoint(),
        "The URL of another store that speaks S3. Empty: AWS.");

    public static readonly TypedKey<string> S3AddressingStyle = Add(
        "backup.s3_addressing_style", Backup.S3AddressingStyle, ValueKinds.OneOf(BackupOptions.AddressingStyles),
        "Where requests to s3_endpoint name the bucket: \"path\" is https://HOST/BUCKET, and \"virtual\" is "
        + "https://BUCKET.HOST. \"auto\" means virtual for Aliyun OSS and Tencent COS, and path for all others.");

    public static readonly TypedKey<bool> S3CredentialChain = Add(
        "backup.s3_credential_chain", Backup.S3CredentialChain, ValueKinds.Flag(),
        "Whether the AWS SDK looks for credentials itself: in the variables, a web identity, a profile, the role of "
        + "the container, and the role of the instance. It may then ask the metadata service of the cloud.");

    public static readonly TypedKey<IReadOnlyList<ApiKeyHash>> ApiKeys = Add("auth.api_keys", [], ValueKinds.ApiKeys(),
        "Hashes of the API keys: \"ROLE:sha256:HASH\", or \"ROLE:LABEL:sha256:HASH\" with a label for [log] audit. The "
        + "roles are read, operate, write and admin, and each includes the rights of the previous one. "
        + "xcron_server --hash-key "
        + "creates a key and its hash. Clients send the key as \"Authorization: Bearer KEY\" or \"X-Api-Key: KEY\". "
        + "A key that ends with a prefix, such as \"write:pay:sha256:HASH:pay/\", sees and changes only the tasks, "
        + "queues and sets whose names begin with it. "
        + "Empty, and no [auth.oidc]: no key is needed, and only this machine, the machines of its cluster and "
        + "trusted_networks can use the API.",
        isSecret: true, isReloadable: true);

    public static readonly TypedKey<bool> AuthRequired = Add("auth.required", false, ValueKinds.Flag(),
        "Whether the node refuses to start without api_keys or [auth.oidc]. Set it where somebody else writes the "
        + "file, as the Helm chart does.");

    public static readonly TypedKey<string> LocalKeyFile = Add("auth.local_key_file", "", FilePath(),
        "A file into which this node writes a new admin key at each start, for the command line beside it. Name the "
        + "same file in XCRON_API_KEY_FILE. Only this node accepts the key, and only its user can read the file. "
        + "Empty: no such key.");

    public static readonly TypedKey<IReadOnlyList<TrustedNetwork>> TrustedNetworks = Add(
        "auth.trusted_networks", [], ValueKinds.TrustedNetworks(),
        "Addresses that get in without a credential, besides this machine and the machines of its cluster, such as "
        + "[\"10.1.0.0/16\"]. They have all rights on http_port if there are no API keys, and on peer_port if there is "
        + "no shared_secret and no TLS. \"gateway\" means the addresses from which the host of a container calls: the "
        + "route's gateway, gateway.docker.internal, and the container's own. Use it only if the port is published on "
        + "the loopback of the host.");

    public static readonly TypedKey<bool> Open = Add("auth.open", false, ValueKinds.Flag(),
        "Whether every address can use the API if there are no API keys. Everybody who reaches the API then has all "
        + "rights.");

    public static readonly TypedKey<IReadOnlyList<HostPattern>> AllowedHosts = Add(
        "auth.allowed_hosts", [], ValueKinds.HostPatterns(),
        "Further host names under which browsers can use the API if there are no API keys, such as "
        + "[\"xcron.example.com\"] or [\"*.example.com\"]. IP addresses, localhost, the name of this machine, and "
        + "the names in [peer] and in console_url always work. Programs can use any name.");

    public static readonly TypedKey<string> OidcIssuer = Add("auth.oidc.issuer", "", ValueKinds.OptionalIssuer(),
        "The provider of OpenID Connect whose bearer tokens work in place of API keys, exactly as the tokens name it. "
        + "With it, every call needs a token or a key. Empty: no tokens.",
        isReloadable: true);

    public static readonly TypedKey<string> OidcAudience = Add("auth.oidc.audience", "", ValueKinds.Text(0, 512),
        "What a token must have in its claim aud.",
        isReloadable: true);

    public static readonly TypedKey<string> OidcClientId = Add("auth.oidc.client_id", "", ValueKinds.Text(0, 512),
        "The public client with which the console signs in. Its redirect URI is the console's address, with a slash at "
        + "the end. Empty: the console asks for a key.",
        isReloadable: true);

    public static readonly TypedKey<string> OidcScope = Add("auth.oidc.scope", Oidc.Scope, ValueKinds.Text(1, 1024),
        "The scopes that the console asks for, separated by spaces.",
        isReloadable: true);

    public static readonly TypedKey<string> OidcGroupsClaim = Add(
        "auth.oidc.groups_claim", Oidc.GroupsClaim, ValueKinds.Text(1, 256),
        "The claim with the groups of a token. It can be a path, such as \"realm_access.roles\".",
        isReloadable: true);

    public static readonly TypedKey<string> OidcNameClaim = Add("auth.oidc.name_claim", "", ValueKinds.Text(0, 256),
        "The claim with the name for the journal. Empty: preferred_username, email or name. A token without such a "
        + "claim goes by its sub.",
        isReloadable: true);

    public static readonly TypedKey<IReadOnlyList<RoleRule>> OidcRoles = Add("auth.oidc.roles", [], OidcRules.Roles,
        "Who gets which role. The first entry that fits a token decides, and a token that fits none is refused. In a "
        + "variable or an option, write the list as in this file.",
        isReloadable: true);

    public static readonly TypedKey<string> PeerCert = Add("tls.peer_cert", "", FilePath(),
        "A PEM file with this node's certificate. Together with peer_key and peer_ca, it turns on TLS between the "
        + "nodes. xcron does not check the host names in it. If the certificate has an extended key usage, this must "
        + "include clientAuth and serverAuth. When the files change, new connections use the new ones. Empty: no TLS "
        + "between nodes.");

    public static readonly TypedKey<string> PeerKey = Add("tls.peer_key", "", FilePath(),
        "A PEM file with the key of peer_cert, without a passphrase. Only xcron should be able to read it.");

    public static readonly TypedKey<string> PeerCa = Add("tls.peer_ca", "", FilePath(),
        "A PEM file with the root certificate of the cluster's own certificate authority, and any intermediate "
        + "certificates. Everyone with a certificate of this authority can join the cluster, so use it only for this "
        + "cluster. To replace the authority, put both the old and the new root certificate into this file for a "
        + "while.");

    public static readonly TypedKey<string> HttpCert = Add("tls.http_cert", "", FilePath(),
        "A PEM file with the certificate for https on http_port, followed by its chain. Needs http_key. monitor_port "
        + "always uses plain HTTP. When the files change, new connections use the new ones. Empty: plain HTTP.");

    public static readonly TypedKey<string> HttpKey = Add("tls.http_key", "", FilePath(),
        "A PEM file with the key of http_cert, without a passphrase. Only xcron should be able to read it.");

    public static readonly TypedKey<LogLevel> Level = Add("log.level", LogLevel.Information, ValueKinds.Level(),
        "The least severe messages to log.");

    public static readonly TypedKey<string> LogFormat = Add("log.format", "text", ValueKinds.OneOf("text", "json"),
        "How each message is written to standard output: as a line of text, or as a line of JSON with its values.");

    public static readonly TypedKey<bool> Audit = Add("log.audit", false, ValueKinds.Flag(),
        "Whether to log every call that can change something, and every download of a backup or an export, at any log "
        + "level. The log then has the path, the label of the API key, the client's address, and the codes, ids, names "
        + "and counts of the response.");

    public static readonly TypedKey<bool> Runs = Add("log.runs", false, ValueKinds.Flag(),
        "Whether to log one line for each finished run, at the level info. One node of the cluster writes it.");

    public static IReadOnlyList<ConfigurationKey> All => Declared;

    /// <summary>The tables of the file.</summary>
    public static IReadOnlyList<string> Sections { get; } =
        [.. All.Select(key => key.Section).Where(section => section.Length > 0).Distinct()];

    public static ConfigurationKey? Find(string path) => All.FirstOrDefault(key => key.Path == path);

    private static TypedKey<T> Add<T>(
        string path, T defaultValue, ValueKind<T> kind, string doc, bool isSecret = false, bool isReloadable = false)
        where T : notnull
    {
        var key = new TypedKey<T>(path, defaultValue, kind, doc) { IsSecret = isSecret, IsReloadable = isReloadable };
        Declared.Add(key);
        return key;
    }

    private static ValueKind<string> FilePath() => ValueKinds.FilePath();

    private static ValueKind<int> Port() => ValueKinds.WholeNumber(1, 65535);
}
