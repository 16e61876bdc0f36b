using XCron.Daemon.Contract;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.StatusMessages;

/// <summary>
/// The words for each kind of finding: a problem or a notice that status lists. A title is short, so that the summary
/// of an alert can use it.
/// </summary>
internal static class FindingMessages
{
    /// <summary>A finding that another finding causes gets only its title, because the cause says the rest.</summary>
    /// <param name="found">A problem or a notice.</param>
    /// <param name="language">The reader's.</param>
    /// <param name="defaultZone">For times that belong to no task.</param>
    /// <param name="readerZone">The zone for all times, if the reader has named one.</param>
    public static Finding WithWords(this Finding found, Language language, Zone defaultZone, Zone? readerZone)
    {
        if (readerZone is not null)
            found = WithRunsIn(readerZone, found);
        var message = Of(found, readerZone ?? defaultZone);
        var run = found.WaitsFor ?? found.Backfill?.Run ?? found.Run;
        var parts = message.PartsIn(language, run);
        if (CautionMessages.IsAllCaution(found))
            parts = parts with { Caution = message.Explanation.In(language) };

        // A finding about waiting times keeps its whole message, which describes the run that they wait for.
        var isShort = found.CausedBy is not null && found.WaitsFor is null;
        return found with
        {
            Message = isShort ? parts.Title : message.In(language),
            Parts = isShort ? new() { Title = parts.Title } : parts,
            Next = message.NextIn(language),
            Actions = ActionMessages.Describe(found.Actions ?? run?.Actions ?? ActionsOf(message), run, language),
            Tasks = found.Tasks?.Take(Findings.MaxOfKind),
            WaitsFor = found.WaitsFor?.WithWords(language, LabelsOf(found)),
            Run = found.Run?.WithWords(language),
        };
    }

    /// <param name="found">A kind that this version does not know keeps the message that it has.</param>
    /// <param name="zone">For times that belong to no task.</param>
    public static Message Of(Finding found, Zone zone) => OfNode(found, zone) ?? OfCluster(found, zone)
        ?? OfTasks(found, zone) ?? FamilyMessages.Of(found, NamesOf(found), zone)
        ?? new(Wording.Same(found.Message ?? $"{found.Kind}: {found.Name} {found.Detail}".Trim()), Wording.None);

    /// <summary>A backfill keeps its own zone, because the dates in its command are those of its chain.</summary>
    private static Finding WithRunsIn(Zone zone, Finding found)
    {
        return found with
        {
            Run = InZone(found.Run),
            WaitsFor = InZone(found.WaitsFor),
            Backfill = found.Backfill is { } backfill ? backfill with { Run = InZone(backfill.Run) } : null,
        };

        TaskTime? InZone(TaskTime? run) => run is null ? null : run with { Timezone = zone.Timezone };
    }

    private static NextStep[]? ActionsOf(Message message) =>
        message.Next is { Action: NextActions.ResumeQueue or NextActions.ContinueBackfill } next ? [next] : null;

