using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Proto.Tasks;

namespace XCron.Daemon.State.Tables;

/// <summary>
/// The rules by which the events of a task begin and end its incidents. A task has one incident while it fails, and one
/// while it has outstanding times (debts past their deadline). Most tasks have none. The applier is the only writer, so
/// it can check that without the lock.
/// </summary>
/// <param name="changes">Held during each change of the table.</param>
internal sealed class TaskIncidents(IncidentTable table, AlertDeliveries deliveries, Lock changes)
{
    private readonly IncidentQuota _room = new(table, deliveries);

    /// <summary>
    /// Whether a failure alone sends no alert. With only_latest, Tuesday's success makes up for Monday's failure, so
    /// only a missed deadline sends an alert. But no later run makes up for a failed run with its own body.
    /// </summary>
    public static bool FailsQuietly(TaskRecord task)
    {
        if (task.Definition.IsWithoutAlert)
            return true;
        return task.Ledger is { Spec.OnlyLatest: true } && task.OwnBodies?.LatestFailure is null;
    }

    /// <summary>A run has ended for good. A failure begins or continues an incident. A success can end it.</summary>
    /// <param name="task">The task after the run has ended.</param>
    /// <param name="wasFailing">Whether the run before it failed too. Always false for a run with its own body.</param>
    public void RunEnded(TaskRecord task, FinishedRun run, bool wasFailing, ClusterVersion version)
    {
        if (run.Status is RunStatus.Skipped or RunStatus.Cancelled || run.IsDismissed)
            return;

        var open = table.FindOpen(FailureKey(task.Id));
        if (run.Status == RunStatus.Ok)
        {
            if (open is not null && !task.HasFailed)
                End(open, run.EndMs, needsNotification: run.HasOwnBody || !FailsQuietly(task));
            return;
        }

        // With only_latest, only the failure of a run with its own body sends an alert. If the task has such a failure,
        // it does not fail quietly, but the failures of its other runs still stay out of the incident.
        var laterRunCanMakeUp = !run.HasOwnBody && task.Ledger is { Spec.OnlyLatest: true };
        if (FailsQuietly(task))
            End(open, run.EndMs, needsNotification: false);
        else if (!laterRunCanMakeUp)
            Fail(task, run, wasFailing, version);
    }

    /// <summary>
    /// With in_order, a run stays open after its max_attempts, and an attempt of it has failed. The incident counts
    /// that run once, and only describes its further failures.
    /// </summary>
    public void KeepsFailing(TaskRecord task, FinishedRun attempt, bool wasFailing, ClusterVersion version)
    {
        if (table.FindOpen(FailureKey(task.Id)) is { } open && open.RunSequence == attempt.Sequence)
            Update(Describe(open, attempt, version));
        else if (!FailsQuietly(task))
            Fail(task, attempt, wasFailing, version);
    }

    /// <summary>Follows a change that ends no run, such as a dismissal or an update.</summary>
    public void FailureChanged(TaskRecord before, TaskRecord after, long nowMs, ClusterVersion version)
    {
        if (table.FindOpen(FailureKey(after.Id)) is not { } open)
            return;

        var failure = AlertedFailureOf(after);
        if (FailsQuietly(after))
            End(open, nowMs, needsNotification: false);
        else if (failure is null && before.HasFailed)
            End(new Incident(open) { Dismissed = true }, nowMs, needsNotification: true);
        else if (failure is not null && failure.Sequence != AlertedFailureOf(before)?.Sequence)
            Update(Describe(open, failure, version));
    }

