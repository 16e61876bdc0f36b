using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using static XCron.Daemon.StatusMessages.FindingMessages;

namespace XCron.Daemon.StatusMessages;

/// <summary>
/// Declares the problems and notices of the nodes and of the whole cluster. A kind stands below those that can cause
/// it, so causes form no cycle. The name of a finding is the address of its node, unless a comment says otherwise.
/// </summary>
internal static class ClusterProblems
{
    private const string MemberGoneName = "member_gone";
    private const string SettingsDifferName = "settings_differ";

    /// <summary>Longer than it takes to change a setting on all nodes.</summary>
    private static readonly TimeSpan DifferAfter = TimeSpan.FromMinutes(5);

    private static readonly List<ProblemKind> Declared = [];

    public static readonly ProblemKind NoLeader = Declare(OfNode("no_leader", static (_, _) => Say(
            "The cluster has no leader or no majority", "集群没有领导者，或在线的节点未过半数",
            new(
                "No task runs, unless only this node is cut off from the others.",
                "任何任务都不会执行，除非只是该节点与其他节点断开了。"))
        .Advise(NextActions.FixNode, "Start the missing nodes.", "请启动缺失的节点。")));

    /// <summary>With disk or memory as detail. Only a disk has a name.</summary>
    public static readonly ProblemKind WritesRefused = Declare(OfNode("writes_refused", WordsOfRefusal) with
    {
        EndTitle = static _ => new("New tasks are accepted again", "已可以重新创建任务"),
        Subject = static _ => null,
        ForTeams = static found => found with { Name = null },
        NeedsNotification = static (found, reported) => found.Detail != reported.Detail,
    });

    /// <summary>With the seconds as detail.</summary>
    public static readonly ProblemKind ClockWrong = Declare(OfNode("clock_wrong", static (found, _) =>
        Say($"The clock of node {found.Name} differs by {found.Detail} s", $"节点 {found.Name} 的时钟偏差 {found.Detail} 秒")
            .Advise(NextActions.FixNode, "Synchronize the clocks with NTP.", "请用 NTP 同步时钟。")));

    /// <summary>With who answers at the member's address as detail.</summary>
    public static readonly ProblemKind Stranger = Declare(OfNode("stranger", static (found, _) => Say(
            $"Another node answers at {found.Name}", $"在 {found.Name} 应答的是另一个节点",
            new($"It is {found.Detail}, and counts for nothing.", $"它是 {found.Detail}，不算集群成员。"))
        .Advise(NextActions.FixNode, "Its log says what it needs.", "该节点的日志说明了它需要什么。")));

    public static readonly ProblemKind DiskNearlyFull = Declare(OfOwnNode("disk_nearly_full", static (found, _) =>
        Say($"The disk of node {found.Name} is nearly full", $"节点 {found.Name} 的磁盘即将写满", DetailOf(found, "Only", ""))
            .Advise(NextActions.FreeSpace, "Free some space, or new tasks will be refused.", "请释放空间，否则将无法创建任务。")) with
    {
        EndTitle = static found => new($"Node {found.Name} has space on its disk again", $"节点 {found.Name} 的磁盘空间已恢复"),
        Figures = static found => found.Percent is { } free ? new("{0:0.#} % are free", "剩余 {0:0.#}%", free) : null,
        Causes = [new(WritesRefused, static (cause, _) => cause.Detail == Findings.OfDisk)],
    });

    /// <summary>With the cause as detail. A team gets neither that nor the name.</summary>
    public static readonly ProblemKind NodeNotReady = Declare(OfNode("node_not_ready", WordsOfNotReady) with
    {
        Causes = [new(ClockWrong, IsSameNode), new(DiskNearlyFull, IsSameNode)],
        IsCoveredBy = IsOfGoneMember,
    });

    /// <summary>A member that writes nothing to the log, although other nodes may reach it.</summary>
    public static readonly ProblemKind MemberGone = Declare(OfOwnNode(MemberGoneName, WordsOfSilence) with
    {
        EndTitle = static found => new($"Node {found.Name} is back", $"节点 {found.Name} 已恢复"),
        Causes = [new(NodeNotReady, IsSameNode)],
        Reporter = Reporter.OtherNodes,

        // The earlier alert may have advised to remove the node.
        NeedsNotification = static (found, reported) =>
            found.Detail == Findings.HoldsLostChanges && reported.Detail != found.Detail,
    });

