using System.Runtime.InteropServices;
using XCron.Daemon.Node.Firing;
using XCron.Daemon.State;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Node.Overview;

/// <summary>
/// Finds the runs behind runs_late, for one search. The state does not show whether a claimed attempt was sent. It
/// counts as unsent if its host has no place for it, or if its request would have timed out by now.
/// </summary>
internal sealed class LateNodes
{
    private readonly ITaskReader _tasks;
    private readonly long _nowMs;
    private readonly long _lateByMs;
    private readonly HashSet<ulong> _nodes;
    private readonly HashSet<TaskId> _withoutPlace = [];
    private readonly HashSet<uint> _fullHosts = [];

    public LateNodes(ITaskReader tasks, SlotLimits places, long nowMs, long lateByMs)
    {
        _tasks = tasks;
        _nowMs = nowMs;
        _lateByMs = lateByMs;
        _nodes = [.. IncidentsOf(tasks).Select(static incident => incident.Subject)];
        foreach (var ((_, host), claims) in ReadClaims())
        {
            var ofHost = places.OfHost(claims.Max(static claim => claim.QueueSlots));
            _withoutPlace.UnionWith(claims.Order().Skip(ofHost).Select(static claim => claim.Task));
            if (claims.Count >= ofHost)
                _fullHosts.Add(host);
        }
    }

    public static IEnumerable<Incident> IncidentsOf(ITaskReader tasks) =>
        tasks.OpenIncidents.Where(static incident => incident.Kind == IncidentKind.RunsLate);

    public UndoneRun? Judge(in TaskFrame task)
    {
        if ((FindUnclaimedSinceMs(task) ?? FindClaimedSinceMs(task)) is not { } sinceMs || sinceMs > _lateByMs)
            return null;
        var isHostFull = _fullHosts.Contains(TargetId.OfUrl(task.Definition.Utf8Url).Host);
        return new(sinceMs, IsProblem: true) { Traits = isHostFull ? UndoneTraits.HostIsFull : UndoneTraits.None };
    }

    /// <summary>queue_backlog counts those in a queue, and runs_retrying the retries of one-time tasks.</summary>
    private long? FindUnclaimedSinceMs(in TaskFrame task)
    {
        var isOfLateNode = _nodes.Contains(_tasks.Ownership.Of(ShardId.Of(task.Id)).Node.Value);
        if (!isOfLateNode || !task.Definition.Queue.IsEmpty || WaitingRun.Find(task, _tasks, _nowMs) is not { } run)
            return null;
        return run.IsRetry && task.Definition.Type == TaskType.OneShot ? null : run.SinceMs;
    }

    private long? FindClaimedSinceMs(in TaskFrame task)
    {
        if (FindClaimed(task) is not { } run || (run.IsFailing && task.Definition.Type == TaskType.OneShot))
            return null;
        if (!_withoutPlace.Contains(task.Id) && _nowMs - run.ClaimedMs <= task.Definition.TimeoutMs)
            return null;
        return task.ToRecord(queue: null).FreeSinceMs(run);
    }

    private OpenRun? FindClaimed(in TaskFrame task) =>
        task.IsRunning && task.ToRecord(queue: null).Run is { State: RunState.Claimed } run
        && _nodes.Contains(run.ClaimedBy.Node.Value) ? run : null;

    private Dictionary<(ulong Node, uint Host), List<(long AtMs, TaskId Task, int QueueSlots)>> ReadClaims()
    {
        Dictionary<(ulong, uint), List<(long, TaskId, int)>> all = [];
        using var scan = new TaskScan(_tasks) { DueByMs = _lateByMs };
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (FindClaimed(task) is not { } run)
                continue;
            var key = (run.ClaimedBy.Node.Value, TargetId.OfUrl(task.Definition.Utf8Url).Host);
            var claims = CollectionsMarshal.GetValueRefOrAddDefault(all, key, out _) ??= [];
            claims.Add((run.ClaimedMs, task.Id, _tasks.Queues.Of(task.Definition)?.Limits.MaxConcurrent ?? 0));
        }

        return all;
    }
}