    private static Message? OfNode(Finding found, Zone zone)
    {
        var name = found.Name;
        var detail = DetailOf(found);
        return found.Kind switch
        {
            FindingKinds.NodeDown or FindingKinds.MemberGone when found.Detail == Findings.HoldsLostChanges => Say(
                    $"Node {name} may have changes that the cluster has lost", $"节点 {name} 可能保存着集群已丢失的变更",
                    new(
                        "Another node has probably gone back in time. This one takes no part, and keeps its files.",
                        "很可能有另一个节点被回滚到了过去的状态。该节点已不再参与集群，并保留着自己的文件。"))
                .Advise(
                    NextActions.FixNode,
                    "Keep its machine and its raft_dir: they may have the only copy. Save the changes as \"A node "
                        + "went back in time\" in docs/operate/recovery.md says.",
                    "请保留这台机器和它的 raft_dir，那里可能是唯一的副本。请按 docs/operate/recovery.md 中“A node went back in "
                        + "time”一节保存这些变更。"),
            FindingKinds.MemberGone when found.Detail == Findings.NotDown => Say(
                    $"Node {name} has been silent", $"节点 {name} 长时间静默",
                    new(
                        "It wrote nothing to the log for at least half of a minute, but other nodes reach it, at "
                            + "least at times.",
                        "它在一分钟里至少有一半时间没有写入日志，但其他节点至少有时能连上它。"))
                .Advise(
                    NextActions.FixNode, "Check its network, its disk and its log.", "请检查它的网络、磁盘和日志。",
                    "xcron node list"),
            FindingKinds.NodeDown or FindingKinds.MemberGone =>
                Say($"Node {name} is down", $"节点 {name} 已失联").Advise(
                    NextActions.FixNode, "Start it, or remove it if its machine is lost.", "请启动它；如果机器已丢失，请移除该节点。",
                    "xcron node list"),
            // A team is not told the name of the node.
            FindingKinds.NodeNotReady when name is null =>
                Say("This node takes no part in the cluster", "该节点没有参与集群").Advise(
                    NextActions.AskOwner, "Use another node, and tell the operator of xcron.",
                    "请改用其他节点，并告知 xcron 的管理员。"),
            FindingKinds.NodeNotReady => Say($"Node {name} is not ready", $"节点 {name} 未就绪", detail)
                .Advise(NextActions.FixNode, "Its log says more.", "详情见该节点的日志。"),
            FindingKinds.Stranger => Say(
                    $"Another node answers at {name}", $"在 {name} 应答的是另一个节点",
                    new($"It is {found.Detail}, and counts for nothing.", $"它是 {found.Detail}，不算集群成员。"))
                .Advise(NextActions.FixNode, "Its log says what it needs.", "该节点的日志说明了它需要什么。"),
            FindingKinds.NodeCloned => Say(
                    $"A process at {found.Detail} claims to be node {name}", $"{found.Detail} 上的进程自称是节点 {name}",
                    new(
                        "It does not answer at the node's address, so it counts for nothing.",
                        "它没有在该节点的地址上应答，因此不算集群成员。"))
                .Advise(
                    NextActions.FixNode,
                    "If its machine is a clone, stop xcron there. If it is the real node, open its peer port.",
                    "如果那台机器是克隆出来的，请停止其上的 xcron；如果它就是该节点，请开放它的节点间通信端口。"),
            FindingKinds.KeysMissing => OfMissingKeys(name),
            FindingKinds.SettingsDiffer when found.Detail == Findings.NoKeys => OfMissingKeys(name),
            FindingKinds.PeerPortOpen => OfOpenPeerPort(name),

            FindingKinds.AddressesRefused => OfRefusedAddresses(name, found.Detail),
            FindingKinds.SecondCluster => Say("There are two clusters", "存在两个集群").Advise(
                NextActions.FixNode, $"Node {name} says: {found.Detail}.", $"节点 {name} 的说明：{found.Detail}。"),
            FindingKinds.JoinMissing =>
                Say($"Node {name} would form a second cluster if it lost its disk", $"节点 {name} 丢失磁盘后会另建一个集群").Advise(
                    NextActions.Configure,
                    $"Add this line to [peer] in its configuration, in place of any peer_hosts: {found.Detail}",
                    $"请在它的配置 [peer] 中加入这一行，并去掉 peer_hosts：{found.Detail}"),
            FindingKinds.NodeDrained => Say($"Node {name} is drained", $"节点 {name} 已排空"),
            FindingKinds.LinkBroken => OfLink(found),
            FindingKinds.ClockWrong =>
                Say($"The clock of node {name} differs by {found.Detail} s", $"节点 {name} 的时钟偏差 {found.Detail} 秒")
                    .Advise(NextActions.FixNode, "Synchronize the clocks with NTP.", "请用 NTP 同步时钟。"),
            FindingKinds.SettingsDiffer => Say($"Node {name} has different settings", $"节点 {name} 的配置与其他节点不同", detail)
                .Advise(NextActions.Configure, "Give all nodes the same values.", "请让所有节点使用相同的值。"),
            FindingKinds.NodeCannotReach => Say($"Node {name} cannot reach a service", $"节点 {name} 无法访问某个服务", detail)
                .Advise(
                    NextActions.FixNode, "Other nodes reach it. Check the network of this one.", "其他节点可以访问，请检查该节点的网络。"),
            FindingKinds.RunsLate => Say($"Node {name} sends runs late", $"节点 {name} 的执行迟到", detail).Advise(
                NextActions.FixNode, "Check the load of the node, and whether a service answers slowly.",
                "请检查节点负载，以及是否有服务响应缓慢。"),
            FindingKinds.DiskNearlyFull => Say($"The disk of node {name} is nearly full", $"节点 {name} 的磁盘即将写满", detail)
                .Advise(NextActions.FreeSpace, "Free some space, or new tasks will be refused.", "请释放空间，否则将无法创建任务。"),
            FindingKinds.BackupFailing => Say($"The backups of node {name} fail", $"节点 {name} 的备份失败", detail)
                .Advise(NextActions.Configure, "Check the location in [backup] to.", "请检查 [backup] to 指定的位置。"),
            FindingKinds.HistoryFailing =>
                Say($"The history of node {name} is in trouble", $"节点 {name} 的历史记录异常", detail).Advise(
                    NextActions.FixNode, "Runs are not affected. Check the folder history in its raft_dir.",
                    "任务执行不受影响。请检查它的 raft_dir 中的 history 目录。"),
            FindingKinds.HistoryCopying =>
                Say($"Node {name} is copying the history", $"节点 {name} 正在复制历史记录").Advise(
                    NextActions.Wait, "Keep the other nodes running, and replace none until this is done.",
                    "请保持其他节点运行，完成之前不要替换节点。"),
            FindingKinds.HistoryGap when InWords.TimeInZone(found.Until!.Value.UnixMs, zone) is var end => Say(
                $"The history of node {name} has a gap", $"节点 {name} 的历史记录有缺口",
                new(
                    $"It lacks rows from before {end.English}, and no other node has them.",
                    $"缺少 {end.Chinese} 之前的部分记录，其他节点上也没有。")),
            FindingKinds.HistoryShort => OfShortHistory(found, zone),
            FindingKinds.CertificateExpiring => OfCertificate(found, zone),
            _ => null,
        };
    }