    /// <summary>A member that no node reaches.</summary>
    public static readonly ProblemKind NodeDown = Declare(MemberGone with
    {
        Name = "node_down",
        AlertName = MemberGoneName,
        Causes = [new(Stranger, IsSameNode), new(NodeNotReady, IsSameNode)],
    });

    /// <summary>It has a name if it is about only one node.</summary>
    public static readonly ProblemKind WritesFailing = Declare(OfNode("writes_failing", static (found, _) => Say(
            found.Name is null ? "Writes are failing" : $"Writes are failing on node {found.Name}",
            found.Name is null ? "写入持续失败" : $"节点 {found.Name} 的写入持续失败",
            new(
                "Most of them fail or time out. Creates and changes can get errors, and runs can be late.",
                "多数写入失败或超时。创建和修改可能报错，执行可能迟到。"))
        .Advise(
            NextActions.FixNode,
            "Check the load, the speed of the disks, and whether large packets pass between the nodes (MTU).",
            "请检查负载、磁盘速度，以及大数据包能否在节点之间通过（MTU）。")) with
    {
        EndTitle = static _ => new("Writes succeed again", "写入已恢复"),
        Subject = static _ => null,
        Causes =
        [
            new(NoLeader, static (_, _) => true),

            // A full memory refuses a create before it is proposed, so it does not explain a failed proposal.
            new(WritesRefused, static (cause, _) => cause.Detail == Findings.OfDisk),
            new(NodeNotReady, static (cause, found) =>
                cause.Kind == found.CausedBy && (found.Name is null || cause.Name == found.Name)),
        ],
        ForTeams = static found => found with { Name = null },
        IsCoveredBy = IsOfGoneMember,
        NeedsNotification = static (found, reported) => found.Name != reported.Name,
        MayHide = static (found, silent) => found.Name is null ? silent.Count > 0 : silent.Contains(found.Name),
    });

    public static readonly ProblemKind RunsLate = Declare(OfOwnNode("runs_late", WordsOfLateRuns) with
    {
        EndTitle = static found =>
            new($"Node {found.Name} sent runs late, and is on time again", $"节点 {found.Name} 的执行曾经迟到，现已恢复准时"),
        Figures = static found =>
            found.Seconds is { } late ? new("the oldest is {0} s late", "最久的已迟到 {0} 秒", late) : null,
        Causes =
        [
            new(NodeDown, IsSameNode),
            new(WritesFailing, static (cause, found) => cause.Name is null || cause.Name == found.Name),
        ],
    });

    /// <summary>With the services and their errors as detail.</summary>
    public static readonly ProblemKind NodeCannotReach = Declare(OfOwnNode("node_cannot_reach", static (found, _) =>
        Say(
                $"Node {found.Name} cannot reach a service", $"节点 {found.Name} 无法访问某个服务",
                DetailOf(found, "It cannot reach", "无法访问："))
            .Advise(
                NextActions.FixNode, "Other nodes reach it. Check the network of this one.",
                "其他节点可以访问，请检查该节点的网络。")) with
    {
        EndTitle = static found =>
            new($"Node {found.Name} can reach its services again", $"节点 {found.Name} 不再有无法访问的服务"),
        Causes = [new(NodeDown, IsSameNode)],
    });

    public static readonly ProblemKind BackupFailing = Declare(OfOwnNode("backup_failing", static (found, _) =>
        Say($"The backups of node {found.Name} fail", $"节点 {found.Name} 的备份失败", DetailOf(found))
            .Advise(NextActions.Configure, "Check the location in [backup] to.", "请检查 [backup] to 指定的位置。")) with
    {
        EndTitle = static found => new($"The backups of node {found.Name} no longer fail", $"节点 {found.Name} 的备份不再失败"),
        Causes = [new(NodeDown, IsSameNode)],
    });

    public static readonly ProblemKind KeysMissing = Declare(OfOwnNode("keys_missing", WordsOfSettings) with
    {
        AlertName = SettingsDifferName, BeginsAfter = DifferAfter,
    });

    /// <summary>With the settings as detail.</summary>
    public static readonly ProblemKind SettingsDiffer = Declare(OfOwnNode(SettingsDifferName, WordsOfSettings) with
    {
        EndTitle = static found =>
            new($"Node {found.Name} has the same settings as the others again", $"节点 {found.Name} 的配置已恢复一致"),
        Causes = [new(KeysMissing, IsSameNode)],
        BeginsAfter = DifferAfter,
    });

