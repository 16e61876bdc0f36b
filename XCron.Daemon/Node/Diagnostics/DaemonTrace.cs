using XCron.Raft;

namespace XCron.Daemon.Node.Diagnostics;

/// <summary>
/// The daemon's log messages. Never reuse an event id: 1xx host, 2xx configuration, 3xx API, 4xx firing, 5xx peers.
/// </summary>
internal static partial class DaemonTrace
{
    /// <summary>The category of all messages except those of the audit log.</summary>
    public const string Category = "XCron";

    /// <summary>The audit log, which is written at every log level.</summary>
    public const string AuditCategory = "XCron.Audit";

    [LoggerMessage(100, LogLevel.Information,
        "xcron {Version} ({Env}) starts as node {Node} at {Self}; data in {RaftDir}")]
    public static partial void Starting(
        this ILogger logger, string version, string env, NodeId node, string self, string raftDir);

    [LoggerMessage(101, LogLevel.Information,
        "Listening on {Bind}: http {HttpPort}, monitor {MonitorPort}, peers {PeerPort}. Console: {ConsoleUrl}")]
    public static partial void Listening(
        this ILogger logger, string bind, int httpPort, int monitorPort, int peerPort, string consoleUrl);

    [LoggerMessage(102, LogLevel.Information, "Ready")]
    public static partial void Ready(this ILogger logger);

    [LoggerMessage(104, LogLevel.Information, "Stopping")]
    public static partial void Stopping(this ILogger logger);

    [LoggerMessage(126, LogLevel.Information,
        "Waiting up to {Seconds} s (drain_timeout) for {Callbacks} callbacks to finish. A second SIGTERM or SIGINT "
        + "aborts them")]
    public static partial void Draining(this ILogger logger, int callbacks, double seconds);

    [LoggerMessage(105, LogLevel.Information, "Stopped")]
    public static partial void Stopped(this ILogger logger);

    [LoggerMessage(106, LogLevel.Critical, "The {Loop} loop failed. The process stops")]
    public static partial void LoopFailed(this ILogger logger, string loop, Exception exception);

    [LoggerMessage(108, LogLevel.Critical, "The Raft node failed. The process stops")]
    public static partial void NodeFailed(this ILogger logger, Exception exception);

    [LoggerMessage(172, LogLevel.Error, "{Job} failed because of a bug in xcron. The node keeps trying")]
    public static partial void IterationFailed(this ILogger logger, string job, Exception exception);

    [LoggerMessage(111, LogLevel.Warning,
        "Traces, metrics or logs could not be sent to the OpenTelemetry collector: {Reason}")]
    public static partial void ExportFailed(this ILogger logger, string reason);

    [LoggerMessage(160, LogLevel.Warning, "The environment variable {Sentence}")]
    public static partial void VariableIgnored(this ILogger logger, string sentence);

    [LoggerMessage(129, LogLevel.Error,
        "The node could not stop cleanly. All acknowledged changes are on disk, and other nodes repeat the unfinished "
        + "callbacks")]
    public static partial void StopFailed(this ILogger logger, Exception failure);

    [LoggerMessage(113, LogLevel.Critical, "Cannot start: {Reason}")]
    public static partial void CannotStart(this ILogger logger, string reason);

    [LoggerMessage(118, LogLevel.Information,
        "This node first started alone and has no data, so it starts again as a new node, to form one cluster with "
        + "the others. Its old files are in the folder {Folder} of raft_dir, which you can delete")]
    public static partial void LeftOwnCluster(this ILogger logger, string folder);

    [LoggerMessage(115, LogLevel.Information, "Handover of the leadership: {Outcome}")]
    public static partial void LeadershipHandedOver(this ILogger logger, TransferOutcome outcome);

    [LoggerMessage(116, LogLevel.Information,
        "No [auth] api_keys are configured, so only these can use the API: this machine, its cluster{Networks}")]
    public static partial void ApiIsOpen(this ILogger logger, string networks);

    [LoggerMessage(119, LogLevel.Warning,
        "[auth] open is set and no api_keys are configured, so http_port {Port} on {Bind} gives all rights to "
        + "everyone. Add a key (xcron --hash-key), or use [auth] trusted_networks")]
    public static partial void ApiIsExposed(this ILogger logger, int port, System.Net.IPAddress bind);

    [LoggerMessage(540, LogLevel.Warning,
        "Refused a call of {Path} from {Address}, which is not in [auth] trusted_networks")]
    public static partial void AddressRefused(this ILogger logger, string path, System.Net.IPAddress address);

    [LoggerMessage(533, LogLevel.Information, "Node {Node} is a member at {Address}: {Note}")]
    public static partial void NodeArrived(this ILogger logger, NodeId node, string address, string note);

    [LoggerMessage(121, LogLevel.Critical, "The data is damaged, and no other node has a copy: {Damage}")]
    public static partial void DamagedAndAlone(this ILogger logger, string damage);

    [LoggerMessage(123, LogLevel.Critical,
        "The node stops because it has read damaged data: {Damage} The next start checks all files")]
    public static partial void DamagedWhileRunning(this ILogger logger, string damage);

