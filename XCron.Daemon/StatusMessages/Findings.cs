using System.Globalization;
using XCron.Daemon.Contract;

namespace XCron.Daemon.StatusMessages;

/// <summary>Builds and joins findings: the problems and notices that status lists.</summary>
internal static class Findings
{
    /// <summary>Status names this many items of a kind, and this many tasks in an item.</summary>
    public const int MaxOfKind = 20;

    /// <summary>How many tasks a message names.</summary>
    public const int MaxNamedTasks = 5;

    /// <summary>The detail of runs_paused if their queue is paused, and not their tasks.</summary>
    public const string OfQueue = "queue";

    // The details of queue_backlog and runs_waiting: what limits the runs.
    public const string OfSlots = "max_concurrent";
    public const string OfRate = "max_per_second";
    public const string OfHost = "max_per_host";
    public const string OfNode = "node";

    // The details of history_short.
    public const string OfMaxBytes = "max_bytes";
    public const string OfKeep = "keep";

    // The details of writes_refused.
    public const string OfDisk = "disk";
    public const string OfMemory = "memory";

    /// <summary>The detail of node_not_ready during an orderly stop. Nodes of 0.9 report the same word.</summary>
    public const string Stopping = "stopping";

    /// <summary>The detail of certificate_expiring for the authority of the nodes.</summary>
    public const string OfAuthority = "tls.peer_ca";

    /// <summary>The detail of member_gone for a node that is silent, but not down.</summary>
    public const string NotDown = "other nodes reach it, at least at times";

    /// <summary>The detail of restore_unfinished if no periodic task is among its tasks.</summary>
    public const string OnlyOneTime = "one_time";

    /// <summary>The detail of member_gone and node_down for a node that nobody should remove yet.</summary>
    public const string HoldsLostChanges = "it may hold changes that the cluster has lost";

    /// <summary>The detail of the incident settings_differ for a node that is keys_missing in status.</summary>
    public const string NoKeys = "[auth] api_keys or [auth.oidc], which it lacks";

    private const decimal MaxClockOffsetSeconds = 1;

    /// <summary>
    /// Whether another alert is due: the count is at least 20, and ten times the count that the last alert has told.
    /// </summary>
    public static bool IsMuchWorse(long count, long told) => count >= Math.Max(20, 10 * told);

    /// <summary>Whether the finding counts runs whose work is not done, or may not be.</summary>
    public static bool IsOfUndoneRuns(this Finding found) =>
        found.Kind is FindingKinds.RunsRetrying or FindingKinds.RunsPaused or FindingKinds.RunsExpired
            or FindingKinds.RunsWaiting or FindingKinds.QueueBacklog || found.EndsAfterADay();

    /// <summary>
    /// Whether the error of a link is about certificates or TLS. The error is a text of xcron, .NET or OpenSSL, so only
    /// what people read may depend on this.
    /// </summary>
    public static bool IsTlsError(string? error) => error is not null
        && (error.Contains("certificate", StringComparison.Ordinal) || error.Contains("TLS", StringComparison.Ordinal));

    /// <summary>
    /// Whether the finding simply expires. Its end says nothing about the work, so it is no news. Only an incident that
    /// 0.10 has stored can have the kind response_cut_off.
    /// </summary>
    public static bool EndsAfterADay(this Finding found) =>
        found.Kind is FindingKinds.RetryFailed or "response_cut_off";

    /// <summary>
    /// Returns the first <see cref="MaxOfKind"/> items, and one more item that counts the rest. For example, 25 items
    /// with one task each and a count of 30 become 20 items and a rest of 10. <paramref name="count"/> is the number of
    /// all tasks or runs, including those without an item. The rest gets CausedBy, and so is no problem of its own,
    /// only if other problems cause everything that it counts.
    /// </summary>
    public static Finding[] NameFirst(string kind, Finding[] items, long count)
    {
        Finding[] named = [.. items.Where(static found => !found.Rest).Take(MaxOfKind)];
        Finding[] others = [.. items.Except<Finding>(named, ReferenceEqualityComparer.Instance)];
        var left = count - named.Sum(static found => found.Count);
        var areAllCaused = others.Sum(static found => found.CausedBy is null ? 0 : found.Count) >= left;
        return left <= 0 ? named :
        [
            .. named,
            new()
            {
                Kind = kind,
                Rest = true,
                Count = left,
                Tasks = [.. others.SelectMany(static found => found.Tasks?.Take(1) ?? [])],
                CausedBy = areAllCaused ? others[0].CausedBy : null,
            },
        ];
    }