    /// <summary>With peer, and the error as detail.</summary>
    public static readonly ProblemKind LinkBroken = Declare(OfNode("link_broken", WordsOfLink) with
    {
        Subject = static found => $"{found.Name} {found.Peer}",
        StandsFor = static (earlier, later) => earlier.Name == later.Peer && earlier.Peer == later.Name,
        IsCoveredBy = IsOfGoneMember,
        MayHide = static (found, silent) => silent.Contains(found.Name) || silent.Contains(found.Peer),
    });

    /// <summary>With the IP address of the other process as detail. Any member can have met it.</summary>
    public static readonly ProblemKind NodeCloned = Declare(OfNode("node_cloned", static (found, _) => Say(
            $"A process at {found.Detail} claims to be node {found.Name}", $"{found.Detail} 上的进程自称是节点 {found.Name}",
            new("It does not answer at the node's address, so it counts for nothing.", "它没有在该节点的地址上应答，因此不算集群成员。"))
        .Advise(
            NextActions.FixNode,
            "If its machine is a clone, stop xcron there. If it is the real node, open its peer port.",
            "如果那台机器是克隆出来的，请停止其上的 xcron；如果它就是该节点，请开放它的节点间通信端口。")) with
    {
        EndTitle = static found =>
            new($"No other process claims to be node {found.Name}", $"已没有其他进程自称是节点 {found.Name}"),
        MayHide = static (_, silent) => silent.Count > 0,
    });

    /// <summary>With what to do as detail.</summary>
    public static readonly ProblemKind SecondCluster = Declare(OfNode("second_cluster", static (found, _) =>
        Say("There are two clusters", "存在两个集群").Advise(
            NextActions.FixNode, $"Node {found.Name} says: {found.Detail}.", $"节点 {found.Name} 的说明：{found.Detail}。")));

    /// <summary>With the setting as detail, until and expired.</summary>
    public static readonly ProblemKind CertificateExpiring = Declare(
        OfNode("certificate_expiring", WordsOfCertificate) with
        {
            EndTitle = static found => found.Detail == Findings.OfAuthority
                ? new(
                    $"Node {found.Name} no longer depends on the old certificate authority",
                    $"节点 {found.Name} 已不再依赖旧的 CA 证书")
                : new(
                    $"Node {found.Name} no longer presents the old {found.Detail}",
                    $"节点 {found.Name} 已不再使用旧的 {found.Detail}"),
            Subject = static found => $"{found.Name} {found.Detail}",
            StandsFor = static (earlier, later) => earlier.Detail == later.Detail,
            NeedsNotification = static (found, reported) => found.Expired != reported.Expired,
        });

    /// <summary>It has a name if it is about only one node.</summary>
    public static readonly ProblemKind PeerPortOpen = Declare(OfNode("peer_port_open", static (found, _) => Say(
            found.Name is null ? "The peer ports have no secret" : $"The peer port of node {found.Name} has no secret",
            found.Name is null ? "节点间通信端口没有设置密钥" : $"节点 {found.Name} 的节点间通信端口没有设置密钥",
            new(
                "Machines in trusted_networks can read and change all tasks through peer_port, without an API key.",
                "trusted_networks 中的机器无需 API 密钥即可通过 peer_port 读取和修改所有任务。"))
        .Advise(
            NextActions.Configure,
            "Remove [auth] trusted_networks, or give all nodes the same [peer] shared_secret at the same time.",
            "请删除 [auth] trusted_networks，或同时为所有节点设置相同的 [peer] shared_secret。")));

    public static readonly ProblemKind AddressesRefused = Declare(OfNode("addresses_refused", static (found, _) => Say(
            $"Node {found.Name} has refused calls from other machines", $"节点 {found.Name} 拒绝了来自其他机器的调用",
            new($"It does not trust these addresses: {found.Detail}.", $"它不信任这些地址：{found.Detail}。"))
        .Advise(
            NextActions.Configure,
            "For your clients, configure [auth] api_keys or trusted_networks. For a new or moved node, run xcron node "
                + "add. For nodes behind NAT, set [peer] shared_secret.",
            "如果是你的客户端，请配置 [auth] api_keys 或 trusted_networks。如果是新节点或迁移后的节点，请运行 "
                + "xcron node add。如果节点在 NAT 之后，请设置 [peer] shared_secret。")));