    [LoggerMessage(124, LogLevel.Critical,
        "{Reason} To join again, run xcron_server recover --rejoin and start the node with [peer] join")]
    public static partial void Superseded(this ILogger logger, string reason);

    [LoggerMessage(128, LogLevel.Warning,
        "The {Port} port has {Count} of at most {Most} connections. When there are more, each new one closes the one "
        + "that has been idle the longest. To allow more, raise the limit of open files (ulimit -Hn, LimitNOFILE)")]
    public static partial void ConnectionsNearLimit(this ILogger logger, string port, int count, int most);

    [LoggerMessage(127, LogLevel.Error,
        "The {Port} port rejects new connections, because it already has {Most} and all of them are busy. To allow "
        + "more, raise the limit of open files (ulimit -Hn, LimitNOFILE) or of memory")]
    public static partial void ConnectionsRefused(this ILogger logger, string port, int most);

    [LoggerMessage(174, LogLevel.Warning,
        "This system cannot keep new connections out while the http port closes, so a request that arrives now may "
        + "get no response. Before a stop, take the node out of your load balancer, or let that ask /readyz")]
    public static partial void PortClosesAbruptly(this ILogger logger);

    [LoggerMessage(140, LogLevel.Warning,
        "Tasks use {Share:P0} of their memory limit of {Limit} bytes (max_task_memory_bytes of {Member}). From 90 % "
        + "on, finished tasks are removed early. At 100 %, creates are rejected")]
    public static partial void TaskMemoryLow(this ILogger logger, double share, long limit, string member);

    [LoggerMessage(141, LogLevel.Error,
        "Tasks use all of their memory limit of {Limit} bytes (max_task_memory_bytes of {Member}), so creates and "
        + "imports are rejected. Delete tasks, or give that node more memory")]
    public static partial void TaskMemoryFull(this ILogger logger, long limit, string member);

    [LoggerMessage(142, LogLevel.Information, "Tasks use {Share:P0} of their memory limit")]
    public static partial void TaskMemoryFree(this ILogger logger, double share);

    [LoggerMessage(143, LogLevel.Critical,
        "Cannot start: {Reason} To use this version, export the tasks from the other version and import them here. See "
        + "docs/operate/upgrading.md")]
    public static partial void DataOfAnotherVersion(this ILogger logger, string reason);

    [LoggerMessage(149, LogLevel.Information,
        "Converted the data of version 0.1. The old files are in {Folder}; delete it when you no longer need them")]
    public static partial void DataConverted(this ILogger logger, string folder);

    [LoggerMessage(150, LogLevel.Warning, "This node is not ready: {Reason}")]
    public static partial void NotReady(this ILogger logger, string reason);

    [LoggerMessage(151, LogLevel.Information, "This node is ready again")]
    public static partial void ReadyAgain(this ILogger logger);

    [LoggerMessage(200, LogLevel.Information, "Configuration: {File}, the environment and the command line")]
    public static partial void ConfiguredByFile(this ILogger logger, string file);

    [LoggerMessage(201, LogLevel.Information,
        "Configuration: no file, only the environment and the command line")]
    public static partial void ConfiguredWithoutFile(this ILogger logger);

    [LoggerMessage(210, LogLevel.Information, "The configuration was reloaded. Changed: {Settings}")]
    public static partial void Reloaded(this ILogger logger, string settings);

    [LoggerMessage(211, LogLevel.Error, "The configuration was not reloaded, so nothing has changed: {Errors}")]
    public static partial void ReloadRefused(this ILogger logger, string errors);

    [LoggerMessage(212, LogLevel.Warning, "These changed settings need a restart: {Settings}")]
    public static partial void RestartNeeded(this ILogger logger, string settings);

    [LoggerMessage(213, LogLevel.Warning, "{Setting} in the file has no effect, because {Source} overrides it")]
    public static partial void SettingOverridden(this ILogger logger, string setting, string source);

    [LoggerMessage(214, LogLevel.Error, "The configuration could not be reloaded because of a bug in xcron")]
    public static partial void ReloadFailed(this ILogger logger, Exception defect);

    [LoggerMessage(215, LogLevel.Warning, "Check the setting bind: {Fault}")]
    public static partial void NotListeningAtSelf(this ILogger logger, string fault);

    [LoggerMessage(180, LogLevel.Information, "Wrote the backup {Name} to {Store} in {Seconds:0.0} s")]
    public static partial void BackupWritten(this ILogger logger, string name, string store, double seconds);

    [LoggerMessage(181, LogLevel.Warning, "A backup to {Store} failed: {Why}")]
    public static partial void BackupFailed(this ILogger logger, string store, string why, Exception? defect);

    [LoggerMessage(182, LogLevel.Warning, "Unfinished backups, if there are any, could not be removed: {Why}")]
    public static partial void UnfinishedBackupsStay(this ILogger logger, string why);

    [LoggerMessage(300, LogLevel.Error, "Request {Uuid} to {Path} failed")]
    public static partial void RequestFailed(this ILogger logger, string uuid, string path, Exception exception);

