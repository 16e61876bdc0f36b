using System.Globalization;

namespace XCron.Daemon.Basics.Contract;

/// <summary>The findings that follow from other responses. The command line needs them for older servers.</summary>
internal static class Findings
{
    public const int MaxNamedTasks = 5;

    // The details of writes_refused.
    public const string OfDisk = "disk";
    public const string OfMemory = "memory";

    /// <summary>The detail of member_gone for a node that is silent, but not down.</summary>
    public const string NotDown = "other nodes reach it, at least at times";

    /// <summary>The detail of member_gone and node_down for a node that nobody should remove yet.</summary>
    public const string HoldsLostChanges = "it may hold changes that the cluster has lost";

    private const decimal MaxClockOffsetSeconds = 1;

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

        foreach (var link in cluster?.BrokenLinks ?? [])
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
        [.. held.Select(static task => new FoundTask { TaskId = task.TaskId, Name = task.Name, Since = task.Since })]);

    /// <summary>Empty if there are no tasks.</summary>
    public static Finding[] Of(string kind, FoundTask[] tasks, bool hasMore = false) =>
        [.. Of(kind, tasks.Length, hasMore).Select(found => found with { Tasks = tasks })];

    /// <summary>Empty if the count is 0.</summary>
    public static Finding[] Of(string kind, long count, bool hasMore = false) =>
        count == 0 ? [] : [new() { Kind = kind, Count = count, More = hasMore }];

    /// <summary>Each incident is a problem of its own, unless one of the others stands for it.</summary>
    public static Finding[] Join(IEnumerable<Finding> ofNodes, IEnumerable<Finding> incidents, Finding[] ofTasks)
    {
        Finding[] open = [.. incidents];
        Finding[] nodes = [.. ofNodes.Select(node => HoldsLost(node) ? node with { Detail = HoldsLostChanges } : node)];
        return [.. nodes, .. open.Where(incident => !IsShown(incident)), .. ofTasks];

        // Once such a node is stopped, only its incident remembers what it holds.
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