    public static readonly ProblemKind JoinMissing = Declare(OfNode("join_missing", static (found, _) =>
        Say($"Node {found.Name} would form a second cluster if it lost its disk", $"节点 {found.Name} 丢失磁盘后会另建一个集群")
            .Advise(
                NextActions.Configure,
                $"Add this line to [peer] in its configuration, in place of any peer_hosts: {found.Detail}",
                $"请在它的配置 [peer] 中加入这一行，并去掉 peer_hosts：{found.Detail}")));

    public static readonly ProblemKind NodeDrained = Declare(OfNode("node_drained", static (found, _) =>
        Say($"Node {found.Name} is drained", $"节点 {found.Name} 已排空")));

    public static readonly ProblemKind HistoryFailing = Declare(OfNode("history_failing", static (found, _) =>
        Say($"The history of node {found.Name} is in trouble", $"节点 {found.Name} 的历史记录异常", DetailOf(found)).Advise(
            NextActions.FixNode, "Runs are not affected. Check the folder history in its raft_dir.",
            "任务执行不受影响。请检查它的 raft_dir 中的 history 目录。")));

    public static readonly ProblemKind HistoryCopying = Declare(OfNode("history_copying", static (found, _) =>
        Say($"Node {found.Name} is copying the history", $"节点 {found.Name} 正在复制历史记录").Advise(
            NextActions.Wait, "Keep the other nodes running, and replace none until this is done.",
            "请保持其他节点运行，完成之前不要替换节点。")));

    /// <summary>With the end of the gap as until.</summary>
    public static readonly ProblemKind HistoryGap = Declare(OfNode("history_gap", static (found, zone) => Say(
        $"The history of node {found.Name} has a gap", $"节点 {found.Name} 的历史记录有缺口",
        new(
            "It lacks rows from before {0}, and no other node has them.", "缺少 {0} 之前的部分记录，其他节点上也没有。",
            UntilOf(found, zone)))));

    /// <summary>With the setting as detail, and the oldest time of the history as until.</summary>
    public static readonly ProblemKind HistoryShort = Declare(OfNode("history_short", WordsOfShortHistory));

    /// <summary>With the alert address as name, and the error as detail.</summary>
    public static readonly ProblemKind AlertsUndeliverable = Declare(new("alerts_undeliverable", static (found, _) =>
        Say(
                $"No node can deliver alerts to {found.Name ?? "an address"}",
                $"所有节点都无法把告警发往 {found.Name ?? "某个地址"}", DetailOf(found))
            .Advise(NextActions.Configure, "Check the address in [alerts] to.", "请检查 [alerts] to 中的地址。"))
    {
        Page = static _ => "alerts",
    });

    /// <summary>With percent and shares, and without a name.</summary>
    public static readonly ProblemKind MemoryNearlyFull = Declare(OfOwnNode("memory_nearly_full", static (found, _) =>
        Say("The memory for tasks is nearly full", "任务内存即将用尽", DetailOf(found, "Tasks use", "")).FreeMemory()) with
    {
        EndTitle = static _ => new("The memory for tasks has room again", "任务内存已恢复充足"),
        Figures = StatsOfMemory,
        Subject = static _ => null,
        Causes = [new(WritesRefused, static (cause, _) => cause.Detail == Findings.OfMemory)],
        Reporter = Reporter.Watcher,
    });

    /// <summary>With the lost cluster as name, its newest backup as detail, and the time of that as until.</summary>
    public static readonly ProblemKind DataLost = Declare(new("data_lost", WordsOfLoss)
    {
        EndTitle = static _ => new("The lost tasks were restored, or their loss was accepted", "丢失的任务已恢复，或已确认放弃"),
        Page = static _ => "cluster",
        ForTeams = static found => new() { Kind = found.Kind },
    });

    /// <summary>With since and until, and with the count of runs or writes_failing as detail.</summary>
    public static readonly ProblemKind Outage = Declare(new("outage", WordsOfOutage)
    {
        Page = static _ => "cluster",
        Subject = static found => $"{found.Until?.UnixMs}",

        // The count includes the runs of other teams.
        ForTeams = static found => found with { Count = 0, More = true },
        EndsQuietly = true,
        IsPast = true,
    });

