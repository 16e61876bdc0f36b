using System.Diagnostics;
using XCron.Daemon.State.Rules;
using XCron.Daemon.State.Runs;
using XCron.Daemon.State.Store;
using XCron.Daemon.State.Tables;
using XCron.Daemon.State.Views;
using XCron.Proto.Tasks;
using XCron.Raft;

namespace XCron.Daemon.State.Commands;

/// <summary>
/// Applies runTask, which opens a manual run if <see cref="ManualRunCheck"/> allows it. The first attempt is granted to
/// the owner of the task at once. In a named queue, and for a repair, the run waits for its turn instead. The schedule
/// does not change. A finished task is finished again when the run ends.
/// <para>
/// The command asks for a run now (<c>ScheduledMs</c> is 0), for a past time, or for the repetition of an ended run
/// (<c>Again</c> has the id of that run).
/// </para>
/// </summary>
internal static class RunTaskHandler
{
    public static ApplyResult Apply(StateTables tables, RunTask command)
    {
        if (tables.Find(command.TaskId, command.Name) is not { } record)
            return new ApplyResult(ResultCode.UnknownTask);

        var view = tables.ViewOf(record);
        return tables.ManualRuns.Of(view, command) switch
        {
            ManualRunVerdict.Refused refused => new ApplyResult(refused.Code),
            ManualRunVerdict.Known { Run: var run } =>
                Ok(new ChangeResult(record.Id, run.Sequence) { Running = run.IsOpen, Existing = true }),
            ManualRunVerdict.Open open => Ok(Open(tables, view, open, command)),
            var verdict => throw new UnreachableException($"No verdict on a new run: {verdict}."),
        };
    }

    private static ChangeResult Open(
        StateTables tables, TaskRunsView view, ManualRunVerdict.Open open, RunTask command)
    {
        var record = view.Task;
        var nowMs = command.NowMs;
        var (scheduledMs, afterRun, body, owner) = open;

        // A run with its own body is numbered like a repetition. Suppose it had its time as its number, and the history
        // dropped it. A later run for that time would then send the same id with the task's body, and the service would
        // take it for a duplicate.
        var sequence = command.Again.Length > 0 || !body.IsEmpty
            ? RunSequences.OfRepetition(record, scheduledMs, nowMs, tables.Version)
            : RunSequences.OfRunByHand(record, scheduledMs, nowMs, tables.Version);
        var flags = body.IsEmpty ? FlagsOfKind(view, command, scheduledMs, tables.Version) : RunFlags.OwnBody;
        flags |= InheritedFlags(view, command, scheduledMs, sequence, tables.Version);

        // A person who runs a one-time task again takes its dismissal back.
        if (view.IsOneTime && tables.Version.Has(Rule.DismissalsFailNothing))
            flags &= ~RunFlags.Dismissed;

        var run = OpenRun.New(sequence, scheduledMs, nowMs - scheduledMs, nowMs, tables.Version) with
        {
            IsByHand = true,
            AfterRun = afterRun,
            Flags = flags,
        };
        if (command.ScheduledMs != 0 && tables.Version.Has(Rule.RetriesById))
        {
            // Monday's run may have failed so long ago that the history has dropped it. A run for Monday then has the
            // same id, so it is that run again. It inherits what the service may have done, and leaves the log of
            // failures.
            run = WorkRules.Begin(view, run);
            if (tables.Failures.IsUnrepeated(record.Id.Value, scheduledMs, sequence)
                && tables.Failures.Find(record.Id, sequence) is { } failed)
                tables.WithdrawEndedRun(record.Id, failed);
        }

        var addsBody = !body.IsEmpty && record.OwnBodies?.Find(scheduledMs) is null;
        var after = DueRules.Open(record, run, owner, nowMs) with
        {
            Revision = record.Revision + 1,
            Phase = record.IsFinished ? TaskPhase.Scheduled : record.Phase,
            ExpireAtMs = 0,
            History = RunHistory.AddByHand(record.History, 1),
            OwnBodies = addsBody
                ? OwnBodies.Add(record.OwnBodies, new OwnBody(scheduledMs, body), record.Runs)
                : record.OwnBodies,

            // A person's run does not wait for the timeout of a lost contact.
            BusyUntilMs = 0,
        };
        tables.Change(record, after);
        tables.Changes.NoteRun(record, run, body);
        if (!owner.IsNone)
            tables.Observers.AttemptGranted(owner, after);
        return new ChangeResult(record.Id, sequence) { Running = true };
    }

    private static ApplyResult Ok(ChangeResult answer) => new(ResultCode.Ok, answer.Encode());

    /// <summary>Marks a run that repeats a one-time task's success, or whose time the schedule does not have.</summary>
    private static RunFlags FlagsOfKind(TaskRunsView view, RunTask command, long timeMs, ClusterVersion version)
    {
        if (!version.Has(Rule.SettledTimes))
            return RunFlags.None;

        // All runs of a one-time task do the same work.
        if (view.IsOneTime)
            return view.At(timeMs).Status == TimeStatus.Succeeded ? RunFlags.RepeatsSuccess : RunFlags.None;

        // A repetition is off the schedule if the run before it was.
        if (command.Again.Length > 0)
            return LatestMarksOf(view.At(timeMs)) & RunFlags.OffSchedule;

        // Extra means that the proposer has not found the time in the schedule. A ScheduledMs of 0 asks for a run now.
        // Only a task that stores its settled times needs the flag.
        var isOffSchedule = command.Extra || command.ScheduledMs == 0;
        return isOffSchedule && SettledRules.AreKeptBy(view.Task) ? RunFlags.OffSchedule : RunFlags.None;
    }

    /// <summary>
    /// The flags that a new run gets from what has happened to its time before.
    /// <para>
    /// Example: Monday was dismissed, so a new run for Monday is dismissed too. Tuesday has failed, so a new run with
    /// the id of that failure is marked as having failed until it succeeds.
    /// </para>
    /// </summary>
    private static RunFlags InheritedFlags(
        TaskRunsView view, RunTask command, long timeMs, long sequence, ClusterVersion version)
    {
        var isRunForNow = command is { ScheduledMs: 0, Again: "" };
        if (isRunForNow || !version.Has(Rule.StoredDismissals))
            return RunFlags.None;

        // For a one-time task, At returns the time of its latest run, which can be another one.
        var time = view.At(timeMs);
        if (time.ScheduledMs != timeMs)
            return RunFlags.None;
        var hasPast = time.Result is not null || time.Debt is not null || time.Unresolved is not null
            || view.Task.Settled?.IsDismissed(timeMs) == true;
        if (!hasPast)
            return RunFlags.None;
        if (time.Status == TimeStatus.Dismissed)
            return RunFlags.Dismissed;

        // The first run of a time has that time as its number.
        var isRepetition = sequence != timeMs;
        if (!isRepetition)
            return time is { HasFailed: true, IsUnsettled: true } ? RunFlags.HadFailed : RunFlags.None;
        if (!version.Has(Rule.MarkedRepetitions))
            return RunFlags.None;
        return time.Status == TimeStatus.Succeeded
            ? RunFlags.RepeatsSuccess
            : LatestMarksOf(time) & RunFlags.RepeatsSuccess;
    }

    private static RunFlags LatestMarksOf(TimeView time) => time.Latest?.Flags ?? RunFlags.None;
}
