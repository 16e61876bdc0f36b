using System.Runtime.InteropServices;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Finds the runs that a node with the problem runs_late has not sent. <see cref="IncompleteRuns"/> creates one for
/// each search. The state does not show whether a claimed attempt was sent. So an attempt counts as unsent if the node
/// has no free slot for its host, or if its request would have timed out by now.
/// </summary>
internal sealed class LateNodes
{
    private readonly ITaskReader _tasks;
    private readonly long _nowMs;

    // A run that has been unsent since this time or longer is late.
    private readonly long _lateByMs;
    private readonly HashSet<ulong> _lateNodes;
    private readonly HashSet<TaskId> _withoutSlot = [];
    private readonly HashSet<uint> _fullHosts = [];

    public LateNodes(ITaskReader tasks, SlotLimits slots, long nowMs, long lateByMs)
        : this(tasks, slots, nowMs, lateByMs, [.. IncidentsOf(tasks).Select(static incident => incident.Subject)])
    {
    }

    /// <summary>For these nodes, whether or not they have that problem.</summary>
    public LateNodes(ITaskReader tasks, SlotLimits slots, long nowMs, long lateByMs, HashSet<ulong> nodes)
    {
        _tasks = tasks;
        _nowMs = nowMs;
        _lateByMs = lateByMs;
        _lateNodes = nodes;
        foreach (var ((_, host), claims) in ReadClaims())
        {
            var hostSlots = slots.OfHost(claims.Max(static claim => claim.QueueSlots));
            _withoutSlot.UnionWith(FindWithoutSlot(claims, hostSlots));
            if (claims.Count >= hostSlots)
                _fullHosts.Add(host);
        }
    }

    public static IEnumerable<Incident> IncidentsOf(ITaskReader tasks) =>
        tasks.OpenIncidents.Where(static incident => incident.Kind == IncidentKind.RunsLate);

    /// <summary>Returns the late run of a task, or null if it has none.</summary>
    public IncompleteRun? Judge(in TaskFrame task)
    {
        var unsentSinceMs = FindUnclaimedSinceMs(task) ?? FindClaimedSinceMs(task);
        if (unsentSinceMs is not { } sinceMs || sinceMs > _lateByMs)
            return null;
        var isHostFull = _fullHosts.Contains(TargetId.OfUrl(task.Definition.Utf8Url).Host);
        return new(
            sinceMs, IsProblem: true) { Traits = isHostFull ? IncompleteTraits.HostIsFull : IncompleteTraits.None };
    }

    /// <summary>
    /// Leaves out the runs in a queue, which queue_backlog counts, and the retries of one-time tasks, which
    /// runs_retrying counts.
    /// </summary>
    private long? FindUnclaimedSinceMs(in TaskFrame task)
    {
        var isOfLateNode = _lateNodes.Contains(_tasks.Ownership.Of(ShardId.Of(task.Id)).Node.Value);
        if (!isOfLateNode || !task.Definition.Queue.IsEmpty)
            return null;
        if (WaitingRun.Find(task, _tasks, _nowMs) is not { } run)
            return null;
        return run.IsRetry && task.Definition.Type == TaskType.OneShot ? null : run.SinceMs;
    }

    private long? FindClaimedSinceMs(in TaskFrame task)
    {
        if (FindClaimed(task) is not { } run)
            return null;
        if (run.IsFailing && task.Definition.Type == TaskType.OneShot)
            return null;

        var mayBeSent = !_withoutSlot.Contains(task.Id) && _nowMs - run.ClaimedMs <= task.Definition.TimeoutMs;
        return mayBeSent ? null : task.ToRecord(queue: null).SendableSinceMs(run);
    }

    /// <summary>Returns the run of a task if a late node has claimed it.</summary>
    private OpenRun? FindClaimed(in TaskFrame task)
    {
        if (!task.IsRunning || task.ToRecord(queue: null).Run is not { State: RunState.Claimed } run)
            return null;
        return _lateNodes.Contains(run.ClaimedBy.Node.Value) ? run : null;
    }

    /// <summary>
    /// The oldest claims have got the slots of the host first. A slow call frees its slot after 30 s, and then only
    /// half of the slots are used, unless a queue limits the calls.
    /// </summary>
    private IEnumerable<TaskId> FindWithoutSlot(List<Claim> claims, int hostSlots)
    {
        var freedMs = new List<long>(claims.Count);
        foreach (var claim in claims.OrderBy(static claim => (claim.AtMs, claim.Task)))
        {
            var slots = claim.QueueSlots > 0 ? hostSlots : Math.Max(1, hostSlots / 2);
            var sentMs = freedMs.Count < hostSlots ? claim.AtMs : Math.Max(claim.AtMs, freedMs[^slots]);
            if (sentMs > _nowMs)
                yield return claim.Task;
            freedMs.Add(claim.MayBeSlow && sentMs <= _nowMs ? sentMs + SlowCalls.SlowAfterMs : long.MaxValue);
        }
    }

    private Dictionary<(ulong Node, uint Host), List<Claim>> ReadClaims()
    {
        Dictionary<(ulong, uint), List<Claim>> all = [];
        using var scan = new TaskScan(_tasks) { DueByMs = _lateByMs };
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (FindClaimed(task) is not { } run)
                continue;
            var key = (run.ClaimedBy.Node.Value, TargetId.OfUrl(task.Definition.Utf8Url).Host);
            ref var claims = ref CollectionsMarshal.GetValueRefOrAddDefault(all, key, out _);
            claims ??= [];
            var queueSlots = _tasks.Queues.Of(task.Definition)?.Limits.MaxConcurrent ?? 0;
            claims.Add(new(run.ClaimedMs, task.Id, queueSlots, SlowCalls.ArePossible(task.Definition)));
        }

        return all;
    }

    private readonly record struct Claim(long AtMs, TaskId Task, int QueueSlots, bool MayBeSlow);
}