    private static Message OfLink(Finding found)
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

    private static Message OfCertificate(Finding found, Zone zone)
    {
        var time = InWords.TimeInZone(found.Until!.Value.UnixMs, zone);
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

    private static Message OfCalendar(Finding found)
    {
        var name = found.Name;
        var last = found.Detail;
        Wording consequence = (found.Expired, found.StopsTasks) switch
        {
            (true, true) => new("Its tasks have stopped, because it has no weekdays.", "它没有每周固定的工作日，使用它的任务已经停止。"),
            (true, _) => new("Its tasks now run on holidays too.", "使用它的任务现在在节假日也会执行。"),
            (false, true) => new("After that, its tasks stop, because it has no weekdays.", "它没有每周固定的工作日，此后使用它的任务会停止。"),
            (false, false) => new("After that, its tasks also run on holidays.", "此后使用它的任务在节假日也会执行。"),
            (false, null) => new(
                "After that, its tasks also run on holidays. If it has no weekdays, they stop.",
                "此后使用它的任务在节假日也会执行。如果它没有每周固定的工作日，这些任务会停止。"),
        };
        var message = found.Expired
            ? Say(
                $"Calendar {name} has run out", $"日历 {name} 已到期",
                Wording.Sentences(new($"Its last date was {last}.", $"它的最后一天是 {last}。"), consequence))
            : Say($"Calendar {name} has dates only through {last}", $"日历 {name} 的日期只到 {last}", consequence);
        return message.Advise(NextActions.Configure, "Add the next dates.", "请补充之后的日期。");
    }

    private static Message OfShortHistory(Finding found, Zone zone)
    {
        var oldest = InWords.TimeInZone(found.Until!.Value.UnixMs, zone);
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

    private static Message? OfCluster(Finding found, Zone zone)
    {
        var name = found.Name;
        return found.Kind switch
        {
            FindingKinds.NoLeader => Say(
                    "The cluster has no leader or no majority", "集群没有领导者，或在线的节点未过半数",
                    new(
                        "No task runs, unless only this node is cut off from the others.",
                        "任何任务都不会执行，除非只是该节点与其他节点断开了。"))
                .Advise(NextActions.FixNode, "Start the missing nodes.", "请启动缺失的节点。"),
            FindingKinds.AlertsUndeliverable =>
                Say(
                    $"No node can deliver alerts to {name ?? "an address"}",
                    $"所有节点都无法把告警发往 {name ?? "某个地址"}",
                    DetailOf(found))
                    .Advise(NextActions.Configure, "Check the address in [alerts] to.", "请检查 [alerts] to 中的地址。"),
            FindingKinds.MemoryNearlyFull => Say("The memory for tasks is nearly full", "任务内存即将用尽", DetailOf(found))
                .Advise(
                    NextActions.FreeSpace,
                    "Delete tasks, or raise max_task_memory_bytes.",
                    "请删除任务，或调大 max_task_memory_bytes。"),
            FindingKinds.WritesRefused when found.Detail == Findings.OfMemory =>
                Say(
                    "New tasks are refused: the memory for tasks is full",
                    "无法创建任务：任务内存已用尽",
                    new("Existing tasks still run.", "已有的任务照常执行。"))
                    .Advise(
                        NextActions.FreeSpace,
                        "Delete tasks, or raise max_task_memory_bytes.",
                        "请删除任务，或调大 max_task_memory_bytes。"),
            FindingKinds.WritesRefused => Say("New tasks are refused: the disk is full", "无法创建任务：磁盘已写满").Advise(
                NextActions.FreeSpace,
                $"Free some space on the disk of {(name is null ? "the nodes" : $"node {name}")}.",
                $"请释放{(name is null ? "各节点" : $"节点 {name} ")}的磁盘空间。"),
            FindingKinds.WritesFailing => Say(
                    name is null ? "Writes are failing" : $"Writes are failing on node {name}",
                    name is null ? "写入持续失败" : $"节点 {name} 的写入持续失败",
                    new(
                        "Most of them fail or time out. Creates and changes can get errors, and runs can be late.",
                        "多数写入失败或超时。创建和修改可能报错，执行可能迟到。"))
                .Advise(
                    NextActions.FixNode,
                    "Check the load, the speed of the disks, and whether large packets pass between the nodes (MTU).",
                    "请检查负载、磁盘速度，以及大数据包能否在节点之间通过（MTU）。"),
            FindingKinds.DataLost when name is null =>
                Say("The tasks of an earlier cluster may be lost", "之前集群的任务可能已丢失", LostTasks)
                    .Advise(NextActions.AskOwner, "Ask the operator of xcron to restore them.", "请联系 xcron 的管理员恢复。"),
            FindingKinds.DataLost when InWords.TimeInZone(found.Until!.Value.UnixMs, zone) is var end => Say(
                    $"The tasks of cluster {name} may be lost", $"集群 {name} 的任务可能已丢失",
                    Wording.Sentences(
                        LostTasks, new($"The newest backup is of {end.English}.", $"最新的备份时间是 {end.Chinese}。")))
                .Advise(
                    NextActions.Restore,
                    $"Restore that backup. If its tasks are not needed, run \"xcron accept-loss {name}\", which "
                        + "deletes nothing.",
                    $"请恢复该备份。如果不再需要这些任务，请运行“xcron accept-loss {name}”，它不会删除任何内容。",
                    CommandLines.Restore(found.Detail!)),
            FindingKinds.Outage => OfOutage(found, zone),
            FindingKinds.More => Say(
                $"{InWords.Count(found.Count, "more item", "more items")} of the kind {found.Detail}",
                $"另有 {found.Count} 条 {found.Detail}",
                new("They are shown when the others have ended.", "其他同类问题结束后才会显示。")),
            FindingKinds.CalendarEnding => OfCalendar(found),
            FindingKinds.QueuePaused => Say(
                    $"Queue {name} is paused", $"队列 {name} 已暂停",
                    new($"{InWords.Count(found.Count, "run is", "runs are")} waiting.", $"{found.Count} 次执行正在等待。"))
                .Advise(
                    NextActions.ResumeQueue,
                    "Resume it when its service is ready.",
                    "服务就绪后请恢复队列。",
                    CommandLines.ResumeQueue(name!)),
            _ => null,
        };
    }

    private static Wording LostTasks => new(
        "This cluster is new, and has found the backups of another one that end before it began. Those tasks do "
            + "not run.",
        "本集群是新建的，却发现了另一个集群在此之前留下的备份。那些任务现在不会执行。");

    private static Message OfOutage(Finding found, Zone zone)
    {
        var from = InWords.Time(found.Since!.Value.UnixMs, zone);
        var to = InWords.TimeInZone(found.Until!.Value.UnixMs, zone);
        if (found.Detail == FindingKinds.WritesFailing)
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

    private static Message? OfTasks(Finding found, Zone zone)
    {
        var count = found.Count;
        var names = NamesOf(found);
        return found.Kind switch
        {
            FindingKinds.TimesWaiting => RunMessages.Of(found.WaitsFor!, LabelsOf(found)),
            FindingKinds.TasksFailing when (found.Family ?? found.Match) is not null => FamilyMessages.OfFailed(found),
            FindingKinds.TasksFailing or FindingKinds.RunsOutstanding when found.Run is not null => OfTask(found),
            FindingKinds.TasksFailing or FindingKinds.RunsOutstanding when count > 0 => OfCount(found, names),
            FindingKinds.RunsUnresolved => found.Run is null ? OfFurtherUnresolved(found) : OfTask(found),
            FindingKinds.BackfillStopped => BackfillMessages.Of(found.Backfill!),
            FindingKinds.NeedsBroken => Say(
                    "Tasks do not run, because their needs cannot be met", "有任务因依赖无法满足而不会执行",
                    Wording.Sentences(
                        names,
                        new(
                            "A needed task is missing, has no done_within, or is in a cycle.",
                            "所依赖的任务不存在、没有 done_within，或形成了循环。")))
                .Advise(NextActions.CreateTask, "Restore that task, or change needs.", "请恢复该任务，或修改 needs。"),
            FindingKinds.PredecessorMissing =>
                Say("Tasks do not run, because their predecessor is missing", "有任务因缺少前置任务而不会执行", names)
                    .Advise(NextActions.CreateTask, "Create or restore it.", "请创建或恢复前置任务。"),
            FindingKinds.RestoreUnfinished when found.Detail == Findings.OnlyOneTime =>
                Say("One-time tasks are still paused by a restore", "恢复备份之后，有一次性任务仍处于暂停", names)
                    .Advise(
                        NextActions.Inspect,
                        "Delete those that were done or called off since the backup. Then resume the others with "
                            + $"{CommandLines.ResumeAllRestored}.",
                        $"请删除备份之后已完成或已取消的任务，再用 {CommandLines.ResumeAllRestored} 恢复其余任务。",
                        CommandLines.ListRestored),
            FindingKinds.RestoreUnfinished =>
                Say("Tasks are still paused by a restore", "恢复备份之后，有任务仍处于暂停", names)
                    .Advise(
                        NextActions.Resume,
                        "Dismiss the runs that succeeded since the backup. Then resume all periodic tasks. One-time "
                            + "tasks stay paused.",
                        "请先忽略备份之后已成功的执行，再恢复所有周期任务。一次性任务会保持暂停。",
                        CommandLines.ResumeRestored),
            FindingKinds.AheadOfClock => Say(
                    "Tasks have run ahead of the clock", "有任务的执行超前于时钟",
                    Wording.Sentences(
                        names,
                        new(
                            "A clock was ahead, and they sent runs early. Now they send nothing until that day "
                                + "has come.",
                            "时钟曾经超前，这些任务提前发送了执行；在那一天到来之前，它们不会再发送。")))
                .Advise(
                    NextActions.Rewind, "First check that the clock is right now. Then make the service forget the "
                        + "ids of the early runs, "
                        + "and rewind the tasks.",
                    "请先确认现在的时钟是正确的，再让服务忘记这些提前执行的 id，然后回拨任务。",
                    CommandLines.Rewind(found.Tasks!.Take(Findings.MaxNamedTasks))),

            // An incident whose task is gone, and that has not ended yet.
            "task_failing" or FindingKinds.RunsOutstanding => new(
                AlertMessages.Of(
                    found.Kind == FindingKinds.RunsOutstanding ? TaskNews.Outstanding : TaskNews.Failed,
                    [found.Name is { } name ? Wording.Same(name) : new("A task", "某个任务")]),
                DetailOf(found)),

            // The incident for the tasks that have none of their own. With counts of 0, its message has no numbers.
            "more_failing" => AlertMessages.OfFurtherTasks(outstanding: 0, failedRuns: 0),
            FindingKinds.TasksPaused => Say(
                "Tasks are paused", "有任务已暂停", Wording.Sentences(names, RunMessages.EndOfPause(found.Until, zone))),
            FindingKinds.TasksHeldBack => Say("Tasks are waiting for an earlier run", "有任务正在等待之前的执行", names),
            _ => null,
        };
    }

    /// <summary>Describes a task by the run to repair first. The title counts outstanding or unresolved runs.</summary>
    private static Message OfTask(Finding found)
    {
        var label = found.Tasks?.FirstOrDefault() is { Title: { } title } task
            ? AlertMessages.Task(task.Name ?? task.TaskId, 0, PlainText.Of(title))
            : Wording.Same(found.Run!.Name ?? found.Run.TaskId!);
        var run = RunMessages.Of(found.Run!, label: label);
        if (found.Kind == FindingKinds.TasksFailing)
            return run;

        Wording what = found.Kind == FindingKinds.RunsUnresolved ? new("unresolved", "未解决") : new("outstanding", "已逾期");
        var count = new Wording(
            $"{InWords.Count(found.Count, "run", "runs")} of {label.English} {(found.Count == 1 ? "is" : "are")} "
                + what.English,
            $"{label.Chinese} 的 {found.Count} 次执行{what.Chinese}");
        var titleSaysWhy = found.Run!.Cause is RunCauses.Paused or RunCauses.Failed or RunCauses.Retrying
            or RunCauses.Skipped or RunCauses.Cancelled;
        return run with
        {
            Title = count,
            Body = Wording.Sentences(titleSaysWhy ? run.Title.WithFullStop() : null, run.Body),
        };
    }

    /// <summary>Counts the tasks or runs that the list leaves out.</summary>
    private static Message OfCount(Finding found, Wording names)
    {
        var isFailing = found.Kind == FindingKinds.TasksFailing;

        // Rest means that other findings list the first ones: "5 further tasks are failing".
        var prefix = found.Rest ? "另有 " : "";
        var one = isFailing ? "task" : "run";
        var further = found.Rest ? "further " : "";
        var count = InWords.Count(found.Count, $"{further}{one} is", $"{further}{one}s are");
        return Say(
                $"{count} {(isFailing ? "failing" : "outstanding")}",
                $"{prefix}{found.Count} {(isFailing ? "个任务正在失败" : "次执行已逾期")}",
                isFailing && found.Tasks?.Any() == true ? names : null)
            .Advise(
                NextActions.Inspect, "The list says why.", "原因见列表。",
                isFailing ? "xcron list --failing" : "xcron runs --status outstanding");
    }

    private static Message OfFurtherUnresolved(Finding found) => Say(
            $"{InWords.Count(found.Count, "further run is", "further runs are")} unresolved",
            $"另有 {found.Count} 次执行未解决",
            NamesOf(found with { Count = found.Tasks?.Count() ?? 0 }))
        .Advise(
            NextActions.Inspect, "Look at what a retry of all would send.", "请先查看全部重试会发送哪些执行。",
            "xcron retry --type periodic --dry-run");

    private static Message OfMissingKeys(string? name) => Say(
            $"Node {name} has no API keys, but other nodes do", $"节点 {name} 没有 API 密钥，而其他节点有",
            new(
                "It serves only its loopback, at the latest five minutes after the others got their keys.",
                "最迟在其他节点启用密钥五分钟后，它只为回环地址提供服务。"))
        .Advise(
            NextActions.Configure,
            "Copy [auth] from the configuration of another node. If you are switching keys on, go on with this node.",
            "请从其他节点的配置中复制 [auth]。如果正在逐个节点启用密钥，请继续处理该节点。");

    private static Message OfOpenPeerPort(string? name) => Say(
            name is null ? "The peer ports have no secret" : $"The peer port of node {name} has no secret",
            name is null ? "节点间通信端口没有设置密钥" : $"节点 {name} 的节点间通信端口没有设置密钥",
            new(
                "Machines in trusted_networks can read and change all tasks through peer_port, without an API key.",
                "trusted_networks 中的机器无需 API 密钥即可通过 peer_port 读取和修改所有任务。"))
        .Advise(
            NextActions.Configure,
            "Remove [auth] trusted_networks, or give all nodes the same [peer] shared_secret at the same time.",
            "请删除 [auth] trusted_networks，或同时为所有节点设置相同的 [peer] shared_secret。");

    private static Message OfRefusedAddresses(string? name, string? addresses) => Say(
            $"Node {name} has refused calls from other machines", $"节点 {name} 拒绝了来自其他机器的调用",
            new($"It does not trust these addresses: {addresses}.", $"它不信任这些地址：{addresses}。"))
        .Advise(
            NextActions.Configure,
            "For your clients, configure [auth] api_keys or trusted_networks. For a new or moved node, run xcron node "
            + "add. For nodes behind NAT, set [peer] shared_secret.",
            "如果是你的客户端，请配置 [auth] api_keys 或 trusted_networks。如果是新节点或迁移后的节点，请运行 "
            + "xcron node add。如果节点在 NAT 之后，请设置 [peer] shared_secret。");

    private static Message Say(string english, string chinese, Wording? body = null) =>
        new(new(english, chinese), body ?? Wording.None);

    /// <summary>
    /// Makes a sentence of the detail: "5 % are free" becomes "Only 5 % are free." The Chinese beginning is empty where
    /// the translated detail is a whole sentence.
    /// </summary>
    private static Wording DetailOf(Finding found)
    {
        var detail = PlainText.Of(found.Detail ?? "").TrimEnd('.');
        var (english, chinese) = found.Kind switch
        {
            FindingKinds.SettingsDiffer => ("They are", "这些配置是："),
            FindingKinds.NodeCannotReach => ("It cannot reach", "无法访问："),
            FindingKinds.MemoryNearlyFull => ("Tasks use", ""),
            FindingKinds.DiskNearlyFull => ("Only", ""),
            FindingKinds.RunsLate => ("Of those that wait,", ""),
            _ => ("The cause:", "原因："),
        };
        return detail.Length == 0
            ? Wording.None
            : new($"{english} {detail}.", $"{chinese}{StoredErrors.InChinese(detail)}。");
    }

    private static string[] LabelsOf(Finding found) =>
        [.. (found.Tasks ?? []).Select(static task => task.Name ?? task.TaskId)];

    private static Wording NamesOf(Finding found)
    {
        var verb = found.Kind == FindingKinds.NeedsBroken ? new("needs ", "依赖 ") : Wording.None;
        var tasks = (found.Tasks ?? []).Take(Findings.MaxNamedTasks).ToArray();
        var names = Wording.JoinNonEmpty(new(", ", "、"), tasks.Select(task => task.Detail is null
            ? Wording.Same(task.Name ?? task.TaskId)
            : new(
                $"{task.Name ?? task.TaskId} ({verb.English}{PlainText.Of(task.Detail)})",
                $"{task.Name ?? task.TaskId}（{verb.Chinese}{PlainText.Of(task.Detail)}）")));
        var rest = found.More ? new(" and more", " 等")
            : found.Count > tasks.Length ? new($" and {found.Count - tasks.Length} more", $" 等 {found.Count} 个任务")
            : Wording.None;
        var label = tasks.Length == 1 && rest.English.Length == 0 ? "Affected task" : "Affected tasks";
        return new($"{label}: {names.English}{rest.English}.", $"涉及 {names.Chinese}{rest.Chinese}。");
    }
}