    /// <summary>Begins, updates or ends the incident about the outstanding times of a task.</summary>
    /// <param name="before">The task as it was, or null if it is new.</param>
    public void DebtsChanged(TaskRecord? before, TaskRecord after, ClusterVersion version)
    {
        var had = AlertedDebtsOf(before);
        var has = AlertedDebtsOf(after);
        var open = table.FindOpen(DebtKey(after.Id));
        var hasGrown = has.Count > had.Count;
        if (had == has || (open is null && !hasGrown))
            return;

        var nowMs = after.Ledger?.ChangedMs ?? 0;
        if (has.Count == 0)
        {
            // The end needs no notification if the task has only lost its watch, or has switched its alerts off.
            End(open, nowMs, needsNotification: after.Ledger is not null && !after.Definition.IsWithoutAlert);
            return;
        }

        lock (changes)
        {
            var stored = open ?? _room.Begin(DebtKey(after.Id), after, nowMs, wasFailing: had.Count > 0, version);
            if (stored?.Clone() is not { } incident)
                return;
            if (incident.IsOfTask())
            {
                incident.HasNews |= open is not null && hasGrown;
                (incident.Outstanding, incident.ScheduledMs) = has;
            }
            else if (had.Count == 0 || incident.Outstanding == 0)
            {
                // The overflow incident counts tasks, not times. So a task is counted only with its first time, or if
                // nothing is counted yet.
                incident.Outstanding++;
            }

            table.Update(incident);
        }
    }

    /// <summary>The end of a deleted task is not reported. The failure of its last run still can be.</summary>
    public void TaskGone(TaskId id)
    {
        End(table.FindOpen(FailureKey(id)), nowMs: 0, needsNotification: false);
        End(table.FindOpen(DebtKey(id)), nowMs: 0, needsNotification: false);
    }

    private static IncidentKey FailureKey(TaskId id) => new(IncidentKind.TaskFailing, (ulong)id.Value);

    private static IncidentKey DebtKey(TaskId id) => new(IncidentKind.RunsOutstanding, (ulong)id.Value);

    private static FinishedRun? AlertedFailureOf(TaskRecord task) =>
        task.Ledger is { Spec.OnlyLatest: true } ? task.OwnBodies?.LatestFailure : task.OpenFailure;

    /// <summary>How many outstanding times call for an alert, and the oldest of them. Both are 0 for none.</summary>
    private static (long Count, long OldestMs) AlertedDebtsOf(TaskRecord? task)
    {
        if (task?.Ledger is not { } ledger)
            return default;
        var (count, oldestMs) = ledger.CountOutstanding();
        return count > 0 && !task.Definition.IsWithoutAlert ? (count, oldestMs) : default;
    }

    private static Incident Describe(Incident incident, FinishedRun run, ClusterVersion version) => new(incident)
    {
        Detail = run.Error,
        ScheduledMs = run.ScheduledMs,
        RunSequence = run.Sequence,
        Attempts = run.Attempt,
        HttpStatus = run.HttpStatus,
        Work = (int)run.Work,
        WorkDetail = run.WorkDetail,
        Answer = version.Has(Rule.AnswersInIncidents) ? RunEnding.Cut(run.Answer, RunEnding.MaxErrorCharacters) : "",
    };

    private void Fail(TaskRecord task, FinishedRun run, bool wasFailing, ClusterVersion version)
    {
        lock (changes)
        {
            // An open incident keeps its number, so a task that keeps failing causes only one message.
            var open = table.FindOpen(FailureKey(task.Id));
            if ((open ?? _room.Begin(FailureKey(task.Id), task, run.EndMs, wasFailing, version)) is not { } stored)
                return;
            var incident = Describe(stored, run, version);
            incident.Count++;
            incident.Final = incident.IsOfTask() && task.IsFinished;

            // It is reported again in two cases. With endless retries, the last message may have said that xcron is
            // still trying, and now a person is needed. Or the last message was about other work, because one of the
            // two runs has its own body.
            var isOtherWork = !wasFailing && task.OwnBodies is not null;
            if (open is not null && (task.Ordering.HasEndlessRetries || isOtherWork))
                table.Renew(incident, run.EndMs);
            else
                table.Update(incident);
        }
    }

    private void Update(Incident changed)
    {
        lock (changes)
            table.Update(changed);
    }

    private void End(Incident? open, long nowMs, bool needsNotification)
    {
        if (open is null)
            return;
        lock (changes)
            table.End(open, nowMs, needsNotification);
    }
}
