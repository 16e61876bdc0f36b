using Google.Protobuf;
using XCron.Daemon.Contract.Times;
using XCron.Daemon.Node.Diagnostics;
using XCron.Daemon.Planning;
using XCron.Daemon.Planning.Proposals;
using XCron.Daemon.Schedules;
using XCron.Daemon.State;
using XCron.Daemon.State.Encodings;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.Node.Firing.Pipeline;

/// <summary>
/// Notices when the file of a time zone changes. A task's next due time was computed with the old rules, so it is moved
/// to the same local time by the new ones. Otherwise the task could run an hour early, and again at the right time.
/// Every node does this when its own file changes, and skips the tasks that another node has already moved. A one-time
/// task states its local time, so it is also checked after a start, when the old rules are not known.
/// </summary>
internal sealed class ZoneUpdates(ITaskReader tasks, IReplica replica, TimeProvider time, ILogger logger)
{
    private const int MaxProposals = 256;

    /// <summary>The offset of every zone is a multiple of 15 minutes.</summary>
    private const long OffsetStepMs = 15 * 60_000;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    // The old rules of the zones that may still have tasks to move.
    private readonly Dictionary<string, (ZoneClock Old, Zone Zone)> _changed = new(StringComparer.OrdinalIgnoreCase);

    private bool _mayHaveTasksToMove = true;

    public async Task RunAsync(CancellationToken stopping)
    {
        while (true)
        {
            await Task.Delay(Interval, time, stopping);
            await CheckAsync(ZoneCatalog.InUse, stopping);
        }
    }

    /// <summary>Reloads the zones. Tasks that cannot be moved now are tried again in the next call.</summary>
    public async Task CheckAsync(IEnumerable<Zone> zones, CancellationToken stopping)
    {
        foreach (var zone in zones)
        {
            var old = zone.Clock;
            if (!zone.Reload())
                continue;
            logger.ZoneChanged(zone.Timezone);
            _changed.TryAdd(zone.Timezone, (old, zone));
            _mayHaveTasksToMove = true;
        }

        if (!_mayHaveTasksToMove)
            return;
        var areMoved = true;
        foreach (var ids in FindTasks().Chunk(MaxProposals))
        {
            stopping.ThrowIfCancellationRequested();
            var results = await Task.WhenAll(ids.Select(TryMoveAsync));
            if (results.Contains(false))
                areMoved = false;
        }

        _mayHaveTasksToMove = !areMoved;
        if (areMoved)
            _changed.Clear();
    }

    /// <summary>Returns the tasks whose next due time shows another local time than before.</summary>
    private List<TaskId> FindTasks()
    {
        List<TaskId> found = [];
        using var scan = new TaskScan(tasks);
        while (scan.MoveNext())
        {
            var task = new TaskFrame(scan.Frame);
            if (task.NextDueMs == 0)
                continue;
            if (task.Definition.Type == TaskType.OneShot)
            {
                if (MovedTimeOf(task.Definition, task.NextDueMs) is not null)
                    found.Add(task.Id);
                continue;
            }

            if (_changed.Count == 0 || !_changed.TryGetValue(task.Definition.Spec.Timezone, out var change))
                continue;
            var dueSeconds = task.NextDueMs / 1000;
            if (change.Old.At(dueSeconds).Offset != change.Zone.Clock.At(dueSeconds).Offset)
                found.Add(task.Id);
        }

        return found;
    }

    /// <summary>Returns false if the task must be tried again.</summary>
    private async Task<bool> TryMoveAsync(TaskId id)
    {
        if (tasks.Find(id) is not { NextDueMs: not 0 } record || NewRunOf(record) is not var (dueMs, delayMs))
            return true;

        // If the right time has already passed, the task keeps its old time. It then runs late, but it runs.
        if (dueMs <= time.GetUtcNow().ToUnixTimeMilliseconds())
            return true;
        var move = new UpdateTask
        {
            TaskId = record.Id.Value,
            Revision = record.Revision,
            Definition = ByteString.CopyFrom(record.DefinitionBytes),
            ReplacesDue = true,
            NextDueMs = dueMs,
            NextDelayMs = delayMs,
        };
        var outcome = await replica.ProposeAsync(TaskCommands.EncodeUpdate(move));

        // Changed means that the task got another revision meanwhile, so the update was refused.
        return outcome is ProposeOutcome.Applied { Result.Code: not ResultCode.Changed };
    }

    /// <summary>The due time of a one-time task by today's rules of its zone. Null if it has not changed.</summary>
    private static long? MovedTimeOf(EncodedDefinition definition, long dueMs)
    {
        var written = TimeParser.Parse(definition.Utf8Format, nowMs: 0);
        if (written.Form != TimeForm.LocalDate)
            return null;
        var meant = written.InZone(definition.Spec.Timezone);
        var isMoved = meant.Form != TimeForm.None
            && meant.UnixMs != dueMs && (meant.UnixMs - dueMs) % OffsetStepMs == 0;
        return isMoved ? meant.UnixMs : null;
    }

    private (long DueMs, long DelayMs)? NewRunOf(TaskRecord record)
    {
        var spec = record.Definition.Spec;
        if (spec.Type == TaskType.OneShot)
            return MovedTimeOf(record.Definition, record.NextDueMs) is { } newMs ? (newMs, record.NextDelayMs) : null;
        if (ScheduleParser.CountsFromStart(spec.Format))
            return null;
        if (!_changed.TryGetValue(spec.Timezone, out var change))
            return null;
        if (new ScheduleCache().Find(spec, record.NextDueMs) is not { } schedule)
            return null;
        var fitsNewRules = schedule.NextAfter(record.NextDueMs - 1) == record.NextDueMs;
        if (fitsNewRules)
            return null;

        // The old rules give the local time that was meant, such as 9:00. Find when the new rules reach that time.
        var planned = record.NextDueMs / 1000;
        var sameLocalTime = change.Zone.FirstReached(planned + change.Old.At(planned).Offset);
        var due = new DueTimes(schedule, record.Id.Value, spec.StartAtMs, spec.EndAtMs, spec.JitterMs);
        return due.NextRunAfter(sameLocalTime * 1000 - 1);
    }
}