    /// <summary>Counts what status has no place for, with its kind as detail.</summary>
    public static readonly ProblemKind More = Declare(new("more", static (found, _) => Say(
        $"{InWords.Count(found.Count, "more item", "more items")} of the kind {found.Detail}",
        $"另有 {found.Count} 条 {found.Detail}",
        new("They are shown when the others have ended.", "其他同类问题结束后才会显示。"))));

    public static IReadOnlyList<ProblemKind> All => Declared;

    private static Message WordsOfLateRuns(Finding found, Zone zone)
    {
        var details = DetailOf(found, "Of those that wait,", "");
        if (found.Endpoint is null)
        {
            return Say($"Node {found.Name} sends runs late", $"节点 {found.Name} 的执行迟到", details).Advise(
                NextActions.FixNode, "Check the load of the node, and whether a service answers slowly.",
                "请检查节点负载，以及是否有服务响应缓慢。");
        }

        var host = PlainText.Of(found.Endpoint);
        return Say($"Node {found.Name} sends runs late to {host}", $"节点 {found.Name} 发往 {host} 的执行迟到", details)
            .Advise(
                NextActions.FixService,
                "Calls that are still open take all slots for that host (max_per_host). Check whether its service is "
                    + "slow or hangs.",
                "尚未结束的调用占满了该主机的全部并发（max_per_host）。请检查它的服务是否变慢或挂起。",
                "xcron runs --status running");
    }

    private static ProblemKind Declare(ProblemKind kind)
    {
        Declared.Add(kind);
        return kind;
    }

    /// <summary>A kind that the watcher learns from what a member says.</summary>
    private static ProblemKind OfNode(string name, Func<Finding, Zone, Message> words) => new(name, words)
    {
        Page = static _ => "cluster",
        MayHide = static (found, silent) => silent.Contains(found.Name),
    };

    /// <summary>A kind that is measured so that it needs no further delay, and that its own node reports.</summary>
    private static ProblemKind OfOwnNode(string name, Func<Finding, Zone, Message> words) => new(name, words)
    {
        Page = static _ => "cluster",
        Reporter = Reporter.ItsNode,
        BeginsAfter = TimeSpan.Zero,
        EndsAfter = TimeSpan.Zero,
        AlertsDespiteCause = true,
    };

    private static bool IsSameNode(Finding cause, Finding found) => cause.Name == found.Name;

    private static bool IsOfGoneMember(Finding found, Finding alert) =>
        alert is { Kind: MemberGoneName, Name: { } gone } && (gone == found.Name || gone == found.Peer);

    private static Wording UntilOf(Finding found, Zone zone) => InWords.TimeInZone(found.Until!.Value.UnixMs, zone);

    private static Message FreeMemory(this Message message) => message.Advise(
        NextActions.FreeSpace, "Delete tasks, or raise max_task_memory_bytes.", "请删除任务，或调大 max_task_memory_bytes。");

    private static Wording? StatsOfMemory(Finding found)
    {
        if (found.Percent is not { } percent)
            return null;
        if (found.Shares is not { Count: > 0 } shares)
            return new("{0} % of the limit", "已用上限的 {0}%", percent);
        var largest = shares.Select(static share => new Wording(
            "{0} ({1} %)", "{0}（{1}%）",
            share.Prefix is { } prefix ? Wording.Same(prefix) : new("tasks without a name", "未命名的任务"), share.Percent));
        return new(
            "{0} % of the limit, most of it for {1}", "已用上限的 {0}%，占用最多的是 {1}", percent,
            Wording.Join(", ", "、", largest));
    }

    private static Message WordsOfRefusal(Finding found, Zone zone) => found.Detail == Findings.OfMemory
        ? Say(
            "New tasks are refused: the memory for tasks is full", "无法创建任务：任务内存已用尽",
            new("Existing tasks still run.", "已有的任务照常执行。")).FreeMemory()
        : Say("New tasks are refused: the disk is full", "无法创建任务：磁盘已写满").Advise(
            NextActions.FreeSpace,
            $"Free some space on the disk of {(found.Name is null ? "the nodes" : $"node {found.Name}")}.",
            $"请释放{(found.Name is null ? "各节点" : $"节点 {found.Name} ")}的磁盘空间。");

    private static Message WordsOfNotReady(Finding found, Zone zone) => found.Name is null
        ? Say("This node takes no part in the cluster", "该节点没有参与集群").Advise(
            NextActions.AskOwner, "Use another node, and tell the operator of xcron.", "请改用其他节点，并告知 xcron 的管理员。")
        : Say($"Node {found.Name} is not ready", $"节点 {found.Name} 未就绪", DetailOf(found))
            .Advise(NextActions.FixNode, "Its log says more.", "详情见该节点的日志。");