    public static IEnumerable<Finding> OfNodes(ClusterResponse? cluster)
    {
        foreach (var member in cluster?.Members ?? [])
        {
            var offset = Math.Abs(member.ClockOffset ?? 0);
            if (!member.Up)
                yield return new() { Kind = FindingKinds.NodeDown, Name = member.Host, Since = member.Since };
            if (member.Stranger is { } stranger)
                yield return new() { Kind = FindingKinds.Stranger, Name = member.Host, Detail = stranger };
            if (member.SecondCluster is { } advice)
                yield return new() { Kind = FindingKinds.SecondCluster, Name = member.Host, Detail = advice };
            if (member.NotReady is { } cause && cause != member.SecondCluster)
                yield return new() { Kind = FindingKinds.NodeNotReady, Name = member.Host, Detail = cause };
            if (offset - member.ClockOffsetError > MaxClockOffsetSeconds)
            {
                var seconds = offset.ToString("0.#", CultureInfo.InvariantCulture);
                yield return new() { Kind = FindingKinds.ClockWrong, Name = member.Host, Detail = seconds };
            }
        }

        // The first of the two directions stands for both. Only the node that refuses a certificate knows why it fails.
        foreach (var link in (cluster?.BrokenLinks ?? []).OrderByDescending(static link => IsTlsError(link.Error)))
        {
            yield return new Finding
            {
                Kind = FindingKinds.LinkBroken, Name = link.From, Peer = link.To, Detail = link.Error,
            };
        }
    }

    public static IEnumerable<Finding> OfQueues(IEnumerable<QueueResponse> queues) =>
        from queue in queues
        where queue.Paused
        select new Finding { Kind = FindingKinds.QueuePaused, Name = queue.Name, Count = queue.Waiting };

    public static Finding[] OfHeld(IEnumerable<HeldTask> held) => Of(
        FindingKinds.TasksHeldBack,
        [
            .. from task in held
               select new FoundTask { TaskId = task.TaskId, Name = task.Name, Title = task.Title, Since = task.Since },
        ]);

    /// <summary>Empty if there are no tasks.</summary>
    public static Finding[] Of(string kind, FoundTask[] tasks, bool hasMore = false) =>
        tasks.Length == 0 ? [] : [new() { Kind = kind, Count = tasks.Length, More = hasMore, Tasks = tasks }];

    /// <summary>Joins the findings. An incident is left out if another finding already shows it.</summary>
    public static Finding[] Join(IEnumerable<Finding> ofNodes, IEnumerable<Finding> incidents, Finding[] ofTasks)
    {
        Finding[] open = [.. incidents];
        Finding[] nodes = [.. ofNodes.Select(node => HoldsLost(node) ? node with { Detail = HoldsLostChanges } : node)];
        return [.. nodes, .. open.Where(incident => !IsShown(incident)), .. ofTasks];

        // Whether a node that is down may hold changes that the cluster has lost. A stopped node cannot say that
        // itself, so only its incident member_gone still has this detail.
        bool HoldsLost(Finding node) => node.Kind == FindingKinds.NodeDown && Array.Exists(
            open, one => one is { Kind: FindingKinds.MemberGone, Detail: HoldsLostChanges } && one.Name == node.Name);

        bool IsShown(Finding incident) => incident.Kind switch
        {
            "task_failing" => Has(FindingKinds.TasksFailing),
            "runs_outstanding" => Has(FindingKinds.RunsOutstanding),
            "more_failing" => Has(FindingKinds.TasksFailing) || Has(FindingKinds.RunsOutstanding),
            FindingKinds.MemberGone =>
                nodes.Any(node => node.Kind == FindingKinds.NodeDown && node.Name == incident.Name),
            _ => false,
        };

        bool Has(string kind) => Array.Exists(ofTasks, found => found.Kind == kind);
    }
}