    [LoggerMessage(301, LogLevel.Information, "{Path} by {Key} from {Address}, request {Uuid}: {Answer}")]
    public static partial void Changed(
        this ILogger logger, string path, string key, System.Net.IPAddress? address, Guid uuid, string answer);

    [LoggerMessage(302, LogLevel.Warning, "Task {Task}: {Warning}")]
    public static partial void TaskWarning(this ILogger logger, long task, string warning);

    [LoggerMessage(310, LogLevel.Warning, "Refused a call of {Path} from {Address} with an unknown API key")]
    public static partial void UnknownKeyRefused(this ILogger logger, string path, string address);

    [LoggerMessage(311, LogLevel.Warning, "Refused a call of {Path} from {Address} with the removed API key {Label}")]
    public static partial void RemovedKeyRefused(this ILogger logger, string path, string address, string label);

    [LoggerMessage(312, LogLevel.Warning, "Refused a call of {Path} from {Address} with a token, because {Fault}")]
    public static partial void TokenRefused(this ILogger logger, string path, string address, string fault);

    [LoggerMessage(313, LogLevel.Warning,
        "The keys of the issuer {Issuer} cannot be read: {Reason}. API keys, and tokens with known keys, still work")]
    public static partial void IssuerFails(this ILogger logger, string issuer, string reason);

    [LoggerMessage(314, LogLevel.Information, "The keys of the issuer {Issuer} can be read again")]
    public static partial void IssuerIsBack(this ILogger logger, string issuer);

    [LoggerMessage(315, LogLevel.Warning, "The keys of the issuer cannot be saved for a restart: {Reason}")]
    public static partial void IssuerNotSaved(this ILogger logger, string reason);

    [LoggerMessage(320, LogLevel.Warning, "The mail server {Host} has refused a recipient of an alert: {Reply}")]
    public static partial void RecipientRefused(this ILogger logger, string host, string reply);

    [LoggerMessage(404, LogLevel.Warning,
        "The clock was set back by {Seconds} s. Due runs wait until it reaches their time again")]
    public static partial void ClockSetBack(this ILogger logger, double seconds);

    [LoggerMessage(503, LogLevel.Information, "Cluster {Cluster} is formed: {Members}")]
    public static partial void ClusterFormed(this ILogger logger, Guid cluster, string members);

    [LoggerMessage(504, LogLevel.Information, "Waiting for {Missing} of peer_hosts to form the cluster")]
    public static partial void WaitingForPeers(this ILogger logger, string missing);

    [LoggerMessage(170, LogLevel.Information, "The file of the time zone {Zone} has changed; its new rules apply")]
    public static partial void ZoneChanged(this ILogger logger, string zone);

    [LoggerMessage(520, LogLevel.Warning, "The history cannot be written: {Reason}. Runs are not affected")]
    public static partial void HistoryFailing(this ILogger logger, string reason);

    [LoggerMessage(521, LogLevel.Warning, "The file {Name} of the history is set aside: {Reason}")]
    public static partial void HistoryFileSetAside(this ILogger logger, string name, string reason);

    [LoggerMessage(526, LogLevel.Warning, "The history no longer needs {File}, and will remove it later: {Why}")]
    public static partial void HistoryFileStays(this ILogger logger, string file, string why);

    [LoggerMessage(527, LogLevel.Error, "{Text}")]
    public static partial void ServiceError(this ILogger logger, string? text);

    [LoggerMessage(528, LogLevel.Warning, "{Warning}")]
    public static partial void LimitOutOfReach(this ILogger logger, string warning);

    [LoggerMessage(529, LogLevel.Warning,
        "The variable {Variable} is empty, and so switches off {Setting} of the file. To use the file, do not set the "
        + "variable at all. Compose passes an unset variable as an empty one")]
    public static partial void SettingEmptied(this ILogger logger, string variable, string setting);

    [LoggerMessage(530, LogLevel.Warning,
        "The variable {Variable} has quotes, which are now a part of {Setting}. Docker's --env-file does not remove "
        + "them")]
    public static partial void SettingQuoted(this ILogger logger, string variable, string setting);

    [LoggerMessage(531, LogLevel.Warning, "shutdown_delay is longer than drain_timeout, which cuts it short")]
    public static partial void DelayIsCutShort(this ILogger logger);

    [LoggerMessage(525, LogLevel.Warning,
        "{Setting} is only {Seconds} seconds. A number means seconds, and m means minutes, so write days as \"30d\"")]
    public static partial void RetentionIsShort(this ILogger logger, string setting, double seconds);

    [LoggerMessage(505, LogLevel.Warning, "The journal may lack the recovery that {Path} describes: {Reason}")]
    public static partial void RecoveryNotRecorded(this ILogger logger, string path, string reason);

    [LoggerMessage(173, LogLevel.Warning,
        "This machine's file for UTC has the rules of {Zone}. Tasks with the timezone UTC or Etc/UTC run in real UTC; "
        + "xcron 0.4 used the file. Give them another timezone if they should keep their hours")]
    public static partial void UtcFileReplaced(this ILogger logger, string zone);
}