    private static Message WordsOfSilence(Finding found, Zone zone) => found switch
    {
        { Detail: Findings.HoldsLostChanges } => Say(
                $"Node {found.Name} may have changes that the cluster has lost", $"节点 {found.Name} 可能保存着集群已丢失的变更",
                new(
                    "Another node has probably gone back in time. This one takes no part, and keeps its files.",
                    "很可能有另一个节点被回滚到了过去的状态。该节点已不再参与集群，并保留着自己的文件。"))
            .Advise(
                NextActions.FixNode,
                "Keep its machine and its raft_dir: they may have the only copy. Save the changes as \"A node "
                    + "went back in time\" in docs/operate/recovery.md says.",
                "请保留这台机器和它的 raft_dir，那里可能是唯一的副本。请按 docs/operate/recovery.md 中“A node went back in "
                    + "time”一节保存这些变更。"),
        { Kind: MemberGoneName, Detail: Findings.NotDown } => Say(
                $"Node {found.Name} has been silent", $"节点 {found.Name} 长时间静默",
                new(
                    "It wrote nothing to the log for at least half of a minute, but other nodes reach it, at least at "
                        + "times.",
                    "它在一分钟里至少有一半时间没有写入日志，但其他节点至少有时能连上它。"))
            .Advise(
                NextActions.FixNode, "Check its network, its disk and its log.", "请检查它的网络、磁盘和日志。", "xcron node list"),
        _ => Say($"Node {found.Name} is down", $"节点 {found.Name} 已失联").Advise(
            NextActions.FixNode, "Start it, or remove it if its machine is lost.", "请启动它；如果机器已丢失，请移除该节点。",
            "xcron node list"),
    };

    private static Message WordsOfSettings(Finding found, Zone zone) => found.Detail == Findings.NoKeys
        ? Say(
                $"Node {found.Name} has no API keys, but other nodes do", $"节点 {found.Name} 没有 API 密钥，而其他节点有",
                new(
                    "Within five minutes after the others got their keys, it stops accepting calls from other "
                        + "machines.",
                    "最迟在其他节点启用密钥五分钟后，它就不再接受其他机器的调用。"))
            .Advise(
                NextActions.Configure,
                "Copy [auth] from the configuration of another node. If you are switching keys on, go on with this "
                    + "node.",
                "请从其他节点的配置中复制 [auth]。如果正在逐个节点启用密钥，请继续处理该节点。")
        : Say(
                $"Node {found.Name} has different settings", $"节点 {found.Name} 的配置与其他节点不同",
                DetailOf(found, "They are", "这些配置是："))
            .Advise(NextActions.Configure, "Give all nodes the same values.", "请让所有节点使用相同的值。");

    private static Message WordsOfLink(Finding found, Zone zone)
    {
        var message = Say(
            $"Node {found.Name} cannot reach node {found.Peer}", $"节点 {found.Name} 无法连接节点 {found.Peer}",
            DetailOf(found));
        return Findings.IsTlsError(found.Detail)
            ? message.Advise(
                NextActions.RenewCertificate,
                "Check [tls] on both nodes. Each needs a valid peer_cert, from an authority in the other's peer_ca.",
                "请检查两个节点的 [tls]。每个节点都需要有效的 peer_cert，且其 CA 在对方的 peer_ca 中。")
            : message.Advise(
                NextActions.FixNode, "Check the network and the firewall between them.", "请检查两者之间的网络和防火墙。");
    }

    private static Message WordsOfCertificate(Finding found, Zone zone)
    {
        var time = UntilOf(found, zone);
        var end = new Wording($"The end of {found.Detail} is {time.English}.", $"{found.Detail} 的有效期到 {time.Chinese}。");
        Wording state = found.Expired ? new("has expired", "已过期") : new("expires soon", "即将过期");
        if (found.Detail == Findings.OfAuthority)
        {
            var consequence = new Wording(
                "After that, the nodes cannot open new connections to each other, and none of them can start.",
                "此后节点之间无法建立新连接，节点也无法启动。");
            return Say(
                    $"The certificate authority of node {found.Name} {state.English}",
                    $"节点 {found.Name} 的 CA 证书{state.Chinese}", Wording.Sentences(end, consequence))
                .Advise(
                    NextActions.RenewCertificate,
                    "Add a new authority to peer_ca on all nodes. Then give each node a certificate from it. Restart "
                        + "no node until then.",
                    "请先在所有节点的 peer_ca 中加入新的 CA，再为每个节点换上它签发的证书。在此之前不要重启任何节点。");
        }

        return Say(
                $"A certificate of node {found.Name} {state.English}", $"节点 {found.Name} 的证书{state.Chinese}",
                Wording.Sentences(
                    end,
                    new(
                        "After that, new connections that use it fail, also after a restart.",
                        "此后新连接都会失败，节点重启后也无法恢复连接。")))
            .Advise(
                NextActions.RenewCertificate, "Overwrite the file with a new certificate. No restart is needed.",
                "请用新证书覆盖该文件，无需重启。");
    }

    private static Message WordsOfShortHistory(Finding found, Zone zone)
    {
        var oldest = UntilOf(found, zone);
        var message = Say(
            $"The history of node {found.Name} reaches back only to {oldest.English}",
            $"节点 {found.Name} 的历史记录只能追溯到 {oldest.Chinese}");
        return found.Detail == Findings.OfKeep
            ? message.Advise(
                NextActions.Configure,
                "[history] keep is less than an hour. A number means seconds, and m means minutes, so write days as "
                    + "\"30d\".",
                "[history] keep 不足一小时。纯数字表示秒，m 表示分钟；天数请写成 \"30d\"。")
            : message.Advise(
                NextActions.Configure,
                "Older rows are deleted because the history is full. Raise [history] max_bytes, or lower keep.",
                "历史记录已满，更早的记录会被删除。请调大 [history] max_bytes，或调小 keep。");
    }

    private static Message WordsOfLoss(Finding found, Zone zone)
    {
        var name = found.Name;
        var lost = new Wording(
            "This cluster is new, and has found the backups of another one that end before it began. Those tasks do "
                + "not run.",
            "本集群是新建的，却发现了另一个集群在此之前留下的备份。那些任务现在不会执行。");
        if (name is null)
        {
            return Say("The tasks of an earlier cluster may be lost", "之前集群的任务可能已丢失", lost)
                .Advise(NextActions.AskOwner, "Ask the operator of xcron to restore them.", "请联系 xcron 的管理员恢复。");
        }

        var newest = new Wording("The newest backup is of {0}.", "最新的备份时间是 {0}。", UntilOf(found, zone));
        return Say($"The tasks of cluster {name} may be lost", $"集群 {name} 的任务可能已丢失", Wording.Sentences(lost, newest))
            .Advise(
                NextActions.Restore,
                $"Restore that backup. If its tasks are not needed, run \"xcron accept-loss {name}\", which "
                    + "deletes nothing.",
                $"请恢复该备份。如果不再需要这些任务，请运行“xcron accept-loss {name}”，它不会删除任何内容。",
                CommandLines.Restore(found.Detail!));
    }

    private static Message WordsOfOutage(Finding found, Zone zone)
    {
        var from = InWords.Time(found.Since!.Value.UnixMs, zone);
        var to = UntilOf(found, zone);
        if (found.Detail == WritesFailing.Name)
        {
            return Say("xcron could not write reliably", "xcron 曾经无法正常写入", new(
                $"Most writes failed or timed out from {from.English} to {to.English}. Creates and changes may have "
                    + "got errors, and runs may have been late or skipped.",
                $"从 {from.Chinese} 到 {to.Chinese}，多数写入失败或超时。其间的创建和修改可能报错，执行可能迟到或被跳过。"));
        }

        var message = Say("xcron was down", "xcron 曾经停止服务", Wording.Sentences(
            new(
                $"No node could send from {from.English} to {to.English}.",
                $"从 {from.Chinese} 到 {to.Chinese}，没有节点能够发送。"),
            found switch
            {
                { More: true } => new("Runs that were due then are sent late or skipped.", "其间到期的执行会迟到或被跳过。"),
                { Count: 0 } => null,
                _ => new(
                    $"{InWords.Count(found.Count, "run was", "runs were")} sent late or skipped.",
                    $"{found.Count} 次执行因此迟到或被跳过。"),
            }));
        return found.Count == 0
            ? message
            : message.Advise(
                NextActions.Inspect, "Look at what was skipped.", "请查看哪些执行被跳过。", "xcron runs --status skipped");
    }
}
